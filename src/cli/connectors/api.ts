/** Calls Connect's REST API at the bootstrap brokers, which pass it on to a worker, or at the worker of `--url`. */

import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { ErrorCode } from '../../base/errors.ts';
import { printable } from '../../base/format-value.ts';
import { isObject, parseExact } from '../../base/json/exact.ts';
import { AdvisedError, Failure } from '../failures.ts';
import type { Session } from '../session.ts';
import { wholeText } from './http.ts';
import { Servers } from './servers.ts';
import type { ConnectorStatus } from './status.ts';

export interface ApiOptions {
  /** The URL of a worker to call directly, instead of through the brokers. */
  readonly url?: string;
}

const MAX_DEPTH = 64;
const CODES: Readonly<Record<number, ErrorCode>> = {
  400: 'INVALID_REQUEST',
  401: 'SASL_AUTHENTICATION_FAILED',
  403: 'CONNECTOR_AUTHORIZATION_FAILED',
  404: 'RESOURCE_NOT_FOUND',
  409: 'DUPLICATE_RESOURCE',
  413: 'INVALID_REQUEST',
  429: 'THROTTLING_QUOTA_EXCEEDED',
  502: 'NETWORK_EXCEPTION',
  503: 'BROKER_NOT_AVAILABLE',
  504: 'REQUEST_TIMED_OUT',
};

/** Returns `/connectors/NAME` and what follows it. */
export function pathOf(name: string, rest = ''): string {
  return `/connectors/${encodeURIComponent(name.toWellFormed())}${rest}`;
}

/** The client for Connect's REST API. */
export class ConnectApi {
  readonly #servers: Servers;
  readonly #signal: AbortSignal;

  private constructor(servers: Servers, signal: AbortSignal) {
    this.#servers = servers;
    this.#signal = signal;
  }

  /** Creates the API client. @throws UsageError if a login would be exposed */
  static async of(session: Session, { url }: ApiOptions): Promise<ConnectApi> {
    return new ConnectApi(new Servers(await session.target(), url), session.signal);
  }

  /**
   * Calls the API and returns the parsed JSON of the response. A number that a double cannot hold exactly is returned as a JsonNumber. The
   * messages of thrown errors are safe to print on a terminal.
   */
  async call<Result = undefined>(method: string, path: string, json?: unknown): Promise<Result> {
    const headers = { accept: 'application/json' };
    const answer = await this.#servers.send({ method, path, headers, json, signal: this.#signal });
    return resultOf(answer.status, await wholeText(answer), this.#servers.host) as Result;
  }

  /** Posts a call that changes nothing and has no deadline, and yields each line of its answer. A line with an error is thrown. */
  async *lines<Line>(path: string, json: unknown): AsyncGenerator<Line> {
    const request = { method: 'POST', path, headers: {}, json, signal: this.#signal, isReadOnly: true, hasDeadline: false };
    const answer = await this.#servers.send(request);
    const { host } = this.#servers;
    if (answer.status !== 200) resultOf(answer.status, await wholeText(answer), host);
    for await (const text of createInterface({ input: Readable.from(answer.chunks) })) {
      const line = resultOf(answer.status, text, host) as { readonly error_code?: number };
      yield (line.error_code === undefined ? line : resultOf(line.error_code, text, host)) as Line;
    }
  }

  status(name: string): Promise<ConnectorStatus> {
    return this.call('GET', pathOf(name, '/status?details=true'));
  }

  /** Returns the status of each connector that the caller may describe, sorted by name. */
  async statuses(): Promise<ConnectorStatus[]> {
    const all = await this.call<Record<string, { status: ConnectorStatus }>>('GET', '/connectors?expand=status&details=true');
    return Object.values(all)
      .map(({ status }) => status)
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}

function resultOf(status: number, text: string, host: string): unknown {
  const isDone = status >= 200 && status < 300;
  if (text === '' && (status === 202 || status === 204)) return undefined;
  const json = jsonOf(text);
  if (isDone && isObject(json)) return json;
  if (!isObject(json) || typeof json['message'] !== 'string')
    throw new Failure(`${host} has answered with the status ${status}, but not as Kafka Connect does. Check the address.`);
  const message = json['message'].split('\n').map(printable).join('\n  ');
  const advice = status === 404 && message.startsWith('Connector ') ? '\n  `flotilla connect list` shows the connectors.' : '';
  const code = message.startsWith('Connector configuration is invalid') ? 'INVALID_CONFIG' : CODES[status];
  throw new AdvisedError(code ?? 'UNKNOWN_SERVER_ERROR', message + advice);
}

function jsonOf(text: string): unknown {
  try {
    return parseExact(text, MAX_DEPTH);
  } catch {
    return undefined;
  }
}
