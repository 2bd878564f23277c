/** Reads a table from the state stores of the persistent query that maintains it, on whichever workers they are. */
import { rowCodec } from '../../streams/operators/table.ts';
import { type Asker, QueriedStore } from '../../streams/query/stores.ts';
import { AFTER_ALL, type KeyRange, type StoreEntry } from '../../streams/state/disk.ts';
import { type KeyFormat, splitWindowId, timeText, windowPrefix } from '../../streams/state/keys.ts';
import type { Source } from '../catalog/source.ts';
import type { Key } from '../execution/keys.ts';
import { timeReaderOf } from '../execution/records.ts';
import { SORTED_APART } from '../expressions/code-points.ts';
import { type QueryTopology, RESULT } from '../ksql/topology/build.ts';
import type { InclusiveRange, StoredRow, StoredTable, TableRange } from '../pull/data.ts';
import type { Row, Value } from '../types.ts';

const BATCH_ROWS = 500;

/**
 * Returns a query's result as a table that pull queries can read, or undefined if the result is a stream. `sink` is undefined for a SOURCE
 * TABLE.
 */
export function openStoredTable({ definition, rowOf }: QueryTopology, asker: Asker, sink: Source | undefined): StoredTable | undefined {
  const table = definition.tables.get(RESULT);
  if (table === undefined || rowOf === undefined || !('stored' in table)) return undefined;
  const { decode } = rowCodec(table.stored.values);
  const stamp = stamperOf(sink);
  return new StateStoreTable(new QueriedStore(table, asker), {
    keys: table.stored.windowKeys ?? table.keys,
    isWindowed: table.stored.windowKeys !== undefined,
    rowOf(key, text) {
      const { value, timestamp } = decode(text);
      const row = value === null ? null : rowOf(value, key);
      return row === null ? undefined : { key, row, timestamp: stamp(row, timestamp) };
    },
  });
}

/** Returns a function that gives a stored row the ROWTIME that its record has in the result topic: the sink's time column if it has one. */
export function stamperOf(sink: Source | undefined): (row: Row, timestamp: number) => number {
  if (sink?.timestamp === undefined) return (_, timestamp) => timestamp;
  const at = sink.columns.findIndex(({ name }) => name === sink.timestamp?.column);
  const read = timeReaderOf(sink.timestamp);
  return (row, timestamp) => {
    try {
      return read(row[at] as Value);
    } catch {
      return timestamp;
    }
  };
}

/** How the keys and rows of a state store are decoded. */
interface StoreLayout {
  /** The format of the keys, without the window. */
  readonly keys: KeyFormat;
  readonly isWindowed: boolean;
  rowOf(key: Key, text: string): StoredRow | undefined;
}

class StateStoreTable implements StoredTable {
  readonly #store: QueriedStore;
  readonly #shape: StoreLayout;

  constructor(store: QueriedStore, shape: StoreLayout) {
    this.#store = store;
    this.#shape = shape;
  }

  async get(key: Value, span: InclusiveRange | undefined, signal: AbortSignal): Promise<StoredRow[]> {
    const { keys, isWindowed } = this.#shape;
    if (key === null) return [];
    const id = keys.idOf(key);
    const entries = await this.#store.find(keys.partitionIdOf?.(id) ?? id, (partition) => this.#ask(partition, id, span, signal));
    const rows = this.#rowsOf(entries);
    return isWindowed ? rows : rows.slice(0, 1);
  }

  async *scan(range: TableRange, signal: AbortSignal): AsyncGenerator<StoredRow[]> {
    const ids = this.#idsOf(range);
    for (const partition of this.#store.partitions) {
      const entries: StoreEntry[] = [];
      for await (const entry of this.#store.pages(partition, ids, { signal })) {
        entries.push(entry);
        if (entries.length === BATCH_ROWS) yield this.#rowsOf(entries.splice(0));
      }
      if (entries.length > 0) yield this.#rowsOf(entries);
    }
  }

  #ask(partition: number, id: string, span: InclusiveRange | undefined, signal: AbortSignal): Promise<StoreEntry[]> {
    if (!this.#shape.isWindowed) return this.#store.ask(partition, { type: 'get', id }, { signal });
    const prefix = windowPrefix(id);
    const range = { from: prefix + timeText(span?.from ?? 0), to: prefix + (span === undefined ? '' : timeText(span.to)) + AFTER_ALL };
    return this.#store.all(partition, range, { signal });
  }

  /**
   * Converts a range of keys to a range of the store's encoded keys. SQL compares strings as UTF-16 and the store as UTF-8, so a bound that
   * could sort differently in the two is dropped, which only widens the scan.
   */
  #idsOf({ from, to }: TableRange): KeyRange {
    const { keys } = this.#shape;
    const idOf = (bound: string | undefined) =>
      !keys.isText || bound === undefined || SORTED_APART.test(bound) ? undefined : keys.idOf(bound);
    const least = idOf(from);
    const greatest = idOf(to);
    const first = (id: string) => (this.#shape.isWindowed ? windowPrefix(id) : id);
    return { from: least === undefined ? '' : first(least), to: greatest === undefined ? AFTER_ALL : first(`${greatest}\0`) };
  }

  #rowsOf(entries: readonly StoreEntry[]): StoredRow[] {
    const { keys, isWindowed, rowOf } = this.#shape;
    return entries.flatMap(([id, text]) => {
      const window = isWindowed ? splitWindowId(id) : undefined;
      return rowOf((window === undefined ? keys.keyOf(id) : { ...window, key: keys.keyOf(window.key) }) as Key, text) ?? [];
    });
  }
}
