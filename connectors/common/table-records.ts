/**
 * Recognizes the records of a table, which change capture and materialized views write. Each has the whole row of its key, or deletes that
 * row. So a sink that keeps tables mirrors such records by their keys, without being told to.
 */
import { hash } from 'node:crypto';
import {
  ConnectorError,
  DataError,
  plainJson,
  type Schema,
  type SinkContext,
  type SinkRecord,
  type Struct,
  VIEW_HEADER,
} from 'flotilla/connect';
import { envelopeOf, isSchemaChange } from './debezium/events.ts';
import { isObject } from './structs.ts';
import { temporalOf } from './temporal.ts';

/** The column that has {@link keyText} in a view's copy. */
export const KEY_COLUMN = '_key';
const TEXT_KEY: Schema = { type: 'struct', fields: [{ name: KEY_COLUMN, schema: { type: 'string' } }] };
/** The longest text that MySQL's keys and Elasticsearch's ids both hold. */
const MAX_KEY_BYTES = 255;
/** The worker learns of a topic's source about a second after its first record. */
const SOURCE_DELAY_MS = 3_000;

export function isViewRecord({ headers }: SinkRecord): boolean {
  return headers.some(({ key }) => key === VIEW_HEADER);
}

/** Whether a record comes from change capture, also if a transform has made a flat row of its event. */
export function isCaptured(record: SinkRecord): boolean {
  const { headers, keySchema, valueSchema } = record;
  if (valueSchema === undefined ? record.value === null && keySchema?.name?.endsWith('.Key') : isCapturedRow(record)) return true;
  if (envelopeOf(record) !== undefined) return true;
  if (!headers.some(({ key }) => key.startsWith('__debezium.context.'))) return false;
  return !isOutboxEvent(record) && !isSchemaChange(record);
}

/** An outbox's event keeps the headers of capture, but replaces no earlier one. Its router adds `id`, and makes one column the key. */
function isOutboxEvent({ key, headers }: SinkRecord): boolean {
  return !isObject(key) && headers.some((header) => header.key === 'id');
}

/** Change capture gives the schemas of a table the names `TOPIC.Key`, `TOPIC.Value` and `TOPIC.Envelope`. */
function isCapturedRow({ keySchema, valueSchema }: SinkRecord): boolean {
  const name = valueSchema?.name ?? '';
  return name.endsWith('.Value') && keySchema?.name?.endsWith('.Key') === true;
}

export function isTableRecord(record: SinkRecord): boolean {
  return isViewRecord(record) || isCaptured(record);
}

export function isTruncation(record: SinkRecord): boolean {
  return record.key === null && envelopeOf(record)?.['op'] === 't';
}

/** Returns a text that only equal keys share: the key as JSON, or the SHA-256 of a long one. */
export function keyText({ keySchema, key }: SinkRecord): string {
  const json = plainJson(keySchema, key);
  return Buffer.byteLength(json) <= MAX_KEY_BYTES ? json : hash('sha256', json);
}

/**
 * Replaces a record's key by one field with its {@link keyText}. A view's own key makes a poor primary key: it may have nulls or no field
 * at all, and it gets other fields when the view is replaced.
 */
export function withTextKey(record: SinkRecord): SinkRecord {
  return { ...record, keySchema: TEXT_KEY, key: { [KEY_COLUMN]: keyText(record) } };
}

/**
 * Refuses to identify a table's rows by anything but their topic's key. When a row's key changes, the delete of the old key and the write
 * of the new one may be in different partitions, which have no order. If both name the same row of the copy, the delete can remove it. And
 * when a field changes that only the sink's key has, no record deletes the old row.
 *
 * @param fields The fields by which the sink identifies the row.
 * @param advice How to make the sink use the topic's key.
 * @throws DataError
 */
export function requireTopicKey(record: SinkRecord, fields: readonly string[], advice: string): void {
  const { key, origin } = record;
  if (record.isRekeyed) refuseRekeyed(record);
  if (!isObject(key) || hasExactly(key, fields)) return;
  throw new DataError(
    `The sink identifies rows by ${fields.join(', ')}, but the key of ${origin.topic} is ${Object.keys(key).join(', ') || 'empty'}. So ` +
      `the copy could lose or keep rows when they change. ${advice}`,
  );
}

/** Refuses a record with `isRekeyed`, for the reasons of {@link requireTopicKey}. @throws DataError */
export function refuseRekeyed({ origin }: SinkRecord): never {
  const harm = 'so the copy could lose or keep rows when they change';
  throw new DataError(`A transform has dropped a part of the key of ${origin.topic}, ${harm}. Remove that transform.`);
}

/** Names match in any case, and with a `_` before them, because MongoDB's source calls a document's `_id` `id` in the key. */
function hasExactly(key: Struct, fields: readonly string[]): boolean {
  const names = Object.keys(key);
  const isListed = (name: string) =>
    fields.includes(name) || fields.some((field) => field.replace(/^_/, '').toLowerCase() === name.toLowerCase());
  return names.length === fields.length && names.every(isListed);
}

/** Whether one of this cluster's sources captures the topic's table, and not another Debezium. It takes seconds to answer with false. */
export async function hasOwnSource(context: Pick<SinkContext<unknown>, 'hasChangeSource' | 'sleep'>, topic: string): Promise<boolean> {
  if (await context.hasChangeSource(topic)) return true;
  await context.sleep(SOURCE_DELAY_MS);
  return context.hasChangeSource(topic);
}

/**
 * Returns the records without the truncations, which have no order with the records of other partitions. Flotilla's sources resync a
 * truncated table, which deletes its rows one by one. The truncation of any other source is a bad record.
 */
export async function dropTruncations(
  records: readonly SinkRecord[],
  context: SinkContext<unknown>,
  advice: string,
): Promise<readonly SinkRecord[]> {
  const truncations = records.filter(isTruncation);
  for (const record of truncations) {
    if (await hasOwnSource(context, record.origin.topic)) continue;
    context.reject(record, new DataError(`The source's table was truncated, and no resync will delete its rows. ${advice}`));
  }
  return truncations.length === 0 ? records : records.filter((record) => !isTruncation(record));
}

/**
 * Refuses to change a column's type for a view's times or bytes, because the column may hold earlier ones as their numbers or in Base64.
 * Converting those would leave two spellings in it. Call it before a column gets a type of another kind.
 * @throws ConnectorError
 */
export function refuseRetypedView(record: SinkRecord, schema: Schema | undefined, column: string): void {
  const isEncoded = temporalOf(schema)?.unit !== undefined || (schema?.type === 'bytes' && schema.name === undefined);
  if (!isEncoded || !isViewRecord(record)) return;
  throw new ConnectorError(
    `The view in ${record.origin.topic} has times or bytes in ${column}, and its copy has a column of another type. Stop the ` +
      "connector, drop the table, and reset the connector's offsets.",
  );
}
