/**
 * Holds transactional batches while the leader asks their coordinator. A producer's batches queue behind its first one in arrival order, on
 * whichever connection they arrive, so they reach the log in sequence. The limits of the connections bound their number.
 */
import type { Environment, Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { ProducerIdentity } from '../../record/marker.ts';
import type { BatchHeader } from '../../record/types.ts';
import type { ProduceResult } from './partition-state.ts';
import { sequenceAfter } from './sequences.ts';

/** Asks the coordinator whether the producer's transaction has this partition. Resolves with the transaction's serial. */
export type Enlist = (producer: ProducerIdentity, signal: AbortSignal) => Promise<number>;

export interface TransactionalBatch {
  readonly header: Pick<BatchHeader, 'producerId' | 'producerEpoch' | 'baseSequence' | 'recordCount'>;
  /** Monotonic milliseconds. */
  readonly deadlineMs: number;
  readonly enlist: Enlist;
  /**
   * Appends the batch, answers it as a duplicate, or throws. Without a serial it returns undefined if the batch would begin a transaction.
   */
  readonly append: (serial: number | undefined) => Promise<ProduceResult> | undefined;
  /** Called if the coordinator refuses the batch for good. */
  readonly refused?: () => void;
}

interface Held {
  readonly batch: TransactionalBatch;
  readonly answer: PromiseWithResolvers<ProduceResult>;
  readonly timer: Timer;
  /** Set while the coordinator is asked about this batch. */
  question: AbortController | undefined;
}

export class HeldBatches {
  readonly #environment: Environment;
  /** By producer id. The coordinator is being asked about the first batch of each queue. */
  readonly #queues = new Map<number, Set<Held>>();

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** Appends the batch now, unless it must wait. Errors: those of `append` and `enlist`, REQUEST_TIMED_OUT. */
  take(batch: TransactionalBatch): Promise<ProduceResult> {
    const { producerId } = batch.header;
    const waiting = this.#queues.get(producerId);
    const appended = waiting === undefined ? batch.append(undefined) : undefined;
    if (appended !== undefined) return appended;
    const leftMs = Math.max(0, batch.deadlineMs - this.#environment.monotonicMs());
    const timer = this.#environment.after(leftMs, () => this.#fail(held, timedOut()));
    const held: Held = { batch, answer: Promise.withResolvers(), timer, question: undefined };
    this.#queues.set(producerId, (waiting ?? new Set<Held>()).add(held));
    if (waiting === undefined) void this.#ask(held);
    return held.answer.promise;
  }

  /** Call this when the replica loses leadership. */
  rejectAll(error: FlotillaError): void {
    for (const queue of this.#queues.values()) for (const held of queue) this.#reject(held, error);
  }

  async #ask(held: Held): Promise<void> {
    const { header, enlist } = held.batch;
    const question = new AbortController();
    held.question = question;
    try {
      const serial = await enlist({ producerId: header.producerId, epoch: header.producerEpoch }, question.signal);
      if (held.question !== question) return;
      held.question = undefined;
      // The answer applies only to this batch. A later batch may belong to the producer's next transaction.
      this.#tryAppend(held, serial);
    } catch (error) {
      if (held.question !== question) return;
      if (error instanceof FlotillaError && !error.retriable) held.batch.refused?.();
      this.#fail(held, error);
      return;
    }
    this.#goOn(header.producerId);
  }

  /** Returns false if the coordinator must be asked first. */
  #tryAppend(held: Held, serial: number | undefined): boolean {
    try {
      const appended = held.batch.append(serial);
      if (appended === undefined) return false;
      this.#remove(held);
      held.answer.resolve(appended);
    } catch (error) {
      this.#reject(held, error);
    }
    return true;
  }

  #goOn(producerId: number): void {
    for (const held of this.#queues.get(producerId) ?? []) {
      if (held.question !== undefined) return;
      if (!this.#tryAppend(held, undefined)) return void this.#ask(held);
    }
  }

  /**
   * Fails the batch and those that continue its sequence with the same error, because OUT_OF_ORDER_SEQUENCE_NUMBER would hide the cause. A
   * retry after them gets its own turn.
   */
  #fail(failed: Held, error: unknown): void {
    const { producerId } = failed.batch.header;
    let last: TransactionalBatch['header'] | undefined;
    for (const held of this.#queues.get(producerId) ?? []) {
      const { header } = held.batch;
      if (last === undefined && held !== failed) continue;
      if (last !== undefined && !follows(header, last)) break;
      last = header;
      this.#reject(held, error);
    }
    this.#goOn(producerId);
  }

  #reject(held: Held, error: unknown): void {
    const { question } = held;
    held.question = undefined;
    this.#remove(held);
    held.answer.reject(error);
    question?.abort(error);
  }

  #remove(held: Held): void {
    const { producerId } = held.batch.header;
    const queue = this.#queues.get(producerId);
    held.timer.cancel();
    queue?.delete(held);
    if (queue?.size === 0) this.#queues.delete(producerId);
  }
}

function follows(next: TransactionalBatch['header'], last: TransactionalBatch['header']): boolean {
  return next.producerEpoch === last.producerEpoch && next.baseSequence === sequenceAfter(last.baseSequence, last.recordCount);
}

function timedOut(): FlotillaError {
  return new FlotillaError(
    'REQUEST_TIMED_OUT',
    "The transaction's coordinator did not answer within the timeout, so the batch was not appended. Send it again with the same sequence.",
  );
}
