/** The sequences of a block (RFC 8878, 3.1.1.3.2). Each copies some literals, and then a match from earlier output. */
import { BackwardBits, type ByteReader, check } from './bits.ts';
import { FseTable } from './fse.ts';
import type { OutputBuffer } from './output.ts';

const times = (count: number, value: number) => new Array<number>(count).fill(value);

/** A symbol stands for a range of lengths. These are the numbers of extra bits that select a length in the range. */
const LITERAL_BITS = [...times(16, 0), 1, 1, 1, 1, 2, 2, 3, 3, 4, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16];
const MATCH_BITS = [...times(32, 0), 1, 1, 1, 1, 2, 2, 3, 3, 4, 4, 5, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16];
const LITERAL_BASES = rangeStarts(0, LITERAL_BITS);
const MATCH_BASES = rangeStarts(3, MATCH_BITS);

/** The limits and the default FSE distribution for one kind of symbol: literal lengths, offsets or match lengths. */
interface Alphabet {
  /** The largest accuracy log that a table for these symbols may have. A table has 2^log states. */
  readonly maxLog: number;
  readonly maxSymbol: number;
  /** The default distribution that the format defines: its accuracy log, and each symbol's share of the states. */
  readonly predefined: readonly [log: number, shares: readonly number[]];
}

const LITERAL_LENGTHS: Alphabet = {
  maxLog: 9,
  maxSymbol: 35,
  predefined: [6, [4, 3, ...times(11, 2), 1, 1, 1, ...times(9, 2), 3, 2, ...times(5, 1), ...times(4, -1)]],
};
const OFFSETS: Alphabet = { maxLog: 8, maxSymbol: 31, predefined: [5, [...times(6, 1), 2, 2, 2, ...times(15, 1), ...times(5, -1)]] };
const MATCH_LENGTHS: Alphabet = { maxLog: 9, maxSymbol: 52, predefined: [6, [1, 4, 3, ...times(6, 2), ...times(37, 1), ...times(7, -1)]] };

const Mode = { predefined: 0, oneSymbol: 1, described: 2, asBefore: 3 } as const;

/** Decodes and executes the sequences of each block. Use one reader per frame, because a block may reuse earlier tables and offsets. */
export class SequencesReader {
  readonly #tables = new Map<Alphabet, FseTable>();
  /** The recent offsets, newest first. */
  readonly #recent: [number, number, number] = [1, 4, 8];

  /** Decodes the rest of a block into `output`. */
  run(input: ByteReader, literals: Uint8Array, output: OutputBuffer): void {
    const count = readCount(input);
    const used = count === 0 ? 0 : this.#runAll(count, input, literals, output);
    output.append(literals, used, literals.length - used);
  }

  /** Decodes `count` sequences into `output`. Returns the number of literals consumed. */
  #runAll(count: number, input: ByteReader, literals: Uint8Array, output: OutputBuffer): number {
    const modes = input.number(1);
    const literalTable = this.#table(LITERAL_LENGTHS, modes >> 6, input);
    const offsetTable = this.#table(OFFSETS, (modes >> 4) & 3, input);
    const matchTable = this.#table(MATCH_LENGTHS, (modes >> 2) & 3, input);
    const bits = new BackwardBits(input.rest);
    let literalState = bits.read(literalTable.log);
    let offsetState = bits.read(offsetTable.log);
    let matchState = bits.read(matchTable.log);
    let used = 0;
    for (let left = count; left > 0; left--) {
      const offsetSymbol = offsetTable.symbol(offsetState);
      const matchSymbol = matchTable.symbol(matchState);
      const literalSymbol = literalTable.symbol(literalState);
      const offsetValue = ((1 << offsetSymbol) >>> 0) + bits.read(offsetSymbol);
      const matchLength = (MATCH_BASES[matchSymbol] as number) + bits.read(MATCH_BITS[matchSymbol] as number);
      const literalLength = (LITERAL_BASES[literalSymbol] as number) + bits.read(LITERAL_BITS[literalSymbol] as number);
      check(literalLength <= literals.length - used, 'a sequence takes more literals than there are');
      output.append(literals, used, literalLength);
      used += literalLength;
      output.repeat(this.#offset(offsetValue, literalLength), matchLength);
      if (left === 1) break;
      literalState = literalTable.next(literalState, bits);
      matchState = matchTable.next(matchState, bits);
      offsetState = offsetTable.next(offsetState, bits);
    }
    check(bits.left === 0, 'the sequences do not match the length of their bit stream');
    return used;
  }

  #table(alphabet: Alphabet, mode: number, input: ByteReader): FseTable {
    let table = this.#tables.get(alphabet);
    if (mode === Mode.predefined) table = new FseTable(...alphabet.predefined);
    else if (mode === Mode.described) table = FseTable.read(input, alphabet.maxLog, alphabet.maxSymbol);
    else if (mode === Mode.oneSymbol) {
      const symbol = input.number(1);
      check(symbol <= alphabet.maxSymbol, 'a symbol is unknown');
      table = FseTable.of(symbol);
    }
    check(table !== undefined, 'sequences have no table');
    this.#tables.set(alphabet, table);
    return table;
  }

  /**
   * Resolves a sequence's offset value, and updates the recent offsets. The values 1 to 3 select a recent offset, shifted by one if the
   * sequence has no literals.
   */
  #offset(value: number, literalLength: number): number {
    const recent = this.#recent;
    const place = literalLength === 0 ? value : value - 1;
    if (place === 0) return recent[0];
    let offset = value - 3;
    if (value <= 3) offset = place === 3 ? recent[0] - 1 : (recent[place] as number);
    if (place > 1) recent[2] = recent[1];
    recent[1] = recent[0];
    recent[0] = offset;
    return offset;
  }
}

function readCount(input: ByteReader): number {
  const first = input.number(1);
  if (first < 128) return first;
  return first < 255 ? (first - 128) * 256 + input.number(1) : 0x7f00 + input.number(2);
}

function rangeStarts(first: number, bits: readonly number[]): number[] {
  return bits.map((_, symbol) => bits.slice(0, symbol).reduce((start, count) => start + (1 << count), first));
}
