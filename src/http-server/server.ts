/** HTTP on a dedicated listener: `flotilla.http.listener`. */
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { FlotillaError, sentenceOf } from '../base/errors.ts';
import { respond } from './respond.ts';
import type { HttpRoutes } from './routes.ts';

export interface HttpServer {
  /** The actual port, also if port 0 was requested. */
  readonly port: number;
  /** Closes at once and cuts off any waiting clients. */
  close(): Promise<void>;
}

/**
 * Not loaded with `import`, which would load every export. The module's WebSocket brings its own HTTP client and 8 MB of resident memory.
 */
export const nodeHttp = createRequire(import.meta.url)('node:http') as typeof import('node:http');

export const MAX_CONNECTIONS = 64;
/** The timeout for receiving a whole request. */
export const REQUEST_TIMEOUT_MS = 5_000;

/** Throws LISTENER. */
export async function serveHttp(at: { readonly host: string; readonly port: number }, routes: HttpRoutes): Promise<HttpServer> {
  const server = nodeHttp.createServer({ requestTimeout: REQUEST_TIMEOUT_MS, headersTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
    void respond(request, response, routes);
  });
  server.maxConnections = MAX_CONNECTIONS;
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error) => {
      reject(new FlotillaError('LISTENER', `flotilla.http.listener cannot listen on ${at.host}:${at.port}: ${sentenceOf(error)}`));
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
