/** Compiles PostgreSQL's conditions, which have three values (true, false and null), to closures. */
import { toLatin1 } from '../../../values/scalars.ts';
import { rulesOf } from '../../collations/rules.ts';
import { heldTime, type Row, type SqlType, type Value } from '../../types.ts';
import type { Checked, Comparison, Evaluate } from '../checked.ts';
import { comparatorOf, identityOf } from '../compare.ts';
import { testOf } from '../compile-conditions.ts';
import { compileLikePattern, type OnRetries } from '../like.ts';
import { constantOf, stringOf } from '../literals.ts';

/** Tests a comparison, such as `<`, on two SQL values. */
export type ValueTest = (a: Value, b: Value) => boolean;

/** Returns PostgreSQL's comparison of two non-null values. NaN equals itself and is above all numbers, and bytes are unsigned. */
export function standardTestOf(operator: Comparison, type: SqlType): ValueTest {
  const test = testOf(operator, type.kind === 'BYTES' ? { kind: 'STRING' } : type);
  if (type.kind === 'BYTES') return (a, b) => test(toLatin1(a as Uint8Array), toLatin1(b as Uint8Array));
  if (type.kind !== 'DOUBLE') return test;
  const compare = comparatorOf(type);
  return (a, b) => test(a === b ? 0 : compare(a, b), 0);
}

/** Returns the test for LIKE or ILIKE, which caches the last compiled pattern. An empty `escapeChar` means that there is none. */
export function likeTestOf(operator: 'like' | 'ilike', type: SqlType, escapeChar: string, onRetries: OnRetries | undefined): ValueTest {
  // ILIKE lowercases both sides, and also maps the Greek final sigma (ς) to σ. `toLowerCase` uses ς at the end of a word, and a word may
  // end at different places in the pattern and in the text.
  const lower =
    operator === 'like' ? (text: Value) => text as string : (text: Value) => (text as string).toLowerCase().replaceAll('ς', 'σ');
  const own = rulesOf(type).fold;
  const fold = own === undefined ? lower : (text: Value) => own(lower(text));
  let known: Value = '';
  let matches = compileLikePattern('', undefined);
  return (text, pattern) => {
    if (pattern !== known) {
      matches = compileLikePattern(fold(pattern), fold(escapeChar) || undefined, onRetries);
      known = pattern;
    }
    return matches(fold(text));
  };
}

/** Combines the items' truth values by three-valued logic: with OR if `decisive` is true, and with AND otherwise. */
function combineTruths<Item>(decisive: boolean, items: readonly Item[], truthOf: (item: Item) => Value): Value {
  let result: Value = !decisive;
  for (const item of items) {
    const truth = truthOf(item);
    if (truth === decisive) return decisive;
    if (truth === null) result = null;
  }
  return result;
}

function testOrNull(test: ValueTest, a: Value, b: Value): Value {
  return a === null || b === null ? null : test(a, b);
}

export function compileStandardChain(operator: 'and' | 'or', parts: readonly Evaluate[]): Evaluate {
  return (row) => combineTruths(operator === 'or', parts, (part) => part(row));
}

export function compileStandardBetween(isSymmetric: boolean, type: SqlType, parts: readonly Evaluate[]): Evaluate {
  const [operand, low, high] = parts as [Evaluate, Evaluate, Evaluate];
  const isAtMost = standardTestOf('<=', type);
  return (row) => {
    const value = operand(row);
    const from = low(row);
    const to = high(row);
    const isAbove = testOrNull(isAtMost, from, value);
    const isBelow = testOrNull(isAtMost, value, to);
    if (isAbove === null || isBelow === null) return !isSymmetric && (isAbove === false || isBelow === false) ? false : null;
    return (isAbove && isBelow) || (isSymmetric && isAtMost(to, value) && isAtMost(value, from));
  };
}

export function compileStandardIn(args: readonly Checked[], parts: readonly Evaluate[]): Evaluate {
  const [{ type }, ...items] = args as [Checked, ...Checked[]];
  const operand = parts[0] as Evaluate;
  const keyOf = type.kind === 'DOUBLE' || heldTime(type) ? (value: Value) => value : identityOf(type);
  const constants = new Set(items.filter(({ kind }) => kind === 'literal').map((item) => keyOf(constantOf(item) ?? null)));
  const others = parts.filter((_, at) => at > 0 && args[at]?.kind !== 'literal');
  const isEqual = standardTestOf('=', type);
  const otherwise = constants.has(null) ? null : false;
  return (row) => {
    const value = operand(row);
    if (value === null) return null;
    if (constants.size > 0 && constants.has(keyOf(value))) return true;
    const found = others.length > 0 && combineTruths(true, others, (other) => testOrNull(isEqual, value, other(row)));
    return found === false ? otherwise : found;
  };
}

export function compileQuantified(isAny: boolean, args: readonly Checked[], parts: readonly Evaluate[], onRetries?: OnRetries): Evaluate {
  const [operand, array] = parts as [Evaluate, Evaluate];
  const operator = stringOf(args[2] as Checked) as Comparison | 'like' | 'ilike';
  const isLike = operator === 'like' || operator === 'ilike';
  const test = isLike
    ? likeTestOf(operator, (args[0] as Checked).type, '\\', onRetries)
    : standardTestOf(operator, (args[0] as Checked).type);
  return (row) => {
    const value = operand(row);
    const items = array(row) as Value[] | null;
    return items && combineTruths(isAny, items, (item) => testOrNull(test, value, item));
  };
}

export function compileRows(args: readonly Checked[], parts: readonly Evaluate[]): Evaluate {
  const [operator, width] = args.slice(0, 2).map(constantOf) as [Comparison, number];
  const height = (args.length - 2) / width;
  const columns = Array.from({ length: width }, (_, at) => {
    const start = 2 + at * height;
    const { type } = args[start] as Checked;
    return { at, start, isEqual: standardTestOf('=', type), test: standardTestOf(operator, type) };
  });
  const others = Array.from({ length: height - 1 }, (_, at) => at + 1);
  const compare = (a: Row, b: Row): Value => {
    if (operator === '=') return combineTruths(false, columns, ({ at, isEqual }) => testOrNull(isEqual, a[at] as Value, b[at] as Value));
    const first = columns.find(({ at, isEqual }) => testOrNull(isEqual, a[at] as Value, b[at] as Value) !== true);
    return first === undefined ? operator.endsWith('=') : testOrNull(first.test, a[first.at] as Value, b[first.at] as Value);
  };
  return (row) => {
    const valuesOf = (line: number) => columns.map(({ start }) => (parts[start + line] as Evaluate)(row));
    const left = valuesOf(0);
    return combineTruths(true, others, (line) => compare(left, valuesOf(line)));
  };
}
