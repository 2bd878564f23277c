/** Fields that clients send empty or as null. The two often mean different things, and clients differ in which they send. */
import { alterPartitionReassignments } from '../../../../src/kafka/api/alter-partition-reassignments.ts';
import { createPartitions } from '../../../../src/kafka/api/create-partitions.ts';
import { deleteTopics } from '../../../../src/kafka/api/delete-topics.ts';
import { describeLogDirs } from '../../../../src/kafka/api/describe-log-dirs.ts';
import { describeUserScramCredentials } from '../../../../src/kafka/api/describe-user-scram-credentials.ts';
import { electLeaders } from '../../../../src/kafka/api/elect-leaders.ts';
import { initProducerId } from '../../../../src/kafka/api/init-producer-id.ts';
import { listPartitionReassignments } from '../../../../src/kafka/api/list-partition-reassignments.ts';
import { metadata } from '../../../../src/kafka/api/metadata.ts';
import { offsetFetch } from '../../../../src/kafka/api/offset-fetch.ts';
import { NO_UUID } from '../../../../src/kafka/wire/primitives.ts';
import { type Case, type CaseContext, requestCase } from '../case.ts';

const timeoutMs = 10_000;
const UNKNOWN_ID = 'f'.repeat(32);
const topicOf = (asked: CaseContext) => `${asked.topic('a-topic')}-7`;

const byId = (what: string, name: string | null, idOf: (asked: CaseContext) => Promise<string> | string): Case => ({
  ...requestCase(metadata, what, async (asked) => ({ topics: [{ name, topicId: await idOf(asked) }], allowAutoTopicCreation: false })),
  since: 12,
});

export const emptyOrNull: readonly Case[] = [
  byId('an id with an empty name', '', (asked) => asked.idOf(topicOf(asked))),
  byId('an id without a name', null, (asked) => asked.idOf(topicOf(asked))),
  byId('an unknown id with an empty name', '', () => UNKNOWN_ID),
  byId('an empty name without an id', '', () => NO_UUID),
  { ...requestCase(metadata, 'no topics', () => ({ topics: [] })), since: 1 },
  {
    ...requestCase(deleteTopics, 'an id with an empty name', () => ({ topics: [{ name: '', topicId: UNKNOWN_ID }], timeoutMs })),
    since: 6,
  },
  requestCase(createPartitions, 'empty assignments', (asked) => ({
    timeoutMs,
    validateOnly: true,
    topics: [{ name: topicOf(asked), count: 50, assignments: [] }],
  })),
  requestCase(alterPartitionReassignments, 'an empty list of replicas', (asked) => ({
    timeoutMs,
    topics: [{ name: topicOf(asked), partitions: [{ partitionIndex: 0, replicas: [] }] }],
  })),
  requestCase(listPartitionReassignments, 'no topics', () => ({ timeoutMs, topics: [] })),
  requestCase(electLeaders, 'no topics', () => ({ electionType: 0, topicPartitions: [], timeoutMs })),
  requestCase(describeLogDirs, 'no topics', () => ({ topics: [] })),
  requestCase(describeUserScramCredentials, 'an empty list of users', () => ({ users: [] })),
  requestCase(initProducerId, 'an empty transactional id', () => ({ transactionalId: '', transactionTimeoutMs: 60_000 })),
  requestCase(offsetFetch, 'no topics, and an empty member id', (asked) => {
    const groupId = asked.topic('no-group');
    return { groupId, topics: [], groups: [{ groupId, memberId: '', memberEpoch: -1, topics: [] }] };
  }),
];
