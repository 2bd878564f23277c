/** Computes aggregates, also with DISTINCT, and counts their growing states against the query's memory limit. */
import type { FlotillaError } from '../../../base/errors.ts';
import type { Evaluate } from '../../expressions/checked.ts';
import type { Identity } from '../../expressions/compare.ts';
import { bind, compileItem } from '../../expressions/compile.ts';
import type { AggregateBody } from '../../functions/definition.ts';
import { queryFailed } from '../../ksql/topology/context.ts';
import type { AggregateCall } from '../../relational/steps.ts';
import type { Row } from '../../types.ts';
import { tupleIdentityOf } from '../identities.ts';
import { costOf, type Execution, type Work } from './execution.ts';
import { ENTRY_BYTES, FIRST_PUSH_BYTES, MAP_BYTES, OBJECT_BYTES, sizeOf } from './sizes.ts';

/** The running state of all aggregates for one group. */
export interface AggregateState {
  readonly states: unknown[];
  /**
   * For each call with DISTINCT, the identities of the arguments seen so far. The arguments themselves are kept only if groups may merge.
   */
  readonly seen: (Map<Identity, Row | undefined> | undefined)[] | undefined;
  /** The bytes that count against the query's memory limit for `seen`, and for the fixed overhead of the group. */
  seenBytes: number;
  /** The bytes that count against the query's memory limit for `states`, as last measured. */
  stateBytes: number;
  /** The bytes of the arguments that were added since the states were last measured. */
  addedBytes: number;
}

interface CompiledAggregate {
  readonly body: AggregateBody;
  readonly evaluators: readonly Evaluate[];
  /** The arguments for the current row, followed by the row's sequence number. */
  readonly args: Row;
  /** Computes the identity of the arguments. Set only for a call with DISTINCT. */
  readonly identity: ((args: Row) => Identity) | undefined;
}

/**
 * A state counts against the memory limit with this multiple of its measured size. The margin covers the hash index that a set keeps beside
 * its values, and growth since the last measurement, which is repeated only when the state may have grown by half.
 */
const STATE_FACTOR = 2;

/**
 * Computes a list of aggregates for any number of groups. `start` creates a group's state. For each row, `read` evaluates the arguments
 * once, and `add` adds them to each group that the row belongs to. A state stays charged to the query until `release`.
 */
export class Aggregator {
  /** The estimated work of adding one row, in the units of `CLOCK_COST`. It decides how often the query checks whether it should yield. */
  readonly cost: number;
  readonly #calls: readonly CompiledAggregate[];
  readonly #run: Execution;
  readonly #advice: string;
  readonly #mayMerge: boolean;
  /**
   * Extra bytes to count per group for states that start as an empty list. Adding the first item allocates spare capacity, and perhaps a
   * hash index.
   */
  readonly #listBytes: number;
  #sequence = 0;

  constructor(aggregates: readonly AggregateCall[], run: Execution, advice: string, mayMerge = false) {
    this.cost = aggregates.reduce((cost, { call }) => cost + costOf(call.args), 0);
    this.#calls = aggregates.map(({ call, isDistinct }) => ({
      body: bind<AggregateBody>(call, run.runtime),
      evaluators: call.args.map((arg) => compileItem(arg, run.runtime)),
      args: new Array(call.args.length + 1).fill(null),
      identity: isDistinct ? tupleIdentityOf(call.args.map(({ type }) => type)) : undefined,
    }));
    this.#run = run;
    this.#advice = advice;
    this.#mayMerge = mayMerge;
    this.#listBytes = this.#calls.filter(({ body }) => startsWithList(body.initial())).length * (FIRST_PUSH_BYTES + MAP_BYTES);
  }

  start(): AggregateState {
    const calls = this.#calls;
    const seen = calls.some(({ identity }) => identity) ? calls.map(({ identity }) => identity && new Map()) : undefined;
    const total = { states: calls.map(({ body }) => body.initial()), seen, seenBytes: 0, stateBytes: 0, addedBytes: 0 };
    this.#holdSeen(total, OBJECT_BYTES + (seen?.length ?? 0) * MAP_BYTES + this.#listBytes);
    this.#measure(total);
    return total;
  }

  /** Computes the arguments for {@link add}. */
  read(row: Row): void {
    this.#sequence++;
    for (const { evaluators, args } of this.#calls) {
      for (let at = 0; at < evaluators.length; at++) args[at] = (evaluators[at] as Evaluate)(row);
      args[evaluators.length] = this.#sequence;
    }
  }

  /** Adds the row that was read last. */
  add(total: AggregateState): void {
    for (let at = 0; at < this.#calls.length; at++) this.#addTo(total, at, (this.#calls[at] as CompiledAggregate).args);
  }

  /** Moves all of `later` into `earlier`. */
  *merge(earlier: AggregateState, later: AggregateState): Work {
    for (const [at, { body }] of this.#calls.entries()) {
      const seen = later.seen?.[at];
      if (seen === undefined) earlier.states[at] = failQueryOnError(() => body.merge(earlier.states[at], later.states[at]));
      for (const args of seen?.values() ?? []) {
        this.#addTo(earlier, at, args as Row);
        yield;
      }
    }
    // Transfers the memory charge of `later` to `earlier`, which now holds its values.
    earlier.stateBytes += later.stateBytes;
    this.#run.hold(-later.seenBytes, this.#advice);
    later.seen?.fill(undefined);
  }

  /** Merges `part` into `total` without changing `part`. This is valid only for states of a fixed size, without DISTINCT. */
  include(total: AggregateState, part: AggregateState): void {
    for (const [at, { body }] of this.#calls.entries())
      total.states[at] = failQueryOnError(() => body.merge(total.states[at], part.states[at]));
  }

  results({ states }: AggregateState): Row {
    return failQueryOnError(() => this.#calls.map(({ body }, at) => body.result(states[at])));
  }

  /** Releases the memory that was counted for a group's state, once the state is no longer used. */
  release({ seenBytes, stateBytes }: AggregateState): void {
    this.#run.hold(-seenBytes - stateBytes, this.#advice);
  }

  #addTo(total: AggregateState, at: number, args: Row): void {
    const { body, identity } = this.#calls[at] as CompiledAggregate;
    if (identity !== undefined && !this.#isNew(total, at, identity(args), args)) return;
    let state: unknown;
    try {
      state = body.add(total.states[at], args);
    } catch (cause) {
      throw failureOf(cause);
    }
    total.states[at] = state;
    if (typeof state === 'number') return;
    total.addedBytes += sizeOf(args) - OBJECT_BYTES;
    if (2 * STATE_FACTOR * total.addedBytes > total.stateBytes) this.#measure(total);
  }

  #isNew(total: AggregateState, at: number, identity: Identity, args: Row): boolean {
    const seen = total.seen?.[at] as Map<Identity, Row | undefined>;
    if (seen.has(identity)) return false;
    const kept = this.#mayMerge ? args.slice() : undefined;
    this.#holdSeen(total, ENTRY_BYTES + sizeOf(identity) + sizeOf(kept));
    seen.set(identity, kept);
    return true;
  }

  #holdSeen(total: AggregateState, bytes: number): void {
    total.seenBytes += bytes;
    this.#run.hold(bytes, this.#advice);
  }

  #measure(total: AggregateState): void {
    const bytes = STATE_FACTOR * sizeOf(total.states);
    this.#run.hold(bytes - total.stateBytes, this.#advice);
    total.stateBytes = bytes;
    total.addedBytes = 0;
  }
}

function startsWithList(state: unknown): boolean {
  return Array.isArray(state) && (state.length === 0 || startsWithList(state[0]));
}

function failQueryOnError<Result>(compute: () => Result): Result {
  try {
    return compute();
  } catch (cause) {
    throw failureOf(cause);
  }
}

/** Wraps an aggregate's error as a failure of the whole query. Skipping the row would give a wrong result. */
function failureOf(cause: unknown): FlotillaError {
  return queryFailed('An aggregate failed', cause);
}
