/** Tells SQL how the database compares a column's texts. */
import { type NativeText, nativeParameters, type Schema } from 'flotilla/connect';

/** Adds the description to the schema of a text, or of an array's texts. Use it only for a row, because it would change a key's bytes. */
export function withNativeText(schema: Schema, native: NativeText): Schema {
  if (schema.items !== undefined) return { ...schema, items: withNativeText(schema.items, native) };
  const parameters = nativeParameters(native);
  if (schema.type !== 'string' || Object.keys(parameters).length === 0) return schema;
  return { ...schema, parameters: { ...schema.parameters, ...parameters } };
}
