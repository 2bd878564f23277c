/** The decoded records and table changes (items) that flow between the steps of a task. */
import type { RecordHeader } from '../../client/index.ts';
import { headersOfCopy } from '../../record/job-id.ts';
import { binaryOf, recordBytesOf } from '../state/binary.ts';
import { idOfSpelling, type KeyFormat, spellingOf } from '../state/keys.ts';
import type { Codec } from '../state/values.ts';

/**
 * - update: a record of a stream, or the newest version of a row.
 * - outdated: a version of a row that is older than the row's newest. Only versioned tables send it.
 * - expiry: a window has left its store. Steps that keep a copy drop it, and nothing is written.
 */
export type ItemKind = 'update' | 'outdated' | 'expiry';

/** A record of a stream, or a change of a table, in decoded form. */
export interface Item {
  /** The decoded key, or null if there is none. */
  readonly key: unknown;
  /**
   * The encoded key, as a string with one character for each byte. Undefined if the key is null, if it was changed since it was read from a
   * topic, or if no step of the task has state.
   */
  readonly id: string | undefined;
  /** The decoded value. In a table, null deletes the row. */
  readonly value: unknown;
  readonly timestamp: number;
  readonly headers: readonly RecordHeader[];
  /** In a table, the row before this change, or null. It is exact only if the step that sent the item has `needsOld` set. */
  readonly old: unknown;
  readonly kind: ItemKind;
}

export const NO_HEADERS: readonly RecordHeader[] = [];

/** The error of a late item. If an operator throws it, the policy `onLate` applies instead of `onError`. */
export const LATE = Object.assign(new RangeError('The record is late. Its window has closed, or it is older than the history.'), {
  name: 'LateRecord',
  stack: undefined,
});

/** Creates an item. All items are created here, so that V8 sees one object shape and the steps stay fast. Undefined becomes null. */
export function itemOf(
  key: unknown,
  id: string | undefined,
  value: unknown,
  timestamp: number,
  headers: readonly RecordHeader[] = NO_HEADERS,
  old: unknown = null,
  kind: ItemKind = 'update',
): Item {
  return { key: key ?? null, id, value: value ?? null, timestamp, headers, old, kind };
}

/**
 * Creates the item for a record of a user's topic. If the record has the header with a queue job's id, that header is renamed, because
 * outputs must not inherit the id.
 */
export function sourceItemOf(key: unknown, id: string | undefined, value: unknown, timestamp: number, headers: Item['headers']): Item {
  return itemOf(key, id, value, timestamp, headersOfCopy(headers));
}

export function withValue({ key, id, timestamp, headers }: Item, value: unknown, at = timestamp): Item {
  return itemOf(key, id, value, at, headers);
}

export function withKey({ timestamp, headers }: Item, key: unknown, value: unknown): Item {
  return itemOf(key, undefined, value, timestamp, headers);
}

/** The JSON form of an item that waits in a store. */
type ParkedItem = [spelling: string | null, value: string | null, timestamp: number, headers: [key: string, value: string | null][]];

/**
 * Returns the codec for items that wait in a store, which writes the JSON of {@link ParkedItem}. Header values are written as strings with
 * one character for each byte.
 */
export function parkedItems(keys: KeyFormat, values: Codec): Codec<Item> {
  return {
    encode({ key, id, value, timestamp, headers }) {
      const pairs = headers.map((header): ParkedItem[3][number] => [header.key, header.value && binaryOf(header.value)]);
      const parked: ParkedItem = [
        id === undefined && key === null ? null : spellingOf(keys, key, id),
        value === null ? null : values.encode(value),
        timestamp,
        pairs,
      ];
      return JSON.stringify(parked);
    },
    decode(text) {
      const [spelling, value, timestamp, pairs] = JSON.parse(text) as ParkedItem;
      const headers = pairs.map(([key, bytes]) => ({ key, value: bytes === null ? null : recordBytesOf(bytes) }));
      const id = spelling === null ? undefined : idOfSpelling(keys, spelling);
      return itemOf(spelling === null ? null : keys.keyOf(spelling), id, value === null ? null : values.decode(value), timestamp, headers);
    },
  };
}
