/** Gives the topics of a source's tables the settings that keep their rows. ADR 56 has the reasons. */
import { abortError } from '../../../base/abort.ts';
import { FlotillaError, sentenceOf } from '../../../base/errors.ts';
import { pause } from '../../../base/pause.ts';
import { Semaphore } from '../../../base/semaphore.ts';
import type { TopicInfo, TopicSpec } from '../../../client/index.ts';
import { isOutage } from '../../api/errors.ts';
import type { TopicStart } from '../../api/resync.ts';
import type { RawConfig } from '../../api/settings.ts';
import { canonicalJson } from '../../cluster/source-offsets.ts';
import { type Attempt, createJobContext } from '../attempt.ts';
import { type Pipeline, withRecordDefaults } from '../pipeline.ts';
import { readTopic } from '../source-topic.ts';
import { hasNoPolicy, isCompacted, keepsRows, type TableRetention, withTableRetention } from './retention.ts';
import { TableRoutes, type TableTopic } from './table-routes.ts';

/** How long the brokers get to learn that a topic takes records without a key again. */
const SPREAD_MS = 1_000;

const isSame = (a: RawConfig, b: RawConfig) => canonicalJson(a) === canonicalJson(b);

/** The topics of one task's tables. They are adjusted before a new kind of record is written, and at each {@link review}. */
export class TableTopics {
  readonly routes: TableRoutes;
  readonly #attempt: Attempt;
  readonly #openPipeline: () => Promise<Pipeline>;
  /** A review and a write must not change one topic at once, or the older knowledge could win. */
  readonly #turn = new Semaphore(1);
  /** The topics that other connectors write too. */
  readonly #shared = new Set<string>();
  /** The topics that the brokers have refused to compact, because they are tiered or have gained partitions. */
  readonly #uncompactable = new Set<string>();
  /** Whether the source has asked for a review, which shows that it resyncs a table whose topic has lost rows. */
  #isReviewed = false;

  constructor(attempt: Attempt, openPipeline: () => Promise<Pipeline>) {
    this.routes = new TableRoutes(attempt, openPipeline);
    this.#attempt = attempt;
    this.#openPipeline = openPipeline;
  }

  /** Adds a table's settings to the spec of a new topic, so that its owner needs no right to change them. */
  completeSpec(spec: TopicSpec): TopicSpec {
    const table = this.routes.topics.get(spec.name);
    if (table === undefined) return spec;
    return { ...spec, configs: withTableRetention((spec.configs ?? {}) as RawConfig, this.#retentionOf(spec.name, table)) };
  }

  /**
   * Adjusts an existing topic to what its records have shown. Call it before each write.
   * @throws FlotillaError TOPIC_AUTHORIZATION_FAILED if compaction would lose rows, and the owner may not turn it off
   */
  async prepare(topic: string): Promise<void> {
    const table = this.routes.topics.get(topic);
    if (!table?.isChanged) return;
    table.isChanged = false;
    await this.#noteSharing(topic);
    await this.#adjust(topic, table);
  }

  /** Implements `ResyncSupport.review`. */
  async review(sourceTopics: readonly string[]): Promise<Map<string, TopicStart>> {
    const { client, signal } = this.#attempt;
    this.#isReviewed = true;
    const routed = new Map<string, string>();
    for (const sourceTopic of sourceTopics) {
      const topic = await this.routes.expect(sourceTopic);
      if (topic !== undefined) routed.set(sourceTopic, topic);
    }
    const names = [...new Set(routed.values())];
    const existing = names.length === 0 ? [] : await client.admin.listTopics({ names, signal });
    const starts = new Map(names.map((topic): [string, TopicStart] => [topic, { topic, topicId: '', start: 0 }]));
    const kept: TopicInfo[] = [];
    for (const found of existing) {
      starts.delete(found.name);
      if (keepsRows(await this.#reviewOne(found))) kept.push(found);
    }
    for (const start of await this.#fetchStarts(kept)) starts.set(start.topic, start);
    const result = new Map<string, TopicStart>();
    for (const [sourceTopic, topic] of routed) {
      const start = starts.get(topic);
      if (start !== undefined) result.set(sourceTopic, start);
    }
    return result;
  }

  /** Returns the topic's own settings afterwards. */
  async #reviewOne({ name: topic, configs }: TopicInfo): Promise<RawConfig> {
    const table = this.routes.topics.get(topic) as TableTopic;
    if (hasNoPolicy(configs) && !table.hasRows && !table.hasChanges) await this.#noteStoredRecords(topic);
    // A router may have brought another connector's records here since the last look.
    if (table.hasRows && !table.sources.has(topic)) await this.#noteSharing(topic);
    const wanted = withTableRetention(configs, this.#retentionOf(topic, table));
    return isSame(wanted, configs) ? configs : this.#adjust(topic, table);
  }

  /** Learns from the first records of a quiet table's topic. With transforms, those do not show what the source has written. */
  async #noteStoredRecords(topic: string): Promise<void> {
    if (this.#attempt.resolved.steps.length > 0) return;
    const pipeline = await this.#openPipeline();
    try {
      const page = await readTopic(this.#attempt, topic, undefined);
      const first = page?.records.find(({ value }) => value !== null);
      if (first === undefined) return;
      const key = await pipeline.converterOf('key').read(topic, first.key);
      const { value } = await pipeline.converterOf('value').read(topic, first.value);
      await this.routes.note(withRecordDefaults({ topic, keySchema: key.schema, key: key.value, value }), topic);
      await this.#noteSharing(topic);
    } catch (error) {
      // If the owner or the converters cannot read the topic, it keeps every record until the table's next change.
      if (isOutage(error) || this.#attempt.signal.aborted) throw error;
    }
  }

  async #noteSharing(topic: string): Promise<void> {
    const others = await this.#attempt.supervisor.otherSources(topic);
    if (others.length > 0) this.#shared.add(topic);
  }

  /** Returns undefined if no record has shown it yet. */
  #retentionOf(topic: string, { sources, hasRows, hasChanges, namesTables }: TableTopic): TableRetention | undefined {
    if (hasChanges || this.#uncompactable.has(topic)) return 'keep';
    if (!hasRows) return undefined;
    const mayClash = !namesTables && (sources.size > 1 || this.#shared.has(topic));
    return mayClash ? 'keep' : 'compact';
  }

  /** Changes a topic's settings if they are not the right ones. Returns its own settings afterwards. */
  #adjust(topic: string, table: TableTopic): Promise<RawConfig> {
    const { client, signal } = this.#attempt;
    return this.#turn.run(signal, async () => {
      const [found] = await client.admin.listTopics({ names: [topic], signal });
      if (found === undefined) return {};
      let retention = this.#retentionOf(topic, table);
      // Readers take a compacted topic for a whole table, so one that has lost rows is compacted only if a resync follows.
      if (retention === 'compact' && !this.#isReviewed && (await this.#isTrimmed(found))) retention = undefined;
      return this.#change(found, withTableRetention(found.configs, retention));
    });
  }

  async #change(found: TopicInfo, wanted: RawConfig): Promise<RawConfig> {
    const { client, rights, environment, signal } = this.#attempt;
    const { name: topic, configs } = found;
    if (isSame(wanted, configs)) return configs;
    const endsCompaction = isCompacted(configs) && !isCompacted(wanted);
    const { warn } = createJobContext(this.#attempt);
    try {
      await rights.require('alter-configs', 'topic', topic, signal);
      const remove = Object.keys(configs).filter((key) => !(key in wanted));
      await client.admin.alterTopicConfigs(topic, { set: wanted, remove }, { signal });
    } catch (error) {
      if (endsCompaction || isOutage(error) || signal.aborted || !(error instanceof FlotillaError)) throw error;
      if (error.code === 'INVALID_CONFIG' && isCompacted(wanted) && !isCompacted(configs)) {
        this.#uncompactable.add(topic);
        return this.#change(found, withTableRetention(configs, 'keep'));
      }
      warn(`retention ${topic}`, `The topic ${topic} holds a table, but its retention cannot be lifted. ${sentenceOf(error)}`);
      return configs;
    }
    warn(`retention ${topic}`, undefined);
    if (endsCompaction) await pause(environment, SPREAD_MS, signal, abortError);
    return wanted;
  }

  async #isTrimmed(topic: TopicInfo): Promise<boolean> {
    const starts = await this.#fetchStarts([topic]);
    return starts.some(({ start }) => start > 0);
  }

  async #fetchStarts(topics: readonly TopicInfo[]): Promise<TopicStart[]> {
    const { client, signal } = this.#attempt;
    const places = topics.flatMap(({ name, partitions }) =>
      partitions.map((_, partition) => ({ topic: name, partition, at: 'beginning' as const })),
    );
    const offsets = places.length === 0 ? [] : await client.admin.listOffsets(places, { signal });
    const sums = new Map<string, number>();
    for (const [at, { topic }] of places.entries()) sums.set(topic, (sums.get(topic) ?? 0) + (offsets[at] ?? 0));
    return topics.map(({ name, topicId }) => ({ topic: name, topicId, start: sums.get(name) ?? 0 }));
  }
}
