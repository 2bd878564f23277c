/** What filter-thread.ts and its worker say to each other. */

export interface FilterJob {
  /** In CEL. */
  readonly expression: string;
  /** The JSON of a list of `{ key, value, headers: [{ key, value }], partition, offset, timestamp }`. */
  readonly records: string;
}

export interface FilterResult {
  /** For each record. */
  readonly matches: readonly boolean[];
  /** On how many records the expression failed, and the first reason. */
  readonly errors: number;
  readonly firstError: string | undefined;
}

/** `invalid`: why the expression can't be used at all. */
export type FilterAnswer = 'ready' | FilterResult | { readonly invalid: string };
