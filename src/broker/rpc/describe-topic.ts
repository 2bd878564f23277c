/** DescribeTopic of the Admin service, including the messages that brokers exchange for it. */

import { create } from '@bufbuild/protobuf';
import { ErrorCodes } from '../../base/errors.ts';
import { type BrokerId, topicIdToBytes } from '../../base/ids.ts';
import { slicesOf } from '../../base/slices.ts';
import { configsFromWire } from '../../controller/wire.ts';
import {
  Admin,
  AssumedChangeSchema,
  type AssumedChange as AssumedOnWire,
  PartitionDescriptionSchema,
  type PartitionDescription as PartitionOnWire,
  SegmentDescriptionSchema,
} from '../../gen/flotilla/v1/admin_pb.ts';
import type { Error as WireError } from '../../gen/flotilla/v1/common_pb.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import type { AssumedChange, ClusterContext, LeaderLogDescription, PartitionDescription } from '../operations/other-brokers.ts';
import { describeTopic } from '../operations/topics/describe-topic.ts';
import { SharedNotLeaderErrors } from '../partition/not-leader.ts';
import { loadFromWire, loadToWire } from './load.ts';
import { operationHandler } from './operation-handler.ts';
import { configEntries, mirrorFieldsToWire, recoveriesToWire } from './topic-view.ts';
import { fromWireError, toWireError } from './wire.ts';

export function describeTopicHandler(cluster: ClusterContext): [string, UnaryHandler] {
  const { broker } = cluster;
  return operationHandler(broker, Admin.method.describeTopic, async (request, call) => {
    const { name, includeSegments } = request;
    const assumed = request.assumed && assumedFromWire(request.assumed);
    const { topic, partitions } = await describeTopic(cluster, call, { name, includeSegments, assumed });
    const onWire: PartitionOnWire[] = [];
    for await (const slice of slicesOf(partitions, broker.environment))
      for (const partition of slice) onWire.push(partitionToWire(partition, broker.metadata.image, call.caller.listener));
    return {
      name: topic.name,
      topicId: topicIdToBytes(topic.topicId),
      configs: configEntries(topic.configs),
      partitions: onWire,
      ...mirrorFieldsToWire(topic),
    };
  });
}

function assumedFromWire({ of, set, remove }: AssumedOnWire): AssumedChange {
  return { owner: of.case === 'brokerId' ? (of.value as BrokerId) : (of.case ?? 'topic'), set: configsFromWire(set), remove };
}

export function assumedToWire({ owner, set, remove }: AssumedChange): AssumedOnWire {
  const of: AssumedOnWire['of'] =
    owner === 'topic' ? { case: undefined } : owner === 'cluster' ? { case: owner, value: true } : { case: 'brokerId', value: owner };
  return create(AssumedChangeSchema, { of, set: configEntries(set), remove: [...remove] });
}

function partitionToWire(description: PartitionDescription, image: MetadataImage, listener: string): PartitionOnWire {
  const { partition, leader = 0, leaderEpoch, replicas, recoveries, log, error } = description;
  return create(PartitionDescriptionSchema, {
    partition,
    leader,
    leaderEpoch,
    replicas: [...replicas],
    recoveries: recoveriesToWire(recoveries),
    logStartOffset: BigInt(log?.logStartOffset ?? -1),
    highWatermark: BigInt(log?.highWatermark ?? -1),
    ...(log !== undefined && logToWire(log)),
    ...(error !== undefined && { error: toWireError(error, image, listener) }),
  });
}

function logToWire({
  lastStableOffset,
  openTransactions,
  sizeBytes,
  inSync,
  load,
  tiers,
  segments,
  isMirror,
  effect,
}: LeaderLogDescription) {
  return {
    isMirror: isMirror === true,
    lastStableOffset: BigInt(lastStableOffset),
    openTransactions: openTransactions.map(({ producerId, epoch, firstOffset, ageMs }) => ({
      producerId: BigInt(producerId),
      epoch,
      firstOffset: BigInt(firstOffset),
      ageMs: BigInt(Math.round(ageMs)),
    })),
    sizeBytes: BigInt(sizeBytes),
    inSync: [...inSync],
    ...(load !== undefined && { load: loadToWire(load) }),
    ...(tiers !== undefined && { tiers }),
    ...(effect !== undefined && { effect: { ...effect, retainedFrom: BigInt(effect.retainedFrom) } }),
    segments: segments.map(({ nextOffset, sizeBytes, maxTimestampMs }) =>
      create(SegmentDescriptionSchema, {
        nextOffset: BigInt(nextOffset),
        sizeBytes: BigInt(sizeBytes),
        maxTimestampMs: BigInt(maxTimestampMs),
      }),
    ),
  };
}

/** Decodes the partitions in another broker's response. */
export function partitionsFromWire(partitions: readonly PartitionOnWire[]): PartitionDescription[] {
  const errors = new SharedNotLeaderErrors();
  return partitions.map((described) => partitionFromWire(described, errors));
}

function partitionFromWire(described: PartitionOnWire, errors: SharedNotLeaderErrors): PartitionDescription {
  const { partition, leader, leaderEpoch, replicas, recoveries, logStartOffset, error } = described;
  return {
    partition,
    leader: leader === 0 ? undefined : (leader as BrokerId),
    leaderEpoch,
    replicas: replicas as BrokerId[],
    recoveries: recoveries.map(({ generation, brokerId, endOffset, atMs, restart }) => ({
      groupGeneration: generation,
      brokerId: brokerId as BrokerId,
      endOffset: Number(endOffset),
      atMs: Number(atMs),
      ...(restart && {
        restart: {
          startOffset: Number(restart.startOffset),
          knownEndOffset: Number(restart.knownEndOffset),
          bucketEndOffset: Number(restart.bucketEndOffset),
          ...(restart.backupId !== '' && { backup: { backupId: restart.backupId, capturedAtMs: Number(restart.backupTimeMs) } }),
        },
      }),
    })),
    log: logStartOffset < 0n ? undefined : logFromWire(described),
    error: error && partitionError(error, errors),
  };
}

function logFromWire(described: PartitionOnWire): LeaderLogDescription {
  const {
    logStartOffset,
    highWatermark,
    lastStableOffset = highWatermark,
    openTransactions,
    sizeBytes,
    inSync,
    load,
    segments,
    effect,
  } = described;
  return {
    logStartOffset: Number(logStartOffset),
    highWatermark: Number(highWatermark),
    lastStableOffset: Number(lastStableOffset),
    openTransactions: openTransactions.map(({ producerId, epoch, firstOffset, ageMs }) => ({
      producerId: Number(producerId),
      epoch,
      firstOffset: Number(firstOffset),
      ageMs: Number(ageMs),
    })),
    sizeBytes: Number(sizeBytes),
    inSync,
    load: load && loadFromWire(load),
    tiers: described.tiers,
    ...(effect && { effect: { retainedFrom: Number(effect.retainedFrom), startsCompaction: effect.startsCompaction } }),
    ...(described.isMirror && { isMirror: true }),
    segments: segments.map(({ nextOffset, sizeBytes, maxTimestampMs }) => ({
      nextOffset: Number(nextOffset),
      sizeBytes: Number(sizeBytes),
      maxTimestampMs: Number(maxTimestampMs),
    })),
  };
}

/** Decodes a partition's error. It keeps the leader hint, so that the caller gets the leader's address on its own listener. */
function partitionError(error: WireError, errors: SharedNotLeaderErrors) {
  const { code, message, leader } = error;
  if (code !== ErrorCodes.NOT_LEADER_OR_FOLLOWER.code || leader === undefined) return fromWireError(error);
  return errors.of(message, { brokerId: leader.brokerId as BrokerId, leaderEpoch: leader.leaderEpoch });
}
