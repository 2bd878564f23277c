/** Converts a column's values between the types that it has had, for records that were written before or after its table was altered. */
import { DAY_MS } from '../../../java/calendar.ts';
import { Mismatch } from '../../../schema/mismatch.ts';
import { durationTypeOf } from '../../collations/duration-checks.ts';
import { clockText, exactInterval, exactTime } from '../../collations/durations.ts';
import { nativeOf } from '../../collations/rules.ts';
import { nanosecondsIn, parseIsoTime } from '../../expressions/iso-times.ts';
import { numericText } from '../../expressions/numerics.ts';
import { heldTime, type Numeric, type SqlType, type Struct, type StructType, type Value } from '../../types.ts';
import { type Convert, orNull, same } from '../codec.ts';
import { eachEntry, eachItem, structBuilder } from '../coercion.ts';
import { unfit } from '../row-errors.ts';
import { scalarParser, scalarPrinter } from '../scalars.ts';
import { localTimestampText } from './logical-types.ts';

const NUMBER_KINDS: readonly SqlType['kind'][] = ['INTEGER', 'BIGINT', 'NUMERIC', 'DOUBLE'];

/**
 * Returns the conversion between two types that `logicalTypeOf` gives, or that were guessed. It passes null through, and throws a
 * `Mismatch` for a value that would change. Unlike `readConversion`, it never takes a count of days for a count of milliseconds.
 */
export function retyping(from: SqlType, to: SqlType): Convert {
  const convert = containerRetyping(from, to) ?? durationRetyping(from, to) ?? timeRetyping(from, to) ?? scalarRetyping(from, to);
  const refuse = () => {
    throw new Mismatch(`expected ${shownKindOf(to)}, and the record's schema has ${shownKindOf(from)}`);
  };
  return orNull(convert ?? refuse);
}

function shownKindOf(type: SqlType): string {
  return (heldTime(type) ?? durationTypeOf(type) ?? type).kind;
}

function containerRetyping(from: SqlType, to: SqlType): Convert | undefined {
  if (from.kind === 'ARRAY' && to.kind === 'ARRAY') return eachItem(retyping(from.element, to.element));
  if (from.kind === 'MAP' && to.kind === 'MAP') return eachEntry(same, retyping(from.value, to.value));
  return from.kind === 'STRUCT' && to.kind === 'STRUCT' ? structRetyping(from, to) : undefined;
}

function structRetyping(from: StructType, to: StructType): Convert {
  const getters = to.fields.map(({ spelling, type }) => {
    const field = from.fields.find((each) => each.spelling === spelling);
    if (field === undefined) return () => null;
    const convert = retyping(field.type, type);
    return (struct: Value) => convert((struct as Struct)[field.name] as Value);
  });
  return structBuilder(to.fields, getters);
}

/** Converts between SQL's own TIME and INTERVAL, and the texts of captured ones. Returns undefined for other types. */
function durationRetyping(from: SqlType, to: SqlType): Convert | undefined {
  if (from.kind === 'TIME' && to.kind === 'STRING') return (ms) => clockText(BigInt(ms as number) * 1_000_000n);
  if (nativeOf(from)?.type === 'timetz' && to.kind === 'TIME') return (text) => exactTime((text as string).replace(/Z$/, ''));
  if (durationTypeOf(from) === undefined) return undefined;
  return (to.kind === 'TIME' ? exactTime : to.kind === 'INTERVAL' ? exactInterval : undefined) as Convert | undefined;
}

/** Converts between dates, timestamps and the texts that hold them. Returns undefined for other types. */
function timeRetyping(from: SqlType, to: SqlType): Convert | undefined {
  const isTime = (type: SqlType) => ['DATE', 'TIMESTAMP'].includes(shownKindOf(type));
  if (!isTime(from) || !(isTime(to) || to.kind === 'STRING')) return undefined;
  if (from.kind === to.kind) return same;
  const msOf = (value: Value): number => {
    if (typeof value !== 'string') return (value as number) * (from.kind === 'DATE' ? DAY_MS : 1);
    if (nanosecondsIn(value) > 0) throw new Mismatch(`the time has microseconds, which a ${to.kind} cannot hold`);
    return parseIsoTime(value) ?? unfit(to, value);
  };
  if (to.kind === 'TIMESTAMP') return msOf;
  if (to.kind === 'DATE') return (value) => (msOf(value) % DAY_MS === 0 ? msOf(value) / DAY_MS : unfit(to, value));
  if (from.kind === 'DATE') return (value) => localTimestampText(msOf(value)).slice(0, 'yyyy-mm-dd'.length);
  return (value) => localTimestampText(msOf(value));
}

/** Converts numbers, strings and JSON by way of their text, as a database does when it alters such a column. True is 1. */
function scalarRetyping(from: SqlType, to: SqlType): Convert | undefined {
  if (from.kind === to.kind || (from.kind === 'INTEGER' && to.kind === 'BIGINT')) return same;
  if (from.kind === 'BOOLEAN' && NUMBER_KINDS.includes(to.kind)) return Number;
  if (NUMBER_KINDS.includes(from.kind) && to.kind === 'BOOLEAN')
    return (value) => (value === 0 || value === 1 ? value === 1 : unfit(to, value));
  const hasText = ({ kind }: SqlType) => NUMBER_KINDS.includes(kind) || kind === 'STRING' || kind === 'JSON';
  if (!hasText(from) || !hasText(to) || heldTime(to) !== undefined) return undefined;
  const print = NUMBER_KINDS.includes(from.kind) ? (value: Value) => numericText(value as Numeric) : scalarPrinter(from);
  const parse = scalarParser(to);
  return (value) => parse(print(value));
}
