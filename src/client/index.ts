/** `@flotilla/client`: the SDK's public exports. */

export type { ConnectionHolder, ConnectionUsage } from '../base/connection-usage.ts';
export type { LogFields } from '../base/environment.ts';
export { type ErrorCode, FlotillaError } from '../base/errors.ts';
export type { Status, StatusState } from '../base/status.ts';
export type { BackupList, ListedBackup, RestorableTopic } from '../contracts/backup-list.ts';
export type {
  BalancerMode,
  BalancerReport,
  BalancerState,
  BlockCause,
  BlockedMoves,
  BrokerCapacity,
  DiskUsage,
  SpaceNeed,
} from '../contracts/balancer-status.ts';
export type { Severity } from '../contracts/finding-kinds.ts';
export type {
  Component,
  ComponentFinding,
  ComponentId,
  ComponentType,
  FindingItem,
  Flows,
  FlowTopic,
  NeededPosition,
  Position,
  RecordPlace as FindingPlace,
  SeenMark,
} from '../contracts/flows.ts';
export type { DiscardedTopic, DiscardReport } from '../contracts/link-discard.ts';
export type { LinkProblem } from '../contracts/link-health.ts';
export type {
  RecordDifference,
  VerifiedPartition,
  VerifiedPartitionState,
  VerifyOutcome,
  VerifyReport,
} from '../contracts/link-verification.ts';
export type {
  LinkCheck,
  LinkCutDescription,
  LinkDescription,
  LinkFinding,
  MirrorPartition,
  MirrorPartitionState,
  MirrorTopic,
  RolledBackRange,
  SwitchReport,
} from '../contracts/links.ts';
export type { MoveReason } from '../contracts/move-reasons.ts';
export type { RestoredTopic, RestoreReport, StaleRestoredPartition } from '../contracts/restore.ts';
export { type MissedTicks, SCHEDULE_HEADER, TICK_HEADER } from '../contracts/schedules.ts';
export type { LostRecords, OldStoreUse, PartitionTiers, StoreHealth, StoreReport, TierSizes } from '../contracts/tiers.ts';
export { partitionForKey } from '../record/partitioner.ts';
export type { BatchHeader, Compression, CompressionName, Record, RecordHeader } from '../record/types.ts';
export type { SchemaType } from '../schema/types.ts';
export type { AccessDecision, Acl, AclFilter, AclOperation, PatternType, Permission, ResourceType } from '../security/acl.ts';
export type { ImportOutcome, ScramCredential, ScramMechanism, UserCredentials } from '../security/credential.ts';
export type { Quota, QuotaEntity, QuotaKey } from '../security/quota.ts';
export type { AccessCheck, AclSpec, ListedAcl, LoginChoice, OwnerCheck } from './admin/acl-input.ts';
export { normalizeAcl } from './admin/acl-input.ts';
export type { AclAdmin, CreateAclsOptions } from './admin/acls.ts';
export type { Admin } from './admin/admin.ts';
export type { ListBackupsOptions } from './admin/backup-list.ts';
export type {
  BackupPinChange,
  CreateBackupOptions,
  CreatedBackup,
  LossReport,
  PinnedBackup,
  StaleBackupPartition,
} from './admin/backups.ts';
export type { BalancerStatus } from './admin/balancer.ts';
export type { ChangeEffect } from './admin/change-effect.ts';
export type { BrokerInfo, BrokerStateName, ClusterDescription, ClusterInfo, QuorumRecovery } from './admin/cluster-info.ts';
export type {
  BrokerConfigChange,
  ConfigDescription,
  ConfigOwner,
  DescribedConfig,
  DescribedConfigSource,
  TopicConfigChange,
} from './admin/configs.ts';
export { configSources } from './admin/configs.ts';
export type { TopicSpec } from './admin/create-topic.ts';
export type { BrokerFeatures, FeatureDescription } from './admin/features.ts';
export type { FlowAdmin } from './admin/flows.ts';
export type { PartitionLag } from './admin/group-lag.ts';
export type { GroupPartition, GroupStateName, GroupSummary } from './admin/group-summary.ts';
export type {
  GroupAdmin,
  GroupDescription,
  GroupMember,
  GroupOffset,
} from './admin/groups.ts';
export type {
  DelayedJob,
  DelayedJobsOptions,
  JobDescription,
  JobIdCounts,
  JobListOptions,
  JobOptions,
  JobProgress,
  JobState,
  JobTime,
  ListedJob,
} from './admin/jobs.ts';
export type { DiscardOptions, ExpectedTopic } from './admin/link-discard.ts';
export type { FailoverOptions, LinkAdmin, LinkChange, LinkConfigs, PromoteOptions, SwitchOptions, VerifyOptions } from './admin/links.ts';
export type { ChangeOptions, CreatePartitionsOptions, TopicChangeOptions } from './admin/operations.ts';
export type { EmptyRestart, PartitionRecovery, RecoveryCandidate, RecoveryPlan } from './admin/partition-recovery.ts';
export type {
  DeadLetterCause,
  QueueCounts,
  QueueDescription,
  QueueLoss,
  QueueLosses,
  QueueName,
  QueuePartition,
} from './admin/queue-description.ts';
export type { QueueLimits } from './admin/queue-limits.ts';
export type {
  ChosenDeadLetters,
  DeadLetter,
  DeadLettersOptions,
  QueueAdmin,
  QueueSetting,
  QueueSummary,
  RecordPlace,
} from './admin/queues.ts';
export type { QuotaAdmin, QuotaChange } from './admin/quotas.ts';
export { normalizeQuotaEntity } from './admin/quotas.ts';
export type { OngoingReassignment, PartitionReassignment } from './admin/reassignments.ts';
export type { RestoreOptions, RestorePartitionOptions, RestoreProgress, RestoreSource, RestoreTopicOptions } from './admin/restore.ts';
export type { ScheduledTopic } from './admin/scheduled-topics.ts';
export type {
  ListSchedulesOptions,
  ScheduleAdmin,
  ScheduleDescription,
  ScheduleInfo,
  ScheduleOwnerOptions,
  ScheduleSpec,
  ScheduleTiming,
  TypedScheduleSpec,
} from './admin/schedules.ts';
export type {
  CompatibilityLevel,
  RegisteredSchema,
  SchemaAdmin,
  SchemaCheck,
  SchemaOptions,
  SchemaReference,
  SchemaSpec,
  SchemaVersion,
} from './admin/schemas.ts';
export type { BrokerScrub, ScrubFinding } from './admin/scrub.ts';
export type { GroupActivity, RecordTime, Survey, SurveyedGroup, SurveyedLog, SurveyedPosition, WaitingRecord } from './admin/survey.ts';
export type { OpenTransactionInfo, PartitionInfo, TopicDescription, TopicInfo, TopicPartitionInfo } from './admin/topic-info.ts';
export type { TransactionDescription, TransactionPartition, TransactionStateName } from './admin/transactions.ts';
export type {
  ImportedUser,
  ImportUsersOptions,
  MemberChange,
  NewUserOptions,
  OwnLogin,
  SetUserOptions,
  UserAdmin,
  UserGroup,
  UserInfo,
  WhoAmIOptions,
} from './admin/users.ts';
export { Client, type ClientPlatform } from './client.ts';
export type { CallOptions } from './cluster/calls.ts';
export { UnreachableBrokerError } from './cluster/reachability.ts';
export { IncompatibleSchemaError, type SchemaDifference } from './cluster/registry.ts';
export { connect } from './connect.ts';
export type { ClientOptions, ConnectOptions } from './connect-options.ts';
export { UnreadableBatchError } from './consumer/batch-decoder.ts';
export type { Consumer } from './consumer/consumer.ts';
export type { ConsumedBatch, ConsumerRecord, OnMarker } from './consumer/fetch-buffer.ts';
export type { FetchOptions } from './consumer/fetch-options.ts';
export type { DecodedBatch, KafkaFetch } from './consumer/kafka-fetch.ts';
export type { Isolation } from './consumer/offsets.ts';
export type { ConsumerOptions, ConsumerRecordOf, OffsetRange, TopicToRead } from './consumer/options.ts';
export { OffsetOutOfRangeError } from './consumer/out-of-range.ts';
export type { AssignableMember, Assignor, GroupAssignment, GroupedPartition, MemberAssignment } from './group/assignor.ts';
export { PartialCommitError } from './group/commits.ts';
export type { RebalanceEvent } from './group/ownership.ts';
export type { AckHandle, OffsetHold, ReceivedBatch, ReceivedRecord, RecordOf, SubscribedTopic } from './group/received.ts';
export type { SubscribeOptions } from './group/subscribe-options.ts';
export type { OwnedPartition, Subscription } from './group/subscription.ts';
export type { TaskMember, TaskPlacement, TaskPlacer } from './group/task-assignor.ts';
export type { TaskGroup, TaskGroupOptions, TaskRunner } from './group/task-group.ts';
export type { HealthFinding } from './health/findings.ts';
export type { ClusterHealth, HealthStatus } from './health/health.ts';
export { escapeKey, type HotKey, keyText, type PartitionLoad } from './health/partition-load.ts';
export type { PartitionCounts, PartitionStatus } from './health/partitions.ts';
export type {
  BrokerReport,
  BrokerReportResult,
  CertificateReport,
  DiskReport,
  HeldPartitionReport,
  ReplicaReport,
  ReplicaTrouble,
  ReplicaTroubleKind,
  TopicLoad,
} from './health/reports.ts';
export type { BrokerHealth } from './health/view.ts';
export type { NormalizedOffsetSpec, OffsetSpec } from './options/place.ts';
export { normalizeOffsetSpec } from './options/place.ts';
export type { PasswordLogin, ProviderLogin, SaslOptions, SecretSource, TokenLogin } from './options/sasl.ts';
export type { TlsOptions } from './options/tls.ts';
export { type HandlerContext, RecordFailedError, type RunOptions } from './processing/options.ts';
export type { OutputOf, ProcessContext, ProcessHandler, ProcessOptions, ProcessResult } from './processing/process-options.ts';
export type { RetryOptions } from './processing/retry.ts';
export type { RecordMetadata } from './producer/batch.ts';
export type { SendInterceptor } from './producer/interceptors.ts';
export type { ProducerOptions } from './producer/options.ts';
export type { Partitioner } from './producer/partitioner.ts';
export type { Producer } from './producer/producer.ts';
export type { SendOptions } from './producer/send-options.ts';
export type { Sender } from './producer/sender.ts';
export type { PostponeOptions, QueueOptions, QueueRunOptions, ReceiveOptions, RejectOptions, ReleaseOptions } from './queue/options.ts';
export type { Queue } from './queue/queue.ts';
export type { QueueRecord, QueueRecordOf } from './queue/queue-record.ts';
export type { RaftGroupFilter } from './raft/groups.ts';
export type {
  RaftConfiguration,
  RaftFollower,
  RaftGroupDescription,
  RaftMember,
  RaftMembership,
  RaftProblem,
  RaftProblemKind,
  RaftReplicaDescription,
  RaftRole,
  RaftSnapshot,
  SilentBroker,
} from './raft/wire.ts';
export { raftProblemKinds } from './raft/wire.ts';
export type { FieldsFirstLogger } from './telemetry/application-logger.ts';
export type { ClientEvents, ClientLogger } from './telemetry/observer.ts';
export type { OpenTelemetryApi } from './telemetry/open-telemetry.ts';
export type { ClientStatistics } from './telemetry/statistics.ts';
export type { DecodedRecord } from './topics/decoded-record.ts';
export { headerText } from './topics/header-text.ts';
export type { Data, HeadersToSend, ProducerRecord, RecordToSend } from './topics/records.ts';
export type { RecordSchedule } from './topics/schedule.ts';
export { bytes, json, nullable, protobuf, type Serde, string } from './topics/serdes.ts';
export type { SchemaIssue, SchemaResult, StandardSchema } from './topics/standard-schema.ts';
export { defineTopic, RecordTypeError, type SendableTopic, type Topic, type TypedRecord } from './topics/topic.ts';
export { TransactionOutcomeUnknownError } from './transaction/errors.ts';
export type { Consumed, TransactionOffsets } from './transaction/offsets.ts';
export type { TransactionOptions } from './transaction/runner.ts';
export type { Transaction } from './transaction/transaction.ts';
