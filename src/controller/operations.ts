/**
 * What people ask of topics, brokers and the cluster: functions of the newest image, run by the runtime on the leading controller. An operation is decided by one
 * entry, all of it or nothing, and what is so already needs none, so that one whose answer was lost can be asked for again. What takes longer than a decision is
 * done level-triggered, from the image alone: by the partitions' leaders (broker/reassignments.ts) and the controller's own passes.
 */
import { unreachable } from '../base/assert.ts';
import { FlotillaError } from '../base/errors.ts';
import type { BrokerId } from '../base/ids.ts';
import { TRANSACTIONS_TOPIC } from '../base/internal-topics.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { FEATURE_LEVEL, type MetadataRecord, OPERATIONS_LEVEL, SECURITY_LEVEL, TRANSACTIONS_LEVEL } from '../metadata/records.ts';
import type { Configuration } from '../raft/core/types.ts';
import { brokerConfigRecords, type ValidateBrokerConfigs } from './broker-configs.ts';
import { brokerStateRecords, machineStateRecords } from './broker-state.ts';
import { placePartitionsRecords, placeTopicRecords } from './manual-placement.ts';
import { recoverPartitionRecords } from './partition-recovery.ts';
import { controllersRecords } from './quorum-members.ts';
import { replicationFactorRecords } from './replication-factor.ts';
import { securityRecords } from './security.ts';
import { growTopicRecords } from './topics.ts';
import type { Operation } from './types.ts';

/** What a decision needs besides the image. */
export interface OperationInput {
  /** For placement. Drawn outside the operation, which may run more than once. */
  readonly seed: number;
  /** The highest feature level that a broker reads, as its heartbeats say; undefined: it is not live. */
  readonly maxFeatureLevel: (brokerId: BrokerId) => number | undefined;
  readonly validateBrokerConfigs: ValidateBrokerConfigs;
  /** Throws INVALID_CONFIG. */
  readonly validateTopicConfig: (configs: ReadonlyMap<string, string>) => void;
  /** Of the metadata log: the last one, committed or not. */
  readonly configuration: Configuration;
  /** Now, in milliseconds since the epoch: for people. */
  readonly atMs: number;
}

/**
 * Throws UNSUPPORTED_VERSION below the feature level that brings the operation, and what each states: UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID,
 * INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR, REASSIGNMENT_IN_PROGRESS, FEATURE_UPDATE_FAILED, BROKER_ID_NOT_REGISTERED, INELIGIBLE_REPLICA,
 * INVALID_REQUEST, INVALID_CONFIG, INVALID_UPDATE_VERSION, INVALID_TOPIC_EXCEPTION, TOPIC_ALREADY_EXISTS, INVALID_REPLICA_ASSIGNMENT,
 * and those of security.ts.
 */
export function operationRecords(image: MetadataImage, operation: Operation, input: OperationInput): MetadataRecord[] {
  if (operation.type === 'raiseFeatureLevel') return raiseFeatureLevel(image, operation.level, input);
  checkLevel(image, operation.type === 'changeSecurity' ? SECURITY_LEVEL : OPERATIONS_LEVEL);
  switch (operation.type) {
    case 'growTopic':
      return growTopicRecords(image, operation, input.seed);
    case 'setReplicationFactor':
      return replicationFactorRecords(image, operation, input.seed);
    case 'changeBrokerState':
      return brokerStateRecords(image, operation);
    case 'changeMachineState':
      return machineStateRecords(image, operation);
    case 'changeControllers':
      return controllersRecords(image, operation, input.configuration);
    case 'recoverPartition':
      return recoverPartitionRecords(image, operation, input.atMs);
    case 'alterBrokerConfigs':
      return brokerConfigRecords(image, operation, input.validateBrokerConfigs);
    case 'placeTopic':
      return placeTopicRecords(image, operation, input.validateTopicConfig);
    case 'placePartitions':
      return placePartitionsRecords(image, operation);
    case 'changeSecurity':
      return securityRecords(image.security, operation);
    default:
      return unreachable(operation);
  }
}

/** Errors: UNSUPPORTED_VERSION. */
export function checkLevel({ featureLevel }: MetadataImage, needed: number): void {
  if (featureLevel >= needed) return;
  const advice = 'when all brokers are upgraded, raise it with flotilla feature upgrade';
  throw new FlotillaError('UNSUPPORTED_VERSION', `this needs feature level ${needed}, the cluster is at ${featureLevel}: ${advice}`);
}

/** KIP-584's finalized features, as one number. Only upwards, and only when every broker that is registered is live and reads it. */
function raiseFeatureLevel(image: MetadataImage, level: number, { maxFeatureLevel }: OperationInput): MetadataRecord[] {
  const refuse = (why: string): never => {
    throw new FlotillaError('FEATURE_UPDATE_FAILED', why);
  };
  if (level === image.featureLevel) return [];
  if (level < image.featureLevel) refuse(`the cluster is at feature level ${image.featureLevel} and can't go back to ${level}`);
  if (level > FEATURE_LEVEL)
    refuse(`level ${level} is not known to this controller, which reads up to ${FEATURE_LEVEL}: upgrade all brokers first`);
  if (image.featureLevel < TRANSACTIONS_LEVEL && level >= TRANSACTIONS_LEVEL && image.topicIds.has(TRANSACTIONS_TOPIC))
    refuse(
      `from level ${TRANSACTIONS_LEVEL} on the system needs the name ${TRANSACTIONS_TOPIC}: copy that topic's records to another, and delete it`,
    );
  for (const { brokerId } of image.brokers.values()) {
    const reads = maxFeatureLevel(brokerId);
    if (reads === undefined) refuse(`broker ${brokerId} is down, and nobody knows what it reads: start it, or decommission it`);
    else if (reads < level) refuse(`broker ${brokerId} reads up to level ${reads}: upgrade it first`);
  }
  return [{ type: 'featureLevel', level }];
}
