/** The two readers for zstd input. The input is untrusted, so every read is bounds-checked. */

/** Checks a condition on the input. @throws Error, which the reader of a batch reports as CORRUPT_MESSAGE */
export function check(holds: boolean, what: string): asserts holds {
  if (!holds) throw new Error(what);
}

/** Returns the position of the highest set bit. */
export function highBit(value: number): number {
  return 31 - Math.clz32(value);
}

/** Reads up to 24 bits starting at bit `from`, low bits first. Bits past the end are zero. */
export function bitsAt(bytes: Uint8Array, from: number, count: number): number {
  const at = from >> 3;
  const word = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24);
  return (word >>> (from & 7)) & ((1 << count) - 1);
}

/** Reads whole bytes forward, for headers. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** The unread bytes. */
  get rest(): Uint8Array {
    return this.#bytes.subarray(this.#at);
  }

  take(length: number): Uint8Array {
    check(length <= this.#bytes.length - this.#at, 'it is cut off');
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  /** Reads an unsigned little-endian integer of `length` bytes. */
  number(length: number): number {
    return this.take(length).reduceRight((value, byte) => value * 256 + byte, 0);
  }
}

/** Reads entropy-coded data backward, from the end mark (the highest set bit of the last byte) to the first byte. */
export class BackwardBits {
  /** The number of unread bits. It is negative after reading past the start, which yields zeros. */
  left: number;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    const last = bytes.at(-1) ?? 0;
    check(last !== 0, 'a bit stream has no end mark');
    this.#bytes = bytes;
    this.left = (bytes.length - 1) * 8 + highBit(last);
  }

  /** Returns the next `count` bits, at most 24, without consuming them. */
  peek(count: number): number {
    const from = this.left - count;
    if (from >= 0) return bitsAt(this.#bytes, from, count);
    return this.left > 0 ? bitsAt(this.#bytes, 0, this.left) << -from : 0;
  }

  /** Reads and consumes the next `count` bits, at most 31. */
  read(count: number): number {
    if (count > 24) return this.read(count - 16) * 65_536 + this.read(16);
    const value = this.peek(count);
    this.left -= count;
    return value;
  }
}
