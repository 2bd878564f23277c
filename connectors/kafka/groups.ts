/**
 * Copies the offsets of consumer groups from the source cluster. It runs concurrently with the fetches, so that thousands of groups do not
 * delay records.
 */
import { isOutage, type KafkaClient, type SourceContext } from 'flotilla/connect';
import type { PartitionCopy } from './copy.ts';
import { type Config, createNameFilter } from './settings.ts';

/**
 * Periodically reads the consumer groups' offsets in the source cluster, translates them, and advances the same groups in this cluster. At
 * most one sync runs at a time. A sync that meets an outage is abandoned. Any other error is kept, and fails the task at the next {@link
 * syncIfDue}.
 */
export class GroupOffsetSync {
  readonly #context: SourceContext<Config>;
  readonly #cluster: KafkaClient;
  readonly #copies: ReadonlyMap<string, PartitionCopy>;
  /**
   * The offsets that each group was last given, as JSON. The same offsets are not sent twice, so that an operator can reset the group here.
   */
  #sentOffsets = new Map<string, string>();
  /** When the next sync is due, by the monotonic clock. It is infinite while a sync is running. */
  #dueMs = 0;
  #failure: { readonly error: unknown } | undefined;

  constructor(context: SourceContext<Config>, cluster: KafkaClient, copies: ReadonlyMap<string, PartitionCopy>) {
    this.#context = context;
    this.#cluster = cluster;
    this.#copies = copies;
  }

  /**
   * Starts a sync in the background if one is due.
   * @throws the error of an earlier sync, unless that error was an outage
   */
  syncIfDue(): void {
    const { config, clock } = this.#context;
    if (this.#failure !== undefined) throw this.#failure.error;
    if (!config['sync.group.offsets.enabled'] || clock.monotonicMs() < this.#dueMs) return;
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#sync()
      .catch((error: unknown) => {
        if (!isOutage(error)) this.#failure = { error };
      })
      .finally(() => {
        this.#dueMs = clock.monotonicMs() + 1_000 * config['sync.group.offsets.interval.seconds'];
      });
  }

  async #sync(): Promise<void> {
    const { config, destination } = this.#context;
    const pinned = new Map<PartitionCopy, number[]>();
    const given = new Map<string, string>();
    for await (const { group, offsets } of this.#cluster.groupOffsets(createNameFilter(config.groups, config['groups.exclude']))) {
      const translated = offsets.flatMap(({ topic, partition, offset: original }) => {
        const copy = this.#copies.get(`${topic} ${partition}`);
        if (copy === undefined) return [];
        pinned.getOrInsert(copy, []).push(original);
        const offset = copy.translation.translate(original);
        return offset === undefined ? [] : { topic: copy.target, partition, offset };
      });
      if (translated.length === 0) continue;
      const json = JSON.stringify(translated);
      const isSent = this.#sentOffsets.get(group) === json || (await destination?.advanceGroup(group, translated));
      if (isSent) given.set(group, json);
    }
    this.#sentOffsets = given;
    for (const [{ translation }, offsets] of pinned) translation.pinned = offsets;
  }
}
