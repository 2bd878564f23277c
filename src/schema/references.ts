/** The schemas that an Avro schema or a JSON Schema refers to, directly or not. */
import { FlotillaError } from '../base/errors.ts';
import { quoted } from '../base/shown.ts';
import { MAX_DEPTH, MAX_SCHEMA_LENGTH, type NamedSource, type SchemaSource } from './types.ts';

const MAX_REFERENCED_LENGTH = 2 * MAX_SCHEMA_LENGTH;

/** Each source once, after those that it refers to. Errors: INVALID_SCHEMA. */
export function referencedSources(source: SchemaSource): NamedSource[] {
  const found = new Map<SchemaSource, NamedSource>();
  let length = 0;
  const visit = ({ references }: SchemaSource, depth: number): void => {
    for (const reference of references) {
      if (found.has(reference.source)) continue;
      if (depth >= MAX_DEPTH) throw new FlotillaError('INVALID_SCHEMA', `the references are nested deeper than ${MAX_DEPTH} levels`);
      length += reference.source.schema.length;
      if (length > MAX_REFERENCED_LENGTH)
        throw new FlotillaError('INVALID_SCHEMA', `the referenced schemas have more than ${MAX_REFERENCED_LENGTH} characters together`);
      visit(reference.source, depth + 1);
      found.set(reference.source, reference);
    }
  };
  visit(source, 0);
  return [...found.values()];
}

/** Adds the name of the reference to what `read` refuses. */
export function withinReference<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    throw new FlotillaError(error.code, `in the reference ${quoted(name)}: ${error.message}`, { cause: error });
  }
}
