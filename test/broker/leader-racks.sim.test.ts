/** Topics that prefer their leaders in named racks, with production brokers in virtual time. */
import { describe, expect, it } from 'vitest';
import { balanceInput } from '../../src/admin/balance.ts';
import { readLayout } from '../../src/admin/layout.ts';
import { preferredTransfers, transferAll } from '../../src/admin/preferred-leaders.ts';
import { LEADER_RACKS } from '../../src/base/leader-racks.ts';
import { planBalance } from '../../src/controller/planner/plans.ts';
import { electLeaders } from '../../src/kafka/api/elect-leaders.ts';
import { KafkaCaller } from '../kafka/caller.ts';
import { SimWorld } from './sim-world.ts';

/** Of the brokers 1 to 6. Each rack has one of the controllers, which are the first three. */
const RACKS = ['east', 'west', 'south', 'east', 'west', 'south'];
const EAST = [1, 4];
const PARTITIONS = 8;
const ELECTION_NOT_NEEDED = 84;
const PREFERRED_LEADER_NOT_AVAILABLE = 80;

async function start(settings: Readonly<Record<string, string | number>> = {}) {
  const world = await SimWorld.start({ brokers: 6, racks: RACKS, settings: { 'leader.imbalance.check.interval.seconds': 5, ...settings } });
  const { admin } = world.client;
  const { time } = world.cluster;
  const partitions = async () =>
    (await world.settle(admin.describeCluster())).topics.find(({ name }) => name === 'orders')?.partitions ?? [];
  const racks = async () => [...new Set((await partitions()).map(({ leader = 0 }) => RACKS[leader - 1]))].sort();
  return {
    world,
    admin,
    time,
    partitions,
    racks,
    create: (value?: string, replicas = 3) =>
      admin.createTopic({
        name: 'orders',
        partitions: PARTITIONS,
        replicas,
        configs: value === undefined ? {} : { [LEADER_RACKS]: value },
      }),
    prefer: (value: string) => admin.alterTopicConfigs('orders', { set: { [LEADER_RACKS]: value } }),
    /** How many partitions each of the brokers leads. */
    async led(brokers: readonly number[]) {
      const all = await partitions();
      return brokers.map((broker) => all.filter(({ leader }) => leader === broker).length);
    },
    async untilLedIn(rack: string, withinS = 90) {
      for (let waitedS = 0; waitedS < withinS && (await racks()).join() !== rack; waitedS++) await time.run(1_000);
      expect(await racks()).toEqual([rack]);
    },
    async findings() {
      const { findings } = await world.settle(admin.clusterHealth());
      return Object.fromEntries(findings.filter(({ kind }) => kind.includes('racks')).map(({ kind, named }) => [kind, named]));
    },
    [Symbol.asyncDispose]: () => world[Symbol.asyncDispose](),
  };
}

describe('a topic with leader racks', () => {
  it('is led in the first rack, in the second while that is down, and returns once without losing a record', async () => {
    await using scene = await start();
    const { world, admin, time } = scene;
    await world.settle(scene.create('east,west'));
    expect(await scene.led(EAST)).toEqual([4, 4]);
    await world.settle(admin.createPartitions('orders', PARTITIONS + 2));
    expect(await scene.led(EAST)).toEqual([5, 5]);
    const placed = (await scene.partitions()).map(({ replicas }) => replicas);

    const producer = world.client.producer();
    const sent: Promise<unknown>[] = [];
    const send = () => sent.push(...placed.map((_, partition) => producer.send('orders', { value: `${sent.length}`, partition })));
    send();
    for (const id of EAST) world.cluster.powerCut(id);
    await scene.untilLedIn('west');
    send();
    expect(await scene.findings()).toEqual({ 'leaders-outside-racks': ['orders (prefers east, west)'] });

    // A rack that keeps failing gets nothing.
    const away = await scene.partitions();
    for (let round = 0; round < 3; round++) {
      await world.settle(Promise.all(EAST.map((id) => world.cluster.start(id))));
      await time.run(8_000);
      for (const id of EAST) world.cluster.powerCut(id);
      await time.run(5_000);
    }
    expect(await scene.partitions()).toEqual(away);

    await world.settle(Promise.all(EAST.map((id) => world.cluster.start(id))));
    send();
    await scene.untilLedIn('east');
    const back = await scene.partitions();
    expect(back.map(({ replicas }) => replicas)).toEqual(placed);
    expect(back.map(({ leaderEpoch }) => leaderEpoch)).toEqual(away.map(({ leaderEpoch }) => leaderEpoch + 1));
    expect(await scene.led(EAST)).toEqual([5, 5]);
    await time.run(70_000);
    expect(await scene.partitions()).toEqual(back);
    expect(await scene.findings()).toEqual({});
    await world.settle(Promise.all(sent));
    await world.settle(producer.close());
    const { partitions } = await world.settle(admin.describeTopic('orders'));
    expect(partitions.map(({ highWatermark }) => highWatermark)).toEqual(placed.map(() => 3));
    world.assertAllUp();
  });

  it('follows a new setting, and takes back a first replica that was put elsewhere by hand', async () => {
    await using scene = await start();
    const { world, admin } = scene;
    await world.settle(scene.create());
    expect(await scene.racks()).toEqual(['east', 'south', 'west']);
    await world.settle(scene.prefer('south'));
    await scene.untilLedIn('south');
    expect(await scene.led([3, 6])).toEqual([4, 4]);

    const [{ replicas } = { replicas: [] }] = await scene.partitions();
    await world.settle(admin.reassignPartitions([{ topic: 'orders', partition: 0, brokers: replicas.toReversed() }]));
    await scene.time.run(15_000);
    expect((await scene.partitions())[0]).toMatchObject({ leader: replicas[0], replicas });
    await world.refused(admin.transferLeader('orders', 0, replicas[1]!), 'INVALID_REQUEST', /broker [36] is in a better rack/);
    world.assertAllUp();
  });

  it('gains and keeps replicas in its racks when their number changes', async () => {
    await using scene = await start();
    await scene.world.settle(scene.create('south,east', 1));
    for (const racks of ['south,east', 'south,east,west', 'south,east', 'south']) {
      await scene.world.settle(scene.admin.setReplicationFactor('orders', racks.split(',').length));
      await scene.time.run(3_000);
      const placed = (await scene.partitions()).map(({ replicas }) => replicas.map((id) => RACKS[id - 1]).join());
      expect(new Set(placed)).toEqual(new Set([racks]));
    }
  });

  it('hands over to the next rack in a drain and at a shutdown, and elections bring it back', async () => {
    await using scene = await start({ 'auto.leader.rebalance.enable': 'false' });
    const { world, admin } = scene;
    await world.settle(scene.create('east,south'));
    await scene.time.run(1_000);
    const caller = await KafkaCaller.connect(world, 2);
    const elect = async () => {
      const topicPartitions = [{ topic: 'orders', partitions: [...Array(PARTITIONS).keys()] }];
      const { replicaElectionResults } = await caller.ask(electLeaders, 2, { electionType: 0, topicPartitions, timeoutMs: 30_000 });
      return [...new Set(replicaElectionResults[0]?.partitionResult.map(({ errorCode }) => errorCode))].sort();
    };
    const electByCommand = async () => world.settle(transferAll(admin, await world.settle(preferredTransfers(admin, undefined, {})), {}));
    expect(await elect()).toEqual([ELECTION_NOT_NEEDED]);

    await world.settle(admin.changeBrokerState(1, 'draining'));
    await scene.time.run(2_000);
    await world.settle(world.cluster.machine(4).broker!.stop(10_000));
    world.cluster.kill(4);
    await scene.untilLedIn('south', 5);
    await scene.time.run(5_000);
    expect(await elect()).toEqual([PREFERRED_LEADER_NOT_AVAILABLE]);

    // Neither election waits for the first rack while a later one is better than the leader's.
    await world.settle(scene.prefer('east,west'));
    expect(await elect()).toEqual([0]);
    // The broker that answered knows the new leaders, but the admin client asks another one.
    await scene.untilLedIn('west', 1);
    await world.settle(scene.prefer('east,south'));
    await electByCommand();
    await scene.untilLedIn('south', 2);

    await world.settle(admin.changeBrokerState(1, 'active'));
    await world.settle(world.cluster.start(4));
    await scene.time.run(30_000);
    expect(await scene.findings()).toEqual({ 'leaders-outside-racks': ['orders (prefers east, south)'] });
    expect(await elect()).toEqual([0]);
    await scene.untilLedIn('east', 1);
    expect(await scene.led(EAST)).toEqual([4, 4]);
    world.assertAllUp();
  });

  it('is refused a rack that no broker is in, and health reports a rack without a replica until a balance puts one there', async () => {
    await using scene = await start();
    const { world, admin } = scene;
    await world.refused(scene.create('north'), 'INVALID_CONFIG', /'north', which has no broker\. The racks are east, south, west\./);
    await world.refused(scene.create('east,,west'), 'INVALID_CONFIG', /'', which has no broker/);
    await world.refused(scene.create('east, east'), 'INVALID_CONFIG', /'east' twice/);
    await world.settle(scene.create(undefined, 1));
    await world.refused(scene.prefer('west,East'), 'INVALID_CONFIG', /'East'/);
    await world.settle(scene.prefer('west'));
    expect(await scene.findings()).toEqual({ 'leader-racks-unmet': ['orders (a partition has no replica in west)'] });

    const { moves } = planBalance(...balanceInput(await world.settle(readLayout(admin, undefined, {})), undefined, 1));
    await world.settle(admin.reassignPartitions(moves.map(({ topic, partition, target }) => ({ topic, partition, brokers: target }))));
    await scene.untilLedIn('west');
    expect(await scene.led([2, 5])).toEqual([4, 4]);
    expect(await scene.findings()).toEqual({});

    await world.settle(admin.changeBrokerState(5, 'decommissioning'));
    await scene.time.run(20_000);
    expect(await scene.led([2])).toEqual([PARTITIONS]);
    expect(world.cluster.failures).toEqual([]);
  });
});
