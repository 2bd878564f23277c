/**
 * Tells the controller which replicas of the partitions led here are not in sync (see metadata/lagging.ts). A round compares the metadata
 * with what the leaders see, and reports the differences, so a lost report is made up for by the next round. It looks only at partitions
 * that lag in either view. A healthy partition is never reported.
 */
import type { Environment, Logger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { type BrokerId, decodeGroupKey, type TopicId } from '../../base/ids.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import { withTimeout } from '../../base/timeout.ts';
import type { Controller, LaggingReport } from '../../controller/types.ts';
import type { MetadataDelta, MetadataView, PartitionImage } from '../../metadata/image.ts';
import { sameLagging } from '../../metadata/lagging.ts';
import type { RaftHost, Replica } from '../../raft/types.ts';
import type { Partitions } from '../partition/partitions.ts';

const ROUND_INTERVAL_MS = 1_000;
/** The limit on partitions in one report. A longer report would delay the metadata log on every broker. */
const PARTITIONS_PER_REPORT = 2_000;
/** After a check that looked at more partitions than this, the pause until the next check is longer, in proportion. */
const PARTITIONS_PER_INTERVAL = 5_000;

/** What a broker needs to tell the controller which replicas of the partitions that it leads are out of sync. */
export interface LagReportsOptions {
  readonly brokerId: BrokerId;
  readonly incarnation: number;
  readonly controller: Pick<Controller, 'reportReplicas'>;
  readonly host: Pick<RaftHost, 'degraded' | 'keepAlive'>;
  readonly partitions: Pick<Partitions, 'get'>;
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
  /** Returns request.timeout.ms, which can change at run time. */
  readonly requestTimeoutMs: () => number;
}

/** A partition's commit index and in-sync replicas, as its leader saw them in one periodic check. */
interface ReplicationSample {
  readonly commitIndex: number;
  readonly inSync: readonly BrokerId[];
}

/** Reports lagging replicas periodically. It keeps the previous round's samples, so that a replica must lag twice before it is reported. */
export class LagReports {
  readonly #options: LagReportsOptions;
  readonly #task: PeriodicTask;
  /** The partitions that have a replica on this broker, and for which the metadata lists lagging replicas. */
  readonly #listed = new Map<TopicId, readonly number[]>();
  #lastRound = new Map<Replica, ReplicationSample>();
  #lastRoundMs = 0;
  /** How many partitions the last round looked at. */
  #checked = 0;
  #unsubscribe: (() => void) | undefined;

  constructor(options: LagReportsOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => ROUND_INTERVAL_MS * Math.max(1, this.#checked / PARTITIONS_PER_INTERVAL),
      () => this.#round(),
    );
  }

  start(): void {
    this.#unsubscribe = this.#options.metadata.subscribe((delta) => this.#follow(delta));
    this.#task.start();
  }

  stop(): Promise<void> {
    this.#unsubscribe?.();
    return this.#task.stop();
  }

  #follow({ createdTopics, changedLagging, changedReplicas, deletedTopics }: MetadataDelta): void {
    const isHere = ({ brokerId }: { readonly brokerId: BrokerId }) => brokerId === this.#options.brokerId;
    for (const { topicId } of deletedTopics) this.#listed.delete(topicId);
    for (const { topicId, partitions } of new Set([...createdTopics, ...changedLagging, ...changedReplicas.map(({ topic }) => topic)])) {
      const listed = partitions.filter(({ lagging, replicas }) => lagging !== undefined && replicas.some(isHere));
      const numbers = listed.map(({ partition }) => partition);
      if (numbers.length === 0) this.#listed.delete(topicId);
      else this.#listed.set(topicId, numbers);
    }
  }

  async #round(): Promise<void> {
    const { environment, log } = this.#options;
    const lagging = this.#differences();
    if (lagging.length === 0) return;
    try {
      for (let at = 0; at < lagging.length; at += PARTITIONS_PER_REPORT) await this.#report(lagging.slice(at, at + PARTITIONS_PER_REPORT));
    } catch (error) {
      if (!this.#task.signal.aborted) log.debug('replicas.report-failed', { error: messageOf(error) });
    }
    // After a slow report, discard this round's commit indexes. They are too old to show that a replica has caught up.
    if (environment.monotonicMs() - this.#lastRoundMs > ROUND_INTERVAL_MS) this.#lastRound.clear();
  }

  #report(lagging: readonly LaggingReport[]): Promise<void> {
    const { brokerId, incarnation, controller, metadata, environment, requestTimeoutMs } = this.#options;
    return withTimeout(environment, requestTimeoutMs(), this.#task.signal, 'reporting replicas to the controller', async (signal) => {
      const { index } = await controller.reportReplicas({ brokerId, incarnation, committed: [], failed: [], lagging }, signal);
      await metadata.reached(index, signal);
    });
  }

  #differences(): LaggingReport[] {
    const { brokerId, host, partitions, metadata, environment } = this.#options;
    const { topics, brokers } = metadata.image;
    // A fenced broker's replicas stay listed as lagging until it returns, whatever their leaders report.
    const isFenced = (id: BrokerId) => brokers.get(id)?.fenced === true;
    const round = new Map<Replica, ReplicationSample>();
    const reports: LaggingReport[] = [];
    const check = (topicId: TopicId, image: PartitionImage | undefined) => {
      host.keepAlive();
      if (image?.leader !== brokerId) return;
      const { partition, leaderEpoch } = image;
      const replica = partitions.get(topicId, partition)?.replica;
      if (!replica?.leadership.ready || replica.leadership.term !== leaderEpoch || round.has(replica)) return;
      const now = { commitIndex: replica.commitIndex, inSync: replica.inSync() };
      round.set(replica, now);
      const lagging = laggingOf(replica, image, now, this.#lastRound.get(replica), isFenced);
      if (!sameLagging(image, { lagging })) reports.push({ topicId, partition, leaderEpoch, brokers: lagging });
    };
    for (const { group } of host.degraded(isFenced)) {
      const { topicId, partition } = decodeGroupKey(group);
      check(topicId, topics.get(topicId)?.partitions[partition]);
    }
    for (const [topicId, listed] of this.#listed) {
      const images = topics.get(topicId)?.partitions ?? [];
      for (const partition of listed) if (images[partition]?.lagging?.every(isFenced) === false) check(topicId, images[partition]);
    }
    this.#lastRound = round;
    this.#checked = round.size;
    this.#lastRoundMs = environment.monotonicMs();
    return reports;
  }
}

/**
 * Returns the brokers whose replicas lag. A replica starts to count as lagging once it was out of sync in two consecutive checks, because a
 * new leader needs a moment to hear from its followers. It stops lagging once it has everything that was committed at the previous check.
 * The current commit index is not used, because under load a follower is almost always slightly behind it.
 */
function laggingOf(
  replica: Replica,
  { replicas, lagging = [] }: PartitionImage,
  now: ReplicationSample,
  last: ReplicationSample | undefined,
  isFenced: (brokerId: BrokerId) => boolean,
): BrokerId[] {
  const caughtUp = replica.inSync((last ?? now).commitIndex);
  const lags = (id: BrokerId) =>
    lagging.includes(id) ? isFenced(id) || !caughtUp.includes(id) : last?.inSync.includes(id) === false && !now.inSync.includes(id);
  return [...new Set(replicas.map(({ brokerId }) => brokerId))].filter(lags).sort((a, b) => a - b);
}
