import { type ConfigOf, ignored, type Problem, patternProblem, type Settings, TOPIC_SETTING, unsupported } from 'flotilla/connect';
import { schemaProblem } from './schema.ts';

const notEmpty = (path: string) => (path === '' ? 'Name a folder.' : undefined);
const ISO_8601 = 'Times are ISO 8601. Read others as text, and use the transform TimestampConverter.';
const RFC_4180 = 'Cells are quoted as in RFC 4180.';

function charsetProblem(name: string): string | undefined {
  try {
    return void new TextDecoder(name);
  } catch {
    return 'Name an encoding such as UTF-8 or windows-1252.';
  }
}

export const SETTINGS = {
  'input.path': {
    type: 'string',
    check: notEmpty,
    doc: "The folder in which the files arrive. A relative path starts at the worker's first file root.",
  },
  topic: TOPIC_SETTING,
  'input.file.pattern': {
    type: 'string',
    default: null,
    check: patternProblem,
    importance: 'medium',
    doc: "A regular expression for a file's whole name. Default: the names that end in .csv, .tsv, .json, .jsonl, .ndjson or .xml.",
  },
  'input.format': {
    type: 'enum',
    values: ['auto', 'csv', 'json', 'xml'],
    default: 'auto',
    doc: "`auto` goes by the name's ending, and otherwise by the file's first character.",
  },
  'cleanup.policy': {
    type: 'enum',
    values: ['MOVE', 'DELETE', 'NONE'],
    default: 'MOVE',
    importance: 'medium',
    doc: 'What happens to a file once its records are stored.',
  },
  'finished.path': { type: 'string', default: '', importance: 'medium', doc: 'Where `MOVE` puts it. Default: `finished` in `input.path`.' },
  'halt.on.error': {
    type: 'boolean',
    default: true,
    importance: 'medium',
    doc: 'Whether a bad file fails the task. Otherwise it is moved.',
  },
  'error.path': { type: 'string', default: '', doc: 'Where a bad file is moved. Default: `error` in `input.path`.' },
  'file.minimum.age.ms': {
    type: 'long',
    default: null,
    min: 0,
    doc: 'How long a file must stay unchanged before it is read, in milliseconds. Default: a second, or a minute if it ends in mid-line.',
  },
  'max.record.bytes': {
    type: 'int',
    default: 1_000_000,
    min: 1,
    doc: "A file is bad if one of its records is larger as JSON. Keep it below the topic's `max.message.bytes`.",
  },
  'empty.poll.wait.ms': { type: 'long', default: 500, min: 1, max: 86_400_000, doc: 'How often to look for files, in milliseconds.' },
  'file.charset': {
    type: 'string',
    default: 'UTF-8',
    aliases: ['csv.file.charset'],
    check: charsetProblem,
    doc: 'The encoding of CSV and JSON without a byte order mark.',
  },
  'value.schema': {
    type: 'string',
    default: '',
    check: schemaProblem,
    importance: 'medium',
    doc: "The fields and their types, in the original's JSON. Without it, all in CSV and XML is text.",
  },
  'key.fields': {
    type: 'list',
    default: [],
    aliases: ['schema.generation.key.fields'],
    doc: "The fields that make up a record's key. Default: no key.",
  },
  'key.schema': {
    type: 'string',
    default: '',
    check: schemaProblem,
    doc: 'Another way to name those fields. Their types are those of the value.',
  },
  'csv.first.row.as.header': {
    type: 'boolean',
    default: null,
    group: 'CSV',
    doc: 'Whether the first row names the columns. With `value.schema` you must say so, and otherwise it does.',
  },
  'csv.separator.char': {
    type: 'int',
    default: null,
    min: 1,
    max: 65_535,
    group: 'CSV',
    doc: "The separator's character code, such as 59 for a semicolon. Default: what the first row shows.",
  },
  'csv.skip.lines': { type: 'int', default: 0, min: 0, group: 'CSV', doc: 'The lines above the first row, such as a title.' },
  'csv.decimal.mark': {
    type: 'enum',
    values: ['point', 'comma'],
    default: null,
    group: 'CSV',
    doc: "The mark before a fraction, for the numbers of `value.schema`. Default: what the file's numbers show.",
  },
  'csv.date.order': {
    type: 'enum',
    values: ['DMY', 'MDY'],
    default: null,
    group: 'CSV',
    doc: 'Whether the day or the month comes first in `1/2/2026`, for the dates of `value.schema`. Default: such a date is refused.',
  },
  'csv.null.values': {
    type: 'list',
    default: [],
    group: 'CSV',
    doc: 'The cells that stand for null in an optional column, such as `NULL,N/A`.',
  },
  'xml.record.element': { type: 'string', default: '', doc: 'The name of the elements that are records. Default: a file is one record.' },
  'csv.quote.char': unsupported(RFC_4180, '34'),
  'csv.escape.char': unsupported(RFC_4180, '34'),
  'csv.ignore.quotations': unsupported(RFC_4180, 'false'),
  'csv.': ignored(`${RFC_4180} An empty cell is null.`),
  'schema.generation.': ignored('Without `value.schema`, each file has the columns of its first row.'),
  'timestamp.mode': unsupported("A record's time is when it was read.", 'PROCESS_TIME'),
  'parser.timestamp.timezone': unsupported(ISO_8601, 'UTC'),
  'parser.timestamp.date.formats': unsupported(ISO_8601, "yyyy-MM-dd'T'HH:mm:ss,yyyy-MM-dd' 'HH:mm:ss"),
  'input.path.walk.recursively': unsupported('Create one connector for each folder.', 'false'),
  'files.sort.attributes': unsupported('Files are read in the order of their names.', 'NameAsc'),
  'processing.file.extension': ignored('The offsets say which files are being read.'),
  'task.': ignored('There is one task.'),
  'batch.size': ignored('A batch has the records of 64 KiB.'),
  'file.buffer.size.bytes': ignored('See `batch.size`.'),
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link SETTINGS} declares. */
export type Config = ConfigOf<typeof SETTINGS>;

export function configProblems({ 'csv.first.row.as.header': hasHeader, 'value.schema': schema, ...config }: Config): Problem[] {
  if (hasHeader === false && schema === '')
    return [{ key: 'csv.first.row.as.header', message: 'Without a first row of names, value.schema must name the columns.' }];
  return config['input.format'] === 'csv' && hasHeader === undefined && schema !== ''
    ? [{ key: 'csv.first.row.as.header', message: SAY_HEADER }]
    : [];
}

/**
 * The error for a CSV schema without a setting for the header. A guess would either drop a row of data, or store the column names as a row.
 */
export const SAY_HEADER = 'With value.schema, set csv.first.row.as.header to true or false.';
