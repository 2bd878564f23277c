/** Builds functions that turn a list of values into an identity: a primitive that can be the key of a Map or a Set. */
import type { Windowed } from '../../streams/state/keys.ts';
import { columnsIn, type Source } from '../catalog/source.ts';
import { type Key, valuesOfKey } from '../execution/keys.ts';
import { type Identity, identityOf } from '../expressions/compare.ts';
import { arrayOf, BIGINT, heldTime, INTEGER, mapOf, type Row, type SqlType, STRING, structOf, type Value } from '../types.ts';

/** Returns the identity function for GROUP BY and DISTINCT, where null equals null and -0 equals 0. It reads one leading value per type. */
export function tupleIdentityOf(types: readonly SqlType[]): (values: Row) => Identity {
  const [first, second] = types;
  if (first === undefined) return () => 0;
  // The row is treated as a struct whose fields are named 0, 1 and so on.
  if (second !== undefined) return identityOf(structOf(types.map((type, at) => ({ name: String(at), type }))), true);
  const identity = identityOf(first, true);
  return (values) => identity(values[0] as Value);
}

/**
 * Returns the identity function for joins and IN, which follow the rules of `=`. That function returns null for values that equal nothing
 * (null and NaN), and may modify the row.
 */
export function matchIdentityOf(types: readonly SqlType[]): (values: Row) => Identity {
  // Compares strings whose sampled values were times as plain text, because the other side may hold any text.
  const identity = tupleIdentityOf(types.map((type) => (heldTime(type) === undefined ? type : STRING)));
  return (values) => {
    for (let at = 0; at < types.length; at++) {
      const value = values[at];
      if (value === null || Number.isNaN(value)) return null;
      // -0.0 equals 0.0.
      if (value === 0) values[at] = 0;
    }
    return identity(values);
  };
}

/** Returns the identity function for caches. It also distinguishes equal values that print differently, such as two spellings of a time. */
export function exactIdentityOf(types: readonly SqlType[]): (values: Row) => Identity {
  return tupleIdentityOf(types.map(representationOf));
}

function representationOf(type: SqlType): SqlType {
  switch (type.kind) {
    case 'STRING':
    case 'JSON':
      return STRING;
    case 'DOUBLE':
      return { ...type, hasSignedZero: true };
    case 'INTERVAL':
      return structOf(['months', 'days', 'ms'].map((name) => ({ name, type: INTEGER })));
    case 'ARRAY':
      return arrayOf(representationOf(type.element));
    case 'MAP':
      return mapOf(representationOf(type.key), representationOf(type.value));
    case 'STRUCT':
      return structOf(type.fields.map(({ name, type }) => ({ name, type: representationOf(type) })));
    default:
      return type;
  }
}

/** Returns the types of the values that identify a table's row: the bounds of its window, if it has one, and then its key columns. */
export function keyTypesOf(table: Source): SqlType[] {
  return [...(table.window ? [BIGINT, BIGINT] : []), ...columnsIn(table, 'key').map(({ type }) => type)];
}

/** Returns a function that gives the values of a table's key, in the order of {@link keyTypesOf}. */
export function keyValuesOf(table: Source): (key: Key) => Row {
  const count = columnsIn(table, 'key').length;
  if (table.window === undefined) return (key) => valuesOfKey(key as Value, count) as Row;
  return (windowed) => {
    const { start, end, key } = windowed as Windowed<Value>;
    return [start, end, ...valuesOfKey(key, count)];
  };
}
