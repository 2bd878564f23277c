import { once } from 'node:events';
import { get } from 'node:http';
import { connect } from 'node:net';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { HttpRequest } from '../../src/http-server/routes.ts';
import { type HttpServer, MAX_CONNECTIONS, serveHttp } from '../../src/http-server/server.ts';

let server: HttpServer;
let asked: HttpRequest[];
let endless: Readable;
let waiting: PromiseWithResolvers<HttpRequest>;

beforeEach(async () => {
  asked = [];
  waiting = Promise.withResolvers();
  endless = new Readable({ read: () => void endless.push(new Uint8Array(1 << 16)) });
  server = await serveHttp(
    { host: '127.0.0.1', port: 0 },
    {
      '/json': (request) => {
        asked.push(request);
        return { status: 503, body: { ready: false } };
      },
      '/text': () => ({ status: 200, content: { type: 'text/plain', data: 'hello', fileName: 'a.txt' } }),
      '/fails': () => Promise.reject(new Error('no')),
      '/throws': () => {
        throw new Error('no');
      },
      '/endless': () => ({ status: 200, content: { type: 'text/plain', data: endless } }),
      '/waits': (request) => {
        waiting.resolve(request);
        return new Promise(() => {});
      },
    },
  );
});
afterEach(() => server.close());

const ask = (path: string, method = 'GET') => fetch(`http://127.0.0.1:${server.port}${path}`, { method });

describe('the server for probes and metrics', () => {
  test('answers what its routes say, to those who only read', async () => {
    const json = await ask('/json?a=1');
    expect([json.status, json.headers.get('content-type'), await json.json()]).toEqual([503, 'application/json', { ready: false }]);
    expect([asked[0]?.query.get('a'), asked[0]?.host]).toEqual(['1', '127.0.0.1']);
    const text = await ask('/text');
    expect([text.headers.get('content-disposition'), await text.text()]).toEqual(['attachment; filename="a.txt"', 'hello']);
    for (const [path, method, status] of [
      ['/none', 'GET', 404],
      ['/constructor', 'GET', 404],
      ['/json', 'POST', 405],
      ['/fails', 'GET', 500],
      ['/throws', 'GET', 500],
      ['/json', 'HEAD', 503],
    ] as const)
      expect([path, method, (await ask(path, method)).status]).toEqual([path, method, status]);
  });

  test('stops working for whoever has gone', async () => {
    const reader = get({ port: server.port, host: '127.0.0.1', path: '/endless' });
    const [response] = (await once(reader, 'response')) as [Readable];
    response.on('error', () => {});
    await once(response, 'data');
    reader.destroy();
    // The stream closes with an error, because it was not read to its end.
    await expect(once(endless, 'close')).rejects.toThrow('Premature close');
    const waiter = get({ port: server.port, host: '127.0.0.1', path: '/waits' }).on('error', () => {});
    const { signal } = await waiting.promise;
    expect(signal.aborted).toBe(false);
    waiter.destroy();
    await once(signal, 'abort');
  });

  test('closes at once, though somebody waits, and its port can be had again; one that is taken is named', async () => {
    const { port } = server;
    await expect(serveHttp({ host: '127.0.0.1', port }, {})).rejects.toMatchObject({
      code: 'LISTENER',
      message: expect.stringContaining(`:${port}`),
    });
    const cut = expect(ask('/waits')).rejects.toThrow();
    await waiting.promise;
    await server.close();
    await cut;
    server = await serveHttp({ host: '127.0.0.1', port }, {});
    expect(server.port).toBe(port);
  });
});

test('idle connections make room for a probe, and one that waits for its response stays', async () => {
  const url = `http://127.0.0.1:${server.port}`;
  get(`${url}/waits`, { agent: false }).on('error', () => {});
  const { signal } = await waiting.promise;
  const idle = [];
  for (let count = 1; count < MAX_CONNECTIONS; count++) {
    idle.push(connect(server.port, '127.0.0.1').on('error', () => {}));
    await once(idle.at(-1)!, 'connect');
  }
  const replaced = once(idle[0]!, 'close');
  expect(await (await fetch(`${url}/text`)).text()).toBe('hello');
  await replaced;
  expect(signal.aborted).toBe(false);
});
