/**
 * Deletes old records by age and by size (Kafka's retention.ms and retention.bytes). The partition's leader decides, and appends the new
 * log start as an entry. Every replica then drops its own segments below that offset (hazard B36).
 */
import type { Environment, LogFields, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import type { TopicConfig } from '../config/topic-config.ts';
import { firstAppendedSince } from '../partition/append-times.ts';
import type { Partition } from '../partition/partition.ts';
import type { PeerClocks } from '../time/peer-clocks.ts';
import type { TrustedClock } from '../time/trusted-clock.ts';
import { findExpiredSliceEnds, type PartialRetention } from './partial-retention.ts';
import { buildRetainedLog, type RetainedLog } from './retained-log.ts';
import { measuredSegments, planTopicRetention, type SegmentSize, totalBytesOf } from './topic-retention.ts';
import type { UnmarkedBackfills } from './unmarked-backfills.ts';

/**
 * One check deletes at most this share of a log's bytes by age, plus one segment. A clock that was wrong from the start then needs hours to
 * do its damage (hazard B41).
 */
const MAX_SHARE_BY_AGE = 0.25;

export type RetentionBounds = Pick<TopicConfig, 'retentionMs' | 'retentionBytes'>;

/**
 * Returns the offset at which a log should start to stay within its limits. It is the start of a segment or the end of the log, unless
 * `partial` allows one inside a segment. `nowMs` is the wall clock, or undefined to delete nothing by age.
 */
export async function findRetainedStart(
  log: RetainedLog,
  bounds: RetentionBounds,
  nowMs: number | undefined,
  partial: PartialRetention = 'never',
): Promise<number> {
  const { retentionMs, retentionBytes } = bounds;
  const segments = measuredSegments(log);
  let start = log.logStartOffset;
  let keptBytes = totalBytesOf(segments);
  const young = nowMs === undefined || retentionMs < 0 ? 0 : await findFirstYoung(log, nowMs - retentionMs);
  let excess = retentionBytes < 0 ? Number.NEGATIVE_INFINITY : keptBytes - retentionBytes;
  let byAge = keptBytes * MAX_SHARE_BY_AGE;
  for (const segment of segments) {
    const { nextOffset, sizeBytes } = segment;
    const hasOld = start < young && byAge > 0 && (await isTimedBefore(log, start, young));
    const tooOld = hasOld && nextOffset <= young;
    if (!tooOld && sizeBytes > excess) {
      if (!hasOld && excess <= 0) break;
      const hasExpired = (slice: SegmentSize, bytes: number) => bytes <= excess || (hasOld && slice.nextOffset <= young);
      return Math.max(start, ...(await findExpiredSliceEnds(segment, keptBytes, partial, hasExpired)));
    }
    start = Math.max(start, nextOffset);
    keptBytes -= sizeBytes;
    excess -= sizeBytes;
    byAge -= sizeBytes;
  }
  return start;
}

/** Returns the first offset whose record has a timestamp at or after the time, or was appended then. Returns the log's end if none. */
export async function findFirstYoung(log: RetainedLog, sinceMs: number): Promise<number> {
  const { nextOffset, appendTimes } = log;
  return Math.min((await log.offsetForTime(sinceMs)) ?? nextOffset, firstAppendedSince(appendTimes, sinceMs));
}

/**
 * Whether any batch between the offsets `from` and `end` has a timestamp. Earlier releases stored some batches without one. Such a batch is
 * known to have expired only once a later batch has.
 */
async function isTimedBefore(log: RetainedLog, from: number, end: number): Promise<boolean> {
  return ((await log.offsetForTime(0, from)) ?? end) < end;
}

/** How long the groups' committed offsets are cached, so that the partitions of one check can share one lookup. */
export const OFFSETS_AGE_MS = 1_000;

/** Called after a deletion has moved the log's start to `start`. It records which groups have lost records that they had not read. */
type AfterDeletion = (start: number) => Promise<void>;
/** Finds the groups that would lose records if the log started at `wanted`. Call the function that it resolves with after the deletion. */
export type BeforeDeletion = (partition: Partition, wanted: number, maxAgeMs: number) => Promise<AfterDeletion>;

/** The committed start of a log, as its leader reports it. */
export interface LeaderStart {
  readonly topicId: TopicId;
  readonly leaderEpoch: number;
  readonly logStartOffset: number;
  /** 0 if the partition is not tiered. */
  readonly localStartOffset: number;
}

export interface RetentionOptions {
  /** Detects the groups that lose unread records to retention. It is read at each use. */
  readonly overtaken?: { beforeDeletion: BeforeDeletion } | undefined;
  readonly partitions: { all(): Iterable<Partition> };
  /** Returns the first offset that retention by age must keep, because a queue still needs it. Infinity if there is none. */
  readonly keptFrom: (partition: Partition) => number;
  /** Whether the partition is a mirror that deletes records only when its source does. */
  readonly isKeptByLink: (partition: Partition) => boolean;
  readonly backfills: Pick<UnmarkedBackfills, 'holds'>;
  readonly partialRetention: (partition: Partition) => PartialRetention;
  /** True while this broker has no room even for the batches of other leaders. */
  readonly isDiskFull: () => boolean;
  /** Returns where a topic's logs start by partition, from the leaders that can be reached. */
  readonly startsOf: (topic: string, signal: AbortSignal) => Promise<ReadonlyMap<number, LeaderStart>>;
  /** Returns a topic's segments by partition, from the leaders that can be reached. */
  readonly segmentsOf: (topic: string, signal: AbortSignal) => Promise<ReadonlyMap<number, readonly SegmentSize[]>>;
  readonly environment: Environment;
  readonly clock: TrustedClock;
  readonly peerClocks: Pick<PeerClocks, 'mayBeAhead'>;
  readonly log: Logger;
  /** Kafka's log.retention.check.interval.ms. Read at each use. */
  readonly intervalMs: number;
  /** How long an entry that moves a log's start may take to commit. Read at each use. */
  readonly requestTimeoutMs: number;
}

/**
 * Checks periodically which records of the partitions led here have expired, and proposes new log starts. A start never passes an open
 * transaction. A decision that did not commit is made again at the next check.
 */
export class Retention {
  readonly #options: RetentionOptions;
  readonly #task: PeriodicTask;
  #droppedRecords = 0;
  /**
   * For each partition, the offset up to which deleted records have been counted in {@link droppedRecords}. A deletion that did not commit
   * is repeated at the next check, and must not be counted twice.
   */
  readonly #countedTo = new WeakMap<Partition, number>();

  constructor(options: RetentionOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => options.intervalMs,
      () => this.#check(),
    );
  }

  /** Records deleted from partitions led here since the process started. */
  get droppedRecords(): number {
    return this.#droppedRecords;
  }

  start(): void {
    this.#task.start();
  }

  /** Reschedules the next retention check. Call it when the interval may have changed. */
  reschedule(): void {
    this.#task.reschedule();
  }

  stop(): Promise<void> {
    return this.#task.stop();
  }

  async #check(): Promise<void> {
    const nowMs = this.#options.clock.nowMs();
    // Ask the other brokers at most once in a check, and only if something has expired.
    let asked: Promise<boolean> | undefined;
    const mayBeAhead = () => (asked ??= this.#options.peerClocks.mayBeAhead(this.#task.signal));
    const boundByTopic: Partition[] = [];
    for (const partition of [...this.#options.partitions.all()]) {
      if (this.#task.signal.aborted) return;
      const { topic, partition: number, replica, retention } = partition;
      // Runs on followers too. It drops segments that were being read for a follower when the log start moved.
      replica.log.reclaimSoon();
      const { role, ready } = replica.leadership;
      if (role !== 'leader' || !ready || this.#options.isKeptByLink(partition)) continue;
      if (retention.retentionTopicBytes >= 0) boundByTopic.push(partition);
      await this.#logFailureOf({ topic, partition: number }, [partition], () => this.#retain(partition, nowMs, mayBeAhead));
    }
    for (const [topic, led] of Map.groupBy(boundByTopic, ({ topic }) => topic))
      await this.#logFailureOf({ topic }, led, () => this.#retainTopic(topic, led));
    if (!this.#options.isDiskFull()) return;
    const followed = [...this.#options.partitions.all()].filter(({ isLeader }) => !isLeader);
    for (const [topic, replicas] of Map.groupBy(followed, ({ topic }) => topic))
      await this.#logFailureOf({ topic }, replicas, () => this.#adoptStarts(topic, replicas));
  }

  /**
   * Asks the leaders where their logs start, and drops the local records before that. A follower on a full disk needs this. It refuses new
   * batches, so it never receives the later entry that would move its log start. An answer from another leader epoch is ignored, since a
   * recovery may have reused its offsets.
   */
  async #adoptStarts(topic: string, replicas: readonly Partition[]): Promise<void> {
    const { signal } = this.#task;
    if (signal.aborted) return;
    const starts = await this.#options.startsOf(topic, signal);
    for (const { topicId, partition, leaderEpoch, replica } of replicas) {
      const start = starts.get(partition);
      if (start?.topicId === topicId && start.leaderEpoch === leaderEpoch)
        replica.log.adoptStart(start.logStartOffset, start.localStartOffset);
    }
  }

  async #retain(partition: Partition, nowMs: number | undefined, mayBeAhead: () => Promise<boolean>): Promise<void> {
    const { replica, retention } = partition;
    const log = await buildRetainedLog(replica.log);
    const partial = this.#options.partialRetention(partition);
    const byAgeAlone = { retentionMs: retention.retentionMs, retentionBytes: -1 };
    const hadExpired = async (atMs: number) => (await findRetainedStart(log, byAgeAlone, atMs, partial)) > log.logStartOffset;
    const isHeld = nowMs !== undefined && (await this.#options.backfills.holds(partition, nowMs, hadExpired));
    const wanted = await findRetainedStart(log, retention, isHeld ? undefined : nowMs, partial);
    if (wanted <= partition.logStartOffset) return;
    const bySize = retention.retentionBytes < 0 ? 0 : await findRetainedStart(log, retention, undefined, partial);
    const allowed = wanted > bySize && (await mayBeAhead()) ? bySize : wanted;
    await this.#delete(partition, () => Math.min(allowed, Math.max(bySize, this.#options.keptFrom(partition))), retention);
  }

  async #retainTopic(topic: string, led: readonly Partition[]): Promise<void> {
    const { signal } = this.#task;
    if (signal.aborted) return;
    const segments = await this.#options.segmentsOf(topic, signal);
    // Read the limit only now, because it may have been removed while the leaders were being asked.
    const bytes = led[0]?.retention.retentionTopicBytes ?? -1;
    if (bytes < 0) return;
    const starts = planTopicRetention(segments, bytes);
    for (const [partition, retention] of led.map((each) => [each, each.retention] as const)) {
      const start = starts.get(partition.partition);
      if (start !== undefined) await this.#delete(partition, () => start, retention);
    }
  }

  /**
   * Deletes the records before the offset that `startOf` returns. It calls `startOf` again after looking up the groups, since a queue
   * worker may meanwhile have taken a record that must now be kept.
   */
  async #delete(partition: Partition, startOf: () => number, decidedBy: RetentionBounds): Promise<void> {
    const { overtaken } = this.#options;
    const start = startOf();
    const deleted = overtaken && (await overtaken.beforeDeletion(partition, start, OFFSETS_AGE_MS));
    // The topic's settings may have changed meanwhile. The next check then decides.
    if (partition.retention === decidedBy) this.#startAt(partition, Math.min(start, startOf()), deleted);
  }

  #startAt(partition: Partition, wanted: number, deleted: AfterDeletion | undefined): void {
    const heldFrom = partition.state.queues?.heldFrom(this.#options.clock.nowMs() ?? 0) ?? wanted;
    // Never delete past the last stable offset, because read_committed readers have not been able to read those records yet. The open
    // transaction's timeout limits the delay.
    const start = Math.min(wanted, partition.lastStableOffset, heldFrom);
    if (start <= partition.logStartOffset || !partition.state.isCurrent) return;
    const { topic, partition: number } = partition;
    const deadlineMs = this.#options.environment.monotonicMs() + this.#options.requestTimeoutMs;
    this.#options.log.info('retention.applied', { topic, partition: number, from: partition.logStartOffset, to: start });
    // Do not wait for the commit, because one partition without a majority would block all the others. The next check repeats a deletion
    // that did not commit.
    const from = partition.logStartOffset;
    partition.startAt(start, deadlineMs).then(
      () => {
        const countedTo = Math.max(from, this.#countedTo.get(partition) ?? 0);
        this.#droppedRecords += Math.max(0, start - countedTo);
        this.#countedTo.set(partition, Math.max(start, countedTo));
        return deleted?.(start);
      },
      (error: unknown) => this.#options.log.debug('retention.undecided', { topic, partition: number, error: messageOf(error) }),
    );
  }

  async #logFailureOf(what: LogFields, partitions: readonly Partition[], work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      // The failure is expected if the replicas have left this broker meanwhile.
      if (partitions.every(({ replica }) => replica.closed)) return;
      this.#options.log.warn('retention.failed', { ...what, error: messageOf(error) });
    }
  }
}
