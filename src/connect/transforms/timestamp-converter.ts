/** TimestampConverter: converts between texts, Unix times, and Connect's dates, times and timestamps. */

import { quoted } from '../../base/format-value.ts';
import { JsonNumber } from '../../base/json/tree.ts';
import { isDate } from '../../base/realms.ts';
import { DAY_MS, MAX_TIME_MS, modulo } from '../../java/calendar.ts';
import { compileDatePattern, type DatePattern, datePatternProblem, formatDate } from '../../java/date-format.ts';
import { type ExactTime, parseDate } from '../../java/date-parse.ts';
import { parseInteger } from '../../java/numbers.ts';
import { isInteger } from '../../values/scalars.ts';
import { int64Of } from '../../values/types.ts';
import { DataError } from '../api/errors.ts';
import { type Data, LOGICAL, type Schema, type Value } from '../api/record.ts';
import { harmless, invalidRecord, withSafeCause } from '../api/safe-cause.ts';
import { defineForParts, REPLACE_NULL } from './parts.ts';
import { bySchema, fieldConverter, fieldSubject, kindOf, withFields } from './structs.ts';

export const TIMESTAMP_SCHEMA: Schema = { type: 'int64', name: LOGICAL.timestamp, version: 1 };
const SCHEMAS = {
  string: { type: 'string' },
  unix: { type: 'int64' },
  Date: { type: 'int32', name: LOGICAL.date, version: 1 },
  Time: { type: 'int32', name: LOGICAL.time, version: 1 },
  Timestamp: TIMESTAMP_SCHEMA,
} as const satisfies Record<string, Schema>;
const NANOSECONDS = { seconds: 1_000_000_000n, milliseconds: 1_000_000n, microseconds: 1_000n, nanoseconds: 1n };
/** The units of Debezium's timestamps, which say what a Unix time counts if `unix.precision` is not set. */
const UNITS_BY_NAME = new Map<string | undefined, keyof typeof NANOSECONDS>([
  ['io.debezium.time.MicroTimestamp', 'microseconds'],
  ['io.debezium.time.NanoTimestamp', 'nanoseconds'],
]);
/** The start of the year 1. Only a pattern with an era can show an earlier time. */
const FIRST_YEAR_MS = -62_135_596_800_000;

/** The settings of one TimestampConverter, with its date pattern compiled. */
interface Conversion {
  readonly target: keyof typeof SCHEMAS;
  /** The unit of Unix times (`unix.precision`), if the user has set it. */
  readonly precision: keyof typeof NANOSECONDS | undefined;
  /** The date pattern as the user wrote it. `pattern` is its compiled form. */
  readonly format: string;
  readonly pattern: DatePattern;
  now(): number;
}

export const timestampConverter = defineForParts({
  name: 'timestamp-converter',
  className: 'TimestampConverter',
  doc: (part) => `Converts the ${part}, or one of its fields, between a text, a Unix time, a date, a time and a timestamp.`,
  config: {
    field: { type: 'string', default: '', importance: 'high', doc: 'The field to convert. If it is empty, the whole is converted.' },
    'target.type': { type: 'enum', values: ['string', 'unix', 'Date', 'Time', 'Timestamp'], doc: 'The type of the result.' },
    format: {
      type: 'string',
      default: '',
      importance: 'medium',
      doc: "A pattern of Java's SimpleDateFormat, in UTC, for a text that is read or written.",
      check: datePatternProblem,
    },
    'unix.precision': {
      type: 'enum',
      values: ['seconds', 'milliseconds', 'microseconds', 'nanoseconds'],
      default: null,
      doc: "The unit of a Unix time that is read or written. Default: the unit of Debezium's type, or else milliseconds.",
    },
    ...REPLACE_NULL,
  },
  check: (config) =>
    config['target.type'] === 'string' && config.format === ''
      ? [{ key: 'format', message: 'The target type string needs a format, such as yyyy-MM-dd.' }]
      : [],
  create(config, { part, clock }) {
    const { field, format, 'target.type': target, 'unix.precision': precision } = config;
    const conversion = { target, precision, format, pattern: compileDatePattern(format), now: () => clock.wallMs() };
    const subject = field === '' ? part : fieldSubject(field);
    const convert = (data: Data) => {
      const time = readTime(data, conversion, subject);
      checkedTime(time.ms, () => subject);
      return toTargetType(time, conversion, data, subject);
    };
    const convertField = fieldConverter([field], part, config['replace.null.with.default'], convert);
    const retyped = ({ optional }: Schema): Schema => ({ ...SCHEMAS[target], optional });
    const schemaOf = bySchema((schema): Schema => {
      if (field === '') return retyped(schema);
      if (schema.fields === undefined) return schema;
      const fields = schema.fields.map((each) => (each.name === field ? { name: field, schema: retyped(each.schema) } : each));
      const fallback = schema.default == null ? undefined : convertField({ schema, value: schema.default });
      return { ...withFields(schema, fields), optional: schema.optional, default: fallback };
    });
    return (data) => {
      const value = data.value === null ? null : field === '' ? convert(data) : convertField(data);
      return { schema: data.schema && schemaOf(data.schema), value };
    };
  },
});

/** Returns the milliseconds of a date, a time or a timestamp, and undefined for anything else. */
export function timeOf({ schema, value }: Data): number | undefined {
  if (isDate(value)) return value.getTime();
  if (schema?.name === LOGICAL.date) return Number(value) * DAY_MS;
  return schema?.name === LOGICAL.time || schema?.name === LOGICAL.timestamp ? Number(value) : undefined;
}

/** Returns `ms` after checking its range. @throws DataError if a Date cannot hold the time */
export function checkedTime(ms: number, subject: () => string): number {
  if (Math.abs(ms) <= MAX_TIME_MS) return ms;
  throw withSafeCause(
    new DataError(`The ${subject()} is more than 270,000 years from 1970. Check its unit, and \`unix.precision\` if you set it.`),
  );
}

/** Formats a time. @throws DataError for a year before 1 that the pattern would show as a later one */
export function formatTime(pattern: DatePattern, { ms, nanos }: ExactTime, subject: () => string): string {
  const has = (letter: string) => pattern.some((part) => typeof part === 'object' && part.letter === letter);
  if (ms >= FIRST_YEAR_MS || has('G') || !has('y')) return formatDate(pattern, ms, nanos);
  throw withSafeCause(new DataError(`The ${subject()} is before the year 1. Use TimestampConverter with a format that has the era, G.`));
}

function readTime(data: Data, { precision, format, pattern, now }: Conversion, subject: string): ExactTime {
  const { schema, value } = data;
  const time = timeOf(data);
  if (time !== undefined) return { ms: time, nanos: 0 };
  if (typeof value === 'string') {
    if (format === '') throw withSafeCause(new DataError(`The ${subject} is a text. Set \`format\` to its pattern, such as yyyy-MM-dd.`));
    const parsed = parseDate(pattern, value, now());
    if (parsed !== undefined) return parsed;
    throw invalidRecord`The ${harmless(subject)} is ${quoted(value)}, which does not fit the pattern ${quoted(format)}. Correct \`format\` or the data.`;
  }
  const count = value instanceof JsonNumber ? parseInteger(value.text, 64) : value;
  const isLong = typeof count === 'bigint' || Number.isSafeInteger(count);
  if (isLong && (schema === undefined || schema.type === 'int64')) {
    const unit = precision ?? UNITS_BY_NAME.get(schema?.name) ?? 'milliseconds';
    const total = BigInt(count as number) * NANOSECONDS[unit];
    const nanos = modulo(Number(total % NANOSECONDS.milliseconds), 1_000_000);
    return { ms: Number((total - BigInt(nanos)) / NANOSECONDS.milliseconds), nanos };
  }
  throw withSafeCause(
    new DataError(`The ${subject} is ${kindOf(data)}, but a time must be a text or a whole number of 64 bits. Cast it to int64 first.`),
  );
}

/**
 * Converts a time to the target type. Without a schema, a date, time or timestamp is a `Date`, because a number would lose its type.
 * @throws DataError if the type has only milliseconds and the time has more digits, unless `unix.precision` is set
 */
function toTargetType(time: ExactTime, { target, precision, pattern }: Conversion, { schema }: Data, subject: string): Value {
  const { ms, nanos } = time;
  if (target === 'string') return formatTime(pattern, time, () => subject);
  if (nanos !== 0 && target !== 'Date' && precision === undefined) {
    const advice = 'To keep them, convert it to a string. To drop them, set `unix.precision`: for a number, to the unit that it has.';
    throw withSafeCause(new DataError(`The ${subject} has digits beyond milliseconds, which the result cannot hold. ${advice}`));
  }
  if (target === 'unix') {
    const count = (BigInt(ms) * NANOSECONDS.milliseconds + BigInt(nanos)) / NANOSECONDS[precision ?? 'milliseconds'];
    if (isInteger(count, 64)) return int64Of(count);
    throw withSafeCause(new DataError(`The ${subject} does not fit into 64 bits. Choose a larger unit in \`unix.precision\`.`));
  }
  const kept = target === 'Time' ? modulo(ms, DAY_MS) : target === 'Date' ? ms - modulo(ms, DAY_MS) : ms;
  return schema === undefined ? new Date(kept) : target === 'Date' ? kept / DAY_MS : kept;
}
