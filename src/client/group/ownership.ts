import { create } from '@bufbuild/protobuf';
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { withTimeout } from '../../base/timeout.ts';
import {
  type Assignment,
  FetchOffsetsRequestSchema,
  Groups,
  type TopicPartitions,
  TopicPartitionsSchema,
} from '../../gen/flotilla/v1/group_pb.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { GroupCoordinator } from '../cluster/coordinator.ts';
import { persist } from '../cluster/persist.ts';
import type { Fetcher } from '../consumer/fetcher.ts';
import type { Topic } from '../topics/topic.ts';
import type { OffsetSource } from '../transaction/offsets.ts';
import { abortable } from '../wait.ts';
import { AssignedPartition } from './assigned-partition.ts';

/** A change in the partitions that a member holds. */
export interface RebalanceEvent {
  /**
   * - `assigned`: Reading starts when the listener finishes, so the listener can seek first.
   * - `revoking`: No more records are delivered from these partitions. You have `graceMs` to finish and acknowledge the pending ones.
   * - `lost`: Other members already own the partitions, because this member was silent for too long. They process the pending records
   *   again. `process` also reports `lost` after a failed transaction, followed by `assigned`.
   */
  readonly kind: 'assigned' | 'revoking' | 'lost';
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
}

/** What a subscription needs to take over and release partitions in a rebalance. */
export interface OwnershipOptions {
  /** How long the application has to finish the records of a revoked partition, in milliseconds. */
  readonly graceMs: number;
  /** Returns the topic's definition, with the serdes for its keys and values. Topics that a pattern matched are read as bytes. */
  readonly typed: (topic: string) => Topic;
  /** The application's rebalance listener. Its result is awaited, but for at most `graceMs` if the event is `revoking`. */
  readonly onRebalance: (event: RebalanceEvent) => void | Promise<void>;
  /** Called each time a record or a batch is acknowledged. */
  readonly onAcknowledged: () => void;
  /** Commits the acknowledged records. */
  readonly commit: (timeoutMs: number) => Promise<void>;
  /**
   * Resolves when this member's transaction in flight has ended, so that the group's offsets can be read. Undefined without transactions.
   */
  readonly settled: () => Promise<void> | undefined;
  /** Lets a transaction commit the subscription's offsets. Undefined if the subscription belongs to `process`. */
  readonly offsetSource: OffsetSource | undefined;
  /** Confirms the assignment with this `revision` to the coordinator, and lists the partitions that the member now has. */
  readonly hold: (revision: number, partitions: TopicPartitions[]) => void;
}

/**
 * Reconciles the partitions that this member holds with its assignment. It starts new partitions immediately. It releases revoked
 * partitions once their pending work is done and committed, and then reports what it holds. A new assignment can arrive at any time.
 */
export class Ownership {
  readonly #cluster: Cluster;
  readonly #coordinator: GroupCoordinator;
  readonly #fetcher: Fetcher;
  readonly #options: OwnershipOptions;
  /** The partitions that this member holds, by topic id and partition number. `#wanted` has those of the newest assignment. */
  readonly #held = new Map<string, AssignedPartition>();
  #wanted = new Map<string, { readonly name: string; readonly topicId: Uint8Array; readonly id: string; readonly partition: number }>();
  #revision = 0;
  /** The last assignment revision for which the held partitions were reported to the coordinator. 0 if a report is due. */
  #answered = 0;
  #handles = 0;

  constructor(cluster: Cluster, coordinator: GroupCoordinator, fetcher: Fetcher, options: OwnershipOptions) {
    this.#cluster = cluster;
    this.#coordinator = coordinator;
    this.#fetcher = fetcher;
    this.#options = options;
  }

  get partitions(): Iterable<AssignedPartition> {
    return this.#held.values();
  }

  get partitionCount(): number {
    return this.#held.size;
  }

  assigned({ revision, partitions }: Assignment): void {
    this.#revision = revision;
    this.#answered = 0;
    this.#wanted = new Map(
      partitions.flatMap(({ topicId, topic, partitions: numbers }) => {
        const id = topicId.toHex();
        return numbers.map((partition) => [`${id}-${partition}`, { name: topic, topicId, id, partition }] as const);
      }),
    );
    this.#reconcile();
  }

  /** Returns the held partitions in protocol form. */
  held(): TopicPartitions[] {
    const topics = new Map<string, TopicPartitions>();
    for (const [key, { topic, partition }] of this.#held) {
      const id = key.slice(0, key.lastIndexOf('-'));
      let held = topics.get(id);
      if (held === undefined) {
        const topicId = Uint8Array.fromHex(id);
        held = create(TopicPartitionsSchema, { topicId, topic });
        topics.set(id, held);
      }
      held.partitions.push(partition);
    }
    return [...topics.values()];
  }

  /** Drops all partitions, because other members now own them. */
  removed(): void {
    const lost = [...this.#held.values()];
    this.#held.clear();
    this.#wanted.clear();
    for (const partition of lost) this.#drop(partition);
    void this.#notify('lost', lost);
  }

  /** Discards all uncommitted progress and restarts from the group's offsets. */
  restart(): void {
    const wanted = new Map(this.#wanted);
    this.removed();
    this.#wanted = wanted;
    this.#answered = 0;
    this.#reconcile();
  }

  /** Signals running handlers that the subscription is closing. */
  close(): void {
    for (const partition of this.#held.values()) partition.lose();
  }

  #reconcile(): void {
    const surplus = [...this.#held].filter(([key]) => !this.#wanted.has(key));
    const toRelease = surplus.filter(([, { owned }]) => owned);
    if (toRelease.length > 0) this.#release(toRelease);
    const added: AssignedPartition[] = [];
    const { typed, onAcknowledged } = this.#options;
    for (const [key, { partition, ...topic }] of this.#wanted) {
      if (this.#held.has(key)) continue;
      const taken = new AssignedPartition(topic, partition, ++this.#handles, typed(topic.name), onAcknowledged);
      taken.offsetSource = this.#options.offsetSource;
      taken.isProcessed = taken.offsetSource === undefined;
      this.#held.set(key, taken);
      added.push(taken);
    }
    if (added.length > 0) void this.#acquire(added);
    if (toRelease.length > 0 || this.#answered === this.#revision) return;
    this.#answered = this.#revision;
    this.#options.hold(this.#revision, this.held());
  }

  /** Looks up the group's offsets and starts reading there. Retries until it succeeds or the partitions are revoked. */
  async #acquire(partitions: readonly AssignedPartition[]): Promise<void> {
    const { closing } = this.#fetcher;
    const what = `looking for the offsets of the group '${this.#coordinator.group}'`;
    try {
      const settled = this.#options.settled();
      if (settled) await settled;
      await persist(this.#cluster, { what, signal: closing, awaitsTopics: true }, async () => {
        const open = partitions.filter(({ owned }) => owned);
        if (open.length > 0) await this.#start(open);
      });
      const taken = partitions.filter(({ owned }) => owned);
      // Notify first, so that the application can seek before it gets any record.
      if (!closing.aborted) await this.#notify('assigned', taken);
      for (const partition of taken) if (partition.owned && !closing.aborted) this.#fetcher.add(partition);
    } catch (error) {
      this.#fetcher.fail(error);
    }
  }

  async #start(partitions: readonly AssignedPartition[]): Promise<void> {
    const { closing } = this.#fetcher;
    const requested = partitions.map(({ topicId, partition }) => create(TopicPartitionsSchema, { topicId, partitions: [partition] }));
    const request = create(FetchOffsetsRequestSchema, { groupId: this.#coordinator.group, partitions: requested, requireStable: true });
    const { offsets } = await this.#coordinator.call(Groups.method.fetchOffsets, request, ({ error }) => error, { signal: closing });
    const committed = new Map(offsets.map((offset) => [`${offset.topicId.toHex()}-${offset.partition}`, offset]));
    const fresh = partitions.filter(({ id, partition }) => !committed.has(`${id}-${partition}`));
    // The group's first start has stored any other start than the beginning.
    const starts = await this.#fetcher.positions.find(fresh, 'beginning');
    for (const partition of partitions) {
      if (!partition.owned || closing.aborted) continue;
      // Keep the position of a seek that the application made during the lookup. It is applied again below.
      const { position: sought } = partition;
      const offset = committed.get(`${partition.id}-${partition.partition}`);
      if (offset) {
        const earlier = offset.acknowledged.map(({ first, last }) => ({ first: Number(first), last: Number(last) }));
        partition.begin(Number(offset.offset), earlier);
      } else {
        partition.moveTo(must(starts[fresh.indexOf(partition)], 'a start for each partition without an offset'));
      }
      if (sought >= 0) partition.moveTo(sought);
    }
  }

  #release(entries: readonly (readonly [string, AssignedPartition])[]): void {
    const partitions = entries.map(([, partition]) => partition);
    for (const partition of partitions) {
      partition.owned = false;
      // Cancel any seek that is still waiting for its lookup.
      partition.seeks++;
      this.#fetcher.pause(partition);
    }
    const notified = this.#notify('revoking', partitions);
    for (const [key, partition] of entries) void this.#releasePartition(key, partition, notified);
  }

  /** Releases one partition. Each is released separately, so that a slow handler does not delay the others. */
  async #releasePartition(key: string, partition: AssignedPartition, notified: Promise<void>): Promise<void> {
    const late = () => new FlotillaError('REQUEST_TIMED_OUT', 'The pending work took longer than graceMs.');
    const finished = abortable(Promise.all([notified, partition.idle()]), this.#fetcher.closing);
    await withTimeout(this.#cluster.environment, this.#options.graceMs, undefined, late, finished).catch(() => {});
    if (this.#fetcher.closed) return;
    await this.#options.commit(COMMIT_MS).catch(() => {});
    if (this.#held.get(key) !== partition || this.#fetcher.closed) return;
    this.#held.delete(key);
    this.#drop(partition);
    this.#answered = 0;
    this.#reconcile();
  }

  #drop(partition: AssignedPartition): void {
    partition.lose();
    this.#fetcher.remove(partition);
    // Wake `Subscription.run`, which may be waiting for this partition's records to finish before it takes more.
    this.#fetcher.wake();
  }

  async #notify(kind: RebalanceEvent['kind'], partitions: readonly AssignedPartition[]): Promise<void> {
    // Report `revoking` and `lost` only for partitions whose assignment the application was told about.
    const notified = partitions.filter((partition) => kind === 'assigned' || partition.announced);
    if (notified.length === 0) return;
    for (const partition of notified) partition.announced = true;
    try {
      await this.#options.onRebalance({ kind, partitions: notified.map(({ topic, partition }) => ({ topic, partition })) });
    } catch (error) {
      // Do not swallow an error from the application's listener.
      this.#fetcher.fail(error);
    }
  }
}

/** The timeout for the final commit of released partitions. */
export const COMMIT_MS = 10_000;
