/** The state that the steps of one run share, and the loop that runs their work in time slices. */

import { throwIfAborted } from '../../../base/abort.ts';
import { FlotillaError, messageOf, sentenceOf } from '../../../base/errors.ts';
import { SKIP_ADVICE, skipsFailures, withRowValues } from '../../execution/error-policy.ts';
import type { Checked, Runtime } from '../../expressions/checked.ts';
import { compileCondition } from '../../expressions/compile.ts';
import { takeResultBytes } from '../../expressions/row-budget.ts';
import type { Registry } from '../../formats/layout.ts';
import type { Functions, Host } from '../../functions/definition.ts';
import { FieldNotes } from '../../guess/notes.ts';
import { allOf } from '../../relational/filters.ts';
import type { StatementContext } from '../../statements/context.ts';
import type { DialectName, Row } from '../../types.ts';
import type { MemoryBudget, PullDataSource } from '../data.ts';
import { withOwnTexts } from './string-copies.ts';

/** The rows of a step, in batches that are never empty. */
export type Batches = AsyncIterable<Row[]>;
/**
 * Synchronous work as a generator, so that it can be paused between small pieces. Each piece yields a result row, or undefined if it
 * produced none.
 */
export type Work<Result = void> = Generator<Row | undefined, Result>;

/** How long a query runs before it gives other work a turn. */
const TURN_MS = 5;
/** How much work a query does between two checks of the clock, to see whether it should yield. One operator applied to one row costs 1. */
export const CLOCK_COST = 256;
/** Reading or buffering this many bytes counts as one unit of work towards the next check of the clock (see `CLOCK_COST`). */
export const BYTES_PER_COST = 256;
const MAX_BATCH_ROWS = 1_024;
/** A batch ends with the row whose computed values take it above this size. */
const MAX_BATCH_BYTES = 8 << 20;

/** Estimates the cost of evaluating the expressions for one row. A function may take any time, so a call costs a full CLOCK_COST. */
export function costOf(expressions: readonly Checked[]): number {
  let cost = 1;
  for (const node of expressions) {
    if (node.kind === 'call' || node.kind === 'like' || cost >= CLOCK_COST) return CLOCK_COST;
    cost += node.kind === 'column' || node.kind === 'literal' ? 1 : costOf(node.args);
  }
  return cost;
}

/**
 * Returns a runtime that reports no failures and whose clock is frozen. Conditions can be evaluated with it in advance to choose what is
 * read.
 */
export function quietRuntimeOf({ functions, settings, host }: StatementContext): Runtime {
  const now = host.wallMs();
  const frozen: Host = { wallMs: () => now, uint32: () => host.uint32(), md5: (bytes) => host.md5(bytes) };
  return { functions, settings, host: frozen, report: () => {} };
}

/**
 * The shared state of one run of a pull query. It stops at a failed row or counts it, tracks memory against the query's limit, and yields
 * to the event loop every TURN_MS. Memory is reserved for the peak: bytes that a step releases are reused by later steps, and not returned
 * to the worker. After `stop` or an abort, the run returns no further batch.
 */
export class Execution {
  readonly data: PullDataSource;
  readonly registry: Registry;
  readonly signal: AbortSignal;
  readonly notes = new FieldNotes();
  failedRows = 0;
  firstFailure: string | undefined;
  /** The runtime for expressions, which handles the rows that fail. `quietRuntime` ignores them. */
  runtime: Runtime;
  quietRuntime: Runtime;
  readonly dialect: DialectName;
  /** For each topic that is being read, a function that names the record of a row, if the row is one of that topic's. */
  readonly recordFinders: ((row: Row) => string | undefined)[] = [];
  readonly skipsFailures: boolean;
  /** The error of a row that has just failed. The query stops with it after the rows before that one. */
  #failure: FlotillaError | undefined;
  readonly #memory: MemoryBudget;
  #heldBytes = 0;
  #takenBytes = 0;
  /** The size of the values that were computed for the last batch. */
  #filledBytes = 0;
  /** True if the row that is being processed has already reported a failure, so that it counts only once in `failedRows`. */
  #hasFailed = false;
  #stop: FlotillaError | undefined;
  #budget = CLOCK_COST;
  #turnEndMs: number;

  constructor(context: StatementContext, dialect: DialectName, data: PullDataSource, memory: MemoryBudget, signal: AbortSignal) {
    this.data = data;
    this.registry = context.topics.registry;
    this.signal = signal;
    this.dialect = dialect;
    this.skipsFailures = skipsFailures(dialect, context.settings);
    this.quietRuntime = { ...quietRuntimeOf(context), onTruncatedTime: this.notes.truncationListenerIn(dialect) };
    this.runtime = { ...this.quietRuntime, report: (error, row) => this.#report(error, row), compact: withOwnTexts };
    this.#memory = memory;
    this.#turnEndMs = data.nowMs() + TURN_MS;
  }

  /** Replaces the functions that expressions compiled from now on can call. */
  setFunctions(functions: Functions): void {
    this.runtime = { ...this.runtime, functions };
    this.quietRuntime = { ...this.quietRuntime, functions };
  }

  /** Returns a test for all of the conditions. */
  testOf(conditions: readonly Checked[], runtime = this.runtime): (row: Row) => boolean {
    return conditions.length === 0 ? () => true : compileCondition(allOf(conditions), runtime);
  }

  /**
   * Counts bytes against the query's memory limit, or releases them if the number is negative. `advice` is added to the error if the limit
   * is exceeded.
   */
  hold(bytes: number, advice: string): void {
    this.spend(Math.abs(bytes) / BYTES_PER_COST);
    this.#heldBytes += bytes;
    if (this.#heldBytes <= this.#takenBytes) return;
    try {
      this.#memory.take(this.#heldBytes - this.#takenBytes);
    } catch (cause) {
      if (!(cause instanceof FlotillaError) || cause.code !== 'QUERY_FAILED') throw cause;
      throw new FlotillaError('QUERY_FAILED', `${cause.message} ${advice}`, { cause });
    }
    this.#takenBytes = this.#heldBytes;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Fails the query before it returns another batch. An expression cannot do that by throwing, since its error becomes a null. */
  stop(error: FlotillaError): void {
    this.#stop ??= error;
  }

  throwIfStopped(): void {
    throwIfAborted(this.signal);
    const error = this.#stop ?? this.#failure;
    if (error !== undefined) throw error;
  }

  /** Counts extra work, so that the query checks sooner whether it should yield to the event loop. See `CLOCK_COST`. */
  spend(cost: number): void {
    this.#budget -= cost;
  }

  /**
   * Runs `work` and collects its rows into batches, yielding to the event loop every TURN_MS. `cost` is the estimated work of one step of
   * the iterator.
   */
  async *batchesOf(work: Iterator<Row | undefined, unknown>, cost: number): Batches {
    for (let isDone = false; !isDone;) {
      const rows: Row[] = [];
      const end = this.#fill(rows, work, cost);
      isDone = end === 'done';
      // The rows before a failed one are passed on, because they may be all that a LIMIT needs.
      const failure = this.#failure;
      this.#failure = undefined;
      this.throwIfStopped();
      // Each step of a plan keeps its last batch, so large rows count against the query's memory while they are passed on.
      const heldBytes = this.#filledBytes > MAX_BATCH_BYTES ? this.#filledBytes : 0;
      if (heldBytes > 0) this.hold(heldBytes, 'Compute smaller values.');
      if (rows.length > 0) yield rows;
      if (heldBytes > 0) this.hold(-heldBytes, '');
      if (failure !== undefined) throw failure;
      if (end === 'due') await this.#pause();
    }
  }

  #fill(rows: Row[], work: Iterator<Row | undefined, unknown>, cost: number): 'done' | 'full' | 'due' {
    takeResultBytes();
    this.#filledBytes = 0;
    while (rows.length < MAX_BATCH_ROWS && this.#filledBytes <= MAX_BATCH_BYTES) {
      this.#hasFailed = false;
      const { done, value } = work.next();
      if (done || this.#failure !== undefined) return 'done';
      const bytes = takeResultBytes();
      if (value !== undefined) {
        rows.push(value);
        this.#filledBytes += bytes;
      }
      this.#budget -= cost;
      if (this.#budget > 0) continue;
      this.#budget = CLOCK_COST;
      if (this.signal.aborted || this.data.nowMs() >= this.#turnEndMs) return 'due';
    }
    return 'full';
  }

  async #pause(): Promise<void> {
    await this.data.yield();
    throwIfAborted(this.signal);
    this.#turnEndMs = this.data.nowMs() + TURN_MS;
  }

  /** Counts a row that is left out although other failures stop the query. */
  countSkipped(error: unknown): void {
    if (!this.#hasFailed) this.failedRows++;
    this.#hasFailed = true;
    this.firstFailure ??= messageOf(error);
  }

  #report(error: unknown, row: Row | undefined): void {
    if (this.skipsFailures) this.countSkipped(error);
    else this.#failure ??= new FlotillaError('QUERY_FAILED', `${this.#describe(error, row)} ${SKIP_ADVICE}`, { cause: error });
  }

  #describe(error: unknown, row: Row | undefined): string {
    const [record] = row === undefined ? [] : this.recordFinders.flatMap((find) => find(row) ?? []);
    return record === undefined ? sentenceOf(withRowValues(error, row)) : `${record} has failed: ${sentenceOf(error)}`;
  }
}

/** A step that takes batches. It does no I/O and never waits, so {@link drive} alone decides when it runs. */
export interface Operator<Input = readonly Row[]> {
  /** The estimated work for one yield of the operator's generators, which is usually one row. See `CLOCK_COST` for the unit. */
  readonly cost: number;
  take(input: Input): Work;
  /** Runs after the last batch. */
  finish?(): Work;
}

export async function* drive<Input>(inputs: AsyncIterable<Input>, operator: Operator<Input>, run: Execution): Batches {
  for await (const input of inputs) yield* run.batchesOf(operator.take(input), operator.cost);
  if (operator.finish !== undefined) yield* run.batchesOf(operator.finish(), operator.cost);
}

export function forEachRow(cost: number, change: (row: Row) => Row | undefined): Operator {
  return { cost, take: (rows) => mapRows(rows, change) };
}

function* mapRows(rows: readonly Row[], change: (row: Row) => Row | undefined): Work {
  for (const row of rows) yield change(row);
}

/** Calls `take` for each row of the input, and yields to the event loop regularly. */
export async function consume(input: Batches, cost: number, take: (row: Row) => void, run: Execution): Promise<void> {
  const operator = forEachRow(cost, (row) => void take(row));
  for await (const _ of drive(input, operator, run));
}
