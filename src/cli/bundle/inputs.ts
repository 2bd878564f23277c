/** The files that a bundle was made of, and whether they are still the same. */
import { readFileSync, type Stats, statSync } from 'node:fs';
import { checksum } from './archive.ts';

/** The path from the root of the code, the checksum of the content, and a stamp that changes with the file; empty: only the content tells. */
export type Input = readonly [path: string, checksum: number, stamp: string];

/** Two writes within this time may leave the same time on a file: FAT counts in steps of two seconds. */
const SETTLED_MS = 2_000;

/** Programs can set a file's time of modification, but not its time of change. */
function stampOf({ ctimeMs, size, ino }: Stats): string {
  return `${ctimeMs} ${size} ${ino}`;
}

/** `root` ends with a separator. */
export function readInput(root: string, path: string): { readonly input: Input; readonly text: string } {
  const stats = statSync(root + path);
  const isSettled = Date.now() - stats.ctimeMs > SETTLED_MS;
  const bytes = readFileSync(root + path);
  return { input: [path, checksum(bytes), isSettled ? stampOf(stats) : ''], text: bytes.toString() };
}

/** Reads only the files whose stamp is another. `root` ends with a separator. */
export function areUnchanged(root: string, inputs: readonly Input[]): boolean {
  try {
    return inputs.every(
      ([path, sum, stamp]) => (stamp !== '' && stampOf(statSync(root + path)) === stamp) || checksum(readFileSync(root + path)) === sum,
    );
  } catch {
    return false;
  }
}
