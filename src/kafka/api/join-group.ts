/**
 * JoinGroup: a classic-protocol member joins, and waits for all other members to join. The response can take as long as their rebalance
 * timeout.
 */
import { MemberIdRequiredError } from '../../broker/operations/groups/classic-groups.ts';
import { defineApi } from '../api.ts';
import { groupError, toGroupError } from '../groups/errors.ts';
import { boolean, bytes, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

/** From this version on, a member receives its id before it joins. */
const KNOWN_IDS = 4;
/** From this version on, a returning leader can be told to skip the assignment. */
const SKIPPED_ASSIGNMENTS = 9;

const NOT_IN = { generationId: -1, protocolType: null, leader: '', members: [] } as const;

export const joinGroup = defineApi({
  key: 11,
  name: 'JoinGroup',
  versions: [0, 9],
  flexibleSince: 6,
  request: struct({
    groupId: string,
    sessionTimeoutMs: int32,
    rebalanceTimeoutMs: from(1, int32, -1),
    memberId: string,
    groupInstanceId: from(5, nullable(string)),
    protocolType: string,
    protocols: array(struct({ name: string, metadata: bytes })),
    reason: from(8, nullable(string)),
  }),
  response: struct({
    throttleTimeMs: from(2, int32),
    errorCode: int16,
    generationId: int32,
    protocolType: from(7, nullable(string)),
    protocolName: nullable(string, 7),
    leader: string,
    skipAssignment: from(9, boolean),
    memberId: string,
    members: array(struct({ memberId: string, groupInstanceId: from(5, nullable(string)), metadata: bytes })),
  }),
  handle: async ({ groupInstanceId, reason: _reason, ...requested }, call) => {
    const { version, operations } = call;
    const join = {
      ...requested,
      instanceId: groupInstanceId ?? '',
      requireKnownMemberId: version >= KNOWN_IDS,
      canSkipAssignment: version >= SKIPPED_ASSIGNMENTS,
    };
    try {
      const { generation, protocol, members, ...joined } = await operations.classicGroups.joinGroup(join, call);
      const responseMembers = members.map(({ memberId, instanceId, metadata }) => ({
        memberId,
        groupInstanceId: instanceId || null,
        metadata,
      }));
      return { ...joined, errorCode: 0, generationId: generation, protocolName: protocol, members: responseMembers };
    } catch (error) {
      if (!(error instanceof MemberIdRequiredError)) throw error;
      const { errorCode } = groupError(operations.broker, error);
      return { ...NOT_IN, errorCode, protocolName: null, memberId: error.memberId };
    }
  },
  refuse: (error, { memberId }) => ({ ...NOT_IN, errorCode: toGroupError(error).errorCode, protocolName: null, memberId }),
});
