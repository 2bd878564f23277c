/** Sends requests and opens WebSockets to one broker, using its URL and the credentials. */
import { FlotillaError, sentenceOf } from '../base/errors.ts';
import { abortedError, parseRefusal } from './errors.ts';
import { parse, stringify, toBase64 } from './json.ts';

export interface ConnectOptions {
  /** The URL of any broker, or of a proxy with its path prefix. Example: `https://kafka.example.com:7101`. */
  readonly url: string;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** A bearer token. A function is called before each request and connection, so it can renew the token. */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /** Aborts `connect`. */
  readonly signal?: AbortSignal | undefined;
}

/** The request timeout. It is longer than a broker takes for a search or a send. */
const REQUEST_MS = 60_000;

export class Link {
  readonly #base: string;
  readonly #options: ConnectOptions;

  constructor(options: ConnectOptions) {
    const { url, username, password, token } = Object(options) as ConnectOptions;
    if (!/^https?:\/\/[^/?#@\s]+(?:\/[^?#\s]*)?$/i.test(url))
      throw new FlotillaError('INVALID_REQUEST', "Give a url without a login or a query: connect({ url: 'http://127.0.0.1:7101' }).");
    if ((username === undefined) !== (password === undefined) || (username !== undefined && token !== undefined))
      throw new FlotillaError('INVALID_REQUEST', 'Give a username with a password, or a token.');
    this.#base = url.replace(/\/+$/, '');
    this.#options = options;
  }

  /** Sends a GET, or a POST if there is a body. Throws {@link RefusedError}, NETWORK_EXCEPTION, REQUEST_TIMED_OUT or ABORTED. */
  async request<Answer>(path: string, query: object, signal: AbortSignal | undefined, body?: unknown): Promise<Answer> {
    const authorization = await this.#authorization();
    const sent = body === undefined ? {} : { method: 'POST', body: stringify(body) };
    // `x-requested-with` suppresses the browser's login dialog.
    const headers = { 'x-requested-with': 'flotilla', 'content-type': 'application/json', ...(authorization && { authorization }) };
    const late = AbortSignal.timeout(REQUEST_MS);
    const failed = (cause: unknown): never => {
      if (signal?.aborted) throw abortedError(signal);
      const doubt = body === undefined ? '' : ' The records may have been appended.';
      if (late.aborted) throw new FlotillaError('REQUEST_TIMED_OUT', `${this.#base} did not answer in ${REQUEST_MS} ms.${doubt}`);
      const advice = "Check the url, and that flotilla.http.allowed.origins lists this page's origin.";
      throw new FlotillaError('NETWORK_EXCEPTION', `Cannot reach ${this.#base}: ${sentenceOf(cause)} ${advice}${doubt}`, { cause });
    };
    const init = { ...sent, headers, signal: signal === undefined ? late : AbortSignal.any([signal, late]) };
    const response = await fetch(this.#urlOf(path, query), init).catch(failed);
    const text = await response.text().catch(failed);
    const answer = response.headers.get('content-type')?.startsWith('application/json') ? parse(text) : undefined;
    if (!response.ok || answer === undefined) throw parseRefusal(answer, response.status);
    return answer as Answer;
  }

  async socket(path: string, query: object): Promise<WebSocket> {
    const authorization = await this.#authorization();
    const login = authorization && btoa(authorization).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
    const protocols = ['flotilla', ...(login ? [`flotilla.authorization.${login}`] : [])];
    return new WebSocket(this.#urlOf(path, query).replace(/^http/i, 'ws'), protocols);
  }

  #urlOf(path: string, query: object): string {
    const pairs = Object.entries(query).flatMap(([name, given]: [string, unknown]) =>
      [given ?? []].flat().map((value): [string, string] => [name, String(value instanceof Date ? value.getTime() : value)]),
    );
    return `${this.#base}/api/${path}${pairs.length === 0 ? '' : `?${new URLSearchParams(pairs)}`}`;
  }

  async #authorization(): Promise<string | undefined> {
    const { username, password, token } = this.#options;
    if (token !== undefined) return `Bearer ${(typeof token === 'string' ? token : await token()).trim()}`;
    return username === undefined ? undefined : `Basic ${toBase64(new TextEncoder().encode(`${username}:${password}`))}`;
  }
}
