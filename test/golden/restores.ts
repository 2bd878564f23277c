/** The metadata of restores and deleted topics, from feature level 15. */
import type { BrokerId, ClusterId, DirectoryId, TopicId } from '../../src/base/ids.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { decodeImage, encodeImage } from '../../src/metadata/checkpoint.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const idOf = (digit: string) => digit.repeat(32) as TopicId;
const clusterId = 'c'.repeat(32) as ClusterId;
const from = { origin: 's3://old/flotilla', clusterId, backupId: '0001790000000000-0123456789abcdef' };
const begun = { ...from, atMs: 1_790_000_060_000, firstProducerId: 1_001 };
const restore = { ...begun, isCopied: true };
const folders = [from.origin, ''].map((origin) => ({ origin, path: `${clusterId}/topics/${idOf('2')}/` }));
const source = { ...begun, topicId: idOf('2'), name: 'orders', partitions: 1, folders };
const tombstone = { topicId: idOf('3'), name: 'gone', atMs: 1_790_000_070_000, isPurging: true, folders };
const disks = [{ brokerId: 1 as BrokerId, directoryId: 'd'.repeat(32) as DirectoryId }];
const placed = { type: 'createTopic', configs: new Map(), disks, partitions: [[0]] } as const;

const records: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 15 },
  { type: 'clusterRestore', restore },
  { ...placed, topicId: idOf('1'), name: 'restored', firstReplicaId: 1 },
  { type: 'topicSource', topicId: idOf('1'), source },
  { ...placed, topicId: idOf('5'), name: 'plain', firstReplicaId: 2 },
  { type: 'setTombstone', tombstone },
  { type: 'setTombstone', tombstone: { ...tombstone, topicId: idOf('4'), isPurging: false } },
  { type: 'removeTombstone', deletedTopicId: idOf('4') },
];

const deletedAgain: readonly MetadataRecord[] = [{ type: 'setTombstone', tombstone: { ...tombstone, source } }];

const withoutQueues: readonly MetadataRecord[] = [{ type: 'withoutQueues', topicId: idOf('1') }];

const keysMoved: readonly MetadataRecord[] = [{ type: 'keysMoved', topicId: idOf('1'), atMs: 1_800_000_000_000 }];

export const restoreFormats: readonly Format[] = [
  {
    name: 'metadata-keys-moved-v0',
    write: () => encodeRecords(metadataCodec, keysMoved),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: keysMoved,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-keys-moved-v13',
    write: () =>
      encodeImage(applyRecords(emptyImage, 1, [{ type: 'featureLevel', level: 18 }, ...records.slice(2, 4), ...keysMoved]).image),
    read: (bytes) => decodeImage(bytes).topics.get(idOf('1'))?.keysMovedAtMs,
    says: 1_800_000_000_000,
    uncovered: 'all',
  },
  {
    name: 'metadata-without-queues-v0',
    write: () => encodeRecords(metadataCodec, withoutQueues),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: withoutQueues,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-without-queues-v13',
    write: () =>
      encodeImage(applyRecords(emptyImage, 1, [{ type: 'featureLevel', level: 18 }, ...records.slice(2, 4), ...withoutQueues]).image),
    read: (bytes) => decodeImage(bytes).topics.get(idOf('1'))?.source,
    says: { ...source, isWithoutQueues: true },
    uncovered: 'all',
  },
  {
    name: 'metadata-tombstone-source-v0',
    write: () => encodeRecords(metadataCodec, deletedAgain),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: deletedAgain,
    uncovered: 'all',
  },
  {
    name: 'metadata-restores-v0',
    write: () => encodeRecords(metadataCodec, records),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v10',
    read(bytes) {
      const image = decodeImage(bytes);
      const sources = ['1', '5'].map((digit) => image.topics.get(idOf(digit))?.source);
      return { restore: image.restore, sources, tombstones: [...(image.tombstones?.values() ?? [])] };
    },
    says: { restore, sources: [source, undefined], tombstones: [tombstone] },
    uncovered: 'all',
  },
];
