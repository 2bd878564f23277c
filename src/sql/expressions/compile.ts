/** Compiles checked expressions to closures. A closure keeps state between rows, so it is not reentrant. */

import { InvariantError, must } from '../../base/assert.ts';
import { messageOf } from '../../base/errors.ts';
import { RowError, SqlError } from '../errors.ts';
import { ownCount, withClauses } from '../functions/aggregates/clauses.ts';
import { hasFirstRules } from '../functions/declare.ts';
import type { AggregateBody, Overload, ScalarBody, ScalarOverload, TableBody } from '../functions/definition.ts';
import { containsKind, type Row, type Value } from '../types.ts';
import { arithmeticOf, concatenate, negationOf } from './arithmetic.ts';
import { castOf, UNCHANGED } from './casts.ts';
import type { Checked, CheckedCall, CheckedLambda, CheckedOperation, Evaluate, Runtime } from './checked.ts';
import {
  type CompileOperand,
  compileBetween,
  compileChain,
  compileComparison,
  compileDistinct,
  compileIn,
  compileLike,
  requireNonNull,
  testOf,
} from './compile-conditions.ts';
import { compileConstructor, compileField, compileSubscript, pairsOf } from './compile-containers.ts';
import { valueOfLiteral } from './literals.ts';
import { hasMicroseconds, truncatedPartsOf } from './microseconds.ts';
import { functionNamed, siteOf } from './overloads.ts';
import { chargingReads, isConcatenation, isSized } from './reads.ts';
import { chargeBuilt, chargeOutermost, chargeResult, chargeRetries, chargeRun, checkBudget, perRow } from './row-budget.ts';
import { compileStandard } from './standard/compile.ts';
import { cannotFail } from './standard/nodes.ts';

export { literalOf, valueOfLiteral } from './literals.ts';

/** PostgreSQL's operators that return an operand or a part of it, and so build nothing. */
const PASSING: ReadonlySet<string> = new Set(['value', 'item']);

/** The runnable implementation of a scalar, aggregate or table function. */
type FunctionBody = ScalarBody | AggregateBody | TableBody;

/** What is needed to compile a checked SQL expression to a closure. */
interface CompileContext {
  readonly runtime: Runtime;
  /** The values of the lambdas' parameters, in the order in which they are numbered. */
  readonly parameters: readonly { value: Value }[];
  /** Whether the innermost lambda is that of a REDUCE. */
  readonly isReducing: boolean;
  /** Whether the node is an operand of a concatenation. */
  readonly isAppended: boolean;
  /**
   * The subexpressions whose values lose their microseconds when they are converted to times. If a value has any, `runtime.onTruncatedTime`
   * is called.
   */
  readonly truncated: ReadonlySet<Checked> | undefined;
}

function createContext(root: Checked, runtime: Runtime): CompileContext {
  return { runtime, parameters: [], isReducing: false, isAppended: false, truncated: runtime.onTruncatedTime && truncatedPartsOf(root) };
}

/** Compiles an expression. When it runs, any error of a function is thrown as a RowError, except an InvariantError. */
export function compile(checked: Checked, runtime: Runtime): Evaluate {
  const evaluate = compileWhole(checked, runtime);
  return (row) => {
    try {
      return evaluate(row);
    } catch (error) {
      throw rowErrorOf(error);
    }
  };
}

/** Compiles an expression that does not throw on a bad row: a failure is reported to the runtime, and gives null. */
export function compileItem(checked: Checked, runtime: Runtime): Evaluate {
  const whole = compileWhole(checked, runtime);
  const evaluate = isPlain(checked) ? whole : reportFailures(whole, runtime);
  const { compact } = runtime;
  if (compact === undefined || checked.kind === 'column' || checked.kind === 'literal') return evaluate;
  return containsKind(checked.type, 'STRING') || containsKind(checked.type, 'JSON') ? (row) => compact(evaluate(row)) : evaluate;
}

/** Compiles a filter. Null counts as false, and so does a failure, which is also reported to the runtime. */
export function compileCondition(checked: Checked, runtime: Runtime): (row: Row) => boolean {
  const evaluate = compileItem(checked, runtime);
  return (row) => evaluate(row) === true;
}

/**
 * Instantiates the scalar, aggregate or table function that a call names, for the call's argument types.
 * @throws SqlError if a stored plan names an overload that no longer exists.
 */
export function bind<Created extends FunctionBody = FunctionBody>(call: CheckedCall, runtime: Runtime): Created {
  const { args, clauses } = call;
  const site = siteOf(args.slice(0, ownCount(args.length, clauses)), runtime.settings);
  const body = findOverload(call, runtime).create({ ...site, result: call.type, host: runtime.host });
  if (clauses === undefined) return body as Created;
  const types = args.map(({ type }) => type);
  return withClauses(body as AggregateBody, clauses, types) as Created;
}

function findOverload({ name, signature, isStandard }: CheckedCall, { functions }: Runtime): Overload<FunctionBody> {
  const named = functionNamed(functions, name);
  const overloads: readonly Overload<FunctionBody>[] =
    [named, named.standardVersion].find((fn) => fn?.isStandard === isStandard)?.overloads ?? [];
  const found = overloads.find((overload) => overload.signature === signature);
  if (found === undefined) throw new SqlError(`The query uses ${name}${signature}, but ${name} no longer has that signature.`);
  return found;
}

/** Returns what a function threw as a RowError. @throws InvariantError if it was one. */
export function rowErrorOf(error: unknown): RowError {
  if (error instanceof InvariantError) throw error;
  return error instanceof RowError ? error : new RowError(messageOf(error));
}

/** Compiles an expression that is not part of another, and so begins or shares the budget of its row. */
function compileWhole(checked: Checked, runtime: Runtime): Evaluate {
  const evaluate = compileNode(checked, createContext(checked, runtime));
  if (isPlain(checked)) return evaluate;
  return perRow(runtime, isSized(checked) ? charging(evaluate, chargeResult) : evaluate);
}

/** Whether the expression costs nothing, and so cannot fail. */
function isPlain(checked: Checked): boolean {
  return checked.kind === 'literal' || (checked.kind === 'column' && !isSized(checked));
}

function charging(evaluate: Evaluate, charge: (value: Value) => void): Evaluate {
  return (row) => {
    checkBudget();
    const value = evaluate(row);
    charge(value);
    return value;
  };
}

/** Wraps the evaluator of a node that builds its value, so that the value is charged to the row's budget. */
function building(evaluate: Evaluate, node: Checked, { isReducing, isAppended }: CompileContext): Evaluate {
  // JavaScript appends without copying, so only a finished concatenation costs memory.
  if (!isSized(node) || (isConcatenation(node) && (isAppended || isReducing))) return evaluate;
  // An accumulator keeps the parts that earlier runs have paid for.
  return charging(evaluate, isReducing ? chargeOutermost : chargeBuilt);
}

/** Returns the context for the operands of a node. */
function within(node: Checked, context: CompileContext): CompileContext {
  const isAppended = isConcatenation(node);
  return isAppended === context.isAppended ? context : { ...context, isAppended };
}

function compileOrNull(checked: Checked, context: CompileContext): Evaluate {
  return cannotFail(checked) ? compileNode(checked, context) : reportFailures(compileNode(checked, context), context.runtime);
}

function reportFailures(evaluate: Evaluate, runtime: Runtime): Evaluate {
  return (row) => {
    try {
      return evaluate(row);
    } catch (error) {
      runtime.report(rowErrorOf(error), row);
      return null;
    }
  };
}

function compileNode(checked: Checked, context: CompileContext): Evaluate {
  const evaluate = compileByKind(checked, context);
  if (!context.truncated?.has(checked)) return evaluate;
  return (row) => {
    const value = evaluate(row);
    if (hasMicroseconds(value)) context.runtime.onTruncatedTime?.();
    return value;
  };
}

function compileByKind(checked: Checked, context: CompileContext): Evaluate {
  const inner = within(checked, context);
  switch (checked.kind) {
    case 'column': {
      const { index } = checked;
      return (row) => row[index] as Value;
    }
    case 'literal': {
      const value = valueOfLiteral(checked);
      return () => value;
    }
    case 'parameter': {
      const parameter = must(context.parameters[checked.index], 'a parameter is outside its lambda', checked);
      return () => parameter.value;
    }
    case 'lambda':
      return lambda(checked, inner);
    case 'call':
      return building(call(checked, inner), checked, context);
    case 'standard': {
      const parts = checked.args.map((part) => chargingReads(compileOrNull(part, inner), part, checked, context.isReducing));
      const evaluate = compileStandard(checked, parts, chargeRetries);
      return reportFailures(PASSING.has(checked.operator) ? evaluate : building(evaluate, checked, context), context.runtime);
    }
    case 'cast':
      return reportFailures(compileCast(checked, inner), context.runtime);
    case 'coerce':
      return compileCast(checked, inner);
    case 'array':
    case 'map':
    case 'struct': {
      const evaluate = compileConstructor(checked, (part) => chargingReads(compileOrNull(part, inner), part, checked, context.isReducing));
      return building(evaluate, checked, context);
    }
    default: {
      const evaluate = compileOperation(checked, (part) => chargingReads(compileNode(part, inner), part, checked, context.isReducing));
      return isConcatenation(checked) ? building(evaluate, checked, context) : evaluate;
    }
  }
}

function compileOperation(node: CheckedOperation, build: CompileOperand): Evaluate {
  const { kind, args } = node;
  switch (kind) {
    case 'and':
    case 'or':
      return compileChain(kind, args, build);
    case '=':
    case '<>':
    case '<':
    case '<=':
    case '>':
    case '>=':
      return compileComparison(kind, args, build);
    case 'distinct':
      return compileDistinct(args, build);
    case 'between':
      return compileBetween(args, build);
    case 'in':
      return compileIn(args, build);
    case 'like':
      return compileLike(args, build, chargeRetries);
    case 'field':
      return compileField(args, build);
    case 'subscript':
      return compileSubscript(args, build);
    case 'case':
    case 'match':
      return compileCase(node, args.map(build));
    default:
      return operator(node, args.map(build));
  }
}

function operator(node: CheckedOperation, parts: readonly Evaluate[]): Evaluate {
  const { kind, type } = node;
  const [left, right] = parts as [Evaluate, Evaluate];
  switch (kind) {
    case 'not':
      return (row) => !requireNonNull(left(row), 'NOT');
    case 'isNull':
      return (row) => left(row) === null;
    case '||':
      return (row) => concatenate((left(row) ?? '') as string, (right(row) ?? '') as string);
    case 'minus': {
      const negate = negationOf(type);
      return (row) => negate(requireNonNull<never>(left(row), '-'));
    }
    case '+':
    case '-':
    case '*':
    case '/':
    case '%': {
      const calculate = arithmeticOf(kind, type);
      return (row) => calculate(requireNonNull<never>(left(row), kind), requireNonNull<never>(right(row), kind));
    }
    default:
      throw new SqlError(`The plan has the operation ${kind}, which this version does not know.`);
  }
}

function compileCast(node: CheckedOperation, context: CompileContext): Evaluate {
  const { type, args } = node;
  const operand = compileNode(args[0] as Checked, context);
  const cast = must(castOf((args[0] as Checked).type, type), 'a plan has a cast that does not exist', type);
  if (cast === UNCHANGED) return operand;
  const read = chargingReads(operand, args[0] as Checked, node, context.isReducing);
  if (type.kind === 'TIMESTAMP' && args[0]?.type.kind === 'STRING' && hasFirstRules(context.runtime))
    return (row) => cast(withoutHour24(read(row)));
  return building((row) => cast(read(row)), node, context);
}

function withoutHour24(value: Value): Value {
  if (typeof value === 'string' && value.includes('T24')) throw new RowError('A query of an earlier release cannot read the hour 24.');
  return value;
}

function compileCase({ kind, args }: CheckedOperation, parts: readonly Evaluate[]): Evaluate {
  const branches = pairsOf(parts.slice(kind === 'match' ? 1 : 0, -1)).map(([when, result]) => ({ when, result }));
  const otherwise = parts.at(-1) as Evaluate;
  const operand = kind === 'match' ? (parts[0] as Evaluate) : () => true;
  const isEqual = testOf('=', (args[0] as Checked).type);
  return (row) => {
    const value = operand(row);
    if (value !== null) for (const { when, result } of branches) if (isEqual(value, when(row))) return result(row);
    return otherwise(row);
  };
}

function call(node: CheckedCall, context: CompileContext): Evaluate {
  const body = bind<ScalarBody>(node, context.runtime) as (...args: Value[]) => Value;
  const skipsNulls = !(findOverload(node, context.runtime) as ScalarOverload).takesNulls;
  const args = node.args.map((arg) =>
    arg.kind === 'lambda'
      ? lambda(arg, context, node.name === 'REDUCE')
      : chargingReads(isCall(arg) ? compileOrNull(arg, context) : compileNode(arg, context), arg, node, context.isReducing),
  );
  if (node.isStandard && node.name === 'COALESCE') return (row) => args.reduce<Value>((value, arg) => value ?? arg(row), null);
  const [first, second, third] = args as [Evaluate, Evaluate, Evaluate];
  switch (args.length) {
    case 1:
      return (row) => {
        const a = first(row);
        return skipsNulls && a === null ? null : body(a);
      };
    case 2:
      return (row) => {
        const a = first(row);
        const b = second(row);
        return skipsNulls && (a === null || b === null) ? null : body(a, b);
      };
    case 3:
      return (row) => {
        const a = first(row);
        const b = second(row);
        const c = third(row);
        return skipsNulls && (a === null || b === null || c === null) ? null : body(a, b, c);
      };
    default:
      return (row) => {
        const values = args.map((arg) => arg(row));
        return skipsNulls && values.includes(null) ? null : body(...values);
      };
  }
}

function isCall(arg: Checked): boolean {
  return arg.kind === 'call' || (arg.kind === 'coerce' && arg.args[0]?.kind === 'call');
}

/** Compiles a lambda. Evaluating the result gives a JavaScript function, which is passed to the called function as an argument. */
function lambda({ parameterCount, args }: CheckedLambda, context: CompileContext, isReducing = false): Evaluate {
  const own = Array.from({ length: parameterCount }, (): { value: Value } => ({ value: null }));
  const body = compileNode(args[0] as Checked, { ...context, parameters: [...own, ...context.parameters], isReducing });
  let current: Row = [];
  const run = (...values: Value[]): Value => {
    chargeRun();
    for (let at = 0; at < own.length; at++) (own[at] as { value: Value }).value = values[at] as Value;
    return body(current);
  };
  return (row) => {
    current = row;
    return run as never;
  };
}
