/** Tests the texts of health findings, in singular and plural, and the thresholds at which they appear. */
import { describe, expect, it } from 'vitest';
import { UnreachableBrokerError } from '../../../src/client/cluster/reachability.ts';
import type { HealthFinding } from '../../../src/client/health/findings.ts';
import { assessHealth, type ClusterHealth } from '../../../src/client/health/health.ts';
import type { BrokerReport, ReplicaTroubleKind } from '../../../src/client/health/reports.ts';
import { type Change, cluster, GIB, topicOf } from './fixtures.ts';

const assess = (change?: Change): ClusterHealth => assessHealth(cluster(change));
const found = (kind: string, change: Change): HealthFinding => {
  const { findings } = assess(change);
  const finding = findings.find((each) => each.kind === kind);
  if (finding === undefined) throw new Error(`${kind} is not among ${findings.map((each) => each.kind).join()}`);
  return finding;
};
const has = (kind: string, change: Change): boolean => assess(change).findings.some((each) => each.kind === kind);

/** Applies the change to the first `count` partitions of `orders`. */
const onPartitions = (count: number, replica: NonNullable<Change['replica']>): Change => ({
  replica: (at) => (at.group !== 'metadata' && Number(at.group.split('/')[1]) < count ? replica(at) : {}),
});
/** Applies the change to brokers 1 to `count`. */
const onBrokers = (count: number, report: (brokerId: number) => Partial<BrokerReport>): Change => ({
  report: (brokerId) => (brokerId <= count ? report(brokerId) : {}),
});
const trouble =
  (kind: ReplicaTroubleKind) =>
  (count: number): Change => ({
    report: (id) => (id === 1 ? { troubles: Array.from({ length: count }, () => ({ group: 'orders/0', kind, detail: 'why' })) } : {}),
  });
const registered = (state: string) => ({ brokers: [1, 2, 3].map((brokerId) => ({ brokerId, alive: true, state })) });
const disk = (freeBytes: number, room: 'ample' | 'low' | 'none' = 'ample') => ({
  disk: { freeBytes, totalBytes: 100 * GIB, watermarkBytes: GIB, room },
});

/** Each row has a kind, a change that causes it `count` times, and the messages for a count of one and of two. */
const table: readonly [string, (count: number) => Change, string, string][] = [
  [
    'offline',
    (count) => onPartitions(count, () => undefined),
    '1 partition is offline, because no majority of the replicas is available.',
    '2 partitions are offline, because no majority of the replicas is available.',
  ],
  [
    'leaderless',
    (count) => onPartitions(count, () => ({ leader: 0 })),
    '1 partition has no leader, but enough replicas to elect one.',
    '2 partitions have no leader, but enough replicas to elect one.',
  ],
  [
    'refusing',
    (count) => onPartitions(count, () => ({ refusesRecords: true })),
    '1 partition rejects records, because fewer replicas are in sync than min.insync.replicas requires.',
    '2 partitions reject records, because fewer replicas are in sync than min.insync.replicas requires.',
  ],
  [
    'unwritable',
    (count) => ({
      topics: ['audit', 'bills'].slice(0, count).map((name) => topicOf(name, [[1], [2]])),
      replica: ({ group }) => (group === 'metadata' ? {} : { refusesRecords: true, unreachableMinInsync: 2 }),
    }),
    '1 topic cannot accept records, because min.insync.replicas is higher than its number of replicas.',
    '2 topics cannot accept records, because min.insync.replicas is higher than their number of replicas.',
  ],
  [
    'untold',
    (count) => onPartitions(count, () => ({ leader: 9 })),
    '1 partition is led by a broker that did not answer, so nothing more is known.',
    '2 partitions are led by a broker that did not answer, so nothing more is known.',
  ],
  [
    'under-replicated',
    (count) => onPartitions(count, () => ({ lagging: [2] })),
    '1 partition is under-replicated. A replica is down or too far behind its leader.',
    '2 partitions are under-replicated. A replica is down or too far behind its leader.',
  ],
  [
    'leaders-not-preferred',
    (count) => onPartitions(count, ({ group }) => ({ leader: group === 'orders/0' ? 2 : 1 })),
    '1 partition is not led by the preferred broker.',
    '2 partitions are not led by the preferred broker.',
  ],
  ['replica-opening', trouble('opening'), '1 replica is not open yet.', '2 replicas are not open yet.'],
  ['replica-failed', trouble('failed'), '1 replica could not be opened.', '2 replicas could not be opened.'],
  [
    'replica-quarantined',
    trouble('quarantined'),
    '1 replica is quarantined, because the other replicas have a different log.',
    '2 replicas are quarantined, because the other replicas have a different log.',
  ],
  ['replica-damaged', trouble('damaged'), '1 replica has corrupt entries on disk.', '2 replicas have corrupt entries on disk.'],
  [
    'replica-on-probation',
    trouble('on-probation'),
    '1 replica is on probation, because the log could not be proved complete after a start.',
    '2 replicas are on probation, because the log could not be proved complete after a start.',
  ],
  [
    'broker-down',
    (count) => ({ silent: count === 1 ? { 2: 'dead' } : { 2: 'dead', 3: 'dead' } }),
    'Broker 2 is down.',
    'Brokers 2, 3 are down.',
  ],
  [
    'broker-unreachable',
    (count) => ({ silent: count === 1 ? { 2: 'alive' } : { 2: 'alive', 3: 'alive' } }),
    "Broker 2 does not answer: b2:9400 can't be reached.",
    "Brokers 2, 3 do not answer: b2:9400 can't be reached.",
  ],
  [
    'broker-not-ready',
    (count) => onBrokers(count, (id) => ({ notReady: ['it starts', `reason ${id}`, 'more', 'and more'] })),
    'Broker 1 is not ready: it starts; reason 1; more.',
    'Brokers 1, 2 are not ready: it starts; reason 1; more.',
  ],
  [
    'disk-full',
    (count) => onBrokers(count, () => disk(1, 'low')),
    'Broker 1 is out of disk space and rejects records.',
    'Brokers 1, 2 are out of disk space and reject records.',
  ],
  ['disk-filling', (count) => onBrokers(count, () => disk(GIB)), 'Broker 1 is low on disk space.', 'Brokers 1, 2 are low on disk space.'],
  [
    'limited-by-loop',
    (count) => onBrokers(count, () => ({ limitedBy: 'loop' })),
    'Broker 1 is holding clients back, because the event loop is busy.',
    'Brokers 1, 2 are holding clients back, because the event loop is busy.',
  ],
  [
    'limited-by-network',
    (count) => onBrokers(count, () => ({ limitedBy: 'network' })),
    'Broker 1 is holding clients back, because of the limit "network".',
    'Brokers 1, 2 are holding clients back, because of the limit "network".',
  ],
  [
    'clock-wrong',
    (count) => ({ brokers: 5, report: (id) => ({ clockAheadMs: id <= count ? id * 3_600_000 : 0 }) }),
    'Broker 1 has a clock that disagrees with the others. Records may be rejected or get wrong timestamps.',
    'Brokers 1, 2 have clocks that disagree with the others. Records may be rejected or get wrong timestamps.',
  ],
  [
    'scrubbing',
    (count) => onBrokers(count, () => ({ scrub: { running: true, segments: 9, segmentsDone: 2 } })),
    '1 broker is scanning for corrupt data.',
    '2 brokers are scanning for corrupt data.',
  ],
  [
    'moving',
    (count) => ({ moves: Array.from({ length: count }, (_, partition) => ({ topic: 'orders', partition, replicas: [1], target: [2] })) }),
    'The replicas of 1 partition are being moved.',
    'The replicas of 2 partitions are being moved.',
  ],
  [
    'recovered-with-loss',
    (count) => {
      const [orders] = cluster().topics;
      const lost = [
        { brokerId: 1, endOffset: 3n, atMs: 0n },
        { brokerId: 1, endOffset: 9n, atMs: 60_000n },
      ];
      const partitions = orders?.partitions.map((each) => (each.partition < count ? { ...each, recoveries: lost } : each)) ?? [];
      return { topics: orders === undefined ? [] : [{ ...orders, partitions }] };
    },
    '1 partition was recovered without a majority of the replicas. Records that only the other replicas had are lost.',
    '2 partitions were recovered without a majority of the replicas. Records that only the other replicas had are lost.',
  ],
];

describe('the text of a finding', () => {
  it.each(table)('%s', (kind, change, one, two) => {
    expect(found(kind, change(1))).toMatchObject({ count: 1, message: one });
    expect(found(kind, change(2))).toMatchObject({ count: 2, message: two });
  });

  it('includes advice of its own for each kind', () => {
    const mends = table.map(([kind, change]) => found(kind, change(1)).remedy);
    for (const remedy of mends) expect(remedy).toMatch(/^[A-Z].{8,}[^.\s]\.$/);
    expect(new Set(mends).size).toBe(mends.length);
  });

  it('names the newest loss of a partition', () => {
    const [, change] = table.find(([kind]) => kind === 'recovered-with-loss') ?? table[0]!;
    expect(found('recovered-with-loss', change(1)).named).toEqual(['orders/0 (from offset 9 on, 1970-01-01T00:01:00.000Z)']);
  });

  it('names ten items, and shows that there are more', () => {
    const brokers = 12;
    const notReady = (count: number) => found('broker-not-ready', { brokers, ...onBrokers(count, () => ({ notReady: ['it starts'] })) });
    expect(notReady(10).message).toBe('Brokers 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 are not ready: it starts.');
    expect(notReady(11)).toMatchObject({ count: 11, message: 'Brokers 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, … are not ready: it starts.' });
    const releases = found('releases-differ', { brokers, report: (id) => ({ release: `1.${id}.0` }) });
    expect(releases).toMatchObject({ count: 12, message: 'The brokers run 12 different releases.' });
    expect(releases.named).toHaveLength(10);
    const moves = Array.from({ length: 11 }, (_, partition) => ({ topic: 'orders', partition, replicas: [1], target: [2] }));
    expect(found('moving', { moves }).named).toHaveLength(10);
  });
});

describe('brokers that are down', () => {
  const remedy = (change: Change) => found('broker-down', change).remedy;

  it('get advice to start them, and on how many more brokers a rebuild needs', () => {
    expect(remedy({ silent: { 2: 'dead', 3: 'dead' } })).toBe(
      'Start them. The cluster needs 2 more brokers to rebuild their replicas elsewhere.',
    );
    expect(remedy({ silent: { 2: 'dead', 3: 'dead' }, brokers: 5 })).toBe(
      'Start them. Otherwise other brokers take over their replicas after broker.replace.after.ms.',
    );
    expect(remedy({ silent: { 4: 'dead', 5: 'dead' }, brokers: 5 })).toBe('Start them.');
  });

  it('get advice to make them reachable if the controller still hears from them', () => {
    const remedyOf = (silent: NonNullable<Change['silent']>) => found('broker-unreachable', { silent }).remedy;
    expect(remedyOf({ 2: 'alive' })).toBe(
      'The controller still considers it alive. Make it reachable from here, or start it if it has stopped.',
    );
    expect(remedyOf({ 2: 'alive', 3: 'alive' })).toMatch(/^The controller still considers them alive\. Make them reachable /);
  });
});

describe('a broker that an operator took out of service', () => {
  it.each(['draining', 'decommissioning'])(
    'is reported as %s with what it still holds and how to reactivate it, and not as unready',
    (state) => {
      const health = assess({ report: (id) => ({ ...registered(state), notReady: id === 1 ? [`it is ${state}`] : [] }) });
      expect(health.status).toBe('healthy');
      expect(health.findings).toHaveLength(3);
      expect(health.findings[0]).toMatchObject({
        kind: `broker-${state}`,
        message: `Broker 1 is ${state}. It still has 1 leadership and 3 replicas.`,
        named: ['1'],
        count: 1,
        remedy: 'To make it active again, run `flotilla broker undrain 1`.',
      });
      expect(health.brokers.map((broker) => broker.state)).toEqual([state, state, state]);
    },
  );

  it('gets its state from the newest metadata, not from a lagging broker ', () => {
    const states = (report: Change['report']) => assess(report === undefined ? {} : { report }).brokers.map(({ state }) => state);
    expect(states((id) => ({ metadataIndex: id, ...registered(id === 3 ? 'active' : 'draining') }))).toEqual(['ready', 'ready', 'ready']);
    expect(states((id) => ({ metadataIndex: 4 - id, ...registered(id === 1 ? 'draining' : 'active') }))).toEqual(Array(3).fill('draining'));
  });

  it('is not expected to lead its preferred partitions', () => {
    const brokers = [1, 2, 3].map((brokerId) => ({ brokerId, alive: true, state: brokerId === 1 ? 'draining' : 'active' }));
    const replica: Change['replica'] = ({ group }) => (group === 'orders/0' ? { leader: 2 } : {});
    expect(has('leaders-not-preferred', { replica, report: () => ({ brokers }) })).toBe(false);
  });
});

describe('thresholds', () => {
  it('a disk is filling when less than twice the watermark is free', () => {
    expect(has('disk-filling', { report: () => disk(2 * GIB) })).toBe(false);
    expect(has('disk-filling', { report: () => disk(2 * GIB - 1) })).toBe(true);
    expect(assess({ report: () => ({ disk: undefined }) }).findings).toEqual([]);
  });

  it('clocks disagree when they are more than a minute apart', () => {
    const ahead = (ms: number): Change => ({ report: (id) => ({ clockAheadMs: id === 3 ? ms : 0 }) });
    expect(has('clock-wrong', ahead(60_000))).toBe(false);
    expect(has('clock-wrong', ahead(60_001))).toBe(true);
    expect(has('clock-wrong', ahead(-60_001))).toBe(true);
  });

  it('a clock is wrong when most others disagree with it', () => {
    const clocks = (...ms: number[]) => {
      const change: Change = { brokers: ms.length, report: (id) => ({ clockAheadMs: (ms[id - 1] ?? 0) * 3_600_000 }) };
      return has('clock-wrong', change) ? found('clock-wrong', change).named : [];
    };
    expect(clocks(1)).toEqual(['1']);
    // Half of the clocks agree, so there is no majority.
    expect(clocks(1, 1)).toEqual([]);
    expect(clocks(0, 0, 1, 1)).toEqual(['3', '4']);
    expect(clocks(0, 1, 1, 1)).toEqual(['1']);
  });

  it('replicas are uneven when a broker differs from the mean by more than two and by more than a fifth', () => {
    const uneven = (...held: number[]) => {
      const replicas = held.flatMap((count, at) => Array.from({ length: count }, () => [at + 1]));
      const change: Change = { brokers: held.length, topics: [topicOf('many', replicas)] };
      return has('replicas-uneven', change) ? found('replicas-uneven', change).named : [];
    };
    expect(uneven(5, 5, 5, 1)).toEqual(['broker 4 (1)']);
    expect(uneven(3, 5, 5, 7)).toEqual([]);
    expect(uneven(2, 5, 5, 8)).toEqual(['broker 1 (2)', 'broker 4 (8)']);
    expect(uneven(16, 20, 20, 24)).toEqual([]);
    expect(uneven(15, 20, 20, 25)).toEqual(['broker 1 (15)', 'broker 4 (25)']);
    const change: Change = { brokers: 4, topics: [topicOf('many', Array(19).fill([1]))] };
    expect(found('replicas-uneven', change).message).toBe('Replicas are spread unevenly. An even spread would be 5 per broker.');
  });

  it('an even number of controllers is a notice', () => {
    const controllers = (...ids: number[]): Change => ({ report: (id) => ({ controllers: id === 1 ? [] : ids }) });
    expect(has('controllers-even', controllers(1, 2, 3))).toBe(false);
    expect(has('controllers-even', controllers(1))).toBe(false);
    expect(has('controllers-even', controllers())).toBe(false);
    expect(found('controllers-even', controllers(1, 2, 3, 4))).toEqual({
      kind: 'controllers-even',
      severity: 'notice',
      count: 4,
      named: ['1', '2', '3', '4'],
      message: '4 controllers tolerate no more failures than 3 would.',
      remedy: 'Use an odd number. Run `flotilla controller add ID` or `flotilla controller remove ID`.',
    });
  });

  it('finalizing the feature level is advised when all brokers support a higher one', () => {
    const reading = (max: number): Change => ({ report: (id) => ({ featureLevel: id, features: { min: 1, max } }) });
    expect(has('feature-level', reading(3))).toBe(false);
    expect(found('feature-level', reading(4)).message).toBe('The cluster is at feature level 3, but all brokers support level 4.');
    expect(has('feature-level', { ...reading(4), silent: { 3: 'dead' } })).toBe(false);
  });
});

it('a recovered metadata quorum is reported with the surviving broker and what to check', () => {
  const finding = found('quorum-recovered', { report: (id) => (id === 2 ? { quorumRecoveredOn: 3 } : {}) });
  expect(finding).toMatchObject({ severity: 'notice', count: 1, named: ['3'] });
  expect(finding.message).toBe(
    'The metadata quorum lost its majority and was recovered from broker 3. Metadata that only the other controllers had is lost.',
  );
  expect(finding.remedy).toMatch(/topics and settings.*`flotilla controller add ID ID`\.$/);
});

describe('a hot partition', () => {
  const quiet = { fetchedBytes: 0, fetchedRecords: 0, leaderWeight: 0, hotKeys: [] };
  /** Creates a topic with one partition per load. A load is the produced [bytes, records]. */
  const produced = (
    loads: readonly (readonly [number, number])[],
    hotKeys: readonly { key: Uint8Array; keyBytes: number; share: number }[] = [],
  ): Change => {
    const topic = topicOf('clicks', Array(loads.length).fill([1]));
    const busiest = loads.map(([producedBytes, producedRecords], partition) => ({
      partition,
      ...quiet,
      producedBytes,
      producedRecords,
      hotKeys,
    }));
    const sum = (at: 0 | 1) => loads.reduce((total, load) => total + load[at], 0);
    const load = { producedBytes: sum(0), producedRecords: sum(1), busiest };
    return { brokers: 1, topics: [topic], report: () => ({ controllers: [1], loads: new Map([[topic.topicId, load]]) }) };
  };
  const named = (change: Change) => (has('hot-partition', change) ? found('hot-partition', change).named : []);

  it('has more than three times the traffic of the others, and at least 1 MB or 1,000 records a second', () => {
    expect(
      named(
        produced([
          [3e6, 0],
          [1e6, 0],
        ]),
      ),
    ).toEqual([]);
    expect(
      named(
        produced([
          [3e6 + 4, 0],
          [1e6, 0],
        ]),
      ),
    ).toEqual(['clicks/0 (75% of the traffic of 2 partitions)']);
    expect([
      named(
        produced([
          [1e6, 0],
          [0, 0],
        ]),
      ).length,
      named(
        produced([
          [1e6 - 1, 0],
          [0, 0],
        ]),
      ).length,
    ]).toEqual([1, 0]);
    expect([
      named(
        produced([
          [0, 1_000],
          [0, 0],
        ]),
      ).length,
      named(
        produced([
          [0, 999],
          [0, 0],
        ]),
      ).length,
    ]).toEqual([1, 0]);
    // If a partition is hot by both bytes and records, the larger share is reported.
    expect(
      named(
        produced([
          [8e6, 9_000],
          [2e6, 1_000],
        ]),
      ),
    ).toEqual(['clicks/0 (90% of the traffic of 2 partitions)']);
  });

  it('names a key with at least 30% of its records, and otherwise advises spreading the keys', () => {
    const key = (share: number) => [{ key: new TextEncoder().encode('k'), keyBytes: 1, share }];
    const one = found(
      'hot-partition',
      produced(
        [
          [9e6, 0],
          [0, 0],
        ],
        key(0.3),
      ),
    );
    expect(one.named[0]).toContain('; the key "k" has 30% of its records)');
    expect(
      found(
        'hot-partition',
        produced(
          [
            [9e6, 0],
            [0, 0],
          ],
          key(0.29),
        ),
      ).named[0],
    ).not.toContain('key');
    expect(one.message).toBe('1 partition is hot. It receives far more traffic than the other partitions of the topic.');
    const both = found('hot-partition', produced([[9e6, 0], [9e6, 0], ...Array(9).fill([0, 0])]));
    expect(both.message).toBe('2 partitions are hot. They receive far more traffic than the other partitions of the topic.');
    expect(both.remedy).toMatch(/^To spread the keys, [^.]*\.$/);
  });
});

describe('brokers in the table', () => {
  it('are silent, down or not ready', () => {
    const { brokers } = assess({ silent: { 1: 'alive', 2: 'dead' }, report: () => ({ notReady: ['it starts'] }) });
    expect(brokers.map(({ state }) => state)).toEqual(['silent', 'down', 'not ready']);
  });

  it('are not expected to lead a partition that is being reassigned', () => {
    const replica: Change['replica'] = ({ group }) => (group === 'orders/0' ? { leader: 2 } : {});
    const moves = [{ topic: 'orders', partition: 0, replicas: [1, 2, 3], target: [2, 3, 4] }];
    expect(has('leaders-not-preferred', { replica })).toBe(true);
    expect(has('leaders-not-preferred', { replica, moves })).toBe(false);
  });

  it('are named with their releases', () => {
    const { named, remedy } = found('releases-differ', { report: (id) => (id === 2 ? { release: '0.9.0' } : {}) });
    expect([named[1], remedy]).toEqual(['broker 2: 0.9.0', 'Upgrade the brokers that run an older release.']);
  });
});

describe('the leader according to the replicas', () => {
  const partition = (
    replicas: readonly number[],
    leaders: Readonly<Record<number, number>>,
    silent: NonNullable<Change['silent']> = {},
  ) => {
    const replica: Change['replica'] = ({ brokerId, group }) => {
      if (group === 'metadata') return {};
      const leader = leaders[brokerId];
      return leader === undefined ? undefined : { leader };
    };
    const { findings } = assess({ brokers: 5, topics: [topicOf('p', [replicas])], replica, silent });
    const { kind, named } = findings.find((each) => each.named.some((name) => name.startsWith('p/0'))) ?? { kind: 'whole', named: [] };
    return [kind, ...named];
  };

  it('if there is none, a partition is leaderless with a majority of its replicas, and offline with half', () => {
    expect(partition([1, 2, 3], { 1: 0, 2: 0 })).toEqual(['leaderless', 'p/0 (without 3)']);
    expect(partition([1, 2, 3], { 1: 0 })).toEqual(['offline', 'p/0 (without 2, 3)']);
    expect(partition([1, 2, 3, 4], { 1: 0, 2: 0 })).toEqual(['offline', 'p/0 (without 3, 4)']);
  });

  it('a replica that claims to lead wins over a silent one that others name', () => {
    expect(partition([1, 2, 3, 4, 5], { 1: 1, 2: 5, 3: 5, 4: 5 }, { 5: 'dead' })).toEqual(['whole']);
    expect(partition([1, 2, 3, 4], { 1: 4, 2: 4, 3: 5 }, { 4: 'dead', 5: 'dead' })).toEqual(['untold', 'p/0 (broker 4)']);
  });
});

describe('advice', () => {
  it('gives the error of a broker that the controller hears from, not of one that is down', () => {
    expect(found('broker-unreachable', { silent: { 1: 'dead', 2: 'alive' } }).message).toBe(
      "Broker 2 does not answer: b2:9400 can't be reached.",
    );
  });

  it('on addresses names each broker that advertises a wrong one', () => {
    const { brokers, ...report } = cluster({ silent: { 1: 'alive', 2: 'alive', 3: 'alive' } });
    const said = (...wrong: number[]) => {
      const misled = brokers.map((each) =>
        wrong.includes(each.brokerId) ? { ...each, report: new UnreachableBrokerError(`Broker ${each.brokerId} is elsewhere.`) } : each,
      );
      return assessHealth({ ...report, brokers: misled })
        .findings.filter(({ kind }) => kind === 'broker-unreachable')
        .at(-1)?.message;
    };
    expect(said(2)).toBe('Broker 2 is elsewhere.');
    expect(said(1, 2, 3)).toBe('Broker 1 is elsewhere. The same is true of broker 2, 3.');
  });

  it('on balance and feature levels names the command, and ignores draining brokers', () => {
    const many = topicOf('many', Array(30).fill([1, 2]));
    const uneven: Change = { brokers: 3, topics: [many] };
    expect(found('replicas-uneven', uneven).remedy).toBe('Run `flotilla cluster balance --dry-run` to see which replicas would move.');
    const brokers = [1, 2, 3].map((brokerId) => ({ brokerId, alive: true, state: brokerId === 3 ? 'draining' : 'active' }));
    expect(has('replicas-uneven', { ...uneven, report: () => ({ brokers }) })).toBe(false);
    const { remedy, named } = found('feature-level', { report: () => ({ features: { min: 1, max: 4 } }) });
    expect([remedy.startsWith('Run `flotilla feature upgrade` to finalize it. '), named]).toEqual([true, []]);
  });
});
