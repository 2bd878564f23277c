/** Hands a new connection to its protocol, through TLS if the listener has it, or tells the client why it is refused. */
import type { Socket } from 'node:net';
import type { Logger } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { type Greeted, readFirstBytes } from './first-bytes.ts';
import { type ServerTls, shakeHands } from './handshake.ts';
import type { Protocol } from './protocol.ts';
import { QuietLog } from './quiet-log.ts';
import { refuseInHttp } from './refusal.ts';
import { kindOf, Strangers } from './strangers.ts';

/** How long a refused connection stays open so that the client can read the reason. */
const REFUSED_MS = 2_000;
const TLS = { recognizes: (first: Buffer) => kindOf(first) === 'TLS' };
const NEEDS_TLS = 'This port requires TLS, and the client sent plain text. Use https://, or turn TLS on in the client.';
const HAS_NO_TLS = 'This port has no TLS. Use http://, or turn TLS off in the client.';

export interface ReceptionOptions {
  readonly listener: string;
  readonly protocols: readonly Protocol[];
  readonly tls: ServerTls | undefined;
  /** How long a connection may wait before its first byte. Some Kafka clients connect long before their first request. */
  readonly maxIdleMs: () => number;
  readonly log: Logger;
}

interface Arrival {
  /** `host:port`. */
  readonly from: string;
  readonly taken: () => void;
}

export class Reception {
  readonly #options: ReceptionOptions;
  /** The protocols that can tell a client why it is refused. */
  readonly #refusing: readonly Protocol[];
  readonly #strangers: Strangers;
  readonly #quiet: QuietLog;

  constructor(options: ReceptionOptions) {
    this.#options = options;
    this.#refusing = options.protocols.filter((protocol) => protocol.refuse !== undefined);
    this.#strangers = new Strangers(options.log, options.listener);
    this.#quiet = new QuietLog(options.log);
  }

  /** `taken` is called just before a protocol gets the connection. In every other case it is closed. */
  receive(socket: Socket, taken: () => void): void {
    const arrival = { from: `${socket.remoteAddress}:${socket.remotePort}`, taken };
    const { tls } = this.#options;
    if (tls === undefined) this.#serve(socket, arrival);
    else this.#expectTls(socket, arrival, tls);
  }

  #serve(socket: Socket, { from, taken }: Arrival): void {
    const greeted: Greeted<Protocol> = {
      spoken: (protocol) => {
        taken();
        protocol.take(socket);
      },
      foreign: (first) => {
        const expectsTls = this.#options.tls === undefined && TLS.recognizes(first);
        this.#strangers.turnedAway(first, from, expectsTls ? HAS_NO_TLS : undefined);
        if (expectsTls) refuseInHttp(closedSoon(socket), HAS_NO_TLS);
        else socket.destroy();
      },
      silent: () => this.#silent(socket, from),
    };
    readFirstBytes(socket, this.#options.protocols, greeted, this.#options.maxIdleMs());
  }

  #expectTls(socket: Socket, arrival: Arrival, tls: ServerTls): void {
    const { from } = arrival;
    const told = (): void => this.#warn('plain text', from, NEEDS_TLS);
    const greeted: Greeted<Protocol | typeof TLS> = {
      spoken: (spoken) => {
        if (!('take' in spoken)) return this.#shakeHands(socket, arrival, tls);
        told();
        refuse(spoken, socket, NEEDS_TLS);
      },
      foreign: () => {
        told();
        socket.destroy();
      },
      silent: () => this.#silent(socket, from),
    };
    readFirstBytes(socket, [TLS, ...this.#refusing], greeted, this.#options.maxIdleMs());
  }

  #shakeHands(plain: Socket, arrival: Arrival, tls: ServerTls): void {
    const { listener, log } = this.#options;
    shakeHands(plain, tls, {
      done: (socket, refusal) => {
        if (refusal === undefined) return this.#serve(socket, arrival);
        const { why, alert } = refusal;
        this.#warn(why, arrival.from, why);
        const close = (): void => void socket.destroy();
        const foreign = (): void => {
          alert();
          // Closing with unread bytes would reset the connection, and the alert could be lost.
          closedSoon(socket).prependOnceListener('end', close);
        };
        readFirstBytes(socket, this.#refusing, { spoken: (protocol) => refuse(protocol, socket, why), foreign, silent: close });
      },
      failed: ({ code, reason, message }: NodeJS.ErrnoException & { reason?: string }) => {
        if (code?.startsWith('ERR_SSL_')) this.#warn(code, arrival.from, reason ?? code);
        else log.debug('connection.failed', { listener, error: message });
      },
    });
  }

  #warn(kind: string, from: string, why: string): void {
    this.#quiet.warn('tls.refused', kind, { listener: this.#options.listener, from, why });
  }

  #silent(socket: Socket, from: string): void {
    this.#options.log.debug('connection.silent', { listener: this.#options.listener, from });
    socket.destroy();
  }
}

function refuse(protocol: Protocol, socket: Socket, why: string): void {
  protocol.refuse?.(closedSoon(socket), new FlotillaError('SSL_HANDSHAKE_FAILED', why));
}

function closedSoon(socket: Socket): Socket {
  const timer = setTimeout(() => socket.destroy(), REFUSED_MS);
  return socket.once('close', () => clearTimeout(timer));
}
