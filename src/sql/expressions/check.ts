/** Resolves the names and types of an expression. Every function here throws a SqlError to refuse it. */
import { DAY_MS } from '../../java/calendar.ts';
import { type Place, SqlError } from '../errors.ts';
import type { SqlFunction } from '../functions/definition.ts';
import type { Call, ColumnReference, Expression, Lambda } from '../syntax/tree.ts';
import { childrenOf } from '../syntax/walk.ts';
import { BIGINT, BOOLEAN, type Column, NULL, type SqlType, STRING, TIMESTAMP, typeText } from '../types.ts';
import { checkArray, checkField, checkMap, checkStruct, checkSubscript } from './check-containers.ts';
import {
  checkArithmetic,
  checkBetween,
  checkCast,
  checkComparison,
  checkIn,
  checkSign,
  comparable,
  condition,
  resultType,
} from './check-operators.ts';
import type { Checked, CheckedCall, Scope } from './checked.ts';
import { converted, forced } from './coercion.ts';
import { usersOfParameters } from './lambdas.ts';
import { MAX_ARGUMENTS } from './limits.ts';
import { checkLiteral, literalOf, stringOf } from './literals.ts';
import { type Argument, functionNamed, resolveCall, unitPositions } from './overloads.ts';
import { refuseRepeats, resolveType } from './type-names.ts';

export { commonType } from './widening.ts';

const UNITS = new Map(Object.entries({ MILLISECOND: 1, SECOND: 1000, MINUTE: 60_000, HOUR: 3_600_000, DAY: DAY_MS }));

/** The type is NULL for a bare NULL, and holds NULL for a STRUCT with one. */
export function check(expression: Expression, scope: Scope): Checked {
  return new Checker(scope).check(expression);
}

/** `clause` is for the message, such as `WHERE`. */
export function checkCondition(expression: Expression, scope: Scope, clause: string): Checked {
  return new Checker(scope).typed(expression, BOOLEAN, clause);
}

/** For a function of any kind. It leaves DISTINCT and OVER to the caller. */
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

class Checker {
  readonly #scope: Scope;
  /** ROWTIME and the window bounds. */
  readonly #times = new Set<Checked>();
  /** Those of the innermost lambda come first. */
  #parameters: readonly Column[] = [];
  #usersOfParameters: ReadonlySet<Expression | Lambda> = new Set();

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  check(node: Expression): Checked {
    const checked = (this.#usersOfParameters.has(node) ? undefined : this.#scope.replace?.(node)) ?? this.#node(node);
    if (checked.kind !== 'column') return checked;
    const column: Checked = { kind: 'column', type: checked.type, index: checked.index };
    if ('isTime' in checked && checked.isTime) this.#times.add(column);
    return column;
  }

  typed(node: Expression, type: SqlType, user: string): Checked {
    const checked = this.check(node);
    if (checked.type.kind !== type.kind) throw new SqlError(`${user} needs a ${type.kind}, but this is ${typeText(checked.type)}.`, node);
    return checked;
  }

  call(node: Call, fn: SqlFunction): CheckedCall {
    if (node.args.length > MAX_ARGUMENTS) throw new SqlError(`A call may have at most ${MAX_ARGUMENTS} arguments.`, node);
    const units = unitPositions(fn, node.args.length);
    const args = node.args.map((arg, at): Argument => {
      if (arg.kind === 'lambda') {
        return { kind: 'pending', parameterCount: arg.parameters.length, place: arg, checkBody: (types) => this.#body(arg, types) };
      }
      return arg.kind === 'column' && units.has(at) ? unitOf(arg) : this.check(arg);
    });
    return resolveCall(fn, args, this.#scope.dialect.settings, node);
  }

  #node(node: Expression): Checked {
    switch (node.kind) {
      case 'column':
        return this.#column(node);
      case 'call':
        return this.call(node, this.#scalar(node));
      case 'arithmetic':
        return checkArithmetic(node.operator, this.check(node.left), this.check(node.right), node);
      case 'minus':
      case 'plus':
        return checkSign(node.kind, this.check(node.operand), node);
      case 'comparison':
        return checkComparison(node.operator, this.#compared(childrenOf(node)), node);
      case 'between':
        return checkBetween(this.#compared(childrenOf(node)), node);
      case 'in':
        return checkIn(this.#compared(childrenOf(node)), childrenOf(node));
      case 'and':
      case 'or':
      case 'not':
        return condition(
          node.kind,
          childrenOf(node).map((operand) => this.typed(operand, BOOLEAN, node.kind.toUpperCase())),
        );
      case 'isNull':
        return condition('isNull', this.#parts(node));
      case 'like':
        return this.#like(node);
      case 'cast':
        return checkCast(this.check(node.operand), resolveType(node.type, this.#scope.dialect.types), node);
      case 'subscript':
        return checkSubscript(this.check(node.operand), this.check(node.index), node);
      case 'field':
        return checkField(this.check(node.operand), node.field);
      case 'case':
        return this.#case(node);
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
        return checkLiteral(node);
    }
  }

  #parts(node: Expression): Checked[] {
    return childrenOf(node).map((part) => this.check(part));
  }

  #column(node: ColumnReference): Checked {
    const index = node.source === undefined ? this.#parameters.findIndex(({ name }) => name === node.name) : -1;
    const parameter = this.#parameters[index];
    return parameter === undefined ? this.#scope.column(node) : { kind: 'parameter', type: parameter.type, index, args: [] };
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

  /** Beside ROWTIME or a window bound, a literal string is a time. */
  #compared(nodes: readonly Expression[]): Checked[] {
    const parts = nodes.map((node) => this.check(node));
    if (!parts.some((part) => this.#times.has(part))) return parts;
    return parts.map((part, at) =>
      stringOf(part) === undefined ? part : { ...forced(part, TIMESTAMP, nodes[at] as Place), type: BIGINT },
    );
  }

  #like(node: Expression & { kind: 'like' }): Checked {
    const args = childrenOf(node).map((part) => this.typed(part, STRING, 'LIKE'));
    if (node.escape === undefined) return condition('like', args);
    if (node.escape.length !== 1) throw new SqlError(`'${node.escape}' cannot be an escape character. Choose one such as '!'.`, node);
    return condition('like', [...args, literalOf(node.escape, STRING)]);
  }

  #case(node: Expression & { kind: 'case' }): Checked {
    const whens = node.branches.map(({ when }) => when);
    const tests =
      node.operand === undefined
        ? whens.map((when) => this.typed(when, BOOLEAN, 'WHEN'))
        : comparable(this.#compared([node.operand, ...whens]), node);
    const operand = node.operand === undefined ? [] : tests.splice(0, 1);
    const results = node.branches.map(({ result }) => this.check(result));
    const otherwise = node.otherwise === undefined ? literalOf(null, NULL) : this.check(node.otherwise);
    const type = resultType([...results, otherwise], node);
    const pairs = tests.flatMap((test, at) => [test, forced(results[at] as Checked, type, node)]);
    return { kind: operand.length === 0 ? 'case' : 'match', type, args: [...operand, ...pairs, forced(otherwise, type, node)] };
  }
}

function unitOf(node: ColumnReference): Argument {
  const ms = node.source === undefined ? UNITS.get(node.name.replace(/S$/, '')) : undefined;
  if (ms === undefined) throw new SqlError(`${node.name} is not a unit. Write MILLISECONDS, SECONDS, MINUTES, HOURS or DAYS.`, node);
  return { kind: 'unit', literal: literalOf(ms, BIGINT) };
}
