/** The assigned replicas of a restarted broker, on a mock Raft host, and the metadata records that tests replay to them. */
import { setImmediate as turn } from 'node:timers/promises';
import { silentLogger } from '../../../src/base/environment.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import { type BrokerId, type DirectoryId, encodeGroupKey, type GroupKey, type ReplicaId } from '../../../src/base/ids.ts';
import { AssignedReplicas } from '../../../src/broker/partition/assigned-replicas.ts';
import { Partitions } from '../../../src/broker/partition/partitions.ts';
import { applyRecords } from '../../../src/metadata/apply.ts';
import type { MetadataRecord, RecordOfType } from '../../../src/metadata/records.ts';
import { MetadataStore } from '../../../src/metadata/view.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import type { RaftHost, ReplicaOptions } from '../../../src/raft/types.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import type { SuccessorGroup } from '../../../src/storage/types.ts';
import { defaults } from '../batches.ts';
import { FakeReplica, topicId } from '../fake-replica.ts';
import { ManualEnvironment } from '../manual-environment.ts';

export const brokerId = 1 as BrokerId;
export const { directoryId } = new FakeReplica().configuration.voters[0]!;
export const group = encodeGroupKey({ topicId, partition: 0, groupGeneration: 0 });
export const created: RecordOfType<'createTopic'> = {
  type: 'createTopic',
  topicId,
  name: 'orders',
  configs: new Map(),
  firstReplicaId: 1,
  disks: [{ brokerId, directoryId }],
  partitions: [[0]],
};
export const registered = (incarnation: number): MetadataRecord => ({
  type: 'registerBroker',
  brokerId,
  directoryId,
  incarnation,
  rack: undefined,
  listeners: new Map(),
  peerAddress: 'here:1',
});

/** A Raft host that records what it is asked to do, and fails as the options say. */
function mockHost({ damaged = false, notWhole = false, rotted = false, refusals = 0, opens = Promise.resolve(), leads = true }) {
  let left = refusals;
  const opened: GroupKey[] = [];
  const replicas: ReplicaId[] = [];
  const closed: GroupKey[] = [];
  const removed: GroupKey[] = [];
  /** What happened to replicas whose group was abandoned. */
  const handed: unknown[] = [];
  const fakes: FakeReplica[] = [];
  const refuse = () => {
    if (left-- > 0) throw Object.assign(new Error('EIO'), { code: 'EIO' });
  };
  const host = {
    open: async ({ group, replicaId, latest, owner }: ReplicaOptions) => {
      opened.push(group);
      if (rotted && latest !== true) throw new FlotillaError('DATA_DIRECTORY', 'nobody can tell whose it is');
      replicas.push(replicaId);
      await opens;
      if (notWhole) throw new FlotillaError('STORAGE_ERROR', 'not whole');
      refuse();
      const fake = Object.assign(new FakeReplica({ voters: 1 }), { replicaId });
      fakes.push(fake);
      if (!leads) fake.leadership = { role: 'follower', term: 1, leader: undefined, ready: false };
      const { replica } = fake;
      if (damaged) replica.log.scanBatchHeaders = () => Promise.reject(new FlotillaError('STORAGE_ERROR', 'damaged'));
      fake.owner = owner(replica);
      return replica;
    },
    close: async (group: GroupKey) => void closed.push(group),
    remove: async (group: GroupKey) => {
      refuse();
      removed.push(group);
    },
    inherit: async (former: GroupKey, { group, term }: SuccessorGroup) => {
      refuse();
      handed.push([former, group, term]);
    },
    abandon: async (group: GroupKey, _settings: unknown, endOffset: number) => {
      refuse();
      handed.push([group, endOffset]);
      return true;
    },
    // Damaged data cannot be repaired here.
    untilRepaired: async () => false,
    keepAlive() {},
  } as unknown as RaftHost;
  return { host, opened, replicas, closed, removed, handed, fakes };
}

/** The second process on a directory. Records what it opens and removes as it replays the metadata. */
export function secondProcess(
  held: readonly GroupKey[],
  { holds = 1 as ReplicaId, ...faults }: Parameters<typeof mockHost>[0] & { readonly holds?: ReplicaId } = {},
) {
  const { host, ...recorded } = mockHost(faults);
  const environment = new ManualEnvironment();
  const warned: unknown[] = [];
  const metadata = new MetadataStore();
  const partitions = new Partitions(brokerId, metadata);
  const assignedReplicas = new AssignedReplicas({
    partitions,
    brokerId,
    directoryId,
    incarnation: 2,
    held: new Set(held),
    replicaOf: async () => holds,
    opensBare: () => false,
    host,
    metadata,
    topicDefaults: defaults,
    environment,
    crc32c,
    compression: new CompressionTable(),
    checkRoom: () => {},
    log: { ...silentLogger, warn: (...said) => void warned.push(said) },
    leadershipChanged: () => {},
  });
  assignedReplicas.start();
  const replay = async (...records: MetadataRecord[]) => {
    metadata.publish(applyRecords(metadata.image, metadata.image.index + 1, records));
    await turn();
  };
  const failed = () => [...assignedReplicas.failed()].map((one) => one.replicaId);
  const isOpen = () => partitions.get(topicId, 0) !== undefined;
  return { ...recorded, warned, environment, replay, partitions, assignedReplicas, metadata, failed, isOpen };
}

export const on = (replicaId: number, broker = brokerId, directory = directoryId) => ({
  replicaId: replicaId as ReplicaId,
  brokerId: broker,
  directoryId: directory,
});
export const elsewhere = on(2, 2 as BrokerId, 'e'.repeat(32) as DirectoryId);
export const moveTo = (epoch: number, ...replicas: ReturnType<typeof on>[]): MetadataRecord[] => [
  { type: 'setTarget', topicId, partition: 0, epoch, replicas, leaving: [] },
];
export const movedTo = (index: number, ...replicas: ReturnType<typeof on>[]): MetadataRecord[] => [
  { type: 'replicasCommitted', topicId, partition: 0, term: 1, index, replicas },
  { type: 'clearTarget', topicId, partition: 0 },
];
