/** A compacted topic with one partition, as a map from keys to JSON. */
import { backoffMs } from '../../base/backoff.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { Client, ConsumerRecord } from '../../client/index.ts';
import { utf8Of } from '../../values/primitives.ts';

/** A connection to the cluster, with the clock and the log of its user. */
export interface Access {
  readonly client: Client;
  readonly environment: Environment;
  readonly log: Logger;
}

interface Reading {
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  readonly signal: AbortSignal;
}

/** Reads the committed records up to the first open transaction. Returns the offset at which to go on. */
export async function readStable(client: Client, reading: Reading, apply: (record: ConsumerRecord) => void): Promise<number> {
  const { topic, partition, from, signal } = reading;
  const [end = 0] = await client.admin.listOffsets([{ topic, partition, at: 'end' }], { signal, isolation: 'read_committed' });
  if (end <= from) return from;
  await using consumer = client.consumer({ ...optionsOf(reading), until: 'end' });
  for await (const record of consumer) apply(record);
  // The loop also ends when the client closes.
  const position = consumer.position(topic, partition) ?? from;
  if (position < end) throw new FlotillaError('NETWORK_EXCEPTION', `The reading of ${topic} ended early.`);
  return position;
}

function optionsOf({ topic, partition, from, signal }: Reading) {
  const topics = [{ topic, partitions: [partition] }];
  return { topics, from: { offset: from }, isolation: 'read_committed', onOutOfRange: 'beginning', creditBytes: 1 << 20, signal } as const;
}

export class CompactedLog<Entry> {
  readonly entries = new Map<string, Entry>();
  readonly #access: Access;
  readonly #topic: string;
  readonly #listeners = new Set<() => void>();
  #position = 0;
  #version = 0;
  #isNotifying = false;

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
    const position = await readStable(this.#access.client, this.#reading(signal), this.#apply);
    this.#position = Math.max(this.#position, position);
  }

  /** Applies new records until the signal fires. */
  async follow(signal: AbortSignal): Promise<void> {
    const { client, environment, log } = this.#access;
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        await using consumer = client.consumer(optionsOf(this.#reading(signal)));
        for await (const record of consumer) this.#apply(record);
      } catch (error) {
        if (!signal.aborted) log.warn('connect.topic-unreadable', { topic: this.#topic, error });
      }
      await pause(environment, backoffMs(failures, environment), signal);
    }
  }

  #reading(signal: AbortSignal): Reading {
    return { topic: this.#topic, partition: 0, from: this.#position, signal };
  }

  /** `sync` and `follow` read side by side, each in order, so the first one to bring a record applies it. */
  readonly #apply = ({ key, value, offset }: ConsumerRecord): void => {
    if (offset < this.#position) return;
    this.#position = offset + 1;
    this.#version = offset + 1;
    try {
      const name = utf8Of(key ?? new Uint8Array());
      const entry = value === null ? undefined : JSON.parse(utf8Of(value));
      if (entry === undefined) this.entries.delete(name);
      else if (entry?.version === 1) this.entries.set(name, entry);
      else throw new Error('The record has an unknown version.');
    } catch {
      // The parser's message would quote the record, which may hold a password.
      this.#access.log.error('connect.record-unreadable', { topic: this.#topic, offset });
    }
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    this.#access.environment.nextTurn(() => {
      this.#isNotifying = false;
      for (const listener of [...this.#listeners]) listener();
    });
  };
}
