import { expect, test } from 'vitest';
import type { SimDisk } from '../../../src/testing/world/disk.ts';
import { SimWorld } from '../sim-world.ts';

test.each<[string, (disk: SimDisk) => () => void]>([
  ['fails every read', (disk) => disk.impose(({ kind }) => (kind === 'read' ? 'EIO' : undefined))],
  ['stalls', (disk) => disk.stall()],
])('a broker whose disk %s still answers, so a process on a copy of that disk is refused', async (_what, impair) => {
  await using world = await SimWorld.start();
  const { cluster } = world;
  const copy = cluster.copy(2, { unsynced: true });
  const refusals: Error[] = [];
  cluster.onRefused = (_machine, error) => refusals.push(error);
  const heal = impair(cluster.machine(2).disk);
  await world.settle(cluster.startCopy(copy));
  await cluster.time.run(3_000);
  heal();
  cluster.discard(copy);
  expect(copy.takesPart).toBe(false);
  expect(refusals).toMatchObject([{ code: 'DUPLICATE_BROKER_REGISTRATION' }]);
  world.assertAllUp();
});
