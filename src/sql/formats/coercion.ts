/** Converts between the type that a schema stores and the type that a column has. */

import { quoted } from '../../base/format-value.ts';
import type { JsonNode } from '../../base/json/tree.ts';
import { floatText } from '../../java/numbers.ts';
import { Mismatch, within } from '../../schema/mismatch.ts';
import { Decimal } from '../../values/decimal.ts';
import { mapItems } from '../../values/refusals.ts';
import { fitted } from '../../values/scalars.ts';
import { structReader } from '../../values/structs.ts';
import { parseNumeric } from '../expressions/numerics.ts';
import { type Column, isSameType, type SqlType, type Struct, type StructType, typeText, type Value } from '../types.ts';
import { carrierConversion } from './carriers.ts';
import { type Convert, fieldFinder, orNull, type StoredType, same } from './codec.ts';
import { fineTimeConversion, millisOf } from './fine-times.ts';
import { exactNumbers, jsonReaderOf } from './json-text.ts';
import { unfit } from './row-errors.ts';
import { inRange, isWhole, scalarParser, scalarPrinter } from './scalars.ts';

const READ_FROM_TEXT: readonly SqlType['kind'][] = ['NUMERIC', 'INTERVAL', 'JSON', 'DATE', 'TIME', 'TIMESTAMP'];
const PER_MILLISECOND: Readonly<Record<string, bigint>> = { micros: 1_000n, nanos: 1_000_000n };

/**
 * Returns the conversion from a schema's type to a column's type. It passes null through, and throws a `Mismatch` for a value that does not
 * fit.
 */
export function readConversion(stored: StoredType, wanted: SqlType): Convert {
  if (stored.form === 'json') return jsonReaderOf(wanted, exactNumbers) as (json: Value | JsonNode) => Value;
  const convert = containerReadConversion(stored, wanted) ?? scalarReadConversion(stored, wanted);
  const found = stored.kind === 'NULL' ? 'a type that SQL does not have' : stored.kind;
  return orNull(
    convert ??
      (() => {
        throw new Mismatch(`expected ${wanted.kind}, and the record's schema has ${found}`);
      }),
  );
}

/** Returns one function per wanted column, which extracts and converts its value from a stored struct. */
export function fieldReadConversions(stored: StructType, wanted: readonly Column[]): ((struct: Struct) => Value)[] {
  const find = fieldFinder(stored.fields);
  return wanted.map(({ name, type }) => {
    const field = find(name);
    if (field === undefined) return () => null;
    const convert = readConversion(field.type, type);
    return (struct) => convert(struct[field.name] as Value);
  });
}

function containerReadConversion(stored: StoredType, wanted: SqlType): Convert | undefined {
  if (stored.kind === 'ARRAY' && wanted.kind === 'ARRAY') return eachItem(readConversion(stored.element, wanted.element));
  if (stored.kind === 'MAP' && wanted.kind === 'MAP')
    return eachEntry(readConversion(stored.key, wanted.key), readConversion(stored.value, wanted.value));
  if (stored.kind !== 'STRUCT') return undefined;
  if (wanted.kind === 'STRUCT') return structBuilder(wanted.fields, fieldReadConversions(stored, wanted.fields)) as Convert;
  if (stored.form !== 'union') return undefined;
  const branches = stored.fields.map(({ name, type }) => ({ name, convert: readConversion(type, wanted) }));
  return (union) => {
    const branch = branches.find(({ name }) => (union as Struct)[name] !== null);
    return branch === undefined ? null : branch.convert((union as Struct)[branch.name] as Value);
  };
}

function scalarReadConversion(stored: StoredType, wanted: SqlType): Convert | undefined {
  if (stored.form === 'fine') return fineTimeConversion(stored, wanted);
  const isCount = isWhole(stored);
  if (wanted.kind === 'DECIMAL' && (isCount || stored.kind === 'DECIMAL')) {
    const type = { ...wanted, kind: 'decimal' } as const;
    return (value) => fitted(isCount ? new Decimal(BigInt(value as number), 0) : (value as Decimal), type) ?? unfit(wanted, value);
  }
  if (isCount && isWhole(wanted)) return wholeReadConversion(stored, wanted);
  if (stored.kind === wanted.kind) return same;
  if (wanted.kind === 'NUMERIC' && (isCount || stored.kind === 'DOUBLE' || stored.kind === 'DECIMAL'))
    return (value) => parseNumeric(String(value)) ?? unfit(wanted, value);
  if (stored.kind === 'STRING' && READ_FROM_TEXT.includes(wanted.kind)) return scalarParser(wanted) as Convert;
  if (wanted.kind === 'DOUBLE') return isCount || stored.kind === 'DECIMAL' ? (value) => Number(String(value)) : undefined;
  if (wanted.kind !== 'STRING' || !(isCount || ['BOOLEAN', 'DOUBLE', 'DECIMAL'].includes(stored.kind))) return undefined;
  return stored.form === 'float' ? (floatText as Convert) : scalarPrinter(stored);
}

function wholeReadConversion({ kind, form }: StoredType, wanted: SqlType): Convert {
  if (wanted.kind === 'BIGINT' || (wanted.kind === 'INTEGER' && kind === 'INTEGER')) return same;
  const unit = wanted.kind === 'TIME' || wanted.kind === 'TIMESTAMP' ? PER_MILLISECOND[form ?? ''] : undefined;
  return (value) =>
    inRange(wanted, unit === undefined ? (value as number) : millisOf(BigInt(value as number), unit)) ?? unfit(wanted, value);
}

/**
 * Returns the conversion from a column's type to the type that a schema stores. A struct field that the column lacks is written as null.
 * @param isExact whether names must match in their letter case
 * @throws Mismatch if the types differ, or a required field has no column
 */
export function writeConversion(given: SqlType, stored: StoredType, isExact: boolean): Convert {
  if (given.kind === 'ARRAY' && stored.kind === 'ARRAY') return orNull(eachItem(writeConversion(given.element, stored.element, isExact)));
  if (given.kind === 'MAP' && stored.kind === 'MAP') {
    const key = stored.key.kind === 'STRING' ? same : orNull(scalarParser(stored.key) as Convert);
    return orNull(eachEntry(key, writeConversion(given.value, stored.value, isExact)));
  }
  if (given.kind === 'STRUCT' && stored.kind === 'STRUCT')
    return orNull(structWriteConversion(given.fields, stored, isExact, (name) => (struct: Struct) => struct[name] as Value) as Convert);
  if (isSameType(given, stored)) return same;
  const carry = carrierConversion(given, stored);
  if (carry !== undefined) return orNull(carry);
  throw new Mismatch(
    `the column has ${typeText(given)}, and the schema has ${stored.kind === 'NULL' ? 'no type of SQL' : typeText(stored)}`,
  );
}

/**
 * Returns the function that builds a schema's struct from columns. `getter` creates the accessor for one column of the input.
 * @throws Mismatch if the columns do not fit the struct.
 */
export function structWriteConversion<Input>(
  columns: readonly Column[],
  stored: StructType,
  isExact: boolean,
  getter: (name: string, index: number) => (input: Input) => Value,
): (input: Input) => Struct {
  const find = fieldFinder(stored.fields);
  const getters = new Map<Column, (input: Input) => Value>();
  for (const [index, { name, type }] of columns.entries()) {
    const field = find(name);
    if (field === undefined || getters.has(field) || (isExact && field.name !== name))
      throw new Mismatch(`the schema has no field ${quoted(name)}${field === undefined ? '' : `, but it has ${quoted(field.name)}`}`);
    try {
      const get = getter(name, index);
      const convert = writeConversion(type, field.type, isExact);
      getters.set(field, convert === same ? get : (input) => convert(get(input)));
    } catch (error) {
      throw within(name, error);
    }
  }
  const needsColumn = ({ isRequired, isOmissible }: StoredType) => isRequired && !isOmissible;
  const missing = stored.fields.find((field) => !getters.has(field) && needsColumn(field.type));
  if (missing !== undefined)
    throw new Mismatch(`the schema allows no null in the field ${quoted(missing.name)}, and no column has that name`);
  return structBuilder(
    stored.fields,
    stored.fields.map((field) => getters.get(field) ?? (() => null)),
  );
}

export function structBuilder<Input>(fields: readonly { name: string }[], getters: readonly ((input: Input) => Value)[]) {
  const names = fields.map(({ name }) => name);
  return structReader(names, getters) as (input: Input) => Struct;
}

export function eachItem(convert: Convert): Convert {
  return convert === same ? same : (items) => mapItems(items as Value[], convert);
}

export function eachEntry(key: Convert, item: Convert): Convert {
  if (key === same && item === same) return same;
  return (map) => new Map(mapItems(map as Map<Value, Value>, (entry) => [key(entry[0]), item(entry[1])] as const));
}
