/** Literal strings, guessed times and guessed JSON take their type from what they go with. */
import type { Place } from '../../errors.ts';
import { DATE, heldTime, isGuessedJson, NUMERIC, type SqlType, TIMESTAMP } from '../../types.ts';
import type { Checked } from '../checked.ts';
import { forced, isNull } from '../coercion.ts';
import { parseIsoTime } from '../iso-times.ts';
import { numberLiteral, stringOf } from '../literals.ts';
import { isNumeric, isTemporal } from '../widening.ts';
import { checkStandardCast, isTimeLiteral } from './check-casts.ts';

/** Gives the literal strings among some values the type of the others. @throws SqlError if one does not convert. */
export function withTypedLiterals(parts: readonly Checked[], place: Place): readonly Checked[] {
  const types = parts.map(({ type }) => type).filter((type) => type.kind !== 'NULL' && type.kind !== 'STRING' && !isGuessedJson(type));
  const type = types.find(({ kind }) => kind === 'TIMESTAMP') ?? types[0];
  if (type === undefined || parts.some((part) => isText(part) && !heldTime(part.type))) return parts;
  return parts.map((part) => typedAs(part, type, place));
}

export function typedAs(part: Checked, type: SqlType, place: Place): Checked {
  const text = stringOf(part);
  if (text === undefined) return part;
  // A cast would round the number to the scale of a DECIMAL.
  return (isNumeric(type) ? numberLiteral(text) : undefined) ?? checkStandardCast(part, type, place);
}

function isText(part: Checked): boolean {
  return part.type.kind === 'STRING' && part.kind !== 'literal';
}

/** Turns guessed times into times, unless they are compared with some other text. */
export function withTimes(parts: readonly Checked[], place: Place): readonly Checked[] {
  const mayBeTime = (part: Checked) => heldTime(part.type) || isTemporal(part.type) || isGuessedJson(part.type) || isNull(part);
  if (!parts.some(({ type }) => heldTime(type) || isGuessedJson(type))) return parts;
  if (!parts.every((part) => mayBeTime(part) || isTimeLiteral(part))) return parts;
  const isSure = (part: Checked) => heldTime(part.type) || part.type.kind === 'DATE' || parseIsoTime(stringOf(part) ?? '') !== undefined;
  const typeOf = ({ type }: Checked) => heldTime(type) ?? (isGuessedJson(type) ? TIMESTAMP : type);
  return parts.some(isSure) ? parts.map((part) => forced(part, typeOf(part), place)) : parts;
}

/** Dates have one spelling, so their texts are equal when they are. A table with such a key can then be looked up. */
export function areDateTexts(parts: readonly Checked[]): boolean {
  return parts.every((part) => heldTime(part.type)?.kind === DATE.kind || /^\d{4}-\d\d-\d\d$/.test(stringOf(part) ?? ''));
}

/** In `price > '5'`, a field of unknown type is a number. */
export function withOrderedNumbers(parts: readonly Checked[], place: Place): readonly Checked[] {
  const others = parts.filter(({ type }) => !isGuessedJson(type));
  if (others.length === 0 || !others.every((part) => numberLiteral(stringOf(part) ?? ''))) return parts;
  return parts.map((part) => (isGuessedJson(part.type) ? forced(part, NUMERIC, place) : part));
}
