/** Connects a socket that speaks Kafka's protocol to its session. */

import type { Socket } from 'node:net';
import type { Timer } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { type MemoryShare, STALLED_MS, UNRESERVED_BYTES } from '../base/request-memory.ts';
import type { ServedOperations } from '../features/operations.ts';
import { borrowReads } from '../port/borrowed-reads.ts';
import { slotOf } from '../port/connection-slot.ts';
import { SendBatch } from '../port/direct-sends.ts';
import { certificateSubjectOf } from '../port/tls.ts';
import { isProduce } from './frame.ts';
import { Frames } from './frames.ts';
import { type KafkaMemory, ResponseMemory } from './memory.ts';
import type { RequestTurns } from './request-turns.ts';
import { KafkaSession } from './session.ts';
import { MalformedMessageError } from './wire/reader.ts';

export interface ConnectionOptions {
  readonly operations: ServedOperations;
  readonly memory: KafkaMemory;
  /** Limits the time that the requests of all connections take in one turn of the event loop. */
  readonly turns: RequestTurns;
  readonly listener: string;
  /** Called with the reason when the connection ends because of a request that cannot be answered. */
  readonly refused: (error: unknown) => void;
  /** Called when a response was sent and no request is pending. */
  readonly quiet: () => void;
}

/** The maximum number of pending requests per connection. Further requests wait in the socket. */
const MAX_PENDING = 100;
/** How long a client may be silent in the middle of a request. */
const HALF_REQUEST_MS = 30_000;
/** How long a client may stall in a large request before the memory reserved for the rest goes to other connections. */
export const LAPSE_MS = 200;
/**
 * When a client stalls in the middle of a request, the request's memory reservation is released only if its buffer is at most this large. A
 * larger buffer keeps the reservation, because it would not be counted while the request waits for a new reservation.
 */
const MAX_LAPSED_BYTES = 1 << 20;
/** How long a client may take to read its remaining responses when its connection is ending. */
const FAREWELL_MS = 5_000;
/** If more than this many other bytes arrive in the same read as a request, the client has a backlog, and its appends get no priority. */
const BACKLOG_BYTES = 4096;
/**
 * The bytes that each pending request is charged against the memory limit in addition to its size, for the objects that it is decoded into.
 */
const REQUEST_OVERHEAD_BYTES = 4096;

/**
 * One client's socket. It splits the input into requests for the session, and writes the responses in batches.
 *
 * It also applies back-pressure. The socket is paused while too many requests are pending, while a large request waits for its memory, and
 * while the client does not read its responses. After a malformed request it reads no more, answers the earlier ones, and closes.
 */
export class KafkaConnection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #session: KafkaSession;
  readonly #frames: Frames;
  readonly #share: MemoryShare;
  readonly #responses: ResponseMemory;
  readonly #maxBytes: number;
  readonly #maxIdleMs: number;
  /** Bytes that arrived while there was no room for more requests. The socket is paused until they are consumed. */
  readonly #unread: Buffer[] = [];
  #nextRead: NodeJS.Immediate | undefined;
  /** The memory that is reserved for the incomplete request. */
  #reservedBytes = 0;
  #awaitsMemory = false;
  /** True if the client has stalled in the middle of a large request. Until it continues, only the memory already allocated is counted. */
  #hasLapsed = false;
  #lapse: Timer | undefined;
  #hasBacklog = false;
  /** The responses that are ready, collected so that they leave in one write. */
  readonly #unsent: SendBatch;
  #isSettling = false;
  /** True once the connection is ending, so that nothing more is read. */
  #isEnding = false;
  /** True once the socket is closed. As in Kafka, requests with acks=0 that arrived before that are still carried out. */
  #isSocketClosed = false;

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#unsent = new SendBatch(socket);
    const { operations, memory, turns, listener } = options;
    const { config } = operations.broker;
    this.#maxBytes = config.queuedMaxRequestBytes;
    this.#maxIdleMs = config.connections.maxIdleMs;
    this.#frames = new Frames(config.connections.maxRequestBytes, (head, bytes) => this.#session.checkHead(head, bytes));
    this.#share = memory.requests.open({ isServed: () => this.#session.isAppending, evicted: () => this.#evicted() });
    this.#responses = new ResponseMemory(memory, { isServed: () => !socket.writableNeedDrain, evicted: () => this.#evicted() });
    const slot = slotOf(socket);
    this.#session = new KafkaSession({
      operations,
      listener,
      host: socket.remoteAddress ?? '',
      port: socket.remotePort,
      certificate: certificateSubjectOf(socket),
      clientIdChanged: (clientId) => {
        if (slot !== undefined) slot.clientId = clientId;
      },
      sendResponse: (parts, sent) => this.#send(parts, sent),
      isBackedUp: () => socket.writableNeedDrain,
      responseMemory: this.#responses,
      sessionSlots: memory.sessions,
      waitingSlots: memory.waitingFetches,
      budgets: memory.budgets,
      turns,
      unanswered: () => this.#settleSoon(),
      released: () => this.#released(),
      hasBacklog: () => this.#hasBacklog,
      failed: (error) => {
        this.#refuse(error);
        socket.destroySoon();
      },
    });
    const resume = (): void => {
      this.#session.resume();
      this.#flow();
    };
    socket.on('drain', resume);
    socket.once('close', () => {
      this.#isSocketClosed = true;
      this.#flow();
      resume();
    });
    socket.allowHalfOpen = true;
    socket.once('end', () => this.#flow());
    socket.setTimeout(this.#maxIdleMs).on('timeout', () => this.#idleTimedOut());
    // A large request is read only once its memory is reserved, and little is read beyond it.
    const nextBytes = () => UNRESERVED_BYTES + (this.#reservedBytes > 0 ? this.#frames.missingBytes : 0);
    borrowReads(socket, (chunk) => this.#arrived(chunk), nextBytes);
  }

  get pending(): number {
    return this.#session.pending;
  }

  end(): void {
    this.#unsent.flush();
    this.#socket.end();
  }

  #arrived(chunk: Buffer): void {
    if (this.#isEnding) return;
    if (this.#hasLapsed) {
      this.#hasLapsed = false;
      this.#count();
      this.#reserve();
    }
    const mustWait = this.#unread.length > 0 || this.#awaitsMemory || this.#isFull();
    const taken = mustWait ? 0 : this.#read(chunk);
    if (taken < chunk.length) this.#unread.push(Buffer.from(chunk.subarray(taken)));
    this.#flow();
  }

  #released(): void {
    // Restarts the idle timeout, because the client could not send the rest of its request while the socket was paused.
    if (this.#frames.isPartial && !this.#isEnding) this.#socket.setTimeout(this.#idleTimeoutMs());
    if (this.#unread.length > 0) this.#readUnread();
    else this.#flow();
  }

  #readUnread(): void {
    const [first] = this.#unread;
    if (first === undefined || this.#isEnding || this.#awaitsMemory || this.#isFull()) return;
    const taken = this.#read(first);
    if (taken < first.length) this.#unread[0] = first.subarray(taken);
    else this.#unread.shift();
    this.#flow();
  }

  /** Passes requests to the session while there is room for them. Returns the number of bytes consumed. */
  #read(chunk: Buffer): number {
    try {
      const taken = this.#frames.add(chunk, (frame) => {
        this.#reservedBytes = 0;
        this.#hasBacklog = chunk.length - frame.length > BACKLOG_BYTES;
        // Stops after one request, so that a flood of requests cannot block the event loop. Produce requests are read without stopping,
        // because the broker's admission control already limits them.
        const mayContinue = isProduce(frame) || this.#isSocketClosed;
        this.#session.receive(frame);
        this.#count();
        return mayContinue && !this.#isFull();
      });
      if (this.#socket.timeout !== this.#idleTimeoutMs() && !this.#isEnding) this.#socket.setTimeout(this.#idleTimeoutMs());
      return taken;
    } catch (error) {
      this.#refuse(error);
      return chunk.length;
    }
  }

  #idleTimeoutMs(): number {
    return this.#frames.isPartial ? Math.min(HALF_REQUEST_MS, this.#maxIdleMs) : this.#maxIdleMs;
  }

  #idleTimedOut(): void {
    // A slow request does not count as idleness, unless it is waiting for a client that reads no responses.
    const isWaiting = (this.#session.pending > 0 || this.#awaitsMemory) && !this.#socket.writableNeedDrain;
    if (isWaiting) this.#socket.setTimeout(this.#idleTimeoutMs());
    else if (this.#frames.isPartial && !this.#isEnding) this.#refuse(new MalformedMessageError('The rest of a request never arrived.'));
    else this.#socket.destroy();
  }

  /** Applies back-pressure to a client that sends faster than it is served, or that reads no responses. */
  #flow(): void {
    this.#count();
    this.#countUnsent();
    const hasUnread = this.#unread.length > 0 && !this.#isEnding;
    if (this.#isSocketClosed && !hasUnread && !this.#session.hasPendingNoAck) this.#close();
    // Ends the connection once the client has closed its sending side. Only running Produce requests delay that; other requests are not
    // waited for, because the client may already be gone.
    if (this.#socket.readableEnded && this.#socket.writable && !this.#session.isAppending) this.end();
    if (this.#isEnding) return;
    const isFull = this.#isFull() || !this.#reserve();
    if (!isFull && !hasUnread) this.#watchLapse();
    if (isFull || hasUnread) this.#socket.pause();
    else if (this.#socket.isPaused()) this.#socket.resume();
    // Continue after other connections have had their turn.
    if (!hasUnread || isFull) return;
    this.#nextRead ??= setImmediate(() => {
      this.#nextRead = undefined;
      this.#readUnread();
    });
  }

  #isFull(): boolean {
    const { pending, pendingBytes, login, hasQueuedNoAck, isHeld } = this.#session;
    if (hasQueuedNoAck || isHeld) return true;
    if (pending > 0 && this.#reservedBytes === 0 && this.#options.memory.requests.isFull) return true;
    // Before the login, only one request may be pending, because the meaning of a frame depends on the response to the previous one.
    return pending >= (login.current === undefined ? 1 : MAX_PENDING) || pendingBytes > this.#maxBytes || this.#socket.writableNeedDrain;
  }

  /** Reserves memory for a large incomplete request, if that is needed. Returns false while the request waits for its memory. */
  #reserve(): boolean {
    const bytes = this.#frames.checkedBytes;
    if (this.#awaitsMemory || this.#reservedBytes > 0 || this.#hasLapsed || bytes <= UNRESERVED_BYTES) return !this.#awaitsMemory;
    this.#awaitsMemory = !this.#share.reserve(bytes, () => {
      this.#awaitsMemory = false;
      this.#reservedBytes = bytes;
      if (!this.#isEnding) this.#socket.setTimeout(this.#idleTimeoutMs());
      this.#settleSoon();
    });
    if (!this.#awaitsMemory) this.#reservedBytes = bytes;
    return !this.#awaitsMemory;
  }

  /**
   * Releases the reservation of a request that makes no progress for {@link LAPSE_MS}. A few clients that announce huge requests and then
   * hang would otherwise keep all memory reserved, with almost nothing in it.
   */
  #watchLapse(): void {
    const { missingBytes, allocatedBytes } = this.#frames;
    if (this.#lapse !== undefined || this.#reservedBytes <= 2 * allocatedBytes || allocatedBytes > MAX_LAPSED_BYTES) return;
    this.#lapse = this.#options.operations.broker.environment.after(LAPSE_MS, () => {
      this.#lapse = undefined;
      if (this.#frames.missingBytes === missingBytes && !this.#socket.isPaused()) {
        this.#hasLapsed = true;
        this.#reservedBytes = 0;
      }
      this.#flow();
    });
  }

  #count(): void {
    const { pending, pendingBytes } = this.#session;
    const incompleteBytes = this.#hasLapsed ? this.#frames.allocatedBytes : this.#reservedBytes;
    this.#share.set(incompleteBytes + pendingBytes + pending * REQUEST_OVERHEAD_BYTES);
  }

  #countUnsent(): void {
    // Counts unsent bytes only above the high-water mark. Below it the socket emits no `drain`, so the count would never be cleared.
    this.#responses.setUnsent(this.#socket.writableNeedDrain ? this.#socket.writableLength : 0);
  }

  #send(parts: readonly Uint8Array[], sent: () => void): void {
    this.#settleSoon();
    this.#unsent.push(parts, sent);
    // Flushes a large batch at once, so that the session sees the socket's back-pressure before it starts another request.
    if (this.#unsent.bytes >= this.#socket.writableHighWaterMark) this.#unsent.flush();
  }

  /**
   * Called when a request is done. Schedules one write for all responses that become ready in this turn of the event loop, and then reads
   * more requests if there is room.
   */
  #settleSoon(): void {
    if (this.#isSettling) return;
    this.#isSettling = true;
    this.#options.operations.broker.environment.soon(this.#settle);
  }

  readonly #settle = (): void => {
    this.#isSettling = false;
    this.#unsent.flush();
    this.#flow();
    if (this.pending > 0) return;
    if (this.#isEnding) this.#socket.destroySoon();
    else this.#options.quiet();
  };

  /** Ends the connection. Earlier requests are still answered if the client reads the responses soon. */
  #refuse(error: unknown): void {
    const socket = this.#socket;
    this.#options.refused(error);
    this.#isEnding = true;
    this.#unsent.flush();
    socket.pause();
    socket.setTimeout(FAREWELL_MS, () => socket.destroy());
    if (this.pending === 0) socket.destroySoon();
    this.#settleSoon();
  }

  #evicted(): void {
    const why = `None of its requests was done in ${STALLED_MS} ms, and other connections need its part of flotilla.kafka.memory.bytes.`;
    this.#options.refused(new FlotillaError('THROTTLING_QUOTA_EXCEEDED', why));
    this.#close();
    this.#socket.destroy();
  }

  #close(): void {
    this.#isEnding = true;
    this.#unread.length = 0;
    this.#session.close();
    this.#share.close();
    this.#responses.close();
    this.#lapse?.cancel();
  }
}
