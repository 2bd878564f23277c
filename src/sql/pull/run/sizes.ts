/** Estimates the bytes that values take in memory. It counts a shared value each time. */
import { FlotillaError } from '../../../base/errors.ts';

/** An entry of a Map or a Set, without its key and its value. It takes this much when the table has just doubled. */
export const ENTRY_BYTES = 56;
/** A small object or an empty array. */
export const OBJECT_BYTES = 48;
const SLOT_BYTES = 8;
/** The first push to an array of one item makes room for 18 more. */
export const FIRST_PUSH_BYTES = 18 * SLOT_BYTES;
/** An empty Map, and the objects around the bytes of a Uint8Array. */
export const MAP_BYTES = 200;
/** Arrays that share their items can stand for more values than any memory or answer holds. */
const MAX_PARTS = 20_000_000;

let parts = 0;

/** It takes a value, a row, or the state of an aggregate. @throws FlotillaError QUERY_FAILED */
export function sizeOf(value: unknown): number {
  parts = 0;
  return measured(value);
}

function measured(value: unknown): number {
  if (++parts > MAX_PARTS) throw new FlotillaError('QUERY_FAILED', `A row holds more than ${MAX_PARTS} values. Select fewer of them.`);
  if (value === null) return SLOT_BYTES;
  if (typeof value === 'string') return 24 + 2 * value.length;
  if (typeof value === 'number') return (value | 0) === value ? SLOT_BYTES : 24;
  if (typeof value !== 'object') return typeof value === 'bigint' ? 40 : SLOT_BYTES;
  if (value instanceof Uint8Array) return MAP_BYTES + value.length;
  let bytes = OBJECT_BYTES;
  if (Array.isArray(value)) for (const item of value) bytes += measured(item);
  else if (value instanceof Map) {
    bytes = MAP_BYTES;
    for (const [key, item] of value) bytes += ENTRY_BYTES + measured(key) + measured(item);
  } else for (const item of Object.values(value)) bytes += measured(item);
  return bytes;
}
