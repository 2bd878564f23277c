/**
 * Copies a queue's dead records to its dead letter topic, with the headers that Kafka defines for dead letters. After a failover, a record
 * may be copied twice.
 */
import { backoffMs } from '../../base/backoff.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { Cause } from '../../queue/changes.ts';
import type { QueueState, UncopiedRecord } from '../../queue/queue-state.ts';
import { decodeBatch } from '../../record/batch.ts';
import { BatchBuilder, recordSizeBound } from '../../record/builder.ts';
import { MAX_DECOMPRESSED_BYTES } from '../../record/compression.ts';
import { headersOfCopy } from '../../record/job-id.ts';
import { DELIVER_AT_HEADER, EXPIRES_AT_HEADER } from '../../record/schedule.ts';
import type { Record } from '../../record/types.ts';
import type { QueueContext } from './context.ts';
import { readStoredRecord, type StoredRecord } from './stored-record.ts';

const BATCH_BYTES = 256 << 10;
const PREFIX = '__dlq.errors.';
/**
 * The name of the header that holds a stack trace. Kafka defines no such header, so this reuses the name from the dead letters that the
 * SDK's subscriptions write.
 */
const STACK_HEADER = 'dead-letter.stack';

/** The headers of the original record that its dead letter does not inherit. */
const DROPPED_HEADERS: ReadonlySet<string> = new Set([STACK_HEADER, DELIVER_AT_HEADER, EXPIRES_AT_HEADER]);

const messages: Readonly<globalThis.Record<Cause, string>> = {
  [Cause.rejected]: 'A worker rejected the record.',
  [Cause.exhausted]: 'The record has reached share.delivery.count.limit.',
  [Cause.expired]: 'The record expired.',
  [Cause.unreadable]: 'The record batch cannot be decoded.',
};

const encoder = new TextEncoder();

/**
 * Copies one queue's dead records to the dead letter topic. At most one copy loop runs, and it retries with backoff until no record is left
 * or the queue closes. A record is marked as copied only after its copy has committed.
 */
export class DeadLetterCopier {
  /** Why the last write failed. Undefined if it succeeded. */
  problem: string | undefined;
  readonly #context: QueueContext;
  readonly #groupId: string;
  readonly #state: QueueState;
  readonly #closing = new AbortController();
  #isRunning = false;

  constructor(context: QueueContext, groupId: string, state: QueueState) {
    this.#context = context;
    this.#groupId = groupId;
    this.#state = state;
  }

  /** Starts copying if dead records are waiting and no copy loop is running. */
  check(): void {
    if (this.#isRunning || this.#state.uncopied.size === 0) return;
    this.#isRunning = true;
    void this.#run();
  }

  close(): void {
    this.#closing.abort();
  }

  async #run(): Promise<void> {
    const { environment, log, partition } = this.#context;
    const { signal } = this.#closing;
    for (let failures = 0; this.#state.uncopied.size > 0 && !signal.aborted;) {
      try {
        await this.#copySome();
        failures = 0;
        this.problem = undefined;
      } catch (error) {
        if (!(error instanceof FlotillaError)) throw error;
        if (this.problem === undefined && !signal.aborted)
          log.warn('queue.dead-letters-failed', {
            group: this.#groupId,
            topic: partition.topic,
            partition: partition.partition,
            reason: error.message,
          });
        this.problem = error.message;
        await pause(environment, backoffMs(failures++, environment), signal);
      }
    }
    this.#isRunning = false;
  }

  async #copySome(): Promise<void> {
    const { settingsOf, writer } = this.#context;
    const { deadLetterTopic, copiesRecords } = settingsOf(this.#groupId);
    const all = [...this.#state.uncopied];
    const count = deadLetterTopic === '' ? all.length : await this.#append(deadLetterTopic, all, copiesRecords);
    if (this.#closing.signal.aborted) return;
    const offsets = all.slice(0, count).map(([offset]) => offset);
    await writer.write({ type: 'copied', groupId: this.#groupId, offsets: offsets.sort((a, b) => a - b) });
  }

  /**
   * Appends as many of the first `dead` records as fit in one batch, and returns how many it appended.
   *
   * If the topic refuses the batch as too large, this retries with half as many records. That eventually helps, because the topic accepts a
   * single dead letter beyond its size limit. If a single record is still refused, it is sent without its key, value and original headers.
   */
  async #append(topic: string, dead: readonly (readonly [number, UncopiedRecord])[], copiesRecords: boolean): Promise<number> {
    const { partition, appendDeadLetters } = this.#context;
    const { batch, count } = await this.#buildBatch(dead, copiesRecords);
    try {
      const from = { groupId: this.#groupId, source: partition.topic, partition: partition.partition };
      await appendDeadLetters({ ...from, target: topic, hasContent: copiesRecords }, batch, this.#closing.signal);
      return count;
    } catch (error) {
      if (!(error instanceof FlotillaError) || error.code !== 'MESSAGE_TOO_LARGE' || (count === 1 && !copiesRecords)) throw error;
      return this.#append(topic, dead.slice(0, Math.ceil(count / 2)), copiesRecords && count > 1);
    }
  }

  /**
   * Builds one batch of dead letters from as many of the first `dead` records as fit. A record above the batch size gets a batch of its
   * own, with the compression that it had in its original topic.
   */
  async #buildBatch(dead: readonly (readonly [number, UncopiedRecord])[], copiesRecords: boolean) {
    const { crc32c, environment, partition } = this.#context;
    let builder = new BatchBuilder({ crc32c });
    for (const [offset, details] of dead) {
      const stored = copiesRecords ? await readStoredRecord(this.#context, offset) : undefined;
      const { key = null, value = null, headers: all = [] } = (stored && this.#decode(stored)) ?? {};
      const own = all.filter((header) => !header.key.startsWith(PREFIX) && !DROPPED_HEADERS.has(header.key));
      const headers = [...headersOfCopy(own), ...this.#headers(offset, details)];
      const isFull = builder.sizeBytes + recordSizeBound(key, value, headers) > BATCH_BYTES;
      if (isFull && builder.count > 0) break;
      if (isFull && stored !== undefined && stored.compression !== 'none')
        builder = new BatchBuilder({ crc32c, compression: partition.compression.get(stored.compression) });
      builder.append(key, value, headers, environment.wallMs());
      if (isFull) break;
    }
    const { count } = builder;
    return { batch: builder.build(), count };
  }

  #decode({ batch, record }: StoredRecord): Record | undefined {
    const { crc32c, partition } = this.#context;
    return decodeBatch(batch.slice([record], crc32c), { compression: partition.compression, maxBytes: MAX_DECOMPRESSED_BYTES })[0];
  }

  #headers(offset: number, { deliveries, cause, message }: UncopiedRecord) {
    const { topic, partition } = this.#context.partition;
    const text = `${messages[cause]} ${message || (this.#state.deadReasons.get(offset) ?? '')}`.trim();
    const values = { topic, partition, offset, group: this.#groupId, 'delivery.count': deliveries, message: text };
    const headers = Object.entries(values).map(([name, value]) => ({ key: PREFIX + name, value: encoder.encode(String(value)) }));
    const stack = this.#state.uncopiedStacks.get(offset);
    return stack === undefined ? headers : [...headers, { key: STACK_HEADER, value: encoder.encode(stack) }];
  }
}
