/**
 * `node bench/connect/health.ts` times `GET /api/health` on three brokers, while one worker runs many connectors and queries. Each
 * broker's first call loads the survey and reads the workers' topics.
 *
 *   --connectors N   file sinks (default 100)
 *   --queries N      persistent queries (default 100)
 *   --calls N        later calls, too far apart to share a result (default 10)
 *   --smoke          use small sizes to check that it works; the figures mean nothing
 *   --json           print one object at the end
 */
import { mkdirSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { concurrently } from '../../src/base/concurrently.ts';
import { connect } from '../../src/client/index.ts';
import type { ClusterHealth } from '../../src/http/api/admin/cluster.ts';
import { TemporaryDirectory } from '../../test/processes.ts';
import { numberFlag, PeerError, runBenchmark } from '../command.ts';
import { Figures, median } from '../figures.ts';
import { startFlotilla } from '../peers/flotilla.ts';
import { pause } from '../processes.ts';
import { SqlWorker } from '../sql/worker.ts';

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { connectors: text, queries: text, calls: text, smoke: flag, json: flag } });
const connectors = numberFlag('connectors', values.connectors ?? (values.smoke ? '2' : '100'), 1);
const queries = numberFlag('queries', values.queries ?? (values.smoke ? '2' : '100'), 1);
const calls = numberFlag('calls', values.calls ?? (values.smoke ? '1' : '10'), 1);
const figures = new Figures(values.json);
const START_MS = 600_000;
const APART_MS = 4_500;

await using cluster = await startFlotilla();
await using client = await connect({ bootstrap: cluster.bootstrap });
using directory = new TemporaryDirectory();

await runBenchmark(async () => {
  mkdirSync(directory.join('files'));
  const settings = [`flotilla.connect.file.roots=${directory.join('files')}`];
  await using worker = await SqlWorker.start({
    bootstrap: cluster.bootstrap,
    directory: directory.join('worker'),
    nodeFlags: [],
    settings,
  });
  await startComponents(worker);
  const addresses = (await client.admin.metadata()).brokers.map(({ address }) => address);
  const first: number[] = [];
  const later: number[] = [];
  for (const address of addresses) first.push(await timeHealth(address));
  for (let call = 0; call < calls; call++) {
    await pause(APART_MS);
    later.push(await timeHealth(addresses[call % addresses.length]!));
  }
  const { components } = await client.admin.flows.describe();
  const running = components.filter(({ state }) => state === 'running').length;
  if (running !== connectors + queries) throw new PeerError(`Health shows ${running} running components, and not ${connectors + queries}.`);
  figures.note('connectors and queries', running);
  figures.note("a broker's first call, slowest, s", Math.max(...first), { atMost: 2 });
  figures.note('later calls, median, s', median(later));
  figures.note('later calls, slowest, s', Math.max(...later), { atMost: 2 });
  figures.end();
});

/** Resolves when each has committed a record. It does not ask health, whose first call is still to come. */
async function startComponents(worker: SqlWorker): Promise<void> {
  await client.admin.createTopic({ name: 'orders', partitions: 1 });
  await using producer = client.producer();
  await producer.send('orders', { value: '{"amount":1}' });
  await worker.execute("CREATE STREAM orders (amount INT) WITH (KAFKA_TOPIC = 'orders', VALUE_FORMAT = 'JSON');");
  for (let at = 0; at < queries; at++) await worker.execute(`CREATE STREAM copy_${at} AS SELECT * FROM orders;`);
  const sink = { 'connector.class': 'FileStreamSink', topics: 'orders', 'value.converter': 'StringConverter' };
  await concurrently([...Array(connectors).keys()], 4, (at) =>
    worker.createConnector(`sink-${at}`, { ...sink, file: directory.join(`files/${at}`) }),
  );
  for (const deadlineMs = performance.now() + START_MS; ; await pause(1_000)) {
    const done = (await (await client.admin.survey()).groups()).filter(({ positions }) => positions?.some(({ offset }) => offset > 0));
    if (done.length >= connectors + queries) return;
    if (performance.now() > deadlineMs) throw new PeerError(`Only ${done.length} connectors and queries have started.`);
  }
}

/** Returns seconds. An answer that leaves something out does not count. */
async function timeHealth(address: string): Promise<number> {
  const startMs = performance.now();
  const { findings } = (await (await fetch(`http://${address}/api/health`)).json()) as ClusterHealth;
  const wrong = findings
    .flatMap(({ items = [] }) => items)
    .find(({ kind, severity }) => kind.endsWith('-unknown') || severity !== 'notice');
  if (wrong !== undefined) throw new PeerError(`Health has the finding ${JSON.stringify(wrong)}`);
  return (performance.now() - startMs) / 1000;
}
