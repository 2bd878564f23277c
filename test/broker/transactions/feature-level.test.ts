import { expect, it } from 'vitest';
import { TransactionOperations } from '../../../src/broker/coordinators/transactions/operations/transactions.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import { TRANSACTIONS_LEVEL } from '../../../src/metadata/feature-levels.ts';

it("below the feature level a producer is refused, even if an ordinary topic has the coordinators' name", async () => {
  const operations = new TransactionOperations({
    context: { authorizer: { require() {} }, metadata: { image: { featureLevel: TRANSACTIONS_LEVEL - 1 } } },
    topic: { ready: async () => ({}) },
    coordinators: { found: () => ({ brokerId: 1 }) },
  } as never);
  await expect(operations.findCoordinator('pay', { caller: {} } as Call)).rejects.toMatchObject({ code: 'UNSUPPORTED_VERSION' });
});
