/** A compacted log whose topic is created only by the first statement that needs it. Until then it is empty. */

import { type Access, CompactedLog } from '../../admin/compacted-log.ts';
import { unless } from '../../admin/streams.ts';
import { withAnySignal } from '../../base/linked-signals.ts';
import { pause } from '../../base/pause.ts';
import type { TopicInfo } from '../../client/index.ts';

/** How often a log looks for its topic. */
export const POLL_MS = 2_000;
/** How long a known topic must be missing to count as deleted. A single answer may come from a broker that does not know it yet. */
const GONE_AFTER_MS = 2 * POLL_MS;

/** The identity of a log's topic, and whether a link writes it. */
export type LogTopic = Pick<TopicInfo, 'topicId' | 'mirror' | 'promotedAtMs'>;

/**
 * A compacted log that tolerates a missing topic. Until the topic is found, the log is empty and looks for it periodically. It then behaves
 * like any other, unless {@link describe} finds that the topic is gone.
 */
export class LazyLog<Entry> extends CompactedLog<Entry> {
  readonly #access: Access;
  readonly #topic: string;
  #exists = false;
  /** The topic as it was last seen. */
  #known: LogTopic | undefined;
  #missingSinceMs: number | undefined;
  /** Aborted, and replaced, when `exists` changes. */
  #phase = new AbortController();

  constructor(access: Access, topic: string) {
    super(access, topic);
    this.#access = access;
    this.#topic = topic;
  }

  get exists(): boolean {
    return this.#exists;
  }

  /** Records that the topic exists. Call this after creating it, because some brokers may not know it yet. */
  created(): void {
    this.#setExists(true);
  }

  /**
   * Looks the topic up, and resolves with undefined if there is none. If the topic was deleted or replaced since it was last seen, the log
   * forgets its entries.
   */
  async describe(signal: AbortSignal): Promise<LogTopic | undefined> {
    const topic = await this.#fetchTopic(signal);
    const known = this.#known;
    const nowMs = this.#access.environment.monotonicMs();
    this.#missingSinceMs = topic === undefined && known !== undefined ? (this.#missingSinceMs ?? nowMs) : undefined;
    if (this.#missingSinceMs !== undefined && nowMs - this.#missingSinceMs < GONE_AFTER_MS) return known;
    this.#known = topic;
    if (topic?.topicId === known?.topicId) return topic;
    if (known !== undefined) this.reset();
    this.#setExists(topic !== undefined);
    return topic;
  }

  override async sync(signal: AbortSignal): Promise<void> {
    if (!this.exists) await this.describe(signal);
    if (this.exists) await super.sync(signal);
  }

  override async follow(signal: AbortSignal): Promise<void> {
    const { environment, log } = this.#access;
    while (!signal.aborted) {
      const phase = this.#phase.signal;
      await withAnySignal([signal, phase], (stop) => (this.exists ? super.follow(stop) : pause(environment, POLL_MS, stop)));
      if (signal.aborted || phase.aborted) continue;
      await this.describe(signal).catch((error) => {
        if (!signal.aborted) log.warn('connect.topic-unreadable', { topic: this.#topic, error });
      });
    }
  }

  async #fetchTopic(signal: AbortSignal): Promise<LogTopic | undefined> {
    const { admin } = this.#access.client;
    // A listing does not wait for the topic's leader. Only a description tells a missing topic from a missing right.
    const [listed] = this.exists ? await admin.listTopics({ names: [this.#topic], signal }) : [];
    return listed ?? admin.describeTopic(this.#topic, { signal }).catch(unless('UNKNOWN_TOPIC_OR_PARTITION', undefined));
  }

  #setExists(exists: boolean): void {
    if (exists === this.#exists) return;
    this.#exists = exists;
    this.#phase.abort();
    this.#phase = new AbortController();
  }
}
