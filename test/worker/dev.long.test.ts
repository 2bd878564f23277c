/** The worker of `flotilla dev`, and workers with TLS and a login. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { DevLogin } from '../../src/cli/dev/security.ts';
import { isAlive } from '../../src/platform/process/alive.ts';
import { freePorts, TemporaryDirectory } from '../processes.ts';
import { writeFiles } from './parts.ts';
import { create, put, Running } from './processes.ts';

const STRINGS = 'value.converter=org.apache.kafka.connect.storage.StringConverter';
const textOf = (file: string) => (existsSync(file) ? readFileSync(file, 'utf8') : '');

function call(url: string, ca: string, auth: string | undefined, config?: object): Promise<[number | undefined, string]> {
  const options = { ca: readFileSync(ca), auth, method: config ? 'PUT' : 'GET', headers: { 'content-type': 'application/json' } };
  return new Promise((resolve, reject) => {
    request(url, options, async (answer) => resolve([answer.statusCode, await text(answer)]))
      .on('error', reject)
      .end(config && JSON.stringify(config));
  });
}

test('`flotilla dev` starts a worker at the first call, takes it along when it is killed, and starts it at once the next time', async () => {
  using directory = new TemporaryDirectory();
  const port = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  writeFiles(directory.path, { 'in.txt': 'a\n', 'plugins/my.ts': 'export const shout = (r: any) => ({ ...r, value: r.value + "!" });' });
  const argv = ['dev', '--brokers=1', `--port=${port}`, '--data=data', `--set=${STRINGS}`, '--set=plugin.path=plugins'];
  await using dev = new Running(argv, { cwd: directory.path });
  await dev.says(/^ready /m);
  expect(dev.said).not.toContain('worker');
  const shout = { transforms: 'x', 'transforms.x.type': 'my.ts#shout' };
  await create(url, 'in', { 'connector.class': 'FileStreamSource', file: 'in.txt', topic: 't', ...shout });
  await create(url, 'out', { 'connector.class': 'FileStreamSink', file: 'out.txt', topics: 't' });
  await expect.poll(() => textOf(directory.join('out.txt'))).toBe('a!\n');
  const refused = await put(url, 'data', { 'connector.class': 'FileStreamSink', file: 'data/broker-1/broker.yaml', topics: 't' });
  expect(await refused.text()).toContain('belongs to Flotilla itself');
  expect(await dev.end('SIGINT')).toBe(0);

  appendFileSync(directory.join('in.txt'), 'b\n');
  await using again = new Running(argv, { cwd: directory.path });
  const pid = Number(await again.says(/worker started \(pid (\d+)/));
  await expect.poll(() => textOf(directory.join('out.txt'))).toBe('a!\nb!\n');
  await again.end('SIGKILL');
  await expect.poll(() => isAlive(pid)).toBe(false);
});

test('`flotilla dev` starts a worker for any process of a broker that has several, and the worker takes a level for the cluster', async () => {
  using directory = new TemporaryDirectory();
  const port = await freePorts(2);
  await using dev = new Running(['dev', '--brokers=1', `--port=${port}`, '--set=broker.processes=2'], { cwd: directory.path });
  await dev.says(/^ready /m);
  const url = `http://127.0.0.1:${port + 1}`;
  expect(await (await fetch(`${url}/connectors`)).text()).not.toContain('No worker is running');
  await dev.says(/worker serving/);
  expect(await (await fetch(`${url}/connectors`)).json()).toEqual([]);
  const request = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: '{"level": "WARN"}' };
  expect((await fetch(`${url}/admin/loggers/root?scope=cluster`, request)).status).toBe(204);
  const shown = async () => (await fetch(`${url}/admin/loggers/root`)).json();
  await expect.poll(shown).toEqual({ level: 'WARN', last_modified: expect.any(Number) });
  expect(await dev.end('SIGINT')).toBe(0);
});

test('the threads log in as their worker, the listener speaks TLS, and a wrong password ends a worker', async () => {
  using directory = new TemporaryDirectory();
  const port = await freePorts(1);
  writeFiles(directory.path, { 'in.txt': 'a\n' });
  const cwd = directory.path;
  await using dev = new Running(['dev', '--secure', '--json', '--brokers=1', `--port=${port}`, '--data=data'], { cwd });
  const { ca, user, password } = JSON.parse(await dev.says(/^(\{"ready".*)\n/m)) as DevLogin;
  const putAsAdmin = (name: string, config: object) =>
    call(`https://127.0.0.1:${port}/connectors/${name}/config`, ca, `${user}:${password}`, config);
  expect(await putAsAdmin('in', { 'connector.class': 'FileStreamSource', file: 'in.txt', topic: 't' })).toEqual([201, expect.any(String)]);
  expect(await putAsAdmin('out', { 'connector.class': 'FileStreamSink', file: 'out.txt', topics: 't' })).toEqual([201, expect.any(String)]);
  await expect.poll(() => textOf(directory.join('out.txt'))).toBe('a\n');
  const own = await putAsAdmin('own', { 'connector.class': 'FileStreamSource', file: 'data/dev-security/client/password', topic: 't' });
  expect(own).toEqual([400, expect.stringContaining('belongs to Flotilla itself')]);

  const tls = ['listeners=https://127.0.0.1:0', 'listeners.https.ssl.keystore.location=data/dev-security/broker-1/keystore.pem'];
  const argv = ['worker', `--bootstrap=127.0.0.1:${port}`, `--ca=${ca}`, `--user=${user}`, ...tls.map((each) => `--set=${each}`)];
  await using worker = new Running(argv, { cwd, env: { FLOTILLA_PASSWORD: password } });
  const url = `${await worker.ready()}/connectors`;
  expect((await call(url, ca, undefined))[0]).toBe(401);
  expect(await call(url, ca, `${user}:${password}`)).toEqual([200, expect.stringMatching(/"in".*"out"/)]);
  expect(worker.said + readFileSync(directory.join('data/worker.log'), 'utf8')).not.toContain(password);

  const wrong = new Running(argv, { cwd, env: { FLOTILLA_PASSWORD: 'wrong-password' } });
  expect([await wrong.exitCode, wrong.said]).toEqual([1, expect.stringContaining('SASL_AUTHENTICATION_FAILED')]);
});
