/**
 * Expires abandoned queues (ADR 33). Only the group's coordinator knows how long a queue has had no worker, and only the partitions'
 * leaders know whether it has jobs left. So the coordinator first asks all leaders whether the queue may expire, then tells them to expire
 * it, and finally removes its own record of the queue.
 */
import { concurrently } from '../../../base/concurrently.ts';
import type { BrokerId, TopicId } from '../../../base/ids.ts';
import { isInternal } from '../../../base/internal-topics.ts';
import { PeriodicTask } from '../../../base/periodic-task.ts';
import { withTimeout } from '../../../base/timeout.ts';
import { imageOfTopic } from '../../../broker/coordinators/topic.ts';
import type { CallLimits } from '../../../broker/operations/call.ts';
import { failureOf } from '../../../broker/operations/failures.ts';
import { findLeader } from '../../../broker/operations/leaders.ts';
import type { TrustedClock } from '../../../broker/time/trusted-clock.ts';
import type { GroupCoordinator } from '../../../coordinator/group/coordinator.ts';
import { type IdleQueue, isStillIdle } from '../../../coordinator/group/share/idle-queues.ts';
import type { TopicImage } from '../../../metadata/image.ts';
import { mirroredUntilMs } from '../../../metadata/links.ts';
import type { ExpiryRules } from '../expiry-rules.ts';
import type { ShareGroupOperations } from './share-groups.ts';
import { type UnattendedContext, UnattendedQueues } from './unattended.ts';

/** The number of queues that a broker tries to expire at a time. */
const CONCURRENCY = 16;
const LEADER_TIMEOUT_MS = 5_000;

/**
 * Asks a leader to expire a group's queue on some partitions, or only to check that it may. proto/flotilla/v1/queue.proto has the fields.
 */
export interface ExpiryRequest extends ExpiryRules {
  readonly groupId: string;
  readonly topicId: TopicId;
  readonly partitions: readonly number[];
  readonly checkOnly: boolean;
}

/** What a group's coordinator needs to expire abandoned queues, on this broker and on others. */
export interface ExpiryContext extends UnattendedContext {
  readonly clock: TrustedClock;
  readonly shareGroups: Pick<ShareGroupOperations, 'forgetExpired' | 'relist'>;
  readonly others: UnattendedContext['others'] & {
    expireQueue(broker: BrokerId, request: ExpiryRequest, limits: CallLimits): Promise<boolean>;
  };
}

/**
 * Handles the coordinator's request to expire a queue on partitions that this broker leads. Resolves with true if the queue has expired on
 * all of them. With `checkOnly`, it expires nothing, and resolves with true if the queue may expire.
 * @throws UNKNOWN_TOPIC_OR_PARTITION, and the errors of QueueHost.of and LedQueues.expire.
 */
export async function expireAtLeader({ broker, host }: Pick<ExpiryContext, 'broker' | 'host'>, request: ExpiryRequest): Promise<boolean> {
  const { groupId, topicId, partitions, checkOnly } = request;
  const answers = partitions.map(async (partition) => {
    const led = host.of(broker.partitions.find(topicId, partition));
    if (!checkOnly) return led.expire(groupId, request);
    await led.resume(groupId);
    return led.mayExpire(groupId, request);
  });
  return (await Promise.all(answers)).every(Boolean);
}

/**
 * The coordinator's side of the expiry. Every offsets.retention.check.interval.ms, it finds idle queues and asks their leaders to expire
 * them. As a partition's leader, it first brings back the expired queues that have new jobs.
 */
export class QueueExpiry {
  readonly #context: ExpiryContext;
  readonly #task: PeriodicTask;

  constructor(context: ExpiryContext) {
    const { broker } = context;
    this.#context = context;
    const intervalMs = () => broker.config.groups.retentionCheckIntervalMs;
    const unattended = new UnattendedQueues(context);
    this.#task = new PeriodicTask(broker.environment, intervalMs, async () => {
      await unattended.check(this.#task.signal);
      await this.#round();
    });
  }

  start(): void {
    this.#task.start();
  }

  reschedule(): void {
    this.#task.reschedule();
  }

  stop(): Promise<void> {
    return this.#task.stop();
  }

  async #round(): Promise<void> {
    const { coordinators, clock } = this.#context;
    const due: { readonly coordinator: GroupCoordinator; readonly queue: IdleQueue }[] = [];
    for (const coordinator of [...coordinators.active()]) {
      const nowMs = clock.nowMs();
      if (nowMs === undefined) return;
      await this.#attempt({}, async () => {
        const idle = await coordinator.share.markIdleQueues(nowMs);
        for (const queue of idle) if (this.#isDue(queue, nowMs)) due.push({ coordinator, queue });
      });
    }
    await concurrently(due, CONCURRENCY, ({ coordinator, queue }) =>
      this.#attempt({ group: queue.groupId, topic: queue.topic }, () => this.#expire(coordinator, queue)),
    );
  }

  /**
   * Returns true if a queue has been idle for the offset retention time. Time during which the topic was a read-only mirror of another
   * cluster does not count. That gives workers the whole retention time to move to this cluster once the topic is promoted.
   */
  #isDue({ topic, sinceMs }: IdleQueue, nowMs: number): boolean {
    const { metadata, config } = this.#context.broker;
    const promotedAtMs = mirroredUntilMs(imageOfTopic(metadata.image, topic)?.mirror);
    return nowMs - Math.max(sinceMs, promotedAtMs) >= config.groups.offsetRetentionMs;
  }

  async #expire(coordinator: GroupCoordinator, queue: IdleQueue): Promise<void> {
    const { broker, shareGroups } = this.#context;
    const { groupId } = queue;
    // Checks again that the queue is idle, because expiring the queues before it can take long. A worker may have arrived since, or another
    // broker may have become the coordinator.
    if (!(await coordinator.read((image) => isStillIdle(image.shareGroups, queue)))) return;
    const topic = isInternal(queue.topic) ? undefined : imageOfTopic(broker.metadata.image, queue.topic);
    const ask = async (checkOnly: boolean) => topic === undefined || this.#askLeaders(groupId, topic, checkOnly);
    if (!(await ask(true))) return;
    if ((await ask(false)) && (await shareGroups.forgetExpired(queue, this.#task.signal))) {
      broker.log.info('queue.expired', { group: groupId, topic: queue.topic, idleSince: new Date(queue.sinceMs).toISOString() });
      return;
    }
    // The expiry was cut short by a new job or worker. Another check resumes the queue on the partitions where it has already expired.
    await ask(true);
  }

  /**
   * Asks all leaders of the topic to expire the queue, or only whether they could. Resolves with true if all agree.
   * @throws NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT, ABORTED, and the errors of expireAtLeader.
   */
  async #askLeaders(groupId: string, { topicId, partitions }: TopicImage, checkOnly: boolean): Promise<boolean> {
    const { broker, others } = this.#context;
    const { groups, queues } = broker.config;
    const fields = { groupId, topicId, checkOnly, idleMs: groups.offsetRetentionMs, expiresUnfinished: queues.expiresUnfinished };
    const numbers = partitions.map(({ partition }) => partition);
    const byLeader = Map.groupBy(numbers, (partition) => findLeader(broker, { topicId, partition }, { forwarded: false }).there);
    const answers = Array.from(byLeader, ([leader, led]) => {
      const request = { ...fields, partitions: led };
      return withTimeout(broker.environment, LEADER_TIMEOUT_MS, this.#task.signal, 'expiring a queue', (signal) =>
        leader === undefined
          ? expireAtLeader(this.#context, request)
          : others.expireQueue(leader, request, { signal, timeoutMs: LEADER_TIMEOUT_MS }),
      );
    });
    return (await Promise.all(answers)).every(Boolean);
  }

  /** Runs `work`, and logs an operating error instead of throwing it. The next periodic check tries again. */
  async #attempt(fields: { readonly group?: string; readonly topic?: string }, work: () => Promise<void>): Promise<void> {
    const { broker } = this.#context;
    if (this.#task.signal.aborted) return;
    try {
      await work();
    } catch (error) {
      broker.log.info('queue.expiry-failed', { ...fields, reason: failureOf(broker, error).message });
    }
  }
}
