/** Every disk and wire format, with how the current code writes and reads an example of it. */

import { concat } from '../../src/base/bytes.ts';
import type { ReplicaId } from '../../src/base/ids.ts';
import { ProducerState } from '../../src/broker/partition/producer-state.ts';
import { decodeGroups } from '../../src/coordinator/group/state/checkpoint.ts';
import type { GroupsImage } from '../../src/coordinator/group/state/image.ts';
import { groupCodec } from '../../src/coordinator/group/state/records.ts';
import { decodeEntry } from '../../src/entry/codec.ts';
import { decodeConfiguration, encodeConfiguration } from '../../src/entry/configuration.ts';
import type { Entry } from '../../src/entry/entry.ts';
import { applyRecords } from '../../src/metadata/apply.ts';
import { decodeImage } from '../../src/metadata/checkpoint.ts';
import type { MetadataImage } from '../../src/metadata/image.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import type { Message } from '../../src/raft/core/types.ts';
import { decodeFrame, encodeFrames, type GroupMessage } from '../../src/raft/frames/codec.ts';
import { decodeHeartbeat } from '../../src/raft/liveness/heartbeat-codec.ts';
import { decodeSnapshotMessage, encodeSnapshotMessage } from '../../src/raft/snapshot/codec.ts';
import { decodeBatch, readBatchHeader, validateBatch } from '../../src/record/batch.ts';
import { decodeCheckpoint, encodeCheckpoint } from '../../src/rsm/checkpoint.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import { readDirectory } from '../../src/storage/directory/identity.ts';
import { decodeReplicaFile, encodeReplicaFile } from '../../src/storage/directory/replica-file.ts';
import { decodeAppendTimes, encodeAppendTimes } from '../../src/storage/log/append-times.ts';
import { decodeLogStart, encodeLogStart } from '../../src/storage/log/start.ts';
import { decodeTombstoneFloor, encodeTombstoneFloor } from '../../src/storage/log/tombstone-floor.ts';
import { type IndexRow, putIndexRow, putSparseRow, readIndexRow } from '../../src/storage/segment/rows.ts';
import { FrameBuffer, frameIntact, readHeader, readRows } from '../../src/storage/wal/frame.ts';
import { SimDisk } from '../../src/testing/world/disk.ts';
import { securityRecords, securityText } from '../metadata/security-examples.ts';
import { compression, text } from '../record/fixtures.ts';
import { batchPayload, checksums, seeded, TestEnvironment } from '../storage/fixture.ts';
import { backupFormats } from './backups.ts';
import { clientMetricsFormats } from './client-metrics.ts';
import { encryptedBodyFormat } from './encrypted-body.ts';
import {
  batch,
  classicRecords,
  configuration,
  copiedDirectoryFile,
  directoryFile,
  frame,
  group,
  groupRecords,
  groups,
  groupsOfBothKinds,
  groupsWithTransactions,
  heartbeatOfV2,
  image,
  log,
  messages,
  movedImage,
  moves,
  offsetTransactionRecords,
  producers,
  records,
  rows,
  snapshotMessages,
  transactionalProducers,
} from './examples.ts';
import { featureLevelFormats } from './feature-level.ts';
import { deletionVectorFormat } from './iceberg.ts';
import { jobIdFormats } from './job-ids.ts';
import { linkMarkFormats } from './link-marks.ts';
import { linkFormats } from './links.ts';
import { NUMBERED_FRAMES } from './numbered-frames.ts';
import { offsetsLogFormats } from './offsets-log.ts';
import { placementFormats } from './placements.ts';
import { queueExpiryFormats } from './queue-expiry.ts';
import { queueFailureFormats } from './queue-failures.ts';
import { fenceFormats } from './queue-fences.ts';
import { queueFormats } from './queues.ts';
import { restartFormats } from './restarts.ts';
import { restoreFormats } from './restores.ts';
import { scheduleFormats } from './schedules.ts';
import { SHARED_FILES } from './shared-files.ts';
import { snapshotFormats } from './snapshots.ts';
import { streamsGroupFormats } from './streams-groups.ts';
import { teamsFormats } from './teams.ts';
import { tierFormats } from './tiers.ts';
import { transactionFormats } from './transactions.ts';
import { workersFormats } from './workers.ts';

const { crc32, crc32c } = checksums;

export interface Format {
  readonly name: string;
  /** Not set if the format is no longer written. */
  readonly write?: () => Uint8Array | Promise<Uint8Array>;
  /** Decodes the bytes. Returns undefined or throws if they are damaged. */
  readonly read: (bytes: Uint8Array) => unknown;
  /** The value that `read` should return. */
  readonly says: unknown;
  /** Byte ranges that no checksum or format check covers. 'all' means that the enclosing format has the checksum. */
  readonly uncovered: 'all' | readonly (readonly [number, number])[];
}

const lines = (all: readonly Entry[]) =>
  all.map(({ header: _, payload, ...rest }) => ({ ...rest, payload: Buffer.from(payload).toString('hex') }));

function readEntries(bytes: Uint8Array): unknown {
  const read: Entry[] = [];
  for (let at = 0; at < bytes.length;) {
    const entry = decodeEntry(bytes, at);
    read.push(entry);
    at += entry.header.length + entry.payload.length;
  }
  return lines(read);
}

function readIndexRows(bytes: Uint8Array, count: number): unknown {
  const rows = Array.from({ length: count }, (_, at) => readIndexRow(bytes, at * 72));
  if (rows.includes(undefined)) return undefined;
  return rows.map((row) => [
    row?.index,
    row?.term,
    row?.kind,
    row?.nextOffset,
    row?.recordCount,
    row?.file,
    row?.position,
    row?.maxTimestamp,
    row?.isRunning,
    row?.headBytes,
  ]);
}

function readFrame(bytes: Uint8Array): unknown {
  const header = readHeader(bytes, 0, crc32);
  if (header === undefined || !frameIntact(bytes, 0, header, crc32)) return undefined;
  const { firstOfFile, generation, oldestGeneration, lsn, durableUpTo, previousChecksum, nonce } = header;
  const read = (readRows(bytes, 64, header, crc32) ?? []).map(({ position, bytes: length, ...row }) => {
    return { ...row, entries: length === 0 ? undefined : readEntries(bytes.subarray(position, position + length)) };
  });
  return { header: { firstOfFile, generation, oldestGeneration, lsn, durableUpTo, previousChecksum, nonce }, rows: read };
}

const grouped = (all: readonly Message[]): GroupMessage[] => all.map((message) => ({ group, message }));
const plain = (all: readonly GroupMessage[]) =>
  all.map(({ group: of, message }) => ({
    group: of,
    message: message.type === 'append' || message.type === 'pullResponse' ? { ...message, entries: lines(message.entries) } : message,
  }));

const imageText = ({ index, clusterId, featureLevel, brokers, topics, nextReplicaId, nextProducerId }: MetadataImage) => {
  return { index, clusterId, featureLevel, brokers: [...brokers.values()], topics: [...topics.values()], nextReplicaId, nextProducerId };
};

const securedImage = applyRecords(movedImage, movedImage.index + 1, [{ type: 'featureLevel', level: 5 }, ...securityRecords]).image;
const securedText = (secured: MetadataImage) => ({ ...imageText(secured), security: securityText(secured.security) });

const machineRecords: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 8 },
  ...[...securedImage.brokers.keys()].slice(0, 2).map((brokerId) => ({ type: 'brokerMachine', brokerId, machine: 'big-1' }) as const),
];
const machinesImage = applyRecords(securedImage, securedImage.index + 1, machineRecords).image;

const schemaIdRecords: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 9 },
  { type: 'schemaIds', registryTopicId: [...securedImage.topics.keys()].sort()[0]!, context: '.eu', lastId: 7 },
  { type: 'schemaIds', registryTopicId: [...securedImage.topics.keys()].sort()[0]!, context: '.', lastId: 100_001 },
];
const lists = [{ partition: 0, brokers: [...machinesImage.brokers.keys()] }];
const lagAndGroupRecords: readonly MetadataRecord[] = [
  { type: 'laggingReplicas', topicId: [...machinesImage.topics.keys()].sort()[0]!, lists },
  { type: 'groupConfigs', groupId: 'billing', configs: new Map([['consumer.session.timeout.ms', '50000']]) },
];
const parityImage = applyRecords(machinesImage, machinesImage.index + 1, [...schemaIdRecords, ...lagAndGroupRecords]).image;
const parityText = (of: MetadataImage) => ({
  ...securedText(of),
  groupConfigs: [...of.groupConfigs],
  schemaIds: [of.schemaIds?.registryTopicId, [...(of.schemaIds?.lastIds ?? [])].sort()],
});

const groupsText = ({ groups: all, transactions, markers }: GroupsImage) => ({
  groups: [...all.values()].map(({ members, classic, offsets, pending, ...group }) => ({
    ...group,
    members: [...members],
    classic: classic && { ...classic, members: [...classic.members] },
    offsets: [...offsets],
    pending: [...pending],
  })),
  transactions: [...transactions],
  markers: [...markers],
});

async function readDirectoryFile(bytes: Uint8Array): Promise<unknown> {
  const disk = new SimDisk(new TestEnvironment(), seeded(1));
  await disk.makeDirectory('data');
  const file = await disk.open('data/directory.json', { create: true });
  await file.write(0, [bytes]);
  return readDirectory({ disk, path: 'data', crc32 });
}

export const formats: readonly Format[] = [
  ...transactionFormats,
  ...offsetsLogFormats,
  encryptedBodyFormat,
  deletionVectorFormat,
  ...backupFormats,
  ...workersFormats,
  ...teamsFormats,
  ...featureLevelFormats,
  ...restoreFormats,
  ...clientMetricsFormats,
  ...placementFormats,
  ...restartFormats,
  ...linkFormats,
  ...linkMarkFormats,
  ...queueFormats,
  ...streamsGroupFormats,
  ...jobIdFormats,
  ...fenceFormats,
  ...queueExpiryFormats,
  ...queueFailureFormats,
  ...scheduleFormats,
  {
    name: 'record-batch-v2',
    write: batch,
    read: (bytes) => {
      validateBatch(bytes, { maxBytes: 1 << 20, crc32c });
      const { producerId, producerEpoch, baseSequence, leaderEpoch } = readBatchHeader(bytes);
      const read = decodeBatch(bytes, { compression, maxBytes: 1 << 20 });
      return {
        producerId,
        producerEpoch,
        baseSequence,
        leaderEpoch,
        offsets: read.map(({ offset }) => offset),
        values: read.map(({ value }) => value && Buffer.from(value).toString()),
      };
    },
    says: {
      producerId: 4711,
      producerEpoch: 2,
      baseSequence: 40,
      leaderEpoch: 7,
      offsets: [1_000_000_000_000, 1_000_000_000_001, 1_000_000_000_002],
      values: ['value', null, 'ünïcödé'],
    },
    // The fields that the leader stamps. The checksums of the segment and the log cover them.
    uncovered: [
      [0, 8],
      [12, 16],
    ],
  },
  // Only the headers are covered. Payloads have their own checksums, which storage verifies.
  {
    name: 'entries-v1',
    write: () => concat(log.flatMap(({ header, payload }) => [header, payload])),
    read: readEntries,
    says: lines(log),
    uncovered: 'all',
  },
  { name: 'entry-header-v1', write: () => log[0]?.header as Uint8Array, read: readEntries, says: lines(log.slice(0, 1)), uncovered: [] },
  {
    name: 'configuration-v1',
    write: () => encodeConfiguration(configuration),
    read: decodeConfiguration,
    says: configuration,
    uncovered: 'all',
  },
  {
    name: 'wal-frame-v1',
    write: () => new FrameBuffer(crc32).encode(frame, rows).bytes.slice(),
    read: readFrame,
    says: { header: frame, rows: rows.map(({ entries: of, ...row }) => ({ ...row, entries: of && lines(of) })) },
    // After the body come zeros and the second copy of the data that precedes it.
    uncovered: [[64 + 4 * 64 + 3 * 48 + 116 + 80, 4096]],
  },
  {
    name: 'segment-index-v5',
    write: () => {
      const was = new Uint8Array(3 * 72);
      for (const [at, entry] of log.entries()) putIndexRow(was, at * 72, entry, { position: 0, timestampBefore: -1 });
      const [, config, batch] = [0, 72, 144].map((at) => readIndexRow(was, at) as IndexRow) as [IndexRow, IndexRow, IndexRow];
      const left = batchPayload(0, 3, 70, 900);
      const bytes = new Uint8Array(3 * 72);
      const timestampBefore = putSparseRow(bytes, 0, batch, left, { position: 0, timestampBefore: -1 });
      putSparseRow(bytes, 72, batch, new Uint8Array(0), { position: 70, timestampBefore });
      putSparseRow(bytes, 144, config, new Uint8Array(0), { position: 70, timestampBefore: -1 });
      return bytes;
    },
    read: (bytes) => readIndexRows(bytes, 3),
    says: [
      [3, 5, 0, 3, 3, 0, 0, 900, true, 61],
      [3, 5, 0, 3, 3, 2, 70, 900, true, 61],
      [2, 5, 2, 0, 0, 2, 70, -1, true, 61],
    ],
    uncovered: [],
  },
  {
    name: 'segment-index-v4',
    write: () => {
      const bytes = new Uint8Array(4 * 72);
      let timestampBefore = -1;
      // An entry without a timestamp comes last. Its row has the timestamp of the previous batch.
      for (const [at, entry] of [...log, ...log.slice(1, 2)].entries()) {
        timestampBefore = putIndexRow(bytes, at * 72, entry, { position: at * 10, timestampBefore });
      }
      return bytes;
    },
    read: (bytes) => readIndexRows(bytes, 4),
    says: [
      [1, 5, 1, 0, 0, 1, 0, -1, true, 61],
      [2, 5, 2, 0, 0, 1, 10, -1, true, 61],
      [3, 5, 0, 3, 3, 0, 20, 1003, true, 61],
      [2, 5, 2, 0, 0, 1, 30, 1003, true, 61],
    ],
    uncovered: [],
  },
  {
    name: 'segment-index-v3',
    read: (bytes) => readIndexRows(bytes, 3),
    says: [
      [3, 5, 0, 3, 3, 0, 0, 900, true, 21],
      [3, 5, 0, 3, 3, 2, 70, 900, true, 21],
      [2, 5, 2, 0, 0, 2, 70, -1, true, 21],
    ],
    uncovered: [],
  },
  {
    name: 'segment-index-v2',
    read: (bytes) => readIndexRows(bytes, 4),
    says: [
      [1, 5, 1, 0, 0, 1, 0, -1, true, 21],
      [2, 5, 2, 0, 0, 1, 10, -1, true, 21],
      [3, 5, 0, 3, 3, 0, 20, 1003, true, 21],
      [2, 5, 2, 0, 0, 1, 30, 1003, true, 21],
    ],
    uncovered: [],
  },
  {
    name: 'segment-index-v1',
    read: (bytes) => readIndexRows(bytes, 3),
    says: [
      [1, 5, 1, 0, 0, 1, 0, -1, false, 21],
      [2, 5, 2, 0, 0, 1, 10, -1, false, 21],
      [3, 5, 0, 3, 3, 0, 20, 1003, false, 21],
    ],
    uncovered: [],
  },
  ...snapshotFormats,
  ...tierFormats,
  {
    name: 'snapshot-frames-v1',
    write: () => concat(snapshotMessages.flatMap((message) => encodeSnapshotMessage(message))),
    read: (bytes) => {
      let at = 0;
      return snapshotMessages.map((message) => {
        const { length } = concat(encodeSnapshotMessage(message));
        at += length;
        return decodeSnapshotMessage(bytes.slice(at - length, at));
      });
    },
    says: snapshotMessages,
    // A chunk has its own checksum, which is verified when the chunk is staged.
    uncovered: 'all',
  },
  {
    name: 'replica-file-v1',
    write: () => encodeReplicaFile(4711 as ReplicaId, crc32),
    read: (bytes) => decodeReplicaFile(bytes, crc32),
    says: 4711,
    uncovered: [],
  },
  // These are entry payloads, and the entry has the checksum.
  { name: 'log-start-v1', write: () => encodeLogStart(2 ** 33 + 1), read: decodeLogStart, says: 2 ** 33 + 1, uncovered: 'all' },
  {
    name: 'append-times-v1',
    write: () =>
      encodeAppendTimes([
        { offset: 7, timeMs: 1_700_000_000_000 },
        { offset: 2 ** 33, timeMs: 1_700_000_300_000 },
      ]),
    read: decodeAppendTimes,
    says: [
      { offset: 7, timeMs: 1_700_000_000_000 },
      { offset: 2 ** 33, timeMs: 1_700_000_300_000 },
    ],
    uncovered: 'all',
  },
  {
    name: 'tombstone-floor-v1',
    write: () => encodeTombstoneFloor(2 ** 33 + 2),
    read: decodeTombstoneFloor,
    says: 2 ** 33 + 2,
    uncovered: 'all',
  },
  {
    name: 'producer-state-v1',
    write: () => producers().encode(9),
    read: (bytes) => Buffer.from(ProducerState.decode(bytes, 9).encode(9)).toString('hex'),
    says: Buffer.from(producers().encode(9)).toString('hex'),
    uncovered: 'all',
  },
  {
    name: 'producer-state-v2',
    write: () => transactionalProducers().encode(15),
    read: (bytes) => Buffer.from(ProducerState.decode(bytes, 15).encode(15)).toString('hex'),
    says: Buffer.from(transactionalProducers().encode(15)).toString('hex'),
    uncovered: 'all',
  },
  {
    name: 'directory-v1',
    read: readDirectoryFile,
    says: {
      version: 1,
      directoryId: '1111111122224222b333333344444444',
      brokerId: 11,
      clusterId: 'c'.repeat(32),
      controllerVoters: configuration.voters,
      incarnation: 1,
    },
    uncovered: [],
  },
  {
    name: 'directory-v2',
    write: () => directoryFile(),
    read: readDirectoryFile,
    says: {
      version: 1,
      directoryId: '1111111122224222b333333344444444',
      brokerId: 11,
      clusterId: 'c'.repeat(32),
      controllerVoters: configuration.voters,
      incarnation: 12_318_958,
      earlier: [0],
    },
    uncovered: [],
  },
  {
    name: 'directory-copy-v1',
    write: copiedDirectoryFile,
    read: readDirectoryFile,
    says: {
      version: 2,
      directoryId: '1111111122224222b333333344444444',
      brokerId: 11,
      clusterId: 'd'.repeat(32),
      controllerVoters: configuration.voters,
      incarnation: 12_318_958,
      earlier: [0],
      copy: { clusterIds: ['c'.repeat(32)], incarnation: 12_318_958 },
    },
    uncovered: [],
  },
  {
    name: 'raft-frame-v2',
    write: () => concat(encodeFrames(grouped(messages)).flat()),
    read: (bytes) => plain(decodeFrame(bytes)),
    says: plain(grouped(messages)),
    uncovered: 'all',
  },
  ...NUMBERED_FRAMES,
  ...SHARED_FILES,
  {
    name: 'heartbeat-frame-v2',
    read: decodeHeartbeat,
    says: { ...heartbeatOfV2, heardSeq: 0 },
    uncovered: 'all',
  },
  {
    name: 'metadata-records-v0',
    write: () => encodeRecords(metadataCodec, records),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'metadata-moves-v0',
    write: () => encodeRecords(metadataCodec, moves),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: moves,
    uncovered: 'all',
  },
  {
    name: 'metadata-security-v0',
    write: () => encodeRecords(metadataCodec, securityRecords),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: securityRecords,
    uncovered: 'all',
  },
  {
    name: 'metadata-machines-v0',
    write: () => encodeRecords(metadataCodec, machineRecords),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: machineRecords,
    uncovered: 'all',
  },
  {
    name: 'metadata-schema-ids-v0',
    write: () => encodeRecords(metadataCodec, schemaIdRecords),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: schemaIdRecords,
    uncovered: 'all',
  },
  {
    name: 'metadata-lag-and-groups-v0',
    write: () => encodeRecords(metadataCodec, lagAndGroupRecords),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: lagAndGroupRecords,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v6',
    read: (bytes) => parityText(decodeImage(bytes)),
    says: parityText(parityImage),
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v5',
    read: (bytes) => securedText(decodeImage(bytes)),
    says: securedText(machinesImage),
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v4',
    read: (bytes) => securedText(decodeImage(bytes)),
    says: securedText(securedImage),
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v3',
    read: (bytes) => imageText(decodeImage(bytes)),
    says: imageText({ ...movedImage, featureLevel: 4 }),
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v2',
    read: (bytes) => imageText(decodeImage(bytes)),
    says: imageText(movedImage),
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v1',
    read: (bytes) => imageText(decodeImage(bytes)),
    says: imageText(image),
    uncovered: 'all',
  },
  {
    name: 'group-records-v0',
    write: () => encodeRecords(groupCodec, groupRecords),
    read: (bytes) => decodeRecords(groupCodec, bytes),
    says: groupRecords,
    uncovered: 'all',
  },
  {
    name: 'groups-v1',
    read: (bytes) => groupsText(decodeGroups(bytes)),
    says: groupsText(groups),
    uncovered: 'all',
  },
  {
    name: 'classic-records-v0',
    write: () => encodeRecords(groupCodec, classicRecords),
    read: (bytes) => decodeRecords(groupCodec, bytes),
    says: classicRecords,
    uncovered: 'all',
  },
  {
    name: 'groups-v2',
    read: (bytes) => groupsText(decodeGroups(bytes)),
    says: groupsText(groupsOfBothKinds),
    uncovered: 'all',
  },
  {
    name: 'offset-transaction-records-v0',
    write: () => encodeRecords(groupCodec, offsetTransactionRecords),
    read: (bytes) => decodeRecords(groupCodec, bytes),
    says: offsetTransactionRecords,
    uncovered: 'all',
  },
  {
    name: 'groups-v3',
    read: (bytes) => groupsText(decodeGroups(bytes)),
    says: groupsText(groupsWithTransactions),
    uncovered: 'all',
  },
  {
    name: 'checkpoint-v1',
    write: () => encodeCheckpoint(70, text('a state')),
    read: (bytes) => {
      const { index, state } = decodeCheckpoint(bytes);
      return { index, state: Buffer.from(state).toString() };
    },
    says: { index: 70, state: 'a state' },
    uncovered: 'all',
  },
];
