/**
 * The cluster's topics as one caller may use them. The worker calls the brokers with its own login, so the caller is checked here first.
 */

import type { Rights } from '../../admin/rights.ts';
import { readBatches, resolveRanges, sampleRecords } from '../../admin/scans.ts';
import { abortable } from '../../base/abort.ts';
import { concurrently } from '../../base/concurrently.ts';
import { FlotillaError } from '../../base/errors.ts';
import { nextTurn } from '../../streams/runtime/wakeup.ts';
import type { Catalog, Owner } from '../catalog/catalog.ts';
import type { Registry } from '../formats/layout.ts';
import type { Authorizer, NewRecord, NewTopic, TopicFacts, Topics } from '../statements/context.ts';
import type { TopicListing } from './calls.ts';
import { refuseHidden } from './rights.ts';
import { type ClusterTopics, namesByUpperCase } from './topics.ts';
import { visibleCatalog } from './visible.ts';

const CHECKS_AT_ONCE = 32;

const RECORDS_PER_TURN = 2_000;

const RECORDS_AT_ONCE = 10_000;

/** How many partitions `oldestRecords` reads, and how many offsets of each. */
const OLDEST_PARTITIONS = 16;
const OLDEST_OFFSETS = 16;

/** The cluster's topics as the caller of one call may use them. It lives as long as that call, whose signal aborts its requests. */
export class CallerTopics implements Topics, Authorizer {
  readonly rights: Rights;
  readonly #cluster: ClusterTopics;
  readonly #signal: AbortSignal;
  readonly #trustsKnown: boolean;
  #registry: Registry | undefined;

  /** @param trustsKnown True if `describe` may use the cached list of topics instead of asking the brokers. */
  constructor(cluster: ClusterTopics, caller: Owner, signal: AbortSignal, trustsKnown = false) {
    this.rights = cluster.rightsOf(caller);
    this.#cluster = cluster;
    this.#signal = signal;
    this.#trustsKnown = trustsKnown;
  }

  get registry(): Registry {
    this.#registry ??= this.rights.registry(this.#signal);
    return this.#registry;
  }

  async require(operation: 'describe' | 'read' | 'write' | 'delete', topic: string): Promise<void> {
    refuseHidden(topic);
    await this.rights.require(operation, 'topic', topic, this.#signal);
    // Deleting a topic also deletes its subjects, for which a broker would require `alter-configs`.
    if (operation === 'delete' && (await this.#cluster.subjectsOf(topic, this.#signal)).length > 0)
      await this.rights.require('alter-configs', 'topic', topic, this.#signal);
  }

  async describe(topic: string): Promise<TopicFacts | undefined> {
    await this.require('describe', topic);
    const listed = this.#trustsKnown ? this.#cluster.known.get(topic) : undefined;
    return listed ?? (await this.#cluster.list(this.#signal)).get(topic);
  }

  async idsOf(names: readonly string[]): Promise<Record<string, string>> {
    const topics = await this.#cluster.site.client.admin.listTopics({ names: [...new Set(names)], signal: this.#signal });
    return Object.fromEntries(topics.map(({ name, topicId }) => [name, topicId]));
  }

  async cleanupPolicyOf(name: string): Promise<string> {
    const [topic] = await this.#cluster.site.client.admin.listTopics({ names: [name], signal: this.#signal });
    return topic?.configs['cleanup.policy'] ?? 'delete';
  }

  async create(topic: NewTopic): Promise<void> {
    const signal = this.#signal;
    if ((await this.describe(topic.name)) !== undefined) return;
    if (!(await this.rights.allows('create', 'cluster', undefined, signal)))
      await this.rights.require('create', 'topic', topic.name, signal);
    await this.#cluster.site.client.admin.createTopic({ ...topic, ifNotExists: true }, { signal });
  }

  async send(topic: string, records: readonly NewRecord[]): Promise<void> {
    for (let at = 0; at < records.length; at += RECORDS_AT_ONCE) {
      await this.require('write', topic);
      await abortable(Promise.all(records.slice(at, at + RECORDS_AT_ONCE).map((record) => this.write(topic, record))), this.#signal);
    }
  }

  /** Writes a record without checking the caller's rights. */
  async write(topic: string, record: NewRecord): Promise<void> {
    // Adds an offset, which makes the producer treat the record as copied from a topic. For a new record, it would reject a timestamp that
    // does not look like milliseconds.
    const read = { ...record, offset: 0 };
    await this.#cluster.producer.send(topic, read);
  }

  async names(): Promise<string[]> {
    return (await this.listed()).map(({ name }) => name);
  }

  /** Returns the topics that the caller may describe, sorted by name. */
  async listed(): Promise<TopicListing[]> {
    const listing = await this.#cluster.list(this.#signal);
    const visible = await this.allowed('describe', listing.keys());
    return [...listing.values()].filter(({ name }) => visible.has(name)).sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Returns those of the topics on which the caller has the right. */
  async allowed(operation: 'describe' | 'read' | 'write', topics: Iterable<string>): Promise<Set<string>> {
    const allowed = new Set<string>();
    await concurrently([...new Set(topics)], CHECKS_AT_ONCE, async (topic) => {
      if (await this.rights.allows(operation, 'topic', topic, this.#signal)) allowed.add(topic);
    });
    return allowed;
  }

  async topicsNamed(name: string): Promise<readonly string[]> {
    const known = this.#trustsKnown ? this.#cluster.knownAs(name) : undefined;
    return known ?? namesByUpperCase(await this.#cluster.list(this.#signal)).get(name.toUpperCase()) ?? [];
  }

  allows(user: Owner, operation: 'describe' | 'read' | 'write', topic: string): Promise<boolean> {
    return this.#cluster.rightsOf(user).allows(operation, 'topic', topic, this.#signal);
  }

  visibleTo(caller: Owner, catalog: Catalog): Promise<Catalog> {
    return visibleCatalog(catalog, caller, this);
  }

  async isBeyondWorker(topic: string): Promise<boolean> {
    const signal = this.#signal;
    if (!(await this.rights.allows('describe', 'topic', topic, signal))) return false;
    return this.#cluster.site.client.admin.describeTopic(topic, { signal }).then(
      () => false,
      (error: unknown) => error instanceof FlotillaError && error.code === 'TOPIC_AUTHORIZATION_FAILED',
    );
  }

  requireAdministrator(): Promise<void> {
    return this.rights.require('alter', 'cluster', undefined, this.#signal);
  }

  async estimateRecords(topic: string): Promise<number> {
    await this.require('read', topic);
    const ranges = await resolveRanges(this.#cluster.site.client, topic, this.#cluster.partitionsOf(topic), {}, this.#signal);
    return ranges.reduce((count, { from, to }) => count + Math.max(0, to - from), 0);
  }

  async offsetRanges(topic: string): Promise<{ from: number; to: number }[]> {
    const { partitions = 0 } = (await this.describe(topic)) ?? {};
    const { admin } = this.#cluster.site.client;
    const offsetsAt = (at: 'beginning' | 'end') =>
      admin.listOffsets(
        Array.from({ length: partitions }, (_, partition) => ({ topic, partition, at })),
        { signal: this.#signal, isolation: 'read_uncommitted' },
      );
    const starts = await offsetsAt('beginning');
    return (await offsetsAt('end')).map((to, partition) => ({ from: starts[partition] ?? 0, to: to ?? 0 }));
  }

  async *scan(topic: string) {
    await this.require('read', topic);
    const { client, environment } = this.#cluster.site;
    const ranges = await resolveRanges(client, topic, this.#cluster.partitionsOf(topic), {}, this.#signal);
    for await (const { records } of readBatches(client, topic, ranges, this.#signal)) {
      for (let at = 0; at < records.length; at += RECORDS_PER_TURN) {
        yield records.slice(at, at + RECORDS_PER_TURN);
        await nextTurn(environment);
      }
    }
  }

  async *oldestRecords(topic: string) {
    await this.require('read', topic);
    const { client } = this.#cluster.site;
    const ranges = await resolveRanges(client, topic, this.#cluster.partitionsOf(topic), {}, this.#signal);
    const trimmed = ranges.filter(({ from }) => from > 0).slice(0, OLDEST_PARTITIONS);
    const heads = trimmed.map((range) => ({ ...range, to: Math.min(range.to, range.from + OLDEST_OFFSETS) }));
    yield* readBatches(client, topic, heads, this.#signal);
  }

  async sample(topic: string) {
    await this.require('read', topic);
    if (!this.#cluster.known.has(topic)) await this.#cluster.list(this.#signal);
    return sampleRecords(this.#cluster.site.client, topic, this.#cluster.partitionsOf(topic), this.#signal);
  }
}
