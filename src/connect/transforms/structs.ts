/** Reads and builds structs, with a schema or without one. */

import { quoted } from '../../base/format-value.ts';
import { JsonNumber } from '../../base/json/tree.ts';
import { isDate, isMap } from '../../base/realms.ts';
import { Decimal } from '../../values/decimal.ts';
import { NATIVE_PARAMETERS } from '../../values/native-text.ts';
import { put } from '../../values/types.ts';
import { DataError } from '../api/errors.ts';
import type { Data, Field, Schema, Struct, Value } from '../api/record.ts';
import { harmless, invalidRecord, withSafeCause } from '../api/safe-cause.ts';

export type MutableStruct = Record<string, Value>;

const MAX_LISTED_FIELDS = 20;

/** Returns a value without a schema as an object, if it is an object or a Map. */
export function objectOf(value: Value): Struct | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  if (isMap(value)) return Object.fromEntries(value);
  const isScalar = value instanceof JsonNumber || value instanceof Decimal || value instanceof Uint8Array || isDate(value);
  return isScalar ? undefined : (value as Struct);
}

/** Returns the data as a struct. `subject` names it in errors, such as `value` or `field 'a'`. @throws DataError unless it has fields */
export function structOf({ schema, value }: Data, subject: string): Struct {
  const struct = schema === undefined || schema.type === 'struct' ? objectOf(value) : undefined;
  if (struct !== undefined) return struct;
  const advice =
    value === null
      ? 'Skip such records with a predicate, such as RecordIsTombstone with negate=true.'
      : 'Use a converter that reads its fields, or wrap it with HoistField.';
  throw withSafeCause(new DataError(`The ${subject} is ${kindOf({ schema, value })}, so it has no fields. ${advice}`));
}

/** Describes the data's type for an error message, without revealing its value. */
export function kindOf({ schema, value }: Data): string {
  if (value === null) return 'null';
  if (schema !== undefined) return `of the type ${schema.type === 'struct' ? 'struct' : (schema.name?.split('.').at(-1) ?? schema.type)}`;
  if (value instanceof JsonNumber || value instanceof Decimal || typeof value === 'bigint') return 'a number';
  if (typeof value !== 'object') return `a ${typeof value}`;
  return Array.isArray(value) ? 'an array' : value instanceof Uint8Array ? 'bytes' : isDate(value) ? 'a date' : 'an object';
}

export function fieldSubject(name: string): string {
  return `field ${quoted(name)}`;
}

/** Returns a struct's own field, or null if it is missing. Inherited properties such as `constructor` count as missing. */
export function own(struct: Struct, name: string): Value {
  return Object.hasOwn(struct, name) ? (struct[name] ?? null) : null;
}

/** Returns a field's value. A required field that is missing gets its schema's default. With `withDefault`, so does any null. */
export function read(struct: Struct, { name, schema }: Field, withDefault: boolean): Value {
  const value = own(struct, name);
  if (value !== null) return value;
  const isMissing = !schema.optional && !Object.hasOwn(struct, name);
  return withDefault || isMissing ? (schema.default ?? null) : null;
}

/** Returns a new struct with these fields. */
export function copyFields(struct: Struct, fields: readonly Field[] = [], withDefault = false): MutableStruct {
  const draft: MutableStruct = {};
  for (const field of fields) put(draft, field.name, read(struct, field, withDefault));
  return draft;
}

/** Returns a copy of a struct, with a schema or without one, that the caller may change. */
export function draftOf(data: Data, subject: string, withDefault: boolean): MutableStruct {
  const struct = structOf(data, subject);
  return data.schema === undefined ? { ...struct } : copyFields(struct, data.schema.fields, withDefault);
}

export function findField(schema: Schema, name: string): Field | undefined {
  return schema.fields?.find((field) => field.name === name);
}

/** Finds a field that the configuration key `key` names. @throws DataError if the schema lacks it */
export function requiredField(schema: Schema, name: string, subject: string, key: string): Field {
  const field = findField(schema, name);
  if (field !== undefined) return field;
  const names = (schema.fields ?? []).map((each) => quoted(each.name));
  const listed = names.length > MAX_LISTED_FIELDS ? [...names.slice(0, MAX_LISTED_FIELDS), '…'] : names;
  throw invalidRecord`The ${harmless(subject)} has no field ${quoted(name)}. Its fields are: ${listed.join(', ') || 'none'}. Correct \`${harmless(key)}\`.`;
}

/**
 * Returns the schema of a non-optional struct with these fields. It takes its name, version, doc and parameters from the first argument.
 * @throws DataError if two fields have the same name
 */
export function withFields({ name, version, doc, parameters }: Partial<Schema>, fields: readonly Field[]): Schema {
  const names = new Set<string>();
  const twice = fields.find((field) => names.size === names.add(field.name).size);
  if (twice !== undefined) throw invalidRecord`The result would have two fields ${quoted(twice.name)}. Choose another name for one.`;
  return { type: 'struct', name, version, doc, parameters, fields };
}

/** Memoizes a function of a schema, by the schema's identity and for as long as the schema lives. */
export function bySchema<Derived extends object>(derive: (schema: Schema) => Derived): (schema: Schema) => Derived {
  const known = new WeakMap<Schema, Derived>();
  return (schema) => {
    let derived = known.get(schema);
    if (derived !== undefined) return derived;
    derived = derive(schema);
    known.set(schema, derived);
    return derived;
  };
}

/**
 * Returns a column's schema without the parameters that say how its database compares it. A key that is made from the column must not
 * have them, or a new collation would change the key's bytes, and with them its partition.
 */
export const keySchemaOf = bySchema((schema): Schema => {
  const { parameters = {}, ...rest } = schema;
  const kept = Object.entries(parameters).filter(([name]) => !Object.values<string>(NATIVE_PARAMETERS).includes(name));
  return kept.length === Object.keys(parameters).length
    ? schema
    : { ...rest, ...(kept.length > 0 && { parameters: Object.fromEntries(kept) }) };
});

/**
 * Returns a function that copies a struct and applies `convert` to the fields in `names`. If the struct has no schema, a named field that
 * is missing is added as null.
 */
export function fieldConverter(
  names: readonly string[],
  subject: string,
  withDefault: boolean,
  convert: (data: Data, name: string) => Value,
): (data: Data) => Struct {
  const untyped = [...new Set(names)].map((name) => ({ name, schema: undefined }));
  const typed = bySchema((schema) => schema.fields?.filter(({ name }) => names.includes(name)) ?? []);
  return (data) => {
    const draft = draftOf(data, subject, withDefault);
    for (const { name, schema } of data.schema === undefined ? untyped : typed(data.schema)) {
      const value = own(draft, name);
      put(draft, name, value === null ? null : convert({ schema, value }, name));
    }
    return draft;
  };
}
