/** Stores the rows of a windowed table after it was repartitioned for a join. A timer queue named `windows` schedules each row's expiry. */
import type { Flow, TableFlow } from '../../../streams/dsl/graph.ts';
import { LatestTable } from '../../../streams/operators/table.ts';
import type { KeyFormat, Windowed } from '../../../streams/state/keys.ts';
import { type DueEntry, TimeQueue } from '../../../streams/state/time-queue.ts';
import { structuredValues as values } from '../../../streams/state/values.ts';
import { type Item, itemOf, NO_HEADERS } from '../../../streams/topology/item.ts';
import type { Step } from '../../../streams/topology/node.ts';

/**
 * Adds the node that stores a repartitioned copy of a windowed table. Its state store has the same layout as the store of `toTable`, so a
 * query that CREATE OR REPLACE has changed can continue from either kind of store.
 */
export function toWindowCopy({ graph, node, keys }: Flow & { keys: KeyFormat }, name: string, keepMs: number): TableFlow {
  const create = (step: Step) => new WindowCopy(step, keys, keepMs);
  const time = { canBeLate: true };
  return { graph, keys, stored: { values }, node: graph.add({ kind: 'table', name, parents: [node], layout: 'table', time, create }) };
}

/**
 * A table whose rows expire `keepMs` after the end of their window. Each new row is entered in the expiry queue, and a row that arrives
 * after its expiry is reported as late.
 */
class WindowCopy extends LatestTable {
  readonly #keepMs: number;
  readonly #windows: TimeQueue;

  constructor(step: Step, keys: KeyFormat, keepMs: number) {
    super(step, { keys, values });
    this.#keepMs = keepMs;
    this.#windows = new TimeQueue(step.store, 'windows');
  }

  override process(item: Item): void {
    const dueAt = (item.key as Windowed<unknown>).end + this.#keepMs;
    if (dueAt <= this.time.value) return void this.step.late(item);
    if (this.rows.get(item.id as string) === undefined) this.#windows.set(dueAt, item.id as string);
    super.process(item);
    this.step.drain();
  }

  override drain(limit: number): boolean {
    return this.#windows.drain(this.time.value, limit, this.#leave);
  }

  readonly #leave = ({ time, tag: id }: DueEntry): void => {
    this.forget(itemOf(this.shape.keys.keyOf(id), id, null, time, NO_HEADERS, null, 'expiry'));
  };
}
