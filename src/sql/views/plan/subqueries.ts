/** Turns the subqueries in expressions into joins. EXISTS, IN, ANY and ALL become mark joins, and a subquery of one value a left join. */

import { columnAt, idOf, shiftColumns } from '../../binding/fields.ts';
import type { Checked, CheckedCall } from '../../expressions/checked.ts';
import { bind } from '../../expressions/compile.ts';
import { MIRRORED, OPPOSITES } from '../../expressions/compile-conditions.ts';
import { literalOf } from '../../expressions/literals.ts';
import { predicate } from '../../expressions/standard/nodes.ts';
import { mapColumns } from '../../expressions/walk.ts';
import type { AggregateBody } from '../../functions/definition.ts';
import { hasCall, PARAMETER } from '../../relational/correlation.ts';
import { allOf, sideOf, split } from '../../relational/filters.ts';
import type { GroupStep, Step, Subquery } from '../../relational/steps.ts';
import { BOOLEAN, type SqlType } from '../../types.ts';
import { appendColumns, exchangeOf, inlineItems, refuse, rewrite } from './builders.ts';
import type { Lowering } from './context.ts';
import { isCorrelated, pullThroughGroups, pullUpCorrelation } from './correlation.ts';
import { isUniqueOn } from './keys.ts';
import type { JoinStep, ViewStep } from './steps.ts';

export function hasSubquery(expression: Checked, { subqueries }: Lowering): boolean {
  return hasCall(expression, ({ name }) => subqueries.has(name));
}

/**
 * Joins the rows of `input` with the subqueries in the expressions. Returns the joined step, whose row begins with the columns of `input`,
 * and the expressions rewritten to read their subqueries' results from that row.
 */
export function joinSubqueries(
  input: ViewStep,
  expressions: readonly Checked[],
  lowering: Lowering,
): { step: ViewStep; expressions: Checked[] } {
  const joiner = new SubqueryJoiner(input, lowering);
  const rewritten = expressions.map((expression) => joiner.resolve(expression));
  return { step: joiner.step, expressions: rewritten };
}

/** One use of a subquery, with the outer row's expressions for its parameters, and the `operands` on the left of IN, ANY or ALL. */
interface SubqueryUse {
  readonly subquery: Subquery;
  readonly parameters: ReadonlyMap<string, Checked>;
  readonly operands: readonly Checked[];
}

/** Adds one join after another to `step`. Each appends columns, so earlier expressions stay valid. */
class SubqueryJoiner {
  step: ViewStep;
  readonly #lowering: Lowering;
  /** The expression for the result of each call that has been joined already. */
  readonly #results = new Map<string, Checked>();

  constructor(input: ViewStep, lowering: Lowering) {
    this.step = input;
    this.#lowering = lowering;
  }

  /** Returns the expression without subqueries. */
  resolve(expression: Checked): Checked {
    return rewrite(expression, (node) => {
      const subquery = node.kind === 'call' ? this.#lowering.subqueries.get(node.name) : undefined;
      if (subquery === undefined) return node;
      const result = this.#results.get(idOf(node)) ?? this.#join(subquery, node as CheckedCall);
      this.#results.set(idOf(node), result);
      return result;
    });
  }

  #join(subquery: Subquery, { args, type }: CheckedCall): Checked {
    const parameters = new Map(subquery.parameters.map(({ name }, at) => [name, args[at] as Checked]));
    const use = { subquery, parameters, operands: args.slice(parameters.size) };
    if (subquery.kind === 'exists') return this.#exists(use);
    if (subquery.kind === 'inQuery') return this.#quantified(use);
    if (subquery.kind === 'subquery') return this.#singleValue(use, type);
    return refuse('ARRAY(SELECT …)', 'Write (SELECT ARRAY_AGG(x ORDER BY y) FROM …).');
  }

  #exists(use: SubqueryUse): Checked {
    let root = use.subquery.root;
    // These steps cannot change whether there is a row.
    const keepsAnyRow = (step: Step) =>
      step.kind === 'limit' ? step.offset === 0 && step.count > 0 : ['project', 'sort', 'distinct'].includes(step.kind);
    while ('input' in root && keepsAnyRow(root)) root = root.input;
    const { step, conditions } = pullUpCorrelation(root);
    return this.#mark(this.#lowering.lower(step), this.#overJoinedRow(conditions, use));
  }

  /**
   * Joins IN, ANY or ALL. One join finds a row that decides the comparison. If a null would make the result unknown, a second join finds
   * a row for which the comparison is null.
   */
  #quantified(use: SubqueryUse): Checked {
    const { subquery, operands } = use;
    const { operator, isAll } = subquery.quantifier ?? { operator: '=', isAll: false };
    const { step, conditions } = pullUpCorrelation(subquery.root);
    const deciding = isAll ? OPPOSITES[operator] : operator;
    const comparisons = this.#overJoinedRow(subquery.values, use).map((value, at): Checked => {
      const args = [value, operands[at] as Checked];
      return deciding === '=' ? { kind: '=', type: BOOLEAN, args } : predicate(MIRRORED[deciding], args);
    });
    const isDecided = this.#mark(this.#lowering.lower(step), [...this.#overJoinedRow(conditions, use), ...comparisons]);
    if (subquery.unknown === false && !isAll) return isDecided;

    // The right side says only whether each value is null. With one value, the join thus stores at most two rows for each key.
    const right = appendColumns(this.#lowering.lower(step), subquery.values.map(isNull));
    const mayBeEqual = this.#overJoinedRow(subquery.values, use).map((value, at): Checked => {
      const operand = operands[at] as Checked;
      const isValueNull = columnAt(this.step.width + step.width + at, BOOLEAN);
      const isEqual: Checked[] = operands.length > 1 ? [{ kind: '=', type: BOOLEAN, args: [value, operand] }] : [];
      return { kind: 'or', type: BOOLEAN, args: [isNull(operand), isValueNull, ...isEqual] };
    });
    const isUnknown = this.#mark(right, [...this.#overJoinedRow(conditions, use), allOf(mayBeEqual)]);
    const [decided, unknown, otherwise] = [!isAll, subquery.unknown ?? null, isAll].map((value) => literalOf(value, BOOLEAN));
    return { kind: 'case', type: BOOLEAN, args: [isDecided, decided, isUnknown, unknown, otherwise] as Checked[] };
  }

  #singleValue(use: SubqueryUse, type: SqlType): Checked {
    // Skips the LIMIT 2 with which a pull query detects a second row. The projections are computed after the join instead, where they can
    // read the outer row too.
    let root = (use.subquery.root as Step & { input: Step }).input;
    let value = use.subquery.values[0] as Checked;
    for (; root.kind === 'project'; root = root.input) value = inlineItems(value, root.items);
    const totals = root.kind === 'group' && root.keys.length === 0 && isCorrelated(root) ? root : undefined;
    const { step, conditions } = totals === undefined ? pullUpCorrelation(root) : pullThroughGroups(totals);

    const outerWidth = this.step.width;
    const right = appendColumns(this.#lowering.lower(step), [literalOf(true, BOOLEAN)]);
    const join = this.#joinOf('left', right, this.#overJoinedRow(conditions, use));
    this.#requireSingleMatch(join);
    const [joinedValue] = this.#overJoinedRow([value], use) as [Checked];
    this.step = join;
    // The join itself gives null for a column of a missing row.
    if (totals === undefined && value.kind === 'column') return joinedValue;
    const hasRow = columnAt(outerWidth + step.width, BOOLEAN);
    const withoutRow = totals === undefined ? literalOf(null, type) : this.#withEmptyTotals(joinedValue, totals, outerWidth);
    return this.resolve({ kind: 'case', type, args: [hasRow, joinedValue, withoutRow] });
  }

  #requireSingleMatch({ right }: JoinStep): void {
    if (isUniqueOn(right, { trustsViews: false })) return;
    if (!isUniqueOn(right, { trustsViews: true }))
      refuse('a subquery that could return several values', "Look up a table's key, use an aggregate, or add ORDER BY … LIMIT 1.");
    this.#lowering.reliesOnViewKeys = true;
  }

  /** Replaces the aggregates in a value by their results over no rows, such as 0 for COUNT. */
  #withEmptyTotals(value: Checked, { aggregates }: GroupStep, outerWidth: number): Checked {
    return mapColumns(value, (column) => {
      const call = aggregates[column.index - outerWidth]?.call;
      if (call === undefined) return column;
      const body = bind<AggregateBody>(call, this.#lowering.runtime);
      const result = body.result(body.initial());
      if (typeof result === 'object' && result !== null) refuse(`${call.name} in a correlated subquery`, 'Write ARRAY_AGG, or a JOIN.');
      return literalOf(result, column.type);
    });
  }

  /** Adds a mark join, and returns the column that says whether a row has a match. */
  #mark(right: ViewStep, conditions: readonly Checked[]): Checked {
    this.step = this.#joinOf('mark', right, conditions);
    return columnAt(this.step.width - 1, BOOLEAN);
  }

  #joinOf(type: 'mark' | 'left', right: ViewStep, conditions: readonly Checked[]): JoinStep {
    const { width } = this.step;
    const operandOn = (side: string, condition: Checked) =>
      condition.kind === '=' ? condition.args.find((operand) => (sideOf(operand, width) ?? constantSide(operand)) === side) : undefined;
    const isKey = (condition: Checked) => operandOn('left', condition) !== undefined && operandOn('right', condition) !== undefined;
    const [equalities, others] = split(conditions, isKey);
    const leftKeys = equalities.map((each) => operandOn('left', each) as Checked);
    const rightKeys = equalities.map((each) => shiftColumns(operandOn('right', each) as Checked, -width));
    const sides = { left: exchangeOf(this.step, leftKeys), right: exchangeOf(right, rightKeys) };
    const name = this.#lowering.nameOf('join');
    return { kind: 'join', name, type, ...sides, conditions: others, width: width + (type === 'mark' ? 1 : right.width) };
  }

  /** Rewrites expressions of a subquery, so that they read the row of its join with the current `step`. */
  #overJoinedRow(expressions: readonly Checked[], { parameters }: SubqueryUse): Checked[] {
    const bindParameter = (node: Checked) => (node.kind === 'call' && node.signature === PARAMETER && parameters.get(node.name)) || node;
    return expressions.map((expression) => rewrite(shiftColumns(expression, this.step.width), bindParameter));
  }
}

/** A literal can be the key of the left side, as in `1 IN (SELECT …)`. */
function constantSide(operand: Checked): 'left' | undefined {
  return operand.kind === 'literal' ? 'left' : undefined;
}

function isNull(value: Checked): Checked {
  return { kind: 'isNull', type: BOOLEAN, args: [value] };
}
