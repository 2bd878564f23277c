/** Kafka Connect's records. Their values are those of `src/values`, and their schemas keep all that Connect's schemas hold. */
import type { JsonNumber } from '../../base/json/tree.ts';
import type { Decimal } from '../../values/decimal.ts';

export type SchemaType =
  'boolean' | 'int8' | 'int16' | 'int32' | 'int64' | 'float' | 'double' | 'string' | 'bytes' | 'array' | 'map' | 'struct';

/** Describes a value. Never change a schema, and reuse it for many records: converters and transforms cache their work by its identity. */
export interface Schema {
  readonly type: SchemaType;
  /** Whether the value may be null. Default: false. */
  readonly optional?: boolean | undefined;
  /** A struct's name, or a logical type such as those in {@link LOGICAL}. */
  readonly name?: string | undefined;
  readonly version?: number | undefined;
  readonly doc?: string | undefined;
  readonly parameters?: Readonly<Record<string, string>> | undefined;
  /** The field's default value. Default: none. */
  readonly default?: Value | undefined;
  /** The fields of a struct. Undefined for other types. */
  readonly fields?: readonly Field[] | undefined;
  /** The schema of an array's items. Undefined for other types. */
  readonly items?: Schema | undefined;
  /** The schema of a map's keys. Undefined for other types. */
  readonly keys?: Schema | undefined;
  /** The schema of a map's values. Undefined for other types. */
  readonly values?: Schema | undefined;
}

export interface Field {
  readonly name: string;
  readonly schema: Schema;
}

/** The names of Connect's logical types. A decimal has the parameter `scale`. */
export const LOGICAL = {
  decimal: 'org.apache.kafka.connect.data.Decimal',
  date: 'org.apache.kafka.connect.data.Date',
  time: 'org.apache.kafka.connect.data.Time',
  timestamp: 'org.apache.kafka.connect.data.Timestamp',
} as const;

/**
 * A key, a value or a header's value. With a schema:
 *
 *   int64      a number if it is a safe integer, and otherwise a bigint
 *   bytes      a Uint8Array, or a Decimal if the schema is `LOGICAL.decimal`
 *   date       days since 1970
 *   time       milliseconds since midnight
 *   timestamp  milliseconds since 1970
 *   map        a Map
 *   struct     an object. A missing field counts as null.
 *
 * Without a schema it is JSON, in which a number that a double would change is a JsonNumber. It may also hold a bigint, a Decimal, a
 * Uint8Array, a Date or a Map.
 */
export type Value = null | boolean | number | bigint | string | Uint8Array | Decimal | JsonNumber | Date | List | Dictionary | Struct;
export type List = readonly Value[];
export type Dictionary = ReadonlyMap<Value, Value>;
export type Struct = { readonly [field: string]: Value };

/** A value with its schema, if it has one. */
export interface Data {
  readonly schema?: Schema | undefined;
  readonly value: Value;
}

export interface Header extends Data {
  readonly key: string;
}

/** What a transform takes and returns. Never change a record or its values: return a copy, as in `{ ...record, topic }`. */
export interface ConnectRecord {
  readonly topic: string;
  /** Undefined in a source's record if the producer chooses. */
  readonly partition: number | undefined;
  /** Undefined in a source's record. */
  readonly offset: number | undefined;
  /** Milliseconds since the epoch. Undefined in a source's record if it is the time of sending. */
  readonly timestamp: number | undefined;
  readonly keySchema: Schema | undefined;
  readonly key: Value;
  readonly valueSchema: Schema | undefined;
  /** Null is a tombstone. */
  readonly value: Value;
  readonly headers: readonly Header[];
}

/** What a source yields. Only `topic` and `value` are required. */
export type SourceRecord = Pick<ConnectRecord, 'topic' | 'value'> & {
  readonly [Name in Exclude<keyof ConnectRecord, 'topic' | 'value' | 'offset'>]?: ConnectRecord[Name] | undefined;
} & {
  /** Sentences for the user, if the source knows that a converter may refuse the record. A task that fails on it shows them. */
  readonly hint?: string | undefined;
};

/** What a sink writes. A transform may have changed `topic`. */
export interface SinkRecord extends ConnectRecord {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** Where the record was read. The three together identify it, so a sink can use them to recognize a repeat. */
  readonly origin: { readonly topic: string; readonly partition: number; readonly offset: number };
  /** Set if a transform has dropped or replaced a part of the topic's key. Only a sink with `keepsTables` or a `sweep` is told. */
  readonly isRekeyed?: true | undefined;
}

/**
 * The header with which `mongodb-changes` marks the records of a document whose `_id` another document has too, but for its type. Whatever
 * makes table rows of the documents must refuse them.
 */
export const TWIN_ID_HEADER = '__flotilla.twin-id';
