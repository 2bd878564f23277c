/** For each disk format, data from a newer release must be refused with advice. If it were reported as damaged, it would be overwritten. */
import { expect, test } from 'vitest';
import { ProducerState } from '../../src/broker/partition/producer-state.ts';
import { decodeGroups } from '../../src/coordinator/group/state/checkpoint.ts';
import { groupCodec } from '../../src/coordinator/group/state/records.ts';
import { decodeEntry } from '../../src/entry/codec.ts';
import { decodeConfiguration } from '../../src/entry/configuration.ts';
import { decodeImage } from '../../src/metadata/checkpoint.ts';
import { metadataCodec } from '../../src/metadata/records.ts';
import { decodeCheckpoint } from '../../src/rsm/checkpoint.ts';
import { decodeRecords } from '../../src/rsm/codec.ts';
import { readDirectory } from '../../src/storage/directory/identity.ts';
import { decodeOwnerList } from '../../src/storage/directory/owner-lists.ts';
import { decodeReplicaFile } from '../../src/storage/directory/replica-file.ts';
import { decodeAppendTimes, encodeAppendTimes } from '../../src/storage/log/append-times.ts';
import { decodeLogStart, encodeLogStart } from '../../src/storage/log/start.ts';
import { decodeTombstoneFloor, encodeTombstoneFloor } from '../../src/storage/log/tombstone-floor.ts';
import { readIndexRow } from '../../src/storage/segment/rows.ts';
import { decodeSnapshot } from '../../src/storage/snapshot/record.ts';
import { readRunRows } from '../../src/storage/tails/file.ts';
import { scanFile } from '../../src/storage/wal/scan.ts';
import { SimDisk } from '../../src/testing/world/disk.ts';
import { checksums, seeded, TestEnvironment } from '../storage/fixture.ts';
import { readGolden } from './files.ts';
import { fileOfBytes } from './shared-files.ts';

const { crc32 } = checksums;

interface Newer {
  readonly name: string;
  /** The current bytes with a newer version number. */
  readonly bytes: Uint8Array;
  readonly read: (bytes: Uint8Array) => unknown;
  readonly says: RegExp;
}

/** Sets the version at `versionAt` to 99, and recomputes the checksum of a range. */
function newer(bytes: Uint8Array, versionAt: number, sum?: { at: number; from: number; to: number }): Uint8Array {
  bytes[versionAt] = 99;
  if (sum !== undefined) new DataView(bytes.buffer, bytes.byteOffset).setUint32(sum.at, crc32(bytes.subarray(sum.from, sum.to)));
  return bytes;
}

async function fileOf(bytes: Uint8Array, path: string): Promise<SimDisk> {
  const disk = new SimDisk(new TestEnvironment(), seeded(1));
  await disk.makeDirectory('data');
  await (await disk.open(path, { create: true })).write(0, [bytes]);
  return disk;
}

function newerDirectory(): Uint8Array {
  const { identity } = JSON.parse(new TextDecoder().decode(readGolden('directory-v1'))) as { identity: object };
  const changed = { ...identity, version: 99 };
  const checksum = crc32(new TextEncoder().encode(JSON.stringify(changed))).toString(16);
  return new TextEncoder().encode(JSON.stringify({ checksum: checksum.padStart(8, '0'), identity: changed }));
}

function newerSnapshot(): Uint8Array {
  const bytes = newer(readGolden('segment-snapshot-v4'), 5);
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(8, crc32(bytes.subarray(12), crc32(bytes.subarray(0, 8))));
  return bytes;
}

const formats: readonly Newer[] = [
  {
    name: 'a write-ahead log file with HardStates',
    bytes: newer(readGolden('wal-frame-v1'), 5, { at: 60, from: 0, to: 60 }),
    read: async (bytes) => scanFile(await (await fileOf(bytes, 'data/wal')).open('data/wal', { create: false }), bytes.length, crc32),
    says: /write-ahead log was written by a newer release \(format 99, this one reads up to 1\)\. Start that release/,
  },
  {
    name: 'an entry',
    bytes: newer(readGolden('entry-header-v1'), 21, { at: 0, from: 4, to: 48 }),
    read: (bytes) => decodeEntry(bytes, 0),
    says: /entry of version 99.*written by a newer release\. Upgrade this broker/,
  },
  {
    name: 'a segment index row',
    bytes: newer(readGolden('segment-index-v4').slice(0, 72), 57, { at: 68, from: 0, to: 68 }),
    read: (bytes) => readIndexRow(bytes, 0),
    says: /row of a segment was written by a newer release \(format 99, this one reads up to 5\)\. Start that release/,
  },
  {
    name: 'a snapshot',
    bytes: newerSnapshot(),
    read: (bytes) => decodeSnapshot(bytes, crc32),
    says: /snapshot was written by a newer release \(format 99, this one reads up to 5\)\. Start that release/,
  },
  {
    name: 'a replica file',
    bytes: newer(readGolden('replica-file-v1'), 5, { at: 16, from: 0, to: 16 }),
    read: (bytes) => decodeReplicaFile(bytes, crc32),
    says: /replica's file was written by a newer release \(format 99, .*Start that release/,
  },
  {
    name: 'a replica file of a different length',
    bytes: newer(new Uint8Array([...readGolden('replica-file-v1'), 0, 0, 0, 0]), 5, { at: 20, from: 0, to: 20 }),
    read: (bytes) => decodeReplicaFile(bytes, crc32),
    says: /replica's file was written by a newer release/,
  },
  {
    name: 'a list of owners',
    bytes: newer(readGolden('owner-list-v1'), 5, { at: 8, from: 0, to: 8 }),
    read: (bytes) => decodeOwnerList(bytes, crc32),
    says: /owners was written by a newer release \(format 99, .*Start that release/,
  },
  {
    name: 'a file of shared tails',
    bytes: newer(readGolden('tail-file-v1'), 5, { at: 16, from: 0, to: 16 }),
    read: (bytes) => readRunRows(fileOfBytes(bytes), crc32),
    says: /shared tails was written by a newer release \(format 99, .*Start that release/,
  },
  {
    name: 'a directory identity',
    bytes: newerDirectory(),
    read: async (bytes) => readDirectory({ disk: await fileOf(bytes, 'data/directory.json'), path: 'data', crc32 }),
    says: /data was written by a newer release \(format 99, this one reads up to 3\)\. Start that release/,
  },
  {
    name: 'producer state',
    bytes: newer(readGolden('producer-state-v1'), 0),
    read: (bytes) => ProducerState.decode(bytes, 9),
    says: /version 99, but this broker reads only up to 2\. Start the release that wrote it/,
  },
  {
    name: 'a configuration',
    bytes: newer(readGolden('configuration-v1'), 0),
    read: decodeConfiguration,
    says: /version 99 is not supported\. Upgrade this broker/,
  },
  {
    name: 'a log start entry',
    bytes: newer(encodeLogStart(4711), 0),
    read: decodeLogStart,
    says: /must have a version that this release knows/,
  },
  {
    name: 'append times',
    bytes: newer(encodeAppendTimes([]), 0),
    read: decodeAppendTimes,
    says: /must have a version that this release knows/,
  },
  {
    name: 'a tombstone floor',
    bytes: newer(encodeTombstoneFloor(4711), 0),
    read: decodeTombstoneFloor,
    says: /must have a version that this release knows/,
  },
  {
    name: 'a checkpoint in the state store',
    bytes: newer(readGolden('checkpoint-v1'), 0),
    read: decodeCheckpoint,
    says: /Checkpoint format 99 is not supported\. This broker is older than the data directory\. Upgrade it/,
  },
  {
    name: 'a metadata image',
    bytes: newer(readGolden('metadata-image-v2'), 0),
    read: decodeImage,
    says: /format 99.*Upgrade the broker/,
  },
  {
    name: 'a metadata record',
    bytes: newer(readGolden('metadata-records-v0'), 2),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: /version 99\. This broker is older than the cluster's feature level\. Upgrade it/,
  },
  {
    name: 'the feature level in an image',
    bytes: newer(readGolden('metadata-image-v9'), 3),
    read: decodeImage,
    says: /feature level 99.*Upgrade this broker/,
  },
  {
    name: 'the feature level in a record',
    bytes: newer(readGolden('metadata-feature-level-v1'), 7),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: /feature level 99.*Upgrade this broker/,
  },
  {
    name: 'a consumer group checkpoint',
    bytes: newer(readGolden('groups-v1'), 0),
    read: decodeGroups,
    says: /format 99.*Upgrade the broker/,
  },
  {
    name: 'a consumer group record',
    bytes: newer(readGolden('group-records-v0'), 2),
    read: (bytes) => decodeRecords(groupCodec, bytes),
    says: /version 99\. This broker is older than the cluster's feature level\. Upgrade it/,
  },
];

test.each(formats)('$name from a newer release is refused', async ({ bytes, read, says }) => {
  await expect((async () => read(bytes))()).rejects.toThrow(says);
});
