/** Flatten: turns nested structs into one, by joining the names of their fields. */
import { MAX_DEPTH } from '../../schema/types.ts';
import { put } from '../../values/types.ts';
import { DataError } from '../api/errors.ts';
import type { Data, Field, Schema, Struct, Value } from '../api/record.ts';
import { defineForParts, REPLACE_NULL } from './parts.ts';
import { bySchema, fieldSubject, type MutableStruct, objectOf, read, structOf, withFields } from './structs.ts';

/** A field of the result, and the fields that lead to its value. */
interface Leaf extends Field {
  readonly path: readonly Field[];
}

export const flatten = defineForParts({
  name: 'flatten',
  className: 'Flatten',
  doc: (part) => `Replaces the nested structs of the ${part} with their fields. Arrays stay as they are.`,
  config: {
    delimiter: { type: 'string', default: '.', importance: 'medium', doc: 'The text between the parts of a new name.' },
    ...REPLACE_NULL,
  },
  create: (config, { part }) => flattener(config.delimiter, part, config['replace.null.with.default']),
});

/** Returns a function that flattens a struct. `part` names the data in error messages. */
export function flattener(delimiter: string, part: string, withDefault = false): (data: Data) => Data {
  const joined = (prefix: string, name: string, depth: number) => {
    if (depth < MAX_DEPTH) return prefix === '' ? name : prefix + delimiter + name;
    throw new DataError(`The ${fieldSubject(prefix)} is more than ${MAX_DEPTH} levels deep. Remove it with ReplaceField first.`);
  };
  const leavesOf = (parent: Schema, prefix: string, above: readonly Field[]): Leaf[] =>
    (parent.fields ?? []).flatMap((field) => {
      const name = joined(prefix, field.name, above.length);
      const path = [...above, field];
      if (field.schema.type === 'map')
        throw new DataError(`The ${fieldSubject(name)} is a map, whose keys no schema knows. Remove it with ReplaceField first.`);
      const inherited = parent.default == null ? null : read(parent.default as Struct, field, false);
      const schema = {
        ...field.schema,
        optional: parent.optional || field.schema.optional,
        default: field.schema.default ?? inherited ?? undefined,
      };
      return schema.type === 'struct' ? leavesOf(schema, name, path) : [{ name, schema, path }];
    });
  const planOf = bySchema((schema) => {
    const leaves = leavesOf(schema, '', []);
    const fields = leaves.map(({ path: _, ...field }) => field);
    return { leaves, schema: withFields(schema, fields) };
  });
  const fill = (draft: MutableStruct, struct: Struct, prefix: string, depth: number): MutableStruct => {
    for (const [key, value] of Object.entries(struct)) {
      const name = joined(prefix, key, depth);
      const inner = objectOf(value);
      if (inner === undefined) put(draft, name, value);
      else fill(draft, inner, name, depth + 1);
    }
    return draft;
  };
  return (data) => {
    if (data.value === null) return data;
    const struct = structOf(data, part);
    if (data.schema === undefined) return { value: fill({}, struct, '', 0) };
    const { leaves, schema } = planOf(data.schema);
    const value: MutableStruct = {};
    for (const { name, path } of leaves) put(value, name, valueAt(struct, path, withDefault));
    return { schema, value };
  };
}

/** Reads the value at a path. As in Kafka, a null struct does not get its default here, because the flattened schema has that default. */
function valueAt(struct: Struct, path: readonly Field[], withDefault: boolean): Value {
  return path.reduce<Value>(
    (value, field) => (value === null ? null : read(value as Struct, field, withDefault && field.schema.type !== 'struct')),
    struct,
  );
}
