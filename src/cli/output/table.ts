/** Formats tables without borders, so that tools such as cut and awk can read them too. */

import { printable } from '../../base/format-value.ts';
import { coloursOf } from './colours.ts';
import { widthOf } from './width.ts';

const GAP = '  ';

/** A cell's text is escaped, so that a name stays on its row. `painted` is for the command's own words, with their colours. */
export type Cell = string | number | { readonly painted: string };

export function table(head: readonly string[], rows: readonly (readonly Cell[])[], colour: boolean): string {
  const body = rows.map((row) => row.map((cell) => (typeof cell === 'object' ? cell.painted : printable(String(cell)))));
  const lines = head.length === 0 ? body : [head.map(coloursOf(colour).bold), ...body];
  const widths: number[] = [];
  for (const cells of lines) for (const [column, cell] of cells.entries()) widths[column] = Math.max(widths[column] ?? 0, widthOf(cell));
  const padded = (cell: string, column: number) => cell + ' '.repeat((widths[column] as number) - widthOf(cell));
  return lines.map((cells) => cells.map(padded).join(GAP).trimEnd()).join('\n');
}
