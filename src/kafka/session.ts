/**
 * A client connection without its socket. It takes requests and returns responses in request order. Requests run sequentially, as in Kafka.
 * Only consecutive Produce requests are appended together and wait for their replicas concurrently. A long-polling request ends its wait
 * early if other kinds of request are queued.
 */

import { BudgetPool } from '../base/budget-pool.ts';
import { messageOf } from '../base/errors.ts';
import type { Caller } from '../broker/access/caller.ts';
import { REQUEST_MS, Throttle } from '../broker/access/quotas/throttle.ts';
import { Appends } from '../broker/operations/produce/append.ts';
import type { ServedOperations } from '../features/operations.ts';
import { plainAddress } from '../security/address.ts';
import { ANONYMOUS } from '../security/principal.ts';
import { apiVersions } from './api/api-versions.ts';
import { type ProduceRequest, produce } from './api/produce.ts';
import { type Api, type KafkaCall, UnansweredRequestError } from './api.ts';
import { apis } from './apis.ts';
import { kafkaError } from './errors.ts';
import { checkSupported, encodeResponse, type Request, readBareToken, readRequest } from './frame.ts';
import { ProducePacing } from './produce-pacing.ts';
import { byteQuotaOf, changesTopics, isLenient } from './quotas.ts';
import { type RequestTurns, takesTurns } from './request-turns.ts';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE, SessionLogin } from './session-login.ts';
import type { SessionState } from './session-state.ts';

export interface SessionOptions {
  readonly operations: ServedOperations;
  /** The listener that accepted the connection, and the client's address. */
  readonly listener: string;
  readonly host: string;
  readonly port?: number | undefined;
  /** The subject of the client's verified certificate. */
  readonly certificate?: string | undefined;
  /** Called with the client id of the first request, and again if it changes. */
  readonly clientIdChanged?: (clientId: string) => void;
  /** Sends one response, including its length prefix. Call `sent` when its bytes are no longer used. */
  readonly sendResponse: (parts: readonly Uint8Array[], sent: () => void) => void;
  /** True while the client is behind in reading responses. Call {@link KafkaSession.resume} when it has caught up. */
  readonly isBackedUp?: () => boolean;
  /** The limits that the connection shares with others. Default: none. */
  readonly responseMemory?: SessionState['responseMemory'];
  readonly sessionSlots?: SessionState['sessionSlots'];
  readonly waitingSlots?: SessionState['waitingSlots'];
  readonly budgets?: BudgetPool;
  readonly turns?: RequestTurns;
  /** Called when a request that gets no response (acks=0) is done. */
  readonly unanswered?: () => void;
  /**
   * Called when a Produce request no longer waits for the broker's admission ({@link KafkaSession.isHeld} has become false), so that the
   * connection can read more. Requests that are received during this call share the same admission turn.
   */
  readonly released?: () => void;
  /** True if many requests arrived together with the last one. */
  readonly hasBacklog?: () => boolean;
  /**
   * Called when the connection must be closed after the responses that were sent so far. The cause is a missing or failed login, a refused
   * request with acks=0, or a bug that prevented a response.
   */
  readonly failed: (error: unknown) => void;
}

/** A request that has started, and whose response has not been sent yet. */
interface InFlightRequest {
  readonly request: Request;
  /** The encoded response, or undefined until the request is done. An empty array sends nothing. An error ends the connection. */
  response: readonly Uint8Array[] | Error | undefined;
  /** The callbacks that free the request's resources after its response. */
  readonly releases: (() => void)[];
  /** Ends the wait of a long-polling request. Not set for other requests. */
  longPoll: AbortController | undefined;
}

/**
 * Runs the requests of one connection. Each passes through up to three queues: `#early` before the login, `#waiting` until quotas and the
 * event loop's budget let it start, and `#inFlight` until its response is sent. Responses always leave in request order.
 */
export class KafkaSession implements SessionState {
  readonly login: SessionLogin;
  readonly throttle: Throttle;
  readonly pacing = new ProducePacing();
  software: SessionState['software'];
  readonly #options: SessionOptions;
  readonly #budgets: BudgetPool;
  readonly #host: string;
  /** Frames that arrived before the login completed. Each is read once the earlier ones are answered. */
  readonly #early: Buffer[] = [];
  readonly #waiting: Request[] = [];
  /**
   * The requests that arrived before the login expired. They are served even if the login expires while they wait for a quota or for
   * earlier requests, because the client's renewal may be queued behind them.
   */
  readonly #inTime = new WeakSet<Request>();
  /** The running requests, in order. */
  readonly #inFlight: InFlightRequest[] = [];
  readonly #kept = new Map<unknown, object>();
  #abort: AbortController | undefined;
  #appends: Appends | undefined;
  /** The caller of the most recently started request. */
  #caller: Caller | undefined;
  #bytes = 0;
  /** The bytes of the running requests. */
  #inFlightBytes = 0;
  #isClosed = false;
  #turn: 'none' | 'awaited' | 'granted' = 'none';
  /**
   * The event loop time that this connection's last request used, which predicts the cost of the next. Requests that are exempt from the
   * time budget are not counted.
   */
  #lastCostMs: number | undefined;

  constructor(options: SessionOptions) {
    const { operations, listener, certificate } = options;
    const { environment, config } = operations.broker;
    this.#options = options;
    this.#budgets = options.budgets ?? new BudgetPool(config.requestBudgetBytes);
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

  /** The bytes of unanswered requests. */
  get pendingBytes(): number {
    return this.#bytes;
  }

  get pending(): number {
    return this.#early.length + this.#waiting.length + this.#inFlight.length;
  }

  /** True if the last request has acks=0 and has not started. Its client waits for nothing, so only back-pressure can slow it down. */
  get hasQueuedNoAck(): boolean {
    const last = this.#waiting.at(-1);
    return last !== undefined && expectsNoResponse(last);
  }

  /** True if a request with acks=0 is not done. Its client may have left, and {@link close} would drop the request. */
  get hasPendingNoAck(): boolean {
    return !this.#isClosed && (this.#waiting.some(expectsNoResponse) || this.#inFlight.some(({ request }) => expectsNoResponse(request)));
  }

  /** True while a Produce waits for the broker's admission. No request behind it can start. */
  get isHeld(): boolean {
    return this.#appends?.isHeld === true;
  }

  /** True if the oldest request is a Produce that has started. */
  get isAppending(): boolean {
    return this.#inFlight[0]?.request.api.key === produce.key;
  }

  get port(): number | undefined {
    return this.#options.port;
  }

  get responseMemory(): SessionState['responseMemory'] {
    return this.#options.responseMemory;
  }

  get sessionSlots(): SessionState['sessionSlots'] {
    return this.#options.sessionSlots;
  }

  get waitingSlots(): SessionState['waitingSlots'] {
    return this.#options.waitingSlots;
  }

  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    return this.#abort.signal;
  }

  get appends(): Appends {
    const caller = this.#caller ?? this.#callerOf('');
    this.#appends ??= new Appends(this.#options.operations.broker, caller, {
      throttle: this.throttle,
      released: () => this.#released(),
      hasBacklog: () => this.#options.hasBacklog?.() === true,
    });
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

  /** Checks an incomplete frame whose full size is `bytes`. @throws NoLoginError, UnservedRequestError. The connection must then end. */
  checkHead(head: Buffer, bytes: number): void {
    if (this.login.current === undefined) this.login.checkEarly(head, bytes);
    if (!this.login.awaitsBareToken) checkSupported(head);
  }

  /**
   * Queues a request, given without its length prefix.
   * @throws MalformedMessageError or UnservedRequestError. The connection must then end.
   */
  receive(frame: Buffer): void {
    if (this.#isClosed) return;
    if (this.login.current === undefined || this.#early.length > 0) this.#early.push(frame);
    else {
      const request = this.#read(frame);
      if (this.login.hasTimeLeft) this.#inTime.add(request);
      this.#waiting.push(request);
    }
    this.#bytes += frame.length;
    this.#begin();
  }

  /** Starts the requests that waited for the client to read its responses. Call it when the client has caught up. */
  resume(): void {
    this.#begin();
  }

  /** Drops all requests that have not started, and aborts the others. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#early.length = 0;
    for (const { budget } of this.#waiting.splice(0)) budget.close();
    this.#options.turns?.leave(this.#granted);
    this.login.close();
    this.throttle.close();
    this.#appends?.close();
    this.#abort?.abort();
    for (const { longPoll } of this.#inFlight) longPoll?.abort();
  }

  #read(frame: Buffer): Request {
    const budget = this.#budgets.open();
    try {
      return readRequest(frame, budget);
    } catch (error) {
      budget.close();
      throw error;
    }
  }

  #released(): void {
    this.#begin();
    this.#options.released?.();
  }

  #begin(): void {
    if (this.#early.length > 0 && this.#waiting.length + this.#inFlight.length === 0) this.#readEarly();
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (!this.#mayBegin(next) || this.#isThrottled(next) || !this.#hasTurn(next)) break;
      this.#waiting.shift();
      const inFlight: InFlightRequest = { request: next, response: undefined, releases: [], longPoll: undefined };
      this.#inFlight.push(inFlight);
      this.#inFlightBytes += next.bytes;
      void this.#execute(inFlight);
    }
    this.#endLongPoll();
  }

  #readEarly(): void {
    const { login } = this;
    const frame = this.#early.shift() as Buffer;
    try {
      if (login.current === undefined) login.checkEarly(frame, frame.length);
      const request = login.awaitsBareToken ? readBareToken(frame) : this.#read(frame);
      // ApiVersions is allowed once before the login. An unknown version does not count, because the client then asks again.
      if (request.api.key === apiVersions.key && request.version <= apiVersions.versions[1]) login.markVersionsSent();
      this.#waiting.push(request);
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(messageOf(error)));
    }
  }

  /**
   * Ends the wait of a long-polling request, such as a Fetch, if a request of another API is queued behind it. A queued request of the same
   * API does not end the wait, or a client that pipelines fetches would get empty responses forever.
   */
  #endLongPoll(): void {
    const last = this.#inFlight.at(-1);
    if (last?.longPoll !== undefined && this.#waiting.some(({ api }) => api !== last.request.api)) last.longPoll.abort();
  }

  /** Whether the request may start now. Only Produce requests overlap, up to the in-flight limit, above which a batch would be refused. */
  #mayBegin({ api, bytes }: Request): boolean {
    const last = this.#inFlight.at(-1);
    // While the client is behind in reading, only Produce may start, because only its responses are certain to be small.
    if (last === undefined) return api.key === produce.key || this.#options.isBackedUp?.() !== true;
    const areProduced = last.request.api.key === produce.key && api.key === produce.key;
    return areProduced && !this.isHeld && this.#inFlightBytes + bytes <= this.#options.operations.broker.config.queuedMaxRequestBytes;
  }

  #hasTurn({ api }: Request): boolean {
    const { turns } = this.#options;
    if (turns === undefined || !takesTurns(api)) return true;
    if (this.#turn === 'awaited') return false;
    const hasTurn = this.#turn === 'granted' || turns.enter(this.#granted, this.#lastCostMs);
    this.#turn = hasTurn ? 'none' : 'awaited';
    if (hasTurn) this.#lastCostMs = 0;
    return hasTurn;
  }

  readonly #granted = (): void => {
    this.#turn = 'granted';
    this.#begin();
  };

  /** Runs a synchronous part of a request, and charges its time to the client's quota and to this turn of the event loop. */
  #timed<T>(api: Api, caller: Caller, baseMs: number, work: () => T): T {
    const { turns, operations } = this.#options;
    if (turns === undefined || !takesTurns(api)) return this.throttle.timed(caller, baseMs, work);
    const sinceMs = operations.broker.environment.monotonicMs();
    const result = this.throttle.timed(caller, baseMs, work);
    const ms = operations.broker.environment.monotonicMs() - sinceMs;
    this.#lastCostMs = (this.#lastCostMs ?? 0) + ms;
    turns.spend(ms);
    return result;
  }

  /** Whether a quota delays the request. A login is never throttled, because the old login could expire meanwhile. */
  #isThrottled({ api, clientId }: Request): boolean {
    if (this.login.current === undefined || api.key === SASL_HANDSHAKE || api.key === SASL_AUTHENTICATE) return false;
    const quota = byteQuotaOf(api);
    if (quota !== undefined) this.throttle.join(this.#callerOf(clientId), quota);
    return this.throttle.holds(() => this.#begin());
  }

  async #execute(inFlight: InFlightRequest): Promise<void> {
    const { broker } = this.#options.operations;
    const { request } = inFlight;
    const counts = broker.requests.of({ name: request.api.name, parent: { name: 'Kafka' } });
    const sinceMs = broker.environment.monotonicMs();
    counts.inFlight++;
    try {
      if (!this.#inTime.has(request)) this.login.checkNotExpired(request.api.key);
      const call = this.#callOf(inFlight);
      const { body, error } = await this.#handle(request, call);
      counts.completed(error);
      inFlight.response = body === undefined ? [] : this.#encode(request, call, body, sinceMs);
    } catch (error) {
      // End the connection. With this response missing, the client could not match later responses to their requests.
      inFlight.response = error instanceof Error ? error : new Error(messageOf(error));
    }
    request.budget.close();
    counts.inFlight--;
    counts.latencies.record(broker.environment.monotonicMs() - sinceMs);
    this.#respondInOrder();
  }

  /** Encodes a response, and adds how long the connection is now throttled (KIP-219). */
  #encode(request: Request, { caller }: KafkaCall, body: unknown, sinceMs: number): readonly Uint8Array[] {
    if (changesTopics(request.api)) this.throttle.take(caller, 'controller_mutation_rate', 0);
    const throttleTimeMs = this.#throttleTimeMs(request, sinceMs);
    return this.#timed(request.api, caller, 0, () =>
      encodeResponse(request, throttleTimeMs === 0 ? body : { ...(body as object), throttleTimeMs }),
    );
  }

  /**
   * Returns the throttle time for a response: the quota's delay, or the pause that {@link pacing} asks of a producer with many small
   * batches, whichever is longer.
   */
  #throttleTimeMs({ api, message, bytes }: Request, sinceMs: number): number {
    const delayMs = this.throttle.waitMs;
    if (!this.pacing.hasBacklog || api.key !== produce.key) return delayMs;
    const { environment, config, requests } = this.#options.operations.broker;
    const { topicData, timeoutMs, transactionalId } = message as ProduceRequest;
    const batches = topicData.reduce((count, { partitionData }) => count + partitionData.length, 0);
    const tookMs = environment.monotonicMs() - sinceMs;
    const answered = { batches, bytes, tookMs, timeoutMs, isTransactional: Boolean(transactionalId), pending: this.appends.pending };
    const pauseMs = this.pacing.answered(answered, config.connections.maxPauseMs);
    if (pauseMs > delayMs) requests.producePauses++;
    return Math.max(pauseMs, delayMs);
  }

  async #handle(request: Request, call: KafkaCall): Promise<{ readonly body: unknown; readonly error?: { readonly code: number } }> {
    const { api, decode } = request;
    const { message, refusal } = decode === undefined ? request : this.#timed(api, call.caller, 0, decode);
    try {
      if (refusal !== undefined) throw expectsNoResponse(request) ? new UnansweredRequestError(refusal.message) : refusal;
      return { body: await this.#timed(api, call.caller, REQUEST_MS, () => api.handle(message, call)) };
    } catch (thrown) {
      if (thrown instanceof UnansweredRequestError) throw thrown;
      const error = kafkaError(this.#options.operations.broker, thrown);
      return { body: api.refuse(error, message, call), error: { code: error.errorCode } };
    }
  }

  #callOf(inFlight: InFlightRequest): KafkaCall {
    const { api, clientId, version, budget } = inFlight.request;
    // This object must have no getters. V8 puts them in its old generation, where they would retain each request until a full collection.
    return {
      caller: this.#callerOf(clientId),
      budget,
      signal: this.signal,
      longPollSignal: () => {
        inFlight.longPoll ??= new AbortController();
        return inFlight.longPoll.signal;
      },
      untilTurn: (estimatedMs) => this.#options.turns?.resume(estimatedMs),
      timeoutMs: 0,
      forwarded: false,
      isLenient: isLenient(api, version),
      version,
      operations: this.#options.operations,
      apis,
      session: this,
      afterResponse: (release) => inFlight.releases.push(release),
    };
  }

  #respondInOrder(): void {
    for (let first = this.#inFlight[0]; first?.response !== undefined; first = this.#inFlight[0]) {
      this.#inFlight.shift();
      const { request, response, releases } = first;
      this.#bytes -= request.bytes;
      this.#inFlightBytes -= request.bytes;
      const sent = () => {
        for (const release of releases) release();
      };
      if (response instanceof Error) this.#fail(response);
      else if (response.length === 0) this.#options.unanswered?.();
      if (this.#isClosed || response instanceof Error || response.length === 0) sent();
      else this.#options.sendResponse(response, sent);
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
    // The caller is anonymous before the login, when only ApiVersions and SASL requests are served.
    const { principal = ANONYMOUS, byDelegationToken = false, claim } = this.login.current ?? {};
    const known = this.#caller;
    const isSameLogin = known?.principal === principal && known.byDelegationToken === byDelegationToken && known.claim === claim;
    if (isSameLogin && known.clientId === clientId) return known;
    this.#options.clientIdChanged?.(clientId);
    this.#caller = { principal, byDelegationToken, claim, host: this.#host, clientId, listener: this.#options.listener };
    return this.#caller;
  }
}

function expectsNoResponse({ api, message }: Request): boolean {
  return api.key === produce.key && (message as ProduceRequest).acks === 0;
}
