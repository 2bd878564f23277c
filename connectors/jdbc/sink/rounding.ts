/** Finds the values that a column would round. PostgreSQL and MySQL do that to numbers and times without an error. */
import { type Data, Decimal } from 'flotilla/connect';
import type { Column, TextValue } from '../dialect.ts';
import { digitsOf } from './values.ts';
import { rangeOf, shapeOf } from './widening.ts';

/** Whether a column would round a value. `text` is what the statement sends for it. */
type RoundingTest = (data: Data, text: string) => boolean;

/** Both databases keep at most microseconds. */
const MAX_TIME_DIGITS = 6;
const TIME_TYPES = new Set(['time', 'timetz', 'timestamp', 'timestamptz', 'interval']);

const tests = new WeakMap<Column, RoundingTest | null>();

export function isRounded(data: Data, text: TextValue, column: Column): boolean {
  let test = tests.get(column);
  if (test === undefined) {
    test = testOf(column);
    tests.set(column, test);
  }
  if (test === null || data.value === null) return false;
  if (!column.isArray || !Array.isArray(data.value)) return test(data, text ?? '');
  const schema = data.schema?.items;
  return data.value.some((value) => isRounded({ schema, value }, text, column));
}

/** Returns null for a column that rounds nothing. */
function testOf(column: Column): RoundingTest | null {
  if (TIME_TYPES.has(column.type)) return timeTest(column);
  const range = rangeOf({ ...column, declared: column.declared.replace(/\[\]$/, '') });
  if (range === undefined) return null;
  if (range.kind === 'float') return floatTest(range.isSingle);
  const scale = range.kind === 'decimal' ? range.scale : 0;
  if (scale === Number.POSITIVE_INFINITY) return null;
  return (data) => {
    const { value } = data;
    if (Number.isInteger(value) || typeof value === 'bigint' || (value instanceof Decimal && value.scale <= scale)) return false;
    return (shapeOf(numberText(data))?.scale ?? 0) > scale;
  };
}

function timeTest({ declared }: Column): RoundingTest {
  // Without a number, MySQL's types have whole seconds. PostgreSQL's names are longer, except for `interval`.
  const unstated = /^(?:datetime|timestamp|time)$/.test(declared) ? 0 : MAX_TIME_DIGITS;
  const digits = Number(/\((\d)\)/.exec(declared)?.[1] ?? unstated);
  const finer = new RegExp(`:\\d\\d\\.\\d{${digits}}\\d*[1-9]`);
  return ({ value }, text) => (typeof value === 'string' ? finer.test(value) : digits < MAX_TIME_DIGITS && finer.test(text));
}

/** A float holds a number if it gives the same digits back. So `real` holds 0.1, although no float equals it. */
function floatTest(isSingle: boolean): RoundingTest {
  return (data) => {
    const { schema, value } = data;
    if (typeof value === 'number' && (!isSingle || schema?.type === 'float' || Math.fround(value) === value)) return false;
    const text = numberText(data);
    const significant = shapeOf(text)?.significant ?? '';
    if (significant === '') return false;
    const stored = isSingle ? Math.fround(Number(text)) : Number(text);
    // `toPrecision` takes at most 100 digits.
    return shapeOf(stored.toPrecision(Math.min(100, significant.length)))?.significant !== significant;
  };
}

function numberText(data: Data): string {
  return typeof data.value === 'string' ? data.value.trim() : (digitsOf(data) ?? '');
}
