import { expect, it } from 'vitest';
import type { BrokerId, DirectoryId } from '../../../src/base/ids.ts';
import { LEADERS_WITHIN_MS, type ReadinessInput, readinessOf } from '../../../src/broker/membership/readiness.ts';
import { ALL_ROLES, type BrokerRegistration } from '../../../src/metadata/image.ts';
import { SimWorld } from '../sim-world.ts';

const own: BrokerRegistration = {
  brokerId: 1 as BrokerId,
  directoryId: 'd'.repeat(32) as DirectoryId,
  incarnation: 7,
  rack: undefined,
  listeners: new Map(),
  peerAddress: '',
  fenced: false,
  state: 'active',
  roles: ALL_ROLES,
};

function readiness(change: Partial<ReadinessInput>, broker: Partial<BrokerRegistration> = {}) {
  const brokers = new Map([[own.brokerId, { ...own, ...broker }]]);
  return readinessOf({ image: { brokers }, brokerId: own.brokerId, incarnation: 7, opening: 0, leaderless: 0, stopping: false, ...change });
}

it.each<[string, ReturnType<typeof readiness>, RegExp | undefined]>([
  ['a member with all replicas open', readiness({}), undefined],
  ['no cluster yet', readiness({ image: undefined }), /has not joined its cluster/],
  ['never registered', readiness({ image: { brokers: new Map() } }), /not registered yet/],
  ['registered only in an earlier incarnation', readiness({}, { incarnation: 6 }), /not registered yet/],
  ['fenced', readiness({}, { fenced: true }), /receives no heartbeats from it/],
  ['draining', readiness({}, { state: 'draining' }), /it is draining/],
  ['decommissioning', readiness({}, { state: 'decommissioning' }), /it is decommissioning/],
  ['a replica to open', readiness({ opening: 1 }), /^1 of its replicas is being opened$/],
  ['replicas to open', readiness({ opening: 300 }), /^300 of its replicas are being opened$/],
  ['partitions without a leader', readiness({ leaderless: 2 }), /^2 of its partitions have no leader yet$/],
  ['a working metadata replica', readiness({ metadataReplica: 'working' }), undefined],
  ['a metadata replica to open', readiness({ metadataReplica: 'opening' }), /^its replica of the metadata log is being opened$/],
  ['a metadata replica without a leader', readiness({ metadataReplica: 'leaderless' }), /metadata log has no leader yet$/],
  ['stopping', readiness({ stopping: true }), /it is stopping/],
])('%s', (_name, { ready, reasons }, reason) => {
  expect(ready).toBe(reason === undefined);
  if (reason === undefined) expect(reasons).toEqual([]);
  else expect(reasons.join()).toMatch(reason);
});

it('a restarted broker waits for its partitions to have leaders, but only for a limited time', async () => {
  await using world = await SimWorld.start({ brokers: 4 });
  const { cluster } = world;
  await world.settle(world.client.admin.createTopic({ name: 'orders', partitions: 8, replicas: 3 }));
  for (const id of [1, 3, 4]) cluster.kill(id);
  await world.settle(cluster.start(1));
  await cluster.time.run(5_000);
  expect(cluster.machine(1).broker?.readiness).toMatchObject({
    ready: false,
    reasons: [expect.stringMatching(/^\d of its partitions ha(s|ve) no leader yet$/)],
  });
  await cluster.time.run(LEADERS_WITHIN_MS);
  expect(cluster.machine(1).broker?.readiness).toEqual({ ready: true, reasons: [] });
});
