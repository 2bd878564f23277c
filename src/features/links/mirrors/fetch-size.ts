/**
 * Adapts how much a fetch asks of each partition. Kafka reads all that was asked for from its remote tier, and if that takes longer than
 * remote.fetch.max.wait.ms, it answers with no records and no error. A slow store therefore gives records only to small fetches.
 */
import type { FetchedPartition } from './source.ts';

const MIN_BYTES = 64 << 10;
const SHRINK_FACTOR = 4;
/** A reduced size doubles after this many answers with records, so at most one fetch in that many is wasted on a size that is too large. */
const GROW_AFTER = 16;
/** How long a partition may get no records before the mirror reports it. */
const STALL_MS = 10_000;

/** The size limit of one mirror's fetches, and for how long its source has withheld records. */
export class FetchSize {
  /** Undefined while the limit of the whole fetch applies. */
  maxBytes: number | undefined;
  /** Whether the last answer had no records, although the source has some and the response had room. */
  isWaiting = false;
  /** The fetches in a row in which this partition was waiting, and no waiting partition got records. */
  misses = 0;
  #firstMissMs = 0;
  #lastMissMs = 0;
  #served = 0;

  /** Explains why nothing arrives from `offset` on. Returns undefined unless that has lasted for a while. */
  describeStall(offset: number): string | undefined {
    if (this.misses === 0 || this.#lastMissMs - this.#firstMissMs < STALL_MS) return undefined;
    const cause = `The source has records from offset ${offset} on, but answers even small fetches without them.`;
    return `${cause} If they are in tiered storage, that is too slow or down. Check it, or raise the source's remote.fetch.max.wait.ms.`;
  }

  /** Notes that the partition has all of the source's records. New ones come from the source's disks, so the limit is lifted. */
  caughtUp(): void {
    this.maxBytes = undefined;
    this.isWaiting = false;
    this.misses = 0;
  }

  served(fetchBytes: number): void {
    this.isWaiting = false;
    this.misses = 0;
    if (this.maxBytes === undefined || ++this.#served < GROW_AFTER) return;
    this.#served = 0;
    this.maxBytes = this.maxBytes * 2 < fetchBytes ? this.maxBytes * 2 : undefined;
  }

  missed(fetchBytes: number, atMs: number): void {
    if (this.misses++ === 0) this.#firstMissMs = atMs;
    this.#lastMissMs = atMs;
    this.#served = 0;
    this.maxBytes = Math.max(MIN_BYTES, Math.floor((this.maxBytes ?? fetchBytes) / SHRINK_FACTOR));
  }
}

/** The offset from which a mirror has fetched. */
interface SizedPosition {
  readonly offset: number;
  readonly mirror: { readonly fetchSize: FetchSize };
}

/** The size of a response's records, the limit of its fetch, and the monotonic time of its arrival. */
interface FetchOutcome {
  readonly bytes: number;
  readonly maxBytes: number;
  readonly atMs: number;
}

/**
 * Updates each mirror's size after a fetch. One empty answer means nothing, because a response may be full, and Kafka reads only one
 * remote partition in a fetch. But partitions take turns, so one of those that were waiting should get records in the next fetch. If none
 * does, they all ask for less.
 */
export function adaptFetchSizes(fetched: readonly FetchedPartition<SizedPosition>[], { bytes, maxBytes, atMs }: FetchOutcome): void {
  const hadRoom = bytes < maxBytes / 2;
  const isAdvancing = fetched.some(({ position, records }) => position.mirror.fetchSize.isWaiting && records.length > 0);
  for (const { position, error, records, highWatermark } of fetched) {
    if (error !== undefined) continue;
    const { fetchSize } = position.mirror;
    if (records.length > 0) fetchSize.served(maxBytes);
    else if (position.offset >= highWatermark) fetchSize.caughtUp();
    else if (hadRoom && !fetchSize.isWaiting) fetchSize.isWaiting = true;
    else if (hadRoom && !isAdvancing) fetchSize.missed(maxBytes, atMs);
  }
}
