import { describe, expect, it } from 'vitest';
import { localTime } from '../../../src/base/parse-time.ts';
import type { GroupMember, GroupOffset } from '../../../src/client/index.ts';
import { flotilla } from '../command-line.ts';
import { consumerGroup, FakeCluster } from '../fake.ts';

const offset = (partition: number, committed: number, more: Partial<GroupOffset> = {}): GroupOffset => {
  return { topic: 'orders', topicId: 'a', partition, offset: committed, metadata: '', acknowledged: [], committedAt: 0, ...more };
};

const member: GroupMember = {
  memberId: '4f1e',
  instanceId: undefined,
  clientId: 'billing-1',
  host: '10.0.0.7:5000',
  rack: undefined,
  epoch: 3,
  connected: true,
  topics: ['orders'],
  pattern: undefined,
  revoking: [],
  assigned: [{ topic: 'orders', partition: 1 }],
  target: [{ topic: 'orders', partition: 1 }],
};

function clusterWith(members: readonly GroupMember[] = []): FakeCluster {
  const cluster = new FakeCluster();
  cluster.add('orders', 2);
  for (let sent = 0; sent < 10; sent++) cluster.append('orders', sent % 2, { value: Buffer.from(`${sent}`) }, 1_000 + sent);
  const offsets = [offset(0, 2), offset(1, 1, { acknowledged: [{ first: 3, last: 4 }] })];
  cluster.consumerGroups.set('billing', consumerGroup('billing', { members, offsets }));
  return cluster;
}

const offsetsOf = (cluster: FakeCluster, group = 'billing') =>
  Object.fromEntries(cluster.consumerGroups.get(group)?.offsets.map((each) => [each.partition, each.offset]) ?? []);

describe('flotilla group', () => {
  it('lists groups', async () => {
    const { out } = await flotilla(['group', 'list'], { cluster: clusterWith() });
    expect(out).toBe('GROUP    STATE  MEMBERS  TYPE\nbilling  empty  0        consumer\n');
    expect((await flotilla(['group', 'list'])).err).toContain('no consumer groups');
  });

  it('describes assignments and lag, not counting records acknowledged out of order', async () => {
    const { out } = await flotilla(['group', 'describe', 'billing'], { cluster: clusterWith([member]) });
    expect(out).toContain('coordinated by broker 2');
    expect(out).toMatch(/orders +0 +2 +5 +3 +-/);
    expect(out).toMatch(/orders +1 +1 +5 +2 +4f1e/);
    expect(out).toMatch(/4f1e +billing-1 +10\.0\.0\.7:5000 +1 +connected/);
    const { partitions } = JSON.parse((await flotilla(['group', 'describe', 'billing', '--json'], { cluster: clusterWith() })).out);
    expect(partitions[0]).toEqual({ topic: 'orders', partition: 0, end: 5, committed: 2, lag: 3, metadata: '' });
  });

  it('shows the protocol type of a classic Kafka group, and the owner of each partition', async () => {
    const cluster = clusterWith();
    const memberId = 'consumer-billing-1-43196cd2-742e-4f99-98ac-d8f6d7802ee0';
    cluster.consumerGroups.set('billing', consumerGroup('billing', { protocolType: 'connect', members: [{ ...member, memberId }] }));
    const { out } = await flotilla(['group', 'describe', 'billing'], { cluster });
    expect(out).toContain('billing: empty, 1 member, type connect, coordinated by broker 2');
    expect(out).toMatch(/orders +1 +- +5 +- +43196cd2\n/);
  });

  it.each([
    [['--to', 'beginning'], { 0: 0, 1: 0 }],
    [['--to', 'end'], { 0: 5, 1: 5 }],
    [['--to', '3', '--topic', 'orders/1'], { 0: 2, 1: 3 }],
    [['--to', '@1970-01-01T00:00:01.004Z'], { 0: 2, 1: 2 }],
    [['--to', '@1970-01-01T00:00:09.999Z'], { 0: 5, 1: 5 }],
    [['--shift', '-1'], { 0: 1, 1: 0 }],
    [['--shift', '100'], { 0: 5, 1: 5 }],
    [['--shift', '-100'], { 0: 0, 1: 0 }],
  ])('resets to %j', async (to, offsets) => {
    const cluster = clusterWith();
    const dry = await flotilla(['group', 'reset', 'billing', ...to, '--dry-run'], { cluster });
    expect(dry.err).toContain('Nothing was changed');
    expect(offsetsOf(cluster)).toEqual({ 0: 2, 1: 1 });
    expect((await flotilla(['group', 'reset', 'billing', ...to], { cluster })).code).toBe(0);
    expect(offsetsOf(cluster)).toEqual(offsets);
  });

  it('prints the time that it parsed', async () => {
    const argv = ['group', 'reset', 'billing', '--to', '@2026-12-22T00:00Z', '--dry-run'];
    const moment = localTime(Date.UTC(2026, 11, 22));
    expect((await flotilla(argv, { cluster: clusterWith() })).err).toContain(`The target is the first record at or after ${moment}.\n`);
    expect((await flotilla([...argv, '--json'], { cluster: clusterWith() })).json).toMatchObject({ to: moment });
  });

  it('refuses an offset that looks like a time, which would skip all pending records', async () => {
    const cluster = clusterWith();
    const { code, err } = await flotilla(['group', 'reset', 'billing', '--to', '1797984001'], { cluster });
    expect([code, err]).toEqual([1, expect.stringContaining('If you meant a time, use --to @1797984001.')]);
    expect(offsetsOf(cluster)).toEqual({ 0: 2, 1: 1 });
  });

  it('prints offsets in the format that reset reads', async () => {
    const cluster = clusterWith();
    const { out } = await flotilla(['group', 'offsets', 'billing'], { cluster });
    expect(out).toBe('orders,0,2\norders,1,1\n');
    await flotilla(['group', 'reset', 'new', '--file', '-'], { cluster, stdin: out });
    expect(offsetsOf(cluster, 'new')).toEqual({ 0: 2, 1: 1 });
  });

  it.each([
    ['orders,0', /line 1: 'orders,0' is not TOPIC,PARTITION,OFFSET/],
    ['orders,0,1\n\norders,0,2\n', /line 3: orders\/0 appears twice/],
  ])('refuses the file %j', async (file, message) => {
    const { code, err } = await flotilla(['group', 'reset', 'billing', '--file', '-'], { cluster: clusterWith(), stdin: file });
    expect([code, err]).toEqual([1, expect.stringMatching(message)]);
  });

  it('refuses to reset or delete a group with members, unless --evict removes them', async () => {
    const cluster = clusterWith([member]);
    const refused = await flotilla(['group', 'reset', 'billing', '--to', 'end'], { cluster });
    expect([refused.code, refused.err]).toEqual([1, expect.stringContaining('flotilla group describe')]);
    expect((await flotilla(['group', 'delete', 'billing'], { cluster })).code).toBe(1);
    expect((await flotilla(['group', 'reset', 'billing', '--to', 'end', '--evict'], { cluster })).code).toBe(0);
    expect((await flotilla(['group', 'delete', 'billing'], { cluster })).out).toBe('deleted billing\n');
  });

  it.each([
    [['group', 'describe', 'none'], 1],
    [['group', 'reset', 'billing'], 2],
    [['group', 'reset', 'billing', '--to', 'end', '--shift', '1'], 2],
    [['group', 'reset', 'billing', '--to', 'somewhere'], 2],
    [['group', 'reset', 'billing', '--to', 'end', '--topic', 'orders/7'], 1],
    [['group', 'reset', 'other', '--to', 'end'], 1],
    [['group', 'delete'], 2],
  ])('%j exits with %d', async (argv, code) => {
    expect((await flotilla(argv, { cluster: clusterWith() })).code).toBe(code);
  });

  it('internal topics are listed only with --internal', async () => {
    const cluster = clusterWith();
    cluster.add('__consumer_offsets', 50);
    expect((await flotilla(['topic', 'list'], { cluster })).out).toBe('orders\n');
    expect((await flotilla(['topic', 'list', '--internal'], { cluster })).out).toBe('__consumer_offsets\norders\n');
  });
});
