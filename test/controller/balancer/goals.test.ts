/** Examples of each goal of the balancer, and of when it holds back. any-cluster.sim.test.ts checks its promises on random clusters. */
import { describe, expect, test } from 'vitest';
import { describeBlockedMoves } from '../../../src/contracts/blocked-moves.ts';
import { checkRoom } from '../../../src/controller/balancer/admission.ts';
import { MOVES_AT_A_TIME } from '../../../src/controller/balancer/review.ts';
import { PEAK_PERIOD_MS } from '../../../src/controller/balancer/usage-reports.ts';
import { operationRecords } from '../../../src/controller/operations.ts';
import { reassignRecords } from '../../../src/controller/reassignment.ts';
import { brokerRecord, uuid } from '../../metadata/arbitrary.ts';
import { refusalOf } from '../../refusal.ts';
import { GB, Model, rangeOf, times } from './model.ts';

const disks = (...gigabytes: number[]) => gigabytes.map((size) => ({ capacity: size * GB }));
const inRacks = (racks: string, gigabytes = 100) => [...racks].map((rack) => ({ rack, capacity: gigabytes * GB }));
const reasonsOf = (model: Model) => [...new Set(model.moves.map(({ reason }) => reason))];

function place(model: Model, topic: string, partition: number, brokers: number[] | undefined, pin?: boolean): void {
  model.report();
  model.apply(checkRoom(model.image, model.reports, reassignRecords(model.image, [{ topic, partition, brokers, pin }])));
}

function operate(model: Model, operation): void {
  model.report();
  const input = { seed: 1, reports: model.reports, maxFeatureLevel: () => 99, validateTopicConfig: () => {} };
  model.apply(operationRecords(model.image, operation, input));
}

describe('a lost replica', () => {
  test('goes only where it fits, counting the moves in progress, and the report says what the others need', () => {
    const model = new Model(inRacks('aaab'));
    model.create('orders', 3, Array(9).fill(11 * GB));
    model.join({ rack: 'b', capacity: 25 * GB });
    model.mode = 'repair';
    model.lose(4);
    model.step();
    // No move has finished, so only the metadata shows that the disks are spoken for.
    expect(model.step().moves).toEqual([]);
    model.finish();
    const { state, blocked } = model.converge();
    expect(model.counts).toEqual([8, 8, 8, 1, 2]);
    expect(state).toBe('blocked');
    const lost = blocked.find(({ reason }) => reason === 'lost-replica');
    expect(lost).toMatchObject({ cause: 'no-space', needs: [{ rack: 'b', brokers: [5] }] });
    expect(describeBlockedMoves(lost).message).toMatch(
      /^1 partition cannot replace a lost replica.* needs 12.3 GB more in rack b \(broker 5\)\.$/,
    );
  });

  test('is rebuilt on a smaller replacement disk as far as it fits, and otherwise on another broker', () => {
    const model = new Model(disks(100, 100, 100));
    model.create('orders', 3, Array(6).fill(10 * GB));
    model.join({ capacity: 100 * GB });
    model.mode = 'repair';
    model.brokers.get(3).capacity = 25 * GB;
    model.apply([{ ...brokerRecord(3), directoryId: uuid(0xfff) }]);
    model.converge();
    expect(model.counts).toEqual([6, 6, 2, 4]);
  });

  test('uses the space of a file system only once, if brokers share it', () => {
    const sharing = { machine: 'big', device: '7', capacity: 50 * GB };
    const model = new Model(disks(100, 100, 100));
    model.create('orders', 3, Array(8).fill(10 * GB));
    model.join(sharing);
    model.join(sharing);
    model.lose(3);
    model.converge();
    expect(model.usedBytes(4) + model.usedBytes(5)).toBe(40 * GB);
  });

  test('is restored on a nearly full disk if it is tiny', () => {
    const model = new Model(disks(100, 100, 100));
    model.create('orders', 3, [95 * GB, 1_000]);
    const { topicId, image } = model.partitions[1];
    model.apply([{ type: 'replicaFailed', topicId, partition: 1, replicaId: image.replicas[0].replicaId }]);
    expect(model.step().moves).toMatchObject([{ partition: 1, reason: 'lost-replica' }]);
  });

  test('waits while the balancer is off, but a decommission does not', () => {
    const model = new Model(disks(100, 100, 100, 100, 100));
    model.create('orders', 3, Array(10).fill(GB));
    model.mode = 'off';
    model.lose(4);
    expect(model.converge()).toMatchObject({ state: 'blocked', blocked: [{ cause: 'balancer-off', count: 6 }] });
    expect(model.moves).toEqual([]);
    model.revive(4);
    model.apply([{ type: 'brokerState', brokerId: 5, state: 'decommissioning' }]);
    model.converge();
    expect([reasonsOf(model), model.image.brokers.has(5)]).toEqual([['decommission'], false]);
  });

  test('respects the limit on replicas', () => {
    const model = new Model(disks(100, 100, 100));
    model.create('orders', 3, Array(5).fill(GB));
    model.join({ capacity: 100 * GB, maxReplicas: 2 });
    model.lose(3);
    expect(model.converge().blocked).toMatchObject([{ reason: 'lost-replica', cause: 'replica-limit', count: 3, brokers: [4] }]);
  });
});

test('a move is cancelled if its destination fills up meanwhile, and is not started again', () => {
  const model = new Model(disks(100, 100, 100));
  model.create('orders', 3, Array(4).fill(15 * GB));
  model.join({ capacity: 100 * GB });
  expect(model.step().moves).toHaveLength(3);
  model.brokers.get(4).capacity = 40 * GB;
  expect(model.step().cancelled).toHaveLength(1);
  model.finish();
  model.converge();
  expect(model.usedBytes(4)).toBe(30 * GB);
});

describe('the spread', () => {
  test('is given up for a lost rack, and restored when the rack returns, also in the mode repair', () => {
    const model = new Model(inRacks('abca'));
    model.mode = 'repair';
    model.create('orders', 3, Array(6).fill(GB));
    model.lose(3);
    model.converge();
    expect(model.partitions.map(({ brokers }) => model.sharedPairs('rack', brokers))).toEqual(Array(6).fill(1));
    model.revive(3);
    expect(model.converge().state).toBe('balanced');
    expect(model.partitions.map(({ brokers }) => model.sharedPairs('rack', brokers))).toEqual(Array(6).fill(0));
    expect(reasonsOf(model)).toEqual(['lost-replica', 'spread']);
  });

  test('is not given up for a decommission while the rack has another broker, even a full one', () => {
    const model = new Model(inRacks('abc'));
    model.create('orders', 3, Array(4).fill(10 * GB));
    model.mode = 'repair';
    model.join({ rack: 'a', capacity: 100 * GB });
    model.join({ rack: 'c', capacity: 25 * GB });
    model.apply([{ type: 'brokerState', brokerId: 3, state: 'decommissioning' }]);
    expect(model.converge().blocked).toMatchObject([{ reason: 'decommission', cause: 'no-space', count: 2, needs: [{ rack: 'c' }] }]);
    expect(model.counts).toEqual([4, 4, 2, 0, 2]);
  });
});

describe('a full disk', () => {
  test('is relieved until it is 80% full, without filling another one beyond that', () => {
    const model = new Model(disks(100, 100, 100));
    model.mode = 'repair';
    model.create('logs', 1, Array(30).fill(7 * GB));
    model.brokers.get(1).capacity = 75 * GB;
    expect(model.converge().state).toBe('balanced');
    expect([model.counts, reasonsOf(model)]).toEqual([[8, 11, 11], ['full-disk']]);
  });

  test('gives up a pinned partition last, and the pin ends with that', () => {
    const model = new Model(disks(100, 100));
    model.mode = 'repair';
    model.create('logs', 1, [30 * GB, 30 * GB, 10 * GB]);
    for (const partition of [0, 1, 2]) place(model, 'logs', partition, [1], partition < 2);
    model.finish();
    model.sizes.set('logs/0', 48 * GB);
    model.converge();
    expect(model.moves.map(({ partition }) => partition)).toEqual([2]);
    model.sizes.set('logs/0', 60 * GB);
    model.converge();
    expect(model.partitions.map(({ brokers, image }) => [brokers[0], image.pinned])).toEqual([
      [1, true],
      [2, undefined],
      [2, undefined],
    ]);
  });

  test('that nothing can relieve is reported with the space that it needs', () => {
    const model = new Model(disks(100, 200, 200));
    model.create('orders', 3, Array(9).fill(10 * GB));
    const [blocked] = model.converge().blocked;
    expect(describeBlockedMoves(blocked).message).toBe(
      'The disk of broker 1 is filling up, and no other broker can take the replicas. The cluster needs 13.1 GB more on broker 1.',
    );
    model.brokers.get(1).capacity += blocked.needs[0].bytes;
    expect(model.converge().state).toBe('balanced');
  });
});

describe('evening out', () => {
  test.each([
    ['nearly empty', 1e6],
    ['half full', 2 * GB],
  ])('gives a new broker its share of each topic and of the leaders, with the least copying, on %s disks', (_, size) => {
    const model = new Model(disks(100, 100, 100));
    model.create('idle', 3, Array(40).fill(0));
    for (const topic of ['orders', 'payments']) model.create(topic, 3, Array(12).fill(size));
    model.join({ capacity: 100 * GB });
    expect(model.step().moves).toHaveLength(MOVES_AT_A_TIME);
    expect(model.converge().state).toBe('balanced');
    const onNewBroker = model.partitions.filter(({ brokers }) => brokers.includes(4));
    for (const topic of ['orders', 'payments']) {
      expect(Math.abs(onNewBroker.filter(({ name }) => name.startsWith(topic)).length - 9)).toBeLessThanOrEqual(1);
    }
    expect(rangeOf(model.counts)).toBeLessThanOrEqual(1);
    expect(model.copiedBytes).toBeLessThanOrEqual(18 * size);
    expect(Math.abs(onNewBroker.filter(({ brokers }) => brokers[0] === 4).length - 16)).toBeLessThanOrEqual(1);
  });

  test('fills disks of different sizes equally', () => {
    const model = new Model(disks(100, 100, 200, 400));
    model.create('logs', 1, Array(80).fill(3 * GB));
    model.converge();
    expect(rangeOf(model.fills)).toBeLessThanOrEqual(0.05);
  });

  test('does not follow the cycle of retention', () => {
    const model = new Model(disks(100, 100, 100, 100));
    model.create('logs', 1, Array(12).fill(20 * GB));
    // Each partition grows to 20 GB, and loses a segment of 10 GB. Those of one broker do that at the same time.
    for (let hour = 0; hour < 72; hour++) {
      model.step();
      model.nowMs += PEAK_PERIOD_MS / 12;
      for (const { name, brokers } of model.partitions) model.sizes.set(name, (10 + ((hour + 3 * brokers[0]) % 11)) * GB);
    }
    expect(model.moves).toEqual([]);
  });

  test.each([
    ['in the mode repair', (model) => Object.assign(model, { mode: 'repair' }), {}, undefined],
    ['after a start or stop', () => {}, { areBrokersSettled: false }, /the brokers to settle/],
    ['while a broker is down', (model) => model.apply([{ type: 'fenceBroker', brokerId: 2 }]), {}, /broker 2 to return/],
    ['while a broker is drained', (model) => model.apply([{ type: 'brokerState', brokerId: 2, state: 'draining' }]), {}, /undrained/],
    ['after a requested move', () => {}, { areRequestsSettled: false }, /the requested moves/],
  ])('does not begin %s', (_, prepare, options, waitingFor) => {
    const model = new Model(disks(100, 100, 100));
    model.create('orders', 3, Array(12).fill(GB));
    model.join({ capacity: 100 * GB });
    prepare(model);
    const { moves, report } = model.step(options);
    expect(moves).toEqual([]);
    expect(report).toMatchObject(waitingFor ? { state: 'waiting', waitingFor: expect.stringMatching(waitingFor) } : { state: 'balanced' });
  });
});

describe("an operator's placement", () => {
  test('stays, even in one rack, until it is unpinned', () => {
    const model = new Model(inRacks('aaabc'));
    model.create('orders', 3, [GB]);
    place(model, 'orders', 0, [1, 2, 3]);
    model.finish();
    expect(model.converge().pinnedPartitions).toBe(1);
    expect(model.moves).toEqual([]);
    place(model, 'orders', 0, [1, 2, 3], false);
    model.converge();
    expect(model.brokersOf('orders/0').toSorted()).toEqual([1, 4, 5]);
  });

  test("overrules the balancer's move, and so does a cancellation", () => {
    const model = new Model(disks(100, 100, 100));
    model.create('orders', 3, Array(4).fill(GB));
    model.join({ capacity: 100 * GB });
    const [first, second] = model.step().moves;
    place(model, 'orders', first.partition, [3, 2, 1]);
    place(model, 'orders', second.partition, undefined);
    model.finish();
    model.converge();
    expect(model.brokersOf(`orders/${first.partition}`)).toEqual([3, 2, 1]);
    expect(model.brokersOf(`orders/${second.partition}`)).toEqual(second.replicas);
  });

  test('is refused if it would fill a disk, counting the moves in progress', () => {
    const model = new Model(disks(100, 100, 50));
    operate(model, { type: 'placeTopic', topicId: uuid(0x777), name: 'logs', configs: {}, partitions: [[1], [2]] });
    model.sizes.set('logs/0', 30 * GB).set('logs/1', 30 * GB);
    place(model, 'logs', 0, [3]);
    expect(refusalOf(() => place(model, 'logs', 1, [3]))).toMatch(
      /^INVALID_REPLICA_ASSIGNMENT: .*30.0 GB to broker 3, which can take 20.0 GB/,
    );
    expect(refusalOf(() => operate(model, { type: 'setReplicationFactor', topic: 'logs', replicas: 3 }))).toMatch(
      /^REASSIGNMENT_IN_PROGRESS/,
    );
    model.finish();
    expect(refusalOf(() => operate(model, { type: 'setReplicationFactor', topic: 'logs', replicas: 3 }))).toMatch(
      /^INVALID_REPLICATION_FACTOR: The brokers have no room for 4 more replicas of logs, with 120 GB/,
    );
  });
});

describe('a new topic', () => {
  const small = () => new Model(times(3, () => ({ capacity: 100 * GB, maxReplicas: 1_000 })));

  test('is refused on every path if it has more replicas than the brokers accept, and the message names the setting', () => {
    const model = small();
    expect(refusalOf(() => model.create('huge', 3, Array(100_000).fill(0)))).toMatch(
      /^INVALID_PARTITIONS: .* 100000 partitions .* flotilla\.broker\.replicas\.max limits their replicas: broker 1 has 0 of 1000/,
    );
    model.create('orders', 3, Array(1_000).fill(0));
    const placed = { type: 'placeTopic', topicId: uuid(0x777), name: 'placed', configs: {}, partitions: [[1]] };
    for (const operation of [{ type: 'growTopic', topic: 'orders', partitions: 1_001 }, placed]) {
      expect(refusalOf(() => operate(model, operation))).toMatch(/flotilla\.broker\.replicas\.max/);
    }
    expect(refusalOf(() => model.create('__consumer_offsets', 3, [0]))).toBe('none');
  });

  test('avoids a disk that is filling up, unless the spread needs it', () => {
    const model = new Model(inRacks('aabc'));
    operate(model, { type: 'placeTopic', topicId: uuid(0x777), name: 'big', configs: {}, partitions: [[1], [4]] });
    model.sizes.set('big/0', 90 * GB).set('big/1', 90 * GB);
    model.create('orders', 3, Array(6).fill(0));
    expect(model.counts).toEqual([1, 6, 6, 7]);
  });
});

describe('a throttled move', () => {
  function evening() {
    const model = new Model(times(3, () => ({ capacity: 100 * GB })));
    model.create('orders', 3, Array(8).fill(GB));
    model.join({ capacity: 100 * GB });
    const [{ partition, replicas, target }] = model.step().moves;
    const source = replicas.find((brokerId) => !target.includes(brokerId));
    return { model, partition, source, target, current: () => model.partitions[partition].image.target };
  }

  test('becomes a repair if the replica that it replaces is lost', () => {
    const { model, source, current } = evening();
    const before = current();
    expect(before.reason).toBe('disk-usage');
    model.apply([{ type: 'fenceBroker', brokerId: source }]);
    model.step();
    expect(current()).toEqual(before);
    model.lose(source);
    model.step();
    expect(current()).toEqual({ ...before, reason: 'lost-replica' });
  });

  test('becomes part of a decommission of its source', () => {
    const { model, source, current } = evening();
    model.apply([{ type: 'brokerState', brokerId: source, state: 'decommissioning' }]);
    model.step();
    expect(current().reason).toBe('decommission');
  });

  test('loses its throttle, and keeps its new replica, if an operator asks for the same brokers', () => {
    const { model, partition, target, current } = evening();
    const { replicas } = current();
    model.apply(reassignRecords(model.image, [{ topic: 'orders', partition, brokers: target }]));
    expect([current().reason, current().replicas]).toEqual([undefined, replicas]);
  });
});

test.each(['full', 'repair', 'off'])('in the mode %s, a cluster with a broker that is down is not called balanced', (mode) => {
  const model = new Model(times(4, () => ({ capacity: 100 * GB })));
  model.create('orders', 3, Array(8).fill(GB));
  model.mode = mode;
  model.apply([{ type: 'fenceBroker', brokerId: 3 }]);
  expect(model.step().report).toMatchObject({ state: 'waiting', waitingFor: 'broker 3 to return' });
});
