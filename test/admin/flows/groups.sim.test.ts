/** The findings about consumer groups. Unless a test says otherwise, nobody has asked before the finding is due. */
import { TestCluster } from 'flotilla/testing';
import { expect, it, onTestFinished } from 'vitest';
import type { FindingItem } from '../../../src/client/index.ts';
import { writeAssignment } from '../../../src/coordinator/group/classic/consumer-protocol.ts';
import { joinGroup } from '../../../src/kafka/api/join-group.ts';
import { offsetCommit } from '../../../src/kafka/api/offset-commit.ts';
import { syncGroup } from '../../../src/kafka/api/sync-group.ts';
import { flotilla } from '../../cli/command-line.ts';
import { ClassicMember } from '../../kafka/classic-member.ts';
import { GroupLink } from '../../kafka/group-link.ts';
import { Ledger } from '../../sim/group-member.ts';

const PLACE = { topic: 'orders', partition: 0 };

async function start(configs: Record<string, string> = {}, brokers = 1) {
  const settings = { 'offsets.topic.num.partitions': brokers, 'log.retention.check.interval.ms': 5_000 };
  const cluster = await TestCluster.start({ time: 'virtual', brokers, settings, topics: [{ name: 'orders', partitions: 1, configs }] });
  onTestFinished(() => cluster.close());
  const client = await cluster.client();
  const { admin } = client;
  const producer = client.producer({ compression: 'none' });
  const findings = () => cluster.clock.advance(500).then(() => admin.flows.findings());
  return {
    cluster,
    client,
    admin,
    producer,
    findings,
    kinds: async () => (await findings()).map(({ component, kind, severity }) => `${component.name} ${kind} ${severity}`),
    pass: (seconds: number) => cluster.clock.advance(1_000 * seconds),
    send: (count: number, more = {}) => Promise.all(Array.from({ length: count }, () => producer.send('orders', { value: 'x', ...more }))),
    commit: (group: string, offset: number) => admin.groups.resetOffsets(group, [{ ...PLACE, offset }]),
    /** A consumer that takes a record, and so acknowledges the one before, only when the test says so. */
    consumer: (topic = 'orders') => {
      const subscription = client.subscribe(topic, { group: 'billing' });
      const records = subscription[Symbol.asyncIterator]();
      return { next: () => records.next(), close: () => subscription.close() };
    },
  };
}

const markOf = ({ component, kind, count, series = '' }: FindingItem) => ({ ...component, kind, count, series });

it('finds a consumer that hangs, clears it when it goes on, and notes when it has left', async () => {
  const { send, consumer, pass, findings, kinds, admin } = await start();
  await send(3);
  const billing = consumer();
  await billing.next();
  await pass(20);
  expect(await findings()).toMatchObject([{ kind: 'group-stalled', severity: 'degraded', count: 1, place: { ...PLACE, offset: 0 } }]);
  await billing.next();
  await pass(2);
  const { components, topics } = await admin.flows.describe();
  expect(components).toMatchObject([{ name: 'billing', state: 'running', reads: ['orders'], lag: 2, findings: [] }]);
  expect(components[0]?.recordsPerSecond).toBeGreaterThan(0);
  expect(topics).toMatchObject([{ name: 'orders', partitions: 1 }]);
  await billing.close();
  expect(await kinds()).toEqual([]);
  await pass(20);
  expect(await kinds()).toEqual(['billing group-stopped notice']);
  expect((await findings())[0]?.remedy).toContain('group offsets --topic orders --delete billing');
  await consumer().next();
  expect(await kinds()).toEqual([]);
});

it('knows the protocol of a member that has committed nothing yet', async () => {
  const { send, commit, consumer, pass, kinds } = await start();
  await send(3);
  await commit('billing', 1);
  await consumer().next();
  await pass(20);
  expect(await kinds()).toEqual(['billing group-stalled degraded']);
});

it('reports the unread records of a deleted topic, once the group reads a new one of that name', async () => {
  const { send, commit, admin, findings } = await start({}, 3);
  await send(9);
  await Promise.all([commit('billing', 2), commit('done', 9), commit('retired', 2)]);
  await admin.deleteTopic('orders');
  await admin.createTopic({ name: 'orders', partitions: 1 });
  expect(await findings()).toEqual([]);
  await Promise.all([commit('billing', 0), commit('done', 0)]);
  const cause = 'The topic orders was deleted, while it still needed offset 2.';
  expect(await findings()).toMatchObject([{ component: { name: 'billing' }, kind: 'group-overtaken', count: 7, cause }]);
});

it('reports the records of a deleted topic that came while a member without an offset had their partition', async () => {
  const { cluster, client, send, pass, admin, findings } = await start({}, 3);
  const joinAsKafka = async (groupId: string) => {
    const link = new GroupLink(cluster.world, { groupId, memberId: groupId });
    const protocols = [{ name: 'range', metadata: new Uint8Array() }];
    const terms = { groupId, memberId: '', sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000, protocolType: 'consumer', protocols };
    const { memberId, generationId } = (await link.ask(joinGroup, 3, terms, 10_000))!;
    const assignment = writeAssignment(0, [{ topic: 'orders', partitions: [0] }]);
    await link.ask(syncGroup, 2, { groupId, generationId, memberId, assignments: [{ memberId, assignment }] });
  };
  await send(4);
  await pass(1);
  client.subscribe('orders', { group: 'sdk', from: 'end', commitIntervalMs: 60_000 });
  await pass(5);
  await cluster.clock.waitedFor(joinAsKafka('java'));
  await pass(1);
  await send(3);
  await pass(1);
  await cluster.clock.waitedFor(joinAsKafka('later'));
  await admin.deleteTopic('orders');
  await admin.createTopic({ name: 'orders', partitions: 1 });
  for (const group of ['java', 'later', 'sdk']) await admin.groups.resetOffsets(group, [{ ...PLACE, offset: 0 }], { evictMembers: true });
  expect(await findings()).toMatchObject(['java', 'sdk'].map((name) => ({ component: { name }, kind: 'group-overtaken', count: 3 })));
});

it('tells two deletions in a row as one gap', async () => {
  const { send, commit, admin, findings } = await start();
  await send(9);
  await commit('billing', 1);
  for (const before of [4, 6]) await admin.deleteRecords([{ ...PLACE, before }]);
  expect(await findings()).toMatchObject([{ count: 5, cause: expect.stringMatching(/before offset 6 .* needed offset 1\./) }]);
});

it('counts from the arrival of a record, whatever its timestamp', async () => {
  const { send, consumer, pass, kinds } = await start({ 'retention.ms': '-1' });
  consumer();
  await pass(30);
  await send(1, { timestamp: 1_000 });
  expect(await kinds()).toEqual([]);
  await pass(20);
  expect(await kinds()).toEqual(['billing group-stalled degraded']);
});

it('does not warn of retention.ms for a backfill that has just arrived', async () => {
  const { send, commit, pass, kinds } = await start();
  await send(1, { timestamp: 1_000 });
  await commit('billing', 0);
  await pass(30);
  expect(await kinds()).not.toContain('billing group-near-retention degraded');
});

it('gives a slow consumer its usual time', async () => {
  const { send, consumer, pass, kinds } = await start();
  await send(9);
  const billing = consumer();
  for (let record = 0; record < 3; record++) await billing.next().then(() => pass(20));
  expect(await kinds()).toEqual([]);
  await pass(45);
  expect(await kinds()).toEqual(['billing group-stalled degraded']);
});

it('finds a consumer that crashes on a record again and again', async () => {
  const { send, client, pass, kinds } = await start();
  await send(1);
  const found: string[][] = [];
  for (let crashes = 0; crashes < 5; crashes++) {
    await using _subscription = client.subscribe('orders', { group: 'billing' });
    await pass(6);
    found.push(await kinds());
  }
  expect([found[0], found[4]]).toEqual([[], ['billing group-rebalancing degraded']]);
});

it('finds a Kafka client that commits the same offset again and again, and one that holds up a rebalance', async () => {
  const { cluster, send, pass, kinds } = await start();
  await send(2);
  const options = { groupId: 'java', ledger: new Ledger(), partitions: ['a'], sessionTimeoutMs: 120_000, rebalanceTimeoutMs: 300_000 };
  const join = (memberId: string) =>
    new ClassicMember(cluster.world, { ...options, memberId, lettingGoMs: 100_000, failed: (error) => expect.unreachable(String(error)) });
  const member = join('first');
  await cluster.until(() => member.held.size > 0);
  const commitFor = async (rounds: number, committedOffset: number) => {
    const { memberId, epoch } = member.identity;
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: null }] }];
    for (let round = 0; round < rounds; round++) {
      await cluster.clock.waitedFor(
        member.link.ask(offsetCommit, 8, { groupId: 'java', memberId, generationIdOrMemberEpoch: epoch, topics }),
      );
      await pass(10);
    }
    return kinds();
  };
  expect(await commitFor(7, 1)).toEqual([]);
  expect(await commitFor(3, 1)).toEqual(['java group-stalled degraded']);
  expect(await commitFor(1, 2)).toEqual([]);
  join('second');
  await pass(5);
  expect(await kinds()).toEqual([]);
  await pass(60);
  expect(await kinds()).toEqual(['java group-rebalancing degraded']);
});

it('takes neither markers nor aborted records for lag or for a loss', async () => {
  const { producer, commit, pass, admin, findings } = await start();
  await producer.transaction((tx) => tx.send('orders', { value: 'x' }));
  const aborted = producer.transaction((tx) => tx.send('orders', { value: 'x' }).then(() => Promise.reject(new Error('abort'))));
  await expect(aborted).rejects.toThrow('abort');
  await commit('billing', 1);
  await pass(1);
  expect((await admin.flows.describe()).components).toMatchObject([{ lag: 0 }]);
  expect(await admin.deleteRecords([{ ...PLACE, before: 2 }])).toEqual([2]);
  expect(await findings()).toEqual([]);
  expect(await admin.deleteRecords([{ ...PLACE, before: 'end' }])).toEqual([4]);
  expect(await findings()).toMatchObject([{ kind: 'group-out-of-range', severity: 'notice' }]);
});

it('counts no marker as lag when the backlog is partly in a segment and partly in memory', async () => {
  const { client, producer, send, commit, pass, admin } = await start();
  await send(3);
  await commit('billing', 0);
  await pass(1);
  await producer.transaction((tx) => tx.send('orders', { value: 'x' }));
  // A reader gets the record only once its marker is committed.
  for await (const record of client.consumer({ topics: ['orders'], from: 'beginning' })) if (record.offset === 3) break;
  expect(await admin.groups.lag('billing')).toMatchObject([{ end: 5, lag: 4 }]);
});

it('ignores an open transaction, and a topic that the members no longer consume', async () => {
  const { send, commit, admin, consumer, pass, kinds, producer } = await start();
  await send(3);
  await commit('billing', 0);
  await admin.createTopic({ name: 'other', partitions: 1 });
  consumer('other');
  await producer.transaction(async (tx) => {
    await tx.send('other', { value: 'x' });
    await pass(25);
    expect(await kinds()).toEqual([]);
    await admin.deleteRecords([{ ...PLACE, before: 'end' }]);
    expect(await kinds()).toEqual([]);
  });
});

it.each(['retention.bytes', 'retention.topic.bytes'])('warns of %s, but not a reader that is near the end', async (setting) => {
  const { send, commit, pass, findings, admin } = await start({ [setting]: '110000' });
  await send(10, { value: 'x'.repeat(10_000) });
  await commit('behind', 0);
  await commit('close', 5);
  await pass(15);
  const cause = expect.stringContaining(setting);
  expect(await findings()).toMatchObject([{ component: { name: 'behind' }, kind: 'group-near-retention', severity: 'degraded', cause }]);
  await admin.alterTopicConfigs('orders', { set: { 'cleanup.policy': 'compact' } });
  expect(await findings()).toEqual([]);
});

it('warns of retention.ms, then counts the loss, and gives an abandoned group only a notice', async () => {
  const { cluster, send, commit, pass, kinds } = await start({ 'retention.ms': '30000' });
  await send(3);
  await commit('billing', 1);
  await pass(20);
  expect(await kinds()).toEqual([]);
  await pass(5);
  expect(await kinds()).toEqual(['billing group-near-retention degraded']);
  await pass(15);
  expect(await kinds()).toEqual(['billing group-overtaken degraded']);
  const environment = cluster.world.machines[0]!.environment!;
  const laterMs = environment.wallMs() + 2 * 86_400_000;
  environment.wallMs = () => laterMs;
  expect(await kinds()).toEqual(['billing group-overtaken notice']);
});

it('keeps a loss through a reset and a crash of all brokers, until it is seen, and shows the next one', async () => {
  const { cluster, send, commit, admin, findings, pass } = await start({}, 3);
  await send(10);
  // Their coordinators differ, so the leader must ask other brokers.
  const groups = ['a', 'b', 'c'];
  for (const group of groups) await commit(group, 1);
  await admin.deleteRecords([{ ...PLACE, before: 4 }]);
  for (const group of groups) await commit(group, group === 'a' ? 4 : 10);
  await cluster.restart(1, 2, 3);
  await pass(5);
  const lost = await findings();
  expect(lost).toMatchObject(groups.map((name) => ({ component: { name }, kind: 'group-overtaken', count: 3, place: { offset: 3 } })));
  for (const wrong of [{ count: 4 }, { series: 'other' }, { kind: 'group-stalled' }])
    await expect(admin.flows.markSeen({ ...markOf(lost[0]!), ...wrong })).rejects.toMatchObject({ code: 'INVALID_REQUEST' });
  for (const item of lost) await admin.flows.markSeen(markOf(item));
  await cluster.restart(1, 2, 3);
  await pass(5);
  expect(await findings()).toEqual([]);
  await admin.groups.delete('b');
  await admin.deleteRecords([{ ...PLACE, before: 6 }]);
  expect(await findings()).toMatchObject([{ component: { name: 'a' }, count: 5 }]);
  expect((await cluster.records('__flotilla_findings')).filter(({ value }) => value === null)).toHaveLength(2);
});

it('says that it cannot tell while a partition of a group has no leader', async () => {
  const { cluster, admin, pass, kinds } = await start({}, 3);
  const { partitions } = await admin.createTopic({ name: 'single', partitions: 1, replicas: 1 });
  await admin.groups.resetOffsets('billing', [{ topic: 'single', partition: 0, offset: 0 }]);
  cluster.kill(partitions[0]!.replicas[0]!);
  await pass(15);
  expect(await kinds()).toEqual([' group-unknown notice']);
});

it('the command line lists and marks a loss, and `health --wait` ignores it', async () => {
  const { cluster, send, commit, admin } = await start();
  const run = (line: string) => flotilla(line.split(' '), { connect: () => cluster.client() });
  await send(2);
  await commit('billing', 0);
  await admin.deleteRecords([{ ...PLACE, before: 'end' }]);
  const out = expect.stringMatching(/group\/billing lost up to 2 records\..*offset 1 of orders\/0.*finding seen group\/billing/s);
  for (const line of ['finding list', 'cluster health']) expect(await run(line)).toMatchObject({ code: 1, out });
  expect((await run('cluster health --wait --timeout 0')).code).toBe(0);
  for (const wrong of ['billing', 'group/billing --kind other'])
    expect(await run(`finding seen ${wrong}`)).toMatchObject({ code: 1, err: expect.stringContaining('TYPE/NAME') });
  expect((await run('finding seen group/billing --json')).json).toMatchObject({ marked: [{ kind: 'group-overtaken', count: 2 }] });
  expect(await run('finding list --json')).toMatchObject({ code: 0, json: { findings: [] } });
});
