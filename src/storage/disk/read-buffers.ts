/** The size of a pooled buffer, which is the size of one read for a fetch. */
export const READ_BUFFER_BYTES = 1 << 20;
/** The maximum number of idle buffers in the pool. */
const MAX_FREE_BUFFERS = 8;

/**
 * A pool of buffers for large reads that are sent out immediately. Mapping, clearing, faulting in and collecting a fresh megabyte costs
 * more than reading into it. A buffer that is never returned is garbage collected as usual.
 */
export class ReadBuffers {
  readonly #free: ArrayBuffer[] = [];

  /** Returns an uninitialized buffer of `length` bytes, or undefined if pooling does not pay for that size. */
  acquire(length: number): Uint8Array | undefined {
    if (length > READ_BUFFER_BYTES || length < READ_BUFFER_BYTES / 2) return undefined;
    return new Uint8Array(this.#free.pop() ?? new ArrayBuffer(READ_BUFFER_BYTES), 0, length);
  }

  /** Returns a buffer to the pool. Call it once per {@link acquire}, when the bytes are no longer in use. */
  release(pooled: Uint8Array): void {
    const { buffer } = pooled;
    if (buffer instanceof ArrayBuffer && buffer.byteLength === READ_BUFFER_BYTES && this.#free.length < MAX_FREE_BUFFERS) {
      this.#free.push(buffer);
    }
  }
}
