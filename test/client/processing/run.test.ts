import { describe, expect, it } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { ReceivedRecord } from '../../../src/client/group/received.ts';
import { RecordFailedError } from '../../../src/client/processing/options.ts';
import { json, string } from '../../../src/client/topics/serdes.ts';
import { defineTopic, RecordTypeError } from '../../../src/client/topics/topic.ts';
import type { VirtualEnvironment } from '../../../src/testing/world/virtual-environment.ts';
import { FakeCluster } from '../fake-cluster.ts';

const group = 'g';
const events = defineTopic('t', { key: string(), value: json<number>() });
type Event = ReceivedRecord<string, number, 't'>;

/** Produces `count` records, numbered from 0, with keys k0 to k9, spread over `partitions`. */
async function filled(count: number, partitions = 2, seed = 1) {
  const cluster = new FakeCluster({ seed });
  cluster.createTopic('t', partitions);
  const client = await cluster.client();
  await add(cluster, client, 0, count);
  return { cluster, client, groups: cluster.groups };
}

async function add(cluster: FakeCluster, client: Client, from: number, to: number): Promise<void> {
  const producer = client.producer({ maxBatchBytes: 300 });
  const sent = Array.from({ length: to - from }, (_, i) => producer.send(events, { key: `k${(from + i) % 10}`, value: from + i }));
  await cluster.settle(Promise.all(sent));
  await cluster.settle(producer.close());
}

const sleep = (environment: VirtualEnvironment, ms: number) => new Promise<void>((resolve) => void environment.after(ms, resolve));

describe('run', () => {
  it('handles different keys concurrently up to the limit, and each key in order', async () => {
    const { cluster, client, groups } = await filled(400);
    const subscription = client.subscribe(events, { group });
    const byKey = new Map<string, number[]>();
    let running = 0;
    let most = 0;
    let done = 0;
    const handler = async ({ key, value }: Event) => {
      most = Math.max(most, ++running);
      await sleep(cluster.clientEnvironment, cluster.random.between(1, 20));
      byKey.set(key, [...(byKey.get(key) ?? []), value]);
      running--;
      if (++done === 400) subscription.stop();
    };
    await cluster.settle(subscription.run(handler, { concurrency: 8 }));
    expect(most).toBe(8);
    for (const [key, values] of byKey) {
      expect(values).toEqual(Array.from({ length: 40 }, (_, i) => i * 10 + Number(key.slice(1))));
    }
    await cluster.settle(client.close());
    expect((groups.committed('t', 0) ?? 0) + (groups.committed('t', 1) ?? 0)).toBe(400);
  });

  it('releases a partition promptly, even after a seek dropped its waiting records', async () => {
    const { cluster, client, groups } = await filled(80);
    const subscription = client.subscribe(events, { group });
    const sought = new Set<number>();
    const handler = async ({ partition }: Event) => {
      if (sought.has(partition)) return;
      sought.add(partition);
      await subscription.seek('t', partition, 30);
    };
    const running = subscription.run(handler, { concurrency: 1, order: 'partition' });
    await cluster.time.run(1_000);
    expect(subscription.partitions.map(({ unacknowledged }) => unacknowledged)).toEqual([0, 0]);
    const other = { topics: ['t'], epoch: 1, held: new Set<string>(), allowed: new Set<string>(), revision: 0, stream: undefined };
    groups.members.set('0', { id: '0', heardMs: cluster.time.nowMs, ...other });
    groups.balance();
    await cluster.time.run(1_000);
    expect(subscription.partitions).toHaveLength(1);
    subscription.stop();
    await cluster.settle(running);
    await cluster.settle(client.close());
  });

  it('retries with backoff, and blocks only the same key', async () => {
    const { cluster, client } = await filled(50);
    const subscription = client.subscribe(events, { group });
    const order: string[] = [];
    const attempts: number[] = [];
    const start = cluster.time.nowMs;
    const handler = async ({ key, value }: Event, { attempt }: { attempt: number }) => {
      if (value === 3) {
        attempts.push(attempt);
        if (attempt < 4) throw new Error('not yet');
      }
      order.push(`${key}:${value}`);
      if (order.length === 50) subscription.stop();
    };
    await cluster.settle(subscription.run(handler, { concurrency: 1, retry: { backoffMs: 1_000 } }));
    expect(attempts).toEqual([1, 2, 3, 4]);
    expect(cluster.time.nowMs - start).toBeGreaterThanOrEqual(7_000);
    expect(order.slice(-5)).toEqual([3, 13, 23, 33, 43].map((value) => `k3:${value}`));
    await cluster.settle(client.close());
  });

  it('sends a permanently failing record to the dead-letter topic with its origin and reason, and continues', async () => {
    const { cluster, client, groups } = await filled(20, 1);
    cluster.createTopic('dead');
    const subscription = client.subscribe(events, { group });
    let seen = 0;
    const handler = ({ value }: Event) => {
      if (value === 7) throw new RangeError('seven');
      if (++seen === 19) subscription.stop();
    };
    await cluster.settle(subscription.run(handler, { retry: { attempts: 2 }, deadLetter: 'dead', order: 'partition' }));
    await cluster.settle(subscription.close());
    expect(groups.committed('t')).toBe(20);
    const dead = client.consumer({ topics: ['dead'], from: 'beginning' })[Symbol.asyncIterator]();
    const { value: record } = await cluster.settle(dead.next());
    const headers = Object.fromEntries(
      record.headers.map(({ key, value }: { key: string; value: Uint8Array }) => [key, new TextDecoder().decode(value)]),
    );
    expect(new TextDecoder().decode(record.value)).toBe('7');
    expect(headers).toMatchObject({
      'dead-letter.topic': 't',
      'dead-letter.topic-id': expect.stringMatching(/^[0-9a-f]{32}$/),
      'dead-letter.partition': '0',
      'dead-letter.offset': '7',
      'dead-letter.group': group,
      'dead-letter.attempts': '2',
      'dead-letter.error': 'RangeError',
      'dead-letter.message': 'seven',
    });
    await cluster.settle(client.close());
  });

  it('stops at a permanently failing record by default, delivers it again, and loses no later record', async () => {
    const { cluster, client, groups } = await filled(30, 1);
    const subscription = client.subscribe(events, { group });
    const seen = new Set<number>();
    const failing = subscription.run(
      ({ value }) => {
        if (value === 5) throw new Error('five');
        seen.add(value);
      },
      { retry: { attempts: 1 }, concurrency: 4 },
    );
    const error = await cluster.settle(failing.catch((thrown: unknown) => thrown));
    expect(error).toBeInstanceOf(RecordFailedError);
    expect(error).toMatchObject({
      code: 'HANDLER_FAILED',
      topic: 't',
      partition: 0,
      offset: 5,
      message: expect.stringContaining('five') as string,
    });
    await cluster.settle(subscription.commit());
    expect(groups.committed('t')).toBe(5);
    const again: number[] = [];
    const run = subscription.run(({ value }) => {
      again.push(value);
      if (seen.size + again.length === 30) subscription.stop();
    });
    await cluster.settle(run);
    expect([...seen, ...again].sort((a, b) => a - b)).toEqual(Array.from({ length: 30 }, (_, i) => i));
    await cluster.settle(client.close());
  });

  it('does not retry a record of the wrong type, and skips it if onFailure allows', async () => {
    const { cluster, client } = await filled(3, 1);
    const producer = client.producer();
    await cluster.settle(producer.send('t', { key: 'x', value: '{' }));
    await cluster.settle(producer.send(events, { key: 'x', value: 4 }));
    const subscription = client.subscribe(events, { group });
    const attempts: number[] = [];
    const errors: unknown[] = [];
    const handler = (record: Event, { attempt }: { attempt: number }) => {
      if (record.offset === 3) attempts.push(attempt);
      try {
        if (record.value === 4) subscription.stop();
      } catch (error) {
        errors.push(error);
        throw error;
      }
    };
    await cluster.settle(subscription.run(handler, { onFailure: 'skip', order: 'partition', retry: { when: () => true } }));
    expect(attempts).toEqual([1]);
    expect(errors[0]).toBeInstanceOf(RecordTypeError);
    expect(errors[0]).toMatchObject({ topic: 't', part: 'value', message: expect.stringContaining('t-0 at offset 3') as string });
    await cluster.settle(client.close());
  });

  it('releases a partition when its handlers finish, drops records not yet started, and loses none', async () => {
    const { cluster, client } = await filled(200, 4);
    const other = await cluster.client();
    const seen: number[] = [];
    const subscriptions = [client.subscribe(events, { group })];
    const handler = async ({ value }: Event) => {
      await sleep(cluster.clientEnvironment, 50);
      seen.push(value);
      if (seen.length >= 200) for (const each of subscriptions) each.stop();
    };
    const first = subscriptions[0]?.run(handler, { concurrency: 3 });
    await cluster.time.run(500);
    const late = other.subscribe(events, { group });
    subscriptions.push(late);
    await cluster.settle(Promise.all([first, late.run(handler, { concurrency: 3 })]));
    expect(seen.sort((a, b) => a - b)).toEqual(Array.from({ length: 200 }, (_, i) => i));
    await cluster.settle(Promise.all([client.close(), other.close()]));
  });

  it('waits for its handlers on close, but only until the deadline', async () => {
    const { cluster, client, groups } = await filled(10, 1);
    const subscription = client.subscribe(events, { group });
    const ended: string[] = [];
    const running = subscription.run(
      async ({ value }, { signal }) => {
        if (value === 0) return sleep(cluster.clientEnvironment, 1_000).then(() => void ended.push('slow'));
        if (value === 1) await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
        ended.push('told');
        return undefined;
      },
      { concurrency: 2 },
    );
    await cluster.time.run(300);
    const start = cluster.time.nowMs;
    await cluster.settle(Promise.all([subscription.close({ deadlineMs: 5_000 }), running]));
    expect(ended).toEqual(['slow', 'told']);
    expect(cluster.time.nowMs - start).toBeLessThanOrEqual(5_000);
    expect(groups.committed('t')).toBe(1);
    await cluster.settle(client.close());
  });

  it('requires the dead-letter topic to exist, and allows one run at a time', async () => {
    const { cluster, client } = await filled(1);
    const subscription = client.subscribe(events, { group });
    const none = subscription.run(() => {}, { deadLetter: 'nowhere' }).catch((error: unknown) => error);
    expect(await cluster.settle(none)).toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION' });
    const running = subscription.run(() => {});
    await expect(subscription.run(() => {})).rejects.toMatchObject({ code: 'INVALID_REQUEST' });
    subscription.stop();
    await cluster.settle(running);
    await expect(subscription.run(() => {}, { deadLetter: 'a', onFailure: 'skip' })).rejects.toThrow('cannot be used together');
    await cluster.settle(client.close());
  });
});
