/** Cases for groups without members, including the usual mistakes. */
import { deleteGroups } from '../../../../src/kafka/api/delete-groups.ts';
import { deleteRecords } from '../../../../src/kafka/api/delete-records.ts';
import { describeGroups } from '../../../../src/kafka/api/describe-groups.ts';
import { findCoordinator } from '../../../../src/kafka/api/find-coordinator.ts';
import { heartbeat } from '../../../../src/kafka/api/heartbeat.ts';
import { joinGroup } from '../../../../src/kafka/api/join-group.ts';
import { leaveGroup } from '../../../../src/kafka/api/leave-group.ts';
import { listGroups } from '../../../../src/kafka/api/list-groups.ts';
import { offsetCommit } from '../../../../src/kafka/api/offset-commit.ts';
import { offsetDelete } from '../../../../src/kafka/api/offset-delete.ts';
import { offsetFetch } from '../../../../src/kafka/api/offset-fetch.ts';
import { offsetForLeaderEpoch } from '../../../../src/kafka/api/offset-for-leader-epoch.ts';
import { syncGroup } from '../../../../src/kafka/api/sync-group.ts';
import { NO_UUID } from '../../../../src/kafka/wire/primitives.ts';
import { type Case, type CaseContext, requestCase } from '../case.ts';

const topicOf = (asked: CaseContext) => `${asked.topic('a-topic')}-4`;
const groupOf = (asked: CaseContext) => asked.topic('group');
const never = (asked: CaseContext) => asked.topic('never');
const GROUP = 0;

/** From this version on, topics are named by id. */
const IDS_SINCE = 10;
const idOf = async (asked: CaseContext) => (asked.version < IDS_SINCE ? NO_UUID : await asked.idOf(topicOf(asked)));

/** Commits one partition for each text. */
const commitOf = async (asked: CaseContext, metadata: readonly string[]) => {
  const partitions = metadata.map((committedMetadata, partitionIndex) => ({ partitionIndex, committedOffset: 5, committedMetadata }));
  const topics = [{ name: topicOf(asked), topicId: await idOf(asked), partitions }];
  return { groupId: groupOf(asked), generationIdOrMemberEpoch: -1, memberId: '', topics };
};

const committing = (what: string, generation: number, memberId: string, metadata = 'by a test'): Case =>
  requestCase(offsetCommit, what, async (asked) => ({
    ...(await commitOf(asked, [metadata])),
    generationIdOrMemberEpoch: generation,
    memberId,
  }));

const finding = (what: string, groupIdOf: (asked: CaseContext) => string): Case =>
  requestCase(offsetFetch, what, async (asked) => {
    const groupId = groupIdOf(asked);
    const topic = { name: topicOf(asked), topicId: await idOf(asked), partitionIndexes: [0, 77] };
    return { groupId, topics: [topic], groups: [{ groupId, topics: [topic] }] };
  });

const joining = (what: string, options: Partial<{ groupId: string; memberId: string; sessionTimeoutMs: number }>): Case =>
  requestCase(joinGroup, what, (asked) => ({
    groupId: asked.topic('joined', { each: true }),
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    memberId: '',
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: new Uint8Array() }],
    ...options,
  }));

export const groups: readonly Case[] = [
  requestCase(findCoordinator, 'of a group', (asked) => ({ key: groupOf(asked), keyType: GROUP, coordinatorKeys: [groupOf(asked)] })),
  committing('by nobody', -1, ''),
  committing('by a stranger', 3, 'stranger'),
  committing('with much metadata', -1, '', 'm'.repeat(5_000)),
  finding('offsets', groupOf),
  finding('offsets of a group that there is not', never),
  { ...requestCase(listGroups, 'in a state that there is not', () => ({ statesFilter: ['Never'], typesFilter: [] })), since: 4 },
  requestCase(describeGroups, 'one', (asked) => ({ groups: [groupOf(asked)] })),
  requestCase(describeGroups, 'one that there is not', (asked) => ({ groups: [never(asked)] })),
  requestCase(findCoordinator, 'of a group without a name', () => ({ key: '', keyType: GROUP, coordinatorKeys: [''] })),
  requestCase(offsetCommit, 'to a group without a name', async (asked) => ({ ...(await commitOf(asked, [''])), groupId: '' })),
  finding('offsets of a group without a name', () => ''),
  requestCase(describeGroups, 'one without a name', () => ({ groups: [''] })),
  requestCase(offsetDelete, 'of a group without a name', (asked) => ({
    groupId: '',
    topics: [{ name: topicOf(asked), partitions: [{ partitionIndex: 0 }] }],
  })),
  requestCase(deleteGroups, 'one without a name', () => ({ groupsNames: [''] })),
  requestCase(offsetCommit, 'to a group with a long name', async (asked) => ({
    ...(await commitOf(asked, [''])),
    groupId: groupOf(asked).padEnd(32_767, 'g'),
  })),
  requestCase(offsetCommit, 'with much metadata for one of two partitions', (asked) =>
    commitOf(asked, ['é'.repeat(4_096), 'e'.repeat(4_097)]),
  ),
  joining('for the first time', {}),
  joining('as a stranger', { memberId: 'stranger' }),
  joining('a group without a name', { groupId: '' }),
  joining('for a moment', { sessionTimeoutMs: 1 }),
  requestCase(syncGroup, 'a stranger', (asked) => ({ groupId: groupOf(asked), generationId: 1, memberId: 'stranger', assignments: [] })),
  requestCase(heartbeat, 'a stranger', (asked) => ({ groupId: groupOf(asked), generationId: 1, memberId: 'stranger' })),
  requestCase(leaveGroup, 'a stranger', (asked) => ({
    groupId: groupOf(asked),
    memberId: 'stranger',
    members: [{ memberId: 'stranger', groupInstanceId: null }],
  })),
  requestCase(offsetDelete, 'an offset', (asked) => ({
    groupId: groupOf(asked),
    topics: [{ name: topicOf(asked), partitions: [{ partitionIndex: 0 }] }],
  })),
  requestCase(offsetDelete, 'of a group that there is not', (asked) => ({
    groupId: never(asked),
    topics: [{ name: topicOf(asked), partitions: [{ partitionIndex: 0 }] }],
  })),
  requestCase(deleteGroups, 'one that there is not', (asked) => ({ groupsNames: [never(asked)] })),
  requestCase(offsetForLeaderEpoch, 'an epoch to come', (asked) => ({
    topics: [{ topic: topicOf(asked), partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 1_000 }] }],
  })),
  requestCase(offsetForLeaderEpoch, 'a partition that there is not', (asked) => ({
    topics: [{ topic: topicOf(asked), partitions: [{ partition: 77, currentLeaderEpoch: -1, leaderEpoch: 0 }] }],
  })),
  requestCase(deleteRecords, 'some', (asked) => ({
    timeoutMs: 10_000,
    topics: [{ name: topicOf(asked), partitions: [{ partitionIndex: 0, offset: 3 }] }],
  })),
  requestCase(deleteRecords, 'more than there are', (asked) => ({
    timeoutMs: 10_000,
    topics: [{ name: topicOf(asked), partitions: [{ partitionIndex: 0, offset: 1_000_000 }] }],
  })),
];
