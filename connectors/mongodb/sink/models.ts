/** The write model strategies. Each turns a record into one write, and a tombstone into deletes. */
import type { Context, SinkRecord } from 'flotilla/connect';
import type { Document } from 'mongodb';
import { isTableRecord, requireTopicKey } from '../../common/table-records.ts';
import type { DocumentFields } from '../bson.ts';
import type { MongoDriver } from '../connection.ts';
import { DocumentConverter } from '../documents.ts';
import { simpleName } from '../settings.ts';
import { IdStrategy, refuse } from './ids.ts';
import { byFields, byId, checkFieldNames, type Operation, remove, replace } from './operations.ts';
import { buildProcessors } from './processors.ts';
import { strategyOf, type TopicConfig } from './settings.ts';

const OWN_KEY = 'Remove document.id.strategy, or use FullKeyStrategy.';
const NO_BUSINESS_KEY =
  'The _id has no fields, so it is no business key. Check document.id.strategy and document.id.strategy.overwrite.existing.';

/** Turns records into writes. Each method throws DataError for a bad record. */
export interface WriteModel {
  /** Returns the write for a record with a value. `document` is that value, if it is converted already. `id` overrides the strategy. */
  write(record: SinkRecord, document?: DocumentFields, id?: unknown): Operation;
  /** Returns the deletes for a tombstone. There are none if its key cannot identify a document. */
  erase(record: SinkRecord): Operation[];
}

export function buildWriteModel(
  library: MongoDriver,
  config: TopicConfig,
  { name, clock }: Pick<Context<unknown>, 'name' | 'clock'>,
): WriteModel {
  const model = simpleName(config['writemodel.strategy']);
  const strategy = strategyOf(config);
  const overwritesId = config['document.id.strategy.overwrite.existing'];
  const byBusinessKey = model.includes('BusinessKey');
  const deletesByBusinessKey = byBusinessKey || config['delete.writemodel.strategy'].includes('BusinessKey');
  // A copy of a table finds its documents by the key or by fields of the value. Generated ids keep a history.
  const keepsRows = /Key|Value/.test(strategy) && config['delete.on.null.values'] !== false && !model.startsWith('Delete');
  const documents = new DocumentConverter(library);
  const ids = new IdStrategy(library, config, name);
  const { before, after } = buildProcessors(config, 'value');
  const filterOf = (id: unknown, isBusinessKey: boolean) => (isBusinessKey ? businessFilter(id, ids.partialPaths) : byId(id));

  const erase = (record: SinkRecord): Operation[] => {
    const key = ids.keyOf(record);
    const fields: DocumentFields = key instanceof Map ? key : new Map([['_id', key]]);
    const idFields = ids.partialPaths ?? ['_id'];
    const hasId = strategy.includes('Key') || (strategy.includes('Value') && idFields.every((path) => fields.has(path)));
    const deletes = hasId ? [remove(filterOf(ids.of(record, fields), deletesByBusinessKey))] : [];
    // A value's own `_id` goes before the strategy's, and a key with that field repeats it.
    const mayHaveOwnId = !overwritesId && !deletesByBusinessKey && !strategy.includes('Provided') && fields.has('_id');
    return mayHaveOwnId ? [...deletes, remove(byId(fields.get('_id')))] : deletes;
  };

  const write = (record: SinkRecord, document?: DocumentFields, givenId?: unknown): Operation => {
    if (model === 'DeleteOneDefaultStrategy') {
      const key = ids.keyOf(record);
      return remove(byId((key instanceof Map ? key.get('_id') : undefined) ?? key));
    }
    if (keepsRows && isTableRecord(record)) requireTopicKey(record, ids.keyFieldsOf(record), OWN_KEY);
    const value = before(document ?? documents.of('value', record.valueSchema, record.value));
    const id = givenId ?? (overwritesId ? null : value.get('_id')) ?? ids.of(record, value);
    const fields = after(value);
    fields.delete('_id');
    const filter = filterOf(id, byBusinessKey);
    if (model.startsWith('Delete')) return remove(filter);
    if (model.startsWith('Insert')) return { insertOne: { document: new Map([['_id', id], ...checkFieldNames(fields, false)]) } };
    if (!model.startsWith('Update')) return replace(filter, byBusinessKey ? withKey(fields, id as DocumentFields) : fields);
    const $set = checkFieldNames(fields, true);
    if (!model.includes('Timestamp')) return { updateOne: { filter, update: { $set }, upsert: true } };
    const now = new Date(clock.wallMs());
    $set.set('_modifiedTS', now);
    // MongoDB refuses an update that sets a field twice.
    const $setOnInsert = $set.has('_insertedTS') ? {} : { _insertedTS: now };
    return { updateOne: { filter, update: { $set, $setOnInsert }, upsert: true } };
  };
  return { write, erase };
}

/**
 * Builds the filter that finds a document by its business key (the fields that the id strategy selects, used instead of `_id`). If the
 * record lacks one of the configured fields, the document must lack it too. MongoDB's own connector would ignore that field, and match any
 * value.
 */
function businessFilter(id: unknown, partialPaths: readonly string[] | undefined): Document {
  if (!(id instanceof Map)) return refuse(NO_BUSINESS_KEY);
  if (partialPaths === undefined) return byFields(checkFieldNames(id, true));
  const leaves = new Map(leavesOf(id, ''));
  const isCovered = (path: string) => [...leaves.keys()].some((each) => `${each}.`.startsWith(`${path}.`) || path.startsWith(`${each}.`));
  const missing = partialPaths.filter((path) => !isCovered(path)).map((path) => [path, { $exists: false }]);
  return { ...byFields(leaves), ...Object.fromEntries(missing) };
}

function leavesOf(fields: DocumentFields, prefix: string): [string, unknown][] {
  return [...checkFieldNames(fields, true)].flatMap(([name, value]): [string, unknown][] =>
    value instanceof Map ? leavesOf(value, `${prefix}${name}.`) : [[prefix + name, value]],
  );
}

/**
 * Adds the business key's fields that the document lacks, as when only the record's key has them. Otherwise no later record would find it.
 */
function withKey(fields: DocumentFields, key: DocumentFields): DocumentFields {
  for (const [name, value] of key) {
    const own = fields.get(name);
    if (own === undefined) fields.set(name, value);
    else if (own instanceof Map && value instanceof Map) withKey(own, value);
  }
  return fields;
}
