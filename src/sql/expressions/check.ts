/** Resolves the names and types of an expression. Every function here throws a SqlError to refuse it. */

import { DAY_MS } from '../../java/calendar.ts';
import { checkCollate, requireRules, withCallRules, withCommonRules, withTextRules } from '../collations/checks.ts';
import { asDuration, withComparedDurations, withDurationArguments } from '../collations/duration-checks.ts';
import { type Place, SqlError } from '../errors.ts';
import type { SqlFunction } from '../functions/definition.ts';
import { CLOCK_WORDS } from '../syntax/keywords.ts';
import type { Call, ColumnReference, Expression, Lambda, Literal } from '../syntax/tree.ts';
import { childrenOf } from '../syntax/walk.ts';
import { BIGINT, BOOLEAN, type Column, heldTime, isReal, type SqlType, TIMESTAMP, typeText } from '../types.ts';
import { positionNamedArguments } from './arguments.ts';
import { checkClauses } from './check-aggregates.ts';
import { checkArray, checkField, checkMap, checkStruct, checkSubscript } from './check-containers.ts';
import { comparable } from './check-operators.ts';
import { checkPredicate, type OperandChecker } from './check-predicates.ts';
import { checkCalculation, checkCase, checkConstant, checkSign, checkWrittenCast } from './check-values.ts';
import type { Checked, CheckedCall, Dialect, Scope } from './checked.ts';
import { converted, forced } from './coercion.ts';
import { parseIsoTime } from './iso-times.ts';
import { usersOfParameters } from './lambdas.ts';
import { MAX_ARGUMENTS } from './limits.ts';
import { literalOf, stringOf } from './literals.ts';
import { type Argument, functionNamed, positionsOf, resolveCall, standardCall } from './overloads.ts';
import { requireType } from './standard/check-conditions.ts';
import { checkOperator, checkSlice, checkStandardSubscript } from './standard/check-operators.ts';
import { collated, collatedCall } from './standard/collation.ts';
import { asDocument, isPath, JSON_FUNCTIONS } from './standard/documents.ts';
import { toPlainFilter, twoValued } from './standard/filters.ts';
import { retyped } from './standard/nodes.ts';
import { narrowed, withRealResult } from './standard/reals.ts';
import { instantsOf, meetExactTimes, withHeldLiterals } from './standard/untyped.ts';
import { refuseRepeats } from './type-names.ts';
import { isTemporal } from './widening.ts';

export { commonType } from './widening.ts';

/** The functions that return one of their arguments. */
const CHOICES = new Set(['COALESCE', 'IFNULL', 'NULLIF', 'GREATEST', 'LEAST']);
const INTERVAL_PARTS = ['YEARS', 'MONTHS', 'WEEKS', 'DAYS', 'HOURS', 'MINS', 'SECS'];
const UNITS = new Map(Object.entries({ MILLISECOND: 1, SECOND: 1000, MINUTE: 60_000, HOUR: 3_600_000, DAY: DAY_MS }));

/** Resolves the names and types of an expression. A bare NULL has the type NULL, also as a field of a STRUCT. */
export function check(expression: Expression, scope: Scope): Checked {
  return new Checker(scope).check(expression);
}

/**
 * Checks the condition of a clause such as `WHERE`, which `clause` names in error messages. Do not negate the returned expression: it may
 * give false where the original condition is null, so its negation would be true there.
 */
export function checkCondition(expression: Expression, scope: Scope, clause: string): Checked {
  const filter = toPlainFilter(new Checker(scope).typed(expression, BOOLEAN, clause));
  // Turn null into false, because a planner may combine the result with other conditions by ksqlDB's AND, which fails on a null.
  return scope.dialect.name === 'postgresql' || filter.kind === 'standard' ? twoValued(filter) : filter;
}

/** Checks a call of a scalar, aggregate or table function. The caller must handle DISTINCT and OVER. */
export function checkCall(call: Call, fn: SqlFunction, scope: Scope): CheckedCall {
  return new Checker(scope).call(call, fn);
}

/** Widens an expression to a type. Returns undefined if it does not widen to it. */
export function coerced(checked: Checked, type: SqlType, place: Place): Checked | undefined {
  return converted(checked, type, 'widening', place);
}

/** Converts a value of INSERT VALUES to its column's type. Returns undefined if it does not convert. */
export function assigned(checked: Checked, type: SqlType, place: Place): Checked | undefined {
  return converted(checked, type, 'assignment', place);
}

/**
 * Checks one expression: walks its syntax tree, resolves names through the scope, and applies the type rules of the dialect. While it is
 * inside a lambda, it tracks the parameters that are in scope. An instance is not reused after it has thrown.
 */
class Checker implements OperandChecker {
  readonly dialect: Dialect;
  readonly isStandard: boolean;
  readonly #scope: Scope;
  /** The checked columns that are ROWTIME or a window bound. They are BIGINTs, but also act as times. */
  readonly #times = new Set<Checked>();
  /**
   * The expressions that are only the start of a longer path, such as `a->b` in `a->b->c`. If a path leads into a struct that was inferred
   * from JSON, only its last step converts the result back to JSON.
   */
  readonly #innerSteps = new Set<Expression>();
  /** The parameters of the enclosing lambdas, those of the innermost first. */
  #parameters: readonly Column[] = [];
  #usersOfParameters: ReadonlySet<Expression | Lambda> = new Set();

  constructor(scope: Scope) {
    this.#scope = scope;
    this.dialect = scope.dialect;
    this.isStandard = scope.dialect.name === 'postgresql';
  }

  check(node: Expression): Checked {
    const checked =
      (this.#usersOfParameters.has(node) ? undefined : this.#scope.replace?.(node)) ?? withTextRules(this.#node(node), this.dialect, node);
    this.#note(node, checked);
    if (node.kind === 'call' && node.name === 'SUM' && isReal(checked.type)) return narrowed(checked);
    if (checked.kind !== 'column') return checked;
    const column: Checked = { kind: 'column', type: checked.type, index: checked.index };
    if ('isTime' in checked && checked.isTime) this.#times.add(column);
    return column;
  }

  typed(node: Expression, type: SqlType, user: string): Checked {
    const checked = this.check(node);
    if (this.isStandard || checked.type.kind === 'JSON') return requireType(checked, type, user, node);
    if (checked.type.kind !== type.kind) throw new SqlError(`${user} needs a ${type.kind}, but this is ${typeText(checked.type)}.`, node);
    return checked;
  }

  call(node: Call, fn: SqlFunction): CheckedCall {
    if (node.args.length > MAX_ARGUMENTS) throw new SqlError(`A call may have at most ${MAX_ARGUMENTS} arguments.`, node);
    const given = fn.isStandard && fn.name === 'MAKE_INTERVAL' ? positionNamedArguments(node, INTERVAL_PARTS) : node.args;
    const units = positionsOf('UNIT', fn, given.length);
    const times = fn.isStandard && fn.kind === 'scalar' ? positionsOf('TIMESTAMP', fn, given.length) : undefined;
    const args = given.map((arg, at): Argument => {
      if (arg.kind === 'lambda') {
        return { kind: 'pending', parameterCount: arg.parameters.length, place: arg, checkBody: (types) => this.#body(arg, types) };
      }
      if (arg.kind === 'row' && fn.name === 'COUNT') {
        const names = arg.items.map(({ start, end }, place) => ({ name: `F${place + 1}`, start, end }));
        return checkStruct(names, this.#parts(arg), arg);
      }
      if (fn.isStandard && JSON_FUNCTIONS.test(fn.name)) return asDocument(this.check(arg));
      if (times?.has(at)) return this.#asTime(this.check(arg));
      return arg.kind === 'column' && units.has(at) ? checkUnit(arg) : this.check(arg);
    });
    const call = checkClauses(node, fn, withDurationArguments(fn.name, args), {
      check: (part) => this.check(part),
      condition: (part) => toPlainFilter(this.typed(part, BOOLEAN, 'FILTER')),
      sortKey: (key) => collated(key, this.dialect),
      resolve: (all) => {
        const typed = CHOICES.has(fn.name) && all.every((arg) => 'type' in arg) ? withHeldLiterals(all) : all;
        const resolved = withCallRules(resolveCall(fn, typed, this.dialect, node), this.dialect, node);
        if (node.isDistinct) for (const { type } of resolved.args) requireRules(type, 'equality', node);
        return collatedCall(withRealResult(resolved), this.dialect);
      },
    });
    this.#note(node, call);
    return call;
  }

  /**
   * Stores the result of checking a node in `dialect.checked`, if that map is set. Only the first result is kept, because checking the node
   * again may give just a reference to the column that holds its value.
   */
  #note(node: Expression, checked: Checked): void {
    if (this.dialect.checked?.has(node) === false) this.dialect.checked.set(node, checked);
  }

  #node(node: Expression): Checked {
    switch (node.kind) {
      case 'column':
        return this.#column(node);
      case 'call':
        return this.call(node, this.#scalar(node));
      case 'special': {
        const args = withDurationArguments(node.name, this.#parts(node)).map((arg) => this.#asTime(arg as Checked));
        return withCallRules(standardCall(node.name, args, this.dialect, node), this.dialect, node);
      }
      case 'collate':
        return checkCollate(this.check(node.operand), node.collation, node);
      case 'arithmetic': {
        const sides = this.#parts(node).map((side) => asDuration(side));
        const hasTime = sides.some(({ type }) => type.kind === 'INTERVAL' || isTemporal(heldTime(type) ?? type));
        const [left, right] = hasTime && /[+-]/.test(node.operator) ? sides.map((side) => this.#asTime(side)) : sides;
        return checkCalculation(node.operator, left as Checked, right as Checked, this, node);
      }
      case 'operator':
        return this.#operator(node);
      case 'minus':
      case 'plus':
        return checkSign(node.kind, asDuration(this.check(node.operand)), this, node);
      case 'cast':
        return checkWrittenCast(node, (type) => this.#castOperand(node.operand, type), this);
      case 'subscript':
        return (this.isStandard ? checkStandardSubscript : checkSubscript)(this.check(node.operand), this.check(node.index), node);
      case 'slice':
        return checkSlice(this.check(node.operand), node.from && this.check(node.from), node.to && this.check(node.to), node);
      case 'row':
        throw new SqlError('A row can only be compared with another. For one value with several fields, write STRUCT(a := 1).', node);
      case 'field':
        this.#innerSteps.add(node.operand);
        return checkField(this.check(node.operand), node.field);
      case 'case':
        return checkCase(node, this);
      case 'array':
        return checkArray(this.#parts(node), node.items, node);
      case 'map':
        return checkMap(this.#parts(node), childrenOf(node), node);
      case 'struct':
        return checkStruct(node.fields, this.#parts(node), node);
      case 'inQuery':
      case 'subquery':
      case 'exists':
        throw new SqlError('A subquery cannot be used here.', node);
      default:
        return checkPredicate(node, this) ?? checkConstant(node as Literal, this);
    }
  }

  #castOperand(node: Expression, target: SqlType): Checked {
    const operand = this.check(node);
    if (target.kind === 'INTERVAL') return asDuration(operand, target);
    return isTemporal(target) ? asDuration(this.#asTime(operand)) : operand;
  }

  #operator(node: Expression & { kind: 'operator' }): Checked {
    if (isPath(node)) this.#innerSteps.add(node.left);
    const [left, right] = this.#parts(node) as [Checked, Checked];
    const result = checkOperator(node.operator, node.operator === 'AT TIME ZONE' ? this.#asTime(left) : left, right, this.dialect, node);
    return isPath(node) && !this.#innerSteps.has(node) && !this.dialect.keepsFirstConversions ? asDocument(result) : result;
  }

  #parts(node: Expression): Checked[] {
    return childrenOf(node).map((part) => this.check(part));
  }

  #column(node: ColumnReference): Checked {
    const index = node.source === undefined ? this.#parameters.findIndex(({ name }) => name === node.name) : -1;
    const parameter = this.#parameters[index];
    if (parameter !== undefined) return { kind: 'parameter', type: parameter.type, index, args: [] };
    try {
      return this.#scope.column(node);
    } catch (error) {
      if (error instanceof SqlError && node.isWholeRow)
        throw new SqlError(`COUNT(${node.source}.*) needs a stream, a table or a topic. Count a column that is never null.`, node);
      if (!(error instanceof SqlError) || node.source !== undefined || !CLOCK_WORDS.has(node.name)) throw error;
      return standardCall(node.name, [], this.dialect, node);
    }
  }

  #scalar(node: Call): SqlFunction {
    if (node.over !== undefined) throw new SqlError('A function with OVER cannot be used here.', node);
    const fn = functionNamed(this.#scope.dialect.functions, node.name, node);
    if (fn.kind !== 'scalar') {
      const reason = this.#usersOfParameters.has(node) ? "on a lambda's parameter" : 'here. Call it in the SELECT of a subquery';
      throw new SqlError(`The ${fn.kind} function ${fn.name} cannot be used ${reason}.`, node);
    }
    if (node.isDistinct) throw new SqlError(`DISTINCT is for aggregate functions, and ${fn.name} is not one.`, node);
    return fn;
  }

  #body(lambda: Lambda, types: readonly SqlType[]): Checked {
    const outer = this.#parameters;
    refuseRepeats([...outer.map(({ name }) => ({ name, start: lambda.start, end: lambda.end })), ...lambda.parameters], 'parameter');
    if (outer.length === 0) this.#usersOfParameters = usersOfParameters(lambda);
    this.#parameters = [...lambda.parameters.map(({ name }, at) => ({ name, type: types[at] as SqlType })), ...outer];
    const body = this.check(lambda.body);
    this.#parameters = outer;
    return body;
  }

  /** Retypes ROWTIME or a window bound as a TIMESTAMP. Other expressions are returned unchanged. */
  #asTime(checked: Checked): Checked {
    return this.#times.has(checked) ? retyped(checked, TIMESTAMP) : checked;
  }

  compared(nodes: readonly Expression[]): Checked[] {
    const given = nodes.map((node) => this.check(node));
    const parts = withCommonRules(withComparedDurations(given, nodes), 'equality', nodes[0] as Place);
    if (!parts.some((part) => this.#times.has(part))) return this.#withMicroseconds(parts, nodes);
    // Convert the other operands to milliseconds and leave the time column unchanged, so that planners can find its bounds.
    const isTime = (part: Checked) =>
      stringOf(part) !== undefined || ['DATE', 'TIMESTAMP'].includes((heldTime(part.type) ?? part.type).kind);
    return parts.map((part, at) => (isTime(part) ? retyped(forced(part, TIMESTAMP, nodes[at] as Place), BIGINT) : part));
  }

  #withMicroseconds(given: Checked[], nodes: readonly Expression[]): Checked[] {
    const hasGuessedTime = given.some(({ type }) => heldTime(type)?.kind === 'TIMESTAMP');
    const parts = hasGuessedTime ? given.map((part, at) => asWritten(part, nodes[at])) : given;
    if (!this.isStandard || this.dialect.keepsFirstConversions || !meetExactTimes(parts)) return parts;
    const place = nodes[0] as Place;
    const times = comparable(parts, place);
    return times[0]?.type.kind === 'TIMESTAMP' ? instantsOf(parts, times, place) : parts;
  }
}

/**
 * Turns a `TIMESTAMPTZ '…'` literal back into its text, to compare it with a string field that holds times. The text keeps any
 * microseconds, which a TIMESTAMP drops.
 */
function asWritten(checked: Checked, node: Expression | undefined): Checked {
  if (checked.type.kind !== 'TIMESTAMP' || node?.kind !== 'cast' || node.operand.kind !== 'string') return checked;
  const text = node.operand.value;
  return checked.kind === 'literal' && checked.value === parseIsoTime(text) ? literalOf(text, { kind: 'STRING' }) : checked;
}

function checkUnit(node: ColumnReference): Argument {
  const ms = node.source === undefined ? UNITS.get(node.name.replace(/S$/, '')) : undefined;
  if (ms === undefined) throw new SqlError(`${node.name} is not a unit. Write MILLISECONDS, SECONDS, MINUTES, HOURS or DAYS.`, node);
  return { kind: 'unit', literal: literalOf(ms, BIGINT) };
}
