/** Tests the health assessment case by case, from brokers' reports to findings. */
import { describe, expect, it } from 'vitest';
import { UnreachableBrokerError } from '../../../src/client/cluster/reachability.ts';
import { MAX_NAMED } from '../../../src/client/health/findings.ts';
import { assessHealth } from '../../../src/client/health/health.ts';
import type { PartitionLoad } from '../../../src/client/health/partition-load.ts';
import type { BrokerReport } from '../../../src/client/health/reports.ts';
import { type Change, cluster, GIB, orders, topicOf } from './fixtures.ts';

const assess = (change?: Change) => assessHealth(cluster(change));
const kinds = (change?: Change) => assess(change).findings.map(({ kind }) => kind);

it('three working brokers are healthy', () => {
  expect(assess()).toMatchObject({
    status: 'healthy',
    controllerId: 1,
    featureLevel: 3,
    findings: [],
    topics: 1,
    partitions: { total: 3, healthy: 3, offline: 0, leaderless: 0, 'under-replicated': 0 },
  });
  expect(assess().brokers.map(({ state, leaders, replicas, controller }) => ({ state, leaders, replicas, controller }))).toEqual([
    { state: 'ready', leaders: 1, replicas: 3, controller: true },
    { state: 'ready', leaders: 1, replicas: 3, controller: false },
    { state: 'ready', leaders: 1, replicas: 3, controller: false },
  ]);
});

/** Broker 3 is down, and broker 1 has taken over its leaderships. */
const withoutThree: Change['replica'] = ({ brokerId, group }) => {
  const leader = group === 'orders/1' ? 2 : 1;
  return { leader, lagging: leader === brokerId ? [3] : [] };
};

describe('a broker is down', () => {
  const change: Change = { silent: { 3: 'dead' }, replica: withoutThree };

  it('the cluster is degraded, with advice on how to fix it', () => {
    const { status, findings, brokers, partitions } = assess(change);
    expect(status).toBe('degraded');
    expect(partitions).toMatchObject({ total: 3, 'under-replicated': 3, healthy: 0 });
    expect(findings.map(({ kind, severity, count }) => ({ kind, severity, count }))).toEqual([
      // The metadata log counts as a partition, too.
      { kind: 'under-replicated', severity: 'degraded', count: 4 },
      { kind: 'broker-down', severity: 'degraded', count: 1 },
    ]);
    expect(findings[0]?.named).toContain('orders/1 (without 3)');
    expect(findings[1]).toMatchObject({
      message: 'Broker 3 is down.',
      remedy: 'Start broker 3. The cluster needs another broker to rebuild its replicas elsewhere.',
    });
    expect(brokers[2]).toMatchObject({ brokerId: 3, state: 'down', release: undefined, leaders: 0, replicas: 3 });
  });

  it('with a fourth broker, the advice says that others take over its replicas', () => {
    const down = assess({ ...change, brokers: 4 }).findings.find(({ kind }) => kind === 'broker-down');
    expect(down?.remedy).toBe('Start broker 3. Otherwise other brokers take over its replicas after broker.replace.after.ms.');
  });

  it('the advice mentions no rebuild if it holds no replicas', () => {
    const down = assess({ silent: { 4: 'dead' }, brokers: 4 }).findings[0];
    expect(down).toMatchObject({ kind: 'broker-down', remedy: 'Start broker 4.' });
  });

  it('it is reported as unreachable while the controller still considers it alive', () => {
    const { findings, status } = assess({ silent: { 3: 'alive' } });
    expect(status).toBe('degraded');
    expect(findings.map(({ kind }) => kind)).toEqual(['untold', 'broker-unreachable']);
    expect(findings[0]).toMatchObject({ count: 1, named: ['orders/2 (broker 3)'] });
    expect(findings[1]?.message).toBe("Broker 3 does not answer: b3:9400 can't be reached.");
  });
});

it('brokers with unreachable advertised addresses still count as leaders, and the advice is to change the address', () => {
  const replica: Change['replica'] = ({ group }) => (group === 'metadata' ? {} : { leader: 0 });
  const { brokers, topics, ...report } = cluster({ silent: { 2: 'alive', 3: 'alive' }, replica });
  const led = topics.map((topic) => ({ ...topic, partitions: topic.partitions.map((each) => ({ ...each, leader: 3 })) }));
  const misled = (alive: boolean) =>
    brokers.map((broker) => {
      const { brokerId } = broker;
      return brokerId === 1 ? broker : { ...broker, alive, report: new UnreachableBrokerError(`Broker ${brokerId} is elsewhere.`) };
    });
  const { status, partitions, findings } = assessHealth({ ...report, topics: led, brokers: misled(true) });
  expect(partitions).toMatchObject({ total: 3, unknown: 3 });
  expect(findings.find(({ kind }) => kind === 'broker-unreachable')).toMatchObject({
    message: 'Broker 2 is elsewhere. The same is true of broker 3.',
    remedy: 'Set advertised.listeners on that broker to an address that clients can reach.',
    count: 2,
    named: ['2', '3'],
  });
  expect(status).toBe('degraded');
  // A broker that the controller does not hear from is down, even if another broker now answers at its address.
  const down = assessHealth({ ...report, topics: led, brokers: misled(false) });
  expect(down.partitions).toMatchObject({ total: 3, offline: 3 });
  expect(down.findings.map(({ kind }) => kind)).toEqual(['offline', 'broker-down']);
});

describe('leaders', () => {
  const nobody: Change['replica'] = ({ group }) => (group === 'orders/1' ? { leader: 0 } : {});

  it('a partition with no leader but enough replicas is leaderless', () => {
    expect(assess({ replica: nobody })).toMatchObject({
      status: 'unavailable',
      findings: [{ kind: 'leaderless', count: 1, named: ['orders/1'] }],
    });
  });

  it('the remedy is disk space if all brokers are running and a disk is full', () => {
    const disk = { room: 'none', freeBytes: 0, totalBytes: GIB, watermarkBytes: GIB / 10 };
    const { findings } = assess({ replica: nobody, report: (brokerId) => (brokerId === 1 ? {} : { disk }) });
    expect(findings[0]).toMatchObject({ kind: 'leaderless', remedy: expect.stringMatching(/^Free disk space first/) });
  });

  it('a partition with no leader and too few replicas is offline', () => {
    const { status, findings, partitions } = assess({ silent: { 1: 'dead', 3: 'dead' }, replica: () => ({ leader: 0 }) });
    expect(status).toBe('unavailable');
    expect(partitions).toMatchObject({ total: 3, offline: 3 });
    expect(findings[0]).toMatchObject({ kind: 'offline', count: 4 });
    expect(findings[0]?.named[0]).toBe('metadata (without 1, 3)');
    expect(findings[1]).toMatchObject({ kind: 'broker-down', message: 'Brokers 1, 3 are down.' });
  });

  it('a replica that does not participate does not count', () => {
    const replica: Change['replica'] = ({ brokerId, group }) => (group === 'orders/1' ? (brokerId === 2 ? { leader: 0 } : undefined) : {});
    expect(assess({ replica }).findings[0]).toMatchObject({ kind: 'offline', named: ['orders/1 (without 3, 1)'] });
  });

  it('without a controller, the metadata log is leaderless and the other partitions stay available', () => {
    const { controllerId, findings, partitions } = assess({
      replica: ({ group }) => (group === 'metadata' ? { leader: 0 } : {}),
    });
    expect(controllerId).toBeUndefined();
    expect(findings[0]).toMatchObject({ kind: 'leaderless', severity: 'unavailable', named: ['metadata'] });
    expect(partitions.healthy).toBe(3);
  });

  it('if two replicas claim to lead, the others decide', () => {
    const replica: Change['replica'] = ({ brokerId, group }) =>
      group === 'orders/0' ? { leader: brokerId === 1 ? 1 : 2, lagging: brokerId === 1 ? [2, 3] : [] } : {};
    expect(kinds({ replica })).toEqual(['leaders-not-preferred']);
  });

  it('a partition is leaderless if the leader that followers name does not claim to lead', () => {
    const replica: Change['replica'] = ({ brokerId, group }) => (group === 'orders/0' ? { leader: brokerId === 1 ? 0 : 1 } : {});
    expect(assess({ replica }).findings[0]).toMatchObject({ kind: 'leaderless', named: ['orders/0'] });
  });

  it('a non-preferred leader is a notice, unless the preferred broker is not ready', () => {
    const replica: Change['replica'] = ({ group }) => (group === 'orders/0' ? { leader: 2 } : {});
    expect(assess({ replica })).toMatchObject({
      status: 'healthy',
      findings: [{ kind: 'leaders-not-preferred', severity: 'notice', named: ['orders/0 (2, not 1)'] }],
    });
    expect(kinds({ replica, report: (id) => (id === 1 ? { notReady: ['it is starting'] } : {}) })).toEqual(['broker-not-ready']);
  });

  it('a partition with fewer in-sync replicas than min.insync.replicas is reported as refusing records', () => {
    const replica: Change['replica'] = ({ brokerId, group }) =>
      group === 'orders/0' && brokerId === 1 ? { lagging: [2], refusesRecords: true } : {};
    expect(assess({ replica })).toMatchObject({ status: 'unavailable', findings: [{ kind: 'refusing', named: ['orders/0 (without 2)'] }] });
  });

  it('a topic with min.insync.replicas above its replica count is named, with commands to fix it', () => {
    const wants = (unreachableMinInsync: number): NonNullable<Change['replica']> => {
      return ({ group }) => (group === 'metadata' ? {} : { lagging: [3], refusesRecords: true, unreachableMinInsync });
    };
    const { status, partitions, findings } = assess({ replica: wants(4), brokers: 4 });
    expect([status, partitions.refusing]).toEqual(['unavailable', 3]);
    expect(findings.filter(({ severity }) => severity !== 'notice')).toMatchObject([
      {
        kind: 'unwritable',
        named: ['orders (3 replicas of 4)'],
        remedy: 'Run `flotilla topic alter orders --replicas 4`, or `flotilla config set topic/orders min.insync.replicas=3`.',
      },
    ]);
    // There are too few brokers for more replicas.
    expect(assess({ replica: wants(4) }).findings[0]?.remedy).toBe('Run `flotilla config set topic/orders min.insync.replicas=3`.');
  });

  it('a single controller for three or more brokers is a notice', () => {
    const alone = { report: () => ({ controllers: [2] }) };
    const finding = {
      kind: 'controllers-few',
      severity: 'notice',
      named: ['2'],
      remedy: 'Add controllers with `flotilla controller add 1 3`.',
    };
    expect(assess(alone)).toMatchObject({ status: 'healthy', findings: [finding] });
    expect(kinds({ ...alone, brokers: 2 })).not.toContain('controllers-few');
    expect(kinds({ report: () => ({ controllers: [2], quorumRecoveredOn: 2 }) })).toEqual(['quorum-recovered']);
  });
});

describe('brokers', () => {
  const table: [string, Change, Partial<ReturnType<typeof assess>['findings'][number]>][] = [
    [
      'not ready',
      { report: (id) => (id === 2 ? { notReady: ['3 of its replicas are being opened'] } : {}) },
      { kind: 'broker-not-ready', severity: 'degraded', message: 'Broker 2 is not ready: 3 of its replicas are being opened.' },
    ],
    [
      'draining',
      {
        report: (id) => ({
          brokers: [1, 2, 3].map((brokerId) => ({ brokerId, alive: true, state: brokerId === 2 ? 'draining' : 'active' })),
          notReady: id === 2 ? ['it is draining, as a person asked'] : [],
        }),
      },
      { kind: 'broker-draining', severity: 'notice', message: 'Broker 2 is draining. It still has 1 leadership and 3 replicas.' },
    ],
    [
      'a full disk',
      { report: (id) => (id === 1 ? { disk: { freeBytes: 1, totalBytes: GIB, watermarkBytes: 2, room: 'low' } } : {}) },
      { kind: 'disk-full', severity: 'degraded', message: 'Broker 1 is out of disk space and rejects records.' },
    ],
    [
      'full disks everywhere',
      { report: () => ({ disk: { freeBytes: 1, totalBytes: GIB, watermarkBytes: 2, room: 'none' } }) },
      { kind: 'disk-full', severity: 'unavailable', count: 3 },
    ],
    [
      'a nearly full disk',
      { report: (id) => (id === 1 ? { disk: { freeBytes: 3, totalBytes: GIB, watermarkBytes: 2, room: 'ample' } } : {}) },
      { kind: 'disk-filling', severity: 'notice' },
    ],
    [
      'a clock that is two hours behind',
      { report: (id) => ({ clockAheadMs: id === 2 ? -7_200_000 : 40 * id }) },
      { kind: 'clock-wrong', severity: 'degraded', named: ['2'] },
    ],
    [
      'two releases',
      { report: (id) => (id === 3 ? { release: '1.1.0' } : {}) },
      { kind: 'releases-differ', severity: 'notice', named: ['broker 1: 1.0.0', 'broker 2: 1.0.0', 'broker 3: 1.1.0'] },
    ],
    ['a feature level to finalize', { report: () => ({ features: { min: 1, max: 4 } }) }, { kind: 'feature-level', severity: 'notice' }],
    [
      'a running scrub',
      { report: (id) => (id === 3 ? { scrub: { running: true, segments: 9, segmentsDone: 2 } } : {}) },
      { kind: 'scrubbing', severity: 'notice', named: ['broker 3: 2 of 9 segments'] },
    ],
    [
      'a quarantined replica',
      {
        report: (id) => (id === 3 ? { troubles: [{ group: 'orders/1', kind: 'quarantined', detail: 'it differs' }], troubleCount: 1 } : {}),
      },
      { kind: 'replica-quarantined', severity: 'degraded', named: ['orders/1 on broker 3: it differs'] },
    ],
    [
      'a reassignment',
      { moves: [{ topic: 'orders', partition: 0, replicas: [1, 2, 3], target: [1, 2, 4] }] },
      { kind: 'moving', severity: 'notice', named: ['orders/0 (1,2,3 to 1,2,4)'] },
    ],
    [
      'a past recovery with data loss',
      {
        topics: [
          {
            ...orders,
            partitions: orders.partitions.map((each) => ({
              ...each,
              recoveries: each.partition === 1 ? [{ brokerId: 3, endOffset: 7n, atMs: 1_790_000_000_000n }] : [],
            })),
          },
        ],
      },
      { kind: 'recovered-with-loss', severity: 'notice', named: ['orders/1 (from offset 7 on, 2026-09-21T14:13:20.000Z)'] },
    ],
  ];
  it.each(table)('%s', (_name, change, expected) => {
    const { findings, status } = assess(change);
    expect(findings).toHaveLength(1);
    expect(findings[0]).toMatchObject(expected);
    expect(status).toBe(expected.severity === 'notice' ? 'healthy' : expected.severity);
  });

  it('no clock is reported if all brokers agree and only the client differs', () => {
    expect(kinds({ report: () => ({ clockAheadMs: 3_600_000 }) })).toEqual([]);
  });

  it('finalizing is not advised while a broker has an older release', () => {
    const report = (id: number): Partial<BrokerReport> => ({ features: { min: 1, max: id === 1 ? 3 : 4 } });
    expect(kinds({ report })).toEqual([]);
  });

  it('replicas are uneven if a broker holds far more or fewer than the mean', () => {
    const many = topicOf(
      'many',
      Array.from({ length: 30 }, () => [1, 2, 3]),
    );
    const uneven = assess({ topics: [many], brokers: 4 });
    expect(uneven).toMatchObject({ status: 'healthy', findings: [{ kind: 'replicas-uneven', count: 4 }] });
    expect(uneven.findings[0]?.named).toContain('broker 4 (0)');
  });

  it('the most severe finding comes first', () => {
    const { findings } = assess({
      silent: { 3: 'dead' },
      replica: (at) => (at.group === 'orders/1' ? { leader: 0 } : withoutThree(at)),
      report: () => ({ scrub: { running: true, segments: 9, segmentsDone: 2 } }),
    });
    expect(findings.map(({ severity }) => severity)).toEqual(['unavailable', 'degraded', 'degraded', 'notice']);
  });
});

it('with 10,000 under-replicated partitions, all are counted but only the first are named', () => {
  const big = topicOf(
    'big',
    Array.from({ length: 10_000 }, (_, at) => [(at % 2) + 1, ((at + 1) % 2) + 1, 3]),
  );
  const replica: Change['replica'] = ({ brokerId, group }) => {
    const leader = group === 'metadata' ? 1 : (Number(group.split('/')[1]) % 2) + 1;
    return { leader, lagging: leader === brokerId ? [3] : [] };
  };
  const health = assess({ topics: [big], silent: { 3: 'dead' }, replica });
  expect(health.partitions).toMatchObject({ total: 10_000, 'under-replicated': 10_000 });
  expect(health.findings[0]).toMatchObject({ kind: 'under-replicated', count: 10_001 });
  expect(health.findings[0]?.named).toHaveLength(MAX_NAMED);
  expect(JSON.stringify(health).length).toBeLessThan(5_000);
});

describe('a partition is hot', () => {
  const topic = topicOf(
    'clicks',
    Array.from({ length: 6 }, (_, at) => [(at % 3) + 1]),
  );
  const quiet = { producedRecords: 0, fetchedBytes: 0, fetchedRecords: 0, leaderWeight: 0, hotKeys: [] };
  const key = (text: string, share: number) => ({ key: new TextEncoder().encode(text), keyBytes: text.length, share });

  /** Sets the bytes per second of each partition. Broker (partition % 3) + 1 is its leader. */
  function loaded(bytes: readonly number[], more: Partial<PartitionLoad> = {}): Change {
    const report = (brokerId: number) => {
      const busiest = bytes
        .flatMap((producedBytes, partition) => ((partition % 3) + 1 === brokerId ? { partition, ...quiet, producedBytes } : []))
        .sort((a, b) => b.producedBytes - a.producedBytes)
        .map((load) => (load.producedBytes === Math.max(...bytes) ? { ...load, ...more } : load));
      const producedBytes = busiest.reduce((sum, load) => sum + load.producedBytes, 0);
      const producedRecords = busiest.reduce((sum, load) => sum + load.producedRecords, 0);
      return { loads: new Map([[topic.topicId, { producedBytes, producedRecords, busiest }]]) };
    };
    return { topics: [topic], report };
  }

  it('and a notice gives its name, its share and advice to spread the load', () => {
    const { status, findings } = assess(loaded([1e6, 1e6, 1e6, 1e6, 15e6, 1e6]));
    expect(status).toBe('healthy');
    expect(findings).toMatchObject([
      { kind: 'hot-partition', severity: 'notice', count: 1, named: ['clicks/4 (75% of the traffic of 6 partitions)'] },
    ]);
    expect(findings[0]?.remedy).toMatch(/topic alter TOPIC --partitions N/);
    expect(findings[0]?.remedy).not.toMatch(/compound/);
  });

  it('because of one key, which is named, and more partitions are not advised', () => {
    const { findings } = assess(loaded([1e6, 1e6, 1e6, 1e6, 15e6, 1e6], { hotKeys: [key('robot\u0007', 0.8), key('x', 0.1)] }));
    expect(findings[0]?.named).toEqual(['clicks/4 (75% of the traffic of 6 partitions; the key "robot\\u0007" has 80% of its records)']);
    expect(findings[0]?.remedy).toMatch(/compound key/);
    expect(findings[0]?.remedy).not.toMatch(/topic alter/);
  });

  it('by records as well as by bytes', () => {
    expect(kinds(loaded([1, 1, 1, 1, 2, 1], { producedRecords: 5_000 }))).toEqual(['hot-partition']);
  });

  it.each([
    ['at a negligible rate', loaded([1e3, 1e3, 1e3, 1e3, 9e5, 1e3])],
    ['if the others have about as much traffic', loaded([4e6, 5e6, 5e6, 5e6, 12e6, 4e6])],
    ['when nothing is produced', loaded([0, 0, 0, 0, 0, 0])],
    ['when it is the only one', { ...loaded([9e9]), topics: [{ ...topic, partitions: topic.partitions.slice(0, 1) }] }],
  ])('not %s', (_when, change) => {
    expect(kinds(change)).toEqual([]);
  });
});
