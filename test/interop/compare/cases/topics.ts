/** Cases that create, describe, grow and delete topics. */
import { createPartitions } from '../../../../src/kafka/api/create-partitions.ts';
import { createTopics } from '../../../../src/kafka/api/create-topics.ts';
import { deleteTopics } from '../../../../src/kafka/api/delete-topics.ts';
import { describeTopicPartitions } from '../../../../src/kafka/api/describe-topic-partitions.ts';
import { metadata } from '../../../../src/kafka/api/metadata.ts';
import type { Read, Written } from '../../../../src/kafka/wire/codec.ts';
import { NO_UUID } from '../../../../src/kafka/wire/primitives.ts';
import { type Case, type CaseContext, requestCase } from '../case.ts';

const TIMEOUT = { timeoutMs: 10_000 };

type Topic = Read<typeof createTopics.request>['topics'][number];

function topic(name: string, options: Partial<Topic> = {}): Topic {
  return { name, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [], ...options };
}

/** A case that creates a new topic in each version. */
const creating = (what: string, options: (asked: CaseContext) => Partial<Topic>, name?: string): Case =>
  requestCase(createTopics, what, (asked) => ({
    ...TIMEOUT,
    topics: [topic(name ?? asked.topic(what.replaceAll(/[^a-z]+/g, '-'), { each: true }), options(asked))],
    validateOnly: false,
  }));

const creation: readonly Case[] = [
  creating('a topic', () => ({})),
  creating('defaults', () => ({ numPartitions: -1, replicationFactor: -1 })),
  creating('settings', () => ({
    configs: [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'retention.ms', value: '3600000' },
    ],
  })),
  creating('assignments', ({ brokerId }) => ({
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [
      { partitionIndex: 0, brokerIds: [brokerId] },
      { partitionIndex: 1, brokerIds: [brokerId] },
    ],
  })),
  creating('assignments beside numbers', ({ brokerId }) => ({ assignments: [{ partitionIndex: 0, brokerIds: [brokerId] }] })),
  creating('assignments with a gap', ({ brokerId }) => ({
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [{ partitionIndex: 1, brokerIds: [brokerId] }],
  })),
  creating('an assignment to nobody', () => ({
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [{ partitionIndex: 0, brokerIds: [4711] }],
  })),
  creating('no partitions', () => ({ numPartitions: 0 })),
  creating('fewer than none', () => ({ numPartitions: -2 })),
  creating('no replicas', () => ({ replicationFactor: 0 })),
  creating('more replicas than brokers', () => ({ replicationFactor: 9 })),
  creating('a setting that nobody knows', () => ({ configs: [{ name: 'cleanup.polizy', value: 'compact' }] })),
  creating('a value that is none', () => ({ configs: [{ name: 'retention.ms', value: 'long' }] })),
  creating('a setting without a value', () => ({ configs: [{ name: 'retention.ms', value: null }] })),
  creating('a name with a space', () => ({}), 'a b'),
  creating('an empty name', () => ({}), ''),
  creating('a name of 250 letters', () => ({}), 'a'.repeat(250)),
  creating('a name of one dot', () => ({}), '.'),
  requestCase(createTopics, 'a topic that exists', (asked) => ({
    ...TIMEOUT,
    topics: [topic(asked.topic('a-topic', { each: true }))],
    validateOnly: false,
  })),
  requestCase(createTopics, 'a name that is like another', (asked) => ({
    ...TIMEOUT,
    topics: [topic(asked.topic('a.topic', { each: true }).replace(/\.(?=topic)/, '.')), topic(asked.topic('a_topic', { each: true }))],
    validateOnly: false,
  })),
  requestCase(createTopics, 'a topic named twice, beside another', (asked) => ({
    ...TIMEOUT,
    topics: [topic(asked.topic('twice')), topic(asked.topic('twice')), topic(asked.topic('beside', { each: true }))],
    validateOnly: false,
  })),
  requestCase(createTopics, 'only validated', (asked) => ({ ...TIMEOUT, topics: [topic(asked.topic('never'))], validateOnly: true })),
  requestCase(createTopics, 'only validated, and exists', (asked) => ({
    ...TIMEOUT,
    topics: [topic(asked.topic('a-topic', { each: true }))],
    validateOnly: true,
  })),
  requestCase(createTopics, 'nothing', () => ({ ...TIMEOUT, topics: [], validateOnly: false })),
];

const description: readonly Case[] = [
  requestCase(metadata, 'a topic', (asked) => ({ topics: [{ name: `${asked.topic('a-topic')}-7` }], allowAutoTopicCreation: false })),
  requestCase(metadata, 'a topic that there is not', (asked) => ({
    topics: [{ name: asked.topic('unmade', { each: true }) }],
    allowAutoTopicCreation: false,
  })),
  requestCase(metadata, 'a name that none can have', () => ({ topics: [{ name: 'a b' }], allowAutoTopicCreation: false })),
];

const TOPIC = 'a-topic';

/** A topic that the earlier cases have created. */
const made = (asked: CaseContext) => `${asked.topic(TOPIC)}-7`;

const describing = (what: string, request: (asked: CaseContext) => Written<typeof describeTopicPartitions.request>): Case =>
  requestCase(describeTopicPartitions, what, request);

const pages: readonly Case[] = [
  describing('a topic', (asked) => ({ topics: [{ name: made(asked) }] })),
  describing('the first partition', (asked) => ({ topics: [{ name: made(asked) }], responsePartitionLimit: 1 })),
  describing('the rest', (asked) => ({ topics: [{ name: made(asked) }], cursor: { topicName: made(asked), partitionIndex: 1 } })),
  describing('a limit that ends with a topic', (asked) => ({
    topics: [{ name: made(asked) }, { name: `${made(asked)}-later` }],
    responsePartitionLimit: 2,
  })),
  describing('a topic that there is not', (asked) => ({ topics: [{ name: asked.topic('never') }] })),
  describing('a name that none can have', () => ({ topics: [{ name: 'a b' }] })),
  describing('a cursor elsewhere', (asked) => ({
    topics: [{ name: made(asked) }],
    cursor: { topicName: asked.topic('never'), partitionIndex: 0 },
  })),
  describing('a cursor below 0', (asked) => ({ topics: [{ name: made(asked) }], cursor: { topicName: made(asked), partitionIndex: -1 } })),
];

type Growth = Read<typeof createPartitions.request>['topics'][number];

const growing = (what: string, growth: (asked: CaseContext) => Partial<Growth>, validateOnly = false): Case =>
  requestCase(createPartitions, what, (asked) => ({
    ...TIMEOUT,
    topics: [{ name: made(asked), count: 3 + asked.version, assignments: null, ...growth(asked) }],
    validateOnly,
  }));

const growth: readonly Case[] = [
  ...pages,
  growing('one more, only validated', () => ({}), true),
  growing('one more', () => ({})),
  growing('as many as there are', () => ({})),
  growing('fewer than there are', () => ({ count: 1 })),
  requestCase(createPartitions, 'one more, assigned', (asked) => ({
    ...TIMEOUT,
    topics: [{ name: `${asked.topic(TOPIC)}-${asked.version + 2}`, count: 3, assignments: [{ brokerIds: [asked.brokerId] }] }],
    validateOnly: false,
  })),
  growing('two assignments for one', ({ brokerId }) => ({
    count: 7,
    assignments: [
      { brokerIds: [brokerId] },
      { brokerIds: [brokerId] },
      { brokerIds: [brokerId] },
      { brokerIds: [brokerId] },
      { brokerIds: [brokerId] },
    ],
  })),
  growing('assigned to nobody', () => ({ count: 7, assignments: [{ brokerIds: [4711] }] })),
  growing('a topic that there is not', (asked) => ({ name: asked.topic('never') })),
  requestCase(createPartitions, 'a topic named twice', (asked) => ({
    ...TIMEOUT,
    topics: [
      { name: made(asked), count: 9, assignments: null },
      { name: made(asked), count: 10, assignments: null },
    ],
    validateOnly: false,
  })),
];

const byName = (...names: readonly string[]) => ({ topicNames: names, topics: names.map((name) => ({ name, topicId: NO_UUID })) });

const deletion: readonly Case[] = [
  requestCase(deleteTopics, 'a topic', (asked) => ({ ...TIMEOUT, ...byName(asked.topic('defaults', { each: true })) })),
  requestCase(deleteTopics, 'a topic that there is not', (asked) => ({ ...TIMEOUT, ...byName(asked.topic('never')) })),
  requestCase(deleteTopics, 'a topic named twice', (asked) => ({
    ...TIMEOUT,
    ...byName(`${asked.topic('a-topic')}-7`, `${asked.topic('a-topic')}-7`),
  })),
  requestCase(deleteTopics, 'nothing', () => ({ ...TIMEOUT, ...byName() })),
];

export const topics: readonly Case[] = [...creation, ...description, ...growth];

/** These cases run last. */
export const deletions = deletion;
