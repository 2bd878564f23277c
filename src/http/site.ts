/** Routes everything that a listener serves besides its probes. Each part is loaded at its first request. */
import type { IncomingMessage } from 'node:http';
import type { Logger } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { failureOf } from '../broker/operations/failures.ts';
import { nodeEnvironment } from '../platform/environment.ts';
import { RequestMemory } from '../port/request-memory.ts';
import { isRegistryPath } from '../registry/paths.ts';
import { confluentErrorBody, errorBody, errorHeaders, HttpError, statusOf } from './errors.ts';
import { clientDisconnected, Exchange, type ExchangeLimits, MAX_HELD_BYTES, STALL_TIMEOUT_MS } from './exchange.ts';
import { authenticate } from './request-context.ts';
import type { HttpResponse, SiteOptions } from './routes.ts';

type Part = 'root' | 'console' | 'api' | 'registry';

/** Node looks a module up again at each `import()`, which costs more than a request. */
function lazily<T>(load: () => Promise<T>): () => Promise<T> {
  let loaded: Promise<T> | undefined;
  return () => {
    loaded ??= load().catch((error: unknown) => {
      loaded = undefined;
      throw error;
    });
    return loaded;
  };
}

const consoleFiles = lazily(() => import('./console-files.ts'));
const api = lazily(() => import('./api/serve.ts'));
const registry = lazily(() => import('./registry.ts'));

function partOf(url: string): Part | undefined {
  const path = url.split('?', 1)[0] ?? '';
  if (path === '/') return 'root';
  if (/^\/console(?:\/|$)/.test(path) || path === '/api/client.js') return 'console';
  if (/^\/(?:api|v3|kafka\/v3)(?:\/|$)/.test(path)) return 'api';
  return isRegistryPath(path) ? 'registry' : undefined;
}

/** Tells a client that asked for an unknown path where to find what it probably wants. */
export function adviceFor(url: string): string {
  const path = url.split('?', 1)[0] ?? '';
  if (path.startsWith('//')) return "The path begins with two slashes. Remove the slash at the end of the client's base URL.";
  if (/^\/(?:topics|consumers|brokers)(?:\/|$)/.test(path))
    return "Version 2 of Confluent's REST Proxy is not supported. Use version 3 under /v3, or the REST API under /api.";
  return 'The REST API is under /api and /v3, the schema registry under /subjects and /schemas, and the console under /console/.';
}

export class Site {
  readonly #options: SiteOptions;
  readonly #log: Logger;
  readonly #bounds: ExchangeLimits;
  readonly #open = new Set<Exchange>();
  #isClosed = false;

  constructor(options: SiteOptions, log: Logger) {
    this.#options = options;
    this.#log = log;
    this.#bounds = { memory: new RequestMemory(nodeEnvironment, () => MAX_HELD_BYTES), stallTimeoutMs: STALL_TIMEOUT_MS };
  }

  has(url: string): boolean {
    return partOf(url) !== undefined;
  }

  /** The console's files are the same for all users, and reading them changes nothing. */
  isPublic({ method, url = '/' }: IncomingMessage): boolean {
    const part = partOf(url);
    return method === 'GET' && (part === 'root' || part === 'console');
  }

  /** Never rejects. `head` is set for a WebSocket request, and holds the bytes that followed the request. */
  async serve(request: IncomingMessage, response: HttpResponse, head: Buffer | undefined): Promise<void> {
    const exchange = new Exchange(request, response, this.#bounds);
    const { socket } = request;
    // Listen on the socket, because Node does not close a pipelined response that is still waiting for its turn.
    const gone = () => exchange.abort(clientDisconnected());
    socket.once('close', gone);
    this.#open.add(exchange);
    try {
      if (this.#isClosed) throw stopping();
      await this.#route(exchange, head);
    } catch (error) {
      this.#fail(exchange, error);
    } finally {
      socket.off('close', gone);
      this.#open.delete(exchange);
      exchange.release();
    }
  }

  refuse(request: IncomingMessage, response: HttpResponse, error: FlotillaError): void {
    this.#fail(new Exchange(request, response, this.#bounds), error);
  }

  close(): void {
    this.#isClosed = true;
    for (const exchange of this.#open) exchange.abort(stopping());
  }

  async #route(exchange: Exchange, head: Buffer | undefined): Promise<void> {
    const { hasApi, hasRegistry } = this.#options.config.http;
    const part = partOf(exchange.path);
    if (part === 'root') return this.#root(exchange);
    if (part === 'registry' && !hasRegistry) throw isOff('The schema registry is', 'flotilla.schema.registry');
    if (part !== 'registry' && !hasApi) throw isOff('The REST API and the console are', 'flotilla.http.api');
    if (part === 'console') return (await consoleFiles()).serveConsole(exchange);
    using requestContext = await authenticate(exchange, this.#options);
    if (part === 'registry') await (await registry()).serveRegistry(exchange, requestContext);
    else await (await api()).serveApi(exchange, requestContext, head);
  }

  #root(exchange: Exchange): void {
    const isBrowser = exchange.method === 'GET' && exchange.request.headers.accept?.includes('text/html') === true;
    // Java's HttpURLConnection asks for text/html too.
    const isJava = exchange.request.headers['user-agent']?.startsWith('Java/') === true;
    // Relative, so that it also works under a proxy's prefix.
    if (isBrowser && !isJava && this.#options.config.http.hasApi) exchange.send(302, { location: 'console/' });
    else exchange.send(200, { 'content-type': 'application/json' }, '{}');
  }

  #fail(exchange: Exchange, thrown: unknown): void {
    const { signal, response, path } = exchange;
    // The details report how far an interrupted request got.
    const hasDetails = thrown instanceof HttpError && thrown.extras.details !== undefined;
    const error = failureOf({ log: this.#log, fatal: this.#options.fatal }, signal.aborted && !hasDetails ? signal.reason : thrown);
    if (response.headersSent) return void response.destroy();
    const body = /^\/(?:api|console)(?:\/|$)/.test(path) ? errorBody(error) : confluentErrorBody(error);
    exchange.send(statusOf(error), { ...errorHeaders(error), 'content-type': 'application/json' }, `${JSON.stringify(body)}\n`);
  }
}

function stopping(): FlotillaError {
  return new FlotillaError('BROKER_NOT_AVAILABLE', 'This broker is stopping. Try again, or ask another one.');
}

function isOff(what: string, key: string): HttpError {
  return new HttpError(404, 'RESOURCE_NOT_FOUND', `${what} turned off on this broker. Set ${key}=on.`);
}
