/** The leader's view of one mirror partition: where its source is, and what it has to do next. */

import { exponentialMs } from '../../../base/backoff.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { MirrorImage } from '../../../metadata/links.ts';
import type { MirrorPhase, MirrorState } from '../../../queue/mirror.ts';
import type { MirrorContext } from './context.ts';
import { FetchSize } from './fetch-size.ts';
import { LagTracker } from './lag.ts';
import { MirrorLog } from './mirror-log.ts';
import { MirrorPromotion } from './promotion.ts';
import type { SourceMetadata, SourcePartition } from './source.ts';
import { Suspicion } from './suspicion.ts';
import type { TailComparison } from './tail-comparison.ts';

const MIN_RETRY_MS = 50;
const MAX_RETRY_MS = 2_000;
/**
 * How often a mirror's progress is written to its log, so that the next leader knows the lag. The first interval applies while records
 * arrive, and the second is the longest while none do.
 */
const BUSY_PROGRESS_MS = 10_000;
const IDLE_PROGRESS_MS = 3_600_000;

const UNKNOWN_EPOCH = -1;

/** A partition of the source, with its current leader. */
export interface SourceLocation extends SourcePartition {
  readonly leader: number;
}

/**
 * One mirror partition, for one term in which this broker leads it, and one generation of the mirror. The end of its log is its position in
 * the source, so a new leader needs nothing from the previous one.
 *
 * The {@link phase} is stored in the log. A mirror begins as `copying`, or as `sealed` after a reversal, which then becomes `copying` or
 * `diverged`. It becomes `stopped` if it can no longer follow. A promotion takes any phase through `promoting` to `promoted`.
 * docs/internals/architecture/paths.md has a drawing.
 */
export class Mirror {
  readonly partition: Partition;
  readonly wanted: MirrorImage;
  readonly log: MirrorLog;
  readonly sinceMs: number;
  /** The source's partition and its leader. Undefined while the source has no such partition, or the partition has no leader. */
  location: SourceLocation | undefined;
  /** True once the source's leader at {@link location} is known to have all the records that this mirror has copied. */
  isVerified = false;
  /** The comparison of the last records that is in progress, while the mirror is not verified. */
  comparison: TailComparison | undefined;
  /** Set while the source's metadata contradicts the copy, with another topic id or a lower leader epoch. */
  suspicion: Suspicion | undefined;
  /** Whether the source's metadata gives a leader epoch, and it is below that of the last copied records. */
  hasEarlierEpoch = false;
  isSourceFlotilla = false;
  /** When the source last answered a fetch of this partition, on the monotonic clock. */
  answeredMs = 0;
  readonly fetchSize = new FetchSize();
  /** The source's end when this leader last copied a gap that may have held a tombstone, and how often it has copied one. */
  riskyGaps = { count: 0, sourceEnd: 0 };
  /** Why the last search for missed tombstones has failed. */
  auditProblem: string | undefined;
  /** Set when the source has answered OFFSET_OUT_OF_RANGE. The fetcher then asks for the source's start and end, to learn why. */
  isOutOfRange = false;
  /** The source's log start offset, as last seen. */
  sourceStart = 0;
  /** True while a move of the log's start to {@link sourceStart} is in progress. */
  isDeleting = false;
  /** The timestamp of the last batch that this leader has copied, or -1. */
  lastTimestamp = -1;
  /** False while this leader has copied the whole log, and no batch of it has a timestamp. */
  mayHaveTimestamps: boolean;
  /**
   * The source partition's end offset when it last reported that it has no queue state. It is kept only in memory, so that a partition
   * without queues writes no log entries about them.
   */
  plainTo: number | undefined;
  /**
   * The monotonic time at which the mirror last copied a range from which the source had removed records. For a compacted topic it begins
   * with this leader's term, because the last leader may just have done so.
   */
  gapAtMs: number | undefined;
  /** Why the mirror is not copying at the moment, for the operator. */
  problem: string | undefined;
  readonly #context: MirrorContext;
  readonly #term: number;
  readonly #promotion: MirrorPromotion;
  #lag: LagTracker | undefined;
  #failures = 0;
  #notBeforeMs = 0;
  #recordedEnd: number;

  constructor(context: MirrorContext, partition: Partition, wanted: MirrorImage) {
    this.#context = context;
    this.partition = partition;
    this.wanted = wanted;
    this.log = new MirrorLog(partition, context.crc32c);
    this.sinceMs = context.environment.monotonicMs();
    this.gapAtMs = partition.compaction.compacts ? this.sinceMs : undefined;
    this.#term = partition.leaderEpoch;
    this.#promotion = new MirrorPromotion(context, this);
    this.#recordedEnd = partition.logEndOffset;
    this.mayHaveTimestamps = partition.logEndOffset > 0;
  }

  get leads(): boolean {
    const { partition } = this;
    const isWanted = partition.mirror?.generation === this.wanted.generation;
    return partition.isLeader && partition.leaderEpoch === this.#term && !partition.replica.closed && isWanted;
  }

  /**
   * The mirror's phase, including uncommitted entries. Undefined once this broker no longer leads, and while the log belongs to another
   * generation of the mirror than the one in the metadata.
   */
  get phase(): MirrorPhase | undefined {
    const { mirror } = this.partition.state;
    return this.leads && mirror?.generation === this.wanted.generation ? mirror.phase : undefined;
  }

  /**
   * Whether the mirror needs its source: it is copying, or is sealed (waiting to copy after a reversal), and no promotion has been decided.
   */
  get isPulling(): boolean {
    const { phase } = this;
    return (phase === 'copying' || phase === 'sealed') && this.partition.mirror?.promotion === undefined;
  }

  /** The offset to fetch. It is beyond the log's end if the source has deleted records that were not copied. */
  get offset(): number {
    return Math.max(this.log.endOffset, this.sourceStart);
  }

  get lag(): LagTracker {
    const { sourceEnd, caughtUpMs } = this.log.state;
    this.#lag ??= new LagTracker(sourceEnd, caughtUpMs === 0 ? undefined : caughtUpMs - this.#wallAtStart);
    return this.#lag;
  }

  /** The part of {@link lag} that is stored in the log for the next leader, with wall clock times. */
  get progress(): Pick<MirrorState, 'sourceEnd' | 'caughtUpMs'> {
    const caughtUpMs = this.lag.caughtUpMs(this.partition.highWatermark);
    return { sourceEnd: this.lag.sourceEnd, caughtUpMs: caughtUpMs === undefined ? 0 : wholeMs(caughtUpMs + this.#wallAtStart) };
  }

  get nowMs(): number {
    return wholeMs(this.#context.environment.wallMs());
  }

  /** The difference between the wall clock and the monotonic one. */
  get #wallAtStart(): number {
    return this.#context.environment.wallMs() - this.#context.environment.monotonicMs();
  }

  /**
   * Takes the steps that bring the log in line with the metadata: begins a generation, promotes, or records progress. It is safe to repeat,
   * also on another leader.
   * @throws The errors of Replica.propose.
   */
  advance(): void {
    const { partition, wanted, log } = this;
    const before = partition.state.mirror;
    if (!this.leads || partition.state.producers === undefined || (before?.generation ?? 0) > wanted.generation) return;
    if (before?.generation !== wanted.generation) {
      if (before !== undefined && before.phase !== 'promoted') log.promote({}, this.nowMs);
      // Wait until this cluster's coordinators have ended the partition's own transactions.
      if (log.hasOpenTransactions) return;
      log.begin(wanted.generation, wanted.isReversed ? 'sealed' : 'copying');
    }
    const isPromoted = partition.mirror?.promotion !== undefined || this.phase === 'promoting';
    if (isPromoted && this.phase === 'copying' && this.plainTo !== undefined && this.plainTo < log.endOffset) log.ownQueuesTo(this.plainTo);
    if (isPromoted && this.phase !== 'promoted') this.#promotion.advance();
    else if (this.phase === 'copying') this.#recordProgress();
  }

  #recordProgress(): void {
    const { progress, log } = this;
    const { compacts, deleteRetentionMs } = this.partition.compaction;
    const idleMs = compacts ? Math.max(BUSY_PROGRESS_MS, Math.min(IDLE_PROGRESS_MS, deleteRetentionMs / 4)) : IDLE_PROGRESS_MS;
    if (progress.caughtUpMs - log.state.caughtUpMs < (log.endOffset === this.#recordedEnd ? idleMs : BUSY_PROGRESS_MS)) return;
    log.update(progress);
    this.#recordedEnd = log.endOffset;
  }

  /** Finds the partition in the source's metadata. @throws The errors of Replica.propose. */
  locate(metadata: SourceMetadata): void {
    const { sourceName, sourceTopicId } = this.wanted;
    const topic = metadata.topics.get(sourceName);
    const found = topic?.partitions[this.partition.partition];
    const before = this.location;
    this.location = undefined;
    this.isSourceFlotilla = metadata.isFlotilla;
    if (topic !== undefined && sourceTopicId !== '' && topic.topicId !== sourceTopicId) {
      this.#suspect(metadata);
      this.stopOnceConfirmed(`The source's topic ${sourceName} was deleted and created again.`);
    } else if (topic !== undefined && found === undefined && this.phase === 'sealed')
      this.log.update({ phase: 'diverged', reason: 'The source lacks this partition.' });
    else if (topic === undefined || found === undefined)
      this.problem = `The source does not list this partition of ${sourceName}. It was deleted there, or the link's user may not see it.`;
    else if (found.leader < 0) this.problem = "The source's partition has no leader.";
    else {
      // An epoch below that of the copied records proves nothing, because the broker may be cut off or may not know it. The mirror then
      // fetches without an epoch, and the records decide.
      const isEpochStale = found.leaderEpoch < this.log.state.sourceEpoch;
      if (isEpochStale) this.#suspect(metadata);
      else this.suspicion = undefined;
      this.hasEarlierEpoch = isEpochStale && found.leaderEpoch >= 0;
      const leaderEpoch = isEpochStale ? UNKNOWN_EPOCH : found.leaderEpoch;
      this.location = { topic: sourceName, topicId: topic.topicId, partition: this.partition.partition, leader: found.leader, leaderEpoch };
    }
    const now = this.location;
    if (now === undefined || now.leader !== before?.leader || now.leaderEpoch !== before.leaderEpoch) this.distrustSource();
  }

  #suspect(metadata: SourceMetadata): void {
    this.suspicion ??= new Suspicion(this.#context.environment);
    this.suspicion.add(metadata);
  }

  /** Makes the mirror compare its last records with the source's before it copies more. */
  distrustSource(): void {
    this.isVerified = false;
    this.comparison = undefined;
  }

  /**
   * Stops the mirror for a reason that a broker with old metadata could also cause. While such metadata is suspected but not confirmed,
   * it only backs off. @throws The errors of Replica.propose.
   */
  stopOnceConfirmed(reason: string): void {
    if (this.suspicion?.isConfirmed ?? true) this.stop(reason);
    else this.failed(`${reason} So far this may be one broker's old view, and the link asks again.`);
  }

  /**
   * Ends the copying for good. The reason is stored, so it must give no advice: see advice.ts.
   * @throws The errors of Replica.propose.
   */
  stop(reason: string): void {
    const { topic, partition } = this.partition;
    this.log.update({ ...this.progress, phase: 'stopped', reason });
    this.#context.log.error('mirror.stopped', { link: this.wanted.link, topic, partition, reason });
  }

  isDue(nowMs: number): boolean {
    return nowMs >= this.#notBeforeMs && this.isPulling;
  }

  /** Records a failed attempt, and delays the next one with a backoff. */
  failed(problem: string | undefined): void {
    this.problem = problem;
    this.#notBeforeMs = this.#context.environment.monotonicMs() + exponentialMs(this.#failures++, MIN_RETRY_MS, MAX_RETRY_MS);
  }

  succeeded(): void {
    this.problem = undefined;
    this.#failures = 0;
  }
}

function wholeMs(ms: number): number {
  return Math.max(1, Math.floor(ms));
}
