/** Finds and reads the backups in a bucket, without a running cluster. Every function here can reject with the errors of Bucket. */
import { concat } from '../../../base/bytes.ts';
import { type ClusterId, isUuid, type TopicId } from '../../../base/ids.ts';
import type { Bucket } from '../../../bucket/bucket.ts';
import { backupKey, backupsFolder, clusterOf, packKey, parseBackupId } from '../../../bucket/keys.ts';
import { type BatchBytes, sliceOfBlock } from '../../../bucket/segment.ts';
import { decodeImage } from '../../../metadata/checkpoint.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import {
  type BackupRoot,
  backupPartitionKey,
  decodeHistory,
  decodeRoot,
  decodeTable,
  type ExcludedTopic,
  type Extent,
  type LogHistory,
  type PackRange,
  type PartitionEntry,
  type PartitionId,
  type StalePartition,
} from './format.ts';
import { BLOCK_BYTES } from './packs.ts';

/** The most extents of one partition that are downloaded at once. */
const CONCURRENT_EXTENTS = 16;

/** Lists the clusters that have a backup in the bucket. */
export async function listClusters(bucket: Bucket, signal: AbortSignal): Promise<ClusterId[]> {
  const clusters: ClusterId[] = [];
  for await (const folder of bucket.folders('', signal)) {
    const clusterId = clusterOf(folder);
    if (isUuid(clusterId) && !(await backupIds(bucket, clusterId, signal).next()).done) clusters.push(clusterId);
  }
  return clusters;
}

/** Lists the ids of a cluster's backups, oldest first. */
export async function listBackups(bucket: Bucket, clusterId: ClusterId, signal: AbortSignal): Promise<string[]> {
  const ids: string[] = [];
  for await (const id of backupIds(bucket, clusterId, signal)) ids.push(id);
  return ids;
}

async function* backupIds(bucket: Bucket, clusterId: ClusterId, signal: AbortSignal): AsyncGenerator<string> {
  for await (const { key } of bucket.objects(backupsFolder(clusterId), signal)) {
    const id = parseBackupId(key);
    if (id !== undefined) yield id;
  }
}

/** Reads a backup's root object, with one request. */
export async function readRoot(bucket: Bucket, clusterId: ClusterId, id: string, signal: AbortSignal): Promise<BackupRoot> {
  const key = backupKey(clusterId, id);
  return decodeRoot(concat(await bucket.readAll(key, signal)), key);
}

/** Opens a backup: reads its root object, the cluster's metadata, and the entry that describes each partition. It reads no records. */
export async function openBackup(bucket: Bucket, clusterId: ClusterId, id: string, signal: AbortSignal): Promise<StoredBackup> {
  const root = await readRoot(bucket, clusterId, id, signal);
  const image = decodeImage(await readJoined(bucket, clusterId, root.metadata, signal));
  const table = root.table.length === 0 ? [] : decodeTable(await readJoined(bucket, clusterId, root.table, signal));
  return new StoredBackup({ bucket, clusterId, id, root, image }, [...table, ...root.changes]);
}

/** A partition in a backup, with its history read from the bucket. */
export interface StoredPartition extends PartitionEntry, LogHistory {
  /**
   * When the partition was captured, in milliseconds since the epoch. That is the backup's time, unless the backup has only an older copy.
   */
  readonly capturedAtMs: number;
  /** Why the backup has only an older copy of the partition, or undefined if the partition was captured together with the others. */
  readonly stale: string | undefined;
}

/** A complete backup in a bucket. Its root, metadata and partition entries are in memory. States and records are read on demand. */
export class StoredBackup {
  readonly bucket: Bucket;
  readonly clusterId: ClusterId;
  readonly id: string;
  readonly root: BackupRoot;
  readonly image: MetadataImage;
  /**
   * What the backup stores about each partition, by {@link backupPartitionKey}. A partition that is in `image` but is missing here is
   * listed in `stale`, or its topic in `excluded`.
   */
  readonly entries: ReadonlyMap<string, PartitionEntry>;
  /** The partitions that could not be captured for this backup, by {@link backupPartitionKey}. */
  readonly stale: ReadonlyMap<string, StalePartition>;
  /** The topics whose records were left out on purpose. */
  readonly excluded: ReadonlyMap<TopicId, ExcludedTopic>;

  /** If `entries` has several for one partition, the last one wins. */
  constructor(head: Pick<StoredBackup, 'bucket' | 'clusterId' | 'id' | 'root' | 'image'>, entries: readonly PartitionEntry[]) {
    this.bucket = head.bucket;
    this.clusterId = head.clusterId;
    this.id = head.id;
    this.root = head.root;
    this.image = head.image;
    this.entries = new Map(
      entries.filter(({ topicId }) => head.image.topics.has(topicId)).map((entry) => [backupPartitionKey(entry), entry]),
    );
    this.stale = new Map(head.root.stale.map((stale) => [backupPartitionKey(stale), stale]));
    this.excluded = new Map(head.root.excluded?.map((topic) => [topic.topicId, topic]));
  }

  /**
   * Reads a partition's leader epochs and its list of tiered objects, with one request. Resolves with undefined if the backup has no copy
   * of the partition.
   */
  async partition(id: PartitionId, signal: AbortSignal): Promise<StoredPartition | undefined> {
    const entry = this.entries.get(backupPartitionKey(id));
    const stale = this.stale.get(backupPartitionKey(id));
    if (entry === undefined) return undefined;
    const history = decodeHistory(await this.block(entry.history, signal));
    return { ...entry, ...history, capturedAtMs: stale?.sinceMs ?? this.root.timeMs, stale: stale?.reason };
  }

  /**
   * Reads the partition's encoded state from the backup, as `snapshotSource` returned it. For a coordinator's partition, that is a
   * checkpoint of its state machine.
   */
  state({ state }: PartitionEntry, signal: AbortSignal): Promise<Uint8Array> {
    return readJoined(this.bucket, this.clusterId, state, signal);
  }

  /** Yields the record batches that the backup's packs hold, about 1 MiB at a time. The first batch may begin below `localFrom`. */
  async *batches({ extents, localFrom }: PartitionEntry, signal: AbortSignal): AsyncGenerator<BatchBytes> {
    for (const group of groupsToReadTogether(extents)) {
      const reads = group.map(async ({ packRange, nextOffset }) => ({ bytes: await this.block(packRange, signal), nextOffset }));
      for (const block of await Promise.all(reads)) {
        const run = sliceOfBlock(block, localFrom, Number.POSITIVE_INFINITY);
        if (run.bytes.length > 0) yield run;
      }
    }
  }

  block(packRange: PackRange, signal: AbortSignal): Promise<Uint8Array> {
    return this.bucket.read(packKey(this.clusterId, packRange.pack), packRange, signal);
  }
}

/** Groups small extents up to the size of one block, so that a slow topic's restore does not take a round trip for each of them. */
function* groupsToReadTogether(extents: readonly Extent[]): Generator<Extent[]> {
  let group: Extent[] = [];
  let bytes = 0;
  for (const extent of extents) {
    if (group.length === CONCURRENT_EXTENTS || (group.length > 0 && bytes + extent.packRange.length > BLOCK_BYTES)) {
      yield group;
      group = [];
      bytes = 0;
    }
    group.push(extent);
    bytes += extent.packRange.length;
  }
  if (group.length > 0) yield group;
}

async function readJoined(
  bucket: Bucket,
  clusterId: ClusterId,
  packRanges: readonly PackRange[],
  signal: AbortSignal,
): Promise<Uint8Array> {
  const bodies: Uint8Array[] = [];
  for (const packRange of packRanges) bodies.push(await bucket.read(packKey(clusterId, packRange.pack), packRange, signal));
  return concat(bodies);
}
