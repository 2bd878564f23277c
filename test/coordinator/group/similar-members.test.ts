/** Members of one coordinator whose group id, member id or instance id is the same. */
import { expect, test } from 'vitest';
import { World } from './coordinator-world.ts';

const MEMBERS = [
  ['g', 'm'],
  ['h', 'm'],
  ['g', 'n'],
  // These give equal strings if the ids are only joined, with or without a slash, in either order.
  ['x', 'xx'],
  ['xx', 'x'],
  ['y', 'y/y'],
  ['y/y', 'y'],
] as const;

async function start(): Promise<World> {
  const world = await World.start();
  world.topics.create(1, 2);
  return world;
}

const membersOf = (world: World) =>
  [...world.coordinator.groups].flatMap(({ groupId, members }) => [...members.values()].map(({ memberId }) => [groupId, memberId]));

test.each(MEMBERS)('the heartbeats of group %s and member %s keep only that member alive', async (groupId, memberId) => {
  const world = await start();
  for (const [group, member] of MEMBERS) await world.join(member, { groupId: group });
  for (let second = 0; second < 12; second++) {
    world.coordinator.recordHeartbeat(groupId, memberId);
    await world.environment.advance(1_000);
  }
  expect(membersOf(world)).toEqual([[groupId, memberId]]);
});

test('members that join at the same time each keep their own stream', async () => {
  const world = await start();
  const streams = await Promise.all(MEMBERS.map(([groupId, memberId]) => world.join(memberId, { groupId })));
  world.coordinator.disconnected('g', 'm', streams[0]!);
  expect(MEMBERS.filter(([groupId, memberId]) => !world.coordinator.isConnected(groupId, memberId))).toEqual([['g', 'm']]);
});

test('a static member replaces only the member with its instance id in its group', async () => {
  const world = await start();
  await world.join('other-instance', { groupId: 'g', instanceId: 'j' });
  await world.join('other-group', { groupId: 'h', instanceId: 'i' });
  world.coordinator.disconnected('g', 'old', await world.join('old', { groupId: 'g', instanceId: 'i' }));
  await world.join('new', { groupId: 'g', instanceId: 'i' });
  expect(membersOf(world).sort()).toEqual([
    ['g', 'new'],
    ['g', 'other-instance'],
    ['h', 'other-group'],
  ]);
});
