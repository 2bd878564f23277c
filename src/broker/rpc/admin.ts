/** The Admin service, which handles cluster requests from clients and operators. */

import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { type BrokerId, topicIdToBytes } from '../../base/ids.ts';
import { NO_TOPIC } from '../../base/internal-topics.ts';
import { configsFromWire, operationFromWire, optionalTopicIdFromBytes } from '../../controller/wire.ts';
import { compileSubscription } from '../../coordinator/group/members/topic-pattern.ts';
import {
  Admin,
  type AllocateProducerIdRequest,
  AllocateProducerIdResponseSchema,
  type AlterTopicConfigsRequest,
  AlterTopicConfigsResponseSchema,
  type CreateTopicRequest,
  CreateTopicResponseSchema,
  type DeleteTopicRequest,
  DeleteTopicResponseSchema,
  DescribeClusterResponseSchema,
  type ListReassignmentsRequest,
  ListReassignmentsResponseSchema,
  type MetadataRequest,
  MetadataResponseSchema,
  OngoingReassignmentSchema,
  type OperateRequest,
  OperateResponseSchema,
  QuorumRecoverySchema,
  type ReassignPartitionsRequest,
  ReassignPartitionsResponseSchema,
  type TopicMetadata,
  TopicMetadataSchema,
} from '../../gen/flotilla/v1/admin_pb.ts';
import { LeaderHintSchema, type Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import type { QuorumRecovery } from '../../metadata/image.ts';
import { type CallContext, METADATA_INDEX_HEADER, type UnaryHandler, unaryHandler } from '../../rpc/types.ts';
import type { Caller } from '../access/caller.ts';
import { allocateProducerIds, describeCluster, listReassignments, operate, reassignPartitions } from '../operations/cluster/cluster.ts';
import type { BrokerContext } from '../operations/context.ts';
import { awaitMetadata, type ControllerContext, UnseenDecisionError } from '../operations/decisions.ts';
import type { ReplicaSource } from '../operations/health/own-replicas.ts';
import type { ClusterContext } from '../operations/other-brokers.ts';
import { visibleTopic, visibleTopics, withVisibleSettings } from '../operations/topics/topic-names.ts';
import { alterTopicConfigs, createTopic, deleteTopic, type NamedTopic, topicNamed } from '../operations/topics/topics.ts';
import { callOf } from './call.ts';
import { changeHandlers } from './changes.ts';
import { deleteRecordsHandler } from './delete-records.ts';
import { describeTopicHandler } from './describe-topic.ts';
import { describeReplicasHandler } from './raft-groups.ts';
import { brokerToWire, configEntries, topicToWire } from './topic-view.ts';
import { transferLeaderHandler } from './transfer-leader.ts';
import { callerOf, errorForClient, toWireError } from './wire.ts';

/** The version of the API that this broker speaks. */
export const API_VERSION = 1;

export interface AdminOptions extends ClusterContext, ControllerContext {
  /** This broker's replicas. */
  readonly host: ReplicaSource;
}

export function adminHandlers(options: AdminOptions): [string, UnaryHandler][] {
  const { broker, host } = options;
  const admin = new AdminService(options);
  const handlers = [
    unaryHandler(Admin.method.metadata, async (request, call) => admin.metadata(request, call)),
    unaryHandler(Admin.method.createTopic, (request, call) => admin.createTopic(request, call)),
    unaryHandler(Admin.method.deleteTopic, (request, call) => admin.deleteTopic(request, call)),
    unaryHandler(Admin.method.alterTopicConfigs, (request, call) => admin.alterTopicConfigs(request, call)),
    unaryHandler(Admin.method.allocateProducerId, (request, call) => admin.allocateProducerId(request, call)),
    unaryHandler(Admin.method.reassignPartitions, (request, call) => admin.reassignPartitions(request, call)),
    unaryHandler(Admin.method.operate, (request, call) => admin.operate(request, call)),
    ...changeHandlers((request, call) => admin.operate(request, call)),
    unaryHandler(Admin.method.listReassignments, async (request, call) => admin.listReassignments(request, call)),
    unaryHandler(Admin.method.describeCluster, async (_request, call) => admin.describeCluster(call)),
    describeTopicHandler(options),
    transferLeaderHandler(options),
    deleteRecordsHandler(options),
    describeReplicasHandler(broker, host),
  ];
  return handlers.map(([key, handler]) => [key, afterCallersChanges(broker, handler)]);
}

/**
 * Delays a handler until this broker's metadata includes the changes that the caller made through other brokers. Throws REQUEST_TIMED_OUT.
 */
function afterCallersChanges(broker: BrokerContext, { method, handle }: UnaryHandler): UnaryHandler {
  const known: UnaryHandler['handle'] = async (request, call) => {
    await awaitMetadata(broker, Number(call.headers[METADATA_INDEX_HEADER] ?? 0), call.signal);
    return handle(request, call);
  };
  return { method, handle: known };
}

class AdminService {
  readonly #context: AdminOptions;

  constructor(context: AdminOptions) {
    this.#context = context;
  }

  metadata({ topics, pattern }: MetadataRequest, call: CallContext) {
    const { broker } = this.#context;
    const caller = callerOf(call);
    const { clusterId = '', controller, brokers, index } = describeCluster(this.#context, caller);
    // Clients ask for NO_TOPIC to get only the brokers. Skip authorization for it, so that it is not audited as a denial.
    const isNone = (name: string) => name === NO_TOPIC && !broker.metadata.image.topicIds.has(name);
    const named = (name: string) => (isNone(name) ? topicNamed(broker, name) : visibleTopic(broker, caller, name));
    const controllerId = controller?.brokerId ?? 0;
    return create(MetadataResponseSchema, {
      clusterId,
      brokers: brokers.map((each) => brokerToWire(each, controllerId)),
      topics:
        topics.length === 0 ? this.#allTopics(caller, pattern) : [...new Set(topics)].map((name) => this.#topicToWire(named(name), caller)),
      controllerId,
      apiVersion: API_VERSION,
      hasJobIds: true,
      metadataIndex: BigInt(index),
    });
  }

  describeCluster(call: CallContext) {
    const described = describeCluster(this.#context, callerOf(call));
    const { clusterId = '', controller, brokers, voters, wantedControllers, recovery } = described;
    const controllerId = controller?.brokerId ?? 0;
    return create(DescribeClusterResponseSchema, {
      clusterId,
      controllerId,
      controllerEpoch: BigInt(controller?.leaderEpoch ?? 0),
      brokers: brokers.map((each) => brokerToWire(each, controllerId)),
      topics: this.#allTopics(callerOf(call)),
      voters: [...voters],
      wantedControllers: [...wantedControllers],
      ...(recovery !== undefined && { quorumRecovery: recoveryToWire(recovery) }),
    });
  }

  createTopic(request: CreateTopicRequest, call: CallContext) {
    const response = create(CreateTopicResponseSchema);
    const { name, partitions, replicas, validateOnly, refuseColliding, forwarded } = request;
    const topic = { name, partitions, replicas, configs: configsFromWire(request.configs), validateOnly, refuseColliding };
    return this.#respond(response, call, {
      work: () => createTopic(this.#context, callOf(call, request, forwarded), topic),
      done: ({ topicId, index, known }) => {
        response.topic =
          known === undefined
            ? create(TopicMetadataSchema, { name, topicId: topicIdToBytes(topicId) })
            : this.#topicToWire(known, callerOf(call));
        response.metadataIndex = BigInt(index);
      },
    });
  }

  deleteTopic(request: DeleteTopicRequest, call: CallContext) {
    const response = create(DeleteTopicResponseSchema);
    const { name, forwarded } = request;
    return this.#respond(response, call, {
      work: () =>
        deleteTopic(this.#context, callOf(call, request, forwarded), { name, topicId: optionalTopicIdFromBytes(request.topicId) }),
      done: ({ topicId, index }) => {
        response.topicId = topicIdToBytes(topicId);
        response.metadataIndex = BigInt(index);
      },
    });
  }

  alterTopicConfigs(request: AlterTopicConfigsRequest, call: CallContext) {
    const response = create(AlterTopicConfigsResponseSchema);
    const { name, remove, validateOnly, forwarded } = request;
    const before = request.before && configsFromWire(request.before.configs);
    const change = { name, set: configsFromWire(request.set), remove, validateOnly, before };
    return this.#respond(response, call, {
      work: () => alterTopicConfigs(this.#context, callOf(call, request, forwarded), change),
      done: ({ configs, index }) => {
        response.configs = configEntries(configs);
        response.metadataIndex = BigInt(index);
      },
    });
  }

  allocateProducerId(request: AllocateProducerIdRequest, call: CallContext) {
    const response = create(AllocateProducerIdResponseSchema);
    return this.#respond(response, call, {
      work: () => allocateProducerIds(this.#context, callOf(call, request, request.forwarded), request.count),
      done: ({ first, count }) => {
        response.firstProducerId = BigInt(first);
        response.count = count;
      },
    });
  }

  reassignPartitions(request: ReassignPartitionsRequest, call: CallContext) {
    const response = create(ReassignPartitionsResponseSchema);
    const { validateOnly, forwarded } = request;
    const changes = () =>
      request.partitions.map(({ topic, topicId, partition, brokers, cancel, unpinned }) => ({
        topic,
        topicId: optionalTopicIdFromBytes(topicId),
        partition,
        brokers: cancel ? undefined : (brokers as BrokerId[]),
        pin: !unpinned,
      }));
    return this.#respond(response, call, {
      work: () => reassignPartitions(this.#context, callOf(call, request, forwarded), changes(), { validateOnly }),
      done: ({ index }) => {
        response.metadataIndex = BigInt(index);
      },
    });
  }

  operate(request: OperateRequest, call: CallContext) {
    const response = create(OperateResponseSchema);
    const { validateOnly, forwarded } = request;
    return this.#respond(response, call, {
      work: async () => {
        // Only brokers may choose a topic's id. With the id of a deleted topic, a user could reach the remaining data of another user's
        // topic.
        if (request.operation.case === 'placeTopic') this.#context.broker.authorizer.check(callerOf(call), 'act-as-broker');
        const ownCall = callOf(call, request, forwarded);
        let operation = operationFromWire(request);
        if (operation.type === 'recoverPartition' && operation.empty !== undefined && !forwarded)
          operation = { ...operation, empty: await this.#context.broker.late.features.value.surveyPartition(ownCall, operation) };
        return operate(this.#context, ownCall, operation, { validateOnly });
      },
      done: ({ index }) => {
        response.metadataIndex = BigInt(index);
      },
    });
  }

  listReassignments({ topics }: ListReassignmentsRequest, call: CallContext) {
    const { broker } = this.#context;
    try {
      const ongoing = listReassignments(broker, callerOf(call), topics.length === 0 ? undefined : topics);
      const partitions = ongoing.map(({ topicId, replicas, target, reason = '', ...partition }) =>
        create(OngoingReassignmentSchema, {
          ...partition,
          reason,
          topicId: topicIdToBytes(topicId),
          replicas: [...replicas],
          target: [...target],
        }),
      );
      return create(ListReassignmentsResponseSchema, { partitions });
    } catch (error) {
      return create(ListReassignmentsResponseSchema, { error: errorForClient(broker, call.listener, error) });
    }
  }

  /** Lists the topics that the caller may describe, and that the pattern matches unless it is empty. */
  #allTopics(caller: Caller, pattern = ''): TopicMetadata[] {
    const { broker } = this.#context;
    const matches = pattern === '' ? () => true : compileSubscription(pattern);
    const topics = visibleTopics(broker, caller).filter(({ name }) => matches(name));
    return topics.map((topic) => topicToWire(withVisibleSettings(broker, caller, topic)));
  }

  #topicToWire({ name, topic, error }: NamedTopic, caller: Caller): TopicMetadata {
    const { broker } = this.#context;
    if (topic !== undefined) return topicToWire(withVisibleSettings(broker, caller, topic));
    return create(TopicMetadataSchema, { name, error: toWireError(error, broker.metadata.image, caller.listener) });
  }

  /**
   * Runs `work`, and fills in the response: `done` stores the result in it, and a failure is stored as its error. The response has both if
   * the controller made a decision, but this broker did not see that decision applied.
   */
  async #respond<R extends { error?: WireError | undefined }, D>(
    response: R,
    call: CallContext,
    { work, done }: { readonly work: () => Promise<D>; readonly done: (result: D) => void },
  ): Promise<R> {
    try {
      done(await work());
    } catch (error) {
      if (error instanceof UnseenDecisionError) done(error.decision as D);
      response.error = this.#errorToWire(error, call);
    }
    return response;
  }

  /** Encodes an error, and adds the controller's address to NOT_CONTROLLER. */
  #errorToWire(error: unknown, { listener }: CallContext): WireError {
    const wire = errorForClient(this.#context.broker, listener, error);
    const hint = this.#context.hint();
    if (error instanceof FlotillaError && error.code === 'NOT_CONTROLLER' && hint !== undefined)
      wire.leader = create(LeaderHintSchema, hint);
    return wire;
  }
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
