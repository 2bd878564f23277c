/** A socket that speaks Kafka's protocol, and the session behind it. */
import type { Socket } from 'node:net';
import type { ServedOperations } from '../broker/operations/served.ts';
import { borrowReads } from '../port/borrowed-reads.ts';
import { certificateSubjectOf } from '../port/tls.ts';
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
  /** The rest of a read that brought more requests than there is room for. The socket is paused until it is taken. */
  #unread: Buffer | undefined;
  #nextRead: NodeJS.Immediate | undefined;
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
    this.#frames = new Frames(config.connections.maxRequestBytes, (head, bytes) => this.#session.checkHead(head, bytes));
    this.#session = new KafkaSession({
      operations,
      listener,
      host: socket.remoteAddress ?? '',
      certificate: certificateSubjectOf(socket),
      answer: (parts, sent) => this.#send(parts, sent),
      isBackedUp: () => socket.writableNeedDrain,
      unanswered: () => this.#settleSoon(),
      failed: (error) => {
        this.#refuse(error);
        socket.destroySoon();
      },
    });
    socket.on('drain', () => {
      this.#session.resume();
      this.#flow();
    });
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
    if (this.#isEnding || this.#socket.destroyed) return;
    try {
      const taken = this.#frames.add(chunk, (frame) => {
        this.#session.receive(frame);
        return !this.#isFull;
      });
      if (taken === chunk.length) this.#unread = undefined;
      else this.#unread = chunk === this.#unread ? chunk.subarray(taken) : Buffer.from(chunk.subarray(taken));
    } catch (error) {
      this.#refuse(error);
      return;
    }
    const silentMs = this.#frames.isHalf ? Math.min(HALF_REQUEST_MS, this.#maxIdleMs) : this.#maxIdleMs;
    if (this.#socket.timeout !== silentMs) this.#socket.setTimeout(silentMs);
    this.#flow();
  }

  #fallenSilent(): void {
    // A request that takes long is not idleness, unless it waits for a client that takes no answers.
    if (this.#session.pending > 0 && !this.#socket.writableNeedDrain) return;
    if (this.#frames.isHalf && !this.#isEnding) this.#refuse(new MalformedMessageError('a request of which the rest never came'));
    else this.#socket.destroy();
  }

  /** A client that sends faster than it can be served, or reads no answers, waits. Nobody else does. */
  #flow(): void {
    if (this.#isEnding) return;
    const unread = this.#unread;
    const isFull = this.#isFull;
    if (isFull || unread !== undefined) this.#socket.pause();
    else if (this.#socket.isPaused()) this.#socket.resume();
    if (isFull || unread === undefined) return;
    // After other connections have had their turn.
    this.#nextRead ??= setImmediate(() => {
      this.#nextRead = undefined;
      this.#read(unread);
    });
  }

  get #isFull(): boolean {
    const { pending, pendingBytes, login, holdsUnanswered } = this.#session;
    if (holdsUnanswered) return true;
    // Before the login, what a frame may be depends on the answer to the one before it.
    return pending >= (login.current === undefined ? 1 : MAX_PENDING) || pendingBytes > this.#maxBytes || this.#socket.writableNeedDrain;
  }

  #send(parts: readonly Uint8Array[], sent: () => void): void {
    this.#settleSoon();
    const last = parts.length - 1;
    for (let at = 0; at <= last; at++) this.#socket.write(parts[at] as Uint8Array, at === last ? sent : undefined);
  }

  /** A request is done. The answers of this turn leave in one write, and make room for more requests. */
  #settleSoon(): void {
    if (this.#isCorked) return;
    const socket = this.#socket;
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
