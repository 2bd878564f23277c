/** What the parts of a topology share while it is built, and how their nodes report the rows that fail. */
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { Flow, Graph, TableFlow } from '../../streams/dsl/graph.ts';
import type { Item } from '../../streams/topology/item.ts';
import type { Step as TaskStep } from '../../streams/topology/node.ts';
import type { Runtime } from '../expressions/checked.ts';
import type { Plan } from '../plan/steps.ts';
import type { Row } from '../types.ts';

export interface Building {
  readonly graph: Graph;
  readonly plan: Plan;
  readonly runtime: Runtime;
  readonly failures: Failures;
}

/** The nearest store before a table's step, and how a value of that store becomes the step's row. */
export interface Materialized {
  readonly table: TableFlow;
  /** Returns null if the step has no such row. */
  rowOf(value: unknown, key: unknown): Row | null;
}

export interface Built {
  readonly flow: Flow;
  /** Set if the step gives a table. `flow` is then a TableFlow. */
  readonly materialized?: Materialized | undefined;
}

/** An expression that fails gives null, and its row goes on. This holds the first failure until the node knows the row. */
export class Failures {
  #first: unknown;

  readonly report = (error: unknown): void => {
    this.#first ??= error;
  };

  /** Forgets the failures of rows that were reported before, such as a table's old row. */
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

/** Returns an error that no policy skips. */
export function queryFailed(what: string, cause: unknown): FlotillaError {
  return new FlotillaError('QUERY_FAILED', `${what}: ${sentenceOf(cause)}`, { cause });
}
