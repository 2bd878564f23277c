/** The native packages for checksums and compression. Each loads at its first use, so that importing the SDK stays cheap. */
import { createRequire } from 'node:module';
import { type ErrorCode, FlotillaError } from '../../base/errors.ts';
import { explainLoadFailure } from './loading.ts';

const require = createRequire(import.meta.url);

/** Returns a function that returns the package `name`. If the package does not load, the function throws a FlotillaError with `code`. */
function lazyPackage<Library>(name: string, code: ErrorCode): () => Library {
  let library: Library | undefined;
  return () => {
    try {
      // The name is not a literal, so an application's bundler leaves the package out. It would fail on the native files.
      library ??= require(name) as Library;
      return library;
    } catch (cause) {
      throw new FlotillaError(code, explainLoadFailure(name, cause), { cause });
    }
  };
}

export const crcLibrary = lazyPackage<typeof import('@node-rs/crc32')>('@node-rs/crc32', 'NATIVE_LIBRARY');

// Readers recognize this error code as a missing codec, and so never skip the batch as unreadable.
export const lz4Library = lazyPackage<typeof import('lz4-napi')>('lz4-napi', 'UNSUPPORTED_COMPRESSION_TYPE');
export const snappyLibrary = lazyPackage<typeof import('snappy')>('snappy', 'UNSUPPORTED_COMPRESSION_TYPE');
