/** Checks conditions by the rules of the dialect. Syntax that ksqlDB lacks follows PostgreSQL's rules in both dialects. */
import { withCallRules, withPatternRules } from '../collations/checks.ts';
import { type Place, SqlError } from '../errors.ts';
import type { ComparisonOperator, Expression } from '../syntax/tree.ts';
import { childrenOf } from '../syntax/walk.ts';
import { BOOLEAN, type SqlType, STRING } from '../types.ts';
import { checkBetween, checkComparison, checkIn, condition } from './check-operators.ts';
import type { Checked, Dialect } from './checked.ts';
import { literalOf } from './literals.ts';
import { standardCall } from './overloads.ts';
import { checkQuantified, checkRows, checkStandardBetween, checkStandardComparison, checkStandardIn } from './standard/check-conditions.ts';
import { collatedCondition } from './standard/collation.ts';
import { guarded, predicate } from './standard/nodes.ts';

/** Checks the operands of a syntax node. The expression checker passes itself to the type rules under this interface. */
export interface OperandChecker {
  readonly dialect: Dialect;
  /** Whether the dialect is PostgreSQL's. */
  readonly isStandard: boolean;
  check(node: Expression): Checked;
  /** Checks an operand that must have the given type. `user` names the operator in the error message, such as `AND`. */
  typed(node: Expression, type: SqlType, user: string): Checked;
  /** Checks operands that are compared with each other. If one is ROWTIME or a window bound, times are converted to milliseconds. */
  compared(nodes: readonly Expression[]): Checked[];
}

/** Checks a comparison, a logical operator or another predicate. Returns undefined for any other kind of node. */
export function checkPredicate(node: Expression, parts: OperandChecker): Checked | undefined {
  const checked = checkConditionNode(node, parts);
  return checked === undefined || node.kind === 'and' ? checked : collatedCondition(checked, parts.dialect);
}

function checkConditionNode(node: Expression, parts: OperandChecker): Checked | undefined {
  const { isStandard } = parts;
  const children = childrenOf(node);
  switch (node.kind) {
    case 'comparison':
      if (itemsOfRow(node.left, parts)) return checkRowComparison(node.operator, children, parts, node);
      return (isStandard ? checkStandardComparison : checkComparison)(node.operator, parts.compared(children), node);
    case 'between':
    case 'symmetric': {
      const args = parts.compared(children);
      return isStandard || node.kind === 'symmetric' ? checkStandardBetween(node.kind, args, node) : checkBetween(args, node);
    }
    case 'in':
      if (itemsOfRow(node.operand, parts)) return checkRowComparison('=', children, parts, node);
      return isStandard ? checkStandardIn(parts.compared(children), children, node) : checkIn(parts.compared(children), children);
    case 'quantified':
      return checkQuantified(node, parts.check(node.left), parts.check(node.right));
    case 'and':
    case 'or':
    case 'not': {
      const args = children.map((operand) => parts.typed(operand, BOOLEAN, node.kind.toUpperCase()));
      const isNeverNull = node.kind === 'not' && args[0]?.kind === 'isNull';
      const hasThreeValues = (isStandard && !isNeverNull) || args.some(({ kind }) => kind === 'standard');
      return hasThreeValues ? predicate(node.kind, args) : condition(node.kind, args);
    }
    case 'isNull':
      return condition('isNull', [isStandard ? guarded(parts.check(node.operand)) : parts.check(node.operand)]);
    case 'isTrue':
    case 'isFalse':
      return predicate(node.kind, [parts.typed(node.operand, BOOLEAN, node.kind === 'isTrue' ? 'IS TRUE' : 'IS FALSE')]);
    case 'like':
    case 'ilike':
    case 'similar':
      return checkPattern(node, parts);
    default:
      return undefined;
  }
}

function checkPattern(node: Extract<Expression, { pattern: Expression }>, parts: OperandChecker): Checked {
  const { kind } = node;
  const given = childrenOf(node).map((part) => parts.typed(part, STRING, kind.toUpperCase()));
  const [text, pattern] = withPatternRules(given, node) as [Checked, Checked];
  const character = node.escape ?? '\\';
  if (character.length > 1 || (kind === 'ilike' && character.toLowerCase() !== character.toUpperCase()))
    throw new SqlError(`'${character}' cannot be an escape character. Choose one such as '!'.`, node);
  const args = [text, pattern, literalOf(character, STRING)];
  if (kind === 'like' && !parts.isStandard) return condition(kind, node.escape ? args : [text, pattern]);
  if (kind !== 'similar') return predicate(kind, args);
  const regular = standardCall('SIMILAR_TO_ESCAPE', args.slice(1), parts.dialect, node);
  return guarded(withCallRules(standardCall('REGEXP_LIKE', [text, regular], parts.dialect, node), parts.dialect, node));
}

/** Returns the items of a row constructor, `(a, b)` or `ROW(a, b)`, or undefined for any other node. */
function itemsOfRow(node: Expression, { dialect }: OperandChecker): readonly Expression[] | undefined {
  const isCall = node.kind === 'call' && node.name === 'ROW' && node.args.length > 0 && !dialect.functions.has('ROW');
  return node.kind === 'row' || isCall ? childrenOf(node) : undefined;
}

function checkRowComparison(operator: ComparisonOperator, nodes: readonly Expression[], parts: OperandChecker, place: Place): Checked {
  const rows = nodes.map((node) => itemsOfRow(node, parts) ?? []);
  const [first = []] = rows;
  const odd = nodes.find((_, at) => rows[at]?.length !== first.length);
  if (odd !== undefined) throw new SqlError(`This must be a row of ${first.length} values, like the one that it is compared with.`, odd);
  const columns = first.map((_, at) => parts.compared(rows.map((row) => row[at] as Expression)));
  return checkRows(operator, columns, place);
}
