/** Reads the lines of one open file, and detects when the file has been truncated or rewritten. */
import { hash } from 'node:crypto';
import { ConnectorError, markedEncoding } from 'flotilla/connect';
import { type Encoding, LineDecoder, linesOf } from './lines.ts';
import { type OpenFile, readAt } from './regular-file.ts';

/**
 * How far a file has been read, as stored in the source's offset. `position` is in bytes. An offset from Kafka Connect, or one that a user
 * sets, has only `position`.
 */
export type FileOffset = {
  readonly position: number;
  readonly inode?: string;
  /** A hash of the bytes just before `position`. */
  readonly fingerprint?: string;
};

export interface TextOptions {
  readonly 'file.encoding': Encoding;
  readonly 'behavior.on.invalid.text': 'fail' | 'replace';
  readonly 'max.line.bytes': number;
}

/** How many bytes before the position the fingerprint covers. Stored offsets depend on this number. */
const FINGERPRINT_BYTES = 1_024;
const READ_BYTES = 64 << 10;
/** The start of a hole in a sparse file. No text has this many zero bytes in a row. */
const HOLE = Buffer.alloc(4);

/** Reads whole lines from a position, which only moves forwards. Each read verifies the bytes before the position, to detect a rewrite. */
export class Reader {
  readonly file: OpenFile;
  /** True if the last read ended with an incomplete line, which has no line break yet. */
  hasHalfLine = false;
  readonly #options: TextOptions;
  #position: number;
  /** The bytes just before the position. Each read compares them again, to detect a file that was truncated and has grown since. */
  #before: Buffer;
  #decoder: LineDecoder | undefined;
  #buffer = Buffer.alloc(0);

  constructor(file: OpenFile, options: TextOptions, position = 0, before: Buffer = Buffer.alloc(0)) {
    this.file = file;
    this.#options = options;
    this.#position = position;
    this.#before = before;
  }

  /** Opens a reader at a stored position. Returns undefined if the bytes before it do not match the fingerprint. */
  static async at(file: OpenFile, { position, fingerprint }: FileOffset, options: TextOptions): Promise<Reader | undefined> {
    const length = Math.min(position, FINGERPRINT_BYTES);
    const before = await readAt(file, position - length, length);
    const matches = before.length === length && (fingerprint === undefined || fingerprint === fingerprintOf(before));
    return matches ? new Reader(file, options, position, before) : undefined;
  }

  get place(): Required<FileOffset> {
    return { position: this.#position, inode: String(this.file.inode), fingerprint: fingerprintOf(this.#before) };
  }

  /**
   * Returns the next lines. The array may be empty although the position has moved. Returns `'end'` if no whole line is left, and `'cut'`
   * if the file was truncated or rewritten. If `isFinished` is true, nobody writes to the file any more, so its last line needs no line
   * break.
   */
  async read(isFinished: boolean, size = READ_BYTES): Promise<string[] | 'end' | 'cut'> {
    const limit = this.#options['max.line.bytes'];
    const decoder = this.#decoder ?? (await this.#detect());
    const wanted = Math.min(size, limit + decoder.unit);
    const from = this.#before.length;
    if (this.#buffer.length < from + wanted) this.#buffer = Buffer.allocUnsafeSlow(FINGERPRINT_BYTES + wanted);
    const all = await readAt(this.file, this.#position - from, from + wanted, this.#buffer);
    if (!all.subarray(0, from).equals(this.#before)) return 'cut';
    const bytes = all.subarray(from);
    // Starts again if a byte order mark has been written since the encoding was detected.
    if (this.#position === 0 && this.#encodingOf(bytes) !== decoder.encoding) return [];
    const skipped = decoder.isWithinBreak(all, from) ? decoder.unit : holeLength(this.#before, bytes, decoder.unit);
    if (skipped > 0) return this.#advance(all, skipped, []);
    let end = decoder.endOfLast(bytes);
    if (end === 0 && bytes.length > limit)
      throw new ConnectorError(`${this.#line()} has more than ${limit} bytes. Raise max.line.bytes, and the topic's max.message.bytes.`);
    if (end === 0 && bytes.length === wanted) return this.read(isFinished, 4 * size);
    if (end === 0 && isFinished) end = bytes.length;
    this.hasHalfLine = end < bytes.length;
    if (end === 0) return 'end';
    let text = decoder.decode(bytes.subarray(0, end));
    if (text === undefined) {
      end = decoder.startOfInvalid(bytes.subarray(0, end));
      if (end === 0) throw this.#invalid(decoder, bytes);
      text = decoder.decode(bytes.subarray(0, end)) ?? '';
    }
    this.#decoder = decoder;
    return this.#advance(all, end, linesOf(this.#position === 0 && text.startsWith('\ufeff') ? text.slice(1) : text));
  }

  #advance(all: Buffer, count: number, lines: string[]): string[] {
    const end = this.#before.length + count;
    this.#before = Buffer.from(all.subarray(Math.max(0, end - FINGERPRINT_BYTES), end));
    this.#position += count;
    return lines;
  }

  async #detect(): Promise<LineDecoder> {
    return new LineDecoder(this.#encodingOf(await readAt(this.file, 0, 3)), this.#options['behavior.on.invalid.text'] === 'fail');
  }

  #encodingOf(head: Buffer): Encoding {
    return markedEncoding(head) ?? this.#options['file.encoding'];
  }

  #line(): string {
    return `The line at byte ${this.#position} of ${this.file.path}`;
  }

  #invalid({ encoding, unit }: LineDecoder, bytes: Buffer): ConnectorError {
    const guess = unit === 1 && bytes.includes(0) ? ' The file has zero bytes, so it may be UTF-16, compressed or binary.' : '';
    const advice = "Set file.encoding to the file's encoding, or set behavior.on.invalid.text=replace.";
    return new ConnectorError(`${this.#line()} is not ${encoding.toUpperCase()} text.${guess} ${advice}`);
  }
}

function fingerprintOf(bytes: Buffer): string {
  return hash('sha256', bytes).slice(0, 32);
}

/** Returns how many zero bytes to skip. A writer without O_APPEND leaves such a hole when its file is truncated. */
function holeLength(before: Buffer, bytes: Buffer, unit: number): number {
  if (!HOLE.equals(bytes.subarray(0, HOLE.length)) && !HOLE.equals(before.subarray(-HOLE.length))) return 0;
  const found = bytes.findIndex((byte) => byte !== 0);
  const length = found < 0 ? bytes.length : found;
  return length - (length % unit);
}
