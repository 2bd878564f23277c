/** Maps Connect's schemas to the types of `src/values`, for the text formats. The values need no conversion. */

import { byIdentity } from '../../../base/cache.ts';
import { isObject } from '../../../base/json/exact.ts';
import { JsonNumber } from '../../../base/json/tree.ts';
import { Mismatch } from '../../../schema/mismatch.ts';
import { PLAIN, parseText } from '../../../values/json/format.ts';
import { fromJson } from '../../../values/json/read.ts';
import { type Field, type Format, JSON_TYPE, lazyStruct, optional, required, STRING, type Type } from '../../../values/types.ts';
import type { Schema, Value } from '../../api/record.ts';
import { dataError, kindOf, scaleOf } from '../fit.ts';
import { parseSchema } from '../json/schema.ts';
import { plainJson } from '../json/write.ts';

export function schemaOfContent(content: string): Schema | undefined {
  return content === '' ? undefined : parseSchema(parseText(content), true);
}

/** Converts a Connect schema to a type of `src/values`. @throws DataError if a decimal has no scale */
export const typeOf: (schema: Schema) => Type = byIdentity((schema) => {
  try {
    return schema.optional ? optional(requiredType(schema)) : requiredType(schema);
  } catch (error) {
    throw error instanceof Mismatch ? dataError(error) : error;
  }
});

function requiredType(schema: Schema): Type {
  const kind = kindOf(schema);
  switch (kind) {
    case 'float':
    case 'double':
      return { kind: kind === 'float' ? 'float32' : 'float64' };
    case 'decimal':
      return { kind, scale: Math.max(scaleOf(schema), 0) };
    case 'time':
    case 'timestamp':
      return { kind, unit: 'millis' };
    case 'array':
      return { kind, element: typeOf(schema.items as Schema) };
    case 'map':
      return { kind, key: required(typeOf(schema.keys as Schema)), value: typeOf(schema.values as Schema) };
    case 'struct': {
      const fields = (schema.fields ?? []).map(({ name, schema: each }): Field => {
        const fallback = each.default ?? (each.optional ? null : undefined);
        return { name, type: typeOf(each), default: fallback === undefined ? undefined : () => fallback };
      });
      return lazyStruct(schema.name ?? 'struct', () => fields);
    }
    default:
      return { kind } as Type;
  }
}

export function naturalJsonOf(schema: Schema | undefined, value: Value): unknown {
  return parseText(plainJson(schema, value));
}

export function writeJson({ type, write }: Format, json: unknown): Uint8Array {
  return write(fromJson(type, json, PLAIN));
}

/** Returns one type for all of these JSON values. */
export function inferredType(all: readonly unknown[]): Type {
  const values = all.filter((value) => value !== null && value !== undefined);
  if (values.every((value) => typeof value === 'string')) return optional(STRING);
  if (values.every((value) => typeof value === 'boolean')) return optional({ kind: 'boolean' });
  if (values.every((value) => typeof value === 'number' || value instanceof JsonNumber)) return optional({ kind: 'decimal' });
  if (values.every(Array.isArray)) return optional({ kind: 'array', element: inferredType(values.flat()) });
  if (!values.every(isObject)) return JSON_TYPE;
  const members = Map.groupBy(values.flatMap(Object.entries), ([name]) => name);
  // If the objects have few fields in common, leave them as untyped JSON. In a common struct type, every object would get all fields, which
  // takes quadratic space.
  if (members.size * values.length > 4 * values.flatMap(Object.keys).length + 100) return JSON_TYPE;
  const fields = Array.from(members, ([name, pairs]) => ({
    name,
    type: inferredType(pairs.map(([, value]) => value)),
    default: () => null,
  }));
  return optional(lazyStruct('object', () => fields));
}
