import type { Disk, DiskFile, DiskLock, DiskSpace, OpenOptions } from '../../base/environment.ts';

/** A disk that wraps another one. Operations that a subclass does not override go to the wrapped disk. */
export abstract class DiskLayer implements Disk {
  protected readonly below: Disk;

  constructor(below: Disk) {
    this.below = below;
  }

  abstract open(path: string, options: OpenOptions): Promise<DiskFile>;

  makeDirectory(path: string): Promise<void> {
    return this.below.makeDirectory(path);
  }

  list(path: string): Promise<string[]> {
    return this.below.list(path);
  }

  exists(path: string): Promise<boolean> {
    return this.below.exists(path);
  }

  rename(from: string, to: string): Promise<void> {
    return this.below.rename(from, to);
  }

  remove(path: string): Promise<void> {
    return this.below.remove(path);
  }

  removeTree(path: string): Promise<void> {
    return this.below.removeTree(path);
  }

  syncDirectory(path: string): Promise<void> {
    return this.below.syncDirectory(path);
  }

  freeSpace(path: string): Promise<DiskSpace> {
    return this.below.freeSpace(path);
  }

  lock(path: string): Promise<DiskLock> {
    return this.below.lock(path);
  }
}
