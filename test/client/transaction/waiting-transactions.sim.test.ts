import { expect, it } from 'vitest';
import { MAX_WAITING_TRANSACTIONS } from '../../../src/client/transaction/runner.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';

it('the queue of transactions has all its room after calls that were aborted, refused by a timeout, or run', async () => {
  const brokers = new ScriptedBrokers(1);
  const producer = (await brokers.client()).producer({ transactionTimeoutMs: 5_000 });
  const outcomeOf = (work: () => unknown, signal?: AbortSignal) => producer.transaction(work, { signal }).catch(({ code }) => code);
  const overfill = (signal?: AbortSignal) =>
    Promise.all(Array.from({ length: MAX_WAITING_TRANSACTIONS + 1 }, () => outcomeOf(() => 'ran', signal)));
  const countsOf = async (outcomes: Promise<unknown[]>) =>
    [...Map.groupBy(await brokers.settle(outcomes), (each) => each)].map(([outcome, all]) => [outcome, all.length]);
  const all = (outcome: string) => [
    [outcome, MAX_WAITING_TRANSACTIONS],
    ['THROTTLING_QUOTA_EXCEEDED', 1],
  ];

  const hanging = outcomeOf(() => new Promise(() => {}));
  const leaving = new AbortController();
  const left = overfill(leaving.signal);
  leaving.abort();
  expect(await countsOf(left)).toEqual(all('ABORTED'));
  expect(await countsOf(overfill())).toEqual(all('TRANSACTION_ABORTED'));
  await brokers.settle(hanging);
  void outcomeOf(() => 'first');
  expect(await countsOf(overfill())).toEqual(all('ran'));
});
