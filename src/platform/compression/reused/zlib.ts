/**
 * Decodes gzip and zstd with a native context that serves many batches. Node's synchronous functions make a stream, a context and output
 * buffers for each call, and its streams pass each chunk through the thread pool. So this calls the stream's handle, as those functions do.
 * The handle is not public API: if a version of Node lacks it, every batch is declined.
 */
import type { Transform } from 'node:stream';
import * as zlib from 'node:zlib';
import { singleZstdFrame } from '../../../record/zstd-frame.ts';
import { MAX_CHUNK_BYTES } from '../codecs.ts';
import { DECLINED, type Decoder } from './decoder.ts';

/** The private fields of Node's zlib streams through which this file calls the native decompressor. */
interface Internals {
  readonly _handle?: {
    writeSync?(flush: number, input: Uint8Array, at: number, length: number, output: Uint8Array, to: number, room: number): void;
  } | null;
  /** After a write: the room that is left in the output, and the bytes that are left of the input. */
  readonly _writeState?: Uint32Array;
}

/** Node's types leave out this stream's `reset`. */
type ResettableGunzip = zlib.Gunzip & zlib.ZlibReset;

export function gzipDecoder(): Decoder {
  let stream: ResettableGunzip | undefined;
  return (bytes, output, limit) => {
    if (stream?.destroyed === false) stream.reset();
    else stream = quiet(zlib.createGunzip() as ResettableGunzip);
    return decode(stream, zlib.constants.Z_FINISH, bytes, output, limit);
  };
}

/** Returns a zstd decoder that reuses one native context. It needs no reset, because zstd resets itself at the end of each frame. */
export function zstdDecoder(): Decoder {
  let stream: zlib.ZstdDecompress | undefined;
  let largestWindow = 0;
  return (bytes, output, limit) => {
    const window = singleZstdFrame(bytes)?.windowBytes;
    if (window === undefined) return DECLINED;
    if (stream?.destroyed !== false) {
      stream = quiet(zlib.createZstdDecompress());
      largestWindow = 0;
    }
    largestWindow = Math.max(largestWindow, window);
    const size = decode(stream, zlib.constants.ZSTD_e_end, bytes, output, limit);
    if (size <= window || window === largestWindow) return size;
    // Drop the reused context, and leave this frame to the ordinary codec. The context has decoded a frame with a larger window before, so
    // it keeps more history than this frame allows. It may have accepted a back-reference that a consumer's fresh context would reject.
    stream.destroy();
    return DECLINED;
  };
}

/** Ignores the stream's error events. An error also destroys the stream, which {@link decode} checks synchronously. */
function quiet<Stream extends Transform>(stream: Stream): Stream {
  return stream.on('error', () => {});
}

/**
 * Decompresses `bytes` into `output` through the stream's native handle. Unless all bytes were decoded, it destroys the stream, so that no
 * state from a bad batch affects the next batch.
 */
function decode(stream: Transform, flush: number, bytes: Uint8Array, output: DataView, limit: number): number {
  const { _handle: handle, _writeState: state } = stream as Internals;
  if (handle?.writeSync === undefined || state?.length !== 2) return DECLINED;
  const plain = new Uint8Array(output.buffer);
  let size = 0;
  let unread = bytes.length;
  for (let isFull = true; isFull && size <= limit;) {
    // Offer no more output space per call than the ordinary codec does. With more, zstd would not enforce the window size of a large frame.
    const room = Math.min(limit + 1 - size, MAX_CHUNK_BYTES);
    handle.writeSync(flush, bytes, bytes.length - unread, unread, plain, size, room);
    if (stream.destroyed) return DECLINED;
    size += room - (state[0] as number);
    unread = state[1] as number;
    isFull = state[0] === 0;
  }
  if (size <= limit && unread === 0) return size;
  stream.destroy();
  return size > limit ? size : DECLINED;
}
