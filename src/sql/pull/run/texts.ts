/** In V8, a part of a string keeps the whole string alive. A query is charged only for the part, so it holds a copy. */
import type { Value } from '../../types.ts';

/** V8 copies shorter parts by itself. */
const MIN_CHARS = 13;
/** A longer text is rarely a small part of another. */
const MAX_CHARS = 16_384;
/** Arrays that share their items can stand for any number of values. */
const MAX_PARTS = 10_000;

let partsLeft = 0;

/** Returns a copy of a text. In an array, a struct or a map's values, it replaces the texts with their copies, which no reader can tell. */
export function withOwnTexts<Given extends Value>(value: Given): Given {
  partsLeft = MAX_PARTS;
  return copied(value) as Given;
}

function copied(value: unknown): unknown {
  partsLeft--;
  if (typeof value === 'string') return value.length < MIN_CHARS || value.length > MAX_CHARS ? value : ` ${value}`.slice(1);
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array || partsLeft < 0 || Object.isFrozen(value)) return value;
  if (Array.isArray(value)) for (let at = 0; at < value.length && partsLeft > 0; at++) value[at] = copied(value[at]);
  else if (value instanceof Map) for (const [key, item] of value) value.set(key, copied(item));
  else for (const [name, item] of Object.entries(value)) Reflect.set(value, name, copied(item));
  return value;
}
