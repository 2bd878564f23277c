/** The formats of the links' consistent cuts, from feature level 17. */
import type { BrokerId, DirectoryId, TopicId } from '../../src/base/ids.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { decodeImage, encodeImage } from '../../src/metadata/checkpoint.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { MarkerBuilder, readMarker } from '../../src/record/marker.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const topicId = '22222222222222222222222222222222' as TopicId;
const disks = [{ brokerId: 1 as BrokerId, directoryId: '11111111111111111111111111111111' as DirectoryId }];
const topicCut = { isCovered: true, partitions: [{ startOffset: 7, stableOffset: 10_000_000_000, endOffset: 10_000_000_300 }] };
const offsets = [{ topicId, partition: 0, offset: 9, metadata: 'später', acknowledged: [{ first: 11, last: 12 }] }];
const cut = { takenAtMs: 1_800_000_000_000, isComplete: true, isExact: true, uncopied: ['taken'], groups: new Map([['billing', offsets]]) };
const promotion = { partitions: 1, atMs: 1_800_000_060_000, isFailover: true, isAtCut: true } as const;
const source = { sourceClusterId: 'east', sourceName: 'orders', sourceTopicId: '' };
const mirror = { link: 'east', ...source, generation: 1, sinceMs: 1_700_000_000_000, isReversed: false, promotion };

const records: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 17 },
  { type: 'createTopic', topicId, name: 'orders', configs: new Map(), firstReplicaId: 1, disks, partitions: [[0]] },
  {
    type: 'linkCut',
    link: 'gone',
    ...cut,
    isComplete: false,
    isExact: false,
    topics: new Map([[topicId, { isCovered: false, partitions: [] }]]),
  },
  { type: 'dropCut', link: 'gone', topicIds: [topicId] },
  { type: 'linkCut', link: 'east', ...cut, topics: new Map([[topicId, topicCut]]) },
  { type: 'topicMirror', topicId, mirror },
];
const rollback = { producerId: 1_000, epoch: 3, serial: 17, outcome: 'abort', reach: 300 } as const;

export const linkCutFormats: readonly Format[] = [
  {
    name: 'metadata-link-cuts-v0',
    write: () => encodeRecords(metadataCodec, records),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-link-cuts-v12',
    write: () => encodeImage(applyRecords(emptyImage, 1, records).image),
    read: (bytes) => [decodeImage(bytes).linkCuts, decodeImage(bytes).topics.get(topicId)?.mirror],
    says: [{ links: new Map([['east', cut]]), topics: new Map([[topicId, topicCut]]) }, mirror],
    uncovered: 'all',
  },
  {
    name: 'rollback-marker-v0',
    write: () => new MarkerBuilder(crc32c).build(rollback, 1_800_000_060_000),
    read: readMarker,
    says: rollback,
    uncovered: 'all',
  },
];
