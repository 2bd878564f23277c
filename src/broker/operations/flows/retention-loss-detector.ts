/**
 * Detects when a deletion removes records that a group has not consumed. It must look before the deletion: afterwards nobody can tell
 * records from transaction markers, and the consumer soon resets its offset.
 */

import { byIdentity } from '../../../base/cache.ts';
import { FlotillaError, messageOf } from '../../../base/errors.ts';
import { formatGroupName } from '../../../base/group-name.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { OFFSETS_TOPIC } from '../../../base/internal-topics.ts';
import { pause } from '../../../base/pause.ts';
import { withTimeout } from '../../../base/timeout.ts';
import { CONFIGS_TOPIC } from '../../../contracts/connect-state.ts';
import type { GroupLoss, TopicReaders } from '../../../contracts/flows.ts';
import { CATALOG_TOPIC } from '../../../contracts/sql-state.ts';
import { isMirroring } from '../../../metadata/links.ts';
import { BROKER_CALLER } from '../../access/caller.ts';
import { imageOfTopic } from '../../coordinators/topic.ts';
import type { Partition } from '../../partition/partition.ts';
import type { CallLimits } from '../call.ts';
import { positionsOf } from '../groups/group-positions.ts';
import type { GroupOperations } from '../groups/groups.ts';
import { nextBatch } from '../health/survey.ts';
import type { ClusterContext, GroupOffsets } from '../other-brokers.ts';
import type { FlowOperations } from './flows.ts';

/**
 * How long a deletion waits for the group coordinators, or for the groups' lost records to be noted. It is short, because the deletion may
 * be needed to free the disk.
 */
const WAIT_MS = 2_000;
const WRITE_MS = 30_000;
const RETRY_MS = 10_000;
const MAX_UNRECORDED = 100_000;

/** The groups that read each partition, with their committed offsets. The key is `TOPIC/PARTITION`. */
type ReadersByPartition = ReadonlyMap<string, readonly { readonly group: string; readonly offset: number }[]>;

const readersIn = byIdentity((groups: readonly GroupOffsets[]): ReadersByPartition => {
  const positions = groups.flatMap(({ group, topics }) =>
    topics.flatMap(({ topic, partitions, offsets, unsubscribed, copied }) =>
      unsubscribed || copied ? [] : partitions.map((partition, at) => ({ group, topic, partition, offset: offsets[at] ?? 0 })),
    ),
  );
  return Map.groupBy(positions, ({ topic, partition }) => formatGroupName({ topic, partition }));
});

/** The parts of the broker that are needed to detect when retention deletes records that a group has not read. */
interface DetectorContext extends ClusterContext {
  readonly groups: Pick<GroupOperations, 'listGroups'>;
  readonly stopping: AbortSignal;
}

/**
 * Finds the readers that a deletion will affect, and records their losses once it has happened. Losses wait in a bounded list until one
 * background loop has written them to the findings topic. A deletion waits only briefly for each step, and then proceeds anyway.
 */
export class RetentionLossDetector {
  readonly #parts: DetectorContext;
  readonly #flows: Pick<FlowOperations, 'unreadOf' | 'recordLosses'>;
  readonly #unrecorded: GroupLoss[] = [];
  #recording: Promise<void> | undefined;
  #asking: Promise<GroupOffsets[]> | undefined;
  #known: { readonly readers: ReadersByPartition; readonly atMs: number } | undefined;

  constructor(parts: DetectorContext, flows: Pick<FlowOperations, 'unreadOf' | 'recordLosses'>) {
    this.#parts = parts;
    this.#flows = flows;
  }

  /**
   * Finds the groups that still need records below `wanted`. Call it before the log's start moves to at most that offset, and afterwards
   * call the returned function with the new start. It may use committed offsets that are up to `maxAgeMs` old.
   */
  async beforeDeletion(log: Partition, wanted: number, maxAgeMs: number): Promise<(start: number) => Promise<void>> {
    const { topic, topicId, partition } = log;
    const readers = wanted > log.logStartOffset ? (await this.#readers(maxAgeMs)).get(formatGroupName({ topic, partition })) : undefined;
    const behind: { group: string; from: number }[] = [];
    for (const [offset, groups] of Map.groupBy(readers ?? [], (reader) => Math.max(reader.offset, log.logStartOffset))) {
      const next = offset < wanted ? await nextBatch(log, offset, true) : 'none';
      if (next !== 'none') for (const { group } of groups) behind.push({ group, from: next?.offset ?? offset });
    }
    return (to) => this.#record(behind.filter(({ from }) => from < to).map((each) => ({ ...each, topic, topicId, partition, to })));
  }

  /**
   * Finds what the topic's readers have not consumed. Call it before the deletion, which removes their offsets too, and afterwards call the
   * returned function with the deleted topic's id.
   */
  async beforeTopicDeletion(topic: string): Promise<(topicId: string) => Promise<void>> {
    const { broker, stopping } = this.#parts;
    // Skips internal, repartition and changelog topics, which nobody needs once their application or query has deleted them.
    if (/^__|-(?:repartition|changelog)$/.test(topic)) return async () => {};
    // Skips mirrors, because the source still has their records and their groups' offsets.
    if (isMirroring(imageOfTopic(broker.metadata.image, topic))) return async () => {};
    const unreadOf = async (readers: TopicReaders) => {
      const look = (signal: AbortSignal) => this.#flows.unreadOf(topic, readers, signal);
      return (await withTimeout(broker.environment, WAIT_MS, stopping, 'looking for unread records', look).catch(ignoreRefusal)) ?? [];
    };
    // First check cheaply which kinds of readers the topic can have, so that deleting a topic without any does not load the code that looks
    // for unread records.
    const [offsets, ofQueues] = await Promise.all([this.#groupOffsets(), this.#queueTopics()]);
    const groups = offsets.flatMap(({ group, topics }) => (topics.some((each) => each.topic === topic && !each.unsubscribed) ? group : []));
    const hasStored = [CONFIGS_TOPIC, CATALOG_TOPIC].some((name) => broker.metadata.image.topicIds.has(name));
    const [consumed, stored, queued] = await Promise.all([
      groups.length > 0 ? unreadOf({ groups }) : [],
      hasStored ? unreadOf('stored') : [],
      ofQueues.includes(topic) ? unreadOf('queues') : [],
    ]);
    // A running sink appears in both lists. The entry from its stored definition wins, because that knows where the sink starts.
    const unread = new Map([...consumed, ...stored].map((each) => [`${each.partition} ${each.group}`, each]));
    return (topicId) => this.#record([...unread.values(), ...queued].map((each) => ({ ...each, topicId, isTopicDeleted: true })));
  }

  async #groupOffsets(): Promise<GroupOffsets[]> {
    const { broker, others } = this.#parts;
    const ask = (brokerId: BrokerId, limits: CallLimits) =>
      brokerId === broker.config.nodeId ? this.#ownGroups(limits) : others.groupOffsets(brokerId, limits);
    // Wait for a request in flight instead of sharing its result, because it may miss a commit that was made before this call. All waiting
    // callers then share the next request.
    await this.#asking;
    this.#asking ??= this.#askCoordinators<GroupOffsets>("asking for the groups' offsets", ask).finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  #queueTopics(): Promise<string[]> {
    const { queueTopics } = this.#parts.broker.late.features.value;
    return this.#askCoordinators("asking for the queues' topics", queueTopics);
  }

  /** Asks every live broker and joins the answers. Brokers that do not answer in time are left out. */
  async #askCoordinators<Item>(what: string, ask: (broker: BrokerId, limits: CallLimits) => Promise<readonly Item[]>): Promise<Item[]> {
    const { broker, stopping } = this.#parts;
    const { topicIds, brokers } = broker.metadata.image;
    if (!topicIds.has(OFFSETS_TOPIC)) return [];
    const live = [...brokers.values()].filter(({ fenced }) => !fenced);
    const answers = live.map(({ brokerId }) =>
      withTimeout(broker.environment, WAIT_MS, stopping, what, (signal) => ask(brokerId, { signal, timeoutMs: WAIT_MS })).catch(
        ignoreRefusal,
      ),
    );
    return (await Promise.all(answers)).flatMap((items) => items ?? []);
  }

  async #readers(maxAgeMs: number): Promise<ReadersByPartition> {
    const { environment, metadata } = this.#parts.broker;
    if (!metadata.image.topicIds.has(OFFSETS_TOPIC)) return new Map();
    if (this.#known !== undefined && environment.monotonicMs() - this.#known.atMs < maxAgeMs) return this.#known.readers;
    const readers = readersIn(await this.#groupOffsets());
    this.#known = { readers, atMs: environment.monotonicMs() };
    return readers;
  }

  async #ownGroups(limits: CallLimits): Promise<GroupOffsets[]> {
    const { groups: listed } = await this.#parts.groups.listGroups({ ...limits, caller: BROKER_CALLER, forwarded: false }, 'recent');
    const positions = positionsOf(this.#parts.broker, BROKER_CALLER, listed);
    return listed.map(({ group }, at) => ({ group: group.groupId, topics: positions[at]?.topics ?? [] }));
  }

  async #record(losses: readonly GroupLoss[]): Promise<void> {
    if (losses.length === 0) return;
    const { broker, stopping } = this.#parts;
    for (const loss of losses) {
      const { group, topic, partition, from, to } = loss;
      broker.log.info('group.overtaken', { group, topic, partition, from, to });
      if (this.#unrecorded.length < MAX_UNRECORDED) this.#unrecorded.push(loss);
    }
    this.#recording ??= this.#writeAll();
    await withTimeout(broker.environment, WAIT_MS, stopping, 'recording a loss', async () => this.#recording).catch(ignoreRefusal);
  }

  async #writeAll(): Promise<void> {
    const { broker, stopping } = this.#parts;
    do {
      const losses = [...this.#unrecorded];
      try {
        await withTimeout(broker.environment, WRITE_MS, stopping, 'recording losses', (signal) => this.#flows.recordLosses(losses, signal));
        this.#unrecorded.splice(0, losses.length);
      } catch (error) {
        broker.log.warn('findings.write-failed', { losses: losses.length, reason: messageOf(error) });
        await pause(broker.environment, RETRY_MS, stopping);
      }
    } while (this.#unrecorded.length > 0 && !stopping.aborted);
    this.#recording = undefined;
  }
}

function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof FlotillaError)) throw error;
}
