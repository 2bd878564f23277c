import { type FileHandle, open } from 'node:fs/promises';
import { onTestFinished, vi } from 'vitest';

const errorOf = (code: string, syscall: string) => Object.assign(new Error(`${code}: a mock of the disk, ${syscall}`), { code, syscall });

async function fileHandles(): Promise<FileHandle> {
  await using handle = await open(import.meta.filename);
  onTestFinished(() => void vi.restoreAllMocks());
  return Object.getPrototypeOf(handle);
}

/** A mock of a disk on which each read of an open file fails. Returns what ends that. */
export async function failReads(): Promise<() => void> {
  const mock = vi.spyOn(await fileHandles(), 'read').mockRejectedValue(errorOf('EIO', 'read'));
  return () => mock.mockRestore();
}

/** A mock of a disk that takes `room` more bytes. Returns what ends that. */
export async function fillDisk(room: number): Promise<() => void> {
  const mock = vi.spyOn(await fileHandles(), 'write').mockRejectedValue(errorOf('ENOSPC', 'write'));
  mock.mockImplementationOnce(async function (this: FileHandle, buffer) {
    const { bytesWritten } = await this.writev([Buffer.from(buffer).subarray(0, room)]);
    return { bytesWritten, buffer };
  });
  return () => mock.mockRestore();
}
