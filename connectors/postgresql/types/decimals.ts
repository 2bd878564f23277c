/** numeric and money. */
import { Decimal, LOGICAL, type Schema } from 'flotilla/connect';
import type { Config } from '../config.ts';
import { type Codec, fieldsOf, logical, Unfit } from './codec.ts';

type Mode = Config['decimal.handling.mode'];

const SPECIAL = new Map(Object.entries({ NaN: 'NAN', Infinity: 'POSITIVE_INFINITY', '-Infinity': 'NEGATIVE_INFINITY' }));
const VARIABLE_SCALE = logical('struct', 'data.VariableScaleDecimal', {
  doc: 'Variable scaled decimal',
  fields: fieldsOf({ scale: { type: 'int32' }, value: { type: 'bytes' } }),
});

function decimalOf(text: string): Decimal {
  const decimal = Decimal.parse(text);
  if (decimal === undefined) throw new Unfit('NaN, an infinity or more than 1,000 digits. Set decimal.handling.mode to string or double.');
  return decimal;
}

/** Rounds half away from zero, as PostgreSQL does. */
function rounded(decimal: Decimal, scale: number): Decimal {
  const exact = decimal.withScale(scale);
  if (exact !== undefined) return exact;
  const unit = 10n ** BigInt(decimal.scale - scale);
  return new Decimal((decimal.unscaled + (decimal.unscaled < 0n ? -unit : unit) / 2n) / unit, scale);
}

function decimalSchema(scale: number, more: Record<string, string> = {}): Schema {
  return { type: 'bytes', name: LOGICAL.decimal, version: 1, parameters: { scale: String(scale), ...more } };
}

function readVariable(text: string) {
  let end = text.length;
  if (text.includes('.')) while (text[end - 1] === '0') end--;
  const decimal = decimalOf(text.slice(0, end));
  return { scale: decimal.scale, value: decimal.toBytes() };
}

export function numericCodec(mode: Mode, modifier: number): Codec {
  // The modifier is 4 more than the precision in 16 bits and the signed scale in the last 11 bits.
  const declared = modifier < 0 ? 0 : (((modifier - 4) & 0x7ff) ^ 0x400) - 0x400;
  const scale = Math.max(0, declared);
  const zero = new Decimal(0n, scale).toString();
  if (mode === 'double') return { schema: { type: 'double' }, zero, read: Number };
  if (mode === 'string') return { schema: { type: 'string' }, zero, read: (text) => SPECIAL.get(text) ?? text };
  if (modifier < 0) return { schema: VARIABLE_SCALE, zero, read: readVariable };
  const precision = String(((modifier - 4) >> 16) + scale - declared);
  return {
    schema: decimalSchema(scale, { 'connect.decimal.precision': precision }),
    zero,
    read: (text) => rounded(decimalOf(text), scale),
  };
}

/** The text depends on the locale, but it always has all `serverScale` fraction digits. */
export function moneyCodec(mode: Mode, scale: number, serverScale: number): Codec {
  const parse = (text: string) => new Decimal(BigInt(text.replace(/\D/g, '')) * (/[-(]/.test(text) ? -1n : 1n), serverScale);
  if (mode === 'double') return { schema: { type: 'double' }, zero: '0', read: (text) => Number(parse(text).toString()) };
  if (mode === 'string') return { schema: { type: 'string' }, zero: '0', read: (text) => parse(text).toString() };
  return { schema: decimalSchema(scale), zero: '0', read: (text) => rounded(parse(text), scale) };
}
