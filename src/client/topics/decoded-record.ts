import { must } from '../../base/assert.ts';
import { storedHeader } from '../../record/job-id.ts';
import type { Record, RecordHeader } from '../../record/types.ts';
import { type RecordPart, unframe } from '../../schema/framing.ts';
import { original } from './records.ts';
import type { BodyReader } from './registry-link.ts';
import { RecordTypeError, type Topic } from './topic.ts';

/** A record with a reader for each part that names a schema and has a registry serde. */
export interface ReadableRecord extends Record {
  readonly readers?: { readonly [Part in RecordPart]: BodyReader | undefined };
}

const none = Symbol('not decoded');
/** Node calls the method with this name to display an object. */
const inspect: unique symbol = Symbol.for('nodejs.util.inspect.custom');

function copy(bytes: Uint8Array | null): Uint8Array | null {
  return bytes === null ? null : bytes.slice();
}

/**
 * A record of a typed topic. The key and value are decoded on first access. If they do not match the topic's types, that access throws
 * {@link RecordTypeError}, so a loop can catch the error and continue.
 */
export class DecodedRecord<Key = Uint8Array | null, Value = Uint8Array | null, Name extends string = string> {
  readonly partition: number;
  /** @internal Survives a copy with `{ ...record }`, which drops all getters. */
  readonly [original]: object = this;
  readonly #typed: Topic;
  #record: ReadableRecord;
  #key: Key | typeof none = none;
  #value: Value | typeof none = none;

  /** @internal */
  constructor(typed: Topic, partition: number, record: Record) {
    this.#typed = typed;
    this.partition = partition;
    this.#record = record;
  }

  get topic(): Name {
    return this.#typed.name as Name;
  }

  get offset(): number {
    return this.#record.offset;
  }

  /** Milliseconds since the epoch. */
  get timestamp(): number {
    return this.#record.timestamp;
  }

  get headers(): readonly RecordHeader[] {
    return this.#record.headers;
  }

  /** @throws {@link RecordTypeError} */
  get key(): Key {
    if (this.#key === none) this.#key = this.#decode('key') as Key;
    return this.#key;
  }

  /** @throws {@link RecordTypeError} */
  get value(): Value {
    if (this.#value === none) this.#value = this.#decode('value') as Value;
    return this.#value;
  }

  /** The key's raw bytes. */
  get keyBytes(): Uint8Array | null {
    return this.#record.key;
  }

  /** The value's raw bytes. */
  get valueBytes(): Uint8Array | null {
    return this.#record.value;
  }

  /** Returns the fields that JSON and logs show. */
  toJSON(): object {
    const { topic, partition, offset, timestamp, key, value, headers } = this;
    return { topic, partition, offset, timestamp, key, value, headers };
  }

  /** @internal Returns what `console.log` shows. It falls back to the raw bytes if they do not match their types. */
  [inspect](): object {
    try {
      return this.toJSON();
    } catch {
      const { topic, partition, offset, timestamp, keyBytes, valueBytes, headers } = this;
      return { topic, partition, offset, timestamp, keyBytes, valueBytes, headers };
    }
  }

  /** @internal Copies the bytes, so that a long-lived record does not retain the large buffer that it arrived in. */
  detach(): void {
    const { key, value, headers } = this.#record;
    this.#record = {
      ...this.#record,
      key: copy(key),
      value: copy(value),
      headers: headers.map((header) => storedHeader(header.key, copy(header.value))),
    };
  }

  #decode(part: 'key' | 'value'): unknown {
    try {
      const { [part]: bytes, headers, readers } = this.#record;
      const reader = readers?.[part];
      if (reader === undefined || bytes === null) return this.#typed[part].decode(bytes);
      return reader(must(unframe(bytes, part, headers), 'only a part that names a schema has a reader').body);
    } catch (cause) {
      throw new RecordTypeError(this.#typed.name, part, cause, `-${this.partition} at offset ${this.offset}`);
    }
  }
}
