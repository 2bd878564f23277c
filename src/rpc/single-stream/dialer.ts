/**
 * Connects to a peer, greets it, and waits for its first word. A connection outlasts the stream that asked for it, and goes to the next one: a busy
 * peer would otherwise greet only callers that have just given up.
 */
import { connect, type Socket } from 'node:net';
import { CONNECT_TIMEOUT_MS } from '../grpc-channel.ts';
import { FirstWord } from '../grpc-first-word.ts';
import { CALLER_GREETING, outOfReach } from './connection.ts';

export interface Dialed {
  /** The peer's first bytes wait in the socket. */
  answered(socket: Socket): void;
  failed(error: Error): void;
}

export class Dialer {
  readonly #address: string;
  readonly #target: { readonly host: string; readonly port: number };
  readonly #firstWord = new FirstWord();
  #pending: { readonly socket: Socket; waiter: Dialed } | undefined;

  private constructor(address: string, host: string, port: number) {
    this.#address = address;
    this.#target = { host, port };
  }

  /** Undefined: the address is not `host:port`. */
  static to(address: string): Dialer | undefined {
    const [, host, port] = /^\[?([\w.:%-]+?)\]?:(\d+)$/.exec(address) ?? [];
    return host !== undefined && Number(port) < 2 ** 16 ? new Dialer(address, host, Number(port)) : undefined;
  }

  /** Calls one method of `waiter`, once. An earlier one that still waits fails. */
  dial(waiter: Dialed): void {
    this.#pending?.waiter.failed(outOfReach(this.#address, 'it has not answered yet'));
    this.#pending = { socket: this.#pending?.socket ?? this.#connect(), waiter };
  }

  close(): void {
    this.#pending?.socket.destroy();
  }

  #connect(): Socket {
    const socket = connect({ ...this.#target, noDelay: true, timeout: CONNECT_TIMEOUT_MS }, () => {
      socket.setTimeout(0);
      socket.write(CALLER_GREETING);
      this.#firstWord.await(socket);
    });
    let why = 'it does not answer';
    socket.on('error', (error: NodeJS.ErrnoException) => {
      why = error.message || String(error.code);
    });
    socket.once('timeout', () => socket.destroy());
    socket.once('close', () => this.#take(socket)?.failed(outOfReach(this.#address, why)));
    socket.once('data', (first: Buffer) => {
      socket.pause().unshift(first);
      this.#take(socket)?.answered(socket);
    });
    return socket;
  }

  #take(socket: Socket): Dialed | undefined {
    if (this.#pending?.socket !== socket) return undefined;
    const { waiter } = this.#pending;
    this.#pending = undefined;
    return waiter;
  }
}
