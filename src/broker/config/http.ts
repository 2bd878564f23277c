/** The settings of the console, the REST API and the schema registry: part of the table in keys.ts. */

import { FlotillaError } from '../../base/errors.ts';
import { fieldsOf, type ParsedSettings, readerOf } from './fields.ts';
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
    doc: "Origins of web pages that may call this broker, such as https://shop.example.com. If the console is behind a proxy, also list the proxy's origin.",
  },
  {
    key: 'flotilla.http.allowed.hosts',
    type: 'list',
    default: undefined,
    dynamic: false,
    doc: "Additional host names that HTTP requests may use, such as the name of a load balancer. IP addresses, localhost, the machine's name and the listeners' hosts are always allowed.",
  },
  {
    key: 'flotilla.http.max.connections',
    field: 'maxConnections',
    type: 'int',
    default: '1024',
    min: 64,
    max: 10_000,
    dynamic: false,
    doc: 'Maximum number of HTTP and WebSocket connections per listener.',
  },
  {
    key: 'flotilla.http.downloads',
    ...switched,
    doc: 'Whether the console and the REST API offer records as file downloads. Turning this off does not stop users from reading a topic.',
  },
  {
    key: 'flotilla.schema.registry',
    ...switched,
    doc: 'Whether this broker serves the schema registry. Turn it off on all brokers if another registry owns the topic _schemas.',
  },
  {
    key: 'flotilla.log.schema.validation',
    field: 'topic.schemaValidation',
    type: 'enum',
    default: 'off',
    values: schemaValidations,
    dynamic: true,
    doc: "How produced records are validated against the schema registry. off: no validation. id: rejects records that do not refer to a schema of the topic's subject. payload: also rejects records that do not match their schema.",
  },
] as const satisfies readonly ConfigKey[];

/** The settings of the broker's HTTP services. */
export type HttpConfig = ReturnType<typeof httpConfig>;

/** Builds the HTTP settings. Throws INVALID_CONFIG for a malformed origin or host. */
export function httpConfig(parsed: ParsedSettings) {
  const read = readerOf(httpKeys, parsed);
  const filled = (items: readonly string[] = []) => items.filter((item) => item !== '');
  return {
    ...fieldsOf(httpKeys, parsed),
    hasApi: read('flotilla.http.api') === 'on',
    /** In the form that browsers send: lower case, without a default port or a path. */
    allowedOrigins: filled(read('flotilla.http.allowed.origins')).map(parseOrigin),
    allowedHosts: filled(read('flotilla.http.allowed.hosts')).map(parseHost),
    hasDownloads: read('flotilla.http.downloads') === 'on',
    hasRegistry: read('flotilla.schema.registry') === 'on',
  };
}

function parseOrigin(text: string): string {
  // Accept any scheme, because mobile apps have their own, such as capacitor://localhost.
  const origin = /^([a-z][a-z\d+.-]*:\/\/(?:[a-z\d._-]+|\[[\da-f:.]+\])(?::\d+)?)\/?$/.exec(text.toLowerCase())?.[1];
  if (origin !== undefined) return origin.replace(/^(http:.*):80$|^(https:.*):443$/, '$1$2');
  throw new FlotillaError(
    'INVALID_CONFIG',
    `flotilla.http.allowed.origins has ${text}, which is not an origin. Write each one like https://shop.example.com or http://localhost:5173, without a path or a wildcard.`,
  );
}

function parseHost(text: string): string {
  const host = /^([a-z\d._-]+)(?::\d+)?$/.exec(text.toLowerCase())?.[1];
  if (host !== undefined) return host;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `flotilla.http.allowed.hosts has ${text}, which is not a host name. Write each one like kafka.example.com, without a scheme or a wildcard.`,
  );
}
