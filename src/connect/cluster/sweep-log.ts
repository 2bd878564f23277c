/** Reads and writes the notices of resyncs, and the sinks' states. src/contracts/connect-sweeps.ts has the format. */
import type { Access } from '../../admin/compacted-log.ts';
import { LatestValues } from '../../admin/latest-values.ts';
import { abortError } from '../../base/abort.ts';
import { backoffMs } from '../../base/backoff.ts';
import { pause } from '../../base/pause.ts';
import type { RecordToSend } from '../../client/index.ts';
import {
  noticeIn,
  noticeKey,
  parseSweepEntry,
  type StoredNotice,
  SWEEPS_PARTITION,
  type SweepEntry,
  type SweepState,
  sweepStateKey,
} from '../../contracts/connect-sweeps.ts';
import type { ResyncNotice } from '../api/resync.ts';
import { OFFSETS_TOPIC } from './names.ts';
import { appendToOffsets } from './source-offsets.ts';

/** Builds the record that replaces a topic's notice. */
export function noticeRecord({ id, tables, topic, topicId, from, to, isShared }: ResyncNotice): RecordToSend & { readonly key: string } {
  const stored: StoredNotice = { version: 1, id, tables, topic, topicId, from, to, isShared };
  return { key: noticeKey(topic), value: JSON.stringify(stored), partition: SWEEPS_PARTITION };
}

/** One sink's view of the notices and of its own states. */
export class SweepLog {
  readonly #access: Access;
  readonly #connector: string;
  readonly #entries: LatestValues<SweepEntry>;

  constructor(access: Access, connector: string) {
    this.#access = access;
    this.#connector = connector;
    this.#entries = new LatestValues(access.client, (value, key) => {
      const entry = parseSweepEntry(value, key);
      return (entry?.connector ?? connector) === connector ? entry : undefined;
    });
  }

  /** Reads what is new, up to the first open transaction. */
  async poll(signal: AbortSignal): Promise<void> {
    const [topic] = await this.#access.client.admin.listTopics({ names: [OFFSETS_TOPIC], internal: true, signal });
    await this.#entries.read(topic, signal);
  }

  /** Reads all that was committed before the call. A source's open transaction hides the records behind it, so this waits for its end. */
  async sync(signal: AbortSignal): Promise<void> {
    const { client, environment } = this.#access;
    const place = { topic: OFFSETS_TOPIC, partition: SWEEPS_PARTITION, at: 'end' } as const;
    const [end = 0] = await client.admin.listOffsets([place], { signal, isolation: 'read_uncommitted' });
    for (let round = 0; this.#entries.position < end; round++) {
      if (round > 0) await pause(environment, backoffMs(round, environment, 5), signal, abortError);
      await this.poll(signal);
    }
  }

  noticeOf(topic: string): StoredNotice | undefined {
    return noticeIn(this.#entries.values, topic);
  }

  /** Returns the sink's states by topic. */
  states(): Map<string, SweepState> {
    const own = Array.from(this.#entries.values.values()).filter((entry) => entry.connector !== undefined);
    return new Map(own.map(({ topic, state }) => [topic, state]));
  }

  /** Stores the sink's states by topic. Undefined removes one. Resolves when {@link states} shows the changes. */
  async store(changes: ReadonlyMap<string, SweepState | undefined>, signal: AbortSignal): Promise<void> {
    if (changes.size === 0) return;
    const records = Array.from(changes, ([topic, state]) => ({
      key: sweepStateKey(this.#connector, topic),
      value: state === undefined ? null : JSON.stringify(state),
      partition: SWEEPS_PARTITION,
    }));
    await appendToOffsets(this.#access.client, records, signal);
    await this.sync(signal);
  }
}
