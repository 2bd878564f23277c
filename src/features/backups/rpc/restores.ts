/** The gRPC services for restoring backups: Restores for clients, and RestorePeers between brokers. */
import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../../base/errors.ts';
import { type BrokerId, type ClusterId, topicIdFromBytes, topicIdToBytes } from '../../../base/ids.ts';
import { isObjectLost, RemoteStorageError } from '../../../base/object-store.ts';
import { type Call, type CallLimits, withCallTimeout } from '../../../broker/operations/call.ts';
import { awaitMetadata } from '../../../broker/operations/decisions.ts';
import { awaitsBackup } from '../../../broker/partition/seeding.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import type { BrokerChannels } from '../../../broker/rpc/other-brokers.ts';
import type { RestoreReport } from '../../../contracts/restore.ts';
import { optionalTopicIdFromBytes } from '../../../controller/wire.ts';
import {
  type DecideRestoreRequest,
  DecideRestoreRequestSchema,
  RestorePeers,
  type RestoreResponse,
  RestoreResponseSchema,
  Restores,
} from '../../../gen/flotilla/v1/restore_pb.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import { claimedGroups } from '../../../security/groups.ts';
import { type PartitionRestoreContext, restorePartition } from '../restore/lost-partition/partition-restore.ts';
import { restoreCluster } from '../restore/operations/cluster.ts';
import { computeDefaults } from '../restore/operations/cluster-defaults.ts';
import type { RestoreContext } from '../restore/operations/context.ts';
import { carryOffsets } from '../restore/operations/group-offsets.ts';
import { restoreTopic } from '../restore/operations/topic.ts';
import type { Seeder } from '../restore/seeder.ts';

const MAX_PROBLEMS = 10;

export function restoreHandlers(
  given: Omit<RestoreContext, 'carryAt' | 'defaultsAt'>,
  others: BrokerChannels,
  seeder: Seeder,
): [string, UnaryHandler][] {
  const { broker } = given.operations;
  const carryAt: RestoreContext['carryAt'] = async (brokerId, { topicId, to, ...rest }, limits) => {
    const topics = { topicId: topicIdToBytes(topicId), newTopicId: topicIdToBytes(to.topicId), newName: to.name };
    await others.callPeer(brokerId, RestorePeers.method.carryOffsets, { ...rest, ...topics }, limits);
  };
  const defaultsAt: RestoreContext['defaultsAt'] = async (brokerId, request, limits) => {
    const { defaults, largestBatchBytes } = await others.callPeer(brokerId, RestorePeers.method.describeDefaults, request, limits);
    return { values: new Map(Object.entries(defaults)), largestBatchBytes };
  };
  const context = { ...given, carryAt, defaultsAt };
  return [
    operationHandler(broker, Restores.method.restoreCluster, (value, call) => restore(context, others, { case: 'cluster', value }, call)),
    operationHandler(broker, Restores.method.restoreTopic, (value, call) => restore(context, others, { case: 'topic', value }, call)),
    operationHandler(broker, Restores.method.describeRestore, async ({ topic, partition, metadataIndex }, { caller, signal }) => {
      await awaitMetadata(broker, Number(metadataIndex), signal ?? given.operations.stopping);
      broker.authorizer.require(caller, 'describe-restore');
      return progressOf(broker.metadata.image, seeder, topic, partition);
    }),
    operationHandler(broker, RestorePeers.method.decideRestore, (request, call) =>
      withRestoreTimeout(context, call, (limits) => decide(context, request, limits)),
    ),
    operationHandler(broker, RestorePeers.method.describeDefaults, async (request) => {
      const { values, largestBatchBytes } = computeDefaults(given.operations.dynamic.file, request);
      return { defaults: Object.fromEntries(values), largestBatchBytes };
    }),
    operationHandler(broker, RestorePeers.method.carryOffsets, async (wire, call) => {
      const { partition, origin, clusterId, backupId, topicId, newTopicId, newName } = wire;
      const to = { topicId: topicIdFromBytes(newTopicId), name: newName };
      const request = { partition, origin, clusterId: clusterId as ClusterId, backupId, topicId: topicIdFromBytes(topicId), to };
      await withRestoreTimeout(context, call, (limits) => carryOffsets(context, request, limits));
      return {};
    }),
  ];
}

export function restorePartitionHandler(context: PartitionRestoreContext): [string, UnaryHandler] {
  const { broker } = context;
  return operationHandler(broker, Restores.method.restorePartition, async (wire, call) => {
    const { topic, partition, generation, term, backupId, validateOnly, allowIncomplete, force } = wire;
    const target = { topic, topicId: optionalTopicIdFromBytes(wire.topicId), partition, generation, term };
    const request = { ...target, backupId, validateOnly, allowIncomplete, force };
    const report = await withRestoreTimeout({ operations: context }, call, ({ signal }) =>
      restorePartition(context, call, request, signal),
    );
    return reportToWire(report, broker.metadata.image.index);
  });
}

async function restore(context: RestoreContext, others: BrokerChannels, of: DecideRestoreRequest['of'], call: Call) {
  const { broker, hint } = context.operations;
  const { caller } = call;
  broker.authorizer.require(caller, 'restore');
  const claimed = [...claimedGroups(broker.metadata.image.security, caller)];
  const request = create(DecideRestoreRequestSchema, { of, principal: caller.principal, host: caller.host, claimedGroups: claimed });
  const at = (hint()?.brokerId ?? broker.config.nodeId) as BrokerId;
  const response = await withRestoreTimeout(context, call, (limits) =>
    at === broker.config.nodeId
      ? decide(context, request, limits)
      : others.callPeer(at, RestorePeers.method.decideRestore, request, limits),
  );
  const { clusterId, backupId, notes } = response;
  const what = of.case === 'topic' ? { topic: of.value.name, newName: of.value.newName } : { url: of.value?.url };
  if (!of.value?.validateOnly && !response.isRepeat)
    broker.audit.changed(caller, `${of.case}-restored`, { ...what, clusterId, backupId, notes });
  return response;
}

async function decide(context: RestoreContext, request: DecideRestoreRequest, limits: CallLimits): Promise<RestoreResponse> {
  const { of } = request;
  if (of.case === undefined) throw new FlotillaError('INVALID_REQUEST', 'The request names nothing to restore.');
  const report = of.case === 'cluster' ? restoreCluster(context, of.value, request, limits) : restoreTopic(context, of.value, limits);
  return reportToWire(await report, context.operations.broker.metadata.image.index);
}

/**
 * Runs the work within the call's timeout, and makes lasting errors of the store non-retriable. Most of them need an operator, and clients
 * would otherwise retry until their timeout.
 */
async function withRestoreTimeout<T>(
  { operations }: { readonly operations: Pick<RestoreContext['operations'], 'broker'> },
  call: Call,
  work: (limits: CallLimits) => Promise<T>,
): Promise<T> {
  try {
    return await withCallTimeout(operations.broker, call, 'the restore', work);
  } catch (error) {
    if (!(error instanceof RemoteStorageError) || error.reason === 'unavailable') throw error;
    throw new FlotillaError(isObjectLost(error) ? 'RESOURCE_NOT_FOUND' : 'INVALID_CONFIG', error.message, { cause: error });
  }
}

function reportToWire({ topics, stale, connectors, notes, lost, excluded, ...backup }: RestoreReport, index: number): RestoreResponse {
  return create(RestoreResponseSchema, {
    ...backup,
    metadataIndex: BigInt(index),
    topics: topics.map((topic) => ({ ...topic, partitions: [...topic.partitions] })),
    stale: [...stale],
    excluded: [...excluded],
    connectors: [...connectors],
    notes: [...notes],
    lost: [...lost],
  });
}

/**
 * Reports how many partitions of a topic still wait to be restored, and their problems. An empty name means all topics, and `only` selects
 * one partition.
 */
function progressOf({ topics }: MetadataImage, seeder: Seeder, name: string, only: number | undefined) {
  const isWanted = ({ partition }: { readonly partition: number }) => only === undefined || partition === only;
  const wanted = [...topics.values()].filter((topic) => ['', topic.name].includes(name));
  const waiting = wanted.flatMap((topic) =>
    topic.partitions.filter((partition) => isWanted(partition) && awaitsBackup(topic, partition)),
  ).length;
  const all = [...seeder.problems.values()].filter(isWanted).filter(({ topic }) => ['', topic].includes(name));
  const shown = all.sort((a, b) => Number(b.isLasting) - Number(a.isLasting)).slice(0, MAX_PROBLEMS);
  const problems = shown.map(({ topic, partition, message }) => `${topic}/${partition}: ${message}`);
  const partitions = wanted.reduce((sum, topic) => sum + (topic.source === undefined ? 0 : topic.partitions.length), 0);
  return { partitions, waiting, problems, isLasting: shown.some(({ isLasting }) => isLasting) };
}
