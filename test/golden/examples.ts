/** The content of the golden files: one example for each format in formats.ts. */
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../../src/base/ids.ts';
import { ProducerState } from '../../src/broker/partition/producer-state.ts';
import { groupsMachine } from '../../src/coordinator/group/state/machine.ts';
import { partitionKey } from '../../src/coordinator/group/state/partition-key.ts';
import type { GroupRecord } from '../../src/coordinator/group/state/records.ts';
import { encodeConfiguration } from '../../src/entry/configuration.ts';
import { type Entry, EntryKind } from '../../src/entry/entry.ts';
import type { Configuration } from '../../src/entry/types.ts';
import { metadataMachine } from '../../src/metadata/machine.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import type { Message } from '../../src/raft/core/types.ts';
import type { SnapshotMessage } from '../../src/raft/snapshot/codec.ts';
import { stampBatch } from '../../src/record/batch.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import {
  type DirectoryContext,
  formatDirectory,
  initDirectory,
  nextIncarnation,
  separateCopy,
} from '../../src/storage/directory/identity.ts';
import { RowKind } from '../../src/storage/wal/frame.ts';
import { SimDisk } from '../../src/testing/world/disk.ts';
import { text } from '../record/fixtures.ts';
import { checksums, groupKey, nextEntry, seeded, TestEnvironment } from '../storage/fixture.ts';

const { crc32, crc32c } = checksums;

const topicId = 'a'.repeat(32) as TopicId;
const directory = (brokerId: number) => `${brokerId}`.repeat(32) as DirectoryId;
export const group = groupKey(3);

export function batch(): Uint8Array {
  const builder = new BatchBuilder({ crc32c });
  builder.append(text('key'), text('value'), [{ key: 'header', value: text('h') }], 1_700_000_000_000);
  builder.append(null, null, [], 1_700_000_000_007);
  builder.append(
    text(''),
    text('ünïcödé'),
    [
      { key: 'null', value: null },
      { key: '', value: text('') },
    ],
    1_699_999_999_999,
  );
  builder.setProducer(4711, 2, 40);
  const bytes = builder.build();
  stampBatch(bytes, 1_000_000_000_000, 7);
  return bytes;
}

export const configuration: Configuration = {
  voters: [1, 2, 3].map((id) => ({ replicaId: id as ReplicaId, brokerId: (id + 10) as BrokerId, directoryId: directory(id) })),
  outgoing: [],
  learners: [{ replicaId: 4 as ReplicaId, brokerId: 14 as BrokerId, directoryId: directory(4) }],
};

/** A leader's first entries: the empty one, a configuration, a batch. */
function entries(): Entry[] {
  const noop = nextEntry(undefined, { kind: EntryKind.noop, term: 5 });
  const config = nextEntry(noop, { kind: EntryKind.config, payload: encodeConfiguration(configuration) });
  return [noop, config, nextEntry(config, { records: 3, bytes: 80 })];
}

export const log = entries();

export const frame = {
  firstOfFile: true,
  generation: 9,
  oldestGeneration: 8,
  lsn: 2 ** 33,
  durableUpTo: 2 ** 33 - 1,
  previousChecksum: 0xfeedface,
  nonce: 0x12345678,
};
export const rows = [
  { group, kind: RowKind.hardState, damaged: false, term: 5, index: 2, extra: 17, sequence: 100, entries: undefined },
  { group, kind: RowKind.truncate, damaged: false, term: 5, index: 0, extra: 0, sequence: 101, entries: undefined },
  { group, kind: RowKind.entries, damaged: false, term: 5, index: 1, extra: 3, sequence: 102, entries: log },
  { group: groupKey(4), kind: RowKind.synced, damaged: true, term: 0, index: 2 ** 40, extra: 0, sequence: 7, entries: undefined },
];

const envelope = { term: 5, from: 1 as ReplicaId, to: 2 as ReplicaId };
export const messages = [
  { type: 'append', ...envelope, prevIndex: 0, prevTerm: 0, commit: 2, entries: log },
  { type: 'appendResponse', ...envelope, matchIndex: 3, rejected: true, rejectedIndex: 9, hintIndex: 4, hintTerm: 3, probation: 0 },
  { type: 'vote', ...envelope, pre: true, transfer: false, lastIndex: 3, lastTerm: 5 },
  { type: 'voteResponse', ...envelope, pre: true, granted: false, lastIndex: 3, lastTerm: 5 },
  { type: 'pull', ...envelope, prevIndex: 2, prevTerm: 5 },
  { type: 'pullResponse', ...envelope, prevIndex: 0, prevTerm: 0, entries: log, lastIndex: 3, lastTerm: 5 },
  { type: 'timeoutNow', ...envelope },
] as readonly Message[];
/** The messages from before pulls were added. */
export const beats = [
  { type: 'heartbeat', ...envelope, commit: 3, readContext: 8, quiesce: false, check: undefined, verdict: false, over: 0 },
  { type: 'heartbeatResponse', ...envelope, readContext: 8, awake: false, check: undefined },
] as readonly Message[];
const check = { index: 3, chainHigh: 0xfedcba98, chainLow: 0x76543210 };
const beatsOfV2 = [
  ...beats,
  { type: 'heartbeat', ...envelope, commit: 3, readContext: 0, quiesce: true, check, verdict: true, over: 0 },
  { type: 'heartbeatResponse', ...envelope, readContext: 0, awake: true, check },
] as readonly Message[];
export const heartbeatOfV2 = {
  incarnation: 6,
  seq: 99,
  diskFresh: true,
  loopFresh: true,
  hasRoom: true,
  wake: true,
  quiesced: { count: 700, hash: 0x89abcdef },
  messages: beatsOfV2.map((message) => ({ group, message })),
};

const disks = [1, 2, 3].map((id) => ({ brokerId: id as BrokerId, directoryId: directory(id) }));
export const records: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 1 },
  { type: 'clusterFormed', clusterId: 'c'.repeat(32) as ClusterId, nextReplicaId: 4 },
  ...disks.map(
    ({ brokerId, directoryId }): MetadataRecord => ({
      type: 'registerBroker',
      brokerId,
      directoryId,
      incarnation: 2,
      rack: brokerId === 1 ? undefined : `rack-${brokerId}`,
      listeners: new Map([['PLAINTEXT', `127.0.0.1:910${brokerId}`]]),
      peerAddress: `127.0.0.1:910${brokerId}`,
    }),
  ),
  {
    type: 'createTopic',
    topicId,
    name: 'orders',
    configs: new Map([['min.insync.replicas', '2']]),
    firstReplicaId: 4,
    disks,
    partitions: [
      [0, 1, 2],
      [1, 2, 0],
    ],
  },
  {
    type: 'createTopic',
    topicId: 'b'.repeat(32) as TopicId,
    name: 'gone',
    configs: new Map(),
    firstReplicaId: 10,
    disks: disks.slice(0, 1),
    partitions: [[0]],
  },
  { type: 'deleteTopic', topicId: 'b'.repeat(32) as TopicId },
  { type: 'partitionLeader', topicId, partition: 1, leader: 2 as BrokerId, leaderEpoch: 300 },
  { type: 'topicConfig', topicId, key: 'segment.bytes', value: '1048576' },
  { type: 'topicConfig', topicId, key: 'min.insync.replicas', value: undefined },
  { type: 'fenceBroker', brokerId: 3 as BrokerId },
  { type: 'unfenceBroker', brokerId: 3 as BrokerId },
  { type: 'fenceBroker', brokerId: 1 as BrokerId },
  { type: 'allocateReplicaIds', nextReplicaId: 20 },
  { type: 'allocateProducerIds', nextProducerId: 2 ** 40 },
];
export const image = metadataMachine.apply(metadataMachine.empty, 70, records).state;
const replicasOf = (...ids: readonly (readonly [replicaId: number, brokerId: number])[]) =>
  ids.map(([replicaId, brokerId]) => ({
    replicaId: replicaId as ReplicaId,
    brokerId: brokerId as BrokerId,
    directoryId: directory(brokerId),
  }));
/** Replica moves, which need feature level 2. */
export const moves: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 2 },
  { type: 'setTarget', topicId, partition: 0, epoch: 1, replicas: replicasOf([4, 1], [20, 4]), leaving: [] },
  { type: 'setTarget', topicId, partition: 0, epoch: 2, replicas: replicasOf([4, 1], [5, 2], [300, 5]), leaving: replicasOf([20, 4]) },
  { type: 'replicasCommitted', topicId, partition: 0, term: 7, index: 1000, replicas: replicasOf([4, 1], [20, 4]) },
  { type: 'replicaFailed', topicId, partition: 0, replicaId: 20 as ReplicaId },
  { type: 'setTarget', topicId, partition: 1, epoch: 1, replicas: replicasOf([301, 3]), leaving: [] },
  { type: 'replicasCommitted', topicId, partition: 1, term: 301, index: 12, replicas: replicasOf([301, 3]) },
  { type: 'clearTarget', topicId, partition: 1 },
];
export const movedImage = metadataMachine.apply(image, 71, moves).state;

const orders0 = partitionKey(topicId, 0);
const orders300 = partitionKey(topicId, 300);
const audit0 = partitionKey('b'.repeat(32) as TopicId, 0);
const groupId = 'billing';
const emptyGroup = { protocolType: 'consumer', epoch: 0, assignmentEpoch: 0, assignor: '', metadataIndex: 0, emptySinceMs: 0 };
const groupMember = {
  memberId: '0f3c2a9e-member',
  instanceId: 'billing-1',
  clientId: 'billing',
  host: '127.0.0.1:50000',
  rack: 'rack-1',
  rebalanceTimeoutMs: 60_000,
  sessionTimeoutMs: 10_000,
  subscription: { topics: ['audit', 'orders'], pattern: 'ord.*', assignor: 'range', userData: new Uint8Array([1, 2, 3]) },
};
const committedOffset = { offset: 2 ** 40, leaderEpoch: 300, metadata: 'ünterwegs' };
export const groupRecords: readonly GroupRecord[] = [
  { type: 'group', groupId, ...emptyGroup, epoch: 1 },
  { type: 'member', groupId, member: groupMember },
  { type: 'member', groupId, member: { ...groupMember, memberId: 'gone', instanceId: '' } },
  { type: 'memberRemoved', groupId, memberId: 'gone' },
  { type: 'group', groupId, ...emptyGroup, epoch: 300, assignmentEpoch: 300, assignor: 'range', metadataIndex: 71 },
  { type: 'target', groupId, memberId: groupMember.memberId, partitions: new Set([orders0, orders300]) },
  {
    type: 'held',
    groupId,
    memberId: groupMember.memberId,
    epoch: 299,
    partitions: new Map([
      [orders0, 5],
      [audit0, 299],
    ]),
  },
  {
    type: 'offsets',
    groupId,
    committedAtMs: 1_700_000_000_000,
    offsets: new Map([
      [
        orders0,
        {
          ...committedOffset,
          acknowledged: [
            { first: 2 ** 40 + 1, last: 2 ** 40 + 1 },
            { first: 2 ** 40 + 200, last: 2 ** 40 + 500 },
          ],
        },
      ],
      [orders300, { ...committedOffset, offset: 0, leaderEpoch: -1, metadata: '', acknowledged: [] }],
      [audit0, { ...committedOffset, acknowledged: [] }],
    ]),
  },
  { type: 'offsetsRemoved', groupId, partitions: new Set([audit0]) },
  { type: 'group', groupId: 'left', ...emptyGroup, epoch: 2, emptySinceMs: 1_700_000_000_000 },
  { type: 'group', groupId: 'gone', ...emptyGroup },
  { type: 'groupRemoved', groupId: 'gone' },
];
export const groups = groupsMachine.apply(groupsMachine.empty, 9, groupRecords).state;
/** Records of a group whose members use Kafka's classic protocol. They need feature level 4. */
export const classicRecords: readonly GroupRecord[] = [
  { type: 'group', groupId: 'classic', ...emptyGroup, protocolType: 'connect', epoch: 300, assignmentEpoch: 299, assignor: 'sessioned' },
  { type: 'classicGeneration', groupId: 'classic', leader: 'client-1', isOver: false },
  {
    type: 'classicMember',
    groupId: 'classic',
    member: {
      memberId: 'client-1',
      instanceId: 'ünïcödé',
      clientId: 'client',
      host: '10.0.0.1',
      rebalanceTimeoutMs: 300_000,
      sessionTimeoutMs: 45_000,
      protocols: [
        { name: 'sessioned', metadata: text('what it says') },
        { name: 'eager', metadata: text('') },
      ],
    },
  },
  { type: 'classicAssignment', groupId: 'classic', memberId: 'client-1', assignment: text('its share') },
];
export const groupsOfBothKinds = groupsMachine.apply(groups, 10, classicRecords).state;
const pendingOffsets = (producerId: number, offset: number): GroupRecord => ({
  type: 'pendingOffsets',
  transaction: { producerId, epoch: 300, serial: 70_000 },
  groupId,
  committedAtMs: 1_700_000_000_001,
  offsets: new Map([[orders0, { ...committedOffset, offset, acknowledged: [{ first: offset + 2, last: offset + 3 }] }]]),
});
/** Records for offsets in transactions. They need feature level 6. */
export const offsetTransactionRecords: readonly GroupRecord[] = [
  pendingOffsets(4711, 10),
  pendingOffsets(2 ** 40, 20),
  pendingOffsets(4712, 30),
  { type: 'marker', marker: { producerId: 4711, epoch: 301, serial: 70_000, outcome: 'commit' }, writtenAtMs: 1_700_000_000_002 },
  { type: 'marker', marker: { producerId: 4713, epoch: 0, serial: 1, outcome: 'abort' }, writtenAtMs: 1_700_000_000_003 },
  { type: 'markersRemoved', producerIds: [4713] },
];
export const groupsWithTransactions = groupsMachine.apply(groupsOfBothKinds, 11, offsetTransactionRecords).state;

/** The state at offset 15. One transaction has aborted, one has committed, and one is still open because its marker has not committed. */
export function transactionalProducers(): ProducerState {
  const state = producers();
  for (const [at, producerId] of [2 ** 40, 4713, 4714].entries()) {
    const baseOffset = 10 + at;
    state.append({ producerId, epoch: 300, firstSequence: 0, lastSequence: 0, baseOffset, nextOffset: baseOffset + 1, index: 0 }, true);
  }
  state.appendMarker({ producerId: 2 ** 40, epoch: 301, serial: 70_000, outcome: 'abort' }, 14);
  state.appendMarker({ producerId: 4713, epoch: 300, serial: 1, outcome: 'commit' }, 15);
  state.appendMarker({ producerId: 4714, epoch: 300, serial: 2, outcome: 'abort' }, 16);
  state.committed(15);
  return state;
}

export function producers(): ProducerState {
  const state = new ProducerState(0);
  for (const [producerId, sequence] of [
    [4711, 0],
    [4712, 0],
    [4711, 3],
  ] as const) {
    const baseOffset = sequence * 2 + (producerId - 4711);
    const nextOffset = baseOffset + 3;
    state.append({ producerId, epoch: 1, firstSequence: sequence, lastSequence: sequence + 2, baseOffset, nextOffset, index: 0 });
  }
  return state;
}

export const snapshot = {
  group: `${'a'.repeat(32)}-3.0`,
  lastIndex: 41,
  lastTerm: 5,
  nextOffset: 1000,
  logStartOffset: 100,
  firstIndex: 8,
  firstReplicableIndex: 12,
  tombstoneFloor: 90,
  chain: '0123456789abcdef',
  terms: [
    { term: 1, index: 1 },
    { term: 5, index: 30 },
  ],
  configuration: { index: 2, payload: Buffer.from(encodeConfiguration(configuration)).toString('hex') },
  state: text('state of the owner'),
};

export const snapshotWithOffsets = {
  ...snapshot,
  terms: [
    { term: 1, index: 1, offset: 0 },
    { term: 3, index: 9, offset: 120, isUpperBound: true },
    { term: 5, index: 30, offset: 700 },
  ],
};

const snapshotEnvelope = { group, from: 7 as ReplicaId, to: 9 as ReplicaId, id: 2 ** 40 + 3 };
export const snapshotMessages: readonly SnapshotMessage[] = [
  {
    type: 'offer',
    ...snapshotEnvelope,
    lastIndex: 41,
    lastTerm: 5,
    files: [
      { name: '00000000000000001000-00000000000000000042.snapshot', length: 300 },
      { name: '00000000000000000100-00000000000000000012.log', length: 2 ** 33 },
    ],
  },
  { type: 'pull', ...snapshotEnvelope, file: 1, position: 2 ** 32, length: 5, checksum: 0x01020304 },
  { type: 'pull', ...snapshotEnvelope, file: 0, position: 0, length: 300, checksum: undefined },
  { type: 'chunk', ...snapshotEnvelope, file: 1, position: 2 ** 32, length: 5, checksum: 0x05060708, bytes: text('chunk') },
  { type: 'chunk', ...snapshotEnvelope, file: 1, position: 0, length: 512, checksum: 0x05060708, bytes: undefined },
  { type: 'done', ...snapshotEnvelope, failed: true },
  { type: 'gone', ...snapshotEnvelope },
];

export async function directoryFile(change?: (access: DirectoryContext) => Promise<unknown>): Promise<Uint8Array> {
  const disk = new SimDisk(new TestEnvironment(), seeded(1));
  const access = { disk, path: 'data', crc32 };
  let words = 0;
  await initDirectory(access, { brokerId: 11 as BrokerId, random: { uint32: () => 0x11111111 * ++words } });
  await formatDirectory(access, { clusterId: 'c'.repeat(32) as ClusterId, controllerVoters: configuration.voters });
  await nextIncarnation(access, seeded(2));
  await change?.(access);
  const file = await disk.open('data/directory.json', { create: false });
  return file.read(0, 4096);
}

/** The same file for a copy that has its own cluster id. */
export function copiedDirectoryFile(): Promise<Uint8Array> {
  return directoryFile((access) => separateCopy(access, { brokerId: 11 as BrokerId, clusterId: 'd'.repeat(32) as ClusterId }));
}
