import { create } from '@bufbuild/protobuf';
import { must } from '../../base/assert.ts';
import { hex } from '../../base/bytes.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import {
  type Assignment,
  FetchOffsetsRequestSchema,
  Groups,
  type TopicPartitions,
  TopicPartitionsSchema,
} from '../../gen/flotilla/v1/group_pb.ts';
import type { GroupCoordinator } from '../cluster/coordinator.ts';
import type { Fetcher } from '../consumer/fetcher.ts';
import type { Where } from '../options/place.ts';
import { LongWaits } from '../telemetry/long-waits.ts';
import type { ClientLogger } from '../telemetry/observer.ts';
import type { Topic } from '../topics/topic.ts';
import type { OffsetSource } from '../transaction/offsets.ts';
import { abortable, retryDelayMs, sleep, withDeadline } from '../wait.ts';
import { AssignedPartition } from './assigned-partition.ts';

/** Partitions that come or go. */
export interface RebalanceEvent {
  /**
   * `assigned`: read as soon as the listener is done, which may seek. `revoking`: no more records of theirs are handed out; what is in hand may be finished and acknowledged, for `graceMs`. `lost`: they are
   * others' already, since this member was silent for too long: what is in hand is done again elsewhere. In `process` also after a failed transaction, and `assigned` follows.
   */
  readonly kind: 'assigned' | 'revoking' | 'lost';
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
}

export interface OwnershipOptions {
  readonly from: Where;
  /** How many partitions a topic had when the subscription began. */
  readonly partitionsBefore: (topic: string) => Promise<number>;
  readonly graceMs: number;
  /** Of a topic that the subscription names; others (found by a pattern) are bytes. */
  readonly typed: (topic: string) => Topic;
  /** It is waited for: with `revoking` within the grace. */
  readonly onRebalance: (event: RebalanceEvent) => void | Promise<void>;
  /** Called for each record. */
  readonly onAcknowledged: () => void;
  /** Commits what is done. */
  readonly commit: (timeoutMs: number) => Promise<void>;
  /** Resolves when no transaction of this member can still change the group's offsets unseen. */
  readonly settled: () => Promise<void> | undefined;
  /** Undefined: the subscription is that of `process`. */
  readonly offsetSource: OffsetSource | undefined;
  readonly log: ClientLogger;
  /** The newest assignment is carried out. */
  readonly hold: (revision: number, partitions: TopicPartitions[]) => void;
}

/**
 * The partitions that this member holds, and their way to what it was assigned. It looks at both, and does what is missing: it starts what is new at once, lets go
 * what is no longer its own once the work in hand is done and committed, and says so when nothing else is held. New assignments may come at any time.
 */
export class Ownership {
  readonly #environment: Environment;
  readonly #coordinator: GroupCoordinator;
  readonly #fetcher: Fetcher;
  readonly #options: OwnershipOptions;
  /** By topic id and number. */
  readonly #held = new Map<string, AssignedPartition>();
  #wanted = new Map<string, { readonly name: string; readonly topicId: Uint8Array; readonly id: string; readonly partition: number }>();
  #revision = 0;
  /** The revision that the coordinator knows the held partitions for, as they are now. */
  #answered = 0;
  #handles = 0;

  constructor(environment: Environment, coordinator: GroupCoordinator, fetcher: Fetcher, options: OwnershipOptions) {
    this.#environment = environment;
    this.#coordinator = coordinator;
    this.#fetcher = fetcher;
    this.#options = options;
  }

  get partitions(): Iterable<AssignedPartition> {
    return this.#held.values();
  }

  assigned({ revision, partitions }: Assignment): void {
    this.#revision = revision;
    this.#answered = 0;
    this.#wanted = new Map(
      partitions.flatMap(({ topicId, topic, partitions: numbers }) => {
        const id = hex(topicId);
        return numbers.map((partition) => [`${id}-${partition}`, { name: topic, topicId, id, partition }] as const);
      }),
    );
    this.#settle();
  }

  /** As the protocol has it. */
  held(): TopicPartitions[] {
    const topics = new Map<string, TopicPartitions>();
    for (const [key, { topic, partition }] of this.#held) {
      const id = key.slice(0, key.lastIndexOf('-'));
      let held = topics.get(id);
      if (held === undefined) {
        const topicId = Uint8Array.from(id.match(/../g) ?? [], (digits) => Number.parseInt(digits, 16));
        held = create(TopicPartitionsSchema, { topicId, topic });
        topics.set(id, held);
      }
      held.partitions.push(partition);
    }
    return [...topics.values()];
  }

  /** All partitions are others' by now. */
  removed(): void {
    const lost = [...this.#held.values()];
    this.#held.clear();
    this.#wanted.clear();
    for (const partition of lost) this.#drop(partition);
    void this.#tell('lost', lost);
  }

  /** Forgets all that was done since the group's offsets, and goes on from them. */
  restart(): void {
    const before = new Map(this.#held);
    const wanted = new Map(this.#wanted);
    this.removed();
    this.#wanted = wanted;
    this.#answered = 0;
    this.#settle();
    // The end of a partition is elsewhere by now, and the records in between would be lost.
    for (const [key, partition] of this.#held) partition.startedAt = before.get(key)?.startedAt ?? -1;
  }

  /** The subscription ends: who still works on a record is told. */
  close(): void {
    for (const partition of this.#held.values()) partition.lose();
  }

  #settle(): void {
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
    if (added.length > 0) void this.#take(added);
    if (toRelease.length > 0 || this.#answered === this.#revision) return;
    this.#answered = this.#revision;
    this.#options.hold(this.#revision, this.held());
  }

  /** Finds where the group stands in them, and reads on there. Tried until it succeeds, or they are taken away again. */
  async #take(partitions: readonly AssignedPartition[]): Promise<void> {
    const { closing } = this.#fetcher;
    const waits = new LongWaits(this.#environment, this.#options.log, (group) => `finding where the group '${group}' goes on`);
    try {
      const settled = this.#options.settled();
      if (settled) await settled;
      for (let round = 1; ; round++) {
        const open = partitions.filter(({ owned }) => owned);
        if (open.length === 0) break;
        try {
          await this.#start(open);
          waits.over(this.#coordinator.group);
          break;
        } catch (error) {
          if (!(error instanceof FlotillaError && error.retriable)) throw error;
          waits.failed(this.#coordinator.group, error);
          await sleep(this.#environment, retryDelayMs(round, this.#environment), closing);
        }
      }
      const taken = partitions.filter(({ owned }) => owned);
      // First, so that the application may seek before it gets anything.
      if (!closing.aborted) await this.#tell('assigned', taken);
      for (const partition of taken) if (partition.owned && !closing.aborted) this.#fetcher.add(partition);
    } catch (error) {
      this.#fetcher.fail(error);
    }
  }

  async #start(partitions: readonly AssignedPartition[]): Promise<void> {
    const { closing } = this.#fetcher;
    const asked = partitions.map(({ topicId, partition }) => create(TopicPartitionsSchema, { topicId, partitions: [partition] }));
    const request = create(FetchOffsetsRequestSchema, { groupId: this.#coordinator.group, partitions: asked, requireStable: true });
    const { offsets } = await this.#coordinator.call(Groups.method.fetchOffsets, request, ({ error }) => error, { signal: closing });
    const committed = new Map(offsets.map((offset) => [`${hex(offset.topicId)}-${offset.partition}`, offset]));
    const fresh = partitions.filter(({ id, partition, startedAt }) => startedAt < 0 && !committed.has(`${id}-${partition}`));
    const starts = fresh.length === 0 ? [] : await this.#startsOf(fresh);
    for (const partition of partitions) {
      if (!partition.owned || closing.aborted) continue;
      // The application may have sought meanwhile.
      const { position: sought } = partition;
      const offset = committed.get(`${partition.id}-${partition.partition}`);
      if (offset) {
        const earlier = offset.acknowledged.map(({ first, last }) => ({ first: Number(first), last: Number(last) }));
        partition.begin(Number(offset.offset), earlier);
      } else {
        if (partition.startedAt < 0)
          partition.startedAt = must(starts[fresh.indexOf(partition)], 'a start for each partition without an offset');
        partition.moveTo(partition.startedAt);
      }
      if (sought >= 0) partition.moveTo(sought);
    }
  }

  /** Where to begin in partitions in which the group has committed nothing. Whoever wants what comes from now on wants all of a partition that came after that. */
  async #startsOf(partitions: readonly AssignedPartition[]): Promise<number[]> {
    const { from, partitionsBefore } = this.#options;
    const { positions } = this.#fetcher;
    if (from === 'beginning') return positions.find(partitions, from);
    const before = await Promise.all(partitions.map(({ topic }) => partitionsBefore(topic)));
    const isNew = partitions.map(({ partition }, index) => partition >= (before[index] ?? 0));
    const [beginnings, others] = await Promise.all([
      positions.find(
        partitions.filter((_, index) => isNew[index]),
        'beginning',
      ),
      positions.find(
        partitions.filter((_, index) => !isNew[index]),
        from,
      ),
    ]);
    return isNew.map((each) => must((each ? beginnings : others).shift(), 'an offset for each partition'));
  }

  #release(entries: readonly (readonly [string, AssignedPartition])[]): void {
    const partitions = entries.map(([, partition]) => partition);
    for (const partition of partitions) {
      partition.owned = false;
      // A seek that is still being answered comes too late.
      partition.seeks++;
      this.#fetcher.pause(partition);
    }
    const told = this.#tell('revoking', partitions);
    for (const [key, partition] of entries) void this.#letGo(key, partition, told);
  }

  /** Each by itself: one whose handler takes long keeps no other from its next owner. */
  async #letGo(key: string, partition: AssignedPartition, told: Promise<void>): Promise<void> {
    const late = () => new FlotillaError('REQUEST_TIMED_OUT', 'the work in hand took longer than graceMs');
    const finished = abortable(Promise.all([told, partition.idle()]), this.#fetcher.closing);
    await withDeadline(this.#environment, this.#options.graceMs, finished, late).catch(() => {});
    if (this.#fetcher.closed) return;
    await this.#options.commit(COMMIT_MS).catch(() => {});
    if (this.#held.get(key) !== partition || this.#fetcher.closed) return;
    this.#held.delete(key);
    this.#drop(partition);
    this.#answered = 0;
    this.#settle();
  }

  #drop(partition: AssignedPartition): void {
    partition.lose();
    this.#fetcher.remove(partition);
    // A run may be waiting for room in it.
    this.#fetcher.wake();
  }

  async #tell(kind: RebalanceEvent['kind'], partitions: readonly AssignedPartition[]): Promise<void> {
    // What came and went before it was read is no news.
    const told = partitions.filter((partition) => kind === 'assigned' || partition.announced);
    if (told.length === 0) return;
    for (const partition of told) partition.announced = true;
    try {
      await this.#options.onRebalance({ kind, partitions: told.map(({ topic, partition }) => ({ topic, partition })) });
    } catch (error) {
      // The application's own code: what it throws is not to be lost.
      this.#fetcher.fail(error);
    }
  }
}

/** For the last commit of partitions that are let go. */
export const COMMIT_MS = 10_000;
