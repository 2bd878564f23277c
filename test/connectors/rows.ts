/** The rows that the shared tests send through every connector. */
export interface Row {
  readonly id: number;
  readonly more?: string | null | undefined;
}

export const rowsFrom = (first: number, length: number, more?: string): Row[] =>
  Array.from({ length }, (_, at) => ({ id: first + at, more }));
export const jsonLines = (rows: readonly Row[]) => rows.map((row) => `${JSON.stringify(row)}\n`).join('');
export const rowsIn = (lines: Buffer): Row[] => JSON.parse(`[${String(lines).trim().replaceAll('\n', ',')}]`);
export const idsOf = (rows: readonly Row[]) => [...new Set(rows.map(({ id }) => id))].sort((a, b) => a - b);
