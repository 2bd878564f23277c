/** A compacted topic with one partition, as a map from keys to JSON. */
import { committedFrom, type Reading, readStable } from '../../admin/committed-records.ts';
import { backoffMs } from '../../base/backoff.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { pause } from '../../base/pause.ts';
import type { Client, ConsumerRecord } from '../../client/index.ts';
import { utf8Of } from '../../values/primitives.ts';

/** A connection to the cluster, with the clock and the log of its user. */
export interface Access {
  readonly client: Client;
  readonly environment: Environment;
  readonly log: Logger;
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
        await using consumer = client.consumer(committedFrom(this.#reading(signal)));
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
