/** Reads the committed records of one partition for a synchronous loop. It costs one promise for each batch. */
import type { Scheduler } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Client, ConsumedBatch, Consumer, DecodedRecord, Topic } from '../../client/index.ts';
import type { Loader, SourceRecord } from '../topology/node.ts';

export interface Reading {
  readonly topic: string;
  readonly partition: number;
  readonly registryTopic?: Topic | undefined;
  readonly load?: Loader | undefined;
  /** Undefined is the beginning. */
  readonly from: number | undefined;
  /** True if records that retention has deleted may be passed over. */
  readonly skipsDeleted: boolean;
  readonly creditBytes: number;
}

/** Markers and aborted records move the position without waking anybody. So a reader that is behind is looked at this often. */
export const BEHIND_POLL_MS = 20;

export class PartitionReader {
  /** The offset after all that was shifted or passed over, or -1 while that is unknown. */
  offset: number;
  readonly #reading: Reading;
  readonly #scheduler: Scheduler;
  readonly #wake: () => void;
  readonly #consumer: Consumer<unknown>;
  readonly #iterator: AsyncIterator<unknown>;
  readonly #closing = new AbortController();
  #records: readonly SourceRecord[] = [];
  #next = 0;
  /** Set while the consumer is being asked for more. */
  #request: object | undefined;
  /** True while a batch waits for its loader. The consumer's position is already past it. */
  #isLoading = false;
  #hasStarted = false;
  #failure: unknown;

  constructor(client: Client, scheduler: Scheduler, reading: Reading, wake: () => void) {
    const { topic, partition, registryTopic, from, skipsDeleted, creditBytes } = reading;
    this.offset = from ?? -1;
    this.#reading = reading;
    this.#scheduler = scheduler;
    this.#wake = wake;
    this.#consumer = client.consumer({
      topics: [{ topic: registryTopic ?? topic, partitions: [partition] }],
      from: from === undefined ? 'beginning' : { offset: from },
      ...{ isolation: 'read_committed', onOutOfRange: skipsDeleted ? 'beginning' : undefined, creditBytes },
    });
    // Only the iterator of records fetches their schemas.
    this.#iterator = registryTopic === undefined ? this.#consumer.batches() : this.#consumer[Symbol.asyncIterator]();
    // It resolves once the consumer knows its partitions. The iterator reports a failure.
    this.#consumer.resume(topic).then(
      () => {
        this.#hasStarted = true;
      },
      () => {},
    );
  }

  /** The number of offsets up to the partition's end, or undefined while that is unknown. */
  get lag(): number | undefined {
    const { topic, partition } = this.#reading;
    const end = this.#hasStarted ? this.#consumer.highWatermark(topic, partition) : undefined;
    return end === undefined || this.offset < 0 ? undefined : Math.max(0, end - this.offset);
  }

  /** An offset below which all records have been written, among them those that {@link peek} has returned. */
  get end(): number {
    return Math.max(this.offset + (this.lag ?? 0), (this.#records.at(-1)?.offset ?? -1) + 1);
  }

  /** Returns the next record. If there is none yet, `wake` is called when there is. Throws the consumer's errors. */
  peek(): SourceRecord | undefined {
    const record = this.#records[this.#next];
    if (record !== undefined) return record;
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#request === undefined) void this.#fetch();
    return undefined;
  }

  /** Moves past the record that {@link peek} has returned. */
  shift(): void {
    this.offset = (this.#records[this.#next++] as SourceRecord).offset + 1;
  }

  /** Moves the offset past markers, aborted records and compacted ones, and then calls `wake`. Call it before you wait. */
  refresh(): void {
    const request = this.#request;
    if (request === undefined || !this.#hasStarted) return;
    const position = this.#consumer.position(this.#reading.topic, this.#reading.partition) ?? -1;
    if (position <= this.offset) return;
    // The position may count a batch whose promise has not reached us yet. After one turn, it would have.
    this.#scheduler.nextTurn(() => {
      if (this.#request !== request || this.#isLoading) return;
      this.offset = Math.max(this.offset, position);
      this.#wake();
    });
  }

  close(): void {
    this.#closing.abort();
    void this.#consumer.close();
  }

  async #fetch(): Promise<void> {
    this.#request = {};
    [this.#records, this.#next] = [[], 0];
    try {
      const { done, value } = await this.#iterator.next();
      if (done) throw new FlotillaError('CLOSED', 'The client is closed.');
      const records = this.#reading.registryTopic === undefined ? (value as ConsumedBatch).records : [plain(value as DecodedRecord)];
      const loading = this.#reading.load?.(records, this.#closing.signal);
      this.#isLoading = loading !== undefined;
      if (loading !== undefined) await loading;
      this.#records = records;
    } catch (error) {
      this.#failure = error;
    }
    this.#request = undefined;
    this.#isLoading = false;
    this.#wake();
  }
}

function plain(decoded: DecodedRecord): SourceRecord {
  const { offset, timestamp, keyBytes, valueBytes, headers } = decoded;
  return { offset, timestamp, key: keyBytes, value: valueBytes, headers, decoded };
}
