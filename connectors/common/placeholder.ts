/**
 * Recognizes Debezium's placeholder for an unavailable value. PostgreSQL does not send a large (TOASTed) value that an update left
 * unchanged, so change capture puts a placeholder of the column's type in its place.
 */
import type { Struct, Value } from 'flotilla/connect';
import { nameUuidOf } from './name-uuid.ts';

/** Debezium's default for `unavailable.value.placeholder`. */
export const UNAVAILABLE_VALUE = '__debezium_unavailable_value';

/** Returns a predicate that recognizes the placeholder in every type's encoding, both with a schema and in plain JSON. */
export function placeholderTest(placeholder: string): (value: Value) => boolean {
  const bytes = placeholder.startsWith('hex:') ? Buffer.from(placeholder.slice(4), 'hex') : Buffer.from(placeholder);
  if (bytes.length === 0) return () => false;
  const text = bytes.toString();
  const texts = [text, bytes.toString('base64'), JSON.stringify({ [text]: text }), nameUuidOf(bytes)];
  const isPlaceholder = (value: Value): boolean => {
    if (typeof value === 'string') return texts.includes(value);
    if (typeof value !== 'object' || value === null) return false;
    if (value instanceof Uint8Array) return bytes.equals(value);
    if (value instanceof Map) return value.size === 1 && value.get(text) === text;
    if (!Array.isArray(value)) return (value as Struct)[text] === text;
    if (value.length === 1 && isPlaceholder(value[0])) return true;
    return value.length === bytes.length && value.every((each, at) => each === bytes.readInt8(at));
  };
  return isPlaceholder;
}
