/** Backups of topics that have no remote tier, and that the cleaner changes. */
import { afterEach, expect, it, vi } from 'vitest';
import { pause } from '../../../src/base/pause.ts';
import { TieredLog } from '../../../src/broker/partition/tiered-log.ts';
import { CutParticipant } from '../../../src/features/backups/backup/participant.ts';
import { summarizeBackup } from '../../../src/features/backups/backup/status.ts';
import { BackupWorld, entryOf } from './world.ts';

const compacted = { 'cleanup.policy': 'compact', 'segment.bytes': '1500', 'min.cleanable.dirty.ratio': '0.01' };
const KEYS = 7;

afterEach(() => void vi.restoreAllMocks());

/** A mock of a slow disk. */
function delayReads(world: BackupWorld, ms: number) {
  const { read } = TieredLog.prototype;
  const { environment } = world.sim.cluster.client('disk');
  return vi.spyOn(TieredLog.prototype, 'read').mockImplementation(async function (this: TieredLog, ...range) {
    await pause(environment, ms, undefined);
    return read.apply(this, range);
  });
}

it('has the newest record of each key at the cut, while the cleaner runs and the leader changes', async () => {
  await using world = await BackupWorld.start({ 'log.cleaner.backoff.ms': 70, 'log.cleaner.io.max.bytes.per.second': 100_000 });
  await world.sim.createTopic('table', compacted);
  const producer = world.sim.client.producer();
  const { environment } = world.sim.cluster.client('work');
  let isRunning = true;
  const work = (async () => {
    for (let offset = 0; isRunning; offset++) {
      await producer.send('table', { key: `${offset % KEYS}`, value: `${offset}`.padEnd(100) });
      await pause(environment, 15, undefined);
    }
  })();
  const { upload } = CutParticipant.prototype;
  vi.spyOn(CutParticipant.prototype, 'upload').mockImplementation(async function (this: CutParticipant, request) {
    await pause(environment, 500, undefined);
    return upload.call(this, request);
  });
  const cleanedTo = new Set<number>();
  for (let round = 0; round < 10; round++) {
    if (round % 3 === 0) await world.sim.settle(world.admin.transferLeader('table', 0, ((round / 3) % 3) + 1));
    await world.run(round % 2 === 0 ? 300 : 0);
    const backup = await world.create();
    const entry = entryOf(backup, 'table');
    const newest = Array.from({ length: KEYS }, (_, at) => entry.nextOffset - KEYS + at);
    expect((await world.values(backup, 'table')).slice(-KEYS).map(Number)).toEqual(newest);
    expect([backup.stale.size, await world.problems(backup)]).toEqual([0, []]);
    cleanedTo.add(entry.cleanedTo);
  }
  isRunning = false;
  await world.sim.settle(work);
  expect(cleanedTo.size).toBeGreaterThan(3);
});

it('drops aborted records from the extents once the state has forgotten them', async () => {
  await using world = await BackupWorld.start({ 'log.cleaner.backoff.ms': 100 });
  await world.sim.createTopic('table', { ...compacted, 'min.compaction.lag.ms': '3000' });
  const aborting = world.sim.client.producer({ transactionalId: 't' }).transaction(async (tx) => {
    await tx.send('table', { key: 'k', value: 'aborted' });
    throw new Error('on purpose');
  });
  await expect(world.sim.settle(aborting)).rejects.toThrow('on purpose');
  await world.run(100);
  const producer = world.sim.client.producer();
  const send = () => world.sim.settle(producer.send('table', { key: 'filler', value: 'x'.repeat(1_000) }));
  for (let count = 0; count < 4; count++) await send();
  expect(await world.values(await world.create(), 'table')).toContain('aborted');
  await world.run(4_000);
  await send();
  expect(await world.values(await world.create(), 'table')).not.toContain('aborted');
});

it('uploads a large base over several backups, which have the other partitions on time', async () => {
  await using world = await BackupWorld.start({ 'flotilla.backup.interval.ms': '20s' });
  const small = await world.sim.createTopic('small');
  const large = await world.sim.createTopic('large', { 'cleanup.policy': 'compact' });
  await world.sim.settle(world.admin.transferLeader('small', 0, await world.sim.leaderOf(large)));
  await world.create();
  const producer = world.sim.client.producer();
  for (const key of 'abcd') await world.sim.settle(producer.send('large', { key, value: key.repeat(600_000) }));
  await world.sim.send(small, 'v');
  const reads = delayReads(world, 6_000);
  const before = (await world.ids()).length;
  const whole = await world.create();
  const first = await world.open((await world.ids())[before]);
  expect(summarizeBackup(first).stale).toMatchObject([{ topic: 'large', reason: 'Its records are still being uploaded.' }]);
  expect([await world.values(first, 'small'), await world.values(first, 'large')]).toEqual([['v'], []]);
  expect([whole.stale.size, (await world.values(whole, 'large')).map((value) => value[0]).join('')]).toEqual([0, 'abcd']);
  expect(reads.mock.calls.length).toBe(1 + entryOf(whole, 'large').extents.length);
});
