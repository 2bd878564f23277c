/**
 * List functions for code that runs for every record, where most lists have no item or one. They avoid the first push to an empty array,
 * for which V8 reserves room for 17 items.
 */

/** An empty array that all lists share while they are empty, to avoid an allocation. */
export const NONE: readonly never[] = [];

/**
 * Appends the item and returns the list. If the list is missing or empty, it returns a new array instead. Any other list is modified in
 * place.
 */
export function appended<T>(list: T[] | undefined, item: T): T[] {
  if (list === undefined || list.length === 0) return [item];
  list.push(item);
  return list;
}
