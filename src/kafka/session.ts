/**
 * A client's connection, without its socket: requests in, answers out, in the order of the requests. Requests are carried out one after the other, as by Kafka; only
 * batches that are produced one after the other are appended together, and wait for their replicas at the same time. A request that may wait for long ends its wait for others.
 */
import { messageOf } from '../base/errors.ts';
import type { Caller } from '../broker/access/caller.ts';
import { REQUEST_MS, Throttle } from '../broker/access/quotas/throttle.ts';
import { Appends } from '../broker/operations/append.ts';
import type { ServedOperations } from '../broker/operations/served.ts';
import { plainAddress } from '../security/address.ts';
import { ANONYMOUS } from '../security/principal.ts';
import { apiVersions } from './api/api-versions.ts';
import { produce } from './api/produce.ts';
import { type KafkaCall, UnansweredRequestError } from './api.ts';
import { apis } from './apis.ts';
import { kafkaError } from './errors.ts';
import { checkServed, encodeResponse, type Request, readBareToken, readRequest } from './frame.ts';
import { byteQuotaOf, changesTopics, isLenient } from './quotas.ts';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE, SessionLogin } from './session-login.ts';
import type { SessionState } from './session-state.ts';

export interface SessionOptions {
  readonly operations: ServedOperations;
  /** The listener that it came in on, and the address that it came from. */
  readonly listener: string;
  readonly host: string;
  /** The subject of the client's verified certificate. */
  readonly certificate?: string | undefined;
  /** Takes one answer, with the length before it. `sent` is to be called when nobody looks at its bytes any more. */
  readonly answer: (parts: readonly Uint8Array[], sent: () => void) => void;
  /** True while the client is behind with taking answers. {@link KafkaSession.resume} follows. */
  readonly isBackedUp?: () => boolean;
  /** A request is done that gets no answer (acks=0). */
  readonly unanswered?: () => void;
  /** The connection is to end after the answers that were given: it has no login, a request is refused that nobody waits for, or we can't answer, which is a defect. */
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
  readonly login: SessionLogin;
  readonly throttle: Throttle;
  readonly #options: SessionOptions;
  readonly #host: string;
  /** Frames that came before the login was done. Each is read once those before it are answered. */
  readonly #early: Buffer[] = [];
  readonly #waiting: Request[] = [];
  /** Requests that came before the login expired. They may wait past that, for a quota or for each other, with the renewal behind them. */
  readonly #inTime = new WeakSet<Request>();
  /** Those that are being carried out, in their order. */
  readonly #begun: Begun[] = [];
  readonly #kept = new Map<unknown, object>();
  #abort: AbortController | undefined;
  #appends: Appends | undefined;
  /** Of the request that began last. */
  #caller: Caller | undefined;
  #bytes = 0;
  /** Of those that are being carried out. */
  #begunBytes = 0;
  #isClosed = false;

  constructor(options: SessionOptions) {
    const { operations, listener, certificate } = options;
    const { environment, config } = operations.broker;
    this.#options = options;
    this.throttle = new Throttle(operations.broker);
    this.#host = plainAddress(options.host);
    this.login = new SessionLogin({
      logins: operations.logins,
      environment,
      origin: { listener, host: this.#host, certificate },
      maxBytes: config.security.maxSaslBytes,
      ended: (error) => this.#fail(error),
    });
  }

  /** Of requests without an answer. */
  get pendingBytes(): number {
    return this.#bytes;
  }

  get pending(): number {
    return this.#early.length + this.#waiting.length + this.#begun.length;
  }

  /** The last request has acks=0, and has not begun. Its client may close the connection at any moment, which would drop it. */
  get holdsUnanswered(): boolean {
    const last = this.#waiting.at(-1);
    return last?.api.key === produce.key && (last.message as { readonly acks: number }).acks === 0;
  }

  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    return this.#abort.signal;
  }

  get appends(): Appends {
    const caller = this.#caller ?? this.#callerOf('');
    this.#appends ??= new Appends(this.#options.operations.broker, caller, () => 0, this.throttle);
    this.#appends.caller = caller;
    return this.#appends;
  }

  kept<T extends object>(kind: new (...args: never[]) => T, make: () => T): T {
    const known = this.#kept.get(kind) as T | undefined;
    if (known !== undefined) return known;
    const made = make();
    this.#kept.set(kind, made);
    return made;
  }

  /** Of a frame that has begun to come, and will have `bytes`. @throws NoLoginError, UnservedRequestError: the connection is to end. */
  checkHead(head: Buffer, bytes: number): void {
    if (this.login.current === undefined) this.login.checkEarly(head, bytes);
    if (!this.login.awaitsBareToken) checkServed(head);
  }

  /** A request without the length before it. @throws MalformedMessageError, UnservedRequestError: the connection is to end. */
  receive(frame: Buffer): void {
    if (this.#isClosed) return;
    if (this.login.current === undefined || this.#early.length > 0) this.#early.push(frame);
    else {
      const request = readRequest(frame);
      if (this.login.hasTimeLeft) this.#inTime.add(request);
      this.#waiting.push(request);
    }
    this.#bytes += frame.length;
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
    this.#early.length = 0;
    this.#waiting.length = 0;
    this.login.close();
    this.throttle.close();
    this.#appends?.close();
    this.#abort?.abort();
    for (const { patience } of this.#begun) patience?.abort();
  }

  #begin(): void {
    if (this.#early.length > 0 && this.#waiting.length + this.#begun.length === 0) this.#readEarly();
    for (let next = this.#waiting[0]; next !== undefined && this.#mayBegin(next) && !this.#isThrottled(next); next = this.#waiting[0]) {
      this.#waiting.shift();
      const begun: Begun = { request: next, response: undefined, afterwards: [], patience: undefined };
      this.#begun.push(begun);
      this.#begunBytes += next.bytes;
      void this.#carryOut(begun);
    }
    this.#hurry();
  }

  #readEarly(): void {
    const { login } = this;
    const frame = this.#early.shift() as Buffer;
    try {
      if (login.current === undefined) login.checkEarly(frame, frame.length);
      const request = login.awaitsBareToken ? readBareToken(frame) : readRequest(frame);
      // A client that began with a version that nobody knows here asks again.
      if (request.api.key === apiVersions.key && request.version <= apiVersions.versions[1]) login.toldVersions();
      this.#waiting.push(request);
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(messageOf(error)));
    }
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

  /** A login is never held up: the old one could expire meanwhile. */
  #isThrottled({ api, clientId }: Request): boolean {
    if (this.login.current === undefined || api.key === SASL_HANDSHAKE || api.key === SASL_AUTHENTICATE) return false;
    const quota = byteQuotaOf(api);
    if (quota !== undefined) this.throttle.join(this.#callerOf(clientId), quota);
    return this.throttle.holds(() => this.#begin());
  }

  async #carryOut(begun: Begun): Promise<void> {
    const { broker } = this.#options.operations;
    const { request } = begun;
    const counts = broker.requests.of({ name: request.api.name, parent: { name: 'Kafka' } });
    const sinceMs = broker.environment.monotonicMs();
    counts.inFlight++;
    try {
      if (!this.#inTime.has(request)) this.login.checkNotExpired(request.api.key);
      const call = this.#callOf(begun);
      const { body, error } = await this.#answer(request, call);
      counts.answered(error);
      begun.response = body === undefined ? [] : this.#encode(request, call, body);
    } catch (error) {
      // Whoever sent the requests behind it could not tell their answers apart.
      begun.response = error instanceof Error ? error : new Error(messageOf(error));
    }
    counts.inFlight--;
    counts.latencies.took(broker.environment.monotonicMs() - sinceMs);
    this.#answerInOrder();
  }

  /** The answer says how long the connection is held back now (KIP-219). */
  #encode(request: Request, { caller }: KafkaCall, body: unknown): readonly Uint8Array[] {
    const { throttle } = this;
    if (changesTopics(request.api)) throttle.take(caller, 'controller_mutation_rate', 0);
    const throttleTimeMs = throttle.waitMs;
    return throttle.timed(caller, 0, () => encodeResponse(request, throttleTimeMs === 0 ? body : { ...(body as object), throttleTimeMs }));
  }

  async #answer(
    { api, message }: Request,
    call: KafkaCall,
  ): Promise<{ readonly body: unknown; readonly error?: { readonly code: number } }> {
    try {
      return { body: await this.throttle.timed(call.caller, REQUEST_MS, () => api.answer(message, call)) };
    } catch (thrown) {
      if (thrown instanceof UnansweredRequestError) throw thrown;
      const error = kafkaError(this.#options.operations.broker, thrown);
      return { body: api.refuse(error, message, call), error: { code: error.errorCode } };
    }
  }

  #callOf(begun: Begun): KafkaCall {
    const { api, clientId, version } = begun.request;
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
      isLenient: isLenient(api, version),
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
    if (this.login.failure !== undefined) this.#fail(this.login.failure);
    if (!this.#isClosed) this.#begin();
  }

  #fail(error: Error): void {
    if (this.#isClosed) return;
    this.close();
    this.#options.failed(error);
  }

  #callerOf(clientId: string): Caller {
    // Only ApiVersions and SASL's requests come before the login.
    const { principal = ANONYMOUS, byDelegationToken = false } = this.login.current ?? {};
    const known = this.#caller;
    if (known?.clientId === clientId && known.principal === principal && known.byDelegationToken === byDelegationToken) return known;
    this.#caller = { principal, byDelegationToken, host: this.#host, clientId, listener: this.#options.listener };
    return this.#caller;
  }
}
