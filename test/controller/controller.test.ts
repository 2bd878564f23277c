import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import type { BrokerId, ClusterId, TopicId } from '../../src/base/ids.ts';
import { CALM_MS, SETTLED_MS, TRANSFERS_PER_PASS } from '../../src/controller/leader-return.ts';
import { MAX_PARTITIONS } from '../../src/controller/policy.ts';
import { wantedReplicas } from '../../src/controller/reassignment.ts';
import { BUSY_TIMEOUTS } from '../../src/controller/sessions.ts';
import type { CreateTopic } from '../../src/controller/types.ts';
import { decodeImage, encodeImage } from '../../src/metadata/checkpoint.ts';
import { FEATURE_LEVEL } from '../../src/metadata/feature-levels.ts';
import type { BrokerState } from '../../src/metadata/image.ts';
import { ADOPTED_CLUSTERS } from '../../src/metadata/restores.ts';
import { decodeCheckpoint } from '../../src/rsm/checkpoint.ts';
import { CHECKPOINT_IDLE_MS } from '../../src/rsm/runtime.ts';
import { FakeGroup, ManualEnvironment, neverAborted, outcome, settled } from '../rsm/fakes.ts';
import { cluster, clusterId, directory, Node } from './nodes.ts';

describe('QuorumController', () => {
  test('the first leader records the feature level and the cluster id', async () => {
    const { metadata } = await cluster(0);
    expect(metadata.image).toMatchObject({ clusterId, featureLevel: FEATURE_LEVEL, nextReplicaId: 4 });
  });

  test("refuses another cluster's metadata", async () => {
    const node = await cluster(1);
    await node.controller.close();
    const other = new Node(new FakeGroup(), 1);
    for (const [key, value] of node.store.map) other.store.map.set(key, value);
    await expect(other.open('b'.repeat(32) as ClusterId)).rejects.toMatchObject({ code: 'INCONSISTENT_CLUSTER_ID' });
  });

  test('creates and deletes topics', async () => {
    const node = await cluster();
    const { topicId, index } = await node.create('orders', { partitions: 6, replicas: 3, configs: new Map([['retention.ms', '1']]) });
    expect(node.metadata.image.index).toBe(index);
    expect(node.metadata.image.topics.get(topicId)?.partitions).toHaveLength(6);
    await expect(node.create('orders')).rejects.toMatchObject({ code: 'TOPIC_ALREADY_EXISTS' });
    await expect(node.controller.deleteTopic({ name: 'other', topicId }, neverAborted)).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_ID' });
    await expect(node.controller.deleteTopic({ name: 'orders', topicId: undefined }, neverAborted)).resolves.toMatchObject({ topicId });
    await expect(node.controller.deleteTopic({ name: 'orders', topicId: undefined }, neverAborted)).rejects.toMatchObject({
      code: 'UNKNOWN_TOPIC_OR_PARTITION',
    });
    const again = await node.create('orders', { partitions: 0, replicas: 0 });
    expect(again.topicId).not.toBe(topicId);
    expect(node.metadata.image.topics.get(again.topicId)?.partitions).toHaveLength(2);
  });

  test('explains why a request is invalid', async () => {
    const node = await cluster(2);
    const refused = async (name: string, more: Partial<CreateTopic>, code: string, message: RegExp) => {
      const { error } = await node.create(name, more).then(
        () => ({ error: undefined }),
        (error: unknown) => ({ error }),
      );
      expect(error).toMatchObject({ code });
      expect((error as Error).message).toMatch(message);
    };
    await refused('', {}, 'INVALID_TOPIC_EXCEPTION', /empty/);
    await refused('..', {}, 'INVALID_TOPIC_EXCEPTION', /'\.\.'/);
    await refused('a b', {}, 'INVALID_TOPIC_EXCEPTION', /ASCII/);
    await refused('x'.repeat(250), {}, 'INVALID_TOPIC_EXCEPTION', /249/);
    await refused('t', { partitions: 1_000_000 }, 'INVALID_PARTITIONS', new RegExp(`${MAX_PARTITIONS}`));
    await refused('t', { partitions: -1 }, 'INVALID_PARTITIONS', /1 to/);
    await refused('t', { replicas: 3 }, 'INVALID_REPLICATION_FACTOR', /2 live brokers/);
    await refused('t', { configs: new Map([['nonsense', '1']]) }, 'INVALID_CONFIG', /nonsense/);
    await node.create('x'.repeat(249), {});
    expect(node.metadata.image.topics.size).toBe(1);
  });

  test('validateOnly checks everything and creates nothing', async () => {
    const node = await cluster();
    await node.create('t', { validateOnly: true });
    await expect(node.create('t', { validateOnly: true, replicas: 4 })).rejects.toMatchObject({ code: 'INVALID_REPLICATION_FACTOR' });
    expect(node.metadata.image.topics.size).toBe(0);
  });

  test("warns of names that differ by '.' and '_'", async () => {
    const node = await cluster();
    const collisions = () => node.warnings.filter((event) => event === 'topic.name-collided').length;
    await node.create('a.b');
    expect(collisions()).toBe(0);
    await expect(node.create('a_b', { refuseColliding: true })).rejects.toMatchObject({ code: 'INVALID_TOPIC_EXCEPTION' });
    await node.create('a_b');
    expect(collisions()).toBe(1);
  });

  test('only one of two concurrent requests for the same name succeeds', async () => {
    const node = await cluster();
    const results = await Promise.allSettled([node.create('t'), node.create('t')]);
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  });

  test('creates and deletes a thousand topics', async () => {
    const node = await cluster();
    for (let i = 0; i < 1000; i++) await node.create(`topic-${i}`, { partitions: 2, replicas: 2 });
    const { image } = node.metadata;
    expect([image.topics.size, image.topicIds.size, image.nextReplicaId]).toEqual([1000, 1000, 4 + 4000]);
    const leaders = new Map<number, number>();
    for (const topic of image.topics.values()) {
      for (const { replicas } of topic.partitions) leaders.set(replicas[0]!.brokerId, (leaders.get(replicas[0]!.brokerId) ?? 0) + 1);
    }
    expect(Math.max(...leaders.values()) - Math.min(...leaders.values())).toBeLessThanOrEqual(2);
    for (let i = 0; i < 1000; i++) await node.controller.deleteTopic({ name: `topic-${i}`, topicId: undefined }, neverAborted);
    expect([node.metadata.image.topics.size, node.metadata.image.topicIds.size]).toEqual([0, 0]);
  }, 60_000);

  test('the largest topic fits into an entry', async () => {
    const node = await cluster();
    const { topicId } = await node.create('large', { partitions: MAX_PARTITIONS, replicas: 3 });
    expect(node.metadata.image.topics.get(topicId)?.partitions).toHaveLength(MAX_PARTITIONS);
  }, 60_000);

  test('each producer id is allocated only once', async () => {
    const node = await cluster();
    const blocks = await Promise.all([1, 10, 1000].map((count) => node.controller.allocateProducerIds(count, neverAborted)));
    expect(blocks).toEqual([
      { first: 1, count: 1 },
      { first: 2, count: 10 },
      { first: 12, count: 1000 },
    ]);
    await expect(node.controller.allocateProducerIds(0, neverAborted)).rejects.toMatchObject({ code: 'INVALID_REQUEST' });
  });

  test('a broker id belongs to one live directory at a time', async () => {
    const node = await cluster(1);
    const wiped = { incarnation: 2, directoryId: directory(99) };
    await expect(node.register(1, wiped)).rejects.toMatchObject({ code: 'DUPLICATE_BROKER_REGISTRATION' });
    await node.register(1, { incarnation: 2 });
    await expect(node.heartbeat(1)).rejects.toMatchObject({ code: 'BROKER_ID_NOT_REGISTERED' });
    await node.environment.advance(3000);
    await node.register(1, wiped);
    expect(node.broker(1)).toMatchObject({ directoryId: directory(99), fenced: false });
  });

  test('a process on a copy of a directory cannot register while the registered process still answers', async () => {
    const node = await cluster(2);
    const process = (incarnation: number) => ({ brokerId: 2 as BrokerId, directoryId: directory(2), cluster: undefined, incarnation });
    node.answers.set('h2:1', process(1));
    await expect(node.register(2, { incarnation: 7, address: 'copy:1' })).rejects.toThrow(
      /already running with a process on a copy.* at h2:1/,
    );
    await node.alive(10_000, 1);
    // The process sends no heartbeats to the controller, but still answers.
    expect(node.broker(2)?.fenced).toBe(true);
    await expect(node.register(2, { incarnation: 7, address: 'copy:1' })).rejects.toMatchObject({ code: 'DUPLICATE_BROKER_REGISTRATION' });

    // The broker was killed and restarted, so the process that answers there is the one that is registering.
    node.answers.set('h2:1', process(5));
    await node.register(2, { incarnation: 5 });
    node.answers.delete('h2:1');
    await node.register(2, { incarnation: 3, address: 'copy:1' });
    expect(node.broker(2)).toMatchObject({ incarnation: 3, peerAddress: 'copy:1' });
    // Another broker now has the address of the former process.
    node.answers.set('copy:1', { ...process(3), brokerId: 1 as BrokerId });
    await node.register(2, { incarnation: 4 });
    node.answers.set('h2:1', process(4));
    await expect(node.register(2, { incarnation: 6, address: 'copy:1' })).rejects.toMatchObject({ code: 'DUPLICATE_BROKER_REGISTRATION' });
  });

  test('two live brokers cannot have the same address', async () => {
    const node = await cluster(2);
    const moved = { incarnation: 2, address: 'h1:1' };
    await expect(node.register(2, moved)).rejects.toMatchObject({
      code: 'INVALID_CONFIG',
      message: expect.stringContaining('advertises h1:1, which is the address of broker 1'),
    });
    expect(node.broker(2)?.peerAddress).toBe('h2:1');
    // Broker 1 is down, and may come back at another address.
    await node.alive(10_000, 2);
    await node.register(2, moved);
    expect(node.broker(2)?.peerAddress).toBe('h1:1');
  });

  test('if two processes register at once, one is told to retry', async () => {
    const node = await cluster(2);
    const both = [node.register(2, { incarnation: 7, address: 'a:1' }), node.register(2, { incarnation: 8, address: 'b:1' })];
    const [first, second] = await Promise.allSettled(both);
    expect(first).toMatchObject({ status: 'fulfilled' });
    expect(second).toMatchObject({ status: 'rejected', reason: { code: 'BROKER_NOT_AVAILABLE' } });
  });

  test('a controller whose address has changed forgets all broker addresses until the brokers register again', async () => {
    const former = await cluster(3);
    const moved = new Node(former.replica.group, 1);
    moved.address = 'moved:1';
    for (const [key, value] of former.store.map) moved.store.map.set(key, value);
    // The original still answers at the address in the metadata, but is irrelevant to this cluster.
    moved.answers.set('h1:1', { brokerId: 1 as BrokerId, directoryId: directory(1), cluster: undefined, incarnation: 1 });
    await moved.open();
    former.replica.group.elect(moved.replica);
    await settled();
    const addresses = () => [1, 2, 3].map((id) => moved.broker(id)?.peerAddress);
    expect(addresses()).toEqual(['', '', '']);
    expect(moved.broker(3)).toMatchObject({ directoryId: directory(3), fenced: true, state: 'active' });
    await expect(moved.heartbeat(2)).rejects.toMatchObject({ code: 'BROKER_ID_NOT_REGISTERED' });
    await moved.register(1, { incarnation: 2, address: 'moved:1' });
    await moved.register(2, { incarnation: 2, address: 'moved:2' });
    expect(addresses()).toEqual(['moved:1', 'moved:2', '']);

    // Once its own address is recorded, the controller keeps the addresses that it knows.
    former.replica.group.elect(former.replica);
    former.replica.group.elect(moved.replica);
    await settled();
    expect(addresses()).toEqual(['moved:1', 'moved:2', '']);
  });

  test.each(['a registration', 'the next tick'])('a moved controller that could not forget the addresses does so at %s', async (when) => {
    const former = await cluster(3);
    const { group } = former.replica;
    const moved = new Node(group, 1);
    moved.address = 'moved:1';
    for (const [key, value] of former.store.map) moved.store.map.set(key, value);
    moved.answers.set('h2:1', { brokerId: 2 as BrokerId, directoryId: directory(2), cluster: undefined, incarnation: 1 });
    await moved.open();
    group.refusal = new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'Leadership is moving.');
    group.elect(moved.replica);
    await settled();
    const register = () => moved.register(2, { incarnation: 2, address: 'moved:2' });
    await expect(register()).rejects.toMatchObject({ retriable: true });
    expect(moved.identified).toEqual([]);

    group.refusal = undefined;
    await (when === 'a registration' ? register() : moved.environment.advance(1_000));
    expect([1, 2, 3].map((id) => moved.broker(id)?.peerAddress)).toEqual(['', when === 'a registration' ? 'moved:2' : '', '']);
    await register();
    await moved.environment.advance(1_000);
    expect(moved.broker(2)?.peerAddress).toBe('moved:2');
    expect(moved.identified).toEqual([]);
  });

  test('the first leader of a copy records its own cluster id, keeps the feature level and adopts no objects', async () => {
    const original = await cluster(2);
    const adoption = { type: 'brokerConfig', brokerId: undefined, key: ADOPTED_CLUSTERS, value: 'a'.repeat(32) } as const;
    await original.controller.commit(() => [adoption], new AbortController().signal);
    const copyId = 'b'.repeat(32) as ClusterId;
    const copy = new Node(original.replica.group, 1);
    for (const [key, value] of original.store.map) copy.store.map.set(key, value);
    await copy.open(copyId, [clusterId]);
    original.replica.group.elect(copy.replica);
    await settled();
    expect(copy.metadata.image).toMatchObject({ clusterId: copyId, featureLevel: FEATURE_LEVEL, brokers: original.metadata.image.brokers });
    const { index, brokerConfigs } = copy.metadata.image;
    expect(brokerConfigs.get(undefined)?.get(ADOPTED_CLUSTERS)).toBeUndefined();

    // The original still runs at the broker's address in the metadata, with the same directory id.
    const identity = { brokerId: 2 as BrokerId, directoryId: directory(2), incarnation: 1 };
    copy.answers.set('h2:1', { ...identity, cluster: { clusterId, voters: [] } });
    await copy.register(2, { incarnation: 7, address: 'copy:2' });
    expect(copy.broker(2)?.peerAddress).toBe('copy:2');
    copy.answers.set('copy:2', { ...identity, incarnation: 7, cluster: { clusterId: copyId, voters: [] } });
    await expect(copy.register(2, { incarnation: 8, address: 'other:2' })).rejects.toMatchObject({ code: 'DUPLICATE_BROKER_REGISTRATION' });
    // It is recorded only once.
    await copy.environment.advance(2_000);
    expect(copy.metadata.image.index).toBe(index + 1);
  });

  test('a silent broker is fenced, and its next heartbeat unfences it', async () => {
    const node = await cluster(2);
    await node.alive(4000, 1);
    expect([node.broker(1)?.fenced, node.broker(2)?.fenced]).toEqual([false, true]);
    await expect(node.create('t', { replicas: 2 })).rejects.toMatchObject({ code: 'INVALID_REPLICATION_FACTOR' });
    await node.heartbeat(2);
    expect(node.broker(2)?.fenced).toBe(false);
    await node.heartbeat(2, [], true);
    expect(node.broker(2)?.fenced).toBe(true);
    await expect(node.heartbeat(3)).rejects.toMatchObject({ code: 'BROKER_ID_NOT_REGISTERED' });
  });

  test('a silent broker that is known to be busy is fenced much later', async () => {
    const node = await cluster(2);
    const isFenced = () => node.metadata.image.brokers.get(2 as BrokerId)?.fenced;
    node.late.add(2 as BrokerId);
    await node.alive(BUSY_TIMEOUTS * node.settings.brokerSessionTimeoutMs - 1000, 1);
    expect(isFenced()).toBe(false);
    await node.alive(2000, 1);
    expect(isFenced()).toBe(true);
  });

  test('leader reports with an older epoch or for unknown partitions are ignored', async () => {
    const node = await cluster();
    const { topicId } = await node.create('t', { replicas: 3 });
    const report = (leader: number, leaderEpoch: number, partition = 0) => [
      { topicId, partition, leader: leader as BrokerId, leaderEpoch },
    ];
    await node.heartbeat(2, report(2, 5));
    await node.heartbeat(1, report(1, 4));
    await node.heartbeat(1, report(1, 6, 7));
    await node.heartbeat(1, [{ topicId: 'e'.repeat(32) as TopicId, partition: 0, leader: 1 as BrokerId, leaderEpoch: 1 }]);
    expect(node.metadata.image.topics.get(topicId)?.partitions[0]).toMatchObject({ leader: 2, leaderEpoch: 5 });
    const { index } = node.metadata.image;
    await node.heartbeat(2, report(2, 5));
    expect(node.metadata.image.index).toBe(index);
  });

  test('leadership goes back to the preferred leader once its broker has settled', async () => {
    const node = await cluster();
    const { topicId } = await node.create('t', { replicas: 3 });
    const [preferred, other] = node.metadata.image.topics.get(topicId)!.partitions[0]!.replicas.map(({ brokerId }) => brokerId);
    const rest = [1, 2, 3].filter((id) => id !== preferred);
    await node.heartbeat(preferred!, [{ topicId, partition: 0, leader: preferred!, leaderEpoch: 1 }]);
    await node.alive(SETTLED_MS + 6000, ...rest);
    await node.heartbeat(other!, [{ topicId, partition: 0, leader: other!, leaderEpoch: 2 }]);
    expect(node.transfers).toEqual([]);
    await node.alive(SETTLED_MS - 1000, 1, 2, 3);
    expect(node.transfers).toEqual([]);
    node.settings.leaderRebalance = false;
    await node.alive(40_000, 1, 2, 3);
    expect(node.transfers).toEqual([]);
    node.settings.leaderRebalance = true;
    await node.alive(6_000, 1, 2, 3);
    expect(node.transfers).toEqual([{ topicId, partition: 0, to: preferred }]);
    await node.alive(66_000, 1, 2, 3);
    expect(node.transfers).toHaveLength(2);
    await node.heartbeat(preferred!, [{ topicId, partition: 0, leader: preferred!, leaderEpoch: 3 }]);
    await node.alive(70_000, 1, 2, 3);
    expect(node.transfers).toHaveLength(2);
  });

  test('leaderships go back in steps, and not while the preferred leader is late', async () => {
    const node = await cluster();
    const { topicId } = await node.create('t', { partitions: 9 * TRANSFERS_PER_PASS, replicas: 3 });
    const away = node.metadata.image.topics.get(topicId)!.partitions.filter(({ replicas }) => replicas[0]?.brokerId === 2);
    await node.heartbeat(
      1,
      away.map(({ partition }) => ({ topicId, partition, leader: 1 as BrokerId, leaderEpoch: 1 })),
    );
    node.late.add(2);
    await node.alive(SETTLED_MS + 12_000, 1, 2, 3);
    node.late.clear();
    await node.alive(CALM_MS - 1_000, 1, 2, 3);
    expect(node.transfers).toEqual([]);
    await node.alive(10_000, 1, 2, 3);
    expect(node.transfers).toHaveLength(away.length);
  });

  test('the replicas of a replaced disk are replaced, even after a controller change', async () => {
    const group = new FakeGroup();
    const environment = new ManualEnvironment();
    const one = await new Node(group, 1, environment).open();
    const two = await new Node(group, 2, environment).open();
    group.elect(one.replica);
    await settled();
    for (const id of [1, 2, 3]) await one.register(id);
    const { topicId } = await one.create('t', { partitions: 2, replicas: 3 });
    const targets = () =>
      two.metadata.image.topics
        .get(topicId)!
        .partitions.map(({ target }) => target?.replicas.find(({ brokerId }) => brokerId === 3)?.directoryId);
    await one.alive(3000, 1, 2);
    await one.register(3, { directoryId: directory(99) });
    // The first controller loses leadership before its next tick.
    group.elect(two.replica);
    await settled();
    expect(targets()).toEqual([undefined, undefined]);
    // The new controller plans on the first tick after it has heard from all brokers.
    await two.alive(1500, 1, 2, 3);
    expect(targets()).toEqual([directory(99), directory(99)]);
    const { index } = two.metadata.image;
    await two.alive(5000, 1, 2, 3);
    expect(two.metadata.image.index).toBe(index);
  });

  test('records committed configurations from leaders and failed replicas from brokers', async () => {
    const node = await cluster();
    const { topicId } = await node.create('t', { replicas: 3 });
    const partition = () => node.metadata.image.topics.get(topicId)!.partitions[0]!;
    const [first, second, third] = partition().replicas;
    await node.heartbeat(first!.brokerId, [{ topicId, partition: 0, leader: first!.brokerId, leaderEpoch: 1 }]);
    const { index } = await node.controller.reassign(
      [{ topic: 't', partition: 0, brokers: [first!.brokerId, second!.brokerId] }],
      { validateOnly: false },
      neverAborted,
    );
    expect(node.metadata.image.index).toBe(index);
    const report = (incarnation: number) =>
      node.controller.reportReplicas(
        {
          brokerId: first!.brokerId,
          incarnation,
          committed: [{ topicId, partition: 0, leaderEpoch: 1, index: 5, targetEpoch: 1, voters: [first!, second!] }],
          failed: [],
        },
        neverAborted,
      );
    await expect(report(2)).rejects.toMatchObject({ code: 'BROKER_ID_NOT_REGISTERED' });
    await report(1);
    expect(partition()).toMatchObject({ replicas: [first, second], target: undefined });
    const again = await report(1);
    expect(again.index).toBe(node.metadata.image.index);
    const failed = [{ topicId, partition: 0, generation: 0, replicaId: third!.replicaId }];
    await node.controller.reportReplicas({ brokerId: third!.brokerId, incarnation: 1, committed: [], failed }, neverAborted);
    expect(partition().failed).toEqual([]);
  });

  test('three controllers hold the same image, and a new leader gives every broker a new session', async () => {
    const group = new FakeGroup();
    const environment = new ManualEnvironment();
    const nodes: Node[] = [];
    for (const id of [1, 2, 3]) nodes.push(await new Node(group, id, environment).open());
    const [one, two] = nodes as [Node, Node, Node];
    group.elect(one.replica);
    await settled();
    for (const id of [1, 2, 3]) await one.register(id);
    await environment.advance(2000);
    group.autoCommit = false;
    const lost = outcome(one.create('lost'));
    group.elect(two.replica);
    group.autoCommit = true;
    await environment.advance(2000);
    expect(lost.code).toBe('NOT_CONTROLLER');
    await expect(one.create('t')).rejects.toMatchObject({ code: 'NOT_CONTROLLER' });
    expect(two.broker(3)?.fenced).toBe(false);
    await two.create('t', { partitions: 3, replicas: 3 });
    await environment.advance(5000);
    expect([...two.metadata.image.brokers.values()].every(({ fenced }) => fenced)).toBe(true);
    const images = nodes.map(({ metadata }) => encodeImage(metadata.image));
    expect(images[0]).toEqual(images[1]);
    expect(images[2]).toEqual(images[1]);
    expect([...two.metadata.image.topicIds.keys()]).toEqual(['t']);

    const again = new Node(group, 1, environment);
    again.store.map.set('rsm/metadata/checkpoint', [...one.store.map.values()][0]!);
    await again.open();
    await environment.advance(10);
    expect(encodeImage(again.metadata.image)).toEqual(images[1]);
    for (const node of [...nodes, again]) await node.controller.close();
    expect(environment.timers).toBe(0);
  });
});

describe('brokers that leave', () => {
  /** This matches the settings above. */
  const REPLACE_AFTER_MS = 60_000;

  /** Starts two controllers, of which the first leads, and brokers 1 to 4. Topic t has replicas on brokers 2, 3 and 4. */
  async function fleet() {
    const group = new FakeGroup();
    const environment = new ManualEnvironment();
    const one = await new Node(group, 1, environment).open();
    const two = await new Node(group, 2, environment).open();
    group.elect(one.replica);
    await settled();
    for (const id of [2, 3, 4]) await one.register(id);
    const { topicId } = await one.create('t', { replicas: 3 });
    await one.register(1);
    const partition = () => two.metadata.image.topics.get(topicId)!.partitions[0]!;
    const on = () =>
      wantedReplicas(partition())
        .map(({ brokerId }) => brokerId as number)
        .sort();
    const takeOver = async () => {
      group.elect(two.replica);
      await settled();
    };
    const lead = (node: Node, leader: number, leaderEpoch: number) =>
      node.heartbeat(leader, [{ topicId, partition: 0, leader: leader as BrokerId, leaderEpoch }]);
    /** Makes broker 2 the leader, and has it report that the target is reached. */
    const reach = async (node: Node, leaderEpoch: number) => {
      await lead(node, 2, leaderEpoch);
      const { target, targetEpoch, configuration } = partition();
      const committed = [{ topicId, partition: 0, leaderEpoch, index: configuration.index + 1, targetEpoch, voters: target!.replicas }];
      await node.controller.reportReplicas({ brokerId: 2 as BrokerId, incarnation: 1, committed, failed: [] }, neverAborted);
    };
    const change = (node: Node, brokerId: number, state: BrokerState) => {
      const operation = { type: 'changeBrokerState', brokerId: brokerId as BrokerId, state, force: false } as const;
      return node.controller.operate(operation, { validateOnly: false }, neverAborted);
    };
    return { one, two, environment, on, partition, takeOver, lead, reach, change };
  }

  test('a broker that is offline too long is replaced, and a new controller restarts the wait', async () => {
    const { one, two, on, takeOver } = await fleet();
    await one.alive(REPLACE_AFTER_MS - 2000, 1, 2, 3);
    await takeOver();
    await two.alive(REPLACE_AFTER_MS - 2000, 1, 2, 3);
    expect(on()).toEqual([2, 3, 4]);
    await two.alive(8000, 1, 2, 3);
    expect(on()).toEqual([1, 2, 3]);
  });

  test('a broker is not replaced if it returns in time or if the controller itself was paused', async () => {
    const { one, on, environment } = await fleet();
    await one.alive(REPLACE_AFTER_MS - 2000, 1, 2, 3);
    await one.heartbeat(4);
    await one.alive(REPLACE_AFTER_MS - 2000, 1, 2, 3);
    expect(on()).toEqual([2, 3, 4]);
    await one.heartbeat(4);
    environment.now += 10 * REPLACE_AFTER_MS;
    await one.alive(5000, 1, 2, 3);
    expect(on()).toEqual([2, 3, 4]);
  });

  test('a decommission continues under the next controller, and the removal is final', async () => {
    const { one, two, on, takeOver, lead, reach, change } = await fleet();
    await expect(change(one, 1, 'decommissioning')).rejects.toMatchObject({ code: 'INVALID_REQUEST' });
    await lead(one, 4, 1);
    await change(one, 4, 'decommissioning');
    await takeOver();
    await two.alive(2000, 1, 2, 3, 4);
    expect([on(), two.broker(4)?.state]).toEqual([[1, 2, 3], 'decommissioning']);
    await reach(two, 2);
    await two.alive(2000, 1, 2, 3);
    expect(two.broker(4)).toBeUndefined();
    await expect(two.heartbeat(4)).rejects.toMatchObject({ code: 'BROKER_ID_NOT_REGISTERED' });
    await expect(two.register(4, { incarnation: 9 })).rejects.toMatchObject({
      code: 'DATA_DIRECTORY',
      message: expect.stringMatching(/empty the directory/),
    });
    await two.register(4, { incarnation: 9, directoryId: directory(77) });
    expect(two.broker(4)).toMatchObject({ state: 'active' });
  });

  test('a cancelled decommission does not remove the broker', async () => {
    const { one, on, reach, change } = await fleet();
    await change(one, 4, 'decommissioning');
    await one.alive(2000, 1, 2, 3, 4);
    await change(one, 4, 'active');
    await reach(one, 1);
    await one.alive(5000, 1, 2, 3, 4);
    expect([on(), one.broker(4)?.state]).toEqual([[1, 2, 3], 'active']);
  });

  test('a blocked evacuation writes no records and warns only once', async () => {
    const { one, change } = await fleet();
    await change(one, 1, 'draining');
    await one.alive(REPLACE_AFTER_MS + 5000, 1, 2, 3);
    const { index } = one.metadata.image;
    await one.alive(20_000, 1, 2, 3);
    expect(one.metadata.image.index).toBe(index);
    expect(one.warnings.filter((warning) => warning === 'replicas.evacuation-blocked')).toHaveLength(1);
    await change(one, 1, 'active');
    await one.alive(2000, 1, 2, 3);
    expect(one.metadata.image.index).toBeGreaterThan(index + 1);
  });
});

test('the checkpoint of a large image is written in slices, and holds the state at which it began', async () => {
  const node = await cluster(3);
  await node.alive(500, 1, 2, 3);
  await node.create('large', { partitions: 20_000, replicas: 3 });
  const expected = encodeImage(node.metadata.image);
  const { environment, store } = node;
  const paused = [];
  environment.nextTurn = (task) => void paused.push(task);
  await node.alive(CHECKPOINT_IDLE_MS, 1, 2, 3);
  expect(store.writes).toBe(0);
  await node.create('later');
  while (store.writes === 0) {
    paused.shift()();
    await settled();
  }
  const stored = decodeCheckpoint(store.map.get('rsm/metadata/checkpoint'));
  expect(Buffer.compare(stored.state, expected)).toBe(0);
  expect(stored.index).toBe(decodeImage(stored.state).index);
});

test("the balancer's mode cannot be set for one broker", async () => {
  const node = await cluster(3);
  const change = { type: 'alterBrokerConfigs', set: { 'flotilla.balancer.mode': 'off' }, remove: [] };
  await expect(node.operate({ ...change, brokerId: 1 })).rejects.toThrow(/Set it for the cluster/);
  await node.operate({ ...change, brokerId: undefined });
});
