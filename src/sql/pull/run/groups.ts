/** GROUP BY, also with windows or grouping sets. */

import { MAX_TIME_MS } from '../../../java/calendar.ts';
import { boundsOf } from '../../../streams/operators/window-bounds.ts';
import { RowError } from '../../errors.ts';
import type { Evaluate } from '../../expressions/checked.ts';
import type { Identity } from '../../expressions/compare.ts';
import { compileItem } from '../../expressions/compile.ts';
import type { GroupStep } from '../../relational/steps.ts';
import type { Row } from '../../types.ts';
import { tupleIdentityOf } from '../identities.ts';
import { type AggregateState, Aggregator } from './aggregator.ts';
import { BYTES_PER_COST, costOf, type Execution, type Operator, type Work } from './execution.ts';
import { ENTRY_BYTES, MAP_BYTES, OBJECT_BYTES, sizeOf } from './sizes.ts';

/** One group of GROUP BY: the values of its keys, and the running state of its aggregates (`total`). */
interface Group {
  readonly keys: Row;
  readonly total: AggregateState;
  /** The times of its earliest and its latest row. */
  firstMs: number;
  lastMs: number;
}

const ADVICE = 'The query holds each group, with the values that DISTINCT and its aggregates keep. Make fewer groups, or add WHERE.';

/**
 * Hash aggregation. `take` adds each row to its groups, which stay in memory, and `finish` returns one row per group.
 *
 * Rows arrive in any order of time. Sessions are therefore first aggregated as tumbling windows of the gap's size, each of which lies
 * within one session, and `finish` merges neighbouring windows.
 */
export class Grouping implements Operator {
  readonly cost: number;
  readonly #step: GroupStep;
  readonly #run: Execution;
  readonly #totals: Aggregator;
  readonly #evaluators: readonly Evaluate[];
  readonly #identity: (keys: Row) => Identity;
  /** The key values of the current row. The array is reused for each row. */
  readonly #keys: Row;
  /** The groups, by the start of their window or the number of their grouping set. Without either, all groups are under 0. */
  readonly #windows = new Map<number, Map<Identity, Group>>();

  constructor(step: GroupStep, run: Execution) {
    this.#step = step;
    this.#run = run;
    this.#totals = new Aggregator(step.aggregates, run, ADVICE, step.window?.kind === 'SESSION');
    this.cost = costOf(step.keys) + this.#totals.cost;
    this.#evaluators = step.keys.map((key) => compileItem(key, run.runtime));
    this.#identity = tupleIdentityOf(step.keys.map(({ type }) => type));
    this.#keys = step.keys.map(() => null);
  }

  *take(rows: readonly Row[]): Work {
    const { window, sets } = this.#step;
    if (sets !== undefined) return yield* this.#takeInSets(rows, sets);
    if (window !== undefined) return yield* this.#takeWindowed(rows, window);
    const groups = this.#groupsAt(0);
    for (const row of rows) {
      this.#totals.add(this.#groupOf(groups, this.#read(row), 0).total);
      yield;
    }
  }

  *finish(): Work {
    const { window, keys, sets } = this.#step;
    // An aggregate without keys returns one row even if there was no input, so its group is created here.
    for (const [number, set] of (sets ?? [keys.map(() => true)]).entries())
      if (window === undefined && !set.includes(true)) this.#groupOf(this.#groupsAt(number), this.#identity(this.#keys.fill(null)), 0);
    for (const [start, groups] of this.#windows) {
      for (const [identity, group] of groups) {
        if (window?.kind === 'SESSION') yield* this.#session(start, identity, group, window.sizeMs);
        else if (sets !== undefined) yield [...this.#rowOf(group, []), start];
        else yield this.#rowOf(group, window === undefined ? [] : [start, boundsOf(window).endOf(start)]);
      }
    }
  }

  *#takeInSets(rows: readonly Row[], sets: NonNullable<GroupStep['sets']>): Work {
    for (const row of rows) {
      const values = this.#evaluators.map((evaluate) => evaluate(row));
      this.#totals.read(row);
      for (const [number, set] of sets.entries()) {
        for (const [at, value] of values.entries()) this.#keys[at] = set[at] ? value : null;
        this.#totals.add(this.#groupOf(this.#groupsAt(number), this.#identity(this.#keys), 0).total);
        yield;
      }
    }
  }

  *#takeWindowed(rows: readonly Row[], window: NonNullable<GroupStep['window']>): Work {
    const timeOf = compileItem(window.time, this.#run.runtime);
    const bounds = boundsOf(window);
    for (const row of rows) {
      const ms = timeOf(row);
      if (typeof ms !== 'number' || ms < 0 || ms > MAX_TIME_MS) {
        this.#run.runtime.report(new RowError('A row is in no window, because its ROWTIME is null, before 1970 or too large.'));
        yield;
        continue;
      }
      const identity = this.#read(row);
      for (let start = bounds.firstStart(ms); start <= ms; start = bounds.nextStart(start)) {
        const group = this.#groupOf(this.#groupsAt(start), identity, ms);
        group.firstMs = Math.min(group.firstMs, ms);
        group.lastMs = Math.max(group.lastMs, ms);
        this.#totals.add(group.total);
        yield;
      }
    }
  }

  /** Computes the keys and the arguments of a row, and returns the identity of the keys. */
  #read(row: Row): Identity {
    const evaluators = this.#evaluators;
    for (let at = 0; at < evaluators.length; at++) this.#keys[at] = (evaluators[at] as Evaluate)(row);
    this.#totals.read(row);
    return this.#identity(this.#keys);
  }

  #groupsAt(start: number): Map<Identity, Group> {
    let groups = this.#windows.get(start);
    if (groups === undefined) {
      this.#run.hold(ENTRY_BYTES + MAP_BYTES, ADVICE);
      groups = new Map();
      this.#windows.set(start, groups);
    }
    return groups;
  }

  #groupOf(groups: Map<Identity, Group>, identity: Identity, ms: number): Group {
    let group = groups.get(identity);
    if (group === undefined) {
      this.#run.hold(ENTRY_BYTES + OBJECT_BYTES + sizeOf(identity) + sizeOf(this.#keys), ADVICE);
      group = { keys: this.#keys.slice(), total: this.#totals.start(), firstMs: ms, lastMs: ms };
      groups.set(identity, group);
    }
    return group;
  }

  /**
   * Merges the partial aggregates that form one session, starting with `first`, and yields the session's row. Yields no row if `first`
   * belongs to a session that starts earlier.
   */
  *#session(start: number, identity: Identity, first: Group, gapMs: number): Work {
    const groupAt = (at: number) => this.#windows.get(at)?.get(identity);
    const before = groupAt(start - gapMs);
    if (before !== undefined && first.firstMs - before.lastMs <= gapMs) return yield;
    let { lastMs } = first;
    for (let at = start + gapMs, next = groupAt(at); next !== undefined && next.firstMs - lastMs <= gapMs; next = groupAt(at)) {
      yield* this.#totals.merge(first.total, next.total);
      yield;
      lastMs = next.lastMs;
      at += gapMs;
    }
    yield this.#rowOf(first, [first.firstMs, lastMs]);
  }

  #rowOf({ keys, total }: Group, bounds: Row): Row {
    this.#run.spend(total.stateBytes / BYTES_PER_COST);
    return keys.concat(bounds, this.#totals.results(total));
  }
}
