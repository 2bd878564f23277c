/** The health of a cluster through the SDK, against three production brokers in simulation. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RELEASE } from '../../../src/base/release.ts';
import type { ClusterHealth } from '../../../src/client/index.ts';
import { FEATURE_LEVEL, MIN_FEATURE_LEVEL } from '../../../src/metadata/feature-levels.ts';
import { SimWorld } from '../sim-world.ts';

let world: SimWorld;
/** This client talks to brokers that do not implement the call. */
beforeAll(async () => {
  world = await SimWorld.start();
  await world.settle(world.client.admin.createTopic({ name: 'orders', partitions: 12, replicas: 3 }));
  await world.settle(world.client.admin.createTopic({ name: 'audit', partitions: 2, replicas: 1 }));
});
afterAll(async () => {
  await world[Symbol.asyncDispose]();
});

const look = () => world.settle(world.client.admin.clusterHealth());
const kindsOf = ({ findings }: ClusterHealth) => findings.map(({ kind }) => kind);
const pass = (ms: number) => world.settle(new Promise<void>((resolve) => world.cluster.client('clock').environment.after(ms, resolve)));

/** Waits for a status, because notices appear and disappear on their own. */
async function untilStatus(status: ClusterHealth['status'], withinMs = 20_000): Promise<ClusterHealth> {
  for (let waited = 0; ; waited += 500) {
    const health = await look();
    if (health.status === status) return health;
    if (waited > withinMs) throw new Error(`still ${health.status}: ${health.findings.map(({ message }) => message).join('; ')}`);
    await pass(500);
  }
}

describe('with all brokers up', () => {
  it('the cluster is healthy, and each broker reports its own state', async () => {
    const health = await untilStatus('healthy');
    expect(health).toMatchObject({ featureLevel: FEATURE_LEVEL, topics: 2, partitions: { total: 14, healthy: 14 } });
    expect(health.brokers.map(({ brokerId, state, release, features }) => ({ brokerId, state, release, features }))).toEqual(
      [1, 2, 3].map((brokerId) => ({
        brokerId,
        state: 'ready',
        release: RELEASE,
        features: { min: MIN_FEATURE_LEVEL, max: FEATURE_LEVEL },
      })),
    );
    for (const { disk } of health.brokers) expect(disk).toMatchObject({ room: 'ample', freeBytes: expect.any(Number) });
    expect(health.brokers.reduce((sum, { leaders }) => sum + leaders, 0)).toBe(14);
    expect(health.brokers.reduce((sum, { replicas }) => sum + replicas, 0)).toBe(38);
    expect(health.brokers.filter(({ controller }) => controller).map(({ brokerId }) => brokerId)).toEqual([health.controllerId]);
    for (const { broker } of world.cluster.machines) expect(broker?.readiness).toEqual({ ready: true, reasons: [] });
  });

  it('a topic with fewer replicas than min.insync.replicas takes records, and is noted until its settings are fixed', async () => {
    const { admin } = world.client;
    await world.settle(admin.createTopic({ name: 'locked', partitions: 2, replicas: 1, configs: { 'min.insync.replicas': '2' } }));
    expect(await world.send({ name: 'locked', topicId: new Uint8Array() }, 'taken')).toEqual([0]);
    expect(await look()).toMatchObject({
      status: 'healthy',
      findings: [{ kind: 'fewer-replicas-than-min-insync', count: 1, named: ['locked (1 replica of 2)'] }],
    });
    await world.settle(admin.alterTopicConfigs('locked', { remove: ['min.insync.replicas'] }));
    expect((await look()).findings).toEqual([]);
    await world.settle(admin.setReplicationFactor('locked', 2));
    expect((await look()).findings).toContainEqual(expect.objectContaining({ kind: 'two-replicas', named: ['locked'] }));
    await world.settle(admin.deleteTopic('locked'));
  });

  it('the brokers’ own reports can be fetched separately', async () => {
    const answers = await world.settle(world.client.admin.brokerReports());
    for (const { report } of answers) expect(report).toMatchObject({ release: RELEASE, notReady: [], incarnation: expect.any(Number) });
  });
});

describe('with a broker down', () => {
  it('the cluster is degraded, with or without the Health call, until the broker returns', async () => {
    // A partition with a single replica would be unavailable.
    await world.settle(world.client.admin.deleteTopic('audit'));
    world.cluster.kill(3);
    await pass(8_000);
    const health = await look();
    expect(health.status).toBe('degraded');
    expect(kindsOf(health)).toEqual(expect.arrayContaining(['under-replicated', 'broker-down']));
    const down = health.findings.find(({ kind }) => kind === 'broker-down');
    expect(down).toMatchObject({ message: 'Broker 3 is down.', remedy: expect.stringContaining('The cluster needs another broker') });
    expect(health.brokers[2]).toMatchObject({ state: 'down', leaders: 0 });
    await world.settle(world.cluster.start(3));
    await untilStatus('healthy', 60_000);
  });

  it('with the controller and another broker down, the remaining broker reports the cluster as unavailable', async () => {
    const { controllerId = 1 } = await look();
    const [left = 0, other = 0] = [1, 2, 3].filter((id) => id !== controllerId);
    world.cluster.kill(controllerId);
    world.cluster.kill(other);
    await pass(8_000);
    const health = await look();
    expect(health.status).toBe('unavailable');
    expect(health.findings[0]).toMatchObject({ kind: 'offline' });
    expect(health.findings[0]?.named[0]).toMatch(/^metadata \(without/);
    expect(health.partitions.offline).toBeGreaterThanOrEqual(12);
    expect(health.brokers.find(({ brokerId }) => brokerId === left)?.state).not.toBe('down');
  });
});
