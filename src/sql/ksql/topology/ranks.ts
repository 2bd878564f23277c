/**
 * Keeps the first N rows of each group.
 *
 * The store's tree `r` holds each group's rows in order. A row's tree key is its sort text, followed by the row's key if the input is a
 * table, or by a sequence number if it is a stream. A stream's rows beyond the limit are dropped. A table's are kept, because they move up
 * when a row above them is deleted. The queue `windows` schedules the expiry of a windowed table's rows.
 */
import type { TableFlow } from '../../../streams/dsl/graph.ts';
import { repartition } from '../../../streams/dsl/topics.ts';
import { StoredTable } from '../../../streams/operators/table.ts';
import { AFTER_ALL, type StoreEntry } from '../../../streams/state/disk.ts';
import { computedKeys, type KeyFormat, timeText, type Windowed } from '../../../streams/state/keys.ts';
import type { Counter } from '../../../streams/state/store.ts';
import { type DueEntry, TimeQueue } from '../../../streams/state/time-queue.ts';
import { Trees } from '../../../streams/state/trees.ts';
import { structuredValues as values } from '../../../streams/state/values.ts';
import { type Item, itemOf, withValue } from '../../../streams/topology/item.ts';
import type { Operator, Step as TaskStep } from '../../../streams/topology/node.ts';
import { compileRow } from '../../execution/evaluation.ts';
import { keyOf, valuesOfKey } from '../../execution/keys.ts';
import { sortTextOf } from '../../execution/sort-text.ts';
import type { Row, Value } from '../../types.ts';
import type { RankStep } from '../plan/steps.ts';
import type { BuildContext, BuiltStep } from './context.ts';

/**
 * A change to one group of a top-N ranking. `removed` and `added` are the sort texts (the ORDER BY values, encoded as sortable text) of the
 * row to remove and the row to add, or null if there is none. `row` has the added row's values, and `dueAt` is a windowed row's expiry
 * time.
 */
type RankChange = [removed: string | null, added: string | null, row: Row | null, dueAt?: number];

export function buildRank({ graph, runtime, failures }: BuildContext, rank: RankStep, input: BuiltStep): BuiltStep {
  const { name, orderBy } = rank;
  const isTable = input.materialized !== undefined;
  const groupOf = compileRow(rank.keys, runtime);
  const sortValuesOf = compileRow(
    orderBy.map(({ expression }) => expression),
    runtime,
  );
  const sortText = sortTextOf(orderBy);
  const placeOf = (row: unknown, id: string | undefined) =>
    row === null ? undefined : { group: groupOf(row as Row), text: sortText(sortValuesOf(row as Row)) + (isTable ? id : '') };
  const regroup = (step: TaskStep): Operator => ({
    process(item) {
      if (item.kind !== 'update') return;
      const from = isTable ? placeOf(item.old, item.id) : undefined;
      failures.clear();
      const to = placeOf(item.value, item.id);
      failures.flush(step, item);
      const send = (group: Row, move: RankChange) => {
        if (rank.expiry !== undefined) move[3] = (item.key as Windowed<Value>).end + rank.expiry.keepMs;
        step.forward(itemOf(group, undefined, move, item.timestamp, item.headers));
      };
      const stays = from !== undefined && to !== undefined && computedKeys.idOf(from.group) === computedKeys.idOf(to.group);
      if (from !== undefined && !stays) send(from.group, [from.text, null, null]);
      if (to !== undefined) send(to.group, [stays ? from.text : null, to.text, item.value as Row]);
    },
  });
  const node = graph.add({ kind: 'partition by', parents: [input.flow.node], usesOld: isTable, create: regroup });
  const moved = repartition({ graph, node, keys: undefined }, name, { keys: computedKeys, values });
  const groupIdOf = (id: string) => computedKeys.idOf(valuesOfKey(computedKeys.keyOf(id) as Value, rank.keys.length + 1).slice(0, -1));
  const keys: KeyFormat = { ...computedKeys, isText: false, partitionIdOf: groupIdOf };
  const create = (step: TaskStep) => new RankTable(step, keys, rank, isTable);
  const table: TableFlow = {
    graph,
    keys,
    stored: { values },
    node: graph.add({ kind: 'rank', name, parents: [moved.node], layout: 'ranks', time: rank.expiry && { canBeLate: true }, create }),
  };
  return { flow: table, materialized: { table, rowOf: (row) => row as Row } };
}

/**
 * The table of ranked rows, whose keys are a group and a rank. Each change updates the group's sorted tree, and then rewrites the ranks
 * whose rows differ. The table therefore always equals the first `limit` rows of each tree.
 */
class RankTable extends StoredTable {
  readonly #limit: number;
  readonly #sorted: Trees;
  readonly #windows: TimeQueue;
  readonly #expiry: RankStep['expiry'];
  /** Numbers a stream's rows, so that rows with equal sort values stay distinct. Undefined for a table. */
  readonly #sequence: Counter | undefined;

  constructor(step: TaskStep, keys: KeyFormat, { limit, expiry }: RankStep, isTable: boolean) {
    super(step, { keys, values });
    this.#limit = limit;
    this.#expiry = expiry;
    this.#windows = new TimeQueue(step.store, 'windows');
    this.#sorted = new Trees(step.store, 'r');
    this.#sequence = isTable ? undefined : step.store.counter('sequence');
  }

  process(item: Item): void {
    const [removed, added, row, dueAt] = item.value as RankChange;
    const text = added === null ? '' : values.encode(row);
    try {
      this.step.guard.checkEntry(item.id + (added ?? ''), text);
    } catch (error) {
      // The new row is too large to store, and counts as absent. Its old version must still be removed.
      if (removed !== null) this.#move(withValue(item, [removed, null, null]));
      throw error;
    }
    if (dueAt !== undefined) {
      this.advance(item.timestamp);
      this.step.drain();
      // The row is late: the rows that it would be ranked among have already expired.
      if (dueAt <= this.time.value) return void this.step.late(item);
      const tagOf = (sortText: string) => JSON.stringify([item.id, sortText]);
      if (removed !== null) this.#windows.delete(dueAt, tagOf(removed));
      if (added !== null) this.#windows.set(dueAt, tagOf(added));
    }
    this.#move(item, text);
  }

  override drain(limit: number): boolean {
    return this.#expiry !== undefined && this.#windows.drain(this.time.value, limit, this.#leave);
  }

  readonly #leave = ({ time, tag }: DueEntry): void => {
    const [group, text] = JSON.parse(tag) as [string, string];
    const item = itemOf(computedKeys.keyOf(group), group, [text, null, null], time);
    if (this.#expiry?.isPerWindow) this.#forgetRow(item, text);
    else this.#move(item);
  };

  /**
   * Removes an expired row from a group whose rows all expire together. Moving the remaining rows up would be wasted work, so this only
   * deletes the group's last rank from the table.
   */
  #forgetRow({ key: group, id, timestamp }: Item, text: string): void {
    this.#sorted.delete(id as string, text);
    const left = this.#sorted.range(id as string, { from: '', to: AFTER_ALL }, this.#limit).length;
    const key = keyOf([...(group as Row), left + 1]);
    this.forget(itemOf(key, this.shape.keys.idOf(key), null, timestamp, undefined, null, 'expiry'));
  }

  #move(item: Item, rowText = ''): void {
    const [removed, added] = item.value as RankChange;
    const group = item.id as string;
    const first = (count: number) => this.#sorted.range(group, { from: '', to: AFTER_ALL }, count);
    const before = first(this.#limit);
    if (removed !== null) this.#sorted.delete(group, removed);
    if (added !== null) this.#sorted.set(group, added + (this.#sequence ? timeText(++this.#sequence.value) : ''), rowText);
    const after = first(this.#limit + 1);
    const below = after[this.#limit];
    if (this.#sequence !== undefined && below !== undefined) this.#sorted.delete(group, below[0]);
    for (let at = 0; at < Math.min(this.#limit, Math.max(before.length, after.length)); at++)
      if (before[at]?.[1] !== after[at]?.[1]) this.#set(item, at + 1, after[at]);
  }

  #set({ key: group, timestamp, headers }: Item, rank: number, entry: StoreEntry | undefined): void {
    const key = keyOf([...(group as Row), rank]);
    const id = this.shape.keys.idOf(key);
    const row = entry === undefined ? null : [...(values.decode(entry[1]) as Row), rank];
    this.update(itemOf(key, id, row, timestamp, headers), this.rows.get(id), row, timestamp);
  }
}
