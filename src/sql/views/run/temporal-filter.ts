/**
 * Maintains a filter whose conditions read the clock.
 *
 * The operator finds the moments at which a row's conditions can change, by a binary search for each threshold. It stores the row under the
 * next such moment, in the multiset `w`, and forgets the row once none is left. The counter `clock` is the time up to which those moments
 * have been handled. It never goes back, so a row that is deleted is found where it was stored, whatever the workers' clocks do.
 */
import { TIME_CHARS, timeAt, timeText } from '../../../streams/state/keys.ts';
import type { Counter } from '../../../streams/state/store.ts';
import { compileCondition } from '../../expressions/compile.ts';
import { allOf } from '../../relational/filters.ts';
import type { Row } from '../../types.ts';
import type { TemporalFilterStep } from '../plan/steps.ts';
import type { KeyedChange, RowCodec } from './changes.ts';
import { Multisets } from './multisets.ts';
import type { OperatorContext, ViewOperator } from './operator.ts';
import type { Output } from './output.ts';

/** The end of the time that is searched, which is in the year 2248. */
const END_OF_TIME_MS = 2 ** 43;
const WAITING = 'waiting';

type Condition = (row: Row) => boolean;

export class TemporalFilter implements ViewOperator<readonly KeyedChange[]> {
  readonly #context: OperatorContext;
  readonly #output: Output;
  readonly #codec: RowCodec;
  readonly #passes: Condition;
  readonly #thresholds: readonly Condition[];
  readonly #rows: Multisets;
  readonly #clock: Counter;
  /** The time that now() returns in the conditions. */
  #assumedMs = 0;
  /** No stored row is due before this time. */
  #nextDueMs = 0;

  constructor(context: OperatorContext, output: Output, { conditions, thresholds }: TemporalFilterStep, codec: RowCodec) {
    const runtime = { ...context.runtime, host: { ...context.runtime.host, wallMs: () => this.#assumedMs } };
    this.#context = context;
    this.#output = output;
    this.#codec = codec;
    this.#passes = compileCondition(allOf(conditions), runtime);
    this.#thresholds = thresholds.map((threshold) => compileCondition(threshold, { ...runtime, report: () => {} }));
    this.#rows = new Multisets(context.store, 'w');
    this.#clock = context.store.counter('clock');
  }

  process(changes: readonly KeyedChange[]): void {
    this.#advanceClock(Math.min(this.#context.nowMs, this.#nextDueMs - 1));
    for (const { id, text, weight } of changes) {
      const row = this.#codec.decode(text);
      const moments = this.#momentsOf(row);
      this.#context.beginRow(weight);
      if (this.#passesAt(row, moments, this.#clock.value)) this.#output.add(row, weight);
      this.#storeUntilNextMoment({ id, text, weight }, moments);
    }
  }

  /** Handles the rows whose moments have come. The task passes no record until this has returned false. */
  drain(limit: number): boolean {
    const nowMs = Math.max(this.#context.nowMs, this.#clock.value);
    for (let handled = 0; handled < limit; handled++) {
      const entry = this.#rows.first(WAITING);
      this.#nextDueMs = entry === undefined ? Number.POSITIVE_INFINITY : timeAt(entry.key, 0);
      if (entry === undefined || this.#nextDueMs > nowMs) return false;
      const dueMs = this.#nextDueMs;
      this.#advanceClock(dueMs);
      this.#rows.put(WAITING, { ...entry, count: 0 });
      const row = this.#codec.decode(entry.text);
      const moments = this.#momentsOf(row);
      this.#context.beginRow(-1);
      const change = Number(this.#passesAt(row, moments, dueMs)) - Number(this.#passesAt(row, moments, dueMs - 1));
      if (change !== 0) this.#output.add(row, change * entry.count);
      this.#storeUntilNextMoment({ id: entry.key.slice(TIME_CHARS), text: entry.text, weight: entry.count }, moments);
    }
    return true;
  }

  wakeAtMs(): number {
    return this.#nextDueMs;
  }

  #advanceClock(ms: number): void {
    this.#clock.value = Math.max(this.#clock.value, ms);
  }

  #storeUntilNextMoment({ id, text, weight }: KeyedChange, moments: readonly number[]): void {
    const dueMs = moments.find((moment) => moment > this.#clock.value);
    if (dueMs === undefined) return;
    this.#rows.add(WAITING, timeText(dueMs) + id, text, weight);
    this.#nextDueMs = Math.min(this.#nextDueMs, dueMs);
  }

  /**
   * Whether the row passes at a time. The conditions are evaluated at the row's last moment up to that time, so that the answer is the same
   * throughout a period even where the calendar jumps, as it does with months and time zones.
   */
  #passesAt(row: Row, moments: readonly number[], ms: number): boolean {
    return this.#evaluateAt(this.#passes, row, moments.findLast((moment) => moment <= ms) ?? 0);
  }

  /** Returns the times at which a threshold changes for this row, in order. They do not depend on the clock. */
  #momentsOf(row: Row): number[] {
    const moments: number[] = [];
    for (const threshold of this.#thresholds) {
      const atFirst = this.#evaluateAt(threshold, row, 0);
      if (this.#evaluateAt(threshold, row, END_OF_TIME_MS) === atFirst) continue;
      let lastUnchanged = 0;
      for (let span = END_OF_TIME_MS / 2; span >= 1; span /= 2)
        if (this.#evaluateAt(threshold, row, lastUnchanged + span) === atFirst) lastUnchanged += span;
      moments.push(lastUnchanged + 1);
    }
    return moments.sort((a, b) => a - b);
  }

  #evaluateAt(condition: Condition, row: Row, ms: number): boolean {
    this.#assumedMs = ms;
    return condition(row);
  }
}
