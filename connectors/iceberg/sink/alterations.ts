/** Refuses the values that their columns would change, and counts the fields that the configuration leaves out. */
import type { SinkContext } from 'flotilla/connect';
import { type AlterationListener, MisfitError } from '../rows/convert.ts';
import type { Config } from '../settings.ts';

const MAX_COLUMNS = 20;
const LEFT_OUT = {
  cause: 'A field has no column in the table, and was left out.',
  remedy: 'Set iceberg.tables.evolve-schema-enabled=true, or drop the field with the transform ReplaceField.',
} as const;

/** Counts by column until {@link report} reports and resets the counts. Columns beyond the first 20 are counted as `more`. */
export class AlteredValues implements AlterationListener {
  /** While this is true, a value that another type would store better is refused, so that its column gets that type. */
  refusesCoercion = false;
  readonly #context: SinkContext<Config>;
  readonly #table: string;
  readonly #leftOut = new Map<string, number>();

  constructor(context: SinkContext<Config>, table: string) {
    this.#context = context;
    this.#table = table;
  }

  rounded(column: string): void {
    throw new MisfitError(
      `The value of ${column} has more digits than its column holds. Round it with a transform, or give the table a column of text or ` +
        'of a decimal.',
    );
  }

  leftOut(column: string): void {
    if (this.#context.config['iceberg.tables.evolve-schema-enabled'])
      throw new MisfitError(`The table cannot get a column for the field ${column}.`);
    const counts = this.#leftOut;
    const key = counts.has(column) || counts.size < MAX_COLUMNS ? column : 'more';
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }

  coerced(column: string): void {
    if (this.refusesCoercion) throw new MisfitError(`The column ${column} needs another type.`);
  }

  report(): void {
    const counts = this.#leftOut;
    if (counts.size === 0) return;
    const count = [...counts.values()].reduce((sum, each) => sum + each);
    const detail = `${LEFT_OUT.cause} In ${this.#table}, that concerns ${[...counts.keys()].join(', ')}.`;
    this.#context.reportLoss({ kind: 'ignored', unit: 'value', count, place: this.#table, ...LEFT_OUT, detail });
    counts.clear();
  }
}
