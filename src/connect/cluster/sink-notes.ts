/**
 * The notes that a sink keeps across its restarts. See `SinkContext.notes`.
 *
 * Each is a record in partition 0 of the sources' offsets topic, with the key `{"notes":CONNECTOR,"text":TEXT}` and the value
 * `{"version":1}`. A note has its own key, so that tasks never overwrite each other's. Like a sink's offsets, notes outlive their
 * connector. Earlier releases pass over them.
 */
import type { Access } from '../../admin/compacted-log.ts';
import { LatestValues } from '../../admin/latest-values.ts';
import type { SinkNotes } from '../api/connector.ts';
import { OFFSETS_TOPIC } from './names.ts';
import { appendToOffsets } from './source-offsets.ts';

export function noteRecord(connector: string, text: string) {
  return { key: JSON.stringify({ notes: connector, text }), value: '{"version":1}', partition: 0 };
}

export class StoredNotes implements SinkNotes {
  readonly #client: Access['client'];
  readonly #connector: string;
  readonly #signal: AbortSignal;
  readonly #stored: LatestValues<true>;
  /** The notes that this task has added. A source's open transaction may hide them in the topic for a while. */
  readonly #added = new Set<string>();

  constructor({ client }: Access, connector: string, signal: AbortSignal) {
    const prefix = `{"notes":${JSON.stringify(connector)},`;
    this.#client = client;
    this.#connector = connector;
    this.#signal = signal;
    this.#stored = new LatestValues(client, (_, key) => key.startsWith(prefix) || undefined);
  }

  has(text: string): boolean {
    return this.#added.has(text) || this.#stored.values.has(noteRecord(this.#connector, text).key);
  }

  async refresh(): Promise<void> {
    const [topic] = await this.#client.admin.listTopics({ names: [OFFSETS_TOPIC], internal: true, signal: this.#signal });
    await this.#stored.read(topic, this.#signal);
  }

  async add(texts: readonly string[]): Promise<void> {
    const records = texts.filter((text) => !this.has(text)).map((text) => noteRecord(this.#connector, text));
    if (records.length === 0) return;
    await appendToOffsets(this.#client, records, this.#signal);
    for (const text of texts) this.#added.add(text);
  }
}
