/** Implements `System.http`. It uses Node's own client, because `fetch` cannot be told which addresses to connect to. */
import { Agent, type ClientRequest, type IncomingMessage, request as plainRequest } from 'node:http';
import { Agent as SecureAgent, request as secureRequest } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { abortable, abortError, onAbort, throwIfAborted } from '../../base/abort.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { ConnectorError, type HttpAnswer, type HttpRequest, isOutage, OutageError } from '../../connect/index.ts';
import type { HostLimits } from './hosts.ts';

const TIMEOUT_MS = 30_000;
const MAX_BYTES = 64 << 20;
/** Below the 5 s after which Node's and Apache's servers close an idle connection, so that a request seldom meets a closing one. */
const IDLE_MS = 4_000;

export class HttpClient {
  readonly #hosts: HostLimits;
  readonly #plain = new Agent({ keepAlive: true, timeout: IDLE_MS });
  readonly #secure = new SecureAgent({ keepAlive: true, timeout: IDLE_MS });

  constructor(hosts: HostLimits) {
    this.#hosts = hosts;
  }

  async request(request: HttpRequest): Promise<HttpAnswer> {
    const { timeoutMs = TIMEOUT_MS, signal: given } = request;
    const url = URL.parse(request.url);
    if (url === null || !/^https?:$/.test(url.protocol))
      throw new ConnectorError('The address is not a URL that begins with http:// or https://.');
    throwIfAborted(given);
    // `AbortSignal.timeout` would hold each request's memory until its time is up.
    const over = new AbortController();
    const timer = setTimeout(() => over.abort(), Math.min(timeoutMs, 2 ** 31 - 1));
    const release = given && onAbort(given, () => over.abort());
    try {
      const response = await this.#send(url, request, over.signal, () => timer.refresh());
      const headers = Object.fromEntries(Object.entries(response.headers).map(([name, value]) => [name, String(value)]));
      return { status: response.statusCode ?? 0, headers, body: await bodyOf(response, request.maxBytes ?? MAX_BYTES, url.origin) };
    } catch (cause) {
      if (given?.aborted) throw abortError(given);
      if (over.signal.aborted) throw new OutageError(`${url.origin} did not answer within ${timeoutMs} ms.`);
      if (cause instanceof FlotillaError) throw cause;
      const reason = messageOf(cause instanceof AggregateError ? cause.errors[0] : cause);
      if (isOutage(cause)) throw new OutageError(`${url.origin} cannot be reached: ${reason}.`, { cause });
      throw new ConnectorError(`The request to ${url.origin} failed: ${reason}.`);
    } finally {
      clearTimeout(timer);
      release?.();
      // A server may answer before it has the whole body.
      if (request.chunks !== undefined) over.abort();
    }
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }

  async #send(
    url: URL,
    { method = 'GET', headers, body, chunks, tls, connectTimeoutMs }: HttpRequest,
    signal: AbortSignal,
    onProgress: () => void,
  ): Promise<IncomingMessage> {
    const isSecure = url.protocol === 'https:';
    const port = Number(url.port || (isSecure ? 443 : 80));
    // Node does not look an address up, so it is checked here.
    if (isIP(url.hostname.replace(/^\[|\]$/g, '')) !== 0) await this.#hosts.addresses(url.hostname, port);
    const lookup: LookupFunction = (host, { all }, done) => {
      const answer = (found: { address: string; family: number }[]) =>
        all ? done(null, found) : done(null, found[0]?.address ?? '', found[0]?.family);
      this.#hosts.addresses(host, port).then(answer, (error) => done(error, []));
    };
    const { ca, cert, key, passphrase } = tls ?? {};
    const length = body === undefined ? {} : { 'content-length': Buffer.byteLength(body) };
    const options = { method, headers: { ...headers, ...length }, signal, lookup, ca, cert, key, passphrase };
    const sent = isSecure ? secureRequest(url, { ...options, agent: this.#secure }) : plainRequest(url, { ...options, agent: this.#plain });
    if (connectTimeoutMs !== undefined) {
      const giveUp = () => sent.socket?.connecting && sent.destroy(new OutageError(`${url.origin} did not accept a connection in time.`));
      const timer = setTimeout(giveUp, connectTimeoutMs);
      sent.once('close', () => clearTimeout(timer));
    }
    return new Promise((resolve, reject) => {
      // After an upgrade, the request closes with neither a response nor an error.
      sent.on('close', () => reject(new OutageError(`${url.origin} closed the connection without an answer.`)));
      sent.on('response', resolve).on('error', reject);
      if (chunks === undefined) sent.end(body);
      else sendChunks(sent, chunks, signal, onProgress).catch(reject);
    });
  }
}

async function sendChunks(sent: ClientRequest, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal, onProgress: () => void) {
  for await (const chunk of chunks) {
    await abortable(new Promise((written) => sent.write(chunk, written)), signal);
    if (sent.destroyed) return;
    onProgress();
  }
  sent.end();
}

async function bodyOf(response: IncomingMessage, maxBytes: number, origin: string): Promise<Uint8Array> {
  const tooLarge = () => new ConnectorError(`The answer of ${origin} has more than ${maxBytes} bytes.`);
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > maxBytes) throw tooLarge();
    chunks.push(chunk);
  }
  const body = Buffer.concat(chunks);
  if (size === 0 || response.headers['content-encoding']?.toLowerCase() !== 'gzip') return body;
  return promisify(gunzip)(body, { maxOutputLength: maxBytes }).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ERR_BUFFER_TOO_LARGE' ? tooLarge() : error;
  });
}
