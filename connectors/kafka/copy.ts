/**
 * One partition and its copy. Its offset is MirrorMaker's, with the topic's id: `{ cluster, topic, partition }` has `{ offset, topicId }`,
 * where `offset` is the last that was read. The same with `part: "translation"` has `{ runs, topicId }`.
 */
import { ConnectorError, type KafkaFetch, type Schema, type SourceBatch, type SourceContext, type SourceRecord } from 'flotilla/connect';
import type { Config } from './settings.ts';
import { type Run, Translation } from './translation.ts';

const BYTES: Schema = { type: 'bytes', optional: true };
/** Records die young if few are decoded at a time. */
const BATCH_RECORDS = 500;
const NO_HEADERS: readonly never[] = [];

export class Copy {
  readonly topic: string;
  readonly partition: number;
  /** The topic in this cluster. */
  readonly target: string;
  readonly topicId: string | undefined;
  readonly translation: Translation;
  /** Undefined until it is looked up. */
  offset: number | undefined;
  /** Whether the other cluster has said that it lacks the offset. */
  isOutOfRange = false;
  /** Whether it has said that the partition has no leader. */
  isOffline = false;
  leader = -1;
  epoch = -1;
  /** The time of the last record that was read, while there are more. */
  behindSinceMs: number | undefined;
  readonly #context: SourceContext<Config>;
  readonly #key: { readonly cluster: string; readonly topic: string; readonly partition: number };

  constructor(
    context: SourceContext<Config>,
    { topic, partition, target, topicId }: Pick<Copy, 'topic' | 'partition' | 'target' | 'topicId'>,
  ) {
    [this.topic, this.partition, this.target, this.topicId] = [topic, partition, target, topicId];
    this.#context = context;
    this.#key = { cluster: context.config['source.cluster.alias'], topic, partition };
    const [stored, runs] = [context.offset(this.#key), context.offset({ ...this.#key, part: 'translation' })];
    const isSameTopic = (offset: typeof stored) =>
      offset !== undefined && (offset['topicId'] ?? topicId) === (topicId ?? offset['topicId']);
    this.offset = stored === undefined ? undefined : isSameTopic(stored) ? Number(stored['offset']) + 1 : 0;
    this.translation = new Translation(isSameTopic(runs) ? (runs?.['runs'] as unknown as Run[]) : []);
  }

  /** A batch ends at a gap in the offsets, so that each can be translated exactly. */
  *batches(fetched: Omit<KafkaFetch, 'from'>): Generator<SourceBatch> {
    const { target: topic, partition } = this;
    let [from, next] = [0, this.offset ?? 0];
    let records: SourceRecord[] = [];
    let lastOffset = 0;
    for (const batch of this.#decoded({ ...fetched, from: next })) {
      if (records.length > 0 && (records.length >= BATCH_RECORDS || batch.records[0]?.offset !== lastOffset + 1)) {
        yield this.#batchOf(records, from, lastOffset + 1, next);
        records = [];
      }
      for (const { key, value, headers: given, timestamp, offset } of batch.records) {
        const headers = given.length === 0 ? NO_HEADERS : given.map((header) => ({ key: header.key, schema: BYTES, value: header.value }));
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
    }
    if (next !== this.offset) yield this.#batchOf(records, from, lastOffset + 1, next);
  }

  /** Stores the position alone. */
  moveTo(offset: number): SourceBatch {
    return this.#batchOf([], offset, offset, offset);
  }

  translationBatch(): SourceBatch {
    return { records: [], partition: { ...this.#key, part: 'translation' }, offset: { runs: this.translation.toStore(), ...this.#id() } };
  }

  #batchOf(records: readonly SourceRecord[], from: number, to: number, next: number): SourceBatch {
    this.offset = next;
    this.behindSinceMs = records.at(-1)?.timestamp ?? this.behindSinceMs;
    return {
      ...{ records, partition: this.#key, offset: { offset: next - 1, ...this.#id() } },
      onPlaced: ({ topic, partition, offset }, count) => {
        // A transform may have sent the records elsewhere.
        if (topic === this.target && partition === this.partition) this.translation.add([from, to, offset, count]);
      },
    };
  }

  *#decoded(fetched: KafkaFetch) {
    try {
      yield* this.#context.decodeKafkaFetch(fetched);
    } catch (error) {
      const where = `${this.topic}-${this.partition} cannot be read after the offset ${(this.offset ?? 0) - 1}.`;
      throw new ConnectorError(`${where} ${(error as Error).message} To skip the batch, set the connector's offset to its end.`);
    }
  }

  #id(): { topicId?: string } {
    return this.topicId === undefined ? {} : { topicId: this.topicId };
  }
}
