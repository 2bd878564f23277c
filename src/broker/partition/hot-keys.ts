/**
 * Which keys heat a partition: from a sample of the batches that are produced to it, looked into after the turn that appended them. What that may cost is bounded in
 * bytes a second over all partitions, so busy ones are sampled often and idle ones hardly; a batch that was not looked into costs a comparison.
 */

import { must } from '../../base/assert.ts';
import { hex } from '../../base/bytes.ts';
import { release, retain } from '../../base/counted-buffers.ts';
import { type Environment, randomBelow } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import { decodeRecordsOf, readBatchHeader } from '../../record/batch.ts';
import type { CompressionTable } from '../../record/compression.ts';
import { murmur2 } from '../../record/partitioner.ts';

/** Looked into in a second, over all partitions: some milliseconds of work. */
export const SAMPLED_BYTES_PER_SECOND = 1 << 20;
/** The smallest batch counts for as much. */
export const LEAST_SAMPLED_BYTES = 64 << 10;
/** A batch that takes more, decompressed, is passed over. */
const MAX_DECOMPRESSED_BYTES = 1 << 20;
/** Partitions whose keys are known; those that were sampled last stay. */
export const MAX_SKETCHES = 1_000;
/** Keys that a sketch counts. One that has a larger share than 1 in so many is always among them. */
export const MAX_COUNTED_KEYS = 64;
/** What is kept, and shown, of a key. */
export const MAX_KEY_BYTES = 64;
/** Hot keys that are told, and the share that makes a key one. */
export const MAX_HOT_KEYS = 5;
export const LEAST_SHARE = 0.05;
/** After so long everything counts half. */
const HALF_LIFE_MS = 60_000;
/** With fewer records nothing is said of shares. */
const LEAST_RECORDS = 20;

export interface HotKey {
  /** Its first {@link MAX_KEY_BYTES}. */
  readonly key: Uint8Array;
  /** Of the whole key. */
  readonly keyBytes: number;
  /** Of all records, those without a key among them: 0 to 1. */
  readonly share: number;
}

interface Counted {
  readonly key: Uint8Array;
  readonly keyBytes: number;
  count: number;
  /** What of the count may have been another's. */
  error: number;
}

/** Space-Saving (Metwally, Agrawal, El Abbadi 2005): the most frequent of any number of keys, in bounded memory. */
export class KeySketch {
  readonly #counted = new Map<string, Counted>();
  #records = 0;
  #halvedMs: number;

  constructor(nowMs: number) {
    this.#halvedMs = nowMs;
  }

  add(key: Uint8Array | null): void {
    this.#records++;
    if (key === null) return;
    const start = key.subarray(0, MAX_KEY_BYTES);
    const id = key.length <= MAX_KEY_BYTES ? hex(start) : `${hex(start)}-${key.length}-${murmur2(key)}`;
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

  /** What was counted long ago counts less and less. */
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

  /** The hottest first, with the share that is certain. */
  top(): readonly HotKey[] {
    if (this.#records < LEAST_RECORDS) return [];
    const certain = ({ count, error }: Counted) => (count - error) / this.#records;
    return [...this.#counted.values()]
      .filter((counted) => certain(counted) >= LEAST_SHARE)
      .sort((a, b) => certain(b) - certain(a))
      .slice(0, MAX_HOT_KEYS)
      .map((counted) => ({ key: counted.key, keyBytes: counted.keyBytes, share: certain(counted) }));
  }

  #rarest(): readonly [string, Counted] {
    let rarest: readonly [string, Counted] | undefined;
    for (const entry of this.#counted) if (rarest === undefined || entry[1].count < rarest[1].count) rarest = entry;
    return rarest as readonly [string, Counted];
  }
}

export interface SampledPartition {
  readonly topicId: TopicId;
  readonly partition: number;
}

export interface HotKeysOptions {
  readonly environment: Environment;
  readonly compression: CompressionTable;
  /** Read at each batch. */
  readonly enabled: boolean;
}

export class HotKeys {
  readonly #options: HotKeysOptions;
  /** Until then what was looked into last is being paid for. */
  #paidMs = 0;
  /** By topic id and partition, those that were sampled last at the end. */
  readonly #sketches = new Map<string, KeySketch>();
  /** One of the batches of this turn, any of them as likely: clients send partitions in the same order each time. */
  #chosen: { readonly of: SampledPartition; readonly batch: Uint8Array } | undefined;
  #candidates = 0;

  constructor(options: HotKeysOptions) {
    this.#options = options;
  }

  /** A batch was appended. It may be looked into later, so its bytes must stay what they are. */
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

  /** The hottest first; none where too little was seen, or no key stands out. */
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
    // The work goes by the bytes decompressed.
    let bytes = 0;
    try {
      const { payload, records } = decodeRecordsOf(batch, { compression, maxBytes: MAX_DECOMPRESSED_BYTES }, readBatchHeader(batch));
      bytes = payload.length;
      for (const { key } of records) sketch.add(key);
    } catch (error) {
      // A codec that this broker lacks, or too much: nobody asked for it to be looked into.
      if (!(error instanceof FlotillaError)) throw error;
      if (error.code === 'MESSAGE_TOO_LARGE') bytes = MAX_DECOMPRESSED_BYTES;
    }
    this.#paidMs = nowMs + (1000 * Math.max(LEAST_SAMPLED_BYTES, batch.length, bytes)) / SAMPLED_BYTES_PER_SECOND;
    release(batch);
    this.#sketches.delete(name);
    this.#sketches.set(name, sketch);
    const [oldest] = this.#sketches.keys();
    if (this.#sketches.size > MAX_SKETCHES && oldest !== undefined) this.#sketches.delete(oldest);
  }
}

function keyOf(topicId: TopicId, partition: number): string {
  return `${topicId}-${partition}`;
}
