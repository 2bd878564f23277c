/**
 * Queries between instances, over HTTP. A query is a GET with two headers, so no framework's body parser gets in its way.
 *
 * - `flotilla-query` is the hex of the UTF-8 of `{ query, atMs, nonce }`.
 * - `flotilla-signature` is the HMAC-SHA-256 of that header, under the key of the instance that is asked.
 *
 * The response is 200 with the entries as JSON, and the HMAC of the request's signature and the body. An instance draws its key when it
 * starts, and gives it only to the members of its group. So each side knows that the other may join the application. The messages are not
 * encrypted unless the URL is `https`.
 */
import type { Cryptography } from '../../base/cryptography.ts';
import type { Clock } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { bytesOf, textOf } from '../state/binary.ts';
import type { StoreEntry } from '../state/disk.ts';
import type { Query } from './answer.ts';

/** The part of Node's IncomingMessage that the HTTP handler for queries reads. */
export interface QueryRequest {
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
}
/** The part of Node's ServerResponse through which the HTTP handler for queries responds. */
export interface QueryResponse {
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body: string): unknown;
}

/** The part of the standard `fetch` with which an instance sends a query to another. */
export type Fetch = (
  url: string,
  options: { readonly headers: Record<string, string>; readonly signal: AbortSignal; readonly redirect: 'error' },
) => Promise<{ readonly status: number; readonly headers: { get(name: string): string | null }; text(): Promise<string> }>;

const QUERY = 'flotilla-query';
const SIGNATURE = 'flotilla-signature';
/** The maximum age of a request. It limits replays, and is long enough for clocks that differ. */
const MAX_AGE_MS = 300_000;
/** Node refuses headers above 16 KiB. */
const MAX_HEADER_CHARS = 15_000;

/** Signs and sends this instance's queries to others, and verifies and answers theirs. */
export class QueryWire {
  /** The HMAC key with which other instances must sign their queries to this one. */
  readonly key: string;
  readonly #cryptography: Cryptography;
  readonly #clock: Clock;
  readonly #fetch: Fetch;

  constructor(cryptography: Cryptography, clock: Clock, fetch: Fetch) {
    this.key = cryptography.randomBytes(32).toHex();
    this.#cryptography = cryptography;
    this.#clock = clock;
    this.#fetch = fetch;
  }

  /** Asks another instance. Throws INVALID_REQUEST if the query is too long. Any other error is worth a retry. */
  async ask(url: string, key: string, query: Query, signal: AbortSignal): Promise<StoreEntry[]> {
    const nonce = this.#cryptography.randomBytes(8).toHex();
    const header = new TextEncoder().encode(JSON.stringify({ query, atMs: this.#clock.wallMs(), nonce })).toHex();
    if (header.length > MAX_HEADER_CHARS) throw new FlotillaError('INVALID_REQUEST', 'The key is too long to ask another instance for it.');
    const signature = this.#sign(key, header);
    const response = await this.#fetch(url, { headers: { [QUERY]: header, [SIGNATURE]: signature }, signal, redirect: 'error' });
    const body = await response.text();
    const isSigned = this.#matches(response.headers.get(SIGNATURE), key, signature + body);
    if (response.status === 200 && isSigned) return JSON.parse(body);
    throw new Error(`${url} answered ${response.status}${isSigned ? `: ${body}` : ' without a signature. Is the handler mounted there?'}`);
  }

  /** Answers another instance. `answer` rejects if this instance cannot. */
  async serve({ headers }: QueryRequest, response: QueryResponse, answer: (query: Query) => Promise<StoreEntry[]>): Promise<void> {
    const header = headers[QUERY];
    const signature = headers[SIGNATURE];
    const send = (status: number, body: string, more: Record<string, string> = {}) => {
      response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store', ...more });
      response.end(body);
    };
    if (typeof header !== 'string' || !this.#matches(signature, this.key, header))
      return send(403, 'Only instances of the application may ask.');
    const [status, body] = await this.#respond(header, answer);
    send(status, body, { [SIGNATURE]: this.#sign(this.key, signature + body) });
  }

  async #respond(header: string, answer: (query: Query) => Promise<StoreEntry[]>): Promise<[status: number, body: string]> {
    try {
      const bytes = Uint8Array.fromHex(header);
      const { query, atMs } = JSON.parse(textOf(bytes)) as { readonly query: Query; readonly atMs: number };
      if (Math.abs(this.#clock.wallMs() - atMs) > MAX_AGE_MS)
        return [403, 'The clocks of the two instances differ by more than 5 minutes.'];
      return [200, JSON.stringify(await answer(query))];
    } catch (error) {
      return [503, messageOf(error)];
    }
  }

  #sign(key: string, text: string): string {
    return this.#cryptography.hmac('sha256', key, text).toHex();
  }

  #matches(signature: unknown, key: string, text: string): boolean {
    return typeof signature === 'string' && this.#cryptography.equal(bytesOf(signature), bytesOf(this.#sign(key, text)));
  }
}
