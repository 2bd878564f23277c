/**
 * Adds warnings to a query's response. They go into an extra member of an existing JSON object, such as a row, which ksqlDB's clients
 * ignore. Those clients would mistake a separate object for a row or an error.
 */
import type { QueryWarning } from '../../contracts/sql-http.ts';

/**
 * Serializes warnings as JSON in ASCII, which a trailer requires. Backticks and brackets in messages are escaped, because some clients
 * search the header for them.
 */
export function warningsText(warnings: readonly QueryWarning[]): string {
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  const items = warnings.map(
    ({ kind, message }) => `{"kind":"${kind}","message":${JSON.stringify(message).replaceAll(/[^ -~]|[`[\]{}]/g, escaped)}}`,
  );
  return `[${items.join(',')}]`;
}

/**
 * Adds a `warnings` member to the items of one response. It remembers the list that it sent last, and adds the member only when the list
 * has changed.
 */
export class WarningsMember {
  readonly #current: () => readonly QueryWarning[];
  #sent = '[]';
  #latest = '[]';

  constructor(current: () => readonly QueryWarning[]) {
    this.#current = current;
  }

  /** Forgets what was sent, so that the next item carries the full list. Use it for an item in which a missing list means no warnings. */
  restart(): void {
    this.#sent = '[]';
  }

  /** Fetches the current warnings, and returns whether they differ from those last sent. */
  refresh(): boolean {
    const warnings = this.#current();
    this.#latest = warnings.length === 0 ? '[]' : warningsText(warnings);
    return this.#latest !== this.#sent;
  }

  /** Adds the warnings from the latest `refresh` to the JSON text of a non-empty object, unless they were already sent. */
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
