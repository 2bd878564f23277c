/**
 * What the sink does if no setting says how to write: it applies change events, and keeps the rows of a captured table or a view by their
 * keys. Any other value is a new document, unless it has an `_id`.
 */
import { DataError, type SinkRecord } from 'flotilla/connect';
import { isTableRecord, refuseRekeyed } from '../../common/table-records.ts';
import type { DocumentFields } from '../bson.ts';
import { tryParseJson } from '../settings.ts';
import { debeziumMongodb, type HandlerResult, type HandlerTools, handlerFor } from './handlers.ts';
import type { WriteModel } from './models.ts';
import { byId, type Operation, remove } from './operations.ts';
import { hasPostProcessors, type TopicConfig } from './settings.ts';

const OWN_ID = 'The row has a field _id that is not its key, so no delete could find its document. Rename it with ReplaceField.';
const PROCESSED =
  'Post-processors cannot change a change event that the sink applies. Unwrap the events with a transform. To store them as they are, ' +
  'set document.id.strategy=BsonOidStrategy.';

/** Returns the value of a key whose only field is `_id`, or `id` as ExtractNewDocumentState calls it. A scalar key is that value itself. */
function bareIdOf(key: unknown): unknown {
  if (!(key instanceof Map)) return key;
  return key.size === 1 ? (key.get('_id') ?? key.get('id')) : undefined;
}

export class Mirror {
  readonly #tools: HandlerTools;
  readonly #model: WriteModel;
  readonly #hasPostProcessors: boolean;
  /** The topics that have had events of Debezium's MongoDB connector. Their keys have the `_id` as JSON text. */
  readonly #documentTopics = new Set<string>();

  constructor(config: TopicConfig, tools: HandlerTools, model: WriteModel) {
    this.#tools = tools;
    this.#model = model;
    this.#hasPostProcessors = hasPostProcessors(config);
  }

  /** Returns the writes for a record with a value. @throws DataError */
  write(record: SinkRecord): HandlerResult {
    const value = this.#tools.documents.of('value', record.valueSchema, record.value);
    const handler = handlerFor(value);
    const isRow = record.key !== null && isTableRecord(record);
    if (isRow && record.isRekeyed) refuseRekeyed(record);
    if (handler === undefined) return [this.#model.write(record, value, isRow ? this.#idOf(record, value) : undefined)];
    if (this.#hasPostProcessors) throw new DataError(PROCESSED);
    if (handler === debeziumMongodb) this.#documentTopics.add(record.topic);
    return handler(record, value, this.#tools);
  }

  /**
   * Returns the deletes for a tombstone. A row's `_id` is its whole key or the key's only field, and a tombstone does not say which. Both
   * are deleted, because a collection has only one of the two forms.
   * @throws DataError
   */
  erase(record: SinkRecord): HandlerResult {
    if (!isTableRecord(record)) return this.#model.erase(record);
    const key = this.#tools.keyOf(record);
    const bareId = bareIdOf(key);
    const deletes: Operation[] = key instanceof Map ? [remove(byId(key))] : [];
    if (this.#hasJsonId(record, key)) return [...deletes, ...(debeziumMongodb(record, undefined, this.#tools) as Operation[])];
    return bareId === undefined ? deletes : [...deletes, remove(byId(bareId))];
  }

  #idOf(record: SinkRecord, value: DocumentFields): unknown {
    const key = this.#tools.keyOf(record);
    const ownId = value.get('_id');
    if (ownId === undefined) return key;
    // Compare the texts, because the key's converter may give a number another type than the value's.
    if (String(ownId) !== String(bareIdOf(key))) throw new DataError(OWN_ID);
    return ownId;
  }

  /** Whether a tombstone's id may be the JSON text of an `_id`. ExtractNewDocumentState parses that text, and leaves the key no name. */
  #hasJsonId({ topic, keySchema }: SinkRecord, key: unknown): boolean {
    const id = key instanceof Map && key.size === 1 ? key.get('id') : undefined;
    if (typeof id !== 'string' || tryParseJson(id) === undefined) return false;
    return keySchema?.type === 'struct' ? keySchema.name !== undefined : this.#documentTopics.has(topic);
  }
}
