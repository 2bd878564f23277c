/** Searches plans and their parts, which are plain JSON. */

/** Returns all objects in a JSON value, at any depth. Arrays are searched but not returned. */
export function objectsIn(json: unknown): object[] {
  const found = new Set<object>([[json]]);
  // A set's iterator also visits what is added meanwhile.
  for (const each of found) for (const part of Object.values(each)) if (typeof part === 'object' && part !== null) found.add(part);
  return [...found].filter((each) => !Array.isArray(each));
}
