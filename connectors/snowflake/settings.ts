/** The original's keys, and the names of tables. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { type ConfigOf, compilePattern, ignored, type Problem, patternProblem, type Settings, unsupported } from 'flotilla/connect';

/** A name that needs no quotes. Snowflake keeps it in upper case. */
const PLAIN_NAME = /^[A-Za-z_][\w$]{0,254}$/;
const nameProblem = (name: string) => (PLAIN_NAME.test(name) ? undefined : 'Give a name that needs no quotes in Snowflake.');
const metadata = (doc: string) => ({ type: 'boolean', default: true, group: 'Metadata', doc }) as const;

/** An entry of `snowflake.topic2table.map`. */
function routeOf(entry: string): { readonly pattern: string; readonly table: string } {
  const at = entry.lastIndexOf(':');
  return { pattern: entry.slice(0, Math.max(0, at)).trim(), table: entry.slice(at + 1).trim() };
}

export function originOf(url: string): string | undefined {
  return URL.parse(/^https?:\/\//i.test(url) ? url : `https://${url}`)?.origin;
}

export const SETTINGS = {
  'snowflake.url.name': {
    type: 'string',
    check: (url) => (originOf(url) ? undefined : 'Write it as ORGANIZATION-ACCOUNT.snowflakecomputing.com.'),
    doc: 'The account, as `ORGANIZATION-ACCOUNT.snowflakecomputing.com`.',
  },
  'snowflake.user.name': { type: 'string', doc: "The user's login name." },
  'snowflake.private.key': { type: 'password', doc: "The user's private key of RSA, as PEM, with or without its first and last line." },
  'snowflake.private.key.passphrase': { type: 'password', default: null, importance: 'medium', doc: 'The password of that key.' },
  'snowflake.database.name': { type: 'string', check: nameProblem, doc: 'The database.' },
  'snowflake.schema.name': { type: 'string', check: nameProblem, doc: 'The schema.' },
  'snowflake.role.name': {
    type: 'string',
    default: null,
    check: nameProblem,
    importance: 'medium',
    doc: "The role that creates tables. Rows are always written with the user's default role.",
  },
  'snowflake.topic2table.map': {
    type: 'list',
    default: [],
    check: (entries) =>
      entries
        .map(routeOf)
        .map(({ pattern, table }) =>
          pattern === '' ? 'Write each entry as TOPIC:TABLE.' : (patternProblem(pattern) ?? nameProblem(table)),
        )
        .find(Boolean),
    importance: 'medium',
    doc: "Entries of `TOPIC:TABLE`. The topic may be a pattern. Default: the topic's name, in upper case.",
  },
  'snowflake.enable.schematization': {
    type: 'boolean',
    default: true as boolean,
    importance: 'medium',
    doc: 'Whether each field gets a column. Otherwise the value goes into `RECORD_CONTENT`.',
  },
  'behavior.on.null.values': {
    type: 'enum',
    values: ['default', 'ignore'],
    default: 'default',
    doc: 'Whether a tombstone becomes a row with only its metadata, or is left out.',
  },
  'behavior.on.rejected.rows': {
    type: 'enum',
    values: ['fail', 'log'],
    default: 'fail',
    doc: 'What happens when Snowflake reports rows that it has left out. After `fail`, a restart goes on behind them.',
  },
  'snowflake.streaming.max.client.lag': { type: 'int', default: 1, min: 0, max: 600, doc: 'The seconds for which rows wait for more.' },
  'snowflake.metadata.all': metadata('Whether to fill `RECORD_METADATA`.'),
  'snowflake.metadata.topic': metadata('Whether it has the topic.'),
  'snowflake.metadata.offset.and.partition': metadata('Whether it has the offset and the partition.'),
  'snowflake.metadata.createtime': metadata("Whether it has the record's time."),
  'snowflake.authenticator': unsupported('Use a key pair.', 'snowflake_jwt'),
  'snowflake.autocreate.table.type': unsupported('Create a table of Iceberg yourself.', 'snowflake'),
  'snowflake.topic2table.map.regex.replacement': unsupported('Rename topics with the transform RegexRouter.', 'false'),
  'snowflake.ingestion.method': ignored('Rows always go by Snowpipe Streaming.'),
  'snowflake.compatibility.': ignored('Names of tables are always made plain, and are in upper case.'),
  'snowflake.streaming.': ignored("The keys of Snowflake's library."),
  'snowflake.validation': ignored('Snowflake checks the rows.'),
  'buffer.': ignored('See `snowflake.streaming.max.client.lag`.'),
  'jvm.proxy.': unsupported('Requests go straight to Snowflake.'),
} as const satisfies Settings;

export type Config = ConfigOf<typeof SETTINGS>;

/** @throws if {@link configProblems} finds one */
export function privateKeyOf(config: Config): KeyObject {
  const text = config['snowflake.private.key'].reveal();
  const key = Buffer.from(text.replace(/-----[A-Z ]+-----|\\n/g, ''), 'base64');
  const passphrase = config['snowflake.private.key.passphrase']?.reveal() || undefined;
  return createPrivateKey({ key, format: 'der', type: text.includes('BEGIN RSA') ? 'pkcs1' : 'pkcs8', passphrase });
}

export function configProblems(config: Config): Problem[] {
  try {
    if (privateKeyOf(config).asymmetricKeyType === 'rsa') return [];
  } catch {}
  return [{ key: 'snowflake.private.key', message: 'This is no private key of RSA, or snowflake.private.key.passphrase is wrong.' }];
}

/** As the original does, it gives a name that is not plain the hash of Java's strings, so that two topics do not share a table. */
export function plainName(name: string): string {
  if (PLAIN_NAME.test(name)) return name.toUpperCase();
  const hash = name.split('').reduce((sum, each) => (Math.imul(sum, 31) + each.charCodeAt(0)) | 0, 0);
  return `${name.slice(0, 240).replace(/^[^A-Za-z_]|[^\w$]/g, '_')}_${Math.abs(hash)}`.toUpperCase();
}

export function tableOf(config: Config, topic: string): string {
  const routes = config['snowflake.topic2table.map'].map(routeOf);
  const route = routes.find(({ pattern }) => pattern === topic) ?? routes.find(({ pattern }) => compilePattern(pattern).matches(topic));
  return plainName(route?.table ?? topic);
}
