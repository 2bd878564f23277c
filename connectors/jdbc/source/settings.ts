/** The configuration keys of the JDBC source. */
import { type ConfigOf, type Problem, patternProblem, type Settings } from 'flotilla/connect';
import { CONNECTION, WAITED_OUT } from '../settings.ts';

/** An entry of a mapping is `PATTERN:column` or `PATTERN:[column|column]`. */
export function parseMapping(entry: string): { readonly pattern: string; readonly columns: string[] } {
  const at = entry.lastIndexOf(':');
  const list = entry.slice(at + 1).trim();
  const columns = /^\[.*\]$/.test(list) ? list.slice(1, -1).split('|') : [list];
  return { pattern: entry.slice(0, Math.max(0, at)).trim(), columns: columns.map((name) => name.trim()) };
}

function mappingProblem(entries: readonly string[], maxColumns: number, form: string): string | undefined {
  const mappings = entries.map(parseMapping);
  const isWrong = mappings.some(({ pattern, columns }) => pattern === '' || columns.includes('') || columns.length > maxColumns);
  return isWrong ? `Write each entry as ${form}.` : patternsProblem(mappings.map(({ pattern }) => pattern));
}

function patternsProblem(patterns: readonly string[]): string | undefined {
  return patterns.map(patternProblem).find(Boolean);
}

const TEXT_TYPES = ['date', 'time', 'timetz', 'timestamp', 'timestamptz', 'numeric'];
const group = 'Tables';

export const SOURCE = {
  ...CONNECTION,
  mode: {
    type: 'enum',
    values: ['bulk', 'incrementing', 'timestamp', 'timestamp+incrementing'],
    doc: '`bulk` reads all rows at each poll. The others read the rows whose columns are past those of the last row read.',
  },
  'topic.prefix': {
    type: 'string',
    default: '',
    check: (prefix) => (/^[\w.-]{0,249}$/.test(prefix) ? undefined : "A topic's name has at most 249 letters, digits, '.', '_' and '-'."),
    importance: 'high',
    doc: "A table's topic is this and the table's name. With `query`, it is the whole name.",
  },
  'incrementing.column.name': {
    type: 'string',
    default: '',
    importance: 'medium',
    doc: 'A column of integers that grow with each new row. Default: the first one that a sequence fills.',
  },
  'timestamp.column.name': {
    type: 'list',
    default: [],
    importance: 'medium',
    doc: 'The column with the time of the last change. Of several, the first that is not null counts.',
  },
  'incrementing.column.mapping': {
    type: 'list',
    default: [],
    check: (entries) => mappingProblem(entries, 1, 'PATTERN:column'),
    doc: 'The incrementing column by table, as `PATTERN:column`. Each `schema.table` must match one pattern.',
  },
  'timestamp.columns.mapping': {
    type: 'list',
    default: [],
    check: (entries) => mappingProblem(entries, Number.POSITIVE_INFINITY, 'PATTERN:[column|column]'),
    doc: 'The timestamp columns by table, as `PATTERN:[column|column]`. Each `schema.table` must match one pattern.',
  },
  'validate.non.null': {
    type: 'boolean',
    default: true,
    doc: 'Refuses a table whose rows could be missed because those columns are null.',
  },
  'timestamp.initial': {
    type: 'long',
    default: null,
    doc: 'Where to start, in milliseconds since 1970. -1 is now. Default: the first row.',
  },
  'timestamp.delay.interval.ms': { type: 'long', default: 0, min: 0, doc: 'Milliseconds by which a timestamp must be past to be read.' },
  'late.commit.wait.ms': {
    type: 'long',
    default: -1,
    min: -1,
    doc: 'Milliseconds for which an open transaction holds back the rows that it could still precede. -1 is no limit.',
  },
  'poll.interval.ms': { type: 'int', default: 5_000, min: 0, importance: 'medium', doc: 'Milliseconds between two polls.' },
  'batch.max.rows': { type: 'int', default: 1_000, min: 1, doc: 'The most rows that are fetched at once.' },
  'table.whitelist': {
    type: 'list',
    default: [],
    group,
    importance: 'high',
    doc: 'The tables, as `table` or `schema.table`. Default: all.',
  },
  'table.blacklist': { type: 'list', default: [], group, doc: 'The tables to leave out.' },
  'table.include.list': { type: 'list', default: [], check: patternsProblem, group, doc: 'Patterns for the whole of `schema.table`.' },
  'table.exclude.list': { type: 'list', default: [], check: patternsProblem, group, doc: 'Patterns for the tables to leave out.' },
  'schema.pattern': { type: 'string', default: '', group, doc: "The schemas to look in, as a pattern of SQL's LIKE. Default: all." },
  'catalog.pattern': { type: 'string', default: '', group, doc: "In MySQL, the databases to look in, likewise. Default: the URL's." },
  'table.types': {
    type: 'list',
    default: ['TABLE'],
    group,
    doc: 'Any of `TABLE`, `PARTITIONED TABLE`, `VIEW`, `MATERIALIZED VIEW` and `FOREIGN TABLE`.',
  },
  'table.poll.interval.ms': {
    type: 'long',
    default: 60_000,
    min: 1,
    group,
    doc: 'Milliseconds between two searches for new tables, and between the costlier checks of a table or query.',
  },
  query: { type: 'string', default: '', group, importance: 'medium', doc: 'A SELECT statement to read instead of tables.' },
  'query.masked': { type: 'password', default: null, group, doc: 'The same as `query`, but no answer and no log shows it.' },
  'query.suffix': { type: 'string', default: '', group, doc: 'SQL for the end of each statement, such as `LIMIT 10000`.' },
  'numeric.mapping': {
    type: 'enum',
    values: ['none', 'precision_only', 'best_fit', 'best_fit_eager_double'],
    default: null,
    doc:
      'With `none`, the default, `numeric` is a decimal. Up to 18 digits, `precision_only` makes integers of whole numbers, and ' +
      '`best_fit` also makes doubles of the others. `best_fit_eager_double` makes doubles of fractions of any length.',
  },
  'numeric.precision.mapping': { type: 'boolean', default: false, doc: 'The old way to say `numeric.mapping=precision_only`.' },
  'timestamp.granularity': {
    type: 'enum',
    values: [
      'connect_logical',
      'micros_long',
      'micros_string',
      'micros_iso_datetime_string',
      'nanos_long',
      'nanos_string',
      'nanos_iso_datetime_string',
    ],
    default: null,
    doc: 'The form of timestamps in records. `connect_logical` cuts them, and times of day, to milliseconds. Default: that for a column with up to three digits of a second, and otherwise ISO 8601.',
  },
  'text.types': {
    type: 'list',
    default: [],
    check: (types) => (types.every((type) => TEXT_TYPES.includes(type)) ? undefined : `The types are ${TEXT_TYPES.join(', ')}.`),
    doc:
      "The types to read as the database's text, which loses nothing: `date`, `time`, `timetz`, `timestamp`, `timestamptz` or `numeric`. " +
      "MySQL's `DATETIME` is `timestamp`, and its `TIMESTAMP` is `timestamptz`.",
  },
  'quote.sql.identifiers': { type: 'ignored', doc: 'A column is found in any letter case, and its name is always quoted.' },
  'transaction.isolation.mode': { type: 'ignored', doc: 'Each poll of a table reads one snapshot of committed rows.' },
  'query.retry.attempts': { type: 'ignored', doc: `${WAITED_OUT} Any other error fails the task.` },
  'table.monitoring.startup.polling.limit.ms': { type: 'ignored', doc: 'The tasks start once the tables are known.' },
  'max.buffer.size': { type: 'ignored', doc: 'The worker limits the bytes that wait to be stored.' },
  'poll.linger.ms': { type: 'ignored', doc: 'Rows are stored as soon as they are read.' },
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link SOURCE} declares. */
export type SourceConfig = ConfigOf<typeof SOURCE>;

/** Returns an empty text if the source reads tables. */
export function queryOf(config: SourceConfig): string {
  return (config['query.masked']?.reveal() || config.query).replace(/;$/, '');
}

export function sourceProblems(config: SourceConfig): Problem[] {
  const has = (key: keyof SourceConfig & `table.${string}list`) => config[key].length > 0;
  const hasNames = has('table.whitelist') || has('table.blacklist');
  const hasPatterns = has('table.include.list') || has('table.exclude.list');
  const isQuery = queryOf(config) !== '';
  const timestamps = config['timestamp.column.name'].length > 0;
  const timestampMapping = config['timestamp.columns.mapping'].length > 0;
  const id = config['incrementing.column.name'] !== '';
  const idMapping = config['incrementing.column.mapping'].length > 0;
  const rules: [boolean, keyof SourceConfig, string][] = [
    [has('table.whitelist') && has('table.blacklist'), 'table.blacklist', 'Set either table.whitelist or table.blacklist.'],
    [hasNames && hasPatterns, 'table.include.list', 'Choose the tables either by names or by patterns.'],
    [isQuery && (hasNames || hasPatterns), 'query', 'Set either a query or a list of tables.'],
    [config.query !== '' && Boolean(config['query.masked']?.reveal()), 'query', 'Set either query or query.masked.'],
    [isQuery && config['topic.prefix'] === '', 'topic.prefix', "A query needs this key, which is its topic's name."],
    [isQuery && config.mode.includes('incrementing') && !id, 'incrementing.column.name', 'A query needs this key in this mode.'],
    [
      config.mode.includes('timestamp') && !timestamps && (isQuery || !timestampMapping),
      'timestamp.column.name',
      'This mode needs the column with the time of the last change.',
    ],
    [timestamps && timestampMapping, 'timestamp.columns.mapping', 'Set either this key or timestamp.column.name.'],
    [id && idMapping, 'incrementing.column.mapping', 'Set either this key or incrementing.column.name.'],
  ];
  return rules.filter(([isBroken]) => isBroken).map(([, key, message]) => ({ key, message }));
}
