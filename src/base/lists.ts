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

/** Like `Map.groupBy`, which Node 20 lacks. The SDK runs there. */
export function groupBy<T, Key>(items: Iterable<T>, keyOf: (item: T) => Key): Map<Key, T[]> {
  const groups = new Map<Key, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.get(key)?.push(item) === undefined) groups.set(key, [item]);
  }
  return groups;
}
