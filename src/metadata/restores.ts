/** Where restored topics come from, and which deleted topics still have objects in a bucket. They are stored from feature level 15. */

import type { TopicId } from '../base/ids.ts';
import type { ByteReader, ByteWriter } from '../rsm/codec.ts';
import {
  array,
  boolean,
  converted,
  ids,
  type Layout,
  optional,
  type RecordOf,
  record,
  string,
  struct,
  u8,
  type ValueOf,
  varint,
} from '../rsm/layout.ts';
import { PersistentMap } from './persistent-map.ts';

const IS_PURGING = 1;
const HAS_SOURCE = 2;
const SourceKind = { none: 0, whole: 1, withoutQueues: 2 } as const;

/**
 * The setting that lists the other clusters whose objects in the bucket this cluster has adopted, and so may delete. A copy of a cluster
 * never inherits the setting, because a test restore would then delete objects that the production cluster still uses.
 */
export const ADOPTED_CLUSTERS = 'flotilla.remote.storage.adopted.clusters';
/** The setting by which a restored cluster copies the old cluster's objects. Each restore sets it anew. */
export const COPY_RESTORED = 'flotilla.remote.storage.copy.restored';

const topicFolder = struct({
  /** The store's URL, or empty for the cluster's own. */
  origin: string,
  path: string,
});
const topicFolders = array(topicFolder);
/** A folder with objects of one topic. */
export type TopicFolder = ValueOf<typeof topicFolder>;

export const backupName = struct({ origin: string, clusterId: ids.cluster, backupId: string });
/** Identifies a backup: its store, the cluster that made it, and its id. */
export type BackupName = ValueOf<typeof backupName>;

const anyRestore = struct({
  ...backupName.fields,
  /** When the restore began, in milliseconds since the epoch by the controller's clock. */
  atMs: varint,
  /**
   * The cluster's next producer id when the restore began. The state of the backup's producers with lower ids is dropped, because this
   * cluster has already given those ids to other producers.
   */
  firstProducerId: varint,
});
/** A restore from a backup, of a whole cluster or of one topic. */
export type Restore = ValueOf<typeof anyRestore>;

const clusterRestore = struct({
  ...anyRestore.fields,
  /** Whether all of the backup's metadata has been copied. Until then, only the restore may create topics. */
  isCopied: boolean,
});
/** The restore of a whole cluster from a backup. */
export type ClusterRestore = ValueOf<typeof clusterRestore>;

const topicSource = struct({
  ...anyRestore.fields,
  /** The topic's id in the backup. */
  topicId: ids.topic,
  name: string,
  /** The number of partitions in the backup. Partitions that were added later begin empty. */
  partitions: varint,
  /**
   * The bucket folders of other topics or clusters in which this topic's restored records may be stored. The topic's manifests (lists of
   * objects) may refer to them.
   */
  folders: topicFolders,
});

/** Where a restored topic comes from: the backup, and the topic in it. */
export interface TopicSource extends ValueOf<typeof topicSource> {
  /** Set if the partitions begin without the queues that they had in the backup. A tombstone does not keep it. */
  readonly isWithoutQueues?: true;
}

/**
 * A record of a deleted topic that may still have objects in a bucket. Objects are deleted only if such a tombstone exists, and never just
 * because the metadata lacks their topic (hazard B24).
 */
export interface Tombstone {
  readonly topicId: TopicId;
  readonly name: string;
  /** When the topic was deleted, in milliseconds since the epoch by the controller's clock. */
  readonly atMs: number;
  /** Set before the first object is deleted. The topic can then no longer be restored. */
  readonly isPurging: boolean;
  /** The folders with the topic's objects. Its own folder comes first. */
  readonly folders: readonly TopicFolder[];
  /**
   * Set if the deleted topic had itself been restored from a backup. It is needed to restore the topic again if no backup has been made
   * since.
   */
  readonly source?: TopicSource;
}

/** The part of the metadata image that is about restores from backups, and about deleted topics whose objects are still in a bucket. */
export interface RestoresImage {
  /** The restore that filled this cluster from a backup, if there was one. */
  readonly restore?: ClusterRestore | undefined;
  /** The tombstones of deleted topics, or undefined if there are none. */
  readonly tombstones?: ReadonlyMap<TopicId, Tombstone> | undefined;
}

const tombstoneHead = struct({ topicId: ids.topic, name: string, atMs: varint, flags: u8, folders: topicFolders });

/** The head, and the source if its flag is set. */
const tombstone: Layout<Tombstone> = {
  minBytes: tombstoneHead.minBytes,
  write(w, { isPurging, source, ...head }) {
    const flags = (isPurging ? IS_PURGING : 0) | (source === undefined ? 0 : HAS_SOURCE);
    tombstoneHead.write(w, { ...head, flags });
    if (source !== undefined) topicSource.write(w, source);
  },
  read(r) {
    const { flags, folders, ...head } = tombstoneHead.read(r);
    const withoutSource = { ...head, isPurging: (flags & IS_PURGING) !== 0, folders };
    return (flags & HAS_SOURCE) === 0 ? withoutSource : { ...withoutSource, source: topicSource.read(r) };
  },
};

export const restoresRecords = {
  /** Follows the topic's createTopic in the same entry. */
  topicSource: record(45, { topicId: ids.topic, source: topicSource }),
  setTombstone: record(46, { tombstone }),
  removeTombstone: record(47, { deletedTopicId: ids.topic }),
  clusterRestore: record(48, { restore: clusterRestore }),
  /** From feature level 18. It follows the topic's topicSource in the same entry. */
  withoutQueues: record(82, { topicId: ids.topic }),
};

/** A metadata record about the restore of a whole cluster, or about a deleted topic that still has objects in a bucket (a tombstone). */
export type RestoresRecord = RecordOf<typeof restoresRecords, 'setTombstone' | 'removeTombstone' | 'clusterRestore'>;

export function applyRestoresRecord({ restore, tombstones }: RestoresImage, record: RestoresRecord): RestoresImage {
  if (record.type === 'clusterRestore') return { restore: record.restore, tombstones };
  const before = PersistentMap.from<TopicId, Tombstone>(tombstones ?? []);
  const after =
    record.type === 'setTombstone' ? before.with(record.tombstone.topicId, record.tombstone) : before.without(record.deletedTopicId);
  return { restore, tombstones: after.size === 0 ? undefined : after };
}

/** The image's part of a checkpoint. The tombstones are sorted by topic id. */
export const storedRestores = converted(
  struct({ restore: optional(clusterRestore), tombstones: array(tombstone) }),
  ({ restore, tombstones }: RestoresImage) => ({
    restore,
    tombstones: [...(tombstones?.values() ?? [])].sort((a, b) => (a.topicId < b.topicId ? -1 : 1)),
  }),
  ({ restore, tombstones }) => ({
    restore,
    tombstones: tombstones.length === 0 ? undefined : PersistentMap.from(tombstones.map((each) => [each.topicId, each])),
  }),
);

/** Writes where a topic was restored from into a checkpoint: a u8 SourceKind, and then the source. Format 13 added `withoutQueues`. */
export function writeSourceOfTopic(w: ByteWriter, source: TopicSource | undefined): void {
  if (source === undefined) w.u8(SourceKind.none);
  else topicSource.write(w.u8(source.isWithoutQueues ? SourceKind.withoutQueues : SourceKind.whole), source);
}

export function readSourceOfTopic(r: ByteReader): TopicSource | undefined {
  const kind = r.u8();
  if (kind === SourceKind.none) return undefined;
  return kind === SourceKind.withoutQueues ? { ...topicSource.read(r), isWithoutQueues: true } : topicSource.read(r);
}
