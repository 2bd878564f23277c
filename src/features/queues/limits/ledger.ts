/**
 * The coordinator's bookkeeping for a group with a rate or concurrency limit. For each partition of the group's topics, it tracks an upper
 * bound on the number of locks, and the partition's position in the line for permits. Times are monotonic milliseconds.
 */
import { assert } from '../../../base/assert.ts';
import type { QueueLimits } from '../../../broker/config/queue-limits.ts';
import { type LockReport, PROBLEM_AFTER_MS, type Turn } from './protocol.ts';
import type { TokenBucket } from './token-bucket.ts';

/**
 * The coordinator asks a partition with locks for its lock count again after this long without a report. Otherwise a lost message or a dead
 * leader would leave ended locks counted against the group's limit.
 */
const RECOUNT_MS = 1_000;
/**
 * The shortest and longest duration of a turn: the time for which free permits are reserved for a waiting partition. The duration doubles
 * each time a turn goes unused, to suit slow workers. After an unused turn of the longest duration, the partition moves to the end of the
 * line for permits.
 */
const FIRST_TURN_MS = 50;
const LONGEST_TURN_MS = 1_600;
const LONG_AGO = Number.NEGATIVE_INFINITY;

/** What the coordinator knows about one partition's locks, and that partition's position in the line for permits. */
class PartitionAccount {
  readonly partition: string;
  /** The newest lock report from the partition's leader, or undefined if none has arrived yet. */
  report: LockReport | undefined;
  /** An upper bound of the partition's locks: those in its last report, plus the permits granted in answer. */
  locks = 0;
  recountAtMs = LONG_AGO;
  /** When the oldest unanswered count request was sent. */
  silentSinceMs: number | undefined;
  /** The partition's position in the line for permits. The lowest is served first. */
  place: number;
  /** The duration of the partition's last turn (its chance to ask for permits), or 0 if it took permits during that turn. */
  turnMs = 0;
  turnEndMs = LONG_AGO;

  constructor(partition: string, place: number) {
    this.partition = partition;
    this.place = place;
  }
}

/**
 * Tracks locks and grants permits, for one set of limits and partitions in one term of the coordinator. Under a concurrency limit, it
 * grants nothing until every partition has been counted, and a grant never takes the total beyond the limit.
 */
export class PermitLedger {
  readonly #limits: QueueLimits | undefined;
  readonly #bucket: TokenBucket;
  readonly #accounts: ReadonlyMap<string, PartitionAccount>;
  #nextPlace = 0;

  constructor(limits: QueueLimits | undefined, partitions: readonly string[], bucket: TokenBucket) {
    this.#limits = limits;
    this.#bucket = bucket;
    this.#accounts = new Map(partitions.map((partition) => [partition, new PartitionAccount(partition, this.#nextPlace++)]));
  }

  /**
   * Returns the partitions whose leaders must be asked for their lock counts now. Those in `first` have never been counted. Their leaders
   * must also be fenced, so that no leader with older metadata locks records without permits.
   */
  beginCounts(nowMs: number): { readonly first: string[]; readonly again: string[] } {
    const counts = { first: [] as string[], again: [] as string[] };
    if (this.#limits?.concurrency === undefined) return counts;
    for (const account of this.#accounts.values()) {
      if (nowMs < account.recountAtMs || (account.report !== undefined && account.locks === 0)) continue;
      account.recountAtMs = nowMs + RECOUNT_MS;
      account.silentSinceMs ??= nowMs;
      (account.report === undefined ? counts.first : counts.again).push(account.partition);
    }
    return counts;
  }

  /** Records a leader's answer to a count that {@link beginCounts} asked for. */
  counted(report: LockReport, nowMs: number): void {
    const account = this.#accounts.get(report.partition);
    if (account !== undefined) update(account, report, nowMs);
  }

  /**
   * Returns the number of permits granted for each report. Partitions are served in order, least recently served first. One permit is held
   * back for each `waiting` partition that comes earlier in that order.
   */
  grant(reports: readonly LockReport[], maxPermits: number, waiting: readonly string[], nowMs: number): number[] {
    const wanted = new Map<string, number>();
    for (const report of reports) if (this.#accepts(report, nowMs) && report.wanted > 0) wanted.set(report.partition, report.wanted);
    const granted = new Map<string, number>();
    let free = this.#free(nowMs);
    let left = maxPermits;
    for (const account of this.#line([...waiting, ...wanted.keys()], nowMs)) {
      const own = wanted.get(account.partition);
      const permits = Math.min(free, left, own ?? 1);
      free -= permits;
      if (own === undefined) continue;
      account.turnEndMs = LONG_AGO;
      if (permits === 0) continue;
      account.turnMs = 0;
      left -= permits;
      account.locks += permits;
      account.place = this.#nextPlace++;
      granted.set(account.partition, permits);
    }
    this.#bucket.take(maxPermits - left);
    assert(granted.size === 0 || this.#freeLocks() >= 0, 'permits stay within the limit', this.#limits);
    return reports.map(({ partition }) => granted.get(partition) ?? 0);
  }

  /**
   * Gives a turn (a notice that permits are free) to the waiting partitions that were served least recently. The result cannot change for
   * `nextMs`, unless a lock report arrives.
   */
  turns(waiting: readonly string[], nowMs: number): { readonly turns: Turn[]; readonly nextMs: number } {
    const permits = this.#free(nowMs);
    const turns = this.#line(waiting, nowMs)
      .slice(0, permits)
      .map((account) => {
        if (account.turnEndMs <= nowMs) this.#beginTurn(account, nowMs);
        return { partition: account.partition, permits, durationMs: account.turnEndMs - nowMs };
      });
    return { turns, nextMs: turns.reduce((ms, { durationMs }) => Math.min(ms, durationMs), this.#bucket.untilNextMs(nowMs)) };
  }

  /**
   * Returns a message that says why the group gets less than its limit, or an empty string. The message names no topic, because its reader
   * may lack permission to see some of the group's topics.
   */
  problem(nowMs: number): string {
    const silent = [...this.#accounts.values()].filter(({ silentSinceMs = nowMs }) => nowMs - silentSinceMs >= PROBLEM_AFTER_MS);
    if (silent.length === 0) return '';
    const cause = `The group's coordinator gets no answer from ${silent.length} of its partitions`;
    if (silent.some(({ report }) => report === undefined))
      return `${cause}. It cannot count the jobs in work, so share.max.concurrency lets no job start.`;
    const locks = silent.reduce((sum, account) => sum + account.locks, 0);
    return `${cause}, which may hold ${locks} of the ${this.#limits?.concurrency} places of share.max.concurrency.`;
  }

  /**
   * Records a leader's lock report, and returns true if the partition may get permits in answer.
   *
   * Under a concurrency limit, the coordinator must first have counted the partition's locks itself. A report alone may come from a deposed
   * leader, whose successor holds permits that this ledger does not know of.
   */
  #accepts(report: LockReport, nowMs: number): boolean {
    const account = this.#accounts.get(report.partition);
    if (account === undefined || (account.report === undefined && this.#limits?.concurrency !== undefined)) return false;
    return update(account, report, nowMs);
  }

  #free(nowMs: number): number {
    return this.#limits?.isPaused ? 0 : Math.max(0, Math.min(this.#freeLocks(), this.#bucket.available(nowMs)));
  }

  #freeLocks(): number {
    let free = this.#limits?.concurrency;
    if (free === undefined) return Number.POSITIVE_INFINITY;
    for (const { report, locks } of this.#accounts.values()) {
      if (report === undefined) return 0;
      free -= locks;
    }
    return free;
  }

  /**
   * Returns the line for permits, least recently served first. It has the given partitions, and those for which permits are still reserved
   * by a turn.
   */
  #line(partitions: readonly string[], nowMs: number): PartitionAccount[] {
    const named = new Set(partitions);
    const line = [...this.#accounts.values()].filter(({ partition, turnEndMs }) => named.has(partition) || turnEndMs > nowMs);
    return line.sort((a, b) => a.place - b.place);
  }

  #beginTurn(account: PartitionAccount, nowMs: number): void {
    if (account.turnMs >= LONGEST_TURN_MS) {
      account.place = this.#nextPlace++;
      account.turnMs = 0;
    }
    account.turnMs = Math.max(FIRST_TURN_MS, 2 * account.turnMs);
    account.turnEndMs = nowMs + account.turnMs;
  }
}

/** Stores the report in the account. Returns false, and stores nothing, unless it is newer than the account's report. */
function update(account: PartitionAccount, report: LockReport, nowMs: number): boolean {
  const known = account.report;
  if (known !== undefined && (report.leaderEpoch - known.leaderEpoch || report.serial - known.serial) <= 0) return false;
  account.report = report;
  account.locks = report.locks;
  account.recountAtMs = nowMs + RECOUNT_MS;
  account.silentSinceMs = undefined;
  return true;
}
