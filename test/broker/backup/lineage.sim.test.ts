import { expect, it } from 'vitest';
import { BackupWorld } from './world.ts';

it('a cluster on empty disks with the old id neither adds to the old backups nor expires them', async () => {
  const settings = { 'cluster.id': 'c'.repeat(32), 'flotilla.remote.delete.delay.ms': 2_000 };
  await using old = await BackupWorld.start(settings);
  await old.sim.send(await old.sim.createTopic('orders'), 'one');
  await old.create();
  const kept = old.store.keys(/backup|pack/);

  await using fresh = await BackupWorld.start(settings, old);
  await fresh.sim.createTopic('orders');
  await fresh.sim.refused(fresh.admin.createBackup(), 'INVALID_CONFIG', /backups of an earlier cluster/);
  expect((await fresh.sim.settle(fresh.admin.clusterHealth())).findings.map(({ kind }) => kind)).toContain('backup-failing');
  await fresh.turnOff();
  await fresh.run(6_000);
  expect(old.store.keys(/backup|pack/)).toEqual(kept);
});
