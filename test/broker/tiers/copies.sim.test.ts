/** A second cluster on copied disks, which reaches the original's store. */
import { expect, it } from 'vitest';
import { RENEW_MS } from '../../../src/features/tiers/probe.ts';
import { TIERED, TieredWorld } from './tiered-world.ts';

const DELAY_MS = 3 * RENEW_MS;

it("a copy with the same id deletes none of the original's objects, and health reports it", async () => {
  const settings = {
    'flotilla.remote.delete.delay.ms': DELAY_MS,
    'flotilla.remote.audit.interval.ms': '1m',
    'remote.log.manager.task.interval.ms': 1_000,
    'log.retention.check.interval.ms': '1m',
  };
  await using tiers = await TieredWorld.start(TIERED, { brokers: 1, settings });
  const { cluster } = tiers.world;
  await tiers.fill(8);
  await tiers.run(3_000);
  const copy = cluster.copy(1, {
    unsynced: true,
    apart: true,
    differs: (): Record<string, string> => ({ 'controller.quorum.voters': `1@${copy.address}` }),
  });
  await tiers.fill(8);
  await tiers.run(3_000);
  const before = tiers.segments;
  await tiers.world.settle(cluster.startCopy(copy));
  await tiers.run(4 * RENEW_MS);
  expect(tiers.segments).toEqual(before);
  expect((await tiers.served()).store.probe?.problem).toMatch(/Another process writes to .* as broker 1/);

  cluster.discard(copy);
  await tiers.run(4 * RENEW_MS + 10_000);
  expect([await tiers.findings(), (await tiers.broker()).remote?.horizon.isSoleWriter]).toEqual([[], true]);
});
