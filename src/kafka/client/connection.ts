/** A connection to one broker of a source cluster. */

import { abortable, abortError, throwIfAborted } from '../../base/abort.ts';
import { type FlotillaError, sentenceOf } from '../../base/errors.ts';
import { withAnySignal } from '../../base/linked-signals.ts';
import { pause } from '../../base/pause.ts';
import { RELEASE } from '../../base/release.ts';
import { MIN_FEATURE_LEVEL } from '../../metadata/feature-levels.ts';
import { apiVersions } from '../api/api-versions.ts';
import { fetch } from '../api/fetch.ts';
import { linkCall } from '../api/link-call.ts';
import { listOffsets } from '../api/list-offsets.ts';
import { metadata } from '../api/metadata.ts';
import type { Api, ApiDefinition } from '../api.ts';
import { NO_ERROR } from '../errors.ts';
import { CLUSTER_FEATURE } from '../features.ts';
import type { Read, Type, Written } from '../wire/codec.ts';
import { closedError, type ErrorFields, isSourceFailure, refusalText, SourceError, type SourceErrorDetails } from './errors.ts';
import { type ExchangeOptions, Exchanges, type ResponseLimits } from './exchanges.ts';
import type { PrepareLogin } from './mechanisms.ts';
import { logIn } from './sasl.ts';
import type { Address } from './transport.ts';

/** Any message type of Kafka's wire protocol. */
export type AnyType = Type<unknown, never>;
/** An API definition with its request and response types, so that {@link Connection.send} is type-checked. */
export type TypedApi<Q extends AnyType, R extends AnyType> = ApiDefinition<Q, R> & Api;

const MAX_RESPONSE_BYTES = 128 << 20;
/** The largest response while versions are negotiated and the login runs. */
const MAX_SETUP_BYTES = 1 << 20;
/** The first version of ApiVersions whose response lists the cluster's features. */
const FEATURES_SINCE = 3;
const UNSUPPORTED_VERSION = 35;
/** A login is renewed after this fraction of its session's lifetime, as in Kafka's Java client. */
const RENEW_SHARE = 0.85;
/** The lowest API versions that a source must offer. They are those of Kafka 2.1, which added leader epochs to these requests. */
const REQUIRED_VERSIONS: readonly (readonly [Api, number])[] = [
  [metadata, 7],
  [fetch, 10],
  [listOffsets, 4],
];
const TOO_OLD_ADVICE =
  'If it is Apache Kafka, upgrade it to Kafka 2.1 or later. For a service that you cannot upgrade, such as Azure Event Hubs, copy with MirrorMaker, which gives the records new offsets.';

export interface ConnectionOptions extends ExchangeOptions {
  readonly requestTimeoutMs: number;
  readonly setupTimeoutMs: number;
  /** Gets the credentials for each SASL login. Undefined if the connection does not use SASL. */
  readonly prepareLogin: PrepareLogin | undefined;
}

export interface SendOptions extends Partial<ResponseLimits> {
  /** The version of the API to send. Default: the highest that both sides know ({@link Connection.versionOf}). */
  readonly version?: number | undefined;
}

/**
 * Negotiates the API versions, logs in, and then sends requests. It delays requests while the broker throttles it, and while it renews its
 * login.
 *
 * A connection is opening until {@link ready} resolves, then open, and finally ended. Any failure of the stream or of a login ends it for
 * good, and fails all its requests. It never reconnects; its owner opens a new one.
 */
export class Connection {
  readonly address: Address;
  /** Resolves once requests can be sent. @throws LINK_SOURCE_FAILED, CLOSED. */
  readonly ready: Promise<void>;
  readonly #options: ConnectionOptions;
  readonly #exchanges: Exchanges;
  readonly #ended = new AbortController();
  #versions = new Map<number, { readonly minVersion: number; readonly maxVersion: number }>();
  #isFlotilla = false;
  #renewAtMs = Number.POSITIVE_INFINITY;
  /** Set while the login is being renewed. Requests wait for it, because Kafka accepts no other request in the middle of a login. */
  #renewal: Promise<void> | undefined;

  constructor(address: Address, options: ConnectionOptions) {
    this.address = address;
    this.#options = options;
    this.#exchanges = new Exchanges(address, options);
    this.ready = this.#open();
    this.ready.catch((error: FlotillaError) => this.#exchanges.end(error));
  }

  get isOpen(): boolean {
    return this.#exchanges.failure === undefined;
  }

  /** True if the source is a Flotilla, and so has the LinkCall API. */
  get isFlotilla(): boolean {
    return this.#isFlotilla;
  }

  /** The highest version that both sides know, up to `atMost`. Undefined if there is none. */
  versionOf({ key, versions: [first, last] }: Api, atMost = last): number | undefined {
    if (key === linkCall.key) return this.isFlotilla ? 0 : undefined;
    const { minVersion = 0, maxVersion = -1 } = this.#versions.get(key) ?? {};
    const version = Math.min(last, atMost, maxVersion);
    return version >= Math.max(first, minVersion) ? version : undefined;
  }

  /** Sends a request, and returns the response without checking its error codes. @throws LINK_SOURCE_FAILED, ABORTED, CLOSED. */
  async send<Q extends AnyType, R extends AnyType>(
    api: TypedApi<Q, R>,
    request: Written<Q>,
    signal: AbortSignal,
    { version = this.versionOf(api), ...limits }: SendOptions = {},
  ): Promise<Read<R>> {
    if (version === undefined) throw this.error(`does not offer ${api.name} in a version that this broker knows.`);
    const { environment, requestTimeoutMs } = this.#options;
    const waitMs = this.#exchanges.throttledUntilMs - environment.monotonicMs();
    if (waitMs > 0) await withAnySignal([signal, this.#ended.signal], (stop) => pause(environment, waitMs, stop, abortError));
    if (environment.monotonicMs() >= this.#renewAtMs) this.#renew();
    while (this.#renewal !== undefined) await abortable(this.#renewal, signal);
    throwIfAborted(signal);
    const all = { timeoutMs: requestTimeoutMs, maxBytes: MAX_RESPONSE_BYTES, ...limits };
    return abortable(this.#exchanges.exchange(api, version, request, all) as Promise<Read<R>>, signal);
  }

  /**
   * Throws if the response has a top-level error code. `what` describes the request for the message: 'to fetch' gives "The source at
   * HOST:PORT refuses to fetch". @throws LINK_SOURCE_FAILED.
   */
  check(what: string, response: ErrorFields): void {
    if (response.errorCode !== NO_ERROR) throw this.error(refusalText(what, response));
  }

  /** Creates an error for this broker. `problem` continues the sentence "The source at HOST:PORT". */
  error(problem: string, details?: SourceErrorDetails): FlotillaError {
    return new SourceError(this.address, problem, details);
  }

  /** Ends the connection, and fails the requests in flight with `error`. */
  close(error = closedError()): void {
    this.#exchanges.end(error);
    this.#ended.abort(error);
  }

  async #open(): Promise<void> {
    const closeAdvice =
      "Check that this is the port for Kafka's clients, that security.protocol fits it, and that it runs Kafka 2.1 or later.";
    const limits = { timeoutMs: this.#options.setupTimeoutMs, maxBytes: MAX_SETUP_BYTES, closeAdvice };
    const ask = (version: number) => this.#exchanges.exchange(apiVersions, version, SOFTWARE, limits) as Promise<ApiVersionsResponse>;
    const first = await ask(FEATURES_SINCE);
    const response = first.errorCode === UNSUPPORTED_VERSION ? await ask(0) : first;
    this.check('to list its versions', response);
    this.#versions = new Map(response.apiKeys.map((range) => [range.apiKey, range]));
    const level = readFlotillaLevel(response);
    if (level !== undefined && level < MIN_FEATURE_LEVEL)
      throw this.error(`is a Flotilla at feature level ${level}, and a link needs level ${MIN_FEATURE_LEVEL}. Upgrade it.`);
    this.#isFlotilla = level !== undefined;
    for (const [api, needed] of REQUIRED_VERSIONS) {
      const offered = this.#versions.get(api.key)?.maxVersion;
      if (offered === undefined) throw this.error(`does not offer ${api.name}. Name the port for clients, and not a controller's.`);
      if (offered < needed)
        throw this.error(`offers ${api.name} only up to version ${offered}, and a link needs version ${needed}. ${TOO_OLD_ADVICE}`, {
          reason: 'too-old',
        });
    }
    await this.#logIn();
  }

  /** Starts a new login on the open connection. If it fails, the connection ends, and the waiting requests get its error. */
  #renew(): void {
    this.#renewAtMs = Number.POSITIVE_INFINITY;
    this.#renewal = this.#logIn()
      .catch((error: FlotillaError) => this.close(error))
      .finally(() => {
        this.#renewal = undefined;
      });
  }

  async #logIn(): Promise<void> {
    const { prepareLogin, environment, setupTimeoutMs } = this.#options;
    if (prepareLogin === undefined) return;
    const limits = { timeoutMs: setupTimeoutMs, maxBytes: MAX_SETUP_BYTES, closeAdvice: 'Its log may say why it refuses the login.' };
    let sentMs = 0;
    const ask = (api: Api, request: unknown) => {
      sentMs = environment.monotonicMs();
      return this.#exchanges.exchange(api, this.versionOf(api) ?? 0, request, limits);
    };
    try {
      const login = await abortable(prepareLogin(this.address), this.#ended.signal).catch((error: unknown) => {
        throw this.error(`needs a login, which this broker cannot prepare. ${sentenceOf(error)}`, { cause: error });
      });
      const lifetimeMs = await logIn(this.address, login, ask);
      if (lifetimeMs > 0) this.#renewAtMs = sentMs + lifetimeMs * RENEW_SHARE;
    } catch (error) {
      if (this.#exchanges.failure !== undefined) throw this.#exchanges.failure;
      throw isSourceFailure(error) ? error : this.error(`needs a login, which has failed. ${sentenceOf(error)}`);
    }
  }
}

const SOFTWARE = { clientSoftwareName: 'flotilla-link', clientSoftwareVersion: RELEASE };

type ApiVersionsResponse = Read<typeof apiVersions.response>;

function readFlotillaLevel({ finalizedFeatures }: ApiVersionsResponse): number | undefined {
  return finalizedFeatures.find(({ name }) => name === CLUSTER_FEATURE)?.maxVersionLevel;
}
