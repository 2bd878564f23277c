/** What a running query has learned about the fields of topics whose columns were inferred from a sample. */

import { type FieldNote, fieldListText } from '../../contracts/incidents.ts';
import type { QueryWarning } from '../../contracts/sql-http.ts';
import type { Source } from '../catalog/source.ts';
import type { FieldListener } from '../formats/layout.ts';
import type { Column, DialectName } from '../types.ts';
import { TRUNCATED_TIME } from './ambiguities.ts';

const MAX_OMITTED = 10;
const MAX_PATH_CHARS = 200;

/**
 * Collects the observations of a query's readers, from which its warnings are made: fields that have appeared since planning, fields that
 * the result leaves out, and dropped microseconds. The notes only grow.
 */
export class FieldNotes {
  readonly seen: FieldNote[] = [];
  /** The first few fields that records have and the result leaves out. */
  readonly omitted: FieldNote[] = [];
  /** Fields that records turned out to have under a name that GROUP BY had already resolved as a SELECT alias. */
  readonly #hidden: FieldNote[] = [];
  #hasTruncatingExpression = false;

  /** Whether an expression has dropped a time's digits beyond milliseconds. */
  get hasTruncatedTime(): boolean {
    return this.#hasTruncatingExpression;
  }

  /**
   * Returns the callback that records that a time lost its microseconds. Returns undefined in ksqlDB's dialect, whose times have only
   * milliseconds anyway.
   */
  truncationListenerIn(dialect: DialectName | undefined): (() => void) | undefined {
    if (dialect !== 'postgresql') return undefined;
    return () => {
      this.#hasTruncatingExpression = true;
    };
  }

  /** `onSeen` is called whenever a record has one of the source's unseen fields. */
  listenerOf({ topic, guess }: Source, onSeen?: () => void): FieldListener {
    const add = (notes: FieldNote[], path: string) => {
      if (!has(notes, { topic, path })) notes.push({ topic, path });
    };
    return {
      seen: (path) => {
        add(this.seen, path);
        onSeen?.();
      },
      omitted: (path) => {
        if (this.#hidden.length < MAX_OMITTED && guess?.aliases?.includes(path.toUpperCase())) add(this.#hidden, path);
        if (this.omitted.length < MAX_OMITTED) add(this.omitted, path.slice(0, MAX_PATH_CHARS));
      },
    };
  }

  /**
   * Returns the warnings about what the query has observed while running, except those that are already among the plan's warnings,
   * `ofPlan`.
   */
  warningsOf(sources: readonly Source[], ofPlan: readonly QueryWarning[] = []): QueryWarning[] {
    const named = sources.flatMap(({ topic, guess }) => guess?.unseen.map((path) => ({ topic, path })) ?? []);
    const unseen = named.filter((note) => !has(this.seen, note));
    const omitted = this.omitted.filter((note) => !has(this.#hidden, note));
    const warnings: QueryWarning[] = [];
    if (this.#hasTruncatingExpression && !ofPlan.some(({ message }) => message === TRUNCATED_TIME.message)) warnings.push(TRUNCATED_TIME);
    if (this.#hidden.length > 0) {
      const advice = "Write the source before the name to group by the field, or the item's position to group by the alias.";
      warnings.push({
        kind: 'ambiguous',
        message: `GROUP BY has used an alias, but records have ${fieldListText(this.#hidden)}. ${advice}`,
      });
    }
    if (unseen.length > 0)
      warnings.push({
        kind: 'unknown-field',
        message: `No record has had ${fieldListText(unseen)} so far, so the query reads null. Check the spelling.`,
      });
    if (omitted.length > 0)
      warnings.push({
        kind: 'omitted-field',
        message: `The result leaves out ${fieldListText(omitted)}. Name a field in the query to get it.`,
      });
    return warnings;
  }
}

/** Warns about the used fields that have values of several types. Such a field is sorted as text, in which 10 comes before 9. */
export function mixedFieldWarnings(sources: readonly Source[], used: ReadonlySet<string>): QueryWarning[] {
  const mixed = sources.flatMap(({ topic, columns }) => mixedPaths(columns, used).map((path) => ({ topic, path })));
  if (mixed.length === 0) return [];
  const effect = 'Without a cast such as ::numeric, they sort and group as text, also in MIN and MAX.';
  return [{ kind: 'mixed-field', message: `There are values of several types in ${fieldListText(mixed)}. ${effect}` }];
}

function mixedPaths(fields: readonly Column[], used: ReadonlySet<string>): string[] {
  return fields.flatMap(({ name, spelling = name, type }) => {
    if (!used.has(name.toUpperCase())) return [];
    if (type.kind === 'STRUCT') return mixedPaths(type.fields, used).map((path) => `${spelling}.${path}`);
    return type.kind === 'JSON' && type.isMixed ? [spelling] : [];
  });
}

function has(notes: readonly FieldNote[], { topic, path }: FieldNote): boolean {
  return notes.some((note) => note.topic === topic && note.path === path);
}
