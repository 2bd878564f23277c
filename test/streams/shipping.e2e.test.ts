/** The shipment service of the tutorial, as real processes with LevelDB and HTTP, on real brokers. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { customers, notifications, shipments } from '../../examples/streams/shipping.ts';
import { root } from '../../scripts/repository.ts';
import { connect } from '../../src/client/index.ts';
import { DevCluster } from '../dev-cluster.ts';
import { freePorts, run, TemporaryDirectory } from '../processes.ts';
import { collect } from './collect.ts';

const PARCELS = Array.from({ length: 12 }, (_, at) => `parcel-${at}`);

test('two copies answer for each other, and go on after kill -9 and after their disk is damaged', async () => {
  await using cluster = await DevCluster.start({ quiet: true });
  using directory = new TemporaryDirectory();
  const { bootstrap } = cluster;
  const first = await freePorts(2);
  const start = async (port: number): Promise<ChildProcess> => {
    const env = { ...process.env, PORT: String(port), FLOTILLA_BOOTSTRAP: bootstrap };
    const child = spawn(process.execPath, [join(root, 'examples/streams/shipping.ts')], {
      cwd: directory.path,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    await Promise.race([once(child.stdout, 'data'), once(child, 'exit').then(() => Promise.reject(new Error('The service has ended.')))]);
    return child;
  };
  const [a, b] = await Promise.all([start(first), start(first + 1)]);
  await using client = await connect({ bootstrap });
  const producer = client.producer();
  const timestamp = Date.now();
  const ship = (status: string) =>
    Promise.all(PARCELS.map((key) => producer.send(shipments, { key, value: { customerId: 'ada', status }, timestamp })));
  const ask = (port: number) => Promise.all(PARCELS.map(async (id) => (await fetch(`http://127.0.0.1:${port}/parcels/${id}`)).json()));
  const expectAll = (port: number, status: string, count: number) =>
    expect.poll(() => ask(port)).toEqual(PARCELS.map(() => ({ status, updates: [count] })));

  await producer.send(customers, { key: 'ada', value: { email: 'ada@example.com' }, timestamp: timestamp - 1 });
  await ship('packed');
  const expectBothRunning = async () => {
    const { out, err } = await run(['streams', 'describe', 'shipping'], { bootstrap });
    const evidence = `${out}${err}${Date.now() - timestamp} ms after the first record. Exit codes: ${a.exitCode}, ${b.exitCode}`;
    expect(new Set(out.match(/\w+(?= \(.*\) +running)/g)).size, evidence).toBe(2);
  };
  await vi.waitFor(expectBothRunning, { timeout: 20_000 });
  for (const port of [first, first + 1]) await expectAll(port, 'packed', 1);
  const forged = { 'flotilla-query': '7b7d', 'flotilla-signature': '0'.repeat(64) };
  for (const headers of [{}, forged]) expect((await fetch(`http://127.0.0.1:${first}/streams`, { headers })).status).toBe(403);

  a.kill('SIGKILL');
  await ship('sent');
  await expectAll(first + 1, 'sent', 2);
  b.kill('SIGTERM');
  expect(await once(b, 'exit')).toEqual([0, null]);

  const state = directory.join('flotilla-state', 'shipping');
  expect(readdirSync(state)).toEqual(['0', '1']);
  writeFileSync(join(state, '0', 'CURRENT'), 'damaged');
  await start(first);
  await ship('delivered');
  await expectAll(first, 'delivered', 3);
  const read = () => collect(client.consumer({ topics: [notifications], from: 'beginning', until: 'end', isolation: 'read_committed' }));
  const texts = PARCELS.flatMap((id) => ['packed', 'sent', 'delivered'].map((status) => `${id} is ${status}`));
  await expect.poll(async () => (await read()).map(({ value }) => value.text).sort()).toEqual(texts.sort());
});
