/** The settings of SET. A persistent query keeps the settings that it was created with. */
import { DEFAULT_QUIET_AFTER_MS } from '../../streams/merge/merge.ts';
import { DEFAULT_MAX_TIME_AHEAD_MS } from '../../streams/task/time-bound.ts';
import { SqlError, suggestion } from '../errors.ts';
import { FORMAT_NAMES } from '../formats/layout.ts';
import type { DialectName } from '../types.ts';

export type Settings = Readonly<Record<string, string>>;

export const OFFSET_RESET = 'auto.offset.reset';
export const DEFAULT_KEY_FORMAT = 'ksql.persistence.default.format.key';
export const DEFAULT_VALUE_FORMAT = 'ksql.persistence.default.format.value';
export const WRAP_SINGLE_VALUES = 'ksql.persistence.wrap.single.values';
export const TOPIC_PREFIX = 'ksql.output.topic.name.prefix';
export const SUBSTITUTES = 'ksql.variable.substitution.enable';
export const THROW_ON_BAD_TIME = 'ksql.timestamp.throw.on.invalid';
export const DIALECT = 'flotilla.sql.dialect';
export const ON_ERROR = 'flotilla.sql.on.error';
export const QUIET_AFTER = 'flotilla.quiet.after.ms';
export const MAX_TIME_AHEAD = 'flotilla.max.time.ahead.ms';

/** The definition of one setting of SET. */
export interface Setting {
  readonly doc: string;
  /** The default value, or undefined if there is none. */
  readonly fallback: string | undefined;
  /** The allowed values, in any letter case, or the kind of value. A `limit` is a number of milliseconds, or -1 for no limit. */
  readonly values: readonly string[] | 'count' | 'limit' | 'text';
}

const FLAG = ['true', 'false'];

export const SETTINGS: ReadonlyMap<string, Setting> = new Map<string, Setting>([
  [OFFSET_RESET, { doc: 'Where a new streaming query begins to read.', fallback: 'earliest', values: ['earliest', 'latest'] }],
  [DEFAULT_KEY_FORMAT, { doc: 'The format of keys if WITH names none.', fallback: 'KAFKA', values: FORMAT_NAMES }],
  [DEFAULT_VALUE_FORMAT, { doc: 'The format of values if WITH names none.', fallback: undefined, values: FORMAT_NAMES }],
  [WRAP_SINGLE_VALUES, { doc: 'Whether a value of one column is a record, if WITH does not say.', fallback: 'true', values: FLAG }],
  [TOPIC_PREFIX, { doc: "Goes before a result's name to make its topic's.", fallback: '', values: 'text' }],
  [
    ON_ERROR,
    {
      doc: 'What a failed record does. fail stops the query. With skip, an unreadable record is left out, and a failed expression is null.',
      fallback: 'fail',
      values: ['fail', 'skip'],
    },
  ],
  [
    THROW_ON_BAD_TIME,
    { doc: 'Whether a wrong time stops a query or drops its row, unlike other failures.', fallback: undefined, values: FLAG },
  ],
  [
    QUIET_AFTER,
    {
      doc: 'How long a row waits for a partition that has none. With -1, windows wait for ever.',
      fallback: String(DEFAULT_QUIET_AFTER_MS),
      values: 'limit',
    },
  ],
  [
    MAX_TIME_AHEAD,
    {
      doc: 'A row that is further ahead of the clock fails in windows and joins of streams. -1 allows any time.',
      fallback: String(DEFAULT_MAX_TIME_AHEAD_MS),
      values: 'limit',
    },
  ],
  [
    DIALECT,
    {
      doc: 'Whose rules hold where PostgreSQL and ksqlDB disagree. ksqldb also brings the defaults of ksqlDB for other settings.',
      fallback: 'postgresql',
      values: ['postgresql', 'ksqldb'],
    },
  ],
  [SUBSTITUTES, { doc: 'Whether variables get their values.', fallback: 'true', values: FLAG }],
  ['ksql.functions.collect_list.limit', { doc: 'The most items that COLLECT_LIST keeps.', fallback: undefined, values: 'count' }],
  ['ksql.functions.collect_set.limit', { doc: 'The most items that COLLECT_SET keeps.', fallback: undefined, values: 'count' }],
]);

/**
 * Settings that are accepted and ignored. ksqlDB's scripts and clients set them to tune things that Flotilla does anyway, or does not have.
 */
const WITHOUT_EFFECT =
  /^(?:ksql\.(?:query|streams|suppress|internal|runtime|new|create|lambdas|headers)\.|(?:cache|statestore|commit|processing|num|max|producer|consumer)\.)/;

/**
 * Returns the settings with one of them changed. Undefined unsets it.
 * @throws SqlError if the name is unknown, or the value does not fit
 */
export function withSetting(settings: Settings, given: string, value: string | undefined): Settings {
  const name = given.replace(/^(?:ksql\.streams\.)?(?:consumer\.)?(?=auto\.offset\.reset$)/, '');
  const setting = SETTINGS.get(name);
  if (setting === undefined) {
    if (WITHOUT_EFFECT.test(name)) return settings;
    throw new SqlError(`There is no setting '${name}'.${suggestion(name, SETTINGS.keys()) || ' SHOW PROPERTIES lists them.'}`);
  }
  const { [name]: _, ...others } = settings;
  return value === undefined ? others : { ...others, [name]: checkValue(name, setting, value) };
}

/** Returns the dialect that the settings ask for by name, if any. */
export function namedDialect(settings: Settings): DialectName | undefined {
  const name = settings[DIALECT];
  return name === 'postgresql' || name === 'ksqldb' ? name : undefined;
}

/** Whether a new streaming query reads the records that a stream has already. ksqlDB skips them by default. */
export function readsExistingRecords(settings: Settings): boolean {
  const usual = namedDialect(settings) === 'ksqldb' ? 'latest' : 'earliest';
  return (settings[OFFSET_RESET] ?? usual) === 'earliest';
}

/** Returns a setting of the kind `limit` as a number, with Infinity for -1. Returns undefined if it is not set. */
export function limitIn(settings: Settings, name: string): number | undefined {
  const value = settings[name];
  return value === undefined ? undefined : value === '-1' ? Number.POSITIVE_INFINITY : Number(value);
}

function checkValue(name: string, { values }: Setting, value: string): string {
  if (values === 'text' || (values === 'count' && /^\d{1,9}$/.test(value))) return value;
  if (values === 'limit') {
    if (/^(?:-1|\d{1,15})$/.test(value)) return value;
    throw new SqlError(`'${name}' must be a whole number of milliseconds, or -1, not '${value}'.`);
  }
  const found = values === 'count' ? undefined : values.find((each) => each.toUpperCase() === value.trim().toUpperCase());
  if (found !== undefined) return found;
  throw new SqlError(`'${name}' must be ${values === 'count' ? 'a whole number' : `one of ${values.join(', ')}`}, not '${value}'.`);
}
