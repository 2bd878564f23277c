/**
 * Reading partitions for a caller that asks each time, and waits so long for so many bytes: Kafka's way. What is read is as in a {@link ReadSession}, which goes on by
 * itself. Commits wake those that wait; until then nothing runs.
 */

import { FlotillaError } from '../../base/errors.ts';
import type { BrokerId, TopicId } from '../../base/ids.ts';
import type { Caller } from '../access/caller.ts';
import { readableBytes, Throttle } from '../access/quotas/throttle.ts';
import { topicTarget } from '../access/rights/rights.ts';
import type { AbortedTransaction } from '../partition/aborted-index.ts';
import type { Isolation, Partition } from '../partition/partition.ts';
import { abortedInBoth, type TransactionalRun } from '../partition/transactional-run.ts';
import type { BrokerContext } from './context.ts';
import type { FetchesInHand } from './fetch-load.ts';
import { checkLosses } from './losses.ts';
import { replicaNear } from './nearest-replica.ts';
import { bytesBehind, OLD_DATA_BYTES, OldReads } from './old-reads.ts';
import { MAX_PARTITION_BYTES } from './read.ts';

/** Bytes of one answer at most, but for a first batch that is larger. */
export const MAX_FETCH_BYTES = 16 * 1024 * 1024;

export interface FetchPosition {
  /** A topic without an id is meant by its name. */
  readonly topic: TopicId | { readonly name: string };
  readonly partition: number;
  /** Of the next record. */
  readonly offset: number;
  readonly maxBytes: number;
  /** The leader epoch that the caller knows; 0 or below: not checked. */
  readonly leaderEpoch: number;
  /** The leader epoch of the last record that the caller read; 0 or below: it does not say. */
  readonly lastFetchedEpoch: number;
}

export interface FetchTerms {
  readonly caller: Caller;
  readonly maxWaitMs: number;
  /** What the caller waits for. */
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly isolation: Isolation;
  /** Where the caller is: it is sent to a replica there. Empty: it does not say. */
  readonly rack: string;
  /** The caller reads from leaders alone. */
  readonly leaderOnly: boolean;
  /** Aborts when the caller waits no longer: it gets what there is. */
  readonly signal: AbortSignal;
}

/** What was read of one partition. */
export interface Fetched<P extends FetchPosition = FetchPosition> {
  readonly position: P;
  /** Undefined: there is no such partition here. */
  readonly partition: Partition | undefined;
  /** Whole batches, back to back, from the one that holds the offset on. */
  readonly chunks: readonly Uint8Array[];
  readonly bytes: number;
  /** The offset after what was read. */
  readonly nextOffset: number;
  /** For read_committed: the aborted transactions among the batches, sorted by first offset. */
  readonly aborted: readonly AbortedTransaction[];
  /** The partition is to be read at that broker from now on. */
  readonly readElsewhere: BrokerId | undefined;
  readonly error: unknown;
}

const NONE_ABORTED: readonly AbortedTransaction[] = [];

/** One partition while it is read. */
class Fetching<P extends FetchPosition> implements Fetched<P> {
  readonly position: P;
  readonly chunks: Uint8Array[] = [];
  partition: Partition | undefined;
  bytes = 0;
  aborted = NONE_ABORTED;
  nextOffset: number;
  readElsewhere: BrokerId | undefined;
  error: unknown;
  /** The next batch has no room in this answer. */
  isFull = false;

  constructor(position: P) {
    this.position = position;
    this.nextOffset = position.offset;
  }

  get left(): number {
    return this.isFull ? 0 : Math.min(Math.max(1, this.position.maxBytes), MAX_PARTITION_BYTES) - this.bytes;
  }

  take({ chunks, bytes, nextOffset, aborted }: TransactionalRun): void {
    if (aborted !== undefined) this.aborted = abortedInBoth(this.aborted, aborted);
    this.chunks.push(...chunks);
    this.bytes += bytes;
    this.nextOffset = nextOffset;
  }
}

/** What one connection reads. */
export class Fetches {
  readonly #context: BrokerContext;
  readonly #throttle: Throttle;
  readonly #oldReads: OldReads<() => void>;

  /** `throttle` counts what is read. The connection is to ask for no more while it holds. */
  constructor(context: BrokerContext, throttle = new Throttle(context)) {
    this.#context = context;
    this.#throttle = throttle;
    this.#oldReads = new OldReads(context.environment, context.produceLoad, (wakes) => {
      for (const wake of wakes) wake();
    });
  }

  /**
   * Reads partitions in their order. Resolves as soon as there are `minBytes`, a partition failed or is to be read elsewhere, or `maxWaitMs` are over. `release` is to be
   * called when nobody looks at the chunks any more.
   */
  async fetch<P extends FetchPosition>(
    positions: readonly P[],
    terms: FetchTerms,
  ): Promise<{ readonly partitions: readonly Fetched<P>[]; readonly release: () => void }> {
    const { environment } = this.#context;
    const deadlineMs = environment.monotonicMs() + terms.maxWaitMs;
    const pull = new Pull(this.#context, this.#oldReads, positions, terms);
    try {
      for (;;) {
        await pull.read();
        const leftMs = deadlineMs - environment.monotonicMs();
        if (leftMs <= 0) pull.checkLeaders();
        if (pull.isDone || leftMs <= 0 || terms.signal.aborted) break;
        await pull.untilMore(leftMs);
      }
    } catch (error) {
      pull.release();
      throw error;
    }
    this.#throttle.take(terms.caller, 'consumer_byte_rate', pull.pendingBytes);
    return { partitions: pull.partitions, release: () => pull.release() };
  }
}

/** One call. */
class Pull<P extends FetchPosition> implements FetchesInHand {
  readonly partitions: readonly Fetching<P>[];
  readonly #context: BrokerContext;
  readonly #oldReads: OldReads<() => void>;
  readonly #terms: FetchTerms;
  readonly #maxBytes: number;
  readonly #releases: (() => void)[] = [];
  readonly #unwatch: (() => void) | undefined;
  #wake: () => void = () => {};
  /** What would be read next is old, and has to wait for producers. */
  #isHeldBack = false;
  reads = 0;
  pendingBytes = 0;

  constructor(context: BrokerContext, oldReads: OldReads<() => void>, positions: readonly P[], terms: FetchTerms) {
    this.#context = context;
    this.#oldReads = oldReads;
    this.#terms = terms;
    this.#maxBytes = Math.max(1, readableBytes(context.quotas, terms.caller, Math.min(terms.maxBytes, MAX_FETCH_BYTES)));
    this.partitions = positions.map((position) => this.#open(position));
    context.fetchLoad.streams.add(this);
    this.#unwatch = context.rights.isEnforced ? context.rights.watch(() => this.#checkRights()) : undefined;
  }

  /** There is nothing to wait for. */
  get isDone(): boolean {
    const { minBytes } = this.#terms;
    if (this.pendingBytes >= Math.min(minBytes, this.#maxBytes)) return true;
    if (this.partitions.some(({ error, readElsewhere }) => error !== undefined || readElsewhere !== undefined)) return true;
    // Without bytes the caller learns where it goes on: what was there is compacted away.
    if (this.partitions.some(({ bytes, nextOffset, position }) => bytes === 0 && nextOffset > position.offset)) return true;
    return this.partitions.some(({ isFull }) => isFull) || this.partitions.every(({ left }) => left <= 0);
  }

  /** A replica that knows of no leader may be cut off from the others. Whoever waited there in vain is to look for the leader, and not to wait again. */
  checkLeaders(): void {
    for (const one of this.partitions) {
      const { partition, bytes, error, readElsewhere } = one;
      if (partition === undefined || bytes > 0 || error !== undefined || readElsewhere !== undefined) continue;
      const { role, leader } = partition.replica.leadership;
      if (role !== 'leader' && leader === undefined) one.error = partition.state.notLeader('this replica knows of no leader');
    }
  }

  /** All that there is, up to what the caller takes. */
  async read(): Promise<void> {
    for (const one of this.partitions) {
      if (this.pendingBytes >= this.#maxBytes) return;
      if (this.#hasMore(one)) await this.#readFrom(one);
      // Each further partition would read a batch only to drop it. But one huge batch must not keep the others out of an answer that has room.
      if (one.isFull && 2 * this.pendingBytes >= this.#maxBytes) return;
    }
  }

  /** Resolves when there may be more to read, and when the time is over. */
  async untilMore(forMs: number): Promise<void> {
    if (!this.#isHeldBack && this.partitions.some((one) => this.#hasMore(one))) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const { signal } = this.#terms;
    const wake = () => resolve();
    const timer = this.#context.environment.after(forMs, wake);
    const unsubscribes: (() => void)[] = [];
    this.#wake = wake;
    signal.addEventListener('abort', wake);
    try {
      for (const one of this.partitions) {
        const advanced = () => {
          this.#check(one);
          if (one.error !== undefined || this.#hasMore(one)) wake();
        };
        const closed = (error: unknown) => {
          one.error = error;
          wake();
        };
        if (one.left <= 0 || one.partition === undefined) continue;
        try {
          unsubscribes.push(one.partition.subscribe({ advanced, closed }));
        } catch (error) {
          closed(error);
        }
      }
      await promise;
    } finally {
      timer.cancel();
      signal.removeEventListener('abort', wake);
      this.#oldReads.remove(this.#resumed);
      for (const unsubscribe of unsubscribes) unsubscribe();
    }
  }

  release(): void {
    this.#context.fetchLoad.streams.delete(this);
    this.#unwatch?.();
    for (const release of this.#releases.splice(0)) release();
  }

  readonly #resumed = (): void => {
    this.#isHeldBack = false;
    this.#wake();
  };

  #open(position: P): Fetching<P> {
    const one = new Fetching(position);
    const { partitions, metadata, rights } = this.#context;
    const { caller, rack } = this.#terms;
    try {
      if (rights.isEnforced) rights.require(caller, 'fetch', topicTarget(position.topic));
      const topicId = typeof position.topic === 'string' ? position.topic : partitions.topicIdOf(position.topic.name);
      one.partition = partitions.find(topicId, position.partition);
      checkLosses(metadata.image, { ...position, topicId });
      this.#check(one);
      if (rack !== '' && one.error === undefined)
        one.readElsewhere = replicaNear(one.partition, { rack, listener: caller.listener }, this.#context);
    } catch (error) {
      one.error = error;
    }
    return one;
  }

  /** A partition with an error gives no records, also none that were read before. */
  #checkRights(): void {
    for (const one of this.partitions) {
      try {
        if (one.error === undefined) this.#context.rights.check(this.#terms.caller, 'fetch', topicTarget(one.position.topic));
      } catch (error) {
        one.error = error;
        this.#wake();
      }
    }
  }

  /** Whether the caller may read here, which changes with the partition's leader and its start. What was read before is whole. */
  #check(one: Fetching<P>): void {
    const { partition, position, nextOffset, bytes } = one;
    if (partition === undefined || bytes > 0) return;
    try {
      partition.checkReader(position.leaderEpoch, this.#terms.leaderOnly);
      partition.checkReadable(nextOffset);
    } catch (error) {
      one.error = error;
    }
  }

  #hasMore({ partition, left, nextOffset, error, readElsewhere }: Fetching<P>): boolean {
    if (partition === undefined || left <= 0 || error !== undefined || readElsewhere !== undefined) return false;
    return nextOffset < partition.readableTo(this.#terms.isolation);
  }

  /** A read gives a batch at least, however large. The first one always fits: its reader could not go on without it. */
  #fits(one: Fetching<P>, bytes: number): boolean {
    if (this.pendingBytes === 0) return true;
    return this.pendingBytes + bytes <= this.#maxBytes && (one.bytes === 0 || bytes <= one.left);
  }

  #take(one: Fetching<P>, run: TransactionalRun): void {
    if (run.release !== undefined) this.#releases.push(run.release);
    one.take(run);
    this.pendingBytes += run.bytes;
  }

  async #readFrom(one: Fetching<P>): Promise<void> {
    const partition = one.partition as Partition;
    const bytes = Math.max(1, Math.min(one.left, this.#maxBytes - this.pendingBytes));
    const isOld = bytesBehind(partition.replica.log, one.nextOffset) > OLD_DATA_BYTES;
    if (isOld && !this.#oldReads.begin(this.#resumed, bytes)) {
      this.#isHeldBack = true;
      return;
    }
    this.reads++;
    try {
      const run = await partition.read(one.nextOffset, bytes, this.#terms.isolation);
      const fits = this.#fits(one, run.bytes);
      if (isOld) this.#oldReads.giveBack(bytes - (fits ? run.bytes : 0));
      if (fits) this.#take(one, run);
      else {
        one.isFull = true;
        run.release?.();
      }
    } catch (error) {
      // What was read before is whole, and leaves without the rest: to try that again at once would go on for as long as it can't be read.
      if (one.bytes === 0) one.error = error;
      else if (!(error instanceof FlotillaError)) throw error;
      else one.isFull = true;
    } finally {
      this.reads--;
    }
  }
}
