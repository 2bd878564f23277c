/** A socket that speaks Kafka's protocol, and the session behind it. */
import type { Socket } from 'node:net';
import type { ServedOperations } from '../broker/operations/served.ts';
import { borrowReads } from '../port/borrowed-reads.ts';
import { checkServed } from './frame.ts';
import { Frames } from './frames.ts';
import { KafkaSession } from './session.ts';
import { MalformedMessageError } from './wire/reader.ts';

export interface ConnectionOptions {
  readonly operations: ServedOperations;
  readonly listener: string;
  /** Why it ends, where its client did something that can't be answered. */
  readonly refused: (error: unknown) => void;
  /** An answer left, and nobody waits for another. */
  readonly quiet: () => void;
}

/** Requests of one connection that wait for those before them. What comes after these waits in the socket. */
const MAX_PENDING = 100;
/** How long a client may be silent in the middle of a request. */
const HALF_REQUEST_MS = 30_000;
/** How long a client whose connection ends may take for the answers that it has coming. */
const FAREWELL_MS = 5_000;

export class KafkaConnection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #session: KafkaSession;
  readonly #frames: Frames;
  readonly #maxBytes: number;
  readonly #maxIdleMs: number;
  #isCorked = false;
  /** Nothing more is read. */
  #isEnding = false;

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    const { operations, listener } = options;
    const { config } = operations.broker;
    this.#maxBytes = config.queuedMaxRequestBytes;
    this.#maxIdleMs = config.connections.maxIdleMs;
    this.#frames = new Frames(config.connections.maxRequestBytes, checkServed);
    this.#session = new KafkaSession({
      operations,
      listener,
      host: socket.remoteAddress ?? '',
      answer: (parts, sent) => this.#send(parts, sent),
      failed: (error) => {
        this.#refuse(error);
        socket.destroySoon();
      },
    });
    socket.on('drain', () => this.#flow());
    socket.once('close', () => this.#session.close());
    socket.setTimeout(this.#maxIdleMs, () => this.#fallenSilent());
    borrowReads(socket, (chunk) => this.#read(chunk));
  }

  get pending(): number {
    return this.#session.pending;
  }

  end(): void {
    this.#socket.end();
  }

  #read(chunk: Buffer): void {
    if (this.#isEnding) return;
    try {
      this.#frames.add(chunk, (frame) => this.#session.receive(frame));
    } catch (error) {
      this.#refuse(error);
      return;
    }
    const silentMs = this.#frames.isHalf ? Math.min(HALF_REQUEST_MS, this.#maxIdleMs) : this.#maxIdleMs;
    if (this.#socket.timeout !== silentMs) this.#socket.setTimeout(silentMs);
    this.#flow();
  }

  #fallenSilent(): void {
    // A request that takes long is not idleness.
    if (this.#session.pending > 0) return;
    if (this.#frames.isHalf && !this.#isEnding) this.#refuse(new MalformedMessageError('a request of which the rest never came'));
    else this.#socket.destroy();
  }

  /** A client that sends faster than it can be served, or reads no answers, waits. Nobody else does. */
  #flow(): void {
    if (this.#isEnding) return;
    const { pending, pendingBytes } = this.#session;
    const isFull = pending >= MAX_PENDING || pendingBytes > this.#maxBytes || this.#socket.writableNeedDrain;
    if (isFull === this.#socket.isPaused()) return;
    if (isFull) this.#socket.pause();
    else this.#socket.resume();
  }

  /** Answers of one turn leave in one write. */
  #send(parts: readonly Uint8Array[], sent: () => void): void {
    const socket = this.#socket;
    if (!this.#isCorked) {
      this.#isCorked = true;
      socket.cork();
      this.#options.operations.broker.environment.soon(() => {
        this.#isCorked = false;
        socket.uncork();
        this.#flow();
        if (this.pending > 0) return;
        if (this.#isEnding) socket.destroySoon();
        else this.#options.quiet();
      });
    }
    const last = parts.length - 1;
    for (let at = 0; at <= last; at++) socket.write(parts[at] as Uint8Array, at === last ? sent : undefined);
  }

  /** What came before is still answered, if the client takes it soon. */
  #refuse(error: unknown): void {
    const socket = this.#socket;
    this.#options.refused(error);
    this.#isEnding = true;
    socket.pause();
    socket.setTimeout(FAREWELL_MS, () => socket.destroy());
    if (this.pending === 0) socket.destroySoon();
  }
}
