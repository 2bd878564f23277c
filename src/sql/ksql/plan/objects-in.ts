/** Searches plans and their parts, which are plain JSON. */
import { reachable } from '../../../base/reachable.ts';

/** Returns all objects in a JSON value, at any depth. Arrays are searched but not returned. */
export function objectsIn(json: unknown): object[] {
  const partsOf = (each: object) => Object.values(each).filter((part) => typeof part === 'object' && part !== null);
  return reachable<object>([[json]], partsOf).filter((each) => !Array.isArray(each));
}
