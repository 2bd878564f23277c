/** The header in which SQL tells the readers of a record in JSON which of its nulls are JSON's `null`, and not SQL's NULL. */
import { isJson } from '../base/json/text.ts';

/** Its value is a list of {@link JsonPath} in JSON, such as `[["NOTE"],["TAGS",0]]`. A record without JSON's `null` has no such header. */
export const JSON_NULLS_HEADER = 'flotilla.json.nulls';

/** A column's name, followed by the names of fields, the keys of maps, and the indexes of arrays from 0. */
export type JsonPath = readonly (string | number)[];

/** Returns the test of whether the header names a path, or undefined if its text is no list. */
export function parseJsonNulls(text: string): ((path: JsonPath) => boolean) | undefined {
  const paths: unknown = isJson(text) ? JSON.parse(text) : undefined;
  if (!Array.isArray(paths)) return undefined;
  const named = new Set(paths.map((path) => JSON.stringify(path)));
  return (path) => named.has(JSON.stringify(path));
}
