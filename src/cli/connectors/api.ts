/** Calls Connect's REST API at the bootstrap brokers, which pass it on to a worker, or at the worker of `--url`. */
import { PASSIVE_HEADER } from '../../base/connect-http.ts';
import { type ErrorCode, FlotillaError } from '../../base/errors.ts';
import { printable } from '../../base/format-value.ts';
import { isObject, parseExact } from '../../base/json/exact.ts';
import type { SaslOptions, SecretSource } from '../../client/index.ts';
import { isLoopback } from '../../security/address.ts';
import type { Access } from '../access/access.ts';
import { AdvisedError, Failure, UsageError } from '../failures.ts';
import type { Session } from '../session.ts';
import { type Answer, NotConnected, send } from './http.ts';
import type { ConnectorStatus } from './status.ts';

export interface ApiOptions {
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

export class ConnectApi {
  /** The one that has answered last comes first. */
  #servers: readonly URL[];
  readonly #access: Access;
  readonly #signal: AbortSignal;
  readonly #isPassive: boolean;
  readonly #advice: string;

  private constructor(servers: readonly URL[], access: Access, signal: AbortSignal, isPassive: boolean, advice: string) {
    this.#servers = servers;
    this.#access = access;
    this.#signal = signal;
    this.#isPassive = isPassive;
    this.#advice = advice;
  }

  /** With `isPassive`, `flotilla dev` starts no worker for the calls. @throws UsageError if a login would be exposed */
  static async of(session: Session, { url }: ApiOptions, { signal = session.signal, isPassive = false } = {}): Promise<ConnectApi> {
    const { bootstrap, access } = await session.target();
    const scheme = access.tls === undefined ? 'http' : 'https';
    const urls = url === undefined ? bootstrap.split(',').map((each) => `${scheme}://${each.replace(/^\w+:\/\//, '')}`) : [url];
    const servers = urls.map((each) => serverAt(each, access));
    const advice =
      url === undefined
        ? 'Is the cluster running? Start one with `flotilla dev`, or give its address with --bootstrap HOST:PORT.'
        : 'Is the worker running? Check --url, or start one with `flotilla worker`.';
    return new ConnectApi(servers, access, signal, isPassive, advice);
  }

  /** Returns the answer's JSON, with a JsonNumber for each number that a double would change. Messages of errors are printable. */
  async call<Result = undefined>(method: string, path: string, json?: unknown): Promise<Result> {
    const { tls, sasl } = this.#access;
    const body = json === undefined ? undefined : JSON.stringify(json);
    const headers = {
      accept: 'application/json',
      ...(body !== undefined && { 'content-type': 'application/json' }),
      ...(sasl !== undefined && { authorization: await authorizationOf(sasl) }),
      ...(this.#isPassive && { [PASSIVE_HEADER]: '1' }),
    };
    const failures: NotConnected[] = [];
    for (const server of this.#servers) {
      const answer = await send(server, { method, path, headers, body, tls, signal: this.#signal }).catch((error: unknown) => {
        if (!(error instanceof NotConnected)) throw error;
        failures.push(error);
      });
      if (answer === undefined) continue;
      this.#servers = [server, ...this.#servers.filter((each) => each !== server)];
      return resultOf(answer, server) as Result;
    }
    const reasons = printable(failures.map(({ message }) => message).join(' '));
    if (failures.some(({ code }) => code === 'SSL_HANDSHAKE_FAILED')) throw new FlotillaError('SSL_HANDSHAKE_FAILED', reasons);
    throw new AdvisedError('BROKER_NOT_AVAILABLE', `Cannot connect to ${reasons}\n  ${this.#advice}`);
  }

  status(name: string): Promise<ConnectorStatus> {
    return this.call('GET', pathOf(name, '/status?details=true'));
  }

  /** Returns those that the caller may describe, sorted by name. */
  async statuses(): Promise<ConnectorStatus[]> {
    const all = await this.call<Record<string, { status: ConnectorStatus }>>('GET', '/connectors?expand=status&details=true');
    return Object.values(all)
      .map(({ status }) => status)
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}

function serverAt(url: string, { sasl }: Access): URL {
  const server = URL.parse(url);
  if (server === null) throw new UsageError(`${printable(url)} is not a valid address.`);
  if (server.username !== '' || server.password !== '')
    throw new UsageError('Other users of this machine can see a password in a URL. Use --user NAME and --password-file FILE.');
  const isPrivate = server.protocol === 'https:' || isLoopback(server.hostname.replace(/^\[|\]$/g, ''));
  if (sasl === undefined || isPrivate || sasl.allowPlaintext === true) return server;
  const advice = 'Use --tls (or --ca FILE), https:// in --url, or --allow-plaintext on a network that you trust.';
  throw new UsageError(`The password or token is not sent to ${server.host} without TLS. ${advice}`);
}

async function authorizationOf(sasl: SaslOptions): Promise<string> {
  const read = (secret: SecretSource) => (typeof secret === 'string' ? secret : secret());
  if ('username' in sasl) return `Basic ${Buffer.from(`${sasl.username}:${await read(sasl.password)}`).toString('base64')}`;
  const token = 'token' in sasl ? await read(sasl.token) : '';
  if (/^[!-~]+$/.test(token)) return `Bearer ${token}`;
  throw new UsageError('The token has characters that no token has. Check --token-file or FLOTILLA_TOKEN.');
}

function resultOf({ status, text }: Answer, server: URL): unknown {
  const isDone = status >= 200 && status < 300;
  if (text === '' && (status === 202 || status === 204)) return undefined;
  const json = jsonOf(text);
  if (isDone && isObject(json)) return json;
  if (!isObject(json) || typeof json['message'] !== 'string')
    throw new Failure(`${server.host} has answered with the status ${status}, but not as Kafka Connect does. Check the address.`);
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
