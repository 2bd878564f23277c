/** The dependencies that all schedules on a broker share, including their calls into the rest of the broker. */
import type { DecisionHold } from '../../base/decision-hold.ts';
import type { Environment } from '../../base/environment.ts';
import type { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import type { Quotas } from '../../broker/access/quotas/quotas.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { SteadyClock } from '../../broker/time/steady-clock.ts';
import type { ScheduleSettings } from '../../queue/schedules/changes.ts';
import type { Crc32c } from '../../record/types.ts';

/**
 * A request to a partition's leader about one batch of ticks (the records that schedules send): either append it, or refuse it from now on.
 * proto/flotilla/v1/schedule.proto describes the fields.
 */
export interface TicksCall {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly serial: number;
  readonly senderEpoch: number;
  /**
   * The batch to append. If undefined, the call fences the batch with this `serial` instead: the leader reports whether it has already
   * appended that batch, and refuses it from then on.
   */
  readonly append?: { readonly leaderEpoch: number; readonly batch: Uint8Array } | undefined;
}

/** The broker's services that schedules need in order to send their records on time. */
export interface ScheduleContext {
  readonly environment: Environment;
  readonly decisionHold: DecisionHold;
  readonly crc32c: Crc32c;
  readonly clock: SteadyClock;
  readonly quotas: Quotas;
  /** The numbers of ticks (firings of schedules) that were sent and skipped since the process started. */
  readonly counts: { sent: number; skipped: number };
  /** Returns the topic's number of partitions, or 0 if the topic was deleted. */
  partitionCountOf(topicId: TopicId): number;
  /** The epoch of the partition's last known leader. @throws NOT_LEADER_OR_FOLLOWER. */
  leaderEpochOf(topicId: TopicId, partition: number): number;
  /** Calls the partition's leader, and returns whether the batch is committed. */
  callLeader(call: TicksCall, signal: AbortSignal): Promise<boolean>;
  /** Returns why the schedule's owner (the user with whose permissions it sends) may not write to the topic, or undefined if they may. */
  ownerProblem(topic: string, settings: ScheduleSettings): string | undefined;
  /** Throws if the topic would refuse the schedule's record. */
  checkRecord(home: Partition, settings: ScheduleSettings): Promise<void>;
  /** Converts any thrown value to a FlotillaError. A broken invariant ends the process instead. */
  failureOf(error: unknown): FlotillaError;
}
