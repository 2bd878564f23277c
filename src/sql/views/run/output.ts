/**
 * Passes on the rows of a step with state. Each new row goes to the task's later steps as a *trial*. If one of them fails, the row is taken
 * back and held (see `held-rows.ts`), so that the null of a failed expression never leaves the task. A view that skips failures, or sets
 * them aside, makes no trials.
 */
import { messageOf } from '../../../base/errors.ts';
import { structuredValues } from '../../../streams/state/values.ts';
import type { Node, NodeSpec } from '../../../streams/topology/node.ts';
import { RowError } from '../../errors.ts';
import type { Row } from '../../types.ts';
import { digestOf, type KeyedChange, MAX_ROW_CHARS } from './changes.ts';
import { CORRECTION_MS, type HeldRow, HeldRows } from './held-rows.ts';
import { addNode, type OperatorContext, type Trial, type ViewGraph, type ViewOperator } from './operator.ts';

/** A step with state. */
export interface StatefulOperator extends ViewOperator<readonly KeyedChange[]> {
  /** Applies a row that {@link Output.tryInPlace} has held. */
  readonly release?: (id: string, row: Row | null) => void;
}

/** Adds the node of a step with state, whose operator passes its rows on through `output`. */
export function addStatefulNode(
  view: ViewGraph,
  spec: Omit<NodeSpec, 'create'>,
  create: (context: OperatorContext, output: Output) => StatefulOperator,
): Node {
  return addNode<readonly KeyedChange[]>(view, spec, (context) => {
    const output = new Output(context, view);
    const operator = create(context, output);
    return {
      process: (changes, side) => operator.process(changes, side),
      flush() {
        operator.flush?.();
        output.updateDeadline();
      },
      drain: (limit) => output.drain(limit, operator.release) || (operator.drain?.(limit) ?? false),
      wakeAtMs: () => Math.min(output.wakeAtMs, operator.wakeAtMs?.() ?? Number.POSITIVE_INFINITY),
    };
  });
}

export class Output {
  readonly #context: OperatorContext;
  readonly #view: ViewGraph;
  readonly #held: HeldRows;
  readonly #holdsFailures: boolean;
  /** When the view stops unless its failed rows are replaced first, in milliseconds since 1970. Infinity if it holds none. */
  #dueAtMs = Number.POSITIVE_INFINITY;

  constructor(context: OperatorContext, view: ViewGraph) {
    this.#context = context;
    this.#view = view;
    this.#held = new HeldRows(context.store);
    this.#holdsFailures = view.onError === 'fail';
    this.updateDeadline();
  }

  /** When {@link drain} has work. */
  get wakeAtMs(): number {
    return this.#holdsFailures || this.#held.isEmpty ? this.#dueAtMs : 0;
  }

  /** Adds copies of a row, or deletes them if `weight` is negative. */
  add(row: Row, weight: number): void {
    const held = this.#held.isEmpty ? undefined : this.#held.take(this.#idOf(row));
    const copies = weight + (held?.copies ?? 0);
    if (copies < 0) this.#context.emit(row, copies);
    const message = copies > 0 ? this.#tryRow(row, copies) : undefined;
    if (message !== undefined) this.#hold(this.#idOf(row), { row, copies, standIn: null, message, isUnreadable: false });
  }

  /**
   * Replaces the only row of an id. If the new row fails, the later steps keep the last one that did not. `unreadable` is the message of
   * a record that could not be read into the new row.
   */
  replace(id: string, oldRow: Row | null, row: Row | null, unreadable?: string): void {
    const held = this.#held.take(id);
    const standIn = held === undefined ? oldRow : held.standIn;
    if (unreadable !== undefined && this.#holdsFailures) {
      this.#hold(id, { row, copies: 1, standIn, message: unreadable, isUnreadable: true });
      return;
    }
    if (unreadable !== undefined) this.#context.fail(new RowError(unreadable));
    if (standIn !== null) this.#context.emit(standIn, -1);
    const message = row === null ? undefined : this.#tryRow(row, 1);
    if (message === undefined) return;
    // The stand-in has nulls if the view skipped failures when it was passed on.
    if (standIn !== null) this.#during({ ignoresFailures: true }, () => this.#context.emit(standIn, 1));
    this.#hold(id, { row, copies: 1, standIn, message, isUnreadable: false });
  }

  /**
   * For a step that computes the later steps itself: runs `compute` as the trial of an id's new row. Returns false if the row is held,
   * and the caller must keep its old result.
   */
  tryInPlace(id: string, row: Row | null, compute: () => void): boolean {
    this.#held.take(id);
    const message = this.#try(compute);
    if (message !== undefined) this.#hold(id, { row, copies: 1, standIn: null, message, isUnreadable: false });
    return message === undefined;
  }

  /** Call this after a flush, and not after each row, so that a row which fails again with each change does not postpone the stop. */
  updateDeadline(): void {
    this.#dueAtMs = this.#held.isEmpty ? Number.POSITIVE_INFINITY : Math.min(this.#dueAtMs, this.#context.nowMs + CORRECTION_MS);
  }

  /**
   * Stops the view if its held rows are due. After RESUME has let the view continue past failures, it releases up to `limit` of them
   * instead, and returns true if more are left. `releaseInPlace` is for the rows of {@link tryInPlace}.
   * @throws QueryFailedError
   */
  drain(limit: number, releaseInPlace?: (id: string, row: Row | null) => void): boolean {
    this.updateDeadline();
    if (this.#context.nowMs < this.wakeAtMs) return false;
    if (this.#holdsFailures) {
      // The corrections may be anywhere in the backlog of a view that is being built.
      if (!this.#view.hasCaughtUp()) this.#dueAtMs = this.#context.nowMs + CORRECTION_MS;
      else for (const [, { message }] of this.#held.first(1)) this.#context.fail(new RowError(message));
      return false;
    }
    for (const [id, { row, copies, standIn, message, isUnreadable }] of this.#held.first(limit)) {
      this.#held.take(id);
      if (isUnreadable) this.#context.fail(new RowError(message));
      if (standIn !== null) this.#context.emit(standIn, -1);
      if (releaseInPlace !== undefined) releaseInPlace(id, row);
      else if (row !== null) this.#context.emit(row, copies);
    }
    this.updateDeadline();
    return !this.#held.isEmpty;
  }

  /** Passes on copies of a row. If that fails, it takes them back, and returns the failure's message. */
  #tryRow(row: Row, copies: number): string | undefined {
    const message = this.#try(() => this.#context.emit(row, copies));
    // A step may have made other rows from this one before it failed. The delete reaches the same rows, and fails at the same point.
    if (message !== undefined) this.#try(() => this.#context.emit(row, -copies));
    return message;
  }

  #try(work: () => void): string | undefined {
    const trial: Trial | undefined = this.#holdsFailures ? {} : undefined;
    this.#during(trial, work);
    return trial?.failure && messageOf(trial.failure.error);
  }

  #during(trial: Trial | undefined, work: () => void): void {
    // A failure of the step's own expressions is no part of the trial.
    this.#context.endRow();
    this.#view.trial.current = trial;
    try {
      work();
      this.#context.endRow();
    } finally {
      this.#view.trial.current = undefined;
    }
  }

  #hold(id: string, held: HeldRow): void {
    if (structuredValues.encode(held.row).length > MAX_ROW_CHARS) this.#context.fail(new RowError(held.message));
    this.#held.add(id, held);
  }

  #idOf(row: Row): string {
    return digestOf(structuredValues.encode(row), this.#context.runtime.host);
  }
}
