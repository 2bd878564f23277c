/** A key or a value as text, for systems that take lines or bodies. */
import { plainJson, type Schema, type Value } from 'flotilla/connect';

/** Returns a string as it is, bytes as base64, and anything else as JSON. @throws DataError if the value does not fit its schema */
export function valueText(schema: Schema | undefined, value: Value): string {
  if (typeof value === 'string') return value;
  return value instanceof Uint8Array ? Buffer.from(value).toString('base64') : plainJson(schema, value);
}
