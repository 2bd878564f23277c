/**
 * Interfaces for all side effects of the broker and the client. `src/platform` implements them with Node. The simulation
 * (`src/testing/world`) implements them on a virtual clock, network and disk. No other code may read a clock, set a timer, draw a random
 * number or access a file.
 */
import type { LatencyHistogram } from './latency-histogram.ts';

export interface Clock {
  /** Monotonic time in fractional milliseconds. Use it for all timeouts and measurements. */
  monotonicMs(): number;
  /** Milliseconds since the epoch. Use it only for record timestamps and times shown to users. */
  wallMs(): number;
}

export interface Timer {
  cancel(): void;
}

export interface Scheduler {
  /** Runs `task` once, `ms` from now. */
  after(ms: number, task: () => void): Timer;
  /** Runs `task` after the current task, before any I/O. */
  soon(task: () => void): void;
  /** Runs `task` after the pending I/O, so that events that arrived together are handled together. */
  nextTurn(task: () => void): void;
}

export interface Random {
  /** A uniform 32-bit unsigned integer. */
  uint32(): number;
}

/** A uniform integer in [0, bound). */
export function randomBelow(random: Random, bound: number): number {
  return Math.floor((random.uint32() / 2 ** 32) * bound);
}

/** The clock, timers and random numbers that code is given, so that a simulation can replace them. */
export interface Environment extends Clock, Scheduler, Random {}

/**
 * The file operations that storage needs. On failure, a promise rejects with the system error (`code` is 'EIO', 'ENOSPC', …). No write is
 * durable before {@link DiskFile.sync}. A created, renamed or removed name is not durable before {@link Disk.syncDirectory} (hazard B26).
 */
export interface Disk {
  /** How many files and sockets the process may have open, or undefined if no limit is known. */
  readonly openFileLimit?: number | undefined;
  /** Samples of how long file operations wait for a thread. Undefined if the disk uses no threads. */
  readonly threadWaits?: LatencyHistogram | undefined;
  /** Opens a file for reading and writing. With `create`, a missing file is created. */
  open(path: string, options: OpenOptions): Promise<DiskFile>;
  makeDirectory(path: string): Promise<void>;
  /** Returns the sorted names in the directory, or an empty list if it does not exist. */
  list(path: string): Promise<string[]>;
  exists(path: string): Promise<boolean>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Removes a directory and its contents. A missing directory is not an error. */
  removeTree(path: string): Promise<void>;
  syncDirectory(path: string): Promise<void>;
  /** Returns the space on the file system that holds the path. */
  freeSpace(path: string): Promise<DiskSpace>;
  /**
   * Locks the directory for this process, with the file `lock` in it. If the lock is held, rejects with a DATA_DIRECTORY error that names
   * the holder. The lock of a dead process is taken over.
   */
  lock(path: string): Promise<DiskLock>;
}

export interface DiskSpace {
  /** Bytes that this process may still write. */
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Identifies the file system among those of this machine. Not set if that is not known. */
  readonly device?: string;
}

export interface OpenOptions {
  readonly create: boolean;
  /**
   * True if every write will be synced immediately. {@link DiskFile.writeSynced} then takes one system call, if the system supports that.
   */
  readonly synced?: boolean;
}

/** Where a write has put its bytes: in the page cache, or on the device. Both need a sync to be durable, but the second sync is quick. */
export type WritePath = 'cached' | 'uncached';

export interface DiskFile {
  size(): Promise<number>;
  /**
   * Reads exactly `length` bytes, or fewer if the file ends first. The caller owns the result. If `buffer` is given, it must hold at least
   * `length` bytes, and the result is a view of it.
   */
  read(position: number, length: number, buffer?: Uint8Array): Promise<Uint8Array>;
  /**
   * Writes all bytes of all buffers at `position`. The buffers must not be changed until it resolves (hazard B42). They need a
   * {@link sync} wherever they went.
   */
  write(position: number, buffers: readonly Uint8Array[]): Promise<WritePath>;
  /** Makes all earlier writes durable (fdatasync). A rejection is fatal: the process must exit (hazard B25). */
  sync(): Promise<void>;
  /** Writes all bytes and resolves once they are durable. Earlier writes may still need a {@link sync}. A rejection is fatal here too. */
  writeSynced(position: number, buffers: readonly Uint8Array[]): Promise<void>;
  truncate(length: number): Promise<void>;
  close(): Promise<void>;
}

export interface DiskLock {
  release(): Promise<void>;
}

/**
 * An ordered key-value store for the applied state of replicated state machines. Production uses `level`, and the simulation uses memory.
 * Both pass the same contract test.
 */
export interface StateStore {
  get(key: string): Promise<Uint8Array | undefined>;
  /** Returns the entries whose key starts with `prefix`, in key order. */
  entries(prefix: string): Promise<[key: string, value: Uint8Array][]>;
  /** Applies the operations atomically. They are durable when the promise resolves. */
  write(operations: readonly StateOperation[]): Promise<void>;
  close(): Promise<void>;
}

/** One write to a {@link StateStore}. An undefined `value` deletes the key. */
export type StateOperation = { readonly key: string; readonly value: Uint8Array | undefined };

export interface LogFields {
  readonly [name: string]: unknown;
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/** Structured logging, with one event per line. */
export interface Logger {
  debug(event: string, fields?: LogFields): void;
  info(event: string, fields?: LogFields): void;
  warn(event: string, fields?: LogFields): void;
  error(event: string, fields?: LogFields): void;
  child(fields: LogFields): Logger;
}

/** The destination of the audit log. */
export interface AuditOutput {
  /** Returns immediately. Calls `lost` if the line could not be written. */
  write(event: string, fields: LogFields, lost: () => void): void;
  /** Resolves once all lines are written or lost. */
  close(): Promise<void>;
}

export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  child: () => silentLogger,
};
