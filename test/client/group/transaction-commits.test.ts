import { expect, it } from 'vitest';
import { TransactionCommits } from '../../../src/client/group/transaction-commits.ts';
import { settled } from '../../broker/manual-environment.ts';

it("a transaction gets its offsets only after the subscription's own commit, which would win if it arrived later", async () => {
  const own = Promise.withResolvers<void>();
  const commits = new TransactionCommits({ group: 'g', identity: () => ({ memberId: 'm', epoch: 1 }), committed: () => own.promise });
  const reserving = commits.reserve([], new AbortController().signal);
  expect(await Promise.race([reserving, settled().then(() => 'waits')])).toBe('waits');
  own.resolve();
  expect((await reserving).commit).toMatchObject({ group: 'g', memberId: 'm' });
});
