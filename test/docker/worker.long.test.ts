/** Uses the worker of deploy/docker-compose.yaml at a broker's address, in an image with a user's plugin. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { expectWordsCounted, STATE_DIRECTORY } from '../deploy/queries.ts';
import { TemporaryDirectory, until } from '../processes.ts';
import { ComposeCluster } from './cluster.ts';
import { buildBrokerImage, buildWorkerImage, WORKER_IMAGE } from './images.ts';

const DERIVED_IMAGE = 'flotilla-test:derived';
const SLOWLY = { interval: 500, timeout: 120_000 };
const PLUGIN = `import { defineSource } from 'flotilla/connect';
export const greeter = defineSource({
  name: 'greeter', doc: 'Greets once.', guarantee: 'exactly-once', config: {},
  async *read({ offset, sleep }) {
    if (offset({}) === undefined) yield { records: [{ topic: 'greetings', value: 'hello' as string }], offset: { done: true } };
    for (;;) await sleep(1_000);
  },
});`;

let cluster: ComposeCluster;

const inWorker = (...command: string[]) => cluster.compose(['exec', '-T', 'worker', ...command]);
const read = (topic: string) => cluster.flotilla('consume', topic, '--from', 'beginning', '--until-end');

async function call(path: string, body?: unknown): Promise<{ ok: boolean; status: number; text: string }> {
  const put = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`http://${cluster.bootstrap.split(',')[0]}${path}`, body === undefined ? {} : put);
  return { ok: response.ok, status: response.status, text: await response.text() };
}

/** Repeats the call after a 503, which a cluster gives while it creates its first coordinators. */
async function create(name: string, config: object): ReturnType<typeof call> {
  const answer = await call(`/connectors/${name}/config`, { 'value.converter': 'string', ...config });
  return answer.status === 503 ? setTimeout(500).then(() => create(name, config)) : answer;
}

/** Builds the first Dockerfile of docs/connect/workers.md. */
function buildDerivedImage(): void {
  using directory = new TemporaryDirectory();
  const [, text = ''] = /```dockerfile\n([^`]*)/.exec(readFileSync(join(root, 'docs/connect/workers.md'), 'utf8')) ?? [];
  writeFileSync(directory.join('Dockerfile'), text.replace('FROM flotilla-worker', `FROM ${WORKER_IMAGE}`));
  mkdirSync(directory.join('plugins'));
  writeFileSync(directory.join('plugins', 'greeter.ts'), PLUGIN);
  execFileSync('docker', ['build', '--tag', DERIVED_IMAGE, directory.path], { stdio: 'pipe' });
}

beforeAll(buildBrokerImage);
beforeAll(buildWorkerImage);

beforeAll(async () => {
  buildDerivedImage();
  cluster = await ComposeCluster.startWithWorker(DERIVED_IMAGE);
  // A worker is ready before its group has a coordinator.
  await until(async () => (await call('/connectors')).status === 200);
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

test('the worker is unprivileged, cannot write to its image, and has its bundles with their compiled code', async () => {
  expect(await inWorker('id', '-u')).toBe('1000');
  await expect(inWorker('touch', '/flotilla/compiled/x')).rejects.toThrow('Read-only file system');
  // Only a process that has run from a bundle leaves such a file.
  const cached = await inWorker('ls', '/flotilla/compiled/flotilla.code.1000');
  for (const bundle of ['worker', 'thread']) expect(cached).toMatch(new RegExp(`^${bundle}-.*\\.compiled$`, 'm'));
});

test('every shipped connector is installed', async () => {
  const plugins = JSON.parse(await inWorker('flotilla', 'connect', 'plugins', '--json')) as { module: string; installed: boolean }[];
  expect(plugins.map(({ module }) => module)).toEqual(expect.arrayContaining(['elasticsearch', 'file', 'http', 'jdbc', 'postgresql']));
  expect(plugins.filter(({ installed }) => !installed)).toEqual([]);
});

test("the PostgreSQL connector's library loads, and tries to connect", async () => {
  // Nothing listens on that port of the worker's container.
  const database = { 'database.hostname': '127.0.0.1', 'database.user': 'shop', 'database.dbname': 'shop', 'topic.prefix': 'shop' };
  const created = await create('shop', { 'connector.class': 'io.debezium.connector.postgresql.PostgresConnector', ...database });
  const said = async () => (created.ok ? await cluster.flotilla('connect', 'status', 'shop') : created.text);
  await expect.poll(said, SLOWLY).toMatch(/connect to PostgreSQL at 127\.0\.0\.1:5432.*ECONNREFUSED/s);
});

test("the derived image's plugin runs", async () => {
  expect(await create('greeter', { 'connector.class': 'greeter' })).toMatchObject({ ok: true });
  await expect.poll(() => read('greetings'), SLOWLY).toBe('hello\n');
});

test('a file source and a query go on after their worker has stopped cleanly and two others have started', async () => {
  const flotilla = cluster.flotilla.bind(cluster);
  await expectWordsCounted(flotilla, 1);
  await inWorker('sh', '-c', 'seq 3 > /files/lines');
  expect(await create('lines', { 'connector.class': 'FileStreamSource', file: '/files/lines', topic: 'lines' })).toMatchObject({
    ok: true,
  });
  await expect.poll(() => read('lines'), SLOWLY).toBe('1\n2\n3\n');
  await cluster.compose(['stop', 'worker']);
  expect(await cluster.compose(['logs', 'worker'])).toContain('"event":"worker.stopped"');
  await cluster.compose(['up', '--detach', '--no-deps', '--force-recreate', '--scale', 'worker=2', 'worker']);
  await cluster.untilHealthy(['worker']);
  await inWorker('sh', '-c', 'echo 4 >> /files/lines');
  await expect.poll(() => read('lines'), SLOWLY).toBe('1\n2\n3\n4\n');
  expect((await call('/connectors')).text).toContain('"lines"');
  const folders = async () => (await inWorker('sh', '-c', `cd ${STATE_DIRECTORY}/* && ls -d */queries/*`)).match(/^worker-\d/gm);
  await expect.poll(folders, SLOWLY).toEqual(['worker-1', 'worker-2']);
  await expectWordsCounted(flotilla, 2);
});
