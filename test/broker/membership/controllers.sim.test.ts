import { create } from '@bufbuild/protobuf';
import { describe, expect, test } from 'vitest';
import type { Configuration } from '../../../src/entry/types.ts';
import { Admin, DescribeClusterRequestSchema } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { ControllersWorld } from '../controllers-world.ts';

const has = (members: Configuration['voters'], id: number) => members.some(({ brokerId }) => brokerId === id);

describe('controllers', () => {
  test('can grow from one to three and five, and shrink to one that was not the original', async () => {
    await using world = await ControllersWorld.start({ controllers: 1 });
    await world.controllersAre(1);
    await world.change([2, 3]);
    await world.controllersAre(1, 2, 3);
    await world.change([4, 5]);
    await world.controllersAre(1, 2, 3, 4, 5);
    await world.change([], [1, 2]);
    await world.controllersAre(3, 4, 5);
    await world.change([], [3, 4]);
    await world.controllersAre(5);
    for (const { id } of world.cluster.machines) world.cluster.powerCut(id);
    for (const { id } of world.cluster.machines) await world.settle(world.cluster.start(id));
    // A former controller replays metadata that names it, but must not become a controller even briefly.
    const former = () => [1, 2, 3, 4].some((id) => world.replicaOn(id) !== undefined);
    expect(await world.cluster.time.runUntil(former, 10_000)).toBe(false);
    await world.controllersAre(5);
  });

  const stages: [string, (configuration: Configuration) => boolean][] = [
    ['the change is decided', () => true],
    ['learners catch up', ({ learners }) => learners.length > 0],
    ['the configuration is joint', ({ outgoing }) => outgoing.length > 0],
    ['the change is complete', ({ voters, outgoing }) => has(voters, 5) && outgoing.length === 0],
  ];
  test.each(stages)('are still added if the leader dies when %s', async (_, stage) => {
    await using world = await ControllersWorld.start();
    await world.change([4, 5]);
    const leader = await world.until(stage);
    world.cluster.kill(leader);
    await world.controllersAre(1, 2, 3, 4, 5);
    await world.restart(leader);
    await world.controllersAre(1, 2, 3, 4, 5);
  });

  const removals: [string, (configuration: Configuration) => boolean][] = [
    ['the change is decided', () => true],
    ['the configuration is joint', ({ outgoing }) => outgoing.length > 0],
    ['the change is complete', ({ voters, outgoing }) => voters.length === 3 && outgoing.length === 0],
  ];
  test.each(removals)('are still removed if the leader is one of them and dies when %s', async (_, stage) => {
    await using world = await ControllersWorld.start({ controllers: 5 });
    const { id } = world.leader!;
    const [other = 0, ...stay] = [1, 2, 3, 4, 5].filter((each) => each !== id);
    await world.change([], [id, other]);
    world.cluster.kill(await world.until(stage));
    await world.controllersAre(...stay);
    for (const machine of world.cluster.machines) if (!world.cluster.isUp(machine.id)) await world.restart(machine.id);
    await world.controllersAre(...stay);
  });

  test('a new controller that dies while catching up is waited for, and gets a new replica id if it returns wiped', async () => {
    await using world = await ControllersWorld.start();
    await world.change([4, 5]);
    await world.until(({ learners }) => learners.length > 0);
    world.cluster.kill(4);
    await world.cluster.time.run(5_000);
    expect(world.leader!.replica.configuration.voters).toHaveLength(3);
    const { replicaId } = world.leader!.replica.configuration.learners[0]!;
    world.cluster.wipe(4);
    await world.restart(4);
    await world.controllersAre(1, 2, 3, 4, 5);
    expect(world.replicaOn(4)!.replicaId).toBeGreaterThan(replicaId);
  });

  test('a new controller that never catches up can be removed again', async () => {
    await using world = await ControllersWorld.start();
    await world.change([4]);
    await world.until(({ learners }) => learners.length > 0);
    world.cluster.kill(4);
    await world.change([], [4]);
    await world.controllersAre(1, 2, 3);
    await world.restart(4);
    await world.controllersAre(1, 2, 3);
  });

  test('a controller that was removed while offline finds out when it returns', async () => {
    await using world = await ControllersWorld.start();
    const away = world.leader!.id === 1 ? 2 : 1;
    world.cluster.kill(away);
    await world.change([4], [away]);
    const stay = [1, 2, 3, 4].filter((id) => id !== away);
    await world.controllersAre(...stay);
    await world.restart(away);
    await world.controllersAre(...stay);
    const { replicaId } = world.replicaOn(4)!;
    await world.change([away]);
    await world.controllersAre(1, 2, 3, 4);
    expect(world.replicaOn(away)!.replicaId).toBeGreaterThan(replicaId);
  });

  test('a controller that lost its disk is replaced automatically, even if it was the leader', async () => {
    await using world = await ControllersWorld.start();
    for (const id of [world.leader!.id, 1, 2, 3]) {
      const { replicaId } = world.replicaOn(id)!;
      world.cluster.wipe(id);
      await world.restart(id);
      await world.until(({ voters, outgoing }) => outgoing.length === 0 && !voters.some((voter) => voter.replicaId === replicaId));
      await world.controllersAre(1, 2, 3);
    }
  });

  test('if two of three lose their disks, they join the third, form no second cluster, and elect no leader', async () => {
    await using world = await ControllersWorld.start({ brokers: 3 });
    // Wait for a checkpoint.
    await world.cluster.time.run(10_000);
    const clusterId = world.cluster.machine(3).broker!.metadata!.clusterId;
    for (const id of [1, 2, 3]) world.cluster.kill(id);
    for (const id of [1, 2]) world.cluster.wipe(id);
    for (const id of [1, 2]) await world.settle(world.cluster.start(id));
    await world.cluster.time.run(10_000);
    for (const id of [1, 2]) expect(world.cluster.machine(id).broker!.metadata).toBeUndefined();
    await world.settle(world.cluster.start(3));
    await world.cluster.time.run(30_000);
    for (const id of [1, 2, 3]) expect(world.cluster.machine(id).broker!.metadata).toMatchObject({ clusterId });
    expect([world.leader, world.replicaOn(1), world.replicaOn(2)]).toEqual([undefined, undefined, undefined]);
  });

  test('an operator can recover the quorum from one of three, and the others then join it', async () => {
    await using world = await ControllersWorld.start();
    await world.controllersAre(1, 2, 3);
    for (const id of [1, 2, 3]) world.cluster.kill(id);
    for (const id of [1, 2]) world.cluster.wipe(id);
    expect(await world.recover(3)).toMatchObject({ brokerId: 3, intact: true, controllers: [1, 2, 3] });
    for (const id of [3, 1, 2]) await world.restart(id);
    await world.controllersAre(3);
    expect(await world.settle(world.client.admin.describeCluster())).toMatchObject({ quorumRecovery: { brokerId: 3 } });
    await world.change([1, 2]);
    await world.controllersAre(1, 2, 3);
  });

  test('recovery from a controller with corrupt metadata is refused before anything is changed', async () => {
    await using world = await ControllersWorld.start({ brokers: 3 });
    await world.controllersAre(1, 2, 3);
    for (const { id, broker } of world.cluster.machines) {
      await world.settle(broker!.stop(5_000));
      world.cluster.kill(id);
    }
    const { disk } = world.cluster.machine(3);
    disk.corrupt(disk.files().find((name) => /0{31}1-0\.0\/.*\.entries$/.test(name))!, 72 * 3);
    await expect(world.recover(3)).rejects.toMatchObject({ code: 'DATA_DIRECTORY', message: expect.stringMatching(/another controller/) });
    await world.recover(2);
    for (const id of [2, 1, 3]) await world.settle(world.cluster.start(id));
    await world.controllersAre(2);
  });

  test('controllers that return after a recovery follow the recovered controller', async () => {
    await using world = await ControllersWorld.start({ brokers: 3 });
    await world.controllersAre(1, 2, 3);
    for (const id of [1, 2, 3]) world.cluster.kill(id);
    await world.recover(3);
    await world.restart(3);
    for (const id of [1, 2]) await world.settle(world.cluster.start(id));
    await world.controllersAre(3);
    for (const id of [1, 2, 3]) await world.ready(id);
  });

  test('if the old controllers form a quorum before they meet the recovered one, their decisions are discarded', async () => {
    await using world = await ControllersWorld.start({ brokers: 3 });
    await world.controllersAre(1, 2, 3);
    for (const id of [1, 2, 3]) world.cluster.kill(id);
    await world.recover(3);
    for (const id of [1, 2]) await world.settle(world.cluster.start(id));
    for (const id of [1, 2]) await world.ready(id);
    // Wait until the controller knows that broker 3 is down.
    await world.cluster.time.run(5_000);
    await world.settle(world.client.admin.createTopic({ name: 'void', partitions: 1 }));
    await world.settle(world.cluster.start(3));
    await world.cluster.time.runUntil(() => !world.cluster.isUp(1) && !world.cluster.isUp(2), 60_000);
    expect(world.cluster.failures.splice(0).map(String)).toEqual(
      [1, 2].map(() => expect.stringMatching(/formed again.*Restart the broker/)),
    );
    for (const id of [1, 2]) await world.restart(id);
    await world.controllersAre(3);
    expect((await world.settle(world.client.admin.listTopics())).map(({ name }) => name)).toEqual([]);
  });

  test('a change that would leave no working quorum is refused', async () => {
    await using world = await ControllersWorld.start();
    const refused = (add: number[], remove: number[]) => world.change(add, remove).then(() => 'taken', String);
    expect(await refused([9], [])).toMatch(/Broker 9 does not exist/);
    expect(await refused([], [1, 2, 3])).toMatch(/last controller/);
    world.cluster.kill(4);
    await world.cluster.time.run(5_000);
    expect(await refused([4], [])).toMatch(/down\. Start it first/);
    const follower = [1, 2, 3].find((id) => id !== world.leader!.id)!;
    world.cluster.kill(follower);
    await world.cluster.time.run(5_000);
    const other = [1, 2, 3].find((id) => id !== follower)!;
    expect(await refused([], [other])).toMatch(new RegExp(`broker ${follower} is down.*not a majority`));
    await world.change([], [follower]);
  });
});

test('every broker knows the controller, even a broker outside the quorum, and also after a failover', async () => {
  await using world = await ControllersWorld.start();
  const { connect } = world.cluster.client('asker');
  const addresses = world.cluster.bootstrap.split(',');
  async function named(): Promise<number[]> {
    const up = addresses.filter((_, at) => world.cluster.isUp(at + 1));
    const ask = (address: string) =>
      connect(address).unary(Admin.method.describeCluster, create(DescribeClusterRequestSchema), { timeoutMs: 1_000 });
    return (await world.settle(Promise.all(up.map(ask)))).map(({ controllerId }) => controllerId);
  }
  await world.cluster.time.run(2_000);
  const first = (await named())[0]!;
  expect(await named()).toEqual([first, first, first, first, first]);
  world.cluster.kill(first);
  await world.cluster.time.run(5_000);
  const next = (await named())[0]!;
  expect([1, 2, 3].filter((id) => id !== first)).toContain(next);
  expect(await named()).toEqual([next, next, next, next]);
});

test('a broker without metadata finds controllers that its configuration does not name', async () => {
  await using world = await ControllersWorld.start();
  await world.change([4, 5], [1, 2, 3]);
  await world.controllersAre(4, 5);
  for (const id of [1, 2, 3]) world.cluster.powerCut(id);
  await world.settle(world.cluster.start(1));
  await world.settle(world.cluster.start(2));
  await world.ready(1);
  await world.ready(2);
  // An empty directory has only its configuration, and learns the rest from those two.
  world.cluster.wipe(3);
  await world.restart(3);
  await world.controllersAre(4, 5);
});
