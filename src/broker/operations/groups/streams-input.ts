/** Validates the heartbeat of a member of a streams group. It refuses what Kafka 4.3 refuses, with the same codes. */
import { FlotillaError } from '../../../base/errors.ts';
import { isTopicName } from '../../../base/group-name.ts';
import { isInternal } from '../../../base/internal-topics.ts';
import type { StreamsHeartbeat } from '../../../coordinator/group/streams/heartbeat.ts';
import type { Endpoint } from '../../../coordinator/group/streams/image.ts';
import { checkFits, summaryOf } from '../../../coordinator/group/streams/layout.ts';
import { topologyBytes } from '../../../coordinator/group/streams/records.ts';
import { type Role, taskId } from '../../../coordinator/group/streams/tasks.ts';
import {
  type InternalTopic,
  inputsOf,
  internalTopicsOf,
  type Subtopology,
  type Topology,
  topicsOf,
} from '../../../coordinator/group/streams/topology.ts';
import type { Caller } from '../../access/caller.ts';
import { checkGroupId, MAX_NAME_LENGTH, MAX_SUBSCRIBED_BYTES } from './group-input.ts';
import { LEAVES } from './heartbeat-members.ts';

/** The fields are those of StreamsGroupHeartbeat. Null, and -1 for the timeout, mean unchanged. */
export interface StreamsHeartbeatInput {
  readonly groupId: string;
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly endpointInformationEpoch: number;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number;
  readonly topology: { readonly epoch: number; readonly subtopologies: readonly SubtopologyInput[] } | null;
  readonly activeTasks: readonly TaskIds[] | null;
  readonly standbyTasks: readonly TaskIds[] | null;
  readonly warmupTasks: readonly TaskIds[] | null;
  readonly processId: string | null;
  readonly userEndpoint: Endpoint | null;
  readonly clientTags: readonly KeyValuePair[] | null;
  readonly taskOffsets: readonly unknown[] | null;
  readonly taskEndOffsets: readonly unknown[] | null;
  readonly shutdownApplication: boolean;
}

export interface TaskIds {
  readonly subtopologyId: string;
  readonly partitions: readonly number[];
}

interface KeyValuePair {
  readonly key: string;
  readonly value: string;
}

interface TopicInput {
  readonly name: string;
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly topicConfigs: readonly KeyValuePair[];
}

interface SubtopologyInput {
  readonly subtopologyId: string;
  readonly sourceTopics: readonly string[];
  readonly sourceTopicRegex: readonly string[];
  readonly stateChangelogTopics: readonly TopicInput[];
  readonly repartitionSinkTopics: readonly string[];
  readonly repartitionSourceTopics: readonly TopicInput[];
  /** The groups of topics that must be copartitioned, as indexes into `sourceTopics` and `repartitionSourceTopics`. */
  readonly copartitionGroups: readonly { readonly sourceTopics: readonly number[]; readonly repartitionSourceTopics: readonly number[] }[];
}

const UNCHANGED = -1;
const MAX_SUBTOPOLOGIES = 2_000;
/** The limit on a subtopology's id, which each task's id contains. Kafka Streams sends a number. */
const MAX_ID_LENGTH = 249;
const USE_CLASSIC = 'Use group.protocol=classic';

/** Validates a heartbeat and converts it for the coordinator. @throws INVALID_REQUEST, INVALID_GROUP_ID, STREAMS_INVALID_TOPOLOGY. */
export function validateStreamsHeartbeat(given: StreamsHeartbeatInput, { clientId, host }: Caller): StreamsHeartbeat {
  const { groupId, memberId, memberEpoch: epoch, rackId, rebalanceTimeoutMs, processId, userEndpoint, clientTags } = given;
  checkSupported(given);
  checkFields(given);
  const inRole = (tasks: readonly TaskIds[] | null, role: Role) =>
    (tasks ?? []).flatMap(({ subtopologyId, partitions }) => partitions.map((each) => [taskId(subtopologyId, each), role] as const));
  return {
    groupId,
    memberId,
    epoch,
    details: {
      clientId,
      host,
      ...(rackId !== null && { rack: rackId }),
      ...(rebalanceTimeoutMs !== UNCHANGED && { rebalanceTimeoutMs }),
      ...(processId !== null && { processId }),
      ...(userEndpoint !== null && { endpoint: { host: userEndpoint.host, port: userEndpoint.port } }),
      ...(clientTags !== null && { tags: mapOf(clientTags) }),
    },
    topology: given.topology === null ? undefined : validateTopology(given.topology),
    owned:
      given.activeTasks === null ? undefined : new Map([...inRole(given.standbyTasks, 'standby'), ...inRole(given.activeTasks, 'active')]),
    asksShutdown: given.shutdownApplication,
  };
}

function checkSupported({ instanceId, taskOffsets, taskEndOffsets, warmupTasks, topology }: StreamsHeartbeatInput): void {
  if (instanceId !== null) throw invalid(`Static membership is not yet supported. ${USE_CLASSIC}, or remove group.instance.id`);
  if (taskOffsets !== null || taskEndOffsets !== null) throw invalid('TaskOffsets and TaskEndOffsets are not supported yet');
  if (warmupTasks?.length) throw invalid('WarmupTasks are not supported yet');
  if (topology?.subtopologies.some(({ sourceTopicRegex }) => sourceTopicRegex.length > 0))
    throw invalid(`Regular expressions for source topics are not supported yet. ${USE_CLASSIC}, or name the topics`);
}

function checkFields(given: StreamsHeartbeatInput): void {
  const { groupId, memberId, memberEpoch, rackId, rebalanceTimeoutMs, topology, processId, userEndpoint, clientTags } = given;
  const lists = [given.activeTasks, given.standbyTasks, given.warmupTasks];
  for (const [name, text] of Object.entries({ MemberId: memberId, GroupId: groupId, RackId: rackId }))
    if (text?.trim() === '') throw invalid(`${name} can't be empty`);
  checkGroupId(groupId);
  const tags = (clientTags ?? []).map(({ key, value }) => `${key}=${value}`).join();
  if ([memberId, rackId, processId, userEndpoint?.host, tags].some((text) => (text?.length ?? 0) > MAX_NAME_LENGTH))
    throw invalid(`A member's ids, rack, host and tags can have at most ${MAX_NAME_LENGTH} characters`);
  if (memberEpoch < LEAVES) throw invalid(`MemberEpoch is ${memberEpoch}, but must be at least ${LEAVES}`);
  if (rebalanceTimeoutMs < UNCHANGED) throw invalid(`RebalanceTimeoutMs is ${rebalanceTimeoutMs}, but cannot be negative`);
  if (lists.includes(null) && lists.some((tasks) => tasks !== null)) throw invalid('If one task-type is non-null, all must be non-null');
  if (memberEpoch !== 0 && topology !== null) throw invalid('Topology can only be provided when (re-)joining');
  if (memberEpoch !== 0) return;
  if (rebalanceTimeoutMs === UNCHANGED) throw invalid('RebalanceTimeoutMs must be provided in first request');
  if (lists.some((tasks) => tasks?.length !== 0)) throw invalid('The lists of tasks must be empty when (re-)joining');
  if (topology === null) throw invalid('Topology must be non-null when (re-)joining');
}

function validateTopology({ epoch, subtopologies: given }: NonNullable<StreamsHeartbeatInput['topology']>): Topology {
  if (epoch < 0) throw invalid(`The topology's epoch is ${epoch}, but cannot be negative`);
  if (given.length > MAX_SUBTOPOLOGIES) throw invalidTopology(`A topology can have at most ${MAX_SUBTOPOLOGIES} subtopologies`);
  const subtopologies = given.map(validateSubtopology).sort((a, b) => (a.id < b.id ? -1 : 1));
  const topology = { epoch, subtopologies };
  const names = [...topicsOf(topology)];
  const reserved = names.filter(isInternal);
  const illegal = names.filter((name) => !isTopicName(name));
  if (reserved.length > 0)
    throw invalidTopology(`Use of Kafka internal topics ${summaryOf(reserved)} in a Kafka Streams topology is prohibited`);
  if (illegal.length > 0)
    throw invalidTopology(`Topic names ${summaryOf(illegal.map((name) => name.slice(0, MAX_ID_LENGTH)))} are not valid`);
  const once = {
    'Two subtopologies have the id': subtopologies.map(({ id }) => id),
    // A topic may have only one source, or two tasks would commit the offset of one partition.
    'Two sources read the topic': subtopologies.flatMap(inputsOf),
    'Two internal topics have the name': internalTopicsOf(topology).map(({ name }) => name),
  };
  for (const [what, all] of Object.entries(once)) {
    const twice = all.toSorted().find((name, at, sorted) => name === sorted[at + 1]);
    if (twice !== undefined) throw invalidTopology(`${what} ${twice}`);
  }
  if (topologyBytes(topology).length > MAX_SUBSCRIBED_BYTES)
    throw invalidTopology(`A topology can take at most ${MAX_SUBSCRIBED_BYTES} bytes`);
  checkFits(topology);
  return topology;
}

function validateSubtopology(given: SubtopologyInput): Subtopology {
  const { subtopologyId: id, sourceTopics, repartitionSourceTopics, stateChangelogTopics } = given;
  if (id.length > MAX_ID_LENGTH) throw invalidTopology(`The id of a subtopology can have at most ${MAX_ID_LENGTH} characters`);
  if (sourceTopics.length + repartitionSourceTopics.length === 0) throw invalidTopology(`No source topics found for subtopology ${id}`);
  const fixed = stateChangelogTopics.find(({ partitions }) => partitions !== 0);
  if (fixed !== undefined)
    throw invalidTopology(`Changelog topic ${fixed.name} must have an undefined partition count, but it is set to ${fixed.partitions}`);
  const copartitions = given.copartitionGroups.map((group) => {
    const named = [
      ...group.sourceTopics.map((at) => sourceTopics[at]),
      ...group.repartitionSourceTopics.map((at) => repartitionSourceTopics[at]?.name),
    ];
    const names = named.filter((name) => name !== undefined);
    if (names.length < named.length) throw invalidTopology(`A copartition group of subtopology ${id} names a source that it does not have`);
    return [...new Set(names)].sort();
  });
  return {
    id,
    sources: sourceTopics.toSorted(),
    repartitionSources: validateInternalTopics(repartitionSourceTopics),
    repartitionSinks: given.repartitionSinkTopics.toSorted(),
    changelogs: validateInternalTopics(stateChangelogTopics),
    copartitions: copartitions.sort(),
  };
}

function validateInternalTopics(topics: readonly TopicInput[]): InternalTopic[] {
  return topics
    .map(({ name, partitions, replicationFactor: replicas, topicConfigs }) => {
      if (partitions < 0 || replicas < -1)
        throw invalidTopology(`Topic ${name} cannot have ${partitions} partitions with ${replicas} replicas`);
      return { name, partitions, replicas, configs: mapOf(topicConfigs) };
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function mapOf(pairs: readonly KeyValuePair[]): Map<string, string> {
  return new Map(pairs.map(({ key, value }) => [key, value]));
}

function invalid(why: string): FlotillaError {
  return new FlotillaError('INVALID_REQUEST', `${why}.`);
}

function invalidTopology(why: string): FlotillaError {
  return new FlotillaError('STREAMS_INVALID_TOPOLOGY', `${why}.`);
}
