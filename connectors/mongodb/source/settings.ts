/** The configuration keys of the MongoDB source. */
import { type ConfigOf, ignored, type Problem, patternProblem, type Settings, unsupported } from 'flotilla/connect';
import { classSetting, pipelineProblem, SHARED, tryParseJson } from '../settings.ts';

const group = 'First copy';
const AS_TEXT = 'Keys and values are JSON text. Use StringConverter.';

function mapProblem(text: string): string | undefined {
  const map = tryParseJson(text || '{}');
  if (typeof map !== 'object' || map === null || Array.isArray(map) || !Object.values(map).every((each) => typeof each === 'string'))
    return 'Expected JSON such as {"shop.orders": "orders", "*": "others"}.';
  return Object.keys(map).some((name) => name.startsWith('/'))
    ? 'Patterns are not supported here. Use the transform RegexRouter.'
    : undefined;
}

/** Returns the seconds since 1970, or NaN. */
export function secondsOf(text: string): number {
  return /^\d{1,10}$/.test(text)
    ? Number(text)
    : /^\d{4}-.*T.*(?:Z|[+-]\d\d:\d\d)$/.test(text)
      ? Math.floor(Date.parse(text) / 1_000)
      : Number.NaN;
}

export const SOURCE = {
  ...SHARED,
  database: { type: 'string', default: '', importance: 'high', doc: 'The database. Default: all.' },
  collection: { type: 'string', default: '', importance: 'high', doc: 'The collection. Default: all.' },
  pipeline: {
    type: 'string',
    default: '[]',
    check: pipelineProblem,
    importance: 'medium',
    doc: 'Stages that filter or change the events, as JSON.',
  },
  'startup.mode': {
    type: 'enum',
    values: ['latest', 'copy_existing', 'timestamp'],
    default: null,
    importance: 'high',
    doc: 'Where to start without an offset. Default: `copy_existing`, which first writes each document as an insert.',
  },
  'startup.mode.timestamp.start.at.operation.time': {
    type: 'string',
    default: '',
    check: (text) =>
      text === '' || secondsOf(text) >= 0 ? undefined : 'Expected seconds since 1970, or a time such as 2030-01-31T12:00:00Z.',
    doc: 'The start for `timestamp`, in seconds since 1970 or as ISO 8601.',
  },
  'copy.existing': { type: 'boolean', default: null, group, doc: 'The earlier way to choose between `copy_existing` and `latest`.' },
  'startup.mode.copy.existing.pipeline': {
    type: 'string',
    default: '[]',
    aliases: ['copy.existing.pipeline'],
    check: pipelineProblem,
    group,
    doc: 'Stages that filter or change the documents of the copy, 1,000 at a time.',
  },
  'startup.mode.copy.existing.namespace.regex': {
    type: 'string',
    default: '',
    aliases: ['copy.existing.namespace.regex'],
    check: patternProblem,
    group,
    doc: 'Only collections are copied whose `DATABASE.COLLECTION` contains a match.',
  },
  'startup.mode.copy.existing.': ignored('The copy reads one page at a time.'),
  'copy.existing.': ignored('The copy reads one page at a time.'),
  'publish.full.document.only': {
    type: 'boolean',
    default: false,
    importance: 'high',
    doc: 'Whether a value is the document, and not the whole event.',
  },
  'publish.full.document.only.tombstone.on.delete': {
    type: 'boolean',
    default: true,
    doc: 'Whether a delete is then a tombstone. Otherwise it is left out.',
  },
  'change.stream.full.document': {
    type: 'enum',
    values: ['default', 'updateLookup', 'whenAvailable', 'required'],
    default: 'default',
    doc: 'Whether an update has the whole document too. `publish.full.document.only` changes the default to `updateLookup`.',
  },
  'change.stream.full.document.before.change': {
    type: 'enum',
    values: ['default', 'off', 'whenAvailable', 'required'],
    default: 'default',
    doc: 'Whether an event has the document as it was before.',
  },
  'change.stream.show.expanded.events': {
    type: 'boolean',
    default: false,
    doc: 'Whether changes of indexes and collections are events too.',
  },
  'change.stream.document.key.as.key': {
    type: 'boolean',
    default: true,
    doc: "Whether a record's key is the document's key. Otherwise it is the event's id.",
  },
  'output.json.formatter': classSetting(
    'source.json.formatter',
    ['DefaultJson', 'ExtendedJson', 'SimplifiedJson'],
    '`ExtendedJson` keeps every type. `SimplifiedJson` writes ids, dates, decimals and bytes as plain strings.',
  ),
  'topic.prefix': { type: 'string', default: '', importance: 'medium', doc: 'A topic is `PREFIX.DATABASE.COLLECTION.SUFFIX`.' },
  'topic.suffix': { type: 'string', default: '', doc: 'See `topic.prefix`.' },
  'topic.separator': { type: 'string', default: '.', doc: 'What stands between those parts.' },
  'topic.namespace.map': {
    type: 'string',
    default: '{}',
    check: mapProblem,
    doc: 'Other names for `DATABASE.COLLECTION`, `DATABASE` or `*`, as JSON.',
  },
  'offset.partition.name': {
    type: 'string',
    default: '',
    doc: 'The name under which the offset is stored. Default: the hosts and the collection.',
  },
  'poll.max.batch.size': { type: 'int', default: 1_000, min: 1, max: 10_000, doc: 'The most events in one answer of the server.' },
  'batch.size': ignored('See `poll.max.batch.size`.'),
  'poll.await.time.ms': ignored('An event is read as soon as it happens.'),
  'heartbeat.': ignored('The offset also moves while nothing changes, without a topic.'),
  'output.format.key': unsupported(AS_TEXT, 'json'),
  'output.format.value': unsupported(AS_TEXT, 'json'),
  'output.schema.': unsupported(AS_TEXT, 'false'),
  'topic.mapper': unsupported('Use the transform RegexRouter.', 'com.mongodb.kafka.connect.source.topic.mapping.DefaultTopicMapper'),
  collation: unsupported('The pipeline compares strings by their bytes.'),
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link SOURCE} declares. */
export type SourceConfig = ConfigOf<typeof SOURCE>;

export function sourceProblems(config: SourceConfig): Problem[] {
  const time = 'startup.mode.timestamp.start.at.operation.time';
  return [
    ...(config.collection !== '' && config.database === '' ? [{ key: 'database', message: "Name the collection's database." }] : []),
    ...(config['startup.mode'] === 'timestamp' && config[time] === '' ? [{ key: time, message: 'startup.mode=timestamp needs it.' }] : []),
  ];
}

/** Whether a start without an offset copies the existing documents. */
export function copiesExisting({ 'startup.mode': mode, 'copy.existing': copies }: SourceConfig): boolean {
  return mode === undefined ? (copies ?? true) : mode === 'copy_existing' || copies === true;
}
