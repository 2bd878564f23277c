/** The records that one request takes from one partition. */
import { lengthOf } from '../../base/bytes.ts';
import type { QueueSettings } from '../../broker/config/queue-settings.ts';
import type { OpenedBatch, OpenedRecord } from '../../record/opened-batch.ts';
import type { Crc32c } from '../../record/types.ts';
import type { HeldLock } from './locks.ts';

/** A worker's request for records. */
export interface AcquireRequest {
  /** The name of the worker that will hold the locks. Only that holder can acknowledge the records. */
  readonly holder: string;
  readonly maxRecords: number;
  /** The limit on the records' total size. The first record is taken even if it is larger. */
  readonly maxBytes: number;
  /**
   * If true, the worker may get more than `maxRecords`, so that it gets the rest of a batch that the group is reading for the first time.
   */
  readonly completesBatch: boolean;
  /**
   * If true, a record that has failed often is delivered with fewer other records, and alone for its last allowed delivery. This is for
   * workers that accept or fail all records of a response together, where one bad record would make the others fail too.
   */
  readonly isolatesFailures: boolean;
  /**
   * True if the worker uses the SDK's `run`, which calls a handler for each record. Such a worker's failed records are retried with a
   * backoff by default, and it may acknowledge a record after its lock has expired.
   */
  readonly runsHandler?: boolean;
  /**
   * True if the worker reports when it starts on a solo delivery: a record that is delivered alone because it may crash workers
   * (suspects.ts).
   */
  readonly confirmsSolo?: boolean;
}

/** A range of consecutive offsets that a worker has locked, all with the same delivery count. The count includes the current delivery. */
export interface AcquiredRange {
  readonly firstOffset: number;
  lastOffset: number;
  readonly deliveries: number;
}

/** The records that a worker gets from one partition, once their locks have committed. */
export interface Delivery {
  /** Record batches that hold exactly the acquired records. */
  readonly chunks: readonly Uint8Array[];
  readonly ranges: readonly AcquiredRange[];
  readonly locks: readonly HeldLock[];
  readonly bytes: number;
  readonly lockMs: number;
  /** The group's `share.delivery.count.limit`. */
  readonly deliveryLimit: number;
  /** True if a limit on records, bytes or time ended the search, so that more records may be available. */
  readonly hasMore: boolean;
  /**
   * True if this is a single record that is suspected of crashing workers (suspects.ts). The worker should work on nothing else at the same
   * time.
   */
  readonly isSolo: boolean;
}

/** A record, together with the decoded batch that contains it. */
export interface BatchRecord {
  readonly batch: OpenedBatch;
  readonly record: OpenedRecord;
}

/** Collects the records that one request locks on one partition, within the request's limits. Once it refuses a record, it is closed. */
export class Selection {
  readonly request: AcquireRequest;
  /** True if the request has taken records from another partition. */
  readonly #followsOthers: boolean;
  /** False if the search for records ran out of time. */
  isComplete = false;
  readonly #settings: Pick<QueueSettings, 'deliveryLimit' | 'lockMs'>;
  readonly #picks: (BatchRecord & { readonly lock: HeldLock })[] = [];
  #maxRecords: number;
  #bytes = 0;
  #isClosed = false;

  constructor(request: AcquireRequest, settings: Pick<QueueSettings, 'deliveryLimit' | 'lockMs'>, followsOthers: boolean) {
    this.request = request;
    this.#followsOthers = followsOthers;
    this.#settings = settings;
    this.#maxRecords = request.maxRecords;
  }

  get count(): number {
    return this.#picks.length;
  }

  /** Whether the request has any record so far, from this partition or another. */
  get hasRecords(): boolean {
    return this.#followsOthers || this.count > 0;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The number of further records that the worker wants. */
  get room(): number {
    return this.#isClosed || this.#bytes >= this.request.maxBytes ? 0 : Math.max(0, this.#maxRecords - this.count);
  }

  /**
   * Returns true if the record fits within the request's limits. Once a record is refused, all later ones are refused too, because they
   * would overtake it.
   */
  admits({ batch, record }: BatchRecord, deliveries: number, isUnread: boolean): boolean {
    if (this.#isClosed) return false;
    const { completesBatch, maxBytes } = this.request;
    const maxRecords = Math.min(this.#maxRecords, this.#mostWith(deliveries));
    const completes = completesBatch && isUnread && maxRecords === this.request.maxRecords && this.#picks.at(-1)?.batch === batch;
    const fits = this.count < maxRecords && (this.count === 0 || this.#bytes + record.end - record.start <= maxBytes);
    if (fits) this.#maxRecords = maxRecords;
    else this.#isClosed = !completes;
    return !this.#isClosed;
  }

  add({ batch, record }: BatchRecord, lock: HeldLock): void {
    this.#picks.push({ batch, record, lock });
    this.#bytes += record.end - record.start;
    if (lock.solo !== undefined) this.#isClosed = true;
  }

  /** Builds the delivery for the worker from the selected records, leaving out those whose locks are no longer held. */
  delivery(isHeld: (lock: HeldLock) => boolean, crc32c: Crc32c): Delivery {
    const picks = this.#picks.filter(({ lock }) => isHeld(lock)).sort((a, b) => a.record.offset - b.record.offset);
    const ranges: AcquiredRange[] = [];
    for (const { lock } of picks) {
      const { offset, deliveries } = lock;
      const last = ranges.at(-1);
      if (last?.lastOffset === offset - 1 && last.deliveries === deliveries) last.lastOffset = offset;
      else ranges.push({ firstOffset: offset, lastOffset: offset, deliveries });
    }
    const chunks = slicesOf(picks, crc32c);
    const hasMore = !this.isComplete || this.room === 0;
    const { lockMs, deliveryLimit } = this.#settings;
    const isSolo = picks[0]?.lock.solo !== undefined;
    return { chunks, ranges, locks: picks.map(({ lock }) => lock), bytes: lengthOf(chunks), lockMs, deliveryLimit, hasMore, isSolo };
  }

  /**
   * Returns the most records that a response may have if it includes a record that was already delivered `deliveries` times. From half of
   * the delivery limit on, each further failure halves the size of the response.
   */
  #mostWith(deliveries: number): number {
    const threshold = Math.max(2, Math.ceil(this.#settings.deliveryLimit / 2));
    if (!this.request.isolatesFailures || deliveries < threshold) return Number.POSITIVE_INFINITY;
    if (deliveries + 1 >= this.#settings.deliveryLimit) return 1;
    return Math.max(1, Math.floor(this.request.maxRecords / 2 ** (deliveries - threshold + 1)));
  }
}

/** Returns batches that hold exactly these records, which must be in order. */
export function slicesOf(picks: readonly BatchRecord[], crc32c: Crc32c): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let records: OpenedRecord[] = [];
  for (const [at, { batch, record }] of picks.entries()) {
    records.push(record);
    if (picks[at + 1]?.batch === batch) continue;
    chunks.push(batch.slice(records, crc32c));
    records = [];
  }
  return chunks;
}
