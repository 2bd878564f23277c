/** Debezium's records for MongoDB. The documents in them are text, in Extended JSON. */
import { adjustedName, ConnectorError, type Context, type Schema, type SourceRecord, type Struct, TWIN_ID_HEADER } from 'flotilla/connect';
import { fieldsOf, logical, optional } from '../../common/debezium/codec.ts';
import { connectorStruct, sourceSchema, TRANSACTION, VERSION } from '../../common/debezium/envelope.ts';
import type { TableName } from '../../common/debezium/filters.ts';
import { timeOf as microsecondsOf, Records } from '../../common/debezium/records.ts';
import type { TopicNames } from '../../common/debezium/topic-names.ts';
import type { DocumentFields } from '../bson.ts';
import { tokenOf } from '../capture/change-stream.ts';
import { timeOf } from '../capture/history.ts';
import { namespaceOf, type WatchOptions } from '../capture/watch.ts';
import type { MongoDriver } from '../connection.ts';
import { jsonWriter } from '../json.ts';
import { buildFieldRules, type FieldRules } from './fields.ts';
import { splitClusterTime } from './offsets.ts';
import type { Config } from './settings.ts';
import { HAS_TWIN } from './twins.ts';
import { OPERATIONS, OVERSIZE } from './watch.ts';

/** A collection whose changes become records: its topic and schemas, and the rules that exclude or rename its fields. */
interface CapturedCollection {
  readonly db: string;
  readonly name: string;
  readonly topic: string;
  readonly keySchema: Schema;
  readonly valueSchema: Schema;
  readonly rules: FieldRules;
}

const STRING: Schema = { type: 'string' };
const TWIN = { key: TWIN_ID_HEADER, schema: STRING, value: 'true' };
const JSON_TEXT = logical('string', 'data.Json', { optional: true });
const SOURCE = sourceSchema('mongo', {
  collection: STRING,
  ord: { type: 'int32' },
  lsid: optional('string'),
  txnNumber: optional('int64'),
  wallTime: optional('int64'),
});
const CUT = connectorStruct('mongodb.changestream.truncatedarray', { field: STRING, size: { type: 'int32' } });
const DESCRIPTION = connectorStruct('mongodb.changestream.updatedescription', {
  removedFields: { type: 'array', optional: true, items: STRING },
  updatedFields: JSON_TEXT,
  truncatedArrays: { type: 'array', optional: true, items: CUT },
});
const ENVELOPE = fieldsOf({
  before: JSON_TEXT,
  after: JSON_TEXT,
  updateDescription: { ...DESCRIPTION, optional: true },
  source: SOURCE,
  op: optional('string'),
  ts_ms: optional('int64'),
  transaction: TRANSACTION,
});
const FORMATTERS = { legacy: 'DefaultJson', strict: 'DefaultJson', extended: 'ExtendedJson', relaxed: 'RelaxedJson' } as const;
/** The cache of collections is cleared at this size, because applications may create a collection for each day or customer. */
const MAX_REMEMBERED = 10_000;

/** Turns change events and snapshot documents into records. It caches each collection's topic, schemas and field rules. */
export class DocumentRecords {
  readonly #context: Context<Config>;
  readonly #watch: WatchOptions;
  readonly #topics: TopicNames;
  readonly #common: Records;
  readonly #write: Readonly<Record<'key' | 'document' | 'updated' | 'session', (value: unknown) => string>>;
  /** The collections seen so far, by namespace. Null marks one that is not captured. */
  readonly #collections = new Map<string, CapturedCollection | null>();

  constructor(library: MongoDriver, context: Context<Config>, watch: WatchOptions, topics: TopicNames) {
    const mode = context.config['json.serialization.mode'];
    const document = jsonWriter(library, FORMATTERS[mode], ',');
    this.#context = context;
    this.#watch = watch;
    this.#topics = topics;
    this.#common = new Records(context, 'mongodb');
    this.#write = {
      key: jsonWriter(library, 'RelaxedJson', ','),
      document,
      updated: mode === 'legacy' ? jsonWriter(library, 'RelaxedJson') : document,
      session: jsonWriter(library, 'DefaultJson', ','),
    };
  }

  /** The number of cached collections. It grows when the first event of a collection arrives. */
  get collections(): number {
    return this.#collections.size;
  }

  /** Builds the records for a snapshot's documents. `time` is the snapshot's cluster time, and `isEnd` says whether these are its last. */
  reads(events: readonly DocumentFields[], time: bigint, isEnd: boolean): SourceRecord[] {
    this.#common.readClock();
    return events.flatMap((event, at) => {
      const collection = this.#collectionOf(event);
      if (collection === null) return [];
      const source = this.#source(collection, event, time, isEnd && at === events.length - 1 ? 'last' : 'true');
      return this.#record(collection, event, 'r', source);
    });
  }

  /** Builds the records for the documents of an incremental snapshot. `time` is the cluster time of the stream's position. */
  incrementalReads(events: readonly DocumentFields[], time: bigint): SourceRecord[] {
    this.#common.readClock();
    return events.flatMap((event) => {
      const collection = this.#collectionOf(event);
      return collection === null ? [] : this.#record(collection, event, 'r', this.#source(collection, event, time, 'incremental'));
    });
  }

  /** Returns the `_id` of an event's document, as the record's key has it. */
  idOf(event: DocumentFields): string {
    return this.#write.key((event.get('documentKey') as DocumentFields).get('_id'));
  }

  /** Whether {@link changes} makes a record for an event of a captured collection. */
  isRecorded(event: DocumentFields): boolean {
    const op = OPERATIONS.get(event.get('operationType'));
    return op !== undefined && !this.#common.skips(op);
  }

  changes(events: readonly DocumentFields[]): SourceRecord[] {
    this.#common.readClock();
    return events.flatMap((event) => this.#change(event));
  }

  heartbeat(): SourceRecord {
    return this.#common.heartbeat();
  }

  #change(event: DocumentFields): SourceRecord[] {
    const type = event.get('operationType');
    const op = OPERATIONS.get(type);
    if (type !== undefined && type !== OVERSIZE && (op === undefined || this.#common.skips(op))) return [];
    const collection = this.#collectionOf(event);
    if (collection === null || this.#isOvertaken(event)) return [];
    if (op === undefined) {
      this.#context.reportLoss({
        kind: 'skipped',
        place: `a change of the document ${this.#keyOf(event)['id']} in ${collection.db}.${collection.name}`,
        cause: 'A document is larger than cursor.oversize.skip.threshold.',
        remedy: 'To keep such changes, set cursor.oversize.handling.mode to split.',
      });
      return [];
    }
    this.#checkImages(collection, event, op);
    const record = this.#record(collection, event, op, this.#source(collection, event, timeOf(tokenOf(event)), 'false'));
    return op === 'd' && this.#context.config['tombstones.on.delete']
      ? [record, { ...record, valueSchema: undefined, value: null }]
      : [record];
  }

  /**
   * Whether the event is an update whose lookup has found no document. No copy can apply it, and none needs it, because the delete follows.
   * With an explicit `lookup`, it is written as in Debezium.
   */
  #isOvertaken(event: DocumentFields): boolean {
    if (event.get('operationType') !== 'update' || event.get('fullDocument') || event.get('fullDocumentBeforeChange')) return false;
    return this.#watch.after === 'updateLookup' && this.#context.config['capture.mode.full.update.type'] === undefined;
  }

  /** Warns if an event lacks a pre-image or post-image that was asked for. The server omits those without an error. */
  #checkImages({ db, name }: CapturedCollection, event: DocumentFields, op: string): void {
    const lacksBefore = op !== 'c' && this.#watch.before === 'whenAvailable' && !event.get('fullDocumentBeforeChange');
    const lacksAfter = op === 'u' && this.#watch.after === 'whenAvailable' && !event.get('fullDocument');
    if (!lacksBefore && !lacksAfter) return;
    const what = `A change of ${db}.${name} came without the document ${lacksBefore ? 'before' : 'after'} it.`;
    this.#context.warn('images', `${what} Enable changeStreamPreAndPostImages with collMod, and keep the images long enough.`);
  }

  #collectionOf(event: DocumentFields): CapturedCollection | null {
    const namespace = namespaceOf(event.get('ns'));
    if (namespace === undefined || !event.has('operationType') || !(event.get('documentKey') instanceof Map))
      throw new ConnectorError('An event lacks operationType, ns or documentKey. Let cursor.pipeline keep them.', {
        key: 'cursor.pipeline',
      });
    let collection = this.#collections.get(namespace);
    if (collection !== undefined) return collection;
    if (this.#collections.size >= MAX_REMEMBERED) this.#collections.clear();
    collection = this.#watch.captures(namespace) ? collectionOf(this.#context.config, this.#topics, namespace) : null;
    this.#collections.set(namespace, collection);
    return collection;
  }

  #keyOf(event: DocumentFields): Struct {
    return { id: this.idOf(event) };
  }

  #record({ topic, keySchema, valueSchema, rules }: CapturedCollection, event: DocumentFields, op: string, source: Struct): SourceRecord {
    const textOf = (document: unknown) => (document instanceof Map ? this.#write.document(rules.document(document)) : null);
    const description = event.get('updateDescription');
    const value = {
      before: textOf(event.get('fullDocumentBeforeChange')),
      after: textOf(event.get('fullDocument')),
      updateDescription: description instanceof Map ? this.#description(description, rules) : null,
      source,
      op,
      ts_ms: this.#common.now.ms,
      transaction: null,
    };
    const headers = event.has(HAS_TWIN) ? [...this.#common.headers, TWIN] : this.#common.headers;
    return { topic, keySchema, key: this.#keyOf(event), valueSchema, value, headers, timestamp: this.#common.timestampOf(op, source) };
  }

  #description(description: DocumentFields, rules: FieldRules): Struct {
    const updated = description.get('updatedFields');
    const removed = ((description.get('removedFields') ?? []) as string[]).flatMap((path) => rules.path(path) ?? []);
    const cuts = ((description.get('truncatedArrays') ?? []) as DocumentFields[]).flatMap((cut) => {
      const field = rules.path(String(cut.get('field')));
      return field === undefined ? [] : { field, size: Number(cut.get('newSize')) };
    });
    return {
      removedFields: removed.length > 0 ? removed : null,
      updatedFields: updated instanceof Map ? this.#write.updated(rules.updated(updated)) : null,
      truncatedArrays: cuts.length > 0 ? cuts : null,
    };
  }

  #source({ db, name }: CapturedCollection, event: DocumentFields, time: bigint, snapshot: string): Struct {
    const { sec, ord } = splitClusterTime(time);
    const wall = event.get('wallTime');
    const session = event.get('lsid');
    const transaction = event.get('txnNumber');
    const wallTime = wall instanceof Date ? wall.getTime() : null;
    const { ms, us, ns } = microsecondsOf((wallTime ?? sec * 1_000) * 1_000);
    const isInTransaction = session !== undefined && transaction !== undefined;
    return {
      version: VERSION,
      connector: 'mongodb',
      name: this.#context.config['topic.prefix'],
      ts_ms: ms,
      snapshot,
      db,
      sequence: null,
      ts_us: us,
      ts_ns: ns,
      collection: name,
      ord,
      lsid: isInTransaction ? this.#write.session(session) : null,
      txnNumber: isInTransaction ? Number(String(transaction)) : null,
      wallTime,
    };
  }
}

/** Splits `database.collection` at its first dot. Only a collection's name can have dots. */
export function splitNamespace(namespace: string): TableName {
  const [schema = '', name = ''] = namespace.split(/\.(.*)/s);
  return { schema, name };
}

function collectionOf(config: Config, topics: TopicNames, namespace: string): CapturedCollection {
  const { schema: db, name } = splitNamespace(namespace);
  const topic = topics.topicOf({ schema: db, name });
  const nameOf = (suffix: string) => adjustedName(`${topic}.${suffix}`, config['schema.name.adjustment.mode'], true);
  return {
    db,
    name,
    topic,
    keySchema: { type: 'struct', name: nameOf('Key'), fields: fieldsOf({ id: STRING }) },
    valueSchema: { type: 'struct', name: nameOf('Envelope'), fields: ENVELOPE },
    rules: buildFieldRules([...config['field.exclude.list'], ...config['field.renames']], namespace),
  };
}
