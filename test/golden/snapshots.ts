/** The versions of a log's snapshot record. */
import { crc32 } from '../../src/platform/crc32.ts';
import { decodeSnapshot } from '../../src/storage/snapshot/record.ts';
import { snapshot, snapshotWithOffsets } from './examples.ts';
import type { Format } from './formats.ts';

export const snapshotFormats: readonly Format[] = [
  {
    name: 'segment-snapshot-v4-with-offsets',
    read: (bytes) => decodeSnapshot(bytes, crc32),
    says: snapshotWithOffsets,
    uncovered: [],
  },
  {
    name: 'segment-snapshot-v4',
    read: (bytes) => decodeSnapshot(bytes, crc32),
    says: snapshot,
    uncovered: [],
  },
  {
    name: 'segment-snapshot-v3',
    read: (bytes) => decodeSnapshot(bytes, crc32),
    says: snapshot,
    // Reserved bits of the flags.
    uncovered: [[6, 8]],
  },
  {
    name: 'segment-snapshot-v2',
    read: (bytes) => decodeSnapshot(bytes, crc32),
    says: { ...snapshot, firstIndex: snapshot.firstReplicableIndex, tombstoneFloor: 0 },
    // Reserved bits of the flags.
    uncovered: [[6, 8]],
  },
  {
    name: 'segment-snapshot-v1',
    read: (bytes) => decodeSnapshot(bytes, crc32),
    says: { ...snapshot, group: undefined, chain: undefined, logStartOffset: 0, firstIndex: 1, firstReplicableIndex: 1, tombstoneFloor: 0 },
    // Reserved bits of the flags.
    uncovered: [[6, 8]],
  },
];
