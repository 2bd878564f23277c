/** Cluster membership and administrative operations. All but {@link describeCluster} may fail with an authorization error. */

import type { BrokerId, ClusterId, TopicId } from '../../../base/ids.ts';
import type { MoveReason } from '../../../contracts/move-reasons.ts';
import type { ControllerHint, Operation, Reassignment } from '../../../controller/types.ts';
import type { BrokerRegistration, MetadataImage, QuorumRecovery } from '../../../metadata/image.ts';
import type { Action } from '../../access/authorization/actions.ts';
import type { Target } from '../../access/authorization/broker-authorizer.ts';
import type { Caller } from '../../access/caller.ts';
import { controllerIds } from '../../membership/controllers.ts';
import { type Call, withCallTimeout } from '../call.ts';
import { checkMetricsSubscription } from '../configs/metrics-subscriptions.ts';
import type { BrokerContext } from '../context.ts';
import { type ControllerContext, controllerFor, decide } from '../decisions.ts';
import type { ClusterContext } from '../other-brokers.ts';
import { refuseCompactedGrowth } from '../topics/compacted-growth.ts';
import { refuseLateCompaction } from '../topics/late-compaction.ts';
import { guardCreation, guardGrowth } from '../topics/topic-guard.ts';
import { hasLeaders, nameOf, partitionCount, refuseHiddenCollision, targetOf } from '../topics/topics.ts';

export interface ClusterDescription {
  /** Undefined if this broker does not know it yet. */
  readonly clusterId: ClusterId | undefined;
  /** Undefined if this broker does not know the controller. */
  readonly controller: ControllerHint | undefined;
  readonly brokers: readonly KnownBroker[];
  /** The current voters of the metadata quorum. */
  readonly voters: readonly BrokerId[];
  /** The brokers that should be voters. */
  readonly wantedControllers: readonly BrokerId[];
  /** The most recent recovery of the metadata quorum from a single survivor. */
  readonly recovery: QuorumRecovery | undefined;
  /** The metadata index that this description is based on. */
  readonly index: number;
}

export interface KnownBroker
  extends Pick<BrokerRegistration, 'brokerId' | 'rack' | 'machine' | 'fenced' | 'directoryId' | 'state' | 'roles'> {
  /** The address on the caller's listener. Empty if there is none. */
  readonly address: string;
}

/** Describes the cluster from this broker's metadata. */
export function describeCluster({ broker, hint }: Pick<ControllerContext, 'broker' | 'hint'>, { listener }: Caller): ClusterDescription {
  const { image } = broker.metadata;
  return {
    clusterId: image.clusterId,
    controller: hint(),
    brokers: knownBrokers(image, listener),
    voters: controllerIds(image, broker.config),
    wantedControllers: image.controllers?.wanted.map(({ brokerId }) => brokerId) ?? [],
    recovery: image.recovery,
    index: image.index,
  };
}

/**
 * Returns the brokers with their addresses on the listener that received the request. A broker without that listener has no address.
 * Dedicated controllers often have a single listener with a different name, so their inter-broker address is used instead.
 */
export function knownBrokers({ brokers }: Pick<MetadataImage, 'brokers'>, listener: string): readonly KnownBroker[] {
  return Array.from(brokers.values(), ({ brokerId, listeners, rack, machine, fenced, directoryId, state, roles, peerAddress }) => ({
    brokerId,
    address: listeners.get(listener) ?? (roles.broker ? '' : peerAddress),
    rack,
    machine,
    fenced,
    directoryId,
    state,
    roles,
  }));
}

/**
 * Resolves once this broker knows of the change, so that a later request to it sees the reassignment.
 * @throws The errors of Controller.reassign, UnseenDecisionError.
 */
export async function reassignPartitions(
  context: ControllerContext,
  call: Call,
  changes: readonly Reassignment[],
  options: { readonly validateOnly: boolean },
): Promise<{ readonly index: number }> {
  context.broker.authorizer.require(call.caller, 'move-replicas');
  return decide(context, call, {
    what: 'reassigning partitions',
    send: (controller, signal) => controller.reassign(changes, options, signal),
  });
}

export interface OngoingReassignment {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: number;
  /** The current replicas. */
  readonly replicas: readonly BrokerId[];
  /** The replicas after the reassignment. */
  readonly target: readonly BrokerId[];
  /** Why the balancer moves the partition. Undefined if it did not start the move. */
  readonly reason: MoveReason | undefined;
}

/**
 * Lists the reassignments in progress, for the named topics or for all. Omits topics that the caller may not describe.
 * @throws UNKNOWN_TOPIC_OR_PARTITION.
 */
export function listReassignments(
  { metadata, partitions, authorizer }: BrokerContext,
  caller: Caller,
  topics?: readonly string[],
): readonly OngoingReassignment[] {
  authorizer.require(caller, 'list-reassignments');
  const { image } = metadata;
  const isVisible = (name: string) => authorizer.allows(caller, 'describe-topic', name);
  const requested = topics?.filter(isVisible).map((name) => partitions.topicIdOf(name)) ?? [...image.topics.keys()];
  return requested.flatMap((topicId) => ongoingReassignments(image, topicId)).filter(({ topic }) => isVisible(topic));
}

function ongoingReassignments(image: MetadataImage, topicId: TopicId): readonly OngoingReassignment[] {
  const topic = image.topics.get(topicId);
  return (topic?.partitions ?? []).flatMap((moving) => {
    const { partition, replicas, target } = moving;
    if (topic === undefined || target === undefined) return [];
    const brokersOf = (all: typeof replicas) => all.map(({ brokerId }) => brokerId);
    const reason = moving.target?.reason;
    return [{ topic: topic.name, topicId, partition, replicas: brokersOf(replicas), target: brokersOf(target.replicas), reason }];
  });
}

/**
 * Asks the controller to run an operator's request. Resolves once this broker knows of the change, so that a later request to this broker
 * sees it. For new or recovered partitions, it also waits until they have leaders. For a change of group settings, `namedKeys` lists the
 * settings that the caller has set explicitly, even if to their current value.
 * @throws INVALID_TOPIC_EXCEPTION, INVALID_REQUEST (a compacted topic would grow), and the errors of Controller.operate,
 *   UnseenDecisionError.
 */
export async function operate(
  context: ControllerContext & ClusterContext,
  call: Call,
  requested: Operation,
  { namedKeys, ...options }: { readonly validateOnly: boolean; readonly namedKeys?: readonly string[] },
): Promise<{ readonly index: number }> {
  context.broker.authorizer.require(call.caller, actionOf[requested.type], resourceOf(requested));
  const features = context.broker.late.features.value;
  const operation = requested.type === 'setGroupConfigs' ? await features.reviewGroupConfigs(call, requested, namedKeys) : requested;
  if (operation.type === 'setMetricsSubscription') checkMetricsSubscription(context.broker, operation);
  if (operation.type === 'placeTopic') {
    const { name, partitions, configs } = operation;
    refuseHiddenCollision(context.broker, call.caller, name);
    guardCreation(context.broker, call, { name, partitions: partitions.length, configs: new Map(Object.entries(configs)), ...options });
  }
  if (operation.type === 'alterBrokerConfigs') {
    const { brokerId = 'cluster', set, remove } = operation;
    const change = { owner: brokerId, set: new Map(Object.entries(set)), remove } as const;
    await refuseLateCompaction(context, call, context.broker.metadata.image.topics.values(), change);
  }
  const partitions = addedPartitions(context.broker, operation);
  if (operation.type === 'growTopic' || operation.type === 'placePartitions') {
    const name = nameOf(context.broker, { name: operation.topic, topicId: operation.topicId });
    guardGrowth(context.broker, call, name);
    const isForced = operation.type === 'growTopic' && operation.force === true;
    // The broker that forwarded the call has asked the leaders already.
    if (partitions !== 0 && !isForced && !call.forwarded) await refuseCompactedGrowth(context, call, name);
  }
  return decide(context, call, {
    what: `deciding ${operation.type}`,
    validateOnly: options.validateOnly,
    partitions,
    placed: partitions,
    send: (controller, signal) => controller.operate(operation, options, signal),
    isApplied: (image) => {
      if (operation.type === 'placeTopic') return hasLeaders(image, operation.topicId);
      if (operation.type !== 'growTopic' && operation.type !== 'placePartitions' && operation.type !== 'recoverPartition') return true;
      // A restore may download for much longer than a call's timeout, so its caller polls for the leader instead.
      if (operation.type === 'recoverPartition' && operation.empty?.backup !== undefined) return true;
      const topicId = image.topicIds.get(operation.topic);
      return topicId === undefined || hasLeaders(image, topicId, operation.type === 'recoverPartition' ? operation.partition : undefined);
    },
  });
}

const actionOf: Readonly<Record<Operation['type'], Action>> = {
  placeTopic: 'create-topic',
  growTopic: 'add-partitions',
  placePartitions: 'add-partitions',
  setReplicationFactor: 'move-replicas',
  recoverPartition: 'recover-partition',
  raiseFeatureLevel: 'raise-feature-level',
  changeBrokerState: 'change-broker-state',
  changeMachineState: 'change-broker-state',
  changeControllers: 'change-controllers',
  alterBrokerConfigs: 'alter-broker-configs',
  setGroupConfigs: 'alter-group-configs',
  setMetricsSubscription: 'alter-client-metrics-configs',
  changeSecurity: 'act-as-broker',
  keepSchemaId: 'act-as-broker',
};

/** Returns how many partitions the operation adds, or undefined if this kind of operation adds none. */
function addedPartitions(broker: BrokerContext, operation: Operation): number | undefined {
  if (operation.type === 'placeTopic' || operation.type === 'placePartitions') return operation.partitions.length;
  if (operation.type !== 'growTopic') return undefined;
  return Math.max(0, operation.partitions - partitionCount(broker, { name: operation.topic, topicId: operation.topicId }));
}

/** Returns the topic or group on which the operation needs its right, or undefined for the cluster. */
function resourceOf(operation: Operation): Target | undefined {
  if (operation.type === 'placeTopic') return operation.name;
  if (operation.type === 'setGroupConfigs') return operation.groupId;
  if (operation.type !== 'growTopic' && operation.type !== 'placePartitions') return undefined;
  return targetOf({ name: operation.topic, topicId: operation.topicId });
}

/** The maximum number of producer ids per call. */
export const MAX_PRODUCER_IDS = 1000;

/**
 * Allocates `wanted` ids, clamped to between 1 and {@link MAX_PRODUCER_IDS}.
 * @throws The errors of Controller.allocateProducerIds, REQUEST_TIMED_OUT, ABORTED.
 */
export async function allocateProducerIds(
  context: ControllerContext,
  call: Call,
  wanted: number,
): Promise<{ readonly first: number; readonly count: number }> {
  context.broker.authorizer.require(call.caller, 'get-producer-id');
  const count = Math.min(Math.max(wanted, 1), MAX_PRODUCER_IDS);
  return withCallTimeout(context.broker, call, 'allocating producer ids', ({ signal }) =>
    controllerFor(context, call).allocateProducerIds(count, signal),
  );
}
