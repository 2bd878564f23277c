/** Lists on the path of every record, where most have no item or one. The first push to an empty array reserves room for 17. */

/** Shared by all lists that stay empty. */
export const NONE: readonly never[] = [];

/** Returns the list with the item at its end. A list that is missing or empty is replaced, and any other is changed. */
export function appended<T>(list: T[] | undefined, item: T): T[] {
  if (list === undefined || list.length === 0) return [item];
  list.push(item);
  return list;
}
