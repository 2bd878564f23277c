/** Walks over a mirror's log and its source's, together or alone. Both may be cleaned and trimmed meanwhile. */
import { FlotillaError } from '../../../base/errors.ts';
import type { CompressionTable } from '../../../record/compression.ts';
import { decodeRecords, type LogRecord } from '../mirrors/log-records.ts';
import { type AlignedItem, align, type OffsetRange, recordsIn } from './align.ts';
import { batchesBetween, LogWindow, type ReadLog, type Side } from './log-window.ts';
import type { CheckedBatch } from './records.ts';

/** After this many decoded records, other work on the event loop gets a turn. */
const RECORDS_PER_TURN = 5_000;

/** How to read the two logs. */
export interface LogPairOptions {
  readonly read: Readonly<Record<Side, ReadLog>>;
  readonly compression: CompressionTable;
  /** Resolves in the next turn of the event loop. */
  readonly nextTurn: () => Promise<void>;
}

/** The two logs of a comparison. It holds one chunk of each. */
export class LogPair {
  readonly #windows: Readonly<Record<Side, LogWindow>>;
  readonly #options: LogPairOptions;
  #decoded = 0;
  #byteLimit = Number.POSITIVE_INFINITY;

  constructor(options: LogPairOptions) {
    this.#options = options;
    this.#windows = { source: new LogWindow(options.read.source), mirror: new LogWindow(options.read.mirror) };
  }

  /** The later of the two logs' starts, as far as the reads have shown them. Records below it are not compared. */
  get startOffset(): number {
    return Math.max(this.#windows.source.startOffset, this.#windows.mirror.startOffset);
  }

  /** Whether the bytes of {@link limitBytes} are used up. Walks and scans then end early. */
  get isExhausted(): boolean {
    return this.#bytesRead >= this.#byteLimit;
  }

  get #bytesRead(): number {
    return this.#windows.source.bytesRead + this.#windows.mirror.bytesRead;
  }

  /** Allows the following walks and scans to read about this many bytes of both logs together. */
  limitBytes(bytes: number): void {
    this.#byteLimit = this.#bytesRead + bytes;
  }

  /** The high watermark that the side's last read has shown. */
  endOf(side: Side): number {
    return this.#windows[side].endOffset;
  }

  /** Drops both chunks, so that later reads see the logs as they are then. */
  clear(): void {
    this.#windows.source.clear();
    this.#windows.mirror.clear();
  }

  decode(batch: CheckedBatch): LogRecord[] {
    this.#decoded += batch.header.recordCount;
    return decodeRecords(batch, this.#options.compression);
  }

  /**
   * Visits the contents of both logs in the range, until `visit` returns false. Resolves with the offset of the first item that was not
   * accepted, or with the offset that the walk has reached.
   * @throws OFFSET_NOT_AVAILABLE if a log ends within the range, and the errors of the reads.
   */
  async walk(range: OffsetRange, visit: (item: AlignedItem) => boolean): Promise<number> {
    let position = range.from;
    while (position < range.to && !this.isExhausted) {
      const mirror = await this.#windows.mirror.chunkAt(position);
      const source = await this.#windows.source.chunkAt(position);
      if (this.startOffset > position) {
        position = Math.min(this.startOffset, range.to);
        continue;
      }
      const to = Math.min(range.to, source.nextOffset, mirror.nextOffset);
      if (to <= position) {
        const side = source.nextOffset <= position ? 'source' : 'mirror';
        throw new FlotillaError('OFFSET_NOT_AVAILABLE', `The ${side} no longer reaches offset ${position}.`);
      }
      const ofSource = batchesBetween(source, position, to);
      const ofMirror = batchesBetween(mirror, position, to);
      for (const item of align(ofSource, ofMirror, { from: position, to }, this.#options.compression)) {
        if (!visit(item)) return item.offset;
        if (++this.#decoded >= RECORDS_PER_TURN) await this.#yieldTurn();
      }
      position = to;
    }
    return position;
  }

  /**
   * Visits one side's records in the range, until `visit` returns false or the log ends. Resolves with the offset that it has reached.
   * @throws The errors of the reads.
   */
  async scan(side: Side, range: OffsetRange, visit: (record: LogRecord) => boolean): Promise<number> {
    let position = range.from;
    while (position < range.to && !this.isExhausted) {
      const chunk = await this.#windows[side].chunkAt(position);
      const to = Math.min(range.to, chunk.nextOffset);
      if (to <= position) break;
      for (const record of recordsIn(batchesBetween(chunk, position, to), { from: position, to }, this.#options.compression)) {
        if (!visit(record)) return record.offset;
        if (++this.#decoded >= RECORDS_PER_TURN) await this.#yieldTurn();
      }
      position = to;
    }
    return position;
  }

  /** Whether the side has a record at the offset, and both logs start at or before it. @throws The errors of the reads. */
  async has(side: Side, offset: number): Promise<boolean> {
    const chunk = await this.#windows[side].chunkAt(offset);
    const records = batchesBetween(chunk, offset, offset + 1).flatMap((batch) => this.decode(batch));
    const isPresent = offset >= this.startOffset && records.some((record) => record.offset === offset);
    if (this.#decoded >= RECORDS_PER_TURN) await this.#yieldTurn();
    return isPresent;
  }

  #yieldTurn(): Promise<void> {
    this.#decoded = 0;
    return this.#options.nextTurn();
  }
}
