import { expect, it } from 'vitest';
import { assessHealth } from '../../../src/client/health/health.ts';
import type { StoreReport } from '../../../src/contracts/tiers.ts';
import { cluster, GIB } from './fixtures.ts';

function judged(of: (brokerId: number) => Partial<StoreReport>) {
  const quiet = { url: 's3://bucket', localBytes: 1, remoteBytes: 10, pendingBytes: 0, behindMs: 0, backupIntervalMs: 0, problems: [] };
  return assessHealth(cluster({ report: (brokerId) => ({ store: { ...quiet, ...of(brokerId) } }) }));
}

it('a cluster without a store says nothing of one', () => expect(assessHealth(cluster())).not.toHaveProperty('store'));

it('adds the sizes up, and takes the longest delay and the newest backup', () => {
  const { store } = judged((brokerId) => ({ behindMs: brokerId, backupAgeMs: brokerId === 1 ? undefined : brokerId }));
  expect(store).toMatchObject({ localBytes: 3, remoteBytes: 30, behindMs: 3, backupAgeMs: 2 });
});

it('12,000 partitions make one finding', () => {
  const named = Array.from({ length: 10 }, (_, at) => `orders/${at}`);
  const { findings } = judged(() => ({ problems: [{ kind: 'uploads-failing', count: 4_000, named }] }));
  expect(findings).toMatchObject([{ kind: 'uploads-failing', count: 12_000, named }]);
});

it.each([
  [33, 'notice'],
  [34, 'degraded'],
])('a backlog of %i GiB for each leader, with three replicas and 99 GiB of room, is %s', (gib, severity) => {
  const { findings } = judged(() => ({ pendingBytes: gib * GIB, problems: [{ kind: 'uploads-behind', count: 1, named: [] }] }));
  expect(findings).toMatchObject([{ severity }]);
});

it('says so if the controller is the one broker that has backups off', () => {
  const without = (id: number) => judged((brokerId) => ({ backupIntervalMs: brokerId === id ? 0 : 60_000 })).findings;
  expect(without(1)).toMatchObject([{ kind: 'backup-late', named: [expect.stringContaining('off on broker 1, the controller')] }]);
  expect(without(2)).toEqual([]);
});
