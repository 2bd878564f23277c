/** HTTP/1.1 as one of the protocols of a port. */
import type { Socket } from 'node:net';
import type { Logger } from '../base/environment.ts';
import { type FlotillaError, messageOf } from '../base/errors.ts';
import { beginsWith, type Protocol } from '../port/protocol.ts';
import { refuseInHttp } from '../port/refusal.ts';
import type { HttpConnections } from './connections.ts';
import type { HttpRoutes } from './routes.ts';

const METHODS = ['GET ', 'HEAD ', 'POST ', 'PUT ', 'DELETE ', 'OPTIONS ', 'PATCH ', 'TRACE ', 'CONNECT '];

export interface HttpProtocolOptions {
  readonly routes: HttpRoutes;
  /** What the machine is called, besides its addresses. */
  readonly names: readonly string[];
  readonly log: Logger;
}

export class HttpProtocol implements Protocol {
  readonly name = 'HTTP';
  readonly #routes: HttpRoutes;
  readonly #names: ReadonlySet<string>;
  readonly #log: Logger;
  #connections: Promise<HttpConnections> | undefined;

  constructor({ routes, names, log }: HttpProtocolOptions) {
    this.#routes = routes;
    this.#names = new Set(names.map((name) => name.toLowerCase()));
    this.#log = log;
  }

  recognizes(first: Buffer): boolean | undefined {
    return beginsWith(first, METHODS);
  }

  /** A broker that nobody asks does without all of this. */
  take(socket: Socket): void {
    this.#connections ??= import('./connections.ts').then((loaded) => new loaded.HttpConnections(this.#routes, this.#names));
    this.#connections.then(
      (connections) => connections.take(socket),
      (error: unknown) => {
        // The program's files may have been replaced while it runs: that must not end it.
        this.#connections = undefined;
        this.#log.warn('http-not-loaded', { error: messageOf(error) });
        socket.destroy();
      },
    );
  }

  refuse(socket: Socket, error: FlotillaError): void {
    refuseInHttp(socket, error.message);
  }

  async close(): Promise<void> {
    const connections = await this.#connections?.catch(() => undefined);
    await connections?.close();
  }
}
