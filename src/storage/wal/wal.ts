/**
 * The write-ahead log. All groups of a broker share one log, and everything queued shares one fdatasync, because a disk could not sync
 * thousands of groups separately. Each change to a group becomes a row in the queue, which writer.ts writes.
 */

import { assert } from '../../base/assert.ts';
import { pin } from '../../base/counted-buffers.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { GroupKey } from '../../base/ids.ts';
import type { Entry } from '../../entry/entry.ts';
import type { HardState } from '../../entry/types.ts';
import { HeldEntry } from '../held-entry.ts';
import type { RecoveredGroup, WalStatistics, WalWrite, WriteAheadLog } from '../types.ts';
import type { WalFiles } from './files.ts';
import { RowKind } from './frame.ts';
import { WalGroup } from './groups.ts';
import type { WalQueue } from './queue.ts';
import { type WalOptions, type WalPosition, WalWriter } from './writer.ts';

/** The initial state of a group that takes over the segments of another group. */
export interface FirstState extends Pick<WalWrite, 'entries'> {
  readonly hardState: HardState;
  /** The last entry in the segments. */
  readonly synced: number;
}

/**
 * Implements {@link WriteAheadLog}. It turns each call into queued records, and answers how far each group's entries are durable in
 * segments or shared tail files. A group's state gets a new HardState or new entries only when the writer puts their record into a frame.
 */
export class Wal implements WriteAheadLog {
  readonly #groups: Map<GroupKey, WalGroup>;
  readonly #writer: WalWriter;
  readonly #queue: WalQueue;

  constructor(options: WalOptions, files: WalFiles, groups: Map<GroupKey, WalGroup>, position: WalPosition) {
    this.#groups = groups;
    this.#writer = new WalWriter(options, files, groups, position);
    this.#queue = this.#writer.queue;
  }

  /** Starts a new file, and rewrites there everything that is not known to be durable. See {@link WalWriter.start}. */
  start(unproven: ReadonlyMap<WalGroup, readonly Entry[]>, unprovenFiles: readonly number[]): Promise<void> {
    return this.#writer.start(unproven, unprovenFiles);
  }

  append(writes: readonly WalWrite[]): Promise<void> {
    const { failure, isClosed } = this.#writer;
    if (failure !== undefined) return Promise.reject(failure);
    if (isClosed) return Promise.reject(new FlotillaError('CLOSED', 'The write-ahead log is closed.'));
    for (const write of writes) this.#queueWrite(write);
    return this.#writer.flush();
  }

  get pendingBytes(): number {
    return this.#queue.bytes;
  }

  stalledMs(): number {
    return this.#writer.stalledMs();
  }

  forget(key: GroupKey): Promise<void> {
    const group = this.#groups.get(key);
    if (group === undefined) return Promise.resolve();
    if (this.#writer.failure === undefined && !this.#writer.isClosed) {
      this.#queue.push({ group, kind: RowKind.forget, term: 0, index: 0, extra: 0, entries: undefined });
      this.#groups.delete(key);
    }
    return this.append([]);
  }

  /**
   * Reports that entries up to `index` are written to segments. The log drops them from memory, but keeps them in its files until
   * {@link synced}.
   */
  written(key: GroupKey, index: number): void {
    // Drop the entries from memory, except those in the file that is being freed for reuse. They were written after that file's segment
    // sync, so they are not durable there, and must be appended to the write-ahead log again.
    this.#groups.get(key)?.written(index, this.#writer.recycledGeneration);
  }

  /** Whether the write-ahead log has put the entry into a frame and still keeps it in memory, because it is not in a segment yet. */
  has(key: GroupKey, entry: Entry): boolean {
    return this.#groups.get(key)?.has(entry) === true;
  }

  /**
   * Reports that the group's log keeps these entries in memory instead of writing a segment. When their file is reused, they may then be
   * copied to the newest file instead of being written to a segment.
   */
  held(key: GroupKey, copies: readonly Entry[]): void {
    this.#groups.get(key)?.held(copies);
  }

  /** Reports that entries up to `index` are durable in segments. The next frame records this. No flush is forced. */
  synced(key: GroupKey, index: number): void {
    const group = this.#groups.get(key);
    if (group === undefined || index <= group.inSegments || this.#writer.failure !== undefined) return;
    group.inSegments = index;
    this.#flushed(group, Math.max(index, group.flushed));
  }

  /** Like {@link synced}, for entries that follow the synced segments and are durable in shared files. */
  shared(key: GroupKey, index: number): void {
    const group = this.#groups.get(key);
    if (group !== undefined && index > group.flushed && this.#writer.failure === undefined) this.#flushed(group, index);
  }

  #flushed(group: WalGroup, index: number): void {
    group.flushed = index;
    group.carriedBytes = 0;
    group.release(index);
    this.#queue.push(group.syncedRecord(index));
    this.#writer.flushWhenIdle();
  }

  /**
   * Records that a snapshot replaces the group's log. Its segments hold everything up to `index`, and all of its entries in this log are
   * void. Its term and vote are kept. Durable when it resolves.
   */
  rebase(key: GroupKey, index: number): Promise<void> {
    const group = this.#group(key);
    assert(index >= group.synced && index >= group.flushed, 'a snapshot is not behind the log', { index, synced: group.synced });
    const { term, vote } = group.hardState;
    // With this order, the remaining entries are consecutive no matter which frame is the last before a crash.
    this.#queue.push({ group, kind: RowKind.truncate, term: 0, index: 0, extra: 0, entries: undefined });
    this.#queue.push({ group, kind: RowKind.synced, term: 0, index, extra: 0, entries: undefined });
    this.#queue.push({ group, kind: RowKind.hardState, term, index: vote, extra: index, entries: undefined });
    return this.append([]);
  }

  /** Returns the index up to which the group's segments are known to be durable. */
  syncedIndex(key: GroupKey): number {
    return this.#groups.get(key)?.inSegments ?? 0;
  }

  /** Returns the index up to which the group's entries are known to be durable in segments and shared tail files together. */
  sharedIndex(key: GroupKey): number {
    const group = this.#groups.get(key);
    return group === undefined ? 0 : Math.max(group.synced, group.flushed);
  }

  /** Returns the index up to which a restart right now would know that the group's segments are durable. */
  syncedDurably(key: GroupKey): number {
    return this.#groups.get(key)?.syncedDurably ?? 0;
  }

  /**
   * Returns the group's current state, for a replica that this process opens again. Returns undefined if the log has no record of the
   * group.
   */
  stateOf(key: GroupKey): RecoveredGroup | undefined {
    const group = this.#groups.get(key);
    for (const { payload } of group?.liveEntries ?? []) pin(payload);
    return group && { hardState: group.hardState, entries: group.liveEntries.map(HeldEntry.decoded), whole: !group.damaged };
  }

  markDamaged(key: GroupKey): Promise<void> {
    const group = this.#group(key);
    group.damaged = true;
    // Queue a `synced` record only to store the `damaged` flag, which every later record of the group has too. A HardState record would not
    // do, because it could overwrite a newer HardState that is still queued.
    this.#queue.push(group.syncedRecord());
    return this.append([]);
  }

  /** Resets the group. Only its newest known term and vote are kept, and it stays marked as damaged. Durable when it resolves. */
  restart(key: GroupKey): Promise<void> {
    const former = this.#group(key);
    const { term, vote } = former.hardState;
    this.#queue.push({ group: former, kind: RowKind.forget, term: 0, index: 0, extra: 0, entries: undefined });
    this.#groups.delete(key);
    const group = this.#group(key);
    group.damaged = true;
    this.#queue.push({ group, kind: RowKind.hardState, term, index: vote, extra: 0, entries: undefined });
    return this.append([]);
  }

  /**
   * Starts a group that takes over another group's segments. They hold everything up to `synced`, and `entries` follow them. Records from
   * an earlier attempt are voided. Durable when it resolves.
   */
  begin(key: GroupKey, { hardState, synced, entries }: FirstState): Promise<void> {
    const former = this.#groups.get(key);
    if (former !== undefined) {
      this.#queue.push({ group: former, kind: RowKind.forget, term: 0, index: 0, extra: 0, entries: undefined });
      this.#groups.delete(key);
    }
    this.#queue.push({ group: this.#group(key), kind: RowKind.synced, term: 0, index: synced, extra: 0, entries: undefined });
    return this.append([{ group: key, hardState, truncateTo: undefined, entries }]);
  }

  markIntact(key: GroupKey): Promise<void> {
    const group = this.#group(key);
    group.damaged = false;
    this.#queue.push(group.syncedRecord());
    return this.append([]);
  }

  wipeSoon(): void {
    this.#writer.wiper.hurry();
  }

  close(): Promise<void> {
    return this.#writer.close();
  }

  get growthBytes(): number {
    return this.#writer.growthBytes;
  }

  get statistics(): WalStatistics {
    return this.#writer.statistics;
  }

  #group(key: GroupKey): WalGroup {
    let group = this.#groups.get(key);
    if (group === undefined) {
      group = new WalGroup(key);
      this.#groups.set(key, group);
    }
    return group;
  }

  #queueWrite(write: WalWrite): void {
    const group = this.#group(write.group);
    const { hardState, truncateTo } = write;
    if (hardState !== undefined) {
      const { term, vote, commit } = hardState;
      this.#queue.push({ group, kind: RowKind.hardState, term, index: vote, extra: commit, entries: undefined });
    }
    if (truncateTo !== undefined)
      this.#queue.push({ group, kind: RowKind.truncate, term: 0, index: truncateTo, extra: 0, entries: undefined });
    this.#queue.pushEntries(group, RowKind.entries, write.entries);
  }
}
