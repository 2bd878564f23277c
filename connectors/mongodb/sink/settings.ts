/** The configuration keys of the MongoDB sink. */
import { type ConfigOf, ignored, type Problem, type Settings, unsupported } from 'flotilla/connect';
import { classSetting, collectProblems, SHARED, simpleName } from '../settings.ts';
import { HANDLERS } from './handlers.ts';
import { chainProblem, mappingProblem, unusedKeys } from './processors.ts';

const IDS = 'Ids';
const PROCESSORS = 'Post-processors';
const PROJECTIONS = ['none', 'allowlist', 'blocklist', 'whitelist', 'blacklist'] as const;
const javaClass = (name: string) => `com.mongodb.kafka.connect.sink.${name}`;
const projectionType = (group: string, doc: string) => ({ type: 'enum', values: PROJECTIONS, default: null, group, doc }) as const;
const projectionList = (group: string, doc: string) => ({ type: 'list', default: [], group, doc }) as const;

/** The keys that `topic.override.` can set for one topic. */
export const TOPIC = {
  database: {
    type: 'string',
    default: '',
    check: (name) => (/^[^/\\. "$\0]{0,63}$/.test(name) ? undefined : 'A database has 1 to 63 characters, without spaces and /\\."$.'),
    importance: 'high',
    doc: 'The database. It is required, unless each topic overrides it.',
  },
  collection: { type: 'string', default: '', importance: 'high', doc: "The collection. Default: the name of the record's topic." },
  'document.id.strategy': {
    ...classSetting(
      'sink.processor.id.strategy',
      [
        'BsonOidStrategy',
        'UuidStrategy',
        'KafkaMetaDataStrategy',
        'ProvidedInKeyStrategy',
        'ProvidedInValueStrategy',
        'UuidProvidedInKeyStrategy',
        'UuidProvidedInValueStrategy',
        'FullKeyStrategy',
        'PartialKeyStrategy',
        'PartialValueStrategy',
      ],
      "Where `_id` comes from if the value has none: the record's place, an `_id` in it, its whole key, or some of its fields. " +
        'Default: the key for the rows of a table, and otherwise `BsonOidStrategy`.',
    ),
    default: null,
    importance: 'high',
  },
  'document.id.strategy.overwrite.existing': {
    type: 'boolean',
    default: false,
    doc: "Whether the strategy also replaces a value's own `_id`.",
  },
  'document.id.strategy.uuid.format': {
    type: 'enum',
    values: ['string', 'binary'],
    default: 'string',
    group: IDS,
    doc: 'The type of the ids of `UuidStrategy`.',
  },
  'document.id.strategy.partial.key.projection.type': projectionType(IDS, 'For `PartialKeyStrategy`. Default: `key.projection.type`.'),
  'document.id.strategy.partial.key.projection.list': projectionList(IDS, 'Its fields. Default: `key.projection.list`.'),
  'document.id.strategy.partial.value.projection.type': projectionType(
    IDS,
    'For `PartialValueStrategy`. Default: `value.projection.type`.',
  ),
  'document.id.strategy.partial.value.projection.list': projectionList(IDS, 'Its fields. Default: `value.projection.list`.'),
  'writemodel.strategy': classSetting(
    'sink.writemodel.strategy',
    [
      'DefaultWriteModelStrategy',
      'ReplaceOneDefaultStrategy',
      'ReplaceOneBusinessKeyStrategy',
      'UpdateOneDefaultStrategy',
      'UpdateOneTimestampsStrategy',
      'UpdateOneBusinessKeyTimestampStrategy',
      'InsertOneDefaultStrategy',
      'DeleteOneDefaultStrategy',
      'DeleteOneBusinessKeyStrategy',
    ],
    "What a value does to its document. The default replaces it. An update sets the value's fields, and keeps the others.",
  ),
  'delete.on.null.values': {
    type: 'boolean',
    default: null,
    importance: 'medium',
    doc: 'Whether a tombstone deletes the document with its key. Default: it does if the key identifies a document.',
  },
  'delete.writemodel.strategy': classSetting(
    'sink.writemodel.strategy',
    ['DeleteOneDefaultStrategy', 'DeleteOneTombstoneBusinessKeyStrategy', 'DeleteOneBusinessKeyStrategy'],
    'Whether a tombstone finds its document by a business key. By default, it finds it as `writemodel.strategy` does.',
  ),
  'change.data.capture.handler': {
    type: 'enum',
    values: Object.keys(HANDLERS),
    default: null,
    importance: 'medium',
    doc:
      'The kind of change events that the values are. The sink then makes the same changes. Default: it tells by each value, ' +
      'unless an id strategy or a write model is set.',
  },
  'change.data.capture.handler.remove.null.values': unsupported('A copy keeps its nulls.', 'false'),
  'post.processor.chain': {
    type: 'list',
    default: ['DocumentIdAdder'],
    check: chainProblem,
    group: PROCESSORS,
    doc: 'The classes that change a record before it is written, in order. `DocumentIdAdder` comes first unless you place it.',
  },
  'key.projection.type': projectionType(PROCESSORS, "Whether `PartialKeyStrategy` keeps or drops the list's fields."),
  'key.projection.list': projectionList(PROCESSORS, 'The fields for `AllowListKeyProjector` or `BlockListKeyProjector`.'),
  'value.projection.type': projectionType(PROCESSORS, "Whether `PartialValueStrategy` keeps or drops the list's fields."),
  'value.projection.list': projectionList(
    PROCESSORS,
    'The fields for `AllowListValueProjector` or `BlockListValueProjector`, such as `name,address.*`.',
  ),
  'field.renamer.mapping': {
    type: 'string',
    default: '[]',
    check: mappingProblem,
    group: PROCESSORS,
    doc: 'For `RenameByMapping`: JSON such as `[{"oldName": "value.address.zip", "newName": "code"}]`.',
  },
  'field.': unsupported('Change the records with RenameByMapping or with transforms.', '[]'),
  'max.batch.size': { type: 'int', default: 0, min: 0, doc: 'The most records in one write. 0 stands for 2,000.' },
  'bulk.write.ordered': ignored('Writes are ordered. A bad record does not take later ones with it.'),
  'max.num.retries': ignored('An outage is waited out for as long as it lasts.'),
  'retries.defer.timeout': ignored('The wait grows up to `errors.retry.delay.max.ms`.'),
  'namespace.mapper': unsupported('Choose the collection with RegexRouter.', javaClass('namespace.mapping.DefaultNamespaceMapper')),
  'timeseries.': unsupported('Create the time series yourself, and use InsertOneDefaultStrategy.'),
  'rate.limiting.': unsupported("Set a quota for the connector's consumer.", '0'),
} as const satisfies Settings;

export const SINK = {
  ...SHARED,
  ...TOPIC,
  'topic.override.': {
    type: 'prefix',
    doc: "`topic.override.TOPIC.KEY` sets one of the sink's own keys for a topic, such as `collection`.",
  },
  'csfle.': unsupported('Fields are not encrypted.', 'false'),
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link TOPIC} declares. */
export type TopicConfig = ConfigOf<typeof TOPIC>;
/** The validated values of the configuration keys that {@link SINK} declares. */
export type SinkConfig = ConfigOf<typeof SINK>;

/** The class of `document.id.strategy`, without its package. */
export function strategyOf(config: TopicConfig): string {
  return simpleName(config['document.id.strategy'] ?? 'BsonOidStrategy');
}

/** Whether the configuration leaves it to the sink how to write a record, so that it mirrors tables. */
export function mirrorsTables(config: TopicConfig): boolean {
  const isReplacing = /^(?:Default|ReplaceOneDefault)/.test(simpleName(config['writemodel.strategy']));
  return isReplacing && config['document.id.strategy'] === undefined && config['change.data.capture.handler'] === undefined;
}

export function hasPostProcessors(config: TopicConfig): boolean {
  return config['post.processor.chain'].some((name) => simpleName(name) !== 'DocumentIdAdder');
}

/** The projection of `PartialKeyStrategy` or `PartialValueStrategy`. */
export function idProjection(config: TopicConfig, part: 'key' | 'value') {
  const own = config[`document.id.strategy.partial.${part}.projection.list`];
  return {
    type: config[`document.id.strategy.partial.${part}.projection.type`] ?? config[`${part}.projection.type`] ?? 'none',
    list: own.length > 0 ? own : config[`${part}.projection.list`],
  };
}

export function topicProblems(config: TopicConfig): Problem[] {
  if (config['change.data.capture.handler'] !== undefined) return [];
  const strategy = strategyOf(config);
  const part = strategy === 'PartialKeyStrategy' ? 'key' : 'value';
  const { type, list } = idProjection(config, part);
  const isPartial = strategy.startsWith('Partial');
  return collectProblems<TopicConfig>([
    [
      config['delete.on.null.values'] === true && !mirrorsTables(config) && !/Key|Value/.test(strategy),
      'delete.on.null.values',
      'A tombstone has only its key. Set document.id.strategy to ProvidedInKeyStrategy or FullKeyStrategy.',
    ],
    [isPartial && type === 'none', `document.id.strategy.partial.${part}.projection.type`, `${strategy} needs AllowList or BlockList.`],
    [
      isPartial && /^(?:allow|white)/.test(type) && list.length === 0,
      `document.id.strategy.partial.${part}.projection.list`,
      'Name the fields that identify a document.',
    ],
  ]);
}

export function topicWarnings(config: TopicConfig): Problem[] {
  const strategy = strategyOf(config);
  if (config['change.data.capture.handler'] !== undefined) {
    const changes = hasPostProcessors(config);
    return collectProblems<TopicConfig>([
      [changes, 'post.processor.chain', 'With change.data.capture.handler, post-processors do not run. No field is removed or renamed.'],
    ]);
  }
  const model = simpleName(config['writemodel.strategy']);
  return [
    ...collectProblems<TopicConfig>([
      [
        strategy === 'KafkaMetaDataStrategy',
        'document.id.strategy',
        "If a topic is created again, its records replace the old topic's documents. BsonOidStrategy keeps both.",
      ],
      [
        /^(?!Delete).*BusinessKey/.test(model),
        'writemodel.strategy',
        'Give the business key a unique index. Without one, each write reads the collection, and two tasks can add the same document.',
      ],
    ]),
    ...unusedKeys(config).map((key) => ({ key, message: 'This has no effect unless post.processor.chain has the class that uses it.' })),
  ];
}

/** Whether writing records again always leaves the collection the same, for any records and any indexes. */
export function isRepeatable(config: TopicConfig): boolean {
  const models = `${simpleName(config['writemodel.strategy'])} ${simpleName(config['delete.writemodel.strategy'])}`;
  return config['change.data.capture.handler'] === undefined && !/BusinessKey|Timestamp|Insert/.test(models);
}
