/** The consistency of a cut under running work. One broker gets the controller's calls late, so it captures well after the others. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { must } from '../../../src/base/assert.ts';
import { DecisionHold } from '../../../src/base/decision-hold.ts';
import { TRANSACTIONS_TOPIC } from '../../../src/base/internal-topics.ts';
import { pause } from '../../../src/base/pause.ts';
import { CutParticipant, HOLD_MS } from '../../../src/features/backups/backup/participant.ts';
import { summarizeBackup } from '../../../src/features/backups/backup/status.ts';
import type { StoredBackup } from '../../../src/features/backups/backup/stored-backup.ts';
import { splitSnapshot } from '../../../src/queue/snapshot.ts';
import { isControlBatch } from '../../../src/record/batch.ts';
import { BackupWorld, entryOf, signal } from './world.ts';

afterEach(() => void vi.restoreAllMocks());

/** The topic `early` and the transactions' coordinator are led by one broker, and `lateTopic` by the late one. */
async function skewed(lateTopic: string) {
  const world = await BackupWorld.start({ 'auto.leader.rebalance.enable': 'false' });
  const { sim, admin } = world;
  for (const name of ['early', lateTopic, 'other']) await sim.createTopic(name);
  const transactional = sim.client.producer({ transactionalId: 't' });
  await sim.settle(transactional.transaction((tx) => tx.send('other', { value: 'v' })));
  await world.create();
  const controller = must(await world.status(), 'a controller').brokerId;
  const early = (controller % 3) + 1;
  const late = ((controller + 1) % 3) + 1;
  for (const topic of ['early', TRANSACTIONS_TOPIC]) await sim.settle(admin.transferLeader(topic, 0, early));
  await sim.settle(admin.transferLeader(lateTopic, 0, late));
  sim.cluster.network.slow(`broker-${controller}`, `broker-${late}`, 80);
  return { world, transactional, controller, early, late };
}

/** Makes a backup while the step is repeated. */
async function backupDuring(world: BackupWorld, step: () => Promise<unknown>): Promise<StoredBackup> {
  const { environment } = world.sim.cluster.client('work');
  let isRunning = true;
  const work = (async () => {
    while (isRunning) await Promise.all([step(), pause(environment, 10, undefined)]);
  })();
  await world.run(500);
  const backup = await world.create();
  isRunning = false;
  await world.sim.settle(work);
  expect(backup.stale.size).toBe(0);
  return backup;
}

describe.each([true, false])('with a hold that works: %s', (holds) => {
  const mockHold = () => holds || vi.spyOn(DecisionHold.prototype, 'postpones').mockReturnValue(false);

  it('a transaction with a marker has all its records', async () => {
    mockHold();
    const { transactional, ...rest } = await skewed('late');
    await using world = rest.world;
    const backup = await backupDuring(world, () =>
      transactional.transaction((tx) => Promise.all(['early', 'late'].map((topic) => tx.send(topic, { value: 'v' })))),
    );
    const commits = (await world.batches(backup, 'late')).filter((batch) => isControlBatch(batch)).length;
    expect(commits).toBeGreaterThan(5);
    expect(commits <= (await world.values(backup, 'early')).length).toBe(holds);
  });

  it('a finished job has its result', async () => {
    mockHold();
    await using world = (await skewed('jobs')).world;
    const producer = world.sim.client.producer();
    const queue = world.sim.client.queue('jobs', { group: 'workers' });
    const working = queue.run(async () => void (await producer.send('early', { value: 'result' })));
    await world.run(3_000);
    const backup = await backupDuring(world, () => producer.send('jobs', { value: 'job' }));
    await world.sim.settle(Promise.all([queue.close(), working]));
    const { queues } = splitSnapshot(await world.sim.settle(backup.state(entryOf(backup, 'jobs'), signal)));
    const finished = queues?.groups.get('workers')?.startOffset ?? 0;
    expect(finished).toBeGreaterThan(5);
    expect(finished <= entryOf(backup, 'early').nextOffset).toBe(holds);
  });
});

it.each([
  ['connect-offsets', true, 'compact'],
  ['carbon-offsets', false, 'delete'],
])("captures %s before a source's records: %s", async (topic, isBefore, policy) => {
  await using world = (await skewed(topic)).world;
  await world.sim.settle(world.admin.alterTopicConfigs(topic, { set: { 'cleanup.policy': policy } }));
  const producer = world.sim.client.producer();
  const backup = await backupDuring(world, () =>
    producer.send('early', { value: 'v' }).then(() => producer.send(topic, { key: 'k', value: 'v' })),
  );
  expect(entryOf(backup, topic).nextOffset <= entryOf(backup, 'early').nextOffset).toBe(isBefore);
});

/** Calls `fault` when the first broker captures, so while all of them hold. */
function duringHold(fault: () => void): void {
  const { capture } = CutParticipant.prototype;
  vi.spyOn(CutParticipant.prototype, 'capture').mockImplementationOnce(function (this: CutParticipant, request) {
    fault();
    return capture.call(this, request);
  });
}

it('lets transactions go on when the controller freezes during the hold, and drops that cut', async () => {
  const { transactional, controller, ...rest } = await skewed('late');
  await using world = rest.world;
  // The client learns where the leaders have moved. Otherwise it may wait for the frozen broker, whatever the hold does.
  await world.sim.settle(transactional.transaction((tx) => tx.send('early', { value: 'u' })));
  const frozen = Promise.withResolvers<void>();
  duringHold(() => frozen.resolve(world.sim.cluster.pause(controller, 8_000)));
  const made = world.admin.createBackup();
  await world.sim.settle(frozen.promise);
  const committing = transactional.transaction((tx) => tx.send('early', { value: 'v' }));
  await world.sim.settle(committing, HOLD_MS + 200);
  expect(await world.values(await world.open((await world.sim.settle(made)).id), 'early')).toEqual(['u', 'v']);
});

it.each(['a new topic', 'a new coordinator'])('cuts again after %s during the hold', async (change) => {
  const { controller, ...rest } = await skewed('late');
  await using world = rest.world;
  const { admin } = world;
  const prepare = vi.spyOn(CutParticipant.prototype, 'prepare');
  duringHold(
    () => void (change === 'a new topic' ? admin.createTopic({ name: 'new' }) : admin.transferLeader(TRANSACTIONS_TOPIC, 0, controller)),
  );
  expect(summarizeBackup(await world.create()).stale).toEqual([]);
  expect(new Set(prepare.mock.calls.map(([{ cut }]) => cut)).size).toBe(2);
});

it('leaves out a broker that is too slow for every hold', async () => {
  const { controller, late, ...rest } = await skewed('late');
  await using world = rest.world;
  world.sim.cluster.network.heal();
  world.sim.cluster.network.slow(`broker-${controller}`, `broker-${late}`, 450);
  const stale = summarizeBackup(await world.create()).stale.map(({ topic }) => topic);
  expect([stale.includes('late'), stale.includes('early')]).toEqual([true, false]);
});
