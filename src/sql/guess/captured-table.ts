/** Recognizes a topic that change capture wrote, and describes the table whose changes it holds. */
import type { QueryWarning } from '../../contracts/sql-http.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { type Capture, columnsIn, layoutOf, type Source, type SourceColumn } from '../catalog/source.ts';
import { type Place, RowError, SqlError } from '../errors.ts';
import { nanosecondsIn } from '../expressions/iso-times.ts';
import { isFromMongodb, toPlainJson } from '../formats/changes/documents.ts';
import { eventMembersOf, isChangeEvent, rowTypeOf } from '../formats/changes/events.ts';
import { changeValueReader } from '../formats/changes/values.ts';
import { traitsOf } from '../formats/check.ts';
import { isSupported } from '../formats/codec.ts';
import { EnvelopeOpener, membersOf } from '../formats/connect/envelope.ts';
import { logicalTypeOf } from '../formats/connect/logical-types.ts';
import { bodyOf, idOf } from '../formats/framed.ts';
import { inUpperCase, RESERVED_NAMES, withSpelling } from '../formats/infer-columns.ts';
import { type InferredTopic, keyNameBeside, type Sample } from '../formats/infer-topic.ts';
import { JsonColumns, type NameUsage } from '../formats/json-columns.ts';
import { OPEN_OBJECT, QUOTE } from '../formats/json-input.ts';
import { Survey } from '../formats/json-shape.ts';
import { parseDocument } from '../formats/json-text.ts';
import type { FormatChoice, Guess, Layout, Registry } from '../formats/layout.ts';
import { lenientText } from '../formats/scalars.ts';
import { fetchLatestId, fetchSchemaById } from '../formats/schemas.ts';
import { type Column, heldTime, type Row, type ScalarType, STRING, type Struct, type StructType } from '../types.ts';

/** A decimal as a connector writes it with `decimal.handling.mode=string`. */
const DECIMAL_TEXT = /^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?|NAN|(?:POSITIVE|NEGATIVE)_INFINITY)$/;

/** The table whose changes a topic holds. */
export interface CapturedTable {
  /** The table of the rows. It is named after the topic. */
  readonly source: Source;
  /** The names of the event's fields that are not also columns of the rows, in upper case. */
  readonly eventFields: ReadonlySet<string>;
  /** False if the table has no primary key, so that its rows cannot be kept. */
  readonly hasKey: boolean;
  /** Set if the format of the events has lost some of the table's types. */
  readonly typeWarning: QueryWarning | undefined;
}

/** What the sampled values say about a topic's change events. */
interface SampledEvents {
  readonly format: FormatChoice;
  readonly columns: readonly SourceColumn[];
  readonly capture: Capture;
  /** The names of the fields of the events. */
  readonly fields: readonly string[];
}

/** Returns the table that the sampled records are changes of, or undefined if they are not change events. */
export async function findCapturedTable(
  sample: Sample,
  inferred: InferredTopic,
  usage: NameUsage,
  registry: Registry,
  signal: AbortSignal,
): Promise<CapturedTable | undefined> {
  const values = sample.values.filter((value) => value !== null);
  const isRegistered = traitsOf(inferred.value.format.name).usesRegistry;
  const events = isRegistered ? await findRegisteredEvents(inferred.value, values, registry, signal) : findJsonEvents(values, usage);
  if (events === undefined || events.columns.length === 0) return undefined;
  const { topic } = sample;
  const { columns, capture, fields } = events;
  const key = describeKey(inferred.key, sample);
  const names = [...usage.names];
  const guess: Guess = { names, partial: names.filter((name) => !usage.whole.has(name)), hasStar: usage.hasStar, unseen: [] };
  const source: Source = {
    name: topic,
    kind: 'TABLE',
    topic,
    columns: [{ name: keyNameBeside(columns), type: STRING, role: 'key', isHidden: true }, ...columns],
    key: { format: key.format, isWrapped: false },
    value: { format: events.format, isWrapped: true },
    // A document's key is no column. Its `_id` is not unique either, because an ObjectId and its text become equal.
    uniqueBy: capture.hasDocuments ? undefined : uniqueColumnsOf(key.fields, columns),
    capture,
    guess,
    statement: '',
  };
  const fieldNames = fields.map((name) => name.toUpperCase());
  const columnNames = new Set(columns.map(({ name }) => name.toUpperCase()));
  return {
    source: capture.hasSchema ? await withTextMarks(source, guess, values, registry, signal) : source,
    eventFields: new Set(fieldNames.filter((name) => !columnNames.has(name))),
    hasKey: inferred.key.columns.length > 0,
    typeWarning: typeWarningOf(topic, events),
  };
}

/** Whether the table's rows have a column of this name, in any letter case. */
export function hasColumn({ source }: CapturedTable, name: string): boolean {
  return columnsIn(source, 'value').some((column) => column.name.toUpperCase() === name.toUpperCase());
}

/** Returns the column that advice about the table uses as its example. If it can, it takes one that is never null. */
function exampleColumnOf({ source }: CapturedTable): string {
  const columns = columnsIn(source, 'value');
  const { name, spelling = name } = columns.find((column) => column.name === source.uniqueBy?.[0]) ?? (columns[0] as SourceColumn);
  return /^[A-Za-z_]\w*$/.test(spelling) ? spelling : `"${spelling.replaceAll('"', '""')}"`;
}

/** Returns the refusal to read a table without a primary key as rows. */
export function missingKeyError(table: CapturedTable, place?: Place): SqlError {
  return new SqlError(
    `The change events of ${table.source.topic} have no keys, so they do not say which row an update or a delete replaces. ` +
      "Give the table a primary key, or name its unique columns in the connector's message.key.columns, and capture it into a new topic. " +
      `To read the events themselves, write after.${exampleColumnOf(table)}.`,
    place,
  );
}

/** Returns what DESCRIBE says about a captured topic, beside the fields of its events. */
export function describeCapturedTable(table: CapturedTable): string {
  if (!table.hasKey) return missingKeyError(table).message;
  const { source } = table;
  const columns = columnsIn(source, 'value').map(({ name, type }) => `${name} ${(heldTime(type) ?? type).kind}`);
  const key = source.uniqueBy === undefined ? '' : ` The primary key is ${source.uniqueBy.join(', ')}.`;
  return (
    `${source.topic} holds change events. A query that names none of their fields reads the current rows of their table, ` +
    `with the columns: ${columns.join(', ')}.${key}`
  );
}

/** Takes the columns from the schema of the newest record, or from the subject's latest schema if the topic is empty. */
async function findRegisteredEvents(
  layout: Layout,
  values: readonly Uint8Array[],
  registry: Registry,
  signal: AbortSignal,
): Promise<SampledEvents | undefined> {
  if (!layout.columns.some(({ spelling }) => spelling === 'op')) return undefined;
  const newest = values.findLast((value) => idOf(value) !== undefined);
  const id = newest === undefined ? await fetchLatestId(layout, registry, signal) : idOf(newest);
  const schema = id === undefined ? undefined : await fetchSchemaById(id, layout, registry, signal);
  if (schema === undefined) return undefined;
  const codec = newest === undefined ? schema.codecs.named(undefined) : schema.codecs.of(bodyOf(newest));
  const rowType = rowTypeOf(codec.type);
  if (rowType === undefined) return undefined;
  if (newest !== undefined) {
    const event = codec.read(bodyOf(newest)) as Struct | null;
    if (event === null || !isChangeEvent(event['op'], event['after'] !== null)) return undefined;
  }
  const fields = (codec.type as StructType).fields.map(({ name }) => name);
  return { format: layout.format, columns: columnsOfSchema(rowType), capture: { hasSchema: true }, fields };
}

/** Takes the columns from the schema of the newest event. Without one, it guesses them from the rows of all sampled events. */
function findJsonEvents(values: readonly Uint8Array[], usage: NameUsage): SampledEvents | undefined {
  const envelopes = new EnvelopeOpener((stored) => stored && rowTypeOf(stored));
  const events = values.flatMap((value) => {
    const envelope = envelopes.open(value);
    const members = eventMembersOf(envelope?.payload ?? value);
    return members === undefined ? [] : { members, rowType: envelope?.compiled };
  });
  if (2 * events.length <= values.length) return undefined;
  const common = { format: { name: 'JSON' }, fields: [...new Set(events.flatMap(({ members }) => [...members.keys()]))] } as const;
  const newest = events.at(-1);
  if (newest?.rowType !== undefined) return { ...common, columns: columnsOfSchema(newest.rowType), capture: { hasSchema: true } };
  const hasDocuments = events.some(({ members }) => members.get('after')?.[0] === QUOTE && isFromMongodb(members));
  const rowsIn = (field: string) => {
    const found = events.flatMap(({ members }) => members.get(field) ?? []);
    return (hasDocuments ? found.flatMap(readSampledDocument) : found).filter((json) => json[0] === OPEN_OBJECT);
  };
  const newRows = rowsIn('after');
  const survey = new Survey(false, usage.names);
  // The newest row comes first, so that the columns have the order that the table has now.
  for (const row of (newRows.length > 0 ? newRows : rowsIn('before')).reverse()) survey.add(row);
  survey.root.settle();
  const columns = new JsonColumns(survey.root, usage).columns.map((column): SourceColumn => ({ ...column, role: 'value' }));
  return { ...common, columns, capture: { hasSchema: false, ...(hasDocuments && { hasDocuments }) } };
}

/** Returns the document in the JSON of an event's field, as plain JSON. The list is empty if the field has none. */
function readSampledDocument(json: Uint8Array): Uint8Array[] {
  try {
    const document = parseDocument(lenientText(json));
    return typeof document === 'string' ? [toPlainJson(document)] : [];
  } catch (error) {
    // The query reports this record when it reads it.
    if (error instanceof Mismatch) return [];
    throw error;
  }
}

function columnsOfSchema({ fields }: StructType): SourceColumn[] {
  const supported = fields.filter(({ name, type }) => isSupported(type) && !RESERVED_NAMES.includes(name));
  const typed = supported.map(({ name, type }) => withSpelling({ name, type: logicalTypeOf(type).type }));
  return inUpperCase(typed, RESERVED_NAMES).map((column) => ({
    ...column,
    role: 'value',
    ...(column.type.kind === 'NUMERIC' && { isFractional: true }),
  }));
}

/** Returns the format of the keys, and the names of their fields if they have any. */
function describeKey({ format, columns }: Layout, { keys }: Sample): { format: FormatChoice; fields: readonly string[] } {
  const type = columns[0]?.type;
  if (traitsOf(format.name).usesRegistry)
    return { format, fields: type?.kind === 'STRUCT' ? type.fields.map(({ name, spelling = name }) => spelling) : [] };
  const newest = keys.findLast((key) => key !== null);
  if (newest === undefined || membersOf(newest) === undefined) return { format, fields: [] };
  const payload = new EnvelopeOpener(() => undefined).open(newest)?.payload ?? newest;
  return { format: { name: 'JSON' }, fields: [...(membersOf(payload)?.keys() ?? [])] };
}

/** Returns the names of the key's columns, or undefined if the rows do not have the whole key. */
function uniqueColumnsOf(keyFields: readonly string[], columns: readonly Column[]): string[] | undefined {
  const names = keyFields.flatMap((field) => columns.find((column) => column.spelling === field)?.name ?? []);
  return names.length > 0 && names.length === keyFields.length ? names : undefined;
}

/**
 * Marks the text columns by their sampled values, so that a query is warned if it drops the microseconds of timestamps, or sorts numbers as
 * texts. A connector writes decimals as texts if it has `decimal.handling.mode=string`.
 */
async function withTextMarks(
  source: Source,
  guess: Guess,
  values: readonly Uint8Array[],
  registry: Registry,
  signal: AbortSignal,
): Promise<Source> {
  const layout = layoutOf(source, 'value');
  const texts = new Set(layout.columns.flatMap(({ type }, at) => (type.kind === 'STRING' ? at : [])));
  if (texts.size === 0) return source;
  const reader = changeValueReader(layout, { hasSchema: true }, registry, texts, { guess, listener: undefined, misfit: () => {} });
  const rows: Row[] = [];
  for (const value of values) {
    const row: Row = [];
    await reader.load?.(value, signal);
    try {
      reader.read(value, row, 0);
    } catch (error) {
      // The query reports this record when it reads it.
      if (!(error instanceof RowError)) throw error;
    }
    rows.push(row);
  }
  const mark = (column: SourceColumn): SourceColumn => {
    const at = layout.columns.findIndex(({ name }) => name === column.name);
    const sampled = rows.map((row) => row[at]).filter((value) => typeof value === 'string');
    return column.type.kind === 'STRING' ? { ...column, type: markedType(column.type, sampled) } : column;
  };
  return { ...source, columns: source.columns.map(mark) };
}

function markedType(type: ScalarType, sampled: readonly string[]): ScalarType {
  if (heldTime(type) !== undefined) return sampled.some((text) => nanosecondsIn(text) > 0) ? { ...type, hasMicroseconds: true } : type;
  const hasNumbers = sampled.length > 0 && sampled.every((text) => DECIMAL_TEXT.test(text));
  return hasNumbers ? { ...type, hasNumbers } : type;
}

function typeWarningOf(topic: string, { capture, fields }: SampledEvents): QueryWarning | undefined {
  const warning = (message: string): QueryWarning => ({ kind: 'ambiguous', message: `The change events of ${topic} ${message}` });
  // Events without `source` are not from a connector, so their values are what their producer meant.
  if (capture.hasSchema || capture.hasDocuments || !fields.includes('source')) return undefined;
  return warning(
    'have no schema, so most dates and times are plain numbers, and decimals are base64. ' +
      'Set value.converter.schemas.enable=true in the connector, and resync the table.',
  );
}
