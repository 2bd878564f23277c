/**
 * The fast path for lookups. A lookup is a query that selects columns of one table row by its whole key. Services repeat the same lookup
 * with different keys, so it is planned once per shape, which is the statement's text without its literals.
 */
import { firstColumnOf, lookupColumnsOf, type Source } from '../catalog/source.ts';
import { rulesOf } from '../collations/rules.ts';
import type { Checked } from '../expressions/checked.ts';
import { constantOf } from '../expressions/literals.ts';
import type { Plan, ScanStep } from '../relational/steps.ts';
import type { StatementShape } from '../syntax/shape.ts';
import type { Expression, Query } from '../syntax/tree.ts';
import type { Row, SqlType, Value } from '../types.ts';
import type { StoredRow } from './data.ts';

/** The most digits that a key literal may have, by type. Such a number always fits the type, and a double holds it exactly. */
const SAFE_DIGITS: Partial<Record<SqlType['kind'], number>> = { INTEGER: 9, BIGINT: 15, NUMERIC: 15 };

/** A reusable plan for reading one row of a table by its key. */
export interface Lookup {
  readonly source: Source;
  /**
   * Extracts the values of the key's columns from a statement's literals. Returns undefined if a literal needs a conversion by the full
   * planner.
   */
  keyIn(shape: StatementShape): Value[] | undefined;
  /**
   * Builds the result row from a stored row. Returns undefined if the stored row has a different key, which can happen because a format may
   * serialize two keys to the same bytes.
   */
  rowOf(stored: StoredRow, key: readonly Value[]): Row | undefined;
}

/**
 * Returns a reusable lookup if the plan reads one table row by its whole key, and the statement has no other literals. Otherwise returns
 * undefined.
 */
export function lookupOf(query: Query, { root, subqueries }: Plan, shape: StatementShape): Lookup | undefined {
  if (root.kind !== 'project' || root.input.kind !== 'scan' || subqueries.length > 0) return undefined;
  const scan = root.input;
  const { source } = scan;
  if (source.kind !== 'TABLE' || source.window !== undefined || query.from?.kind !== 'source' || query.with.length > 0) return undefined;
  const first = firstColumnOf(source);
  const places = root.items.map((item) => (item.kind === 'column' ? item.index : -1));
  // A lookup can select only ROWTIME (index 0) and the table's own columns, because a store has no other pseudo column.
  if (places.some((place) => place !== 0 && place < first)) return undefined;
  const keys = lookupColumnsOf(source);
  if (keys.length === 0) return undefined;
  const literalOfKey = keys.map(({ name }) => shape.starts.indexOf(findLiteralStart(name, query.where)));
  const lookup: Lookup = {
    source,
    keyIn({ literals }) {
      const values = keys.map(({ type }, at) => parseKeyLiteral(literals[literalOfKey[at] as number] ?? '', type));
      return values.includes(undefined) ? undefined : (values as Value[]);
    },
    rowOf: ({ row, timestamp }, key) =>
      keys.every(({ at }, index) => key[index] === row[at])
        ? places.map((at) => (at === 0 ? timestamp : (row[at - first] ?? null)))
        : undefined,
  };
  return shape.literals.length === keys.length && asksOnlyFor(scan, lookup.keyIn(shape)) ? lookup : undefined;
}

/** Finds `name = literal` among the conditions, and returns the literal's offset in the text, or -1 if there is none. */
function findLiteralStart(name: string, where: Expression | undefined): number {
  for (const condition of where?.kind === 'and' ? where.operands : [where]) {
    if (condition?.kind !== 'comparison' || condition.operator !== '=') continue;
    const [column, literal] = condition.left.kind === 'column' ? [condition.left, condition.right] : [condition.right, condition.left];
    if (column.kind === 'column' && column.name === name && (literal.kind === 'string' || literal.kind === 'integer')) return literal.start;
  }
  return -1;
}

function parseKeyLiteral(literal: string, type: SqlType): Value | undefined {
  const { kind } = type;
  if (literal.startsWith("'")) {
    const text = literal.slice(1, -1).replaceAll("''", "'");
    const { identity, literal: asWritten = String } = rulesOf(type);
    return kind === 'STRING' && identity === undefined ? asWritten(text) : undefined;
  }
  return literal !== '' && literal.length <= (SAFE_DIGITS[kind] ?? 0) ? Number(literal) : undefined;
}

/** Whether the scan's conditions are exactly one equality per key column, with the values in `key`. */
function asksOnlyFor({ source, conditions }: ScanStep, key: readonly Value[] | undefined): boolean {
  const compares = (condition: Checked, place: number, value: Value) =>
    condition.kind === '=' &&
    condition.args.some((arg) => arg.kind === 'column' && arg.index === place) &&
    condition.args.some((arg) => constantOf(arg) === value);
  const first = firstColumnOf(source);
  const isCompared = ({ at }: { at: number }, index: number) =>
    conditions.some((each) => compares(each, first + at, key?.[index] as Value));
  return key?.length === conditions.length && lookupColumnsOf(source).every(isCompared);
}
