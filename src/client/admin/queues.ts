/** Administers queues. */

import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { ConfigSource } from '../../gen/flotilla/v1/admin_pb.ts';
import {
  ConfigureQueueRequestSchema,
  ListQueuesRequestSchema,
  type ListQueuesResponse,
  QueueRequestSchema,
  type QueueResponse,
  Queues,
} from '../../gen/flotilla/v1/queue_pb.ts';
import { readBatchHeader, splitBatches } from '../../record/batch.ts';
import type { Record } from '../../record/types.ts';
import { type CallOptions, callAny, callReads, shareDeadline } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../cluster/coordinator.ts';
import { BatchDecoder } from '../consumer/batch-decoder.ts';
import { findOffsets } from '../consumer/offsets.ts';
import { readGroup } from '../group/subscribe-options.ts';
import { type OffsetSpec, readPlace } from '../options/place.ts';
import { integer, type OptionReaders, partitionNumber, topicName, topicOrName } from '../options/values.ts';
import type { TopicConfigChange } from './configs.ts';
import { queryAllCoordinators } from './every-coordinator.ts';
import { throwIfFinal } from './final-error.ts';
import { readCall, readChange, readEach, readStrictly } from './input.ts';
import {
  cancelJob,
  type DelayedJob,
  type DelayedJobsOptions,
  delayedJobs,
  describeJob,
  type JobDescription,
  type JobListOptions,
  type JobOptions,
  type JobTime,
  type ListedJob,
  listJobs,
  rescheduleJob,
} from './jobs.ts';
import { type DeadLetterCause, deadLetterCauses, type QueueDescription, type QueueName, queueFromWire } from './queue-description.ts';
import { enforceLimits, LIMIT_KEYS, PAUSED } from './queue-limits.ts';

export interface QueueSummary extends QueueName {
  readonly workers: number;
}

/** The position of a record in a queue's topic. */
export interface RecordPlace {
  readonly partition: number;
  readonly offset: number;
}

/**
 * Selects dead letters: all, those in a list, or those that had died by a time in milliseconds since the epoch. Use the time to spare the
 * jobs that have died since you looked.
 */
export type ChosenDeadLetters = 'all' | readonly RecordPlace[] | { readonly diedUntil: number };

export interface DeadLetter extends RecordPlace {
  readonly cause: DeadLetterCause;
  /**
   * The last error of its handler, or the last reason that a worker gave. Undefined if there was none, or if the response had no room for
   * it.
   */
  readonly reason?: string | undefined;
  /**
   * The stack of that error with its causes, up to 4,000 characters. Undefined if there was none, or if the partition or the response had
   * no room for it.
   */
  readonly stack?: string | undefined;
  readonly deliveries: number;
  /** When the record became a dead letter, in milliseconds since the epoch. */
  readonly diedAt: number;
  /** The record itself. Undefined if compaction has removed it, or if the response had no room for it. */
  readonly record: Record | undefined;
}

export interface DeadLettersOptions extends CallOptions {
  /** The partition to list. Default: all partitions. */
  readonly partition?: number | undefined;
  /** The offset at which the list of each partition begins. Default: 0. */
  readonly fromOffset?: number | undefined;
  /** The maximum number of dead letters per partition, up to 1,000. Fewer are listed if the records are large. Default: 100. */
  readonly limit?: number | undefined;
}

export interface QueueSetting {
  readonly key: string;
  readonly value: string | undefined;
  /** False if the value is a default or comes from the brokers. */
  readonly isSet: boolean;
  readonly doc: string;
}

/** The gRPC method of a command on a queue. All of them have the same request and response types as DescribeQueue. */
type Command = (typeof Queues.method)['describeQueue'];
/** The fields of a request for a command on a queue. */
type Fields = Omit<MessageInitShape<typeof QueueRequestSchema>, '$typeName'>;

const offset = integer(0, Number.MAX_SAFE_INTEGER);
const nameReads: OptionReaders<QueueName> = { topic: topicName, group: readGroup };
const placeReads: OptionReaders<RecordPlace> = { partition: partitionNumber, offset };
const deadReads: OptionReaders<DeadLettersOptions> = {
  ...callReads,
  partition: partitionNumber,
  fromOffset: offset,
  limit: integer(1, 1_000),
};

/**
 * Manages queues, their jobs and their dead letters. Every call on one queue can throw FlotillaError GROUP_ID_NOT_FOUND
 * or UNKNOWN_TOPIC_OR_PARTITION.
 */
export class QueueAdmin {
  readonly #cluster: Cluster;
  /**
   * The address of each group's coordinator, as the last `list` found it. Until `untilMs`, calls use these addresses instead of looking the
   * coordinator up.
   */
  #listed: { readonly addresses: ReadonlyMap<string, string>; readonly untilMs: number } | undefined;

  /** @internal use `client.admin.queues` */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Lists all queues, sorted by topic and group. They include the share groups of Kafka's clients. */
  async list(options?: CallOptions): Promise<QueueSummary[]> {
    const call = readCall(this.#cluster.observer, 'queues.list', options, callReads);
    const query = { coordinated: 'queues', method: Queues.method.listQueues, request: create(ListQueuesRequestSchema) };
    const addresses = new Map<string, string>();
    const onPage = ({ groups }: ListQueuesResponse, address: string) => {
      for (const { groupId } of groups) addresses.set(groupId, address);
    };
    const responses = await queryAllCoordinators(
      this.#cluster,
      { ...query, onPage, errorOf: ({ error }: ListQueuesResponse) => error },
      call,
    );
    this.#listed = { addresses, untilMs: this.#cluster.environment.monotonicMs() + LISTED_MS };
    // A group whose coordinator moved during the call may be listed by both brokers.
    const groups = new Map(responses.flatMap((response) => response.groups).map(({ groupId, topics }) => [groupId, topics]));
    const queues = [...groups].flatMap(([group, topics]) => topics.map(({ topic, workers }) => ({ topic, group, workers })));
    return queues.sort((a, b) => (a.topic === b.topic ? (a.group < b.group ? -1 : 1) : a.topic < b.topic ? -1 : 1));
  }

  /** Returns a queue's counts, limits and workers. A partition whose leader does not answer is listed with an `error`. */
  async describe(queue: QueueName, options?: CallOptions): Promise<QueueDescription> {
    const name = readQueueName(queue);
    const call = readCall(this.#cluster.observer, 'queues.describe', options, callReads);
    const response = await this.#run(Queues.method.describeQueue, name, { metadataIndex: this.#cluster.metadata.changedAt }, call, true);
    return queueFromWire(name, response);
  }

  /**
   * Looks up the newest job that was sent with this `jobId`. A topic remembers a job's id for its `flotilla.job.id.window.ms`, and beyond
   * that until all groups have finished the job. Resolves with undefined if the topic does not remember the id.
   */
  async job(topic: string | { readonly name: string }, jobId: string, options?: JobOptions): Promise<JobDescription | undefined> {
    return describeJob(this.#cluster, topicOrName(topic, 'topic'), jobId, options);
  }

  /**
   * Cancels a job that is waiting, delayed, retrying or dead. No group gets it any more, and its id is free for a new job. Resolves with
   * true if the job is cancelled now or was before, and with false if it is running, done or unknown.
   */
  async cancel(topic: string | { readonly name: string }, jobId: string, options?: JobOptions): Promise<boolean> {
    return cancelJob(this.#cluster, topicOrName(topic, 'topic'), jobId, options);
  }

  /**
   * Gives a job another due time in all groups. `{ delay: 0 }` lets it run now. Resolves with false unless the job is waiting, delayed or
   * retrying.
   * @throws FlotillaError INVALID_RECORD if `send` would refuse that time: it is beyond `retention.ms`, or after the job's `expiresAt`
   */
  async reschedule(topic: string | { readonly name: string }, jobId: string, to: JobTime, options?: JobOptions): Promise<boolean> {
    return rescheduleJob(this.#cluster, topicOrName(topic, 'topic'), jobId, to, options);
  }

  /**
   * Lists the jobs that are due and that no worker holds, by partition and offset. It looks at up to 20,000 unread records of each.
   */
  async waiting(queue: QueueName, options?: JobListOptions): Promise<ListedJob[]> {
    const { topic, group } = readQueueName(queue);
    return listJobs(this.#cluster, 'waiting', topic, group, options);
  }

  /**
   * Lists the jobs that workers hold, by partition and offset.
   */
  async running(queue: QueueName, options?: JobListOptions): Promise<ListedJob[]> {
    const { topic, group } = readQueueName(queue);
    return listJobs(this.#cluster, 'running', topic, group, options);
  }

  /** Lists the jobs that are not due yet, including retries, by partition and offset. It looks at up to 20,000 unread records of each. */
  async delayed(queue: QueueName, options?: DelayedJobsOptions): Promise<DelayedJob[]> {
    const { topic, group } = readQueueName(queue);
    return delayedJobs(this.#cluster, topic, group, options);
  }

  /** Lists dead letters by partition and offset. */
  async deadLetters(queue: QueueName, options?: DeadLettersOptions): Promise<DeadLetter[]> {
    const name = readQueueName(queue);
    const { partition, fromOffset = 0, limit = 100, ...call } = readCall(this.#cluster.observer, 'queues.deadLetters', options, deadReads);
    const numbers = partition === undefined ? await this.#fetchPartitionNumbers(name, call) : [partition];
    const partitions = numbers.map((each) => ({ partition: each, offsets: [fromOffset] }));
    const response = await this.#run(Queues.method.listDeadLetters, name, { partitions, limit }, call);
    const decoder = new BatchDecoder(this.#cluster.codecs, {}, this.#cluster.observer);
    return response.partitions.flatMap(({ partition: number, dead, chunks }) => {
      const place = { topic: name.topic, partition: number };
      const decoded = chunks.flatMap(splitBatches).flatMap((batch) => decoder.recordsFrom(0, place, batch, readBatchHeader(batch)));
      const records = new Map(decoded.map((record) => [record.offset, record]));
      return dead.map(({ offset: at, cause, deliveries, diedAtMs, reason, stack }) => ({
        partition: number,
        offset: at,
        cause: deadLetterCauses[cause - 1] ?? 'rejected',
        reason: reason || undefined,
        stack: stack || undefined,
        deliveries,
        diedAt: diedAtMs,
        record: records.get(at),
      }));
    });
  }

  /**
   * Sends dead letters back to this group's workers, with a new count of deliveries. Other groups and consumers are not affected. Resolves
   * with their number, which is too low if a broker failed during the call.
   */
  retryDeadLetters(queue: QueueName, which: ChosenDeadLetters, options?: CallOptions): Promise<number> {
    return this.#clear('retryDeadLetters', queue, which, options);
  }

  /** Forgets dead letters. Their records stay in the topic. Resolves like {@link retryDeadLetters}. */
  discardDeadLetters(queue: QueueName, which: ChosenDeadLetters, options?: CallOptions): Promise<number> {
    return this.#clear('discardDeadLetters', queue, which, options);
  }

  /**
   * Restarts the group at this position in every partition. It discards the group's acknowledgements, retries and dead letters, and creates
   * the queue if needed. 'end' and times stop at the oldest open transaction.
   * @throws FlotillaError NON_EMPTY_GROUP if the group has workers
   */
  async reset(queue: QueueName, to: OffsetSpec, options?: CallOptions): Promise<void> {
    const name = readQueueName(queue);
    const where = readPlace(to, 'to');
    const left = shareDeadline(this.#cluster, readCall(this.#cluster.observer, 'queues.reset', options, callReads));
    const places = (await this.#fetchPartitionNumbers(name, left())).map((partition) => ({ topic: name.topic, partition, where }));
    const offsets = await findOffsets(this.#cluster, places, { ...left(), isolation: 'read_committed' });
    const partitions = places.map(({ partition }, at) => ({ partition, offsets: [offsets[at] ?? 0] }));
    await this.#run(Queues.method.resetQueue, name, { partitions }, left());
  }

  /**
   * Deletes the group's state on the topic. The records and the group's settings stay.
   * @throws FlotillaError NON_EMPTY_GROUP if the group has workers
   */
  async delete(queue: QueueName, options?: CallOptions): Promise<void> {
    await this.#run(
      Queues.method.deleteQueue,
      readQueueName(queue),
      {},
      readCall(this.#cluster.observer, 'queues.delete', options, callReads),
    );
  }

  /** Returns the settings that apply to the group's queues. The group need not exist. */
  settings(group: string, options?: CallOptions): Promise<QueueSetting[]> {
    return this.configure(group, {}, options);
  }

  /**
   * Changes the settings of a group's queues, and returns all of them. They apply to running workers too. The group need not exist.
   * If it sets `share.max.concurrency` or `share.max.records.per.second`, it resolves once that holds on all the group's partitions.
   *
   * ```ts
   * await client.admin.queues.configure('mailers', { set: { 'share.retry.backoff.ms': '1s', 'share.delivery.count.limit': '10' } });
   * ```
   * @throws FlotillaError INVALID_CONFIG, or REQUEST_TIMED_OUT as {@link pause} does
   */
  async configure(group: string, change: Omit<TopicConfigChange, 'validateOnly'>, options?: CallOptions): Promise<QueueSetting[]> {
    const { observer } = this.#cluster;
    const { set = {}, remove = [], validateOnly = false } = readChange(observer, 'queues.configure', change);
    const call = readCall(observer, 'queues.configure', validateOnly ? { ...options, validateOnly } : options, callReads);
    const entries = Object.entries(set).map(([key, value]) => ({ key, value }));
    const request = create(ConfigureQueueRequestSchema, {
      groupId: readGroup(group, 'group'),
      set: entries,
      remove: [...remove],
      metadataIndex: this.#cluster.metadata.changedAt,
    });
    const left = shareDeadline(this.#cluster, call);
    const { configs, metadataIndex } = await callAny(
      this.#cluster,
      Queues.method.configureQueue,
      () => request,
      ({ error }) => error,
      call,
    );
    if (entries.some(({ key }) => LIMIT_KEYS.includes(key))) {
      const { hasNoQueue } = await enforceLimits(this.#cluster, request.groupId, metadataIndex, left());
      if (hasNoQueue && set[PAUSED] === 'true')
        observer.log.warn('queue.group-unknown', { group, advice: `Group ${group} is paused, but has no queue yet. Check its name.` });
    }
    return configs.map(({ key, value, source, doc }) => ({ key, value, isSet: source === ConfigSource.GROUP, doc }));
  }

  /**
   * Pauses the group on all its topics. Once this has resolved, no further record is locked for a worker, also after a failover. Records
   * that were locked before may still be on their way, and workers finish them. Producers can keep sending. The group need not exist,
   * but then it logs the warning `queue.group-unknown`.
   * @throws FlotillaError REQUEST_TIMED_OUT if a partition does not answer. The pause is stored then, and holds on the others.
   */
  async pause(group: string, options?: CallOptions): Promise<void> {
    await this.configure(group, { set: { [PAUSED]: 'true' } }, readCall(this.#cluster.observer, 'queues.pause', options, callReads));
  }

  /** Ends a {@link pause}. The group's other limits stay. */
  async resume(group: string, options?: CallOptions): Promise<void> {
    await this.configure(group, { remove: [PAUSED] }, readCall(this.#cluster.observer, 'queues.resume', options, callReads));
  }

  async #clear(method: 'retryDeadLetters' | 'discardDeadLetters', queue: QueueName, which: unknown, options: unknown): Promise<number> {
    const name = readQueueName(queue);
    const call = readCall(this.#cluster.observer, `queues.${method}`, options, callReads);
    const isTimed = typeof which === 'object' && which !== null && 'diedUntil' in which;
    const diedUntilMs = isTimed ? integer(0, Number.MAX_SAFE_INTEGER)(which.diedUntil, 'diedUntil') : undefined;
    const places =
      which === 'all' || isTimed ? undefined : readEach(`queues.${method}`, which, 'which', placeReads, ['partition', 'offset']);
    if (places?.length === 0) return 0;
    const byPartition = Map.groupBy(places ?? [], ({ partition }) => partition);
    const partitions = Array.from(byPartition, ([partition, own]) => ({ partition, offsets: own.map((each) => each.offset) }));
    const response = await this.#run(Queues.method[method], name, { partitions, diedUntilMs }, call);
    return response.partitions.reduce((sum, { count }) => sum + count, 0);
  }

  async #fetchPartitionNumbers({ topic }: QueueName, { signal }: CallOptions): Promise<number[]> {
    return Array.from((await this.#cluster.metadata.freshTopic(topic, signal)).partitions, (_, partition) => partition);
  }

  /**
   * Sends a command to the group's coordinator, and repeats it until every partition has answered. With `isPartial`, it accepts missing
   * partitions after PARTIAL_AFTER attempts.
   */
  #run(method: Command, { topic, group }: QueueName, fields: Fields, call: CallOptions, isPartial = false): Promise<QueueResponse> {
    const request = create(QueueRequestSchema, { ...fields, groupId: group, topic });
    let tries = 0;
    const errorOf = ({ error, partitions }: QueueResponse) =>
      throwIfFinal(error ?? (isPartial && ++tries > PARTIAL_AFTER ? undefined : partitions.find((each) => each.error)?.error));
    if (this.#cluster.environment.monotonicMs() > (this.#listed?.untilMs ?? 0)) this.#listed = undefined;
    return new GroupCoordinator(this.#cluster, group, this.#listed?.addresses.get(group)).call(method, request, errorOf, call);
  }
}

/** How many attempts `describe` makes before it accepts a partial result. They take about a second, which is enough for an election. */
const PARTIAL_AFTER = 6;
const LISTED_MS = 5_000;

function readQueueName(queue: QueueName): QueueName {
  const given = typeof queue === 'object' && queue !== null ? { topic: queue.topic, group: queue.group } : queue;
  return readStrictly('queue', given, nameReads, ['topic', 'group']);
}
