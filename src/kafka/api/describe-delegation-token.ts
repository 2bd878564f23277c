/** DescribeDelegationToken: the tokens that the caller may see, with their passwords, as in Kafka. */
import { defineApi } from '../api.ts';
import { NO_ERROR } from '../errors.ts';
import { holderFields, principal, principalFields, principalOf } from '../security/tokens.ts';
import { bytes, int16, int32, int64, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

export const describeDelegationToken = defineApi({
  key: 41,
  name: 'DescribeDelegationToken',
  versions: [1, 3],
  flexibleSince: 2,
  request: struct({ owners: nullable(array(principal)) }),
  response: struct({
    errorCode: int16,
    tokens: array(
      struct({
        principalType: string,
        principalName: string,
        tokenRequesterPrincipalType: from(3, string),
        tokenRequesterPrincipalName: from(3, string),
        issueTimestamp: int64,
        expiryTimestamp: int64,
        maxTimestamp: int64,
        tokenId: string,
        hmac: bytes,
        renewers: array(principal),
      }),
    ),
    throttleTimeMs: from(0, int32),
  }),
  handle: ({ owners }, { operations, caller }) => ({
    errorCode: NO_ERROR,
    tokens: operations.delegationTokens.describe(caller, owners?.map(principalOf)).map((token) => ({
      ...holderFields(token),
      issueTimestamp: token.issuedMs,
      expiryTimestamp: token.expiresMs,
      maxTimestamp: token.maxExpiresMs,
      tokenId: token.tokenId,
      hmac: token.hmac,
      renewers: token.renewers.map(principalFields),
    })),
  }),
  refuse: ({ errorCode }) => ({ errorCode, tokens: [] }),
});
