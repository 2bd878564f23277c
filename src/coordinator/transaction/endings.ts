/** Transactions whose outcome has committed: their markers are written, and requests wait for that. Soft state, begun anew by each coordinator. */
import type { Scheduler, Timer } from '../../base/environment.ts';
import type { Marker } from '../../record/marker.ts';
import type { PartitionKey } from '../group/partition-key.ts';
import { markerOf, type Transaction } from './image.ts';

/** A request that waits for markers looks at its deadline this often. */
export const WAIT_SLICE_MS = 1_000;

/** Resolves once the marker has committed, the topic is gone, or the signal has fired. It tries until then. */
export type WriteMarker = (partition: PartitionKey, marker: Marker, metadataIndex: number, signal: AbortSignal) => Promise<void>;

interface Ending {
  readonly serial: number;
  readonly awaited: Set<PartitionKey>;
}

interface Wait {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly timer: Timer;
}

export class Endings {
  readonly #scheduler: Scheduler;
  readonly #writeMarker: WriteMarker;
  readonly #written: (transactionalId: string) => void;
  readonly #endings = new Map<string, Ending>();
  readonly #waits = new Map<string, Wait>();
  #leading = new AbortController();

  /** `written` is told when all markers of an id have committed. */
  constructor(scheduler: Scheduler, writeMarker: WriteMarker, written: (transactionalId: string) => void) {
    this.#scheduler = scheduler;
    this.#writeMarker = writeMarker;
    this.#written = written;
  }

  /** Writes the markers, unless that has begun already. The outcome must have committed (hazard B34). */
  begin(transaction: Transaction): void {
    const { transactionalId, serial, partitions, metadataIndex } = transaction;
    if (this.#endings.get(transactionalId)?.serial === serial) return;
    const awaited = new Set(partitions.keys());
    const marker = markerOf(transaction);
    const { signal } = this.#leading;
    this.#endings.set(transactionalId, { serial, awaited });
    for (const partition of partitions.keys())
      void this.#writeMarker(partition, marker, metadataIndex, signal).then(() => {
        if (signal.aborted) return;
        awaited.delete(partition);
        if (awaited.size > 0) return;
        this.#written(transactionalId);
        this.#wake(transactionalId);
      });
  }

  /** The partitions that don't have the transaction's marker yet. Undefined: its markers are not being written. */
  awaited({ transactionalId, serial }: Transaction): ReadonlySet<PartitionKey> | undefined {
    const ending = this.#endings.get(transactionalId);
    return ending?.serial === serial ? ending.awaited : undefined;
  }

  /** The log says that the id's transaction is complete. */
  forget(transactionalId: string): void {
    this.#endings.delete(transactionalId);
  }

  /** Resolves when the id's markers are written, this broker stops coordinating, or {@link WAIT_SLICE_MS} are over: look again then. */
  wait(transactionalId: string): Promise<void> {
    let wait = this.#waits.get(transactionalId);
    if (wait === undefined) {
      wait = { ...Promise.withResolvers<void>(), timer: this.#scheduler.after(WAIT_SLICE_MS, () => this.#wake(transactionalId)) };
      this.#waits.set(transactionalId, wait);
    }
    return wait.promise;
  }

  /** This broker does not coordinate any more. */
  clear(): void {
    this.#leading.abort();
    this.#leading = new AbortController();
    this.#endings.clear();
    for (const transactionalId of [...this.#waits.keys()]) this.#wake(transactionalId);
  }

  #wake(transactionalId: string): void {
    const wait = this.#waits.get(transactionalId);
    this.#waits.delete(transactionalId);
    wait?.timer.cancel();
    wait?.resolve();
  }
}
