/** The options of `connect`. */

import { FlotillaError } from '../base/errors.ts';
import { quoted } from '../base/format-value.ts';
import type { Compression } from '../record/types.ts';
import { bootstrapAddresses, bootstrapAsksForTls } from './options/bootstrap.ts';
import { readSasl, type SaslOptions, type SaslSettings } from './options/sasl.ts';
import { readTls, type TlsOptions, type TlsSettings } from './options/tls.ts';
import {
  abortSignal,
  duration,
  flag,
  invalidOption,
  listOf,
  type OptionReader,
  type OptionReaders,
  objectLike,
  readOptions,
} from './options/values.ts';
import { adaptLogger, type FieldsFirstLogger, logLevels } from './telemetry/application-logger.ts';
import type { ClientLogger, Observer } from './telemetry/observer.ts';
import type { OpenTelemetryApi } from './telemetry/open-telemetry.ts';

export interface ClientOptions {
  /**
   * The initial brokers as `host:port`, in a comma-separated string or a list. The client discovers the other brokers through them. Kafka's
   * `PLAINTEXT://host:port` form is accepted, and `SSL://` or `SASL_SSL://` turns TLS on.
   */
  readonly bootstrap: string | readonly string[];
  /** Turns TLS on. `true` trusts Node's certificate authorities. Default: no TLS. */
  readonly tls?: boolean | TlsOptions | undefined;
  /** kafkajs' name for `tls`. */
  readonly ssl?: boolean | TlsOptions | undefined;
  /** The login: `{ username, password }` or `{ token }`. Without TLS it is sent only to this machine. Default: none. */
  readonly sasl?: SaslOptions | undefined;
  /** The client's name, at most 255 characters. Quotas, the audit log and consumer groups use it. Default: none. */
  readonly clientId?: string | undefined;
  /**
   * Lets `client.admin` reach a broker whose listener is full, through a few connections that are reserved for administrators. Set it only
   * in tools for operators. With an authorizer, the user needs `describe` or `alter-configs` on the cluster. Default: false.
   */
  readonly administrator?: boolean | undefined;
  /** Aborts the connection attempt. It has no effect once the client is connected. */
  readonly signal?: AbortSignal | undefined;
  /** How long to wait for a broker before failing with BROKER_NOT_AVAILABLE, in milliseconds. Default: 10,000. */
  readonly connectTimeoutMs?: number | undefined;
  /**
   * Receives log events, such as partition assignments and handler failures. Each has a name like `quota.exceeded` and an object of fields.
   * pino, Fastify's logger, bunyan, winston and `console` work. Any other object is called as `warn(name, fields)`. Default: only warnings
   * and errors are reported, through `process.emitWarning`.
   */
  readonly logger?: ClientLogger | FieldsFirstLogger | undefined;
  /** Pass `import * as api from '@opentelemetry/api'` to trace records as they are sent, received and processed. Default: no tracing. */
  readonly openTelemetry?: OpenTelemetryApi | undefined;
}

export interface ConnectOptions extends ClientOptions {
  /** Your own implementations of codecs. Each replaces the built-in codec of its name. */
  readonly codecs?: readonly Compression[] | undefined;
}

/** A warning to log once, as the arguments of `Observer.warnOnce`. */
type Warning = Parameters<Observer['warnOnce']>;

/** The options of `connect` after validation. */
export interface ConnectSettings extends Omit<ConnectOptions, 'bootstrap' | 'tls' | 'ssl' | 'sasl' | 'logger'> {
  readonly logger?: ClientLogger | undefined;
  readonly bootstrap: readonly string[];
  readonly tls?: TlsSettings | undefined;
  readonly sasl?: SaslSettings | undefined;
  /** Warnings to log later, because the logger is itself one of the options. */
  readonly warnings: readonly Warning[];
}

/** The options of `connect` as they were read, before `tls` and `ssl` are merged. */
interface ParsedOptions extends Omit<ConnectSettings, 'tls' | 'warnings'> {
  readonly tls?: TlsSettings | false;
  readonly ssl?: TlsSettings | false;
}

/** @throws FlotillaError INVALID_REQUEST, UNSUPPORTED_SASL_MECHANISM */
export function checkConnect(options: unknown): ConnectSettings {
  const warnings: Warning[] = [];
  const observer = { warnOnce: (...warning: Warning) => void warnings.push(warning) };
  refuseProtection(options);
  const { tls, ssl, ...read } = readOptions<ParsedOptions, 'bootstrap'>(observer, 'connect', options, readsWith(observer), {
    required: ['bootstrap'],
  });
  if (tls !== undefined && ssl !== undefined) throw new FlotillaError('INVALID_REQUEST', 'tls and ssl are the same option. Set only tls.');
  const given = tls ?? ssl;
  const wantsTls = bootstrapAsksForTls((options as ConnectOptions).bootstrap);
  if (wantsTls !== undefined && given !== undefined && wantsTls !== (given !== false)) {
    const conflict = wantsTls ? 'SSL://, but tls is false' : 'PLAINTEXT://, but tls is on';
    throw new FlotillaError('INVALID_REQUEST', `bootstrap has ${conflict}. Remove one of the two.`);
  }
  return { ...read, tls: given || (wantsTls ? {} : undefined), warnings };
}

/** Rejects security options in other clients' spellings. Ignoring them would leave the connection unprotected. */
function refuseProtection(options: unknown): void {
  for (const [name, value] of Object.entries(Object(options))) {
    if (['tls', 'ssl', 'sasl'].includes(name) || !value || (typeof value === 'string' && /^plaintext$/i.test(value))) continue;
    const instead = PROTECTION.find(([spelling]) => spelling.test(name))?.[1];
    if (instead !== undefined) throw new FlotillaError('INVALID_REQUEST', `connect has no option ${quoted(name)}. Use ${instead}.`);
  }
}

/** Other clients' option names, each with the option to use instead. */
const PROTECTION: readonly (readonly [RegExp, string])[] = [
  [/^(ssl|tls|(ca|cert|key|pfx|secure|use_?(ssl|tls))$)/i, 'tls: true, or tls: { ca, cert, key }'],
  [/^security[._]?protocol/i, 'tls: true for SSL, and also sasl: { username, password } for SASL_SSL'],
  [/^(sasl|(user(name)?|pass(word)?|token|auth|credentials)$)/i, 'sasl: { username, password }, or sasl: { token }'],
];

const codec: OptionReader<Compression> = (value, name) => {
  const { name: called, compress, decompress } = objectLike(value, name, '{ name, compress, decompress }');
  if (typeof called === 'string' && typeof compress === 'function' && typeof decompress === 'function') return value as Compression;
  throw invalidOption(name, 'a codec with name, compress and decompress', value);
};

const logger: OptionReader<ClientLogger> = (value, name) => {
  const given = Object(value) as Partial<ClientLogger>;
  if (logLevels.some((level) => typeof given[level] === 'function')) return adaptLogger(given);
  throw invalidOption(name, 'an object with debug, info, warn and error, such as console', value);
};

const openTelemetry: OptionReader<OpenTelemetryApi> = (value, name) => {
  const { trace, context, propagation } = Object(value) as Partial<OpenTelemetryApi>;
  if (trace !== undefined && context !== undefined && propagation !== undefined) return value as OpenTelemetryApi;
  throw invalidOption(name, "the entire '@opentelemetry/api' module", value);
};

const clientId: OptionReader<string> = (value, name) => {
  if (typeof value === 'string' && /^\P{Cs}{0,255}$/u.test(value)) return value;
  throw invalidOption(name, 'text of at most 255 characters', value);
};

const readsWith = (observer: Pick<Observer, 'warnOnce'>): OptionReaders<ParsedOptions> => ({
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
  administrator: flag,
});
