/** Helpers that open a file for one operation and close it again. */
import type { Disk, DiskFile, OpenOptions } from '../../base/environment.ts';

/** Opens a file, runs `work` on it, and always closes it. The file must exist unless `options.create` is set. */
export async function withFile<T>(
  disk: Disk,
  path: string,
  work: (file: DiskFile) => Promise<T>,
  options: OpenOptions = { create: false },
): Promise<T> {
  const file = await disk.open(path, options);
  try {
    return await work(file);
  } finally {
    await file.close();
  }
}

/** Closes all files, even if some fail to close. @throws the first error */
export async function closeAll(files: Iterable<DiskFile | Promise<DiskFile>>): Promise<void> {
  let failure: { readonly error: unknown } | undefined;
  for (const file of files) {
    try {
      await (await file).close();
    } catch (error) {
      failure ??= { error };
    }
  }
  if (failure !== undefined) throw failure.error;
}

/** Returns the size in bytes. */
export function fileSize(disk: Disk, path: string): Promise<number> {
  return withFile(disk, path, (file) => file.size());
}

/** Reads an entire file, which must fit in memory. */
export function readFile(disk: Disk, path: string): Promise<Uint8Array> {
  return withFile(disk, path, async (file) => file.read(0, await file.size()));
}

/** Atomically replaces a file. After a crash it has either the old content or all of the new. */
export async function publishFile(disk: Disk, directory: string, name: string, ...parts: Uint8Array[]): Promise<void> {
  const aside = `${directory}/${name}.tmp`;
  const file = await disk.open(aside, { create: true });
  try {
    await file.truncate(0);
    await file.write(0, parts);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(aside, `${directory}/${name}`);
  await disk.syncDirectory(directory);
}

/** Syncs every file in a directory. */
export async function syncFiles(disk: Disk, directory: string): Promise<void> {
  for (const name of await disk.list(directory)) await withFile(disk, `${directory}/${name}`, (file) => file.sync());
}
