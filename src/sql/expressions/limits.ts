/** The bounds on what an expression builds, and on its work for one row. */
import { RowError } from '../errors.ts';

/** The most characters in a string, and the most bytes in BYTES. */
export const MAX_LENGTH = 16 * 1024 * 1024;
/** The most items in an array or a map. */
export const MAX_ITEMS = 1_000_000;
/** For one call with a lambda. Each run of it or of a lambda inside it is a step, as is each item that a call or a cast in it gives. */
export const MAX_LAMBDA_STEPS = 20_000_000;
/** For one call with a lambda: how many items, at any depth, the calls and operators in it may read. */
export const MAX_LAMBDA_READS = 100_000_000;
/** How many characters or bytes count as one item, whether built or read. */
export const CHARS_PER_STEP = 16;
/** How many characters LIKE may read again after false starts, for one text. */
export const MAX_LIKE_RETRIES = 100_000_000;
export const MAX_ARGUMENTS = 10_000;
/** The most types that one type holds. A type that is used twice counts twice. */
export const MAX_TYPE_PARTS = 20_000;
export const MAX_TYPE_DEPTH = 100;

/** Call it before building a string or bytes. @throws RowError */
export function checkLength(length: number): void {
  if (length > MAX_LENGTH) throw new RowError(`The result would be longer than the limit of ${MAX_LENGTH} characters or bytes.`);
}

/** Call it before building an array or a map. @throws RowError */
export function checkItems(count: number): void {
  if (count > MAX_ITEMS) throw new RowError(`The result would have more than the limit of ${MAX_ITEMS} items.`);
}
