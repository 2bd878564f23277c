/**
 * Derives from a scan's conditions which records or keys it needs. The bounds may include rows that do not match, but never exclude one
 * that does.
 */

import type { Extent } from '../../admin/scans.ts';
import { isInteger } from '../../values/scalars.ts';
import { columnsIn, firstColumnOf, lookupColumnsOf } from '../catalog/source.ts';
import { keyOf } from '../execution/keys.ts';
import { canonicalizerFor } from '../expressions/canonical.ts';
import type { Checked, Comparison, Runtime } from '../expressions/checked.ts';
import { SORTED_APART } from '../expressions/code-points.ts';
import { compileItem } from '../expressions/compile.ts';
import { MIRRORED } from '../expressions/compile-conditions.ts';
import { constantOf } from '../expressions/literals.ts';
import { columnsOf } from '../expressions/walk.ts';
import type { InclusiveRange, TableRange } from '../pull/data.ts';
import { tupleIdentityOf } from '../pull/identities.ts';
import type { Row, Value } from '../types.ts';
import { conjunctsIn } from './filters.ts';
import type { ScanStep } from './steps.ts';

/** The most keys that a query looks up one by one. A query that names more scans the table. */
export const MAX_KEYS = 10_000;
const ROWTIME = 0;
const ROWPARTITION = 1;
const ROWOFFSET = 2;
const ALL: InclusiveRange = { from: 0, to: Number.MAX_SAFE_INTEGER };

/** The partitions, offsets, times, keys and windows that can match the conditions of one scan. */
export class ScanBounds {
  readonly #scan: ScanStep;
  readonly #runtime: Runtime;

  /** `runtime` evaluates constants, and must not report failures. Conditions with a subquery that has not run yet are ignored. */
  constructor(scan: ScanStep, runtime: Runtime) {
    this.#scan = scan;
    this.#runtime = runtime;
  }

  /** Returns the range of record timestamps that can match. It is unlimited if the stream takes its ROWTIME from a TIMESTAMP column. */
  times(): InclusiveRange {
    return this.#scan.source.timestamp === undefined ? this.#spanOf(this.#scan.conditions, ROWTIME) : ALL;
  }

  /** The part of a stream's topic that can match. */
  extent(): Extent {
    const offsets = this.#spanOf(this.#scan.conditions, ROWOFFSET);
    return {
      partitions: this.#partitions(),
      fromOffset: offsets.from || undefined,
      toOffset: offsets.to === ALL.to ? undefined : Math.max(0, offsets.to + 1),
      fromTime: this.times().from || undefined,
    };
  }

  /** The keys of a table that can match, each once and without a window. Undefined if the conditions name none. */
  keys(): Value[] | undefined {
    // Gives up on key types in which equal values can have different text, such as JSON. A lookup by key could miss the stored spelling.
    // A view stores equal keys under one id.
    const { source } = this.#scan;
    const columns = lookupColumnsOf(source);
    if (columns.length === 0 || (!source.isView && columns.some(({ type }) => canonicalizerFor(type)))) return undefined;
    const tuples = this.#tuplesOf(this.#scan.conditions);
    if (tuples === undefined || tuples.length < 2) return tuples?.map(keyOf);
    const identity = tupleIdentityOf(columns.map(({ type }) => type));
    return Array.from(new Map(tuples.map((tuple) => [identity(tuple), tuple])).values(), keyOf);
  }

  /** Returns the range of window start times that can match. Undefined if the table has no windows, or the conditions do not limit them. */
  windows(): InclusiveRange | undefined {
    const { source, conditions } = this.#scan;
    if (source.window === undefined) return undefined;
    const first = firstColumnOf(source);
    const starts = this.#spanOf(conditions, first - 2);
    const ends = this.#spanOf(conditions, first - 1);
    // Only fixed-size windows let a bound on the end limit the start. Sessions and calendar windows vary in length.
    const sizeMs = source.window.calendar === undefined ? source.window.sizeMs : undefined;
    const from = Math.max(starts.from, sizeMs === undefined ? 0 : ends.from - sizeMs);
    const to = Math.min(starts.to, ends.to === ALL.to ? ALL.to : ends.to - (sizeMs ?? 0));
    return from === ALL.from && to === ALL.to ? undefined : { from, to };
  }

  /** The part of a table that can match. */
  range(): TableRange {
    const { source, conditions } = this.#scan;
    const [key, other] = columnsIn(source, 'key');
    const tests = key?.type.kind === 'STRING' && key.type.native === undefined && other === undefined && !key.isHidden ? conditions : [];
    const bounds = tests.flatMap((condition) => this.#comparisonOf(condition, firstColumnOf(source)) ?? []);
    const endOf = (sign: string) =>
      bounds.find(
        ({ operator, value }) => operator !== '<>' && operator[0] === sign && typeof value === 'string' && !SORTED_APART.test(value),
      );
    return { from: endOf('>')?.value as string | undefined, to: endOf('<')?.value as string | undefined, span: this.windows() };
  }

  #partitions(): number[] | undefined {
    const own = this.#scan.conditions.filter((condition) => {
      const places = columnsOf(condition);
      return places.size === 1 && places.has(ROWPARTITION) && this.#canRun(condition);
    });
    if (own.length === 0) return undefined;
    const tests = own.map((condition) => compileItem(condition, this.#runtime));
    const all = Array.from({ length: this.#scan.partitions }, (_, partition) => partition);
    return all.filter((partition) => tests.every((test) => test([null, partition]) === true));
  }

  /** Returns the range that the conditions allow for a column of non-negative integers. `from` exceeds `to` if no value can match. */
  #spanOf(conditions: readonly Checked[], place: number): InclusiveRange {
    let { from, to } = ALL;
    for (const condition of conditions) {
      const span = this.#spanOfOne(condition, place);
      from = Math.max(from, span.from);
      to = Math.min(to, span.to);
    }
    return { from: Math.min(from, ALL.to), to };
  }

  #spanOfOne(condition: Checked, place: number): InclusiveRange {
    const hullOf = (spans: readonly InclusiveRange[]) =>
      spans.reduce((a, b) => ({ from: Math.min(a.from, b.from), to: Math.max(a.to, b.to) }), { from: ALL.to, to: -1 });
    if (condition.kind === 'or') return hullOf(condition.args.map((arg) => this.#spanOf(conjunctsIn(arg), place)));
    const values = this.#valuesOf(condition, place);
    if (values !== undefined) return hullOf(values.map((value) => ({ from: Number(value), to: Number(value) })));
    const { operator, value } = this.#comparisonOf(withoutWidening(condition), place) ?? {};
    if (typeof value !== 'number' || Number.isNaN(value)) return ALL;
    if (operator === '>' || operator === '>=') return { from: operator === '>' ? Math.floor(value) + 1 : Math.ceil(value), to: ALL.to };
    return operator === '<' || operator === '<=' ? { from: 0, to: operator === '<' ? Math.ceil(value) - 1 : Math.floor(value) } : ALL;
  }

  #tuplesOf(conditions: readonly Checked[]): Row[] | undefined {
    for (const condition of conditions) {
      const choices = condition.kind === 'or' ? condition.args.map((arg) => this.#tuplesOf(conjunctsIn(arg))) : [undefined];
      if (choices.reduce((count, tuples) => count + (tuples?.length ?? MAX_KEYS + 1), 0) <= MAX_KEYS) return (choices as Row[][]).flat();
    }
    const { source } = this.#scan;
    let tuples: Row[] = [[]];
    for (const { at } of lookupColumnsOf(source)) {
      const lists = conditions.map((condition) => this.#valuesOf(condition, firstColumnOf(source) + at));
      const [values] = lists.filter((list) => list !== undefined).sort((a, b) => a.length - b.length);
      if (values === undefined || tuples.length * values.length > MAX_KEYS) return undefined;
      tuples = tuples.flatMap((tuple) => values.map((value) => [...tuple, value]));
    }
    return tuples;
  }

  /** Returns the values that `=`, IN and OR allow for a column, or undefined if the condition does not limit it to a list. */
  #valuesOf(condition: Checked, place: number): Value[] | undefined {
    if (condition.kind === 'or') {
      const lists = condition.args.map((arg) => this.#valuesOf(arg, place));
      return lists.every((list) => list !== undefined) ? lists.flat() : undefined;
    }
    const narrow = withoutWidening(condition);
    if (narrow !== condition) {
      const values = this.#valuesOf(narrow, place);
      // Accepts only 32-bit integers, which fit the column whatever its integer type is.
      return values?.every((value) => isInteger(value, 32) && !Object.is(value, -0)) ? values : undefined;
    }
    const compared = condition.kind === '=' ? this.#comparisonOf(condition, place) : undefined;
    const isList = condition.kind === 'in' && isColumn(condition.args[0], place);
    const values = isList ? condition.args.slice(1).map((item) => this.#constantOf(item)) : [compared?.value];
    return values.every((value) => value !== undefined) ? values.filter((value) => value !== null) : undefined;
  }

  /** Reads a condition as `column operator constant`. */
  #comparisonOf(condition: Checked, place: number): { operator: Comparison; value: Value | undefined } | undefined {
    if (!Object.hasOwn(MIRRORED, condition.kind) || !('args' in condition)) return undefined;
    const operator = condition.kind as Comparison;
    const [left, right] = condition.args as [Checked, Checked];
    if (isColumn(left, place)) return { operator, value: this.#constantOf(right) };
    return isColumn(right, place) ? { operator: MIRRORED[operator], value: this.#constantOf(left) } : undefined;
  }

  #constantOf(checked: Checked): Value | undefined {
    if (checked.kind === 'literal') return constantOf(checked);
    return columnsOf(checked).size === 0 && this.#canRun(checked) ? compileItem(checked, this.#runtime)([]) : undefined;
  }

  #canRun(checked: Checked): boolean {
    if (checked.kind === 'column' || checked.kind === 'literal') return true;
    return (checked.kind !== 'call' || this.#runtime.functions.has(checked.name)) && checked.args.every((arg) => this.#canRun(arg));
  }
}

/**
 * Removes the casts that widen an integer column in a condition. An integer is the same JavaScript number in all these types, so a bound on
 * the widened column is also a bound on the column.
 */
function withoutWidening(condition: Checked): Checked {
  if (!('args' in condition)) return condition;
  const args = condition.args.map((arg) => {
    const inner = arg.kind === 'coerce' && ['BIGINT', 'NUMERIC', 'DOUBLE'].includes(arg.type.kind) ? arg.args[0] : undefined;
    return inner?.kind === 'column' && ['INTEGER', 'BIGINT'].includes(inner.type.kind) ? inner : arg;
  });
  return args.every((arg, at) => arg === condition.args[at]) ? condition : { ...condition, args };
}

function isColumn(checked: Checked | undefined, place: number): boolean {
  return checked?.kind === 'column' && checked.index === place;
}
