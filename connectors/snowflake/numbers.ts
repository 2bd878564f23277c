/**
 * Keeps Snowflake from rounding numbers. It gives a new column the scale of its first values, never raises that, and rounds later values
 * without an error.
 */
import { DataError, Decimal, JsonNumber, LOGICAL, type Schema, type SinkRecord, type Value } from 'flotilla/connect';
import { isObject } from '../common/structs.ts';

/** The digits after the point of each `NUMBER` column, by its name in upper case. */
export type Scales = ReadonlyMap<string, number>;

const MAX_SCALE = 37;

/** Returns the definitions of a new table's columns for the fields whose schemas say that they have fractions. */
export function fractionColumnsOf(schema: Schema | undefined): string[] {
  const plain = (schema?.fields ?? []).filter(({ name }) => /^[a-z_]\w*$/i.test(name));
  return plain.flatMap(({ name, schema: { type, name: logical, parameters } }) => {
    const column = `"${name.toUpperCase()}"`;
    const scale = Math.min(MAX_SCALE, Number(parameters?.['scale']));
    if (logical === LOGICAL.decimal && scale > 0) return `${column} NUMBER(38, ${scale})`;
    return type === 'float' || type === 'double' ? `${column} DOUBLE` : [];
  });
}

/** Reads the rows of `DESCRIBE TABLE`, which begin with a column's name and type. */
export function parseScales(rows: readonly (readonly string[])[]): Scales {
  const scales = rows.flatMap(([name = '', type = '']) => {
    const scale = /^NUMBER\(\d+, ?(\d+)\)/.exec(type)?.[1];
    return scale === undefined ? [] : [[name.toUpperCase(), Number(scale)] as const];
  });
  return new Map(scales);
}

/** @throws DataError if a column would round one of the record's fields */
export function requireExact({ value }: SinkRecord, scales: Scales): void {
  if (scales.size === 0 || !isObject(value)) return;
  for (const name in value) {
    const digits = fractionText(value[name]);
    const scale = digits === undefined ? undefined : scales.get(name.toUpperCase());
    if (scale === undefined || Decimal.parse(digits as string)?.withScale(scale) !== undefined) continue;
    throw new DataError(`The column ${name} has ${scale} digits after the point, and would round its value. Replace it with a wider one.`);
  }
}

/** Returns the text of a number that may have a fraction. */
function fractionText(value: Value | undefined): string | undefined {
  if (value instanceof JsonNumber) return value.text;
  return value instanceof Decimal || (Number.isFinite(value) && !Number.isInteger(value)) ? String(value) : undefined;
}
