/** Frames out of a stream of bytes: an int32 length, and so many bytes. Memory is taken for what has come, and not for what is announced. */
import { countReferences, MIN_COUNTED_BYTES } from '../base/counted-buffers.ts';
import { MalformedMessageError } from './wire/reader.ts';

const LENGTH_BYTES = 4;
/** The length, the key and the version, which every request begins with. */
const HEAD_BYTES = LENGTH_BYTES + 4;
/** An unfinished frame gets room for this multiple of what has come, so that most frames are copied once. */
const GROWTH = 8;
const NOTHING = Buffer.alloc(0);

export class Frames {
  readonly #maxBytes: number;
  readonly #check: (head: Buffer, bytes: number) => void;
  /** The next frame with its length, of which `#held` bytes have come. */
  #frame: Buffer = NOTHING;
  #held = 0;

  /** `check` throws where a frame that begins so, and has so many bytes, is not worth waiting for. */
  constructor(maxBytes: number, check: (head: Buffer, bytes: number) => void) {
    this.#maxBytes = maxBytes;
    this.#check = check;
  }

  /** The rest of a frame is yet to come. */
  get isHalf(): boolean {
    return this.#held > 0;
  }

  /**
   * Passes on a copy of each frame that these bytes complete, without its length, until `receive` returns false. Returns how many bytes it took.
   * @throws MalformedMessageError, and what `check` throws
   */
  add(chunk: Buffer, receive: (frame: Buffer) => boolean): number {
    for (let at = 0; at < chunk.length; ) {
      const hasLength = this.#held === 0 && at + LENGTH_BYTES <= chunk.length;
      at += this.#fill(chunk, at, hasLength ? this.#sizeAt(chunk, at) : this.#size());
      const frame = this.#frame;
      if (this.#held === this.#size()) {
        this.#frame = NOTHING;
        this.#held = 0;
        if (frame.length >= MIN_COUNTED_BYTES) countReferences(frame);
        if (!receive(frame.subarray(LENGTH_BYTES))) return at;
      } else if (this.#held >= HEAD_BYTES) this.#check(frame.subarray(LENGTH_BYTES, HEAD_BYTES), this.#size() - LENGTH_BYTES);
    }
    return chunk.length;
  }

  /** The size of the next frame, as far as it is known. */
  #size(): number {
    return this.#held < LENGTH_BYTES ? LENGTH_BYTES : this.#sizeAt(this.#frame, 0);
  }

  #sizeAt(bytes: Buffer, at: number): number {
    const length = bytes.readInt32BE(at);
    if (length >= 0 && length <= this.#maxBytes) return LENGTH_BYTES + length;
    throw new MalformedMessageError(`a request of ${length} bytes, and socket.request.max.bytes=${this.#maxBytes}`);
  }

  /** Copies until `size` bytes are held or the chunk ends. Returns how many it took. */
  #fill(chunk: Buffer, at: number, size: number): number {
    const count = Math.min(size - this.#held, chunk.length - at);
    const held = this.#held + count;
    if (held > this.#frame.length) {
      // Batches stay in memory for long, and each would keep a whole pool of Node's alive.
      const larger = Buffer.allocUnsafeSlow(Math.min(size, GROWTH * held));
      this.#frame.copy(larger, 0, 0, this.#held);
      this.#frame = larger;
    }
    chunk.copy(this.#frame, this.#held, at, at + count);
    this.#held = held;
    return count;
  }
}
