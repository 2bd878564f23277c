/** Sends HTTP requests over connections that are kept open. It follows no redirect, since requests carry credentials. */
import http from 'node:http';
import https from 'node:https';
import { type Abortable, onAbort } from '../../base/abort.ts';
import { RemoteStorageError } from '../../base/object-store.ts';

export interface HttpRequest {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly url: URL;
  readonly headers: http.OutgoingHttpHeaders;
  readonly parts?: readonly Uint8Array[] | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  /** It has its ArrayBuffer to itself. */
  readonly body: Uint8Array;
}

/** `timeout` closes an idle connection before a server would, which could reset a request. */
const CONNECTIONS = { keepAlive: true, maxSockets: 128, timeout: 4_000 };
const MAX_BODY_BYTES = 2 ** 30;

/** Mistakes that no retry mends, by Node's error codes. */
const MISTAKES: readonly (readonly [RegExp, string])[] = [
  [/ENOTFOUND/, "DNS does not know that name. Check the store's URL, region and endpoint."],
  [/ALTNAME/, 'Its certificate is for another name. Check flotilla.remote.storage.endpoint and .path.style.'],
  [/CERT_(?:HAS_EXPIRED|NOT_YET_VALID)/, "Its certificate is not valid now. Renew it, or correct this machine's clock."],
  [/CERT|UNABLE_TO_VERIFY/, 'Its certificate is not trusted. Name its authority in flotilla.remote.storage.ca.location.'],
  [/EPROTO|WRONG_VERSION|PACKET_LENGTH/, 'The TLS handshake failed. If the server has no TLS, begin the endpoint with http://.'],
];

export class HttpClient {
  readonly #plain = new http.Agent(CONNECTIONS);
  readonly #secure: https.Agent;

  /** `ca` is PEM text, and replaces the public authorities. */
  constructor(ca?: string) {
    this.#secure = new https.Agent({ ...CONNECTIONS, ...(ca !== undefined && { ca }) });
  }

  /** Resolves whatever the status. Rejects with a RemoteStorageError if no whole answer comes. */
  async send({ method, url, headers, parts = [] }: HttpRequest, signal: Abortable): Promise<HttpResponse> {
    const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
    const giveUp = () => reject(new Error('no answer in time'));
    const stopListening = onAbort(signal, giveUp);
    let request: http.ClientRequest | undefined;
    try {
      if (signal.aborted) throw new Error('given up');
      const [protocol, agent] = url.protocol === 'https:' ? [https, this.#secure] : [http, this.#plain];
      request = protocol.request(url, { method, headers, agent }, (response) => read(response).then(resolve, reject));
      request.on('error', reject);
      for (const part of parts) request.write(part);
      request.end();
      const response = await promise;
      // A server may refuse an upload early, and never read the rest.
      if (response.status >= 300 && parts.length > 0) request.destroy();
      return response;
    } catch (error) {
      request?.destroy();
      throw unreachable(url, error as Error);
    } finally {
      stopListening();
    }
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }
}

async function read(response: http.IncomingMessage): Promise<HttpResponse> {
  const { statusCode: status = 0, headers } = response;
  let body = allocate(Number(headers['content-length'] ?? 0));
  let filled = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    if (filled + chunk.length > body.length) {
      const larger = allocate(2 * filled + chunk.length);
      larger.set(body);
      body = larger;
    }
    body.set(chunk, filled);
    filled += chunk.length;
  }
  return { status, headers, body: filled === body.length ? body : body.slice(0, filled) };
}

function allocate(length: number): Uint8Array {
  if (length > MAX_BODY_BYTES) throw new Error('the answer is too large');
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
}

function unreachable({ origin }: URL, error: NodeJS.ErrnoException): RemoteStorageError {
  const code = error.code ?? error.message;
  const [, mistake] = MISTAKES.find(([codes]) => codes.test(code)) ?? [];
  const advice = mistake ?? 'Check that the server runs, and that this machine may connect to it.';
  return new RemoteStorageError(mistake === undefined ? 'unavailable' : 'refused', `A request to ${origin} failed (${code}). ${advice}`);
}
