/** ExpireDelegationToken: ends a token now, or after a period. */
import { defineApi } from '../api.ts';
import { NO_ERROR } from '../errors.ts';
import { expiryResponse, NO_TIME } from '../security/tokens.ts';
import { bytes, int64 } from '../wire/primitives.ts';
import { struct } from '../wire/schema.ts';

export const expireDelegationToken = defineApi({
  key: 40,
  name: 'ExpireDelegationToken',
  versions: [1, 2],
  flexibleSince: 2,
  request: struct({ hmac: bytes, expiryTimePeriodMs: int64 }),
  response: expiryResponse,
  handle: async ({ hmac, expiryTimePeriodMs }, call) => ({
    errorCode: NO_ERROR,
    expiryTimestampMs: await call.operations.delegationTokens.expire(call, hmac, expiryTimePeriodMs),
  }),
  refuse: ({ errorCode }) => ({ errorCode, expiryTimestampMs: NO_TIME }),
});
