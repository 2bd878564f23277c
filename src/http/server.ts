/** HTTP on a listener of its own: `flotilla.http.listener`. */
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { FlotillaError, messageOf } from '../base/errors.ts';
import { respond } from './answer.ts';
import type { HttpRoutes } from './routes.ts';

export interface HttpServer {
  /** In effect, where port 0 was asked for. */
  readonly port: number;
  /** At once: whoever still waits is cut off. */
  close(): Promise<void>;
}

/** Not by import, which asks for all that the module has: its WebSocket is a client of HTTP of its own, and 8 MB resident. */
export const nodeHttp = createRequire(import.meta.url)('node:http') as typeof import('node:http');

export const MAX_CONNECTIONS = 64;
/** For a whole request. */
export const REQUEST_TIMEOUT_MS = 5_000;

/** Errors: LISTENER. */
export async function serveHttp(at: { readonly host: string; readonly port: number }, routes: HttpRoutes): Promise<HttpServer> {
  const server = nodeHttp.createServer({ requestTimeout: REQUEST_TIMEOUT_MS, headersTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
    void respond(request, response, routes);
  });
  server.maxConnections = MAX_CONNECTIONS;
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error) => {
      reject(new FlotillaError('LISTENER', `flotilla.http.listener can't listen on ${at.host}:${at.port}: ${messageOf(error)}`));
    });
    server.listen(at.port, at.host.replace(/^\[|\]$/g, ''), resolve);
  });
  const { port } = server.address() as AddressInfo;
  return {
    port,
    close: () => {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      server.closeAllConnections();
      return closed;
    },
  };
}
