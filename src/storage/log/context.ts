/** The dependencies that storage passes to each log. */
import type { Disk, Logger } from '../../base/environment.ts';
import type { Entry } from '../../raft/core/entry.ts';
import type { ReadBuffers } from '../disk/read-buffers.ts';
import type { Checksums } from '../payload.ts';
import type { SegmentWriter } from './segment-writer.ts';

export interface LogContext {
  /** The directory name of the Raft group. */
  readonly group: string;
  readonly disk: Disk;
  readonly directory: string;
  readonly log: Logger;
  readonly checksums: Checksums;
  readonly writer: SegmentWriter;
  readonly readBuffers: ReadBuffers;
  readonly monotonicMs: () => number;
  /** Reports that entries up to the index are written, so the write-ahead log may drop them from memory. */
  readonly written: (index: number) => void;
  /** Whether the write-ahead log has taken this entry from its queue, and so all earlier ones. */
  readonly isLogged: (entry: Entry) => boolean;
  /** Reports that the tail is held, and gives the write-ahead log the copies of its newest entries. */
  readonly held: (copies: readonly Entry[]) => void;
  /** Reports that entries up to the index are durable in segments. */
  readonly synced: (index: number) => void;
  /** Returns the highest {@link synced} index that the write-ahead log has recorded durably. */
  readonly syncedDurably: () => number;
  /** Reports that a read found damage in the segment that begins at the index. */
  readonly damaged: (index: number) => void;
  /** Resolves when the write-ahead log has durably recorded all {@link synced} calls so far. */
  readonly settled: () => Promise<void>;
}
