/**
 * Recognizes Debezium's default placeholder. PostgreSQL does not send a large (TOAST) value that an update left unchanged, so change
 * capture writes a placeholder of the column's type instead.
 */
import { isSameBytes } from '../../../base/bytes.ts';
import { utf8Bytes } from '../../../values/primitives.ts';
import type { Value } from '../../types.ts';

const TEXT = '__debezium_unavailable_value';
const BYTES = utf8Bytes(TEXT);
/** The placeholder in an array of UUIDs, which is the name-based UUID of its bytes. */
const UUID = 'b68a35a7-17ad-35b3-af2a-ae46edb4545a';
const TEXTS = [TEXT, UUID, BYTES.toBase64(), BYTES.toHex(), JSON.stringify({ [TEXT]: TEXT })];
/** A column whose type could not be guessed holds each string as JSON. */
const SPELLINGS: readonly string[] = [...TEXTS, ...TEXTS.map((text) => JSON.stringify(text))];

/** Whether a column's value, as its record stores it, is the placeholder. */
export function isPlaceholder(value: Value): boolean {
  if (typeof value === 'string') return value.length >= TEXT.length && SPELLINGS.includes(value);
  if (value instanceof Uint8Array) return isSameBytes(value, BYTES);
  if (value instanceof Map) return value.get(TEXT) === TEXT;
  if (!Array.isArray(value)) return false;
  if (value.length === 1) return isPlaceholder(value[0] as Value);
  // An array of numbers has one item for each byte.
  return value.length === BYTES.length && value.every((item, at) => item === BYTES[at]);
}
