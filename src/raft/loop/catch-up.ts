/**
 * Supplies entries to followers that lag so far that the core no longer has them in memory. Entries are read from segments in large runs,
 * with one read per follower at a time. The next read overlaps with sending the previous one.
 *
 * All reads share a budget, so that a returning broker does not crowd out other work. It limits the bytes being read and the bytes per
 * second. Reads also count against the throttle for everything that this broker sends to replicas that are catching up.
 *
 * The follower with the least lag goes first, because it finishes and restores its group's majority soonest. Every {@link OLDEST_EVERY}th
 * read goes to the longest-waiting request instead, so followers that are far behind never starve.
 *
 * While the cluster has small writers, each peer also has a window (follower-windows.ts). It limits the size of the peer's reads, and how
 * many of them it has yet to sync.
 *
 * A read for a paced learner is small, and joins the queue only when the pace allows it (paced-reads.ts).
 */

import type { Clock, Logger, Scheduler } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { type BrokerId, formatGroupKey } from '../../base/ids.ts';
import { ByteRateLimiter, MAX_RATE_WAIT_MS } from '../../base/rate-limiter.ts';
import { Timers } from '../../base/timers.ts';
import { entrySize } from '../../entry/codec.ts';
import type { Entry } from '../../entry/entry.ts';
import type { EntriesReadRequest } from '../core/types.ts';
import type { RaftReplica } from '../replica/replica.ts';
import type { RaftHostSettings } from '../settings.ts';
import type { FollowerWindows } from './follower-windows.ts';
import { PacedReads } from './paced-reads.ts';

/** The pause before a failed read is reported to the core, which asks again immediately. */
const RETRY_MS = 500;
const OLDEST_EVERY = 4;
/**
 * The catch-up reads in flight may cover at most this much time at the configured byte rate, each alone and all together. With larger
 * reads, a low rate would hold only on average, with bursts.
 */
const MAX_AHEAD_MS = 250;
/** The minimum size of a read, however low the rate is. */
const MIN_READ_BYTES = 64 * 1024;
/**
 * A read for a learner that is copied slowly in the background covers this much time at `pacedBytesPerSecond`. A larger read would delay
 * the producers' records that are sent and synced after it.
 */
const PACED_READ_MS = 10;

export interface CatchUpOptions {
  readonly scheduler: Pick<Scheduler, 'after'> & Pick<Clock, 'monotonicMs'>;
  readonly log: Logger;
  /** The limits for catch-up reads. They are read on each use, so they can change at run time. */
  readonly settings: Pick<
    RaftHostSettings,
    'maxCatchUpBytes' | 'catchUpBytesPerSecond' | 'throttledBytesPerSecond' | 'pacedBytesPerSecond'
  >;
  /** The throttle shared by all traffic to replicas that are catching up. */
  readonly throttle: ByteRateLimiter;
  /** The additional rate limit for learners that are copied slowly in the background, shared by all of them. See Replica.pacesLearners. */
  readonly pace: ByteRateLimiter;
  readonly windows: FollowerWindows;
}

/** A queued or running read of entries for one follower. */
interface CatchUpRead {
  readonly replica: RaftReplica;
  readonly wanted: EntriesReadRequest;
  /** The follower's broker. Undefined if the follower has left the group. */
  readonly broker: BrokerId | undefined;
  readonly isPaced: boolean;
}

export class CatchUp {
  readonly #options: CatchUpOptions;
  /** Limits the bytes read per second. */
  readonly #rate: ByteRateLimiter;
  readonly #paced: PacedReads<CatchUpRead>;
  readonly #windows: FollowerWindows;
  /** The reads that wait for the budget, in order of arrival. */
  #queue: CatchUpRead[] = [];
  /** The number of bytes being read. */
  #bytes = 0;
  #started = 0;
  #waiting = false;
  readonly #timers: Timers;
  /** The number of followers with a read in flight or queued. */
  #inFlight = 0;
  #stopped = false;

  constructor(options: CatchUpOptions) {
    this.#options = options;
    this.#timers = new Timers(options.scheduler);
    this.#rate = new ByteRateLimiter(() => options.settings.catchUpBytesPerSecond);
    this.#windows = options.windows;
    this.#paced = new PacedReads(options.scheduler, options.pace, (request) => this.#enqueue(request));
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Stops starting reads. */
  stop(): void {
    this.#stopped = true;
    this.#inFlight -= this.#queue.length + this.#paced.stop();
    this.#queue = [];
    this.#timers.close();
  }

  /** Reads the entries and supplies them to the core, when the budget allows. */
  request(replica: RaftReplica, wanted: EntriesReadRequest): void {
    if (this.#stopped || replica.reading.has(wanted.to)) return;
    replica.reading = new Set([...replica.reading, wanted.to]);
    this.#inFlight++;
    const broker = replica.brokerOf(wanted.to);
    if (!replica.isPaced(wanted.to, wanted.fromIndex)) {
      this.#enqueue({ replica, wanted, broker, isPaced: false });
      return;
    }
    const pacedBytes = Math.max(MIN_READ_BYTES, Math.floor((this.#options.settings.pacedBytesPerSecond * PACED_READ_MS) / 1000));
    this.#paced.add({ replica, wanted: { ...wanted, maxBytes: Math.min(wanted.maxBytes, pacedBytes) }, broker, isPaced: true });
  }

  /** Starts the reads that waited for the peer's window. Call it when the peer has answered a turn of its lane. */
  answered(broker: BrokerId): void {
    if (this.#windows.releaseAnswered(broker)) this.#startReads();
  }

  /** Starts the reads whose window has opened without an answer. Call it after each tick. */
  advance(): void {
    this.#windows.advance();
    this.#startReads();
  }

  #enqueue(request: CatchUpRead): void {
    this.#queue.push(request);
    this.#startReads();
  }

  /**
   * Starts queued reads as far as the limits allow. `dueMs` is when they were due to start. A busy broker's timer fires late, and that
   * delay must not count as idle time, or the rate would never be reached.
   */
  #startReads(dueMs = Number.POSITIVE_INFINITY): void {
    const { scheduler, throttle } = this.#options;
    const limit = this.#maxBytes();
    while (this.#queue.length > 0 && (this.#bytes === 0 || this.#bytes < limit) && !this.#waiting) {
      const nowMs = scheduler.monotonicMs();
      const waitMs = Math.max(this.#rate.waitMs(nowMs), throttle.waitMs(nowMs));
      if (waitMs > 0) {
        this.#waiting = true;
        this.#timers.after(Math.min(waitMs, MAX_RATE_WAIT_MS), () => {
          this.#waiting = false;
          this.#startReads(nowMs + waitMs);
        });
        return;
      }
      const read = this.#next();
      if (read === undefined) return;
      const maxBytes = Math.min(read.wanted.maxBytes, Math.max(limit, MIN_READ_BYTES));
      // Counts the full size even if the window allows only a slice, so that small reads are no more concurrent than large ones.
      this.#bytes += maxBytes;
      void this.#read({ ...read, wanted: { ...read.wanted, maxBytes } }, Math.max(nowMs - MAX_AHEAD_MS, Math.min(nowMs, dueMs)));
    }
  }

  /** Returns the limit on bytes being read at the same time. */
  #maxBytes(): number {
    const { maxCatchUpBytes, catchUpBytesPerSecond, throttledBytesPerSecond } = this.#options.settings;
    return Math.min(maxCatchUpBytes, (Math.min(catchUpBytesPerSecond, throttledBytesPerSecond) * MAX_AHEAD_MS) / 1000);
  }

  /** Takes the next read whose peer has room from the queue. Returns undefined if there is none. */
  #next(): CatchUpRead | undefined {
    const full = this.#windows.fullPeers();
    const mayStart = ({ broker }: CatchUpRead) => broker === undefined || !full.includes(broker);
    let chosen = this.#queue.findIndex(mayStart);
    if (chosen < 0) return undefined;
    if (++this.#started % OLDEST_EVERY !== 0) {
      for (const [at, read] of this.#queue.entries()) if (lagOf(read) < lagOf(this.#queue[chosen]) && mayStart(read)) chosen = at;
    }
    return this.#queue.splice(chosen, 1)[0];
  }

  async #read({ replica, wanted, broker, isPaced }: CatchUpRead, sinceMs: number): Promise<void> {
    const entries = await this.#entries(replica, { ...wanted, maxBytes: Math.min(wanted.maxBytes, this.#windows.sliceBytes(broker)) });
    replica.reading = new Set([...replica.reading].filter((to) => to !== wanted.to));
    this.#bytes -= wanted.maxBytes;
    this.#inFlight--;
    const bytes = this.#charge(entries ?? [], sinceMs);
    this.#windows.sending(broker, bytes);
    if (entries !== undefined) replica.supply(wanted.to, entries);
    else this.#timers.after(RETRY_MS, () => replica.supply(wanted.to, []));
    if (isPaced) this.#paced.finished(bytes);
    this.#startReads();
  }

  /**
   * Charges the entries' bytes to the rate limits, and returns that number of bytes. They are charged as of the start of the read, so that
   * the time spent reading does not count as idle time.
   */
  #charge(entries: readonly Entry[], sinceMs: number): number {
    let bytes = 0;
    for (const entry of entries) bytes += entrySize(entry);
    this.#rate.take(bytes, sinceMs);
    this.#options.throttle.take(bytes, sinceMs);
    return bytes;
  }

  /** Reads the entries from the replica's log. Returns undefined if the read failed. */
  async #entries(replica: RaftReplica, wanted: EntriesReadRequest): Promise<readonly Entry[] | undefined> {
    if (replica.closed) return [];
    try {
      return await replica.log.readEntries(wanted.fromIndex, wanted.maxBytes);
    } catch (error) {
      const { log } = this.#options;
      log.warn('catch-up.read-failed', { group: formatGroupKey(replica.group), from: wanted.fromIndex, error: messageOf(error) });
      return undefined;
    }
  }
}

/** Returns how many entries the follower is behind. */
function lagOf(request: CatchUpRead | undefined): number {
  return request === undefined ? Number.POSITIVE_INFINITY : request.replica.lastIndex - request.wanted.fromIndex;
}
