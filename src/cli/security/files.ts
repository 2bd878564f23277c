/** Writes keys and configuration files durably. Each has the right mode from the start, and none is left partly written. */
import { randomBytes } from 'node:crypto';
import { mkdir, open, rm, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { NodeDisk } from '../../platform/disk/disk.ts';
import { rename } from '../../platform/disk/rename.ts';

export interface PlannedFile {
  /** Absolute, or relative to the target directory. */
  readonly path: string;
  readonly text: string;
  /** If true, only the owner may read the file. */
  readonly isSecret: boolean;
}

/** Writes the files in order. If one fails or already exists (EEXIST), the earlier ones are removed. */
export async function createFiles(directory: string, files: readonly PlannedFile[]): Promise<void> {
  const created: string[] = [];
  try {
    for (const file of files) {
      const path = resolve(directory, file.path);
      await create(path, file);
      created.push(path);
      await syncParent(path);
    }
  } catch (error) {
    for (const path of created.toReversed()) await rm(path, { force: true });
    throw error;
  }
}

/** Writes the files in order. Each is replaced by a rename, so a broker reads either the old or the new version. */
export async function replaceFiles(directory: string, files: readonly PlannedFile[]): Promise<void> {
  for (const file of files) {
    const path = resolve(directory, file.path);
    const temporary = `${path}.${randomBytes(4).toString('hex')}.new`;
    // If root renews a file, keep its owner, so that the broker's user can still read it.
    const owner = process.getuid?.() === 0 ? await stat(path).catch(() => undefined) : undefined;
    await create(temporary, file, owner);
    await rename(temporary, path).catch(async (error: unknown) => {
      await rm(temporary, { force: true });
      throw error;
    });
    await syncParent(path);
  }
}

async function create(path: string, { text, isSecret }: PlannedFile, owner?: { uid: number; gid: number }): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  const handle = await open(path, 'wx', isSecret ? 0o600 : 0o644);
  try {
    if (owner !== undefined) await handle.chown(owner.uid, owner.gid);
    await handle.writeFile(text);
    await handle.sync();
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  } finally {
    await handle.close();
  }
}

function syncParent(path: string): Promise<void> {
  return new NodeDisk().syncDirectory(dirname(path));
}
