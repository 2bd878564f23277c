/** Decides when an object that is no longer referenced may be deleted from the bucket. */
import type { Environment } from '../base/environment.ts';
import type { ClusterId } from '../base/ids.ts';
import { type BackupWithMarkers, scanBackups } from './backup-listing.ts';
import type { Bucket } from './bucket.ts';
import { HeldObjects } from './held-objects.ts';
import { clusterOf, timeOfId } from './keys.ts';

/** The precision of deletion times, as a share of the delete delay. It is also the margin for differences between brokers' clocks. */
export const DELAY_PRECISION = 1 / 16;

/** Returns how long to wait before trying again to delete objects that the store's retention policy protects. */
export function retainedRetryMs({ deleteDelayMs }: { readonly deleteDelayMs: number }): number {
  return deleteDelayMs * DELAY_PRECISION;
}

export interface HorizonOptions {
  readonly clusterId: ClusterId;
  readonly bucket: Bucket;
  readonly environment: Environment;
  /** The wall clock. It gives undefined while it cannot be trusted. */
  readonly clock: { nowMs(): number | undefined };
  readonly config: () => { readonly deleteDelayMs: number; readonly adoptedClusters: readonly string[] };
  /** Reads which objects these backups need. */
  readonly readHeldObjects: (backups: readonly BackupWithMarkers[], signal: AbortSignal) => Promise<HeldObjects>;
}

/** What one listing of the backups allows to delete. */
interface BackupCoverage {
  /** The time of the oldest backup that is not marked as kept, in milliseconds since the epoch. Infinity if there is none. */
  readonly oldestRecentMs: number;
  /** The objects that the backups before that time need. */
  readonly held: HeldObjects;
}

/**
 * Allows the deletion of an unreferenced object once the delete delay has passed, and no backup needs it.
 *
 * Recent backups are too many to read, so they protect every object that was still referenced when they were made. A backup that the
 * controller has marked as kept protects only the objects with its own records, so that one old backup does not stop all deletion. The
 * backups are listed at most once in each {@link DELAY_PRECISION} of the delay.
 */
export class DeletionHorizon {
  /** Set by StoreProbe once it has seen no copy of this cluster writing to the store. While it is false, nothing may be deleted. */
  isSoleWriter = false;
  readonly #options: HorizonOptions;
  #coverage: { readonly result: Promise<BackupCoverage>; readonly askedMs: number } | undefined;
  #held = new HeldObjects([]);

  constructor(options: HorizonOptions) {
    this.#options = options;
  }

  /**
   * Returns true if this cluster may delete objects in the folder. If this cluster was restored from another one, that cluster's folders
   * are read-only until the operator lists it among the adopted clusters.
   */
  owns(path: string): boolean {
    const { clusterId, config } = this.#options;
    return [clusterId, ...config().adoptedClusters].includes(clusterOf(path));
  }

  /**
   * Asks whether objects that became unreferenced at `atMs` (milliseconds since the epoch) may be deleted now. Resolves with undefined if
   * none may. Otherwise it resolves with the exceptions: the objects that kept backups need. That is the same instance for as long as
   * those backups stay the same, so callers can tell when to look at the exceptions again.
   * @throws The errors of Bucket.
   */
  async permitDeletion(atMs: number, signal: AbortSignal): Promise<HeldObjects | undefined> {
    const { environment, clock, config } = this.#options;
    const { deleteDelayMs } = config();
    const nowMs = clock.nowMs();
    const askedMs = environment.monotonicMs();
    const marginMs = deleteDelayMs * DELAY_PRECISION;
    if (!this.isSoleWriter || nowMs === undefined || nowMs - atMs < deleteDelayMs) return undefined;
    if (this.#coverage === undefined || askedMs - this.#coverage.askedMs >= marginMs) {
      const coverage = { result: this.#fetchCoverage(signal), askedMs };
      this.#coverage = coverage;
      coverage.result.catch(() => {
        if (this.#coverage === coverage) this.#coverage = undefined;
      });
    }
    const { oldestRecentMs, held } = await this.#coverage.result;
    return atMs + marginMs < oldestRecentMs ? held : undefined;
  }

  async #fetchCoverage(signal: AbortSignal): Promise<BackupCoverage> {
    const { bucket, clusterId, readHeldObjects } = this.#options;
    const kept: BackupWithMarkers[] = [];
    let oldestRecentMs = Number.POSITIVE_INFINITY;
    for await (const backup of scanBackups(bucket, clusterId, signal)) {
      if (!backup.isKept) {
        oldestRecentMs = timeOfId(backup.id);
        break;
      }
      kept.push(backup);
    }
    const known = this.#held;
    if (known.isExactFor(kept)) return { oldestRecentMs, held: known };
    const held = await readHeldObjects(kept, signal);
    this.#held = held;
    return { oldestRecentMs, held };
  }
}
