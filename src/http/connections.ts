/** HTTP on connections that came in elsewhere: a port that speaks other protocols as well. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { isEncrypted } from '../port/tls.ts';
import { respond, send } from './answer.ts';
import { refusalOf } from './pages.ts';
import type { HttpRoutes } from './routes.ts';
import { createServer, MAX_CONNECTIONS, REQUEST_TIMEOUT_MS } from './server.ts';

interface Connection {
  /** Ends it when the next request does not come in time. Node looks after that only where it listens itself. */
  timer: NodeJS.Timeout | undefined;
  /** Requests that have no answer yet. */
  waiting: number;
}

export class HttpConnections {
  readonly #routes: HttpRoutes;
  readonly #names: ReadonlySet<string>;
  readonly #server: Server;
  readonly #open = new Map<Socket, Connection>();
  readonly #closed = Promise.withResolvers<void>();
  #isClosing = false;

  /** `names`: see {@link refusalOf}. */
  constructor(routes: HttpRoutes, names: ReadonlySet<string>) {
    this.#routes = routes;
    this.#names = names;
    this.#server = createServer((request, response) => this.#answer(request, response));
  }

  take(socket: Socket): void {
    if (socket.destroyed) return;
    if (this.#isClosing || this.#open.size >= MAX_CONNECTIONS) {
      socket.destroy();
      return;
    }
    const connection: Connection = { timer: undefined, waiting: 0 };
    this.#open.set(socket, connection);
    this.#await(socket, connection);
    socket.once('close', () => {
      clearTimeout(connection.timer);
      this.#open.delete(socket);
    });
    this.#server.emit('connection', socket);
    socket.resume();
  }

  /** Lets requests finish. Resolves when none is left. */
  close(): Promise<void> {
    this.#isClosing = true;
    for (const [socket, { waiting }] of this.#open) if (waiting === 0) socket.destroy();
    this.#closeWhenQuiet();
    return this.#closed.promise;
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    const connection = this.#open.get(socket);
    if (connection === undefined) return;
    clearTimeout(connection.timer);
    connection.waiting++;
    response.once('close', () => this.#answered(socket, connection));
    const refused = refusalOf(request.headers, this.#names, isEncrypted(socket) ? 'https' : 'http');
    if (refused === undefined) void respond(request, response, this.#routes);
    else {
      // It shall not take the place of those who may ask.
      response.shouldKeepAlive = false;
      void send(response, refused);
    }
  }

  #await(socket: Socket, connection: Connection): void {
    connection.timer = setTimeout(() => socket.destroy(), REQUEST_TIMEOUT_MS);
  }

  #answered(socket: Socket, connection: Connection): void {
    if (--connection.waiting > 0) return;
    this.#closeWhenQuiet();
    if (this.#isClosing) socket.end();
    else if (!socket.destroyed) this.#await(socket, connection);
  }

  #closeWhenQuiet(): void {
    if (this.#isClosing && [...this.#open.values()].every(({ waiting }) => waiting === 0)) this.#closed.resolve();
  }
}
