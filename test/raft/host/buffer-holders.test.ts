/** Which payloads a replica frees once they are in segments. */
import { expect, test } from 'vitest';
import { countReferences, release } from '../../../src/base/counted-buffers.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { Cluster, command } from './cluster.ts';

test.each([
  ['a batch is freed', EntryKind.batch, true, true],
  ['a command is not freed, because a state machine may keep it', EntryKind.batch, false, false],
  ['an entry of another kind is not freed, because the log may keep it', EntryKind.producerExpiry, true, false],
])('%s', async (_, kind, keepsNoPayloads, isFreed) => {
  const cluster = await Cluster.start();
  const leader = await cluster.elected();
  Object.assign(cluster.owner(leader), { keepsNoPayloads });
  const replica = cluster.replica(leader);
  const proposal = { ...command('received'), kind };
  countReferences(proposal.payload);
  const { index } = replica.propose(proposal);
  release(proposal.payload);
  expect(proposal.payload).toHaveLength('received'.length);
  await cluster.environment.run(2_000);
  expect(replica.core.entriesBetween(index, index)).toBeUndefined();
  expect(proposal.payload.length === 0).toBe(isFreed);
  cluster.assertHealthy();
});

test('a batch is not freed before its owner has read it, even if the log copies it at once', async () => {
  const cluster = await Cluster.start();
  const leader = await cluster.elected();
  const owner = Object.assign(cluster.owner(leader), { keepsNoPayloads: true });
  const replica = cluster.replica(leader);
  const { log } = replica;
  const append = log.append.bind(log);
  const apply = owner.apply.bind(owner);
  const lengths: number[] = [];
  await cluster.environment.run(2_000);
  log.append = (entries) => {
    append(entries);
    log.onReleasable?.();
  };
  owner.apply = (entries) => {
    lengths.push(...entries.map(({ payload }) => payload.length));
    apply(entries);
  };
  for (let count = 0; count < 10; count++) {
    const proposal = command('received');
    countReferences(proposal.payload);
    replica.propose(proposal);
    release(proposal.payload);
    await cluster.environment.run(100);
  }
  expect(lengths).toEqual(Array(10).fill('received'.length));
});
