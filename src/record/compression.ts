import { FlotillaError } from '../base/errors.ts';
import type { Compression, CompressionName } from './types.ts';

/** The largest size of a batch's records once they are decompressed. Brokers refuse larger batches, and the SDK reads up to this size. */
export const MAX_DECOMPRESSED_BYTES = 256 << 20;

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
  private readonly codecs = new Map<CompressionName, LendingCompression>();

  constructor(codecs: Iterable<Compression> = []) {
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

  /** Returns the codec of that name. @throws FlotillaError UNSUPPORTED_COMPRESSION_TYPE */
  get(name: CompressionName): LendingCompression {
    const codec = this.codecs.get(name);
    if (codec === undefined) {
      throw new FlotillaError('UNSUPPORTED_COMPRESSION_TYPE', `No codec for compression type "${name}" is registered.`);
    }
    return codec;
  }
}
