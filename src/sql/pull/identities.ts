/** Makes keys for a Map or a Set from lists of values. */
import { type Identity, identityOf } from '../expressions/compare.ts';
import { arrayOf, INTEGER, mapOf, type Row, type SqlType, STRING, structOf, type Value } from '../types.ts';

/** For groups and DISTINCT, where null equals null. It reads the first values of the row, one for each type. */
export function tupleIdentityOf(types: readonly SqlType[]): (values: Row) => Identity {
  const [first, second] = types;
  if (first === undefined) return () => 0;
  // A row has its values under the names 0, 1 and so on.
  if (second !== undefined) return identityOf(structOf(types.map((type, at) => ({ name: String(at), type }))));
  const identity = identityOf(first);
  return (values) => identity(values[0] as Value);
}

/** For joins and IN, which follow `=`. It gives null for values that equal nothing. It may change the row. */
export function matchIdentityOf(types: readonly SqlType[]): (values: Row) => Identity {
  // Where a guessed time is still a text, the other side may be any text.
  const identity = tupleIdentityOf(types.map((type) => (type.kind === 'STRING' ? STRING : type)));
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

/** For caches. It also tells apart values that are equal but print differently, such as two spellings of one time. */
export function exactIdentityOf(types: readonly SqlType[]): (values: Row) => Identity {
  return tupleIdentityOf(types.map(representationOf));
}

function representationOf(type: SqlType): SqlType {
  switch (type.kind) {
    case 'STRING':
    case 'JSON':
      return STRING;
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
