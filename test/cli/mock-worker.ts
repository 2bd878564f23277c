/** A mock of the HTTP port of a broker or a worker. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

export interface Received {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingMessage['headers'];
  readonly body: string;
}

type Reply = { readonly status: number; readonly body: string } | 'hang up';

export async function mockWorker(reply: (request: Received) => Reply | Promise<Reply>, tls?: ServerOptions) {
  const received: Received[] = [];
  const serve = async (request: IncomingMessage, response: ServerResponse) => {
    const { method = '', url = '', headers } = request;
    const got = { method, url, headers, body: await text(request) };
    received.push(got);
    const answer = await reply(got);
    if (answer === 'hang up') response.destroy();
    else response.writeHead(answer.status).end(answer.body);
  };
  const server = (tls === undefined ? createServer(serve) : createSecureServer(tls, serve)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = () => new Promise<void>((resolve) => server.close(() => resolve()));
  onTestFinished(close);
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, received, close };
}
