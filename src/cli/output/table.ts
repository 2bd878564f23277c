/** Formats tables without borders, so that tools such as cut and awk can read them too. */
import { stripVTControlCharacters } from 'node:util';
import Table from 'cli-table3';
import { printable } from '../../base/format-value.ts';

/** Tables are rendered in blocks because cli-table3 takes quadratic time: 10,000 rows at once took 14 s. */
const BLOCK_ROWS = 50;

/** A cell's text is escaped, so that a name stays on its row. `painted` is for the command's own words, with their colours. */
export type Cell = string | number | { readonly painted: string };

export function table(head: readonly string[], rows: readonly (readonly Cell[])[], colour: boolean): string {
  const cells = rows.map((row) => row.map((cell) => (typeof cell === 'object' ? cell.painted : printable(String(cell)))));
  if (cells.length <= BLOCK_ROWS) return block(head, cells, colour);
  // Pad the cells so that every block has the same column widths.
  const widths = head.map((title, column) => cells.reduce((most, row) => Math.max(most, widthOf(row[column])), title.length));
  const padded = [head, ...cells].map((row) => row.map((cell, column) => cell + ' '.repeat((widths[column] ?? 0) - widthOf(cell))));
  const [title = [], ...body] = padded;
  const blocks: string[] = [];
  for (let at = 0; at < body.length; at += BLOCK_ROWS) blocks.push(block(at === 0 ? title : [], body.slice(at, at + BLOCK_ROWS), colour));
  return blocks.join('\n');
}

function widthOf(cell = ''): number {
  return stripVTControlCharacters(cell).length;
}

function block(head: readonly string[], rows: readonly (readonly string[])[], colour: boolean): string {
  const bare = Object.fromEntries(
    [
      'top',
      'top-mid',
      'top-left',
      'top-right',
      'bottom',
      'bottom-mid',
      'bottom-left',
      'bottom-right',
      'left',
      'left-mid',
      'mid',
      'mid-mid',
      'right',
      'right-mid',
    ].map((part) => [part, '']),
  );
  const text = new Table({
    head: [...head],
    chars: { ...bare, middle: '  ' },
    style: { head: colour ? ['bold'] : [], border: [], 'padding-left': 0, 'padding-right': 0 },
  });
  for (const row of rows) text.push([...row]);
  return text
    .toString()
    .split('\n')
    .map((line) => line.trimEnd())
    .join('\n');
}
