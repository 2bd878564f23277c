import { expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { DecisionQueue, MAX_WAITING } from '../../../src/coordinator/transaction/decision-queue.ts';
import { initProducer } from '../../../src/coordinator/transaction/decisions.ts';
import { TransactionsImage } from '../../../src/coordinator/transaction/image.ts';
import { ManualEnvironment } from '../../broker/manual-environment.ts';

it('has all its room after requests that were refused, lost or answered', async () => {
  let write = (): Promise<void> => Promise.resolve();
  const queue = new DecisionQueue({ scheduler: new ManualEnvironment(), newest: () => TransactionsImage.empty, write: () => write() });
  const decision = { records: [], answer: 0 };
  const fenced = new FlotillaError('PRODUCER_FENCED', 'Fenced.');
  const overfill = async (decide = () => decision) => {
    const counts: Record<string, number> = {};
    const count = ({ code = 'answered' }) => {
      counts[code] = (counts[code] ?? 0) + 1;
    };
    const requests = Array.from({ length: MAX_WAITING + 1 }, () => queue.decide(decide).then(() => count({}), count));
    await Promise.all(requests.slice(-2));
    return counts;
  };

  const refuse = () => {
    throw fenced;
  };
  expect(await overfill(refuse)).toEqual({ PRODUCER_FENCED: MAX_WAITING, THROTTLING_QUOTA_EXCEEDED: 1 });
  write = () => Promise.reject(new FlotillaError('NOT_COORDINATOR', 'Deposed.'));
  expect(await overfill()).toEqual({ NOT_COORDINATOR: MAX_WAITING, THROTTLING_QUOTA_EXCEEDED: 1 });
  write = () => Promise.resolve();
  expect(await overfill()).toEqual({ answered: MAX_WAITING, THROTTLING_QUOTA_EXCEEDED: 1 });
});

it('splits a turn into several entries, and each decision still sees all earlier ones', async () => {
  let image = TransactionsImage.empty;
  let entries = 0;
  const queue = new DecisionQueue({
    scheduler: new ManualEnvironment(),
    newest: () => image,
    async write(records) {
      entries++;
      image = image.applied(records);
    },
  });
  const request = { transactionalId: 'x'.repeat(1_000), timeoutMs: 1 };
  const init = () => queue.decide((newest) => initProducer(newest.get(request.transactionalId), request, { nowMs: 0, newProducerId: 1 }));
  const epochs = Array.from({ length: 300 }, (_, epoch) => epoch);
  expect(await Promise.all(epochs.map(init))).toMatchObject(epochs.map((epoch) => ({ answer: { epoch } })));
  expect(entries).toBe(4);
});
