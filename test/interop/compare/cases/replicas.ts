/** Cases for the location, leaders and size of partitions. */
import { alterReplicaLogDirs } from '../../../../src/kafka/api/alter-replica-log-dirs.ts';
import { describeLogDirs } from '../../../../src/kafka/api/describe-log-dirs.ts';
import { describeProducers } from '../../../../src/kafka/api/describe-producers.ts';
import { describeQuorum } from '../../../../src/kafka/api/describe-quorum.ts';
import { electLeaders } from '../../../../src/kafka/api/elect-leaders.ts';
import { updateFeatures } from '../../../../src/kafka/api/update-features.ts';
import { type Case, type CaseContext, requestCase } from '../case.ts';

const topicOf = (asked: CaseContext) => `${asked.topic('a-topic')}-5`;

const electing = (
  what: string,
  electionType: number,
  partition: (asked: CaseContext) => { readonly topic: string; readonly partitions: readonly number[] },
) => requestCase(electLeaders, what, (asked) => ({ electionType, topicPartitions: [partition(asked)], timeoutMs: 10_000 }));

const updating = (what: string, feature: string, maxVersionLevel: number, upgradeType = 1): Case =>
  requestCase(updateFeatures, what, () => ({
    timeoutMs: 10_000,
    featureUpdates: [{ feature, maxVersionLevel, allowDowngrade: false, upgradeType }],
    validateOnly: true,
  }));

export const replicas: readonly Case[] = [
  electing('a leader that is there', 0, (asked) => ({ topic: topicOf(asked), partitions: [0] })),
  electing('a partition that there is not', 0, (asked) => ({ topic: topicOf(asked), partitions: [77] })),
  electing('a topic that there is not', 0, (asked) => ({ topic: asked.topic('never'), partitions: [0] })),
  requestCase(electLeaders, 'all', () => ({ electionType: 0, topicPartitions: null, timeoutMs: 10_000 })),
  requestCase(describeLogDirs, 'a partition', (asked) => ({ topics: [{ topic: topicOf(asked), partitions: [0] }] })),
  requestCase(describeLogDirs, 'a partition that there is not', (asked) => ({
    topics: [{ topic: asked.topic('never'), partitions: [0] }],
  })),
  requestCase(alterReplicaLogDirs, 'a directory that there is not', (asked) => ({
    dirs: [{ path: '/never', topics: [{ name: topicOf(asked), partitions: [0] }] }],
  })),
  requestCase(describeProducers, 'a partition', (asked) => ({ topics: [{ name: topicOf(asked), partitionIndexes: [0] }] })),
  requestCase(describeProducers, 'a partition that there is not', (asked) => ({
    topics: [{ name: topicOf(asked), partitionIndexes: [77] }],
  })),
  requestCase(describeProducers, 'a topic that there is not', (asked) => ({
    topics: [{ name: asked.topic('never'), partitionIndexes: [0] }],
  })),
  requestCase(describeQuorum, 'the metadata log', () => ({
    topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
  })),
  requestCase(describeQuorum, 'a topic', (asked) => ({ topics: [{ topicName: topicOf(asked), partitions: [{ partitionIndex: 0 }] }] })),
  updating('a feature as it is', 'group.version', 1),
  updating('a feature beyond what is known', 'group.version', 99),
  updating('a feature that there is not', 'never.version', 1),
  updating('a feature that goes back', 'group.version', 0),
];
