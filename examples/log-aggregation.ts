/**
 * Collects the logs of many hosts in one place. Each host sends compressed lines without waiting for them. A collector appends each batch
 * to one file per host and then acknowledges it. If the collector dies, unacknowledged batches are delivered again.
 *
 *   node examples/log-aggregation.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers (default 127.0.0.1:7101), and LINES sets the number of lines per host (default 5000).
 */
import { appendFile, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, defineTopic, string } from 'flotilla/client';

const { FLOTILLA_BOOTSTRAP: bootstrap = '127.0.0.1:7101', LINES = '5000' } = process.env;
const lines = Number(LINES);
const hosts = ['api-1', 'api-2', 'web-1'];
const logs = defineTopic('logs', { key: string(), value: string() });

await using client = await connect({ bootstrap });
const aWeek = String(7 * 24 * 3_600_000);
await client.admin.createTopic({ name: logs.name, partitions: 3, configs: { 'retention.ms': aWeek }, ifNotExists: true });

/** Runs on each host. The host name is the key, so the lines of a host stay in order. */
async function ship(host: string): Promise<void> {
  await using producer = client.producer({ compression: 'gzip' });
  for (let line = 1; line <= lines; line++) {
    const text = line % 100 === 0 ? `ERROR request ${line} timed out` : `INFO request ${line} answered`;
    while (!producer.enqueue(logs, { key: host, value: text })) await producer.ready();
  }
  await producer.flush();
}

const shipping = Promise.all(hosts.map(ship));

const directory = await mkdtemp(join(tmpdir(), 'logs-'));
const fileOf = (host: string) => join(directory, `${host}.log`);
const collector = client.subscribe(logs, { group: 'log-files', ack: 'manual' });
let collected = 0;
for await (const batch of collector.batches()) {
  const { records } = batch;
  const texts = Map.groupBy(records, ({ key }) => logs.key.decode(key));
  for (const [host, ofHost] of texts) {
    await appendFile(fileOf(host), ofHost.map(({ value }) => `${logs.value.decode(value)}\n`).join(''));
  }
  batch.ack();
  collected += records.length;
  if (collected >= lines * hosts.length) break;
}
await shipping;

for (const host of hosts) {
  const written = (await readFile(fileOf(host), 'utf8')).trimEnd().split('\n');
  const errors = written.filter((line) => line.startsWith('ERROR'));
  console.log(`${host}.log: ${written.length} lines, ${errors.length} errors, the last: ${errors.at(-1)}`);
}
await rm(directory, { recursive: true });
