/** Tests that one port of a real broker handles the SDK, HTTP and unknown protocols. */
import { connect as connectTcp, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Client, connect } from '../../src/client/index.ts';
import { BrokerUnderTest, freePorts, TemporaryDirectory, until } from '../processes.ts';

const OPEN_FILES = 160;

let home: TemporaryDirectory;
let broker: BrokerUnderTest;
let client: Client;
let port: number;

beforeAll(async () => {
  home = new TemporaryDirectory();
  port = await freePorts(1);
  const set = ['node.id=1', `log.dirs=${home.join('data')}`, `listeners=ALL://127.0.0.1:${port}`];
  broker = new BrokerUnderTest(
    set.flatMap((each) => ['--set', each]),
    { openFiles: OPEN_FILES },
  );
  await broker.ready();
  client = await connect({ bootstrap: `127.0.0.1:${port}` });
}, 30_000);
afterAll(async () => {
  await client?.close({ deadlineMs: 1_000 });
  await broker?.end('SIGKILL');
  home?.[Symbol.dispose]();
});

const get = (path: string) => fetch(`http://127.0.0.1:${port}${path}`, { headers: { connection: 'close' } });
const connections = async () => Number(/^flotilla_connections (\d+)/m.exec(await (await get('/metrics')).text())?.[1]);
const open = (said = '') => {
  const socket = connectTcp(port, '127.0.0.1')
    .on('error', () => {})
    .resume();
  if (said !== '') socket.write(said, 'latin1');
  return socket;
};
const closed = (socket: Socket) => new Promise((resolve) => (socket.destroyed ? resolve(true) : socket.once('close', resolve)));

it('serves records, health and metrics, and logs connections that it refuses', async () => {
  await client.admin.createTopic({ name: 'orders', partitions: 1, replicas: 1 });
  await client.producer().send('orders', { value: 'paid' });
  expect(await (await get('/livez')).json()).toMatchObject({ status: 'alive', brokerId: 1 });
  expect(await (await get('/readyz')).json()).toMatchObject({ status: 'ready' });
  expect(await (await get('/metrics')).text()).toMatch(/^flotilla_ready 1$/m);
  // Profiles are served on flotilla.http.listener, which this broker does not have.
  expect((await get('/debug/cpu')).status).toBe(404);
  await closed(open('\x16\x03\x01\x02\x00\x01'));
  await closed(open('\x00\x00\x00\x1f\x7f\x12\x00\x04'));
  await until(() => broker.log.includes('kafka-connection.refused'));
  const refused = broker.log.split('\n').filter((line) => line.includes('connection.refused'));
  expect(refused.map((line) => JSON.parse(line))).toMatchObject([
    { level: 'warn', listener: 'ALL', from: expect.stringMatching(/^127\.0\.0\.1:\d+$/), seems: 'TLS' },
    { event: 'kafka-connection.refused', why: expect.stringContaining('is not served') },
  ]);
});

it('limits connections of all protocols together to a quarter of the open-file limit, and still answers probes', async () => {
  const before = await connections();
  const silent = Array.from({ length: 5 }, () => open());
  await until(async () => (await connections()) === before + 5);
  const more = Array.from({ length: OPEN_FILES }, () => open());
  await closed(more[OPEN_FILES / 2]!);
  expect(await connections()).toBeLessThanOrEqual(OPEN_FILES / 4);
  for (const socket of [...silent, ...more]) socket.destroy();
  await until(async () => (await connections()) === before);
});

it('shuts down cleanly while connections of all kinds are open', async () => {
  const others = [open(), open('PR'), open('GET /livez HTTP/1.1\r\n'), open('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')];
  const idle = open('GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await new Promise((resolve) => idle.once('data', resolve));
  const consumer = client.consumer({ topics: ['orders'], from: 'beginning' });
  for await (const { value } of consumer) {
    expect(Buffer.from(value as Uint8Array).toString()).toBe('paid');
    break;
  }
  expect(await broker.end('SIGTERM')).toMatchObject({ code: 0 });
  await Promise.all([...others, idle].map(closed));
  expect(broker.log).toContain('"broker.stopped"');
  expect(broker.log).not.toContain('stop.step-failed');
});
