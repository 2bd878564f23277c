/** CSV according to RFC 4180: parses uploaded rows and formats downloaded cells. */
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import { MAX_JSON_BYTES } from './exact-json.ts';

const MAX_COLUMNS = 10_000;

/** Converts each row to a record. Its value is an object with the names from the first row, and every cell is a string. */
export class CsvRows {
  readonly #keyColumn: string | undefined;
  #names: readonly string[] | undefined;
  #separator = ',';
  #cells: string[] = [];
  /** A quoted cell that continues on the next line. */
  #open: string | undefined;
  #rowLength = 0;

  constructor(keyColumn: string | undefined) {
    this.#keyColumn = keyColumn;
  }

  /** True while a quoted cell continues on the next line. */
  get isInRow(): boolean {
    return this.#open !== undefined;
  }

  /** Returns undefined if the line does not complete a record. `what` begins a message: `Line 3`. Throws INVALID_REQUEST. */
  take(line: string, what: string): object | undefined {
    if (this.#open === undefined && (line === '' || line === '\r')) return undefined;
    // Spreadsheets write a semicolon in countries where the comma is the decimal mark.
    if (this.#names === undefined && this.#open === undefined) this.#separator = /[,;\t]/.exec(line.replaceAll(/"[^"]*"/g, ''))?.[0] ?? ',';
    this.#rowLength += line.length + 1;
    if (this.#rowLength > MAX_JSON_BYTES) throw wrong(`${what} is in a row of more than ${MAX_JSON_BYTES} bytes. Close its quote.`);
    this.#split(line, what);
    if (this.#open !== undefined) return undefined;
    const cells = this.#cells;
    this.#cells = [];
    this.#rowLength = 0;
    if (this.#names !== undefined) return this.#recordOf(this.#names, cells, what);
    this.#names = this.#checkedNames(cells.map((name) => name.trim()));
    return undefined;
  }

  /** Throws INVALID_REQUEST. */
  end(): void {
    if (this.#open !== undefined) throw wrong('The body ends inside a quoted cell. Close its quote.');
  }

  #split(line: string, what: string): void {
    const end = line.endsWith('\r') ? line.length - 1 : line.length;
    for (let at = 0; at <= end; at++) {
      if (this.#cells.length >= MAX_COLUMNS) throw wrong(`${what} has more than ${MAX_COLUMNS} cells.`);
      if (this.#open === undefined && line[at] !== '"') {
        const next = line.indexOf(this.#separator, at);
        this.#cells.push(line.slice(at, next < 0 ? end : next));
        at = next < 0 ? end : next;
        continue;
      }
      const start = this.#open === undefined ? at + 1 : at;
      let close = line.indexOf('"', start);
      while (close >= 0 && line[close + 1] === '"') close = line.indexOf('"', close + 2);
      const text = (this.#open ?? '') + line.slice(start, close < 0 ? undefined : close).replaceAll('""', '"');
      this.#open = close < 0 ? `${text}\n` : undefined;
      if (close < 0) return;
      this.#cells.push(text);
      at = close + 1;
      if (at < end && line[at] !== this.#separator) throw wrong(`${what} has text after a closing quote. Write a quote in a cell as "".`);
    }
  }

  #checkedNames(names: readonly string[]): readonly string[] {
    const seen = new Set<string>();
    const twice = names.find((name) => seen.size === seen.add(name).size);
    if (twice !== undefined) throw wrong(`The first row names the column ${quoted(twice)} twice. Give each column its own name.`);
    if (this.#keyColumn === undefined || seen.has(this.#keyColumn)) return names;
    throw wrong(`The first row has no column ${quoted(this.#keyColumn)}. It has ${quoted(names.join(', '))}.`);
  }

  #recordOf(names: readonly string[], cells: readonly string[], what: string): object {
    if (cells.length !== names.length)
      throw wrong(`${what} has ${cells.length} cells, and the first row has ${names.length}. Quote cells with ${quoted(this.#separator)}.`);
    const value = Object.fromEntries(names.map((name, at) => [name, cells[at]]));
    return this.#keyColumn === undefined ? { value } : { key: value[this.#keyColumn], value };
  }
}

function wrong(message: string): FlotillaError {
  return new FlotillaError('INVALID_REQUEST', message);
}

/** Text that a spreadsheet would run as a formula gets an apostrophe in front. Null is an empty cell without quotes. */
export function csvCell(cell: string | number | null): string {
  if (typeof cell !== 'string') return String(cell ?? '');
  const isFormula = /^(?:[\t\r\n]|\s*[=+\-@＝＋－＠])/.test(cell) && !/^-\d+(?:\.\d+)?$/.test(cell);
  // A spreadsheet that splits at semicolons starts a new cell after each semicolon and a new row on each line.
  const text = cell.replaceAll(/(?<=[;\t\r\n])(?="*(?:[=+@]|-[^\s-]))/g, "'");
  return `"${isFormula ? "'" : ''}${text.replaceAll('"', '""')}"`;
}
