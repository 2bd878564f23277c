import { createRequire } from 'node:module';

type Checksum = (bytes: Uint8Array, seed?: number) => number;

interface CrcLibrary {
  readonly crc32: Checksum;
  readonly crc32c: Checksum;
}

function load(): { readonly library?: CrcLibrary; readonly error?: unknown } {
  try {
    return { library: createRequire(import.meta.url)('@node-rs/crc32') };
  } catch (error) {
    return { error };
  }
}

const loaded = load();

/** The native CRC library, or undefined if it does not load. On Windows it needs the Visual C++ runtime, which Node itself does not. */
export const nativeCrc = loaded.library;

/** The error with which the native CRC library failed to load. Undefined if it has loaded. */
export const nativeCrcError = loaded.error;
