/** Makes the formats with a schema keep the nulls and the numbers that ksqlDB's schemas would change. */
import { Mismatch, within } from '../../schema/mismatch.ts';
import type { Struct, Value } from '../types.ts';
import type { StoredType } from './codec.ts';
import type { Layout } from './layout.ts';

/** Returns the layout with which values are written. Without a registry, a reader would not know of Protobuf's `optional`. */
export function exactLayoutOf(layout: Layout): Layout {
  const { format } = layout;
  const nullableRepresentation = format.nullableRepresentation ?? (format.name === 'PROTOBUF' ? 'OPTIONAL' : undefined);
  return { ...layout, format: { ...format, nullableRepresentation }, isExact: true };
}

/** Returns a function that throws a `Mismatch` for a null that the stored type would lose, or undefined if it loses none. */
export function nullCheckerOf(type: StoredType): ((value: Value) => void) | undefined {
  const checkParts = partsCheckerOf(type);
  if (!type.losesNull && checkParts === undefined) return undefined;
  return (value) => {
    if (value !== null) checkParts?.(value);
    else if (type.losesNull) throw new Mismatch('this field of Protobuf cannot be null. Use COALESCE, or the format AVRO or JSON');
  };
}

function partsCheckerOf(type: StoredType): ((value: Value) => void) | undefined {
  if (type.kind === 'ARRAY' || type.kind === 'MAP') {
    const check = nullCheckerOf(type.kind === 'ARRAY' ? type.element : type.value);
    return check && ((items) => (items as Value[]).forEach(check));
  }
  const fields = (type.kind === 'STRUCT' ? type.fields : []).flatMap(({ name, type: inner }) => {
    const check = nullCheckerOf(inner);
    return check === undefined ? [] : { name, check };
  });
  if (fields.length === 0) return undefined;
  return (struct) => {
    for (const { name, check } of fields) {
      try {
        check((struct as Struct)[name] as Value);
      } catch (error) {
        throw within(name, error);
      }
    }
  };
}
