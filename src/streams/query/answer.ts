/**
 * The queries of state stores that one instance of an application sends to another, and how a local store answers them. Instances of
 * different releases exchange these as JSON.
 */
import { ROWS } from '../operators/table.ts';
import { versionAt } from '../operators/versioned.ts';
import type { StoreEntry } from '../state/disk.ts';
import type { LocalStore } from '../state/local-store.ts';
import { Cache, counterKeyOf, Store } from '../state/store.ts';

/**
 * A read of one store, by encoded keys: the row of one key (`get`), a range of rows (`range`), or the version of a row that was valid at
 * the time `asOf` (`version`). `counter` reads one of the store's counters, if it was ever written.
 */
export type Lookup =
  | { readonly type: 'get'; readonly id: string }
  | { readonly type: 'counter'; readonly id: string }
  | { readonly type: 'range'; readonly from: string; readonly to: string; readonly limit: number }
  | { readonly type: 'version'; readonly id: string; readonly asOf: number; readonly historyMs: number };

/** A lookup in one partition of a named store. A global table has the partition -1. */
export type Query = Lookup & { readonly store: string; readonly partition: number };

export const GLOBAL = -1;

/** Answers a query from the store's committed state. Returns pairs of an encoded key and its encoded row. */
export async function answer(store: LocalStore, query: Query): Promise<StoreEntry[]> {
  const prefix = query.partition === GLOBAL ? '' : ROWS;
  if (query.type === 'range') {
    const entries = await store.range({ from: prefix + query.from, to: prefix + query.to }, query.limit);
    return entries.map(([key, text]) => [key.slice(prefix.length), text]);
  }
  const text =
    query.type === 'version'
      ? versionAt(new Store(query.store, store, new Cache(0), false), query.historyMs, query.id, query.asOf)
      : store.get(query.type === 'get' ? prefix + query.id : counterKeyOf(query.id));
  return text === undefined ? [] : [[query.id, text]];
}
