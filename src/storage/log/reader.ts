/** Reads one log from the three places that hold its entries: its segments, then shared tail files, then memory. */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import { batchBaseOffsetAt, batchMaxTimestampAt } from '../payload.ts';
import { wholeBatches } from '../segment/batches.ts';
import type { SegmentList } from '../segment/list.ts';
import type { HeaderVisitor, Segment } from '../segment/segment.ts';
import type { BatchRun, QueueEntries } from '../types.ts';
import type { LogContext } from './context.ts';
import type { SharedRuns } from './shared-runs.ts';
import type { LogTail } from './tail.ts';

const QUEUE_READ_BYTES = 1 << 20;

export interface LogReaderOptions {
  readonly context: Pick<LogContext, 'directory' | 'checksums' | 'readBuffers' | 'damaged'>;
  readonly segments: SegmentList;
  readonly shared: SharedRuns;
  readonly tail: LogTail;
  /** The offset after the last record in segments. */
  readonly writtenOffset: () => number;
}

/**
 * Reads batches and entries from wherever the log has them. PartitionLog documents the methods. This class does not check the log start
 * offset.
 */
export class LogReader {
  readonly #options: LogReaderOptions;

  constructor(options: LogReaderOptions) {
    this.#options = options;
  }

  async read(fromOffset: number, untilOffset: number, maxBytes: number): Promise<BatchRun> {
    const { shared, tail, writtenOffset } = this.#options;
    for (let offset = fromOffset; offset < untilOffset;) {
      if (offset >= writtenOffset())
        return (offset < shared.nextOffset ? await shared.fromOffset(offset, maxBytes) : tail).read(offset, untilOffset, maxBytes);
      const segment = this.#segmentOf(offset);
      const run = await this.#readSegment(segment, offset, untilOffset, maxBytes);
      if (run === 'replaced') continue;
      if (run !== undefined) return run;
      // Compaction removed everything up to the end of the segment.
      offset = must(segment.nextOffset, 'a segment holds the offset', offset);
    }
    return { chunks: [], bytes: 0, nextOffset: fromOffset };
  }

  /** @throws OFFSET_OUT_OF_RANGE if the segment was dropped while an earlier step of the read waited for the disk. */
  #segmentOf(offset: number): Segment {
    const segment = this.#options.segments.ofOffset(offset);
    if (segment !== undefined) return segment;
    throw new FlotillaError('OFFSET_OUT_OF_RANGE', `Offset ${offset} is no longer kept. Read from the log's start.`);
  }

  /** Reads verified batches from one segment. Returns undefined if the segment has no batch at or after the offset. */
  async #readSegment(segment: Segment, offset: number, untilOffset: number, maxBytes: number): Promise<BatchRun | 'replaced' | undefined> {
    const { readBuffers, checksums } = this.#options.context;
    const buffers: Uint8Array<ArrayBuffer>[] = [];
    const take = (length: number) => {
      const buffer = readBuffers.acquire(length);
      if (buffer !== undefined) buffers.push(buffer);
      return buffer;
    };
    let served: Uint8Array<ArrayBuffer> | undefined;
    try {
      const stored = await this.#from(segment, () => segment.readBatches(offset, maxBytes, take));
      if (stored === undefined || stored === 'replaced') return stored;
      const { bytes, nextOffset, damaged } = wholeBatches(stored, offset, untilOffset, checksums.crc32c);
      if (damaged) this.#options.context.damaged(segment.base.index);
      // Serve the batches before a damaged one. The next read starts at the damage and fails.
      if (damaged && bytes === 0) throw this.#damaged(offset);
      served = buffers.find(({ buffer }) => buffer === stored.bytes.buffer);
      const chunks = bytes === 0 ? [] : [stored.bytes.subarray(0, bytes)];
      return { chunks, bytes, nextOffset, release: () => served && readBuffers.release(served) };
    } finally {
      // Release all buffers except the one that is returned. The others hold index rows, or belong to a read that has failed.
      for (const buffer of buffers) if (buffer !== served) readBuffers.release(buffer);
    }
  }

  async readEntries(fromIndex: number, maxBytes: number): Promise<Entry[]> {
    const { segments, shared, tail } = this.#options;
    if (fromIndex >= tail.firstIndex) return tail.entriesFrom(fromIndex, maxBytes);
    if (fromIndex >= shared.firstIndex) return shared.fromIndex(fromIndex, maxBytes);
    while (fromIndex >= segments.firstReplicableIndex) {
      const segment = must(segments.ofIndex(fromIndex), 'a segment holds the entry', fromIndex);
      const entries = await this.#from(segment, () => segment.readEntries(fromIndex, maxBytes));
      if (entries !== 'replaced') return entries;
    }
    const { firstReplicableIndex } = segments;
    throw new FlotillaError('OFFSET_OUT_OF_RANGE', `Entry ${fromIndex} is below the first retained entry, ${firstReplicableIndex}.`);
  }

  async readQueueEntries(fromIndex: number): Promise<QueueEntries> {
    const { segments, shared, tail } = this.#options;
    if (fromIndex >= Math.min(tail.firstIndex, shared.firstIndex)) {
      const entries = await this.readEntries(fromIndex, QUEUE_READ_BYTES);
      const payloads = entries.filter(({ kind }) => kind === EntryKind.queue).map(({ payload }) => payload);
      return { payloads, nextIndex: fromIndex + entries.length };
    }
    const segment = must(segments.ofIndex(fromIndex), 'a segment holds the entry', fromIndex);
    const read = await this.#from(segment, () => segment.readOfKind(EntryKind.queue, fromIndex, QUEUE_READ_BYTES));
    if (read === 'replaced') throw new SegmentReplaced();
    return read;
  }

  async offsetForTime(timestampMs: number, fromOffset: number): Promise<number | undefined> {
    for (;;) {
      const offset = await unlessReplaced(() => this.#offsetForTime(timestampMs, fromOffset));
      if (offset !== 'replaced') return offset;
    }
  }

  async #offsetForTime(timestampMs: number, fromOffset: number): Promise<number | undefined> {
    const { shared, tail, writtenOffset } = this.#options;
    const segments = [...this.#options.segments];
    const written = writtenOffset();
    for (const [at, segment] of segments.entries()) {
      const end = segments[at + 1]?.base.offset ?? written;
      if (end <= fromOffset || (await segment.maxTimestamp()) < timestampMs) continue;
      const found = await segment.batchForTime(timestampMs);
      // Index timestamps are running maximums, so a match below `fromOffset` hides later matches. In that case, scan the batches one by
      // one.
      const offset =
        found === undefined || found.nextOffset > fromOffset ? found?.baseOffset : await this.#scanForTime(timestampMs, fromOffset, end);
      if (offset !== undefined) return offset;
    }
    // Entries that were written during the waits above are no longer in memory, and may be in a segment that the loop did not see.
    if (writtenOffset() > written) return this.#offsetForTime(timestampMs, Math.max(fromOffset, written));
    const sharedEnd = shared.endOfTime(timestampMs, fromOffset);
    if (sharedEnd === undefined) return tail.offsetForTime(timestampMs, fromOffset);
    const runs = await shared.fromOffset(fromOffset);
    return runs.offsetForTime(timestampMs, fromOffset) ?? this.#offsetForTime(timestampMs, sharedEnd);
  }

  /** Visits batch headers until `visit` returns false. */
  async scan(fromOffset: number, untilOffset: number, visit: HeaderVisitor): Promise<void> {
    const { segments, shared, tail, writtenOffset } = this.#options;
    for (let offset = fromOffset; offset < untilOffset;) {
      const written = writtenOffset();
      const sharedEnd = shared.nextOffset;
      if (offset >= written) {
        if (offset >= sharedEnd) return void tail.visitHeaders(offset, untilOffset, visit);
        if (!(await shared.fromOffset(offset)).visitHeaders(offset, untilOffset, visit)) return;
        offset = sharedEnd;
        continue;
      }
      const segment = this.#segmentOf(offset);
      const segmentEnd = segments.after(segment)?.base.offset ?? written;
      const visited: HeaderVisitor = (header, nextOffset) => {
        offset = nextOffset;
        return visit(header, nextOffset);
      };
      const shouldContinue = await this.#from(segment, () => segment.visitHeaders(offset, Math.min(segmentEnd, untilOffset), visited));
      if (shouldContinue === 'replaced') continue;
      if (!shouldContinue) return;
      offset = segmentEnd;
    }
  }

  async #scanForTime(timestampMs: number, fromOffset: number, untilOffset: number): Promise<number | undefined> {
    let found: number | undefined;
    await this.scan(fromOffset, untilOffset, (header) => {
      if (found === undefined && batchMaxTimestampAt(header, 0) >= timestampMs) found = batchBaseOffsetAt(header, 0);
      return found === undefined;
    });
    return found;
  }

  /**
   * Runs a read on a segment, and reports any damage so that it is repaired soon (raft/repair/repairs.ts). Returns 'replaced' if compaction
   * or a split replaced the segment during the read.
   */
  async #from<T>({ base }: Segment, work: () => Promise<T>): Promise<T | 'replaced'> {
    try {
      return await unlessReplaced(work);
    } catch (error) {
      if (error instanceof FlotillaError && error.code === 'STORAGE_ERROR') this.#options.context.damaged(base.index);
      throw error;
    }
  }

  #damaged(offset: number): FlotillaError {
    return new FlotillaError(
      'STORAGE_ERROR',
      `${this.#options.context.directory}: the batch at offset ${offset} is damaged. Read it from another replica.`,
    );
  }
}

/** Compaction or a split replaced the segment during a read. The reader should retry. */
export class SegmentReplaced extends FlotillaError {
  constructor() {
    super('NOT_LEADER_OR_FOLLOWER', 'The segment was rewritten during the read. Try again.');
  }
}

export async function unlessReplaced<T>(work: () => Promise<T>): Promise<T | 'replaced'> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof SegmentReplaced) return 'replaced';
    throw error;
  }
}
