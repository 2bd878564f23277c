/**
 * The client's cache of brokers, topics and leaders. Only one refresh is in flight at a time. Leader hints in errors apply at once, without
 * a refresh. A lagging broker's response cannot bring back an older leader or topic. However, a cluster that is restored from a copy does
 * return to an older state, so older responses are accepted once they have contradicted the cache for {@link TRUSTED_MS}.
 */

import { create } from '@bufbuild/protobuf';
import { forgetOldest } from '../../base/cache.ts';
import { commandLine } from '../../base/command-line.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { NO_TOPIC } from '../../base/internal-topics.ts';
import { Admin, MetadataRequestSchema, type MetadataResponse, type TopicMetadata } from '../../gen/flotilla/v1/admin_pb.ts';
import type { LeaderHint } from '../../gen/flotilla/v1/common_pb.ts';
import { abortable, Deferred, linkSignals, retryDelayMs, sleep, throwIfAborted } from '../wait.ts';
import { AddressRanking } from './address-ranking.ts';
import type { Channels } from './channels.ts';
import { describeFailure, isFromPeer } from './connection-failure.ts';
import { type FailedCall, isDenied, isOtherCluster, throwIfOtherCluster, throwIfUntrusted } from './refusals.ts';

/** How long to retry an unknown topic. A new topic may not have reached the responding broker yet. */
export const UNKNOWN_TOPIC_RETRY_MS = 5_000;
/** The timeout for one broker's response. */
export const METADATA_TIMEOUT_MS = 3_000;
/** If a broker has not responded after this long, the next one is asked as well, and the first response wins. */
export const HEDGE_MS = 250;
/** The minimum time between refreshes, so that a thousand leaderless partitions cause no more requests than one. */
export const REFRESH_INTERVAL_MS = 50;
/**
 * The number of partitions that may be refreshed per {@link REFRESH_INTERVAL_MS}. With more partitions the interval grows. Otherwise the
 * requests would keep a starting broker with ten thousand partitions from opening them.
 */
export const PARTITIONS_PER_INTERVAL = 2_000;
/**
 * How often topics in use are refreshed to detect changes such as new partitions. It grows with the number of partitions, as described at
 * {@link PARTITIONS_PER_INTERVAL}.
 */
export const MAX_AGE_MS = 10_000;
/** The maximum age of the metadata that `freshTopic` returns. It grows with the number of partitions, like {@link MAX_AGE_MS}. */
export const FRESH_MS = 1_000;
/** How long the cache keeps a leader or a topic id while brokers report only an older one. */
export const TRUSTED_MS = 30_000;
/** How many old ids of deleted and recreated topics are remembered. */
const MAX_RETIRED = 1_000;
/** How many deleted topics, and how many denied topics, are remembered. */
const MAX_GONE = 1_000;
/** The maximum number of topics whose log start offsets are remembered. The least recently used topics are evicted. */
export const MAX_STARTS = 1_000;
/**
 * For this long after the client has changed the metadata, its calls require that the broker has applied the change. After that, every
 * broker has applied it or is cut off. The requirement must expire, because a metadata log that was recovered with losses may end before
 * the change.
 */
export const REMEMBERED_CHANGE_MS = 30_000;
/** The API version that this client speaks. */
export const API_VERSION = 1;

/** A partition's leader, as far as the client knows. */
export interface Leader {
  readonly brokerId: number;
  readonly address: string;
  readonly epoch: number;
}

/** The cached metadata of one partition. */
export interface PartitionState {
  readonly partition: number;
  /** The leader's broker id, or 0 if none is known. */
  leader: number;
  leaderEpoch: number;
  readonly replicas: readonly number[];
  /**
   * The monotonic time since which brokers have reported only leader epochs older than the cached one. Undefined if the last report was not
   * older.
   */
  doubtedSinceMs?: number | undefined;
}

/** The cached metadata of one topic. */
export interface TopicState {
  readonly name: string;
  /** The topic id as 16 bytes. */
  readonly topicId: Uint8Array;
  /** The topic id as 32 hex digits. */
  readonly id: string;
  /** The topic's partitions, indexed by partition number. */
  readonly partitions: readonly PartitionState[];
}

export class MetadataCache {
  readonly #environment: Environment;
  readonly #channels: Channels;
  readonly #bootstrap: readonly string[];
  readonly #brokers = new Map<number, string>();
  readonly #topics = new Map<string, TopicState>();
  /** The last known id of each deleted topic, by name. The oldest entries are evicted first. */
  readonly #gone = new Map<string, string>();
  /**
   * The former ids of topics that were deleted and created again. A lagging broker's response must not bring such an id back. The value is
   * the metadata log position of the response that reported the new id. The oldest entries are evicted first.
   */
  readonly #retired = new Map<string, bigint>();
  /** For each cached topic, the lowest position in the metadata log at which it is known to exist, and when a broker last reported it. */
  readonly #seen = new Map<string, { readonly index: bigint; readonly atMs: number }>();
  readonly #onForeign: (address: string, error: FlotillaError) => void;
  /** Topics that this client may not see, according to the last response for each. The oldest entries are evicted first. */
  readonly #denied = new Map<string, FlotillaError>();
  readonly #closing: AbortSignal;
  #clusterId: string | undefined;
  /** The newest metadata change that this client has made: its position in the metadata log, and when the broker confirmed it. */
  #change = { index: 0n, atMs: 0 };
  #inFlight: Promise<void> | undefined;
  #following: Promise<void> | undefined;
  #lastRequestMs = Number.NEGATIVE_INFINITY;
  #lastResponseMs = Number.NEGATIVE_INFINITY;
  /** True while the current refresh has not sent its request yet, so that it will include newly wanted topics. */
  #pausing = false;
  /** The names of uncached topics that callers are waiting for. The next metadata request includes them. */
  readonly #wanted = new Set<string>();
  readonly #listeners = new Set<() => void>();
  /** The highest reported log start offsets, by topic id and then by partition. The most recently used topic is last. */
  readonly #starts = new Map<string, Map<number, number>>();
  readonly #ranking = new AddressRanking(() => [...this.#brokers.values(), ...this.#bootstrap]);

  constructor(
    environment: Environment,
    channels: Channels,
    bootstrap: readonly string[],
    closing: AbortSignal,
    onForeign: (address: string, error: FlotillaError) => void = () => {},
  ) {
    this.#onForeign = onForeign;
    this.#environment = environment;
    this.#channels = channels;
    this.#bootstrap = bootstrap;
    this.#closing = closing;
  }

  /** Records the position of this client's own change in the metadata log. */
  changed(index: bigint): void {
    if (index >= this.changedAt) this.#change = { index, atMs: this.#environment.monotonicMs() };
  }

  /**
   * The metadata log position of this client's last change, which a broker must have applied before it answers. 0 if there is no recent
   * change.
   */
  get changedAt(): bigint {
    const { index, atMs } = this.#change;
    return this.#environment.monotonicMs() - atMs < REMEMBERED_CHANGE_MS ? index : 0n;
  }

  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  /** Calls the listener after each response is applied. Returns a function that unsubscribes. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  cached(topic: string): TopicState | undefined {
    return this.#topics.get(topic);
  }

  /**
   * Records the log start offset that a replica reported. Returns the highest one seen, because a lagging replica may report an old one.
   */
  startsAt({ id }: TopicState, partition: number, reported: number): number {
    const starts = this.#starts.get(id) ?? new Map<number, number>();
    const start = Math.max(reported, starts.get(partition) ?? 0);
    this.#starts.delete(id);
    this.#starts.set(id, starts.set(partition, start));
    forgetOldest(this.#starts, MAX_STARTS);
    return start;
  }

  /**
   * Returns the topic from the cache or the cluster.
   * @throws UNKNOWN_TOPIC_OR_PARTITION after {@link UNKNOWN_TOPIC_RETRY_MS}, or TOPIC_AUTHORIZATION_FAILED at once
   */
  async topic(name: string, signal?: AbortSignal): Promise<TopicState> {
    const cached = this.#topics.get(name);
    if (cached) return cached;
    const deadline = this.#environment.monotonicMs() + UNKNOWN_TOPIC_RETRY_MS;
    for (let attempt = 1; ; attempt++) {
      throwIfAborted(signal);
      this.#wanted.add(name);
      await abortable(this.refresh(), signal);
      const topic = this.#topics.get(name);
      if (topic) return topic;
      const denial = this.#denied.get(name);
      if (denial !== undefined) throw denial;
      if (this.#environment.monotonicMs() >= deadline) {
        this.#wanted.delete(name);
        throw new FlotillaError(
          'UNKNOWN_TOPIC_OR_PARTITION',
          `Topic '${name}' does not exist. Create it with client.admin.createTopic({ name: '${name}' }) or '${commandLine`flotilla topic create ${name}`}'.`,
        );
      }
      await sleep(this.#environment, retryDelayMs(attempt, this.#environment), signal);
    }
  }

  /**
   * Like {@link topic}, but first refreshes a cache that is older than {@link FRESH_MS}, or than this client's last change. An idle client
   * refreshes nothing by itself.
   */
  async freshTopic(name: string, signal?: AbortSignal): Promise<TopicState> {
    const isOld = this.#environment.monotonicMs() - this.#lastResponseMs > FRESH_MS * this.#size;
    const precedesChange = this.changedAt > 0n && this.#change.atMs >= this.#lastResponseMs;
    if ((isOld || precedesChange) && this.#topics.has(name)) await abortable(this.refresh().catch(throwIfOtherCluster), signal);
    return this.topic(name, signal);
  }

  /** Like {@link topic}, but asks the cluster if the cached topic lacks the partition. It may have been added since. */
  async topicWith(name: string, partition: number, signal?: AbortSignal): Promise<TopicState> {
    const known = await this.topic(name, signal);
    if (known.partitions[partition] !== undefined) return known;
    this.#wanted.add(name);
    await abortable(this.refresh(), signal);
    const topic = await this.topic(name, signal);
    if (topic.partitions[partition] === undefined) throw noSuchPartition(topic, partition);
    return topic;
  }

  /** Returns the cached leader, or undefined if none is known. */
  leader(topic: string, partition: number): Leader | undefined {
    const state = this.#topics.get(topic)?.partitions[partition];
    if (!state || state.leader === 0) return undefined;
    const address = this.#brokers.get(state.leader);
    return address === undefined ? undefined : { brokerId: state.leader, address, epoch: state.leaderEpoch };
  }

  addressOf(brokerId: number): string | undefined {
    return this.#brokers.get(brokerId);
  }

  /** Returns the broker that advertises this address. */
  brokerAt(address: string): number | undefined {
    for (const [brokerId, reported] of this.#brokers) if (reported === address) return brokerId;
    return undefined;
  }

  /** Whether the application listed this address in `bootstrap`. */
  isBootstrap(address: string): boolean {
    return this.#bootstrap.includes(address);
  }

  /** Returns the addresses of the partition's replicas, the leader first, for requests that any replica can answer. */
  replicas(topic: string, partition: number): string[] {
    const replicas = this.#topics.get(topic)?.partitions[partition]?.replicas ?? [];
    const addresses = replicas.flatMap((brokerId) => this.#brokers.get(brokerId) ?? []);
    const leader = this.leader(topic, partition)?.address;
    return leader === undefined ? addresses : [leader, ...addresses.filter((address) => address !== leader)];
  }

  /** Applies the leader hint of a NOT_LEADER_OR_FOLLOWER error. Returns false if the hint has no new, usable information. */
  applyHint(topic: string, partition: number, hint: LeaderHint): boolean {
    const state = this.#topics.get(topic)?.partitions[partition];
    if (!state || hint.brokerId === 0 || hint.leaderEpoch < state.leaderEpoch) return false;
    const isNewer = hint.leaderEpoch > state.leaderEpoch || hint.brokerId !== state.leader;
    if (hint.address !== '') this.#brokers.set(hint.brokerId, hint.address);
    state.leader = hint.brokerId;
    state.leaderEpoch = hint.leaderEpoch;
    if (state.doubtedSinceMs !== undefined) state.doubtedSinceMs = undefined;
    return isNewer && this.#brokers.has(hint.brokerId);
  }

  /**
   * Returns the addresses to try, in the order of {@link AddressRanking.ofOwnCluster}. Bootstrap addresses are included, because the only
   * broker left in the metadata may be cut off from the others and know no other address.
   */
  addresses(): string[] {
    return this.#ranking.ofOwnCluster();
  }

  /** Like {@link addresses}, but starts with the address that last answered a call. */
  addressesForCalls(): string[] {
    return this.#ranking.forCalls();
  }

  /** Records that this address answered a call. */
  respondedAt(address: string): void {
    this.#ranking.callAnswered(address);
  }

  /** Records that a call to this address failed. If there was no response, later calls try the others first. */
  failedAt(address: string, error: unknown): void {
    if (!isFromPeer(error)) this.#ranking.callUnanswered(address);
  }

  /** Refreshes the cached topics from a broker that has reported a change. Another broker might not know of it yet. */
  refreshFrom(address: string): void {
    this.#requestTopics(address, [...this.#topics.keys()], this.#closing).catch(() => {});
  }

  /**
   * Refreshes all known and wanted topics from any broker. Concurrent callers share one refresh.
   * @throws BROKER_NOT_AVAILABLE if no broker responds
   */
  refresh(): Promise<void> {
    if (this.#inFlight === undefined) return this.#begin();
    if (this.#wanted.size === 0 || this.#pausing) return this.#inFlight;
    // The refresh in flight does not include the newly wanted topics. Schedule one more after it, which all callers until then share.
    this.#following ??= this.#inFlight
      .catch(() => {})
      .then(() => {
        this.#following = undefined;
        return this.#inFlight ?? this.#begin();
      });
    return this.#following;
  }

  #begin(): Promise<void> {
    this.#inFlight = this.#pause()
      .then(() => this.#refresh())
      .finally(() => {
        this.#inFlight = undefined;
      });
    return this.#inFlight;
  }

  /** Starts a refresh if the cache is old. The cache is kept if no broker responds. */
  keepFresh(): void {
    const ageMs = this.#environment.monotonicMs() - this.#lastRequestMs;
    if (this.#inFlight === undefined && ageMs >= MAX_AGE_MS * this.#size) this.#begin().catch(() => {});
  }

  /** The factor by which intervals grow with the number of partitions. At least 1. */
  get #size(): number {
    let partitions = 0;
    for (const topic of this.#topics.values()) partitions += topic.partitions.length;
    return Math.max(1, partitions / PARTITIONS_PER_INTERVAL);
  }

  async #pause(): Promise<void> {
    const leftMs = this.#lastRequestMs + REFRESH_INTERVAL_MS * this.#size - this.#environment.monotonicMs();
    if (leftMs <= 0) return;
    this.#pausing = true;
    await sleep(this.#environment, leftMs, this.#closing).finally(() => {
      this.#pausing = false;
    });
  }

  /**
   * Asks the brokers for metadata in turn. The next broker is asked as soon as the previous one fails or is silent for HEDGE_MS, so that a
   * hung broker costs little time.
   */
  async #refresh(): Promise<void> {
    this.#lastRequestMs = this.#environment.monotonicMs();
    this.#ranking.probeUnresponsive((address) => this.#requestTopics(address, [], this.#closing));
    const topics = [...new Set([...this.#topics.keys(), ...this.#wanted])];
    this.#wanted.clear();
    const done = new AbortController();
    const { signal, release } = linkSignals(this.#closing, done.signal);
    const answered = new Deferred<true>();
    answered.promise.catch(() => {});
    const failures: FailedCall[] = [];
    const requests: Promise<void>[] = [];
    try {
      for (const address of this.#ranking.all()) {
        throwIfAborted(this.#closing);
        const pending = this.#requestTopics(address, topics, signal).then(
          () => {
            this.#lastResponseMs = this.#environment.monotonicMs();
            answered.resolve(true);
          },
          (error: unknown) => {
            if (isFatal(error)) answered.reject(error);
            else failures.push({ address, error });
          },
        );
        requests.push(pending);
        const silent = sleep(this.#environment, HEDGE_MS, signal).then(
          () => this.#ranking.markUnresponsive(address),
          () => {},
        );
        if ((await Promise.race([answered.promise, pending, silent])) === true) return;
      }
      if ((await Promise.race([answered.promise, Promise.all(requests)])) === true) return;
    } finally {
      done.abort();
      release();
    }
    throwIfAborted(this.#closing);
    throwIfUntrusted(failures, this.#channels);
    const reasons = failures.map(({ address, error }) => describeFailure(address, error));
    throw new FlotillaError('BROKER_NOT_AVAILABLE', `No broker answered. ${reasons.join(' ')} Check that the cluster is running.`);
  }

  async #requestTopics(address: string, topics: readonly string[], signal: AbortSignal): Promise<void> {
    try {
      const response = await this.fetchFrom(address, topics, signal);
      // Drop the response if another broker has answered first.
      if (signal.aborted) return;
      this.apply(response, topics);
      this.#ranking.metadataReceived(address);
    } catch (error) {
      if (isOtherCluster(error) && !this.#ranking.isForeign(address)) {
        this.#ranking.markForeign(address);
        this.#onForeign(address, error);
      }
      if (!signal.aborted && !isDenied(error)) this.#ranking.markUnresponsive(address);
      throw error;
    }
  }

  /** Asks one broker without updating the cache. If `topics` is empty, it sends an invalid topic name to get only the brokers. */
  fetchFrom(address: string, topics: readonly string[], signal?: AbortSignal): Promise<MetadataResponse> {
    const request = create(MetadataRequestSchema, { topics: topics.length === 0 ? [NO_TOPIC] : [...topics] });
    return this.#channels.get(address).unary(Admin.method.metadata, request, { timeoutMs: METADATA_TIMEOUT_MS, signal });
  }

  /** Applies a broker's response about `topics` to the cache. */
  apply(response: MetadataResponse, topics: readonly string[]): void {
    if (response.apiVersion !== 0 && response.apiVersion < API_VERSION) {
      throw new FlotillaError(
        'UNSUPPORTED_VERSION',
        `The broker speaks API version ${response.apiVersion}, but this client needs ${API_VERSION}. Upgrade the brokers.`,
      );
    }
    if (response.clusterId !== '') {
      if (this.#clusterId !== undefined && this.#clusterId !== response.clusterId) {
        throw new FlotillaError(
          'INCONSISTENT_CLUSTER_ID',
          `The broker belongs to cluster ${response.clusterId}, not ${this.#clusterId}. Check the bootstrap list.`,
        );
      }
      this.#clusterId = response.clusterId;
    }
    for (const { brokerId, address } of response.brokers) {
      // The address is empty if the broker has not registered since the cluster moved.
      if (address === '') this.#brokers.delete(brokerId);
      else this.#brokers.set(brokerId, address);
    }
    const { metadataIndex } = response;
    const answered = new Set<string>();
    for (const topic of response.topics) {
      this.#recordDenial(topic);
      if (topic.error === undefined && topic.partitions.length > 0 && this.#cacheTopic(topic, metadataIndex)) answered.add(topic.name);
    }
    for (const name of topics) if (!answered.has(name)) this.#remove(name, metadataIndex);
    this.#channels.retain(new Set([...this.#brokers.values(), ...this.#bootstrap]));
    for (const listener of this.#listeners) listener();
  }

  #recordDenial({ name, error }: TopicMetadata): void {
    const failure = error && FlotillaError.fromNumber(error.code, error.message);
    this.#denied.delete(name);
    if (isDenied(failure)) this.#denied.set(name, failure);
    forgetOldest(this.#denied, MAX_GONE);
  }

  /**
   * Caches a topic from a response at metadata log position `index`. Returns false, and ignores it, if the topic has since been recreated.
   */
  #cacheTopic(topic: TopicMetadata, index: bigint): boolean {
    const { name } = topic;
    const id = topic.topicId.toHex();
    const nowMs = this.#environment.monotonicMs();
    const known = this.#topics.get(name);
    const seen = this.#seen.get(name);
    const isBehind = seen !== undefined && index < seen.index && nowMs - seen.atMs < TRUSTED_MS;
    if (known?.id !== id && (isBehind || index <= (this.#retired.get(id) ?? -1n))) return false;
    const before = known?.id ?? this.#gone.get(name);
    this.#gone.delete(name);
    this.#retired.delete(id);
    if (before !== undefined && before !== id) {
      this.#starts.delete(before);
      this.#retired.set(before, index);
      forgetOldest(this.#retired, MAX_RETIRED);
    }
    this.#seen.set(name, { index: seen !== undefined && before === id && seen.index < index ? seen.index : index, atMs: nowMs });
    this.#topics.set(name, merge(known, topic, nowMs));
    return true;
  }

  /** Removes a topic that a response did not list, unless the response is from before the topic's creation. */
  #remove(name: string, index: bigint): void {
    const topic = this.#topics.get(name);
    if (topic === undefined || index < (this.#seen.get(name)?.index ?? 0n)) return;
    this.#topics.delete(name);
    this.#seen.delete(name);
    this.#gone.set(name, topic.id);
    forgetOldest(this.#gone, MAX_GONE);
  }
}

export function noSuchPartition({ name, partitions }: TopicState, partition: number): FlotillaError {
  return new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${name}' has partitions 0 to ${partitions.length - 1}, not ${partition}.`);
}

export { NO_TOPIC };

/**
 * Merges a response into a cached topic, keeping the newer leader of each partition. A lagging broker must not restore a deposed leader or
 * remove partitions.
 */
function merge(known: TopicState | undefined, response: TopicMetadata, nowMs: number): TopicState {
  const id = response.topicId.toHex();
  const partitions: PartitionState[] = known?.id === id ? [...known.partitions] : [];
  for (const { partition, leader, leaderEpoch, replicas } of response.partitions) {
    const before = partitions[partition];
    const doubtedSinceMs = before?.doubtedSinceMs ?? nowMs;
    const stale = before !== undefined && before.leaderEpoch > leaderEpoch && nowMs - doubtedSinceMs < TRUSTED_MS;
    partitions[partition] = stale ? { ...before, replicas, doubtedSinceMs } : { partition, leader, leaderEpoch, replicas };
  }
  return { name: response.name, topicId: response.topicId, id, partitions };
}

/** Whether every other broker would return the same error. */
function isFatal(error: unknown): boolean {
  if (isDenied(error)) return true;
  return error instanceof FlotillaError && error.code === 'UNSUPPORTED_VERSION';
}
