/** What a running query has learned about the fields of its guessed topics. */
import { type FieldNote, fieldListText } from '../../base/incidents.ts';
import type { QueryWarning } from '../../base/sql-http.ts';
import type { Source } from '../catalog/source.ts';
import type { FieldListener } from '../formats/layout.ts';

const MAX_OMITTED = 10;
const MAX_PATH_CHARS = 200;

export class FieldNotes {
  readonly seen: FieldNote[] = [];
  /** The first few. */
  readonly omitted: FieldNote[] = [];

  listenerOf({ topic }: Source): FieldListener {
    const add = (notes: FieldNote[], path: string) => {
      if (!has(notes, { topic, path })) notes.push({ topic, path });
    };
    return {
      seen: (path) => add(this.seen, path),
      omitted: (path) => {
        if (this.omitted.length < MAX_OMITTED) add(this.omitted, path.slice(0, MAX_PATH_CHARS));
      },
    };
  }

  warningsOf(sources: readonly Source[]): QueryWarning[] {
    const named = sources.flatMap(({ topic, guess }) => guess?.unseen.map((path) => ({ topic, path })) ?? []);
    const unseen = named.filter((note) => !has(this.seen, note));
    const warnings: QueryWarning[] = [];
    if (unseen.length > 0)
      warnings.push({
        kind: 'unknown-field',
        message: `No record has had ${fieldListText(unseen)} so far, so the query reads null. Check the spelling.`,
      });
    if (this.omitted.length > 0)
      warnings.push({
        kind: 'omitted-field',
        message: `The result leaves out ${fieldListText(this.omitted)}. Name a field in the query to get it.`,
      });
    return warnings;
  }
}

function has(notes: readonly FieldNote[], { topic, path }: FieldNote): boolean {
  return notes.some((note) => note.topic === topic && note.path === path);
}
