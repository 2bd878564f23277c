/** Notices a transform that gives a record another identity than its topic's key, which a sink that keeps a table must know. */
import type { Transform } from '../api/plugin.ts';
import type { ConnectRecord, SinkRecord, Value } from '../api/record.ts';
import { isStruct } from '../converters/fit.ts';
import { textOf } from './sweep/logical-keys.ts';

/** A value in a key. `path` has the names of the fields that lead to it, each ended by a NUL. It is empty for a key without fields. */
interface KeyPart {
  readonly path: string;
  readonly value: Value;
}

/** Returns a transform that does the same, and sets `SinkRecord.isRekeyed` once a part of the topic's key is lost. */
export function trackingKeys(transform: Transform): Transform {
  return (record) => {
    const next = transform(record);
    return next instanceof Promise ? next.then((each) => markRekeyed(record, each)) : markRekeyed(record, next);
  };
}

function markRekeyed(before: ConnectRecord, after: ConnectRecord | null): ConnectRecord | SinkRecord | null {
  if (!after) return after;
  const isRekeyed = (before as SinkRecord).isRekeyed || (after.key !== before.key && !keepsKey(before.key, after.key));
  return isRekeyed ? { ...(after as SinkRecord), isRekeyed: true } : after;
}

/** Whether each part of the old key is in the new one: under its name, as after a cast, or with its value, as after a rename. */
function keepsKey(before: Value, after: Value): boolean {
  if (before === null || (!isStruct(before) && !isStruct(after))) return true;
  const unmatched = partsOf(after, '');
  /** Takes a match out of `unmatched`, because one new part cannot stand for two old ones. */
  const take = (matches: (part: KeyPart) => boolean) => {
    const at = unmatched.findIndex(matches);
    if (at >= 0) unmatched.splice(at, 1);
    return at >= 0;
  };
  // A field may have become a struct, as when MongoDB's transform parses an id.
  const renamed = partsOf(before, '').filter(({ path }) => path === '' || !take((part) => part.path.startsWith(path)));
  return renamed.every(({ value }) => take((part) => part.value === value || textOf(part.value) === textOf(value)));
}

/** Returns the values in a key, from all depths of its structs. */
function partsOf(value: Value, path: string): KeyPart[] {
  return isStruct(value) ? Object.entries(value).flatMap(([name, inner]) => partsOf(inner, `${path}${name}\0`)) : [{ path, value }];
}
