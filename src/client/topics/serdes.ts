/** How keys and values become bytes and back. */
import { create, type DescMessage, fromBinary, type MessageInitShape, type MessageShape, toBinary } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { shown } from '../../base/shown.ts';
import { lossIn } from './json-loss.ts';
import { leftOutOf } from './message-fields.ts';
import type { RegistryLink } from './registry-link.ts';
import type { SchemaIssue, StandardSchema } from './standard-schema.ts';

/**
 * Kafka's name for a serializer with its deserializer. Both throw for what they can't take.
 * `Input` is what is sent, `Output` what is read: they differ where a schema transforms or fills in.
 */
export interface Serde<Output, Input = Output> {
  /** null: a record without a key, or a tombstone. */
  encode(value: Input): Uint8Array | null;
  decode(bytes: Uint8Array | null): Output;
  /** @internal Of a serde of the schema registry: clients use this in the place of `encode` and `decode`. */
  readonly registry?: RegistryLink | undefined;
}

/** What a schema says against a value. */
export class SchemaMismatch extends Error {
  override readonly name = 'SchemaMismatch';
  readonly issues: readonly SchemaIssue[];
  constructor(issues: readonly SchemaIssue[]) {
    super(issues.map(describe).join('; '));
    this.issues = issues;
  }
}

function describe({ message, path = [] }: SchemaIssue): string {
  const place = path.map((part) => String(typeof part === 'object' ? part.key : part)).join('.');
  return place === '' ? message : `${place}: ${message}`;
}

const encoder = new TextEncoder();
/** A byte order mark at its beginning belongs to a text: without it, two keys would look the same. */
const textDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** JSON begins with none, and much other software writes one there. */
const jsonDecoder = new TextDecoder('utf-8', { fatal: true });

export function present(bytes: Uint8Array | null): Uint8Array {
  if (bytes === null) throw new TypeError('there is none (null): take it with nullable()');
  return bytes;
}

/** UTF-8. Other bytes are refused. */
export function string(): Serde<string> {
  return {
    encode(value) {
      if (typeof value !== 'string') throw notA('a string', value);
      return encoder.encode(value);
    },
    decode: (bytes) => textDecoder.decode(present(bytes)),
  };
}

/** The bytes themselves. */
export function bytes(): Serde<Uint8Array> {
  return {
    encode(value: Uint8Array | string) {
      if (value instanceof Uint8Array) return value;
      // Where no compiler says otherwise, text goes through as it does for a topic without types.
      if (typeof value === 'string') return encoder.encode(value);
      throw notA('a Uint8Array', value);
    },
    decode: present,
  };
}

function notA(wanted: string, value: unknown): TypeError {
  return new TypeError(`${wanted} is needed, not ${shown(value)}${value === null ? ': take it with nullable()' : ''}`);
}

/**
 * JSON, checked against a schema on both sides: one of zod, valibot, arktype or whatever else speaks Standard Schema. What is sent is the value as it was given;
 * what the schema makes of it (defaults, transformations) comes out where it is read. Without a schema nothing is checked, and `T` is a promise of yours.
 */
export function json<Input, Output>(schema: StandardSchema<Input, Output>): Serde<Output, Input>;
export function json<T = unknown>(): Serde<T>;
export function json(schema?: StandardSchema): Serde<unknown> {
  if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function') {
    throw new FlotillaError(
      'INVALID_REQUEST',
      `json() takes a schema that speaks Standard Schema (zod from 3.24 on, valibot, arktype), or none, not ${shown(schema)}`,
    );
  }
  return {
    encode(value) {
      if (schema) check(schema, value);
      if (ArrayBuffer.isView(value)) throw new TypeError(`json() takes the value itself, not ${shown(value)}`);
      const text = JSON.stringify(value) as string | undefined;
      const loss = text === undefined ? shown(value) : lossIn(value, text);
      if (loss !== undefined) throw new TypeError(`JSON can't hold ${loss}`);
      return encoder.encode(text);
    },
    decode(bytes) {
      const value: unknown = JSON.parse(jsonDecoder.decode(present(bytes)));
      return schema ? check(schema, value) : value;
    },
  };
}

function check<Output>(schema: StandardSchema<unknown, Output>, value: unknown): Output {
  const result = schema['~standard'].validate(value);
  if (result instanceof Promise)
    throw new TypeError(`the schema (${schema['~standard'].vendor}) answers later: only synchronous checks can be used`);
  if (result.issues) throw new SchemaMismatch(result.issues);
  return result.value;
}

/** Messages of a schema that protoc-gen-es generated. They are sent as their fields alone, or as whole messages.
 * The bytes are the bare message: `protobuf` of `flotilla/client/schemas` writes them for the schema registry. */
export function protobuf<Schema extends DescMessage>(schema: Schema): Serde<MessageShape<Schema>, MessageInitShape<Schema>> {
  return {
    encode(value) {
      const left = leftOutOf(schema, value);
      if (left !== undefined) throw new TypeError(left);
      return toBinary(schema, create(schema, value));
    },
    decode: (bytes) => fromBinary(schema, present(bytes)),
  };
}

/** With null: for records that may have no key, and for topics with tombstones. */
export function nullable<Output, Input>(serde: Serde<Output, Input>): Serde<Output | null, Input | null> {
  const link = serde?.registry;
  return {
    ...(link && { registry: { ...link, encode: (value) => (value === null ? null : link.encode(value)) } }),
    encode: (value) => (value === null ? null : serde.encode(value)),
    decode: (bytes) => (bytes === null ? null : serde.decode(bytes)),
  };
}
