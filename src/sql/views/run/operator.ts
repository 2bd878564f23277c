/** Connects the operators of a view to the nodes of the stream engine. */
import { FlotillaError } from '../../../base/errors.ts';
import type { Graph } from '../../../streams/dsl/graph.ts';
import type { Store } from '../../../streams/state/store.ts';
import { type Policy, stopsTask } from '../../../streams/task/policy.ts';
import { itemOf } from '../../../streams/topology/item.ts';
import type { Node, NodeSpec, Operator, Source, Step } from '../../../streams/topology/node.ts';
import type { Runtime } from '../../expressions/checked.ts';
import { queryFailed } from '../../topology/context.ts';
import { withRowValues } from '../../topology/error-policy.ts';
import type { Row } from '../../types.ts';
import type { Change } from './changes.ts';
import { ProvisionalFailures } from './provisional-failures.ts';

/** What is needed to add a view's nodes to a topology. */
export interface ViewGraph {
  readonly graph: Graph;
  /** The functions and settings for the view's expressions. */
  readonly runtime: Omit<Runtime, 'report'>;
  /** The number of tasks of each step with state. */
  readonly partitions: number;
  readonly onError: Policy;
  /** While an operator passes on rows that come from aggregates, this has its failures, to which the following steps add theirs. */
  readonly provisional: { current: ProvisionalFailures | undefined };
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
  /** Set if a failure of the current row is provisional. */
  #provisional: ProvisionalFailures | undefined;
  #groupId: string | undefined;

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
    this.#provisional = undefined;
    this.#groupId = undefined;
  }

  /** Like {@link beginRow}, for a step that evaluates a row again when it is deleted, and so can take back a provisional failure. */
  beginDerivedRow(weight: number): void {
    this.beginRow(weight);
    this.#provisional = this.#view.provisional.current;
  }

  /** Like {@link beginRow}, for the new row of a group. It takes back the failure of the group's old row. */
  beginGroup(id: string): void {
    this.beginDerivedRow(1);
    this.#provisional?.forgetGroup(id);
    this.#groupId = id;
  }

  /** Applies the view's error policy if the current row has failed. @throws QueryFailedError if that stops the view */
  endRow(): void {
    if (this.#failure === undefined) return;
    const { error } = this.#failure;
    this.#failure = undefined;
    if (this.#provisional === undefined) {
      if (this.#weight > 0) this.step.failed(error, NO_ITEM);
    } else if (this.#groupId === undefined) this.#provisional.addRow(this.#weight, error);
    else this.#provisional.addGroup(this.#groupId, error);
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
    this.endRow();
    this.step.forward(itemOf(null, undefined, value, 0));
  }
}

/**
 * Adds a node with a view's operator. An error that the operator throws stops the query whatever its error policy is. The operator may
 * have applied a part of its input, and the view would stay wrong. `isProvisional` marks a node with a store whose rows come from
 * aggregates.
 */
export function addNode<Input>(
  view: ViewGraph,
  { isProvisional = false, ...spec }: Omit<NodeSpec, 'create'> & { readonly isProvisional?: boolean },
  create: (context: OperatorContext) => ViewOperator<Input>,
): Node {
  const createOperator = (step: Step): Operator => {
    if (spec.layout !== undefined) step.store.trackSize();
    const context = new OperatorContext(step, view);
    const operator = adapted(create(context), context);
    return isProvisional ? withProvisionalFailures(operator, context, view) : operator;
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

/** Collects the provisional failures of an operator's rows, and applies the error policy to those that become final. */
function withProvisionalFailures(operator: Operator, context: OperatorContext, { provisional }: ViewGraph): Operator {
  const failures = new ProvisionalFailures(context.store, () => context.nowMs);
  const collecting = <Result>(work: () => Result): Result => {
    provisional.current = failures;
    try {
      return work();
    } finally {
      provisional.current = undefined;
    }
  };
  return {
    process: (item, side) => collecting(() => operator.process(item, side)),
    flush: () => collecting(() => operator.flush?.()),
    drain(limit) {
      const error = failures.takeFinal();
      if (error !== undefined) context.step.failed(error, NO_ITEM);
      return collecting(() => operator.drain?.(limit) ?? false);
    },
    wakeAtMs: () => Math.min(failures.dueAtMs, operator.wakeAtMs?.() ?? Number.POSITIVE_INFINITY),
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
