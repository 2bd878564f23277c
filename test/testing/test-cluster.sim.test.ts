/** Tests `flotilla/testing` as a user's test would, by breaking and healing production brokers in this process. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Client } from 'flotilla/client';
import { TestCluster } from 'flotilla/testing';
import { describe, expect, test } from 'vitest';
import { leftOver } from '../sim/resource-leaks.ts';
import { RUNS_VARIANTS } from '../variants.ts';

test('a closed cluster leaves no timer or handle', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [join(import.meta.dirname, 'leaves-nothing.ts')]);
  expect(stdout).toBe('[[],[]]\n');
});

describe.each(['real', 'virtual'] as const)('a cluster in %s time', (time) => {
  test('stores and returns records with one broker', async () => {
    await using cluster = await TestCluster.start({ time, topics: ['orders'] });
    const client = await cluster.client();
    const sent = await client.producer().send('orders', { key: 'a', value: 'placed', headers: { source: 'web' } });
    expect(sent).toMatchObject({ partition: 0, offset: 0 });
    expect(sent.timestamp).toBeLessThanOrEqual(cluster.clock.now());
    expect(await cluster.records('orders')).toEqual([{ partition: 0, offset: 0, key: 'a', value: 'placed', headers: { source: 'web' } }]);
  });

  test('tolerates the loss of one broker of three by kill, power cut, stop or network partition', async () => {
    await using cluster = await TestCluster.start({ time, brokers: 3, topics: [{ name: 'orders', partitions: 3 }] });
    const producer = (await cluster.client()).producer();
    const value = (n: number) => ({ value: `${n}`, partition: n % 3 });
    await producer.send('orders', value(0));
    cluster.kill(1);
    expect(cluster.running).toEqual([2, 3]);
    await producer.send('orders', value(1));
    await cluster.settled();
    // That simulated several seconds in an instant, but the clock must not run ahead of real time.
    if (time === 'real') expect(cluster.clock.now()).toBeLessThanOrEqual(Date.now());
    await cluster.restart(1);
    cluster.powerCut(2);
    await producer.send('orders', value(2));
    await cluster.restart(2);
    await cluster.settled();
    await cluster.stop(3);
    expect(cluster.running).toEqual([1, 2]);
    await producer.send('orders', value(3));
    await cluster.restart(3);
    await cluster.settled();
    cluster.partition([1], [2, 3]);
    cluster.slowDisk(2, '2ms');
    await cluster.settled();
    await producer.send('orders', value(4));
    cluster.heal();
    await cluster.settled();
    cluster.powerCut(1, 2, 3);
    await cluster.restart(1, 2, 3);
    const records = await cluster.records('orders', { count: 5 });
    expect(records.map((record) => record.value).sort()).toEqual(['0', '1', '2', '3', '4']);
  });

  test('can be closed twice, and rejects all use afterwards', async () => {
    const cluster = await TestCluster.start({ time, topics: ['orders'] });
    const client = await cluster.client();
    const waiting = client
      .consumer({ topics: ['orders'] })
      [Symbol.asyncIterator]()
      .next();
    const never = cluster.until(() => false);
    await Promise.all([cluster.close(), expect(never).rejects.toMatchObject({ code: 'CLOSED' })]);
    await cluster.close();
    expect(await waiting).toMatchObject({ done: true });
    expect([...leftOver(cluster.world)]).toEqual([]);
    await expect(cluster.clock.advance(1)).rejects.toMatchObject({ code: 'CLOSED' });
    await expect(cluster.client()).rejects.toMatchObject({ code: 'CLOSED' });
    expect(() => cluster.kill(1)).toThrow('closed');
  });

  test('skips any amount of time instantly, and runs the events in it', async () => {
    await using cluster = await TestCluster.start({ time, settings: { 'log.retention.check.interval.ms': '10s' } });
    const client = await cluster.client();
    await client.admin.createTopic({ name: 'events', configs: { 'retention.ms': '60000', 'segment.ms': '1000' } });
    const producer = client.producer();
    await producer.send('events', { value: 'old' });
    const before = cluster.clock.now();
    await cluster.clock.advance('90s');
    expect(cluster.clock.now() - before).toBeGreaterThanOrEqual(90_000);
    await producer.send('events', { value: 'new' });
    await cluster.clock.advance('30s');
    expect((await cluster.records('events')).map(({ value }) => value)).toEqual(['new']);
  });

  test('says what it was waiting for when a wait times out', async () => {
    await using cluster = await TestCluster.start({ time, brokers: 3, topics: ['orders'] });
    await (await cluster.client()).producer().send('orders', { key: 'a', value: '1' });
    await expect(cluster.records('orders', { count: 2, within: '2s' })).rejects.toThrow(
      'Waited 2000 ms for 2 records of orders, and got 1: a=1',
    );
    await expect(cluster.until(() => cluster.running.length === 4, '50ms')).rejects.toThrow('cluster.running.length === 4 does not hold');
    await expect(cluster.until(() => expect(cluster.running).toEqual([1, 2, 3, 4]), '50ms')).rejects.toThrow(
      'to deeply equal [ 1, 2, 3, 4 ]',
    );
    cluster.kill(1, 2);
    await expect(cluster.settled('10s')).rejects.toThrow(/the metadata quorum has no leader|has no leader/);
    expect(() => cluster.kill(4)).toThrow('There is no broker 4. The brokers are 1 to 3.');
    await expect(TestCluster.start({ brokers: 0 })).rejects.toThrow('1 to 9 brokers');
    await expect(TestCluster.start({ settings: { 'log.retention.hour': 1 } })).rejects.toMatchObject({ code: 'INVALID_CONFIG' });
    await expect(cluster.clock.advance('soon')).rejects.toMatchObject({ code: 'INVALID_CONFIG' });
  });
});

/** A service that does slow, real work for each record. */
async function store(client: Client, write: (value: string) => Promise<unknown>): Promise<void> {
  for await (const { value } of client.consumer({ topics: ['orders'], from: 'beginning' })) {
    await write(new TextDecoder().decode(value ?? undefined));
  }
}

describe('virtual time with real work', () => {
  test('does not run ahead while the test waits for something else', async () => {
    await using cluster = await TestCluster.start({ time: 'virtual', topics: ['orders'] });
    await cluster.client();
    const began = performance.now();
    const before = cluster.clock.now();
    await readFile(import.meta.filename);
    await delay(20);
    // The clock advanced no more than real time. If it had run ahead, it would have advanced by hours.
    expect(cluster.clock.now() - before).toBeLessThanOrEqual(performance.now() - began + 1);
  });

  test("waits for a service that does real work, even if the cluster's clock is far ahead", async () => {
    await using cluster = await TestCluster.start({ time: 'virtual', topics: ['orders'] });
    const client = await cluster.client();
    const stored: string[] = [];
    const service = store(client, async (value) => {
      await delay(30);
      stored.push(value);
    });
    await client.producer().sendBatch('orders', [{ value: 'a' }, { value: 'b' }]);
    await cluster.until(() => stored.length === 2, '5s');
    expect(stored).toEqual(['a', 'b']);
    await client.close();
    await service;
  });

  test('stands still while it is held', async () => {
    await using cluster = await TestCluster.start({ time: 'virtual', topics: ['orders'] });
    const client = await cluster.client();
    const took: number[] = [];
    const service = store(client, async () => {
      const before = cluster.clock.now();
      await cluster.clock.hold(() => delay(30));
      took.push(cluster.clock.now() - before);
    });
    await client.producer().send('orders', { value: 'a' });
    await cluster.until(() => took.length === 1);
    expect(took).toEqual([0]);
    await client.close();
    await service;
  });
});

// CI runs the same example under vitest.
if (RUNS_VARIANTS) {
  test("runs under Node's own test runner, as the example does", async () => {
    const example = join(import.meta.dirname, '../../examples/testing/loyalty.node-test.ts');
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const { stdout } = await promisify(execFile)(process.execPath, ['--test', '--test-reporter=tap', example], { env });
    expect(stdout).toContain('# pass 2');
  });
}
