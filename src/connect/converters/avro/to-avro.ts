/** Turns one of Connect's schemas into an Avro schema, and its values into those of that schema without logical types. */

import { JsonNumber } from '../../../base/json/tree.ts';
import { isMap } from '../../../base/realms.ts';
import { MAP_ENTRY } from '../../../values/avro/confluent.ts';
import { mapItems, refuse } from '../../../values/refusals.ts';
import { BITS, isInteger, toLatin1 } from '../../../values/scalars.ts';
import { structMapper } from '../../../values/structs.ts';
import { type Value as AvroValue, Variant } from '../../../values/types.ts';
import type { Field, Schema, Value } from '../../api/record.ts';
import { decimalBytes, fieldOf, isStruct, kindOf, mapOf, ownOnly, scaleOf, withDefault } from '../fit.ts';
import { numberText } from '../java-text.ts';
import { identityOf } from '../json/schema.ts';
import type { AvroStyle } from '../registry/keys.ts';
import { entryFields, freeName, PRECISION, symbolsOf, validName } from '../registry/mapping.ts';
import * as names from './names.ts';

/** Converts a Connect value to the value that Avro's encoder takes. */
type Convert = (value: Value) => AvroValue;

const PRIMITIVES: Readonly<Record<string, string>> = { int8: 'int', int16: 'int', int32: 'int', int64: 'long' };

/** Maps one schema. It remembers the named types that it has defined, so use a new instance for each call of {@link describe}. */
export class ToAvro {
  readonly #config: AvroStyle;
  /** The full name of each named type that is defined, by the identity of its schema. */
  readonly #defined = new Map<string, string>();
  readonly #taken = new Set<string>();

  constructor(config: AvroStyle) {
    this.#config = config;
  }

  describe(schema: Schema): { readonly text: string; readonly name: string | undefined } {
    const text = JSON.stringify(this.#type(schema));
    return { text, name: schema.type === 'struct' && schema.name !== names.UNION ? [...this.#taken][0] : undefined };
  }

  /** Returns a function that converts Connect's values to Avro's. Values that need no conversion are checked by the Avro writer. */
  converter(schema: Schema): Convert {
    const convert = this.#requiredConverter(schema);
    return schema.optional ? (value) => (value === null || value === undefined ? null : convert(value)) : convert;
  }

  #type(schema: Schema): unknown {
    if (isUnion(schema)) return [...(schema.optional ? ['null'] : []), ...(schema.fields ?? []).map((each) => this.#required(each.schema))];
    const type = this.#required(schema);
    if (!schema.optional) return type;
    // A type with a default comes before null, because Avro's default must fit a union's first branch.
    return hasDefault(schema) && schema.type !== 'struct' ? [type, 'null'] : ['null', type];
  }

  #required(given: Schema): unknown {
    const schema = { ...given, optional: false };
    const { type, name, parameters = {}, fields = [] } = schema;
    const annotated = (json: object) => ({ ...json, ...this.#annotations(schema) });
    if (type === 'array') return annotated({ type, items: this.#type(schema.items as Schema) });
    if (type === 'map') {
      if (this.#isAvroMap(schema)) return annotated({ type, values: this.#type(schema.values as Schema) });
      return annotated({ type: 'array', items: this.#entry(schema) });
    }
    if (type === 'struct') {
      const members = () => fields.map((field) => this.#field(field, parameters[names.FIELD_DOC + field.name]));
      return this.#named(schema, 'record', name, () => annotated({ doc: parameters[names.RECORD_DOC], fields: members() }));
    }
    if (type === 'string' && this.#config['enhanced.avro.schema.support'] && parameters[names.ENUM] !== undefined) {
      const short = name?.replace(/.*\./, '');
      const symbols = symbolsOf(schema, names.ENUM).map(([symbol]) => symbol);
      const json = { doc: parameters[names.ENUM_DOC + short], symbols, default: parameters[names.ENUM_DEFAULT + short] };
      return this.#named(schema, 'enum', parameters[names.ENUM], () => annotated(json));
    }
    const size = fixedSizeOf(schema);
    const digits = kindOf(schema) === 'decimal' && {
      scale: scaleOf(schema),
      precision: Number(parameters[PRECISION] ?? names.DEFAULT_PRECISION),
    };
    if (size !== undefined) return this.#named(schema, 'fixed', name, () => annotated({ size, ...digits }));
    return annotated({ type: PRIMITIVES[type] ?? type, ...digits });
  }

  /**
   * Returns the definition of a named Avro type (record, enum or fixed), or just its name if it is already defined. If a different schema
   * already has the name, a number is appended, and the property `connect.name` keeps the real name.
   */
  #named(schema: Schema, type: string, name: string | undefined, members: (fullName: string) => object): unknown {
    const identity = identityOf(schema);
    const known = this.#defined.get(identity);
    if (known !== undefined) return known;
    const parts = (name || names.UNNAMED).split('.').map((part) => validName(part, this.#config['scrub.invalid.names']));
    const fullName = freeName(parts.join('.'), this.#taken);
    this.#defined.set(identity, fullName);
    return { type, name: fullName.replace(/.*\./, ''), namespace: parts.slice(0, -1).join('.'), ...members(fullName) };
  }

  #entry(schema: Schema): unknown {
    const { name } = schema;
    const fields = entryFields(schema);
    return this.#named({ type: 'struct', name: `${MAP_ENTRY} ${name}`, fields }, 'record', name ?? MAP_ENTRY, (fullName) => ({
      fields: fields.map((field) => this.#field(field, undefined)),
      'connect.internal.type': fullName === MAP_ENTRY ? undefined : 'MapEntry',
    }));
  }

  #field({ name, schema }: Field, doc: string | undefined): object {
    const isNullFirst = schema.optional && (schema.type === 'struct' || !hasDefault(schema));
    return { name: this.#fieldName(name), type: this.#type(schema), doc, default: isNullFirst ? null : this.#default(schema) };
  }

  #fieldName(name: string): string {
    return validName(name, this.#config['scrub.invalid.names']);
  }

  /** Returns the `connect.*` properties and the logical type, in Confluent's order, so that a registry sees the same schema. */
  #annotations(schema: Schema): object {
    const parameters = Object.entries(schema.parameters ?? {});
    const kept = parameters.filter(([key]) => key !== names.FIELD_DEFAULT);
    const connect = this.#config['connect.meta.data'] && {
      'connect.doc': schema.doc,
      'connect.version': schema.version,
      'connect.parameters': kept.length === 0 ? undefined : Object.fromEntries(kept),
      'connect.default': kept.length < parameters.length ? undefined : this.#default(schema),
      'connect.name': schema.name,
      'connect.type': schema.type === 'int8' || schema.type === 'int16' ? schema.type : undefined,
    };
    const logicalType = (names.LOGICAL_TYPES as Readonly<Record<string, string>>)[kindOf(schema)];
    return { ...connect, logicalType, ...Object.fromEntries(parameters.filter(([key]) => key.startsWith('avro'))) };
  }

  #default(schema: Schema): unknown {
    const value = schema.default ?? null;
    if (value === null) return undefined;
    return Number.isFinite(value) ? new JsonNumber(numberText(schema, value as number)) : defaultJson(this.converter(schema)(value));
  }

  #isAvroMap({ keys }: Schema): boolean {
    return keys?.type === 'string' && (!keys.optional || this.#config['allow.optional.map.keys']);
  }

  #requiredConverter(schema: Schema): Convert {
    const kind = kindOf(schema);
    if (kind === 'struct') return isUnion(schema) ? this.#unionConverter(schema) : this.#structConverter(schema);
    if (kind === 'int8' || kind === 'int16') return (value) => (isInteger(value, BITS[kind]) ? value : refuse(`an ${kind}`, value));
    if (kind === 'decimal') {
      const scale = scaleOf(schema);
      const size = fixedSizeOf(schema);
      return (value) => decimalBytes(value, scale, size);
    }
    if (kind === 'array') {
      const item = this.converter(schema.items as Schema);
      return (value) => (Array.isArray(value) ? mapItems(value, item) : refuse('an array', value));
    }
    if (kind !== 'map') return (value) => (value ?? null) as AvroValue;
    const key = this.converter(schema.keys as Schema);
    const item = this.converter(schema.values as Schema);
    if (this.#isAvroMap(schema)) return (value) => new Map(mapItems(mapOf(value), (entry) => [key(entry[0]), item(entry[1])] as const));
    return (value) => mapItems(mapOf(value), (entry) => ({ key: key(entry[0]), value: item(entry[1]) }));
  }

  #structConverter({ fields = [] }: Schema): Convert {
    const converts = fields.map(({ name, schema }) => {
      const convert = withDefault(schema, !this.#config['ignore.default.for.nullables'], this.converter(schema));
      return ownOnly(name, convert);
    });
    const given = fields.map(({ name }) => name);
    const written = given.map((name) => this.#fieldName(name));
    const convert = structMapper(given, converts);
    const isRenamed = written.some((name, at) => name !== given[at]);
    return (value) => {
      const struct = convert(isStruct(value) ? value : refuse('a struct', value));
      return isRenamed ? Object.fromEntries(written.map((name, at) => [name, struct[given[at] as string] as AvroValue])) : struct;
    };
  }

  #unionConverter({ fields = [], optional }: Schema): Convert {
    const branches = fields.map(({ name, schema }, at) => ({ name, convert: this.converter(schema), position: at + (optional ? 1 : 0) }));
    return (value) => {
      const struct = isStruct(value) ? value : refuse('a union', value);
      const branch = branches.find(({ name }) => fieldOf(struct, name) !== null);
      return branch === undefined ? null : new Variant(branch.position, branch.convert(fieldOf(struct, branch.name)));
    };
  }
}

function isUnion({ type, name }: Schema): boolean {
  return type === 'struct' && name === names.UNION;
}

function hasDefault(schema: Schema): boolean {
  return (schema.default ?? null) !== null;
}

function fixedSizeOf({ type, name, parameters }: Schema): number | undefined {
  const size = parameters?.[names.FIXED_SIZE];
  return type === 'bytes' && name !== undefined && size !== undefined ? Number(size) : undefined;
}

/** Converts a value to the JSON of an Avro default, which names no union branch and has one character for each byte. */
function defaultJson(value: AvroValue): unknown {
  if (typeof value === 'bigint') return new JsonNumber(String(value));
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Uint8Array) return toLatin1(value);
  if (value instanceof Variant) return defaultJson(value.value);
  if (Array.isArray(value)) return value.map(defaultJson);
  const entries: [AvroValue, AvroValue][] = isMap(value) ? [...value] : Object.entries(value);
  return Object.fromEntries(entries.map(([key, item]) => [key, defaultJson(item)]));
}
