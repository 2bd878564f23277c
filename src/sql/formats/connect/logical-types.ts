/** Gives the logical types of Connect and Debezium their meaning in SQL, such as a date for a count of days. */
import { DAY_MS, modulo } from '../../../java/calendar.ts';
import type { Decimal } from '../../../values/decimal.ts';
import { decimalOfBytes } from '../../../values/refusals.ts';
import { durationTypeOf } from '../../collations/duration-checks.ts';
import { clockText, intervalTextOfIso } from '../../collations/durations.ts';
import { rulesOf } from '../../collations/rules.ts';
import { parseIsoTime } from '../../expressions/iso-times.ts';
import { parseJsonValue } from '../../expressions/json-values.ts';
import { numericOf } from '../../expressions/numerics.ts';
import { shortestFloat } from '../../expressions/standard/reals.ts';
import {
  arrayOf,
  BYTES,
  DATE,
  DOUBLE,
  heldTime,
  ISO_TIMESTAMP,
  JSON_TYPE,
  LOCAL_TIMESTAMP,
  mapOf,
  NUMERIC,
  REAL,
  type SqlType,
  STRING,
  type Struct,
  type StructType,
  structOf,
  TIME,
  TIME_TEXT,
  TIMESTAMP,
  type Value,
} from '../../types.ts';
import { ABSENT_BYTES } from '../absent-bytes.ts';
import { type Convert, isSupported, orNull, type StoredType, same } from '../codec.ts';
import { eachEntry, eachItem, structBuilder } from '../coercion.ts';
import { inUpperCase, withSpelling } from '../infer-columns.ts';
import { unfit } from '../row-errors.ts';
import { inRange, isWhole } from '../scalars.ts';

/** The SQL type of a stored type's values, and the conversion to it. `convert` throws a `Mismatch` for a value that SQL cannot hold. */
export interface LogicalType {
  readonly type: SqlType;
  readonly convert: Convert;
}

/** A value of a 64-bit integer type. */
type Count = number | bigint;

const MICROS_PER_MS = 1_000;
const NANOS_PER_MS = 1_000_000;
/** Debezium writes PostgreSQL's infinite timestamps as counts of at least this magnitude. */
const INFINITE_COUNT = 9_223_372_036_825_200_000n;
/** The first and the last millisecond of the years 1 to 9999, which are the years that an ISO text can be compared in. */
const FIRST_ISO_MS = -62_135_596_800_000;
const LAST_ISO_MS = 253_402_300_799_999;
const LOCAL_ISO_TIMESTAMP: SqlType = { kind: 'STRING', holds: 'TIMESTAMP', isLocal: true };

const INTERVAL_TEXT: SqlType = { kind: 'STRING', native: { type: 'interval' } };
const MILLISECOND_TIME: LogicalType = { type: TIME, convert: (ms) => inRange(TIME, ms as Count) ?? unfit(TIME, ms) };

/**
 * Debezium's logical types that are stored as integers, by their names after `io.debezium.`. SQL's own times have only milliseconds. So a
 * finer one becomes a text that is marked as a time, which compares, sorts and groups with all its digits.
 */
const OF_COUNTS = new Map<string, LogicalType>([
  ['time.Date', { type: DATE, convert: checkDate }],
  ['time.Time', MILLISECOND_TIME],
  ['time.MicroTime', clockOfCount(TIME_TEXT, MICROS_PER_MS)],
  ['time.NanoTime', clockOfCount(TIME_TEXT, NANOS_PER_MS)],
  ['time.Timestamp', { type: LOCAL_TIMESTAMP, convert: checkTimestamp }],
  ['time.MicroTimestamp', timestampOfCount(MICROS_PER_MS)],
  ['time.NanoTimestamp', timestampOfCount(NANOS_PER_MS)],
  ['time.MicroDuration', clockOfCount(INTERVAL_TEXT, MICROS_PER_MS)],
  ['time.NanoDuration', clockOfCount(INTERVAL_TEXT, NANOS_PER_MS)],
]);

/** Debezium's logical types that are stored as strings. Those that are missing here, such as UUIDs and enums, keep their text. */
const OF_TEXTS = new Map<string, LogicalType>([
  ['time.IsoDate', fromText(DATE, parseIsoDate)],
  ['time.IsoTime', fromText(TIME_TEXT, (text) => rulesOf(TIME_TEXT).literal?.(text.replace(/Z$/, '')))],
  ['time.ZonedTime', { type: { kind: 'STRING', native: { type: 'timetz' } }, convert: same }],
  ['time.IsoTimestamp', fromText(LOCAL_ISO_TIMESTAMP, (text) => checkedTimestampText(text.replace(/Z$/, '')))],
  ['time.ZonedTimestamp', fromText(ISO_TIMESTAMP, checkedTimestampText)],
  ['time.Interval', fromText(INTERVAL_TEXT, intervalTextOfIso)],
  ['data.Json', fromText(JSON_TYPE, parseJsonValue)],
]);

/** Whether a value of this type, and not only a part of it, means something else than its JSON does without the schema. */
export function needsSchema(stored: StoredType): boolean {
  if (stored.kind === 'STRUCT') return isVariableScaleDecimal(stored);
  if (stored.kind === 'STRING' && stored.native !== undefined) return true;
  return namedTypeOf(stored) !== undefined || ['DECIMAL', 'DOUBLE', 'BYTES', 'DATE', 'TIME', 'TIMESTAMP'].includes(stored.kind);
}

function namedTypeOf(stored: StoredType): LogicalType | undefined {
  const types = isWhole(stored) ? OF_COUNTS : stored.kind === 'STRING' ? OF_TEXTS : undefined;
  return types?.get(stored.logicalName?.replace(/^io\.debezium\./, '') ?? '');
}

/** Returns the meaning of a stored type. The conversion passes null through. Field names are folded as in any undeclared topic. */
export function logicalTypeOf(stored: StoredType): LogicalType {
  const { type, convert } = namedTypeOf(stored) ?? logicalTypeByKind(stored);
  return { type, convert: orNull(convert) };
}

function logicalTypeByKind(stored: StoredType): LogicalType {
  switch (stored.kind) {
    // A NUMERIC has no fixed scale, so a column stays exact when its table changes the scale.
    case 'DECIMAL':
      return { type: NUMERIC, convert: (value) => numericOf(value as Decimal) };
    case 'DOUBLE':
      if (stored.form === 'float') return { type: REAL, convert: shortestFloat };
      return { type: stored.isReal ? REAL : DOUBLE, convert: same };
    case 'DATE':
      return { type: DATE, convert: checkDate };
    case 'TIME':
      return MILLISECOND_TIME;
    case 'TIMESTAMP':
      return { type: TIMESTAMP, convert: checkTimestamp };
    case 'STRING':
      return { type: stored.native === undefined ? STRING : { kind: 'STRING', native: stored.native }, convert: same };
    case 'BYTES':
      return { type: BYTES, convert: (value) => (value === ABSENT_BYTES ? null : value) };
    case 'ARRAY': {
      const element = logicalTypeOf(stored.element);
      return { type: arrayOf(element.type), convert: eachItem(element.convert) };
    }
    case 'MAP': {
      const item = logicalTypeOf(stored.value);
      return { type: mapOf(STRING, item.type), convert: eachEntry(stored.key.kind === 'STRING' ? same : String, item.convert) };
    }
    case 'STRUCT':
      return isVariableScaleDecimal(stored) ? { type: NUMERIC, convert: variableScaleDecimal } : logicalStruct(stored);
    default:
      return { type: { kind: stored.kind }, convert: same };
  }
}

function logicalStruct(stored: StructType): LogicalType {
  const members = stored.fields.filter(({ type }) => isSupported(type)).map(({ name, type }) => ({ name, ...logicalTypeOf(type) }));
  const spelled = members.map(({ name, type }) => withSpelling({ name, type }));
  const fields = inUpperCase(spelled, []);
  const getters = members.map(
    ({ name, convert }) =>
      (struct: Value) =>
        convert((struct as Struct)[name] as Value),
  );
  return { type: structOf(fields), convert: structBuilder(fields, getters) };
}

/** Recognizes Debezium's VariableScaleDecimal by its fields, because Protobuf does not keep the names of logical types. */
function isVariableScaleDecimal({ fields: [scale, value, third] }: StructType): boolean {
  return scale?.name === 'scale' && isWhole(scale.type) && value?.name === 'value' && value.type.kind === 'BYTES' && third === undefined;
}

function variableScaleDecimal(struct: Value): Value {
  const { scale, value } = struct as Struct;
  if (typeof scale !== 'number' || !(value instanceof Uint8Array)) return unfit(NUMERIC, struct);
  return numericOf(decimalOfBytes(value, scale));
}

/** Refuses a date that SQL cannot show, such as PostgreSQL's `infinity`. */
function checkDate(days: Value): Value {
  return inRange(TIMESTAMP, Number(days) * DAY_MS) === undefined ? unfit(DATE, days) : days;
}

function checkTimestamp(ms: Value): Value {
  return inRange(TIMESTAMP, ms as Count) ?? unfit(TIMESTAMP, ms);
}

/** Splits a count of units into whole milliseconds, rounded down, and the remaining units. */
function splitCount(count: Count, unitsPerMs: number): { readonly ms: number; readonly rest: number } {
  if (typeof count === 'number') {
    const rest = modulo(count, unitsPerMs);
    return { ms: (count - rest) / unitsPerMs, rest };
  }
  const rest = modulo(Number(count % BigInt(unitsPerMs)), unitsPerMs);
  return { ms: Number((count - BigInt(rest)) / BigInt(unitsPerMs)), rest };
}

function clockOfCount(type: SqlType, unitsPerMs: number): LogicalType {
  const nanosPerUnit = BigInt(NANOS_PER_MS / unitsPerMs);
  return { type, convert: (count) => clockText(BigInt(count as Count) * nanosPerUnit) };
}

function timestampOfCount(unitsPerMs: number): LogicalType {
  const restDigits = String(unitsPerMs).length - 1;
  const convert = (count: Value) => {
    if (typeof count === 'bigint' && count >= INFINITE_COUNT) return 'infinity';
    if (typeof count === 'bigint' && count <= -INFINITE_COUNT) return '-infinity';
    const { ms, rest } = splitCount(count as Count, unitsPerMs);
    return localTimestampText(ms) + String(rest).padStart(restDigits, '0');
  };
  return { type: LOCAL_ISO_TIMESTAMP, convert };
}

/** Formats a time like `2026-03-01T03:04:05.000`. @throws Mismatch outside the years 1 to 9999 */
export function localTimestampText(ms: number): string {
  return ms >= FIRST_ISO_MS && ms <= LAST_ISO_MS ? new Date(ms).toISOString().slice(0, -1) : unfit(TIMESTAMP, ms);
}

function fromText(type: SqlType, parse: (text: string) => Value | undefined): LogicalType {
  const shown = durationTypeOf(type) ?? heldTime(type) ?? type;
  return { type, convert: (text) => parse(text as string) ?? unfit(shown, text) };
}

/** Returns the text if it compares as a time. PostgreSQL's infinities do, because they sort after and before all times. */
function checkedTimestampText(text: string): string | undefined {
  return parseIsoTime(text) !== undefined || text === 'infinity' || text === '-infinity' ? text : undefined;
}

function parseIsoDate(text: string): number | undefined {
  const ms = parseIsoTime(text.replace(/Z$/, ''));
  return ms === undefined ? undefined : Math.floor(ms / DAY_MS);
}
