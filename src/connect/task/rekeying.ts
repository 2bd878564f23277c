/** Notices a transform that gives a record another identity than its topic's key, which a sink that keeps a table must know. */
import type { Transform } from '../api/plugin.ts';
import type { ConnectRecord, SinkRecord, Value } from '../api/record.ts';
import { isStruct } from '../converters/fit.ts';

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
  const oldParts = partsOf(before);
  const newParts = partsOf(after);
  const isKept = ([name, value]: [string, unknown]) => newParts.some((part) => part[0] === name || String(part[1]) === String(value));
  return newParts.length >= oldParts.length && oldParts.every(isKept);
}

/** Returns a key's fields. A key without fields is one part with an empty name. */
function partsOf(key: Value): [string, unknown][] {
  return isStruct(key) ? Object.entries(key) : [['', key]];
}
