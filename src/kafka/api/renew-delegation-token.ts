/** RenewDelegationToken: extends a token's expiry, up to its maximum lifetime. */
import { defineApi } from '../api.ts';
import { NO_ERROR } from '../errors.ts';
import { expiryResponse, NO_TIME } from '../security/tokens.ts';
import { bytes, int64 } from '../wire/primitives.ts';
import { struct } from '../wire/schema.ts';

export const renewDelegationToken = defineApi({
  key: 39,
  name: 'RenewDelegationToken',
  versions: [1, 2],
  flexibleSince: 2,
  request: struct({ hmac: bytes, renewPeriodMs: int64 }),
  response: expiryResponse,
  handle: async ({ hmac, renewPeriodMs }, call) => ({
    errorCode: NO_ERROR,
    expiryTimestampMs: await call.operations.delegationTokens.renew(call, hmac, renewPeriodMs),
  }),
  refuse: ({ errorCode }) => ({ errorCode, expiryTimestampMs: NO_TIME }),
});
