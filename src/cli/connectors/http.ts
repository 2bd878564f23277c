/** Sends one HTTP request, and tells a server that was not reached from one that may have received the request. */
import { request as plainRequest, type RequestOptions } from 'node:http';
import { request as secureRequest } from 'node:https';
import { abortError } from '../../base/abort.ts';
import { CONNECT_CALL_MS } from '../../base/connect-http.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { TlsOptions } from '../../client/index.ts';
import { AdvisedError } from '../failures.ts';

export interface Request {
  readonly method: string;
  /** With the query. It follows the path of the server's URL. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
  readonly tls: TlsOptions | undefined;
  readonly signal: AbortSignal;
}

export interface Answer {
  readonly status: number;
  readonly text: string;
}

/** Nothing was sent, so another server may get the request. */
export class NotConnected extends FlotillaError {}

const CONNECT_MS = 5_000;
/** The deadlines of the worker and the broker come first, because they know more about the reason. A broker may also wait for a worker. */
const ANSWER_MS = CONNECT_CALL_MS + 60_000;
const MAX_ANSWER_BYTES = 64 << 20;

/** Follows no redirect. @throws NotConnected; FlotillaError NETWORK_EXCEPTION, ABORTED */
export function send(server: URL, { method, path, headers, body, tls, signal }: Request): Promise<Answer> {
  const hasTls = server.protocol === 'https:';
  // On a connection that is reused, a failure would not tell whether the server has received the request.
  const options = { method, path: server.pathname.replace(/\/+$/, '') + path, headers, signal, agent: false };
  const request = hasTls ? secureRequest(server, { ...options, ...tls } as RequestOptions) : plainRequest(server, options);
  const { promise, resolve, reject } = Promise.withResolvers<Answer>();
  let stage: 'connect' | 'handshake' | 'answer' = 'connect';
  const fail = (error: unknown) => {
    const reason = sentenceOf(error instanceof AggregateError ? error.errors[0] : error).trim();
    if (signal.aborted) reject(abortError(signal));
    else if (stage === 'connect') reject(new NotConnected('BROKER_NOT_AVAILABLE', `${server.host}: ${reason}`));
    else if (stage === 'handshake') reject(new NotConnected('SSL_HANDSHAKE_FAILED', `TLS with ${server.host} failed: ${reason}`));
    else {
      const effect = method === 'GET' ? '' : ' The call may have taken effect, so check before you repeat it.';
      const advice = hasTls ? '' : ' If the port uses TLS, add --tls or --ca FILE, or https:// to --url.';
      reject(new AdvisedError('NETWORK_EXCEPTION', `${server.host} gave no complete answer: ${reason}${effect}${advice}`));
    }
  };
  const giveUpAfter = (ms: number) => setTimeout(() => fail(new Error(`Timed out after ${ms / 1_000} s.`)), ms);
  let timer = giveUpAfter(CONNECT_MS);
  request.once('socket', (socket) => {
    socket.once('connect', () => {
      stage = 'handshake';
    });
    socket.once(hasTls ? 'secureConnect' : 'connect', () => {
      stage = 'answer';
      clearTimeout(timer);
      timer = giveUpAfter(ANSWER_MS);
      request.end(body);
    });
  });
  request.on('error', fail).once('response', (response) => {
    textOf(response).then((text) => resolve({ status: response.statusCode ?? 0, text }), fail);
  });
  return promise.finally(() => {
    clearTimeout(timer);
    request.destroy();
  });
}

async function textOf(response: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response) {
    size += chunk.length;
    if (size > MAX_ANSWER_BYTES) throw new Error(`It has more than ${MAX_ANSWER_BYTES >> 20} MiB.`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
