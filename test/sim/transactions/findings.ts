/** Where the checkers of transactions report. */
export interface Findings {
  /** A promise was broken. */
  fail(message: string): void;
  /** Something happened that the run is meant to cover. */
  count(event: string): void;
}
