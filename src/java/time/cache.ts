/** A bounded cache for patterns, zones and offsets, all of which may come from data. */

/** Remembers the results for `limit` keys, and then starts again. */
export function cached<Key, Result extends object | string | null>(limit: number, compute: (key: Key) => Result): (key: Key) => Result {
  const results = new Map<Key, Result>();
  return (key) => {
    let result = results.get(key);
    if (result === undefined) {
      if (results.size >= limit) results.clear();
      result = compute(key);
      results.set(key, result);
    }
    return result;
  };
}
