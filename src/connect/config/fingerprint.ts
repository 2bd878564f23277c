import { utf8Bytes } from '../../values/primitives.ts';

/** FNV-1a with 64 bits, in hexadecimal. The results are stored, so it must never change. */
export function fingerprintOf(text: string): string {
  let hash = 0xcbf29ce484222325n;
  for (const byte of utf8Bytes(text)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash.toString(16);
}
