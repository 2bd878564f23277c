/** Ports with simple test protocols, and clients for them. */
import { connect, type Socket } from 'node:net';
import type { LogFields, Logger } from '../../src/base/environment.ts';
import { openPorts, type Ports, type PortsOptions } from '../../src/port/port.ts';
import { beginsWith, type Protocol } from '../../src/port/protocol.ts';

/** Echoes its input, prefixed with its name. */
export class Echo implements Protocol {
  readonly name: string;
  readonly #words: readonly string[];
  /** Resolves the promise that {@link close} returned. */
  quiet = Promise.withResolvers<void>();

  constructor(name: string, ...words: readonly string[]) {
    this.name = name;
    this.#words = words;
  }

  recognizes(first: Buffer): boolean | undefined {
    return beginsWith(first, this.#words);
  }

  take(socket: Socket): void {
    socket.write(`${this.name}:`);
    socket.on('data', (bytes) => socket.write(bytes));
    socket.resume();
  }

  close(): Promise<void> {
    return this.quiet.promise;
  }
}

export class Received implements Logger {
  readonly lines: [event: string, LogFields | undefined][] = [];
  debug(event: string, fields?: LogFields): void {
    this.lines.push([event, fields]);
  }
  readonly info = this.debug;
  readonly warn = this.debug;
  readonly error = this.debug;
  child(): Logger {
    return this;
  }
}

export async function portWith(options: Omit<PortsOptions, 'listeners'>): Promise<{ ports: Ports; port: number }> {
  const ports = await openPorts({ ...options, listeners: [{ name: 'MIXED', host: '127.0.0.1', port: 0 }] });
  return { ports, port: Number(ports.addresses.get('MIXED')?.split(':')[1]) };
}

export class Caller {
  readonly socket: Socket;
  readonly closed: Promise<string>;
  text = '';
  #waiting: ((arrived: string) => void) | undefined;

  constructor(port: number, ...said: readonly string[]) {
    this.socket = connect(port, '127.0.0.1').setNoDelay();
    this.socket.on('error', () => {});
    this.socket.on('data', (bytes) => {
      const arrived = bytes.toString('latin1');
      this.text += arrived;
      this.#waiting?.(arrived);
    });
    this.closed = new Promise((resolve) => this.socket.once('close', () => resolve(this.text)));
    for (const words of said) this.socket.write(words, 'latin1');
  }

  /** Resolves when this text has been received. */
  hears(text: string): Promise<void> {
    // Searching all of the text after each read would take quadratic time.
    let tail = '';
    return new Promise((resolve) => {
      this.#waiting = (arrived) => {
        tail = tail.slice(-text.length) + arrived;
        if (tail.includes(text)) resolve();
      };
      this.#waiting(this.text);
    });
  }
}
