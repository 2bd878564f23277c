/**
 * Enforces one queue group's rate and concurrency limits at its coordinator, for one leadership term. It has no background work while no
 * broker is asking for permits.
 */
import { onAbort } from '../../../base/abort.ts';
import type { Environment, Timer } from '../../../base/environment.ts';
import type { QueueLimits } from '../../../broker/config/queue-limits.ts';
import { PermitLedger } from './ledger.ts';
import {
  type LockReport,
  PERMIT_MS,
  type PermitRequest,
  type PermitResponse,
  TURN_WAIT_MS,
  type Turn,
  type TurnResponse,
} from './protocol.ts';
import { TokenBucket } from './token-bucket.ts';

/**
 * The shortest interval between two notifications to waiting brokers that permits are free. At a high rate limit, the tokens that
 * accumulate in this interval are handed out together.
 */
const MIN_SLEEP_MS = 5;

/** Asks the partitions' leaders for their lock counts, and calls `counted` with each answer as it arrives. It never rejects. */
export type CountLocks = (partitions: string[], fences: boolean, counted: (reports: readonly LockReport[]) => void) => Promise<void>;

/** A broker's pending request to be told when one of these partitions gets a turn, which means that it may ask for permits. */
interface TurnWait {
  readonly partitions: ReadonlySet<string>;
  end(turns: Turn[]): void;
}

/**
 * Grants permits and turns to the brokers of one group. A turn tells a partition with waiting workers that it may ask for permits now. Each
 * broker has at most one pending wait. The ledger is replaced when limits or partitions change, but the rate's token bucket is kept.
 */
export class GroupLimiter {
  /** The first count of the group's locks after a {@link restart}, while it is in progress. Otherwise undefined. */
  starting: Promise<void> | undefined;
  readonly #environment: Environment;
  readonly #countLocks: CountLocks;
  readonly #bucket: TokenBucket;
  /** By broker id: the broker's pending wait for free permits, and the permits that it was granted most recently. */
  readonly #waits = new Map<number, TurnWait>();
  readonly #lastGrants = new Map<number, { readonly permits: number; readonly atMs: number }>();
  #ledger: PermitLedger;
  #timer: Timer | undefined;

  /** `lastPermitMs` is the latest monotonic time at which another coordinator can have granted a permit. Call {@link restart} next. */
  constructor(environment: Environment, countLocks: CountLocks, lastPermitMs: number) {
    this.#environment = environment;
    this.#countLocks = countLocks;
    this.#bucket = new TokenBucket(lastPermitMs);
    this.#ledger = new PermitLedger(undefined, [], this.#bucket);
  }

  /** Starts a new ledger for these limits and partitions, and counts their locks again. */
  restart(limits: QueueLimits | undefined, partitions: readonly string[]): void {
    this.#bucket.perSecond = limits?.recordsPerSecond;
    this.#ledger = new PermitLedger(limits, partitions, this.#bucket);
    const starting = this.#count().then(() => {
      if (this.starting === starting) this.starting = undefined;
    });
    this.starting = starting;
  }

  /** Grants permits to a broker. The caller may pass them on only after a majority has confirmed this coordinator. */
  take(brokerId: number, { reports, maxPermits, unused }: PermitRequest): PermitResponse {
    const nowMs = this.#environment.monotonicMs();
    const last = this.#lastGrants.get(brokerId);
    // Returns the broker's unused permits to the token bucket, but only if they have not expired. The bucket has refilled since an older
    // grant, so returning those permits would exceed the rate.
    if (last !== undefined && nowMs - last.atMs < PERMIT_MS) this.#bucket.giveBack(Math.min(unused, last.permits));
    const permits = this.#ledger.grant(reports, maxPermits, this.#waiting(), nowMs);
    this.#lastGrants.set(brokerId, { permits: permits.reduce((sum, each) => sum + each, 0), atMs: nowMs });
    void this.#count();
    this.#offerTurns();
    return { permits, problem: this.#ledger.problem(nowMs) };
  }

  /**
   * Resolves once one of the partitions gets a turn (a notice that permits are free), or with an empty list after {@link TURN_WAIT_MS}. If
   * the same broker is already waiting, that earlier wait ends.
   */
  awaitTurns(brokerId: number, partitions: readonly string[], signal: AbortSignal): Promise<TurnResponse> {
    signal.throwIfAborted();
    this.#waits.get(brokerId)?.end([]);
    return new Promise((resolve) => {
      const end = (turns: Turn[]) => {
        timer.cancel();
        release();
        this.#waits.delete(brokerId);
        if (this.#waits.size === 0) this.#timer?.cancel();
        resolve({ turns, problem: this.#ledger.problem(this.#environment.monotonicMs()) });
      };
      const timer = this.#environment.after(TURN_WAIT_MS, () => end([]));
      const release = onAbort(signal, () => end([]));
      this.#waits.set(brokerId, { partitions: new Set(partitions), end });
      void this.#count();
      this.#offerTurns();
    });
  }

  #waiting(): string[] {
    return [...this.#waits.values()].flatMap(({ partitions }) => [...partitions]);
  }

  #offerTurns(): void {
    this.#timer?.cancel();
    if (this.#waits.size === 0) return;
    const { turns, nextMs } = this.#ledger.turns(this.#waiting(), this.#environment.monotonicMs());
    for (const wait of this.#waits.values()) {
      const own = turns.filter(({ partition }) => wait.partitions.has(partition));
      if (own.length > 0) wait.end(own);
    }
    if (this.#waits.size > 0 && nextMs < TURN_WAIT_MS)
      this.#timer = this.#environment.after(Math.max(MIN_SLEEP_MS, Math.ceil(nextMs)), () => this.#offerTurns());
  }

  async #count(): Promise<void> {
    const ledger = this.#ledger;
    const { first, again } = ledger.beginCounts(this.#environment.monotonicMs());
    if (first.length + again.length === 0) return;
    const counted = (reports: readonly LockReport[]) => {
      for (const report of reports) ledger.counted(report, this.#environment.monotonicMs());
      this.#offerTurns();
    };
    await Promise.all([this.#countLocks(first, true, counted), this.#countLocks(again, false, counted)]);
  }
}
