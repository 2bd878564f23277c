/**
 * Computes an aggregate over each row's frame. A frame that only grows keeps a running total. A sliding frame is combined from a segment
 * tree, whose blocks are computed on first use. Nothing is subtracted, so a sum of doubles keeps no rounding error from rows that have left
 * the frame.
 */
import { columnAt } from '../../binding/fields.ts';
import { compileRow } from '../../execution/evaluation.ts';
import type { AggregateCall, OverCall } from '../../relational/steps.ts';
import type { Row, Value } from '../../types.ts';
import { type AggregateState, Aggregator } from './aggregator.ts';
import type { Execution, Work } from './execution.ts';
import { ADVICE, compileFrame, type OverPartition, type RowRange } from './frames.ts';
import { sizeOf } from './sizes.ts';

/**
 * The aggregates that can use the segment tree: their states have a fixed size, and merging neither changes nor shares the second state.
 * All other aggregates add up each frame row by row.
 */
const MERGEABLE = /^(?:COUNT|SUM|AVG|MIN|MAX|BOOL_AND|BOOL_OR|EVERY|VARIANCE|STDDEV|(?:VAR|STDDEV)_(?:POP|SAMP))$/;
/** The fan-out of the segment tree: each block aggregates this many rows, or this many smaller blocks. */
const FANOUT = 8;

/**
 * Computes one aggregate with OVER, one partition at a time. The cached blocks belong to the current partition, and `fill` releases them at
 * its end.
 */
export class FrameAggregate {
  readonly #run: Execution;
  readonly #totals: Aggregator;
  readonly #frameOf: (partition: OverPartition, at: number) => RowRange[];
  /**
   * Evaluates a row's arguments once, in advance. It is set for a sliding frame, which adds each row many times, so that an error in an
   * argument is counted only once.
   */
  readonly #argsOf: ((row: Row) => Row) | undefined;
  readonly #usesBlocks: boolean;
  /** The computed blocks of the segment tree, keyed by the sum of their start and end, which is unique. */
  readonly #blocks = new Map<number, AggregateState>();

  constructor({ call, isDistinct }: AggregateCall, over: OverCall, run: Execution) {
    const moves = over.frame.from.kind !== 'unbounded' || over.frame.exclusion !== undefined;
    const args = call.args.map((arg, at) => (moves && arg.kind !== 'literal' ? columnAt(at, arg.type) : arg));
    this.#run = run;
    this.#totals = new Aggregator([{ call: { ...call, args }, isDistinct }], run, ADVICE);
    this.#frameOf = compileFrame(over, run);
    this.#argsOf = moves ? compileRow(call.args, run.runtime) : undefined;
    this.#usesBlocks = moves && !isDistinct && MERGEABLE.test(call.name) && !run.runtime.functions.get(call.name)?.isOwn;
  }

  *fill(partition: OverPartition, place: number): Work {
    const totals = this.#totals;
    const { inputs, bytes } = yield* this.#inputsOf(partition);
    let total = totals.start();
    let last: RowRange[] = [];
    let result: Value | undefined;
    for (const [at, row] of partition.rows.entries()) {
      const spans = this.#frameOf(partition, at);
      const growth = growthOf(last, spans);
      if (growth === undefined) {
        totals.release(total);
        total = totals.start();
      }
      for (const span of growth ?? spans) yield* this.#add(total, inputs, span, this.#usesBlocks ? inputs.length : 1);
      if (result === undefined || growth?.length !== 0) {
        result = totals.results(total)[0] as Value;
        this.#run.hold(sizeOf(result), ADVICE);
      }
      row[place] = result;
      last = spans;
      yield;
    }
    for (const each of [total, ...this.#blocks.values()]) totals.release(each);
    this.#blocks.clear();
    this.#run.hold(-bytes, ADVICE);
  }

  *#inputsOf({ rows }: OverPartition): Work<{ inputs: readonly Row[]; bytes: number }> {
    if (this.#argsOf === undefined) return { inputs: rows, bytes: 0 };
    const inputs: Row[] = [];
    let bytes = 0;
    for (const row of rows) {
      const args = this.#argsOf(row);
      const size = sizeOf(args);
      this.#run.hold(size, ADVICE);
      bytes += size;
      inputs.push(args);
      yield;
    }
    return { inputs, bytes };
  }

  /** Adds the rows of the span to `total`, using the largest blocks that fit, of at most `maxSize` rows each. */
  *#add(total: AggregateState, inputs: readonly Row[], [from, to]: RowRange, maxSize: number): Work {
    for (let at = from; at < to;) {
      let size = 1;
      while (size * FANOUT <= Math.min(maxSize, to - at) && at % (size * FANOUT) === 0) size *= FANOUT;
      if (size > 1) this.#totals.include(total, this.#blocks.get(2 * at + size) ?? (yield* this.#block(inputs, at, size)));
      else {
        this.#totals.read(inputs[at] as Row);
        this.#totals.add(total);
      }
      at += size;
      if (!this.#usesBlocks) yield;
    }
  }

  *#block(inputs: readonly Row[], from: number, size: number): Work<AggregateState> {
    const block = this.#totals.start();
    yield* this.#add(block, inputs, [from, from + size], size / FANOUT);
    this.#blocks.set(2 * from + size, block);
    yield;
    return block;
  }
}

/** Returns the rows that were appended to a frame since the previous row. Returns undefined if the frame has changed in any other way. */
function growthOf(before: RowRange[], after: RowRange[]): RowRange[] | undefined {
  const [old] = before;
  const [now] = after;
  if (old === undefined) return after;
  if (now === undefined || before.length + after.length > 2 || now[0] !== old[0] || now[1] < old[1]) return undefined;
  return now[1] === old[1] ? [] : [[old[1], now[1]]];
}
