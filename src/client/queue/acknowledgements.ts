/** Buffers a queue worker's acknowledgements until the partition's leader has answered them. */

import type { MessageInitShape } from '@bufbuild/protobuf';
import { type AcknowledgementSchema, AcknowledgementType } from '../../gen/flotilla/v1/queue_pb.ts';

/** An acknowledgement that no leader has answered for this long is dropped, and reported as not stored. */
const MAX_UNANSWERED_MS = 60_000;
/**
 * At most this much of the time between two attempts to send counts towards MAX_UNANSWERED_MS. A longer gap means that the event loop was
 * blocked, which is no reason to give up on the leader.
 */
const MAX_GAP_MS = 10_000;
/** The maximum number of acknowledgements in one request. */
const MAX_PER_REQUEST = 20_000;
/**
 * The failure reasons and stack traces in one request may total about this many characters, so that the request stays below the size limit
 * of a message.
 */
const MAX_REQUEST_CHARACTERS = 500_000;
const MAX_REASON_LENGTH = 1_000;
export const MAX_STACK_LENGTH = 4_000;
/** The largest value of the protocol's `deliveryLimit` field. It stands for Infinity, because no delivery count reaches it. */
const NO_DELIVERY_LIMIT = 2 ** 32 - 1;

/** What a worker tells the leader about a record. `return` and `postpone` give the record back without counting its delivery. */
export interface RecordOutcome {
  readonly type: 'accept' | 'release' | 'reject' | 'renew' | 'return' | 'postpone' | 'begin-solo';
  readonly delayMs?: number | undefined;
  readonly reason?: string | undefined;
  /** For `release` and `reject`: the stack of the error, with its causes. */
  readonly stack?: string | undefined;
  /** For `release`: replaces the group's `share.delivery.count.limit`. An integer from 1 on, or Infinity. */
  readonly deliveryLimit?: number | undefined;
}

/** Identifies the lock of one delivered record. `holder` is the id of the Receive call that acquired the lock. */
export interface LockName {
  readonly partition: number;
  readonly holder: string;
  readonly offset: number;
}

/** An acknowledgement that is waiting to be sent, or waiting for the leader's answer. */
export interface PendingAcknowledgement {
  /** The record that is acknowledged. An offset of -1 stands for all records that the Receive call `lock.holder` has locked. */
  readonly lock: LockName;
  readonly outcome: RecordOutcome;
  /** When the acknowledgement was added, on a millisecond clock that excludes long blocks of the event loop. */
  readonly sinceMs: number;
  /**
   * Called when the acknowledgement ends. `sentMs` is when the successful request was sent, or undefined if the lock was lost or no leader
   * answered.
   */
  readonly done: ((sentMs: number | undefined) => void) | undefined;
}

const wireTypes = {
  accept: AcknowledgementType.ACCEPT,
  release: AcknowledgementType.RELEASE,
  reject: AcknowledgementType.REJECT,
  renew: AcknowledgementType.RENEW,
  return: AcknowledgementType.RETURN,
  postpone: AcknowledgementType.RELEASE,
  'begin-solo': AcknowledgementType.BEGIN_SOLO,
} as const;

/**
 * The unanswered acknowledgements of one topic. Each one waits here until {@link take} puts it in a request. The caller then passes it
 * either to {@link retry}, which queues it again, or to {@link end}, which calls its callback.
 */
export class Acknowledgements {
  #waiting: PendingAcknowledgement[] = [];
  /** The number of acknowledgements that have not ended, including those in flight. */
  #open = 0;
  #lastMs = 0;
  #awakeMs = 0;

  get isEmpty(): boolean {
    return this.#open === 0;
  }

  add({ lock, outcome, done }: Omit<PendingAcknowledgement, 'sinceMs'>, nowMs: number): void {
    if (this.#open === 0) this.#lastMs = nowMs;
    this.#open++;
    this.#waiting.push({ lock, outcome, done, sinceMs: this.#awakeMs });
  }

  /**
   * Removes and returns the acknowledgements that can be sent now, grouped by route (the broker that leads their partition).
   * Acknowledgements for a partition without a route stay here, and those older than MAX_UNANSWERED_MS are dropped.
   */
  take<Route>(routeOf: (partition: number) => Route | undefined, nowMs: number): Map<Route, PendingAcknowledgement[]> {
    const taken = new Map<Route, PendingAcknowledgement[]>();
    let characters = 0;
    this.#awakeMs += Math.min(nowMs - this.#lastMs, MAX_GAP_MS);
    this.#lastMs = nowMs;
    for (const pending of this.#waiting.splice(0)) {
      const route = routeOf(pending.lock.partition);
      const length = textLengthOf(pending.outcome);
      const isFull = length > 0 && characters >= MAX_REQUEST_CHARACTERS;
      if (this.#awakeMs - pending.sinceMs > MAX_UNANSWERED_MS) this.end(pending, undefined);
      else if (route === undefined || isFull || (taken.get(route)?.length ?? 0) >= MAX_PER_REQUEST) this.#waiting.push(pending);
      else {
        characters += length;
        taken.getOrInsert(route, []).push(pending);
      }
    }
    return taken;
  }

  retry(group: readonly PendingAcknowledgement[]): void {
    for (const pending of group) this.#waiting.push(pending);
  }

  end(pending: PendingAcknowledgement, sentMs: number | undefined): void {
    this.#open--;
    pending.done?.(sentMs);
  }

  /** Ends all acknowledgements that are not in flight, reporting them as not stored. */
  abandon(): void {
    for (const pending of this.#waiting.splice(0)) this.end(pending, undefined);
  }
}

/** Groups the acknowledgements that differ only in their offset. Each group is one entry of a request. */
export function groupAcknowledgements(all: readonly PendingAcknowledgement[]): PendingAcknowledgement[][] {
  let last: { readonly pending: PendingAcknowledgement; readonly key: string } | undefined;
  const keyOf = (pending: PendingAcknowledgement) => {
    const { lock, outcome } = pending;
    // Reuse the previous key if it applies, as it mostly does. A map looks up the same string much faster than an equal copy.
    if (last === undefined || outcome !== last.pending.outcome || !isSameDelivery(lock, last.pending.lock))
      last = { pending, key: `${lock.partition} ${lock.holder} ${lock.offset < 0} ${keyOfOutcome(outcome)}` };
    return last.key;
  };
  return [...Map.groupBy(all, keyOf).values()];
}

function keyOfOutcome({ type, delayMs, deliveryLimit, reason = '', stack = '' }: RecordOutcome): string {
  return `${type} ${delayMs} ${deliveryLimit} ${reason.length} ${reason}${stack}`;
}

function textLengthOf({ reason = '', stack = '' }: RecordOutcome): number {
  return Math.min(reason.length, MAX_REASON_LENGTH) + Math.min(stack.length, MAX_STACK_LENGTH);
}

function isSameDelivery(a: LockName, b: LockName): boolean {
  return a.partition === b.partition && a.holder === b.holder && a.offset >= 0 && b.offset >= 0;
}

export function groupToWire(group: readonly PendingAcknowledgement[]): MessageInitShape<typeof AcknowledgementSchema> {
  const { lock, outcome } = group[0] as PendingAcknowledgement;
  const { type, delayMs, reason = '', stack = '', deliveryLimit = 0 } = outcome;
  return {
    partition: lock.partition,
    holder: lock.holder,
    type: wireTypes[type],
    message: reason.slice(0, MAX_REASON_LENGTH).toWellFormed(),
    stack: stack.slice(0, MAX_STACK_LENGTH).toWellFormed(),
    deliveryLimit: Math.min(deliveryLimit, NO_DELIVERY_LIMIT),
    isPostponed: type === 'postpone',
    offsets: lock.offset < 0 ? [] : group.map((pending) => pending.lock.offset),
    ...(delayMs !== undefined && { delayMs }),
  };
}
