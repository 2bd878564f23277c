/** What the properties of CREATE say about a source's topic, formats and time. */

import { many } from '../../base/format-value.ts';
import { LASTING_TOMBSTONES } from '../../contracts/table-topics.ts';
import { columnsIn, type Encoding, layoutOf, type Source, type TimestampColumn } from '../catalog/source.ts';
import { type Place, SqlError, suggestion } from '../errors.ts';
import { timeReaderOf } from '../execution/records.ts';
import { checkLayout, traitsOf } from '../formats/index.ts';
import { FORMAT_NAMES, type FormatChoice, type FormatName } from '../formats/layout.ts';
import { type Column, containsKind, typeText } from '../types.ts';
import type { NewTopic, StatementContext } from './context.ts';
import type { Properties } from './properties.ts';
import { DEFAULT_KEY_FORMAT, DEFAULT_VALUE_FORMAT, type Settings, WRAP_SINGLE_VALUES } from './settings.ts';

type KeyOrValue = 'key' | 'value';

/** Runs `work`, and sets `place` as the position of any SqlError that it throws without one. */
export async function withErrorPlace<Result>(place: Place, work: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof SqlError && error.place === undefined ? new SqlError(error.message, place, { cause: error.cause }) : error;
  }
}

/**
 * Chooses the format of the key or the value: from the properties, else `inherited` from a query's leftmost source, else from the settings.
 */
export function chooseFormat(properties: Properties, part: KeyOrValue, settings: Settings, inherited?: FormatChoice): FormatChoice {
  const prefix = part.toUpperCase();
  if (properties.has('FORMAT') && properties.has(`${prefix}_FORMAT`))
    throw properties.refusal('FORMAT', `FORMAT sets both formats. Leave it out, or ${prefix}_FORMAT.`);
  const fallback = (part === 'key' ? (settings[DEFAULT_KEY_FORMAT] ?? 'KAFKA') : settings[DEFAULT_VALUE_FORMAT]) as FormatName | undefined;
  const name = properties.word(`${prefix}_FORMAT`, FORMAT_NAMES) ?? properties.word('FORMAT', FORMAT_NAMES) ?? inherited?.name ?? fallback;
  if (name === undefined) throw new SqlError("WITH needs a format for the values, such as VALUE_FORMAT = 'JSON'.");
  const kept = inherited?.name === name ? inherited : undefined;
  const nullable = properties.word(`${prefix}_PROTOBUF_NULLABLE_REPRESENTATION`, ['OPTIONAL', 'WRAPPER']);
  return {
    name,
    delimiter: delimiterOf(properties, `${prefix}_DELIMITER`) ?? kept?.delimiter,
    schemaId: properties.count(`${prefix}_SCHEMA_ID`, 0),
    schemaFullName: schemaNameOf(properties, prefix, name) ?? (name === 'PROTOBUF' ? kept?.schemaFullName : undefined),
    nullableRepresentation: nullable ?? kept?.nullableRepresentation,
  };
}

function delimiterOf(properties: Properties, name: string): string | undefined {
  const text = properties.text(name);
  const delimiter = text?.toUpperCase() === 'TAB' ? '\t' : text?.toUpperCase() === 'SPACE' ? ' ' : text;
  if (text === undefined || (delimiter?.length === 1 && text.trim() !== '')) return delimiter;
  throw properties.refusal(name, `${name} must be one visible character, or 'TAB' or 'SPACE'.`);
}

function schemaNameOf(properties: Properties, prefix: string, format: FormatName): string | undefined {
  const general = `${prefix}_SCHEMA_FULL_NAME`;
  const avro = `${prefix}_AVRO_SCHEMA_FULL_NAME`;
  if (properties.has(avro) && (format !== 'AVRO' || properties.has(general)))
    throw properties.refusal(avro, `${avro} is only for AVRO, and means the same as ${general}. Leave it out.`);
  const given = properties.has(avro) ? avro : general;
  if (properties.text(given)?.trim() === '') throw properties.refusal(given, `${given} cannot be empty.`);
  return properties.text(given);
}

/** Whether a value with a single column is written bare, without a record around it. */
export function wantsBare(properties: Properties, { name }: FormatChoice, settings: Settings): boolean {
  const { canWrap, canUnwrap } = traitsOf(name);
  const given = properties.flag('WRAP_SINGLE_VALUE');
  if (given !== undefined && !(given ? canWrap : canUnwrap))
    throw properties.refusal('WRAP_SINGLE_VALUE', `The format ${name} cannot have WRAP_SINGLE_VALUE = ${given}.`);
  return canUnwrap && !(canWrap && (given ?? settings[WRAP_SINGLE_VALUES] !== 'false'));
}

export function chooseEncoding(
  properties: Properties,
  part: KeyOrValue,
  format: FormatChoice,
  count: number,
  settings: Settings,
): Encoding {
  if (part === 'value' && count !== 1 && properties.has('WRAP_SINGLE_VALUE'))
    throw properties.refusal('WRAP_SINGLE_VALUE', 'WRAP_SINGLE_VALUE is only for a value of one column.');
  const isBare = part === 'key' ? traitsOf(format.name).canUnwrap : wantsBare(properties, format, settings);
  return { format, isWrapped: count !== 1 || !isBare };
}

export function parseTimestampColumn(properties: Properties, columns: readonly Column[]): TimestampColumn | undefined {
  const text = properties.text('TIMESTAMP')?.trim();
  const format = properties.text('TIMESTAMP_FORMAT');
  if (text === undefined) {
    if (format === undefined) return undefined;
    throw properties.refusal('TIMESTAMP_FORMAT', 'TIMESTAMP_FORMAT needs TIMESTAMP, which names the column.');
  }
  const name = /^(["`]).*\1$/s.test(text) ? text.slice(1, -1) : text.toUpperCase();
  const { type } = columns.find((column) => column.name === name) ?? {};
  const refuse = (message: string) => properties.refusal('TIMESTAMP', message);
  if (type === undefined) {
    const names = columns.map((column) => column.name);
    throw refuse(`There is no column ${name}.${suggestion(name, names)}`);
  }
  if (type.kind === 'STRING' && type.holds === undefined && format === undefined)
    throw refuse(`${name} is a STRING, so TIMESTAMP_FORMAT must give its pattern.`);
  const isJson = type.kind === 'JSON';
  if (type.kind !== 'STRING' && !isJson && format !== undefined)
    throw refuse(`TIMESTAMP_FORMAT is for a STRING, and ${name} is ${typeText(type)}.`);
  if (!['STRING', 'BIGINT', 'NUMERIC', 'JSON', 'TIMESTAMP'].includes(type.kind))
    throw refuse(`The time must be a BIGINT, a TIMESTAMP or a STRING, and ${name} is ${typeText(type)}.`);
  try {
    timeReaderOf({ column: name, format });
  } catch (error) {
    throw properties.refusal('TIMESTAMP_FORMAT', `This is no pattern for a time. ${(error as Error).message}`);
  }
  return { column: name, format, ...(isJson && { isJson }) };
}

/** Checks that the source's key and value formats can hold its columns. @throws SqlError */
export function checkFormats(source: Source): void {
  const mapped = columnsIn(source, 'key').find(({ type }) => containsKind(type, 'MAP'));
  if (mapped !== undefined) throw new SqlError(`The key column ${mapped.name} cannot hold a map, because equal maps may differ in bytes.`);
  checkLayout(layoutOf(source, 'key'));
  checkLayout(layoutOf(source, 'value'));
}

/** Returns the topic to create, or undefined if it exists. `defaults` are those that a query's result takes from its source. */
export async function planMissingTopic(
  source: Source,
  properties: Properties,
  { topics }: StatementContext,
  defaults?: { readonly partitions: number; readonly retentionMs: number | undefined },
): Promise<NewTopic | undefined> {
  const { topic: name, kind, window } = source;
  const partitions = properties.count('PARTITIONS', 1);
  const replicas = properties.count('REPLICAS', 1, 32_767);
  const retentionMs = properties.count('RETENTION_MS', -1, Number.MAX_SAFE_INTEGER) ?? defaults?.retentionMs;
  if (kind === 'TABLE' && window === undefined && properties.has('RETENTION_MS'))
    throw properties.refusal('RETENTION_MS', "A table's topic is compacted, so it has no retention unless the table is windowed.");
  const existing = await topics.describe(name);
  if (existing !== undefined) {
    if (partitions === undefined || partitions === existing.partitions || topics.isLenient) return undefined;
    throw properties.refusal(
      'PARTITIONS',
      `The topic ${name} exists with ${many(existing.partitions, 'partition')}. Leave PARTITIONS out.`,
    );
  }
  if (partitions === undefined && defaults === undefined && !topics.isLenient) {
    const meant = suggestion(name, await topics.names());
    throw properties.refusal('KAFKA_TOPIC', `The topic ${name} does not exist.${meant} To create it, add PARTITIONS to WITH.`);
  }
  const policy = properties.text('CLEANUP_POLICY') ?? (kind === 'STREAM' ? 'delete' : window === undefined ? 'compact' : 'compact,delete');
  const tombstones = kind === 'TABLE' && LASTING_TOMBSTONES;
  const configs = {
    'cleanup.policy': policy.toLowerCase(),
    ...tombstones,
    ...(retentionMs !== undefined && { 'retention.ms': String(retentionMs) }),
  };
  return { name, partitions: partitions ?? defaults?.partitions, replicas, configs };
}

/** Whether a topic exists and is not empty. */
export async function hasRecords(topic: string, topics: StatementContext['topics']): Promise<boolean> {
  const ranges = (await topics.offsetRanges?.(topic)) ?? [];
  return ranges.some(({ from, to }) => from < to);
}
