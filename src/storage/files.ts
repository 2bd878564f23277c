/** Files that are opened for one thing, and closed again. */
import type { Disk, DiskFile, OpenOptions } from '../base/environment.ts';

/** Does the work on a file, which is there unless it is to be created, and closes it, however the work ends. */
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

/** Closes all of them, whatever becomes of one. @throws what the first failure was */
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

/** Bytes. */
export function fileSize(disk: Disk, path: string): Promise<number> {
  return withFile(disk, path, (file) => file.size());
}

/** All of it; for one that fits into memory. */
export function readFile(disk: Disk, path: string): Promise<Uint8Array> {
  return withFile(disk, path, async (file) => file.read(0, await file.size()));
}

/** Writes a small file so that its name shows either the former content or all of the new one. */
export async function publishFile(disk: Disk, directory: string, name: string, bytes: Uint8Array): Promise<void> {
  const aside = `${directory}/${name}.tmp`;
  const file = await disk.open(aside, { create: true });
  try {
    await file.truncate(0);
    await file.write(0, [bytes]);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(aside, `${directory}/${name}`);
  await disk.syncDirectory(directory);
}

/** Makes durable what a directory's files have. */
export async function syncFiles(disk: Disk, directory: string): Promise<void> {
  for (const name of await disk.list(directory)) await withFile(disk, `${directory}/${name}`, (file) => file.sync());
}
