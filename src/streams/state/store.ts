/**
 * The state of one step in one task: decoded values in memory, in front of the committed ones. Reads and writes are synchronous. However
 * often a key changes, it is encoded and written to the changelog once for each commit.
 *
 * A store has sections. The key of a changelog record is the section's prefix and the id, and its value is the section's text, both as
 * UTF-8. The section `#` holds the counters, in decimal.
 */
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { Codec } from './values.ts';

/** The committed state behind a store. */
export interface CommittedState {
  get(key: string): string | undefined;
}

/** A change of one key in a store and its changelog. A null value deletes the key. */
export interface StoreChange {
  readonly key: string;
  readonly value: string | null;
}

/** A number that is part of the state. Changing it costs nothing until the commit. */
export interface Counter {
  value: number;
}

/** A cached value. */
interface CacheSlot<Value> {
  readonly id: string;
  /** Undefined if the id is known to have no value. */
  value: Value | undefined;
  bytes: number;
  /** The number of the commit that includes the last change. The slot cannot be evicted until that commit has ended. */
  commit: number;
  /** True if the changelog may have a value for this key. If false, a delete needs no tombstone. */
  isLogged: boolean;
  /** The length of the key and the value in the changelog, or 0 if the value was never read from there or written there. */
  loggedChars: number;
  wasUsed: boolean;
}

/** An estimate of the memory for a slot and its map entry. */
const SLOT_BYTES = 160;
/** A decoded value takes about this many bytes for each character of its text. */
const BYTES_PER_CHAR = 3;

/** Limits the memory that the decoded values of all stores take together. */
export class Cache {
  bytes = 0;
  /** The memory of the input records that tasks have buffered to merge them by event time. It reduces the limit for cached values. */
  waitingBytes = 0;
  readonly sections = new Set<Section<unknown>>();
  readonly #maxBytes: number;
  /**
   * Eviction is not tried again until the cache exceeds this size. Uncommitted values cannot be evicted, so while they fill the cache,
   * trying is futile until it has grown or a commit has ended.
   */
  #retryAtBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Evicts values if there are too many. Call it between records. */
  trim(): void {
    const maxBytes = Math.max(0, this.#maxBytes - this.waitingBytes);
    if (this.bytes <= maxBytes || this.bytes <= this.#retryAtBytes) return;
    // Evicts down to seven eighths of the limit, so that the walk over all sections is rare.
    const share = 1 - (maxBytes * 7) / 8 / this.bytes;
    for (const section of this.sections) section.evict(share);
    this.#retryAtBytes = this.bytes * 1.125;
  }

  /** Called when values have become committed, and so can be evicted. */
  released(): void {
    this.#retryAtBytes = 0;
  }
}

/** The state that all sections (key prefixes) of one store share: the committed data, the cache and the commit numbers. */
interface SharedStoreState {
  readonly committed: CommittedState;
  readonly cache: Cache;
  /** The number of the next commit, which will include the current changes. */
  openCommit: number;
  endedCommit: number;
  dirtyBytes: number;
  /** The total length of the keys and values in the changelog. Set only after {@link Store.trackSize}. */
  size?: Counter;
}

/**
 * One key prefix of a store, as a cached map from encoded keys (ids) to values of one kind. After you change a value in place, call `set`
 * with it.
 */
export class Section<Value> {
  readonly #prefix: string;
  readonly #codec: Codec<Value>;
  readonly #shared: SharedStoreState;
  readonly #slots = new Map<string, CacheSlot<Value>>();
  #dirty: CacheSlot<Value>[] = [];
  /** The deletes of the commit in flight. */
  #deleted: CacheSlot<Value>[] = [];
  #bytes = 0;
  /** The size of the last value that was encoded, as a guess for new ones. */
  #usualBytes = 2 * SLOT_BYTES;
  /** True while every value is in memory, so that a miss needs no read. */
  #isComplete: boolean;

  constructor(prefix: string, codec: Codec<Value>, shared: SharedStoreState, isEmpty: boolean) {
    this.#prefix = prefix;
    this.#codec = codec;
    this.#shared = shared;
    this.#isComplete = isEmpty;
  }

  get(id: string): Value | undefined {
    const slot = this.#slots.get(id);
    if (slot !== undefined) {
      slot.wasUsed = true;
      return slot.value;
    }
    if (this.#isComplete) return undefined;
    const text = this.#shared.committed.get(this.#prefix + id);
    const value = text === undefined ? undefined : this.#codec.decode(text);
    const added = this.#add(id, value, estimateSlotBytes(id, text ?? null), text !== undefined);
    added.loggedChars = loggedCharsOf(id, text ?? null);
    return value;
  }

  /** Sets the value of an id. Undefined deletes it. */
  set(id: string, value: Value | undefined): void {
    const slot = this.#slots.get(id) ?? this.#add(id, value, this.#usualBytes, !this.#isComplete);
    slot.value = value;
    if (slot.commit === this.#shared.openCommit) return;
    slot.commit = this.#shared.openCommit;
    this.#shared.dirtyBytes += slot.bytes;
    this.#dirty.push(slot);
  }

  takeChanges(changes: StoreChange[]): void {
    for (const slot of this.#dirty) {
      const text = slot.value === undefined ? null : this.#codec.encode(slot.value);
      if (text !== null || slot.isLogged) changes.push({ key: this.#prefix + slot.id, value: text });
      slot.isLogged = text !== null;
      const loggedChars = loggedCharsOf(slot.id, text);
      if (this.#shared.size !== undefined) this.#shared.size.value += loggedChars - slot.loggedChars;
      slot.loggedChars = loggedChars;
      const bytes = estimateSlotBytes(slot.id, text);
      this.#account(bytes - slot.bytes);
      slot.bytes = bytes;
      if (text === null) this.#deleted.push(slot);
      else this.#usualBytes = bytes;
    }
    this.#dirty = [];
  }

  commitEnded(): void {
    for (const slot of this.#deleted) if (slot.commit <= this.#shared.endedCommit) this.#remove(slot);
    this.#deleted = [];
  }

  /** Evicts this fraction of the section's bytes, oldest first. A value that was read since the last eviction gets a second chance. */
  evict(share: number): void {
    const keptBytes = this.#bytes * (1 - share);
    for (const isFirstPass of [true, false]) {
      for (const slot of this.#slots.values()) {
        if (this.#bytes <= keptBytes) return;
        if (slot.commit > this.#shared.endedCommit) continue;
        if (slot.wasUsed && isFirstPass) slot.wasUsed = false;
        else {
          this.#isComplete = false;
          this.#remove(slot);
        }
      }
    }
  }

  close(): void {
    this.#account(-this.#bytes);
    this.#slots.clear();
  }

  #add(id: string, value: Value | undefined, bytes: number, isLogged: boolean): CacheSlot<Value> {
    const slot = { id, value, bytes, commit: 0, isLogged, loggedChars: 0, wasUsed: false };
    this.#slots.set(id, slot);
    this.#account(bytes);
    return slot;
  }

  #remove(slot: CacheSlot<Value>): void {
    this.#slots.delete(slot.id);
    this.#account(-slot.bytes);
  }

  #account(bytes: number): void {
    this.#bytes += bytes;
    this.#shared.cache.bytes += bytes;
  }
}

/** Returns the key under which a store keeps a counter. */
export function counterKeyOf(name: string): string {
  return `#${name}`;
}

function loggedCharsOf(id: string, text: string | null): number {
  return text === null ? 0 : id.length + text.length;
}

function estimateSlotBytes(id: string, text: string | null): number {
  return SLOT_BYTES + id.length + BYTES_PER_CHAR * (text?.length ?? 0);
}

/**
 * One step's state in one task: its sections and counters. Commits alternate between {@link takeChanges} and {@link commitEnded}, and a
 * changed value stays in memory until its commit has ended.
 */
export class Store {
  readonly name: string;
  readonly #shared: SharedStoreState;
  readonly #isEmpty: boolean;
  readonly #sections = new Map<string, Section<unknown>>();
  readonly #counters = new Map<string, Counter & { logged: number }>();

  /** @param isEmpty True if nothing was ever committed. */
  constructor(name: string, committed: CommittedState, cache: Cache, isEmpty: boolean) {
    this.name = name;
    this.#shared = { committed, cache, openCommit: 1, endedCommit: 0, dirtyBytes: 0 };
    this.#isEmpty = isEmpty;
  }

  /** An estimate of the memory that the changes since the last {@link takeChanges} take. */
  get dirtyBytes(): number {
    return this.#shared.dirtyBytes;
  }

  /** The total length of the stored keys and values as of the last {@link takeChanges}. Undefined without {@link trackSize}. */
  get size(): number | undefined {
    return this.#shared.size?.value;
  }

  /**
   * Keeps the store's size in a counter. The size is right only if this is called from the store's start, and each value is read before it
   * is replaced.
   */
  trackSize(): void {
    this.#shared.size = this.counter('size');
  }

  /** Returns the section with this prefix, and creates it at the first call. No prefix may begin with another one. */
  section<Value>(prefix: string, codec: Codec<Value>): Section<Value> {
    const section = this.#sections.get(prefix) ?? new Section(prefix, codec as Codec, this.#shared, this.#isEmpty);
    this.#sections.set(prefix, section);
    this.#shared.cache.sections.add(section);
    return section as Section<Value>;
  }

  counter(name: string, initial = 0): Counter {
    const key = counterKeyOf(name);
    const known = this.#counters.get(key);
    if (known !== undefined) return known;
    const value = Number(this.#shared.committed.get(key) ?? initial);
    const counter = { value, logged: value };
    this.#counters.set(key, counter);
    return counter;
  }

  /**
   * Returns the changes since the last call. Once they are in the committed state, call {@link commitEnded}. If they do not get there,
   * close the store.
   * @throws FlotillaError INVALID_RECORD if a value cannot be encoded
   */
  takeChanges(): StoreChange[] {
    const changes: StoreChange[] = [];
    try {
      for (const section of this.#sections.values()) section.takeChanges(changes);
    } catch (cause) {
      throw new FlotillaError('INVALID_RECORD', `A value of the step '${this.name}' cannot be saved: ${sentenceOf(cause)}`, { cause });
    }
    for (const [key, counter] of this.#counters) {
      if (counter.value !== counter.logged) changes.push({ key, value: String(counter.value) });
      counter.logged = counter.value;
    }
    this.#shared.openCommit++;
    this.#shared.dirtyBytes = 0;
    return changes;
  }

  commitEnded(): void {
    this.#shared.endedCommit = this.#shared.openCommit - 1;
    for (const section of this.#sections.values()) section.commitEnded();
    this.#shared.cache.released();
  }

  close(): void {
    for (const section of this.#sections.values()) {
      section.close();
      this.#shared.cache.sections.delete(section);
    }
  }
}
