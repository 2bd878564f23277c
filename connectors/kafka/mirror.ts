/** The main loop of a Kafka source task, which fetches records from the source cluster. */
import {
  ConnectorError,
  isOwnShare,
  type KafkaClient,
  type KafkaFetchResult,
  type KafkaItemError,
  type KafkaPartition,
  type KafkaTopic,
  OutageError,
  type RawConfig,
  type SourceBatch,
  type SourceContext,
} from 'flotilla/connect';
import { describeCluster, refusalError } from './cluster.ts';
import { PartitionCopy } from './copy.ts';
import { GroupOffsetSync } from './groups.ts';
import { HistoryGuard } from './history.ts';
import { type Config, createNameFilter, createTopicNamer, keepsNames } from './settings.ts';

/** A partition in a fetch, with the offset and the leader epoch that it had when the fetch was sent. */
interface FetchPosition extends KafkaPartition {
  readonly copy: PartitionCopy;
  readonly offset: number;
}

interface FetchResponse {
  readonly broker: number;
  readonly positions: readonly FetchPosition[];
  /** The result for each partition, in the order of `positions`. */
  readonly results: readonly KafkaFetchResult[];
}

/** A fetch that failed: the broker and the positions that were requested, and the error. */
interface FetchFailure extends Omit<FetchResponse, 'results'> {
  readonly error: unknown;
}

/** How soon the metadata is refreshed while a partition cannot be read. */
const RETRY_MS = 500;
const STORE_TRANSLATIONS_MS = 1_000;

/**
 * Copies this task's share of the partitions. It keeps at most one fetch in flight at each broker. Between responses it refreshes the
 * metadata, creates the target topics, stores the offset translations and starts the sync of groups.
 *
 * A refresh may change a partition while its fetch is in flight. A result is therefore used only if the partition still has the offset and
 * the leader epoch with which it was requested.
 */
export class MirrorTask {
  readonly #context: SourceContext<Config>;
  readonly #cluster: KafkaClient;
  readonly #groups: GroupOffsetSync;
  readonly #history: HistoryGuard;
  readonly #targetName: (topic: string) => string | undefined;
  /**
   * This task's partitions, by `TOPIC PARTITION`. A partition that has just returned records moves to the end of the map, so that the
   * others are not starved when fetches reach their size limit.
   */
  readonly #copies = new Map<string, PartitionCopy>();
  /** For each source topic: its partition count and id when its target topic was last created or updated, and when that was. */
  readonly #ensured = new Map<string, { readonly partitions: number; readonly id: string | undefined; readonly atMs: number }>();
  /** The fetch in flight at each broker. The promises never reject. */
  readonly #fetches = new Map<number, Promise<FetchResponse | FetchFailure>>();
  #refreshAtMs = 0;
  #storeAtMs = 0;

  constructor(context: SourceContext<Config>, cluster: KafkaClient) {
    this.#context = context;
    this.#cluster = cluster;
    this.#groups = new GroupOffsetSync(context, cluster, this.#copies);
    this.#history = new HistoryGuard(context, describeCluster(context.config));
    this.#targetName = createTopicNamer(context.config);
  }

  async *batches(): AsyncGenerator<SourceBatch> {
    const { retry, clock, reportLag } = this.#context;
    const positionBatches: SourceBatch[] = [];
    for (;;) {
      const answer = await retry(() => this.#nextAnswer(positionBatches));
      yield* positionBatches.splice(0);
      if (answer !== undefined) yield* this.#toBatches(answer);
      if (clock.monotonicMs() < this.#storeAtMs) continue;
      this.#storeAtMs = clock.monotonicMs() + STORE_TRANSLATIONS_MS;
      const copies = [...this.#copies.values()];
      for (const copy of copies) if (copy.translation.isChanged) yield copy.translationBatch();
      const nowMs = clock.wallMs();
      const oldestMs = copies.reduce((since, copy) => Math.min(since, copy.behindSinceMs ?? since), nowMs);
      reportLag(nowMs - oldestMs);
      this.#groups.syncIfDue();
      // An empty batch tells the worker that an outage is over, even if there was no record.
      yield { records: [] };
    }
  }

  /**
   * Waits for the next fetch response, and returns undefined if there is nothing to fetch. Batches that store new start positions are added
   * to `positionBatches`, so that they survive if this call throws and is retried.
   */
  async #nextAnswer(positionBatches: SourceBatch[]) {
    const { clock, sleep, abortable } = this.#context;
    if (clock.monotonicMs() >= this.#refreshAtMs) await this.#refresh(positionBatches);
    this.#startFetches();
    if (this.#fetches.size === 0) return void (await sleep(RETRY_MS));
    const answer = await abortable(Promise.race(this.#fetches.values()));
    this.#fetches.delete(answer.broker);
    if ('results' in answer) return answer;
    // After a failed fetch, verify the broker's log again before reading on. The broker may restart with fewer records than it had.
    for (const { copy } of answer.positions) copy.checkedEpoch = -1;
    this.#refreshAtMs = 0;
    throw answer.error;
  }

  /** Sends a fetch to each leader that has partitions to read and no fetch in flight. */
  #startFetches(): void {
    const ready = [...this.#copies.values()].filter((copy) => isReady(copy) && !this.#fetches.has(copy.leader));
    for (const [broker, copies] of Map.groupBy(ready, ({ leader }) => leader)) {
      const positions = copies.map((copy) => {
        const { topic, partition, leaderEpoch, fetchOffset: offset } = copy;
        return { copy, topic, partition, leaderEpoch, offset };
      });
      const fetching = this.#cluster.fetch(broker, positions).then(
        (results) => ({ broker, positions, results }),
        (error: unknown) => ({ broker, positions, error }),
      );
      this.#fetches.set(broker, fetching);
    }
  }

  *#toBatches({ positions, results }: FetchResponse): Generator<SourceBatch> {
    for (const [at, { copy, offset, leaderEpoch }] of positions.entries()) {
      const result = results[at];
      const key = `${copy.topic} ${copy.partition}`;
      // Skips a stale result: the topic was created again, or a new leader has answered first.
      if (result === undefined || copy !== this.#copies.get(key) || copy.fetchOffset !== offset) continue;
      // Skips the result of a former leader, because the new leader may lack those records.
      if (copy.leaderEpoch !== leaderEpoch) continue;
      if (result instanceof Error) {
        if (copy.isComparing && result.code === 'OFFSET_OUT_OF_RANGE') this.#history.compare(copy, undefined);
        else this.#handlePartitionError(copy, result);
      } else if (copy.isComparing) this.#history.compare(copy, result);
      else {
        yield* copy.batches(result);
        if ((copy.offset ?? 0) >= result.stableOffset) copy.behindSinceMs = undefined;
        if (result.bytes.length > 0 && this.#copies.delete(key)) this.#copies.set(key, copy);
      }
    }
  }

  /** Stops reading the partition until the next refresh of the metadata. @throws ConnectorError if a retry cannot help */
  #handlePartitionError(copy: PartitionCopy, error: KafkaItemError): void {
    if (error.code === 'OFFSET_OUT_OF_RANGE') copy.isOutOfRange = true;
    else if (!error.retriable && error.code !== 'UNKNOWN_SERVER_ERROR')
      throw refusalError(this.#context.config, error, `to read ${copy.topic}`, 'topics.exclude');
    copy.leader = -1;
    copy.checkedEpoch = -1;
    this.#refreshSoon();
  }

  #refreshSoon(): void {
    this.#refreshAtMs = Math.min(this.#refreshAtMs, this.#context.clock.monotonicMs() + RETRY_MS);
  }

  /** Fetches the metadata, updates the partitions and their leaders, and prepares those that cannot be fetched yet. */
  async #refresh(positionBatches: SourceBatch[]): Promise<void> {
    const { config, clock, destination, log } = this.#context;
    const { clusterId, topics } = await this.#cluster.metadata();
    if (keepsNames(config) && clusterId === destination?.clusterId)
      throw new ConnectorError(`${describeCluster(config)} is the worker's own cluster, so each topic would be copied into itself.`);
    // A topic's partitions are dealt to the tasks in turn. The first task depends on the topic's name, which spreads small topics.
    const firstOf = (name: string) => [...name].reduce((sum, each) => sum + each.charCodeAt(0), 0);
    const isOwn = (name: string, partition: number) => isOwnShare(this.#context, firstOf(name) + partition);
    const chosen = topics.filter(
      ({ name, partitions }) => this.#targetName(name) && partitions.some((_, partition) => isOwn(name, partition)),
    );
    await this.#ensureTopics(chosen);
    // The partitions of a missing topic lose only their leader and keep their offsets, because it may come back with the same id.
    for (const copy of this.#copies.values()) copy.leader = -1;
    this.#refreshAtMs = clock.monotonicMs() + 1_000 * config['refresh.topics.interval.seconds'];
    for (const topic of chosen)
      for (const [partition, { leader, leaderEpoch }] of topic.partitions.entries()) {
        if (!isOwn(topic.name, partition)) continue;
        const copy = this.#getOrCreateCopy(clusterId, topic, partition);
        if (leader < 0 && !copy.isOffline) log.warn('kafka.partition-offline', { topic: topic.name, partition });
        copy.leader = leader;
        copy.leaderEpoch = leaderEpoch;
        copy.isOffline = leader < 0;
        if (copy.isOffline) this.#refreshSoon();
      }
    const all = [...this.#copies.values()];
    this.#history.reportUnread(all, new Set(topics.map(({ name }) => name).filter(this.#targetName)));
    const unready = all.filter((copy) => copy.leader >= 0 && !isReady(copy));
    if (unready.length > 0) this.#refreshSoon();
    for (const [broker, copies] of Map.groupBy(unready, ({ leader }) => leader)) {
      try {
        await this.#checkEpochs(broker, copies);
      } catch (error) {
        if (!(error instanceof OutageError)) throw error;
        // The outage is queued as a failed fetch instead of being thrown, so that the other brokers are still read.
        if (!this.#fetches.has(broker)) this.#fetches.set(broker, Promise.resolve({ broker, positions: [], error }));
        continue;
      }
      const lost = copies.filter((copy) => copy.leader >= 0 && needsOffset(copy));
      if (lost.length > 0) await this.#findOffsets(broker, lost, positionBatches);
    }
  }

  /** Asks a new leader whether its log has everything that was read, as Kafka's consumer does. */
  async #checkEpochs(broker: number, copies: readonly PartitionCopy[]): Promise<void> {
    const checkable = copies.filter(({ readEpoch, leaderEpoch }) => readEpoch >= 0 && leaderEpoch >= 0);
    const epochs = checkable.map(({ topic, partition, leaderEpoch, readEpoch }) => ({ topic, partition, leaderEpoch, epoch: readEpoch }));
    const results = epochs.length === 0 ? [] : await this.#cluster.epochEnds(broker, epochs);
    const ends = new Map(checkable.map((copy, at) => [copy, results[at]]));
    for (const copy of copies) {
      const end = ends.get(copy);
      if (end instanceof Error) {
        this.#handlePartitionError(copy, end);
        continue;
      }
      if (end !== undefined) this.#history.checkEpoch(copy, end);
      copy.checkedEpoch = copy.leaderEpoch;
      copy.isComparing = copy.lastRecord !== undefined;
    }
  }

  #getOrCreateCopy(clusterId: string, { name: topic, id: topicId }: KafkaTopic, partition: number): PartitionCopy {
    const known = this.#copies.get(`${topic} ${partition}`);
    if (known !== undefined && this.#history.isSameTopic(topic, known, { clusterId, topicId })) return known;
    const copy = new PartitionCopy(this.#context, { topic, partition, topicId, clusterId, target: this.#targetName(topic) ?? topic });
    if (known !== undefined || !this.#history.isSameTopic(topic, copy.stored, copy)) copy.jumpTo(0);
    this.#copies.set(`${topic} ${partition}`, copy);
    return copy;
  }

  /**
   * Creates or updates the target topics. A topic gets its settings before its first record, so that a default retention cannot delete old
   * records.
   */
  async #ensureTopics(topics: readonly KafkaTopic[]): Promise<void> {
    const { config, clock, destination, log } = this.#context;
    const dueMs = clock.monotonicMs() - 1_000 * config['sync.topic.configs.interval.seconds'];
    const due = topics.filter(({ name, id, partitions }) => {
      const ensured = this.#ensured.get(name);
      return ensured === undefined || ensured.id !== id || ensured.partitions < partitions.length || ensured.atMs <= dueMs;
    });
    if (destination === undefined || due.length === 0) return;
    const names = config['sync.topic.configs.enabled'] ? due.map(({ name }) => name) : [];
    const all = await this.#fetchConfigs(names, 'own');
    const inherited = await this.#fetchConfigs(names, 'inherited');
    const isCopied = createNameFilter(['.*'], config['config.properties.exclude']);
    const replicas = config['replication.factor'] > 0 ? config['replication.factor'] : undefined;
    for (const { name, id, partitions } of due) {
      const configs = Object.fromEntries(Object.entries(all.get(name) ?? {}).filter(([key]) => isCopied(key)));
      const longer = Object.entries(inherited.get(name) ?? {}).filter(([key, value]) => isCopied(key) && keepsMore(key, value));
      const defaults = Object.fromEntries(longer);
      const topic = this.#targetName(name) ?? name;
      const refused = await destination.ensureTopic({ name: topic, partitions: partitions.length, replicas, configs, defaults });
      if (!this.#ensured.has(name))
        for (const [key, reason] of Object.entries(refused)) log.warn('kafka.setting-refused', { topic, key, reason });
      this.#ensured.set(name, { partitions: partitions.length, id, atMs: clock.monotonicMs() });
    }
  }

  /** Returns each topic's own settings, or those that it has from its brokers. @throws ConnectorError if the user may not see them */
  async #fetchConfigs(topics: readonly string[], which: 'own' | 'inherited'): Promise<Map<string, RawConfig>> {
    const results = topics.length === 0 ? [] : await this.#cluster.topicConfigs(topics, which);
    const configs = new Map<string, RawConfig>();
    for (const [at, topic] of topics.entries()) {
      const result = results[at] ?? {};
      if (result instanceof Error)
        throw refusalError(this.#context.config, result, `the settings of ${topic}`, 'sync.topic.configs.enabled=false');
      configs.set(topic, result);
    }
    return configs;
  }

  /**
   * Chooses the offset for partitions that have none, or whose offset is out of range. @throws ConnectorError if one is past the log's end
   */
  async #findOffsets(broker: number, copies: readonly PartitionCopy[], positionBatches: SourceBatch[]): Promise<void> {
    const { config } = this.#context;
    const starts = await this.#cluster.offsets(broker, copies, 'start');
    const ends = await this.#cluster.offsets(broker, copies, 'stable');
    for (const [at, copy] of copies.entries()) {
      const { topic, partition, offset } = copy;
      const start = starts[at];
      const end = ends[at];
      if (typeof start !== 'number' || typeof end !== 'number') continue;
      if (offset !== undefined && offset > end)
        throw new ConnectorError(
          `${describeCluster(config)} ends ${topic}-${partition} at the offset ${end}, but ${offset} was reached before. It has lost records, ` +
            "or is another cluster. Compare the two, and set the connector's offset for this partition.",
        );
      if (offset !== undefined && offset < start) this.#history.reportTrimmed(copy, offset, start);
      const isLatest = offset === undefined && config['source.consumer.auto.offset.reset'] === 'latest';
      positionBatches.push(copy.moveTo(isLatest ? end : Math.max(start, offset ?? 0)));
      copy.isOutOfRange = false;
    }
  }
}

function isReady(copy: PartitionCopy): boolean {
  return copy.leader >= 0 && copy.checkedEpoch === copy.leaderEpoch && !needsOffset(copy);
}

function needsOffset({ offset, isOutOfRange }: PartitionCopy): boolean {
  return offset === undefined || isOutOfRange;
}

const DEFAULT_RETENTION_MS = 7 * 86_400_000;

/** Whether a default of the other cluster's brokers keeps records that a topic here would otherwise delete. */
function keepsMore(key: string, value: string): boolean {
  if (key === 'cleanup.policy') return !value.includes('delete');
  return key === 'retention.ms' && (Number(value) < 0 || Number(value) > DEFAULT_RETENTION_MS);
}
