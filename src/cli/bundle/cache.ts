/** The directory where bundles and their compiled code are kept. What is in it runs, so nobody but this user may write there. */
import { accessSync, constants, lstatSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

/** Undefined on Windows, where the temporary directory is the user's own. */
export const USER = process.geteuid?.();

/** A checkout leaves about five files of 1 to 4 MB. */
export const MAX_CACHED_FILES = 40;

const WRITABLE_BY_OTHERS = 0o022;

/** Makes the directory if it is missing. Undefined: it can't be made, or others could write to it. */
export function cacheDirectory(parent = process.env['NODE_COMPILE_CACHE'] || tmpdir()): string | undefined {
  const path = resolve(parent, `flotilla.code.${USER ?? 'user'}`);
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const stats = lstatSync(path);
    const isOwn = USER === undefined || (stats.uid === USER && (stats.mode & WRITABLE_BY_OTHERS) === 0);
    return stats.isDirectory() && isOwn ? path : undefined;
  } catch {
    return undefined;
  }
}

export function isWritable(directory: string): boolean {
  try {
    accessSync(directory, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Removes all but the newest files. Processes that run from one of them have it open. Folders are Node's, with its compiled modules. */
export function prune(directory: string): void {
  const entries = readdirSync(directory, { withFileTypes: true }).filter((entry) => !entry.isDirectory());
  const files = entries.map(({ name }) => {
    const path = join(directory, name);
    return { path, writtenMs: lstatSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0 };
  });
  for (const { path } of files.sort((a, b) => b.writtenMs - a.writtenMs).slice(MAX_CACHED_FILES)) rmSync(path, { force: true });
}
