import { expect, it } from 'vitest';
import { flotilla } from '../command-line.ts';
import { FakeCluster } from '../fake.ts';

const GB = 1e9;
const disk = (usedBytes: number) => ({ capacityBytes: 100 * GB, usedBytes, freeBytes: 100 * GB - usedBytes });

it('shows how full the brokers are, and what moves and why', async () => {
  const cluster = new FakeCluster();
  const brokers = [
    { brokerId: 1, replicas: 30, maxReplicas: 4000, disk: disk(87 * GB) },
    { brokerId: 2, replicas: 0, maxReplicas: undefined, disk: undefined },
  ];
  cluster.balancer = { ...cluster.balancer, state: 'moving', pinnedPartitions: 2, brokers };
  cluster.ongoing = [{ topic: 'orders', topicId: 'f'.repeat(32), partition: 3, replicas: [1], target: [2], reason: 'full-disk' }];
  const { code, out } = await flotilla(['balancer', 'status'], { cluster });
  expect(code).toBe(0);
  expect(out).toMatch(/^moving {2}mode full; 2 partitions pinned$/m);
  expect(out).toMatch(/^1 +30 +4000 +87\.0 GB +100 GB +87%$/m);
  expect(out).toMatch(/^2 +0 +\? +\? +\? +\?$/m);
  expect(out).toMatch(/^orders\/3 +1 +2 +relieves a full disk$/m);
  const { json } = await flotilla(['balancer', 'status', '--json'], { cluster });
  expect(json).toMatchObject({ state: 'moving', moves: [{ partition: 3, reason: 'full-disk' }] });
});

it('says what a blocked repair needs, and what the other goals wait for', async () => {
  const cluster = new FakeCluster();
  const needs = [{ rack: 'b', brokers: [2, 5], bytes: 40 * GB }];
  const blocked = [{ reason: 'lost-replica', cause: 'no-space', count: 2, partitions: ['orders/0', 'orders/1'], brokers: [2, 5], needs }];
  cluster.balancer = { ...cluster.balancer, state: 'blocked', waitingFor: 'broker 4 to return', blocked };
  const { out } = await flotilla(['balancer', 'status'], { cluster });
  expect(out).toContain('blocked  mode full; waiting for broker 4 to return\n');
  expect(out).toContain('The cluster needs 40.0 GB more in rack b (brokers 2, 5).\n  orders/0, orders/1\n');
});
