/** Turns one of Connect's schemas into a .proto file. Each message declares the types of its own fields. */
import { quoted } from '../../../base/format-value.ts';
import { connectParamsOf, LOGICAL_MESSAGES, WRAPPERS } from '../../../values/protobuf/confluent.ts';
import { DataError } from '../../api/errors.ts';
import type { Field, Schema } from '../../api/record.ts';
import { kindOf } from '../fit.ts';
import { identityOf } from '../json/schema.ts';
import type { ProtobufConfig } from '../registry/keys.ts';
import { entryFields, freeName, PRECISION, symbolsOf, validName } from '../registry/mapping.ts';
import { ENUM, isUnion, scalarTypeOf, TAG, UNION } from './messages.ts';

/** The declarations, names and tags of the message that is being generated. */
interface MessageScope {
  readonly declarations: string[];
  /** The name of each type that the message has declared, keyed by a text that is the same for equal schemas. */
  readonly declared: Map<string, string>;
  readonly names: Set<string>;
  readonly tags: Set<number>;
  nextTag: number;
}

const SYNTAX = 'syntax = "proto3";';

export function protoName(name: string, config: ProtobufConfig): string {
  return validName(name, config['scrub.invalid.names'], /^[\d_]/);
}

export class ToProto {
  readonly #config: ProtobufConfig;
  readonly #imports = new Set<string>();
  #unnamed = 0;

  constructor(config: ProtobufConfig) {
    this.#config = config;
  }

  /** Returns the .proto text for a schema, and the full name of the record's message. */
  describe(schema: Schema): { readonly text: string; readonly name: string } {
    const kind = kindOf(schema);
    if (kind === 'array' || kind === 'map' || kind === 'decimal')
      throw new DataError(`A record in Protobuf cannot be a bare ${kind}. Put it in a struct with the transform HoistField.`);
    if (kind !== 'struct') {
      const messages = Array.from(WRAPPERS, ([type, name]) => `message ${name} { ${type} value = 1; }`);
      return { text: `${SYNTAX} package google.protobuf; ${messages.join(' ')}`, name: wrapperOf(scalarTypeOf(schema)) };
    }
    const parts = (schema.name || this.#nextName()).split('.').map((part) => protoName(part, this.#config));
    const message = this.#message(parts.at(-1) as string, schema.fields ?? []);
    const head = [SYNTAX, ...(parts.length > 1 ? [`package ${parts.slice(0, -1).join('.')};`] : [])];
    return { text: [...head, ...Array.from(this.#imports, (file) => `import "${file}";`), message].join('\n'), name: parts.join('.') };
  }

  #message(name: string, fields: readonly Field[]): string {
    const members = fields.flatMap((field) => (isUnion(field.schema) ? (field.schema.fields ?? []) : field));
    const scope: MessageScope = {
      declarations: [],
      declared: new Map(),
      names: new Set(members.map((field) => protoName(field.name, this.#config))),
      tags: new Set(members.map(({ schema }) => Number(schema.parameters?.[TAG]))),
      nextTag: 1,
    };
    const lines = fields.map((field) => {
      if (!isUnion(field.schema)) return this.#field(field, scope, false);
      const oneof = freeName(this.#shortName(field.schema.name?.slice(UNION.length)), scope.names);
      return `oneof ${oneof} { ${field.schema.fields?.map((member) => this.#field(member, scope, true)).join(' ')} }`;
    });
    return `message ${name} {\n${[...lines, ...scope.declarations].join('\n')}\n}`;
  }

  #field({ name, schema }: Field, scope: MessageScope, isInOneof: boolean): string {
    const item = schema.items ?? schema;
    if (schema.items !== undefined && (item.type === 'array' || item.type === 'map'))
      throw new DataError(`The field ${quoted(name)} is an array of ${item.type}s, which Protobuf does not have. Use Avro or JSON Schema.`);
    const isNullable = item.optional === true && !isInOneof;
    const isRepeated = schema.type === 'array' || schema.type === 'map';
    const marksNullable = this.#config['optional.for.nullables'] ?? !this.#config['wrapper.for.nullables'];
    const label = isRepeated ? 'repeated ' : isNullable && marksNullable ? 'optional ' : '';
    const type = this.#type(item, scope, isNullable && this.#config['wrapper.for.nullables']);
    return `${label}${type} ${protoName(name, this.#config)} = ${tagOf(schema, scope)}${optionsOf(item)};`;
  }

  #type(schema: Schema, scope: MessageScope, isWrapped: boolean): string {
    const logical = LOGICAL_MESSAGES.find(({ kind }) => kind === kindOf(schema));
    if (logical !== undefined) {
      this.#imports.add(logical.file);
      return logical.typeName;
    }
    const { type, name, keys, values, fields = [] } = schema;
    const enumName = schema.parameters?.[ENUM];
    if (type === 'struct')
      return this.#declare(scope, { type, name, fields }, this.#shortName(name), '', (free) => this.#message(free, fields));
    if (type === 'map') {
      const entry = entryFields(schema);
      const title = this.#shortName(name).replace(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase());
      return this.#declare(scope, { type, name, keys, values }, title, 'Entry', (free) => this.#message(free, entry));
    }
    if (enumName !== undefined) {
      const symbols = symbolsOf(schema, ENUM).map(([symbol, number]) => `${validName(symbol, false)} = ${Number(number)};`);
      const declaration = (free: string) => `enum ${free} { ${symbols.join(' ')} }`;
      return this.#declare(scope, { type: 'string', name: enumName, doc: symbols.join() }, this.#shortName(enumName), '', declaration);
    }
    if (!isWrapped) return scalarTypeOf(schema);
    this.#imports.add('google/protobuf/wrappers.proto');
    return wrapperOf(scalarTypeOf(schema));
  }

  /**
   * Declares a nested message or enum, unless an equal one is already declared, and returns its name. `shape` is the type's schema without
   * the properties of the field that uses it, such as `optional`.
   */
  #declare(scope: MessageScope, shape: Schema, name: string, suffix: string, declaration: (free: string) => string): string {
    const identity = `${name} ${identityOf(shape)}`;
    let free = scope.declared.get(identity);
    if (free === undefined) {
      free = name + suffix;
      // If the name is taken, insert `Message` before the suffix and not after it, because a reader recognizes a map's entry type by the
      // ending `Entry`.
      while (scope.names.has(free)) free = `${free.slice(0, free.length - suffix.length)}Message${suffix}`;
      scope.names.add(free);
      scope.declared.set(identity, free);
      scope.declarations.push(declaration(free));
    }
    return free;
  }

  #shortName(name: string | undefined): string {
    return protoName((name || this.#nextName()).replace(/.*\./, ''), this.#config);
  }

  #nextName(): string {
    return `ConnectDefault${++this.#unnamed}`;
  }
}

function wrapperOf(type: string): string {
  return `google.protobuf.${WRAPPERS.get(type.replace(/^(?:sint|sfixed)/, 'int').replace('fixed', 'uint'))}`;
}

function tagOf({ parameters }: Schema, scope: MessageScope): number {
  if (parameters?.[TAG] !== undefined) return Number(parameters[TAG]);
  while (scope.tags.has(scope.nextTag)) scope.nextTag++;
  return scope.nextTag++;
}

function optionsOf(schema: Schema): string {
  const { type, parameters = {} } = schema;
  const ofDecimal = kindOf(schema) === 'decimal' && { precision: parameters[PRECISION], scale: parameters['scale'] };
  const isPlainScalar = kindOf(schema) === type && type !== 'struct' && type !== 'map' && parameters[ENUM] === undefined;
  const names = isPlainScalar && connectParamsOf(schema.name, parameters);
  const given = Object.entries({ ...ofDecimal, 'connect.type': type === 'int8' || type === 'int16' ? type : undefined, ...names });
  const params = given.flatMap(([key, value]) =>
    value === undefined ? [] : `{ key: ${JSON.stringify(key)}, value: ${JSON.stringify(value)} }`,
  );
  return params.length === 0 ? '' : ` [(confluent.field_meta) = { params: [${params.join(', ')}] }]`;
}
