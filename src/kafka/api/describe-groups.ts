/** DescribeGroups: describes classic-protocol groups and empty consumer groups. */
import { FlotillaError } from '../../base/errors.ts';
import type { DescribedGroup } from '../../broker/operations/groups/groups.ts';
import { defineApi, type KafkaCall } from '../api.ts';
import { AUTHORIZED_OPERATIONS_OMITTED, authorizedOperations } from '../authorized-operations.ts';
import { groupError, toGroupError } from '../groups/errors.ts';
import { hostOf, protocolTypeOf, stateOf, typeOf } from '../groups/views.ts';
import { answerEach } from '../items.ts';
import type { Written } from '../wire/codec.ts';
import { boolean, bytes, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

/** From this version on, an unknown group is an error. Earlier versions report it as dead. */
const MISSING_IS_AN_ERROR = 6;

const member = struct({
  memberId: string,
  groupInstanceId: from(4, nullable(string)),
  clientId: string,
  clientHost: string,
  memberMetadata: bytes,
  memberAssignment: bytes,
});

const group = struct({
  errorCode: int16,
  errorMessage: from(6, nullable(string)),
  groupId: string,
  groupState: string,
  protocolType: string,
  protocolData: string,
  members: array(member),
  authorizedOperations: from(3, int32, AUTHORIZED_OPERATIONS_OMITTED),
});

const NOTHING = { groupState: '', protocolType: '', protocolData: '', members: [] } as const;
const DEAD = { ...NOTHING, groupState: 'Dead' } as const;

export const describeGroups = defineApi({
  key: 15,
  name: 'DescribeGroups',
  versions: [0, 6],
  flexibleSince: 5,
  request: struct({ groups: array(string), includeAuthorizedOperations: from(3, boolean) }),
  response: struct({ throttleTimeMs: from(1, int32), groups: array(group) }),
  handle: async ({ groups, includeAuthorizedOperations }, call) => ({
    groups: await answerEach(call, groups, async (groupId) => {
      const described = await describeGroup(groupId, call);
      if (!includeAuthorizedOperations || described.errorCode !== 0) return described;
      return { ...described, authorizedOperations: authorizedOperations(call, 'group', groupId) };
    }),
  }),
  refuse: (error, { groups }) => {
    const { errorCode, errorMessage } = toGroupError(error);
    return { groups: groups.map((groupId) => ({ ...NOTHING, groupId, errorCode, errorMessage })) };
  },
});

async function describeGroup(groupId: string, call: KafkaCall): Promise<Written<typeof group>> {
  const { broker, groups } = call.operations;
  try {
    const described = await groups.describeGroup(groupId, call);
    const type = typeOf(described);
    if (type === 'classic' || (type === 'consumer' && described.size === 0)) return viewOf(groupId, described);
    throw new FlotillaError('GROUP_ID_NOT_FOUND', `Group ${groupId} is not a classic group.`);
  } catch (error) {
    const { errorCode, errorMessage, cause } = groupError(broker, error);
    if (cause.code !== 'GROUP_ID_NOT_FOUND') return { ...NOTHING, groupId, errorCode, errorMessage };
    return call.version < MISSING_IS_AN_ERROR ? { ...DEAD, groupId, errorCode: 0 } : { ...DEAD, groupId, errorCode, errorMessage };
  }
}

/**
 * Describes a classic group. Member metadata and assignments are included only if it is stable, because otherwise they are about to change.
 */
function viewOf(groupId: string, described: DescribedGroup): Written<typeof group> {
  const { classic } = described;
  const isStable = classic?.phase === 'stable';
  const none = new Uint8Array();
  return {
    errorCode: 0,
    groupId,
    groupState: stateOf(described),
    protocolType: protocolTypeOf(described),
    protocolData: isStable ? classic.protocol : '',
    members: (classic?.members ?? []).map(({ memberId, instanceId, clientId, host, metadata, assignment }) => ({
      memberId,
      groupInstanceId: instanceId || null,
      clientId,
      clientHost: hostOf({ host }),
      memberMetadata: isStable ? metadata : none,
      memberAssignment: isStable ? assignment : none,
    })),
  };
}
