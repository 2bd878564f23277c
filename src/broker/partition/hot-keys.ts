/**
 * Finds the hot keys of partitions from a sample of produced batches. A batch is decoded after the turn that appended it. The cost is
 * limited in bytes per second across all partitions, so busy partitions are sampled often and idle ones rarely. A batch that is not sampled
 * costs one comparison.
 */

import { must } from '../../base/assert.ts';
import { forgetOldest } from '../../base/cache.ts';
import { release, retain } from '../../base/counted-buffers.ts';
import { type Environment, randomBelow } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import { decodeRecords, payloadOf, readBatchHeader } from '../../record/batch.ts';
import type { CompressionTable } from '../../record/compression.ts';
import { PART_BUDGET_BYTES } from '../../record/cost.ts';
import { murmur2 } from '../../record/partitioner.ts';

/** The sampling budget across all partitions. It amounts to a few milliseconds of work per second. */
export const SAMPLED_BYTES_PER_SECOND = 1 << 20;
/** Every sampled batch counts as at least this many bytes. */
export const LEAST_SAMPLED_BYTES = 64 << 10;
/** A batch that decompresses to more than this is skipped. */
const MAX_DECOMPRESSED_BYTES = 1 << 20;
/** The maximum number of partitions whose key counts (a sketch) are kept. The most recently sampled are kept. */
export const MAX_SKETCHES = 1_000;
/**
 * The number of distinct keys that are counted for one partition. A key whose share of the records exceeds 1 / MAX_COUNTED_KEYS is always
 * among them.
 */
export const MAX_COUNTED_KEYS = 64;
/** The length of the key prefix that is stored and shown. */
export const MAX_KEY_BYTES = 64;
/** The number of hot keys reported, and the share at which a key counts as hot. */
export const MAX_HOT_KEYS = 5;
export const LEAST_SHARE = 0.05;
/** All counts are halved after this time. */
const HALF_LIFE_MS = 60_000;
/** No shares are reported for fewer records than this. */
const LEAST_RECORDS = 20;

export interface HotKey {
  /** The first {@link MAX_KEY_BYTES} bytes of the key. */
  readonly key: Uint8Array;
  /** The length of the whole key. */
  readonly keyBytes: number;
  /** The key's share of all records, including those without a key, from 0 to 1. */
  readonly share: number;
}

/** The estimated number of sampled records with one key. `key` is the key's stored prefix, and `keyBytes` its full length. */
interface KeyCount {
  readonly key: Uint8Array;
  readonly keyBytes: number;
  count: number;
  /** The part of the count that may belong to other keys. */
  error: number;
}

/** Space-Saving (Metwally, Agrawal, El Abbadi 2005): finds the most frequent of any number of keys in bounded memory. */
export class KeySketch {
  readonly #counted = new Map<string, KeyCount>();
  #records = 0;
  #halvedMs: number;

  constructor(nowMs: number) {
    this.#halvedMs = nowMs;
  }

  add(key: Uint8Array | null): void {
    this.#records++;
    if (key === null) return;
    const start = key.subarray(0, MAX_KEY_BYTES);
    const id = key.length <= MAX_KEY_BYTES ? start.toHex() : `${start.toHex()}-${key.length}-${murmur2(key)}`;
    const known = this.#counted.get(id);
    if (known !== undefined) {
      known.count++;
      return;
    }
    let error = 0;
    if (this.#counted.size >= MAX_COUNTED_KEYS) {
      const [rarest, { count }] = this.#rarest();
      this.#counted.delete(rarest);
      error = count;
    }
    this.#counted.set(id, { key: new Uint8Array(start), keyBytes: key.length, count: error + 1, error });
  }

  /** Decays old counts. */
  age(nowMs: number): void {
    const halvings = Math.floor((nowMs - this.#halvedMs) / HALF_LIFE_MS);
    if (halvings <= 0) return;
    this.#halvedMs += halvings * HALF_LIFE_MS;
    const by = 0.5 ** halvings;
    this.#records *= by;
    for (const counted of this.#counted.values()) {
      counted.count *= by;
      counted.error *= by;
    }
  }

  /** The hot keys, hottest first, each with the lower bound of its share. */
  top(): readonly HotKey[] {
    if (this.#records < LEAST_RECORDS) return [];
    const certain = ({ count, error }: KeyCount) => (count - error) / this.#records;
    return [...this.#counted.values()]
      .filter((counted) => certain(counted) >= LEAST_SHARE)
      .sort((a, b) => certain(b) - certain(a))
      .slice(0, MAX_HOT_KEYS)
      .map((counted) => ({ key: counted.key, keyBytes: counted.keyBytes, share: certain(counted) }));
  }

  #rarest(): readonly [string, KeyCount] {
    let rarest: readonly [string, KeyCount] | undefined;
    for (const entry of this.#counted) if (rarest === undefined || entry[1].count < rarest[1].count) rarest = entry;
    return rarest as readonly [string, KeyCount];
  }
}

export interface SampledPartition {
  readonly topicId: TopicId;
  readonly partition: number;
}

export interface HotKeysOptions {
  readonly environment: Environment;
  readonly compression: CompressionTable;
  /** True if keys are sampled. It is read for each batch, because the setting can change at run time. */
  readonly enabled: boolean;
}

/** Samples at most one produced batch per turn, within a budget, and keeps a {@link KeySketch} for each recently sampled partition. */
export class HotKeys {
  readonly #options: HotKeysOptions;
  /** The earliest time for the next sample. It is set after each sample according to its size, to keep within the sampling budget. */
  #paidMs = 0;
  /** The sketch of each partition, keyed by topic id and partition. The most recently sampled comes last. */
  readonly #sketches = new Map<string, KeySketch>();
  /**
   * The batch that will be sampled, chosen uniformly among those appended in this turn of the event loop. The choice must be random,
   * because clients send partitions in the same order each time.
   */
  #chosen: { readonly of: SampledPartition; readonly batch: Uint8Array } | undefined;
  #candidates = 0;

  constructor(options: HotKeysOptions) {
    this.#options = options;
  }

  /** Called for each appended batch. The batch may be decoded later, so its bytes must not change. */
  appended(of: SampledPartition, batch: Uint8Array): void {
    const { environment } = this.#options;
    if (this.#candidates === 0) {
      if (environment.monotonicMs() < this.#paidMs || !this.#options.enabled) return;
      environment.nextTurn(() => this.#sample());
    }
    this.#candidates++;
    if (randomBelow(environment, this.#candidates) !== 0) return;
    retain(batch);
    if (this.#chosen !== undefined) release(this.#chosen.batch);
    this.#chosen = { of, batch };
  }

  /** The hot keys, hottest first. Empty if the sample is too small or no key stands out. */
  of(topicId: TopicId, partition: number): readonly HotKey[] {
    if (!this.#options.enabled) return [];
    const sketch = this.#sketches.get(keyOf(topicId, partition));
    sketch?.age(this.#options.environment.monotonicMs());
    return sketch?.top() ?? [];
  }

  #sample(): void {
    const { environment, compression } = this.#options;
    const { of, batch } = must(this.#chosen, 'a batch was chosen');
    this.#chosen = undefined;
    this.#candidates = 0;
    const nowMs = environment.monotonicMs();
    const name = keyOf(of.topicId, of.partition);
    const sketch = this.#sketches.get(name) ?? new KeySketch(nowMs);
    sketch.age(nowMs);
    // The cost depends on the decompressed size.
    let bytes = 0;
    try {
      const options = { compression, maxBytes: MAX_DECOMPRESSED_BYTES, borrows: true, skipsHeaders: true };
      const header = readBatchHeader(batch);
      const payload = payloadOf(batch, header, options);
      bytes = payload.length;
      for (const { key } of decodeRecords(payload, header, { ...options, budgetBytes: PART_BUDGET_BYTES })) sketch.add(key);
    } catch (error) {
      // Sampling is optional, so ignore a batch that is too large or uses a codec that this broker lacks.
      if (!(error instanceof FlotillaError)) throw error;
      if (error.code === 'MESSAGE_TOO_LARGE') bytes = MAX_DECOMPRESSED_BYTES;
    }
    this.#paidMs = nowMs + (1000 * Math.max(LEAST_SAMPLED_BYTES, batch.length, bytes)) / SAMPLED_BYTES_PER_SECOND;
    release(batch);
    this.#sketches.delete(name);
    this.#sketches.set(name, sketch);
    forgetOldest(this.#sketches, MAX_SKETCHES);
  }
}

function keyOf(topicId: TopicId, partition: number): string {
  return `${topicId}-${partition}`;
}
