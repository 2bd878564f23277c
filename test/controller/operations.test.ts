import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import type { BrokerId, TopicId } from '../../src/base/ids.ts';
import { UsageReports } from '../../src/controller/balancer/usage-reports.ts';
import { type OperationInput, operationRecords } from '../../src/controller/operations.ts';
import { MAX_PARTITIONS } from '../../src/controller/policy.ts';
import { reassignRecords } from '../../src/controller/reassignment.ts';
import type { Operation } from '../../src/controller/types.ts';
import { applyRecords } from '../../src/metadata/apply.ts';
import { type MetadataImage, namedReplicas } from '../../src/metadata/image.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { encodeRecords } from '../../src/rsm/codec.ts';
import { MAX_OPERATION_BYTES } from '../../src/rsm/runtime.ts';
import { brokerRecord, topicRecord, uuid } from '../metadata/arbitrary.ts';
import { Quorum, refusalOf, topic, topicId } from './quorum.ts';

const allRead = (level: number | undefined): OperationInput => ({
  seed: 7,
  reports: new UsageReports(),
  maxFeatureLevel: () => level,
  configuration: { voters: [], outgoing: [], learners: [] },
  validateBrokerConfigs: () => undefined,
  validateTopicConfig: () => undefined,
  atMs: 1,
});

function operate(image: MetadataImage, operation: Operation, input = allRead(3)): MetadataImage {
  return applyRecords(image, image.index + 1, operationRecords(image, operation, input)).image;
}

/** Returns the error's code. */
const refusal = (work: () => unknown) => refusalOf(work).split(':')[0];

describe('adding partitions to a topic', () => {
  const grow = (partitions: number, name = topic): Operation => ({ type: 'growTopic', topic: name, partitions });

  function partitionsOf({ topics }: MetadataImage) {
    return [...topics.values()].flatMap(({ partitions }) => partitions);
  }

  test('keeps the existing partitions, and gives each new one the same number of replicas', () => {
    const { image } = new Quorum();
    const grown = partitionsOf(operate(image, grow(5)));
    expect(grown.slice(0, 1)).toEqual(partitionsOf(image));
    expect(grown.map(({ partition }) => partition)).toEqual([0, 1, 2, 3, 4]);
    for (const { replicas } of grown) expect(new Set(replicas.map(({ brokerId }) => brokerId)).size).toBe(3);
    const ids = grown.flatMap(({ replicas }) => replicas.map(({ replicaId }) => replicaId));
    expect(new Set(ids).size).toBe(15);
  });

  test('is idempotent, and refuses fewer, zero or too many partitions', () => {
    const image = operate(new Quorum().image, grow(5));
    expect(operationRecords(image, grow(5), allRead(3))).toEqual([]);
    expect([4, 0, 1_000_000, 5.5].map((partitions) => refusal(() => operate(image, grow(partitions))))).toEqual(
      Array(4).fill('INVALID_PARTITIONS'),
    );
    expect(refusal(() => operate(image, grow(9, 'nothing')))).toBe('UNKNOWN_TOPIC_OR_PARTITION');
  });

  test('places no replicas on drained brokers, and on an offline broker only if it must', () => {
    const quorum = new Quorum();
    quorum.apply([
      { type: 'fenceBroker', brokerId: 1 as BrokerId },
      { type: 'brokerState', brokerId: 2 as BrokerId, state: 'draining' },
    ]);
    const [, ...added] = partitionsOf(operate(quorum.image, grow(4)));
    for (const { replicas } of added) expect(replicas.map(({ brokerId }) => brokerId).sort()).toEqual([3, 4, 5]);
    quorum.apply([{ type: 'brokerState', brokerId: 5 as BrokerId, state: 'decommissioning' }]);
    const [, ...needy] = partitionsOf(operate(quorum.image, grow(4)));
    for (const { replicas } of needy) expect(replicas.map(({ brokerId }) => brokerId).sort()).toEqual([1, 3, 4]);
    quorum.apply([{ type: 'brokerState', brokerId: 1 as BrokerId, state: 'draining' }]);
    expect(refusal(() => operate(quorum.image, grow(4)))).toBe('INVALID_REPLICATION_FACTOR');
  });
});

describe('the feature level', () => {
  const raise = (level: number): Operation => ({ type: 'raiseFeatureLevel', level });
  const before = { ...new Quorum().image, featureLevel: 17 };

  test('rises once every broker supports it', () => {
    expect(operate(before, raise(18), allRead(18)).featureLevel).toBe(18);
    expect(operationRecords(before, raise(17), allRead(17))).toEqual([]);
  });

  test('cannot be lowered, or raised if a broker does not support it or is down', () => {
    const one = (level: number | undefined): OperationInput => ({
      ...allRead(18),
      maxFeatureLevel: (brokerId) => (brokerId === 4 ? level : 18),
    });
    const refused = (level: number, input: OperationInput) => refusalOf(() => operationRecords(before, raise(level), input));
    expect(refused(16, allRead(18))).toBe('FEATURE_UPDATE_FAILED: The cluster is at feature level 17 and cannot go back to 16.');
    expect(refused(19, allRead(20))).toBe(
      'FEATURE_UPDATE_FAILED: Level 19 is not known to this controller, which supports levels up to 18. Upgrade all brokers first.',
    );
    expect(refused(18, one(17))).toBe('FEATURE_UPDATE_FAILED: Broker 4 supports levels up to 17. Upgrade it first.');
    expect(refused(18, one(undefined))).toBe(
      'FEATURE_UPDATE_FAILED: Broker 4 is down, so its supported feature level is unknown. Start it or decommission it.',
    );
    expect(refusal(() => operationRecords(before, raise(18), one(18)))).toBe('none');
  });
});

describe('changing the replication factor', () => {
  const set = (replicas: number, name = topic): Operation => ({ type: 'setReplicationFactor', topic: name, replicas });
  const partitionsOf = ({ topics }: MetadataImage) => [...topics.values()].flatMap(({ partitions }) => partitions);
  const brokersOf = (replicas: readonly { readonly brokerId: BrokerId }[] = []) => replicas.map(({ brokerId }) => brokerId as number);
  const targetsOf = (image: MetadataImage) => partitionsOf(image).map(({ target }) => brokersOf(target?.replicas));
  const fenced = (brokerId: number) => ({ type: 'fenceBroker', brokerId: brokerId as BrokerId }) as const;

  /** Checks the invariants of any change of the replication factor. */
  function check(before: MetadataImage, after: MetadataImage, replicas: number): void {
    const ids = new Set<number>(
      partitionsOf(before)
        .flatMap(namedReplicas)
        .map(({ replicaId }) => replicaId),
    );
    partitionsOf(after).forEach((partition, at) => {
      const held = partitionsOf(before)[at]!;
      const wanted = partition.target?.replicas ?? partition.replicas;
      expect(wanted).toHaveLength(replicas);
      expect(new Set(brokersOf(wanted)).size).toBe(replicas);
      const stays = held.replicas.filter(({ replicaId }) => wanted.some((each) => each.replicaId === replicaId));
      expect(stays).toHaveLength(Math.min(replicas, held.replicas.length));
      expect(wanted.slice(0, stays.length)).toEqual(stays);
      for (const { replicaId } of wanted.slice(stays.length)) {
        expect(ids.has(replicaId)).toBe(false);
        ids.add(replicaId);
      }
      expect(namedReplicas(partition)).toEqual(expect.arrayContaining([...namedReplicas(held)]));
    });
  }

  test('appends new replicas evenly on live, active brokers', () => {
    const quorum = new Quorum(Array.from({ length: 12 }, () => [0, 1, 2]));
    quorum.apply([{ type: 'brokerState', brokerId: 4 as BrokerId, state: 'draining' }]);
    const before = quorum.image;
    const after = operate(before, set(4));
    check(before, after, 4);
    for (const brokers of targetsOf(after)) expect(brokers).toEqual([1, 2, 3, 5]);
    expect(refusalOf(() => operate(quorum.image, set(5)))).toBe(
      'INVALID_REPLICATION_FACTOR: topic-1-0 can have 4 replicas, not 5. That needs as many brokers that are live and neither drained nor leaving.',
    );
    quorum.apply([{ type: 'brokerState', brokerId: 4 as BrokerId, state: 'active' }]);
    const shares = targetsOf(operate(quorum.image, set(4))).map((brokers) => brokers[3]);
    expect([4, 5].map((id) => shares.filter((each) => each === id).length)).toEqual([6, 6]);
    check(quorum.image, operate(quorum.image, set(5)), 5);
  });

  test('prefers new racks when it adds replicas', () => {
    const quorum = new Quorum([[0], [0]]);
    quorum.apply([1, 2, 3, 4, 5].map((id) => brokerRecord(id, 2, id === 5 ? 'far' : 'near')));
    for (const [, second] of targetsOf(operate(quorum.image, set(2)))) expect(second).toBe(5);
  });

  test('keeps live, intact replicas and the preferred leader, and removes replicas from the fullest brokers', () => {
    const quorum = new Quorum(Array.from({ length: 6 }, () => [0, 1, 2]));
    const even = operate(quorum.image, set(2));
    check(quorum.image, even, 2);
    for (const [leader] of targetsOf(even)) expect(leader).toBe(1);
    expect([2, 3].map((id) => targetsOf(even).filter((brokers) => brokers.includes(id)).length)).toEqual([3, 3]);
    quorum.apply([{ type: 'brokerState', brokerId: 3 as BrokerId, state: 'decommissioning' }]);
    expect(targetsOf(operate(quorum.image, set(2)))).toEqual(Array(6).fill([1, 2]));
    quorum.apply([fenced(2)]);
    expect(targetsOf(operate(quorum.image, set(2)))).toEqual(Array(6).fill([1, 3]));
    // Keeping only a dead preferred leader would leave the partition without a leader.
    quorum.apply([fenced(1)]);
    expect(targetsOf(operate(quorum.image, set(1)))).toEqual(Array(6).fill([3]));
    expect(refusal(() => operate(quorum.image, set(0)))).toBe('INVALID_REPLICATION_FACTOR');
    expect(refusal(() => operate(quorum.image, set(1.5)))).toBe('INVALID_REPLICATION_FACTOR');
  });

  test('counts the replicas of other topics when it picks a replica to remove', () => {
    const quorum = new Quorum([[0, 1, 2]]);
    quorum.apply([
      topicRecord(
        quorum.image,
        2,
        Array.from({ length: 3 }, () => [1]),
      ),
    ]);
    expect(targetsOf(operate(quorum.image, set(2)))[0]).toEqual([1, 3]);
  });

  test('keeps as many racks as possible when it removes replicas', () => {
    const quorum = new Quorum([[0, 1, 2]]);
    quorum.apply([1, 2, 3].map((id) => brokerRecord(id, 2, id === 3 ? 'far' : 'near')));
    expect(targetsOf(operate(quorum.image, set(2)))).toEqual([[1, 3]]);
  });

  test('is idempotent, and is refused while another reassignment is in progress', () => {
    const quorum = new Quorum([
      [0, 1, 2],
      [0, 1, 2],
    ]);
    const grown = operate(quorum.image, set(4));
    expect(operationRecords(grown, set(4), allRead(3))).toEqual([]);
    expect(operationRecords(quorum.image, set(3), allRead(3))).toEqual([]);
    expect(refusal(() => operate(grown, set(2)))).toBe('REASSIGNMENT_IN_PROGRESS');
    quorum.move(1, 2, 4);
    expect(refusal(() => operate(quorum.image, set(2)))).toBe('REASSIGNMENT_IN_PROGRESS');
    quorum.cancel();
    // The replica that the move added may be a member, so it stays listed until it is known not to be.
    const [first] = partitionsOf(operate(quorum.image, set(2)));
    expect([brokersOf(first?.target?.replicas).length, brokersOf(first?.target?.leaving)]).toEqual([2, [4]]);
    expect(brokersOf(partitionsOf(operate(quorum.image, set(4)))[0]?.target?.replicas).slice(0, 3)).toEqual([1, 2, 3]);
  });

  test('is refused if the topic id belongs to an earlier topic of that name', () => {
    const { image } = new Quorum();
    const other = { ...set(2), topicId: uuid<TopicId>(99) } as Operation;
    expect(refusal(() => operate(image, other))).toBe('UNKNOWN_TOPIC_ID');
    expect(refusal(() => operate(image, { type: 'growTopic', topic, topicId: uuid<TopicId>(99), partitions: 5 }))).toBe('UNKNOWN_TOPIC_ID');
    expect(refusal(() => reassignRecords(image, [{ topic, topicId: uuid<TopicId>(99), partition: 0, brokers: undefined }]))).toBe(
      'UNKNOWN_TOPIC_ID',
    );
    expect(operate(image, { ...set(2), topicId } as Operation)).not.toBe(image);
  });

  test('fits into one entry even for the largest topic', () => {
    const { image } = new Quorum();
    const tenth = Array<number[]>(MAX_PARTITIONS / 10).fill([0, 1, 2]);
    const wide = applyRecords(image, 100, [{ ...topicRecord(image, 2, tenth), name: 'wide' } as MetadataRecord]).image;
    const records = operationRecords(wide, set(4, 'wide'), allRead(3));
    expect(records).toHaveLength(1);
    expect(10 * encodeRecords(metadataCodec, records).length).toBeLessThan(MAX_OPERATION_BYTES);
  });

  test('keeps its invariants for any cluster', async () => {
    const world = fc.record({
      partitions: fc.array(fc.shuffledSubarray([0, 1, 2], { minLength: 1 }), { minLength: 1, maxLength: 8 }),
      down: fc.subarray([1, 2, 3, 4, 5], { maxLength: 2 }),
      racks: fc.array(fc.constantFrom('a', 'b', undefined), { minLength: 5, maxLength: 5 }),
      replicas: fc.integer({ min: 1, max: 5 }),
      seed: fc.nat(),
    });
    await fc.assert(
      fc.property(world, ({ partitions, down, racks, replicas, seed }) => {
        const quorum = new Quorum(partitions);
        quorum.apply(racks.map((rack, at) => brokerRecord(at + 1, 2, rack)));
        quorum.apply(down.map(fenced));
        const before = quorum.image;
        let after: MetadataImage;
        try {
          after = operate(before, set(replicas), { ...allRead(3), seed });
        } catch (error) {
          expect(error).toMatchObject({ code: 'INVALID_REPLICATION_FACTOR' });
          const takers = 5 - down.length;
          expect(
            partitions.some((held) => held.length < replicas && takers + held.filter((at) => down.includes(at + 1)).length < replicas),
          ).toBe(true);
          return;
        }
        check(before, after, replicas);
        const rackOf = (id: number) => racks[id - 1] ?? `broker ${id}`;
        const racksOf = (ids: readonly number[]) => new Set(ids.map(rackOf)).size;
        partitionsOf(after).forEach(({ target }, at) => {
          if (target === undefined) return;
          const held = brokersOf(partitionsOf(before)[at]!.replicas);
          const wanted = brokersOf(target.replicas);
          for (const id of wanted) if (!held.includes(id)) expect(down).not.toContain(id);
          const takers = [1, 2, 3, 4, 5].filter((id) => !down.includes(id));
          if (wanted.length > held.length) {
            const possible = new Set([...takers, ...held].map(rackOf)).size;
            expect(racksOf(wanted)).toBe(Math.min(possible, racksOf(held) + wanted.length - held.length));
          } else {
            const live = (ids: readonly number[]) => ids.filter((id) => !down.includes(id)).length;
            expect(live(wanted)).toBe(Math.min(live(held), wanted.length));
            if (down.length === 0) expect([wanted[0], racksOf(wanted)]).toEqual([held[0], Math.min(racksOf(held), wanted.length)]);
          }
        });
      }),
      { numRuns: 300 },
    );
  });
});

describe('broker and cluster settings', () => {
  const two = 2 as BrokerId;
  const alter = (set: Record<string, string>, remove: string[] = [], brokerId?: BrokerId): Operation => ({
    type: 'alterBrokerConfigs',
    brokerId,
    set,
    remove,
  });
  const setOf = (image: MetadataImage) =>
    Object.fromEntries([...image.brokerConfigs].map(([id, set]) => [id ?? 'cluster', Object.fromEntries(set)]));

  test('are set and removed together, and only what differs is recorded', () => {
    let image = operate(new Quorum().image, alter({ a: '1', b: '2' }));
    image = operate(image, alter({ a: '3' }, [], two));
    expect(setOf(image)).toEqual({ cluster: { a: '1', b: '2' }, 2: { a: '3' } });
    expect(operationRecords(image, alter({ a: '1', c: '4' }, ['b', 'd']), allRead(3))).toEqual([
      { type: 'brokerConfig', brokerId: undefined, key: 'b', value: undefined },
      { type: 'brokerConfig', brokerId: undefined, key: 'c', value: '4' },
    ]);
    expect(operationRecords(image, alter({ a: '3' }, ['d'], two), allRead(3))).toEqual([]);
    expect(setOf(operate(image, alter({}, ['a'], two)))).toEqual({ cluster: { a: '1', b: '2' } });
  });

  test('are validated together, and an invalid change is refused entirely', () => {
    const image = operate(new Quorum().image, alter({ a: '1' }, [], two));
    const seen: unknown[] = [];
    const input: OperationInput = {
      ...allRead(3),
      validateBrokerConfigs: (before, set, after) => {
        seen.push([setOf(before), set, setOf({ ...before, brokerConfigs: after })]);
        throw new FlotillaError('INVALID_CONFIG', 'no');
      },
    };
    expect(refusal(() => operate(image, alter({ b: '2' }, ['a'], two), input))).toBe('INVALID_CONFIG');
    expect(seen).toEqual([[{ 2: { a: '1' } }, { b: '2' }, { 2: { b: '2' } }]]);
  });

  test('are refused for an unknown broker, but its leftover settings can be removed', () => {
    const nine = 9 as BrokerId;
    const quorum = new Quorum();
    expect(refusal(() => operate(quorum.image, alter({ a: '1' }, [], nine)))).toBe('INVALID_REQUEST');
    expect(refusal(() => operate(quorum.image, alter({}, ['a'], nine)))).toBe('INVALID_REQUEST');
    quorum.apply([{ type: 'brokerConfig', brokerId: nine, key: 'a', value: '1' }]);
    expect(refusal(() => operate(quorum.image, alter({ b: '1' }, [], nine)))).toBe('INVALID_REQUEST');
    expect(setOf(operate(quorum.image, alter({}, ['a'], nine)))).toEqual({});
  });
});

describe('manual replica placement', () => {
  const id = 'e'.repeat(32) as TopicId;
  const brokers = (...places: number[][]) => places as BrokerId[][];
  const place = (partitions: BrokerId[][], name = 'placed', configs = {}): Operation => ({
    type: 'placeTopic',
    topicId: id,
    name,
    configs,
    partitions,
  });
  const add = (present: number, partitions: BrokerId[][]): Operation => ({ type: 'placePartitions', topic: 'placed', present, partitions });
  const placesOf = (image: MetadataImage) =>
    image.topics.get(id)?.partitions.map(({ replicas }) => replicas.map(({ brokerId }) => brokerId));

  test('works for a new topic and for added partitions', () => {
    const made = operate(new Quorum().image, place(brokers([3, 1], [2, 3]), 'placed', { a: '1' }));
    expect([placesOf(made), made.topics.get(id)?.configs]).toEqual([
      [
        [3, 1],
        [2, 3],
      ],
      new Map([['a', '1']]),
    ]);
    const grown = operate(made, add(2, brokers([1, 2])));
    expect(placesOf(grown)).toEqual([
      [3, 1],
      [2, 3],
      [1, 2],
    ]);
    const ids = grown.topics.get(id)!.partitions.flatMap(({ replicas }) => replicas.map(({ replicaId }) => replicaId));
    expect(new Set(ids).size).toBe(6);
    // These are retries after a lost response.
    expect(operationRecords(grown, place(brokers([3, 1], [2, 3])), allRead(3))).toEqual([]);
    expect(operationRecords(grown, add(2, brokers([1, 2])), allRead(3))).toEqual([]);
    expect(refusal(() => operate(grown, add(2, brokers([1, 2], [2, 3], [3, 1]))))).toBe('INVALID_PARTITIONS');
  });

  test('refuses unusable brokers, unequal replica counts and invalid settings', () => {
    const quorum = new Quorum();
    quorum.apply([
      { type: 'fenceBroker', brokerId: 1 as BrokerId },
      { type: 'brokerState', brokerId: 2 as BrokerId, state: 'draining' },
    ]);
    const refused = (...places: number[][]) => refusalOf(() => operate(quorum.image, place(brokers(...places))));
    expect(refused([3, 1])).toBe('INVALID_REPLICA_ASSIGNMENT: placed-0 cannot be on broker 1, which is down. Choose from 3, 4, 5.');
    expect(refused([3], [2])).toBe(
      'INVALID_REPLICA_ASSIGNMENT: placed-1 cannot be on broker 2, which takes no replicas. Choose from 3, 4, 5.',
    );
    expect(refused([9])).toContain('which is not registered');
    expect(refused([3], [4, 5])).toBe('INVALID_REPLICA_ASSIGNMENT: placed-1 has 2 replicas, but the partitions before it have 1.');
    expect(refused()).toContain('INVALID_PARTITIONS');
    const input: OperationInput = {
      ...allRead(3),
      validateTopicConfig: () => {
        throw new FlotillaError('INVALID_CONFIG', 'no');
      },
    };
    expect(refusal(() => operate(quorum.image, place(brokers([3])), input))).toBe('INVALID_CONFIG');
  });

  test('refuses a topic name that is taken or collides with another', () => {
    const image = operate(new Quorum().image, place(brokers([3]), 'a.b'));
    const another = (name: string): Operation => ({ ...place(brokers([3]), name), topicId: 'f'.repeat(32) as TopicId }) as Operation;
    expect(refusal(() => operate(image, another('a.b')))).toBe('TOPIC_ALREADY_EXISTS');
    expect(refusal(() => operate(image, another('a_b')))).toBe('INVALID_TOPIC_EXCEPTION');
  });
});

test('a change of settings is refused if it is based on outdated values', () => {
  const image = operate(new Quorum().image, { type: 'alterBrokerConfigs', brokerId: undefined, set: { a: '1' }, remove: [] });
  const change = (before: Readonly<Record<string, string>>): Operation => ({
    type: 'alterBrokerConfigs',
    brokerId: undefined,
    set: { a: '2' },
    remove: [],
    before,
  });
  expect([{}, { a: '2' }, { a: '1', b: '1' }, { b: '1' }].map((before) => refusal(() => operate(image, change(before))))).toEqual(
    Array(4).fill('INVALID_UPDATE_VERSION'),
  );
  expect(operate(image, change({ a: '1' })).brokerConfigs.get(undefined)).toEqual(new Map([['a', '2']]));
});
