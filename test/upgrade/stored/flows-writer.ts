/** Adds connectors, SQL's queries and a streams application to a cluster, and feeds them. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ReleaseCluster, SINCE } from '../cluster.ts';
import { importFrom } from '../releases.ts';
import { defineApplication, LARGE_AMOUNT } from './application.ts';
import { nextPayments, read } from './records.ts';
import { type Writer, waitFor } from './writer.ts';

const TEXT = { 'key.converter': 'StringConverter', 'value.converter': 'StringConverter' };
const CONNECTORS = {
  'lines-in': { 'connector.class': 'FileStreamSource', file: 'input.log', topic: 'lines', ...TEXT },
  // biome-ignore lint/suspicious/noTemplateCurlyInString: Connect's placeholder
  'lines-out': { 'connector.class': 'FileStreamSink', file: '${env:COPY_FILE}', topics: 'lines', ...TEXT },
  'lines-paused': { 'connector.class': 'FileStreamSink', file: 'paused.log', topics: 'lines', ...TEXT },
};

const DECLARATION = "CREATE STREAM payments (customer STRING KEY, amount INT) WITH (KAFKA_TOPIC='payments', VALUE_FORMAT='JSON');";
const QUERIES = {
  LARGE: `CREATE STREAM large AS SELECT customer, amount FROM payments WHERE amount >= ${LARGE_AMOUNT};`,
  TOTALS: 'CREATE TABLE totals AS SELECT customer, SUM(amount) AS total FROM payments GROUP BY customer;',
  DAILY: `CREATE TABLE daily AS SELECT amount % 2 AS parity, COUNT(*) AS n FROM payments WINDOW TUMBLING (SIZE 1 DAY) GROUP BY amount % 2;`,
};
const VIEWS = {
  PEAKS: 'CREATE MATERIALIZED VIEW peaks AS SELECT customer, max(amount) AS peak, count(*) AS n FROM payments GROUP BY customer;',
};

/** The user who owns the connectors and the queries. */
export const OWNER = 'ada';

export function appendLines(cluster: ReleaseCluster, lines: string[]): void {
  const added = [1, 2, 3].map((at) => `line ${lines.length + at} für die Datei`);
  appendFileSync(join(cluster.directory, 'files/input.log'), added.map((line) => `${line}\n`).join(''));
  lines.push(...added);
}

export function linesOf(cluster: ReleaseCluster, file: string): string[] {
  const path = join(cluster.directory, 'files', file);
  return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
}

/** Runs the flows on some input, ends the worker with a signal, and then leaves input that nothing has read. */
export async function writeFlows(writer: Writer, cluster: ReleaseCluster, sources: string, signal: NodeJS.Signals): Promise<void> {
  const { client, contents } = writer;
  const { passwords } = contents.access;
  const call = (method: string, path: string, body?: object) =>
    cluster.callWorker({ user: OWNER, password: passwords[OWNER] }, method, path, body);
  contents.connectors = CONNECTORS;
  contents.queries = cluster.level >= SINCE.views ? { ...QUERIES, ...VIEWS } : QUERIES;
  contents.lines = [];
  const addInput = async () => {
    appendLines(cluster, contents.lines);
    await writer.send('payments', nextPayments(contents.topics.payments));
  };
  const hasCommittedLines = async (group: string) =>
    linesOf(cluster, group === 'connect-lines-out' ? 'copy.log' : 'paused.log').length === contents.lines.length &&
    (await client.admin.groups.describe(group)).offsets[0]?.offset > (await read(client, 'lines')).at(-1).offset;
  const hasReadPayments = async () => {
    const { records } = contents.topics.payments;
    const [, ...rows] = await call('POST', '/query-stream', { sql: 'SELECT n FROM daily;' }).catch(() => []);
    const counted = rows.reduce((sum, [n]) => sum + n, 0);
    return counted === records.length && (await read(client, 'ledger-copies')).length === records.length;
  };

  for (const type of ['topic', 'group', 'connector']) await writer.allow(`User:${OWNER}`, 'all', type, '*');
  if (cluster.level >= SINCE.grants) await writer.allow(`User:${OWNER}`, 'read', 'secret', 'env:COPY_FILE');
  await writer.createTopic('payments', 2);
  await client.admin.createTopic({ name: 'lines', partitions: 1, replicas: 3 });
  await client.admin.createTopic({ name: 'ledger-copies', partitions: 1, replicas: 3 });
  await addInput();
  await cluster.startWorker(sources, passwords.worker);
  for (const [name, config] of Object.entries(CONNECTORS)) await call('PUT', `/connectors/${name}/config`, config);
  for (const ksql of [DECLARATION, ...Object.values(contents.queries)]) {
    await call('POST', '/ksql', { ksql, streamsProperties: { 'auto.offset.reset': 'earliest' } });
  }
  const modules = await Promise.all(['client', 'streams'].map((part) => importFrom(sources, `src/${part}/index.ts`)));
  const application = await defineApplication(...modules).start(client, { directory: join(cluster.directory, 'application') });

  await waitFor('the sink that is to pause', () => hasCommittedLines('connect-lines-paused'));
  await call('PUT', '/connectors/lines-paused/pause');
  await waitFor('the pause', async () => (await call('GET', '/connectors/lines-paused/status')).tasks[0].state === 'PAUSED');
  await addInput();
  await waitFor('the sink', () => hasCommittedLines('connect-lines-out'));
  await waitFor('the queries and the application', hasReadPayments);
  await application.close();
  await cluster.worker.end(signal);
  await addInput();
}
