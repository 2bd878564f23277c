/** The configuration keys of the JDBC sink. */
import type { ConfigOf, Problem, Settings } from 'flotilla/connect';
import { retired } from '../../common/debezium/settings.ts';
import { UNAVAILABLE_VALUE } from '../../common/placeholder.ts';
import { CONNECTION, WAITED_OUT } from '../settings.ts';

// biome-ignore lint/suspicious/noTemplateCurlyInString: the original's placeholder
export const TOPIC = '${topic}';

const notEmpty = (text: string) => (text === '' ? 'This key cannot be empty.' : undefined);

export const SINK = {
  ...CONNECTION,
  'insert.mode': {
    type: 'enum',
    values: ['insert', 'upsert', 'update'],
    default: null,
    importance: 'high',
    doc: '`upsert` adds a row or changes the one with its key. `update` only changes rows. Both make repeats harmless. Default: `upsert` for captured tables and views, and otherwise `insert`.',
  },
  'pk.mode': {
    type: 'enum',
    values: ['none', 'kafka', 'record_key', 'record_value'],
    default: null,
    importance: 'high',
    doc: "Where a row's key comes from. `kafka` is the record's topic, partition and offset. Default: `record_key` if rows are changed or deleted, and otherwise `none`.",
  },
  'pk.fields': {
    type: 'list',
    default: [],
    importance: 'medium',
    doc: 'The fields of the key. Default: all. It names the column for a key that has no fields, and the three columns for `kafka`.',
  },
  'delete.enabled': {
    type: 'boolean',
    default: null,
    importance: 'medium',
    doc: 'Whether a tombstone deletes the row with its key. Default: true with upserts by that key.',
  },
  'table.name.format': {
    type: 'string',
    default: TOPIC,
    check: notEmpty,
    importance: 'medium',
    doc: `The table, in which \`${TOPIC}\` is the topic. A dot ends a schema's name, except between double quotes.`,
  },
  'auto.create': {
    type: 'boolean',
    default: null,
    importance: 'medium',
    doc: 'Whether to create a missing table. Default: true for captured tables and views.',
  },
  'auto.evolve': {
    type: 'boolean',
    default: null,
    importance: 'medium',
    doc: 'Whether to add and widen columns, and to follow a new key. Default: true for captured tables and views.',
  },
  'fields.whitelist': { type: 'list', default: [], doc: "The value's fields to write, besides those of the key. Default: all." },
  'quote.sql.identifiers': {
    type: 'enum',
    values: ['always', 'never'],
    default: 'always',
    doc: 'With `never`, names for PostgreSQL are put in lower case, as it does with names that have no quotes.',
  },
  'replace.null.with.default': { type: 'boolean', default: false, doc: "Whether a null becomes the default in its field's schema." },
  'unavailable.value.placeholder': {
    type: 'string',
    default: UNAVAILABLE_VALUE,
    doc: 'As in change capture. An upsert or an update leaves a column alone if its field has this value. Empty: no value is special.',
  },
  'string.output.value.column.name': {
    type: 'string',
    default: 'record_value',
    check: notEmpty,
    doc: 'The column for a value that is text.',
  },
  'timestamp.fields.list': { type: 'list', default: [], doc: 'The fields whose numbers are timestamps, counted from 1970.' },
  'timestamp.precision.mode': {
    type: 'enum',
    values: ['microseconds', 'nanoseconds'],
    default: 'microseconds',
    doc: 'The unit of the fields in `timestamp.fields.list`.',
  },
  'batch.size': { type: 'int', default: 3_000, min: 0, doc: 'The most records in one transaction.' },
  'retry.backoff.ms': { type: 'int', default: 250, min: 0, doc: 'The first wait after an outage, in milliseconds. It doubles.' },
  'trim.sensitive.log': {
    type: 'boolean',
    default: false,
    doc: "Leaves out the database's message about a bad row, which may quote a value.",
  },
  'missing.fields.mode': retired(),
  'max.retries': { type: 'ignored', doc: `${WAITED_OUT} A bad row is not tried again.` },
  'table.types': { type: 'ignored', doc: 'The sink writes to any table or view that takes rows.' },
  'mssql.use.merge.holdlock': { type: 'ignored', doc: 'It is for SQL Server.' },
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link SINK} declares. */
export type GivenConfig = ConfigOf<typeof SINK>;

type ModeKey = 'insert.mode' | 'pk.mode' | 'delete.enabled' | 'auto.create' | 'auto.evolve';

/** The configuration for one kind of records, with all defaults. See modes.ts. */
export type SinkConfig = Omit<GivenConfig, ModeKey> & { readonly [Key in ModeKey]: NonNullable<GivenConfig[Key]> } & {
  /** Whether the records are those of a captured table or a view. */
  readonly isCopy: boolean;
  /** Whether the user has left `insert.mode` to the sink. */
  readonly choosesMode: boolean;
  /** Whether this is a copy for which the user has chosen no key. */
  readonly choosesKey: boolean;
  /** Whether the user has turned deletes off, so that the table need not equal its topic. */
  readonly mayKeepDeleted: boolean;
};

export function sinkProblems(config: GivenConfig): Problem[] {
  const { 'pk.mode': keyMode, 'insert.mode': mode, 'pk.fields': keyFields } = config;
  const problems: Problem[] = [];
  if (mode !== undefined && mode !== 'insert' && keyMode === 'none')
    problems.push({ key: 'pk.mode', message: `insert.mode=${mode} needs a key. Set pk.mode to record_key, record_value or kafka.` });
  if (config['delete.enabled'] && (keyMode ?? 'record_key') !== 'record_key')
    problems.push({ key: 'delete.enabled', message: 'A tombstone has only its key. Set pk.mode=record_key.' });
  if (keyMode === 'kafka' && keyFields.length !== 0 && keyFields.length !== 3)
    problems.push({ key: 'pk.fields', message: 'With pk.mode=kafka, name three columns: for the topic, the partition and the offset.' });
  if (new Set(keyFields).size < keyFields.length) problems.push({ key: 'pk.fields', message: 'The list has a name twice.' });
  return problems;
}
