/**
 * The operations that enforce the rate and concurrency limits of queue groups, at a group's coordinator and between brokers
 * (ADR 43).
 */
import { must } from '../../../base/assert.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { isInternal } from '../../../base/internal-topics.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { GroupCoordinators } from '../../../broker/coordinators/groups/coordinators.ts';
import { type Call, withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { awaitMetadata } from '../../../broker/operations/decisions.ts';
import { failureOf } from '../../../broker/operations/failures.ts';
import { checkNamedGroup } from '../../../broker/operations/groups/group-input.ts';
import { findLeader } from '../../../broker/operations/leaders.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { until } from '../../../broker/time/image-wait.ts';
import type { ShareTerm } from '../../../coordinator/group/share/coordinator.ts';
import { numberOf, type PartitionKey, partitionKey, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import type { TopicImage } from '../../../metadata/image.ts';
import { metadataVersionOf } from '../../../queue/fence.ts';
import type { QueueHost } from '../host.ts';
import { type CountLocks, GroupLimiter } from '../limits/group-limiter.ts';
import { type LimitPeer, type LockReport, PERMIT_MS, type Sender } from '../limits/protocol.ts';

/**
 * The timeouts for counting a group's locks. A leader waits up to COUNT_MS for a slow partition, and then answers with the counts of its
 * other partitions. The coordinator waits a little longer for that answer, COUNT_CALL_MS.
 */
const COUNT_MS = 1_500;
const COUNT_CALL_MS = 2_000;

/** What is needed to enforce the rate and concurrency limits of queue groups, on this broker and with others. */
export interface LimitContext {
  readonly broker: BrokerContext;
  readonly coordinators: GroupCoordinators;
  readonly host: () => QueueHost;
  readonly others: { limitPeer(broker: BrokerId): LimitPeer };
}

/**
 * The enforcer of one group's limits, with the group's settings (`configs`) and a summary of its partitions (`layout`) when it was last
 * restarted. A change of either restarts it.
 */
interface LimiterEntry {
  readonly limiter: GroupLimiter;
  readonly configs: unknown;
  readonly layout: string;
}

/**
 * Serves the calls between brokers about queue limits. As a coordinator, it keeps a {@link GroupLimiter} for each group and term, and
 * restarts it when the group's settings or partitions change. As a partition's leader, it answers lock counts.
 */
export class LimitOperations implements LimitPeer {
  readonly #context: LimitContext;
  /**
   * The limiters of each coordinator term, by group id. Only groups with settings keep an entry, and the controller bounds their number.
   */
  readonly #terms = new WeakMap<ShareTerm, Map<string, LimiterEntry>>();
  readonly #stopping = new AbortController();
  #unsubscribe: (() => void) | undefined;

  constructor(context: LimitContext) {
    this.#context = context;
  }

  start(): void {
    const { broker, host } = this.#context;
    let known = broker.metadata.image.groupConfigs;
    this.#unsubscribe = broker.metadata.subscribe(({ image: { groupConfigs } }) => {
      if (groupConfigs !== known) host().settingsChanged();
      known = groupConfigs;
    });
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#stopping.abort();
  }

  /** @throws COORDINATOR_NOT_AVAILABLE. */
  coordinatorOf(groupId: string): LimitPeer {
    return this.#peer(this.#context.coordinators.found(groupId, '').brokerId);
  }

  /**
   * Resolves once the group's limits, as of `metadataIndex` in the metadata log, are in force at every present and future leader of the
   * group's partitions.
   * @throws GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT.
   */
  async enforce(groupId: string, metadataIndex: number, call: Call): Promise<{ readonly hasNoQueue: boolean }> {
    const { broker, coordinators } = this.#context;
    broker.authorizer.require(call.caller, 'alter-group-configs', groupId);
    checkNamedGroup(groupId);
    return withCallTimeout(broker, call, `enforcing the limits of group ${groupId}`, async ({ signal }) => {
      await awaitMetadata(broker, metadataIndex, signal);
      if (this.#limitsOf(groupId) === undefined) return { hasNoQueue: false };
      const topics = await coordinators.of(groupId).read(({ shareGroups }) => shareGroups?.get(groupId)?.topics ?? []);
      const partitions = partitionsOf(this.#existing(topics));
      let missing = partitions.length;
      await this.#counterOf(groupId)(partitions, true, (reports) => {
        missing -= reports.length;
      });
      if (missing > 0) throw new FlotillaError('NOT_LEADER_OR_FOLLOWER', `${missing} of the group's partitions did not answer.`);
      return { hasNoQueue: partitions.length === 0 };
    }).catch((error: unknown) => {
      throw coordinators.redirected(groupId, error);
    });
  }

  takePermits: LimitPeer['takePermits'] = async (request, signal) => {
    const { broker, coordinators } = this.#context;
    const { groupId, brokerId, reports } = request;
    const asking = reports.flatMap(({ partition, wanted }) => (wanted > 0 ? partition : []));
    await this.#admit(request, asking, signal);
    const { starting } = this.#limiterOf(groupId);
    if (starting !== undefined)
      await withTimeout(broker.environment, PERMIT_MS / 2, signal, 'a count', () => starting).catch(this.#failure);
    signal.throwIfAborted();
    const response = this.#limiterOf(groupId).take(brokerId, request);
    // Confirms that this broker is still the coordinator before the permits are handed out. Any later coordinator then counts the group's
    // locks after this request, so its count either includes the locks from these permits or voids the permits.
    if (response.permits.some((permits) => permits > 0)) await coordinators.of(groupId).confirmed();
    return response;
  };

  awaitTurns: LimitPeer['awaitTurns'] = async (request, signal) => {
    await this.#admit(request, request.partitions, signal);
    return this.#limiterOf(request.groupId).awaitTurns(request.brokerId, request.partitions, signal);
  };

  countLocks: LimitPeer['countLocks'] = async (request, signal) => {
    const { broker, host } = this.#context;
    await this.#reached(request.metadataVersion, signal);
    checkNamedGroup(request.groupId);
    const reports: LockReport[] = [];
    const count = async (key: string, own: AbortSignal) => {
      const { topicId, partition } = parsePartitionKey(key);
      const led = broker.partitions.find(topicId, partition);
      reports.push(await (led.isMirror ? countMirror(host(), led, own) : host().of(led).countLocks(request, own)));
    };
    const counts = request.partitions.map((key) => withTimeout(broker.environment, COUNT_MS, signal, 'a count', (own) => count(key, own)));
    await Promise.all(counts.map((each) => each.catch(this.#failure)));
    return { reports: [...reports] };
  };

  /**
   * Waits for the sender's metadata version, and registers the partitions' topics with the group. A worker can take records without a
   * heartbeat, and the next coordinator must know to count its topic too.
   */
  async #admit({ groupId, metadataVersion }: Sender, partitions: readonly string[], signal: AbortSignal): Promise<void> {
    const { broker, coordinators } = this.#context;
    checkNamedGroup(groupId);
    await this.#reached(metadataVersion, signal);
    const { share } = coordinators.of(groupId);
    const topics = new Set(partitions.flatMap((key) => broker.metadata.image.topics.get(parsePartitionKey(key).topicId)?.name ?? []));
    for (const topic of share.topicsOf(groupId)) topics.delete(topic);
    if (topics.size > 0) await share.register(groupId, [...topics], false);
  }

  /** @throws NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS. */
  #limiterOf(groupId: string): GroupLimiter {
    const { environment, metadata } = this.#context.broker;
    const { share } = this.#context.coordinators.of(groupId);
    const term = must(share.term, 'an active coordinator has a term');
    const groups = this.#terms.get(term) ?? new Map<string, LimiterEntry>();
    const { groupConfigs } = metadata.image;
    const topics = this.#existing(share.topicsOf(groupId));
    const known = groups.get(groupId);
    const configs = groupConfigs.get(groupId);
    const layout = layoutOf(topics);
    // Reuses the limiter only if the settings are the same object, not merely equal. The limit may have been removed and set again, and
    // locks taken in between have no permits, so they must be counted again.
    if (known !== undefined && known.configs === configs && known.layout === layout) return known.limiter;
    for (const other of groups.keys()) if (!groupConfigs.has(other)) groups.delete(other);
    const lastPermitMs = term.inherited?.has(groupId) ? term.sinceMs : Number.NEGATIVE_INFINITY;
    const limiter = known?.limiter ?? new GroupLimiter(environment, this.#counterOf(groupId), lastPermitMs);
    this.#terms.set(term, groups.set(groupId, { limiter, configs, layout }));
    limiter.restart(this.#limitsOf(groupId), partitionsOf(topics));
    return limiter;
  }

  #counterOf(groupId: string): CountLocks {
    return async (all, fences, counted) => {
      const { environment, metadata } = this.#context.broker;
      const { signal } = this.#stopping;
      const byLeader = Map.groupBy(all, (key) => this.#leaderOf(key));
      const calls = Array.from(byLeader, async ([leader, partitions]) => {
        if (leader === undefined || signal.aborted) return;
        const request = { groupId, metadataVersion: metadataVersionOf(metadata.image), partitions, fences };
        counted(
          (await withTimeout(environment, COUNT_CALL_MS, signal, 'a count', (own) => this.#peer(leader).countLocks(request, own))).reports,
        );
      });
      await Promise.all(calls.map((call) => call.catch(this.#failure)));
    };
  }

  #leaderOf(key: string): BrokerId | undefined {
    const { broker } = this.#context;
    try {
      return findLeader(broker, parsePartitionKey(key), { forwarded: false }).there ?? broker.config.nodeId;
    } catch (error) {
      if (error instanceof FlotillaError) return undefined;
      throw error;
    }
  }

  #peer(brokerId: BrokerId): LimitPeer {
    return brokerId === this.#context.broker.config.nodeId ? this : this.#context.others.limitPeer(brokerId);
  }

  #limitsOf(groupId: string) {
    return this.#context.host().context.settingsOf(groupId).limits;
  }

  #existing(names: readonly string[]): TopicImage[] {
    const { topicIds, topics } = this.#context.broker.metadata.image;
    return names.flatMap((name) => (isInternal(name) ? [] : (topicIds.get(name) ?? []))).flatMap((topicId) => topics.get(topicId) ?? []);
  }

  #reached(version: number, signal: AbortSignal): Promise<void> {
    return until(this.#context.broker.metadata, (image) => metadataVersionOf(image) >= version, signal);
  }

  readonly #failure = (error: unknown): FlotillaError => failureOf(this.#context.broker, error);
}

/**
 * Reports zero locks for a mirror (a read-only copy of another cluster's partition), because its locks belong to workers of the source
 * cluster. The group may already be working on other topics that have been promoted, and must not be blocked by a missing count.
 */
async function countMirror(host: QueueHost, partition: Partition, signal: AbortSignal): Promise<LockReport> {
  await partition.replica.readIndex(signal);
  if (!partition.isMirror) throw partition.state.notLeader(`${partition.topic} is being promoted`);
  return host.viewOf(partition).permitClients.reportOf(partition, 0, 0);
}

function parsePartitionKey(key: string) {
  return { topicId: topicOf(key as PartitionKey), partition: numberOf(key as PartitionKey) };
}

function partitionsOf(topics: readonly TopicImage[]): string[] {
  return topics.flatMap(({ topicId, partitions }) => partitions.map(({ partition }) => partitionKey(topicId, partition)));
}

/**
 * Returns a fingerprint that changes if a partition is added or removed, or is recovered from one replica, which may bring back old locks.
 */
function layoutOf(topics: readonly TopicImage[]): string {
  return topics.map(({ topicId, partitions }) => `${topicId}${partitions.reduce((sum, each) => sum + 1 + each.groupGeneration, 0)}`).join();
}
