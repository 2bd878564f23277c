/** The handlers of change events. Each turns an event into the writes that make the same change in a copy. */
import { DataError, type SinkRecord } from 'flotilla/connect';
import type { Document } from 'mongodb';
import { placeholderTest } from '../../common/placeholder.ts';
import type { DocumentFields } from '../bson.ts';
import { REMOVALS } from '../capture/collections.ts';
import type { DocumentConverter } from '../documents.ts';
import { amend, byFields, byId, checkFieldNames, type Operation, remove, replace } from './operations.ts';

/** The conversions that a handler of change events uses to turn a record into MongoDB values. */
export interface HandlerTools {
  readonly documents: DocumentConverter;
  /**
   * Returns the record's key as a document or a scalar.
   * @throws DataError if the record has no key.
   */
  keyOf(record: SinkRecord): unknown;
  objectIdOf(record: SinkRecord): unknown;
}

/** What a handler makes of an event: the writes to apply, or `other` if the event is not about a document. */
export type HandlerResult = readonly Operation[] | 'other';

/**
 * Turns one change event into writes. `event` is undefined for a tombstone, which deletes the document.
 * @throws DataError
 */
export type Handler = (record: SinkRecord, event: DocumentFields | undefined, tools: HandlerTools) => HandlerResult;

const REMOVED =
  "The source's collection was dropped or renamed, and no event deletes its documents. Empty the copy, and move the sink's offsets past " +
  'this event. Or capture with mongodb-changes, which repairs such copies.';
const isPlaceholder = placeholderTest('__debezium_unavailable_value');

function refuseEvent(what: string): never {
  throw new DataError(`The change event ${what}. Check change.data.capture.handler, and that no transform unwraps the events.`);
}

function documentIn(event: DocumentFields, name: string): DocumentFields {
  const value = event.get(name);
  return value instanceof Map ? value : refuseEvent(`has no document in ${name}`);
}

function listIn(event: DocumentFields, name: string): unknown[] {
  const value = event.get(name) ?? [];
  return Array.isArray(value) ? value : refuseEvent(`has no list in ${name}`);
}

/** Builds the writes for an `updateDescription`. Unlike MongoDB's own connector, this also applies `truncatedArrays`. */
function translateUpdateDescription(filter: Document, description: DocumentFields, $set: DocumentFields): Operation[] {
  const paths = description.get('disambiguatedPaths');
  if (paths instanceof Map && [...paths.values()].flat().some((name) => String(name).includes('.')))
    throw new DataError('The update changes a field with a dot in its name. Let the source send whole documents.');
  const cuts = listIn(description, 'truncatedArrays').map((cut): [string, unknown] => {
    if (!(cut instanceof Map)) return refuseEvent('has no document in truncatedArrays');
    return [String(cut.get('field')), { $each: [], $slice: cut.get('newSize') ?? cut.get('size') }];
  });
  const $unset = new Map(listIn(description, 'removedFields').map((path) => [String(path), '']));
  // Truncate arrays in a separate update, because one update cannot both truncate an array and set its elements.
  return [...(cuts.length > 0 ? [amend(filter, { $push: new Map(cuts) })] : []), amend(filter, { $set, $unset })];
}

const changeStream: Handler = (record, event, tools) => {
  if (event === undefined) {
    const key = tools.keyOf(record);
    return [remove(key instanceof Map ? byFields(key) : byId(key))];
  }
  const type = event.get('operationType');
  if (typeof type !== 'string') return refuseEvent('has no operationType');
  if (REMOVALS.has(type)) throw new DataError(REMOVED);
  if (!['insert', 'replace', 'update', 'delete'].includes(type)) return 'other';
  const filter = byFields(documentIn(event, 'documentKey'));
  if (type === 'delete') return [remove(filter)];
  // Replace the document if the event has all of it. An update's lookup returns none if the document has been deleted since.
  if (type !== 'update' || event.get('fullDocument') instanceof Map) return [replace(filter, documentIn(event, 'fullDocument'))];
  const description = documentIn(event, 'updateDescription');
  return translateUpdateDescription(filter, description, documentIn(description, 'updatedFields'));
};

/** Returns a Debezium event's `op`, or undefined if the event is not about a row: a schema change, a message or a heartbeat. */
function debeziumOperation(event: DocumentFields): string | undefined {
  const op = event.get('op');
  if (op === 'm' || event.has('ddl') || (event.size === 1 && event.has('ts_ms'))) return undefined;
  return typeof op === 'string' && /^[crudt]$/.test(op) ? op : refuseEvent('has no op that Debezium knows');
}

export const debeziumMongodb: Handler = (record, event, { documents, keyOf }) => {
  const op = event === undefined ? 'd' : debeziumOperation(event);
  if (op === undefined) return 'other';
  const parsed = (from: DocumentFields, name: string) =>
    documents.of(name, undefined, String(from.get(name) ?? refuseEvent(`has no ${name}`)));
  const key = keyOf(record);
  const id = key instanceof Map ? key.get('id') : undefined;
  if (typeof id !== 'string') return refuseEvent('has no text in the field id of its key');
  const filter = byId(documents.of('key', undefined, `{"_id": ${id}}`).get('_id'));
  if (event === undefined || op === 'd') return [remove(filter)];
  if (op !== 'u' || event.get('after')) return [replace(filter, parsed(event, 'after'))];
  if (event.get('patch')) return translatePatch(filter, parsed(event, 'patch'));
  const description = documentIn(event, 'updateDescription');
  return translateUpdateDescription(
    filter,
    description,
    description.get('updatedFields') ? parsed(description, 'updatedFields') : new Map(),
  );
};

/** Builds the writes for the `patch` of Debezium 1, which is an oplog entry: a whole document, or `$set` and `$unset`. */
function translatePatch(filter: Document, patch: DocumentFields): Operation[] {
  patch.delete('$v');
  if (patch.has('_id')) return [replace(filter, patch)];
  if (![...patch.keys()].every((name) => name === '$set' || name === '$unset'))
    return refuseEvent('has a patch with more than $set and $unset');
  return [amend(filter, { $set: new Map(), ...Object.fromEntries(patch) })];
}

/** Handles Debezium's events for relational tables. The row's key becomes `_id`, and its columns are not repeated in the document. */
const debeziumRelational: Handler = (record, event, { keyOf, objectIdOf }) => {
  const op = event === undefined ? 'd' : debeziumOperation(event);
  if (op === undefined) return 'other';
  // The sink has checked that a resync follows.
  if (op === 't') return [];
  const key = record.key === null && event !== undefined ? undefined : keyOf(record);
  const isNew = op === 'c' || op === 'r';
  const filter =
    key !== undefined || isNew
      ? byId(key ?? objectIdOf(record))
      : byFields(checkFieldNames(documentIn(event as DocumentFields, 'before'), true));
  if (event === undefined || op === 'd') return [remove(filter)];
  const columns = [...documentIn(event, 'after')].filter(([name]) => !(key instanceof Map && key.has(name)));
  const known = new Map(columns.filter(([, value]) => !isPlaceholder(value as Parameters<typeof isPlaceholder>[0])));
  if (known.size === columns.length) return [replace(filter, known)];
  if (!isNew) return [amend(filter, { $set: checkFieldNames(known, true) })];
  throw new DataError("The new row has Debezium's placeholder for a large value. Set the table's REPLICA IDENTITY to FULL.");
};

/** Returns the handler for a value that is a change event, and undefined for a plain document. */
export function handlerFor(value: DocumentFields): Handler | undefined {
  const source = value.get('source');
  const hasRows = value.has('after') || value.has('before') || value.get('op') === 't';
  if (source instanceof Map && typeof value.get('op') === 'string' && hasRows && !value.has('_id'))
    return source.get('connector') === 'mongodb' ? debeziumMongodb : debeziumRelational;
  const isStreamed = typeof value.get('operationType') === 'string' && value.get('ns') instanceof Map && value.get('_id') instanceof Map;
  return isStreamed ? changeStream : undefined;
}

const PACKAGE = 'com.mongodb.kafka.connect.sink.cdc';

/** The handlers, by their class names in MongoDB's own connector. */
export const HANDLERS: Readonly<Record<string, Handler>> = {
  [`${PACKAGE}.mongodb.ChangeStreamHandler`]: changeStream,
  [`${PACKAGE}.debezium.mongodb.ChangeStreamHandler`]: debeziumMongodb,
  [`${PACKAGE}.debezium.mongodb.MongoDbHandler`]: debeziumMongodb,
  [`${PACKAGE}.debezium.rdbms.RdbmsHandler`]: debeziumRelational,
  [`${PACKAGE}.debezium.rdbms.mysql.MysqlHandler`]: debeziumRelational,
  [`${PACKAGE}.debezium.rdbms.postgres.PostgresHandler`]: debeziumRelational,
};
