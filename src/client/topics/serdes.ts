/** Converts keys and values to bytes and back. */

import { create, type DescMessage, fromBinary, type MessageInitShape, type MessageShape, toBinary } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { formatValue } from '../../base/format-value.ts';
import { recognizeCopies } from '../../base/realms.ts';
import { lossIn } from './json-loss.ts';
import { leftOutOf } from './message-fields.ts';
import type { RegistryLink } from './registry-link.ts';
import type { SchemaIssue, StandardSchema } from './standard-schema.ts';

/**
 * A serializer and its deserializer, which Kafka calls a serde. Both throw on invalid input. `Input` is the type that is sent, and `Output`
 * is the type that is read. They differ if a schema transforms values or fills in defaults.
 */
export interface Serde<Output, Input = Output> {
  /** Returns null for a missing key or a tombstone. */
  encode(value: Input): Uint8Array | null;
  decode(bytes: Uint8Array | null): Output;
  /** @internal Set on registry serdes. Clients use it instead of `encode` and `decode`. */
  readonly registry?: RegistryLink | undefined;
}

/** The issues that a schema found in a value. */
export class SchemaMismatch extends Error {
  static {
    recognizeCopies(SchemaMismatch, 'SchemaMismatch');
  }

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
/** Keeps a leading byte order mark as part of the text. Otherwise two different keys would look the same. */
const textDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Strips a leading byte order mark, which JSON does not allow but other software often writes. */
const jsonDecoder = new TextDecoder('utf-8', { fatal: true });

export function present(bytes: Uint8Array | null): Uint8Array {
  if (bytes === null) throw new TypeError('It is null. Use nullable() to allow that.');
  return bytes;
}

/** An `encode` function whose bytes are the UTF-8 of a text. A caller that copies them anyway can take the text, and save an allocation. */
function viaText<Input>(toText: (value: Input) => string): (value: Input) => Uint8Array {
  return Object.assign((value: Input) => encoder.encode(toText(value)), { toText });
}

/** Up to this length, ASCII is decoded faster by hand. */
const BY_HAND = 12;

function decodeText(bytes: Uint8Array): string {
  if (bytes.length > BY_HAND) return textDecoder.decode(bytes);
  let text = '';
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte > 0x7f) return textDecoder.decode(bytes);
    text += String.fromCharCode(byte);
  }
  return text;
}

/** UTF-8 text. Decoding throws on invalid UTF-8. */
export function string(): Serde<string> {
  return {
    encode: viaText((value) => {
      if (typeof value !== 'string') throw notA('A string', value);
      return value;
    }),
    decode: (bytes) => decodeText(present(bytes)),
  };
}

/** Raw bytes. */
export function bytes(): Serde<Uint8Array> {
  return {
    encode(value: Uint8Array | string) {
      if (value instanceof Uint8Array) return value;
      // JavaScript callers may pass a string. Accept it, as an untyped topic does.
      if (typeof value === 'string') return encoder.encode(value);
      throw notA('A Uint8Array', value);
    },
    decode: present,
  };
}

function notA(wanted: string, value: unknown): TypeError {
  return new TypeError(`${wanted} is needed, not ${formatValue(value)}.${value === null ? ' Use nullable() to allow null.' : ''}`);
}

/**
 * JSON that is validated when it is sent and when it is read. The schema can come from zod, valibot, arktype or any other Standard Schema
 * library. The value is sent as given, and the schema's defaults and transformations apply when it is read. Without a schema, nothing is
 * validated and `T` is only a type assertion.
 */
export function json<Input, Output>(schema: StandardSchema<Input, Output>): Serde<Output, Input>;
export function json<T = unknown>(): Serde<T>;
export function json(schema?: StandardSchema): Serde<unknown> {
  if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function') {
    throw new FlotillaError(
      'INVALID_REQUEST',
      `json() takes a Standard Schema (zod 3.24 or later, valibot, arktype) or no argument, not ${formatValue(schema)}.`,
    );
  }
  return {
    encode: viaText((value) => {
      if (schema) check(schema, value);
      if (ArrayBuffer.isView(value)) throw new TypeError(`json() takes the value itself, not ${formatValue(value)}.`);
      const text = JSON.stringify(value) as string | undefined;
      const loss = text === undefined ? formatValue(value) : lossIn(value, text);
      if (loss !== undefined) throw new TypeError(`JSON cannot represent ${loss}.`);
      return text as string;
    }),
    decode(bytes) {
      const value: unknown = JSON.parse(jsonDecoder.decode(present(bytes)));
      return schema ? check(schema, value) : value;
    },
  };
}

function check<Output>(schema: StandardSchema<unknown, Output>, value: unknown): Output {
  const result = schema['~standard'].validate(value);
  if (result instanceof Promise)
    throw new TypeError(`The schema (${schema['~standard'].vendor}) validates asynchronously. Use only synchronous checks.`);
  if (result.issues) throw new SchemaMismatch(result.issues);
  return result.value;
}

/**
 * Protobuf messages of a schema that protoc-gen-es generated. You can send a complete message or a plain object with its fields. The bytes
 * are the bare message. For the schema registry's format, use `protobuf` from `flotilla/client/schemas`.
 */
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

/** Extends a serde to allow null. Use it for optional keys and for topics with tombstones. */
export function nullable<Output, Input>(serde: Serde<Output, Input>): Serde<Output | null, Input | null> {
  const link = serde?.registry;
  return {
    ...(link && { registry: { ...link, encode: (value) => (value === null ? null : link.encode(value)) } }),
    encode: (value) => (value === null ? null : serde.encode(value)),
    decode: (bytes) => (bytes === null ? null : serde.decode(bytes)),
  };
}
