/** CreateDelegationToken: for the caller, or from version 3 on for another user. */
import { defineApi, type KafkaCall } from '../api.ts';
import { NO_ERROR } from '../errors.ts';
import { holderFields, NO_TIME, principal, principalOf } from '../security/tokens.ts';
import type { Read } from '../wire/codec.ts';
import { bytes, int16, int32, int64, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const request = struct({
  ownerPrincipalType: from(3, nullable(string)),
  ownerPrincipalName: from(3, nullable(string)),
  renewers: array(principal),
  maxLifetimeMs: int64,
});

export const createDelegationToken = defineApi({
  key: 38,
  name: 'CreateDelegationToken',
  versions: [1, 3],
  flexibleSince: 2,
  request,
  response: struct({
    errorCode: int16,
    principalType: string,
    principalName: string,
    tokenRequesterPrincipalType: from(3, string),
    tokenRequesterPrincipalName: from(3, string),
    issueTimestampMs: int64,
    expiryTimestampMs: int64,
    maxTimestampMs: int64,
    tokenId: string,
    hmac: bytes,
    throttleTimeMs: from(0, int32),
  }),
  handle: async (requested, call) => {
    const wanted = {
      owner: ownerOf(requested, call),
      renewers: requested.renewers.map(principalOf),
      maxLifetimeMs: requested.maxLifetimeMs,
    };
    const token = await call.operations.delegationTokens.create(call, wanted);
    const times = { issueTimestampMs: token.issuedMs, expiryTimestampMs: token.expiresMs, maxTimestampMs: token.maxExpiresMs };
    return { errorCode: NO_ERROR, ...holderFields(token), ...times, tokenId: token.tokenId, hmac: token.hmac };
  },
  refuse: ({ errorCode }, requested, call) => ({
    errorCode,
    ...holderFields({ owner: ownerOf(requested, call), requester: call.caller.principal }),
    issueTimestampMs: NO_TIME,
    expiryTimestampMs: NO_TIME,
    maxTimestampMs: NO_TIME,
    tokenId: '',
    hmac: new Uint8Array(),
  }),
});

function ownerOf({ ownerPrincipalType, ownerPrincipalName }: Read<typeof request>, { caller }: KafkaCall): string {
  return ownerPrincipalName
    ? principalOf({ principalType: ownerPrincipalType ?? '', principalName: ownerPrincipalName })
    : caller.principal;
}
