/** The schemas that an Avro schema or a JSON Schema refers to, directly or not. */
import { FlotillaError, sentenceOf } from '../base/errors.ts';
import { quoted } from '../base/format-value.ts';
import { MAX_DEPTH, MAX_SCHEMA_LENGTH, type NamedSource, type SchemaSource } from './types.ts';

const MAX_REFERENCED_LENGTH = 2 * MAX_SCHEMA_LENGTH;

/** Returns each source once, after the sources that it refers to. Throws INVALID_SCHEMA. */
export function referencedSources(source: SchemaSource): NamedSource[] {
  const found = new Map<SchemaSource, NamedSource>();
  let length = 0;
  const visit = ({ references }: SchemaSource, depth: number): void => {
    for (const reference of references) {
      if (found.has(reference.source)) continue;
      if (depth >= MAX_DEPTH) throw new FlotillaError('INVALID_SCHEMA', `The references are nested deeper than ${MAX_DEPTH} levels.`);
      length += reference.source.schema.length;
      if (length > MAX_REFERENCED_LENGTH)
        throw new FlotillaError('INVALID_SCHEMA', `The referenced schemas have more than ${MAX_REFERENCED_LENGTH} characters together.`);
      visit(reference.source, depth + 1);
      found.set(reference.source, reference);
    }
  };
  visit(source, 0);
  return [...found.values()];
}

/** Adds the name of the reference to any FlotillaError that `read` throws. */
export function withinReference<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    throw new FlotillaError(error.code, `The reference ${quoted(name)} is not valid. ${sentenceOf(error)}`, { cause: error });
  }
}
