/** The formats of links and mirrors, from feature level 16. */

import type { BrokerId, DirectoryId, TopicId } from '../../src/base/ids.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { decodeImage, encodeImage } from '../../src/metadata/checkpoint.ts';
import type { LinkImage, MirrorImage } from '../../src/metadata/links.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { changeCodec, type QueueChange } from '../../src/queue/changes.ts';
import type { MirrorState } from '../../src/queue/mirror.ts';
import { PartitionQueues } from '../../src/queue/partition-queues.ts';
import { joinSnapshot, splitSnapshot } from '../../src/queue/snapshot.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';
import { linkCutFormats } from './link-cuts.ts';
import { queueCopyFormats } from './queue-copies.ts';

const topicId = '0123456789abcdef0123456789abcdef' as TopicId;
const link: LinkImage = {
  name: 'old',
  sourceClusterId: 'MkU3OEVBNTcwNTJENDM2Qk',
  isSwitched: true,
  configs: new Map([['bootstrap.servers', 'kafka-1:9092']]),
};
const mirror: MirrorImage = {
  link: 'old',
  sourceClusterId: link.sourceClusterId,
  sourceName: 'orders',
  sourceTopicId: 'fedcba9876543210fedcba9876543210',
  generation: 1,
  sinceMs: 1_800_000_000_000,
  isReversed: false,
};
const promoted = { ...mirror, generation: 2, isReversed: true, promotion: { partitions: 1, atMs: 1_800_000_060_000, isFailover: true } };
const disks = [{ brokerId: 1 as BrokerId, directoryId: '11111111111111111111111111111111' as DirectoryId }];

const records: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 16 },
  { type: 'setLink', link: { ...link, name: 'gone', isSwitched: false } },
  { type: 'setLink', link },
  { type: 'removeLink', name: 'gone' },
  { type: 'createTopic', topicId, name: 'orders', configs: new Map(), firstReplicaId: 1, disks, partitions: [[0]] },
  { type: 'topicMirror', topicId, mirror },
  { type: 'topicMirror', topicId, mirror: promoted },
];

const identified: LinkImage = { ...link, identity: { id: '00112233445566778899aabbccddeeff', firstReplicaId: 300 } };
const ancestors = [
  { clusterId: '22222222222222222222222222222222', topicId: '33333333333333333333333333333333' },
  { clusterId: 'kafka-without-topic-ids', topicId: '' },
];
const descendant: MirrorImage = { ...promoted, linkId: '00112233445566778899aabbccddeeff', ancestors };
const recordsWithIds: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 17 },
  { type: 'setLink', link: identified },
  { type: 'createTopic', topicId, name: 'orders', configs: new Map(), firstReplicaId: 1, disks, partitions: [[0]] },
  { type: 'topicMirror', topicId, mirror: { ...mirror, ancestors } },
  { type: 'topicMirror', topicId, mirror: descendant },
];

const copying: MirrorState = {
  generation: 1,
  phase: 'copying',
  offset: 0,
  stableOffset: 0,
  sourceEpoch: -1,
  epochOffset: 0,
  sourceEnd: -1,
  beganMs: 0,
  caughtUpMs: 0,
  skipped: 0,
  reason: '',
  doubt: '',
  aborted: [],
};
const full: MirrorState = {
  generation: 2,
  phase: 'promoted',
  offset: 10_000_000_000,
  stableOffset: 9_999_999_990,
  sourceEpoch: 7,
  epochOffset: 300,
  sourceEnd: 10_000_000_050,
  beganMs: 1_800_000_000_000,
  caughtUpMs: 1_800_000_050_000,
  skipped: 12,
  reason: 'Gestoppt',
  doubt: 'später',
  aborted: [1_000, 2 ** 40],
};
const changes: readonly QueueChange[] = [
  { type: 'mirror', state: copying },
  ...(['stopped', 'promoting', 'sealed', 'diverged', 'promoted'] as const).map(
    (phase) => ({ type: 'mirror', state: { ...full, phase } }) as const,
  ),
];
const queues = new PartitionQueues();
for (const change of changes) queues.apply(change);

export const linkFormats: readonly Format[] = [
  ...queueCopyFormats,
  ...linkCutFormats,
  {
    name: 'metadata-links-v0',
    write: () => encodeRecords(metadataCodec, records),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-links-v11',
    read: (bytes) => [decodeImage(bytes).links?.get('old'), decodeImage(bytes).links?.size, decodeImage(bytes).topics.get(topicId)?.mirror],
    says: [link, 1, promoted],
    uncovered: 'all',
  },
  {
    name: 'metadata-links-v1',
    write: () => encodeRecords(metadataCodec, recordsWithIds),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: recordsWithIds,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-link-ids-v12',
    write: () => encodeImage(applyRecords(emptyImage, 1, recordsWithIds).image),
    read: (bytes) => [decodeImage(bytes).links?.get('old'), decodeImage(bytes).topics.get(topicId)?.mirror],
    says: [identified, descendant],
    uncovered: 'all',
  },
  {
    name: 'mirror-changes-v0',
    write: () => encodeRecords(changeCodec, changes),
    read: (bytes) => decodeRecords(changeCodec, bytes),
    says: changes,
    uncovered: 'all',
  },
  {
    name: 'partition-state-mirror-v5',
    write: () => joinSnapshot(Uint8Array.of(2, 0), queues),
    read: (bytes) => splitSnapshot(bytes).queues?.mirror,
    says: full,
    uncovered: 'all',
  },
];
