/**
 * A store that loses objects and keys at random. Whenever a command or health calls a backup verified, a restore from the store as it was
 * at that check must return every record of the backup. Seeds also restore to earlier times, restore twice, and delete the old store.
 *
 * The store also overwrites bytes. No quick check can find that, so a full backup follows, which must repair or report all of it.
 */

import { expect, it } from 'vitest';
import { timeOfId } from '../../../src/bucket/keys.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';
import { further } from '../../variants.ts';
import { LosingWorld, TIERED } from './losing-world.ts';

const STEPS = 25;
const KINDS = [/\.segment$/, /\.page$/, /\.pack$/, /\.backup$/, /\.(segment|page|pack|backup)$/];

it.each(seeds([1, 2, 3], further(3)))('a verified backup restores every record (seed %i)', async (seed) => {
  const random = new SeededRandom(seed);
  const brokers = random.pick([1, 3]);
  const settings = {
    'flotilla.backup.interval.ms': random.pick(['5s', '1h']),
    'flotilla.remote.audit.interval.ms': random.pick(['20s', '1d']),
  };
  await using losing = await LosingWorld.start({ brokers, seed, settings });
  const { world } = losing;
  const { time } = world.sim.cluster;
  await losing.create('tiered', TIERED);
  await losing.create('local');
  await losing.create('compacted', { 'cleanup.policy': 'compact' });
  let keys = [0];
  let lastKey = 0;
  /** When the store or the topics last changed in a way that an earlier check cannot know. */
  let changedMs = 0;
  let putBack = () => {};
  /** The verified backups, each with its records. `isIntact` is true until the store loses anything. */
  const points: { at: number; sent: typeof losing.sent; isIntact: boolean }[] = [];
  const markLoss = () => {
    changedMs = time.nowMs;
    for (const point of points) point.isIntact = false;
  };

  const acceptLoss = async () => {
    const accepted = await losing.acceptLoss();
    expect(
      accepted.filter(({ topic }) => topic !== 'tiered'),
      'what the disks have is never lost',
    ).toEqual([]);
    if (accepted.length > 0) changedMs = time.nowMs;
  };
  const steps = [
    async function send() {
      await losing.send(random.pick(['tiered', 'tiered', 'local', 'compacted']), random.pick([3, 40, 300]));
      changedMs = time.nowMs;
    },
    async function loseObjects() {
      const share = random.pick([0.02, 0.3, 1]);
      putBack = losing.lose(world.store.keys(random.pick(KINDS)).filter(() => random.chance(share)));
      markLoss();
    },
    async function overwriteBytes() {
      const share = random.pick([0.02, 0.3]);
      for (const key of world.store.keys(random.pick(KINDS)).filter(() => random.chance(share)))
        world.store.corrupt(key, random.below(world.store.objects.get(key)?.bytes.length ?? 1));
      changedMs = time.nowMs;
      // Earlier backups stay damaged, and a restore's quick check may not know it.
      points.length = 0;
      const full = await losing.backUpFully();
      if (full.lostCount > 0) await acceptLoss();
      const { id, lostCount, staleCount } = full.lostCount > 0 ? await world.backUp() : full;
      expect(lostCount).toBe(0);
      if (staleCount === 0) await losing.expectRestorable(id);
    },
    async function putObjectsBack() {
      putBack();
    },
    async function changeKeys() {
      keys = [++lastKey, ...keys.filter(() => random.chance(0.6))];
      markLoss();
      await losing.useKeys(...keys);
    },
    async function cutPower() {
      const id = 1 + random.below(brokers);
      world.sim.cluster.powerCut(id);
      await world.sim.restart(id);
      await world.run(5_000);
    },
    async function createBackup() {
      const { id, lostCount, staleCount } = await world.backUp();
      if (lostCount > 0 || staleCount > 0) return;
      await losing.expectRestorable(id);
      points.push({ at: timeOfId(id), sent: structuredClone(losing.sent), isIntact: true });
    },
    async function goBack() {
      if (points.length === 0) return;
      const { at, sent, isIntact } = random.pick(points);
      const topic = random.pick([...sent.keys()]);
      const restore = () => world.settle(world.admin.restoreTopic(topic, { at, as: 'earlier' }));
      // After a loss, the restore may refuse. If it reports success, it must have every record.
      const report = await restore().catch((error) => void expect(isIntact, error.message).toBe(false));
      if (report === undefined) return;
      if (report.timeMs >= at - 100) expect(await world.read('earlier')).toEqual(sent.get(topic)?.filter((value) => value !== undefined));
      else expect(isIntact, 'an older backup is taken only if the chosen one is lost').toBe(false);
      expect(await restore()).toMatchObject({ isRepeat: true });
      await world.settle(world.admin.deleteTopic('earlier'));
    },
    async function askHealth() {
      await world.run(random.pick([1_000, 30_000]));
      const { kinds, backupAgeMs = Infinity, backupVerifiedAgeMs = Infinity } = await losing.health();
      // The margin covers the time that health's answer was on its way.
      const isCurrent = Math.max(backupAgeMs, backupVerifiedAgeMs) < time.nowMs - changedMs - 100;
      if (isCurrent && !kinds.includes('backup-stale')) await losing.expectRestorable();
    },
    acceptLoss,
  ];
  for (let step = 0; step < STEPS; step++) await random.pick([steps[0], ...steps])();

  // Every seed ends with the loss that is hardest to notice: one segment among many, which nobody reads and only a listing shows.
  await world.backUp();
  await acceptLoss();
  await world.backUp();
  await losing.untilVerified();
  const earlier = new Set(world.store.keys());
  await losing.send('local', 100);
  losing.lose([random.pick(world.store.keys(/\.segment$/).filter((key) => !earlier.has(key)))]);
  const { id, lostCount } = await world.backUp();
  expect(lostCount).toBe(0);
  await losing.expectRestorable(id);

  await losing.untilVerified();
  await losing.expectRecords();
  await losing.expectIndependentCopy();
});
