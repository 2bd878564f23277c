import { expect, test } from 'vitest';
import { FlotillaError } from '../../../../src/base/errors.ts';
import { CommitQueue, MAX_WAITING_COMMITS } from '../../../../src/coordinator/group/offsets/commit-queue.ts';
import { noGroups } from '../../../../src/coordinator/group/state/apply.ts';
import { partitionKey } from '../../../../src/coordinator/group/state/partition-key.ts';
import { uuid } from '../../../metadata/arbitrary.ts';

test('the commit queue takes the same number in every flood, whether the earlier ones were written or failed', async () => {
  let failure: FlotillaError | undefined;
  const queue = new CommitQueue({
    run: async (operation) => {
      if (failure !== undefined) throw failure;
      return operation(noGroups).response;
    },
    nowMs: () => 0,
  });
  const key = partitionKey(uuid(1), 0);
  /** Counts the outcomes. One commit is in flight, so the last two do not fit. */
  const flood = async () => {
    const counts: Record<string, number> = {};
    const commits = Array.from({ length: MAX_WAITING_COMMITS + 3 }, async (_, offset) => {
      const offsets = new Map([[key, { offset, leaderEpoch: 1, metadata: '', acknowledged: [], rewind: true }]]);
      const outcome = await queue.commit({ groupId: 'g', memberId: '', memberEpoch: 0, offsets }).then(
        (results) => (JSON.stringify(results.get(key)) === JSON.stringify({ offset }) ? 'written' : 'wrong result'),
        ({ code }: FlotillaError) => code,
      );
      counts[outcome] = (counts[outcome] ?? 0) + 1;
    });
    await Promise.all(commits);
    return counts;
  };
  for (const outcome of ['written', 'NOT_COORDINATOR', 'REQUEST_TIMED_OUT', 'written'] as const) {
    failure = outcome === 'written' ? undefined : new FlotillaError(outcome, 'The entry failed.');
    expect(await flood()).toEqual({ [outcome]: MAX_WAITING_COMMITS + 1, THROTTLING_QUOTA_EXCEEDED: 2 });
  }
});
