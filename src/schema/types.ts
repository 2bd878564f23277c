/** What the registry, the broker's check of records, the SDK and the console need of a schema, whatever its format. */

/** As Confluent's API names them. */
export const schemaTypes = ['AVRO', 'JSON', 'PROTOBUF'] as const;
export type SchemaType = (typeof schemaTypes)[number];

/** The longest schema text, in UTF-16 code units. */
export const MAX_SCHEMA_LENGTH = 1_000_000;

/** The deepest nesting in a schema or a value. */
export const MAX_DEPTH = 100;

export interface SchemaSource {
  /** Protobuf: a .proto file, or base64 of a FileDescriptorProto. */
  readonly schema: string;
  /** The schemas that it refers to directly. Several may share one source object, and none leads back to itself. */
  readonly references: readonly NamedSource[];
}

export interface NamedSource {
  /** Avro: a type's full name. JSON Schema: what `$ref` says. Protobuf: what `import` says. */
  readonly name: string;
  readonly source: SchemaSource;
}

export interface SchemaFormat {
  readonly type: SchemaType;
  /** Errors: INVALID_SCHEMA, with the place and the reason. */
  parse(source: SchemaSource): ParsedSchema;
}

export interface ParsedSchema {
  readonly type: SchemaType;
  /** What a registry stores and compares. White space does not change it. */
  readonly canonical: string;
  /** For `normalize=true`: the same for schemas that differ only in order or spelling. */
  readonly normalized: string;
  /**
   * Why a registry refuses this as a new schema, such as an Avro default that does not fit its type. `parse` does not refuse it, because
   * older registries stored such schemas, and records name them.
   */
  readonly flaw?: string | undefined;
  /** For Confluent's `format` parameter, such as `serialized` or `resolved`. Undefined: this format has no such form. */
  formatted(format: string): string | undefined;
  /**
   * Every reason why a reader with this schema can't read what was written with `writer`, which has the same type. Empty: it can.
   * Errors: INVALID_SCHEMA if the comparison exceeds its bound of work.
   */
  differences(writer: ParsedSchema, options?: CompareOptions): readonly Difference[];
  /** Made on first use. Errors: INVALID_SCHEMA. */
  codec(): SchemaCodec;
}

export interface CompareOptions {
  /** Confluent's `compatibilityPolicy=LENIENT`, for JSON Schema. Default: false. */
  readonly isLenient?: boolean;
}

export interface Difference {
  /** Confluent's name for it, such as `READER_FIELD_MISSING_DEFAULT_VALUE`. */
  readonly kind: string;
  /** Where in the schema, such as `/fields/2` or `#/properties/total`. */
  readonly path: string;
  /** One plain sentence about "the reader" and "the writer". It says what breaks, and what would help. */
  readonly reason: string;
}

/** A body is what follows the schema's id in a record. With Protobuf it begins with the message indexes. */
export interface SchemaCodec {
  /** Why the body does not fit, with the path of the field. Undefined: it fits, and has no bytes left over. Its work is linear in the body. */
  mismatch(body: Uint8Array): string | undefined;
  /** The body as a value that `JSON.stringify` keeps whole, and that `fromJson` takes back. Errors: INVALID_RECORD. */
  toJson(body: Uint8Array): unknown;
  /** `message`: the name of a Protobuf message; default: the first. Errors: INVALID_RECORD, with the path of the field. */
  fromJson(value: unknown, options?: { readonly message?: string | undefined }): Uint8Array;
  /** All that `fromJson` would refuse in a value, up to 100 issues. Only JSON Schema has it. */
  issues?(value: unknown): readonly ValueIssue[];
  /** The full name of the Protobuf message that a body holds. Other formats lack it. */
  messageOf?(body: Uint8Array): string;
  /** What a body has in front of a Protobuf message; default: the first. Other formats lack it. Errors: INVALID_RECORD. */
  prefixOf?(message: string | undefined): Uint8Array;
}

export interface ValueIssue {
  /** The keys and indexes that lead to the place. */
  readonly path: readonly (string | number)[];
  readonly message: string;
}
