/** What `connect` may be told. */
import { FlotillaError } from '../base/errors.ts';
import { quoted } from '../base/shown.ts';
import type { Compression } from '../record/types.ts';
import { bootstrapAddresses, bootstrapAsksForTls } from './options/bootstrap.ts';
import { readSasl, type SaslOptions, type SaslSettings } from './options/sasl.ts';
import { readTls, type TlsOptions, type TlsSettings } from './options/tls.ts';
import { abortSignal, duration, listOf, objectLike, type Read, type Reads, readOptions, refused } from './options/values.ts';
import type { ClientLogger, Observer } from './telemetry/observer.ts';
import type { OpenTelemetryApi } from './telemetry/open-telemetry.ts';

export interface ClientOptions {
  /** Brokers to start with, `host:port`: one string, a comma-separated one, or a list. `PLAINTEXT://host:port`, as Kafka's files have it, will do, and `SSL://` or `SASL_SSL://` turns TLS on. The others are found through them. */
  readonly bootstrap: string | readonly string[];
  /** `true` trusts the authorities that Node trusts. Default: no TLS. */
  readonly tls?: boolean | TlsOptions | undefined;
  /** kafkajs' name for `tls`. */
  readonly ssl?: boolean | TlsOptions | undefined;
  /** The login: `{ username, password }` or `{ token }`. Without TLS it goes only to this machine. Default: none. */
  readonly sasl?: SaslOptions | undefined;
  /** What the client calls itself, in at most 255 characters. Quotas, the audit log and consumer groups use it. Default: none. */
  readonly clientId?: string | undefined;
  /** Aborts the connecting, not the connected client. */
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds until BROKER_NOT_AVAILABLE when no broker answers. Default 10,000. */
  readonly connectTimeoutMs?: number | undefined;
  /** Is told what people may want to know: partitions that come and go, handlers that fail. `console` will do. Default: warnings alone, by `process.emitWarning`. */
  readonly logger?: ClientLogger | undefined;
  /** `import * as api from '@opentelemetry/api'`: traces what is sent, received and processed. Default: no traces. */
  readonly openTelemetry?: OpenTelemetryApi | undefined;
}

export interface ConnectOptions extends ClientOptions {
  /** Codecs beyond gzip and zstd, which come with Node: snappy and lz4 from their packages. */
  readonly codecs?: readonly Compression[] | undefined;
}

type Warning = Parameters<Observer['warnOnce']>;

export interface ConnectSettings extends Omit<ConnectOptions, 'bootstrap' | 'tls' | 'ssl' | 'sasl'> {
  readonly bootstrap: readonly string[];
  readonly tls?: TlsSettings | undefined;
  readonly sasl?: SaslSettings | undefined;
  /** For the logger, which is one of the options. */
  readonly warnings: readonly Warning[];
}

interface Given extends Omit<ConnectSettings, 'tls' | 'warnings'> {
  readonly tls?: TlsSettings | false;
  readonly ssl?: TlsSettings | false;
}

/** @throws FlotillaError INVALID_REQUEST, UNSUPPORTED_SASL_MECHANISM */
export function checkConnect(options: unknown): ConnectSettings {
  const warnings: Warning[] = [];
  const observer = { warnOnce: (...warning: Warning) => void warnings.push(warning) };
  refuseProtection(options);
  const { tls, ssl, ...read } = readOptions<Given, 'bootstrap'>(observer, 'connect', options, readsWith(observer), {
    required: ['bootstrap'],
  });
  if (tls !== undefined && ssl !== undefined) throw new FlotillaError('INVALID_REQUEST', 'tls and ssl are one option: give only tls');
  const given = tls ?? ssl;
  const asked = bootstrapAsksForTls((options as ConnectOptions).bootstrap);
  if (asked !== undefined && given !== undefined && asked !== (given !== false)) {
    const conflict = asked ? 'SSL://, but tls is false' : 'PLAINTEXT://, but tls is on';
    throw new FlotillaError('INVALID_REQUEST', `bootstrap has ${conflict}: leave out one of the two`);
  }
  return { ...read, tls: given || (asked ? {} : undefined), warnings };
}

/** Whoever asks for protection in other words must not go on without it. */
function refuseProtection(options: unknown): void {
  for (const [name, value] of Object.entries(Object(options))) {
    if (['tls', 'ssl', 'sasl'].includes(name) || !value || (typeof value === 'string' && /^plaintext$/i.test(value))) continue;
    const instead = PROTECTION.find(([spelling]) => spelling.test(name))?.[1];
    if (instead !== undefined) throw new FlotillaError('INVALID_REQUEST', `connect has no option ${quoted(name)}: write ${instead}`);
  }
}

/** What other clients call it, and what to write here. */
const PROTECTION: readonly (readonly [RegExp, string])[] = [
  [/^(ssl|tls|(ca|cert|key|pfx|secure|use_?(ssl|tls))$)/i, 'tls: true, or tls: { ca, cert, key }'],
  [/^security[._]?protocol/i, 'tls: true for SSL, and also sasl: { username, password } for SASL_SSL'],
  [/^(sasl|(user(name)?|pass(word)?|token|auth|credentials)$)/i, 'sasl: { username, password }, or sasl: { token }'],
];

const codec: Read<Compression> = (value, name) => {
  const { name: called, compress, decompress } = objectLike(value, name, '{ name, compress, decompress }');
  if (typeof called === 'string' && typeof compress === 'function' && typeof decompress === 'function') return value as Compression;
  throw refused(name, 'a codec with name, compress and decompress', value);
};

const levels = ['debug', 'info', 'warn', 'error'] as const;

/** Some have no `debug`, or only `warn`: they hear the rest. */
const logger: Read<ClientLogger> = (value, name) => {
  const given = Object(value) as Partial<ClientLogger>;
  const has = levels.filter((level) => typeof given[level] === 'function');
  if (has.length === levels.length) return given as ClientLogger;
  if (has.length === 0) throw refused(name, 'an object with debug, info, warn and error, such as console', value);
  const log = (level: (typeof levels)[number]) => (event: string, fields?: object) => given[level]?.(event, { ...fields });
  return { debug: log('debug'), info: log('info'), warn: log('warn'), error: log('error') };
};

const openTelemetry: Read<OpenTelemetryApi> = (value, name) => {
  const { trace, context, propagation } = Object(value) as Partial<OpenTelemetryApi>;
  if (trace !== undefined && context !== undefined && propagation !== undefined) return value as OpenTelemetryApi;
  throw refused(name, "the module '@opentelemetry/api' as a whole", value);
};

const clientId: Read<string> = (value, name) => {
  if (typeof value === 'string' && /^\P{Cs}{0,255}$/u.test(value)) return value;
  throw refused(name, 'text of at most 255 characters', value);
};

const readsWith = (observer: Pick<Observer, 'warnOnce'>): Reads<Given> => ({
  bootstrap: bootstrapAddresses,
  signal: abortSignal,
  connectTimeoutMs: duration,
  logger,
  openTelemetry,
  codecs: listOf(codec, 'codecs'),
  tls: (value, name) => readTls(observer, value, name) ?? false,
  ssl: (value, name) => readTls(observer, value, name) ?? false,
  sasl: (value, name) => readSasl(observer, value, name),
  clientId,
});
