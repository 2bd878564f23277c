/** /livez and /readyz over real sockets, while a broker starts, serves and stops. */
import { createServer } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { type BrokerConfig, loadConfig } from '../../src/broker/config/config.ts';
import { HttpGuard } from '../../src/http/guard.ts';
import { Probes } from '../../src/http/probes.ts';

const HERE = loadConfig({ set: ['node.id=7', 'flotilla.http.listener=127.0.0.1:0'] });

const openProbes = (config: BrokerConfig) => Probes.open(config, new HttpGuard(config));

let probes: Probes | undefined;
afterEach(() => probes?.close());

async function ask(path: string, method = 'GET') {
  const response = await fetch(`http://127.0.0.1:${probes?.port}${path}`, { method });
  return { status: response.status, type: response.headers.get('content-type'), body: JSON.parse((await response.text()) || 'null') };
}

it('a broker that starts is alive, and not ready; one that is ready says so, and one that stops no more', async () => {
  probes = await openProbes(HERE);
  expect(await ask('/livez')).toMatchObject({ status: 200, type: 'application/json', body: { status: 'alive', brokerId: 7 } });
  expect(await ask('/readyz')).toMatchObject({
    status: 503,
    body: { status: 'not ready', reasons: ['its data directory is being opened'] },
  });
  let readiness = { ready: true, reasons: [] as string[] };
  probes.watch({
    get readiness() {
      return readiness;
    },
    observe: () => Promise.reject(new Error('nobody asks')),
  });
  expect(await ask('/readyz?verbose')).toMatchObject({ status: 200, body: { status: 'ready', brokerId: 7, reasons: [] } });
  readiness = { ready: false, reasons: ['it is stopping'] };
  expect(await ask('/readyz')).toMatchObject({ status: 503, body: { reasons: ['it is stopping'] } });
  expect(await ask('/livez')).toMatchObject({ status: 200 });
});

it('nothing else is there, and nothing can be posted', async () => {
  probes = await openProbes(HERE);
  expect(await ask('/')).toMatchObject({
    status: 404,
    body: {
      error: 'There is no such path. The paths are /livez, /healthz, /readyz, /metrics, /debug/cpu, /debug/allocations, /debug/heap.',
    },
  });
  expect(await ask('/constructor')).toMatchObject({ status: 404 });
  expect(await ask('/livez', 'POST')).toMatchObject({ status: 405 });
});

it('off unless it is asked for; a port that is taken is said with its key', async () => {
  const off = await openProbes(loadConfig({ set: ['node.id=7'] }));
  expect(off.port).toBeUndefined();
  await off.close();
  const other = createServer();
  const port = await new Promise<number>((resolve) =>
    other.listen(0, '127.0.0.1', () => resolve((other.address() as { port: number }).port)),
  );
  const taken = loadConfig({ set: ['node.id=7', `flotilla.http.listener=127.0.0.1:${port}`] });
  await expect(openProbes(taken)).rejects.toMatchObject({
    code: 'LISTENER',
    message: expect.stringContaining('flotilla.http.listener'),
  });
  await new Promise((resolve) => other.close(resolve));
});

it.each(['9401', 'http://127.0.0.1:9401', '127.0.0.1:99999', ':9401'])('%j is no address', (text) => {
  expect(() => loadConfig({ set: ['node.id=7', `flotilla.http.listener=${text}`] })).toThrow(/Set flotilla.http.listener to host:port/);
});
