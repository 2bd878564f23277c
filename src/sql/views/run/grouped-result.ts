/**
 * The last steps of a view whose key is that of its GROUP BY, as one operator: the aggregate, the filters and projections after it, and the
 * result. Each group is stored in the entry of its row. A change therefore reads and writes one entry instead of two, which is most of its
 * cost, and the group's old row need not be computed.
 */
import { assert } from '../../../base/assert.ts';
import { compileRow } from '../../execution/evaluation.ts';
import type { Runtime } from '../../expressions/checked.ts';
import type { Row } from '../../types.ts';
import type { AggregateStep, StatelessStep, ViewStep } from '../plan/steps.ts';
import { Aggregate, compileGroupRow, type Group, type GroupTable } from './aggregate.ts';
import { type KeyedChange, rowCodecOf } from './changes.ts';
import type { OperatorContext, ViewGraph } from './operator.ts';
import type { Output, StatefulOperator } from './output.ts';
import { Result, STRAYS_INPUT, type ViewTopic } from './result.ts';
import { compileStep } from './stateless.ts';

/** An aggregate, and the steps between it and the view's result in their order. Each of those makes at most one row from a row. */
export interface FinalGrouping {
  readonly aggregate: AggregateStep;
  readonly following: readonly StatelessStep[];
}

/** `root` is the root of a plan with `isPartitionedByKey`. */
export function finalGroupingOf(root: ViewStep): FinalGrouping {
  if (root.kind === 'aggregate') return { aggregate: root, following: [] };
  assert(root.kind === 'filter' || root.kind === 'project', 'only filters and projections follow the final grouping');
  const { aggregate, following } = finalGroupingOf(root.input);
  return { aggregate, following: [...following, root] };
}

/**
 * Returns the function that computes the view's row from its group, so that the row need not be stored. Returns undefined if the view
 * computes expressions over its aggregates. Those may be expensive, and an upgrade of a function could change a row without publishing it.
 */
export function compileViewRow({ aggregate, following }: FinalGrouping, given: ViewGraph['runtime']): ((group: Group) => Row) | undefined {
  // The filters need not run again, because the function is called only for groups that have passed them.
  const projections = following.filter((step) => step.kind === 'project');
  if (projections.some(({ items }) => items.some(({ kind }) => kind !== 'column'))) return undefined;
  // A failed aggregate was reported when its row was first computed.
  const runtime: Runtime = { ...given, report: () => {} };
  const groupRowOf = compileGroupRow(aggregate, runtime);
  const steps = projections.map(({ items }) => compileRow(items, runtime));
  return (group) => steps.reduce((row, project) => project(row), groupRowOf(group));
}

export class GroupedResult implements StatefulOperator {
  readonly #context: OperatorContext;
  readonly #output: Output;
  readonly #steps: readonly ReturnType<typeof compileStep>[];
  readonly #aggregate: Aggregate;
  readonly #result: Result;

  constructor(context: OperatorContext, output: Output, { aggregate, following }: FinalGrouping, topic: ViewTopic, partitions: number) {
    const result = new Result(context, topic);
    const groups: GroupTable = {
      get: (id) => result.groupOf(id),
      set: (id, group) => result.setGroup(id, group),
      replaceRow: (id, groupRow) => this.#replaceRow(id, groupRow),
    };
    const { kept, input } = aggregate.exchange;
    this.#context = context;
    this.#output = output;
    this.#steps = following.map((step) => compileStep(step, context.runtime));
    this.#aggregate = new Aggregate(context, output, aggregate, rowCodecOf(kept, input.width), partitions, groups);
    this.#result = result;
  }

  readonly release = (id: string, groupRow: Row | null): void => this.#replaceRow(id, groupRow ?? undefined);

  process(changes: readonly KeyedChange[], input: number): void {
    if (input === STRAYS_INPUT) this.#result.process(changes, input);
    else this.#aggregate.process(changes);
  }

  drain(limit: number): boolean {
    this.#aggregate.drain();
    return this.#result.drain(limit);
  }

  flush(): void {
    this.#aggregate.flush();
    this.#result.flush();
  }

  wakeAtMs(): number {
    return this.#result.wakeAtMs();
  }

  #replaceRow(id: string, groupRow: Row | undefined): void {
    let row = groupRow;
    const compute = () => {
      this.#context.beginRow(1);
      for (const rowsOf of this.#steps) if (row !== undefined) [row] = rowsOf(row);
    };
    if (this.#output.tryInPlace(id, groupRow ?? null, compute)) this.#result.replaceRow(id, row);
    else this.#result.keepRow(id);
  }
}
