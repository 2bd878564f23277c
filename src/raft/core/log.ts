import { assert } from '../../base/assert.ts';
import type { ReplicaId } from '../../base/ids.ts';
import { entrySize } from '../../entry/codec.ts';
import type { Entry } from '../../entry/entry.ts';
import type { Configuration, InitialLog, LogPosition } from '../../entry/types.ts';
import { ConfigurationHistory, type EffectiveConfiguration } from './configuration-history.ts';
import { EarlierPositions } from './earlier-positions.ts';
import { TermTable } from './term-table.ts';

const DEFAULT_WINDOW_BYTES = 16 * 1024 * 1024;

/**
 * A replica's log as Raft sees it. The terms of all entries are known, and the newest entries (the window) are in memory. Entries below the
 * window are committed and in segments. Four indexes advance along the log, ordered as follows as far as the replica alone controls them:
 *
 *   base <= released … commit … lastIndex          durable <= handed <= lastIndex
 *
 * Entries up to `handed` were given to the write-ahead log. Entries up to `durable` are known to be synced there and have not been replaced
 * since (hazards B07, B09).
 */
export class RaftLog {
  /** The first index that can be sent to a follower. */
  #firstReplicableIndex: number;
  readonly #terms: TermTable;
  readonly #configurations: ConfigurationHistory;
  /** A ring buffer. The entry at `index` is in slot `index & mask`. */
  #ring = new Array<Entry | undefined>(1);
  /** The position of the last entry that is no longer in memory. The entries in memory begin right after it. */
  #base: LogPosition;
  /** The positions of the entries that left memory shortly before `#base`. Undefined if none are kept. */
  #earlier: EarlierPositions | undefined;
  #last: LogPosition;
  #windowBytes = 0;
  #commitIndex: number;
  #durableIndex: number;
  #persistingIndex: number;
  #truncatedTo: number | undefined;
  #applyingIndex: number;
  #releasedIndex: number;

  /**
   * Builds the log from what storage has recovered. `configuration` is the last one up to `initial.base`, with the index of its entry.
   * Index 0 means the group's initial configuration.
   */
  constructor(initial: InitialLog, commitHint: number, configuration: EffectiveConfiguration) {
    const { base, tail } = initial;
    this.#configurations = new ConfigurationHistory(configuration);
    this.#firstReplicableIndex = initial.firstReplicableIndex;
    this.#terms = new TermTable(initial.terms);
    this.#base = positionOf(base);
    this.#last = this.#base;
    for (const entry of tail) this.append(entry);
    assert(base.index === 0 || this.termAt(base.index) === base.term, 'the term table reaches the base', base);
    this.#commitIndex = Math.max(commitHint, base.index);
    assert(this.#commitIndex <= this.lastIndex, 'the log lost entries that were committed', { commit: commitHint, last: this.lastIndex });
    this.#durableIndex = this.lastIndex;
    this.#persistingIndex = this.lastIndex;
    this.#applyingIndex = base.index;
    this.#releasedIndex = base.index;
    this.#configurations.commitTo(this.#commitIndex);
  }

  get firstReplicableIndex(): number {
    return this.#firstReplicableIndex;
  }
  get last(): LogPosition {
    return this.#last;
  }
  get lastIndex(): number {
    return this.#last.index;
  }
  get lastTerm(): number {
    return this.#last.term;
  }
  /**
   * The first index that may be sent to a follower from memory. Memory may still hold earlier entries that compaction or retention has
   * removed from the segments. Sending those would bring back records that all other replicas have dropped.
   */
  get firstSendableIndex(): number {
    return Math.max(this.firstWindowIndex, this.#firstReplicableIndex);
  }

  get firstWindowIndex(): number {
    return this.#base.index + 1;
  }
  get commitIndex(): number {
    return this.#commitIndex;
  }
  get durableIndex(): number {
    return this.#durableIndex;
  }
  /** The last configuration in the log, which has been in force since it was appended. */
  get configuration(): Configuration {
    return this.#configurations.current.configuration;
  }
  get configurationIndex(): number {
    return this.#configurations.current.index;
  }

  mayLead(id: ReplicaId): boolean {
    return this.#configurations.mayLead(id);
  }

  /** Returns the term of the entry at the index: 0 at index 0, and undefined past the end of the log or if the term is no longer known. */
  termAt(index: number): number | undefined {
    if (index === 0) return 0;
    if (index > this.lastIndex) return undefined;
    return this.#terms.termAt(index);
  }

  /** Returns the last index up to `index` whose term is at most `term`. As in etcd, this is the best guess of where two logs agree. */
  lastIndexUpTo(index: number, term: number): number {
    return this.#terms.lastIndexUpTo(Math.min(index, this.lastIndex), term);
  }

  /** Reports whether a log with this last index and term is at least as up to date as this one (paper 5.4.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /** Returns the entry if it is in memory. */
  get(index: number): Entry | undefined {
    if (index <= this.#base.index || index > this.lastIndex) return undefined;
    return this.#ring[index & (this.#ring.length - 1)];
  }

  /**
   * Returns the position (term, offset and chain hash) at an index. It is known for the entries in memory, and for some that have recently
   * left it.
   */
  positionAt(index: number): LogPosition | undefined {
    if (index < this.#base.index) return this.#earlier?.at(index);
    return index === this.#base.index ? this.#base : this.get(index);
  }

  /** Returns the entries from `from` to `to` inclusive, or undefined unless all are in memory. */
  between(from: number, to: number): Entry[] | undefined {
    if (from <= this.#base.index || to > this.lastIndex) return undefined;
    return this.#slice(from, to);
  }

  #slice(from: number, to: number): Entry[] {
    if (from > to) return [];
    const entries = [this.get(from) as Entry];
    for (let index = from + 1; index <= to; index++) entries.push(this.get(index) as Entry);
    return entries;
  }

  /** Returns entries from memory starting at `index`, up to `maxBytes` but at least one. Returns none past the end of the log. */
  from(index: number, maxBytes: number): Entry[] {
    assert(index > this.#base.index, 'entries below the window come from segments', { index, base: this.#base.index });
    let bytes = 0;
    let end = index;
    for (; end <= this.lastIndex; end++) {
      bytes += entrySize(this.get(end) as Entry);
      if (bytes > maxBytes && end > index) break;
    }
    return this.#slice(index, end - 1);
  }

  append(entry: Entry): void {
    const last = this.#last;
    assert(entry.index === last.index + 1 && entry.term >= last.term, 'an entry follows the last one', {
      last: last.index,
      next: entry.index,
    });
    if (entry.index - this.#base.index > this.#ring.length) this.#grow();
    this.#ring[entry.index & (this.#ring.length - 1)] = entry;
    this.#terms.append(entry.term, entry.index);
    this.#windowBytes += entrySize(entry);
    this.#last = entry;
    this.#configurations.append(entry);
  }

  /**
   * Removes the entries after `index`, which must not be committed (hazard B06). Writes of them that are still in flight no longer count.
   */
  truncateTo(index: number): void {
    assert(index >= this.#commitIndex, 'a committed entry is never truncated', { index, commit: this.#commitIndex });
    for (let at = this.lastIndex; at > index; at--) {
      const slot = at & (this.#ring.length - 1);
      this.#windowBytes -= entrySize(this.#ring[slot] as Entry);
      this.#ring[slot] = undefined;
    }
    this.#last = this.positionAt(index) ?? this.#base;
    this.#terms.truncateTo(index);
    this.#configurations.truncateTo(index);
    this.#durableIndex = Math.min(this.#durableIndex, index);
    // Report the truncation even if the entries were not given to the write-ahead log yet, because the application on top of Raft has
    // already been told of a leader's proposals.
    this.#truncatedTo = Math.min(this.#truncatedTo ?? index, index);
    this.#persistingIndex = Math.min(this.#persistingIndex, index);
  }

  commitTo(index: number): void {
    assert(index >= this.#commitIndex && index <= this.lastIndex, 'commit moves forward, within the log', { index, last: this.lastIndex });
    this.#commitIndex = index;
    this.#configurations.commitTo(index);
  }

  durableTo(index: number): void {
    assert(index <= this.#persistingIndex, 'what is durable was handed out', { index, handed: this.#persistingIndex });
    this.#durableIndex = Math.max(this.#durableIndex, index);
  }

  get hasNextUnstable(): boolean {
    return this.#persistingIndex < this.lastIndex || this.#truncatedTo !== undefined;
  }

  /** Returns what has not yet been given to the write-ahead log: a truncation, then entries. */
  takeUnstable(): { truncateTo: number | undefined; entries: Entry[] } {
    const entries = this.from(this.#persistingIndex + 1, Number.POSITIVE_INFINITY);
    const truncateTo = this.#truncatedTo;
    this.#persistingIndex = this.lastIndex;
    this.#truncatedTo = undefined;
    return { truncateTo, entries };
  }

  /** Notes that entries below `index` can no longer be read. */
  startAt(index: number): void {
    this.#firstReplicableIndex = Math.max(this.#firstReplicableIndex, index);
  }

  get hasNextCommitted(): boolean {
    return this.#applyingIndex < this.#commitIndex;
  }

  /** Returns the entries committed since the last call. */
  takeCommitted(): Entry[] {
    const entries = this.#slice(this.#applyingIndex + 1, this.#commitIndex);
    this.#applyingIndex = this.#commitIndex;
    return entries;
  }

  /**
   * Drops the entries up to `index` from memory, because they are in segments, and returns them. The entries from `neededFrom` on are kept
   * for slow followers, as long as the entries in memory take at most `keepBytes`.
   */
  release(index: number, neededFrom: number, keepBytes = DEFAULT_WINDOW_BYTES): Entry[] {
    this.#releasedIndex = Math.max(this.#releasedIndex, Math.min(index, this.#applyingIndex, this.#durableIndex));
    const dropped: Entry[] = [];
    for (let at = this.firstWindowIndex; at <= this.#releasedIndex; at++) {
      if (at >= neededFrom && this.#windowBytes <= keepBytes) break;
      const slot = at & (this.#ring.length - 1);
      const entry = this.#ring[slot] as Entry;
      this.#ring[slot] = undefined;
      this.#windowBytes -= entrySize(entry);
      dropped.push(entry);
    }
    if (keepBytes === 0) this.#earlier = undefined;
    else if (dropped.length > 0) this.#keepPositions(dropped);
    if (dropped.length > 0) this.#moveBase(dropped.at(-1) as Entry);
    return dropped;
  }

  /**
   * Remembers the positions of entries that leave memory, for later log comparisons: the old `#base`, and each dropped entry but the last,
   * which becomes the new `#base`.
   */
  #keepPositions(dropped: readonly Entry[]): void {
    this.#earlier ??= new EarlierPositions(this.#base.index);
    let position = this.#base;
    for (const entry of dropped) {
      this.#earlier.push(position);
      position = entry;
    }
  }

  #moveBase(base: LogPosition): void {
    this.#base = positionOf(base);
    if (this.#last.index === this.#base.index) {
      this.#last = this.#base;
      this.#ring = new Array(1);
    }
  }

  #grow(): void {
    const old = this.#ring;
    const ring = new Array<Entry | undefined>(old.length * 2);
    for (let index = this.firstWindowIndex; index <= this.lastIndex; index++)
      ring[index & (ring.length - 1)] = old[index & (old.length - 1)];
    this.#ring = ring;
  }
}

/** Copies only the position fields of an entry, so that the result does not keep the entry's payload in memory. */
function positionOf({ index, term, nextOffset, chainHigh, chainLow }: LogPosition): LogPosition {
  return { index, term, nextOffset, chainHigh, chainLow };
}
