/** Addresses in a broker's configuration: where it listens, what it tells others, and where they are. */
import { FlotillaError } from '../../base/errors.ts';
import type { BrokerId } from '../../base/ids.ts';

export interface Endpoint {
  /** The listener's name. */
  readonly name: string;
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
}

/** Where HTTP is spoken. */
export type HttpEndpoint = Omit<Endpoint, 'name'>;

export interface QuorumVoter {
  readonly brokerId: BrokerId;
  /** host:port */
  readonly address: string;
}

/** What an address without a host means here. In Kafka it is every address of the machine. */
const LOOPBACK = '127.0.0.1';
const ENDPOINT = /^([A-Za-z0-9_-]+):\/\/(\[[0-9a-fA-F:]+\]|[^:/[\]]*):(\d{1,5})$/;

export function parseEndpoint(key: string, text: string): Endpoint {
  const match = ENDPOINT.exec(text);
  const port = Number(match?.[3]);
  if (match === null || port > 65_535) {
    throw new FlotillaError(
      'INVALID_CONFIG',
      `${key}=${text} is not valid. Set ${key} to NAME://host:port, for example PLAINTEXT://127.0.0.1:9400.`,
    );
  }
  return { name: match[1] ?? '', host: match[2] === '' ? LOOPBACK : (match[2] ?? ''), port };
}

/** Keys name a listener in lower case, and variables can't have a hyphen. */
export function isSameListener(a: string, b: string): boolean {
  const plain = (name: string) => name.toLowerCase().replaceAll('-', '_');
  return plain(a) === plain(b);
}

export function parseHttpListener(text: string | undefined): HttpEndpoint | undefined {
  if (text === undefined || text === '') return undefined;
  const match = /^(\[[0-9a-fA-F:]+\]|[^:/[\]]+):(\d{1,5})$/.exec(text);
  const port = Number(match?.[2]);
  if (match !== null && port <= 65_535) return { host: match[1] ?? '', port };
  throw new FlotillaError(
    'INVALID_CONFIG',
    `flotilla.http.listener=${text} is not valid. Set flotilla.http.listener to host:port, for example 127.0.0.1:9401.`,
  );
}

export function parseVoter(text: string): QuorumVoter {
  const match = /^(\d{1,10})@(.+:\d{1,5})$/.exec(text);
  const brokerId = Number(match?.[1]);
  if (match === null || brokerId < 1 || brokerId > 2_147_483_647) {
    throw new FlotillaError(
      'INVALID_CONFIG',
      `controller.quorum.voters=${text} is not valid. Set it to id@host:port,… with ids from 1 on, for example 1@127.0.0.1:9400.`,
    );
  }
  return { brokerId: brokerId as BrokerId, address: match[2] ?? '' };
}

export function parseServer(text: string): string {
  if (/^.+:\d{1,5}$/.test(text)) return text;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `controller.quorum.bootstrap.servers=${text} is not valid. Set it to host:port,… for example 127.0.0.1:9400.`,
  );
}

/** The text of a setting, if it is set. */
type TextOf = (key: string) => string | undefined;

/** Of listeners without a host, what they mean here and what to write for all addresses. Undefined: there are none. */
export function loopbackWarning(textOf: TextOf): string | undefined {
  const hostless = (key: string) => items(textOf(key)).filter((item) => ENDPOINT.exec(item)?.[2] === '');
  const bound = hostless('listeners');
  const told = hostless('advertised.listeners');
  const every = bound.map((item) => item.replace('://', '://0.0.0.0')).join(',');
  const ofBound = `listeners=${bound.join(',')} is reached from this machine alone, at ${LOOPBACK}; in Kafka it means every address. For that, where the network is trusted, write ${every}, and in advertised.listeners the host at which others reach this broker.`;
  const ofTold = `advertised.listeners=${told.join(',')} sends others to ${LOOPBACK}. Write the host at which they reach this broker.`;
  const parts = [...(bound.length > 0 ? [ofBound] : []), ...(told.length > 0 ? [ofTold] : [])];
  return parts.length === 0 ? undefined : parts.join(' ');
}

function items(text: string | undefined): string[] {
  return (text ?? '')
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}
