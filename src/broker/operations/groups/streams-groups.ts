/** The operations of streams groups (KIP-1071). Their offsets, listing and deletion are those of every group (groups.ts). */
import { FlotillaError } from '../../../base/errors.ts';
import type { DecidedHeartbeat } from '../../../coordinator/group/streams/coordinator.ts';
import { findStreamsGroup, findStreamsMember, type GroupWithStreams } from '../../../coordinator/group/streams/heartbeat.ts';
import { assignedTasks, layoutOf } from '../../../coordinator/group/streams/image.ts';
import type { TopicProblem } from '../../../coordinator/group/streams/layout.ts';
import { type EndpointPartitions, endpointsOf } from '../../../coordinator/group/streams/partitions.ts';
import { bySubtopology, inRole, type Role, type Tasks } from '../../../coordinator/group/streams/tasks.ts';
import { type Topology, topicsOf } from '../../../coordinator/group/streams/topology.ts';
import type { Caller } from '../../access/caller.ts';
import { streamsSettingsWith } from '../../config/group-settings.ts';
import { type Call, withCallTimeout } from '../call.ts';
import { checkNamedGroup } from './group-input.ts';
import { type GroupOperationsOptions, type ListedGroup, toListedGroup } from './groups.ts';
import { LEAVES } from './heartbeat-members.ts';
import { type StreamsHeartbeatInput, type TaskIds, validateStreamsHeartbeat } from './streams-input.ts';
import { maySeeTopics } from './streams-members.ts';
import type { StreamsTopics } from './streams-topics.ts';

export { assignedTasks, type StreamsGroup, type StreamsMember } from '../../../coordinator/group/streams/image.ts';
export type { InternalTopic } from '../../../coordinator/group/streams/topology.ts';

/** A condition that a heartbeat response reports to a Kafka Streams member, such as a missing topic or a delayed assignment. */
export interface StreamsStatus {
  readonly kind: TopicProblem['kind'] | 'stale-topology' | 'shutdown' | 'delayed';
  readonly detail: string;
}

export interface StreamsHeartbeatResult {
  readonly epoch: number;
  readonly heartbeatIntervalMs: number;
  readonly statuses: readonly StreamsStatus[];
  /** The member's assigned tasks. Undefined if it already knows them. */
  readonly tasks: Tasks | undefined;
  readonly endpointsEpoch: number;
  /** The partitions that each member's endpoint serves. Undefined if the member already knows them. */
  readonly endpoints: readonly EndpointPartitions[] | undefined;
}

/** Every method can fail with the errors that GroupOperations names for a single group. */
export class StreamsGroupOperations {
  readonly #options: GroupOperationsOptions;
  readonly #topics: StreamsTopics;

  constructor(options: GroupOperationsOptions, topics: StreamsTopics) {
    this.#options = options;
    this.#topics = topics;
  }

  /**
   * Resolves with undefined if the member has left.
   * @throws TOPIC_AUTHORIZATION_FAILED, INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY, GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED,
   *   UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH.
   */
  async heartbeat(given: StreamsHeartbeatInput, call: Call): Promise<StreamsHeartbeatResult | undefined> {
    const { context, coordinators } = this.#options;
    const { groupId, memberId } = given;
    context.authorizer.require(call.caller, 'be-member', groupId);
    const heartbeat = validateStreamsHeartbeat(given, call.caller);
    for (const topic of heartbeat.topology ? topicsOf(heartbeat.topology) : []) context.authorizer.check(call.caller, 'subscribe', topic);
    const decided = await this.#atCoordinator(groupId, call, `a heartbeat of member ${memberId}`, async () => {
      const { streams } = coordinators.of(groupId);
      // Also check the caller's rights on the topics of the group's stored topology. Responses name those topics, and the member may have
      // sent an older topology with other topics.
      if (heartbeat.epoch !== LEAVES) return streams.heartbeat(heartbeat, (topology) => this.#checkVisible(groupId, topology, call.caller));
      await streams.leave(groupId, memberId, heartbeat.asksShutdown);
      return undefined;
    });
    if (decided === undefined) return undefined;
    const { streams } = decided.group;
    const member = findStreamsMember(decided.group, memberId);
    const settings = streamsSettingsWith(context.config.groups.streams, context.metadata.image.groupConfigs.get(groupId));
    const knowsEndpoints = heartbeat.epoch > 0 && given.endpointInformationEpoch === streams.revision;
    return {
      epoch: member.epoch,
      heartbeatIntervalMs: settings.heartbeatIntervalMs,
      statuses: this.#statusesOf(decided, member.topologyEpoch, call.caller),
      tasks: decided.knowsTasks ? undefined : assignedTasks(member),
      endpointsEpoch: streams.revision,
      endpoints: knowsEndpoints ? undefined : endpointsOf(streams),
    };
  }

  /** @throws GROUP_ID_NOT_FOUND, TOPIC_AUTHORIZATION_FAILED. */
  async describe(groupId: string, call: Call): Promise<ListedGroup & { readonly group: GroupWithStreams }> {
    const { context, coordinators } = this.#options;
    context.authorizer.require(call.caller, 'describe-group', groupId);
    checkNamedGroup(groupId);
    const described = await this.#atCoordinator(groupId, call, 'describing the tasks', () => {
      const coordinator = coordinators.of(groupId);
      return coordinator.read((image) => {
        const group = findStreamsGroup(image, groupId);
        return { ...toListedGroup(group, coordinator), group };
      });
    });
    this.#checkVisible(groupId, described.group.streams.topology, call.caller);
    return described;
  }

  #checkVisible(groupId: string, topology: Topology, caller: Caller): void {
    if (!maySeeTopics(this.#options.context, caller, topology))
      throw new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `Group ${groupId} uses topics that ${caller.principal} may not describe.`);
  }

  /** Returns the statuses for a heartbeat response, and starts to create the internal topics that are missing. */
  #statusesOf({ group: { groupId, streams }, delay }: DecidedHeartbeat, topologyEpoch: number, caller: Caller): StreamsStatus[] {
    const { topology, shutdownBy } = streams;
    const { problem, missing } = layoutOf(streams);
    const statuses: StreamsStatus[] = [];
    if (topologyEpoch < topology.epoch) {
      const detail = `The member's topology epoch ${topologyEpoch} is behind the group's topology epoch ${topology.epoch}.`;
      statuses.push({ kind: 'stale-topology', detail });
    }
    if (delay !== undefined) statuses.push({ kind: 'delayed', detail: `Assignment delayed due to the configured ${delay}.` });
    const failure = missing.length > 0 ? this.#topics.create(groupId, missing, caller) : undefined;
    if (problem !== undefined) statuses.push(failure === undefined ? problem : { ...problem, detail: `${problem.detail}; ${failure}` });
    if (shutdownBy !== '') {
      const detail = `Streams group member ${shutdownBy} encountered a fatal error and requested a shutdown for the entire application.`;
      statuses.push({ kind: 'shutdown', detail });
    }
    return statuses;
  }

  async #atCoordinator<T>(groupId: string, call: Call, what: string, work: () => Promise<T>): Promise<T> {
    const { context, coordinators } = this.#options;
    try {
      return await withCallTimeout(context, call, `${what} in group ${groupId}`, work);
    } catch (error) {
      throw coordinators.redirected(groupId, error);
    }
  }
}

export function taskIdsOf(tasks: Tasks, role: Role): TaskIds[] {
  return Array.from(bySubtopology(inRole(tasks, role)), ([subtopologyId, partitions]) => ({ subtopologyId, partitions }));
}
