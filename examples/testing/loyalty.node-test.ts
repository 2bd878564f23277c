/** Tests the service in loyalty.ts with Node's test runner: `node --test examples/testing/loyalty.node-test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster } from 'flotilla/testing';
import { countPoints } from './loyalty.ts';

test('a customer gets a point for each euro', async () => {
  await using cluster = await TestCluster.start({ topics: ['orders', 'points'] });
  const client = await cluster.client();
  const stop = new AbortController();
  const service = countPoints(client, stop.signal);

  await client.producer().send('orders', { value: JSON.stringify({ customer: 'ada', euros: 20 }) });

  const [points] = await cluster.records('points', { count: 1 });
  assert.equal(points?.key, 'ada');
  assert.equal(points.value, '20');
  stop.abort();
  await service;
});

test('orders are kept for an hour', async () => {
  await using cluster = await TestCluster.start({ time: 'virtual', settings: { 'log.retention.check.interval.ms': '1m' } });
  const client = await cluster.client();
  await client.admin.createTopic({ name: 'orders', configs: { 'retention.ms': '3600000', 'segment.ms': '60000' } });
  const producer = client.producer();
  await producer.send('orders', { value: 'old' });
  await cluster.clock.advance('50m');
  await producer.send('orders', { value: 'new' });
  await cluster.clock.advance('15m');
  const kept = await cluster.records('orders');
  assert.deepEqual(
    kept.map(({ value }) => value),
    ['new'],
  );
});
