/** Chooses the overload that a call means, and widens its arguments. */
import { type Place, SqlError, suggestion } from '../errors.ts';
import type { CallSite, Functions, Overload, SqlFunction } from '../functions/definition.ts';
import { arrayOf, type Column, containsKind, decimalOf, isSameType, mapOf, NULL, type SqlType, structOf, typeText } from '../types.ts';
import { fieldTypes } from './casts.ts';
import type { Checked, CheckedCall } from './checked.ts';
import { converted } from './coercion.ts';
import { constantOf, stringOf } from './literals.ts';
import { type Pattern, parametersFor, type Signature, signatureOf } from './signatures.ts';
import { bounded } from './type-names.ts';
import { asDecimal, sharedType } from './widening.ts';

/** A lambda's body is checked once, after the other arguments have chosen the overload. */
export interface PendingLambda {
  readonly kind: 'pending';
  readonly parameterCount: number;
  readonly place: Place;
  checkBody(parameterTypes: readonly SqlType[]): Checked;
}

export type Argument = Checked | PendingLambda | { readonly kind: 'unit'; readonly literal: Checked };
type Bindings = Map<string, SqlType>;
type Settings = CallSite['settings'];

interface Fit {
  readonly overload: Overload<unknown>;
  readonly parameters: readonly Pattern[];
  readonly bindings: Bindings;
  readonly args: readonly (Checked | PendingLambda)[];
  readonly isExact: boolean;
}

/** @throws SqlError */
export function functionNamed(functions: Functions, name: string, place?: Place): SqlFunction {
  const found = functions.get(name);
  if (found === undefined) throw new SqlError(`There is no function ${name}.${suggestion(name, functions.keys())}`, place);
  return found;
}

/** Where the overloads for this many arguments have a UNIT. */
export function unitPositions(fn: SqlFunction, count: number): Set<number> {
  const lists = fn.overloads.map(({ signature }) => parametersFor(signatureOf(signature), count) ?? []);
  return new Set(lists.flatMap((parameters) => parameters.flatMap(({ kind }, at) => (kind === 'UNIT' ? [at] : []))));
}

export function siteOf(args: readonly Checked[], settings: Settings): CallSite {
  return { types: args.map((arg) => arg.type), constants: args.map(constantOf), settings };
}

/** @throws SqlError */
export function resolveCall(fn: SqlFunction, given: readonly Argument[], settings: Settings, place: Place): CheckedCall {
  const fit = chosen(fn, given, place);
  const { signature, resultOf } = fit.overload;
  const args = fit.args.map((arg, at) => (arg.kind === 'pending' ? checkLambda(arg, fit.parameters[at] as Signature, fit.bindings) : arg));
  const { result } = signatureOf(signature);
  let computed: SqlType | undefined;
  try {
    computed = resultOf?.(siteOf(args, settings));
  } catch (error) {
    throw error instanceof SqlError && error.place === undefined ? new SqlError(error.message, place, { cause: error }) : error;
  }
  const type = bounded((result.kind === '?' ? computed : typeFor(result, NULL, fit.bindings)) ?? NULL, place);
  if (containsKind(type, 'NULL')) throw new SqlError(`${fn.name} cannot tell its type from NULL. Write CAST(NULL AS type).`, place);
  return { kind: 'call', type, name: fn.name, signature, args };
}

function chosen(fn: SqlFunction, given: readonly Argument[], place: Place): Fit {
  const fits: Fit[] = [];
  let badLiteral: SqlError | undefined;
  for (const overload of fn.overloads) {
    try {
      const fit = fitOf(overload, given, place);
      if (fit?.isExact) return fit;
      if (fit !== undefined) fits.push(fit);
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      badLiteral = error;
    }
  }
  if (fits[0] !== undefined) return fits[0];
  const takes = fn.overloads.map(({ signature }) => signature.slice(0, signature.lastIndexOf('=>')).trim()).join(' or ');
  throw badLiteral ?? new SqlError(`${fn.name} does not take (${given.map(argumentText).join(', ')}). It takes ${takes}.`, place);
}

function argumentText(arg: Argument): string {
  if (arg.kind === 'unit') return 'UNIT';
  return arg.kind === 'pending'
    ? `a lambda with ${arg.parameterCount} parameter${arg.parameterCount === 1 ? '' : 's'}`
    : typeText(arg.type);
}

function fitOf(overload: Overload<unknown>, given: readonly Argument[], place: Place): Fit | undefined {
  const parameters = parametersFor(signatureOf(overload.signature), given.length);
  if (parameters === undefined) return undefined;
  const bindings = bindingsOf(parameters, given);
  const args: (Checked | PendingLambda)[] = [];
  let isExact = true;
  for (const [at, arg] of given.entries()) {
    const passed = passedAs(parameters[at] as Pattern, arg, bindings, place);
    if (passed === undefined) return undefined;
    if ('type' in arg && 'type' in passed) isExact &&= arg.type.kind === 'NULL' || isSameType(arg.type, passed.type);
    args.push(passed);
  }
  return { overload, parameters, bindings, args, isExact };
}

function passedAs(pattern: Pattern, arg: Argument, bindings: Bindings, place: Place): Checked | PendingLambda | undefined {
  if (arg.kind === 'unit') return pattern.kind === 'UNIT' ? arg.literal : undefined;
  if (arg.kind === 'pending') return pattern.kind === 'lambda' && pattern.parameters.length === arg.parameterCount ? arg : undefined;
  const type = typeFor(pattern, arg.type, bindings);
  return type && converted(arg, type, 'argument', place);
}

/** Literal strings come last, because they may stand for times. */
function bindingsOf(parameters: readonly Pattern[], given: readonly Argument[]): Bindings {
  const bindings: Bindings = new Map();
  for (const isString of [false, true]) {
    for (const [at, arg] of given.entries()) {
      if ('type' in arg && (stringOf(arg) !== undefined) === isString) gather(parameters[at] as Pattern, arg.type, bindings);
    }
  }
  return bindings;
}

/** Widens the pattern's variables to hold the type. One that cannot widen stays, and the argument then fails to convert. */
function gather(pattern: Pattern, type: SqlType, bindings: Bindings): void {
  if (pattern.kind === 'variable') {
    const known = bindings.get(pattern.name) ?? NULL;
    bindings.set(pattern.name, sharedType(known, type) ?? known);
  } else if (pattern.kind === 'array' && type.kind === 'ARRAY') {
    gather(pattern.element, type.element, bindings);
  } else if (pattern.kind === 'map' && type.kind === 'MAP') {
    gather(pattern.key, type.key, bindings);
    gather(pattern.value, type.value, bindings);
  } else if (pattern.kind === 'struct' && type.kind === 'STRUCT') {
    const given = fieldTypes(type);
    for (const field of pattern.fields) gather(field.pattern, given.get(field.name) ?? NULL, bindings);
  }
}

/** Returns the type that the pattern asks of a value of the given type. */
function typeFor(pattern: Pattern, given: SqlType, bindings: Bindings): SqlType | undefined {
  switch (pattern.kind) {
    case 'type':
      return pattern.type;
    case 'variable':
      return unlessFieldsDiffer(bindings.get(pattern.name) ?? NULL, given);
    case 'ANY':
      return given;
    case 'DECIMAL':
      return given.kind === 'NULL' ? decimalOf(1, 0) : asDecimal(given);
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

/** A struct converts to any other, but would lose its fields. A variable must not bring that about. */
function unlessFieldsDiffer(bound: SqlType, given: SqlType): SqlType | undefined {
  return containsKind(given, 'STRUCT') && sharedType(bound, given) === undefined ? undefined : bound;
}

function checkLambda({ parameterCount, place, checkBody }: PendingLambda, pattern: Signature, bindings: Bindings): Checked {
  const given = checkBody(pattern.parameters.map((parameter) => typeFor(parameter, NULL, bindings) ?? NULL));
  // The other arguments have been widened already, so the result may only bind the variables that are still free.
  const found: Bindings = new Map();
  gather(pattern.result, given.type, found);
  for (const [name, type] of found) if ((bindings.get(name) ?? NULL).kind === 'NULL') bindings.set(name, type);
  const type = typeFor(pattern.result, given.type, bindings);
  const body = type && converted(given, type, 'widening', place);
  if (body !== undefined) return { kind: 'lambda', type: body.type, parameterCount, args: [body] };
  const wanted = type === undefined ? 'another type' : typeText(type);
  throw new SqlError(`This lambda gives ${typeText(given.type)}, but must give ${wanted}.`, place);
}
