/**
 * Writes one log to its segments. It writes pending entries in large runs, and starts a new segment with a snapshot at each roll. All other
 * changes to the log's files also go through this class, so they happen one at a time.
 */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { NONE } from '../../base/lists.ts';
import type { Entry } from '../../entry/entry.ts';
import type { LogPosition } from '../../entry/types.ts';
import type { SegmentList } from '../segment/list.ts';
import { Segment } from '../segment/segment.ts';
import type { LogSnapshots } from '../snapshot/log-snapshots.ts';
import type { SegmentSnapshot } from '../snapshot/record.ts';
import type { LogSettings } from '../types.ts';
import type { LogContext } from './context.ts';
import type { SharedRuns } from './shared-runs.ts';
import type { LogTail } from './tail.ts';

/** The size of one write to a segment. */
const RUN_BYTES = 4 << 20;
/** The maximum number of entries in a segment. Their rows take 72 MiB. */
export const MAX_SEGMENT_ENTRIES = 1 << 20;

/** A request to start a new segment after an entry. */
export interface Roll {
  readonly after: LogPosition;
  /**
   * The snapshot up to the entry `after`, without the fields that are known only when it is written. Undefined if the state built from this
   * log is not available yet. Recovery then starts from the previous snapshot.
   */
  readonly snapshot: Omit<SegmentSnapshot, 'firstIndex' | 'firstReplicableIndex'> | undefined;
}

/** The size of an append, and the offset after it. */
interface AppendSize {
  readonly bytes: number;
  readonly entries: number;
  readonly nextOffset: number;
}

/** The places that hold a log's entries and snapshots. */
export interface LogFiles {
  readonly segments: SegmentList;
  readonly shared: SharedRuns;
  readonly tail: LogTail;
  readonly snapshots: LogSnapshots;
  /** Reports that the tail has this many bytes fewer. */
  readonly drained: (bytes: number) => void;
}

/**
 * Moves one log's pending entries into its segments. All file changes run in a *pass*, and only one pass is in flight at a time. The
 * `planned` fields describe the segment that the next append goes to, which may not exist yet: a roll is only queued, and a later pass
 * performs it. Once the writer has stopped, it writes nothing more.
 */
export class LogWriter {
  readonly #context: LogContext;
  readonly #segments: SegmentList;
  readonly #shared: SharedRuns;
  readonly #tail: LogTail;
  readonly #snapshots: LogSnapshots;
  readonly #drained: LogFiles['drained'];
  #written: { readonly index: number; readonly nextOffset: number };
  /** The last entry in segments when the log was opened. */
  readonly #loadedIndex: number;
  #rolls: Roll[] = [];
  /** The bytes and entries of the segment that the next append goes to, including pending entries. */
  #plannedBytes: number;
  #plannedEntries: number;
  /** The base offset of the segment that the next append goes to. */
  #plannedFrom: number;
  /** The monotonic time at which the segment that takes the next append got its first entry since this process started. */
  #plannedSinceMs: number | undefined;
  #unsyncedBytes = 0;
  #passing: Promise<void> | undefined;
  #stopped = false;
  /** Set when the log is closed. Resolves once everything written is synced. */
  #ending: Promise<void> | undefined;
  #isReleased = false;

  constructor(context: LogContext, { segments, shared, tail, snapshots, drained }: LogFiles, last: LogPosition) {
    this.#context = context;
    this.#segments = segments;
    this.#shared = shared;
    this.#tail = tail;
    this.#snapshots = snapshots;
    this.#drained = drained;
    this.#written = { index: last.index, nextOffset: last.nextOffset };
    this.#loadedIndex = last.index;
    this.#plannedBytes = segments.last?.logBytes ?? 0;
    this.#plannedEntries = segments.last?.rowCount ?? 0;
    this.#plannedFrom = segments.last?.base.offset ?? last.nextOffset;
  }

  /** The end of the entries that are in segments. */
  get written(): { readonly index: number; readonly nextOffset: number } {
    return this.#written;
  }

  /** The written bytes that wait in the page cache for a sync. */
  get unsyncedBytes(): number {
    return this.#unsyncedBytes;
  }

  /** Whether a job that changes the log's files is running. It may be writing the unwritten entries. */
  get isBusy(): boolean {
    return this.#passing !== undefined;
  }

  /** Whether a roll is pending. */
  get mustRoll(): boolean {
    return this.#rolls.length > 0;
  }

  /** Whether the segment that the next append goes to is still empty. */
  get atRoll(): boolean {
    return this.#plannedEntries === 0;
  }

  /** Whether the segment that the next append goes to has room for it. */
  hasRoom({ bytes, entries, nextOffset }: AppendSize, { segmentBytes, segmentRecords = Number.POSITIVE_INFINITY }: LogSettings): boolean {
    if (this.atRoll) return true;
    const fits = this.#plannedBytes + bytes <= segmentBytes && this.#plannedEntries + entries <= MAX_SEGMENT_ENTRIES;
    return fits && nextOffset - this.#plannedFrom <= segmentRecords;
  }

  /** Whether the segment that the next append goes to is old enough to roll. If its age is unknown, it counts from this call. */
  isOld({ segmentMs = Number.POSITIVE_INFINITY }: LogSettings): boolean {
    if (this.atRoll) return false;
    const now = this.#context.monotonicMs();
    this.#plannedSinceMs ??= now;
    return now - this.#plannedSinceMs >= segmentMs;
  }

  /** Records that entries with `bytes` of payload were added to the tail. */
  planned(bytes: number, entries: number): void {
    this.#plannedBytes += bytes;
    this.#plannedEntries += entries;
    this.#plannedSinceMs ??= this.#context.monotonicMs();
  }

  /** Queues the start of a new segment. Entries appended from now on go to that segment. */
  roll(roll: Roll): void {
    this.#rolls.push(roll);
    this.#plannedBytes = 0;
    this.#plannedEntries = 0;
    this.#plannedFrom = roll.after.nextOffset;
    this.#plannedSinceMs = undefined;
  }

  /** Writes the pending entries, without a sync. Concurrent calls share the pass in flight. */
  write(): Promise<void> {
    return this.#passing ?? this.#pass(async () => {});
  }

  /**
   * Writes and syncs the pending entries up to an index. An error ends the process (hazard B25), because entries that are written but not
   * synced are no longer in memory.
   */
  async flush(untilIndex: number): Promise<void> {
    try {
      await this.#flush(untilIndex);
    } catch (error) {
      this.#context.writer.failed(error);
      throw error;
    }
  }

  /**
   * Runs `work` on the files while nothing else is written. The same pass then writes the pending entries. If that write fails, the process
   * ends (hazard B25), but the caller still gets the outcome of `work`. If `work` fails, the pending entries are still written.
   */
  async runExclusive<T>(work: () => Promise<T>): Promise<T> {
    while (this.#passing !== undefined) await this.#passing.catch(() => {});
    let outcome: Promise<T> | undefined;
    const pass = this.#pass(async () => {
      outcome = work();
      await outcome.catch(() => {});
    });
    await pass.catch((error: unknown) => this.#context.writer.failed(error));
    return must(outcome, 'the work was begun');
  }

  /**
   * Writes and syncs the pending entries up to an index, and then stops writing. Any remaining entries are not worth a file, and no longer
   * count as pending. An error ends the process.
   */
  async close(untilIndex: number): Promise<void> {
    await this.flush(untilIndex);
    // The writer has already stopped if the log was deleted meanwhile, or if one of its shared runs is damaged.
    if (this.#stopped) return this.#release();
    this.#stopped = true;
    this.#ending = this.#end();
    await this.flush(untilIndex);
    this.#release();
  }

  /**
   * Waits for the pass in flight, and syncs what it wrote. Those entries would be lost without a sync, because the write-ahead log forgets
   * written entries and does not request syncs of closed logs.
   */
  async #end(): Promise<void> {
    await this.#passing;
    await this.#sync();
  }

  /** Stops writing and discards the pending entries. Later reads of them get the error. */
  async stop(error: FlotillaError): Promise<void> {
    this.#stopped = true;
    await this.#passing;
    this.#release();
    this.#tail.retire(error);
  }

  async #flush(untilIndex: number): Promise<void> {
    while (this.#isBehind(untilIndex) && !this.#stopped) await this.write();
    await (this.#stopped ? this.#ending : this.#sync());
  }

  async #sync(): Promise<void> {
    const { index } = this.#written;
    // Skip the sync if nothing was written since the log was opened. Otherwise a broker that stops would sync the directory of every idle
    // log.
    if (index === this.#loadedIndex && index <= this.#context.syncedDurably()) return;
    this.#unsyncedBytes = 0;
    await this.#segments.last?.sync();
    if (index > 0) this.#context.synced(index);
  }

  #release(): void {
    if (!this.#isReleased) this.#drained(this.#tail.bytes);
    this.#isReleased = true;
  }

  /** Runs `work`, and then writes the pending entries. */
  #pass(work: () => Promise<void>): Promise<void> {
    this.#passing = work()
      .then(() => this.#writeTail())
      .finally(() => {
        this.#passing = undefined;
      });
    return this.#passing;
  }

  #isBehind(target: number): boolean {
    return this.#written.index < target || this.#rolls[0]?.after.index === this.#written.index;
  }

  async #writeTail(): Promise<void> {
    const target = this.#tail.lastIndex ?? this.#shared.lastIndex ?? this.#written.index;
    while (this.#isBehind(target) && !this.#stopped) {
      const roll = this.#rolls[0];
      if (roll !== undefined && roll.after.index === this.#written.index) {
        await this.#startSegment(roll);
        this.#rolls.shift();
      } else await this.#writeRun();
    }
  }

  async #writeRun(): Promise<void> {
    let segment = this.#segments.last;
    if (segment === undefined) {
      await this.#context.ensureDirectory();
      segment = this.#newSegment();
      this.#segments.push(segment);
    }
    // Write all entries from shared tail files into this segment. No new segment is due among them, because a log with a queued roll puts
    // nothing into shared files.
    const shared = this.#shared.isEmpty ? NONE : await this.#readShared();
    if (shared === undefined) return;
    // Look for a roll only now, because one may have been queued during the waits above.
    const untilIndex = this.#rolls[0]?.after.index ?? Number.MAX_SAFE_INTEGER;
    const run = this.#tail.firstIndex <= untilIndex ? this.#tail.run(untilIndex, RUN_BYTES) : undefined;
    const entries = [...shared, ...(run?.entries ?? NONE)];
    const { index, nextOffset } = must(entries.at(-1), 'entries are pending');
    await segment.append(entries, (path) => {
      if (path === 'cached') this.#unsyncedBytes += this.#shared.bytes + (run?.bytes ?? 0);
      this.#shared.clear();
      if (run !== undefined) this.#tail.drop(run);
      this.#written = { index, nextOffset };
    });
    this.#drained(run?.bytes ?? 0);
    this.#context.written(index);
  }

  /**
   * Reads the entries in shared files. If a run is damaged, nothing can follow it: this returns undefined and stops the writer, and later
   * entries stay in the write-ahead log.
   */
  async #readShared(): Promise<readonly Entry[] | undefined> {
    try {
      return await this.#shared.fromIndex(0);
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      this.#stopped = true;
      return undefined;
    }
  }

  async #startSegment({ after, snapshot }: Roll): Promise<void> {
    await (this.#segments.last?.sync() ?? this.#context.ensureDirectory());
    const { firstIndex = after.index + 1, firstReplicableIndex } = this.#segments;
    if (snapshot !== undefined) await this.#snapshots.write({ ...snapshot, firstIndex, firstReplicableIndex });
    this.#context.synced(after.index);
    // An empty last segment can serve as the new one.
    if (this.#segments.last?.rowCount !== 0) this.#segments.push(this.#newSegment());
  }

  #newSegment(): Segment {
    const { disk, directory, checksums } = this.#context;
    const base = { index: this.#written.index + 1, offset: this.#written.nextOffset, generation: 0 };
    return new Segment(disk, directory, checksums, base, undefined);
  }
}
