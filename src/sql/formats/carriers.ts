/**
 * Maps NUMERIC, INTERVAL and JSON, which schemas and ksqlDB's clients do not have, to carrier types that stand in for them, such as STRING.
 */

import { isJson } from '../../base/json/text.ts';
import { Mismatch } from '../../schema/mismatch.ts';
import { RowError } from '../errors.ts';
import { unquotedJson } from '../expressions/json-values.ts';
import { numericText } from '../expressions/numerics.ts';
import {
  arrayOf,
  BIGINT,
  containsKind,
  DOUBLE,
  decimalOf,
  mapOf,
  type Numeric,
  type ScalarType,
  type SqlType,
  STRING,
  structOf,
  typeText,
} from '../types.ts';
import type { Convert } from './codec.ts';
import type { Layout, Writer } from './layout.ts';
import { scalarPrinter, tryingParser } from './scalars.ts';

/** The decimal for a NUMERIC. It holds any BIGINT, and has the most digits that Parquet's readers and data warehouses take. */
const ANY_NUMBER = decimalOf(38, 18);

/** Thrown if a NUMERIC value does not fit its field in the schema. */
class NumberMismatch extends Mismatch {}

function carrierOf(type: SqlType, ofNumeric: (type: ScalarType) => SqlType): SqlType {
  switch (type.kind) {
    case 'NUMERIC':
      return ofNumeric(type);
    case 'INTERVAL':
    case 'JSON':
      return STRING;
    case 'ARRAY':
      return arrayOf(carrierOf(type.element, ofNumeric));
    case 'MAP':
      return mapOf(carrierOf(type.key, ofNumeric), carrierOf(type.value, ofNumeric));
    case 'STRUCT':
      return structOf(type.fields.map((field) => ({ name: field.name, type: carrierOf(field.type, ofNumeric) })));
    default:
      return type;
  }
}

/**
 * Returns the type that is reported to ksqlDB's clients, which lack NUMERIC, INTERVAL and JSON. NUMERIC is reported as a DECIMAL, because
 * clients parse all digits of a decimal whatever scale is reported.
 */
export function clientTypeOf(type: SqlType): SqlType {
  return carrierOf(type, () => decimalOf(38, 9));
}

/**
 * Returns the layout with types that a schema can express: INTERVAL and JSON become STRING, and NUMERIC a type that fits its sampled
 * values.
 */
export function withSchemaTypes(layout: Layout): Layout {
  const usual = layout.isExact ? ANY_NUMBER : DOUBLE;
  const ofNumeric = ({ sampled }: ScalarType) => (sampled === 'long' ? BIGINT : sampled === 'huge' ? decimalOf(38, 0) : usual);
  return { ...layout, columns: layout.columns.map(({ name, type }) => ({ name, type: carrierOf(type, ofNumeric) })) };
}

/**
 * Returns the conversion from NUMERIC, INTERVAL or JSON (`given`) to the type that a schema stores it as, or undefined if there is none.
 * The conversion throws a {@link NumberMismatch} for a number that does not fit.
 */
export function carrierConversion(given: SqlType, stored: SqlType): Convert | undefined {
  if (given.kind === 'INTERVAL' || given.kind === 'JSON') return stored.kind === 'STRING' ? scalarPrinter(given) : undefined;
  if (given.kind !== 'NUMERIC' || !['INTEGER', 'BIGINT', 'DOUBLE', 'DECIMAL'].includes(stored.kind)) return undefined;
  const parse = tryingParser(stored);
  return (value) => {
    const result = stored.kind === 'DOUBLE' ? doubleFor(value as Numeric) : parse(numericText(value as Numeric));
    if (result === undefined)
      throw new NumberMismatch(`the number does not fit the schema's ${typeText(stored)}. Cast it to a DECIMAL that holds it, or round it`);
    return result;
  };
}

/** Returns the double that has the digits of a NUMERIC, if there is one. */
function doubleFor(value: Numeric): number | undefined {
  return typeof value === 'number' ? value : undefined;
}

/**
 * Formats a JSON value of unknown type as a record key. A string is written without its quotes, so that it matches a plain string key. It
 * keeps them if it would otherwise look like another JSON value, as `"7"` would.
 */
export function jsonKeyText(json: string): string {
  const bare = unquotedJson(json) ?? json;
  return isJson(bare) ? json : bare;
}

/** Wraps a writer so that a NUMERIC that does not fit the schema is reported and written as null, instead of failing the whole row. */
export function withNullForMisfits(write: Writer, { columns, isWrapped }: Layout, report: (error: Error) => void): Writer {
  if (!isWrapped || !columns.some(({ type }) => containsKind(type, 'NUMERIC'))) return write;
  const names = columns.map(({ name }) => name);
  return function lenient(values): ReturnType<Writer> {
    try {
      return write(values);
    } catch (error) {
      if (!(error instanceof NumberMismatch)) throw error;
      const field = String(error.steps.at(-1));
      const at = names.indexOf(names.includes(field) ? field : field.toUpperCase());
      if ((values[at] ?? null) === null) throw error;
      report(new RowError(error.message));
      return lenient(values.with(at, null));
    }
  };
}
