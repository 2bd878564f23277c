/** The values that the options of `flotilla sql` take. */

export const SQL_FORMATS = ['table', 'json', 'csv'] as const;
export type SqlFormat = (typeof SQL_FORMATS)[number];
export type SqlInput = { readonly text: string } | { readonly file: string };
