/**
 * Aggregates with DISTINCT in a streaming query. A group keeps its first few values in its own state, in the form of `withDistinct`. Once
 * they outgrow that, they move to a set of `distinct-sets.ts`. A large group of an earlier release moves when it next gets a row.
 */
import type { SideState } from '../../../streams/operators/folds.ts';
import { sizeBoundOf, structuredValues } from '../../../streams/state/values.ts';
import type { Step as TaskStep } from '../../../streams/topology/node.ts';
import { Aggregates } from '../../execution/evaluation.ts';
import type { CheckedCall, Runtime } from '../../expressions/checked.ts';
import { bind } from '../../expressions/compile.ts';
import { type DistinctState, withClauses, withDistinct } from '../../functions/aggregates/clauses.ts';
import type { AggregateBody } from '../../functions/definition.ts';
import { tupleIdentityOf } from '../../pull/identities.ts';
import type { Row, SqlType } from '../../types.ts';
import { DistinctSets, memberIdOf, type SetHandle, type SetLifetime } from './distinct-sets.ts';

/** The state of a call whose values are in a set. */
type StoredState = [seen: null, set: SetHandle, inner: unknown];
type State = DistinctState | StoredState;

/** The most that a group's own state holds, by `sizeBoundOf`. That is about twenty numbers. */
const MAX_INLINE_BYTES = 2048;
/** The aggregates for which it does not matter which of two sessions is added to the other. */
const IGNORES_ORDER = /^(?:COUNT|SUM|AVG|MIN|MAX)$/;

/** Returns the aggregates of one task, and the sets that they keep beside the groups' states. */
export function withDistinctSets(
  calls: readonly CheckedCall[],
  runtime: Runtime,
  task: TaskStep,
  lifetime: SetLifetime,
): { readonly aggregates: Aggregates; readonly side: SideState } {
  const sets = new DistinctSets(task.store, lifetime);
  const checkSize = (args: Row) => void (lifetime === 'merging' && task.guard.check('', structuredValues, args));
  const bodyOf = (call: CheckedCall): AggregateBody => {
    if (!call.clauses?.isDistinct) return bind(call, runtime);
    const { isDistinct: _, hasFilter, ...ordering } = call.clauses;
    const args = hasFilter ? call.args.slice(0, -1) : call.args;
    const inner = bind<AggregateBody>({ ...call, args, clauses: ordering }, runtime);
    const ignoresOrder = IGNORES_ORDER.test(call.name) && !runtime.functions.get(call.name)?.isOwn;
    const body = withStoredDistinct(inner, typesOf(args), { sets, ignoresOrder, checkSize });
    return hasFilter ? withClauses(body, { hasFilter }, typesOf(call.args)) : body;
  };
  const release = (group: unknown) => {
    for (const [at, { clauses }] of calls.entries()) {
      const state = (group as State[])[at] as State;
      if (clauses?.isDistinct && state[0] === null) sets.discard(state[1]);
    }
  };
  const side = { begin: () => sets.begin(), undo: () => sets.undo(), drain: (limit: number) => sets.drain(limit), release };
  return { aggregates: new Aggregates(calls, runtime, bodyOf), side };
}

function typesOf(args: CheckedCall['args']): SqlType[] {
  return args.map(({ type }) => type);
}

interface StoredDistinctOptions {
  readonly sets: DistinctSets;
  readonly ignoresOrder: boolean;
  /** Throws if a set cannot store the arguments. */
  checkSize(args: Row): void;
}

function withStoredDistinct(
  body: AggregateBody,
  types: readonly SqlType[],
  { sets, ignoresOrder, checkSize }: StoredDistinctOptions,
): AggregateBody<State> {
  const inline = withDistinct(body, types);
  const identity = tupleIdentityOf(types);
  const idOf = (args: Row) => memberIdOf(identity(args));
  const movedIfLarge = (state: State): State => {
    if (state[0] === null || sizeBoundOf(state[0]) <= MAX_INLINE_BYTES) return state;
    const set = sets.create();
    for (const [at, args] of state[0].entries()) {
      checkSize(args);
      sets.add(set, idOf(args), args, state[1][at] as number);
    }
    return [null, set, state[2]];
  };
  const add = (state: State, args: Row): State => {
    if (state[0] !== null) return movedIfLarge(inline.add(state, args));
    checkSize(args);
    if (sets.add(state[1], idOf(args), args, 1)) state[2] = body.add(state[2], args);
    return state;
  };
  const subtract = (state: State, args: Row): State => {
    if (state[0] !== null) return movedIfLarge(inline.subtract?.(state, args) as State);
    if (sets.subtract(state[1], idOf(args))) state[2] = body.subtract?.(state[2], args);
    return state[1][1] === 0 ? [[], [], state[2]] : state;
  };
  const sizeOf = (state: State) => (state[0] === null ? state[1][1] : state[0].length);
  // Sessions are merged into an empty state for each record, so that case must not touch the values.
  const merge = (earlier: State, later: State): State => {
    const isSwapped = sizeOf(earlier) === 0 || (ignoresOrder && sizeOf(earlier) < sizeOf(later));
    const [target, source] = isSwapped ? [later, earlier] : [earlier, later];
    let merged = target;
    for (const args of source[0] ?? sets.takeAll(source[1])) merged = add(merged, args);
    return merged;
  };
  return { initial: inline.initial, add, ...(body.subtract && { subtract }), merge, result: (state) => body.result(state[2]) };
}
