/** Computes the records that make a table's topic agree with the committed state of its query. */
import { readBatches, resolveRanges } from '../../admin/scans.ts';
import { crc32 } from '../../base/crc32.ts';
import { murmur3 } from '../../base/murmur3.ts';
import { type Client, partitionForKey } from '../../client/index.ts';
import { streamsNames } from '../../contracts/streams-state.ts';
import { bytesOfData } from '../../streams/memory-run.ts';
import { ROWS, rowCodec } from '../../streams/operators/table.ts';
import { binaryOf, bytesOf, textOf } from '../../streams/state/binary.ts';
import type { PersistentQuery } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import { RowError } from '../errors.ts';
import type { RowEncoder } from '../execution/encoder.ts';
import { type Key, splitWindow } from '../execution/keys.ts';
import { stepsOf } from '../ksql/plan/steps.ts';
import { type QueryTopology, RESULT } from '../ksql/topology/build.ts';
import { nullGroupCheckOf } from '../ksql/topology/sink-keys.ts';
import { type ResultWriters, readTopic, type Writer } from './result-writers.ts';
import { stamperOf } from './stored-tables.ts';

export interface Correction {
  readonly partition: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
  readonly timestamp: number;
}

export interface CorrectionSources {
  readonly client: Client;
  readonly query: PersistentQuery;
  readonly built: QueryTopology;
  readonly encode: RowEncoder;
  readonly writers: ResultWriters;
  readonly signal: AbortSignal;
  /** The most bytes of keys and rows in memory. A larger table is compared in several passes, each over a share of the keys. */
  readonly maxBytes: number;
}

/** The latest record of a key in one partition of the topic. `digest` is null for a tombstone. */
interface Published {
  readonly digest: string | null;
  readonly timestamp: number;
  readonly writer: Writer;
}

/** The record that a key should have. A null value means that it should have no row. */
type Wanted = Pick<Correction, 'value' | 'timestamp'>;

/** The keys whose checksum leaves the remainder `index` when it is divided by `count`. */
interface KeyShare {
  readonly index: number;
  readonly count: number;
}

/** An estimate of the memory for a key's entry in a map. */
const ENTRY_BYTES = 200;
const MAX_PASSES = 1 << 16;

const hash = new Uint32Array(4);

/** Compares one query's topic with its state. No instance of the query may run meanwhile. */
export class Corrections {
  /** The ends of the topic in which results wait to be put in order. The corrections include those results, so the query must skip them. */
  readonly skipped: { readonly topic: string; readonly partition: number; readonly offset: number }[] = [];
  readonly #sources: CorrectionSources;
  readonly #sink: Source;
  readonly #partitions: number;
  /** Whether a key that the state lacks has no row. A window's row stays in the topic when it leaves the state. */
  readonly #isStateComplete: boolean;
  #bytes = 0;

  constructor(sources: CorrectionSources, partitions: number) {
    const { plan, repair } = sources.query;
    this.#sources = sources;
    this.#sink = plan.sink as Source;
    this.#partitions = partitions;
    this.#isStateComplete = repair?.isTakeover === true || !stepsOf(plan.root).some((step) => step.kind === 'aggregate' && step.window);
  }

  /** Yields the corrections, for one share of the keys at a time. */
  async *compute(): AsyncGenerator<Correction[]> {
    const shares: KeyShare[] = [{ index: 0, count: 1 }];
    for (let share = shares.pop(); share !== undefined; share = shares.pop()) {
      this.#bytes = 0;
      const published = await this.#readPublished(share);
      const wanted = published && (await this.#readWanted(share));
      const { index, count } = share;
      if (published !== undefined && wanted !== undefined) yield [...this.#differences(published, wanted)];
      else shares.push({ index, count: 2 * count }, { index: index + count, count: 2 * count });
    }
  }

  *#differences(published: Map<string, Map<number, Published>>, wanted: Map<string, Wanted>): Generator<Correction> {
    for (const [id, { value, timestamp }] of wanted) {
      if (value === null) continue;
      const key = bytesOf(id);
      const { window } = this.#sink;
      const partition = partitionForKey(window === undefined ? key : splitWindow(key, window).key, this.#partitions);
      const latest = published.get(id)?.get(partition);
      if (latest?.writer !== 'other' && latest?.digest !== digestOf(value)) yield { partition, key, value, timestamp };
    }
    for (const [id, places] of published) {
      const own = wanted.get(id);
      if (own === undefined ? !this.#isStateComplete : own.value !== null) continue;
      // A tombstone has the time of the row that it deletes. The clock's time would make the query's later results late for its readers.
      for (const [partition, { digest, timestamp, writer }] of places)
        if (digest !== null && (writer === 'query' || (writer === 'unknown' && own !== undefined)))
          yield { partition, key: bytesOf(id), value: null, timestamp };
    }
  }

  /** Returns the latest records by key and partition, or undefined if they need too much memory. */
  async #readPublished(share: KeyShare): Promise<Map<string, Map<number, Published>> | undefined> {
    const { client, writers, signal } = this.#sources;
    const published = new Map<string, Map<number, Published>>();
    for await (const batch of readTopic(client, this.#sink.topic, signal)) {
      for (const record of batch.records) {
        const { key, value, timestamp } = record;
        if (key === null || !isIn(share, key)) continue;
        const id = binaryOf(key);
        const places = published.get(id) ?? new Map<number, Published>();
        if (places.size === 0) this.#bytes += 2 * ENTRY_BYTES + id.length;
        published.set(
          id,
          places.set(batch.partition, { digest: value && digestOf(value), timestamp, writer: writers.writerOf(batch, record) }),
        );
      }
      if (this.#isFull(share)) return undefined;
    }
    return published;
  }

  /** Returns the records that the query's keys should have, or undefined if they need too much memory. */
  async #readWanted(share: KeyShare): Promise<Map<string, Wanted> | undefined> {
    const wanted = new Map<string, Wanted>();
    const put = (key: Uint8Array | null, record: Wanted | undefined) => {
      if (key === null || !isIn(share, key)) return;
      const id = binaryOf(key);
      const before = wanted.get(id);
      if (before !== undefined) this.#bytes -= ENTRY_BYTES + id.length + (before.value?.length ?? 0);
      if (record === undefined) wanted.delete(id);
      else {
        wanted.set(id, record);
        this.#bytes += ENTRY_BYTES + id.length + (record.value?.length ?? 0);
      }
    };
    for await (const rows of this.#readState(share)) {
      for (const [key, record] of rows) put(key, record);
      if (this.#isFull(share)) return undefined;
    }
    const stored = new Set(wanted.keys());
    for await (const { records } of this.#readUnmerged()) {
      for (const { key, value, timestamp } of records)
        if (key !== null && !stored.has(binaryOf(key))) put(key, { value: bytesOfData(value), timestamp });
      if (this.#isFull(share)) return undefined;
    }
    return wanted;
  }

  /** Yields the changes of the result's store as the records that the plan writes for them. A row that has left the store has none. */
  async *#readState(share: KeyShare): AsyncGenerator<(readonly [key: Uint8Array | null, record: Wanted | undefined])[]> {
    const { client, query, built, encode, signal } = this.#sources;
    const table = built.definition.tables.get(RESULT);
    if (table === undefined || !('stored' in table)) return;
    const { decode } = rowCodec(table.stored.values);
    const stamp = stamperOf(this.#sink);
    const checkNullGroup = nullGroupCheckOf(query.plan.root, this.#sink);
    const convert = (id: string, text: Uint8Array | null) => {
      const key = table.keys.keyOf(id) as Key;
      checkNullGroup?.(key);
      const bytes = bytesOfData(encode(key, null, this.#partitions).key);
      if (bytes === null || !isIn(share, bytes)) return [];
      const stored = text === null ? undefined : decode(textOf(text));
      const row = stored === undefined || stored.value === null ? null : (built.rowOf?.(stored.value, key) ?? null);
      const record = encode(key, row, this.#partitions);
      const wanted = stored && {
        value: bytesOfData(record.value),
        timestamp: row === null ? stored.timestamp : stamp(row, stored.timestamp),
      };
      return [[bytes, wanted] as const];
    };
    for await (const { records } of readTopic(client, streamsNames.changelog(query.application, table.node.name ?? ''), signal)) {
      yield records.flatMap(({ key, value }) => {
        const name = key === null ? '' : textOf(key);
        try {
          return name.startsWith(ROWS) ? convert(name.slice(ROWS.length), value) : [];
        } catch (error) {
          // The query cannot write this row either, and reports that when the row changes.
          if (error instanceof RowError) return [];
          throw error;
        }
      });
    }
  }

  /** Yields the results that the earlier plan has committed, but that still wait to be put in order. */
  async *#readUnmerged() {
    const { client, query, signal } = this.#sources;
    const topic = streamsNames.merge(query.application);
    const [info] = await client.admin.listTopics({ names: [topic], internal: true, signal });
    if (info === undefined) return;
    const ranges = await resolveRanges(client, topic, info.partitions.length, {}, signal);
    const places = ranges.map(({ partition }) => ({ topicId: info.topicId, partition }));
    const committed = await client.admin.groups.stableOffsets(query.application, places, { signal });
    const waiting = ranges.map((range, at) => ({ ...range, from: Math.max(range.from, committed[at] ?? 0) }));
    if (this.skipped.length === 0) this.skipped.push(...ranges.map(({ partition, to }) => ({ topic, partition, offset: to })));
    yield* readBatches(client, topic, waiting, signal);
  }

  #isFull({ count }: KeyShare): boolean {
    return this.#bytes > this.#sources.maxBytes && count < MAX_PASSES;
  }
}

function isIn({ index, count }: KeyShare, key: Uint8Array): boolean {
  return count === 1 || (crc32(key) >>> 0) % count === index;
}

function digestOf(value: Uint8Array): string {
  murmur3(value, hash);
  return hash.join();
}
