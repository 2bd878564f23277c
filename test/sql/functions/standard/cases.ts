/**
 * Reads `cases.txt`. A line `# title` starts a section. Each other has an expression, an arrow, and what PostgreSQL answers: `fails`, or
 * the text of each row's value. Run `postgresql.long.test.ts` with `--update` to fill in the answers.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { FlotillaError } from '../../../../src/base/errors.ts';
import type { Row } from '../../../../src/sql/types.ts';
import type { World } from '../../pull/world.ts';

export const CASES_FILE = fileURLToPath(new URL('./cases.txt', import.meta.url));
export const ARROW = ' → ';
export const STANDARD_DIALECT = "SET 'flotilla.sql.dialect' = 'postgresql';";

/** What the section `aggregates` reads: the INTEGER a, the NUMERIC b and the STRING c. */
export const ROWS: readonly Row[] = [
  [2, 0.1, 'y'],
  [7, 99.5, 'x'],
  [null, -3, 'z'],
  [0, 0.2, 'x'],
  [2, null, 'y'],
  [1, 12, null],
];
const VALUES = ROWS.map(([a, b, c]) => `(${a}, ${b}::numeric, ${c && `'${c}'`})`).join(', ');

export const SECTIONS = readFileSync(CASES_FILE, 'utf8')
  .split(/^# /m)
  .slice(1)
  .map((section) => {
    const [title = '', ...lines] = section.trimEnd().split(/\r?\n/);
    return { title, cases: lines.map((line) => line.split(ARROW) as [expression: string, answer: string]) };
  });

/** The first column gives the type, and the second the text. */
export function queryOf(expression: string, title = ''): string {
  return `SELECT x, x::text AS y FROM (SELECT ${expression} AS x${title === 'aggregates' ? ` FROM (VALUES ${VALUES}) t (a, b, c)` : ''}) s`;
}

/** The zeros at the end of an exact number do not count, nor do the last digits of a double. */
export function answerOf(texts: readonly unknown[], kind: string | undefined): string {
  const shown = (text: unknown) => {
    if (typeof text === 'string' && kind === 'DOUBLE') return String(Number(Number(text).toPrecision(13)));
    return typeof text === 'string' && (kind === 'NUMERIC' || kind === 'DECIMAL') ? text.replace(/\.0+$|(\.\d*[1-9])0+$/, '$1') : text;
  };
  return texts.map((text) => JSON.stringify(shown(text))).join(', ') || 'no rows';
}

export async function ourAnswer(world: World, query: string): Promise<string> {
  try {
    const { rows, columns, failedRows } = await world.query(query);
    return failedRows > 0
      ? 'fails'
      : answerOf(
          rows.map((row) => row[1]),
          columns[0]?.type.kind,
        );
  } catch (error) {
    if (!(error instanceof FlotillaError)) throw error;
    // It must fail on its values, as PostgreSQL does.
    return /no function|does not take|Expected/.test(error.message) ? error.message : 'fails';
  }
}
