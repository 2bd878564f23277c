import { printable } from '../../base/format-value.ts';
import { IncompatibleSchemaError, type SchemaDifference } from '../../client/index.ts';
import type { Difference, ParsedSchema } from '../../schema/types.ts';

export function differenceLine({ path, reason, kind }: Difference): string {
  return `  ${printable(path || '/')}: ${printable(reason)} (${kind})`;
}

/** Formats the registry's differences. Each version and direction gets a heading that says which schema is the reader. */
export function differenceLines(differences: readonly SchemaDifference[]): string[] {
  const headingOf = ({ direction, version }: SchemaDifference) =>
    direction === 'backward'
      ? `A reader with this schema can't read what version ${version} wrote:`
      : `A reader with version ${version} can't read what this schema writes:`;
  return [...Map.groupBy(differences, headingOf)].flatMap(([heading, each]) => [heading, ...each.map(differenceLine)]);
}

/** Rethrows a registration error, with each difference on its own line. */
export function explainRefusal(subject: string, error: unknown): never {
  if (!(error instanceof IncompatibleSchemaError) || error.differences.length === 0) throw error;
  throw refusalOf(subject, error.differences);
}

export function refusalOf(subject: string, differences: readonly SchemaDifference[]): IncompatibleSchemaError {
  const lines = [`The schema is not compatible with ${printable(subject)}, and was not registered.`, ...differenceLines(differences)];
  return new IncompatibleSchemaError(lines.join('\n'), differences);
}

export function differencesBetween(reader: ParsedSchema, writer: ParsedSchema): readonly Difference[] {
  if (reader.type === writer.type) return reader.differences(writer);
  return [{ kind: 'SCHEMA_TYPE_CHANGED', path: '', reason: `The reader's schema is ${reader.type}, but the writer's is ${writer.type}.` }];
}
