import type { Timer } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import type { FetchResult } from '../../gen/flotilla/v1/data_pb.ts';
import { fromWire, isRetriable } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { noSuchPartition } from '../cluster/metadata-cache.ts';
import { deniedAt, isDenied, isHandshakeFailure } from '../cluster/refusals.ts';
import type { Where } from '../options/place.ts';
import { LongWaits } from '../telemetry/long-waits.ts';
import { Deferred, retryDelayMs } from '../wait.ts';
import { FetchBuffer } from './fetch-buffer.ts';
import { FetchStream, type FetchStreamOwner } from './fetch-stream.ts';
import type { FetchedPartition } from './fetched-partition.ts';
import { type Isolation, isolationLevel } from './offsets.ts';
import { Positions } from './positions.ts';

/** What all that reads partitions may be told. */
export interface FetchOptions {
  /**
   * `read_committed` leaves out the records of aborted transactions, and waits at the first record of an open one. Default: `read_uncommitted`, which
   * reads all that is replicated.
   */
  readonly isolation?: Isolation | undefined;
  /**
   * Where this consumer runs, as brokers call it in `broker.rack`: it reads from a replica there while one is in sync, else from the leader (Kafka: client.rack,
   * KIP-392). Default: from the leader.
   */
  readonly rack?: string | undefined;
  /** Bytes that each broker may send ahead of what the application has consumed. Default 8 MiB. */
  readonly creditBytes?: number | undefined;
  /**
   * A position that the partition no longer (or not yet) has, as also when its topic was deleted and created again: go to its beginning or end. Where records that were
   * read are lost since (the partition was recovered without the majority of its replicas): go on behind the last one that is still there.
   * Default: throw {@link OffsetOutOfRangeError}.
   */
  readonly onOutOfRange?: 'beginning' | 'end' | undefined;
  /** Verify each batch's CRC32C. Default: true. */
  readonly checkCrcs?: boolean | undefined;
}

export interface FetcherOptions extends FetchOptions {
  /** A topic that is gone is no failure: somebody else decides what is read. */
  readonly awaitTopics?: boolean | undefined;
}

export const DEFAULT_CREDIT_BYTES = 8 << 20;
/** How often the watchdog looks at the streams. */
const WATCHDOG_MS = 500;
/** The leaders of a stream that was silent for so long are asked for: they may have moved without its broker knowing. Idle partitions are silent, too. */
const SILENCE_MS = 1_000;
/** After so long without a word its broker itself is asked whether it is still there, and from then on both are asked less often: there may be nothing to read. */
const LOST_MS = 4_000;
const IDLE_MS = 5_000;
/** A replica that a leader named, and that failed, is not read again for so long. */
const SPURNED_MS = 10_000;
/** Failures in a row after which a partition is read at another replica than its leader. */
const LEADER_ATTEMPTS = 3;

interface OutOfRange {
  /** The topic was deleted and created again. */
  readonly recreated?: boolean;
  /** Records that were read are lost from here on. */
  readonly lostFrom?: number;
}

/** The position is outside of the partition, or records before it are lost that were read. */
export class OffsetOutOfRangeError extends FlotillaError {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** The first offset that is there. */
  readonly start: number;
  /** The offset after the last record. */
  readonly end: number;
  constructor(partition: FetchedPartition, start: number, end: number, how: OutOfRange = {}) {
    const { topic, position } = partition;
    const what =
      how.recreated === true
        ? `was deleted and created again: its offsets ${start} to ${end} have nothing to do with ${position}`
        : how.lostFrom !== undefined
          ? `was recovered with losses: what was read from offset ${how.lostFrom} up to ${position} is not in it any more`
          : `has offsets ${start} to ${end}, not ${position}`;
    super('OFFSET_OUT_OF_RANGE', `${topic}-${partition.partition} ${what}: seek(), or set onOutOfRange to 'beginning' or 'end'`);
    this.topic = topic;
    this.partition = partition.partition;
    this.offset = position;
    this.start = start;
    this.end = end;
  }
}

/**
 * Reads a changing set of partitions, each at its leader, into one buffer. Every error is retried with backoff, or fails the whole: iterations throw it.
 * What may lie in memory is bounded by `creditBytes` for each broker.
 */
export class Fetcher implements FetchStreamOwner {
  readonly buffer: FetchBuffer;
  readonly positions: Positions;
  readonly #cluster: Cluster;
  readonly #options: FetcherOptions;
  readonly #partitions = new Set<FetchedPartition>();
  readonly #streams = new Map<string, FetchStream>();
  /** When replicas that leaders had named failed, by their brokers' addresses. */
  readonly #spurned = new Map<string, number>();
  /** The addresses where TLS has failed since a partition was last read. */
  readonly #untrusted = new WeakMap<FetchedPartition, Set<string>>();
  readonly #waits: LongWaits<FetchedPartition>;
  readonly #closing = new AbortController();
  readonly #closeOwner: () => Promise<void>;
  #arrival: Deferred<void> | undefined;
  #failure: FlotillaError | undefined;
  #watchdog: Timer | undefined;

  /** @param closeOwner closes the handle whose fetcher this is, and with it the fetcher: called after a failure */
  constructor(cluster: Cluster, options: FetcherOptions, closeOwner: () => Promise<void>) {
    this.#cluster = cluster;
    this.#options = options;
    this.#closeOwner = closeOwner;
    this.buffer = new FetchBuffer(cluster.codecs, options.checkCrcs ?? true, cluster.observer.counts);
    this.positions = new Positions(cluster, options.isolation, this.#closing.signal);
    this.#waits = new LongWaits(cluster.environment, cluster.observer.log, ({ topic, partition }) => `reading ${topic}-${partition}`);
    this.#watch();
  }

  get closed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Bytes that came from brokers and that the application is not done with. */
  get unreadBytes(): number {
    let bytes = 0;
    for (const stream of this.#streams.values()) bytes += stream.unreadBytes;
    return bytes;
  }

  /** Fires when it closes. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** What iterations end with. */
  get failure(): FlotillaError | undefined {
    return this.#failure;
  }

  /** @throws what it failed with, or CLOSED */
  assertOpen(): void {
    if (this.closed) throw this.#failure ?? new FlotillaError('CLOSED', 'the consumer is closed');
  }

  /** Reads the partition from its position on. */
  add(partition: FetchedPartition): void {
    this.#partitions.add(partition);
    void this.#route(partition);
  }

  /** Reads it no more; what was buffered of it is dropped. */
  remove(partition: FetchedPartition): void {
    this.#partitions.delete(partition);
    this.#waits.over(partition);
    this.#detach(partition);
    partition.refetch();
    this.buffer.prune();
  }

  /** What was buffered is fetched again after `resume`. */
  pause(partition: FetchedPartition): void {
    if (partition.paused) return;
    partition.paused = true;
    this.#waits.over(partition);
    this.#detach(partition);
    partition.refetch();
    this.buffer.prune();
  }

  resume(partition: FetchedPartition): void {
    if (!partition.paused) return;
    partition.paused = false;
    void this.#route(partition);
  }

  /** Goes where the application says. At once where that is an offset. Of several calls the last one counts, in whatever order they are answered. */
  async seek(partition: FetchedPartition, where: Where): Promise<void> {
    const seek = ++partition.seeks;
    if (typeof where === 'object' && 'offset' in where) return this.moveTo(partition, where.offset);
    const { id } = partition;
    const [offset] = await this.positions.find([partition], where);
    // Of a topic that was created again meanwhile it says nothing.
    if (partition.seeks === seek && partition.id === id && offset !== undefined) this.moveTo(partition, offset);
  }

  moveTo(partition: FetchedPartition, offset: number): void {
    partition.moveTo(offset);
    this.buffer.prune();
    if (partition.paused) return;
    if (partition.stream) partition.stream.set(partition);
    else void this.#route(partition);
  }

  /** Iterations end with the error. The first one counts. */
  fail(error: unknown): void {
    if (this.closed) return;
    this.#failure ??=
      error instanceof FlotillaError ? error : new FlotillaError('UNKNOWN_SERVER_ERROR', messageOf(error), { cause: error });
    if (this.#failure.code === 'ABORTED') void this.#closeOwner();
    this.wake();
  }

  /** Those who wait for records look again. */
  wake(): void {
    this.#arrival?.resolve();
    this.#arrival = undefined;
  }

  /** Resolves when there may be something new: a record, a failure, the end. */
  changed(): Promise<void> {
    for (const stream of this.#streams.values()) stream.grant();
    this.#arrival ??= new Deferred();
    return this.#arrival.promise;
  }

  /** An iteration over what `take` gives; undefined: nothing now. It ends when this closes, or when there is nothing and `over` says so. */
  iterate<T>(take: () => T | undefined, over: () => boolean): AsyncIterableIterator<T> {
    const wait = async (): Promise<IteratorResult<T>> => {
      for (;;) {
        if (this.closed && this.#failure === undefined) return { done: true, value: undefined };
        const value = take();
        if (value !== undefined) return { done: false, value };
        if (this.#failure !== undefined) {
          const failure = this.#failure;
          await this.#closeOwner();
          throw failure;
        }
        if (over()) return { done: true, value: undefined };
        await this.changed();
      }
    };
    return {
      next: () => {
        if (this.closed) return wait();
        try {
          const value = take();
          return value === undefined ? wait() : Promise.resolve({ done: false, value });
        } catch (error) {
          // A damaged batch: the position stays before it.
          return Promise.reject(error);
        }
      },
      return: () => Promise.resolve({ done: true, value: undefined }),
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  /** Ends its streams at once. */
  close(): void {
    if (this.closed) return;
    this.#closing.abort(new FlotillaError('CLOSED', 'the consumer is closed'));
    this.#watchdog?.cancel();
    for (const partition of this.#partitions) partition.retryTimer?.cancel();
    for (const stream of [...this.#streams.values()]) stream.cancel();
    this.buffer.clear();
    this.wake();
  }

  // What its streams tell

  received(partition: FetchedPartition, result: FetchResult, stream: FetchStream): void {
    if (result.error) {
      stream.consumed(result.recordBatches.length);
      this.#abandon(partition, stream);
      const error = fromWire(result.error);
      if (error.code === 'OFFSET_OUT_OF_RANGE') void this.#outOfRange(partition, lostOf(partition, result));
      else if (isDenied(error)) this.fail(deniedAt(partition, error));
      else if (!isRetriable(result.error)) this.fail(error);
      else {
        const { leader } = result.error;
        const moved = leader !== undefined && this.#cluster.metadata.applyHint(partition.topic, partition.partition, leader);
        this.#failed(partition, error);
        if (moved && partition.attempt <= 3) void this.#route(partition);
        else this.#retryLater(partition);
      }
      return;
    }
    if (partition.attempt > 0) {
      this.#waits.over(partition);
      this.#untrusted.delete(partition);
    }
    partition.attempt = 0;
    partition.highWatermark = Math.max(partition.highWatermark ?? 0, Number(result.highWatermark));
    const nextOffset = Number(result.nextOffset);
    if (nextOffset < partition.fetchOffset) {
      stream.consumed(result.recordBatches.length);
      return;
    }
    partition.epochs.add(result.recordBatches, partition.fetchOffset, nextOffset, result.leaderEpoch);
    partition.fetchOffset = nextOffset;
    this.#cluster.observer.fetched(partition, result.recordBatches.length, stream.address);
    this.buffer.add(partition, result.recordBatches, nextOffset, stream, result.aborted);
    this.wake();
  }

  /** The partition's position is its own, so no record comes twice and none is passed over, whoever sends them. */
  guided(partition: FetchedPartition, brokerId: number, leader: FetchStream): void {
    if (!this.#isWanted(partition) || (partition.guide ?? partition.stream) !== leader) return;
    const near = this.#nearStream(brokerId);
    if (partition.stream !== leader) partition.stream?.remove(partition);
    // To set it at the leader again is to decline.
    partition.guide = near === undefined || near === leader ? undefined : leader;
    this.#readAt(partition, near ?? leader);
  }

  throttled({ address }: FetchStream, ms: number): void {
    this.#cluster.observer.throttled('fetch', address, ms, this.#cluster.environment.monotonicMs());
  }

  streamBroke(stream: FetchStream, partitions: readonly FetchedPartition[], error?: Error): void {
    if (this.#streams.get(stream.address) === stream) this.#streams.delete(stream.address);
    for (const partition of partitions) {
      if (partition.stream !== stream && partition.guide !== stream) continue;
      this.#abandon(partition, stream);
      if (isDenied(error) || (isHandshakeFailure(error) && this.#wasLastReplica(partition, stream.address))) {
        this.fail(error);
        continue;
      }
      const broke = isHandshakeFailure(error) ? error : new FlotillaError('NETWORK_EXCEPTION', `the stream to ${stream.address} broke`);
      this.#failed(partition, broke);
      this.#retryLater(partition);
    }
  }

  /** Notes that TLS failed at this address. True: it has failed at every replica of the partition. */
  #wasLastReplica(partition: FetchedPartition, address: string): boolean {
    const untrusted = (this.#untrusted.get(partition) ?? new Set<string>()).add(address);
    this.#untrusted.set(partition, untrusted);
    return this.#cluster.metadata.replicas(partition.topic, partition.partition).every((replica) => untrusted.has(replica));
  }

  #failed(partition: FetchedPartition, error: unknown): void {
    partition.attempt++;
    if (this.#isWanted(partition)) this.#waits.failed(partition, error);
  }

  async #outOfRange(partition: FetchedPartition, how: OutOfRange): Promise<void> {
    const { life } = partition;
    const { recreated, lostFrom } = how;
    const { onOutOfRange } = this.#options;
    // As Kafka's consumer does (KIP-320): what was not handed out yet is read again; else the choice of where to go on is made, and there is a better place than either end.
    if (lostFrom !== undefined && (onOutOfRange !== undefined || partition.position <= lostFrom))
      return this.moveTo(partition, Math.min(partition.position, lostFrom));
    try {
      const [start] = await this.positions.findPersistently([partition], 'beginning');
      const [end] = await this.positions.findPersistently([partition], 'end');
      const highWatermark = await this.positions.highWatermark(partition, end ?? 0);
      if (this.closed || partition.life !== life || start === undefined || end === undefined) return;
      partition.end = Math.min(partition.end, end);
      // The end that an older answer did not know yet: no reason to lose the place.
      const inRange = partition.fetchOffset >= start && partition.fetchOffset <= highWatermark;
      if (inRange && !recreated && lostFrom === undefined) return this.#retryLater(partition);
      if (onOutOfRange === undefined) return this.fail(new OffsetOutOfRangeError(partition, start, end, how));
      this.moveTo(partition, onOutOfRange === 'beginning' ? start : end);
    } catch (error) {
      this.fail(error);
    }
  }

  // Routing

  #detach(partition: FetchedPartition): void {
    partition.retryTimer?.cancel();
    partition.retryTimer = undefined;
    partition.stream?.remove(partition);
    partition.guide?.remove(partition);
    partition.stream = undefined;
    partition.guide = undefined;
  }

  /** One of its streams is of no use any more: it is to be routed anew. */
  #abandon(partition: FetchedPartition, failed: FetchStream): void {
    if (partition.guide !== undefined && partition.guide !== failed) {
      this.#spurned.set(failed.address, this.#cluster.environment.monotonicMs());
    }
    this.#detach(partition);
    partition.generation++;
  }

  #readAt(partition: FetchedPartition, stream: FetchStream): void {
    partition.stream = stream;
    partition.generation++;
    stream.set(partition);
  }

  /** To a broker that a leader named. Undefined: it is not known, can't be reached, or failed lately. */
  #nearStream(brokerId: number): FetchStream | undefined {
    const address = this.#cluster.metadata.addressOf(brokerId);
    if (address === undefined) return undefined;
    const failedMs = this.#spurned.get(address) ?? Number.NEGATIVE_INFINITY;
    if (this.#cluster.environment.monotonicMs() - failedMs < SPURNED_MS) return undefined;
    const stream = this.#streamTo(address);
    return stream.closed ? undefined : stream;
  }

  /** The stream to that broker. It is closed already where the broker can't be reached. */
  #streamTo(address: string): FetchStream {
    const present = this.#streams.get(address);
    if (present !== undefined) return present;
    const { environment, channels } = this.#cluster;
    const { creditBytes = DEFAULT_CREDIT_BYTES, isolation, rack = '' } = this.#options;
    const stream = new FetchStream(environment, channels.get(address), { creditBytes, isolation: isolationLevel(isolation), rack }, this);
    if (!stream.closed) this.#streams.set(address, stream);
    return stream;
  }

  #isWanted(partition: FetchedPartition): boolean {
    return !this.closed && !partition.paused && this.#partitions.has(partition);
  }

  #retryLater(partition: FetchedPartition): void {
    if (!this.#isWanted(partition)) return;
    const { environment } = this.#cluster;
    partition.retryTimer ??= environment.after(retryDelayMs(Math.max(1, partition.attempt), environment), () => {
      partition.retryTimer = undefined;
      void this.#route(partition, true);
    });
  }

  /**
   * Where to read: at the leader; when it has failed for a few times, at each replica in turn. Any replica serves what it knows to be
   * committed, so reading goes on when there is no leader and no majority to elect one.
   */
  #addressFor({ topic, partition, attempt }: FetchedPartition): string {
    const replicas = this.#cluster.metadata.replicas(topic, partition);
    const address = replicas[attempt < LEADER_ATTEMPTS ? 0 : (attempt - LEADER_ATTEMPTS + 1) % replicas.length];
    if (address === undefined) throw new FlotillaError('BROKER_NOT_AVAILABLE', 'no replica is known now');
    return address;
  }

  /** Finds a replica, by preference the leader, and reads on there. */
  async #route(partition: FetchedPartition, refresh = false): Promise<void> {
    if (partition.routing || partition.retryTimer) return;
    const { metadata } = this.#cluster;
    partition.routing = true;
    try {
      if (refresh) await metadata.refresh();
      const topic = await metadata.topic(partition.topic, this.#closing.signal);
      if (!this.#isWanted(partition)) return;
      if (topic.partitions[partition.partition] === undefined) throw noSuchPartition(topic, partition.partition);
      if (topic.id !== partition.id) {
        partition.adopt(topic);
        this.buffer.prune();
        return void this.#outOfRange(partition, { recreated: true });
      }
      // What has been read before may be read again, once its leader is back where it was.
      const wrong = this.#cluster.reach.wrong(...metadata.replicas(partition.topic, partition.partition));
      if (wrong !== undefined && partition.attempt > 0 && partition.highWatermark === undefined) throw wrong;
      const address = this.#addressFor(partition);
      const stream = this.#streamTo(address);
      if (stream.closed) throw new FlotillaError('NETWORK_EXCEPTION', `${address} can't be reached`);
      this.#readAt(partition, stream);
    } catch (error) {
      const final = error instanceof FlotillaError && error.code === 'UNKNOWN_TOPIC_OR_PARTITION' && this.#options.awaitTopics !== true;
      if (final || !(error instanceof FlotillaError && error.retriable)) return this.#isWanted(partition) ? this.fail(error) : undefined;
      this.#failed(partition, error);
      this.#retryLater(partition);
    } finally {
      partition.routing = false;
    }
  }

  /** Looks after streams that say nothing: a cut that TCP does not tell, a broker that was stopped, or one that lost its cluster. */
  #watch(): void {
    const { environment, metadata } = this.#cluster;
    this.#watchdog = environment.after(WATCHDOG_MS, async () => {
      const nowMs = environment.monotonicMs();
      const silent = [...this.#streams.values()].filter(({ lastHeardMs, lastCheckedMs }) => {
        const patienceMs = lastCheckedMs - lastHeardMs < LOST_MS ? SILENCE_MS : IDLE_MS;
        return nowMs - Math.max(lastHeardMs, lastCheckedMs) >= patienceMs;
      });
      for (const stream of silent) {
        stream.lastCheckedMs = nowMs;
        if (nowMs - stream.lastHeardMs >= LOST_MS) void this.#ask(stream);
      }
      // Of a partition with a guide its leader looks after it.
      const unguided = silent.filter((stream) => [...stream.partitions].some(({ guide }) => guide === undefined));
      if (unguided.length > 0) await metadata.refresh().catch(() => {});
      else metadata.keepFresh();
      if (this.closed) return;
      for (const stream of unguided) void this.#followLeaders(stream);
      this.#watch();
    });
  }

  /** Partitions of the stream that are led elsewhere, as others say, are read there, if that leader is there. Those whose leader named this replica stay. */
  async #followLeaders(stream: FetchStream): Promise<void> {
    for (const partition of [...stream.partitions]) {
      if (partition.guide !== undefined) continue;
      const leader = this.#cluster.metadata.leader(partition.topic, partition.partition);
      if (leader === undefined || leader.address === stream.address || !(await this.#answers(leader.address))) continue;
      if (partition.stream !== stream) continue;
      this.#detach(partition);
      void this.#route(partition);
    }
  }

  async #ask(stream: FetchStream): Promise<void> {
    if (!(await this.#answers(stream.address))) stream.cancel();
  }

  async #answers(address: string): Promise<boolean> {
    try {
      await this.#cluster.metadata.ask(address, [], this.#closing.signal);
      return true;
    } catch (error) {
      // A changed password is an answer too: an open stream stays until its login ends.
      return isDenied(error);
    }
  }
}

/** Of what was read: where the log that the partition went on from is another. */
function lostOf({ epochs }: FetchedPartition, { nextOffset, leaderEpoch }: FetchResult): OutOfRange {
  return nextOffset < 0n ? {} : { lostFrom: Math.min(Number(nextOffset), epochs.firstAfter(leaderEpoch) ?? Number.POSITIVE_INFINITY) };
}
