import { tooLarge } from '../compression.ts';
import { check } from './bits.ts';

/** From this length on, a bulk copy is faster than a loop. */
const LONG_BYTES = 32;

/** The decompressed output. It grows as bytes are written, never by the size that a frame claims. */
export class OutputBuffer {
  readonly #maxBytes: number;
  #buffer: Uint8Array;
  #length = 0;
  #frameStart = 0;

  constructor(likelyBytes: number, maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#buffer = new Uint8Array(Math.max(0, Math.min(likelyBytes, maxBytes)));
  }

  get bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  /** The number of bytes written since {@link beginFrame}. */
  get frameBytes(): number {
    return this.#length - this.#frameStart;
  }

  beginFrame(): void {
    this.#frameStart = this.#length;
  }

  append(source: Uint8Array, from: number, length: number): void {
    const at = this.#extend(length);
    const buffer = this.#buffer;
    if (length >= LONG_BYTES) buffer.set(source.subarray(from, from + length), at);
    else for (let i = 0; i < length; i++) buffer[at + i] = source[from + i] as number;
  }

  fill(byte: number, length: number): void {
    const at = this.#extend(length);
    this.#buffer.fill(byte, at, at + length);
  }

  /** Copies from `offset` bytes back. The source may overlap the destination. */
  repeat(offset: number, length: number): void {
    check(offset > 0 && offset <= this.frameBytes, 'a match begins before its frame');
    const at = this.#extend(length);
    const buffer = this.#buffer;
    const from = at - offset;
    if (length >= LONG_BYTES && offset >= length) buffer.copyWithin(at, from, from + length);
    else for (let i = 0; i < length; i++) buffer[at + i] = buffer[from + i] as number;
  }

  /** Makes room for `length` more bytes, and returns the position at which they begin. */
  #extend(length: number): number {
    const at = this.#length;
    this.#length += length;
    if (this.#length <= this.#buffer.length) return at;
    if (this.#length > this.#maxBytes) throw tooLarge(this.#maxBytes);
    const grown = new Uint8Array(Math.min(this.#maxBytes, 2 * this.#length));
    grown.set(this.#buffer);
    this.#buffer = grown;
    return at;
  }
}
