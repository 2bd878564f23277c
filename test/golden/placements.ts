/** Pinned partitions, the reasons for moves, and the level at which a cluster was formed, from feature level 17. */
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../../src/base/ids.ts';
import { moveReasons } from '../../src/contracts/move-reasons.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { decodeImage, encodeImage } from '../../src/metadata/checkpoint.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const topicId = '7'.repeat(32) as TopicId;
const disk = { brokerId: 1 as BrokerId, directoryId: 'd'.repeat(32) as DirectoryId };

const records: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 17 },
  { type: 'clusterFormed', clusterId: 'c'.repeat(32) as ClusterId, nextReplicaId: 1 },
  { type: 'createTopic', topicId, name: 'orders', configs: new Map(), firstReplicaId: 1, disks: [disk], partitions: Array(8).fill([0]) },
  { type: 'pinPartitions', topicId, pinned: true, partitions: [1, 2, 7] },
  { type: 'pinPartitions', topicId, pinned: false, partitions: [2] },
  ...moveReasons.slice(0, 7).flatMap((reason, partition): MetadataRecord[] => [
    { type: 'setTarget', topicId, partition, epoch: 1, replicas: [{ ...disk, replicaId: (9 + partition) as ReplicaId }], leaving: [] },
    { type: 'moveReason', topicId, partition, reason },
  ]),
];

export const placementFormats: readonly Format[] = [
  {
    name: 'metadata-placements-v0',
    write: () => encodeRecords(metadataCodec, records),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v12',
    write: () => encodeImage(applyRecords(emptyImage, 1, records).image),
    read: (bytes) => {
      const { isFormedWithBalancer, topics } = decodeImage(bytes);
      const { partitions } = topics.get(topicId)!;
      const pinned = partitions.filter((each) => each.pinned).map((each) => each.partition);
      return { isFormedWithBalancer, pinned, reasons: partitions.map((each) => each.target?.reason) };
    },
    says: {
      isFormedWithBalancer: true,
      pinned: [1, 7],
      reasons: ['lost-replica', 'decommission', 'spread', 'full-disk', 'leader-rack', 'disk-usage', 'replica-count', undefined],
    },
    uncovered: 'all',
  },
];
