import type { Cryptography } from '../../base/cryptography.ts';
import type { Random } from '../../base/environment.ts';
import { nodeCryptography } from '../../platform/cryptography.ts';

/** The real hashes, with random bytes from the world's seed, so that one seed gives one run. */
export function seededCryptography(random: Random): Cryptography {
  return { ...nodeCryptography, randomBytes: (count) => Uint8Array.from({ length: count }, () => random.uint32() & 0xff) };
}
