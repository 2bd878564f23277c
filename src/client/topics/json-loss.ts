/**
 * Detects values that JSON silently turns into an empty object, such as a Map, Set, Error or Promise. NaN still becomes null, which is well
 * known.
 */
import { formatValue } from '../../base/format-value.ts';

/** Returns the path and description of a value that the JSON lost, or undefined if nothing was lost. */
export function lossIn(value: unknown, json: string): string | undefined {
  // This runs for every record, and few records contain an empty object.
  const loss = json.includes('{}') && typeof value === 'object' && value !== null ? find(value) : undefined;
  return loss && `${loss.path.length === 0 ? '' : `${loss.path.join('.')}: `}${formatValue(loss.value)}`;
}

interface Loss {
  readonly path: string[];
  readonly value: object;
}

function find(value: object): Loss | undefined {
  for (const name in value) {
    const part = (value as Readonly<Record<string, unknown>>)[name];
    const loss = typeof part === 'object' && part !== null ? find(part) : undefined;
    if (loss === undefined) continue;
    if ('toJSON' in value) return undefined;
    loss.path.unshift(name);
    return loss;
  }
  return value.constructor !== Object && isLost(value) ? { path: [], value } : undefined;
}

/** Returns true for built-in objects that do not keep their content in fields. Boxed primitives are serialized correctly. */
function isLost(value: object): boolean {
  if (Array.isArray(value) || ArrayBuffer.isView(value) || 'toJSON' in value || Object.keys(value).length > 0) return false;
  return Object.prototype.toString.call(value) !== '[object Object]' && typeof value.valueOf() === 'object';
}
