/** Reads the consumer groups and committed offsets of the cluster that a link copies from. */
import { FlotillaError } from '../../base/errors.ts';
import { OFFSETS_TOPIC } from '../../base/internal-topics.ts';
import type { GroupQuery, ItemOutcome, SourceGroup, SourceGroups, SourceOffset } from '../../features/links/mirrors/source.ts';
import { describeCluster } from '../api/describe-cluster.ts';
import { describeGroups } from '../api/describe-groups.ts';
import { listGroups } from '../api/list-groups.ts';
import { metadata } from '../api/metadata.ts';
import { offsetFetch } from '../api/offset-fetch.ts';
import { NO_ERROR } from '../errors.ts';
import type { Read } from '../wire/codec.ts';
import type { SourceCluster } from './cluster.ts';
import type { Connection } from './connection.ts';
import { isSourceFailure, itemError, missingError } from './errors.ts';

/** The first version of ListGroups that reports each group's state. */
const STATES_SINCE = 4;
/** The first version of OffsetFetch that takes several groups. */
const BATCHED_SINCE = 8;
/** The last version of OffsetFetch that identifies topics by name. */
const LAST_WITH_NAMES = 9;
/** The last version of DescribeGroups that reports a deleted group as Dead. Later ones return an error. */
const LAST_WITH_DEAD_GROUPS = 5;
const GROUPS_PER_REQUEST = 200;
const IDLE_STATES = ['Empty', 'Dead'];

/** The committed offsets of one group, or the error that prevented reading them. */
type GroupOffsetsOutcome = ItemOutcome<readonly SourceOffset[]>;
/** The part of an OffsetFetch response that describes one group. */
type FetchedGroup = Pick<Read<typeof offsetFetch.response>, 'topics' | 'errorCode'>;

/**
 * Lists the groups of all brokers in the source cluster. A group is missing from every broker's list while its partition of
 * `__consumer_offsets` has no leader or is changing leaders. So this function reads the leaders of those partitions before and after, and
 * sets `failure` if the list may be incomplete.
 */
export async function readGroups(cluster: SourceCluster, signal: AbortSignal): Promise<SourceGroups> {
  const isFiltered = await cluster.anyBroker(signal, (connection) => lacksDescribe(connection, signal));
  const before = await readCoordinators(cluster, signal);
  const leaders = before.map(({ leaderId }) => leaderId);
  const brokers = new Set([...cluster.brokers, ...leaders.filter((id) => id >= 0)]);
  const lists = await Promise.all(Array.from(brokers, (broker) => listGroupsAt(cluster, broker, signal).catch(rethrowUnlessSourceFailure)));
  const after = await readCoordinators(cluster, signal);
  const isSteady = before.every(({ leaderId, leaderEpoch }, at) => {
    return leaderId >= 0 && leaderId === after[at]?.leaderId && leaderEpoch === after[at].leaderEpoch;
  });
  const unsteady = `A partition of the source's ${OFFSETS_TOPIC} has no leader, or is changing it. Check the source's brokers.`;
  const failure = lists.find((list) => list instanceof FlotillaError);
  return {
    groups: lists.flatMap((list) => (list instanceof FlotillaError ? [] : list)),
    failure: failure ?? (isSteady ? undefined : new FlotillaError('LINK_SOURCE_FAILED', unsteady)),
    isFiltered,
  };
}

/**
 * Returns each group's committed offsets, in the order of the groups. With `requireStable`, an offset that an open transaction may change
 * gives an error.
 */
export async function readGroupOffsets(
  cluster: SourceCluster,
  groups: readonly GroupQuery[],
  requireStable: boolean,
  signal: AbortSignal,
): Promise<GroupOffsetsOutcome[]> {
  const withoutCoordinator = groups.filter(({ coordinator }) => coordinator === undefined).map(({ groupId }) => groupId);
  const found = withoutCoordinator.length === 0 ? [] : await cluster.coordinators(withoutCoordinator, signal);
  const coordinators = new Map(withoutCoordinator.map((groupId, at) => [groupId, found[at]]));
  const results = new Map<string, GroupOffsetsOutcome>();
  const byCoordinator = Map.groupBy(groups, ({ groupId, coordinator }) => coordinator ?? coordinators.get(groupId));
  const fetchFrom = async (broker: number, own: readonly GroupQuery[]) => {
    for (const groupIds of chunkGroupIds(own))
      await fetchInto(results, await cluster.broker(broker, signal), groupIds, requireStable, signal);
    return undefined;
  };
  const asked = Array.from(byCoordinator, async ([coordinator, own]) => {
    // `coordinator` is a broker id, or the error of a failed coordinator lookup.
    const failure = typeof coordinator === 'number' ? await fetchFrom(coordinator, own).catch(rethrowUnlessSourceFailure) : coordinator;
    for (const { groupId } of own) if (failure !== undefined && !results.has(groupId)) results.set(groupId, failure);
  });
  await Promise.all(asked);
  return groups.map(({ groupId }) => results.get(groupId) ?? missingError('the offsets of a group'));
}

/** Whether the user has no right on the cluster, so that the source lists only some groups. False before Kafka 2.8, which cannot tell. */
async function lacksDescribe(connection: Connection, signal: AbortSignal): Promise<boolean> {
  if (connection.versionOf(describeCluster) === undefined) return false;
  const response = await connection.send(describeCluster, { includeClusterAuthorizedOperations: true }, signal);
  return response.errorCode === NO_ERROR && response.clusterAuthorizedOperations === 0;
}

/**
 * Returns the partitions of the offsets topic, whose leaders are the coordinators. Empty if the topic is missing or hidden from the user.
 */
async function readCoordinators(cluster: SourceCluster, signal: AbortSignal) {
  const request = { topics: [{ name: OFFSETS_TOPIC }], allowAutoTopicCreation: false };
  const { topics } = await cluster.anyBroker(signal, (connection) => connection.send(metadata, request, signal));
  return (topics[0]?.partitions ?? []).toSorted((a, b) => a.partitionIndex - b.partitionIndex);
}

/** Lists the groups that one broker coordinates. @throws The errors of `SourceCluster.broker`. */
export async function listGroupsAt(cluster: SourceCluster, coordinator: number, signal: AbortSignal): Promise<SourceGroup[]> {
  const connection = await cluster.broker(coordinator, signal);
  const response = await connection.send(listGroups, {}, signal);
  connection.check('to list its groups', response);
  const states = new Map(response.groups.map(({ groupId, groupState }) => [groupId, groupState]));
  for (const groups of (connection.versionOf(listGroups) ?? 0) < STATES_SINCE ? chunkGroupIds(response.groups) : []) {
    const version = connection.versionOf(describeGroups, LAST_WITH_DEAD_GROUPS);
    const described = await connection.send(describeGroups, { groups }, signal, { version });
    for (const { groupId, groupState } of described.groups) states.set(groupId, groupState);
  }
  return response.groups.map(({ groupId, protocolType }) => {
    // The state is empty if the source has refused to describe the group.
    const hasMembers = !IDLE_STATES.includes(states.get(groupId) || 'Dead');
    return { groupId, coordinator, protocolType, hasMembers };
  });
}

async function fetchInto(
  results: Map<string, GroupOffsetsOutcome>,
  connection: Connection,
  groupIds: readonly string[],
  requireStable: boolean,
  signal: AbortSignal,
): Promise<void> {
  const version = connection.versionOf(offsetFetch, LAST_WITH_NAMES);
  if ((version ?? 0) >= BATCHED_SINCE) {
    const groups = groupIds.map((groupId) => ({ groupId, memberId: null, topics: null }));
    const response = await connection.send(offsetFetch, { groups, requireStable }, signal, { version });
    for (const group of response.groups) results.set(group.groupId, parseGroupOffsets(group));
    return;
  }
  const fetchOne = async (groupId: string) =>
    results.set(
      groupId,
      parseGroupOffsets(await connection.send(offsetFetch, { groupId, topics: null, requireStable }, signal, { version })),
    );
  await Promise.all(groupIds.map(fetchOne));
}

/**
 * Returns a group's offsets from an OffsetFetch response. The error messages do not name the group, so that the same error for many groups
 * is reported as one problem.
 */
function parseGroupOffsets(group: FetchedGroup): GroupOffsetsOutcome {
  if (group.errorCode !== NO_ERROR) return itemError('to give the offsets', group);
  return group.topics.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, committedOffset, metadata: text, errorCode }): SourceOffset[] => {
      if (errorCode !== NO_ERROR) return [{ topic, partition, offset: itemError('to give an offset', { errorCode }), metadata: '' }];
      // Keeps the offset a safe integer, because some tools commit the highest int64 to skip everything. A link later caps the offset at
      // the end of the local copy of the partition.
      const offset = Math.min(committedOffset, Number.MAX_SAFE_INTEGER - 1);
      return offset < 0 ? [] : [{ topic, partition, offset, metadata: text ?? '' }];
    }),
  );
}

function* chunkGroupIds(groups: readonly Pick<GroupQuery, 'groupId'>[]): Generator<string[]> {
  for (let at = 0; at < groups.length; at += GROUPS_PER_REQUEST)
    yield groups.slice(at, at + GROUPS_PER_REQUEST).map(({ groupId }) => groupId);
}

function rethrowUnlessSourceFailure(error: unknown): FlotillaError {
  if (isSourceFailure(error)) return error;
  throw error;
}
