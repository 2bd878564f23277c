/** Checks a running broker's log and /metrics. Metrics are compared with the table behind docs/metrics.md and with what the broker did. */
import { Gauge } from 'prom-client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Broker } from '../../src/broker/broker.ts';
import { loadConfig } from '../../src/broker/config/config.ts';
import { connect } from '../../src/client/index.ts';
import { metrics } from '../../src/features/catalog.ts';
import { HttpGuard } from '../../src/http/guard.ts';
import { processMetrics, withoutResolution } from '../../src/http/metrics.ts';
import { Probes } from '../../src/http/probes.ts';
import { openLogger } from '../../src/platform/logger.ts';
import { composeBroker } from '../../src/server/compose.ts';
import { TemporaryDirectory, until } from '../processes.ts';
import { type Exposition, parseExposition } from './exposition.ts';

const directory = new TemporaryDirectory();
let probes: Probes;
let broker: Broker;
const logged: string[] = [];

async function scrape(): Promise<Exposition> {
  const response = await fetch(`http://127.0.0.1:${probes.port}/metrics`);
  expect(response.headers.get('content-type')).toMatch(/^text\/plain; version=0\.0\.4/);
  return parseExposition(await response.text());
}

beforeAll(async () => {
  const settings = [
    'node.id=1',
    'listeners=PLAINTEXT://127.0.0.1:0',
    'flotilla.http.listener=127.0.0.1:0',
    'offsets.topic.num.partitions=1',
  ];
  const config = loadConfig({ set: [...settings, `log.dirs=${directory.join('data')}`] });
  probes = await Probes.open(config, new HttpGuard(config));
  // Before the broker exists, only process metrics are reported.
  expect((await scrape()).valueOf('process_resident_memory_bytes')).toBeGreaterThan(0);
  broker = await composeBroker(config, openLogger({ format: 'json', write: (line) => void logged.push(line) }), (error) => {
    throw error;
  });
  probes.watch(broker);
  await broker.ready(new AbortController().signal);
});
afterAll(async () => {
  await broker?.stop(5_000);
  await probes?.close();
  directory[Symbol.dispose]();
});

it('exports exactly the documented metrics, with their types and labels', async () => {
  await using client = await connect({ bootstrap: [...broker.addresses.values()].join(',') });
  await client.admin.createTopic({ name: 'orders', partitions: 2, replicas: 1 });
  await using producer = client.producer();
  await Promise.all(['1', '2', '3', '4', '5'].map((value) => producer.send('orders', { partition: 0, value })));
  for await (const { offset } of client.subscribe('orders', { group: 'billing', from: 'beginning' })) if (offset === 2) break;
  await client.admin.createTopic({ name: 'orders', partitions: 2, replicas: 1 }).catch(() => undefined);
  await client.admin.groups.resetOffsets('audit', [{ topic: 'orders', partition: 0, offset: 2 }]);
  const { members } = await client.admin.groups.describe('billing');
  // A queue's entries add to the size of the log.
  const logBytes = (await scrape()).valueOf('flotilla_log_size_bytes', { topic: 'orders' });
  await client.admin.queues.reset({ topic: 'orders', group: 'packers' }, 'beginning');
  await until(async () => (await scrape()).samplesOf('flotilla_findings').length > 0);
  const now = await scrape();

  const documented = [...metrics, ...Object.keys(processMetrics).map((name) => ({ name }))].map(({ name }) => name);
  const linuxOnly = process.platform === 'linux' ? [] : ['process_open_fds', 'process_max_fds'];
  expect([...now.types.keys()].sort()).toEqual(documented.filter((name) => !linuxOnly.includes(name)).sort());
  for (const { name, type, labels } of metrics) {
    expect({ name, type: now.types.get(name) }).toEqual({ name, type });
    const samples = now.samplesOf(name);
    // This broker has no TLS. test/operations/secure-cluster.e2e.test.ts checks the certificate metric.
    // It has no store. test/broker/rpc/store-health.sim.test.ts checks those metrics.
    // It need not have a finding either. test/http/api/live.e2e.test.ts checks that metric.
    // No client pushes to it. test/kafka/client-metrics.sim.test.ts checks that metric.
    if (name === 'flotilla_finding_affected' || name === 'flotilla_client_info') continue;
    expect({ name, hasSamples: samples.length > 0 }).toEqual({
      name,
      hasSamples: !/^flotilla_(certificate|remote|backup|link|mirror)_/.test(name),
    });
    for (const sample of samples) expect(Object.keys(sample.labels).filter((label) => label !== 'le')).toEqual(labels);
  }

  expect(now.valueOf('flotilla_produced_records_total', { topic: 'orders' })).toBe(5);
  expect(now.valueOf('flotilla_queue_records', { group: 'packers', topic: 'orders', state: 'waiting' })).toBe(5);
  const stored = now.samplesOf('flotilla_log_size_bytes').map(({ labels }) => labels['topic']);
  expect(stored.sort()).toEqual(['__consumer_offsets', 'orders']);
  // A consumer may fetch records again when its partitions are assigned.
  expect(now.valueOf('flotilla_fetched_records_total', { topic: 'orders' })).toBeGreaterThanOrEqual(5);
  expect(logBytes).toBe(now.valueOf('flotilla_produced_bytes_total', { topic: 'orders' }));
  expect(now.valueOf('flotilla_requests_total', { method: 'Admin/CreateTopic', outcome: 'ok' })).toBe(1);
  expect(now.valueOf('flotilla_requests_total', { method: 'Admin/CreateTopic', outcome: 'TOPIC_ALREADY_EXISTS' })).toBe(1);
  const batches = now.valueOf('flotilla_requests_total', { method: 'Data/Produce', outcome: 'ok' });
  expect(now.valueOf('flotilla_produce_commit_duration_seconds_count')).toBe(batches);
  expect(now.valueOf('flotilla_produce_commit_duration_seconds_bucket', { le: '+Inf' })).toBe(batches);
  // The metadata log, both partitions of orders, and the partition for group offsets.
  expect([now.valueOf('flotilla_replicas'), now.valueOf('flotilla_partitions_led'), now.valueOf('flotilla_elections_won_total')]).toEqual([
    4, 4, 3,
  ]);
  expect(now.valueOf('flotilla_group_lag_records', { group: 'audit' })).toBe(3);
  expect(now.valueOf('flotilla_group_members', { group: 'billing' })).toBe(members.length);
  expect([now.valueOf('flotilla_ready'), now.valueOf('flotilla_controller_active'), now.valueOf('flotilla_disk_has_room')]).toEqual([
    1, 1, 1,
  ]);
});

it('applies changes of the log level at run time', async () => {
  await using client = await connect({ bootstrap: [...broker.addresses.values()].join(',') });
  const debugged = () => logged.filter((line) => line.includes('"level":"debug"')).length;
  expect(debugged()).toBe(0);
  await client.admin.alterBrokerConfigs(1, { set: { 'flotilla.log.level': 'debug' } });
  await client.admin.createTopic({ name: 'verbose', partitions: 1, replicas: 1 });
  await until(() => debugged() > 0);
  await client.admin.alterBrokerConfigs(1, { set: { 'flotilla.log.level': 'error' } });
  logged.length = 0;
  await client.admin.createTopic({ name: 'quiet', partitions: 1, replicas: 1 });
  expect(logged).toEqual([]);
});

it('does not count the sampling interval as event loop lag', async () => {
  const lag = new Gauge({ name: 'lag', help: 'Lag.', registers: [] });
  withoutResolution(lag);
  const told: (number | undefined)[] = [];
  for (const measured of [0.0201, 0.27, 0]) {
    lag.set(measured);
    told.push((await lag.get()).values[0]?.value);
  }
  expect(told).toEqual([expect.closeTo(0.0001), expect.closeTo(0.25), 0]);
});
