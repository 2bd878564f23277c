/** Tells whether a statement defines what a stored query already computes, so that a script can be deployed again without any effect. */
import type { PersistentQuery } from '../catalog/catalog.ts';
import { firstColumnOf } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { type Plan, type SourceStep, stepsOf } from '../ksql/plan/steps.ts';
import { splitsZeros } from '../ksql/plan/versions.ts';
import { parseStatement } from '../syntax/parser.ts';
import type { Statement, StatementOf } from '../syntax/tree.ts';
import type { Column } from '../types.ts';

/** A statement that starts a persistent query. */
export type Definition = StatementOf<'createView' | 'createAs' | 'insertSelect'>;

/** The properties that say how a statement is carried out, and not what its query computes. */
const INCIDENTAL_PROPERTIES = ['FORCE', 'ON_ERROR', 'DEAD_LETTER_TOPIC'];
/** The marks that only say what a sample held. They differ between two plans of one query, and change no result. */
const SAMPLE_MARKS = ['sampled', 'hasMicroseconds', 'hasNumbers', 'isFractional'];

/** Returns JSON without the fields of these names, at any depth. */
export function jsonWithout(value: unknown, names: readonly string[]): string {
  return JSON.stringify(value, (name, part) => (names.includes(name) ? undefined : part));
}

/** Whether the statement has the query's SELECT and properties. Spaces, comments and the order of the properties do not count. */
export function isSameDefinition(statement: Definition, query: PersistentQuery): boolean {
  const stored = parseStored(query);
  return stored?.kind === statement.kind && textOf(stored) === textOf(statement);
}

/** Returns undefined if only an earlier release accepts the query's statement. */
function parseStored({ statement }: PersistentQuery): Statement | undefined {
  try {
    return parseStatement(statement);
  } catch (error) {
    if (error instanceof SqlError) return undefined;
    throw error;
  }
}

function textOf({ query, properties }: Definition): string {
  const named = properties.map(({ name, value }) => ({ name: name.toUpperCase(), value }));
  const essential = named.filter(({ name }) => !INCIDENTAL_PROPERTIES.includes(name));
  const sorted = essential.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  return jsonWithout([query, sorted], ['start', 'end']);
}

/** Whether two plans of one SELECT read their inputs in the same way, and give the same columns. */
export function isSameReading(one: Plan, other: Plan): boolean {
  return readingOf(one) === readingOf(other) && splitsZeros(one) === splitsZeros(other);
}

function readingOf({ root, sink }: Plan): string {
  const inputs = sourceStepsOf(root).map((step) => {
    const { topic, kind, value, uniqueBy, capture, timestamp } = step.source;
    return JSON.stringify([topic, kind, value, uniqueBy, capture, timestamp, neededColumnsOf(step).map(columnTextOf).sort()]);
  });
  // Sorts the inputs, because the order of joins depends on the topics' sizes.
  return JSON.stringify([inputs.sort(), sink?.columns.map(columnTextOf)]);
}

/** Returns a text that is equal for two columns if their values are read and compared in the same way. */
export function columnTextOf({ name, spelling, type }: Column): string {
  return jsonWithout([name, spelling, type], SAMPLE_MARKS);
}

export function sourceStepsOf(root: Plan['root']): SourceStep[] {
  return stepsOf(root).filter((step) => step.kind === 'source');
}

/** Returns the columns of a step's source that its query uses. */
export function neededColumnsOf({ source, needed }: SourceStep): SourceStep['source']['columns'] {
  return source.columns.filter((_, at) => needed?.includes(firstColumnOf(source) + at) ?? true);
}
