/** Tests in simulation how brokers authenticate to each other, and what happens if they cannot. */
import { create } from '@bufbuild/protobuf';
import { describe, expect, it } from 'vitest';
import type { BrokerId } from '../../../src/base/ids.ts';
import { Controller } from '../../../src/gen/flotilla/v1/controller_pb.ts';
import { Raft } from '../../../src/gen/flotilla/v1/raft_pb.ts';
import { Security } from '../../../src/gen/flotilla/v1/security_pb.ts';
import { hostOf } from '../../../src/testing/world/cluster.ts';
import { ALICE, CLOSED, ClosedCluster, LOGINS, SECRET, type Settings } from './closed-cluster.ts';

const OTHER_SECRET = 'the secret of somebody else';
const strangers: [string, Settings][] = [
  ['a wrong secret', { ...CLOSED, 'flotilla.cluster.secret': OTHER_SECRET }],
  ['no secret', {}],
];

describe.each(strangers)('a broker with %s', (_, stranger) => {
  it('cannot vote, replicate or call the controller, and rejoins once it has the right secret', async () => {
    await using world = await new ClosedCluster(3, () => CLOSED).start();
    const { cluster } = world;
    const client = await world.client();
    await world.settle(client.admin.createTopic({ name: 'orders', partitions: 1, replicas: 3 }));
    await world.restart(3, stranger);
    const crossed = new Set<string>();
    cluster.network.onMessage = (from, to, method) => {
      if (to === hostOf(3) && from.startsWith('broker') && from !== to) crossed.add(method);
    };
    await world.settle(client.producer().send('orders', { value: 'for members only' }));
    await cluster.time.run(12_000);
    expect([...crossed]).toEqual([]);
    expect(world.isReady(3)).toBe(false);
    expect(cluster.machine(1).broker?.metadata?.brokers.get(3 as BrokerId)?.fenced).toBe(true);

    // Broker 3's vote would complete a majority.
    cluster.kill(2);
    await cluster.time.run(5_000);
    for (const replica of cluster.machine(1).broker?.replicas ?? []) expect(replica.leadership.leader).toBeUndefined();
    for (const [broker, event] of [
      [1, 'broker.not-accepted'],
      [1, 'broker.refused'],
      [3, 'broker.refused'],
    ]) {
      const lines = world.warnings.filter((line) => line['broker'] === broker && line.event === event);
      expect(lines[0]?.['reason']).toContain('flotilla.cluster.secret');
      expect(lines.length).toBeLessThan(8);
    }
    expect(JSON.stringify(world.warnings)).not.toMatch(/the secret of/);

    await world.restart(3, CLOSED);
    await world.ready(3);
  });

  it('neither joins the cluster nor forms its own', async () => {
    await using world = await new ClosedCluster(4, (id) => (id === 4 ? stranger : CLOSED)).start([1, 2, 3]);
    const { cluster } = world;
    cluster.wipe(1);
    await world.restart(1, stranger);
    await cluster.time.run(3_000);
    expect([1, 4].map((id) => cluster.machine(id).broker?.metadata)).toEqual([undefined, undefined]);
    expect(cluster.machine(2).broker?.metadata?.brokers.has(4 as BrokerId)).toBe(false);
  });
});

it('changes the secret with two rolling restarts', async () => {
  await using world = await new ClosedCluster(3, () => CLOSED).start();
  const after = { ...CLOSED, 'flotilla.cluster.secret': OTHER_SECRET };
  for (const settings of [{ ...after, 'flotilla.cluster.previous.secret': SECRET }, after]) {
    for (const id of [1, 2, 3]) {
      await world.restart(id, settings);
      await world.ready(id);
    }
  }
  expect(world.warnings.filter(({ event }) => event.startsWith('broker.'))).toEqual([]);
});

it('a secured broker refuses Raft and controller calls on an open client listener', async () => {
  await using world = await new ClosedCluster(1, () => CLOSED, true).start();
  for (const method of [...Raft.methods, ...Controller.methods])
    expect([method.name, await world.ask(world.channel(1, 9001), method, create(method.input))]).toEqual([method.name, 'NOT_A_BROKER']);
});

it('once an open cluster has an ACL, a client listener refuses to stream metadata, even on a stream that is already open', async () => {
  await using world = await new ClosedCluster(1, () => ({}), true).start();
  const { followMetadata } = Controller.method;
  const request = create(followMetadata.input, { clusterId: world.cluster.machine(1).broker!.metadata!.clusterId });
  const channel = world.channel(1, 9001);
  expect(await world.ask(channel, followMetadata, request)).toBe('answered');
  const heard: unknown[] = [];
  const early = channel.stream(
    followMetadata,
    { message: (each) => heard.push(each), closed: (each) => heard.push(each), drained() {} },
    {},
  );
  const rule = { resourceType: 'topic', resourceName: '*', patternType: 'literal', principal: 'User:alice', host: '*' };
  const acls = create(Security.method.createAcls.input, { acls: [{ ...rule, operation: 'read', permission: 'allow' }] });
  await world.ask(channel, Security.method.createAcls, acls);
  early.send(request);
  expect(await world.ask(channel, followMetadata, request)).toBe('NOT_A_BROKER');
  await world.cluster.time.run(10);
  expect(heard).toEqual([expect.objectContaining({ code: 'NOT_A_BROKER' })]);
});

describe('securing an open cluster', () => {
  const BROKERS = [1, 2, 3, 4];
  const at = (port: number, ids = BROKERS) => ids.map((id) => `${hostOf(id)}:${port}`);
  const voters = (port: number) => ({
    'controller.quorum.voters': at(port, [1, 2, 3])
      .map((address, i) => `${i + 1}@${address}`)
      .join(),
  });
  const open = (id: number) => ({ listeners: `PLAINTEXT://${hostOf(id)}:9000` });
  const both = (id: number) => ({ ...LOGINS, listeners: `${open(id).listeners},SASL_PLAINTEXT://${hostOf(id)}:9093` });
  const moved = (id: number) => ({ ...both(id), ...voters(9093), 'inter.broker.listener.name': 'SASL_PLAINTEXT' });
  const shut = (id: number) => ({
    ...moved(id),
    listeners: `SASL_PLAINTEXT://${hostOf(id)}:9093`,
    'authorizer.class.name': 'StandardAuthorizer',
    'super.users': 'User:alice',
  });

  it('does not mistake a controller on another listener for a moved controller, which would fence all brokers', async () => {
    const onlyVoter = (port: number) => ({ 'controller.quorum.voters': `1@${hostOf(1)}:${port}` });
    await using world = await new ClosedCluster(2, (id) => ({ ...both(id), ...onlyVoter(9000) })).start();
    for (const id of [2, 1]) {
      await world.restart(id, { ...moved(id), ...onlyVoter(9093) });
      await world.ready(id);
    }
    await world.cluster.time.run(10_000);
    expect(world.warnings.filter(({ event }) => /moved|addresses\.forgotten|fenced/.test(event))).toEqual([]);
    expect(world.cluster.machine(1).broker?.metadata?.brokers.get(2 as BrokerId)?.fenced).toBe(false);
  });

  it('loses no record and fences no running broker, even if a step is rolled back', async () => {
    await using world = await new ClosedCluster(BROKERS.length, open).start();
    const acknowledged: string[] = [];
    let client = await world.client({});
    await world.settle(client.admin.createTopic({ name: 'orders', partitions: 2, replicas: 3 }));
    const roll = async (settingsOf: (id: number) => Settings, order = BROKERS) => {
      const producer = client.producer();
      const { environment } = world.cluster.client('ticker');
      let isRolling = true;
      const sending = (async () => {
        while (isRolling) {
          const value = `record ${acknowledged.length}`;
          await producer.send('orders', { value, partition: acknowledged.length % 2 });
          acknowledged.push(value);
          await new Promise<void>((resolve) => environment.after(50, resolve));
        }
      })();
      for (const id of order) {
        await world.restart(id, settingsOf(id));
        await world.ready(id);
        await world.cluster.time.run(300);
        expect(BROKERS.filter((each) => !world.isReady(each))).toEqual([]);
      }
      isRolling = false;
      await world.settle(sending);
    };
    await roll(both);
    client = await world.client({ bootstrap: at(9093).join(), sasl: ALICE });
    await roll(moved, [4, 1, 2]);
    await roll(both, [1, 2]);
    await roll(moved, [3, 2, 1]);
    await roll(shut);

    const read: string[] = [];
    const reading = async () => {
      for await (const { value } of client.consumer({ topics: ['orders'], from: 'beginning', until: 'end' }))
        read.push(new TextDecoder().decode(value ?? undefined));
    };
    await world.settle(reading());
    expect(read.sort()).toEqual(acknowledged.sort());
    expect(world.warnings.filter(({ event }) => /moved|addresses\.forgotten/.test(event))).toEqual([]);
  });
});
