/**
 * The operations on share groups (the groups of workers that read queues): membership, and operators' commands. Only a group's coordinator
 * serves its requests.
 */
import { FlotillaError } from '../../../base/errors.ts';
import type { Action } from '../../../broker/access/authorization/actions.ts';
import type { GroupCoordinators } from '../../../broker/coordinators/groups/coordinators.ts';
import type { Coverage } from '../../../broker/coordinators/host.ts';
import { type Call, type CallOptions, withCallTimeout } from '../../../broker/operations/call.ts';
import type { ControllerContext } from '../../../broker/operations/decisions.ts';
import { failureOf } from '../../../broker/operations/failures.ts';
import { checkNamedGroup, MAX_NAME_LENGTH, validateSubscription } from '../../../broker/operations/groups/group-input.ts';
import { mirrorRefusal } from '../../../broker/partition/mirror-rules.ts';
import type { Isolation } from '../../../broker/partition/partition.ts';
import type { GroupCoordinator } from '../../../coordinator/group/coordinator.ts';
import { type AssignedTopic, computeAssignment } from '../../../coordinator/group/share/assignment.ts';
import {
  checkEmpty,
  type ExpiryResult,
  findShareGroup,
  type ShareHeartbeat,
  type ShareHeartbeatResult,
} from '../../../coordinator/group/share/coordinator.ts';
import type { IdleQueue } from '../../../coordinator/group/share/idle-queues.ts';
import type { ShareGroup, ShareMember } from '../../../coordinator/group/share/image.ts';
import { SAFE_DEFAULTS_LEVEL } from '../../../metadata/feature-levels.ts';
import { isMirroring } from '../../../metadata/links.ts';
import { type CommandContext, type CommandResult, type QueueCommand, runAtLeaders } from './commands.ts';
import { MAX_HOLDER_LENGTH } from './deliveries.ts';
import { startAtEnds } from './first-start.ts';
import { hasIsolation, isolationEpochOf, removeIsolation, storeIsolation } from './isolation.ts';
import type { ExtendContext, RelistRequest } from './unattended.ts';

export type { AssignedTopic, ShareGroup, ShareMember };

/** What operations on share groups need: access to the queues on all brokers, and to the controller. */
type Context = CommandContext & ExtendContext & Pick<ControllerContext, 'controller'>;

/** The epoch with which a member leaves. */
export const LEAVES = -1;
/** How long a group's deletion waits for the controller to remove its isolation setting. After that, the setting is left behind. */
const CLEAN_UP_MS = 3_000;

export interface DescribedShareGroup {
  readonly group: ShareGroup;
  readonly members: readonly { readonly member: ShareMember; readonly assigned: readonly AssignedTopic[] }[];
}

/** The rights that each command needs on the group and on the topic. */
const rights: Readonly<Record<QueueCommand['type'], readonly [Action, Action]>> = {
  describe: ['fetch-offsets', 'see-topic-offsets'],
  reset: ['reset-offsets', 'change-topic-offsets'],
  delete: ['delete-offsets', 'change-topic-offsets'],
  listDead: ['fetch-offsets', 'fetch'],
  retryDead: ['change-dead-letters', 'change-topic-offsets'],
  discardDead: ['change-dead-letters', 'change-topic-offsets'],
};

/**
 * Serves the requests on share groups, after checking the caller's permissions. Every method can fail with GROUP_AUTHORIZATION_FAILED,
 * TOPIC_AUTHORIZATION_FAILED, INVALID_GROUP_ID, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, REQUEST_TIMED_OUT or ABORTED.
 */
export class ShareGroupOperations {
  readonly #context: Context;
  readonly #coordinators: GroupCoordinators;
  /**
   * The group deletions in progress, by group id. The promises never reject. A new group with the same id waits for the deletion to end,
   * because the deletion would otherwise remove the new group's isolation setting.
   */
  readonly #deletions = new Map<string, Promise<unknown>>();
  /** The first starts in progress, by topic and group id. Workers that join together wait for the same one. */
  readonly #starts = new Map<string, Promise<void>>();

  constructor(context: Context, coordinators: GroupCoordinators) {
    this.#context = context;
    this.#coordinators = coordinators;
  }

  /** Resolves with undefined if the member has left. @throws INVALID_REQUEST, and the errors of ShareCoordinator.heartbeat. */
  async heartbeat(given: Omit<ShareHeartbeat, 'clientId' | 'host'>, call: Call): Promise<ShareHeartbeatResult | undefined> {
    const { groupId, memberId, epoch } = given;
    const { clientId, host } = call.caller;
    const topics = this.#admit(groupId, given.topics, call);
    const invalid = (why: string) => new FlotillaError('INVALID_REQUEST', why);
    if (memberId === '' || memberId.length > MAX_HOLDER_LENGTH)
      throw invalid(`member_id must have 1 to ${MAX_HOLDER_LENGTH} characters, such as a UUID.`);
    if (Math.max(clientId.length, given.rack?.length ?? 0) > MAX_NAME_LENGTH)
      throw invalid(`A client id and a rack can have at most ${MAX_NAME_LENGTH} characters.`);
    if (epoch < LEAVES) throw invalid(`member_epoch ${epoch} is not valid. It must be -1 or more.`);
    if (epoch === 0 && !topics?.length) throw invalid('A joining member must subscribe to a topic.');
    return this.#atCoordinator(groupId, call, async ({ share }) => {
      if (epoch === LEAVES) return void (await share.leave(groupId, memberId));
      this.#refuseMirrors(topics ?? share.subscriptionOf(groupId, memberId));
      return share.heartbeat({ ...given, topics, clientId, host });
    });
  }

  /**
   * Stores the isolation level that a joining worker names, unless its group has one. Call it before the group is created, so that a
   * failure between the two steps cannot leave a group without the setting.
   * @throws The errors of storeIsolation.
   */
  async isolate(groupId: string, topic: string, named: Isolation | undefined, call: Call): Promise<void> {
    this.#admit(groupId, [topic], call);
    this.#refuseMirrors([topic]);
    await this.#isolate(groupId, topic, named, call);
  }

  /**
   * Creates the queue at the end of its topic, unless the group has that topic. Call it before the worker joins. Resolves with false below
   * the level of safe defaults, where a partition's leader may not take such a start, so that the worker must ask each leader itself.
   * @throws GROUP_ID_NOT_FOUND, UNKNOWN_TOPIC_OR_PARTITION.
   */
  async startAtEnd(groupId: string, topic: string, call: Call): Promise<boolean> {
    const { broker } = this.#context;
    if (broker.metadata.image.featureLevel < SAFE_DEFAULTS_LEVEL) return false;
    this.#admit(groupId, [topic], call);
    broker.authorizer.require(call.caller, 'fetch', topic);
    this.#refuseMirrors([topic]);
    const key = `${broker.partitions.topicIdOf(topic)} ${groupId}`;
    const start = async (coordinator: GroupCoordinator) => {
      if (await coordinator.read(({ shareGroups }) => shareGroups?.get(groupId)?.topics.includes(topic))) return;
      // The queue is listed first, so that a failure in between cannot leave one that nobody sees.
      await coordinator.share.register(groupId, [topic], false);
      await startAtEnds(this.#context, groupId, topic, call.caller);
    };
    await this.#atCoordinator(groupId, call, (coordinator) => {
      const started = this.#starts.get(key) ?? start(coordinator).finally(() => this.#starts.delete(key));
      this.#starts.set(key, started);
      return started;
    });
    return true;
  }

  heartbeatIntervalMs(groupId: string): number {
    return this.#context.host.context.settingsOf(groupId).heartbeatIntervalMs;
  }

  /**
   * Registers a queue with its coordinator, for workers that take records without joining the group.
   * @throws GROUP_ID_NOT_FOUND, UNKNOWN_TOPIC_OR_PARTITION.
   */
  async register(groupId: string, topic: string, call: Call): Promise<void> {
    this.#admit(groupId, [topic], call);
    this.#context.broker.partitions.topicIdOf(topic);
    this.#refuseMirrors([topic]);
    await this.#atCoordinator(groupId, call, ({ share }) => share.register(groupId, [topic], false));
  }

  /** Lists the groups that this broker coordinates and the caller may describe. */
  async list(call: Call): Promise<{ readonly groups: readonly ShareGroup[]; readonly coverage: Coverage }> {
    const { broker } = this.#context;
    const read = (coordinator: GroupCoordinator) => coordinator.read(({ shareGroups }) => [...(shareGroups?.values() ?? [])]);
    const { answers, coverage } = await withCallTimeout(broker, call, 'listing queues', () => this.#coordinators.readLed(read));
    return { groups: answers.flat().filter(({ groupId }) => broker.authorizer.allows(call.caller, 'list-groups', groupId)), coverage };
  }

  /** The group's topics that exist and that the caller may describe. */
  visibleTopics({ topics }: ShareGroup, { caller }: Call): string[] {
    const { metadata, authorizer } = this.#context.broker;
    return topics.filter((topic) => metadata.image.topicIds.has(topic) && authorizer.allows(caller, 'see-topic-offsets', topic));
  }

  /** @throws GROUP_ID_NOT_FOUND. */
  async describe(groupId: string, call: Call): Promise<DescribedShareGroup> {
    const { authorizer, metadata } = this.#context.broker;
    authorizer.require(call.caller, 'describe-group', groupId);
    const group = await this.#find(groupId, call);
    return {
      group,
      members: Array.from(group.members.values(), (member) => ({ member, assigned: computeAssignment(group, member, metadata.image) })),
    };
  }

  /**
   * Runs an operator's command at the leaders of the topic's partitions. A reset creates the group if needed.
   *
   * `isNative` selects the behaviour of Flotilla's own API instead of Kafka's: a reset creates a group as a worker of the SDK does, and a
   * delete also removes a group that has no other topic.
   * @throws GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP, and the errors of runAtLeaders.
   */
  async run(
    command: QueueCommand,
    call: Call,
    isNative = false,
  ): Promise<{ readonly group?: ShareGroup; readonly results: readonly CommandResult[] }> {
    const { type, groupId, topic } = command;
    const { broker } = this.#context;
    broker.authorizer.require(call.caller, rights[type][0], groupId);
    broker.authorizer.require(call.caller, rights[type][1], topic);
    checkNamedGroup(groupId);
    const mayRead = broker.authorizer.allows(call.caller, 'fetch', topic);
    const shown = (results: readonly CommandResult[]) => (mayRead ? results : results.map(withoutMessages));
    if (call.forwarded) return { results: shown(await runAtLeaders(this.#context, command, call)) };
    broker.partitions.topicIdOf(topic);
    if (type === 'reset') this.#refuseMirrors([topic]);
    if (type === 'reset' && isNative) await this.#isolate(groupId, topic, undefined, call);
    if (type === 'reset') await this.#atCoordinator(groupId, call, ({ share }) => share.register(groupId, [topic], true));
    const deletedExpired = type === 'delete' && isNative ? await this.#deleteExpired(command, call) : undefined;
    if (deletedExpired !== undefined) return { results: deletedExpired };
    const group = await this.#find(groupId, call);
    if (type === 'delete') checkEmpty(group);
    const results = await runAtLeaders(this.#context, command, call);
    if (type === 'delete' && command.partitions.length === 0 && results.every(({ error }) => error === undefined))
      await this.#forget(groupId, [topic], isNative, call);
    return { group, results: shown(results) };
  }

  /**
   * Deletes the group with its positions. Resolves with false if there is no such share group. It checks no rights.
   * @throws NON_EMPTY_GROUP, and those of a partition's leader.
   */
  async deleteGroup(groupId: string, call: Call): Promise<boolean> {
    const group = await this.#atCoordinator(groupId, call, (coordinator) =>
      coordinator.read(({ shareGroups }) => shareGroups?.get(groupId)),
    );
    if (group === undefined) return false;
    checkEmpty(group);
    for (const topic of group.topics.filter((name) => this.#context.broker.metadata.image.topicIds.has(name))) {
      const results = await runAtLeaders(this.#context, { type: 'delete', groupId, topic, partitions: [], limit: 0 }, call);
      for (const { error } of results) if (error !== undefined) throw error;
    }
    await this.#forget(groupId, group.topics, true, call);
    return true;
  }

  /** Lists a queue again that has expired. It checks no rights. @throws GROUP_ID_NOT_FOUND if a consumer group has the id. */
  async relist({ groupId, topic }: RelistRequest): Promise<void> {
    await this.#coordinators.of(groupId).share.register(groupId, [topic], false);
  }

  /** Forgets a queue that has expired on all its partitions. Resolves with false if a worker has come meanwhile. It checks no rights. */
  async forgetExpired(queue: IdleQueue, signal: AbortSignal): Promise<boolean> {
    const call = { signal, timeoutMs: 0, forwarded: false };
    const removed = await this.#removing(queue.groupId, call, ({ share }) => share.forgetExpired(queue));
    return removed !== 'nothing';
  }

  /**
   * Deletes the positions that an expired queue has left on its partitions, so that the next worker starts as a new group would. Resolves
   * with undefined if the coordinator still knows the queue, or if no partition has such a position.
   */
  async #deleteExpired(command: QueueCommand, call: Call): Promise<CommandResult[] | undefined> {
    const { groupId, topic } = command;
    const group = await this.#atCoordinator(groupId, call, (coordinator) =>
      coordinator.read(({ shareGroups }) => shareGroups?.get(groupId)),
    );
    if (group?.topics.includes(topic)) return undefined;
    const described = await runAtLeaders(this.#context, { ...command, type: 'describe' }, call);
    if (described.every(({ expiredPartitionCount }) => expiredPartitionCount === undefined)) return undefined;
    return runAtLeaders(this.#context, command, call);
  }

  async #forget(groupId: string, topics: readonly string[], removesGroup: boolean, call: Call): Promise<void> {
    await this.#removing(groupId, call, async ({ share }) => ((await share.forget(groupId, topics, removesGroup)) ? 'group' : 'queue'));
  }

  /**
   * Runs `remove` at the group's coordinator. If that removes the whole group, this also removes the isolation level that a broker stored
   * for the group automatically.
   */
  async #removing(
    groupId: string,
    call: CallOptions,
    remove: (coordinator: GroupCoordinator) => Promise<ExpiryResult>,
  ): Promise<ExpiryResult> {
    const { broker } = this.#context;
    while (this.#deletions.has(groupId)) await this.#deletions.get(groupId);
    const done = Promise.withResolvers<void>();
    this.#deletions.set(groupId, done.promise);
    try {
      const epoch = isolationEpochOf(this.#context, groupId);
      const removed = await this.#atCoordinator(groupId, call, remove);
      if (removed !== 'group' || epoch === undefined) return removed;
      await withCallTimeout(broker, { ...call, timeoutMs: CLEAN_UP_MS }, `deleting group ${groupId}`, ({ signal }) =>
        removeIsolation(this.#context, groupId, epoch, signal),
      ).catch((error: unknown) => failureOf(broker, error));
      return removed;
    } finally {
      this.#deletions.delete(groupId);
      done.resolve();
    }
  }

  async #isolate(groupId: string, topic: string, named: Isolation | undefined, call: Call): Promise<void> {
    const { broker } = this.#context;
    const isSet = hasIsolation(broker, groupId);
    if (isSet && isolationEpochOf(this.#context, groupId) === undefined) return;
    // The default is stored only below the level of safe defaults, because a leader of the previous release assumes read_uncommitted.
    if (!isSet && named === undefined && broker.metadata.image.featureLevel >= SAFE_DEFAULTS_LEVEL) return;
    let exists: boolean;
    do {
      await this.#deletions.get(groupId);
      exists = await this.#atCoordinator(groupId, call, ({ share }) => share.keepIfExists(groupId, topic));
    } while (this.#deletions.has(groupId));
    if (exists && (isSet || named === undefined)) return;
    const level = named ?? 'read_committed';
    await withCallTimeout(broker, call, `joining group ${groupId}`, ({ signal }) => storeIsolation(this.#context, groupId, level, signal));
  }

  /** Checks a worker's permissions and the group id. Returns the topics, validated and sorted. */
  #admit(groupId: string, topics: readonly string[] | undefined, { caller }: Call): readonly string[] | undefined {
    const { broker } = this.#context;
    broker.authorizer.require(caller, 'work-in-queue', groupId);
    for (const topic of topics ?? []) broker.authorizer.check(caller, 'subscribe', topic);
    checkNamedGroup(groupId);
    return topics && validateSubscription({ topics, pattern: '', assignor: '', userData: new Uint8Array() }).topics;
  }

  /**
   * Refuses topics that are mirrors (read-only copies of another cluster's topics). Their partitions' leaders would refuse too, but only
   * after the group had been created.
   * @throws INVALID_REQUEST.
   */
  #refuseMirrors(names: readonly string[]): void {
    const { topicIds, topics } = this.#context.broker.metadata.image;
    for (const name of names) {
      const topicId = topicIds.get(name);
      const topic = topicId && topics.get(topicId);
      if (isMirroring(topic)) throw mirrorRefusal(name, topic.mirror, 'It takes no workers and no changes of its queues');
    }
  }

  #find(groupId: string, call: Call): Promise<ShareGroup> {
    checkNamedGroup(groupId);
    return this.#atCoordinator(groupId, call, (coordinator) => coordinator.read((image) => findShareGroup(image, groupId)));
  }

  async #atCoordinator<T>(groupId: string, call: CallOptions, work: (coordinator: GroupCoordinator) => Promise<T>): Promise<T> {
    try {
      return await withCallTimeout(this.#context.broker, call, `a request of group ${groupId}`, () => work(this.#coordinators.of(groupId)));
    } catch (error) {
      throw this.#coordinators.redirected(groupId, error);
    }
  }
}

/** Removes workers' error messages for a caller who may not read the topic, because a message may quote a record. */
function withoutMessages(result: CommandResult): CommandResult {
  const { description } = result;
  if (description?.health === undefined) return result;
  const health = { ...description.health, died: { ...description.health.died, message: '' } };
  return { ...result, description: { ...description, health } };
}
