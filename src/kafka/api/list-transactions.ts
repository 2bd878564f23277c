/** ListTransactions: the transactional ids that this broker coordinates. */
import { ErrorCodes } from '../../base/errors.ts';
import { transactionFilter } from '../../broker/operations/transactions/transaction-filter.ts';
import { defineApi } from '../api.ts';
import { NO_ERROR } from '../errors.ts';
import { coordinatorCall } from '../transactions/coordinator-call.ts';
import { coordinatorCode } from '../transactions/errors.ts';
import { idleStateNames, knownStateNames, stateNames } from '../transactions/states.ts';
import { LongArray, longArray } from '../wire/long-array.ts';
import { int16, int32, int64, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const listing = struct({ transactionalId: string, producerId: int64, transactionState: string });

export const listTransactions = defineApi({
  key: 66,
  name: 'ListTransactions',
  versions: [0, 2],
  flexibleSince: 0,
  request: struct({
    stateFilters: array(string),
    producerIdFilters: array(int64),
    durationFilter: from(1, int64, -1),
    transactionalIdPattern: from(2, nullable(string)),
  }),
  response: struct({
    throttleTimeMs: from(0, int32),
    errorCode: int16,
    unknownStateFilters: array(string),
    transactionStates: longArray(listing),
  }),
  handle: async ({ stateFilters, producerIdFilters, durationFilter, transactionalIdPattern: pattern }, call) => {
    const matches = transactionFilter({ producerIds: producerIdFilters, openForMs: durationFilter, pattern: pattern ?? '' });
    const states = new Set(stateFilters);
    const openOnly = durationFilter >= 0 || (states.size > 0 && !idleStateNames.some((name) => states.has(name)));
    const transactionStates = new LongArray(listing, { number: call.version, flexible: true });
    await call.operations.transactions.list(coordinatorCall(call), { openOnly }, (slice) =>
      transactionStates.add(
        slice
          .filter((transaction) => (states.size === 0 || states.has(stateNames[transaction.state])) && matches(transaction))
          .map(({ transactionalId, producerId, state }) => ({ transactionalId, producerId, transactionState: stateNames[state] })),
      ),
    );
    return { errorCode: NO_ERROR, unknownStateFilters: stateFilters.filter((name) => !knownStateNames.has(name)), transactionStates };
  },
  refuse: (error) => {
    const code = coordinatorCode(error);
    // Replaces NOT_COORDINATOR, because here the Java admin client retries only on COORDINATOR_LOAD_IN_PROGRESS.
    const errorCode = code === ErrorCodes.NOT_COORDINATOR.code ? ErrorCodes.COORDINATOR_LOAD_IN_PROGRESS.code : code;
    return { errorCode, unknownStateFilters: [], transactionStates: [] };
  },
});
