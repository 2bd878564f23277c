/** Finite state entropy (RFC 8878, 4.1). Each state yields a symbol and the number of bits to read for the next state. */
import { type BackwardBits, type ByteReader, bitsAt, check, highBit } from './bits.ts';

export class FseTable {
  /** The table has 2 ** log states, and the initial state is read as `log` bits. */
  readonly log: number;
  readonly #symbols: Uint8Array;
  readonly #bits: Uint8Array;
  readonly #bases: Uint16Array;

  /**
   * Builds a decoding table with 2 ** log states. `shares` gives each symbol's number of states. -1 stands for one state, for a symbol
   * whose probability is lower than that.
   */
  constructor(log: number, shares: readonly number[]) {
    const size = 1 << log;
    this.log = log;
    this.#symbols = new Uint8Array(size);
    this.#bits = new Uint8Array(size);
    this.#bases = new Uint16Array(size);
    let firstRare = size;
    for (const [symbol, share] of shares.entries()) if (share < 0) this.#symbols[--firstRare] = symbol;
    const step = (size >> 1) + (size >> 3) + 3;
    let at = 0;
    for (const [symbol, share] of shares.entries()) {
      for (let placed = 0; placed < share; placed++) {
        this.#symbols[at] = symbol;
        do at = (at + step) & (size - 1);
        while (at >= firstRare);
      }
    }
    const counts = shares.map(Math.abs);
    for (let state = 0; state < size; state++) {
      const count = (counts[this.symbol(state)] as number)++;
      const bits = log - highBit(count);
      this.#bits[state] = bits;
      this.#bases[state] = (count << bits) - size;
    }
  }

  /** Returns a table with a single symbol, which consumes no bits. */
  static of(symbol: number): FseTable {
    return new FseTable(0, [...new Array<number>(symbol).fill(0), 1]);
  }

  /** Reads a table's description. */
  static read(input: ByteReader, maxLog: number, maxSymbol: number): FseTable {
    const bytes = input.rest;
    const log = 5 + bitsAt(bytes, 0, 4);
    check(log <= maxLog, 'a table is too large');
    const shares: number[] = [];
    let at = 4;
    for (let left = 1 << log; left > 0;) {
      const bits = highBit(left + 1) + 1;
      const lowMask = (1 << (bits - 1)) - 1;
      // This many of the smallest values use one bit less.
      const short = (1 << bits) - 2 - left;
      let value = bitsAt(bytes, at, bits);
      const isShort = (value & lowMask) < short;
      at += isShort ? bits - 1 : bits;
      if (isShort) value &= lowMask;
      else if (value > lowMask) value -= short;
      shares.push(value - 1);
      left -= Math.abs(value - 1);
      for (let zeros = value === 1 ? 3 : 0; zeros === 3 && shares.length <= maxSymbol; at += 2) {
        zeros = bitsAt(bytes, at, 2);
        for (let i = 0; i < zeros; i++) shares.push(0);
      }
      check(shares.length <= maxSymbol + 1, 'a table has too many symbols');
    }
    input.take((at + 7) >> 3);
    return new FseTable(log, shares);
  }

  symbol(state: number): number {
    return this.#symbols[state] as number;
  }

  next(state: number, bits: BackwardBits): number {
    return (this.#bases[state] as number) + bits.read(this.#bits[state] as number);
  }
}
