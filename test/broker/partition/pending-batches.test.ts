import { expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { PendingBatches } from '../../../src/broker/partition/pending-batches.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

function holding() {
  const environment = new ManualEnvironment();
  const held = new PendingBatches(environment);
  const questions: PromiseWithResolvers<number>[] = [];
  /** Resolves with the serial that the batch was appended with, or with its error code. */
  const take = (producerId: number, producerEpoch: number, baseSequence: number) =>
    held
      .take({
        header: { producerId, producerEpoch, baseSequence, recordCount: 1 },
        deadlineMs: environment.monotonicMs() + 1_000,
        enlist: () => questions[questions.push(Promise.withResolvers()) - 1]!.promise,
        append: (serial) => (serial === undefined ? undefined : Promise.resolve(serial as never)),
      })
      .catch(({ code }) => code);
  return { environment, held, questions, take };
}

it.each([
  ['producer', [2, 0, 2]],
  ['epoch', [1, 1, 2]],
  ['sequence', [1, 0, 3]],
] as const)("a coordinator's refusal does not reach a waiting batch of another %s", async (_, [producerId, epoch, sequence]) => {
  const { questions, take } = holding();
  const batches = [take(1, 0, 0), take(1, 0, 1), take(producerId, epoch, sequence)];
  questions[0]!.reject(new FlotillaError('PRODUCER_FENCED', 'Fenced.'));
  await settled();
  questions[1]?.resolve(7);
  expect(await Promise.all(batches)).toEqual(['PRODUCER_FENCED', 'PRODUCER_FENCED', 7]);
});

it('after a timeout or a lost leadership, a producer asks again, and the answer to its old question is ignored', async () => {
  const { environment, held, questions, take } = holding();
  const late = take(1, 0, 0);
  environment.advance(1_000);
  const deposed = take(1, 0, 0);
  held.rejectAll(new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'Deposed.'));
  const last = take(1, 0, 0);
  expect(questions).toHaveLength(3);
  for (const [serial, { resolve }] of questions.entries()) resolve(serial);
  expect([await late, await deposed, await last, environment.timers]).toEqual(['REQUEST_TIMED_OUT', 'NOT_LEADER_OR_FOLLOWER', 2, 0]);
});
