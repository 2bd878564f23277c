/**
 * A client's connection, without its socket: requests in, answers out, in the order of the requests. Requests are carried out one after the other, as by Kafka; only
 * batches that are produced one after the other are appended together, and wait for their replicas at the same time. A request that may wait for long ends its wait for others.
 */
import { messageOf } from '../base/errors.ts';
import type { Caller } from '../broker/access/caller.ts';
import { Appends } from '../broker/operations/append.ts';
import type { ServedOperations } from '../broker/operations/served.ts';
import { ANONYMOUS } from '../security/principal.ts';
import { produce } from './api/produce.ts';
import { type KafkaCall, UnansweredRequestError } from './api.ts';
import { apis } from './apis.ts';
import { kafkaError } from './errors.ts';
import { encodeResponse, type Request, readRequest } from './frame.ts';
import type { SessionState } from './session-state.ts';

export interface SessionOptions {
  readonly operations: ServedOperations;
  /** The listener that it came in on, and the address that it came from. */
  readonly listener: string;
  readonly host: string;
  /** Takes one answer, with the length before it. `sent` is to be called when nobody looks at its bytes any more. */
  readonly answer: (parts: readonly Uint8Array[], sent: () => void) => void;
  /** True while the client is behind with taking answers. {@link KafkaSession.resume} follows. */
  readonly isBackedUp?: () => boolean;
  /** A request is done that gets no answer (acks=0). */
  readonly unanswered?: () => void;
  /** The connection is to end after the answers that were given: a request is refused that nobody waits for, or we can't answer, which is a defect. */
  readonly failed: (error: unknown) => void;
}

interface Begun {
  readonly request: Request;
  /** Undefined: it is not answered yet. None: nothing is sent. An error: the connection ends with it. */
  response: readonly Uint8Array[] | Error | undefined;
  readonly afterwards: (() => void)[];
  /** Of one that may wait for long. */
  patience: AbortController | undefined;
}

export class KafkaSession implements SessionState {
  readonly #options: SessionOptions;
  readonly #waiting: Request[] = [];
  /** Those that are being carried out, in their order. */
  readonly #begun: Begun[] = [];
  readonly #kept = new Map<unknown, object>();
  #abort: AbortController | undefined;
  #appends: Appends | undefined;
  #caller: Caller | undefined;
  #bytes = 0;
  /** Of those that are being carried out. */
  #begunBytes = 0;
  #isClosed = false;

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  /** Of requests without an answer. */
  get pendingBytes(): number {
    return this.#bytes;
  }

  get pending(): number {
    return this.#waiting.length + this.#begun.length;
  }

  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    return this.#abort.signal;
  }

  get appends(): Appends {
    this.#appends ??= new Appends(this.#options.operations.broker, this.#callerOf(''), () => 0);
    return this.#appends;
  }

  kept<T extends object>(kind: new (...args: never[]) => T, make: () => T): T {
    const known = this.#kept.get(kind) as T | undefined;
    if (known !== undefined) return known;
    const made = make();
    this.#kept.set(kind, made);
    return made;
  }

  /** A request without the length before it. @throws MalformedMessageError, UnservedRequestError: the connection is to end. */
  receive(frame: Buffer): void {
    const request = readRequest(frame);
    this.#waiting.push(request);
    this.#bytes += request.bytes;
    this.#begin();
  }

  /** The client has taken its answers. */
  resume(): void {
    this.#begin();
  }

  /** The connection is gone. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#waiting.length = 0;
    this.#appends?.close();
    this.#abort?.abort();
    for (const { patience } of this.#begun) patience?.abort();
  }

  #begin(): void {
    for (let next = this.#waiting[0]; next !== undefined && this.#mayBegin(next); next = this.#waiting[0]) {
      this.#waiting.shift();
      const begun: Begun = { request: next, response: undefined, afterwards: [], patience: undefined };
      this.#begun.push(begun);
      this.#begunBytes += next.bytes;
      void this.#carryOut(begun);
    }
    this.#hurry();
  }

  /** Requests of the same kind may wait as long as it does: a client that sends one after the other would get empty answers without end. */
  #hurry(): void {
    const last = this.#begun.at(-1);
    if (last?.patience !== undefined && this.#waiting.some(({ api }) => api !== last.request.api)) last.patience.abort();
  }

  /** A batch more than a connection may have in flight would be refused: it waits here instead. */
  #mayBegin({ api, bytes }: Request): boolean {
    const last = this.#begun.at(-1);
    // Only answers to Produce are sure to be small.
    if (last === undefined) return api.key === produce.key || this.#options.isBackedUp?.() !== true;
    const areProduced = last.request.api.key === produce.key && api.key === produce.key;
    return areProduced && this.#begunBytes + bytes <= this.#options.operations.broker.config.queuedMaxRequestBytes;
  }

  async #carryOut(begun: Begun): Promise<void> {
    const { broker } = this.#options.operations;
    const { request } = begun;
    const counts = broker.requests.of({ name: request.api.name, parent: { name: 'Kafka' } });
    const sinceMs = broker.environment.monotonicMs();
    counts.inFlight++;
    try {
      const { body, error } = await this.#answer(begun);
      counts.answered(error);
      begun.response = body === undefined ? [] : encodeResponse(request, body);
    } catch (error) {
      // Whoever sent the requests behind it could not tell their answers apart.
      begun.response = error instanceof Error ? error : new Error(messageOf(error));
    }
    counts.inFlight--;
    counts.latencies.took(broker.environment.monotonicMs() - sinceMs);
    this.#answerInOrder();
  }

  async #answer(begun: Begun): Promise<{ readonly body: unknown; readonly error?: { readonly code: number } }> {
    const { api, message } = begun.request;
    const call = this.#callOf(begun);
    try {
      return { body: await api.answer(message, call) };
    } catch (thrown) {
      if (thrown instanceof UnansweredRequestError) throw thrown;
      const error = kafkaError(this.#options.operations.broker, thrown);
      return { body: api.refuse(error, message, call), error: { code: error.errorCode } };
    }
  }

  #callOf(begun: Begun): KafkaCall {
    const { clientId, version } = begun.request;
    // No getters here: V8 puts them into its old generation, where they would keep each request's bytes until a full collection.
    return {
      caller: this.#callerOf(clientId),
      signal: this.signal,
      patience: () => {
        begun.patience ??= new AbortController();
        return begun.patience.signal;
      },
      timeoutMs: 0,
      forwarded: false,
      version,
      operations: this.#options.operations,
      apis,
      session: this,
      afterAnswer: (release) => begun.afterwards.push(release),
    };
  }

  #answerInOrder(): void {
    for (let first = this.#begun[0]; first?.response !== undefined; first = this.#begun[0]) {
      this.#begun.shift();
      const { request, response, afterwards } = first;
      this.#bytes -= request.bytes;
      this.#begunBytes -= request.bytes;
      const sent = () => {
        for (const release of afterwards) release();
      };
      if (response instanceof Error) this.#fail(response);
      else if (response.length === 0) this.#options.unanswered?.();
      if (this.#isClosed || response instanceof Error || response.length === 0) sent();
      else this.#options.answer(response, sent);
    }
    if (!this.#isClosed) this.#begin();
  }

  #fail(error: Error): void {
    if (this.#isClosed) return;
    this.close();
    this.#options.failed(error);
  }

  #callerOf(clientId: string): Caller {
    if (this.#caller?.clientId !== clientId) {
      const { host, listener } = this.#options;
      this.#caller = { principal: ANONYMOUS, host, clientId, listener };
    }
    return this.#caller;
  }
}
