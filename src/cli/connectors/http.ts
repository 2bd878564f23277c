/** Sends one HTTP request, and tells a server that was not reached from one that may have received the request. */
import { request as plainRequest, type RequestOptions } from 'node:http';
import { request as secureRequest } from 'node:https';
import { abortError } from '../../base/abort.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { TlsOptions } from '../../client/index.ts';
import { CONNECT_CALL_MS } from '../../contracts/connect-http.ts';
import { AdvisedError } from '../failures.ts';

export interface Request {
  readonly method: string;
  /** With the query. It follows the path of the server's URL. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
  readonly tls: TlsOptions | undefined;
  readonly signal: AbortSignal;
  /** Default: whether the method is GET. */
  readonly isReadOnly?: boolean | undefined;
  /** Whether the answer must end in time. Default: true. */
  readonly hasDeadline?: boolean | undefined;
}

export interface Answer {
  readonly status: number;
  /** Read it at once, because only that closes the connection. It throws as {@link send} does. */
  readonly chunks: AsyncIterable<Buffer>;
}

/** Nothing was sent, so another server may get the request. */
export class NotConnected extends FlotillaError {}

const CONNECT_MS = 5_000;
/** The deadlines of the worker and the broker come first, because they know more about the reason. A broker may also wait for a worker. */
const ANSWER_MS = CONNECT_CALL_MS + 60_000;
/** Without it, a quiet query would wait for ever on a machine that is gone. */
const KEEP_ALIVE_MS = 30_000;
const MAX_ANSWER_BYTES = 64 << 20;

/** Resolves when the answer begins. Follows no redirect. @throws NotConnected; FlotillaError NETWORK_EXCEPTION, ABORTED */
export function send(server: URL, given: Request): Promise<Answer> {
  const { method, path, headers, body, tls, signal, isReadOnly = method === 'GET', hasDeadline = true } = given;
  const hasTls = server.protocol === 'https:';
  // On a connection that is reused, a failure would not tell whether the server has received the request.
  const options = { method, path: server.pathname.replace(/\/+$/, '') + path, headers, signal, agent: false };
  const request = hasTls ? secureRequest(server, { ...options, ...tls } as RequestOptions) : plainRequest(server, options);
  const { promise, resolve, reject } = Promise.withResolvers<Answer>();
  let stage: 'connect' | 'handshake' | 'answer' | 'body' = 'connect';
  let timeout: Error | undefined;
  const failureOf = (error: unknown) => {
    const reason = sentenceOf(timeout ?? (error instanceof AggregateError ? error.errors[0] : error)).trim();
    if (signal.aborted) return abortError(signal);
    if (stage === 'connect') return new NotConnected('BROKER_NOT_AVAILABLE', `${server.host}: ${reason}`);
    if (stage === 'handshake') return new NotConnected('SSL_HANDSHAKE_FAILED', `TLS with ${server.host} failed: ${reason}`);
    const effect = isReadOnly ? '' : ' The call may have taken effect, so check before you repeat it.';
    const advice = hasTls || stage === 'body' ? '' : ' If the port uses TLS, add --tls or --ca FILE, or https:// to --url.';
    return new AdvisedError('NETWORK_EXCEPTION', `${server.host} gave no complete answer: ${reason}${effect}${advice}`);
  };
  const giveUpAfter = (ms: number) =>
    setTimeout(() => {
      timeout = new Error(`Timed out after ${ms / 1_000} s.`);
      request.destroy(timeout);
    }, ms);
  let timer = giveUpAfter(CONNECT_MS);
  request.once('socket', (socket) => {
    socket.once('connect', () => {
      stage = 'handshake';
    });
    socket.once(hasTls ? 'secureConnect' : 'connect', () => {
      stage = 'answer';
      clearTimeout(timer);
      if (hasDeadline) timer = giveUpAfter(ANSWER_MS);
      else socket.setKeepAlive(true, KEEP_ALIVE_MS);
      request.end(body);
    });
  });
  async function* chunksOf(response: AsyncIterable<Buffer>) {
    try {
      yield* response;
    } catch (error) {
      throw failureOf(error);
    } finally {
      request.destroy();
    }
  }
  request.on('error', (error) => reject(failureOf(error))).once('close', () => clearTimeout(timer));
  request.once('response', (response) => {
    stage = 'body';
    resolve({ status: response.statusCode ?? 0, chunks: chunksOf(response) });
  });
  return promise;
}

export async function wholeText({ chunks }: Answer): Promise<string> {
  const all: Buffer[] = [];
  let size = 0;
  for await (const chunk of chunks) {
    size += chunk.length;
    if (size > MAX_ANSWER_BYTES) throw new AdvisedError('NETWORK_EXCEPTION', `The answer has more than ${MAX_ANSWER_BYTES >> 20} MiB.`);
    all.push(chunk);
  }
  return Buffer.concat(all).toString();
}
