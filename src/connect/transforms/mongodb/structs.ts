/** Turns a document into a struct, with the schema that Debezium would infer from it. */
import { BoundedCache } from '../../../base/cache.ts';
import { quoted } from '../../../base/format-value.ts';
import type { JsonNode, JsonObject } from '../../../base/json/tree.ts';
import { put } from '../../../values/types.ts';
import type { Field, Header, Schema, Struct, Value } from '../../api/record.ts';
import { invalidRecord } from '../../api/safe-cause.ts';
import { type ADJUSTMENTS, adjustedName } from '../avro-names.ts';
import { type MutableStruct, withFields } from '../structs.ts';
import { DOUBLE, INT32, INT64, STRING, scalarOf } from './extended-json.ts';

/** The type of null, and of an empty array's items. Merging it with any other type gives that type. */
const UNKNOWN: Schema = { ...STRING };
/** The numeric types, from the narrowest to the widest. */
const NUMBERS = [INT32, INT64, DOUBLE];

export interface StructOptions {
  readonly 'array.encoding': 'array' | 'document';
  readonly 'field.name.adjustment.mode': (typeof ADJUSTMENTS)[number];
}

/** Converts documents to structs. Documents of the same shape share one cached schema. */
export class DocumentStructs {
  readonly #options: StructOptions;
  /** The inferred schemas by signature. They are reused because converters cache their work by a schema's identity. */
  readonly #schemas = new BoundedCache<string, Schema>();
  /** Caches each struct schema's fields by name, so that a large array of documents does not rebuild the map for each item. */
  readonly #fields = new WeakMap<Schema, ReadonlyMap<string, Schema>>();

  constructor(options: StructOptions) {
    this.#options = options;
  }

  /**
   * Converts a document, and appends the `added` fields, which must have schemas.
   * @throws DataError if no schema fits an array, or two fields get the same name
   */
  of(document: JsonObject, name: string | undefined, added: readonly Header[] = []): { readonly schema: Schema; readonly value: Struct } {
    const fields = [...this.#fieldsOf(document, name), ...added.map(({ key, schema }) => ({ name: key, schema: schema as Schema }))];
    const signature = JSON.stringify([name, fields]);
    const schema = this.#schemas.get(signature) ?? this.#schemas.set(signature, withFields({ name }, fields), signature.length);
    const value = this.#structOf(document, schema);
    for (const field of added) put(value, field.key, field.value);
    return { schema, value };
  }

  /** Infers a document's fields. A nested struct is named by its path, which begins with `null` if the root has no name, as in Debezium. */
  #fieldsOf(document: JsonObject, parent: string | undefined): Field[] {
    return Array.from(document, ([given, member]) => {
      const name = this.#nameOf(given);
      return { name, schema: this.#schemaOf(member, `${parent ?? 'null'}.${name}`) };
    });
  }

  #schemaOf(node: JsonNode, path: string): Schema {
    const scalar = scalarOf(node);
    if (scalar !== undefined || node === null) return scalar?.schema ?? UNKNOWN;
    if (Array.isArray(node) && this.#options['array.encoding'] === 'array') {
      const items = node.reduce((all: Schema, item) => mergeSchemas(all, this.#schemaOf(item, path), path), UNKNOWN);
      return { type: 'array', optional: true, items };
    }
    const name = node instanceof Map && node.size === 0 ? undefined : path;
    return { ...withFields({ name }, this.#fieldsOf(documentOf(node), path)), optional: true };
  }

  #valueOf(node: JsonNode, schema: Schema): Value {
    const scalar = scalarOf(node);
    if (typeof scalar?.value === 'bigint' && schema.type === 'double') throw mixedTypesError('An array');
    if (scalar !== undefined || node === null) return scalar?.value ?? null;
    if (schema.type === 'array') return (node as JsonNode[]).map((item) => this.#valueOf(item, schema.items as Schema));
    return this.#structOf(documentOf(node), schema);
  }

  #structOf(document: JsonObject, schema: Schema): MutableStruct {
    const fields = this.#fields.get(schema) ?? new Map(schema.fields?.map((field) => [field.name, field.schema]));
    this.#fields.set(schema, fields);
    const struct: MutableStruct = {};
    for (const [given, member] of document) {
      const name = this.#nameOf(given);
      put(struct, name, this.#valueOf(member, fields.get(name) as Schema));
    }
    return struct;
  }

  #nameOf(given: string): string {
    return adjustedName(given, this.#options['field.name.adjustment.mode'], false);
  }
}

/** Returns a document as it is, and an array as the document `{ _0, _1, … }`. */
function documentOf(node: JsonNode): JsonObject {
  return Array.isArray(node) ? new Map(node.map((item, at) => [`_${at}`, item])) : (node as JsonObject);
}

function mergeSchemas(a: Schema, b: Schema, path: string): Schema {
  if (a === b || b === UNKNOWN) return a;
  if (a === UNKNOWN) return b;
  if (NUMBERS.includes(a) && NUMBERS.includes(b)) return NUMBERS.indexOf(a) > NUMBERS.indexOf(b) ? a : b;
  if (a.items !== undefined && b.items !== undefined) return { ...a, items: mergeSchemas(a.items, b.items, path) };
  if (a.fields === undefined || b.fields === undefined || (a.name ?? b.name) !== (b.name ?? a.name))
    throw mixedTypesError(`The array at ${quoted(path)}`);
  const fields = new Map(a.fields.map(({ name, schema }) => [name, schema]));
  for (const { name, schema } of b.fields) fields.set(name, mergeSchemas(fields.get(name) ?? UNKNOWN, schema, path));
  return { ...a, name: a.name ?? b.name, fields: Array.from(fields, ([name, schema]) => ({ name, schema })) };
}

function mixedTypesError(subject: string): Error {
  return invalidRecord`${subject} has values that no one type can hold. Set array.encoding=document.`;
}
