/** No code that chooses brokers may put two replicas of a partition on one machine. racks.test.ts tests racks alone. */

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { BrokerId, ClusterId, TopicId } from '../../src/base/ids.ts';
import { UsageReports } from '../../src/controller/balancer/usage-reports.ts';
import { operationRecords } from '../../src/controller/operations.ts';
import { planBalance } from '../../src/controller/planner/plans.ts';
import { wantedReplicas } from '../../src/controller/reassignment.ts';
import { forgottenAddresses, registrationRecords } from '../../src/controller/registrations.ts';
import { createTopicRecord } from '../../src/controller/topics.ts';
import type { Operation, RegisterBroker } from '../../src/controller/types.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { ALL_ROLES, type BrokerState, type MetadataImage } from '../../src/metadata/image.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import { brokerRecord, replica, uuid } from '../metadata/arbitrary.ts';
import { repairs, unlimited } from './balancer/review.ts';
import { refusalOf } from './quorum.ts';

const topicId = uuid<TopicId>(7);
const topic = 'orders';
const ids = (...all: number[]) => all as BrokerId[];

/** Machines `m1`, `m2`, … with the given numbers of brokers. Broker ids count up from 1. */
class Cluster {
  image: MetadataImage;

  constructor(sizes: readonly number[], racks: readonly (string | undefined)[] = []) {
    this.image = emptyImage;
    this.apply([
      { type: 'featureLevel', level: 17 },
      { type: 'clusterFormed', clusterId: uuid<ClusterId>(1), nextReplicaId: 4 },
    ]);
    for (const [at, size] of sizes.entries())
      for (let left = size; left > 0; left--) this.register(this.image.brokers.size + 1, `m${at + 1}`, racks[at]);
  }

  apply(records: readonly MetadataRecord[]): void {
    this.image = applyRecords(this.image, this.image.index + 1, records).image;
  }

  register(brokerId: number, machine: string | undefined, rack?: string): void {
    const asks = { ...brokerRecord(brokerId, 1, rack), machine, roles: ALL_ROLES } as RegisterBroker;
    this.apply(registrationRecords(this.image, asks, { probed: undefined, isLive: () => true }));
  }

  create(partitions: number, replicas: number, seed = 1, name = topic): void {
    const request = { name, partitions, replicas, configs: new Map(), validateOnly: false };
    this.apply([createTopicRecord(this.image, request, { topicId: name === topic ? topicId : uuid(100 + seed), ...unlimited(seed) })]);
  }

  place(...partitions: number[][]): void {
    this.operate({ type: 'placeTopic', topicId, name: topic, configs: {}, partitions: partitions as BrokerId[][] });
  }

  operate(operation: Operation, seed = 1): void {
    const validateBrokerConfigs = () => undefined;
    const validateTopicConfig = () => undefined;
    const input = {
      seed,
      reports: new UsageReports(),
      atMs: 0,
      maxFeatureLevel: () => 8,
      configuration: { voters: [], outgoing: [], learners: [] },
    };
    this.apply(operationRecords(this.image, operation, { ...input, validateBrokerConfigs, validateTopicConfig }));
  }

  fence(...brokers: number[]): void {
    this.apply(ids(...brokers).map((brokerId) => ({ type: 'fenceBroker', brokerId })));
  }

  setControllers(...brokers: number[]): void {
    const replicas = brokers.map((brokerId, at) => replica(at + 1, brokerId));
    this.apply([
      { type: 'setControllers', replicas },
      { type: 'controllerMembers', voters: replicas, others: [] },
    ]);
  }

  /** Treats brokers that are down as permanently gone. */
  evacuate(): void {
    this.apply(repairs(this.image, () => true).records);
  }

  /** The intended brokers of each partition of every topic. */
  get placed(): BrokerId[][] {
    const partitions = [...this.image.topics.values()].flatMap((each) => each.partitions);
    return partitions.map((partition) => wantedReplicas(partition).map(({ brokerId }) => brokerId));
  }

  machinesOf(brokers: readonly BrokerId[]): (string | undefined)[] {
    return brokers.map((brokerId) => this.image.brokers.get(brokerId)?.machine);
  }

  racksOf(brokers: Iterable<BrokerId>): number {
    const all = [...brokers].map((brokerId) => this.image.brokers.get(brokerId));
    return new Set(all.map((broker) => broker?.rack ?? broker?.machine)).size;
  }

  expectApart(replicas: number): void {
    const sizes = this.placed.flatMap((brokers) => [brokers.length, new Set(this.machinesOf(brokers)).size]);
    expect(new Set(sizes)).toEqual(new Set([replicas]));
  }
}

const spread = (counts: readonly number[]) => Math.max(...counts) - Math.min(...counts);
const countsOf = <T>(keys: Iterable<T>, all: readonly T[]) => [...new Set(keys)].map((key) => all.filter((each) => each === key).length);

const layout = fc.record({
  sizes: fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 5 }),
  racks: fc.array(fc.constantFrom('a', 'b', 'c', undefined), { minLength: 5, maxLength: 5 }),
  partitions: fc.integer({ min: 1, max: 12 }),
  draws: fc.array(fc.nat(1000), { minLength: 4, maxLength: 4 }),
});

async function forAll(check: (cluster: Cluster, given: { machines: number; partitions: number; draws: number[] }) => void) {
  const property = fc.property(layout, ({ sizes, racks, ...given }) =>
    check(new Cluster(sizes, racks), { machines: sizes.length, ...given }),
  );
  await fc.assert(property, { numRuns: 60 });
}

describe('for any layout of machines and racks', () => {
  test('replicas stay apart and use all racks when a topic is created, grows or changes its replication factor', async () => {
    await forAll((cluster, { machines, partitions, draws: [first = 0, second = 0, seed = 0] }) => {
      const check = (replicas: number) => {
        cluster.expectApart(replicas);
        const racks = Math.min(replicas, cluster.racksOf(cluster.image.brokers.keys()));
        expect(new Set(cluster.placed.map((brokers) => cluster.racksOf(brokers)))).toEqual(new Set([racks]));
      };
      const before = (first % machines) + 1;
      const after = (second % machines) + 1;
      cluster.create(partitions, before, seed);
      cluster.operate({ type: 'growTopic', topic, partitions: partitions + 3 }, seed);
      check(before);
      cluster.operate({ type: 'setReplicationFactor', topic, replicas: after }, seed);
      check(after);
    });
  });

  test('replicas stay apart after a recovery and after an evacuation', async () => {
    await forAll((cluster, { machines, partitions, draws }) => {
      const replicas = Math.min(3, machines);
      cluster.create(partitions, replicas, draws[0]);
      const { replicaId } = cluster.image.topics.get(topicId)!.partitions[0]!.replicas[0]!;
      cluster.apply([{ type: 'recoverPartition', topicId, partition: 0, replicaId, leaderEpoch: 9, endOffset: 0, lastTerm: 0, atMs: 0 }]);
      cluster.apply(repairs(cluster.image).records);
      cluster.expectApart(replicas);
      cluster.fence(...draws.slice(1).map((draw) => (draw % cluster.image.brokers.size) + 1));
      cluster.evacuate();
      cluster.expectApart(replicas);
    });
  });

  test('balancing spreads any placement over the machines as evenly as possible, and a second plan is empty', async () => {
    await forAll((cluster, { partitions, draws }) => {
      const brokers = [...cluster.image.brokers.values()].map((broker) => ({ ...broker, eligible: true }));
      const all = brokers.map(({ brokerId }) => brokerId);
      const planned = Array.from({ length: partitions }, (_, partition) => {
        const from = (partition * draws[0]!) % all.length;
        return { topic, partition, replicas: [...all, ...all].slice(from, from + Math.min(all.length, (draws[1]! % 5) + 1)), bytes: 1 };
      });
      const targets = new Map(planBalance(brokers, planned).moves.map(({ partition, target }) => [partition, target]));
      const after = planned.map((each) => ({ ...each, replicas: [...(targets.get(each.partition) ?? each.replicas)] }));
      for (const { replicas } of after) {
        const held = cluster.machinesOf(replicas);
        const withRoom = cluster.machinesOf(all.filter((brokerId) => !replicas.includes(brokerId)));
        expect(Math.max(...countsOf(held, held)) - Math.min(...countsOf(withRoom, held))).toBeLessThanOrEqual(1);
      }
      expect(planBalance(brokers, after).moves).toEqual([]);
    });
  });
});

test('on equal machines, the replica and leader counts of the processes differ by at most one', async () => {
  const few = fc.integer({ min: 1, max: 4 });
  const property = fc.property(
    few,
    few,
    few,
    fc.integer({ min: 1, max: 30 }),
    fc.boolean(),
    (machines, size, replicas, partitions, oneRack) => {
      const cluster = new Cluster(Array(machines).fill(size), oneRack ? Array(machines).fill('a') : []);
      cluster.create(partitions, Math.min(replicas, machines), partitions);
      const leaders = cluster.placed.flatMap((brokers) => brokers.slice(0, 1));
      for (const all of [cluster.placed.flat(), leaders])
        expect(spread(countsOf(cluster.image.brokers.keys(), all))).toBeLessThanOrEqual(1);
    },
  );
  await fc.assert(property, { numRuns: 60 });
});

test('three partitions on three machines are led by three machines', () => {
  for (let seed = 0; seed < 10; seed++) {
    const cluster = new Cluster([4, 4, 4]);
    cluster.create(3, 3, seed);
    expect(cluster.machinesOf(cluster.placed.flatMap((brokers) => brokers.slice(0, 1))).sort()).toEqual(['m1', 'm2', 'm3']);
  }
});

test('single-partition topics fill the processes of small and large machines evenly', () => {
  const cluster = new Cluster([2, 6, 6]);
  for (let seed = 0; seed < 30; seed++) cluster.create(1, 3, seed, `topic-${seed}`);
  expect(countsOf(cluster.image.brokers.keys(), cluster.placed.flat())).toEqual([15, 15, ...Array(12).fill(5)]);
});

describe('three machines with two brokers each', () => {
  const three = (...partitions: number[][]) => {
    const cluster = new Cluster([2, 2, 2]);
    if (partitions.length > 0) cluster.place(...partitions);
    return cluster;
  };
  const change = (cluster: Cluster, machine: string, state: BrokerState) =>
    refusalOf(() => cluster.operate({ type: 'changeMachineState', machine, state, force: false }));
  const states = ({ image }: Cluster) => [...image.brokers.values()].map(({ state }) => state[0]).join('');

  test('while a machine is down, new partitions get a follower on it, unless no majority would be live', () => {
    const cluster = three([1, 3, 5]);
    cluster.fence(5, 6);
    cluster.operate({ type: 'growTopic', topic, partitions: 5 });
    const machines = cluster.placed.map((brokers) => brokers.map((brokerId) => Math.ceil(brokerId / 2)));
    for (const [leader, ...followers] of machines) expect([leader === 3, [leader, ...followers].sort()]).toEqual([false, [1, 2, 3]]);
    cluster.fence(3, 4);
    const tooFew = /^INVALID_REPLICATION_FACTOR: A replication factor of 3 needs 3 live machines, but there is 1 live machine \(/;
    expect(refusalOf(() => cluster.create(1, 3, 1, 'other'))).toMatch(tooFew);
    expect(refusalOf(() => cluster.create(1, 2, 1, 'other'))).toMatch(/^INVALID_REPLICATION_FACTOR/);
  });

  test('while a machine is down, no topic gets four replicas and its replicas are not moved', () => {
    const cluster = three([1, 3, 5]);
    cluster.fence(5, 6);
    expect(refusalOf(() => cluster.operate({ type: 'setReplicationFactor', topic, replicas: 4 }))).toMatch(
      /3 replicas, not 4\. That needs as many machines/,
    );
    cluster.evacuate();
    expect(cluster.placed).toEqual([[1, 3, 5]]);
  });

  test('the replicas of a lost process move to the other process on its machine', () => {
    const cluster = three([1, 3, 5]);
    cluster.fence(5);
    cluster.evacuate();
    expect(cluster.placed).toEqual([[1, 3, 6]]);
  });

  test('lowering the replication factor first removes a replica that shares its machine', () => {
    const cluster = new Cluster([2, 2, 2], ['a', 'a', 'a']);
    cluster.place([1, 2, 3, 5]);
    cluster.operate({ type: 'setReplicationFactor', topic, replicas: 3 });
    expect(cluster.placed).toEqual([[1, 3, 5]]);
  });

  test('only one machine can be drained at a time, and its name is case-insensitive', () => {
    const cluster = three([1, 3, 5], [2, 4, 6]);
    expect([change(cluster, ' M1', 'draining'), states(cluster)]).toEqual(['none', 'ddaaaa']);
    expect(change(cluster, 'm2', 'draining')).toMatch(/^INELIGIBLE_REPLICA: Without machine m2, orders-0, orders-1 .*undrain broker 1/);
    expect(change(cluster, 'm7', 'draining')).toBe("BROKER_ID_NOT_REGISTERED: There is no machine 'm7'. The machines are m1, m2, m3.");
    expect([change(cluster, 'm1', 'active'), states(cluster)]).toEqual(['none', 'aaaaaa']);
  });

  test('draining one broker takes the other brokers of its machine into account', () => {
    const drain = (cluster: Cluster) =>
      refusalOf(() => cluster.operate({ type: 'changeBrokerState', brokerId: 1 as BrokerId, state: 'draining', force: false }));
    expect(drain(three([1, 2, 3]))).toMatch(/Without machine m1, orders-0 .*flotilla cluster balance\.$/);
    const lacking = three([2, 4, 6]);
    lacking.fence(4);
    expect(drain(lacking)).toMatch(/start broker 4/);
    const quorum = three();
    quorum.setControllers(1, 2, 3);
    expect(drain(quorum)).toMatch(/Without machine m1, the metadata quorum would have no majority/);
  });

  test('a machine can leave once a fourth exists, and no replica moves between its brokers', () => {
    const cluster = three([1, 3, 5], [2, 4, 6]);
    expect(change(cluster, 'm3', 'decommissioning')).toMatch(/Only 2 other machines are live .* add a machine/);
    cluster.register(7, 'm4');
    cluster.setControllers(1, 3, 6);
    expect([change(cluster, 'm3', 'decommissioning'), states(cluster)]).toEqual([
      expect.stringMatching(/Broker 6 is a controller/),
      'aaaaaaa',
    ]);
    cluster.setControllers(1, 3, 7);
    expect(change(cluster, 'm3', 'decommissioning')).toBe('none');
    cluster.evacuate();
    expect(cluster.placed.join(' ')).toBe('1,3,7 2,4,7');
  });

  test('a machine gets a second controller only when every machine has one', () => {
    const cluster = three();
    cluster.setControllers(1);
    const add = (...brokers: number[]) => refusalOf(() => cluster.operate({ type: 'changeControllers', add: ids(...brokers), remove: [] }));
    expect(add(2, 3)).toMatch(/Broker 2 .* its machine m1 would have two. Add broker 5/);
    expect(add(3, 4)).toMatch(/its machine m2 would have two/);
    expect([add(3, 5), add(2, 4)]).toEqual(['none', 'none']);
  });
});

test('a registration sets, changes and removes the machine, and the machine is kept when the cluster moves', () => {
  const cluster = new Cluster([1]);
  cluster.register(1, 'other');
  cluster.apply(forgottenAddresses(cluster.image, { brokerId: 1 as BrokerId, peerAddress: 'elsewhere:1' }));
  expect(cluster.image.brokers.get(1 as BrokerId)).toMatchObject({ machine: 'other', peerAddress: '' });
  const plain = new Cluster([1]);
  plain.register(1, undefined);
  expect(plain.machinesOf(ids(1))).toEqual([undefined]);
});
