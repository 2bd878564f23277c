/** The Admin service, which handles cluster requests from clients and operators. */

import { create, type DescMethod, type MessageShape } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { type BrokerId, topicIdToBytes } from '../../base/ids.ts';
import { NO_TOPIC } from '../../base/internal-topics.ts';
import { configsFromWire, operationFromWire, optionalTopicIdFromBytes } from '../../controller/wire.ts';
import { compileSubscription } from '../../coordinator/group/members/topic-pattern.ts';
import {
  Admin,
  type MetadataRequest,
  type OperateRequest,
  type OperateResponse,
  QuorumRecoverySchema,
  type ReassignPartitionsRequest,
  type TopicMetadata,
  TopicMetadataSchema,
} from '../../gen/flotilla/v1/admin_pb.ts';
import { LeaderHintSchema } from '../../gen/flotilla/v1/common_pb.ts';
import type { QuorumRecovery } from '../../metadata/image.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import type { Caller } from '../access/caller.ts';
import type { Call } from '../operations/call.ts';
import { allocateProducerIds, describeCluster, listReassignments, operate, reassignPartitions } from '../operations/cluster/cluster.ts';
import { transferLeadership } from '../operations/cluster/transfer-leadership.ts';
import type { BrokerContext } from '../operations/context.ts';
import { type ControllerContext, UnseenDecisionError } from '../operations/decisions.ts';
import type { ReplicaSource } from '../operations/health/own-replicas.ts';
import type { ClusterContext } from '../operations/other-brokers.ts';
import { deleteRecords } from '../operations/topics/delete-records.ts';
import { visibleTopic, visibleTopics, withVisibleSettings } from '../operations/topics/topic-names.ts';
import { alterTopicConfigs, createTopic, deleteTopic, type NamedTopic, topicNamed } from '../operations/topics/topics.ts';
import { changeHandlers } from './changes.ts';
import { describeTopicHandler } from './describe-topic.ts';
import { type Answer, operationHandler } from './operation-handler.ts';
import { describeReplicasHandler } from './raft-groups.ts';
import { brokerToWire, configEntries, topicToWire } from './topic-view.ts';
import { decidedAt, errorForClient, toWireError } from './wire.ts';

/** The version of the API that this broker speaks. */
export const API_VERSION = 1;

export interface AdminOptions extends ClusterContext, ControllerContext {
  /** This broker's replicas. */
  readonly host: ReplicaSource;
}

export function adminHandlers(options: AdminOptions): [string, UnaryHandler][] {
  const { broker, host } = options;
  const { method } = Admin;
  const operateHandler = decisionHandler(options, method.operate, (request, call) => decideOperation(options, request, call), decidedAt);
  return [
    // These two responses have no field for an error.
    operationHandler(broker, method.metadata, (request, { caller }) => metadataToWire(options, request, caller), rethrow),
    operationHandler(broker, method.describeCluster, (_request, { caller }) => clusterToWire(options, caller), rethrow),
    ...topicHandlers(options),
    ...reassignmentHandlers(options),
    decisionHandler(
      options,
      method.allocateProducerId,
      ({ count }, call) => allocateProducerIds(options, call, count),
      ({ first, count }) => ({ firstProducerId: BigInt(first), count }),
    ),
    operateHandler,
    ...changeHandlers((request, context) => operateHandler[1].handle(request as never, context) as Promise<OperateResponse>),
    describeTopicHandler(options),
    operationHandler(broker, method.transferLeader, async ({ topic, partition, toBroker }, call) => {
      await transferLeadership(options, call, { topic, partition, to: toBroker as BrokerId });
      return {};
    }),
    operationHandler(
      broker,
      method.deleteRecords,
      async ({ topic, partition, beforeOffset }, call) => {
        const logStartOffset = await deleteRecords(options, call, { topic, partition, beforeOffset: Number(beforeOffset) });
        return { logStartOffset: BigInt(logStartOffset) };
      },
      (error, { listener }) => ({ logStartOffset: -1n, error: errorForClient(broker, listener, error) }),
    ),
    describeReplicasHandler(broker, host),
  ];
}

function topicHandlers(options: AdminOptions): [string, UnaryHandler][] {
  return [
    decisionHandler(
      options,
      Admin.method.createTopic,
      ({ name, partitions, replicas, configs, validateOnly, refuseColliding }, call) =>
        createTopic(options, call, { name, partitions, replicas, configs: configsFromWire(configs), validateOnly, refuseColliding }),
      ({ topicId, index, known }, { name }, { caller }) => ({
        topic: known === undefined ? { name, topicId: topicIdToBytes(topicId) } : namedTopicToWire(options.broker, known, caller),
        metadataIndex: BigInt(index),
      }),
    ),
    decisionHandler(
      options,
      Admin.method.deleteTopic,
      ({ name, topicId }, call) => deleteTopic(options, call, { name, topicId: optionalTopicIdFromBytes(topicId) }),
      ({ topicId, index }) => ({ topicId: topicIdToBytes(topicId), metadataIndex: BigInt(index) }),
    ),
    decisionHandler(
      options,
      Admin.method.alterTopicConfigs,
      ({ name, set, remove, validateOnly, before }, call) => {
        const change = { name, set: configsFromWire(set), remove, validateOnly, before: before && configsFromWire(before.configs) };
        return alterTopicConfigs(options, call, change);
      },
      ({ configs, index }) => ({ configs: configEntries(configs), metadataIndex: BigInt(index) }),
    ),
  ];
}

function reassignmentHandlers(options: AdminOptions): [string, UnaryHandler][] {
  const { broker } = options;
  const reassign = ({ partitions, validateOnly }: ReassignPartitionsRequest, call: Call) => {
    const changes = partitions.map(({ topic, topicId, partition, brokers, cancel, unpinned }) => ({
      topic,
      topicId: optionalTopicIdFromBytes(topicId),
      partition,
      brokers: cancel ? undefined : (brokers as BrokerId[]),
      pin: !unpinned,
    }));
    return reassignPartitions(options, call, changes, { validateOnly });
  };
  return [
    decisionHandler(options, Admin.method.reassignPartitions, reassign, decidedAt),
    operationHandler(broker, Admin.method.listReassignments, ({ topics }, { caller }) => {
      const ongoing = listReassignments(broker, caller, topics.length === 0 ? undefined : topics);
      const partitions = ongoing.map(({ topicId, replicas, target, reason = '', ...partition }) => ({
        ...partition,
        reason,
        topicId: topicIdToBytes(topicId),
        replicas: [...replicas],
        target: [...target],
      }));
      return { partitions };
    }),
  ];
}

/**
 * Handles a call that the controller decides. The response has both the decision and an error if this broker did not see the decision
 * applied. NOT_CONTROLLER comes with the controller's address.
 */
function decisionHandler<M extends DescMethod, Decision>(
  { broker, hint }: AdminOptions,
  method: M,
  decide: (request: MessageShape<M['input']>, call: Call) => Promise<Decision>,
  toWire: (decision: Decision, request: MessageShape<M['input']>, call: Call) => Answer<M>,
): [string, UnaryHandler] {
  return operationHandler(broker, method, async (request, call) => {
    try {
      return toWire(await decide(request, call), request, call);
    } catch (failure) {
      const error = errorForClient(broker, call.caller.listener, failure);
      const controller = hint();
      if (failure instanceof FlotillaError && failure.code === 'NOT_CONTROLLER' && controller !== undefined)
        error.leader = create(LeaderHintSchema, controller);
      const decided = failure instanceof UnseenDecisionError ? toWire(failure.decision as Decision, request, call) : undefined;
      return Object.assign(create<M['output']>(method.output, decided), { error });
    }
  });
}

function rethrow(error: unknown): never {
  throw error;
}

async function decideOperation(options: AdminOptions, request: OperateRequest, call: Call) {
  const { broker } = options;
  // Only brokers may choose a topic's id. With the id of a deleted topic, a user could reach the remaining data of another user's topic.
  if (request.operation.case === 'placeTopic') broker.authorizer.check(call.caller, 'act-as-broker');
  let operation = operationFromWire(request);
  if (operation.type === 'recoverPartition' && operation.empty !== undefined && !request.forwarded)
    operation = { ...operation, empty: await broker.late.features.value.surveyPartition(call, operation) };
  return operate(options, call, operation, { validateOnly: request.validateOnly });
}

function metadataToWire(options: AdminOptions, { topics, pattern }: MetadataRequest, caller: Caller): Answer<typeof Admin.method.metadata> {
  const { broker } = options;
  const { clusterId = '', controller, brokers, index } = describeCluster(options, caller);
  // Clients ask for NO_TOPIC to get only the brokers. Skip authorization for it, so that it is not audited as a denial.
  const isNone = (name: string) => name === NO_TOPIC && !broker.metadata.image.topicIds.has(name);
  const named = (name: string) => (isNone(name) ? topicNamed(broker, name) : visibleTopic(broker, caller, name));
  const namedToWire = (name: string) => namedTopicToWire(broker, named(name), caller);
  const controllerId = controller?.brokerId ?? 0;
  return {
    clusterId,
    brokers: brokers.map((each) => brokerToWire(each, controllerId)),
    topics: topics.length === 0 ? allTopicsToWire(broker, caller, pattern) : [...new Set(topics)].map(namedToWire),
    controllerId,
    apiVersion: API_VERSION,
    hasJobIds: true,
    metadataIndex: BigInt(index),
  };
}

function clusterToWire(options: AdminOptions, caller: Caller): Answer<typeof Admin.method.describeCluster> {
  const { clusterId = '', controller, brokers, voters, wantedControllers, recovery } = describeCluster(options, caller);
  const controllerId = controller?.brokerId ?? 0;
  return {
    clusterId,
    controllerId,
    controllerEpoch: BigInt(controller?.leaderEpoch ?? 0),
    brokers: brokers.map((each) => brokerToWire(each, controllerId)),
    topics: allTopicsToWire(options.broker, caller),
    voters: [...voters],
    wantedControllers: [...wantedControllers],
    ...(recovery !== undefined && { quorumRecovery: recoveryToWire(recovery) }),
  };
}

/** Lists the topics that the caller may describe, and that the pattern matches unless it is empty. */
function allTopicsToWire(broker: BrokerContext, caller: Caller, pattern = ''): TopicMetadata[] {
  const matches = pattern === '' ? () => true : compileSubscription(pattern);
  const topics = visibleTopics(broker, caller).filter(({ name }) => matches(name));
  return topics.map((topic) => topicToWire(withVisibleSettings(broker, caller, topic)));
}

function namedTopicToWire(broker: BrokerContext, { name, topic, error }: NamedTopic, caller: Caller): TopicMetadata {
  if (topic !== undefined) return topicToWire(withVisibleSettings(broker, caller, topic));
  return create(TopicMetadataSchema, { name, error: toWireError(error, broker.metadata.image, caller.listener) });
}

function recoveryToWire({ generation, brokerId, lastIndex, lastTerm, atMs }: QuorumRecovery) {
  return create(QuorumRecoverySchema, {
    generation,
    brokerId,
    lastIndex: BigInt(lastIndex),
    lastTerm: BigInt(lastTerm),
    atMs: BigInt(atMs),
  });
}
