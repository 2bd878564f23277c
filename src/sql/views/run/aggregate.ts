/**
 * Maintains the groups of GROUP BY or DISTINCT. However often a group changes, its new row is passed on once for each commit.
 *
 * The section `g` has each group as `[keys, rows, ...states]`, unless the view's result stores the groups (see `grouped-result.ts`).
 * `accumulators.ts` describes the aggregates' states and the other sections.
 */
import type { Counter } from '../../../streams/state/store.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import { hasSpellings } from '../../collations/rules.ts';
import { compileRow } from '../../execution/evaluation.ts';
import type { Runtime } from '../../expressions/checked.ts';
import type { Row } from '../../types.ts';
import type { AggregateStep } from '../plan/steps.ts';
import { type Accumulator, compileResult, createAccumulator } from './accumulators.ts';
import { digestOf, groupIdOf, type KeyedChange, type RowCodec } from './changes.ts';
import { taskOf } from './exchange.ts';
import { Multisets } from './multisets.ts';
import { type OperatorContext, unknownRowError, type ViewOperator } from './operator.ts';
import type { Output } from './output.ts';

/** A group's keys, the number of its input rows, and then the state of each aggregate. */
export type Group = [keys: Row, rows: number, ...states: unknown[]];
const FIRST_STATE = 2;

/** Returns the function that gives the row of a settled group: its keys, and then the value of each aggregate. */
export function compileGroupRow({ aggregates }: AggregateStep, runtime: Runtime): (group: Group) => Row {
  const results = aggregates.map((aggregate) => compileResult(aggregate, runtime));
  return (group) => {
    const row = group[0].slice();
    for (const [at, resultOf] of results.entries()) row.push(resultOf(group[FIRST_STATE + at]));
    return row;
  };
}

/** Stores an aggregate's groups by their ids. */
export interface GroupTable {
  get(id: string): Group | undefined;
  /** Undefined deletes the group. A group that was set stays in memory until the commit, and can be changed in place until then. */
  set(id: string, group: Group | undefined): void;
  /** If present, it gets the new row of each changed group, or undefined for a deleted one, and no changes are passed on. */
  replaceRow?(id: string, row: Row | undefined): void;
}

/** A group that has changed since the last flush. `passedOn` is the row that it had then, if any. */
interface ChangedGroup {
  readonly group: Group;
  readonly passedOn: Row | undefined;
}

export class Aggregate implements ViewOperator<readonly KeyedChange[]> {
  readonly #context: OperatorContext;
  readonly #output: Output;
  readonly #codec: RowCodec;
  readonly #keysOf: (row: Row) => Row;
  readonly #rowOf: (group: Group) => Row;
  readonly #accumulators: readonly Accumulator[];
  readonly #groups: GroupTable;
  readonly #changed = new Map<string, ChangedGroup>();
  /** The keys of this task's groups that have a row even without input, by their ids. */
  readonly #permanent = new Map<string, Row>();
  /** Counts the spellings of each group's keys, if equal keys can differ. A group then shows one that a present row has. */
  readonly #spellings: Multisets | undefined;
  /** 1 once the permanent groups exist. */
  readonly #isStarted: Counter;

  constructor(context: OperatorContext, output: Output, step: AggregateStep, codec: RowCodec, partitions: number, groups?: GroupTable) {
    const { store, runtime } = context;
    const { keys } = step.exchange;
    this.#context = context;
    this.#output = output;
    this.#codec = codec;
    this.#keysOf = compileRow(keys, runtime);
    this.#rowOf = compileGroupRow(step, runtime);
    this.#accumulators = step.aggregates.map((aggregate, at) => createAccumulator(aggregate, at, context));
    this.#groups = groups ?? store.section('g', structuredValues as Codec<Group>);
    this.#spellings = keys.some(({ type }) => hasSpellings(type)) ? new Multisets(store, 'k') : undefined;
    this.#isStarted = store.counter('started');
    const idOf = groupIdOf(
      keys.map(({ type }) => type),
      runtime.host,
    );
    for (const literals of step.permanentGroups) {
      const values = compileRow(literals, runtime)([]);
      if (taskOf(idOf(values), partitions) === context.step.partition) this.#permanent.set(idOf(values), values);
    }
  }

  process(changes: readonly KeyedChange[]): void {
    for (const { id, text, weight } of changes) {
      const row = this.#codec.decode(text);
      const { group } = this.#changed.get(id) ?? this.#beginChange(id, this.#keysOf(row));
      group[1] += weight;
      if (group[1] < 0) throw unknownRowError();
      if (this.#spellings !== undefined) {
        const spelling = structuredValues.encode(this.#keysOf(row));
        this.#spellings.add(id, digestOf(spelling, this.#context.runtime.host), spelling, weight);
      }
      for (let at = 0; at < this.#accumulators.length; at++)
        group[FIRST_STATE + at] = (this.#accumulators[at] as Accumulator).apply(group[FIRST_STATE + at], id, row, weight);
    }
  }

  /** Creates the permanent groups when the task first runs. */
  drain(): boolean {
    if (this.#isStarted.value === 1 || this.#permanent.size === 0) return false;
    this.#isStarted.value = 1;
    for (const [id, keys] of this.#permanent) this.#beginChange(id, keys);
    return false;
  }

  flush(): void {
    for (const [id, { group, passedOn }] of this.#changed) {
      this.#context.beginRow(1);
      const exists = group[1] > 0 || this.#permanent.has(id);
      const row = exists ? this.#settle(id, group) : undefined;
      if (!exists) this.#groups.set(id, undefined);
      if (this.#groups.replaceRow === undefined) this.#passOn(id, passedOn, row);
      else this.#groups.replaceRow(id, row);
    }
    this.#changed.clear();
  }

  #passOn(id: string, oldRow: Row | undefined, newRow: Row | undefined): void {
    if (oldRow !== undefined && newRow !== undefined && isSameRow(newRow, oldRow)) return;
    this.#output.replace(id, oldRow ?? null, newRow ?? null);
  }

  #beginChange(id: string, keys: Row): ChangedGroup {
    const stored = this.#groups.get(id);
    const group: Group = stored ?? [keys, 0, ...this.#accumulators.map((accumulator) => accumulator.initial())];
    this.#context.beginRow(-1);
    const changed = { group, passedOn: stored && this.#groups.replaceRow === undefined ? this.#rowOf(stored) : undefined };
    this.#groups.set(id, group);
    this.#changed.set(id, changed);
    return changed;
  }

  #settle(id: string, group: Group): Row {
    const spelling = this.#spellings?.first(id)?.text;
    if (spelling !== undefined) group[0] = structuredValues.decode(spelling) as Row;
    for (const [at, accumulator] of this.#accumulators.entries()) group[FIRST_STATE + at] = accumulator.settle(group[FIRST_STATE + at], id);
    return this.#rowOf(group);
  }
}

function isSameRow(one: Row, other: Row): boolean {
  return one.every((value, at) => {
    if (Object.is(value, other[at])) return true;
    return typeof value === 'object' && structuredValues.encode(value) === structuredValues.encode(other[at]);
  });
}
