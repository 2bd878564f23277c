/** UnregisterBroker: removes a broker permanently. Its replicas are moved first, so the removal completes some time after the response. */
import type { BrokerId } from '../../base/ids.ts';
import { operate } from '../../broker/operations/cluster/cluster.ts';
import { defineApi } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { int16, int32, string } from '../wire/primitives.ts';
import { from, nullable, struct } from '../wire/schema.ts';

export const unregisterBroker = defineApi({
  key: 64,
  name: 'UnregisterBroker',
  versions: [0, 0],
  flexibleSince: 0,
  request: struct({ brokerId: int32 }),
  response: struct({ throttleTimeMs: from(0, int32), errorCode: int16, errorMessage: nullable(string) }),
  handle: async ({ brokerId }, call) => {
    const operation = { type: 'changeBrokerState', brokerId: brokerId as BrokerId, state: 'decommissioning', force: false } as const;
    await operate(call.operations, call, operation, { validateOnly: false });
    return outcomeOf(undefined);
  },
  refuse: ({ errorCode, errorMessage }) => ({ errorCode, errorMessage }),
});
