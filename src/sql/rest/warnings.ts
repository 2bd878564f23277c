/** The warnings of one answer. ksqlDB's clients take any further item for a row or an error, but ignore a further member of an item. */
import { many } from '../../base/format-value.ts';
import type { QueryWarning } from '../../contracts/sql-http.ts';
import type { QueryFacts } from '../cluster/engine.ts';

const MAX_CAUSE_CHARS = 300;

export function warningsOf(query: QueryFacts): readonly QueryWarning[] {
  const ofSources = query.warnings?.() ?? [];
  const { count, first } = query.failures();
  if (count === 0) return ofSources;
  const cause = first === undefined ? '' : ` The first failure: ${first.slice(0, MAX_CAUSE_CHARS)}`;
  return [...ofSources, { kind: 'skipped-rows', message: `The query has failed on ${many(count, 'row')}.${cause}` }];
}

/** It is ASCII, to fit into a trailer. Some clients search the header for backticks and brackets, so the texts have those escaped. */
export function warningsText(warnings: readonly QueryWarning[]): string {
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  const items = warnings.map(
    ({ kind, message }) => `{"kind":"${kind}","message":${JSON.stringify(message).replaceAll(/[^ -~]|[`[\]{}]/g, escaped)}}`,
  );
  return `[${items.join(',')}]`;
}

/** Sends the list once, and again whenever it has changed. */
export class WarningsMember {
  readonly #current: () => readonly QueryWarning[];
  #sent = '[]';
  #latest = '[]';

  constructor(current: () => readonly QueryWarning[]) {
    this.#current = current;
  }

  /** For an item in which a missing list means that there are none. */
  restart(): void {
    this.#sent = '[]';
  }

  /** Returns whether there is something to send. */
  refresh(): boolean {
    const warnings = this.#current();
    this.#latest = warnings.length === 0 ? '[]' : warningsText(warnings);
    return this.#latest !== this.#sent;
  }

  /** Adds what the last `refresh` has found to the text of an object that has members, unless that was sent. */
  addTo(json: string): string {
    if (this.#latest === this.#sent) return json;
    this.#sent = this.#latest;
    return `${json.slice(0, -1)},"warnings":${this.#latest}}`;
  }

  addCurrentTo(object: object): string {
    this.refresh();
    return this.addTo(JSON.stringify(object));
  }
}
