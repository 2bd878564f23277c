/** Literals: their types, and how a plan holds their values. */
import { fromBase64 } from '../../base/base64.ts';
import { parseInteger } from '../../java/numbers.ts';
import { Decimal, MAX_DIGITS } from '../../values/decimal.ts';
import { isInteger } from '../../values/scalars.ts';
import { SqlError } from '../errors.ts';
import type { Literal } from '../syntax/tree.ts';
import { BIGINT, BOOLEAN, DOUBLE, decimalOf, INTEGER, type Interval, NULL, type SqlType, STRING, type Value } from '../types.ts';
import type { Checked, CheckedLiteral } from './checked.ts';
import { intervalText, parseInterval } from './intervals.ts';

/** Creates a literal node from null or a scalar value. */
export function literalOf(value: Value, type: SqlType): CheckedLiteral {
  return { kind: 'literal', type, value: type.kind === 'INTERVAL' && value !== null ? intervalText(value as Interval) : storedOf(value) };
}

function storedOf(value: Value): CheckedLiteral['value'] {
  if (value === null || typeof value === 'boolean') return value;
  if (Object.is(value, -0)) return '-0';
  if (typeof value === 'number' && Number.isFinite(value)) return value;
  return value instanceof Uint8Array ? value.toBase64() : String(value);
}

export function valueOfLiteral({ type, value }: CheckedLiteral): Value {
  if (typeof value !== 'string' || type.kind === 'STRING' || type.kind === 'JSON') return value;
  if (type.kind === 'INTERVAL') return parseInterval(value) as Interval;
  if (type.kind === 'DECIMAL' || type.kind === 'NUMERIC') return Decimal.parse(value) as Decimal;
  if (type.kind === 'BYTES') return fromBase64(value) as Uint8Array;
  return type.kind === 'BIGINT' ? BigInt(value) : Number(value);
}

/** Returns the value of a literal, or undefined for any other node. */
export function constantOf(checked: Checked): Value | undefined {
  return checked.kind === 'literal' ? valueOfLiteral(checked) : undefined;
}

/** Returns the text of a string literal, or undefined for any other node. */
export function stringOf(checked: Checked): string | undefined {
  return checked.kind === 'literal' && checked.type.kind === 'STRING' && checked.value !== null ? String(checked.value) : undefined;
}

export function checkLiteral(node: Literal): CheckedLiteral {
  switch (node.kind) {
    case 'null':
      return literalOf(null, NULL);
    case 'boolean':
      return literalOf(node.value, BOOLEAN);
    case 'string':
      return literalOf(node.value, STRING);
    case 'integer': {
      const literal = integerLiteral(node.text);
      if (literal === undefined) throw new SqlError('This number is too large for a BIGINT. End it with a point to get a DECIMAL.', node);
      return literal;
    }
    case 'decimal': {
      const literal = decimalLiteral(node.text);
      if (literal === undefined) throw new SqlError(`A DECIMAL has at most ${MAX_DIGITS} digits.`, node);
      return literal;
    }
    case 'double':
      if (!Number.isFinite(Number(node.text))) throw new SqlError('This number is too large for a DOUBLE.', node);
      return literalOf(Number(node.text), DOUBLE);
  }
}

/** Reads the number in a string as the narrowest exact type that holds it. */
export function numberLiteral(text: string): CheckedLiteral | undefined {
  return integerLiteral(text.trim()) ?? decimalLiteral(text.trim());
}

function integerLiteral(text: string): CheckedLiteral | undefined {
  const value = parseInteger(text, 64);
  return value === undefined ? undefined : literalOf(value, isInteger(value, 32) ? INTEGER : BIGINT);
}

/** Parses a DECIMAL literal. The zero before the point, as in `0.5`, counts towards the precision. */
function decimalLiteral(text: string): CheckedLiteral | undefined {
  const value = Decimal.parse(text);
  return value && literalOf(value, decimalOf(Math.min(MAX_DIGITS, Math.max(value.precision, value.scale + 1)), value.scale));
}
