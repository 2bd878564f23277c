/**
 * Prepares the keys of joins and groups, which are compared by their bytes. It converts keys with inferred types to a common type, and
 * rewrites equal values to one spelling.
 */
import { hasSpellings } from '../../collations/rules.ts';
import { type Place, SqlError } from '../../errors.ts';
import { canonicalizerFor } from '../../expressions/canonical.ts';
import type { Checked } from '../../expressions/checked.ts';
import { containsKind, isGuessedJson, isSameType, type SqlType } from '../../types.ts';

const NUMBERS: readonly SqlType['kind'][] = ['INTEGER', 'BIGINT', 'DOUBLE', 'DECIMAL', 'NUMERIC'];

/**
 * Whether a key whose type was inferred from sampled records can be converted to the type `other`. At run time, the conversion fails for a
 * value that it would change.
 */
export function adaptsTo(guessed: SqlType, other: SqlType): boolean {
  if (guessed.kind === 'NUMERIC') return NUMBERS.includes(other.kind);
  if (isGuessedJson(guessed)) return NUMBERS.includes(other.kind) || other.kind === 'STRING' || other.kind === 'BOOLEAN';
  if (guessed.kind === 'ARRAY' && other.kind === 'ARRAY') return adaptsTo(guessed.element, other.element);
  if (guessed.kind === 'STRING') return guessed.holds === other.kind;
  if (guessed.kind !== 'STRUCT' || other.kind !== 'STRUCT' || guessed.fields.length !== other.fields.length) return false;
  return other.fields.every(({ name, type }, at) => {
    const field = guessed.fields[at];
    return field?.name === name && (isSameType(field.type, type) || adaptsTo(field.type, type));
  });
}

/**
 * Returns the type in which the keys of a join are compared, or undefined if there is none. `keepsRight` is true if the right side is a
 * table that is looked up by its key.
 */
export function commonKeyType(left: SqlType, right: SqlType, keepsRight: boolean): SqlType | undefined {
  if (isSameType(left, right)) return left;
  const [guessed, other] = adaptsTo(left, right) ? [left, right] : [right, left];
  if (!adaptsTo(guessed, other)) return undefined;
  if (guessed.kind !== 'NUMERIC') return other;
  return keepsRight ? right : guessed;
}

export function adaptKey(key: Checked, type: SqlType): Checked {
  return isSameType(key.type, type) ? key : { kind: 'coerce', type, args: [key] };
}

/** Lets a join key that {@link adaptKey} has converted match nothing, instead of failing, if it is a number such as 1.5 for a BIGINT. */
export function asMatchKey(key: Checked): Checked {
  const isConvertedNumber = key.kind === 'coerce' && NUMBERS.includes(key.type.kind);
  return isConvertedNumber ? { kind: 'standard', operator: 'matchKey', type: key.type, args: key.args } : key;
}

/** Wraps the key so that equal values of `type` get the same spelling, and thus the same bytes. @throws SqlError if there is none */
export function canonicalKey(key: Checked, place: Place, type = key.type): Checked {
  if (containsKind(type, 'INTERVAL'))
    throw new SqlError(
      "A streaming query cannot have an INTERVAL as a key, because '1 month' equals '30 days'. Use EXTRACT(EPOCH FROM …).",
      place,
    );
  if (hasSpellings(key.type))
    throw new SqlError('This key has equal values with different bytes. Use a materialized view, or write x::text COLLATE "C".', place);
  return canonicalizerFor(type) === undefined ? key : { kind: 'standard', operator: 'canonical', type, args: [key] };
}
