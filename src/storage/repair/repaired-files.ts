/** The files of a segment under repair. They are opened on demand, and created if they are missing. */
import type { Disk, DiskFile } from '../../base/environment.ts';
import { closeAll } from '../disk/files.ts';

export class RepairedFiles {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #failed: (error: unknown) => void;
  readonly #open = new Map<string, DiskFile>();

  /** `path` has no extension. `failed` is called when a write or a sync fails. */
  constructor(disk: Disk, path: string, failed: (error: unknown) => void) {
    this.#disk = disk;
    this.#path = path;
    this.#failed = failed;
  }

  async open(extension: string): Promise<DiskFile> {
    const open = this.#open.get(extension) ?? (await this.#disk.open(`${this.#path}.${extension}`, { create: true }));
    this.#open.set(extension, open);
    return open;
  }

  async write(extension: string, position: number, bytes: Uint8Array): Promise<void> {
    const file = await this.open(extension);
    await this.#orFail(file.write(position, [bytes]));
  }

  async sync(): Promise<void> {
    for (const file of this.#open.values()) await this.#orFail(file.sync());
  }

  async close(): Promise<void> {
    await closeAll(this.#open.values());
  }

  async #orFail(work: Promise<unknown>): Promise<void> {
    try {
      await work;
    } catch (error) {
      this.#failed(error);
      throw error;
    }
  }
}
