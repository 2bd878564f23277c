/** What brokers report about tiered storage and backups. */

/** The size of each tier, and how far the uploads are behind. */
export interface TierSizes {
  /** The bytes on disk. */
  readonly localBytes: number;
  /** The bytes of records in the object store. Some of them may be on the disks too. */
  readonly remoteBytes: number;
  /** About how many bytes are not uploaded yet. */
  readonly pendingBytes: number;
  /**
   * About how many milliseconds the slowest upload is overdue. Records that are only waiting until there are enough to fill an object do
   * not count as overdue.
   */
  readonly behindMs: number;
}

/** Where a partition's records are. `localBytes` counts the leader's replica. */
export interface PartitionTiers extends TierSizes {
  /** The first offset on the local disk. Earlier records are only in the object store. */
  readonly localStartOffset: number;
  /** The first offset that is not uploaded. */
  readonly remoteEndOffset: number;
}

/**
 * The state of the object store and the backups. The sizes cover the topics that the caller may describe, and `localBytes` counts every
 * replica.
 */
export interface StoreHealth extends TierSizes {
  /** The URL of the object store. Undefined if the cluster needs a store but none is configured. */
  readonly url?: string | undefined;
  /** The time between backups, or 0 if backups are off. */
  readonly backupIntervalMs: number;
  /** The age of the newest backup. Undefined if none is known. Only the active controller knows it. */
  readonly backupAgeMs?: number | undefined;
  /**
   * How many milliseconds ago the controller found all that its newest backup needed in the store. Undefined if it has not checked yet, or
   * if its last check found something missing.
   */
  readonly backupVerifiedAgeMs?: number | undefined;
  /** The places that restored topics came from. */
  readonly oldStores?: readonly OldStoreUse[] | undefined;
}

/**
 * How much a restored cluster or topic still depends on the objects that it was restored from. From the most to the least:
 * - `in-place`: it reads the records there, and does not copy them.
 * - `copying`: it is copying them into its own store.
 * - `unverified`: no partition is known to need them, but no verified backup has confirmed that yet.
 * - `unused`: the newest verified backup does not need them, so they can be deleted.
 */
export const OLD_STORE_STATES = ['in-place', 'copying', 'unverified', 'unused'] as const;

export interface OldStoreUse {
  /** The store's URL, followed by the id of the cluster that wrote the objects. */
  readonly url: string;
  /** One of {@link OLD_STORE_STATES}. */
  readonly state: string;
  /** About how many bytes of records are only there. */
  readonly bytes: number;
}

/** Adds up the uses of each store. The state that depends on it most wins. */
export function mergeOldStores(uses: readonly OldStoreUse[]): OldStoreUse[] {
  return Array.from(new Set(uses.map(({ url }) => url)), (url) => {
    const all = uses.filter((use) => use.url === url);
    const state = OLD_STORE_STATES.find((each) => all.some((use) => use.state === each)) ?? 'unverified';
    return { url, state, bytes: all.reduce((sum, { bytes }) => sum + bytes, 0) };
  });
}

/** One broker's share of the sizes and the state of tiered storage and backups, with the problems that the broker has found. */
export interface StoreReport extends StoreHealth {
  /** The broker's problems, at most one for each kind of finding, each with the first 10 items that it affects. */
  readonly problems: readonly { readonly kind: string; readonly count: number; readonly named: readonly string[] }[];
}

/** Records that cannot be read from the store. */
export interface LostRecords {
  readonly topic: string;
  /** 32 hex digits */
  readonly topicId: string;
  readonly partition: number;
  readonly startOffset: number;
  /** The offset after the last lost record. */
  readonly endOffset: number;
  /** What is wrong, as a sentence. */
  readonly reason: string;
}

/** Returns a line such as `orders/0, offsets 0 to 99: The objects are missing.` */
export function formatLostRecords({ topic, partition, startOffset, endOffset, reason }: Omit<LostRecords, 'topicId'>): string {
  const offsets = endOffset > startOffset ? `, offsets ${startOffset} to ${endOffset - 1}` : '';
  return `${topic}/${partition}${offsets}: ${reason}`;
}

/**
 * The kind under which the controller reports partitions that have no replica left, and that the newest backup has. It is no finding of
 * its own, but changes the advice for offline partitions.
 */
export const RESTORABLE_KIND = 'restorable';

/** Adds the bytes up, and takes the longest delay. */
export function sumOfTiers(parts: Iterable<TierSizes>): TierSizes {
  const sum = { localBytes: 0, remoteBytes: 0, pendingBytes: 0, behindMs: 0 };
  for (const { localBytes, remoteBytes, pendingBytes, behindMs } of parts) {
    sum.localBytes += localBytes;
    sum.remoteBytes += remoteBytes;
    sum.pendingBytes += pendingBytes;
    sum.behindMs = Math.max(sum.behindMs, behindMs);
  }
  return sum;
}
