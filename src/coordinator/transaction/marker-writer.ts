/**
 * Writes the markers of transactions whose outcome has committed, and lets requests wait for them. This is soft state that each coordinator
 * rebuilds.
 */
import type { Scheduler, Timer } from '../../base/environment.ts';
import type { Marker } from '../../record/marker.ts';
import type { PartitionKey } from '../group/state/partition-key.ts';
import { markerOf, type Transaction } from './transaction.ts';

/** How often a request that waits for markers checks its deadline. */
export const WAIT_SLICE_MS = 1_000;

/** Writes one marker to a partition. It retries until the marker has committed, the topic is gone, or the signal has fired. */
export type WriteMarker = (partition: PartitionKey, marker: Marker, metadataIndex: number, signal: AbortSignal) => Promise<void>;

/** The partitions of one ending transaction whose markers have not committed yet. */
interface PendingMarkers {
  readonly serial: number;
  readonly awaited: Set<PartitionKey>;
}

/** The promise that all requests share while they wait for the commit or abort markers of one transactional id. */
interface MarkerWait {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly timer: Timer;
}

/** Writes the markers of each ending transaction to all its partitions in parallel, and tracks which are still missing. */
export class MarkerWriter {
  readonly #scheduler: Scheduler;
  readonly #writeMarker: WriteMarker;
  readonly #written: (transactionalId: string) => void;
  readonly #pending = new Map<string, PendingMarkers>();
  readonly #waits = new Map<string, MarkerWait>();
  #leading = new AbortController();

  /** `written` is called when all markers of an id have committed. */
  constructor(scheduler: Scheduler, writeMarker: WriteMarker, written: (transactionalId: string) => void) {
    this.#scheduler = scheduler;
    this.#writeMarker = writeMarker;
    this.#written = written;
  }

  /** Writes the markers, unless that has begun already. The outcome must have committed (hazard B34). */
  begin(transaction: Transaction): void {
    const { transactionalId, serial, partitions, metadataIndex } = transaction;
    if (this.#pending.get(transactionalId)?.serial === serial) return;
    const awaited = new Set(partitions.keys());
    const marker = markerOf(transaction);
    const { signal } = this.#leading;
    this.#pending.set(transactionalId, { serial, awaited });
    for (const partition of partitions.keys())
      void this.#writeMarker(partition, marker, metadataIndex, signal).then(() => {
        if (signal.aborted) return;
        awaited.delete(partition);
        if (awaited.size > 0) return;
        this.#written(transactionalId);
        this.#wake(transactionalId);
      });
  }

  /** Returns the partitions that lack the transaction's marker, or undefined if its markers are not being written. */
  awaited({ transactionalId, serial }: Transaction): ReadonlySet<PartitionKey> | undefined {
    const ending = this.#pending.get(transactionalId);
    return ending?.serial === serial ? ending.awaited : undefined;
  }

  /** Drops the id's list of missing markers. Called when the log shows that its transaction is complete. */
  forget(transactionalId: string): void {
    this.#pending.delete(transactionalId);
  }

  /**
   * Resolves when the id's markers are written, when this broker stops coordinating, or after {@link WAIT_SLICE_MS}. The caller must then
   * check again.
   */
  wait(transactionalId: string): Promise<void> {
    const wait = this.#waits.getOrInsertComputed(transactionalId, () => ({
      ...Promise.withResolvers<void>(),
      timer: this.#scheduler.after(WAIT_SLICE_MS, () => this.#wake(transactionalId)),
    }));
    return wait.promise;
  }

  /** Aborts all marker writes and wakes all waiting requests. Called when this broker stops coordinating. */
  clear(): void {
    this.#leading.abort();
    this.#leading = new AbortController();
    this.#pending.clear();
    for (const transactionalId of [...this.#waits.keys()]) this.#wake(transactionalId);
  }

  #wake(transactionalId: string): void {
    const wait = this.#waits.get(transactionalId);
    this.#waits.delete(transactionalId);
    wait?.timer.cancel();
    wait?.resolve();
  }
}
