/** Checks arithmetic, casts and CASE by the rules of the dialect. Where ksqlDB has no rule, both dialects follow PostgreSQL. */
import { type Place, SqlError } from '../errors.ts';
import type { ArithmeticOperator, Expression, Literal } from '../syntax/tree.ts';
import { BOOLEAN, heldTime, INTEGER, isReal, LOCAL_TIMESTAMP, NULL, NUMERIC, type SqlType, STRING, TIMESTAMP, typeText } from '../types.ts';
import { castOf } from './casts.ts';
import { checkArithmetic, checkCast, comparable } from './check-operators.ts';
import type { OperandChecker } from './check-predicates.ts';
import type { Checked } from './checked.ts';
import { forced } from './coercion.ts';
import { checkLiteral, literalOf, numberLiteral } from './literals.ts';
import { parseNumeric } from './numerics.ts';
import { standardCall } from './overloads.ts';
import { checkStandardArithmetic, checkStandardSign } from './standard/check-arithmetic.ts';
import { checkStandardCast, isTimeLiteral } from './standard/check-casts.ts';
import { compared } from './standard/check-conditions.ts';
import { checkConcatenation } from './standard/check-operators.ts';
import { toPlainFilter } from './standard/filters.ts';
import { guarded, retyped } from './standard/nodes.ts';
import { castOperandOf, narrowed, widened, withCommonWidth } from './standard/reals.ts';
import { withHeldLiterals, withTypedLiterals } from './standard/untyped.ts';
import { isStandardTypeName, resolveType } from './type-names.ts';
import { asDecimal, isNumeric, sharedType } from './widening.ts';

const isKsqldbType = ({ kind }: SqlType) => kind !== 'NUMERIC' && kind !== 'JSON' && kind !== 'INTERVAL';
const isPlainNumber = ({ type }: Checked) => isNumeric(type) && isKsqldbType(type);

/** Checks a literal. In PostgreSQL's dialect, a number with an exponent or with too many digits for a BIGINT is an exact NUMERIC. */
export function checkConstant(node: Literal, { isStandard }: OperandChecker): Checked {
  if (!isStandard || (node.kind !== 'double' && node.kind !== 'integer')) return checkLiteral(node);
  const value = node.kind === 'double' || numberLiteral(node.text)?.type.kind === 'DECIMAL' ? parseNumeric(node.text) : undefined;
  return value === undefined ? checkLiteral(node) : literalOf(value, NUMERIC);
}

export function checkCalculation(
  operator: ArithmeticOperator,
  left: Checked,
  right: Checked,
  parts: OperandChecker,
  place: Place,
): Checked {
  if (operator === '||') return checkConcatenation(left, right, parts.dialect, place);
  const sides = withCommonWidth([left, right]);
  const [one, other] = sides.map(widened) as [Checked, Checked];
  const isPlain = sides.every(({ type }) => (isNumeric(type) && isKsqldbType(type)) || type.kind === 'STRING' || type.kind === 'NULL');
  const subtractsTimes = operator === '-' && sides.some(({ type }) => heldTime(type));
  const result = (parts.isStandard || !isPlain || subtractsTimes ? checkStandardArithmetic : checkArithmetic)(operator, one, other, place);
  return sides.every(({ type }) => isReal(type)) ? narrowed(result) : result;
}

export function checkSign(kind: 'minus' | 'plus', operand: Checked, { isStandard }: OperandChecker, place: Place): Checked {
  if (isStandard || kind === 'plus' || !isPlainNumber(operand)) return checkStandardSign(kind, operand, place);
  return { kind, type: operand.type, args: [operand] };
}

/** Checks an explicit CAST or `::`. `operandFor` checks the operand, given the target type. */
export function checkWrittenCast(
  node: Expression & { kind: 'cast' },
  operandFor: (type: SqlType) => Checked,
  parts: OperandChecker,
): Checked {
  const { dialect } = parts;
  const { name, parameters } = node.type.kind === 'named' ? node.type : { name: '', parameters: [] };
  if (name === 'VARCHAR' && parameters.length === 1) {
    const length = literalOf(Math.min(parameters[0] as number, 2 ** 31 - 1), INTEGER);
    return standardCall('LEFT', [checkStandardCast(operandFor(STRING), STRING, node), length], dialect, node);
  }
  const [digits] = parameters;
  if (/^TIMESTAMP(?:TZ)?$/.test(name) && digits !== undefined) {
    const time = checkWrittenCast({ ...node, type: { ...node.type, kind: 'named', name, parameters: [] } }, operandFor, parts);
    const rounded = standardCall('ROUND', [retyped(time, NUMERIC), literalOf(Math.min(digits - 3, 0), INTEGER)], dialect, node);
    return retyped(forced(rounded, NUMERIC, node), time.type);
  }
  const isNumericName = name === 'DECIMAL' && parameters.length < 2;
  const type = isNumericName
    ? resolveType({ ...node.type, kind: 'named', name: 'NUMERIC', parameters }, new Map())
    : resolveType(node.type, dialect.types);
  if (node.operand.kind === 'array' && node.operand.items.length === 0 && type.kind === 'ARRAY') return { kind: 'array', type, args: [] };
  const operand = castOperandOf(operandFor(type), type);
  if (node.isStandard || isNumericName || isStandardTypeName(name, dialect.types))
    return checkStandardCast(operand, name === 'TIMESTAMP' ? LOCAL_TIMESTAMP : type, node);
  const exists = castOf(operand.type, type) !== undefined || operand.type.kind === 'BYTES';
  if (!parts.isStandard && exists && isKsqldbType(operand.type))
    return type.kind === 'TIMESTAMP' && isTimeLiteral(operand) ? forced(operand, type, node) : checkCast(operand, type, node);
  // Unlike `::timestamp`, CAST applies the time zone in a text, as it does in ksqlDB.
  if (name === 'TIMESTAMP') return retyped(checkStandardCast(operand, TIMESTAMP, node, true), LOCAL_TIMESTAMP);
  return checkStandardCast(operand, type, node, true);
}

export function checkCase(node: Expression & { kind: 'case' }, parts: OperandChecker): Checked {
  const tests = checkWhenExpressions(node, parts);
  const operand = node.operand === undefined ? [] : tests.splice(0, 1);
  const given = [...node.branches.map(({ result }) => result), node.otherwise].map((each) =>
    each ? parts.check(each) : literalOf(null, NULL),
  );
  const typed = withHeldLiterals(withTypedLiterals(given, node));
  const shared = resultType(typed, node);
  // In PostgreSQL, each result keeps its own scale, so decimals of different scales become NUMERIC.
  const scales = new Set(typed.flatMap((result) => asDecimal(result.type)?.scale ?? []));
  const type = parts.isStandard && shared.kind === 'DECIMAL' && scales.size > 1 ? NUMERIC : shared;
  const results = typed.map((result) => forced(result, type, node));
  const pairs = tests.flatMap((test, at) => [test, results[at] as Checked]);
  return { kind: operand.length === 0 ? 'case' : 'match', type, args: [...operand, ...pairs, ...results.slice(-1)] };
}

/** Checks the WHEN expressions of a CASE. For `CASE x WHEN`, the returned list starts with `x`. */
function checkWhenExpressions(node: Expression & { kind: 'case' }, parts: OperandChecker): Checked[] {
  const whens = node.branches.map(({ when }) => when);
  if (node.operand === undefined) return whens.map((when) => toPlainFilter(parts.typed(when, BOOLEAN, 'WHEN'), !parts.isStandard));
  const values = parts.compared([node.operand, ...whens]);
  return parts.isStandard ? compared(values, '=', node).map(guarded) : comparable(values, node);
}

function resultType(results: readonly Checked[], place: Place): SqlType {
  let type = NULL;
  for (const result of results) {
    const both = sharedType(type, result.type);
    if (both === undefined)
      throw new SqlError(
        `The results of a CASE need one type, but these are ${typeText(type)} and ${typeText(result.type)}. Cast one.`,
        place,
      );
    type = both;
  }
  if (type.kind === 'NULL') throw new SqlError('All results of this CASE are NULL. Write CAST(NULL AS type) for one of them.', place);
  return type;
}
