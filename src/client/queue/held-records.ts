/** Tracks the records that a worker has locked, and renews their locks until they are settled. */
import type { Environment, Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { LockName, PendingAcknowledgement, RecordOutcome } from './acknowledgements.ts';

/** Each lock is checked this many times during its duration. It is renewed once RENEW_AFTER of the duration has elapsed. */
const CHECKS_PER_LOCK = 10;
const RENEW_AFTER = 1 / 3;
/** The number of extra checks during which a late renewal may still succeed, after the event loop was blocked. */
const GRACE_CHECKS = 2;
const RENEW: RecordOutcome = { type: 'renew' };

/** Sends the outcome or the renewal of a locked record to its partition's leader. `done` gets the result. */
export type Acknowledge = (lock: HeldRecord, outcome: RecordOutcome, done?: PendingAcknowledgement['done']) => void;

/** The lock that this worker has on one delivered record. */
export class HeldRecord implements LockName {
  readonly topic: string;
  readonly partition: number;
  readonly holder: string;
  readonly offset: number;
  /** How often the record has been delivered, including this time. */
  readonly deliveries: number;
  /** The group's `share.delivery.count.limit`. */
  readonly deliveryLimit: number;
  readonly lockMs: number;
  /** `takenMs` is when `maxWorkMs` starts to count. The lock lasts at least `lockMs` from `lockedMs`. Both are monotonic times. */
  takenMs: number;
  lockedMs: number;
  /** The `retry.attempts` of the run that handles the record. It replaces `deliveryLimit`. */
  maxAttempts: number | undefined;
  isRenewing = false;
  /** How many more lock checks may try a late renewal before the lock counts as lost. Undefined unless the lock is about to expire. */
  grace: number | undefined;
  /** Undefined until the record's outcome (ack, release, reject) is first sent. It resolves with true if the outcome was stored. */
  settled: Promise<boolean> | undefined;
  #lost: FlotillaError | undefined;
  #controller: AbortController | undefined;

  constructor(
    topic: string,
    { partition, holder, offset }: LockName,
    deliveries: number,
    lockMs: number,
    sentMs: number,
    deliveryLimit: number,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.holder = holder;
    this.offset = offset;
    this.deliveries = deliveries;
    this.deliveryLimit = deliveryLimit;
    this.lockMs = lockMs;
    this.takenMs = sentMs;
    this.lockedMs = sentMs;
  }

  get isLost(): boolean {
    return this.#lost !== undefined;
  }

  /** Fires when the lock is lost or given back. It is created on demand, because few handlers use it. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#lost !== undefined) this.#controller.abort(this.#lost);
    return this.#controller.signal;
  }

  lose(reason: FlotillaError): void {
    this.#lost ??= reason;
    this.#controller?.abort(this.#lost);
  }
}

/** What a queue's worker needs to renew the locks on its records until they are acknowledged. */
export interface HeldRecordsOptions {
  readonly environment: Environment;
  readonly maxWorkMs: number;
  readonly acknowledge: Acknowledge;
  /** Called when another worker may get a record that the application has not settled, or whose outcome was not stored. */
  readonly lost: (record: HeldRecord, why: string) => void;
  /** Called at each check of the locks. `lateShare` is the delay of the check, as a fraction of the lock duration. */
  readonly checked: (lateShare: number) => void;
}

/**
 * The locks of one worker. A record is held from {@link add} until it is settled, lost or timed out. One timer checks all locks, renews
 * those that are due, and fires the signal of each record whose lock cannot be renewed.
 */
export class HeldRecords {
  readonly #options: HeldRecordsOptions;
  readonly #held = new Set<HeldRecord>();
  #timer: Timer | undefined;
  #checkMs = Number.POSITIVE_INFINITY;
  #checkedMs = 0;

  constructor(options: HeldRecordsOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#held.size;
  }

  get all(): HeldRecord[] {
    return [...this.#held];
  }

  /** Starts renewing the record's lock. If the record arrived so late that the lock may have expired, gives it back and returns false. */
  add(record: HeldRecord): boolean {
    if (this.#isExpiring(record)) {
      this.#options.acknowledge(record, { type: 'return' });
      return false;
    }
    this.#held.add(record);
    if (record.lockMs / CHECKS_PER_LOCK < this.#checkMs) this.#scheduleCheck(record.lockMs / CHECKS_PER_LOCK);
    return true;
  }

  /**
   * Sends the record's outcome, and resolves with whether it was stored. Only the first outcome counts. It is sent even if the lock seems
   * lost, because a new leader may have kept the lock.
   */
  settle(record: HeldRecord, outcome: RecordOutcome): Promise<boolean> {
    this.#held.delete(record);
    record.settled ??= new Promise((resolve) => {
      this.#options.acknowledge(record, outcome, (sentMs) => {
        if (sentMs === undefined && outcome.type !== 'return' && !record.isLost)
          this.#options.lost(record, 'its acknowledgement was not stored');
        resolve(sentMs !== undefined);
      });
    });
    return record.settled;
  }

  /** Ends a record whose work has taken `maxWorkMs`, and fires its signal. */
  timeOut(record: HeldRecord): void {
    const { maxWorkMs, lost } = this.#options;
    const why = `it was not done within maxWorkMs, ${maxWorkMs} ms`;
    if (this.#held.has(record)) {
      lost(record, why);
      this.#settleAndAbort(
        record,
        { type: 'release', reason: `The work took more than ${maxWorkMs} ms.`, deliveryLimit: record.maxAttempts },
        lockLost(why),
      );
    } else record.lose(lockLost(why));
  }

  /** Fails the delivery of a record that the application has dropped without an outcome, and fires its signal. */
  drop(record: HeldRecord, reason: string): void {
    if (this.#held.has(record)) this.#settleAndAbort(record, { type: 'release', reason }, new FlotillaError('CLOSED', reason));
  }

  /** Checks the locks now if the check is overdue, instead of waiting for its timer. */
  checkIfDue(): void {
    if (this.#options.environment.monotonicMs() > this.#checkedMs + this.#checkMs) this.#check();
  }

  /** Stops renewing the locks. Unless `keepsLocks` is true, it also gives all records back to the queue. */
  close(keepsLocks: boolean): void {
    this.#timer?.cancel();
    this.#checkMs = Number.POSITIVE_INFINITY;
    for (const record of keepsLocks ? [] : [...this.#held])
      this.#settleAndAbort(record, { type: 'return' }, new FlotillaError('CLOSED', 'The queue is closed.'));
    this.#held.clear();
  }

  #scheduleCheck(ms: number): void {
    this.#timer?.cancel();
    this.#checkMs = ms;
    this.#checkedMs = this.#options.environment.monotonicMs();
    this.#timer = this.#options.environment.after(ms, () => this.#check());
  }

  /** Whether the lock may expire within the next two checks. */
  #isExpiring({ lockedMs, lockMs }: HeldRecord): boolean {
    return this.#options.environment.monotonicMs() >= lockedMs + lockMs * (1 - 2 / CHECKS_PER_LOCK);
  }

  #check(): void {
    const { environment, maxWorkMs, checked } = this.#options;
    const nowMs = environment.monotonicMs();
    const missedChecks = (nowMs - this.#checkedMs) / this.#checkMs - 1;
    this.#timer?.cancel();
    this.#checkMs = Number.POSITIVE_INFINITY;
    checked(missedChecks / CHECKS_PER_LOCK);
    let lockMs = Number.POSITIVE_INFINITY;
    for (const record of this.#held) {
      if (nowMs - record.takenMs >= maxWorkMs) this.timeOut(record);
      else if (this.#isExpiring(record)) this.#handleExpiring(record, missedChecks >= 1);
      else if (!record.isRenewing && nowMs - record.lockedMs >= record.lockMs * RENEW_AFTER) this.#renew(record);
      if (this.#held.has(record)) lockMs = Math.min(lockMs, record.lockMs);
    }
    if (lockMs < Number.POSITIVE_INFINITY) this.#scheduleCheck(lockMs / CHECKS_PER_LOCK);
  }

  /**
   * Handles a lock that is about to expire. Normally it counts as lost. But if the event loop was blocked, no renewal has failed and the
   * broker may still grant one, so the lock gets GRACE_CHECKS more tries.
   */
  #handleExpiring(record: HeldRecord, wasBlocked: boolean): void {
    record.grace ??= wasBlocked ? GRACE_CHECKS : 0;
    const hasGrace = record.grace > 0;
    record.grace--;
    if (hasGrace) this.#renew(record);
    else this.#lose(record, 'its lock could not be renewed in time');
  }

  #renew(record: HeldRecord): void {
    record.isRenewing = true;
    this.#options.acknowledge(record, RENEW, (sentMs) => {
      if (sentMs === undefined) {
        // A refused renewal is not retried (`isRenewing` stays set), and the lock lasts until it expires. The group may allow no renewals.
        // Only a lock in its grace period is lost at once.
        if (record.grace !== undefined && this.#held.has(record))
          this.#lose(record, 'the event loop was blocked. Compute in a worker thread, or raise share.record.lock.duration.ms');
        return;
      }
      record.lockedMs = Math.max(record.lockedMs, sentMs);
      record.isRenewing = false;
      if (record.grace !== undefined) record.grace = this.#isExpiring(record) ? GRACE_CHECKS : undefined;
    });
  }

  #lose(record: HeldRecord, why: string): void {
    this.#held.delete(record);
    this.#options.lost(record, why);
    record.lose(lockLost(why));
  }

  /**
   * Sends the record's outcome, and then fires its signal. The outcome goes first, so that a handler that fails because of the signal
   * cannot change it.
   */
  #settleAndAbort(record: HeldRecord, outcome: RecordOutcome, reason: FlotillaError): void {
    void this.settle(record, outcome);
    record.settled = Promise.resolve(false);
    record.lose(reason);
  }
}

function lockLost(why: string): FlotillaError {
  return new FlotillaError('INVALID_RECORD_STATE', `Another worker may get this record, because ${why}.`);
}
