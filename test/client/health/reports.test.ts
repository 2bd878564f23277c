/** Tests the decoding of brokers' reports on themselves, their disks and their replicas. Health assessments are based on these reports. */
import { describe, expect, it } from 'vitest';
import { type ErrorCode, ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import { METADATA_TOPIC_ID, type TopicId, topicIdToBytes } from '../../../src/base/ids.ts';
import type { BrokerReport } from '../../../src/client/health/reports.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { DiskRoom } from '../../../src/gen/flotilla/v1/health_pb.ts';
import { RaftMembership, RaftProgress, RaftRole } from '../../../src/gen/flotilla/v1/raft_groups_pb.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';

const { method } = Admin;
const ID = 'ab'.repeat(16);
const topicId = topicIdToBytes(ID as TopicId);
const refusal = (code: ErrorCode, message = 'no') => ({ code: ErrorCodes[code].code, message, retriable: ErrorCodes[code].retriable });
const refused = () => {
  throw new FlotillaError('NETWORK_EXCEPTION', 'b2:9400 refused the connection');
};

describe('a report', () => {
  it('contains everything that a broker reports about itself, without requesting its replicas', async () => {
    const brokers = new ScriptedBrokers(1);
    brokers.answer(method.health, {
      brokerId: 1,
      incarnation: 4n,
      release: '1.2.0',
      minFeatureLevel: 1,
      maxFeatureLevel: 5,
      featureLevel: 3,
      metadataIndex: 70n,
      controllerId: 2,
      controllers: [1, 2, 3],
      quorumRecoveredOn: 3,
      notReady: ['it starts'],
      troubleCount: 6,
      brokers: [{ brokerId: 1, alive: true, state: 'draining' }],
      disk: { freeBytes: 5n, totalBytes: 9n, watermarkBytes: 2n, room: DiskRoom.AMPLE },
      scrub: { running: true, segments: 7, segmentsDone: 3 },
      troubles: [1, 2, 3, 4, 5, 6].map((kind) => ({ group: `t/${kind}`, kind, detail: 'why' })),
      // The clock is ten seconds ahead.
      clockMs: BigInt(brokers.environment.wallMs() + 10_000),
    });
    const { admin } = await brokers.client();
    const [answer] = await brokers.settle(admin.brokerReports());
    expect(answer).toMatchObject({ brokerId: 1, address: 'b1:9400', rack: undefined, alive: true });
    expect(answer?.report).toMatchObject({
      release: '1.2.0',
      incarnation: 4,
      features: { min: 1, max: 5 },
      featureLevel: 3,
      metadataIndex: 70,
      controllerId: 2,
      controllers: [1, 2, 3],
      quorumRecoveredOn: 3,
      notReady: ['it starts'],
      troubleCount: 6,
      brokers: [{ brokerId: 1, alive: true, state: 'draining' }],
      disk: { freeBytes: 5, totalBytes: 9, watermarkBytes: 2, room: 'ample' },
      scrub: { running: true, segments: 7, segmentsDone: 3 },
      // A kind that only a newer release knows counts as `failed`.
      troubles: ['opening', 'failed', 'quarantined', 'damaged', 'on-probation', 'failed'].map((kind, at) => ({
        group: `t/${at + 1}`,
        kind,
        detail: 'why',
      })),
      clockAheadMs: 10_000,
    });
    expect(brokers.calls('Health').map(({ request }) => request)).toEqual([{}]);
  });

  it.each([
    [DiskRoom.LOW, 'low'],
    [DiskRoom.NONE, 'none'],
    [DiskRoom.UNSPECIFIED, 'ample'],
  ])('decodes the disk space state %i as %s', async (room, said) => {
    const brokers = new ScriptedBrokers(1);
    brokers.answer(method.health, { brokerId: 1, disk: { room } });
    const { admin } = await brokers.client();
    expect((await brokers.settle(admin.brokerReports()))[0]?.report).toMatchObject({ disk: { room: said } });
  });

  it('leaves the disk, scrub and quorum recovery undefined if the broker omits them', async () => {
    const brokers = new ScriptedBrokers(1);
    brokers.answer(method.health, { brokerId: 1 });
    const { admin } = await brokers.client();
    const told = (await brokers.settle(admin.brokerReports()))[0]?.report as BrokerReport;
    expect([told.disk, told.scrub, told.quorumRecoveredOn]).toEqual([undefined, undefined, undefined]);
  });

  it('is an error for a broker that fails, has the wrong id or has no address', async () => {
    const nodes = [1, 2, 3, 4].map((brokerId) => ({
      brokerId,
      address: brokerId === 4 ? '' : `b${brokerId}:9400`,
      rack: brokerId === 1 ? 'a' : '',
      alive: true,
    }));
    const brokers = new ScriptedBrokers(4, { brokers: nodes.reverse() });
    brokers.answer(method.health, (_request, broker) => (broker === 2 ? { error: refusal('STORAGE_ERROR', 'its disk') } : { brokerId: 1 }));
    const { admin } = await brokers.client();
    const answers = await brokers.settle(admin.brokerReports());
    expect(answers.map(({ brokerId, rack, report }) => [brokerId, rack, report instanceof FlotillaError && report.message])).toEqual([
      [1, 'a', false],
      [2, undefined, 'its disk'],
      [
        3,
        undefined,
        'Broker 3 advertises b3:9400, but broker 1 answers there. Set advertised.listeners on that broker to an address that clients can reach.',
      ],
      [4, undefined, 'The broker has no address on this listener.'],
    ]);
  });

  it('takes liveness from the newest metadata, and uses a shorter timeout for dead brokers', async () => {
    const nodes = [1, 2, 3].map((brokerId) => ({ brokerId, address: `b${brokerId}:9400`, alive: brokerId === 1 }));
    const brokers = new ScriptedBrokers(3, { brokers: nodes });
    const registered = (...alive: boolean[]) => alive.map((each, at) => ({ brokerId: at + 1, alive: each, state: 'active' }));
    brokers.answer(method.health, (_request, broker) => {
      if (broker === 3) return refused();
      return {
        brokerId: broker,
        metadataIndex: BigInt(broker),
        brokers: broker === 2 ? registered(false, true) : registered(true, false, true),
      };
    });
    const { admin } = await brokers.client();
    expect((await brokers.settle(admin.brokerReports())).map(({ alive }) => alive)).toEqual([false, true, false]);
    expect(brokers.calls('Health').map(({ broker, timeoutMs }) => [broker, timeoutMs])).toEqual([
      [1, 5_000],
      [2, 1_000],
      [3, 1_000],
    ]);
  });
});

describe('the health of a cluster', () => {
  const partitions = [0, 1, 2, 3].map((partition) => ({ partition, leader: 1, replicas: [1, 2, 3] }));
  const orders = { name: 'orders', topicId, partitions };

  it('is derived from the participating replicas, their leaders and the lag that the leaders report', async () => {
    const brokers = new ScriptedBrokers(3, { topics: [orders] });
    const busy = { producedBytes: 9e6, producedRecords: 9_000, hotKeys: [{ key: new Uint8Array([65]), keyBytes: 1, share: 0.5 }] };
    brokers.answer(method.listReassignments, { partitions: [{ topic: 'orders', partition: 3, replicas: [1, 2, 3], target: [1, 2, 4] }] });
    brokers.answer(method.health, (_request, broker) => ({
      brokerId: broker,
      featureLevel: 1,
      maxFeatureLevel: 1,
      controllers: [1, 2, 3],
      topics: [
        { topicId: topicIdToBytes(METADATA_TOPIC_ID), partitions: [0], leaders: [1] },
        {
          topicId,
          partitions: [0, 1, 2, 3],
          leaders: [1, 0, 2, 1],
          lagging:
            broker === 1 ? [{ partition: 0, brokers: [3] }] : broker === 2 ? [{ partition: 2, brokers: [1, 3], refusesRecords: true }] : [],
        },
      ],
      loads:
        broker === 1
          ? [{ topicId, producedBytes: 9e6, producedRecords: 9_000, busiest: [{ partition: 0, load: busy }, { partition: 3 }] }]
          : [],
    }));
    const { admin } = await brokers.client();
    const health = await brokers.settle(admin.clusterHealth());
    expect(health).toMatchObject({
      clusterId: 'c'.repeat(32),
      controllerId: 1,
      topics: 1,
      status: 'unavailable',
      partitions: { total: 4, healthy: 1, 'under-replicated': 1, leaderless: 1, refusing: 1 },
    });
    expect(health.findings.map(({ kind, named }) => [kind, named[0]])).toEqual([
      ['leaderless', 'orders/1'],
      ['refusing', 'orders/2 (without 1, 3)'],
      ['under-replicated', 'orders/0 (without 3)'],
      ['leaders-not-preferred', 'orders/2 (2, not 1)'],
      ['hot-partition', 'orders/0 (100% of the traffic of 4 partitions; the key "A" has 50% of its records)'],
      ['moving', 'orders/3 (1,2,3 to 1,2,4)'],
    ]);
    expect(brokers.calls('Health').map(({ request }) => request)).toEqual(Array(3).fill({ includeReplicas: true }));
  });

  it('takes the topics from the broker with the newest metadata, or from the next if it fails', async () => {
    const brokers = new ScriptedBrokers(3, { topics: [orders] });
    const asked: number[] = [];
    brokers.answer(method.health, (_request, broker) => ({ brokerId: broker, metadataIndex: BigInt([0, 5, 9, 7][broker] ?? 0) }));
    brokers.answer(method.listReassignments, (_request, broker) => {
      asked.push(broker);
      if (broker !== 1) throw new FlotillaError('BROKER_NOT_AVAILABLE', `broker ${broker} starts`);
      return {};
    });
    const { admin } = await brokers.client();
    expect(await brokers.settle(admin.clusterHealth())).toMatchObject({ topics: 1 });
    expect(asked).toEqual([2, 3, 1]);
    expect(brokers.calls('ListReassignments')[0]?.timeoutMs).toBe(5_000);
    // The first request asks only for the brokers. Then one of them is asked for all topics.
    expect(
      brokers
        .calls('Metadata')
        .slice(1, 3)
        .map(({ request }) => request),
    ).toEqual([{ topics: ['__none'] }, {}]);
    brokers.answer(method.listReassignments, (_request, broker) => {
      throw new FlotillaError('BROKER_NOT_AVAILABLE', `broker ${broker} starts`);
    });
    await expect(brokers.settle(admin.clusterHealth())).rejects.toMatchObject({ message: 'broker 1 starts' });
  });

  it('is an error if no broker reports', async () => {
    const brokers = new ScriptedBrokers(2);
    brokers.answer(method.health, { error: refusal('STORAGE_ERROR', 'its disk') });
    const { admin } = await brokers.client();
    const error = { code: 'BROKER_NOT_AVAILABLE', message: 'No broker reported its health. its disk.' };
    await expect(brokers.settle(admin.clusterHealth())).rejects.toMatchObject(error);
    brokers.answer(method.metadata, {});
    const none = { message: 'No broker reported its health. None is registered.' };
    await expect(brokers.settle(admin.clusterHealth())).rejects.toMatchObject(none);
  });
});

describe('a scrub', () => {
  it('is started on request, and reported per broker in order of id', async () => {
    const nodes = [3, 2, 1, 4].map((brokerId) => ({ brokerId, address: brokerId === 4 ? '' : `b${brokerId}:9400`, alive: brokerId !== 3 }));
    const brokers = new ScriptedBrokers(3, { brokers: nodes });
    const finding = { group: 'orders/0', file: '0.log', what: 'a wrong checksum', repaired: true };
    brokers.answer(method.scrub, (_request, broker) => {
      if (broker === 2) return { error: refusal('STORAGE_ERROR', 'its disk') };
      if (broker === 3) throw new FlotillaError('REQUEST_TIMED_OUT', 'it hangs');
      return {
        pass: 2,
        running: true,
        segments: 9,
        segmentsDone: 4,
        bytesDone: 77n,
        entriesDamaged: 3n,
        entriesRepaired: 1n,
        findings: [{ ...finding, position: 512n }],
      };
    });
    const { admin } = await brokers.client();
    const [one, ...others] = await brokers.settle(admin.scrub({ now: true }));
    expect(one).toEqual({
      brokerId: 1,
      error: undefined,
      pass: 2,
      running: true,
      segments: 9,
      segmentsDone: 4,
      bytesDone: 77,
      entriesDamaged: 3,
      entriesRepaired: 1,
      findings: [{ ...finding, position: 512 }],
    });
    const nothing = {
      pass: 0,
      running: false,
      segments: 0,
      segmentsDone: 0,
      bytesDone: 0,
      findings: [],
      entriesDamaged: 0,
      entriesRepaired: 0,
    };
    expect(others.map(({ error, ...rest }) => [error?.message, rest])).toEqual([
      ['its disk', { brokerId: 2, ...nothing }],
      ['it hangs', { brokerId: 3, ...nothing }],
      ['The broker has no address on this listener.', { brokerId: 4, ...nothing }],
    ]);
    expect(brokers.calls('Scrub').map(({ broker, request, timeoutMs }) => [broker, request, timeoutMs])).toEqual([
      [3, { now: true }, 1_000],
      [2, { now: true }, 5_000],
      [1, { now: true }, 5_000],
    ]);
  });
});

it('a Raft group description contains everything that its replicas report', async () => {
  const brokers = new ScriptedBrokers(1, { topics: [{ name: 'orders', topicId, partitions: [{ partition: 0, replicas: [1] }] }] });
  const directoryId = 'd'.repeat(32);
  const voter = { replicaId: 11n, brokerId: 1, directoryId };
  const follower = { replicaId: 12n, brokerId: 2, matchIndex: 15n, nextIndex: 17n, inflightMessages: 2, inflightBytes: 300n };
  brokers.answer(method.describeReplicas, {
    pendingDiskBytes: 44n,
    replicas: [
      {
        group: 'orders/0',
        topicId,
        generation: 2,
        replicaId: 11n,
        membership: RaftMembership.VOTER,
        role: RaftRole.LEADER,
        term: 6n,
        leaderReplicaId: 11n,
        leaderBrokerId: 1,
        ready: true,
        commitIndex: 18n,
        appliedIndex: 17n,
        lastIndex: 20n,
        lastTerm: 5n,
        recoverable: true,
        durableIndex: 19n,
        firstReplicableIndex: 3n,
        nextOffset: 90n,
        quiesced: true,
        inSync: [1],
        divergedIndex: 0n,
        cleanedTo: 8n,
        tombstoneFloor: 7n,
        lastSnapshot: { index: 2n, offset: 1n, bytes: 500n },
        configuration: { index: 4n, committed: true, ageMs: 1_500n, voters: [voter], outgoing: [voter], learners: [voter] },
        followers: [
          { ...follower, membership: RaftMembership.OUTGOING, state: RaftProgress.REPLICATE },
          { ...follower, membership: RaftMembership.LEARNER, state: RaftProgress.SNAPSHOT },
          { ...follower, state: RaftProgress.PROBE },
          // These values come from a newer release.
          { ...follower, membership: 9 as RaftMembership, state: 9 as RaftProgress },
        ],
      },
    ],
  });
  const { admin } = await brokers.client();
  const group = await brokers.settle(admin.describeRaftGroup('orders/0'));
  const seen = { brokerId: 2, replicaId: 12, matchIndex: 15, nextIndex: 17, lag: 5, inFlight: { messages: 2, bytes: 300 } };
  const read = { replicaId: 11, brokerId: 1, directoryId };
  expect(group).toMatchObject({
    name: 'orders/0',
    topic: 'orders',
    partition: 0,
    topicId: ID,
    generation: 2,
    term: 6,
    commitIndex: 18,
    inSync: [1],
  });
  expect(group.replicas).toEqual([
    {
      brokerId: 1,
      replicaId: 11,
      notOpen: undefined,
      membership: 'voter',
      role: 'leader',
      term: 6,
      leader: { brokerId: 1, replicaId: 11 },
      ready: true,
      commitIndex: 18,
      appliedIndex: 17,
      lastIndex: 20,
      lastTerm: 5,
      recoverable: true,
      durableIndex: 19,
      firstReplicableIndex: 3,
      nextOffset: 90,
      quiesced: true,
      inSync: [1],
      divergedIndex: 0,
      cleanedTo: 8,
      tombstoneFloor: 7,
      lastSnapshot: { index: 2, offset: 1, bytes: 500 },
      quarantined: undefined,
      damage: undefined,
      onProbation: false,
      pendingDiskBytes: 44,
      configuration: { index: 4, committed: true, joint: true, ageMs: 1_500, voters: [read], outgoing: [read], learners: [read] },
      followers: [
        { ...seen, membership: 'outgoing', state: 'replicate' },
        { ...seen, membership: 'learner', state: 'snapshot' },
        { ...seen, membership: 'none', state: 'probe' },
        { ...seen, membership: 'none', state: 'probe' },
      ],
    },
  ]);
  expect(brokers.calls('DescribeReplicas').map(({ request }) => request)).toEqual([{ group: 'orders/0' }]);
});

it.each([
  [RaftRole.FOLLOWER, 'follower'],
  [RaftRole.PRE_CANDIDATE, 'preCandidate'],
  [RaftRole.CANDIDATE, 'candidate'],
  [RaftRole.LEADER, 'leader'],
  [RaftRole.UNSPECIFIED, undefined],
])('replica role %i is decoded as %s, and a missing leader, snapshot or membership change stays absent', async (role, said) => {
  const brokers = new ScriptedBrokers(1, { topics: [{ name: 'orders', topicId, partitions: [{ partition: 0, replicas: [1] }] }] });
  const configuration = { index: 1n, voters: [{ replicaId: 1n, brokerId: 1 }] };
  brokers.answer(method.describeReplicas, { replicas: [{ group: 'orders/0', topicId, replicaId: 1n, role, configuration }] });
  const { admin } = await brokers.client();
  const { replicas } = await brokers.settle(admin.describeRaftGroup('orders/0'));
  expect(replicas).toMatchObject([
    { role: said, leader: undefined, lastSnapshot: undefined, membership: 'none', configuration: { joint: false } },
  ]);
});
