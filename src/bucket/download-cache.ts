/** A cache of downloads from the bucket, with one memory budget for all readers. */
import { must } from '../base/assert.ts';
import type { Environment, Timer } from '../base/environment.ts';
import { RemoteStorageError } from '../base/object-store.ts';
import { CacheShare, type Claim } from './cache-share.ts';

/** How long a finished download is protected from eviction for the reader that asked for it, and how long a failure is cached. */
export const LEASE_MS = 1_000;
/** A download that nobody has used for this long is freed. */
export const IDLE_MS = 15_000;
const SWEEP_MS = 250;
const MAX_CONCURRENT = 64;
/** One consumer's downloads take at most this fraction of the budget, so that another consumer finds room at once. */
const MAX_SHARE = 0.75;
/** If a consumer gets nothing in this many rounds of requests, it loses the reservations that it skips, such as of paused partitions. */
const MAX_EMPTY_ROUNDS = 3;
/** Replaces {@link IDLE_MS} for a reserved download while its consumer reads others, because a slow consumer needs long to reach it. */
const RESERVED_IDLE_MS = 60_000;
/** A consumer that has asked for nothing in this time may have left. Its queued downloads are dropped, and others may take its room. */
export const ABSENT_MS = 5_000;

/**
 * How much a download is needed, which decides what is evicted first. `awaited`: a reader waits for it. `expected`: a reader will probably
 * need it. `spent`: its reader has moved on.
 */
type DownloadNeed = 'awaited' | 'expected' | 'spent';

/** Something that the cache can download: its cache key, the memory that it will take, and the function that fetches it. */
export interface Downloadable<T> {
  readonly id: string;
  readonly bytes: number;
  load(): Promise<T>;
}

export interface DownloadCacheOptions<T> {
  readonly environment: Environment;
  readonly maxBytes: () => number;
  /** How long a download may wait for room. */
  readonly timeoutMs: () => number;
  /**
   * The fraction of the budget that spent downloads keep when another download starts. The default is all of it. With less, a long scan
   * reuses the same memory instead of filling the cache with what nobody reads again.
   */
  readonly spentShare?: number;
  readonly free?: (value: T) => void;
}

/** One download in the cache. `value` is set once it has succeeded, and `error` once it has failed. */
interface Download<T> {
  readonly source: Downloadable<T>;
  /** Resolves when those who wait for the download should ask again. */
  ended: PromiseWithResolvers<void>;
  need: DownloadNeed;
  sinceMs: number;
  /** The share in whose queue the download waits for room. Undefined once it has left the queue. */
  queuedIn?: Share<T> | undefined;
  reservation?: Reservation<T> | undefined;
  loadedMs?: number;
  value?: T;
  error?: unknown;
}

type Share<T> = CacheShare<Download<T>>;

/** Keeps a download in the cache until a consumer has read all of it. */
interface Reservation<T> {
  readonly share: Share<T>;
  readonly partition: object;
  /** The offset that the consumer last asked for. */
  offset: number;
  /** The value of `share.emptyRounds` when the download was last asked for, or when it finished. */
  emptyRounds: number;
  /** How much of `share.bytes` belongs to this download. It is 0 while the download is queued. */
  bytes: number;
}

/**
 * Runs downloads and keeps their results within a memory budget. A download is queued until there is room, then running, and then loaded or
 * failed. It counts against the budget from the moment it starts.
 *
 * A download that a reader waits for is not evicted until it has been used once or {@link LEASE_MS} has passed, so every reader makes
 * progress however many there are. Prefetching evicts only what readers have finished with.
 *
 * A download with a {@link Claim} is reserved until its consumer has read all of it, and the consumer's other partitions wait their turn.
 * Free room goes to the consumer that has least. One that has far less than another may evict the other's downloads after {@link LEASE_MS}.
 */
export class DownloadCache<T extends object> {
  readonly #options: DownloadCacheOptions<T>;
  readonly #all = new Map<string, Download<T>>();
  readonly #shares = new WeakMap<object, Share<T>>();
  /** Queues the downloads without a claim. It reserves nothing. */
  readonly #unclaimed: Share<T> = new CacheShare();
  /** The shares that have queued downloads, in the order of their turns. */
  readonly #waiting = new Set<Share<T>>();
  /** True if a queued download waits for room in the cache, and not just for room in its consumer's share. */
  #isFull = false;
  /** The finished downloads, least recently used first. */
  readonly #loaded = new Set<Download<T>>();
  #bytes = 0;
  /** The part of {@link #bytes} in downloads whose need is `spent`. */
  #spentBytes = 0;
  #running = 0;
  /** When the consumers with queued downloads were last told to ask again. */
  #remindedMs = 0;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: DownloadCacheOptions<T>) {
    this.#options = options;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the value, or a promise that resolves when it is worth asking again. Throws the error of a download that has just failed. */
  get(source: Downloadable<T>, claim?: Claim): T | Promise<void> {
    if (this.#isClosed) throw stoppingError();
    const known = this.#all.get(source.id);
    if (known?.error !== undefined) throw known.error;
    const download = known ?? this.#add(source, 'awaited');
    const share = claim === undefined ? this.#unclaimed : this.#noteRequest(claim);
    // A download that several consumers want moves to the queue of one that would get its turn sooner.
    const changesQueue = download.queuedIn !== undefined && share.queued.size === 0 && share.bytes < download.queuedIn.bytes;
    if (changesQueue) {
      this.#dequeue(download);
      this.#unreserve(download);
    }
    if (claim !== undefined) this.#reserve(download, share, claim);
    if (known === undefined || changesQueue) {
      this.#enqueue(download, share);
      this.#startQueued();
    }
    if (download.value === undefined) download.need = 'awaited';
    return download.value ?? download.ended.promise;
  }

  /** If the same claim is still queued, returns the promise that {@link get} would. The caller then need not work out the source again. */
  stillQueued({ consumer, partition, offset }: Claim): Promise<void> | undefined {
    const share = this.#shares.get(consumer);
    const download = share?.reserved.get(partition);
    if (download?.queuedIn === undefined || download.reservation?.offset !== offset) return undefined;
    share?.noteRequest(this.#options.environment.monotonicMs());
    return download.ended.promise;
  }

  /** True if the download is reserved for a consumer that has other partitions waiting for their turn. */
  hasSuccessor({ id }: Downloadable<T>): boolean {
    const share = this.#all.get(id)?.reservation?.share;
    return share !== undefined && share.queued.size > 0;
  }

  /** Returns the value if it is cached. Otherwise starts its download, if there is room to spare. */
  prefetch(source: Downloadable<T>): T | undefined {
    const known = this.#all.get(source.id);
    if (known?.need === 'spent') this.#touch(known, 'expected');
    if (known !== undefined || this.#isClosed || this.#isFull) return known?.value;
    if (this.#running < MAX_CONCURRENT && this.#makeRoom(source.bytes, isSpent)) void this.#run(this.#add(source, 'expected'));
    return undefined;
  }

  /** Records that a reader has used the value. The cache may free the value before this method returns. */
  used({ id }: Downloadable<T>, need: 'expected' | 'spent'): void {
    const download = this.#all.get(id);
    if (download?.value !== undefined) {
      this.#touch(download, need);
      if (download.reservation !== undefined) download.reservation.share.servedMs = download.sinceMs;
      if (need === 'spent') this.#unreserve(download);
    }
    if (download?.reservation === undefined) this.#startQueued();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const download of this.#all.values()) if (download.queuedIn !== undefined) this.#fail(download, stoppingError());
  }

  /** Records that the claim's consumer is active, and returns its share. */
  #noteRequest({ consumer }: Claim): Share<T> {
    const share = this.#shares.getOrInsertComputed(consumer, () => new CacheShare());
    share.noteRequest(this.#options.environment.monotonicMs());
    return share;
  }

  /** Reserves the download in place of the partition's previous one, unless another consumer has reserved it. */
  #reserve(download: Download<T>, share: Share<T>, { partition, offset }: Claim): void {
    const previous = share.reserved.get(partition);
    if (previous !== undefined && previous !== download) this.#unreserve(previous);
    if (download.reservation === undefined) {
      download.reservation = { share, partition, offset, emptyRounds: share.emptyRounds, bytes: 0 };
      share.reserved.set(partition, download);
      if (download.value !== undefined) this.#charge(download);
    } else if (previous === download) {
      download.reservation.offset = offset;
      download.reservation.emptyRounds = share.emptyRounds;
    }
  }

  /** Counts a reserved download against its consumer's share. */
  #charge({ reservation, source }: Download<T>): void {
    if (reservation === undefined) return;
    reservation.share.bytes += source.bytes - reservation.bytes;
    reservation.bytes = source.bytes;
    reservation.emptyRounds = reservation.share.emptyRounds;
  }

  #unreserve(download: Download<T>): void {
    const { reservation } = download;
    if (reservation === undefined) return;
    reservation.share.reserved.delete(reservation.partition);
    reservation.share.bytes -= reservation.bytes;
    download.reservation = undefined;
  }

  #enqueue(download: Download<T>, share: Share<T>): void {
    download.queuedIn = share;
    share.queued.add(download);
    this.#waiting.add(share);
  }

  #dequeue(download: Download<T>): void {
    const share = download.queuedIn;
    download.queuedIn = undefined;
    share?.queued.delete(download);
    if (share?.queued.size === 0) this.#waiting.delete(share);
  }

  #add(source: Downloadable<T>, need: DownloadNeed): Download<T> {
    const download = { source, need, ended: Promise.withResolvers<void>(), sinceMs: this.#options.environment.monotonicMs() };
    this.#all.set(source.id, download);
    this.#sweepSoon();
    return download;
  }

  #touch(download: Download<T>, need: DownloadNeed): void {
    if (download.need === 'spent') this.#spentBytes -= download.source.bytes;
    if (need === 'spent') this.#spentBytes += download.source.bytes;
    download.need = need;
    download.sinceMs = this.#options.environment.monotonicMs();
    this.#loaded.delete(download);
    this.#loaded.add(download);
  }

  #startQueued(): void {
    this.#isFull = false;
    for (let share = this.#nextShare(); share !== undefined; share = this.#nextShare()) {
      const download = firstQueuedOf(share);
      // The smallest share may evict the most, so no other one would find room either.
      this.#isFull = this.#running >= MAX_CONCURRENT || !this.#makeRoomFor(share, download.source.bytes);
      if (this.#isFull) return;
      this.#dequeue(download);
      if (this.#waiting.delete(share)) this.#waiting.add(share);
      void this.#run(download);
    }
  }

  /** Returns the smallest share that waits and may grow. Among equal ones, it is the one that has waited longest. */
  #nextShare(): Share<T> | undefined {
    let smallest: Share<T> | undefined;
    for (const share of this.#waiting) {
      if (share.bytes === 0) return share;
      const mayGrow = share.bytes + firstQueuedOf(share).source.bytes <= MAX_SHARE * this.#options.maxBytes();
      if (mayGrow && (smallest === undefined || share.bytes < smallest.bytes)) smallest = share;
    }
    return smallest;
  }

  /** Evicts what is least needed until a queued download of the share fits, and returns whether it does. */
  #makeRoomFor(share: Share<T>, bytes: number): boolean {
    const nowMs = this.#options.environment.monotonicMs();
    const mustYield = ({ reservation, loadedMs = nowMs }: Download<T>) => {
      const owner = reservation?.share;
      if (owner === undefined || owner === share || nowMs - loadedMs < LEASE_MS) return false;
      // The margin keeps two consumers with nearly equal shares from evicting each other's downloads in turn.
      return share.bytes === 0 || owner.bytes > share.bytes + 2 * bytes || nowMs - owner.askedMs >= ABSENT_MS;
    };
    return this.#makeRoom(bytes, isSpent) || this.#makeRoom(bytes, isExpected) || this.#makeRoom(bytes, mustYield);
  }

  /**
   * Evicts the finished downloads that `mayEvict` accepts until another `bytes` bytes fit, and returns whether they fit. An empty cache has
   * room for any size.
   */
  #makeRoom(bytes: number, mayEvict: (download: Download<T>) => boolean): boolean {
    const limit = Math.max(0, this.#options.maxBytes() - bytes);
    for (const download of this.#loaded) {
      if (this.#bytes <= limit) break;
      if (mayEvict(download)) this.#evict(download);
    }
    return this.#bytes <= limit;
  }

  /** Evicts the least recently used spent downloads until the others fit into their share of the budget. */
  #trimSpent(): void {
    const { maxBytes, spentShare = 1 } = this.#options;
    const limit = spentShare * maxBytes();
    for (const download of this.#loaded) {
      if (this.#spentBytes <= limit) break;
      if (isSpent(download)) this.#evict(download);
    }
  }

  async #run(download: Download<T>): Promise<void> {
    const { source } = download;
    this.#trimSpent();
    this.#bytes += source.bytes;
    this.#charge(download);
    this.#running++;
    try {
      download.value = await source.load();
      this.#touch(download, download.need);
      download.loadedMs = download.sinceMs;
      this.#charge(download);
      download.ended.resolve();
    } catch (error) {
      this.#bytes -= source.bytes;
      this.#fail(download, error);
    }
    this.#running--;
    this.#startQueued();
  }

  #fail(download: Download<T>, error: unknown): void {
    this.#dequeue(download);
    this.#unreserve(download);
    download.error = error;
    download.sinceMs = this.#options.environment.monotonicMs();
    download.ended.resolve();
  }

  #evict(download: Download<T>): void {
    this.#all.delete(download.source.id);
    this.#unreserve(download);
    if (download.value === undefined) return;
    this.#loaded.delete(download);
    this.#bytes -= download.source.bytes;
    if (download.need === 'spent') this.#spentBytes -= download.source.bytes;
    this.#options.free?.(download.value);
  }

  #sweepSoon(): void {
    this.#timer ??= this.#options.environment.after(SWEEP_MS, () => this.#sweep());
  }

  #sweep(): void {
    const nowMs = this.#options.environment.monotonicMs();
    const isReminderDue = nowMs - this.#remindedMs >= LEASE_MS;
    if (isReminderDue) this.#remindedMs = nowMs;
    for (const download of this.#all.values()) {
      const ageMs = nowMs - download.sinceMs;
      if (ageMs < LEASE_MS) continue;
      if (download.error !== undefined || (download.value !== undefined && isIdle(download, nowMs))) this.#evict(download);
      else if (download.value !== undefined) this.#endLease(download);
      else if (download.queuedIn !== undefined) this.#checkQueued(download, download.queuedIn, isReminderDue);
    }
    this.#timer = undefined;
    if (this.#all.size > 0) this.#sweepSoon();
    this.#startQueued();
  }

  /** Lowers the protection of a loaded download that nobody has used for {@link LEASE_MS}. */
  #endLease(download: Download<T>): void {
    const { reservation } = download;
    if (download.need === 'awaited') download.need = 'expected';
    if (reservation !== undefined && reservation.share.emptyRounds - reservation.emptyRounds >= MAX_EMPTY_ROUNDS) this.#unreserve(download);
  }

  /**
   * Fails a queued download whose consumer has received nothing within the timeout. A consumer is also told regularly to ask again, which
   * shows whether it still waits.
   */
  #checkQueued(download: Download<T>, share: Share<T>, isReminderDue: boolean): void {
    const { environment, timeoutMs } = this.#options;
    const nowMs = environment.monotonicMs();
    if (nowMs - Math.max(download.sinceMs, share.servedMs) >= timeoutMs()) {
      this.#fail(download, cacheFullError());
    } else if (share !== this.#unclaimed && isReminderDue) {
      download.ended.resolve();
      download.ended = Promise.withResolvers();
      if (nowMs - share.askedMs < ABSENT_MS) return;
      this.#dequeue(download);
      this.#evict(download);
    }
  }
}

function firstQueuedOf<T>({ queued }: Share<T>): Download<T> {
  return must(queued.values().next().value, 'a waiting share has a queued download');
}

function isIdle<T>({ sinceMs, reservation }: Download<T>, nowMs: number): boolean {
  const hasActiveConsumer = reservation !== undefined && nowMs - reservation.share.servedMs < IDLE_MS;
  return nowMs - sinceMs >= (hasActiveConsumer ? RESERVED_IDLE_MS : IDLE_MS);
}

function isSpent<T>({ need, reservation }: Download<T>): boolean {
  return need === 'spent' && reservation === undefined;
}

function isExpected<T>({ need, reservation }: Download<T>): boolean {
  return need === 'expected' && reservation === undefined;
}

function stoppingError(): RemoteStorageError {
  return new RemoteStorageError('unavailable', 'This broker is stopping. Try another.');
}

function cacheFullError(): RemoteStorageError {
  return new RemoteStorageError('unavailable', 'Too many readers wait for the store. Try again, or raise flotilla.remote.cache.bytes.');
}
