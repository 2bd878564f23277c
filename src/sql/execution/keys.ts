/** Converts between a record's key and the bytes in a topic. */

import { viewOf } from '../../base/bytes.ts';
import { calendarBoundsOf } from '../../streams/operators/window-bounds.ts';
import { binaryOf, bytesOf, utf8Of } from '../../streams/state/binary.ts';
import type { KeyFormat, Windowed } from '../../streams/state/keys.ts';
import { type KeyWindow, layoutOf, type Source } from '../catalog/source.ts';
import { RowError } from '../errors.ts';
import { OPEN_OBJECT } from '../formats/json-input.ts';
import type { Reader, Writer } from '../formats/layout.ts';
import { nullKeyOf } from '../formats/null-keys.ts';
import type { Value } from '../types.ts';

/** A record's key: one value, an array of values, or either of them with a window. See `plan/steps.ts`. */
export type Key = Value | Windowed<Value>;

/**
 * The key of the GROUP BY group whose only key column is null. A real null cannot be used, because the plan's steps drop records without a
 * key. The marker is a Set because no SQL value is a Set. State stores contain this value.
 */
export const NULL_GROUP = new Set() as unknown as Value;

export function isNullGroup(key: unknown): boolean {
  return key instanceof Set;
}

export function keyOf(values: readonly Value[]): Value {
  return values.length > 1 ? (values as Value[]) : (values[0] ?? null);
}

/** Returns the values of a key's `count` columns. `key` must have no window. */
export function valuesOfKey(key: Value, count: number): readonly Value[] {
  return count === 1 ? [isNullGroup(key) ? null : key] : ((key as Value[] | null) ?? new Array<Value>(count).fill(null));
}

/** Returns the bytes that stand for {@link NULL_GROUP} in the source's topic, if any do. */
export function nullKeyIn(source: Source): Uint8Array | undefined {
  return source.hasNullKey && nullKeyOf(layoutOf(source, 'key'));
}

/** Returns the key format of a topic whose key is one column. It identifies each key by the key's bytes in that topic. */
export function topicKeys(reader: Reader, write: Writer, nullKey: Uint8Array | undefined): KeyFormat {
  const nullId = nullKey && binaryOf(nullKey);
  return {
    isText: false,
    idOf(key) {
      if (nullId !== undefined && isNullGroup(key)) return nullId;
      const data = write([key as Value]) as Uint8Array | string;
      return typeof data === 'string' ? utf8Of(data) : binaryOf(data);
    },
    keyOf(id) {
      if (id === nullId) return NULL_GROUP;
      const values: Value[] = [null];
      reader.read(bytesOf(id), values, 0);
      return values[0];
    },
  };
}

const BACKSLASH = 0x5c;

/**
 * Re-encodes a JSON key into the bytes that the query itself would write for it. Other producers may escape more characters: Python escapes
 * every non-ASCII letter. Connect puts the key into its envelope, which is the only object that can stand for such a plain key.
 */
export function withoutEscapes(keys: KeyFormat, key: Uint8Array): Uint8Array {
  if (!key.includes(BACKSLASH) && key[0] !== OPEN_OBJECT) return key;
  try {
    return bytesOf(keys.idOf(keys.keyOf(binaryOf(key))));
  } catch {
    // Leaves an unreadable key as it is. The task that reads the record reports the error.
    return key;
  }
}

const TIME_BYTES = 8;

/** As in Kafka Streams, a windowed key is its inner bytes, then the end if it is a session, and then the start. Times are int64. */
export function withWindow(inner: Uint8Array, { start, end }: Omit<Windowed<unknown>, 'key'>, { kind }: KeyWindow): Uint8Array {
  const times = kind === 'SESSION' ? [end, start] : [start];
  const bytes = new Uint8Array(inner.length + times.length * TIME_BYTES);
  bytes.set(inner);
  for (const [at, time] of times.entries()) new DataView(bytes.buffer).setBigInt64(inner.length + at * TIME_BYTES, BigInt(time));
  return bytes;
}

/** Returns the end of the window that begins at `start`. Do not use it for session windows, whose lengths vary. */
export function endOf({ sizeMs = 0, calendar }: KeyWindow, start: number): number {
  return calendar === undefined ? start + sizeMs : calendarBoundsOf(calendar).endOf(start);
}

/** @throws RowError */
export function splitWindow(bytes: Uint8Array, window: KeyWindow): Windowed<Uint8Array> {
  const { kind, calendar } = window;
  const length = bytes.length - (kind === 'SESSION' ? 2 : 1) * TIME_BYTES;
  if (length < 0) throw new RowError('The key is too short to hold a window.');
  const view = viewOf(bytes);
  const start = Number(view.getBigInt64(bytes.length - TIME_BYTES));
  if (calendar !== undefined && !(start >= 0 && Number.isSafeInteger(start) && calendarBoundsOf(calendar).lastStart(start) === start))
    throw new RowError('No declared window starts at the time in the key. Check WINDOW_SIZE and WINDOW_TIME_ZONE.');
  const end = kind === 'SESSION' ? Number(view.getBigInt64(length)) : endOf(window, start);
  if (start < 0 || end < start || !Number.isSafeInteger(end)) throw new RowError('The key does not end with a window.');
  return { key: bytes.subarray(0, length), start, end };
}
