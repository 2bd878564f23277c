/** The arithmetic that CRC-32 and CRC32C share. They differ only in their polynomial. */

/** The bytes that one step of {@link Crc.of} takes. */
const SLICES = 8;
/** {@link Crc.combine} splits a length into digits of this many bits. */
const DIGIT_BITS = 4;
const DIGIT_MASK = (1 << DIGIT_BITS) - 1;

/** Table s maps a byte to its effect on the checksum when s more bytes follow it. The tables are consecutive, with 256 entries each. */
function slicingTables(polynomial: number): Int32Array {
  const tables = new Int32Array(SLICES * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ polynomial : crc >>> 1;
    tables[byte] = crc;
  }
  for (let i = 256; i < tables.length; i++) {
    const before = tables[i - 256] as number;
    tables[i] = (before >>> 8) ^ (tables[before & 0xff] as number);
  }
  return tables;
}

/** Looks up a byte in one of the consecutive tables of 256 entries. It is small enough that V8 inlines it. */
function effect(tables: Int32Array, table: number, byte: number): number {
  return tables[(table << 8) | (byte & 0xff)] as number;
}

/**
 * Advances a checksum past a fixed number of zero bytes. `shift` holds the precomputed lookup tables for that number: one table for each of
 * the checksum's four bytes.
 */
function shifted(shift: Int32Array, crc: number): number {
  return effect(shift, 0, crc) ^ effect(shift, 1, crc >>> 8) ^ effect(shift, 2, crc >>> 16) ^ effect(shift, 3, crc >>> 24);
}

/**
 * Checksums of a few dozen bytes, for which a call into native code or a `subarray` would cost more than the work. The methods for loops
 * return signed numbers, because V8 allocates an object for each one of 2^31 or more.
 */
export class Crc {
  readonly #tables: Int32Array;
  /**
   * The lookup tables for {@link shifted}, which advance a checksum past a number of zero bytes. There is one entry for each value of each
   * hexadecimal digit of that number. An entry takes 4 KiB, and is built at its first use.
   */
  readonly #shifts = Array.from<Int32Array | undefined>({ length: (32 / DIGIT_BITS) << DIGIT_BITS });

  /** `polynomial` is the CRC's generator polynomial, with its bits reversed. */
  constructor(polynomial: number) {
    this.#tables = slicingTables(polynomial);
  }

  /** Returns the unsigned checksum of `bytes[start, end)`. `seed` is the checksum of the preceding bytes. */
  of(bytes: Uint8Array, start: number, end: number, seed: number): number {
    const tables = this.#tables;
    let crc = ~seed;
    let at = start;
    for (; at + SLICES <= end; at += SLICES) {
      crc =
        effect(tables, 7, (bytes[at] as number) ^ crc) ^
        effect(tables, 6, (bytes[at + 1] as number) ^ (crc >>> 8)) ^
        effect(tables, 5, (bytes[at + 2] as number) ^ (crc >>> 16)) ^
        effect(tables, 4, (bytes[at + 3] as number) ^ (crc >>> 24)) ^
        effect(tables, 3, bytes[at + 4] as number) ^
        effect(tables, 2, bytes[at + 5] as number) ^
        effect(tables, 1, bytes[at + 6] as number) ^
        effect(tables, 0, bytes[at + 7] as number);
    }
    for (; at < end; at++) crc = (crc >>> 8) ^ effect(tables, 0, (bytes[at] as number) ^ crc);
    return ~crc >>> 0;
  }

  /** Returns the signed checksum after four more bytes, which `word` has in little-endian order. */
  withWord(seed: number, word: number): number {
    const tables = this.#tables;
    const crc = ~seed ^ word;
    return ~(effect(tables, 3, crc) ^ effect(tables, 2, crc >>> 8) ^ effect(tables, 1, crc >>> 16) ^ effect(tables, 0, crc >>> 24));
  }

  /** Returns the signed checksum after one more byte. */
  withByte(seed: number, byte: number): number {
    return ~((~seed >>> 8) ^ effect(this.#tables, 0, ~seed ^ byte));
  }

  /**
   * Returns the signed checksum of two pieces in a row, from their own checksums and the length of the second, which is below 2^32. It
   * costs four lookups for each hexadecimal digit of that length.
   */
  combine(first: number, second: number, secondLength: number): number {
    let crc = first | 0;
    for (let rest = secondLength, place = 0; rest !== 0; rest >>>= DIGIT_BITS, place++) {
      const digit = rest & DIGIT_MASK;
      if (digit !== 0) crc = shifted(this.#shifts[(place << DIGIT_BITS) | digit] ?? this.#shift(place, digit), crc);
    }
    return crc ^ second;
  }

  /**
   * Returns the lookup tables that advance a checksum past `digit * 16 ** place` zero bytes. They are built from the tables for two smaller
   * distances.
   */
  #shift(place: number, digit: number): Int32Array {
    const slot = (place << DIGIT_BITS) | digit;
    const known = this.#shifts[slot];
    if (known !== undefined) return known;
    let advance = (crc: number) => (crc >>> 8) ^ effect(this.#tables, 0, crc);
    if (slot > 1) {
      const [lowPlace, lowDigit] = digit > 1 ? [place, digit - 1] : [place - 1, DIGIT_MASK];
      const most = this.#shift(lowPlace, lowDigit);
      const unit = this.#shift(lowPlace, 1);
      advance = (crc) => shifted(unit, shifted(most, crc));
    }
    const shift = new Int32Array(4 * 256);
    for (let i = 0; i < shift.length; i++) shift[i] = advance((i & 0xff) << (8 * (i >>> 8)));
    this.#shifts[slot] = shift;
    return shift;
  }
}
