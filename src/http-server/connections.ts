/** Serves HTTP on connections that were accepted by a port that also speaks other protocols. */
import type { IncomingMessage, Server, ServerOptions } from 'node:http';
import { constants, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import type { Http2Connection } from '../port/http2-requests.ts';
import { isEncrypted } from '../port/tls.ts';
import { HttpError } from './errors.ts';
import { Exchanges, type Site } from './exchanges.ts';
import { requestOn, StreamResponse } from './http2.ts';
import { OriginPolicy, preflightHeaders } from './origin-policy.ts';
import { respond, send } from './respond.ts';
import type { HttpOptions, HttpResponse } from './routes.ts';
import { refusal } from './routes.ts';
import { MAX_CONNECTIONS, nodeHttp, REQUEST_TIMEOUT_MS } from './server.ts';

/** How long a connection that has used the API stays open without a request. Clients keep theirs in pools. */
const KEEP_ALIVE_MS = 65_000;
/** The limit on unanswered requests per connection. A client could otherwise send requests without reading any response. */
const MAX_PIPELINED = 32;
/** At shutdown, the time that an API client has to read its last response or close its WebSocket. */
const FAREWELL_MS = 500;

interface Connection {
  /** Closes the connection if the next request does not arrive in time. Node does this only for servers that listen themselves. */
  timer: NodeJS.Timeout | undefined;
  hasUsedSite: boolean;
  /** The number of unanswered requests. */
  waiting: number;
  readonly isHttp2: boolean;
  /** Closes the connection. One of HTTP/2 is only given back, because gRPC may still use it. */
  readonly drop: () => void;
}

export class HttpConnections {
  readonly #options: HttpOptions;
  readonly #rules: OriginPolicy;
  readonly #site: Site | undefined;
  readonly #exchanges: Exchanges | undefined;
  readonly #server: Server;
  readonly #open = new Map<Socket, Connection>();
  readonly #closed = Promise.withResolvers<void>();
  /** The open requests on HTTP/2 connections. Each counts as a connection, because it costs as much. */
  #streams = 0;
  #isClosing = false;

  /** Without a site, only the routes are served. */
  constructor(options: HttpOptions, site?: Site) {
    this.#options = options;
    this.#rules = new OriginPolicy(options.names, site?.allowedOrigins, site?.role);
    this.#site = site;
    this.#exchanges = site && new Exchanges(site);
    // Java's client offers an upgrade to HTTP/2 with ordinary requests.
    const shouldUpgradeCallback = ({ headers }: IncomingMessage) => headers.upgrade?.toLowerCase() === 'websocket';
    const settings: ServerOptions = { shouldUpgradeCallback, keepAliveTimeout: 0 };
    this.#server = nodeHttp.createServer(settings, (request, response) => this.#handle(request.socket, request, response));
    this.#server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => this.#upgrade(request, socket, head));
  }

  take(socket: Socket): void {
    if (socket.destroyed) return;
    if (!this.#hasCapacity) {
      socket.destroy();
      return;
    }
    this.#add(socket);
    this.#server.emit('connection', socket);
    socket.resume();
  }

  takeStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, shared: Http2Connection): void {
    const { socket } = shared;
    if (stream.destroyed || stream.closed || socket.destroyed) return;
    if (!this.#hasCapacity) {
      stream.close(constants.NGHTTP2_REFUSED_STREAM);
      return;
    }
    if (!this.#open.has(socket)) this.#add(socket, shared);
    this.#streams++;
    stream.once('close', () => this.#streams--);
    this.#handle(socket, requestOn(stream, headers, socket), new StreamResponse(stream));
  }

  get #hasCapacity(): boolean {
    return !this.#isClosing && this.#open.size + this.#streams < (this.#site?.maxConnections ?? MAX_CONNECTIONS);
  }

  #add(socket: Socket, shared?: Http2Connection): void {
    const remove = (): void => {
      clearTimeout(connection.timer);
      socket.off('close', remove);
      this.#open.delete(socket);
      this.#closeWhenQuiet();
    };
    const drop = (): void => {
      if (shared === undefined) return void socket.destroy();
      remove();
      shared.release();
    };
    const connection: Connection = { timer: undefined, hasUsedSite: false, waiting: 0, isHttp2: shared !== undefined, drop };
    shared?.claim();
    socket.once('close', remove);
    this.#open.set(socket, connection);
    this.#await(connection);
  }

  /** Lets probes finish, and ends all other requests with an error. Resolves when none is left. */
  close(): Promise<void> {
    this.#isClosing = true;
    this.#exchanges?.close();
    for (const connection of this.#open.values()) {
      if (connection.waiting === 0) connection.drop();
      else if (connection.hasUsedSite) connection.timer = setTimeout(connection.drop, FAREWELL_MS);
    }
    this.#closeWhenQuiet();
    return this.#closed.promise;
  }

  /** Until a WebSocket is accepted, its request is answered like any other. */
  #upgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    socket.on('error', () => socket.destroy());
    // The socket is still in use by the previous response.
    if (this.#open.get(socket)?.waiting !== 0) return void socket.destroy();
    const response = new nodeHttp.ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    response.once('finish', () => socket.destroySoon());
    this.#handle(socket, request, response, head);
  }

  #handle(socket: Socket, request: IncomingMessage, response: HttpResponse, head?: Buffer): void {
    const { headers, method, url = '/' } = request;
    const connection = this.#open.get(socket);
    if (connection === undefined || (connection.waiting >= MAX_PIPELINED && !connection.isHttp2)) return void socket.destroy();
    if (!this.#isClosing) clearTimeout(connection.timer);
    connection.waiting++;
    response.once('close', () => this.#responded(socket, connection));
    const exchanges = this.#site?.has(url) ? this.#exchanges : undefined;
    const refused = this.#rules.refusalOf(headers, isEncrypted(socket) ? 'https' : 'http', this.#site?.isPublic(request) === true);
    const sharing = this.#rules.corsHeadersFor(headers);
    for (const [name, value] of Object.entries(sharing ?? {})) response.setHeader(name, value);
    if (refused !== undefined) {
      // A refused client must not occupy a connection that permitted clients need.
      response.shouldKeepAlive = false;
      if (exchanges === undefined) void send(response, refusal(403, refused));
      else exchanges.refuse(request, response, new HttpError(403, 'CLUSTER_AUTHORIZATION_FAILED', refused));
    } else if (sharing !== undefined && method === 'OPTIONS') response.writeHead(204, preflightHeaders(headers)).end();
    else if (exchanges === undefined) void respond(request, response, this.#options.routes, this.#site?.adviceFor(url));
    else {
      connection.hasUsedSite = true;
      void exchanges.serve(request, response, head);
    }
  }

  #await(connection: Connection): void {
    connection.timer = setTimeout(connection.drop, connection.hasUsedSite ? KEEP_ALIVE_MS : REQUEST_TIMEOUT_MS);
  }

  #responded(socket: Socket, connection: Connection): void {
    if (--connection.waiting > 0) return;
    this.#closeWhenQuiet();
    if (this.#isClosing && !connection.isHttp2) socket.end();
    else if (!this.#isClosing && !socket.destroyed) this.#await(connection);
  }

  #closeWhenQuiet(): void {
    if (this.#isClosing && [...this.#open.values()].every(({ waiting }) => waiting === 0)) this.#closed.resolve();
  }
}
