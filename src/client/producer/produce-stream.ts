import type { Environment, Timer } from '../../base/environment.ts';
import { type Acks, Data, type ProduceRequest, type ProduceResponse, type ProduceResult } from '../../gen/flotilla/v1/data_pb.ts';
import type { RpcChannel, RpcStream } from '../../rpc/types.ts';
import type { ProducerBatch } from './batch.ts';

/** A frame is closed when it reaches this size. The remaining batches go out in the next turn. */
export const FRAME_BYTES = 1 << 20;
/** How long a small batch waits for more records while the broker is busy. If the broker is idle, the batch is sent immediately. */
export const LINGER_MS = 5;
/** With this many batches in flight, the broker is behind and more small batches would add to its load. They keep growing here instead. */
export const CROWDED_BATCHES = 128;
/** With this many bytes in flight, full batches wait too. More would only fill the broker's memory. */
export const CROWDED_BYTES = 4 << 20;
/** One frame is still sent at this interval, so that unresponsive partitions cannot block the others. */
export const CROWDED_LINGER_MS = 500;

export interface ProduceStreamOptions {
  readonly acks: Acks;
  readonly requestTimeoutMs: number;
  /** Called when the broker at this address stops reading for `ms` because of a quota. */
  readonly throttled?: (address: string, ms: number) => void;
}

/** The batches of one partition, as seen by the stream to its leader. */
export interface StreamedQueue {
  readonly topicId: Uint8Array;
  readonly partition: number;
  /** Empty if the batches are not part of a transaction. */
  readonly transactionalId: string;
  /** Maintained by the stream that the queue is attached to. True while the queue is in its list, which saves a lookup for each record. */
  listed: boolean;
  /** True if `next` may return a batch, now or when the broker is idle. */
  readonly sendable: boolean;
  /** True if batches are in flight to a broker other than the cached leader. */
  readonly misrouted: boolean;
  /** Returns the next batch to send. A small open batch is returned only if `idle` is true. */
  next(idle: boolean): ProducerBatch | undefined;
  bytesOf(batch: ProducerBatch): Uint8Array;
  receive(batch: ProducerBatch, result: ProduceResult): void;
  streamFailed(stream: ProduceStream, error: Error | undefined): void;
}

/**
 * A produce stream to one broker. The batches of one event-loop turn go out in one frame. If the stream is idle, a record goes out at the
 * end of the task that sent it. If it is busy, batches accumulate until a response arrives, so their size follows the load.
 */
export class ProduceStream {
  readonly address: string;
  readonly #environment: Environment;
  readonly #options: ProduceStreamOptions;
  readonly #stream: RpcStream<ProduceRequest>;
  readonly #inFlight = new Map<number, { readonly queue: StreamedQueue; readonly batch: ProducerBatch; readonly bytes: number }>();
  readonly #queues = new Set<StreamedQueue>();
  readonly #onClosed: (stream: ProduceStream) => void;
  /** The attached queues that may have something to send. */
  readonly #listed = new Set<StreamedQueue>();
  #scheduled = false;
  #blocked = false;
  #closed = false;
  #closedBy: Error | undefined;
  #linger: Timer | undefined;
  #correlation = 0;
  #lastReceivedMs: number;
  /** When the newest answered batch was sent. The broker has read every batch that was sent before. */
  #readToMs = Number.NEGATIVE_INFINITY;
  /** The oldest batch in flight, once the broker has answered a later one, and when that was noticed. */
  #overtaken: { readonly correlation: number; readonly sinceMs: number } | undefined;
  #inFlightBytes = 0;
  /** When small batches were last allowed to go out. */
  #lastIdleMs = 0;

  constructor(environment: Environment, channel: RpcChannel, options: ProduceStreamOptions, onClosed: (stream: ProduceStream) => void) {
    this.#environment = environment;
    this.#options = options;
    this.#onClosed = onClosed;
    this.address = channel.address;
    this.#lastReceivedMs = environment.monotonicMs();
    this.#stream = channel.stream(
      Data.method.produce,
      {
        message: (response) => this.#receive(response),
        closed: (error) => this.#break(error),
        drained: () => {
          this.#blocked = false;
          this.#schedule();
        },
      },
      {},
    );
  }

  /** The number of batches in flight. */
  get inFlight(): number {
    return this.#inFlight.size;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get queues(): ReadonlySet<StreamedQueue> {
    return this.#queues;
  }

  /** Returns how many milliseconds the broker has been silent while a response is due, or 0 if none is due. */
  silentMs(nowMs: number): number {
    const first = this.#inFlight.values().next().value;
    return first === undefined ? 0 : Math.max(0, nowMs - Math.max(this.#lastReceivedMs, first.batch.sentAtMs));
  }

  /**
   * Returns for how many milliseconds the broker has owed a response to a batch that it is known to have read, or 0. Responses for other
   * partitions keep such a stream from being silent. Call this periodically.
   */
  overdueMs(nowMs: number): number {
    const first = this.#inFlight.entries().next().value;
    if (first === undefined || first[1].batch.sentAtMs > this.#readToMs) return 0;
    if (this.#overtaken?.correlation !== first[0]) this.#overtaken = { correlation: first[0], sinceMs: nowMs };
    return nowMs - this.#overtaken.sinceMs;
  }

  /** The queue must not be attached to another stream. */
  attach(queue: StreamedQueue): void {
    if (this.#closed) queue.streamFailed(this, this.#closedBy);
    else this.#queues.add(queue);
  }

  /** The stream takes no more batches from the queue. It could not tell the queue if it broke with them. */
  detach(queue: StreamedQueue): void {
    this.#queues.delete(queue);
    if (this.#listed.delete(queue)) queue.listed = false;
  }

  /** Reports that the queue has something to send. `urgent` means that a batch need not wait for more records. */
  wake(queue: StreamedQueue, urgent: boolean): void {
    if (!queue.listed) {
      queue.listed = true;
      this.#listed.add(queue);
    }
    if (this.#scheduled) return;
    if (this.#inFlight.size === 0 || urgent) this.#schedule();
    else this.#lingerOn();
  }

  cancel(): void {
    this.#stream.cancel();
    // Release the batches even if the transport never reports the close.
    this.#break();
  }

  #schedule(): void {
    if (this.#scheduled || this.#closed || this.#listed.size === 0) return;
    this.#scheduled = true;
    if (this.#inFlight.size === 0) this.#environment.soon(() => this.#pump(false));
    else this.#environment.nextTurn(() => this.#pump(false));
  }

  #pump(lingered: boolean): void {
    if (!lingered) this.#scheduled = false;
    this.#linger?.cancel();
    this.#linger = undefined;
    if (this.#closed || this.#blocked) return;
    const nowMs = this.#environment.monotonicMs();
    const isOverdue = nowMs - this.#lastIdleMs >= CROWDED_LINGER_MS;
    if (this.#inFlightBytes >= CROWDED_BYTES && !isOverdue) {
      if (this.#listed.size > 0) this.#lingerOn();
      return;
    }
    const idle = this.#inFlight.size === 0 || isOverdue || (lingered && this.#inFlight.size < CROWDED_BATCHES);
    if (idle) this.#lastIdleMs = nowMs;
    const frame: ProduceRequest = { $typeName: 'flotilla.v1.ProduceRequest', batches: [] };
    let bytes = 0;
    for (const queue of [...this.#listed]) {
      if (bytes >= FRAME_BYTES) break;
      while (bytes < FRAME_BYTES) {
        const batch = queue.next(idle);
        if (batch === undefined) break;
        bytes += this.#add(frame, queue, batch, nowMs);
      }
      if (!this.#listed.delete(queue)) continue;
      // It goes to the back, so that a partition that fills every frame does not keep the others waiting.
      queue.listed = queue.sendable;
      if (queue.listed) this.#listed.add(queue);
    }
    if (frame.batches.length > 0) this.#blocked = !this.#stream.send(frame);
    if (this.#listed.size === 0 || this.#blocked) return;
    if (bytes >= FRAME_BYTES) this.#schedule();
    else this.#lingerOn();
  }

  #lingerOn(): void {
    this.#linger ??= this.#environment.after(LINGER_MS, () => this.#pump(true));
  }

  #add(frame: ProduceRequest, queue: StreamedQueue, batch: ProducerBatch, nowMs: number): number {
    const bytes = queue.bytesOf(batch);
    this.#correlation = (this.#correlation + 1) >>> 0;
    batch.correlation = this.#correlation;
    batch.sentAtMs = nowMs;
    this.#inFlight.set(batch.correlation, { queue, batch, bytes: bytes.length });
    this.#inFlightBytes += bytes.length;
    frame.batches.push({
      $typeName: 'flotilla.v1.ProduceBatch',
      correlation: batch.correlation,
      topicId: queue.topicId,
      partition: queue.partition,
      currentLeaderEpoch: 0,
      acks: this.#options.acks,
      timeoutMs: this.#options.requestTimeoutMs,
      recordBatch: bytes,
      records: [],
      topic: '',
      transactionalId: queue.transactionalId,
    });
    return bytes.length;
  }

  #receive({ results, throttleTimeMs }: ProduceResponse): void {
    if (this.#closed) return;
    // Throttle time does not count as silence.
    this.#lastReceivedMs = this.#environment.monotonicMs() + throttleTimeMs;
    if (throttleTimeMs > 0) this.#options.throttled?.(this.address, throttleTimeMs);
    for (const result of results) {
      const sent = this.#inFlight.get(result.correlation);
      // Ignore a duplicate response for a batch.
      if (sent === undefined) continue;
      this.#inFlight.delete(result.correlation);
      this.#inFlightBytes -= sent.bytes;
      this.#readToMs = Math.max(this.#readToMs, sent.batch.sentAtMs);
      sent.queue.receive(sent.batch, result);
    }
    this.#schedule();
  }

  #break(error?: Error): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#closedBy = error;
    this.#linger?.cancel();
    this.#onClosed(this);
    this.#inFlight.clear();
    for (const queue of this.#listed) queue.listed = false;
    this.#listed.clear();
    for (const queue of [...this.#queues]) queue.streamFailed(this, error);
    this.#queues.clear();
  }
}
