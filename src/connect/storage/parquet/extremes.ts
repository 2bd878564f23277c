/** Finds the least and the greatest of a page's values in their plain encoding. Each type has its own loop, which keeps them fast. */
import { copyOf, viewOf } from '../../../base/bytes.ts';
import { ValueRange } from './bounds.ts';
import { countLevel } from './page.ts';
import { type PlainValues, sizeOf } from './plain.ts';
import type { LeafField, ParquetValue } from './schema.ts';

/** Decodes the unscaled value of a decimal from big-endian two's complement. */
export function decodeUnscaled(bytes: Uint8Array): bigint {
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toHex()}`));
}

/** Returns the bounds of a page's values, with its counts of nulls and NaNs. */
export function computeRange(leaf: LeafField, { definitions, values }: PlainValues): ValueRange {
  const range = new ValueRange();
  range.nulls = definitions.length - countLevel(definitions, leaf.maxDefinition);
  if (values.length > 0) for (const value of findExtremes(leaf, values, range)) range.add(value);
  return range;
}

/** Returns the least and the greatest of the values, which must not be empty. NaNs are left out, and counted in `range`. */
function findExtremes(leaf: LeafField, values: Uint8Array, range: ValueRange): ParquetValue[] {
  const { type, converted_type: converted } = leaf.element;
  const isDecimal = converted === 'DECIMAL';
  if (type === 'BOOLEAN') return [false, true].filter((flag) => values.includes(Number(flag)));
  if (type === 'FLOAT' || type === 'DOUBLE') return findFloatExtremes(viewOf(values), type === 'FLOAT' ? 4 : 8, range);
  if (type === 'INT32' || type === 'INT64')
    return findIntegerExtremes(viewOf(values), type === 'INT32' ? 4 : 8).map(isDecimal ? BigInt : (each) => each);
  return findByteExtremes(values, sizeOf(leaf), isDecimal).map((bytes) => (isDecimal ? decodeUnscaled(bytes) : copyOf(bytes)));
}

function findFloatExtremes(view: DataView, size: number, range: ValueRange): number[] {
  let least = Number.POSITIVE_INFINITY;
  let greatest = Number.NEGATIVE_INFINITY;
  for (let at = 0, end = view.byteLength; at < end; at += size) {
    const value = size === 4 ? view.getFloat32(at, true) : view.getFloat64(at, true);
    if (Number.isNaN(value)) range.nans++;
    else {
      least = Math.min(least, value);
      greatest = Math.max(greatest, value);
    }
  }
  return least <= greatest ? [least, greatest] : [];
}

function findIntegerExtremes(view: DataView, size: number): (number | bigint)[] {
  let least = Number.POSITIVE_INFINITY;
  let greatest = Number.NEGATIVE_INFINITY;
  for (let at = 0, end = view.byteLength; at < end; at += size) {
    const value = size === 4 ? view.getInt32(at, true) : view.getInt32(at + 4, true) * 2 ** 32 + view.getUint32(at, true);
    if (value < least) least = value;
    if (value > greatest) greatest = value;
  }
  return Number.isSafeInteger(least) && Number.isSafeInteger(greatest) ? [least, greatest] : findBigintExtremes(view);
}

function findBigintExtremes(view: DataView): bigint[] {
  let least = view.getBigInt64(0, true);
  let greatest = least;
  for (let at = 8; at < view.byteLength; at += 8) {
    const value = view.getBigInt64(at, true);
    if (value < least) least = value;
    if (value > greatest) greatest = value;
  }
  return [least, greatest];
}

/**
 * Returns the least and the greatest byte string. If `size` is undefined, each value has its length before it. With `isSigned`, values are
 * compared as signed big-endian integers.
 */
function findByteExtremes(values: Uint8Array, size: number | undefined, isSigned: boolean): Uint8Array[] {
  const view = viewOf(values);
  const gap = size === undefined ? 4 : 0;
  const lengthAt = (start: number) => size ?? view.getUint32(start - 4, true);
  const compare = (a: number, b: number) => {
    const common = Math.min(lengthAt(a), lengthAt(b));
    let at = 0;
    while (at + 4 <= common && view.getInt32(a + at) === view.getInt32(b + at)) at += 4;
    while (at < common && values[a + at] === values[b + at]) at++;
    if (at === common) return lengthAt(a) - lengthAt(b);
    return isSigned && at === 0 ? view.getInt8(a) - view.getInt8(b) : view.getUint8(a + at) - view.getUint8(b + at);
  };
  let least = gap;
  let greatest = gap;
  // The condition tests the position of the length prefix, because an empty last value begins exactly at the page's end.
  for (let start = gap; start - gap < values.length; start += lengthAt(start) + gap) {
    if (compare(start, greatest) > 0) greatest = start;
    else if (compare(start, least) < 0) least = start;
  }
  return [least, greatest].map((start) => values.subarray(start, start + lengthAt(start)));
}
