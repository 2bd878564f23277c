/** Draws a push query on a table in place: one line for each key, within the terminal's height. */
import { type JsonNode, JsonNumber, printJson } from '../../base/json/tree.ts';
import type { QueryHeader } from '../../contracts/sql-http.ts';
import { count, integerText } from '../output/format.ts';
import { shorten } from '../output/width.ts';
import type { ResultRow } from './api.ts';
import type { Display } from './display.ts';
import { type Cells, cellOf, Grid } from './grid.ts';
import { columnsOf, type Printer } from './printers.ts';

const FRAME_MS = 100;
/** Past either limit, the rows that have not changed for longest are forgotten. */
const MAX_ROWS = 10_000;
const MAX_CHARS = 16 << 20;
/** The lines of the screen that show no row: the column names, the status, and the cursor's line. */
const OTHER_LINES = 3;

/** The latest row for one key of a table that is drawn in place. */
interface LiveRow {
  readonly key: readonly JsonNode[];
  readonly cells: Cells;
  readonly chars: number;
}

/**
 * Keeps the latest row of each key, within MAX_ROWS and MAX_CHARS, and redraws at most once per FRAME_MS. Each frame overwrites the
 * previous one, so nothing else may write to the terminal before `end`.
 */
export class LiveTable implements Printer {
  #remark = '';
  readonly #grid: Grid;
  readonly #keyPlaces: readonly number[];
  readonly #display: Display;
  /** The rows by key, from the least to the most recently changed. */
  readonly #rows = new Map<string, LiveRow>();
  #chars = 0;
  #hasForgotten = false;
  #drawnLines = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(header: QueryHeader, display: Display) {
    this.#grid = new Grid(columnsOf(header));
    this.#keyPlaces = (header.keyColumns ?? []).map((name) => header.columnNames.indexOf(name));
    this.#display = display;
  }

  async add(rows: readonly ResultRow[]): Promise<void> {
    for (const { values, isTombstone } of rows) {
      const key = this.#keyPlaces.map((at) => values[at] ?? null);
      const id = printJson(key);
      this.#remove(id);
      if (isTombstone) continue;
      const cells = values.map(cellOf);
      const chars = cells.reduce((sum, cell) => sum + cell.length, 0);
      this.#rows.set(id, { key, cells, chars });
      this.#chars += chars;
    }
    for (const id of this.#rows.keys()) {
      if (this.#rows.size === 1 || (this.#rows.size <= MAX_ROWS && this.#chars <= MAX_CHARS)) break;
      this.#remove(id);
      this.#hasForgotten = true;
    }
    this.#drawSoon();
  }

  /** Sets the text that the table's status line shows after the number of rows. */
  remark(text: string): void {
    if (text !== this.#remark) this.#drawSoon();
    this.#remark = text;
  }

  #drawSoon(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      const lines = this.#frame(`${this.#remark} Ctrl-C ends the query.`);
      // Overwrites the old lines in a single write, which avoids flicker.
      this.#display.draw(`${this.#back()}${lines.map((line) => `\x1b[2K${line}\n`).join('')}\x1b[J`);
      this.#drawnLines = lines.length;
    }, FRAME_MS);
  }

  /** Stops redrawing, and prints the final state as an ordinary result. */
  end(): Promise<void> {
    clearTimeout(this.#timer);
    this.#display.draw(`${this.#back()}\x1b[J`);
    return this.#display.lines(this.#frame(''));
  }

  #remove(id: string): void {
    this.#chars -= this.#rows.get(id)?.chars ?? 0;
    this.#rows.delete(id);
  }

  #back(): string {
    return this.#drawnLines === 0 ? '\r' : `\r\x1b[${this.#drawnLines}A`;
  }

  #frame(ending: string): string[] {
    const { size: { columns, rows } = { columns: 80, rows: 24 }, colours } = this.#display;
    const latest = [...this.#rows.values()].slice(-Math.max(1, rows - OTHER_LINES));
    const shown = latest.sort((a, b) => compareKeys(a.key, b.key)).map(({ cells }) => cells);
    this.#grid.fit(shown, columns);
    const total = `${this.#hasForgotten ? 'At least ' : ''}${count(this.#rows.size, 'row')}`;
    const status = shown.length < this.#rows.size ? `${total}; these ${integerText(shown.length)} changed last.` : `${total}.`;
    const body = shown.map((cells) => this.#grid.line(cells));
    return [colours.bold(this.#grid.line(this.#grid.names)), ...body, colours.dim(shorten(status + ending, columns))];
  }
}

function compareKeys(a: readonly JsonNode[], b: readonly JsonNode[]): number {
  for (const [at, left] of a.entries()) {
    const right = b[at] ?? null;
    const x = printJson(left);
    const y = printJson(right);
    // Numbers that a double cannot tell apart are ordered by their digits.
    const order = (left instanceof JsonNumber && right instanceof JsonNumber && Number(x) - Number(y)) || (x < y ? -1 : Number(x > y));
    if (order !== 0) return order;
  }
  return 0;
}
