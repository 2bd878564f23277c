import { createRequire } from 'node:module';

type Checksum = (bytes: Uint8Array, seed?: number) => number;

function load(): { readonly crc32: Checksum; readonly crc32c: Checksum } | undefined {
  try {
    return createRequire(import.meta.url)('@node-rs/crc32');
  } catch {
    return undefined;
  }
}

/** Undefined if the library is not installed, or does not load. On Windows it needs the Visual C++ runtime, which Node itself does not. */
export const nativeCrc = load();
