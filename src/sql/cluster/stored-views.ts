/** Reads a view's rows from the state stores of its query, on whichever workers they are. */
import { type Asker, QueriedStore, type Queryable } from '../../streams/query/stores.ts';
import type { Definition } from '../../streams/runtime/definition.ts';
import { AFTER_ALL, type StoreEntry } from '../../streams/state/disk.ts';
import { type Codec, structuredValues } from '../../streams/state/values.ts';
import type { Source } from '../catalog/source.ts';
import { valuesOfKey } from '../execution/keys.ts';
import type { Host } from '../functions/definition.ts';
import type { StoredRow, StoredTable } from '../pull/data.ts';
import type { Row } from '../types.ts';
import type { ViewPlan } from '../views/plan/steps.ts';
import { HELD_COUNTER } from '../views/run/held-rows.ts';
import { keyIdOf, recordKeysOf } from '../views/run/record-keys.ts';
import { copiesOf, type ResultRows } from '../views/run/result-rows.ts';
import { RESULT_STORE } from '../views/run/topology.ts';

const BATCH_ROWS = 500;

/** Returns the view as a table. Its `get` takes the values of the view's key columns, and not the hidden key. */
export function openStoredView(definition: Definition, asker: Asker, view: Source, { keyColumns }: ViewPlan, host: Host): StoredTable {
  const table = definition.tables.get(RESULT_STORE) as Extract<Queryable, { readonly stored: object }>;
  const codec = table.stored.values as Codec<ResultRows>;
  const store = new QueriedStore(table, asker);
  const keys = recordKeysOf(view, keyColumns, host);
  const idOf = keyIdOf(view, host);

  function* rowsOf([id, text]: StoreEntry): Generator<StoredRow> {
    const rows = codec.decode(text);
    const current = rows.versions.at(-1);
    const row = current === undefined ? [] : (structuredValues.decode(current.text) as Row);
    for (let copy = 1; copy <= copiesOf(rows, keys.isUnique); copy++) {
      const key = rows.recordKey || keys.keyOf(id, row, copy);
      yield { key, row: [key, ...row], timestamp: rows.timestamp };
    }
  }

  return {
    async get(key, _, signal) {
      const id = idOf([...valuesOfKey(key, keyColumns?.length ?? 0)]);
      const entries = await store.find(id, (partition) => store.ask(partition, { type: 'get', id }, { signal }));
      return entries.flatMap((entry) => [...rowsOf(entry)]);
    },
    async *scan(_, signal) {
      const batch: StoredRow[] = [];
      for (const partition of store.partitions) {
        for await (const entry of store.pages(partition, { from: '', to: AFTER_ALL }, { signal })) {
          for (const row of rowsOf(entry)) if (batch.push(row) === BATCH_ROWS) yield batch.splice(0);
        }
      }
      if (batch.length > 0) yield batch;
    },
  };
}

/** Whether a task of the view holds back a row that has failed. */
export async function holdsRows({ topology }: Definition, asker: Asker, signal: AbortSignal): Promise<boolean> {
  for (const { name: store, layout } of topology.nodes) {
    if (store === undefined || layout === undefined) continue;
    for (let partition = 0; partition < asker.partitioningOf(store).partitions; partition++) {
      const [entry] = await asker.ask({ type: 'counter', id: HELD_COUNTER, store, partition }, { signal });
      if (Number(entry?.[1] ?? 0) > 0) return true;
    }
  }
  return false;
}
