/** Connects the operators of a view to the nodes of the stream engine. */
import { FlotillaError } from '../../../base/errors.ts';
import type { Graph } from '../../../streams/dsl/graph.ts';
import type { Store } from '../../../streams/state/store.ts';
import { type Policy, stopsTask } from '../../../streams/task/policy.ts';
import { itemOf } from '../../../streams/topology/item.ts';
import type { Node, NodeSpec, Operator, Source, Step } from '../../../streams/topology/node.ts';
import { withRowValues } from '../../execution/error-policy.ts';
import type { Runtime } from '../../expressions/checked.ts';
import { queryFailed } from '../../ksql/topology/context.ts';
import type { Row } from '../../types.ts';
import type { Change } from './changes.ts';

/** What is needed to add a view's nodes to a topology. */
export interface ViewGraph {
  readonly graph: Graph;
  /** The functions and settings for the view's expressions. */
  readonly runtime: Omit<Runtime, 'report'>;
  /** The number of tasks of each step with state. */
  readonly partitions: number;
  readonly onError: Policy;
  /** Returns false while a new view has yet to read the records that its inputs had. */
  hasCaughtUp(): boolean;
  /** The trial that is running, if any. Tasks run one at a time, so they share it. */
  readonly trial: { current: Trial | undefined };
}

/** Receives the failures of the steps that a row passes, instead of the view's error policy. See `output.ts`. */
export interface Trial {
  /** The first failure. The steps pass nothing on after it. */
  failure?: { readonly error: unknown };
  /** If set, no failure is noted, and a failed expression is null. */
  readonly ignoresFailures?: true;
}

/** What a step of a view does in one task. The optional methods mean the same as in the stream engine's `Operator`. */
export interface ViewOperator<Input> extends Pick<Operator, 'drain' | 'flush' | 'wakeAtMs'> {
  /** `side` is the index of the parent node that the input comes from. */
  process(input: Input, side: number): void;
}

const NO_ITEM = itemOf(null, undefined, null, 0);

/** What an operator of a view uses in one task. */
export class OperatorContext {
  readonly step: Step;
  /** The runtime for the operator's expressions. A failed expression gives null, and is handled when its row ends. */
  readonly runtime: Runtime;
  readonly #view: ViewGraph;
  #weight = 1;
  #hasFailed = false;
  /** The current row's failure, until it is handled. */
  #failure: { readonly error: unknown } | undefined;

  constructor(step: Step, view: ViewGraph) {
    this.step = step;
    this.runtime = { ...view.runtime, report: this.report };
    this.#view = view;
  }

  get store(): Store {
    return this.step.store;
  }

  get nowMs(): number {
    return Math.floor(this.step.environment.wallMs());
  }

  /** Call this before a row's expressions are evaluated. A row fails only once, and not again when it is deleted. */
  beginRow(weight: number): void {
    this.endRow();
    this.#weight = weight;
    this.#hasFailed = false;
  }

  /**
   * Hands a failure of the current row to the running trial, or else to the view's error policy. Returns false if a trial has failed, and
   * the row must not be passed on.
   * @throws QueryFailedError if the policy stops the view
   */
  endRow(): boolean {
    const trial = this.#view.trial.current;
    const failure = this.#failure;
    if (failure !== undefined) {
      this.#failure = undefined;
      if (trial === undefined && this.#weight > 0) this.fail(failure.error);
      if (trial !== undefined && !trial.ignoresFailures) trial.failure ??= failure;
    }
    return trial?.failure === undefined;
  }

  /** Applies the view's error policy. @throws QueryFailedError if that stops the view */
  fail(error: unknown): void {
    this.step.failed(error, NO_ITEM);
  }

  readonly report: Runtime['report'] = (error, row) => {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    // After an exchange, the record's position is one in an internal topic, and does not tell the user which row has failed.
    this.#failure = { error: this.#view.onError === 'skip' ? error : withRowValues(error, row) };
  };

  readonly emit = (row: Row, weight: number): void => {
    this.forward({ row, weight } satisfies Change);
  };

  forward(value: unknown): void {
    if (this.endRow()) this.step.forward(itemOf(null, undefined, value, 0));
  }
}

/**
 * Adds a node with a view's operator. An error that the operator throws stops the query whatever its error policy is. The operator may
 * have applied a part of its input, and the view would stay wrong.
 */
export function addNode<Input>(
  view: ViewGraph,
  spec: Omit<NodeSpec, 'create'>,
  create: (context: OperatorContext) => ViewOperator<Input>,
): Node {
  const createOperator = (step: Step): Operator => {
    if (spec.layout !== undefined) step.store.trackSize();
    const context = new OperatorContext(step, view);
    return adapted(create(context), context);
  };
  // Changes add up to the same rows in whatever order the partitions deliver them, so no task waits for event time.
  return view.graph.add({ ...spec, ignoresOrder: true, create: createOperator });
}

/** Returns the stream engine's form of an operator. Each call ends its last row. */
function adapted<Input>(operator: ViewOperator<Input>, context: OperatorContext): Operator {
  return {
    process(item, side) {
      try {
        operator.process(item.value as Input, side);
        context.endRow();
      } catch (error) {
        throw stopsTask(error) ? error : queryFailed(`The step '${context.step.name}' has failed`, error);
      }
    },
    ...(operator.drain && {
      drain(limit) {
        const hasMore = operator.drain?.(limit) ?? false;
        context.endRow();
        return hasMore;
      },
    }),
    ...(operator.flush && {
      flush() {
        operator.flush?.();
        context.endRow();
      },
    }),
    ...(operator.wakeAtMs && { wakeAtMs: operator.wakeAtMs.bind(operator) }),
  };
}

export function addSource({ graph }: ViewGraph, source: Source): Node {
  return graph.add({ kind: 'source', parents: [], source, create: (step) => ({ process: (item) => step.forward(item) }) });
}

/** Returns the error for a change that deletes more copies of a row than a step has received. */
export function unknownRowError(): FlotillaError {
  const advice = 'Every function in a view must give the same result for the same row. Fix that, and run CREATE OR REPLACE.';
  return new FlotillaError('QUERY_FAILED', `The view has to delete a row that it never had. ${advice}`);
}
