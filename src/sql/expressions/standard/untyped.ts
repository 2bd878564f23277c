/** Literal strings, guessed times and guessed JSON take their type from what they go with. */

import { type Place, SqlError } from '../../errors.ts';
import { DATE, heldTime, ISO_DATE, ISO_TIMESTAMP, isGuessedJson, NUMERIC, type SqlType, STRING, TIMESTAMP } from '../../types.ts';
import type { Checked } from '../checked.ts';
import { forced, isNull } from '../coercion.ts';
import { exactIsoTime, parseIsoTime } from '../iso-times.ts';
import { literalOf, numberLiteral, stringOf } from '../literals.ts';
import { isExactTime } from '../microseconds.ts';
import { quoted } from '../text.ts';
import { isNumeric, isTemporal } from '../widening.ts';
import { checkStandardCast, isTimeLiteral } from './check-casts.ts';
import { retyped, standard } from './nodes.ts';

/** What PostgreSQL may take for a time. The beginning of an ISO time is not among it, because that compares well as text. */
const OTHER_TIME = /^(?:now|today|tomorrow|yesterday|epoch|-?infinity)$|^(?!\d{4}-[\dT:.-]*$).*\d{4}|\d\/\d/i;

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
  const mayBeTime = (part: Checked) => heldTime(part.type) || isTemporal(part.type) || isUnknown(part.type) || isNull(part);
  if (!parts.some(({ type }) => heldTime(type) || isGuessedJson(type))) return parts;
  const unread = parts.find((part) => !isTimeLiteral(part) && OTHER_TIME.test(stringOf(part) ?? ''));
  if (unread !== undefined && parts.some(({ type }) => heldTime(type))) {
    const advice = "Write it like '2026-03-01 13:45', or use NOW() or CURRENT_DATE. To compare texts, write TRIM(x) for the field.";
    throw new SqlError(`${quoted(stringOf(unread) ?? '')} is not a valid TIMESTAMP. ${advice}`, place);
  }
  if (!parts.every((part) => mayBeTime(part) || isTimeLiteral(part))) return parts;
  const isSure = (part: Checked) => heldTime(part.type) || part.type.kind === 'DATE' || parseIsoTime(stringOf(part) ?? '') !== undefined;
  const typeOf = ({ type }: Checked) => heldTime(type) ?? (isGuessedJson(type) ? TIMESTAMP : type);
  return parts.some(isSure) ? parts.map((part) => forced(part, typeOf(part), place)) : parts;
}

const isField = ({ type }: Checked) => heldTime(type) !== undefined || isGuessedJson(type);

/** Among each other and literals, guessed times keep the digits that a TIMESTAMP drops. `times` are the converted `parts`. */
export function withAllDigits(parts: readonly Checked[], times: Checked[], place: Place): Checked[] {
  if (times[0]?.type.kind !== 'TIMESTAMP' || !parts.some(isField) || !parts.every((part) => isField(part) || part.kind === 'literal'))
    return times;
  return instantsOf(parts, times, place);
}

/** Whether guessed times meet computed ones that have lost no digits, such as NOW(). */
export function meetExactTimes(parts: readonly Checked[]): boolean {
  const computed = parts.filter((part) => !isField(part) && part.kind !== 'literal');
  const hasTimestamp = parts.some(({ type }) => heldTime(type)?.kind === 'TIMESTAMP' || isUnknown(type));
  const isExact = (part: Checked) => (part.type.kind === 'TIMESTAMP' || part.type.kind === 'DATE') && isExactTime(part);
  return hasTimestamp && computed.length > 0 && computed.every(isExact) && !parts.some(isNull);
}

/** Returns milliseconds with their fractions. `times` are the `parts` as TIMESTAMPs. */
export function instantsOf(parts: readonly Checked[], times: readonly Checked[], place: Place): Checked[] {
  return parts.map((part, at) => {
    if (isField(part)) return standard('instant', NUMERIC, [forced(part, STRING, place)]);
    const exact = exactIsoTime(stringOf(part) ?? '');
    return exact === undefined ? retyped(times[at] as Checked, NUMERIC) : literalOf(exact, NUMERIC);
  });
}

/** Beside a guessed time, as in CASE or GREATEST, a literal time is one too. */
export function withHeldLiterals(parts: readonly Checked[]): readonly Checked[] {
  if (!parts.some(({ type }) => heldTime(type))) return parts;
  return parts.map((part) => {
    const text = stringOf(part) ?? '';
    return parseIsoTime(text) === undefined ? part : literalOf(text, text.includes(':') ? ISO_TIMESTAMP : ISO_DATE);
  });
}

/** Whether the sample had several types in the field. Beside a text, it is a text. */
export function isMixed(type: SqlType): boolean {
  return type.kind === 'JSON' && type.isMixed === true;
}

const isUnknown = (type: SqlType) => isGuessedJson(type) && !isMixed(type);

/** Dates have one spelling, so their texts are equal when they are. A table with such a key can then be looked up. */
export function areDateTexts(parts: readonly Checked[]): boolean {
  return parts.every((part) => heldTime(part.type)?.kind === DATE.kind || /^\d{4}-\d\d-\d\d$/.test(stringOf(part) ?? ''));
}

/** In `price > '5'`, a field of unknown type is a number. */
export function withOrderedNumbers(parts: readonly Checked[], place: Place): readonly Checked[] {
  const others = parts.filter(({ type }) => !isUnknown(type));
  if (others.length === 0 || !others.every((part) => numberLiteral(stringOf(part) ?? ''))) return parts;
  return parts.map((part) => (isGuessedJson(part.type) ? forced(part, NUMERIC, place) : part));
}
