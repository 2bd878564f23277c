/**
 * Protects the backfills that a release without append times has stored (partition/append-times.ts). Such a release deleted expired records
 * within minutes. So records that had long expired when this broker first started with append times must have just arrived, and count as
 * appended at that start.
 */
import { readUint32, readUint64, writeInt32, writeInt64 } from '../../base/big-endian.ts';
import { crc32 } from '../../base/crc32.ts';
import type { StateStore } from '../../base/environment.ts';
import type { Partition } from '../partition/partition.ts';

/** Its value is a u64 time, and the u32 crc32 of that. */
const KEY = 'append-times-since';
const TIME_BYTES = 8;
const VALUE_BYTES = TIME_BYTES + 4;
/** Records that had expired for less than this may only have waited for a check, or for the restart of the upgrade. */
const OVERDUE_MS = 3_600_000;

export class UnmarkedBackfills {
  readonly #sinceMs: number;
  /** Each partition is judged once, so that lowering its retention later does not make its records look like a backfill. */
  readonly #hasBackfill = new WeakMap<Partition, boolean>();

  constructor(sinceMs: number) {
    this.#sinceMs = sinceMs;
  }

  /** Reads the time of the first start, or stores `nowMs` as that time. If it is lost or damaged, records are kept for longer. */
  static async open(store: StateStore, nowMs: number): Promise<UnmarkedBackfills> {
    const stored = await store.get(KEY);
    const isIntact = stored?.length === VALUE_BYTES && readUint32(stored, TIME_BYTES) === crc32(stored, 0, TIME_BYTES);
    if (isIntact) return new UnmarkedBackfills(readUint64(stored, 0));
    const value = new Uint8Array(VALUE_BYTES);
    writeInt64(value, 0, Math.ceil(nowMs));
    writeInt32(value, TIME_BYTES, crc32(value, 0, TIME_BYTES));
    await store.write([{ key: KEY, value }]);
    return new UnmarkedBackfills(nowMs);
  }

  /** Whether retention by age must still wait. `hadExpired` tells whether the partition has records that had expired at a time. */
  async holds(partition: Partition, nowMs: number, hadExpired: (atMs: number) => Promise<boolean>): Promise<boolean> {
    const { retentionMs } = partition.retention;
    const isRecent = retentionMs >= 0 && nowMs >= this.#sinceMs - OVERDUE_MS && nowMs < this.#sinceMs + retentionMs;
    const hasBackfill = this.#hasBackfill.get(partition) ?? (isRecent && (await hadExpired(this.#sinceMs - OVERDUE_MS)));
    this.#hasBackfill.set(partition, hasBackfill);
    return isRecent && hasBackfill;
  }
}
