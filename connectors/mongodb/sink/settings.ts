/** The keys of the sink. */
import { type ConfigOf, type Problem, type Settings, unsupported } from 'flotilla/connect';
import { classSetting, SHARED, simpleName } from '../settings.ts';

const TRANSFORMS = 'Change the records with transforms, such as ReplaceField.';
const javaClass = (name: string) => `com.mongodb.kafka.connect.sink.${name}`;

export const SINK = {
  ...SHARED,
  database: {
    type: 'string',
    check: (name) => (/^[^/\\. "$\0]{1,63}$/.test(name) ? undefined : 'A database has 1 to 63 characters, without spaces and /\\."$.'),
    doc: 'The database.',
  },
  collection: { type: 'string', default: '', importance: 'high', doc: "The collection. Default: the name of the record's topic." },
  'document.id.strategy': {
    ...classSetting(
      'sink.processor.id.strategy',
      ['BsonOidStrategy', 'ProvidedInKeyStrategy', 'ProvidedInValueStrategy', 'FullKeyStrategy', 'KafkaMetaDataStrategy'],
      "Where `_id` comes from if the value has none: the record's place and time, the key's `_id`, nowhere, the whole key, or `TOPIC#PARTITION#OFFSET`.",
    ),
    importance: 'high',
  },
  'document.id.strategy.overwrite.existing': {
    type: 'boolean',
    default: false,
    doc: "Whether the strategy also replaces a value's own `_id`.",
  },
  'writemodel.strategy': classSetting(
    'sink.writemodel.strategy',
    ['DefaultWriteModelStrategy', 'ReplaceOneDefaultStrategy', 'UpdateOneDefaultStrategy'],
    "`UpdateOneDefaultStrategy` sets the value's fields and keeps the document's others. The others replace the document.",
  ),
  'delete.on.null.values': {
    type: 'boolean',
    default: false,
    importance: 'medium',
    doc: 'Whether a tombstone deletes the document with its key. Otherwise it is skipped.',
  },
  'max.batch.size': { type: 'int', default: 0, min: 0, doc: 'The most records in one write. 0 stands for 2,000.' },
  'bulk.write.ordered': { type: 'ignored', doc: 'Writes are ordered. A bad record does not take later ones with it.' },
  'max.num.retries': { type: 'ignored', doc: 'An outage is waited out for as long as it lasts.' },
  'retries.defer.timeout': { type: 'ignored', doc: 'The wait grows up to `errors.retry.delay.max.ms`.' },
  'delete.writemodel.strategy': unsupported('A tombstone deletes by `_id`.', javaClass('writemodel.strategy.DeleteOneDefaultStrategy')),
  'post.processor.chain': unsupported(TRANSFORMS, javaClass('processor.DocumentIdAdder')),
  'namespace.mapper': unsupported('Choose the collection with RegexRouter.', javaClass('namespace.mapping.DefaultNamespaceMapper')),
  'key.projection.': unsupported(TRANSFORMS, 'none'),
  'value.projection.': unsupported(TRANSFORMS, 'none'),
  'field.': unsupported(TRANSFORMS, '[]'),
  'change.data.capture.handler': unsupported('Use ExtractNewRecordState, or publish.full.document.only at the source.'),
  'topic.override.': unsupported('Create one connector for each topic that needs its own keys.'),
  'timeseries.': unsupported('Time series collections take no upserts.'),
  'rate.limiting.': unsupported("Set a quota for the connector's consumer.", '0'),
  'csfle.': unsupported('Fields are not encrypted.', 'false'),
} as const satisfies Settings;

export type SinkConfig = ConfigOf<typeof SINK>;

export function sinkProblems(config: SinkConfig): Problem[] {
  const isByKey = /Key/.test(simpleName(config['document.id.strategy']));
  if (!config['delete.on.null.values'] || isByKey) return [];
  return [
    {
      key: 'delete.on.null.values',
      message: 'A tombstone has only its key. Set document.id.strategy to ProvidedInKeyStrategy or FullKeyStrategy.',
    },
  ];
}

export function sinkWarnings(config: SinkConfig): Problem[] {
  const strategy = simpleName(config['document.id.strategy']);
  const rules: [boolean, keyof SinkConfig, string][] = [
    [/[?&]w=1(?:&|$)/i.test(config['connection.uri']), 'connection.uri', 'With w=1, a failover can undo writes. Use w=majority.'],
    [
      strategy === 'KafkaMetaDataStrategy',
      'document.id.strategy',
      "If a topic is created again, its records replace the old topic's documents. BsonOidStrategy keeps both.",
    ],
    [/Key/.test(strategy) && !config['delete.on.null.values'], 'delete.on.null.values', 'A tombstone deletes nothing unless this is true.'],
  ];
  return rules.filter(([applies]) => applies).map(([, key, message]) => ({ key, message }));
}
