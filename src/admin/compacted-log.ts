/** A compacted topic with one partition, as a map from keys to JSON. */

import { backoffMs } from '../base/backoff.ts';
import type { Environment, Logger } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { withAnySignal } from '../base/linked-signals.ts';
import { pause } from '../base/pause.ts';
import type { Client, ConsumerRecord } from '../client/index.ts';
import { committedFrom, type PartitionRead, readStable } from './committed-records.ts';

/** A client of the cluster, together with the environment (clock and timers) and the logger of the code that uses it. */
export interface Access {
  readonly client: Client;
  readonly environment: Environment;
  readonly log: Logger;
}

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const lenient = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * An in-memory copy of a compacted topic. {@link sync} and {@link follow} apply each committed record once, in offset order. A change of
 * several records becomes visible only when its last record has arrived.
 */
export class CompactedLog<Entry> {
  readonly entries = new Map<string, Entry>();
  /** The keys whose last record this release cannot read. */
  readonly unreadable = new Set<string>();
  readonly #access: Access;
  readonly #topic: string;
  readonly #listeners = new Set<() => void>();
  /** The records of a change whose last record has not come yet. */
  readonly #held: ConsumerRecord[] = [];
  #position = 0;
  #version = 0;
  #isNotifying = false;
  /** Aborted by {@link reset}, which ends the reads that began before it. */
  #reads = new AbortController();

  constructor(access: Access, topic: string) {
    this.#access = access;
    this.#topic = topic;
  }

  /** The offset after the last record that was applied. It is the same for all readers with the same entries. */
  get version(): number {
    return this.#version;
  }

  /** Calls the listener soon after entries have changed. Returns a function that cancels this. */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves when the entries include all that was committed before the call. */
  async sync(signal: AbortSignal): Promise<void> {
    for (;;) {
      const reads = this.#reads.signal;
      const position = await readStable(this.#access.client, this.#reading(signal), (record) => reads.aborted || this.#apply(record));
      if (reads.aborted) continue;
      this.#position = Math.max(this.#position, position);
      return;
    }
  }

  /** Applies new records until the signal fires. */
  async follow(signal: AbortSignal): Promise<void> {
    const { environment } = this.#access;
    for (let failures = 0; !signal.aborted; failures++) {
      await withAnySignal([signal, this.#reads.signal], async (stop) => {
        await this.#consume(stop);
        await pause(environment, backoffMs(failures, environment), stop);
      });
    }
  }

  /** Forgets all entries, so that the topic is read again from its start. Call it if the records that were read may no longer be valid. */
  reset(): void {
    this.#reads.abort();
    this.#reads = new AbortController();
    this.entries.clear();
    this.unreadable.clear();
    this.#held.length = 0;
    this.#position = 0;
    this.#version = 0;
    this.#notify();
  }

  /** Whether the record with this key completes a change. Subclasses with multi-record changes override it, to hide partial changes. */
  protected endsChange(_key: string): boolean {
    return true;
  }

  /** Applies new records until the signal fires or the consumer fails. It logs a failure, and never rejects. */
  async #consume(signal: AbortSignal): Promise<void> {
    const { client, log } = this.#access;
    try {
      await using consumer = client.consumer(committedFrom(this.#reading(signal)));
      for await (const record of consumer) if (!signal.aborted) this.#apply(record);
    } catch (error) {
      if (!signal.aborted) log.warn('connect.topic-unreadable', { topic: this.#topic, error });
    }
  }

  #reading(signal: AbortSignal): PartitionRead {
    return { topic: this.#topic, partition: 0, from: this.#position, signal };
  }

  /** Applies a record unless it has been applied already. `sync` and `follow` read concurrently, so both may deliver it. */
  #apply(record: ConsumerRecord): void {
    if (record.offset < this.#position) return;
    this.#position = record.offset + 1;
    this.#held.push(record);
    if (!this.endsChange(keyOf(record))) return;
    for (const each of this.#held.splice(0)) this.#set(each);
    this.#version = record.offset + 1;
    this.#notify();
  }

  #notify(): void {
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    this.#access.environment.nextTurn(() => {
      this.#isNotifying = false;
      for (const listener of [...this.#listeners]) listener();
    });
  }

  #set(record: ConsumerRecord): void {
    const name = keyOf(record);
    try {
      const entry = record.value === null ? undefined : JSON.parse(utf8.decode(record.value));
      if (entry === undefined) this.entries.delete(name);
      else if (entry?.version === 1) this.entries.set(name, entry);
      else throw new Error('The record has an unknown version.');
      this.unreadable.delete(name);
    } catch {
      this.unreadable.add(name);
      // Log only the offset. The parser's message would quote the record, which may hold a password.
      this.#access.log.error('connect.record-unreadable', { topic: this.#topic, offset: record.offset });
    }
  }
}

function keyOf({ key }: ConsumerRecord): string {
  return lenient.decode(key ?? undefined);
}

/**
 * The settings of the workers' topics. Segments are small, because only closed ones are compacted, and each start reads the whole topic.
 */
const TOPIC_CONFIGS = { 'cleanup.policy': 'compact', 'segment.bytes': String(4 << 20), 'delete.retention.ms': String(30 * 86_400_000) };

/**
 * Creates a compacted topic unless it exists.
 * @throws FlotillaError INVALID_CONFIG (it exists with wrong settings), and the errors of `createTopic`
 */
export async function createCompactedTopic(
  { client, replicas, signal }: { readonly client: Client; readonly replicas?: number | undefined; readonly signal: AbortSignal },
  name: string,
  partitions: number,
): Promise<void> {
  const topic = await client.admin.createTopic({ name, partitions, replicas, configs: TOPIC_CONFIGS, ifNotExists: true }, { signal });
  if (topic.configs['cleanup.policy'] === 'compact' && topic.partitions.length >= partitions) return;
  const wanted = `cleanup.policy=compact and at least ${partitions} partitions`;
  throw new FlotillaError('INVALID_CONFIG', `The topic ${name} needs ${wanted}, or the workers would lose their state. Alter the topic.`);
}
