/** How an argument converts to the type that an overload asks for, and how much that risks. */
import { type Place, SqlError } from '../errors.ts';
import type { Call, Expression } from '../syntax/tree.ts';
import { containsKind, heldTime, NUMERIC, type SqlType } from '../types.ts';
import type { Checked } from './checked.ts';
import { converted, forced } from './coercion.ts';
import { stringOf } from './literals.ts';
import { checkStandardCast } from './standard/check-casts.ts';
import { standard } from './standard/nodes.ts';
import { typedAs } from './standard/untyped.ts';
import { isTemporal } from './widening.ts';

/** For the types that convert to others which may not hold their values: those others, the safest first. */
const TARGETS: Readonly<Partial<Record<SqlType['kind'], readonly SqlType['kind'][]>>> = {
  BIGINT: ['INTEGER'],
  DOUBLE: ['NUMERIC'],
  NUMERIC: ['DOUBLE', 'BIGINT', 'DECIMAL', 'INTEGER'],
  STRING: ['INTEGER', 'BIGINT', 'NUMERIC', 'DOUBLE', 'INTERVAL', 'BYTES'],
  JSON: ['TIMESTAMP', 'NUMERIC', 'DOUBLE', 'BIGINT', 'DECIMAL', 'INTEGER', 'STRING', 'BOOLEAN', 'DATE', 'TIME', 'INTERVAL', 'ARRAY', 'MAP'],
};

/** It is 0 for every conversion of ksqlDB, which takes the first overload that fits. PostgreSQL keeps a DECIMAL exact if it can. */
export function riskOf(from: SqlType, to: SqlType, isStandard: boolean): number {
  if (from.kind === 'ARRAY' && to.kind === 'ARRAY') return riskOf(from.element, to.element, isStandard);
  if (from.kind === 'MAP' && to.kind === 'MAP') return riskOf(from.value, to.value, isStandard);
  if (from.kind === 'DECIMAL' && to.kind === 'DOUBLE') return Number(isStandard);
  // Otherwise a DOUBLE beside a NUMERIC could go either way.
  return ((TARGETS[from.kind]?.indexOf(to.kind) ?? -1) + 1) * (from.kind === 'DOUBLE' ? 2 : 1);
}

/** The conversions of PostgreSQL's dialect and of its functions. @throws SqlError if a literal does not convert. */
export function standardArgument(arg: Checked, type: SqlType, place: Place): Checked | undefined {
  const { kind } = arg.type;
  const isUntyped = stringOf(arg) !== undefined && type.kind !== 'STRING' && !containsKind(type, 'NULL');
  if (isUntyped) return converted(typedAs(arg, type, place), type, 'argument', place);
  const held = heldTime(arg.type);
  if (kind === 'STRING' && isTemporal(type)) return checkStandardCast(arg, held?.kind === type.kind ? held : type, place);
  // In this dialect, arithmetic on integers gives a BIGINT. By way of NUMERIC, one that is too large fails and does not wrap.
  if ((kind === 'BIGINT' && type.kind === 'INTEGER') || (kind === 'DOUBLE' && type.kind === 'NUMERIC'))
    return forced(forced(arg, NUMERIC, place), type, place);
  if (type.kind === 'JSON' && (kind === 'ARRAY' || kind === 'MAP') && !containsKind(arg.type, 'STRUCT'))
    return standard('json', type, [arg]);
  return converted(arg, type, 'argument', place);
}

/** Puts named arguments, which the parser takes for lambdas, into their positions. One that is left out is 0. @throws SqlError */
export function inPositions({ name, args, start, end }: Call, names: readonly string[]): Expression[] {
  const placed: Expression[] = [];
  for (const [at, arg] of args.entries()) {
    const position = arg.kind === 'lambda' ? names.indexOf(arg.parameters.map((each) => each.name).join()) : at;
    if (position < 0 || position in placed || (arg.kind !== 'lambda' && args[at - 1]?.kind === 'lambda'))
      throw new SqlError(`${name} takes ${names.join(', ')}, each at most once. Those with names come last.`, arg);
    placed[position] = arg.kind === 'lambda' ? arg.body : arg;
  }
  return Array.from(placed, (arg) => arg ?? { kind: 'integer', text: '0', start, end });
}
