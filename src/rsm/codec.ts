/**
 * The encoding of a replicated state machine's commands. An entry's payload holds the records of one operation, back to back:
 *
 *   u16 type, u8 version, u32 length, body of `length` bytes
 *
 * Fixed-size integers are big-endian. Bodies use these types:
 * - `varint`: an unsigned integer up to 2^53 - 1, in LEB128.
 * - `string`: a varint byte length, followed by that many bytes of UTF-8.
 * - `uuid`: 16 bytes (32 lower-case hex digits in memory).
 *
 * layout.ts declares bodies.
 */

import { assert } from '../base/assert.ts';

/** A record as it is stored in an entry. */
export interface RawRecord {
  readonly type: number;
  readonly version: number;
  readonly body: Uint8Array;
}

/** Encodes and decodes a state machine's records. Decoding never accepts invalid bytes, but throws. */
export interface RecordCodec<R> {
  encode(record: R): RawRecord;
  /** Throws {@link UnknownRecordError} for a type or version that this build does not know. */
  decode(raw: RawRecord): R;
}

/**
 * Thrown for a committed record that this build cannot read. The replica stops, because skipping the record would make its state diverge.
 */
export class UnknownRecordError extends Error {
  override readonly name = 'UnknownRecordError';
  constructor(type: number, version: number) {
    super(
      `Unknown record type ${type} version ${version}. This broker is older than the cluster's feature level. Upgrade it and start it again.`,
    );
  }
}

/** Thrown for bytes that end early or do not parse, because of corruption or a bug in the writer. */
export class MalformedRecordError extends Error {
  override readonly name = 'MalformedRecordError';
}

const HEADER_BYTES = 7;
const textEncoder = new TextEncoder();
/** A leading byte order mark is kept as part of the text. Stripping it would change a name after a restart. */
const textDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Encodes the payload of one operation's entry. */
export function encodeRecords<R>(codec: RecordCodec<R>, records: readonly R[]): Uint8Array {
  const writer = new ByteWriter();
  for (const record of records) {
    const { type, version, body } = codec.encode(record);
    writer.u16(type).u8(version).u32(body.length).bytes(body);
  }
  return writer.finish();
}

export function decodeRecords<R>(codec: RecordCodec<R>, payload: Uint8Array): R[] {
  const reader = new ByteReader(payload);
  const records: R[] = [];
  while (reader.remaining > 0) {
    if (reader.remaining < HEADER_BYTES) throw new MalformedRecordError(`${reader.remaining} bytes are too few for a record's header.`);
    const type = reader.u16();
    const version = reader.u8();
    records.push(codec.decode({ type, version, body: reader.bytes(reader.u32()) }));
  }
  return records;
}

/** Appends to a growing buffer. */
export class ByteWriter {
  #buffer: Uint8Array;
  #length = 0;

  /** `capacity` is the initial size of the buffer in bytes. The buffer grows by copying. */
  constructor(capacity = 256) {
    this.#buffer = new Uint8Array(capacity);
  }

  u8(value: number): this {
    this.#reserve(1);
    this.#buffer[this.#length++] = value;
    return this;
  }

  u16(value: number): this {
    return this.u8(value >>> 8).u8(value);
  }

  u32(value: number): this {
    return this.u16(value >>> 16).u16(value);
  }

  varint(value: number): this {
    assert(Number.isSafeInteger(value) && value >= 0, 'a varint is an unsigned safe integer', value);
    let rest = value;
    while (rest >= 0x80) {
      this.u8((rest % 0x80) | 0x80);
      rest = Math.floor(rest / 0x80);
    }
    return this.u8(rest);
  }

  string(text: string): this {
    const bytes = textEncoder.encode(text);
    return this.varint(bytes.length).bytes(bytes);
  }

  uuid(hex: string): this {
    assert(hex.length === 32, 'a UUID is 32 hex digits', hex);
    return this.bytes(Uint8Array.fromHex(hex));
  }

  bytes(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.#length);
    this.#length += bytes.length;
    return this;
  }

  finish(): Uint8Array {
    return this.#buffer.slice(0, this.#length);
  }

  /** Like {@link finish}, but without a copy. The result keeps the whole capacity. */
  view(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  #reserve(more: number): void {
    const needed = this.#length + more;
    if (needed <= this.#buffer.length) return;
    const larger = new Uint8Array(needed * 2);
    larger.set(this.#buffer);
    this.#buffer = larger;
  }
}

/** Reads what {@link ByteWriter} wrote. Throws {@link MalformedRecordError} when reading past the end. */
export class ByteReader {
  readonly #buffer: Uint8Array;
  #at = 0;

  constructor(buffer: Uint8Array) {
    this.#buffer = buffer;
  }

  get remaining(): number {
    return this.#buffer.length - this.#at;
  }

  u8(): number {
    const byte = this.#buffer[this.#at];
    if (byte === undefined) throw new MalformedRecordError(`The data ends after ${this.#buffer.length} bytes.`);
    this.#at++;
    return byte;
  }

  u16(): number {
    return this.u8() * 0x100 + this.u8();
  }

  u32(): number {
    return this.u16() * 0x10000 + this.u16();
  }

  varint(): number {
    let value = 0;
    let scale = 1;
    for (let read = 0; read < 8; read++) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (!Number.isSafeInteger(value)) break;
      if (byte < 0x80) return value;
      scale *= 0x80;
    }
    throw new MalformedRecordError('A varint is above 2^53 - 1.');
  }

  string(): string {
    try {
      return textDecoder.decode(this.bytes(this.varint()));
    } catch (error) {
      if (error instanceof MalformedRecordError) throw error;
      throw new MalformedRecordError('A string is not UTF-8.');
    }
  }

  uuid(): string {
    return this.bytes(16).toHex();
  }

  /** Reads a count of items of at least `itemBytes` each. Checks it against the remaining bytes, so corruption cannot exhaust memory. */
  count(itemBytes: number): number {
    const count = this.varint();
    if (count * itemBytes > this.remaining) throw new MalformedRecordError(`${count} items do not fit in ${this.remaining} bytes.`);
    return count;
  }

  bytes(length: number): Uint8Array {
    if (length > this.remaining) throw new MalformedRecordError(`${length} bytes are needed, but only ${this.remaining} are left.`);
    this.#at += length;
    return this.#buffer.subarray(this.#at - length, this.#at);
  }

  end(): void {
    if (this.remaining > 0) throw new MalformedRecordError(`There are ${this.remaining} bytes after the end.`);
  }
}
