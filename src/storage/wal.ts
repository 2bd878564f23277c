/**
 * The write-ahead log: one for all groups of a broker, and one fdatasync for all that is queued, since a disk could not do one for each of thousands of groups.
 * What is said of a group becomes a row of the queue, which wal-writer.ts writes.
 */

import { assert } from '../base/assert.ts';
import { pin } from '../base/counted-buffers.ts';
import { FlotillaError } from '../base/errors.ts';
import type { GroupKey } from '../base/ids.ts';
import type { Entry } from '../raft/core/entry.ts';
import type { HardState } from '../raft/core/types.ts';
import type { RecoveredGroup, WalStatistics, WalWrite, WriteAheadLog } from './types.ts';
import type { WalFiles } from './wal-files.ts';
import { RowKind } from './wal-frame.ts';
import { WalGroup } from './wal-groups.ts';
import type { WalQueue } from './wal-queue.ts';
import { type WalOptions, type WalPosition, WalWriter } from './wal-writer.ts';

/** What a group has that begins with the segments of another one. */
export interface FirstState extends Pick<WalWrite, 'entries'> {
  readonly hardState: HardState;
  /** The last entry in the segments. */
  readonly synced: number;
}

export class Wal implements WriteAheadLog {
  readonly #groups: Map<GroupKey, WalGroup>;
  readonly #writer: WalWriter;
  readonly #queue: WalQueue;

  constructor(options: WalOptions, files: WalFiles, groups: Map<GroupKey, WalGroup>, position: WalPosition) {
    this.#groups = groups;
    this.#writer = new WalWriter(options, files, groups, position);
    this.#queue = this.#writer.queue;
  }

  /** See {@link WalWriter.start}. */
  start(unproven: ReadonlyMap<WalGroup, readonly Entry[]>, unprovenFiles: readonly number[]): Promise<void> {
    return this.#writer.start(unproven, unprovenFiles);
  }

  append(writes: readonly WalWrite[]): Promise<void> {
    const { failure, isClosed } = this.#writer;
    if (failure !== undefined) return Promise.reject(failure);
    if (isClosed) return Promise.reject(new FlotillaError('CLOSED', 'the write-ahead log is closed'));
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

  /** Entries up to `index` are written to segments: the log needs them in memory no more, and in its files until {@link synced}. */
  written(key: GroupKey, index: number): void {
    // What is written after the flush that precedes a recycling is not synced by it: of the file to be recycled it must be appended again.
    this.#groups.get(key)?.release(index, this.#writer.recycledGeneration);
  }

  /** Entries up to `index` are durable in segments. Said in the next frame; no flush of its own. */
  synced(key: GroupKey, index: number): void {
    const group = this.#groups.get(key);
    if (group === undefined || index <= group.flushed || this.#writer.failure !== undefined) return;
    group.flushed = index;
    group.release(index);
    this.#queue.push({ group, kind: RowKind.synced, term: 0, index, extra: 0, entries: undefined });
    this.#writer.flushWhenIdle();
  }

  /**
   * A snapshot takes the place of the group's log: its segments hold all up to `index`, and no entry of it counts that is in this log. Its term and vote
   * stay. Durable when it resolves.
   */
  rebase(key: GroupKey, index: number): Promise<void> {
    const group = this.#group(key);
    assert(index >= group.synced && index >= group.flushed, 'a snapshot is not behind the log', { index, synced: group.synced });
    const { term, vote } = group.hardState;
    // In this order: whatever frame a crash ends at, the entries that are left are consecutive.
    this.#queue.push({ group, kind: RowKind.truncate, term: 0, index: 0, extra: 0, entries: undefined });
    this.#queue.push({ group, kind: RowKind.synced, term: 0, index, extra: 0, entries: undefined });
    this.#queue.push({ group, kind: RowKind.hardState, term, index: vote, extra: index, entries: undefined });
    return this.append([]);
  }

  /** Up to where the group's segments are durable for certain. */
  syncedIndex(key: GroupKey): number {
    const group = this.#groups.get(key);
    return group === undefined ? 0 : Math.max(group.synced, group.flushed);
  }

  /** Up to where a start that came now would know the group's segments to be durable. */
  syncedDurably(key: GroupKey): number {
    return this.#groups.get(key)?.syncedDurably ?? 0;
  }

  /** A group as the log now has it, for a replica that is opened again in one process life; undefined: the log has no record of it. */
  stateOf(key: GroupKey): RecoveredGroup | undefined {
    const group = this.#groups.get(key);
    for (const { payload } of group?.liveEntries ?? []) pin(payload);
    return group && { hardState: group.hardState, entries: [...group.liveEntries], whole: !group.damaged };
  }

  markDamaged(key: GroupKey): Promise<void> {
    const group = this.#group(key);
    group.damaged = true;
    // Each row of the group says so from now on. This one says nothing else: what is queued before it may hold a newer HardState.
    this.#queue.push({ group, kind: RowKind.synced, term: 0, index: group.synced, extra: 0, entries: undefined });
    return this.append([]);
  }

  /**
   * The group begins anew, with nothing of what is here but its newest term and vote, as far as those are known; that it can't be proved whole stays said.
   * Durable when it resolves.
   */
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
   * A group begins with another one's segments as its own, which hold all up to `synced`, and with these entries behind them. What an earlier try said of it is
   * void. Durable when it resolves.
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

  markWhole(key: GroupKey): Promise<void> {
    const group = this.#group(key);
    group.damaged = false;
    this.#queue.push({ group, kind: RowKind.synced, term: 0, index: group.synced, extra: 0, entries: undefined });
    return this.append([]);
  }

  close(): Promise<void> {
    return this.#writer.close();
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
