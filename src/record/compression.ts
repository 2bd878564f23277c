import { FlotillaError } from '../base/errors.ts';
import type { Compression, CompressionName } from './types.ts';

/** What to do when a codec is missing. */
const remedies: Readonly<Record<CompressionName, string>> = {
  none: 'It needs no codec.',
  gzip: 'It comes with Node; register gzipCompression.',
  snappy: 'Install the package "snappy" (npm install snappy).',
  lz4: 'Install the package "lz4-napi" (npm install lz4-napi).',
  zstd: 'It comes with Node from 22.15 on; run a newer Node.',
};

/** A codec that can only read. */
export type Decompression = Pick<Compression, 'name' | 'decompress'>;

/** A codec that may have other threads to work on. One for a simulation has none. */
export interface BackgroundCompression extends Compression {
  /** As `compress`. It rejects and never throws. `bytes` must not change until it is done. */
  compressInBackground?(bytes: Uint8Array): Promise<Uint8Array>;
}

/** The error for records that take more than `maxBytes` decompressed. */
export function tooLarge(maxBytes: number): FlotillaError {
  return new FlotillaError('MESSAGE_TOO_LARGE', `The record batch takes more than ${maxBytes} bytes decompressed, which is the limit.`);
}

/** The codecs at hand, by name: injected, because they are native or asynchronous and differ between broker, client and simulation. */
export class CompressionTable {
  private readonly codecs = new Map<CompressionName, Compression>();
  private readonly fallbacks: readonly Decompression[];

  /** `fallbacks` read what no codec is there for. */
  constructor(codecs: Iterable<Compression> = [], fallbacks: readonly Decompression[] = []) {
    this.fallbacks = fallbacks;
    for (const codec of codecs) this.register(codec);
  }

  /** Adds a codec; a second of the same name replaces the first. */
  register(codec: Compression): this {
    this.codecs.set(codec.name, codec);
    return this;
  }

  has(name: CompressionName): boolean {
    return name === 'none' || this.codecs.has(name);
  }

  /** What reads this type. @throws as {@link get} */
  reader(name: CompressionName): Decompression {
    return this.codecs.get(name) ?? this.fallbacks.find((fallback) => fallback.name === name) ?? this.get(name);
  }

  /** @throws FlotillaError UNSUPPORTED_COMPRESSION_TYPE that says what to install. */
  get(name: CompressionName): Compression {
    const codec = this.codecs.get(name);
    if (codec === undefined) {
      throw new FlotillaError('UNSUPPORTED_COMPRESSION_TYPE', `No codec for compression type "${name}" is registered. ${remedies[name]}`);
    }
    return codec;
  }
}
