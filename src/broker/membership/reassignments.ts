/**
 * Moves the partitions that this broker leads to their target replicas, one step at a time. New replicas join as learners, and once they
 * have caught up the target replicas become the voters. Committed configurations are reported to the controller until the metadata shows
 * them. Each step depends only on the partition's log and the metadata, so a new leader continues where the previous one stopped.
 *
 * Also reports this broker's failed replicas.
 */

import type { Environment, Logger, Timer } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { type BrokerId, formatGroupKey, type TopicId } from '../../base/ids.ts';
import { withTimeout } from '../../base/timeout.ts';
import { isBackgroundMove } from '../../contracts/move-reasons.ts';
import type { CommittedConfiguration, Controller, FailedReplica, ReplicaReport } from '../../controller/types.ts';
import type { Member } from '../../entry/types.ts';
import type { MetadataDelta, MetadataView, PartitionImage } from '../../metadata/image.ts';
import { type Members, nextMembers } from '../../raft/core/membership.ts';
import type { Replica } from '../../raft/types.ts';
import type { Partitions } from '../partition/partitions.ts';

/** The interval between progress checks: learners catching up, configurations committing, and reports reaching the metadata. */
export const STEP_INTERVAL_MS = 100;
/** The maximum number of partitions per report. The rest go in the next report. */
export const MAX_REPORTED_PARTITIONS = 1000;

export interface ReassignmentsOptions {
  readonly brokerId: BrokerId;
  readonly incarnation: number;
  readonly controller: Pick<Controller, 'reportReplicas'>;
  readonly partitions: Pick<Partitions, 'get'>;
  /** Returns this broker's failed replicas. See AssignedReplicas.failed. */
  readonly failed: () => Iterable<FailedReplica>;
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
  readonly requestTimeoutMs: number;
}

interface MovingPartition {
  readonly topicId: TopicId;
  readonly partition: number;
}

/**
 * Drives the reassignments of the partitions that this broker leads. It keeps no progress of its own: each pass derives the next step from
 * the Raft configuration and the metadata. At most one report to the controller is in flight.
 */
export class Reassignments {
  readonly #options: ReassignmentsOptions;
  /** All partitions of the cluster that are being reassigned, whoever leads them. */
  readonly #moving = new Map<string, MovingPartition>();
  readonly #stop = new AbortController();
  #unsubscribe: (() => void) | undefined;
  #scheduled = false;
  #timer: Timer | undefined;
  #reporting: Promise<void> | undefined;

  constructor(options: ReassignmentsOptions) {
    this.#options = options;
  }

  start(): void {
    this.#unsubscribe = this.#options.metadata.subscribe((delta) => this.#follow(delta));
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#unsubscribe?.();
    this.#timer?.cancel();
    await this.#reporting;
  }

  /** Called when a leadership has changed or a replica has failed. */
  changed(): void {
    if (this.#scheduled || this.#stop.signal.aborted) return;
    this.#scheduled = true;
    this.#options.environment.soon(() => {
      this.#scheduled = false;
      this.#pass();
    });
  }

  #follow(delta: MetadataDelta): void {
    for (const { topicId, partitions } of delta.deletedTopics)
      for (const { partition } of partitions) this.#moving.delete(keyOf(topicId, partition));
    for (const { topicId, partitions } of delta.createdTopics) for (const partition of partitions) this.#note(topicId, partition);
    for (const { topic, partition } of [...delta.addedPartitions, ...delta.changedReplicas]) this.#note(topic.topicId, partition);
    if (this.#moving.size > 0) this.changed();
  }

  #note(topicId: TopicId, { partition, target }: PartitionImage): void {
    if (target === undefined) this.#moving.delete(keyOf(topicId, partition));
    else this.#moving.set(keyOf(topicId, partition), { topicId, partition });
  }

  #pass(): void {
    if (this.#stop.signal.aborted) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    const { brokerId, incarnation, metadata } = this.#options;
    let inProgress = false;
    const committed: CommittedConfiguration[] = [];
    for (const { topicId, partition } of this.#moving.values()) {
      const image = metadata.image.topics.get(topicId)?.partitions[partition];
      const replica = this.#options.partitions.get(topicId, partition)?.replica;
      if (image === undefined || replica === undefined || !this.#leads(replica, image)) continue;
      inProgress = true;
      replica.pacesLearners = isBackgroundMove(image.target?.reason);
      const report = this.#step(topicId, image, replica);
      if (report !== undefined && committed.length < MAX_REPORTED_PARTITIONS) committed.push(report);
    }
    const failed = this.#failed();
    if (committed.length > 0 || failed.length > 0) this.#reporting ??= this.#report({ brokerId, incarnation, committed, failed });
    if (inProgress || failed.length > 0) this.#timer = this.#options.environment.after(STEP_INTERVAL_MS, () => this.#pass());
  }

  /**
   * Whether this broker leads the partition, and the metadata already shows it as the leader in the same term. The metadata is then at
   * least as recent as the election, so acting on it cannot undo an earlier leader's decision or report (see controller/reassignment.ts).
   */
  #leads({ leadership }: Replica, { leader, leaderEpoch }: PartitionImage): boolean {
    return leadership.ready && leader === this.#options.brokerId && leaderEpoch === leadership.term;
  }

  /**
   * Proposes the next membership change of a partition that is being reassigned. Returns the committed Raft configuration if it should be
   * reported to the controller.
   */
  #step(topicId: TopicId, image: PartitionImage, replica: Replica): CommittedConfiguration | undefined {
    const { partition, target, targetEpoch, leaderEpoch } = image;
    const { configuration, configurationIndex: index } = replica;
    if (target === undefined || configuration.outgoing.length > 0 || index > replica.commitIndex) return undefined;
    const next = nextMembers(configuration, target.replicas);
    if (next !== undefined) this.#propose(replica, next);
    // Do not report a configuration with learners, because a report lists only voters and would omit them.
    if (configuration.learners.length > 0 || (next !== undefined && index <= image.configuration.index)) return undefined;
    return { topicId, partition, leaderEpoch, index, targetEpoch, voters: configuration.voters };
  }

  #propose(replica: Replica, next: Members): void {
    const { log } = this.#options;
    try {
      const index = replica.changeMembers(next);
      log.info('partition.members', {
        group: formatGroupKey(replica.group),
        index,
        voters: idsOf(next.voters),
        learners: idsOf(next.learners),
      });
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      // A retriable error usually means that a learner has not caught up yet, so it is logged only at debug level.
      const level = error.retriable ? 'debug' : 'warn';
      log[level]('partition.members-wait', { group: formatGroupKey(replica.group), reason: error.message });
    }
  }

  /** Returns the failed local replicas that the metadata does not show as failed yet. */
  #failed(): ReplicaReport['failed'] {
    const { metadata, failed } = this.#options;
    const newFailures = [...failed()].filter(({ topicId, partition, replicaId }) => {
      const image = metadata.image.topics.get(topicId)?.partitions[partition];
      return image !== undefined && !image.failed.includes(replicaId);
    });
    return newFailures.slice(0, MAX_REPORTED_PARTITIONS);
  }

  async #report(report: ReplicaReport): Promise<void> {
    const { controller, environment, metadata, requestTimeoutMs, log } = this.#options;
    try {
      await withTimeout(environment, requestTimeoutMs, this.#stop.signal, 'reporting replicas to the controller', async (signal) => {
        const { index } = await controller.reportReplicas(report, signal);
        await metadata.reached(index, signal);
      });
    } catch (error) {
      if (!this.#stop.signal.aborted) log.debug('replicas.report-failed', { error: messageOf(error) });
    }
    this.#reporting = undefined;
  }
}

function idsOf(members: readonly Member[]): number[] {
  return members.map(({ replicaId }) => replicaId);
}

function keyOf(topicId: TopicId, partition: number): string {
  return `${topicId}-${partition}`;
}
