/** A schedule sends with its owner's rights. Bob is a super user. */
import { expect, test } from 'vitest';
import { defineTopic } from '../../../src/client/index.ts';
import { jsonSchema } from '../../../src/client/schemas/index.ts';
import { loadCron } from '../../../src/features/schedules/calendar.ts';
import { BOB, GuardedCluster } from './guarded-cluster.ts';

await loadCron();

const spec = { everyMs: 1_000, value: 'confidential' };

async function withTopic() {
  const world = await GuardedCluster.open();
  const bob = (await world.client({ sasl: BOB })).admin;
  const alice = (await world.client()).admin.schedules;
  const { topicId } = await world.topic('jobs');
  await world.grant('write topic jobs');
  const end = () => world.served.broker.partitions.find(topicId, 0).highWatermark;
  /** Whether records arrive, and the schedule's problem. */
  const outcome = async () => {
    await world.cluster.time.run(100);
    const before = end();
    await world.cluster.time.run(2_500);
    return [end() > before, (await world.settle(bob.schedules.describe('jobs', 'beat'))).problem];
  };
  return Object.assign(world, { bob, alice, outcome });
}

test('a schedule waits while its owner lacks the right or is removed, until it gets a new owner', async () => {
  await using world = await withTopic();
  const { alice, bob, outcome } = world;
  await world.settle(alice.set('jobs', 'beat', spec));
  expect(await outcome()).toEqual([true, undefined]);
  await world.grant();
  expect(await outcome()).toEqual([false, expect.stringContaining('flotilla acl add User:alice write topic:jobs')]);
  await world.grant('write topic jobs', 'deny write topic jobs');
  expect(await outcome()).toEqual([false, expect.stringMatching(/^(?!.*acl add).*acl check User:alice write topic:jobs/)]);
  await world.grant('write topic jobs');
  expect(await outcome()).toEqual([true, undefined]);
  await world.settle(bob.users.revoke('alice'));
  await world.settle(bob.schedules.pause('jobs', 'beat'));
  await world.settle(bob.schedules.resume('jobs', 'beat'));
  expect(await outcome()).toEqual([false, expect.stringContaining('was removed')]);
  await expect(world.settle(bob.schedules.setOwner('jobs', 'beat', { owner: 'carol' }))).rejects.toThrow('may not write');
  await world.settle(bob.schedules.setOwner('jobs', 'beat'));
  expect(await outcome()).toEqual([true, undefined]);
});

test("a writer of the same topic can neither see nor change another's schedule, nor borrow its owner's rights", async () => {
  await using world = await withTopic();
  const { alice, bob } = world;
  await world.settle(bob.schedules.set('jobs', 'beat', spec));
  expect(await world.settle(alice.list())).toEqual([]);
  await expect(world.settle(alice.describe('jobs', 'beat'))).rejects.toMatchObject({ code: 'RESOURCE_NOT_FOUND' });
  await expect(world.settle(alice.set('jobs', 'beat', spec))).rejects.toThrow('another owner');
  for (const change of ['pause', 'delete', 'setOwner'] as const)
    await expect(world.settle<unknown>(alice[change]('jobs', 'beat'))).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' });
  await world.grant('write topic jobs', 'alter topic jobs');
  expect(await world.settle(alice.describe('jobs', 'beat'))).toMatchObject({ owner: 'User:bob', record: undefined });
  expect(await world.settle(alice.set('jobs', 'beat', { ...spec, value: 'mine' }))).toMatchObject({ owner: 'User:alice' });
  const giving = alice.setOwner('jobs', 'beat', { owner: 'bob' });
  await expect(world.settle(giving)).rejects.toMatchObject({ code: 'CLUSTER_AUTHORIZATION_FAILED' });
});

test("a schedule's problem does not quote its record to somebody who may not read the topic", async () => {
  await using world = await withTopic();
  const { alice, bob } = world;
  await world.settle(bob.schedules.set(defineTopic('jobs', { value: jsonSchema<string>({ type: 'string' }) }), 'typed', spec));
  const { value: typed } = (await world.settle(bob.schedules.describe('jobs', 'typed'))).record!;
  const notJson = Buffer.concat([typed!.subarray(0, 5), Buffer.from(spec.value)]);
  await world.settle(bob.schedules.set('jobs', 'beat', { ...spec, value: notJson }));
  await world.settle(bob.alterTopicConfigs('jobs', { set: { 'flotilla.schema.validation': 'payload' } }));
  await world.grant('alter topic jobs');
  await world.cluster.time.run(5_000);
  const { problem } = await world.settle(alice.describe('jobs', 'beat'));
  expect(problem).toContain('flotilla.schema.validation');
  expect(problem).not.toContain(spec.value);
});
