/** Lays rows out in columns. Unlike `output/table.ts`, it takes rows incrementally, and fits them to a terminal. */
import { printable } from '../../base/format-value.ts';
import { type JsonNode, printJson } from '../../base/json/tree.ts';
import { shorten, widthOf, wrapText } from '../output/width.ts';

export interface Column {
  readonly name: string;
  readonly isNumber: boolean;
}

/** The printable text of each cell of one row. */
export type Cells = readonly string[];

const GAP = '  ';
/** A column of text gets no narrower than this to make room for others. */
const MIN_WIDTH = 12;
/**
 * The greatest width to which a column is padded when the output is not a terminal. A wider cell sticks out of its column, so that it does
 * not widen all other rows.
 */
const MAX_PADDED = 100;

export function cellOf(value: JsonNode): string {
  return printable(typeof value === 'string' ? value : printJson(value));
}

/** The column widths of one result. It remembers the widest cell of each column, and `fit` must be called before rows are formatted. */
export class Grid {
  readonly #columns: readonly Column[];
  readonly #names: Cells;
  /** The width of the widest cell of each column so far. */
  readonly #widest: number[];
  #widths: readonly number[] = [];
  #room: number | undefined;

  constructor(columns: readonly Column[]) {
    this.#columns = columns;
    this.#names = columns.map(({ name }) => printable(name));
    this.#widest = this.#names.map(widthOf);
  }

  /**
   * Widens the columns so that they fit these rows. `room` is the terminal's width, or undefined if the output is not a terminal. Returns
   * true if any column's width has changed.
   */
  fit(rows: readonly Cells[], room: number | undefined): boolean {
    const widest = this.#widest;
    for (const row of rows) for (const [at, cell] of row.entries()) widest[at] = Math.max(widest[at] ?? 0, widthOf(cell));
    // Columns of numbers are never narrowed, so that a number stays on one line.
    const within = (limit: number) => widest.map((width, at) => (this.#columns[at]?.isNumber ? width : Math.min(width, limit)));
    let limit = room ?? MAX_PADDED;
    while (room !== undefined && limit > MIN_WIDTH && totalOf(within(limit)) > room) limit--;
    const before = this.#widths.join();
    this.#widths = within(limit);
    this.#room = room;
    return this.#widths.join() !== before;
  }

  /** Whether the columns cannot stand side by side. {@link lines} then gives each cell a line of its own. */
  get isTooWide(): boolean {
    return this.#room !== undefined && totalOf(this.#widths) > this.#room;
  }

  get names(): Cells {
    return this.#names;
  }

  /** Formats a row without cutting anything. On a terminal, a long cell wraps onto further lines. */
  lines(row: Cells): string[] {
    if (this.#room === undefined) return [this.#joined(row)];
    if (this.isTooWide) {
      const width = Math.max(...this.#names.map(widthOf));
      return [...this.#names.map((name, at) => name + ' '.repeat(width - widthOf(name)) + GAP + (row[at] ?? '')), ''];
    }
    const parts = this.#widths.map((width, at) => [...wrapText(row[at] ?? '', width)]);
    const length = Math.max(...parts.map((each) => each.length));
    return Array.from({ length }, (_, line) => this.#joined(parts.map((each) => each[line] ?? '')));
  }

  /** Cuts the row to one line of the terminal. */
  line(row: Cells): string {
    const cells = this.#widths.map((width, at) => shorten(row[at] ?? '', width));
    return shorten(this.#joined(cells), this.#room ?? Number.POSITIVE_INFINITY);
  }

  #joined(row: Cells): string {
    const padded = this.#widths.map((width, at) => {
      const cell = row[at] ?? '';
      const padding = ' '.repeat(Math.max(0, width - widthOf(cell)));
      return this.#columns[at]?.isNumber ? padding + cell : cell + padding;
    });
    return padded.join(GAP).trimEnd();
  }
}

function totalOf(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + GAP.length + width, -GAP.length);
}
