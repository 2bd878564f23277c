/** Chooses the overload that a call means, and widens its arguments. */
import { type Place, RowError, SqlError } from '../errors.ts';
import { type CallSite, type Functions, meaningsOf, type Overload, type SqlFunction } from '../functions/definition.ts';
import { missingFunction } from '../functions/unknown-function.ts';
import {
  arrayOf,
  BIGINT,
  type Column,
  containsKind,
  decimalOf,
  isGuessedJson,
  isSameType,
  mapOf,
  NULL,
  NUMERIC,
  type SqlType,
  STRING,
  structOf,
  typeText,
} from '../types.ts';
import { conversionRisk, standardArgument } from './arguments.ts';
import { fieldTypes } from './casts.ts';
import type { Checked, CheckedCall, Dialect } from './checked.ts';
import { converted, forced } from './coercion.ts';
import { constantOf, stringOf } from './literals.ts';
import { parametersFor, parseSignature, type Signature, type TypePattern } from './signatures.ts';
import { twoValued } from './standard/filters.ts';
import { checkTypeSize } from './type-names.ts';
import { asDecimal, isNumeric, sharedType } from './widening.ts';

/** A lambda argument whose body is not checked yet. The body is checked once, after the other arguments have chosen the overload. */
export interface PendingLambda {
  readonly kind: 'pending';
  readonly parameterCount: number;
  readonly place: Place;
  checkBody(parameterTypes: readonly SqlType[]): Checked;
}

/** An argument of a call, before an overload is chosen: a checked expression, a lambda, or a time unit such as DAYS. */
export type Argument = Checked | PendingLambda | { readonly kind: 'unit'; readonly literal: Checked };
/** The types that the variables of a signature, such as T, stand for in one call. */
type TypeBindings = Map<string, SqlType>;
/** The settings of the query that makes the call, by key. */
type Settings = CallSite['settings'];

/** The function call whose overload is being chosen. `place` is its location in the SQL text. */
interface CallContext {
  readonly fn: SqlFunction;
  readonly dialect: Dialect;
  readonly place: Place;
}

/** An overload that accepts a call, with the converted arguments. `isExact` means that none needed a conversion. */
interface OverloadMatch {
  readonly fn: SqlFunction;
  readonly overload: Overload<unknown>;
  readonly parameters: readonly TypePattern[];
  readonly bindings: TypeBindings;
  readonly args: readonly (Checked | PendingLambda)[];
  readonly isExact: boolean;
  /** How risky the conversions of the arguments are, in total. Among the overloads that fit, the lowest risk wins. */
  readonly risk: number;
}

/** Looks up a function by name. @throws SqlError if there is none. */
export function functionNamed(functions: Functions, name: string, place?: Place): SqlFunction {
  const found = functions.get(name);
  if (found === undefined) throw new SqlError(missingFunction(name, functions.keys()), place);
  return found;
}

/** Returns the positions at which any overload for `count` arguments has a parameter of the given kind. */
export function positionsOf(kind: 'UNIT' | 'TIMESTAMP', fn: SqlFunction, count: number): Set<number> {
  const lists = fn.overloads.map(({ signature }) => parametersFor(parseSignature(signature), count) ?? []);
  return new Set(
    lists.flatMap((parameters) => parameters.flatMap((each, at) => ((each.kind === 'type' ? each.type : each).kind === kind ? [at] : []))),
  );
}

export function siteOf(args: readonly Checked[], settings: Settings): CallSite {
  return { types: args.map((arg) => arg.type), constants: args.map(constantOf), settings };
}

/** Chooses the overload for a call, converts the arguments, and computes the result type. @throws SqlError if no overload fits. */
export function resolveCall(fn: SqlFunction, given: readonly Argument[], dialect: Dialect, place: Place): CheckedCall {
  const fit = chooseOverload(fn, given, dialect, place);
  const { signature, resultOf } = fit.overload;
  const args = fit.args.map((arg, at) =>
    arg.kind === 'pending' ? checkLambda(arg, fit.parameters[at] as Signature, fit.bindings, { fn, dialect, place }) : arg,
  );
  const { result } = parseSignature(signature);
  let computed: SqlType | undefined;
  try {
    computed = resultOf?.(siteOf(args, dialect.settings));
  } catch (error) {
    const needsPlace = error instanceof RowError || (error instanceof SqlError && error.place === undefined);
    throw needsPlace ? new SqlError(error.message, place, { cause: error }) : error;
  }
  const declared = typeFor(result, NULL, fit.bindings);
  const type = checkTypeSize((result.kind === '?' || declared?.kind === 'TIMESTAMP' ? computed : undefined) ?? declared ?? NULL, place);
  if (containsKind(type, 'NULL')) throw new SqlError(`${fn.name} cannot tell its type from NULL. Write CAST(NULL AS type).`, place);
  return { kind: 'call', type, name: fn.name, signature, args, ...(fit.fn.isStandard && { isStandard: true }) };
}

/**
 * Resolves a call of PostgreSQL's function in either dialect, even if a user-defined function has the same name.
 * @throws SqlError
 */
export function standardCall(name: string, given: readonly Argument[], dialect: Dialect, place: Place): CheckedCall {
  const fn = functionNamed(dialect.functions, name, place);
  return resolveCall(fn.standardVersion ?? fn, given, dialect, place);
}

/** Chooses the best overload. If ksqlDB and PostgreSQL both have the function, that of the current dialect is tried first. */
function chooseOverload(named: SqlFunction, given: readonly Argument[], dialect: Dialect, place: Place): OverloadMatch {
  const meanings = meaningsOf(named).filter(({ kind }) => kind === named.kind);
  if (dialect.name === 'postgresql') meanings.reverse();
  const badLiterals: SqlError[] = [];
  for (const fn of meanings) {
    const calling = { fn, dialect, place };
    const fit = (fn.isOwn ? findBestMatch(asTexts(given, place), calling, []) : undefined) ?? findBestMatch(given, calling, badLiterals);
    if (fit !== undefined) return fit;
  }
  const lists = meanings.flatMap(({ overloads }) =>
    overloads.map(({ signature }) => signature.slice(0, signature.lastIndexOf('=>')).trim()),
  );
  const takes = [...new Set(lists)].join(' or ');
  const isNumber = (arg: Argument | undefined) => arg !== undefined && 'type' in arg && isNumeric(arg.type);
  const wantsTime = named.isStandard && [...positionsOf('TIMESTAMP', named, given.length)].some((at) => isNumber(given[at]));
  const advice = wantsTime ? ' FROM_UNIXTIME makes a TIMESTAMP of milliseconds, and TO_TIMESTAMP of seconds.' : '';
  throw (
    badLiterals[0] ??
    new SqlError(`${named.name} does not take (${given.map(argumentText).join(', ')}). It takes ${takes}.${advice}`, place)
  );
}

/**
 * Casts to STRING each argument that is a JSON field of unknown type. A user-defined function is tried with these first, in case it takes
 * text.
 */
function asTexts(given: readonly Argument[], place: Place): Argument[] {
  return given.map((arg) => ('type' in arg && isGuessedJson(arg.type) ? forced(arg, STRING, place) : arg));
}

function findBestMatch(given: readonly Argument[], calling: CallContext, badLiterals: SqlError[]): OverloadMatch | undefined {
  let best: OverloadMatch | undefined;
  for (const overload of calling.fn.overloads) {
    try {
      const fit = matchOverload(overload, given, calling);
      if (fit === undefined || overload.declines?.(siteOf(fit.args as Checked[], calling.dialect.settings))) continue;
      if (fit.isExact) return fit;
      if (best === undefined || fit.risk < best.risk) best = fit;
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      badLiterals.push(error);
    }
  }
  return best;
}

function argumentText(arg: Argument): string {
  if (arg.kind === 'unit') return 'UNIT';
  return arg.kind === 'pending'
    ? `a lambda with ${arg.parameterCount} parameter${arg.parameterCount === 1 ? '' : 's'}`
    : typeText(arg.type);
}

function matchOverload(overload: Overload<unknown>, given: readonly Argument[], calling: CallContext): OverloadMatch | undefined {
  const { fn } = calling;
  const parameters = parametersFor(parseSignature(overload.signature), given.length);
  if (parameters === undefined) return undefined;
  const bindings = inferBindings(parameters, given);
  if (fn.name === 'REDUCE' && calling.dialect.name === 'postgresql') widenState(parameters[1] as TypePattern, bindings);
  const args: (Checked | PendingLambda)[] = [];
  let isExact = true;
  let risk = 0;
  for (const [at, arg] of given.entries()) {
    const passed = convertArgument(parameters[at] as TypePattern, arg, bindings, calling);
    if (passed === undefined) return undefined;
    if ('type' in arg && 'type' in passed) {
      isExact &&= arg.type.kind === 'NULL' || isSameType(arg.type, passed.type);
      risk += conversionRisk(arg.type, passed.type, fn.isStandard === true);
    }
    args.push(passed);
  }
  return { fn, overload, parameters, bindings, args, isExact, risk };
}

/**
 * Widens the accumulator type of REDUCE to NUMERIC if the call involves NUMERIC or JSON. Otherwise an initial value such as 0 would make
 * the sum an INTEGER.
 */
function widenState(state: TypePattern, bindings: TypeBindings): void {
  const hasNumerics = [...bindings.values()].some((type) => containsKind(type, 'NUMERIC') || containsKind(type, 'JSON'));
  if (hasNumerics && state.kind === 'variable' && asDecimal(bindings.get(state.name) ?? NULL)) bindings.set(state.name, NUMERIC);
}

function convertArgument(
  pattern: TypePattern,
  arg: Argument,
  bindings: TypeBindings,
  { fn, dialect, place }: CallContext,
): Checked | PendingLambda | undefined {
  if (arg.kind === 'unit') return pattern.kind === 'UNIT' ? arg.literal : undefined;
  if (arg.kind === 'pending') return pattern.kind === 'lambda' && pattern.parameters.length === arg.parameterCount ? arg : undefined;
  const type = typeFor(pattern, arg.type, bindings);
  if (type === undefined) return undefined;
  return fn.isStandard || dialect.name === 'postgresql' ? standardArgument(arg, type, place) : converted(arg, type, 'argument', place);
}

/** Infers the signature's type variables from the arguments. String literals are considered last, because they may stand for times. */
function inferBindings(parameters: readonly TypePattern[], given: readonly Argument[]): TypeBindings {
  const bindings: TypeBindings = new Map();
  for (const isString of [false, true]) {
    for (const [at, arg] of given.entries()) {
      if ('type' in arg && (stringOf(arg) !== undefined) === isString) bindVariables(parameters[at] as TypePattern, arg.type, bindings);
    }
  }
  return bindings;
}

/**
 * Widens the pattern's variables so that they hold the given type. A variable that cannot widen is left as is, and the argument then fails
 * to convert.
 */
function bindVariables(pattern: TypePattern, given: SqlType, bindings: TypeBindings): void {
  const type = asExpectedContainer(pattern, given);
  if (pattern.kind === 'variable') {
    const known = bindings.get(pattern.name) ?? NULL;
    bindings.set(pattern.name, sharedType(known, type) ?? known);
  } else if (pattern.kind === 'array' && type.kind === 'ARRAY') {
    bindVariables(pattern.element, type.element, bindings);
  } else if (pattern.kind === 'map' && type.kind === 'MAP') {
    bindVariables(pattern.key, type.key, bindings);
    bindVariables(pattern.value, type.value, bindings);
  } else if (pattern.kind === 'struct' && type.kind === 'STRUCT') {
    const types = fieldTypes(type);
    for (const field of pattern.fields) bindVariables(field.pattern, types.get(field.name) ?? NULL, bindings);
  }
}

/** Treats a JSON argument as an array or a map if the parameter expects one. */
function asExpectedContainer({ kind }: TypePattern, type: SqlType): SqlType {
  if (type.kind !== 'JSON') return type;
  return kind === 'array' ? arrayOf(type) : kind === 'map' ? mapOf(STRING, type) : type;
}

/** Returns the type to which an argument of the type `offered` must be converted to match the pattern. */
function typeFor(pattern: TypePattern, offered: SqlType, bindings: TypeBindings): SqlType | undefined {
  const given = asExpectedContainer(pattern, offered);
  switch (pattern.kind) {
    case 'type':
      return pattern.type;
    case 'variable':
      return unlessFieldsDiffer(bindings.get(pattern.name) ?? NULL, given);
    case 'ANY':
      return given;
    case 'DECIMAL':
      return given.kind === 'NULL' ? decimalOf(1, 0) : asDecimal(given.kind === 'NUMERIC' ? BIGINT : given);
    case 'STRUCT':
      return given.kind === 'STRUCT' ? given : structOf([]);
    case 'array': {
      const element = typeFor(pattern.element, given.kind === 'ARRAY' ? given.element : NULL, bindings);
      return element && arrayOf(element);
    }
    case 'map': {
      const key = typeFor(pattern.key, given.kind === 'MAP' ? given.key : NULL, bindings);
      const value = typeFor(pattern.value, given.kind === 'MAP' ? given.value : NULL, bindings);
      return key && value && mapOf(key, value);
    }
    case 'struct': {
      const types = given.kind === 'STRUCT' ? fieldTypes(given) : undefined;
      const fields = pattern.fields.map(({ name, pattern }) => ({ name, type: typeFor(pattern, types?.get(name) ?? NULL, bindings) }));
      return fields.every((field): field is Column => field.type !== undefined) ? structOf(fields) : undefined;
    }
    default:
      return undefined;
  }
}

/**
 * Returns `bound`, the type that a signature's variable stands for. Returns undefined if the argument's type `given` contains a struct with
 * different fields, because converting it would lose fields.
 */
function unlessFieldsDiffer(bound: SqlType, given: SqlType): SqlType | undefined {
  return containsKind(given, 'STRUCT') && sharedType(bound, given) === undefined ? undefined : bound;
}

function checkLambda(
  { parameterCount, place, checkBody }: PendingLambda,
  pattern: Signature,
  bindings: TypeBindings,
  { fn, dialect }: CallContext,
): Checked {
  const given = checkBody(pattern.parameters.map((parameter) => typeFor(parameter, NULL, bindings) ?? NULL));
  // The lambda's result type may bind only those type variables that are still free, because the other arguments have already been
  // converted.
  const found: TypeBindings = new Map();
  bindVariables(pattern.result, given.type, found);
  for (const [name, type] of found) if ((bindings.get(name) ?? NULL).kind === 'NULL') bindings.set(name, type);
  const type = typeFor(pattern.result, given.type, bindings);
  const body =
    type &&
    (converted(given, type, 'widening', place) ?? (dialect.name === 'postgresql' ? standardArgument(given, type, place) : undefined));
  // FILTER fails on a null, which a comparison of PostgreSQL's can give. Here it counts as false, as in WHERE.
  const isFilter = fn.name === 'FILTER' && dialect.name === 'postgresql';
  if (body !== undefined) return { kind: 'lambda', type: body.type, parameterCount, args: [isFilter ? twoValued(body) : body] };
  const wanted = type === undefined ? 'another type' : typeText(type);
  throw new SqlError(`This lambda gives ${typeText(given.type)}, but must give ${wanted}.`, place);
}
