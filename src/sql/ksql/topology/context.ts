/** The context that the builders of a topology's steps share, and how their nodes report rows that fail. */
import { FlotillaError, sentenceOf } from '../../../base/errors.ts';
import type { Flow, Graph, TableFlow } from '../../../streams/dsl/graph.ts';
import type { Item } from '../../../streams/topology/item.ts';
import type { Step as TaskStep } from '../../../streams/topology/node.ts';
import type { Runtime } from '../../expressions/checked.ts';
import type { Row } from '../../types.ts';
import type { Plan } from '../plan/steps.ts';

/** What is needed to turn a query's plan into nodes of the streams topology `graph`. `failures` gets the errors of expressions. */
export interface BuildContext {
  readonly graph: Graph;
  readonly plan: Plan;
  readonly runtime: Runtime;
  readonly failures: ExpressionFailures;
}

/**
 * The state store that backs a table-valued step of the plan: the step's own store, or the nearest one upstream. It comes with the function
 * that converts a stored value into the step's row.
 */
export interface MaterializedStore {
  readonly table: TableFlow;
  /** Applies the steps after the store to one of its values. Returns null if they filter the row out. */
  rowOf(value: unknown, key: unknown): Row | null;
}

/** The stream or table that a step's nodes produce. */
export interface BuiltStep {
  readonly flow: Flow;
  /** The state store that backs the step's table. Undefined if the step produces a stream. If it is set, `flow` is a TableFlow. */
  readonly materialized?: MaterializedStore | undefined;
}

/**
 * Holds the first expression failure of the current row. An expression that fails yields null, and does not know its row. Each node
 * therefore calls `clear` before it evaluates a row, and `flush` afterwards to report the failure with that row.
 */
export class ExpressionFailures {
  #first: unknown;

  readonly report = (error: unknown): void => {
    this.#first ??= error;
  };

  /** Forgets any pending failure, such as one from recomputing a table's old row, which was already reported. */
  clear(): void {
    this.#first = undefined;
  }

  /** Throws the first failure since {@link clear}, if there is one. */
  rethrow(): void {
    if (this.#first !== undefined) throw this.#first;
  }

  /** Counts the item as failed, and sends it to the dead letters, if an expression has failed since {@link clear}. */
  flush(step: TaskStep, item: Item): void {
    const error = this.#first;
    if (error === undefined) return;
    this.#first = undefined;
    step.failed(error, item);
  }
}

/** Returns a QUERY_FAILED error, which stops the query whatever its error policy is. */
export function queryFailed(what: string, cause: unknown): FlotillaError {
  return new FlotillaError('QUERY_FAILED', `${what}: ${sentenceOf(cause)}`, { cause });
}
