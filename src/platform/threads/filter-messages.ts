/** The messages between filter-thread.ts and its worker. */

export interface FilterJob {
  /** The filter, in CEL. */
  readonly expression: string;
  /** The JSON of a list of `{ key, value, headers: [{ key, value }], partition, offset, timestamp }`. */
  readonly records: string;
  /** A string that begins with this is a number that a schema declares. Its digits follow. */
  readonly numberMark: string;
}

export interface FilterResult {
  /** One result per record. */
  readonly matches: readonly boolean[];
  /** The number of records on which the expression failed. `firstError` is the first reason. */
  readonly errors: number;
  readonly firstError: string | undefined;
}

/** `invalid` is the reason why the expression cannot be used at all. */
export type FilterResponse = 'ready' | FilterResult | { readonly invalid: string };
