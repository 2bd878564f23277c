/**
 * Writes the values of ORDER BY as ASCII that sorts as they do. Stores hold it, so it must never change.
 *
 * A null is `!` or `~`. Any other value is `=`, then hex digits, and then `.`. In descending order, each digit d becomes 15 - d, and the
 * `.` becomes `z`.
 */
import { hex } from '../../base/bytes.ts';
import type { Decimal } from '../../values/decimal.ts';
import type { PlannedOrdering } from '../plan/steps.ts';
import type { Row, SqlType, Value } from '../types.ts';

const DIGITS = '0123456789abcdef';
const float = new DataView(new ArrayBuffer(8));

export function sortTextOf(orderBy: readonly PlannedOrdering[]): (values: Row) => string {
  const writers = orderBy.map(({ expression, isDescending, areNullsFirst }) => {
    const digitsOf = digitWriterOf(expression.type);
    return (value: Value) => {
      if (value === null) return areNullsFirst ? '!' : '~';
      const digits = digitsOf(value as never);
      return isDescending ? `=${Array.from(digits, (digit) => DIGITS[15 - DIGITS.indexOf(digit)]).join('')}z` : `=${digits}.`;
    };
  });
  return (values) => writers.map((write, at) => write(values[at] as Value)).join('');
}

function digitWriterOf(type: SqlType): (value: never) => string {
  switch (type.kind) {
    case 'STRING':
      return (text: string) => Array.from({ length: text.length }, (_, at) => text.charCodeAt(at).toString(16).padStart(4, '0')).join('');
    case 'BYTES':
      return hex;
    case 'DECIMAL':
      return ({ unscaled }: Decimal) => (unscaled + 10n ** BigInt(type.precision)).toString(16).padStart(type.precision + 1, '0');
    case 'DOUBLE':
      return (value: number) => {
        float.setFloat64(0, value);
        const bits = Number.isNaN(value) ? 0x7ff8n << 48n : float.getBigInt64(0);
        return wholeDigits(bits < 0n ? bits ^ (2n ** 63n - 1n) : bits);
      };
    default:
      return wholeDigits;
  }
}

function wholeDigits(value: number | bigint | boolean): string {
  return (BigInt(value) + 2n ** 63n).toString(16).padStart(16, '0');
}
