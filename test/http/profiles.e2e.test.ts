/** Broker profiles over real sockets. They are in DevTools formats, run one at a time, and by default are served only to this machine. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { type BrokerConfig, loadConfig } from '../../src/broker/config/config.ts';
import { HttpGuard } from '../../src/http/guard.ts';
import { Probes } from '../../src/http/probes.ts';

const openProbes = (config: BrokerConfig) => Probes.open(config, new HttpGuard(config));

let probes: Probes | undefined;
afterEach(() => probes?.close());

async function open(...set: string[]): Promise<(path: string) => Promise<Response>> {
  probes = await openProbes(loadConfig({ set: ['node.id=7', ...set] }));
  return (path) => fetch(`http://127.0.0.1:${probes?.port}${path}`);
}

it('serves CPU and allocation profiles, and refuses an invalid duration', async () => {
  const ask = await open('flotilla.http.listener=127.0.0.1:0');
  const cpu = await ask('/debug/cpu?seconds=0.05');
  expect(cpu.headers.get('content-disposition')).toContain('.cpuprofile');
  expect(await cpu.json()).toMatchObject({ nodes: expect.any(Array), startTime: expect.any(Number), samples: expect.any(Array) });
  const allocations = await ask('/debug/allocations?seconds=0.05');
  expect(allocations.headers.get('content-disposition')).toContain('.heapprofile');
  expect(await allocations.json()).toMatchObject({ head: { callFrame: expect.any(Object) } });
  for (const seconds of ['0', '-1', '121', 'x']) expect((await ask(`/debug/cpu?seconds=${seconds}`)).status).toBe(400);
});

it('serves a heap snapshot, and refuses other profiles while it is in progress', async () => {
  const child = spawn(process.execPath, [join(import.meta.dirname, 'profiled-process.ts')], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  const [port] = await once(child.stdout, 'data');
  const ask = (path: string) => fetch(`http://127.0.0.1:${port}${path}`);
  const heap = await ask('/debug/heap');
  expect(heap.headers.get('content-disposition')).toContain('.heapsnapshot');
  const { value } = await heap.body!.getReader().read();
  expect(new TextDecoder().decode(value)).toMatch(/^\{"snapshot":\{"meta"/);
  expect((await ask('/debug/cpu?seconds=0.01')).status).toBe(429);
  child.stdin.end();
  expect(await once(child, 'exit')).toEqual([0, null]);
});

it('serves profiles on a non-loopback listener only if that is enabled', async () => {
  let ask = await open('flotilla.http.listener=0.0.0.0:0');
  for (const path of ['cpu', 'allocations', 'heap']) expect((await ask(`/debug/${path}`)).status).toBe(403);
  await probes?.close();
  ask = await open('flotilla.http.listener=0.0.0.0:0', 'flotilla.http.profiles=anywhere');
  expect((await ask('/debug/cpu?seconds=0.01')).status).toBe(200);
});

it('refuses a loopback request with a foreign Host header (DNS rebinding)', async () => {
  await open('flotilla.http.listener=127.0.0.1:0');
  const status = (host: string) =>
    new Promise((resolve, reject) => {
      const asked = request({ port: probes?.port, path: '/debug/cpu?seconds=0.01', headers: { host } }, (response) => {
        response.resume();
        resolve(response.statusCode);
      });
      asked.once('error', reject).end();
    });
  expect(await status('evil.example:80')).toBe(403);
  expect(await status('localhost:9401')).toBe(200);
});
