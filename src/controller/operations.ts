/**
 * Turns operators' requests about topics, brokers and the cluster into metadata records. The functions run on the active controller,
 * against the newest metadata image.
 *
 * One log entry decides an operation atomically. If the requested state already holds, no entry is written, so a request can be retried
 * after a lost response. Longer work, such as copying replicas, is driven only by the state in the image. The partition leaders
 * (broker/membership/reassignments.ts) and the controller's periodic checks carry it out.
 */
import { unreachable } from '../base/assert.ts';
import { FlotillaError } from '../base/errors.ts';
import type { BrokerId } from '../base/ids.ts';
import { SCHEMAS_TOPIC } from '../base/internal-topics.ts';
import type { Configuration } from '../entry/types.ts';
import { FEATURE_LEVEL } from '../metadata/feature-levels.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { hasSchemaId, type SchemaIdsRecord } from '../metadata/schema-ids.ts';
import { checkRoom } from './balancer/admission.ts';
import { reportedLimits } from './balancer/capacity.ts';
import type { UsageReports } from './balancer/usage-reports.ts';
import { brokerConfigRecords, type ValidateBrokerConfigs } from './broker-configs.ts';
import { brokerStateRecords, machineStateRecords } from './broker-state.ts';
import { metricsSubscriptionRecords } from './client-metrics.ts';
import { groupConfigsRecords } from './group-configs.ts';
import { placePartitionsRecords, placeTopicRecords } from './manual-placement.ts';
import { recoverPartitionRecords } from './partition-recovery.ts';
import { restartPartitionRecords } from './partition-restart.ts';
import { controllersRecords } from './quorum-members.ts';
import { replicationFactorRecords } from './replication-factor.ts';
import { securityRecords } from './security.ts';
import { growTopicRecords, withMovedKeys } from './topics.ts';
import type { Operation } from './types.ts';

/** What a decision needs besides the image. */
export interface OperationInput {
  /** The random seed for placement. It is drawn outside the operation, because the operation may run more than once. */
  readonly seed: number;
  /** What the brokers have reported about their disks and limits. */
  readonly reports: UsageReports;
  /** Returns the highest feature level that a broker supports according to its heartbeats, or undefined if it is not live. */
  readonly maxFeatureLevel: (brokerId: BrokerId) => number | undefined;
  readonly validateBrokerConfigs: ValidateBrokerConfigs;
  /** Throws FEATURE_UPDATE_FAILED if the brokers' settings would stop working at the image's feature level. */
  readonly validateFeatureLevel?: ((image: MetadataImage) => void) | undefined;
  /** Throws INVALID_CONFIG. */
  readonly validateTopicConfig: (configs: ReadonlyMap<string, string>) => void;
  /** The latest configuration of the metadata log, committed or not. */
  readonly configuration: Configuration;
  /** The current time in milliseconds since the epoch. */
  readonly atMs: number;
}

/**
 * Returns the metadata records that carry out an operator's request.
 * @throws The errors of the individual operations: UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_PARTITIONS,
 * INVALID_REPLICATION_FACTOR, REASSIGNMENT_IN_PROGRESS, FEATURE_UPDATE_FAILED, BROKER_ID_NOT_REGISTERED, INELIGIBLE_REPLICA,
 * INVALID_REQUEST, INVALID_CONFIG, INVALID_UPDATE_VERSION, INVALID_TOPIC_EXCEPTION, TOPIC_ALREADY_EXISTS, INVALID_REPLICA_ASSIGNMENT and
 * those of security.ts.
 */
export function operationRecords(image: MetadataImage, operation: Operation, input: OperationInput): MetadataRecord[] {
  switch (operation.type) {
    case 'raiseFeatureLevel':
      return raiseFeatureLevel(image, operation.level, input);
    case 'growTopic': {
      const added = growTopicRecords(image, operation, { seed: input.seed, limitsOf: reportedLimits(image, input.reports) });
      return withMovedKeys(image, operation, added, input.atMs);
    }
    case 'setReplicationFactor':
      return replicationFactorRecords(image, operation, input);
    case 'changeBrokerState':
      return brokerStateRecords(image, operation);
    case 'changeMachineState':
      return machineStateRecords(image, operation);
    case 'changeControllers':
      return controllersRecords(image, operation, input.configuration);
    case 'recoverPartition':
      if (operation.empty === undefined) return recoverPartitionRecords(image, operation, input.atMs);
      return restartPartitionRecords(image, operation, operation.empty, {
        seed: input.seed,
        limitsOf: reportedLimits(image, input.reports),
        atMs: input.atMs,
        lastEndOffset: (topicId, partition) => input.reports.endOffsetOf(topicId, partition),
      });
    case 'alterBrokerConfigs':
      return brokerConfigRecords(image, operation, input.validateBrokerConfigs);
    case 'setGroupConfigs':
      return groupConfigsRecords(image, operation);
    case 'setMetricsSubscription':
      return metricsSubscriptionRecords(image, operation);
    case 'placeTopic':
      return checkRoom(image, input.reports, placeTopicRecords(image, operation, input.validateTopicConfig));
    case 'placePartitions': {
      const added = checkRoom(image, input.reports, placePartitionsRecords(image, operation));
      return withMovedKeys(image, operation, added, input.atMs);
    }
    case 'changeSecurity':
      return securityRecords(image.security, operation);
    case 'keepSchemaId':
      return schemaIdRecords(image, operation);
    default:
      return unreachable(operation);
  }
}

/**
 * Returns the record that stores the registry's highest schema id. It refuses a late request about a deleted `_schemas` topic, because the
 * topic's successor may have assigned the same id.
 */
function schemaIdRecords({ schemaIds, topics }: MetadataImage, request: Omit<SchemaIdsRecord, 'type'>): MetadataRecord[] {
  if (!topics.has(request.registryTopicId)) throw new FlotillaError('INVALID_REQUEST', `${SCHEMAS_TOPIC} was deleted in the meantime.`);
  return hasSchemaId(schemaIds, request) ? [] : [{ ...request, type: 'schemaIds' }];
}

/** Throws UNSUPPORTED_VERSION if the cluster's feature level is below `needed`. */
export function checkLevel({ featureLevel }: MetadataImage, needed: number): void {
  if (featureLevel >= needed) return;
  const advice = 'When all brokers are upgraded, raise it with flotilla feature upgrade.';
  throw new FlotillaError('UNSUPPORTED_VERSION', `This needs feature level ${needed}, but the cluster is at ${featureLevel}. ${advice}`);
}

/**
 * Returns the records that raise the feature level, which is KIP-584's finalized features as one number. The level never falls, and rises
 * only if all brokers are live and support it.
 */
function raiseFeatureLevel(
  image: MetadataImage,
  level: number,
  { maxFeatureLevel, validateFeatureLevel }: OperationInput,
): MetadataRecord[] {
  const refuse = (reason: string): never => {
    throw new FlotillaError('FEATURE_UPDATE_FAILED', reason);
  };
  if (level === image.featureLevel) return [];
  if (level < image.featureLevel) refuse(`The cluster is at feature level ${image.featureLevel} and cannot go back to ${level}.`);
  if (level > FEATURE_LEVEL)
    refuse(`Level ${level} is not known to this controller, which supports levels up to ${FEATURE_LEVEL}. Upgrade all brokers first.`);
  for (const { brokerId } of image.brokers.values()) {
    const reads = maxFeatureLevel(brokerId);
    if (reads === undefined) refuse(`Broker ${brokerId} is down, so its supported feature level is unknown. Start it or decommission it.`);
    else if (reads < level) refuse(`Broker ${brokerId} supports levels up to ${reads}. Upgrade it first.`);
  }
  validateFeatureLevel?.({ ...image, featureLevel: level });
  return [{ type: 'featureLevel', level }];
}
