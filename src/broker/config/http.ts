/** The settings of the console, the REST API and the schema registry: part of the table in keys.ts. */
import { FlotillaError } from '../../base/errors.ts';
import type { ConfigKey } from './value.ts';

const switched = { type: 'enum', default: 'on', values: ['on', 'off'], dynamic: false } as const;

export const SCHEMA_VALIDATION = 'flotilla.schema.validation';
export const schemaValidations = ['off', 'id', 'payload'] as const;

export const httpKeys = [
  {
    key: 'flotilla.http.api',
    ...switched,
    doc: 'Whether listeners serve the REST API and the console.',
  },
  {
    key: 'flotilla.http.allowed.origins',
    type: 'list',
    default: undefined,
    dynamic: false,
    doc: 'Origins of web pages that may call this broker, such as https://shop.example.com. Also list the origin of a proxy in front of the console.',
  },
  {
    key: 'flotilla.http.allowed.hosts',
    type: 'list',
    default: undefined,
    dynamic: false,
    doc: "More host names that HTTP requests may use, such as a load balancer's. IP addresses, localhost, the machine's name and the listeners' hosts always work.",
  },
  {
    key: 'flotilla.http.max.connections',
    type: 'int',
    default: '1024',
    min: 64,
    max: 10_000,
    dynamic: false,
    doc: 'The most HTTP and WebSocket connections on one listener.',
  },
  {
    key: 'flotilla.http.downloads',
    ...switched,
    doc: 'Whether the console and the REST API offer records as files. Whoever may read a topic can still read it.',
  },
  {
    key: 'flotilla.schema.registry',
    ...switched,
    doc: 'Whether this broker is a schema registry. Turn it off on all brokers if another registry owns the topic _schemas.',
  },
  {
    key: 'flotilla.log.schema.validation',
    type: 'enum',
    default: 'off',
    values: schemaValidations,
    dynamic: true,
    doc: "Which records are refused. id: those that name no schema of the topic's subject. payload: also those that do not fit their schema.",
  },
] as const satisfies readonly ConfigKey[];

type HttpKey = (typeof httpKeys)[number]['key'];

export interface HttpConfig {
  readonly hasApi: boolean;
  /** As browsers write them: lower case, without a default port or a path. */
  readonly allowedOrigins: readonly string[];
  readonly allowedHosts: readonly string[];
  readonly maxConnections: number;
  readonly hasDownloads: boolean;
  readonly hasRegistry: boolean;
}

interface Values {
  readonly number: (key: HttpKey) => number;
  readonly text: (key: HttpKey) => string | undefined;
  readonly list: (key: HttpKey) => readonly string[];
}

/** Errors: INVALID_CONFIG. */
export function httpConfig({ number, text, list }: Values): HttpConfig {
  const items = (key: HttpKey) => list(key).filter((item) => item !== '');
  return {
    hasApi: text('flotilla.http.api') === 'on',
    allowedOrigins: items('flotilla.http.allowed.origins').map(originOf),
    allowedHosts: items('flotilla.http.allowed.hosts').map(hostOf),
    maxConnections: number('flotilla.http.max.connections'),
    hasDownloads: text('flotilla.http.downloads') === 'on',
    hasRegistry: text('flotilla.schema.registry') === 'on',
  };
}

function originOf(text: string): string {
  // Apps on phones have schemes of their own, such as capacitor://localhost.
  const origin = /^([a-z][a-z\d+.-]*:\/\/(?:[a-z\d._-]+|\[[\da-f:.]+\])(?::\d+)?)\/?$/.exec(text.toLowerCase())?.[1];
  if (origin !== undefined) return origin.replace(/^(http:.*):80$|^(https:.*):443$/, '$1$2');
  throw new FlotillaError(
    'INVALID_CONFIG',
    `flotilla.http.allowed.origins has ${text}, which is not an origin. Write each one like https://shop.example.com or http://localhost:5173, without a path or a wildcard.`,
  );
}

function hostOf(text: string): string {
  const host = /^([a-z\d._-]+)(?::\d+)?$/.exec(text.toLowerCase())?.[1];
  if (host !== undefined) return host;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `flotilla.http.allowed.hosts has ${text}, which is not a host name. Write each one like kafka.example.com, without a scheme or a wildcard.`,
  );
}
