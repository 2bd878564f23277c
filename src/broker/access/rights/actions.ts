/**
 * What a caller can ask of a broker, and the right that it needs: one table for Kafka's protocol, gRPC and HTTP. The rows that Kafka has follow its
 * KafkaApis and ControllerApis. docs/security/rights.md is made of it.
 */
import type { AclOperation, ResourceType } from '../../../security/acl.ts';

export interface ActionRow {
  readonly operation: AclOperation;
  readonly resourceType: ResourceType;
  /** This right on the cluster does too. */
  readonly orOnCluster?: AclOperation;
  /** This right on any one topic does too. */
  readonly orOnAnyTopic?: AclOperation;
  /** It is administration: the audit log tells each one, ahead of everything else. */
  readonly isChange?: boolean;
  /** Kafka's APIs that ask for it. */
  readonly kafka?: readonly string[];
  /** gRPC methods that ask for it. */
  readonly grpc?: readonly string[];
  /** HTTP paths that ask for it. */
  readonly http?: readonly string[];
  readonly note?: string;
}

const topic = (operation: AclOperation) => ({ operation, resourceType: 'topic' }) as const;
const group = (operation: AclOperation) => ({ operation, resourceType: 'group' }) as const;
const cluster = (operation: AclOperation) => ({ operation, resourceType: 'cluster' }) as const;
const transactionalId = (operation: AclOperation) => ({ operation, resourceType: 'transactional-id' }) as const;
const isChange = true;

const table = {
  produce: { ...topic('write'), kafka: ['Produce', 'AddPartitionsToTxn'], grpc: ['Produce'] },
  fetch: { ...topic('read'), kafka: ['Fetch'], grpc: ['Fetch'] },
  'list-offsets': { ...topic('describe'), kafka: ['ListOffsets', 'OffsetForLeaderEpoch'], grpc: ['ListOffsets'] },
  'describe-topic': {
    ...topic('describe'),
    kafka: ['Metadata', 'DescribeTopicPartitions'],
    grpc: ['Metadata', 'DescribeTopic', 'DescribeCluster', 'DescribeReplicas', 'SurveyLogs', 'RecordTimes'],
    note: 'Every list leaves out the topics without it.',
  },
  'see-hot-keys': {
    ...topic('read'),
    grpc: ['DescribeTopic', 'Health'],
    note: 'Hot keys are keys of records. Without it they are left out.',
  },
  'describe-producers': { ...topic('read'), kafka: ['DescribeProducers'] },
  'create-topic': {
    ...{ ...topic('create'), orOnCluster: 'create', isChange },
    kafka: ['CreateTopics', 'Metadata'],
    grpc: ['CreateTopic', 'Operate'],
    note: 'Also for a topic that is made on first use.',
  },
  'delete-topic': { ...topic('delete'), orOnCluster: 'delete', isChange, kafka: ['DeleteTopics'], grpc: ['DeleteTopic'] },
  'name-topic-to-delete': {
    ...{ ...topic('describe'), orOnCluster: 'delete' },
    kafka: ['DeleteTopics'],
    grpc: ['DeleteTopic'],
    note: 'A topic that is deleted by its id does not need it.',
  },
  'add-partitions': { ...topic('alter'), isChange, kafka: ['CreatePartitions'], grpc: ['Operate'] },
  'delete-records': { ...topic('delete'), isChange, kafka: ['DeleteRecords'], grpc: ['DeleteRecords'] },
  'describe-topic-configs': {
    ...topic('describe-configs'),
    kafka: ['DescribeConfigs'],
    grpc: ['DescribeConfigs'],
    note: "Without it other answers leave out the topic's settings.",
  },
  'alter-topic-configs': {
    ...topic('alter-configs'),
    isChange,
    kafka: ['AlterConfigs', 'IncrementalAlterConfigs'],
    grpc: ['AlterTopicConfigs'],
  },
  subscribe: { ...topic('describe'), kafka: ['ConsumerGroupHeartbeat'], grpc: ['Member'] },
  'see-topic-offsets': { ...topic('describe'), kafka: ['OffsetFetch'], grpc: ['FetchOffsets', 'ListGroups'] },
  'change-topic-offsets': {
    ...topic('read'),
    kafka: ['OffsetCommit', 'TxnOffsetCommit', 'OffsetDelete'],
    grpc: ['CommitOffsets', 'ResetOffsets', 'DeleteOffsets'],
  },

  'find-coordinator': { ...group('describe'), kafka: ['FindCoordinator'], grpc: ['FindCoordinator'] },
  'be-member': {
    ...group('read'),
    kafka: ['JoinGroup', 'SyncGroup', 'Heartbeat', 'LeaveGroup', 'ConsumerGroupHeartbeat'],
    grpc: ['Member'],
  },
  'commit-offsets': { ...group('read'), kafka: ['OffsetCommit', 'AddOffsetsToTxn', 'TxnOffsetCommit'], grpc: ['CommitOffsets'] },
  'fetch-offsets': { ...group('describe'), kafka: ['OffsetFetch'], grpc: ['FetchOffsets', 'ListGroups'] },
  'reset-offsets': { ...group('read'), isChange, grpc: ['ResetOffsets'], note: 'As in Kafka, where a reset is a commit.' },
  'delete-offsets': { ...group('delete'), isChange, kafka: ['OffsetDelete'], grpc: ['DeleteOffsets'] },
  'list-groups': {
    ...group('describe'),
    orOnCluster: 'describe',
    kafka: ['ListGroups'],
    grpc: ['ListGroups'],
    note: 'Other groups are left out.',
  },
  'describe-group': { ...group('describe'), kafka: ['DescribeGroups', 'ConsumerGroupDescribe'], grpc: ['DescribeGroup'] },
  'delete-group': { ...group('delete'), isChange, kafka: ['DeleteGroups'], grpc: ['DeleteGroup'] },

  'find-transaction-coordinator': { ...transactionalId('describe'), kafka: ['FindCoordinator'], grpc: ['FindTransactionCoordinator'] },
  transact: {
    ...transactionalId('write'),
    kafka: ['InitProducerId', 'AddPartitionsToTxn', 'AddOffsetsToTxn', 'Produce', 'TxnOffsetCommit', 'EndTxn'],
    grpc: ['InitProducer', 'Produce', 'CommitOffsets', 'EndTransaction'],
  },
  'describe-transaction': {
    ...transactionalId('describe'),
    kafka: ['DescribeTransactions', 'ListTransactions'],
    grpc: ['DescribeTransaction', 'ListTransactions'],
    note: 'Lists leave out the other ids.',
  },
  'abort-transaction': { ...transactionalId('write'), orOnCluster: 'alter', isChange, grpc: ['AbortTransaction'] },
  'abort-by-partition': { ...cluster('alter'), orOnCluster: 'cluster-action', isChange, kafka: ['WriteTxnMarkers'] },

  'read-schemas': {
    ...topic('describe'),
    grpc: ['CallRegistry'],
    http: ['/subjects/…', '/schemas/…', '/compatibility/…'],
    note: 'The subjects `T-key` and `T-value` have the rights of topic `T`. Any other subject has those of a topic with its name.',
  },
  'register-schema': { ...topic('write'), grpc: ['CallRegistry'], http: ['/subjects/…'] },
  'alter-subject': { ...topic('alter-configs'), isChange, grpc: ['CallRegistry'], http: ['/subjects/…', '/config/…', '/mode/…'] },
  'alter-registry': { ...cluster('alter-configs'), isChange, grpc: ['CallRegistry'], http: ['/config', '/mode', '/contexts/…'] },

  'get-producer-id': { ...cluster('idempotent-write'), orOnAnyTopic: 'write', kafka: ['InitProducerId'], grpc: ['AllocateProducerId'] },
  'describe-broker-configs': {
    ...cluster('describe-configs'),
    kafka: ['DescribeConfigs', 'ListConfigResources'],
    grpc: ['DescribeConfigs'],
  },
  'alter-broker-configs': { ...cluster('alter-configs'), isChange, kafka: ['AlterConfigs', 'IncrementalAlterConfigs'], grpc: ['Operate'] },
  'describe-log-dirs': { ...cluster('describe'), kafka: ['DescribeLogDirs'] },
  'describe-quorum': { ...cluster('describe'), kafka: ['DescribeQuorum'] },
  'describe-health': { ...cluster('describe'), grpc: ['Health', 'DescribeReplicas', 'Scrub'] },
  'list-reassignments': { ...cluster('describe'), kafka: ['ListPartitionReassignments'], grpc: ['ListReassignments'] },
  'move-replicas': {
    ...{ ...cluster('alter'), isChange },
    kafka: ['AlterPartitionReassignments', 'AlterReplicaLogDirs'],
    grpc: ['ReassignPartitions', 'Operate'],
    note: "Also to change a topic's replication factor.",
  },
  'move-leaders': { ...cluster('alter'), isChange, kafka: ['ElectLeaders'], grpc: ['TransferLeader'] },
  'recover-partition': { ...cluster('alter'), isChange, grpc: ['Operate'] },
  'change-broker-state': { ...cluster('alter'), isChange, kafka: ['UnregisterBroker'], grpc: ['Operate'] },
  'change-controllers': { ...cluster('alter'), isChange, grpc: ['Operate'] },
  'raise-feature-level': { ...cluster('alter'), isChange, kafka: ['UpdateFeatures'], grpc: ['Operate'] },
  'start-scrub': { ...cluster('alter'), isChange, grpc: ['Scrub'] },
  'read-metrics': { ...cluster('describe'), http: ['/metrics'] },
  'take-profile': { ...cluster('alter'), isChange, http: ['/debug/…'] },
  'act-as-broker': {
    ...cluster('cluster-action'),
    isChange,
    grpc: ['Operate'],
    note: 'To pass on a change of users, ACLs, quotas or tokens, or to choose the id of a new topic.',
  },

  'describe-users': { ...cluster('describe'), kafka: ['DescribeUserScramCredentials'], grpc: ['ListUsers'] },
  'alter-users': { ...cluster('alter'), isChange, kafka: ['AlterUserScramCredentials'], grpc: ['AlterUsers'] },
  'describe-acls': { ...cluster('describe'), kafka: ['DescribeAcls'], grpc: ['ListAcls', 'CheckAccess'] },
  'alter-acls': { ...cluster('alter'), isChange, kafka: ['CreateAcls', 'DeleteAcls'], grpc: ['CreateAcls', 'DeleteAcls'] },
  'describe-quotas': { ...cluster('describe-configs'), kafka: ['DescribeClientQuotas'], grpc: ['ListQuotas'] },
  'alter-quotas': { ...cluster('alter-configs'), isChange, kafka: ['AlterClientQuotas'], grpc: ['AlterQuotas'] },
  'create-token-for': {
    ...{ operation: 'create-tokens', resourceType: 'user', isChange },
    kafka: ['CreateDelegationToken'],
    note: "The resource is the owner, as `User:NAME`. One's own token needs no right.",
  },
  'describe-tokens-of': {
    ...{ operation: 'describe-tokens', resourceType: 'user' },
    kafka: ['DescribeDelegationToken'],
    note: 'Shows all tokens of that owner.',
  },
  'describe-token': {
    ...{ operation: 'describe', resourceType: 'delegation-token' },
    kafka: ['DescribeDelegationToken'],
    note: 'Shows the token with that id. Its owner, requester and renewers need no right.',
  },
} as const satisfies Record<string, ActionRow>;

export type Action = keyof typeof table;

export const actions: Readonly<Record<Action, ActionRow>> = table;
