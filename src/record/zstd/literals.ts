/** The literals of a block (RFC 8878, 3.1.1.3.1). They are raw, one repeated byte, or Huffman-coded (4.2). */
import { BackwardBits, ByteReader, check, highBit } from './bits.ts';
import { FseTable } from './fse.ts';

/** The maximum decompressed size of a block. */
export const MAX_BLOCK_BYTES = 128 * 1024;
const MAX_CODE_BITS = 11;
const MAX_WEIGHTS = 255;
const Kind = { raw: 0, repeated: 1, coded: 2, codedAsBefore: 3 } as const;

/**
 * A Huffman decoding table, indexed by the next `bits` bits of a stream. An entry has the symbol in its low byte and the code length in its
 * high byte.
 */
interface HuffmanTable {
  readonly bits: number;
  readonly entries: Uint16Array;
}

/** Reads the literals of each block. Use one reader per frame, because a block may reuse the Huffman code of an earlier block. */
export class LiteralsReader {
  #table: HuffmanTable | undefined;

  read(input: ByteReader): Uint8Array {
    const first = input.number(1);
    const kind = first & 3;
    const format = (first >> 2) & 3;
    if (kind === Kind.raw || kind === Kind.repeated) {
      const size = format % 2 === 0 ? first >> 3 : (first >> 4) + input.number(format === 1 ? 1 : 2) * 16;
      check(size <= MAX_BLOCK_BYTES, 'a block has too many literals');
      return kind === Kind.raw ? input.take(size) : new Uint8Array(size).fill(input.number(1));
    }
    const moreBytes = Math.max(2, format + 1);
    const sizes = (first >> 4) + input.number(moreBytes) * 16;
    const sizeLimit = 2 ** (4 * moreBytes + 2);
    check(sizes % sizeLimit <= MAX_BLOCK_BYTES, 'a block has too many literals');
    const literals = new Uint8Array(sizes % sizeLimit);
    const coded = new ByteReader(input.take(Math.floor(sizes / sizeLimit)));
    if (kind === Kind.coded) this.#table = buildHuffmanTable(readWeights(coded));
    check(this.#table !== undefined, 'literals have no code');
    const lengths = format === 0 ? [] : [coded.number(2), coded.number(2), coded.number(2)];
    const quarter = (literals.length + 3) >> 2;
    for (const [at, length] of lengths.entries())
      decode(this.#table, coded.take(length), literals.subarray(at * quarter, (at + 1) * quarter));
    decode(this.#table, coded.rest, literals.subarray(lengths.length * quarter));
    return literals;
  }
}

/** Reads the weights of all symbols except the last. */
function readWeights(input: ByteReader): number[] {
  const header = input.number(1);
  if (header >= 128) {
    const count = header - 127;
    return [...input.take((count + 1) >> 1)].flatMap((byte) => [byte >> 4, byte & 15]).slice(0, count);
  }
  const coded = new ByteReader(input.take(header));
  const table = FseTable.read(coded, 6, MAX_CODE_BITS);
  const bits = new BackwardBits(coded.rest);
  const weights: number[] = [];
  // Two states alternate until the bits run out.
  let state = bits.read(table.log);
  let other = bits.read(table.log);
  do {
    weights.push(table.symbol(state));
    check(weights.length < MAX_WEIGHTS, 'a code has too many symbols');
    const next = table.next(state, bits);
    state = other;
    other = next;
  } while (bits.left >= 0);
  return [...weights, table.symbol(state)];
}

function buildHuffmanTable(given: readonly number[]): HuffmanTable {
  const taken = given.reduce((sum, weight) => sum + ((1 << weight) >> 1), 0);
  const bits = highBit(taken) + 1;
  // The last symbol's weight brings the total to a power of two.
  const missing = (1 << bits) - taken;
  check(taken > 0 && bits <= MAX_CODE_BITS && (missing & (missing - 1)) === 0, 'the weights do not form a Huffman code');
  const weights = [...given, highBit(missing) + 1];
  const entries = new Uint16Array(1 << bits);
  let at = 0;
  for (let weight = 1; weight <= bits; weight++) {
    for (let symbol = 0; symbol < weights.length; symbol++) {
      if (weights[symbol] !== weight) continue;
      const end = at + (1 << (weight - 1));
      entries.fill(((bits + 1 - weight) << 8) | symbol, at, end);
      at = end;
    }
  }
  return { bits, entries };
}

function decode(table: HuffmanTable, stream: Uint8Array, into: Uint8Array): void {
  const bits = new BackwardBits(stream);
  for (let at = 0; at < into.length; at++) {
    const entry = table.entries[bits.peek(table.bits)] as number;
    into[at] = entry & 0xff;
    bits.left -= entry >> 8;
  }
  check(bits.left === 0, 'the literals do not match the length of their bit stream');
}
