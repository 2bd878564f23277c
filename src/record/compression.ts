import { FlotillaError } from '../base/errors.ts';
import type { Compression, CompressionName } from './types.ts';

/** What to do when a codec is missing. */
const remedies: Readonly<Record<CompressionName, string>> = {
  none: 'It needs no codec.',
  gzip: 'It comes with Node. Register gzipCompression.',
  snappy: 'Install the package "snappy" (npm install snappy). In the SDK, also pass its codec to connect in codecs.',
  lz4: 'Install the package "lz4-napi" (npm install lz4-napi). In the SDK, also pass its codec to connect in codecs.',
  zstd: 'It comes with Node 22.15 and later. Run a newer Node.',
};

/** The largest size of a batch's records once they are decompressed. Brokers refuse larger batches, and the SDK reads up to this size. */
export const MAX_DECOMPRESSED_BYTES = 256 << 20;

/** A codec that can only decompress. */
export type Decompression = Pick<LendingCompression, 'name' | 'decompress' | 'lend'>;

/** A codec that may decompress into a reused buffer, which it lends to the caller until the next call. */
export interface LendingCompression extends Compression {
  /** Like `decompress`, but the next call of any codec's `lend` overwrites the result. */
  lend?(bytes: Uint8Array, maxBytes: number): Uint8Array;
}

/** A codec that may compress in other threads. Codecs in a simulation do not. */
export interface BackgroundCompression extends Compression {
  /** Like `compress`, but it rejects instead of throwing. `bytes` must not change until it settles. */
  compressInBackground?(bytes: Uint8Array): Promise<Uint8Array>;
}

/** Returns the error for records that exceed `maxBytes` when decompressed. */
export function tooLarge(maxBytes: number): FlotillaError {
  return new FlotillaError('MESSAGE_TOO_LARGE', `The record batch takes more than ${maxBytes} bytes decompressed, which is the limit.`);
}

/**
 * The available codecs, by name. They are injected, because they are native or asynchronous and differ between the broker, the client and
 * the simulation.
 */
export class CompressionTable {
  private readonly codecs = new Map<CompressionName, Compression>();
  private readonly fallbacks: readonly Decompression[];

  /** `fallbacks` decompress the types that have no codec. */
  constructor(codecs: Iterable<Compression> = [], fallbacks: readonly Decompression[] = []) {
    this.fallbacks = fallbacks;
    for (const codec of codecs) this.register(codec);
  }

  /** Adds a codec, replacing any codec of the same name. */
  register(codec: Compression): this {
    this.codecs.set(codec.name, codec);
    return this;
  }

  has(name: CompressionName): boolean {
    return name === 'none' || this.codecs.has(name);
  }

  /** Returns the decompressor for this type. Throws like {@link get}. */
  reader(name: CompressionName): Decompression {
    return this.codecs.get(name) ?? this.fallbacks.find((fallback) => fallback.name === name) ?? this.get(name);
  }

  /** Returns the codec of that name. @throws FlotillaError UNSUPPORTED_COMPRESSION_TYPE, with a message that says what to install. */
  get(name: CompressionName): Compression {
    const codec = this.codecs.get(name);
    if (codec === undefined) {
      throw new FlotillaError('UNSUPPORTED_COMPRESSION_TYPE', `No codec for compression type "${name}" is registered. ${remedies[name]}`);
    }
    return codec;
  }
}
