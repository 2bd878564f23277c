/**
 * An in-memory disk with the crash model of a real one. It is deterministic, because it uses the injected scheduler and random numbers.
 * - Any subset of the unsynced 512-byte sectors may survive a crash.
 * - Of the names created, renamed or removed since their directory was synced, a prefix of each directory's changes survives.
 * - A failed sync drops the writes that it covered, although reads still see them (fsyncgate).
 * - Modifying a buffer while its write is in flight is an error (hazard B42).
 */

import { assert, must } from '../../base/assert.ts';
import { concat } from '../../base/bytes.ts';
import type { Disk, DiskFile, DiskLock, DiskSpace, Random, Scheduler, WritePath } from '../../base/environment.ts';
import { randomBelow } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { frozenCopyOf } from './disk-content.ts';
import { Inode, newestInode, SECTOR_BYTES } from './disk-inode.ts';
import { type NameChange, Names, normalize, parentOf, survivors } from './disk-names.ts';

export interface DiskOperation {
  /** Counts from 1 over the disk's lifetime. */
  readonly number: number;
  readonly kind:
    | 'open'
    | 'makeDirectory'
    | 'list'
    | 'exists'
    | 'rename'
    | 'remove'
    | 'removeTree'
    | 'syncDirectory'
    | 'freeSpace'
    | 'size'
    | 'read'
    | 'write'
    | 'sync'
    | 'truncate'
    | 'close'
    | 'lock';
  readonly path: string;
  /** The bytes of new space that the operation needs. */
  readonly growth: number;
}

/**
 * The outcome of an operation. 'crash' cuts the power while it is in flight. A system error code makes it fail. 'misdirect' silently writes
 * to the wrong position. Undefined lets it succeed.
 */
export type DiskOutcome = 'crash' | 'EIO' | 'ENOSPC' | 'misdirect' | undefined;
/** A fault hook that is called before a disk operation, and chooses its outcome. */
export type Intercept = (operation: DiskOperation) => DiskOutcome;

/** The default size of a disk. It never fills up, so its space is not counted on each write. */
const UNLIMITED_BYTES = 2 ** 40;
/** The space that a new name uses. */
const NAME_BYTES = 1;

/**
 * The simulated disk, with hooks for faults. Each crash, kill or restart begins a new *life*. Operations from an earlier life never
 * complete, and its open files are unusable.
 */
export class SimDisk implements Disk {
  /** The size of the file system. A write beyond it fails with ENOSPC. It may change at any time, as when a volume is resized. */
  sizeBytes = UNLIMITED_BYTES;
  /** Called before each operation to decide its outcome. */
  intercept: Intercept | undefined;
  /** Returns the milliseconds that an operation takes. With 0, it completes in the next turn. */
  latencyMs: (operation: DiskOperation) => number = () => 0;
  /** If true, each read or write randomly takes effect at its start or its end, so concurrent operations are unordered. */
  reorders = false;
  /** Called for each range of a file that has become durable. */
  onDurable: ((path: string, inode: Inode, position: number, length: number) => void) | undefined;
  operations = 0;
  /** True between the power cut and {@link restart}. */
  off = false;
  bytesWritten = 0;
  openFileLimit: number | undefined;
  /** The files that the running process has open. */
  readonly openFiles = new Set<{ readonly path: string }>();

  readonly #scheduler: Scheduler;
  readonly #random: Random;
  #names = new Names([['', new Inode(true)]]);
  #durableNames = new Names(this.#names.entries());
  #nameChanges: NameChange[] = [];
  #locks = new Set<string>();
  #life = 0;
  readonly #faults = new Set<Intercept>();
  readonly #slowness = new Set<() => number>();
  readonly #fillings = new Set<{ readonly capacity: number; onFull(): void }>();
  readonly #stalls = new Set<{ held(): void }>();
  /** Completions that a stall holds back. */
  #held: (() => void)[] = [];

  constructor(scheduler: Scheduler, random: Random) {
    this.#scheduler = scheduler;
    this.#random = random;
  }

  /** Cuts the power. Operations in flight, and all later ones, never complete. */
  crash(): void {
    this.off = true;
    this.#life++;
    this.openFiles.clear();
  }

  /** Applies the crash model, after which the disk serves the next process. Files that were opened earlier remain unusable. */
  restart(): void {
    this.off = true;
    this.#life++;
    for (const change of survivors(this.#nameChanges, this.#random)) change.apply(this.#durableNames);
    const paths = new Map([...this.#names.entries(), ...this.#durableNames.entries()].map(([path, inode]) => [inode, path]));
    for (const [inode, path] of paths) {
      inode.settle(this.#random, (position, length) => this.onDurable?.(path, inode, position, length));
    }
    this.#names = new Names([...this.#durableNames.entries()].filter(([path]) => this.#durableNames.reaches(path)));
    this.#durableNames = new Names(this.#names.entries());
    this.#nameChanges = [];
    this.#locks = new Set();
    this.off = false;
  }

  /** Returns a new disk in a random state that a power cut could leave now. Writes are torn at multiples of `sectorBytes`. */
  afterPowerCut(scheduler: Scheduler, random: Random, sectorBytes = SECTOR_BYTES): SimDisk {
    const left = new SimDisk(scheduler, random);
    left.#take(this.#namesAfterPowerCut(random), (inode) => inode.settledCopy(random, sectorBytes));
    return left;
  }

  /**
   * Copies another disk to this empty one. With `unsynced`, the result is like a file copy. Without it, the result is what a power cut
   * would leave. `onDurable` is called for the copied ranges that were not synced on the original.
   */
  copyFrom(original: SimDisk, unsynced: boolean): void {
    const names = unsynced ? original.#names : original.#namesAfterPowerCut(this.#random);
    this.#take(names, (inode, path) => {
      const onDurable = (copy: Inode) => (position: number, length: number) => this.onDurable?.(path, copy, position, length);
      return unsynced ? inode.seenCopy(onDurable) : inode.settledCopy(this.#random, SECTOR_BYTES, onDurable);
    });
  }

  #take(names: Names, copyOf: (inode: Inode, path: string) => Inode): void {
    const copies = new Map<Inode, Inode>();
    for (const [path, inode] of names.entries()) {
      if (!names.reaches(path)) continue;
      const copy = copies.getOrInsertComputed(inode, () => copyOf(inode, path));
      this.#names.set(path, copy);
    }
    this.#durableNames = new Names(this.#names.entries());
  }

  #namesAfterPowerCut(random: Random): Names {
    const names = new Names(this.#durableNames.entries());
    for (const change of survivors(this.#nameChanges, random)) change.apply(names);
    return names;
  }

  /** Simulates the death of the process while the machine stays up. The page cache keeps what was written. */
  kill(): void {
    this.#life++;
    this.openFiles.clear();
    this.#locks = new Set();
    this.off = false;
  }

  /** Adds an interceptor that is called before each operation, until the returned function is called. */
  impose(fault: Intercept): () => void {
    this.#faults.add(fault);
    return () => void this.#faults.delete(fault);
  }

  /** Adds a delay to each operation, until the returned function is called. */
  slow(extraMs: () => number): () => void {
    this.#slowness.add(extraMs);
    return () => void this.#slowness.delete(extraMs);
  }

  /** Holds back all completions, until the returned function is called. `held` is called for each one. */
  stall(held: () => void = () => {}): () => void {
    const stall = { held };
    this.#stalls.add(stall);
    return () => {
      if (!this.#stalls.delete(stall) || this.#stalls.size > 0) return;
      for (const task of this.#held.splice(0)) this.#scheduler.nextTurn(task);
    };
  }

  /**
   * Simulates a file system with only `freeBytes` left, until the returned function is called. `onFull` is called for each operation that
   * fails.
   */
  fill(freeBytes: number, onFull: () => void = () => {}): () => void {
    const filling = { capacity: this.usedBytes + freeBytes, onFull };
    this.#fillings.add(filling);
    return () => void this.#fillings.delete(filling);
  }

  get usedBytes(): number {
    return [...new Set(this.#names.inodes())].reduce((sum, inode) => sum + inode.size, 0);
  }

  get isStalled(): boolean {
    return this.#stalls.size > 0;
  }

  /** Flips bits of a stored byte durably, to simulate bit rot. */
  corrupt(path: string, position: number, mask = 0xff): void {
    const inode = this.#inode(path);
    assert(position < inode.size, 'position lies in the file', { path, position, size: inode.size });
    inode.corrupt(position, mask);
  }

  /** The bytes of a file as a reader sees them. */
  bytes(path: string): Uint8Array {
    const inode = this.#inode(path);
    return inode.read(0, inode.size);
  }

  sizeOf(path: string): number {
    return this.#inode(path).size;
  }

  /** Every file's path, sorted. */
  files(): string[] {
    return [...this.#names.entries()]
      .filter(([, inode]) => !inode.directory)
      .map(([path]) => path)
      .sort();
  }

  open(path: string, options: { create: boolean }): Promise<DiskFile> {
    const name = normalize(path);
    return this.#run('open', name, options.create && !this.#names.has(name) ? NAME_BYTES : 0, () => {
      let inode = this.#names.get(name);
      if (inode === undefined) {
        if (!options.create || !this.#names.get(parentOf(name))?.directory) throw systemError('ENOENT', name);
        inode = new Inode(false);
        this.#add(name, inode);
      }
      if (inode.directory) throw systemError('EISDIR', name);
      const file = new SimFile(this, name, inode, this.#life);
      this.openFiles.add(file);
      return file;
    });
  }

  makeDirectory(path: string): Promise<void> {
    const name = normalize(path);
    return this.#run('makeDirectory', name, this.#names.has(name) ? 0 : NAME_BYTES, () => {
      const parts = name.split('/');
      for (let depth = 1; depth <= parts.length; depth++) {
        const prefix = parts.slice(0, depth).join('/');
        if (prefix === '' || this.#names.has(prefix)) continue;
        this.#add(prefix, new Inode(true));
      }
    });
  }

  list(path: string): Promise<string[]> {
    const name = normalize(path);
    return this.#run('list', name, 0, () => {
      const children = Array.from(this.#names.childrenOf(name), (child) => child.slice(name === '' ? 0 : name.length + 1));
      return children.sort();
    });
  }

  exists(path: string): Promise<boolean> {
    const name = normalize(path);
    return this.#run('exists', name, 0, () => this.#names.has(name));
  }

  rename(from: string, to: string): Promise<void> {
    const source = normalize(from);
    const target = normalize(to);
    return this.#run('rename', source, 0, () => {
      if (!this.#names.has(source) || !this.#names.has(parentOf(target))) throw systemError('ENOENT', source);
      if (source !== target && !this.#names.isEmpty(target)) throw systemError('ENOTEMPTY', target);
      const newest = newestInode();
      this.#change([parentOf(source), parentOf(target)], (names) => names.move(source, target, newest));
    });
  }

  remove(path: string): Promise<void> {
    const name = normalize(path);
    return this.#run('remove', name, 0, () => {
      if (!this.#names.has(name)) throw systemError('ENOENT', name);
      const newest = newestInode();
      this.#change([parentOf(name)], (names) => names.delete(name, newest));
    });
  }

  removeTree(path: string): Promise<void> {
    const name = normalize(path);
    return this.#run('removeTree', name, 0, () => {
      if (!this.#names.has(name)) return;
      const newest = newestInode();
      this.#change([parentOf(name)], (names) => {
        for (const child of names.treeOf(name)) names.delete(child, newest);
      });
    });
  }

  syncDirectory(path: string): Promise<void> {
    const name = normalize(path);
    const covered = new Set(this.#nameChanges.filter((change) => change.directories.includes(name)));
    return this.#run('syncDirectory', name, 0, undefined, () => {
      // Skip a change that another sync has already made durable. Applying it again could undo later changes.
      for (const change of this.#nameChanges) if (covered.has(change)) change.apply(this.#durableNames);
      this.#nameChanges = this.#nameChanges.filter((change) => !covered.has(change));
    });
  }

  freeSpace(path: string): Promise<DiskSpace> {
    return this.#run('freeSpace', normalize(path), 0, () => {
      const used = this.usedBytes;
      const capacity = Math.min(this.sizeBytes, ...Array.from(this.#fillings, (filling) => filling.capacity));
      return { freeBytes: Math.max(0, capacity - used), totalBytes: this.sizeBytes };
    });
  }

  lock(path: string): Promise<DiskLock> {
    const name = normalize(path);
    return this.#run('lock', name, 0, () => {
      if (this.#locks.has(name)) throw new FlotillaError('DATA_DIRECTORY', `${path} is in use by process 1. Stop that broker first.`);
      this.#locks.add(name);
      return {
        release: async () => {
          this.#locks.delete(name);
        },
      };
    });
  }

  /** Runs an operation. `effect` runs immediately, and `completion` runs when it completes. {@link SimFile} uses this too. */
  run<T>(
    operation: Omit<DiskOperation, 'number'>,
    life: number,
    effect: ((outcome: DiskOutcome) => T) | undefined,
    completion?: (outcome: DiskOutcome) => void,
  ): Promise<T> {
    if (this.off || life !== this.#life) return new Promise(() => {});
    const numbered = { ...operation, number: ++this.operations };
    const outcome = this.#outcomeOf(numbered);
    const late = this.reorders && (operation.kind === 'read' || operation.kind === 'write') && randomBelow(this.#random, 2) === 0;
    return new Promise((resolve, reject) => {
      let result: T;
      try {
        if (!late) result = effect?.(outcome) as T;
      } catch (error) {
        this.#complete(numbered, life, () => reject(error));
        return;
      }
      if (outcome === 'crash') {
        this.crash();
        return;
      }
      this.#complete(numbered, life, () => {
        if (late) result = effect?.(outcome) as T;
        completion?.(outcome);
        if (outcome === undefined || outcome === 'misdirect') resolve(result);
        else reject(systemError(outcome, `injected, ${operation.kind} of ${operation.path}`));
      });
    });
  }

  /** Draws a random number for the length of a failed write or the position of a misdirected one. */
  draw(bound: number): number {
    return randomBelow(this.#random, bound);
  }

  #run<T>(kind: DiskOperation['kind'], path: string, growth: number, effect: (() => T) | undefined, completion?: () => void): Promise<T> {
    // Apply the operation's effect unless it fails with an error. If the outcome is a power cut, the effect still happens first.
    const applied =
      effect &&
      ((outcome: DiskOutcome) => {
        if (outcome === undefined || outcome === 'crash') return effect();
        return undefined as T;
      });
    return this.run({ kind, path, growth }, this.#life, applied, (outcome) => outcome === undefined && completion?.());
  }

  #outcomeOf(operation: DiskOperation): DiskOutcome {
    if (operation.growth > 0) {
      if (this.sizeBytes < UNLIMITED_BYTES && this.usedBytes + operation.growth > this.sizeBytes) return 'ENOSPC';
      for (const { capacity, onFull } of this.#fillings) {
        if (this.usedBytes + operation.growth <= capacity) continue;
        onFull();
        return 'ENOSPC';
      }
    }
    const outcome = this.intercept?.(operation);
    if (outcome !== undefined || this.#faults.size === 0) return outcome;
    for (const fault of this.#faults) {
      const met = fault(operation);
      if (met !== undefined) return met;
    }
    return undefined;
  }

  #complete(operation: DiskOperation, life: number, complete: () => void): void {
    const task = (): void => {
      if (this.off || life !== this.#life) return;
      if (this.#stalls.size === 0) {
        complete();
        return;
      }
      this.#held.push(task);
      for (const stall of this.#stalls) stall.held();
    };
    let latency = this.latencyMs(operation);
    for (const extraMs of this.#slowness) latency += extraMs();
    if (latency > 0) this.#scheduler.after(latency, task);
    else this.#scheduler.nextTurn(task);
  }

  #change(directories: readonly string[], apply: (names: Names) => void): void {
    apply(this.#names);
    this.#nameChanges.push({ directories, apply });
  }

  #add(name: string, inode: Inode): void {
    const directory = parentOf(name);
    const made = this.#names.get(directory)?.number ?? 0;
    this.#change([directory], (names) => {
      // Skip the change if a different directory has since taken the name.
      if ((names.get(directory)?.number ?? 0) <= made) names.set(name, inode);
    });
  }

  #inode(path: string): Inode {
    return must(this.#names.get(normalize(path)), 'no such file', path);
  }
}

class SimFile implements DiskFile {
  readonly #disk: SimDisk;
  readonly path: string;
  readonly #inode: Inode;
  readonly #life: number;
  #closed = false;
  #inFlight = 0;
  constructor(disk: SimDisk, path: string, inode: Inode, life: number) {
    this.#disk = disk;
    this.path = path;
    this.#inode = inode;
    this.#life = life;
  }

  size(): Promise<number> {
    return this.#run('size', 0, () => this.#inode.size);
  }

  read(position: number, length: number, buffer?: Uint8Array): Promise<Uint8Array> {
    return this.#run('read', 0, () => this.#inode.read(position, length, buffer));
  }

  async write(position: number, buffers: readonly Uint8Array[]): Promise<WritePath> {
    const [only] = buffers;
    const bytes = buffers.length === 1 && only !== undefined ? frozenCopyOf(only) : concat(buffers);
    const growth = Math.max(0, position + bytes.length - this.#inode.size);
    await this.#run(
      'write',
      growth,
      (outcome) => {
        this.#disk.bytesWritten += bytes.length;
        this.#inode.change(this.#placed(position, bytes, outcome));
      },
      () => assert(areStill(buffers, bytes), 'a buffer must not change while its write is in flight (B42)', this.path),
    );
    return 'cached';
  }

  sync(): Promise<void> {
    const covered = this.#inode.changes;
    return this.#run('sync', 0, undefined, (outcome) => {
      this.#inode.synced(covered, outcome !== undefined, (position, length) =>
        this.#disk.onDurable?.(this.path, this.#inode, position, length),
      );
    });
  }

  /**
   * Writes and syncs in two steps so that a fault can happen between them, as it can in the middle of the single operation on a real disk.
   */
  async writeSynced(position: number, buffers: readonly Uint8Array[]): Promise<void> {
    await this.write(position, buffers);
    await this.sync();
  }

  truncate(length: number): Promise<void> {
    return this.#run('truncate', Math.max(0, length - this.#inode.size), (outcome) => {
      if (outcome === undefined || outcome === 'crash') this.#inode.change({ truncateTo: length });
    });
  }

  close(): Promise<void> {
    assert(
      this.#inFlight === 0,
      'a file must not be closed while it is in use, because its descriptor can be reused immediately',
      this.path,
    );
    return this.#run('close', 0, () => {
      this.#closed = true;
      this.#disk.openFiles.delete(this);
    });
  }

  /**
   * Returns what a write really stores. A failed write stores only a prefix, and a misdirected one goes to another position in its file.
   */
  #placed(position: number, bytes: Uint8Array, outcome: DiskOutcome): { position: number; bytes: Uint8Array } {
    if (outcome === 'EIO' || outcome === 'ENOSPC') return { position, bytes: bytes.subarray(0, this.#disk.draw(bytes.length + 1)) };
    if (outcome !== 'misdirect') return { position, bytes };
    const sectors = Math.max(1, Math.ceil(this.#inode.size / SECTOR_BYTES));
    return { position: this.#disk.draw(sectors) * SECTOR_BYTES + (position % SECTOR_BYTES), bytes };
  }

  async #run<T>(
    kind: DiskOperation['kind'],
    growth: number,
    effect: ((outcome: DiskOutcome) => T) | undefined,
    completion?: (outcome: DiskOutcome) => void,
  ): Promise<T> {
    assert(!this.#closed, 'the file is open', { kind, path: this.path });
    this.#inFlight++;
    try {
      return await this.#disk.run({ kind, path: this.path, growth }, this.#life, effect, completion);
    } finally {
      this.#inFlight--;
    }
  }
}

/** Returns true if the buffers still match the bytes that were copied from them. */
function areStill(buffers: readonly Uint8Array[], bytes: Uint8Array): boolean {
  let at = 0;
  for (const buffer of buffers) {
    if (Buffer.compare(buffer, bytes.subarray(at, at + buffer.length)) !== 0) return false;
    at += buffer.length;
  }
  return true;
}

function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}
