/** Reads one side of a comparison in chunks of bounded size. */
import { nextOffsetOf } from '../mirrors/batches.ts';
import type { CheckedBatch } from './records.ts';

/** The two sides of a comparison. */
export type Side = 'source' | 'mirror';
export const BOTH_SIDES: readonly Side[] = ['mirror', 'source'];

/** The result of one read of a log. */
export interface LogChunk {
  /** The first batch may begin before the offset that was asked for. */
  readonly batches: readonly CheckedBatch[];
  /** The log has no other records from the offset that was asked for up to this one. The two are equal at the log's end. */
  readonly nextOffset: number;
  /** The log's start, as seen after the read. */
  readonly startOffset: number;
  /** The log's high watermark. */
  readonly endOffset: number;
  /** Returns the batches' memory for reuse. */
  readonly release?: (() => void) | undefined;
}

/** Reads a log from an offset. Below the log's start, the chunk is empty and leads to the start. */
export type ReadLog = (offset: number) => Promise<LogChunk>;

/** Holds the last chunk that was read from a log, and reads another when an offset outside it is needed. */
export class LogWindow {
  /** The highest start that any read has shown. */
  startOffset = 0;
  /** The high watermark that the last read has shown. */
  endOffset = 0;
  bytesRead = 0;
  readonly #read: ReadLog;
  #chunk: LogChunk | undefined;
  #chunkOffset = 0;

  constructor(read: ReadLog) {
    this.#read = read;
  }

  /** Returns a chunk that covers the offset, unless the log ends there. The batches of earlier chunks must no longer be used. */
  async chunkAt(offset: number): Promise<LogChunk> {
    if (this.#chunk !== undefined && offset >= this.#chunkOffset && offset < this.#chunk.nextOffset) return this.#chunk;
    this.clear();
    const chunk = await this.#read(offset);
    this.#chunk = chunk;
    this.#chunkOffset = offset;
    this.startOffset = Math.max(this.startOffset, chunk.startOffset);
    this.endOffset = chunk.endOffset;
    for (const { bytes } of chunk.batches) this.bytesRead += bytes.length;
    return chunk;
  }

  /** Drops the chunk, so that the next one is read from the log as it is then. */
  clear(): void {
    this.#chunk?.release?.();
    this.#chunk = undefined;
  }
}

/** Returns the chunk's batches that have offsets in the range, whose end is exclusive. */
export function batchesBetween({ batches }: LogChunk, from: number, to: number): CheckedBatch[] {
  return batches.filter(({ header }) => nextOffsetOf(header) > from && header.baseOffset < to);
}
