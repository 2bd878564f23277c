/** The dependencies that storage passes to each log. */
import type { Clock, Disk, Logger } from '../../base/environment.ts';
import type { GroupKey } from '../../base/ids.ts';
import type { Entry } from '../../entry/entry.ts';
import { directoryNameOf, type GroupDirectories } from '../directory/groups.ts';
import type { ReadBuffers } from '../disk/read-buffers.ts';
import type { Checksums } from '../payload.ts';
import type { SharedTails } from '../tails/shared-tails.ts';
import type { Wal } from '../wal/wal.ts';
import type { SegmentWriter } from './segment-writer.ts';

/** The conditions for splitting a segment to free its deleted beginning (splitter.ts). They are read at each use. */
export interface SplitConditions {
  /** True while the disk is nearly full. */
  readonly isUrgent: boolean;
}

/**
 * What one partition log needs from the rest of storage: shared services, and callbacks that report its progress to the write-ahead log.
 */
export interface LogContext {
  readonly key: GroupKey;
  /** The directory name of the Raft group. */
  readonly group: string;
  readonly disk: Disk;
  readonly directory: string;
  readonly log: Logger;
  readonly checksums: Checksums;
  readonly writer: SegmentWriter;
  readonly readBuffers: ReadBuffers;
  readonly tails: SharedTails;
  readonly splitting: SplitConditions;
  monotonicMs(): number;
  /** Durably creates the directory, unless it exists. */
  ensureDirectory(): Promise<void>;
  /** Reports that entries up to the index are written, so the write-ahead log may drop them from memory. */
  written(index: number): void;
  /** Whether the write-ahead log has taken this entry from its write queue, and therefore all earlier entries too. */
  isLogged(entry: Entry): boolean;
  /**
   * Reports that the log keeps its pending entries in memory for now (held-tails.ts). The write-ahead log replaces its own references to
   * those entries with the compact `copies`.
   */
  held(copies: readonly Entry[]): void;
  /** Reports that entries up to the index are durable in segments. */
  synced(index: number): void;
  /** Reports that the entries after the synced ones, up to the index, are durable in shared tail files. */
  shared(index: number): void;
  /** Returns the highest {@link synced} index. */
  syncedIndex(): number;
  /** Returns the highest {@link synced} index that the write-ahead log has recorded durably. */
  syncedDurably(): number;
  /** Reports that a read found damage in the segment that begins at the index. */
  damaged(index: number): void;
  /** Resolves when the write-ahead log has durably recorded all {@link synced} calls so far. */
  settled(): Promise<void>;
}

/** What all logs of a broker share. */
export interface SharedLogContext
  extends Pick<LogContext, 'disk' | 'log' | 'checksums' | 'writer' | 'readBuffers' | 'tails' | 'splitting'> {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly wal: Wal;
  readonly directories: GroupDirectories;
  readonly damaged: (group: GroupKey, index: number) => void;
}

/** The context of one group's log. It is a class, because closures would take half a kilobyte for each of thousands of logs. */
export class GroupLogContext implements LogContext {
  readonly key: GroupKey;
  readonly directory: string;
  readonly #shared: SharedLogContext;

  constructor(shared: SharedLogContext, key: GroupKey) {
    this.directory = shared.directories.pathOf(key);
    this.#shared = shared;
    this.key = key;
  }

  get group(): string {
    return directoryNameOf(this.key);
  }

  get disk(): Disk {
    return this.#shared.disk;
  }

  get log(): Logger {
    return this.#shared.log;
  }

  get checksums(): Checksums {
    return this.#shared.checksums;
  }

  get writer(): SegmentWriter {
    return this.#shared.writer;
  }

  get readBuffers(): ReadBuffers {
    return this.#shared.readBuffers;
  }

  get tails(): SharedTails {
    return this.#shared.tails;
  }

  get splitting(): SplitConditions {
    return this.#shared.splitting;
  }

  monotonicMs(): number {
    return this.#shared.clock.monotonicMs();
  }

  ensureDirectory(): Promise<void> {
    return this.#shared.directories.ensureDirectory(this.key);
  }

  written(index: number): void {
    this.#shared.wal.written(this.key, index);
  }

  isLogged(entry: Entry): boolean {
    return this.#shared.wal.has(this.key, entry);
  }

  held(copies: readonly Entry[]): void {
    this.#shared.wal.held(this.key, copies);
  }

  synced(index: number): void {
    this.#shared.wal.synced(this.key, index);
    this.tails.release(this.key, ({ lastIndex }) => lastIndex <= index);
  }

  shared(index: number): void {
    this.#shared.wal.shared(this.key, index);
  }

  syncedIndex(): number {
    return this.#shared.wal.syncedIndex(this.key);
  }

  syncedDurably(): number {
    return this.#shared.wal.syncedDurably(this.key);
  }

  damaged(index: number): void {
    this.#shared.damaged(this.key, index);
  }

  settled(): Promise<void> {
    return this.#shared.wal.append([]);
  }
}
