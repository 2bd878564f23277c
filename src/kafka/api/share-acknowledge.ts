/** ShareAcknowledge: a member of a share group accepts, releases or rejects records, or renews their locks. It may close its session. */
import { defineApi } from '../api.ts';
import { leaderIdAndEpoch, NamedLeaders, nodeEndpoints } from '../leaders.ts';
import { acknowledge, acknowledgedTopics, partitionsOf } from '../share/acknowledgements.ts';
import { byTopicId, partitionError } from '../share/responses.ts';
import { CLOSED, CLOSES, continueSession, sessionNameOf } from '../share/sessions.ts';
import { boolean, int16, int32, string, uuid } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const partition = struct({ partitionIndex: int32, errorCode: int16, errorMessage: nullable(string), currentLeader: leaderIdAndEpoch });

export const shareAcknowledge = defineApi({
  key: 79,
  name: 'ShareAcknowledge',
  versions: [1, 2],
  flexibleSince: 0,
  request: struct({
    groupId: nullable(string),
    memberId: nullable(string),
    shareSessionEpoch: int32,
    isRenewAck: from(2, boolean),
    topics: acknowledgedTopics,
  }),
  response: struct({
    throttleTimeMs: from(0, int32),
    errorCode: int16,
    errorMessage: nullable(string),
    acquisitionLockTimeoutMs: from(2, int32),
    responses: array(struct({ topicId: uuid, partitions: array(partition) })),
    nodeEndpoints,
  }),
  handle: async (requested, call) => {
    const { deliveries } = call.operations;
    const { groupId, memberId } = sessionNameOf(requested);
    const worker = { groupId, caller: call.caller, start: 'latest' } as const;
    deliveries.admit(worker);
    const session = continueSession(call, { groupId, memberId }, requested.shareSessionEpoch);
    const acknowledged = acknowledge(call, { worker, memberId, isRenewAck: requested.isRenewAck }, partitionsOf(requested.topics));
    if (requested.shareSessionEpoch === CLOSES) session.end(CLOSED);
    const leaders = new NamedLeaders(call);
    const responses = byTopicId(await acknowledged, (result) => ({
      partitionIndex: result.partition,
      ...partitionError(call, leaders, result.error),
    }));
    return {
      errorCode: 0,
      errorMessage: null,
      acquisitionLockTimeoutMs: deliveries.lockMs(groupId),
      responses,
      nodeEndpoints: leaders.endpoints,
    };
  },
  refuse: ({ errorCode, errorMessage }) => ({ errorCode, errorMessage, responses: [], nodeEndpoints: [] }),
});
