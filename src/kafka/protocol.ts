/** Kafka's protocol as one of the protocols that share a port. */

import type { Socket } from 'node:net';
import type { Logger } from '../base/environment.ts';
import { messageOf } from '../base/errors.ts';
import type { ServedOperations } from '../features/operations.ts';
import type { Protocol } from '../port/protocol.ts';
import { RateLimitedLog } from '../port/rate-limited-log.ts';
import { KafkaConnection } from './connection.ts';
import { KafkaMemory } from './memory.ts';
import { RequestTurns } from './request-turns.ts';

export interface KafkaProtocolOptions {
  readonly listener: string;
  /** Resolves once the broker serves clients. */
  readonly operations: Promise<ServedOperations>;
  readonly log: Logger;
}

/**
 * The highest value that the first byte of a Kafka connection can have. A connection begins with the big-endian length of its first
 * request, which is below 112 MiB.
 */
const MAX_FIRST_BYTE = 0x06;
/** How long a client waits for a starting broker. After that, it should try another broker. */
const STARTUP_WAIT_MS = 10_000;
/** The state that all listeners of a broker share: the memory limits, and the budget of event loop time for requests. */
const sharedByBroker = new WeakMap<ServedOperations, { readonly memory: KafkaMemory; readonly turns: RequestTurns }>();

/** Accepts the Kafka connections of one listener. A connection that arrives while the broker starts waits until it serves clients. */
export class KafkaProtocol implements Protocol {
  readonly name = 'Kafka';
  readonly #options: KafkaProtocolOptions;
  readonly #log: RateLimitedLog;
  readonly #connections = new Map<Socket, KafkaConnection | undefined>();
  readonly #closed = Promise.withResolvers<void>();
  #isClosing = false;

  constructor(options: KafkaProtocolOptions) {
    this.#options = options;
    this.#log = new RateLimitedLog(options.log);
  }

  recognizes(first: Buffer): boolean {
    return (first[0] as number) <= MAX_FIRST_BYTE;
  }

  take(socket: Socket): void {
    if (this.#isClosing) {
      socket.destroy();
      return;
    }
    this.#connections.set(socket, undefined);
    socket.once('close', () => {
      this.#connections.delete(socket);
      this.#closeWhenQuiet();
    });
    socket.setTimeout(STARTUP_WAIT_MS, () => socket.destroy());
    void this.#options.operations.then((operations) => {
      if (socket.destroyed || this.#isClosing) return;
      socket.removeAllListeners('timeout');
      this.#connections.set(socket, this.#connectionOf(socket, operations));
    });
  }

  /** Closes the idle connections, and resolves once the others have no request in flight. */
  close(): Promise<void> {
    this.#isClosing = true;
    for (const [socket, connection] of this.#connections) if (connection === undefined || connection.pending === 0) socket.destroy();
    this.#closeWhenQuiet();
    return this.#closed.promise;
  }

  #connectionOf(socket: Socket, operations: ServedOperations): KafkaConnection {
    const { listener } = this.#options;
    const { broker } = operations;
    const shared = sharedByBroker.getOrInsertComputed(operations, () => ({
      memory: new KafkaMemory(broker),
      turns: new RequestTurns(broker.environment),
    }));
    const from = `${socket.remoteAddress}:${socket.remotePort}`;
    const connection = new KafkaConnection(socket, {
      operations,
      ...shared,
      listener,
      refused: (error) => {
        this.#log.warn('kafka-connection.refused', error instanceof Error ? error.name : 'unknown', {
          listener,
          from,
          why: messageOf(error),
        });
      },
      quiet: () => {
        if (this.#isClosing) connection.end();
      },
    });
    return connection;
  }

  #closeWhenQuiet(): void {
    if (this.#isClosing && [...this.#connections.values()].every((connection) => (connection?.pending ?? 0) === 0)) this.#closed.resolve();
  }
}
