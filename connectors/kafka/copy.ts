/**
 * The state of one partition that is being copied.
 *
 * Its stored offset has MirrorMaker's format: the key `{ cluster, topic, partition }` maps to `{ offset }`, the last offset that was read.
 * The value may also have `clusterId`, `topicId`, `leaderEpoch` and `lastRecord: { offset, timestamp }`, which identify the log that was
 * read. The same key with `part: "translation"` maps to `{ runs, topicId }`; see translation.ts.
 */
import { ConnectorError, type KafkaFetch, type Schema, type SourceBatch, type SourceContext, type SourceRecord } from 'flotilla/connect';
import type { Config } from './settings.ts';
import { type OffsetRun, OffsetTranslation } from './translation.ts';

/** Positions in a batch's header, which begins with the base offset. The length counts the bytes from the epoch on. */
const LENGTH_AT = 8;
const EPOCH_AT = 12;
const LAST_DELTA_AT = 23;
const HEADER_BYTES = 61;

const BYTES: Schema = { type: 'bytes', optional: true };
/**
 * A batch for the worker ends once it has this many records. With small batches, the records are freed in V8's young generation, where
 * garbage collection is cheap.
 */
const BATCH_RECORDS = 500;
const NO_HEADERS: readonly never[] = [];

/** Identifies the cluster and the topic that an offset belongs to, as far as that is known. */
export interface SourceIdentity {
  readonly clusterId?: string | undefined;
  readonly topicId?: string | undefined;
}

/**
 * Tracks the read position in one source partition, and turns fetched bytes into batches for the worker. `MirrorTask` drives it.
 *
 * The partition can be fetched when it has a leader, that leader's log was checked (`checkedEpoch` equals `leaderEpoch`), and its offset is
 * known and in range. After each check, the next fetch reads `lastRecord` again to compare it. `offset`, `readEpoch` and `lastRecord`
 * always describe the same read, so {@link jumpTo} resets them together.
 */
export class PartitionCopy {
  readonly topic: string;
  readonly partition: number;
  /** The topic in this cluster. */
  readonly target: string;
  readonly topicId: string | undefined;
  readonly clusterId: string;
  /** The cluster and the topic that the stored offset names. */
  readonly stored: SourceIdentity;
  readonly translation: OffsetTranslation;
  /** The next offset to read. Undefined if none was stored, until the task has looked up where to start. */
  offset: number | undefined;
  /** Whether the source has answered a fetch at `offset` with OFFSET_OUT_OF_RANGE. */
  isOutOfRange = false;
  /** Whether the source's metadata shows no leader for the partition. */
  isOffline = false;
  /** The leader's broker id. It is -1 if there is none, and after an error until the next refresh of the metadata. */
  leader = -1;
  leaderEpoch = -1;
  /** The epoch of the last batch that was read, or -1 if it is not known. */
  readEpoch = -1;
  /** The epoch of the last leader whose log was confirmed to have everything that was read, or -1 if a check is due. */
  checkedEpoch = -1;
  /** The last record that was read. */
  lastRecord: { readonly offset: number; readonly timestamp: number } | undefined;
  /**
   * True if the next fetch only reads `lastRecord` again, to verify that the source still has the same record there. Leader epochs alone
   * would not prove that, because a restored cluster may reuse them.
   */
  isComparing = false;
  /** The timestamp of the last record that was read, or undefined if the task has caught up. The lag is computed from it. */
  behindSinceMs: number | undefined;
  readonly #context: SourceContext<Config>;
  readonly #key: { readonly cluster: string; readonly topic: string; readonly partition: number };

  constructor(
    context: SourceContext<Config>,
    { topic, partition, target, topicId, clusterId }: Pick<PartitionCopy, 'topic' | 'partition' | 'target' | 'topicId' | 'clusterId'>,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.target = target;
    this.topicId = topicId;
    this.#context = context;
    this.#key = { cluster: context.config['source.cluster.alias'], topic, partition };
    const stored = context.offset(this.#key);
    const runs = context.offset({ ...this.#key, part: 'translation' });
    // Treat the topic as recreated only if both topic ids are known and differ. Kafka before 2.8 has no ids, and MirrorMaker's offsets lack
    // them.
    const isSameTopic = (offset: typeof stored) =>
      offset !== undefined && (topicId === undefined || (offset['topicId'] ?? topicId) === topicId);
    if (stored !== undefined && isSameTopic(stored)) {
      this.offset = Number(stored['offset']) + 1;
      this.readEpoch = Number(stored['leaderEpoch'] ?? -1);
      this.lastRecord = stored['lastRecord'] as PartitionCopy['lastRecord'];
    } else if (stored !== undefined) this.offset = 0;
    this.clusterId = clusterId;
    this.stored = (stored ?? {}) as SourceIdentity;
    this.translation = new OffsetTranslation(isSameTopic(runs) ? (runs?.['runs'] as unknown as OffsetRun[]) : []);
  }

  get fetchOffset(): number {
    return (this.isComparing ? this.lastRecord?.offset : this.offset) ?? 0;
  }

  /** Returns whether the source has a different record at the offset of `lastRecord`, or undefined if the fetch has no complete batch. */
  isReplaced(fetched: Omit<KafkaFetch, 'from'>): boolean | undefined {
    const [batch] = this.#decode({ ...fetched, from: this.fetchOffset });
    const found = batch?.records[0];
    return batch && found?.offset === this.fetchOffset && found.timestamp !== this.lastRecord?.timestamp;
  }

  /** Moves to an offset that does not follow the last read, and forgets the epoch and the last record of that read. */
  jumpTo(offset: number): void {
    this.offset = offset;
    this.readEpoch = -1;
    this.lastRecord = undefined;
    this.isComparing = false;
  }

  /**
   * Decodes a fetch into batches for the worker, and advances `offset`. A batch ends at a gap in the source's offsets, so that its source
   * offsets map one to one to the offsets of the copies.
   */
  *batches(fetched: Omit<KafkaFetch, 'from'>): Generator<SourceBatch> {
    const { target: topic, partition } = this;
    let from = 0;
    let next = this.offset ?? 0;
    let records: SourceRecord[] = [];
    let lastOffset = 0;
    const epochs = readBatchEpochs(fetched.bytes);
    for (const batch of this.#decode({ ...fetched, from: next })) {
      if (records.length > 0 && (records.length >= BATCH_RECORDS || batch.records[0]?.offset !== lastOffset + 1)) {
        yield this.#buildBatch(records, from, lastOffset + 1, next);
        records = [];
      }
      for (const { key, value, headers: given, timestamp, offset } of batch.records) {
        const headers =
          given.length === 0 ? NO_HEADERS : given.map((header) => ({ key: copiedName(header.key), schema: BYTES, value: header.value }));
        if (records.length === 0) from = offset;
        records.push({
          topic,
          partition,
          timestamp: timestamp < 0 ? undefined : timestamp,
          keySchema: BYTES,
          key,
          valueSchema: BYTES,
          value,
          headers,
        });
        lastOffset = offset;
      }
      next = batch.nextOffset;
      this.readEpoch = epochs.get(next) ?? -1;
      const last = batch.records.at(-1);
      if (last !== undefined) this.lastRecord = { offset: last.offset, timestamp: last.timestamp };
    }
    if (next !== this.offset) yield this.#buildBatch(records, from, lastOffset + 1, next);
  }

  /** Moves to an offset, and returns a batch without records that stores it. */
  moveTo(offset: number): SourceBatch {
    if (offset !== this.offset) this.jumpTo(offset);
    return this.#buildBatch([], offset, offset, offset);
  }

  translationBatch(): SourceBatch {
    return {
      records: [],
      partition: { ...this.#key, part: 'translation' },
      offset: { runs: this.translation.toStore(), ...this.#topicIdField() },
    };
  }

  /** The records have the source offsets from `from` to before `to`. `next` is the offset to read after them. */
  #buildBatch(records: readonly SourceRecord[], from: number, to: number, next: number): SourceBatch {
    const { clusterId, readEpoch: leaderEpoch, lastRecord } = this;
    this.offset = next;
    this.behindSinceMs = records.at(-1)?.timestamp ?? this.behindSinceMs;
    return {
      records,
      partition: this.#key,
      offset: { offset: next - 1, ...this.#topicIdField(), clusterId, leaderEpoch, ...(lastRecord && { lastRecord }) },
      onPlaced: ({ topic, partition, offset }, count) => {
        // Offsets are translated only if the records are in the target partition. A transform may have sent them elsewhere.
        if (topic === this.target && partition === this.partition) this.translation.add([from, to, offset, count]);
      },
    };
  }

  *#decode(fetched: KafkaFetch) {
    try {
      yield* this.#context.decodeKafkaFetch(fetched);
    } catch (error) {
      const where = `${this.topic}-${this.partition} cannot be read after the offset ${(this.offset ?? 0) - 1}.`;
      throw new ConnectorError(`${where} ${(error as Error).message} To skip the batch, set the connector's offset to its end.`);
    }
  }

  #topicIdField(): { topicId?: string } {
    return this.topicId === undefined ? {} : { topicId: this.topicId };
  }
}

/**
 * Returns a header's name in the copy. Job ids are renamed, because copying a backlog brings together jobs that were sent days apart, and a
 * queue would drop those with the same id as duplicates.
 */
function copiedName(header: string): string {
  return header === 'flotilla-job-id' ? 'flotilla-original-job-id' : header;
}

/**
 * Reads the leader epochs from the headers of record batches. `decodeKafkaFetch` does not return them.
 *
 * Returns the epoch of the leader that wrote each batch, by the offset after the batch.
 */
function readBatchEpochs(bytes: Uint8Array): Map<number, number> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const epochs = new Map<number, number>();
  for (let at = 0; at + HEADER_BYTES <= bytes.length; at += Math.max(HEADER_BYTES, EPOCH_AT + view.getInt32(at + LENGTH_AT)))
    epochs.set(Number(view.getBigInt64(at)) + view.getInt32(at + LAST_DELTA_AT) + 1, view.getInt32(at + EPOCH_AT));
  return epochs;
}
