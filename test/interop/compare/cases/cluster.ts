/** Cases for the cluster, its brokers and ACLs. */
import { alterPartitionReassignments } from '../../../../src/kafka/api/alter-partition-reassignments.ts';
import { apiVersions } from '../../../../src/kafka/api/api-versions.ts';
import { createAcls } from '../../../../src/kafka/api/create-acls.ts';
import { deleteAcls } from '../../../../src/kafka/api/delete-acls.ts';
import { describeAcls } from '../../../../src/kafka/api/describe-acls.ts';
import { describeCluster } from '../../../../src/kafka/api/describe-cluster.ts';
import { listPartitionReassignments } from '../../../../src/kafka/api/list-partition-reassignments.ts';
import { unregisterBroker } from '../../../../src/kafka/api/unregister-broker.ts';
import { type Case, type CaseContext, requestCase } from '../case.ts';

const topicOf = (asked: CaseContext) => `${asked.topic('a-topic')}-5`;

const reassigning = (
  what: string,
  name: (asked: CaseContext) => string,
  partitionIndex: number,
  replicas: (asked: CaseContext) => number[] | null,
): Case =>
  requestCase(alterPartitionReassignments, what, (asked) => ({
    timeoutMs: 10_000,
    topics: [{ name: name(asked), partitions: [{ partitionIndex, replicas: replicas(asked) }] }],
  }));

const ANY = 1;
const filter = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
};
const acl = {
  resourceType: 2,
  resourceName: 'some',
  resourcePatternType: 3,
  principal: 'User:a',
  host: '*',
  operation: 3,
  permissionType: 3,
};

export const cluster: readonly Case[] = [
  requestCase(apiVersions, 'a client', () => ({ clientSoftwareName: 'test', clientSoftwareVersion: '1' })),
  requestCase(apiVersions, 'a client without a name', () => ({})),
  requestCase(describeCluster, 'brokers', () => ({ includeClusterAuthorizedOperations: true })),
  requestCase(describeCluster, 'controllers', () => ({ includeClusterAuthorizedOperations: false, endpointType: 2 })),
  requestCase(describeCluster, 'a type that nobody knows', () => ({ includeClusterAuthorizedOperations: false, endpointType: 7 })),
  reassigning('where it is', topicOf, 0, ({ brokerId }) => [brokerId]),
  reassigning('to nobody', topicOf, 0, () => [4711]),
  reassigning('to none', topicOf, 0, () => []),
  reassigning('twice to one', topicOf, 0, ({ brokerId }) => [brokerId, brokerId]),
  reassigning('back, where nothing is under way', topicOf, 0, () => null),
  reassigning('a partition that there is not', topicOf, 77, ({ brokerId }) => [brokerId]),
  reassigning(
    'a topic that there is not',
    (asked) => asked.topic('never'),
    0,
    ({ brokerId }) => [brokerId],
  ),
  requestCase(listPartitionReassignments, 'all', () => ({ timeoutMs: 10_000 })),
  requestCase(listPartitionReassignments, 'a topic that there is not', (asked) => ({
    timeoutMs: 10_000,
    topics: [{ name: asked.topic('never'), partitionIndexes: [0] }],
  })),
  requestCase(unregisterBroker, 'a broker that there is not', () => ({ brokerId: 4711 })),
  requestCase(describeAcls, 'all', () => filter),
  requestCase(createAcls, 'one', () => ({ creations: [acl] })),
  requestCase(deleteAcls, 'all', () => ({ filters: [filter] })),
];
