import { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { describe, expect, it } from 'vitest';
import type { FlotillaError } from '../../../src/base/errors.ts';
import type { Client } from '../../../src/client/client.ts';
import { MAX_UNACKNOWLEDGED } from '../../../src/client/group/deliveries.ts';
import type { RebalanceEvent } from '../../../src/client/group/ownership.ts';
import type { ReceivedRecord } from '../../../src/client/group/received.ts';
import type { Subscription } from '../../../src/client/group/subscription.ts';
import { FakeCluster } from '../fake-cluster.ts';
import { SESSION_MS } from '../fake-groups.ts';

const text = new TextDecoder();
const code = (error: unknown) => (error as FlotillaError).code;
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `${from + i}`);
const group = 'g';

async function filled(count: number, partitions = 1, options: { seed?: number } = {}) {
  const cluster = new FakeCluster(options);
  cluster.createTopic('t', partitions);
  const client = await cluster.client();
  await add(cluster, client, 0, count, partitions);
  return { cluster, client, groups: cluster.groups };
}

async function add(cluster: FakeCluster, client: Client, from: number, to: number, partitions = 1): Promise<void> {
  const producer = client.producer({ maxBatchBytes: 300 });
  for (let i = from; i < to; i++) producer.enqueue('t', { key: `k${i % 7}`, value: `${i}`, partition: i % partitions });
  await cluster.settle(producer.flush());
  await cluster.settle(producer.close());
}

interface Readable {
  readonly value: unknown;
  ack(): void;
}

/** Reads `count` records and finishes all of them, including the last. */
async function take(cluster: FakeCluster, subscription: AsyncIterable<Readable>, count: number): Promise<string[]> {
  const values: string[] = [];
  const read = async () => {
    for await (const record of subscription) {
      values.push(text.decode(record.value as Uint8Array));
      record.ack();
      if (values.length === count) return;
    }
  };
  await cluster.settle(read());
  return values;
}

describe('a subscription', () => {
  it('reads from the beginning and commits finished records, and the next member continues there', async () => {
    const { cluster, client, groups } = await filled(100);
    const first = client.subscribe('t', { group });
    expect(await take(cluster, first, 40)).toEqual(range(0, 40));
    await cluster.settle(first.close());
    expect(groups.committed('t')).toBe(40);
    expect(groups.members.size).toBe(0);
    const second = client.subscribe('t', { group });
    expect(await take(cluster, second, 60)).toEqual(range(40, 100));
    await cluster.settle(client.close());
    expect(groups.committed('t')).toBe(100);
  });

  it('commits finished records as it goes, but not the record that the loop is processing', async () => {
    const { cluster, client, groups } = await filled(10);
    const iterator = client.subscribe('t', { group })[Symbol.asyncIterator]();
    for (let i = 0; i < 5; i++) await cluster.settle(iterator.next());
    await cluster.time.run(3_000);
    expect(groups.committed('t')).toBe(4);
    await cluster.settle(client.close());
  });

  it('delivers the last record again if the loop is left without an ack', async () => {
    const { cluster, client } = await filled(10);
    const subscription = client.subscribe('t', { group });
    const failing = async () => {
      for await (const { offset } of subscription) if (offset === 3) throw new Error('no');
    };
    await expect(cluster.settle(failing())).rejects.toThrow('no');
    expect(await take(cluster, subscription, 7)).toEqual(range(3, 10));
    await cluster.settle(client.close());
  });

  it('ends its loops after stop(), and counts the current record as done', async () => {
    const { cluster, client, groups } = await filled(10);
    const subscription = client.subscribe('t', { group });
    const seen: number[] = [];
    const read = async () => {
      for await (const { offset } of subscription) {
        seen.push(offset);
        if (offset === 4) subscription.stop();
      }
    };
    await cluster.settle(read());
    await cluster.settle(subscription.close());
    expect(seen).toEqual([0, 1, 2, 3, 4]);
    expect(groups.committed('t')).toBe(5);
    await cluster.settle(client.close());
  });

  it('with manual acks commits the prefix and later finished ranges, which are not delivered again', async () => {
    const { cluster, client, groups } = await filled(10);
    const subscription = client.subscribe('t', { group, ack: 'manual' });
    const iterator = subscription[Symbol.asyncIterator]();
    const records = [];
    for (let i = 0; i < 8; i++) records.push((await cluster.settle(iterator.next())).value);
    for (const at of [0, 1, 3, 4, 6]) records[at].ack();
    await cluster.settle(subscription.commit());
    expect(groups.committed('t')).toBe(2);
    expect(groups.offsets.get('t/0')?.acknowledged.map(({ first, last }) => [first, last])).toEqual([
      [3n, 4n],
      [6n, 6n],
    ]);
    await cluster.settle(subscription.close());
    expect(await take(cluster, client.subscribe('t', { group }), 5)).toEqual(['2', '5', '7', '8', '9']);
    await cluster.settle(client.close());
  });

  it.each([undefined, 5])('limits pending records to %s, and throws instead of hanging if none is acknowledged', async (given) => {
    const limit = given ?? MAX_UNACKNOWLEDGED;
    const { cluster, client } = await filled(limit + 10);
    const subscription = client.subscribe('t', { group, ack: 'manual', maxUnacknowledged: given });
    const iterator = subscription[Symbol.asyncIterator]();
    let first: Readable | undefined;
    const read = async () => {
      first = (await iterator.next()).value;
      for (let i = 1; i < limit; i++) await iterator.next();
    };
    await cluster.settle(read());
    const error = await cluster.settle(iterator.next().catch((thrown: unknown) => thrown));
    expect(error).toMatchObject({ code: 'INVALID_REQUEST', message: expect.stringContaining('ack()') as string });
    const next = iterator.next();
    await cluster.time.run(100);
    first?.ack();
    expect(text.decode((await cluster.settle(next)).value.value)).toBe(`${limit}`);
    await cluster.settle(client.close());
  });

  it('keeps sending heartbeats while a handler never finishes', async () => {
    const { cluster, client, groups } = await filled(3);
    const iterator = client.subscribe('t', { group })[Symbol.asyncIterator]();
    await cluster.settle(iterator.next());
    await cluster.time.run(20 * SESSION_MS);
    expect(groups.members.size).toBe(1);
    expect(groups.joins).toBe(1);
    await cluster.settle(client.close());
  });

  it('shares partitions, and finishes and commits a partition before another member gets it', async () => {
    const { cluster, client, groups } = await filled(40, 4);
    const events: RebalanceEvent[] = [];
    const onRebalance = (event: RebalanceEvent) => void events.push(event);
    const first = client.subscribe('t', { group, ack: 'manual', onRebalance });
    const iterator = first[Symbol.asyncIterator]();
    const inHand: Readable[] = [];
    for (let i = 0; i < 40; i++) inHand.push((await cluster.settle(iterator.next())).value);
    const second = client.subscribe('t', { group });
    await cluster.time.run(5_000);
    expect(events.map(({ kind, partitions }) => [kind, partitions.length])).toEqual([
      ['assigned', 4],
      ['revoking', 2],
    ]);
    expect(second.partitions).toEqual([]);
    for (const record of inHand) record.ack();
    await cluster.time.run(1_000);
    expect([first.partitions.length, second.partitions.length]).toEqual([2, 2]);
    // No work is left, and no record was delivered twice.
    for (let partition = 0; partition < 4; partition++) expect(groups.committed('t', partition)).toBe(10);
    expect(second.lag + first.lag).toBe(0);
    await cluster.settle(first.close());
    await cluster.time.run(1_000);
    expect(second.partitions).toHaveLength(4);
    await cluster.settle(client.close());
  });

  it('releases partitions after the grace period despite pending records, and ignores late acks', async () => {
    const { cluster, client } = await filled(20, 2);
    const first = client.subscribe('t', { group, ack: 'manual', graceMs: 2_000 });
    const iterator = first[Symbol.asyncIterator]();
    const inHand: Readable[] = [];
    for (let i = 0; i < 20; i++) inHand.push((await cluster.settle(iterator.next())).value);
    const second = client.subscribe('t', { group });
    const again = await take(cluster, second, 10);
    for (const record of inHand) record.ack();
    expect(again).toHaveLength(10);
    await cluster.time.run(2_000);
    expect(first.partitions.map(({ committed }) => committed)).toEqual([10]);
    await cluster.settle(client.close());
  });

  it('stays a member when its coordinator moves, and misses no record', async () => {
    const { cluster, client, groups } = await filled(50);
    const subscription = client.subscribe('t', { group });
    expect(await take(cluster, subscription, 20)).toEqual(range(0, 20));
    groups.coordinator = 2;
    cluster.network.reset('client', 'broker1');
    await cluster.time.run(3_000);
    expect(groups.members.size).toBe(1);
    expect(groups.joins).toBe(2);
    expect(await take(cluster, subscription, 30)).toEqual(range(20, 50));
    await cluster.settle(client.close());
    expect(groups.committed('t')).toBe(50);
  });

  it('rejoins after it was removed, and reports its partitions as lost', async () => {
    const { cluster, client, groups } = await filled(20);
    const kinds: string[] = [];
    const subscription = client.subscribe('t', { group, onRebalance: ({ kind }) => void kinds.push(kind) });
    await take(cluster, subscription, 5);
    await cluster.time.run(2_000);
    groups.remove([...groups.members.keys()][0] ?? '');
    await cluster.time.run(2_000);
    expect(await take(cluster, subscription, 15)).toEqual(range(5, 20));
    expect(kinds).toEqual(['assigned', 'lost', 'assigned']);
    await cluster.settle(client.close());
  });

  it('gives up its partitions when no coordinator has answered for a session timeout', async () => {
    const { cluster, client, groups } = await filled(20);
    const kinds: string[] = [];
    const subscription = client.subscribe('t', { group, onRebalance: ({ kind }) => void kinds.push(kind) });
    await take(cluster, subscription, 5);
    groups.mute = true;
    await cluster.time.run(SESSION_MS + 2_500);
    expect(kinds).toEqual(['assigned', 'lost']);
    groups.mute = false;
    expect(await take(cluster, subscription, 15)).toHaveLength(15);
    await cluster.settle(client.close());
  });

  it("with from: 'end' skips existing records, but reads all records of partitions added later", async () => {
    const { cluster, client } = await filled(20, 2);
    const subscription = client.subscribe('t', { group, from: 'end' });
    await cluster.time.run(1_000);
    cluster.growTopic('t', 4);
    const other = await cluster.client();
    await add(cluster, other, 20, 40, 4);
    cluster.groups.balance();
    expect((await take(cluster, subscription, 20)).sort()).toEqual(range(20, 40));
    await cluster.settle(Promise.all([client.close(), other.close()]));
  });

  it("with from: 'end' and a pattern skips existing records, but reads all records of topics created later", async () => {
    const { cluster, client, groups } = await filled(3);
    const subscription = client.subscribe(/^t/, { group, from: 'end' });
    await cluster.time.run(1_000);
    cluster.createTopic('t2');
    await cluster.settle(client.producer().send('t2', { value: 'first' }));
    const [member] = groups.members.values();
    member.topics = ['t', 't2'];
    groups.balance();
    expect(await take(cluster, subscription, 1)).toEqual(['first']);
    await cluster.settle(client.producer().send('t', { value: 'new' }));
    expect(await take(cluster, subscription, 1)).toEqual(['new']);
    await cluster.settle(client.close());
  });

  it('seeks backwards and forwards, and commits the new position', async () => {
    const { cluster, client, groups } = await filled(30);
    const subscription = client.subscribe('t', { group });
    await take(cluster, subscription, 20);
    await cluster.settle(subscription.commit());
    await cluster.settle(subscription.seek('t', 0, 5));
    expect(await take(cluster, subscription, 3)).toEqual(range(5, 8));
    await cluster.settle(subscription.commit());
    expect(groups.committed('t')).toBe(8);
    await cluster.settle(subscription.seek('t', 0, 'end'));
    await cluster.settle(subscription.commit());
    expect(groups.committed('t')).toBe(30);
    expect(() => subscription.pause('t', [7])).toThrow('does not currently hold t-7');
    await cluster.settle(client.close());
  });

  it.each([
    ['end', 'beginning', 0],
    ['end', 5, 5],
    [5, 'beginning', 0],
  ] as const)('applies the later of two concurrent seeks: %j, then %j', async (first, second, at) => {
    for (let seed = 1; seed <= 5; seed++) {
      const { cluster, client } = await filled(30, 1, { seed });
      const subscription = client.subscribe('t', { group });
      await take(cluster, subscription, 20);
      await cluster.settle(Promise.all([subscription.seek('t', 0, first), subscription.seek('t', 0, second)]));
      expect(await take(cluster, subscription, 3), `seed ${seed}`).toEqual(range(at, at + 3));
      await cluster.settle(client.close());
    }
  });

  it('applies a seek made before the committed offset is known', async () => {
    const { cluster, client, groups } = await filled(30);
    const before = client.subscribe('t', { group });
    await take(cluster, before, 20);
    await cluster.settle(before.close());
    const subscription = client.subscribe('t', { group });
    while (subscription.partitions.length === 0) await cluster.time.run(1);
    expect(subscription.partitions[0]?.position).toBeUndefined();
    await cluster.settle(subscription.seek('t', 0, 5));
    expect(await take(cluster, subscription, 3)).toEqual(range(5, 8));
    await cluster.settle(subscription.commit());
    expect(groups.committed('t')).toBe(8);
    await cluster.settle(client.close());
  });

  it('abandons a seek in a partition that is revoked meanwhile', async () => {
    const { cluster, client, groups } = await filled(30, 2);
    const subscription = client.subscribe('t', { group, ack: 'manual' });
    const iterator = subscription[Symbol.asyncIterator]();
    for (let i = 0; i < 30; i++) await cluster.settle(iterator.next());
    const seeks = [subscription.seek('t', 0, 'beginning'), subscription.seek('t', 1, 'beginning')];
    const other = { topics: ['t'], epoch: 1, held: new Set<string>(), allowed: new Set<string>(), revision: 0, stream: undefined };
    groups.members.set('0', { id: '0', heardMs: cluster.time.nowMs, ...other });
    groups.balance();
    await cluster.settle(Promise.all(seeks));
    // Pending records of the revoked partition may still be finished.
    const held = subscription.partitions.map(({ partition, position, unacknowledged }) => ({ partition, position, unacknowledged }));
    expect(held).toEqual([
      { partition: 0, position: 15, unacknowledged: 15 },
      { partition: 1, position: 0, unacknowledged: 0 },
    ]);
    await cluster.settle(client.close());
  });

  it('pauses a partition without releasing it', async () => {
    const { cluster, client } = await filled(20, 2);
    const subscription = client.subscribe('t', { group });
    await take(cluster, subscription, 1);
    subscription.pause('t', [0]);
    const odd = range(0, 20).filter((each) => Number(each) % 2 === 1);
    const rest = await take(cluster, subscription, 10);
    expect(rest.filter((each) => odd.includes(each))).toEqual(odd.slice(-rest.length));
    subscription.resume('t');
    await cluster.settle(client.close());
  });

  it('reads batches, and acknowledges each as a whole', async () => {
    const { cluster, client, groups } = await filled(30);
    const subscription = client.subscribe('t', { group });
    let records = 0;
    const read = async () => {
      for await (const batch of subscription.batches()) {
        records += batch.records.length;
        if (records === 30) subscription.stop();
      }
    };
    await cluster.settle(read());
    await cluster.settle(subscription.close());
    expect(groups.committed('t')).toBe(30);
    await cluster.settle(client.close());
  });

  it('closes within its deadline with every broker gone, and leaves no timer', async () => {
    const { cluster, client } = await filled(10);
    const subscription = client.subscribe('t', { group });
    await take(cluster, subscription, 5);
    for (const broker of cluster.brokers) broker.stop();
    const start = cluster.time.nowMs;
    await cluster.settle(subscription.close({ deadlineMs: 3_000 }));
    expect(cluster.time.nowMs - start).toBeLessThanOrEqual(3_000);
    await cluster.settle(client.close({ deadlineMs: 100 }));
    await cluster.time.run(10_000);
    const { events } = cluster.time;
    await cluster.time.run(600_000);
    expect(cluster.time.events).toBe(events);
  });

  it('provides a readable stream that does not read ahead', async () => {
    const { cluster, client, groups } = await filled(10);
    const first = client.subscribe('t', { group });
    const reader = first.readable().getReader();
    for (let i = 0; i < 3; i++) await cluster.settle(reader.read());
    await cluster.time.run(2_000);
    expect(groups.committed('t')).toBe(2);
    await cluster.settle(Promise.all([reader.cancel(), first.close()]));
    const subscription = client.subscribe('t', { group });
    const written: string[] = [];
    const work = new Writable({
      objectMode: true,
      highWaterMark: 1,
      write({ value }: { value: Uint8Array }, _encoding, done) {
        written.push(text.decode(value));
        if (written.length === 8) subscription.stop();
        done();
      },
    });
    let isEnded = false;
    const piped = pipeline(subscription.readable(), work).finally(() => {
      isEnded = true;
    });
    // Node's streams advance on real ticks.
    while (!isEnded) await Promise.all([cluster.time.run(10), new Promise(setImmediate)]);
    await piped;
    expect(written).toEqual(range(2, 10));
    await cluster.settle(subscription.close());
    expect(groups.committed('t')).toBe(10);
    await cluster.settle(client.close());
  });

  it.each(['iteration', 'run'])("ends its %s with the coordinator's error, or when its signal aborts", async (way) => {
    const { cluster, client, groups } = await filled(3);
    const use = (subscription: Subscription<ReceivedRecord<unknown, unknown>>): Promise<unknown> =>
      way === 'run' ? subscription.run(() => {}) : subscription[Symbol.asyncIterator]().next();
    const caught = (error: unknown) => code(error);
    groups.refusal = 'GROUP_MAX_SIZE_REACHED';
    expect(await cluster.settle(use(client.subscribe('t', { group })).then(() => '', caught))).toBe('GROUP_MAX_SIZE_REACHED');
    groups.refusal = undefined;
    const controller = new AbortController();
    const subscription = client.subscribe('t', { group, from: 'end', signal: controller.signal });
    const using = use(subscription).then(() => '', caught);
    await cluster.time.run(1_000);
    controller.abort();
    expect(await cluster.settle(using)).toBe('ABORTED');
    expect(groups.members.size).toBe(0);
    await cluster.settle(client.close());
  });

  it('rejects invalid options', async () => {
    const { cluster, client } = await filled(1);
    const thrown = (make: () => unknown) => {
      try {
        return make();
      } catch (error) {
        return code(error);
      }
    };
    expect(thrown(() => client.subscribe('t', { group: '' }))).toBe('INVALID_GROUP_ID');
    expect(thrown(() => client.subscribe([], { group }))).toBe('INVALID_REQUEST');
    expect(thrown(() => client.subscribe('t', { group, graceMs: 0.5 }))).toBe('INVALID_REQUEST');
    await cluster.settle(client.close());
  });

  it('rejects an iteration or a second run while a run is in progress', async () => {
    const { cluster, client } = await filled(5);
    const subscription = client.subscribe('t', { group });
    const iterator = subscription[Symbol.asyncIterator]();
    expect(text.decode((await cluster.settle(iterator.next())).value.value as Uint8Array)).toBe('0');
    const running = subscription.run(() => {});
    const message = 'A run is consuming this subscription. Await it before you iterate.';
    await expect(iterator.next()).rejects.toMatchObject({ code: 'INVALID_REQUEST', message });
    await expect(subscription.run(() => {})).rejects.toMatchObject({
      message: 'A run is already in progress. Await it, or give it more concurrency.',
    });
    subscription.stop();
    await cluster.settle(running);
    expect(await cluster.settle(iterator.next())).toMatchObject({ done: true });
    await cluster.settle(client.close());
  });

  it('reports its partitions and its progress in each', async () => {
    const { cluster, client } = await filled(6, 2);
    const subscription = client.subscribe('t', { group, ack: 'manual', commitIntervalMs: 1_000_000 });
    const iterator = subscription[Symbol.asyncIterator]();
    const records: Readable[] = [];
    for (let count = 0; count < 3; count++) records.push((await cluster.settle(iterator.next())).value);
    await cluster.time.run(100);
    records[0]?.ack();
    await cluster.settle(subscription.commit());
    expect(subscription.partitions).toEqual([
      { topic: 't', partition: 0, position: 3, committed: 1, unacknowledged: 2, lag: 0 },
      { topic: 't', partition: 1, position: 0, committed: 0, unacknowledged: 0, lag: 3 },
    ]);
    expect([subscription.lag, client.statistics.received.lag]).toEqual([3, 3]);
    await cluster.settle(subscription.close());
    expect(client.statistics.received.lag).toBe(0);
    await cluster.settle(client.close());
  });

  it('gives handlers nine tenths of the close deadline, so that their work is committed', async () => {
    const { cluster, client, groups } = await filled(2);
    const subscription = client.subscribe('t', { group, commitIntervalMs: 1_000_000 });
    const wait = (ms: number) => new Promise<void>((resolve) => void cluster.time.schedule(ms, resolve));
    void subscription.run(({ offset }) => wait(offset === 0 ? 8_900 : 1_000_000));
    await cluster.time.run(100);
    const start = cluster.time.nowMs;
    await cluster.settle(subscription.close({ deadlineMs: 10_000 }));
    expect(cluster.time.nowMs - start).toBeGreaterThanOrEqual(9_000);
    expect(cluster.time.nowMs - start).toBeLessThan(10_000);
    expect(groups.committed('t')).toBe(1);
    await cluster.settle(client.close());
  });

  it('continues from the first unfinished record after a run fails', async () => {
    const { cluster, client } = await filled(6);
    const subscription = client.subscribe('t', { group });
    const run = subscription.run(
      ({ offset }) => {
        if (offset === 2) throw new Error('no');
      },
      { concurrency: 1, order: 'partition', retry: { attempts: 1 } },
    );
    await expect(cluster.settle(run)).rejects.toMatchObject({ code: 'HANDLER_FAILED', offset: 2 });
    expect(await take(cluster, subscription, 4)).toEqual(range(2, 6));
    await cluster.settle(client.close());
  });

  it('delivers bytes for topics matched by a pattern', async () => {
    const { cluster, client, groups } = await filled(1);
    cluster.createTopic('found');
    await cluster.settle(client.producer().send('found', { value: 'x' }));
    const subscription = client.subscribe([], { group, pattern: 'f.*' });
    await cluster.time.run(100);
    const [member] = groups.members.values();
    Object.assign(member ?? {}, { topics: ['found'] });
    groups.balance();
    expect(await take(cluster, subscription as AsyncIterable<Readable>, 1)).toEqual(['x']);
    await cluster.settle(client.close());
  });
});
