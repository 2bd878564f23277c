/** Job ids, limits and schedules with two teams. Alice has all of support, and Bob, a super user, runs payroll. */
import { expect, test } from 'vitest';
import { loadCron } from '../../../src/features/schedules/calendar.ts';
import { BOB, GuardedCluster, textOfResponse } from './guarded-cluster.ts';

await loadCron();

const OWN = ['all topic support', 'all group support'];
const PAYROLL = { topic: 'salaries', group: 'payroll' };
const HOUR_MS = 3_600_000;

async function withTeams() {
  const world = await GuardedCluster.open();
  const bob = await world.client({ sasl: BOB });
  const alice = await world.client();
  await world.topic('salaries');
  await world.topic('support');
  await world.grant(...OWN);
  await world.settle(bob.producer().send('salaries', { value: 'confidential', jobId: 'march' }));
  return Object.assign(world, { bob, alice });
}

test("a team can neither see, take, stop nor slow down another's jobs", async () => {
  await using world = await withTeams();
  const { alice, bob } = world;
  const { queues, schedules } = alice.admin;
  await world.settle(bob.admin.schedules.set('salaries', 'monthly', { cron: '@monthly', value: 'confidential' }));
  await world.settle(bob.admin.queues.pause('payroll'));
  const calls = [
    () => queues.job('salaries', 'march'),
    () => queues.cancel('salaries', 'march'),
    () => queues.reschedule('salaries', 'march', { delay: HOUR_MS }),
    () => queues.delayed(PAYROLL),
    () => queues.resume('payroll'),
    () => queues.configure('payroll', { set: { 'share.max.concurrency': '1' } }),
    () => schedules.describe('salaries', 'monthly'),
    () => schedules.set('salaries', 'mine', { everyMs: 1_000, value: 'x' }),
    () => schedules.delete('salaries', 'monthly'),
  ];
  for (const call of calls)
    await expect(world.settle<unknown>(call())).rejects.toMatchObject({ code: expect.stringContaining('AUTHORIZATION_FAILED') });
  const lists = await world.settle(Promise.all([queues.list(), schedules.list(), schedules.topics()]));
  expect(textOfResponse(lists)).not.toMatch(/salaries|payroll|monthly/);

  // Her ids and her limits hold only for her own topic and group.
  await world.settle(alice.producer().send('support', { value: 'hers', jobId: 'march' }));
  expect(await world.settle(queues.cancel('support', 'march'))).toBe(true);
  await world.settle(queues.pause('support'));
  await world.settle(bob.admin.queues.resume('payroll'));
  const queue = bob.queue('salaries', { group: 'payroll' });
  expect(await world.settle(queue.receive({ waitMs: 10_000 }))).toMatchObject([{ jobId: 'march' }]);
});

test("on a shared topic, a look-up needs read, and shows no other team's group or reason", async () => {
  await using world = await withTeams();
  const { alice, bob } = world;
  const [job] = await world.settle(bob.queue('salaries', { group: 'payroll' }).receive({ waitMs: 10_000 }));
  await world.settle(job!.reject({ reason: 'Card 4111.' }));
  const lookUp = () => world.settle(alice.admin.queues.job('salaries', 'march'));
  await world.grant('write topic salaries', 'describe group payroll');
  await expect(lookUp()).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' });
  await world.grant('read topic salaries');
  expect(await lookUp()).toMatchObject({ state: 'dead', groups: [] });
  await expect(world.settle(alice.admin.queues.cancel('salaries', 'march'))).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' });
  await world.grant('read topic salaries', 'describe group payroll');
  expect(await lookUp()).toMatchObject({ groups: [{ group: 'payroll', reason: 'Card 4111.' }] });
});
