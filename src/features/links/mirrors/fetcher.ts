/** Copies from one broker of a link's source, for the mirrors that this broker leads. A broker that is down holds up no other fetcher. */

import { awaitRate } from '../../../base/await-rate.ts';
import { backoffMs } from '../../../base/backoff.ts';
import type { FlotillaError } from '../../../base/errors.ts';
import { pause } from '../../../base/pause.ts';
import type { ByteRateLimiter } from '../../../base/rate-limiter.ts';
import { UncopyableError } from './batches.ts';
import type { MirrorContext } from './context.ts';
import { type CopyContext, copyRecords, followStart } from './copy.ts';
import { adaptFetchSizes } from './fetch-size.ts';
import { type FetchTarget, readBounds, type SourceLeader, verifyHistories } from './history.ts';
import type { Mirror } from './mirror.ts';
import { findSwitchPoints } from './reversal.ts';
import type { FetchedPartition, LinkSource, SourceFetcher } from './source.ts';
import { TombstoneAuditor } from './tombstone-auditor.ts';

/** The most bytes in one fetch. A fetch takes a round trip, so this limits the rate from a distant broker: 160 MiB a second at 100 ms. */
const MAX_FETCH_BYTES = 16 << 20;
const MIN_FETCH_BYTES = 1 << 10;
/** If the link has a rate limit, one fetch asks for at most this share of the bytes that it allows per second. */
const FETCH_SHARE = 0.25;
const MAX_WAIT_MS = 500;
const IDLE_MS = 100;
/**
 * Without topic ids, nothing shows that a topic was created again between two fetches. A mirror of such a topic therefore compares its
 * last records again after this long without an answer, as a rate limit can cause.
 */
const MAX_UNOBSERVED_MS = 5_000;

/** What is needed to fetch records from one broker of a cluster link's source cluster. */
export interface FetcherOptions {
  readonly source: LinkSource;
  readonly broker: number;
  readonly rate: ByteRateLimiter;
  readonly bytesPerSecond: () => number;
  /** True if a mirror deletes records when its source does. */
  readonly followsStart: boolean;
  /** Requests an early refresh of the source cluster's metadata. */
  readonly refresh: () => void;
}

/**
 * Runs the fetch loop for one broker of the source cluster, from its construction until {@link stop}. Each round first handles the mirrors
 * that cannot fetch yet: sealed ones (waiting to follow their source after a reversal), those not yet checked against the source's current
 * leader, and those whose offset was out of range. It then fetches for the others.
 *
 * A mirror may change while a request is in flight. A response is therefore applied only if the mirror still has the offset and the
 * source's leader epoch that the request was sent with.
 */
export class Fetcher {
  /** The mirrors whose source partitions this fetcher's broker leads. The Puller replaces the list. */
  mirrors: readonly Mirror[] = [];
  readonly #context: CopyContext;
  readonly #options: FetcherOptions;
  readonly #fetcher: SourceFetcher;
  readonly #leader: SourceLeader;
  readonly #stop = new AbortController();
  readonly #auditor: TombstoneAuditor;
  readonly #running: Promise<void>;
  /** The number of the connection over which the mirrors were verified. Undefined if none is. */
  #connection: number | undefined;

  constructor(context: MirrorContext, options: FetcherOptions) {
    const { source, broker, followsStart, rate } = options;
    this.#context = { ...context, followsStart, intake: context.openIntake() };
    this.#options = options;
    this.#fetcher = source.openFetcher(broker);
    this.#leader = {
      source,
      broker,
      signal: this.#stop.signal,
      rules: context,
      fetch: (targets) => this.#fetch(targets, IDLE_MS),
      step: (target, work) => this.#step(target, work),
      refused: (mirror, error) => this.#handleRefusal(mirror, error),
    };
    this.#auditor = new TombstoneAuditor(context, { source, broker, rate, maxBytes: () => this.#maxBytes, signal: this.#stop.signal });
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#fetcher.close();
    this.#context.intake.close();
    await Promise.all([this.#running, this.#auditor.running]);
  }

  /** The size limit of one fetch. */
  get #maxBytes(): number {
    return Math.floor(Math.min(MAX_FETCH_BYTES, Math.max(MIN_FETCH_BYTES, this.#options.bytesPerSecond() * FETCH_SHARE)));
  }

  async #run(): Promise<void> {
    const { environment, failureOf } = this.#context;
    const { signal } = this.#stop;
    // Yield once, so that the Puller can set `mirrors` before the first round.
    await undefined;
    for (let failures = 0; !signal.aborted;) {
      try {
        await this.#round();
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        const failure = failureOf(error);
        this.#connection = undefined;
        for (const mirror of this.mirrors) if (mirror.location?.leader === this.#options.broker) this.#handleRefusal(mirror, failure);
        await pause(environment, backoffMs(failures++, environment), signal);
      }
    }
  }

  async #round(): Promise<void> {
    const { environment } = this.#context;
    const { signal } = this.#stop;
    await awaitRate(this.#options.rate, environment, signal);
    this.#distrustUnobserved();
    await findSwitchPoints(this.#leader, this.#dueTargets('sealed', Boolean));
    await verifyHistories(
      this.#leader,
      this.#dueTargets('copying', ({ isVerified }) => !isVerified),
    );
    await readBounds(
      this.#leader,
      this.#dueTargets('copying', ({ isVerified, isOutOfRange }) => isVerified && isOutOfRange),
    );
    const targets = this.#dueTargets('copying', ({ isVerified, isOutOfRange }) => isVerified && !isOutOfRange);
    if (targets.length === 0) return pause(environment, IDLE_MS, signal);
    this.#auditor.offer(targets);
    const isComplete = targets.length === this.mirrors.length;
    const fetched = await this.#fetch(targets, isComplete ? MAX_WAIT_MS : IDLE_MS);
    const atMs = environment.monotonicMs();
    for (const partition of fetched) {
      const { position: target, records } = partition;
      if (!this.#isCurrent(target) || !this.#recordBounds(partition, atMs)) continue;
      try {
        if (records.length > 0) await copyRecords(this.#context, target.mirror, records, () => this.#isWanted(target));
        if (this.#isWanted(target)) followStart(this.#context, target.mirror);
        const stall = target.mirror.fetchSize.describeStall(target.offset);
        if (stall === undefined) target.mirror.succeeded();
        else target.mirror.failed(stall);
      } catch (error) {
        this.#handleFailure(target.mirror, error);
      }
    }
  }

  /**
   * Fetches for copying or for a comparison. If the client has silently opened a new connection, the source may have been replaced. All
   * mirrors must then be verified again, and only the errors of the response are returned.
   * @throws The errors of LinkSource.
   */
  async #fetch(targets: readonly FetchTarget[], maxWaitMs: number): Promise<FetchedPartition<FetchTarget>[]> {
    const maxBytes = this.#maxBytes;
    const fetched = await this.#fetcher.fetch(targets, { maxBytes, maxWaitMs }, this.#stop.signal);
    const atMs = this.#context.environment.monotonicMs();
    const bytes = fetched.reduce((sum, { records }) => sum + records.length, 0);
    this.#options.rate.take(bytes, atMs);
    const isReconnected = this.#connection !== undefined && this.#connection !== this.#fetcher.connections;
    this.#connection = this.#fetcher.connections;
    if (isReconnected) {
      for (const mirror of this.mirrors) mirror.distrustSource();
      return fetched.filter(({ error }) => error !== undefined);
    }
    for (const { mirror } of targets) mirror.answeredMs = atMs;
    adaptFetchSizes(fetched, { bytes, maxBytes, atMs });
    return fetched;
  }

  #distrustUnobserved(): void {
    const oldestMs = this.#context.environment.monotonicMs() - MAX_UNOBSERVED_MS;
    for (const mirror of this.mirrors)
      if (mirror.isVerified && mirror.wanted.sourceTopicId === '' && mirror.answeredMs < oldestMs) mirror.distrustSource();
  }

  #dueTargets(phase: Mirror['phase'], isWanted: (mirror: Mirror) => boolean): FetchTarget[] {
    const nowMs = this.#context.environment.monotonicMs();
    const targets: FetchTarget[] = [];
    for (const mirror of this.mirrors) {
      const { location } = mirror;
      if (location?.leader === this.#options.broker && isWanted(mirror) && mirror.phase === phase && mirror.isDue(nowMs))
        targets.push({ ...location, mirror, offset: mirror.offset, maxBytes: mirror.fetchSize.maxBytes });
    }
    return targets;
  }

  /** Records the source's start and end offsets from a response. Returns false if the response must not be copied. */
  #recordBounds({ position: { mirror }, error, highWatermark, logStartOffset }: FetchedPartition<FetchTarget>, atMs: number): boolean {
    if (error?.code === 'OFFSET_OUT_OF_RANGE') mirror.isOutOfRange = true;
    else if (error?.code === 'MESSAGE_TOO_LARGE') this.#handleFailure(mirror, new UncopyableError(error.message));
    else if (error !== undefined) this.#handleRefusal(mirror, error);
    if (error !== undefined) return false;
    if (highWatermark < mirror.log.endOffset) mirror.distrustSource();
    if (!mirror.isVerified) return false;
    mirror.lag.saw(highWatermark, atMs);
    mirror.sourceStart = Math.max(mirror.sourceStart, logStartOffset);
    return true;
  }

  /**
   * Whether a response to this request still applies to its mirror. It does not if the mirror has since moved to another offset, or to
   * another leader of the source.
   */
  #isCurrent(target: FetchTarget): boolean {
    return this.#isWanted(target) && target.mirror.offset === target.offset;
  }

  #isWanted({ mirror, leaderEpoch }: FetchTarget): boolean {
    return !this.#stop.signal.aborted && mirror.isPulling && mirror.location?.leaderEpoch === leaderEpoch;
  }

  #step(target: FetchTarget, work: () => void): void {
    try {
      if (this.#isCurrent(target)) work();
    } catch (error) {
      this.#handleFailure(target.mirror, error);
    }
  }

  #handleRefusal(mirror: Mirror, { message }: FlotillaError): void {
    mirror.distrustSource();
    mirror.failed(message);
    this.#options.refresh();
  }

  #handleFailure(mirror: Mirror, error: unknown): void {
    try {
      if (error instanceof UncopyableError) mirror.stop(error.message);
      else mirror.failed(this.#context.failureOf(error).message);
    } catch (failure) {
      mirror.failed(this.#context.failureOf(failure).message);
    }
  }
}
