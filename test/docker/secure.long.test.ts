/** Uses deploy/docker-compose.secure.yaml as a user would. */
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { expectWordsCounted } from '../deploy/queries.ts';
import { run, TemporaryDirectory, until } from '../processes.ts';
import { ComposeCluster, SECURE_BROKERS } from './cluster.ts';
import { buildBrokerImage, buildWorkerImage } from './images.ts';

const directory = new TemporaryDirectory();
const clientFile = (name: string) => directory.join('flotilla-client', name);
const asAdmin = (argv: readonly string[], stdin = '') => run(['--profile', clientFile('profile.yaml'), ...argv], { stdin });

const inWorker = (...command: string[]) => cluster.compose(['exec', '-T', 'secure-worker', ...command]);
const readLines = async () => (await asAdmin(['consume', 'lines', '--from', 'beginning', '--until-end'])).out;
const SLOWLY = { interval: 500, timeout: 120_000 };

let cluster: ComposeCluster;

/** Fetches the files as deploy/README.md describes. Returns the password. */
async function fetchClientFiles(): Promise<string> {
  // An archive of ASCII files survives conversion to a string.
  execFileSync('tar', ['-x'], { cwd: directory.path, input: await cluster.compose(['run', '--rm', '-T', 'client-files']) });
  return readFileSync(clientFile('password'), 'utf8').trim();
}

beforeAll(buildBrokerImage);
beforeAll(buildWorkerImage);

beforeAll(async () => {
  const started = performance.now();
  cluster = await ComposeCluster.startSecure();
  console.log(`secure: healthy after ${((performance.now() - started) / 1000).toFixed(1)} s`);
  await fetchClientFiles();
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  directory[Symbol.dispose]();
});

test('the administrator can connect from the host, and clients without TLS or a login cannot', async () => {
  expect(statSync(clientFile('password')).mode & 0o777).toBe(0o600);
  expect(await asAdmin(['cluster', 'health', '--wait'])).toMatchObject({ code: 0, out: expect.stringContaining('3 brokers') });
  const bootstrap = cluster.bootstrap.split(',')[0] ?? '';
  expect(await run(['topic', 'list'], { bootstrap })).toMatchObject({ code: 1, err: expect.stringContaining('TLS') });
  expect(await run(['topic', 'list', '--ca', clientFile('ca.pem')], { bootstrap })).toMatchObject({
    code: 1,
    err: expect.stringContaining('--user'),
  });
});

test("the password is not in logs, container metadata or brokers' files, and no broker has the CA key", async () => {
  const password = readFileSync(clientFile('password'), 'utf8').trim();
  const ids = (await cluster.compose(['ps', '--all', '--quiet'])).split('\n');
  expect(ids).toHaveLength(7);
  expect(execFileSync('docker', ['inspect', ...ids], { encoding: 'utf8' }) + (await cluster.compose(['logs']))).not.toContain(password);
  for (const service of SECURE_BROKERS) {
    const files = await cluster.compose(['exec', '-T', service, 'find', '/etc/flotilla', '/security', '-type', 'f']);
    expect(files.split('\n').sort()).toEqual(['broker.yaml', 'ca.pem', 'keystore.pem'].map((name) => `/etc/flotilla/${name}`));
  }
});

test("a connector that is created at a broker's address runs in the worker, which has only its own key and login", async () => {
  await inWorker('sh', '-c', 'seq 3 > /files/lines');
  const config = { 'connector.class': 'FileStreamSource', file: '/files/lines', topic: 'lines', 'value.converter': 'string' };
  expect(await asAdmin(['connect', 'create', '-'], JSON.stringify({ name: 'lines', config }))).toMatchObject({ code: 0 });
  await expect.poll(readLines, SLOWLY).toBe('1\n2\n3\n');
  expect(await inWorker('flotilla', 'user', 'whoami')).toBe('User:flotilla-worker');
  await expect(inWorker('flotilla', 'user', 'add', 'other')).rejects.toThrow(/acl add/);
  const files = await inWorker('find', '/etc/flotilla', '/security', '/run/flotilla-admin', '-type', 'f');
  expect(files.split('\n').sort()).toEqual(['ca.pem', 'keystore.pem', 'password'].map((name) => `/etc/flotilla/${name}`));
  expect(await cluster.compose(['logs'])).not.toContain(await inWorker('cat', '/etc/flotilla/password'));
});

test("the worker's login may run a query, and delete it with all its topics and subjects", async () => {
  const flotilla = async (...argv: string[]) => {
    const { code, out, err } = await asAdmin(argv);
    return code === 0 ? out : Promise.reject(new Error(err));
  };
  const kept = async () =>
    (await flotilla('topic', 'list', '--internal')) + (await flotilla('group', 'list')) + (await flotilla('schema', 'list'));
  await expectWordsCounted(flotilla, 1);
  expect(await kept()).toMatch(/__flotilla_sql_query_.*COUNTS-value/s);
  await flotilla('sql', '-e', 'DROP TABLE counts DELETE TOPIC');
  await expect.poll(kept, SLOWLY).not.toMatch(/__flotilla_sql_query_|COUNTS/);
  expect(await cluster.compose(['logs', 'secure-worker'])).not.toContain('AUTHORIZATION_FAILED');
});

test('a running broker picks up a renewed certificate', async () => {
  const serialNumber = async () => {
    const socket = connect({ host: '127.0.0.1', port: Number(/\d+(?=,)/.exec(cluster.bootstrap)), ca: readFileSync(clientFile('ca.pem')) });
    await once(socket, 'secureConnect');
    const { raw } = socket.getPeerCertificate();
    socket.destroy();
    return new X509Certificate(raw).serialNumber;
  };
  const before = await serialNumber();
  await cluster.compose(['run', '--rm', '-T', 'security', 'security', 'issue', '/security', '--broker', 'all']);
  await until(async () => (await serialNumber()) !== before);
});

test('`compose down` and `up` keep the password, the CA, the records and the connectors', async () => {
  const password = readFileSync(clientFile('password'), 'utf8').trim();
  await asAdmin(['topic', 'create', 'orders', '--partitions', '1']);
  expect((await asAdmin(['produce', 'orders'], 'kept\n')).code).toBe(0);
  await cluster.compose(['down']);
  await cluster.compose(['up', '--detach']);
  await cluster.untilHealthy(SECURE_BROKERS);
  expect((await asAdmin(['consume', 'orders', '--from', 'beginning', '--until-end'])).out).toBe('kept\n');
  expect(await fetchClientFiles()).toBe(password);
  await inWorker('sh', '-c', 'echo 4 >> /files/lines');
  await expect.poll(readLines, SLOWLY).toBe('1\n2\n3\n4\n');
});
