/** Turns bytes into lines. As in Kafka, a line ends with LF, CRLF or CR. */

export const ENCODINGS = ['utf-8', 'utf-16le', 'utf-16be', 'windows-1252'] as const;
/** The name of a character encoding that the file source can read. */
export type Encoding = (typeof ENCODINGS)[number];

const LF = 0x0a;
const CR = 0x0d;

/** Finds line breaks in the bytes of one encoding, and decodes them. */
export class LineDecoder {
  readonly encoding: Encoding;
  /** The bytes of a code unit. */
  readonly unit: number;
  readonly #decoder: InstanceType<typeof TextDecoder>;

  /** Unless `isStrict`, an invalid byte becomes U+FFFD. */
  constructor(encoding: Encoding, isStrict: boolean) {
    this.encoding = encoding;
    this.unit = encoding.startsWith('utf-16') ? 2 : 1;
    this.#decoder = new TextDecoder(encoding, { fatal: isStrict, ignoreBOM: true });
  }

  /** Returns the byte position after the last line break, or 0 if there is none. */
  endOfLast(bytes: Buffer): number {
    let end = bytes.length - (bytes.length % this.unit);
    while (end > 0 && !this.#isBreak(bytes, end - this.unit)) end -= this.unit;
    return end;
  }

  /** Returns the position of the first line that {@link decode} refuses. */
  startOfInvalid(bytes: Buffer): number {
    let start = 0;
    for (let end = this.unit; end <= bytes.length; end += this.unit) {
      if (!this.#isBreak(bytes, end - this.unit)) continue;
      if (this.decode(bytes.subarray(start, end)) === undefined) break;
      start = end;
    }
    return start;
  }

  /** Returns true if `at` is in the middle of a CRLF line break. */
  isWithinBreak(bytes: Buffer, at: number): boolean {
    return this.#codeAt(bytes, at - this.unit) === CR && this.#codeAt(bytes, at) === LF;
  }

  /** Returns undefined if the bytes are not text. NUL counts as invalid, since UTF-16 without a mark is often valid UTF-8. */
  decode(bytes: Buffer): string | undefined {
    try {
      const text = this.#decoder.decode(bytes);
      return this.#decoder.fatal && text.includes('\0') ? undefined : text;
    } catch {
      return undefined;
    }
  }

  #isBreak(bytes: Buffer, at: number): boolean {
    const code = this.#codeAt(bytes, at);
    return code === LF || code === CR;
  }

  #codeAt(bytes: Buffer, at: number): number | undefined {
    if (at < 0 || at + this.unit > bytes.length) return undefined;
    return this.unit === 1 ? bytes[at] : this.encoding === 'utf-16le' ? bytes.readUInt16LE(at) : bytes.readUInt16BE(at);
  }
}

/** Splits text into lines. The last line needs no terminator. */
export function linesOf(text: string): string[] {
  const lines = text.includes('\r') ? text.split(/\r\n?|\n/) : text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  return lines;
}
