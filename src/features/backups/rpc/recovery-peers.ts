/**
 * The service RecoveryPeers, through which a broker asks the others what remains of a partition, before that partition is restarted empty.
 */
import { type ReplicaId, topicIdFromBytes, topicIdToBytes } from '../../../base/ids.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import type { BrokerChannels } from '../../../broker/rpc/other-brokers.ts';
import { RecoveryPeers } from '../../../gen/flotilla/v1/recovery_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import { type SurveyContext, surveyThisBroker } from '../restore/lost-partition/restart-survey.ts';

export function surveyPartitionHandler(context: Omit<SurveyContext, 'surveyAt'>): [string, UnaryHandler] {
  return operationHandler(context.broker, RecoveryPeers.method.surveyPartition, async ({ topicId, partition, generation }) => {
    const survey = await surveyThisBroker(context, { topicId: topicIdFromBytes(topicId), partition, generation });
    return {
      knownEndOffset: BigInt(survey.knownEndOffset),
      unusableReplicas: survey.unusableReplicas.map(BigInt),
      queueGroups: [...survey.queueGroups],
    };
  });
}

export function surveyThrough(others: Pick<BrokerChannels, 'callPeer'>): SurveyContext['surveyAt'] {
  return async (brokerId, group, limits) => {
    const request = { ...group, topicId: topicIdToBytes(group.topicId) };
    const response = await others.callPeer(brokerId, RecoveryPeers.method.surveyPartition, request, limits);
    return {
      knownEndOffset: Number(response.knownEndOffset),
      unusableReplicas: response.unusableReplicas.map((replicaId) => Number(replicaId) as ReplicaId),
      queueGroups: response.queueGroups,
    };
  };
}
