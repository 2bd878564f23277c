import { must } from '../../base/assert.ts';
import type { Record, RecordHeader } from '../../record/types.ts';
import { type RecordPart, unframe } from '../../schema/framing.ts';
import { original } from './records.ts';
import type { BodyReader } from './registry-link.ts';
import { RecordTypeError, type Topic } from './topic.ts';

/** A record, with readers for those of its parts that name a schema and have a serde of the registry. */
export interface ReadableRecord extends Record {
  readonly readers?: { readonly [Part in RecordPart]: BodyReader | undefined };
}

const none = Symbol('not decoded');
/** Node asks an object by this name how to show it. */
const inspect: unique symbol = Symbol.for('nodejs.util.inspect.custom');

function copy(bytes: Uint8Array | null): Uint8Array | null {
  return bytes === null ? null : bytes.slice();
}

/**
 * A record of a topic with types. Key and value are decoded when they are first read, so a record that doesn't fit its topic's type throws
 * {@link RecordTypeError} where it is used, and ends no loop that handles that.
 */
export class DecodedRecord<Key = Uint8Array | null, Value = Uint8Array | null, Name extends string = string> {
  readonly partition: number;
  /** @internal goes along where the record is copied with `{ ...record }`, which leaves out all that is a getter */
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

  /** The key's bytes, as they came. */
  get keyBytes(): Uint8Array | null {
    return this.#record.key;
  }

  /** The value's bytes, as they came. */
  get valueBytes(): Uint8Array | null {
    return this.#record.value;
  }

  /** What JSON and logs show of it. */
  toJSON(): object {
    const { topic, partition, offset, timestamp, key, value, headers } = this;
    return { topic, partition, offset, timestamp, key, value, headers };
  }

  /** @internal What `console.log` shows: the bytes, where they don't fit their types. */
  [inspect](): object {
    try {
      return this.toJSON();
    } catch {
      const { topic, partition, offset, timestamp, keyBytes, valueBytes, headers } = this;
      return { topic, partition, offset, timestamp, keyBytes, valueBytes, headers };
    }
  }

  /** @internal Keeps copies of the bytes, so that one record that stays long keeps no megabyte that it came with. */
  detach(): void {
    const { key, value, headers } = this.#record;
    this.#record = {
      ...this.#record,
      key: copy(key),
      value: copy(value),
      headers: headers.map((header) => ({ key: header.key, value: copy(header.value) })),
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
