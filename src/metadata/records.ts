/**
 * The records of the metadata log and their encoding. See src/rsm/codec.ts for framing, integers and strings. Records are version 0.
 *
 *   type  record               body
 *    1    featureLevel         varint level. This is the first record of a metadata log. From level 14 it is version 1, with the same
 *                              body. That keeps out the earlier releases, which do not check the level.
 *    2    clusterFormed        uuid clusterId, varint nextReplicaId (above the ids of the metadata quorum's voters)
 *    3    registerBroker       varint brokerId, uuid directoryId, varint incarnation, u8 hasRack, [string rack], strings listeners,
 *                              string peerAddress. A newly registered broker is not fenced.
 *    4    fenceBroker          varint brokerId
 *    5    unfenceBroker        varint brokerId
 *    6    createTopic          uuid topicId, string name, strings configs, varint firstReplicaId,
 *                              varint d, d × (varint brokerId, uuid directoryId),
 *                              varint partitions, for each: varint replicas, for each: varint index into the d disks.
 *                              Replica ids count up in this order from firstReplicaId, which is the image's nextReplicaId.
 *    7    deleteTopic          uuid topicId
 *    8    partitionLeader      uuid topicId, varint partition, varint leader, varint leaderEpoch. Has no effect unless leaderEpoch
 *                              is higher than the image's, or is equal to it while no leader is known.
 *    9    topicConfig          uuid topicId, string key, u8 present, [string value]
 *   10    allocateReplicaIds   varint nextReplicaId
 *   11    allocateProducerIds  varint nextProducerId
 *   12    setTarget            uuid topicId, varint partition, varint epoch (the partition's previous one plus 1), replicas,
 *                              replicas leaving. New replicas have ids starting at the image's nextReplicaId.
 *   13    clearTarget          uuid topicId, varint partition
 *   14    replicasCommitted    uuid topicId, varint partition, varint term, varint index, replicas. Has no effect unless the index
 *                              is higher than the image's and the term is not lower.
 *   15    replicaFailed        uuid topicId, varint partition, varint replicaId
 *   16    brokerConfig         varint brokerId (0 for the cluster), string key, u8 present, [string value]
 *   17    brokerState          varint brokerId, u8 state (0 active, 1 draining, 2 decommissioning)
 *   18    removeBroker         varint brokerId
 *   19    addPartitions        uuid topicId, then the fields of createTopic from firstReplicaId on
 *   20    setTargets           uuid topicId, varint firstReplicaId, varint d, d × (varint brokerId, uuid directoryId),
 *                              varint partitions, for each: varint number of partitions skipped since the previous one,
 *                              varint replicas, for each: a varint that is either 2n, for the n-th of namedReplicas(), or 2n + 1,
 *                              for a new replica on the n-th disk. New replica ids count up in this order from firstReplicaId.
 *   21    setControllers       replicas that should keep the metadata log. New ones have ids starting at the image's nextReplicaId.
 *   22    controllerMembers    replicas that vote, replicas that are other members. This record is never stored in the log. It
 *                              represents a configuration entry, for the image and for followers that get no Raft entries.
 *   23    processRoles         varint brokerId, u8 roles (1 broker, 2 controller, 3 both). A newly registered broker has both.
 *   24    quorumRecovered      varint generation, varint brokerId, varint lastIndex, varint lastTerm, varint atMs, varint fromReplicaId,
 *                              varint toReplicaId, varint nextProducerId. The metadata quorum was recovered from one directory.
 *   25    recoverPartition     uuid topicId, varint partition, varint replicaId (the survivor's), varint leaderEpoch, varint endOffset,
 *                              varint lastTerm, varint atMs. The partition gets a new group, whose generation is one higher and
 *                              whose only replica is the survivor.
 *   26    clusterSeparated     uuid clusterId. This log was copied, and the copy is a separate cluster from this record on.
 *   27 to 34                   users, ACLs, quotas and delegation tokens (see security-records.ts)
 *   35    brokerMachine        varint brokerId, string machine. From feature level 8, follows registerBroker if a machine is set.
 *   36    schemaIds            uuid registryTopicId, string context, varint lastId. From feature level 9. See schema-ids.ts.
 *   37    laggingReplicas      From feature level 9. See lagging.ts, which also adds an effect to records 3 and 4 from that level.
 *   38    groupConfigs         From feature level 9. See group-configs.ts.
 *   39 to 44                   From feature level 13: groups of users, revocations and owners (see security-records.ts)
 *   45 to 48                   From feature level 15: restores, and the tombstones of deleted topics (see restores.ts)
 *   49    metricsSubscription  From feature level 16. See client-metrics.ts.
 *   52 to 54                   From feature level 16: links and mirrors (see links.ts)
 *   55    addCopiedAcl         From feature level 16. See security-records.ts.
 *   56 and 57                  From feature level 17: pinned partitions, and the reasons for moves (see placements.ts)
 *   58    restartPartition     From feature level 17. See restarts.ts.
 *   59    owedReplicas         uuid topicId, varint count. From feature level 17, follows createTopic if each partition is to get this
 *                              many more replicas as soon as there are brokers for them.
 *   64    restorePartition     From feature level 17. See restarts.ts.
 *   67 and 68                  From feature level 17: the consistent cuts of links (see link-cuts.ts)
 *   82    withoutQueues        From feature level 18. See restores.ts.
 *   83    keysMoved            uuid topicId, varint atMs. From feature level 18. Sets the topic's `keysMovedAtMs`, or clears it with 0.
 *
 * `replicas` is: varint count, for each: varint replicaId, varint brokerId, uuid directoryId.
 *
 * Types 12 to 15 are written from feature level 2, and 16 to 25 from level 3. Type 26 is written at any level, but only into a copy, and
 * releases that cannot read it refuse to start on a copy's directories.
 *
 * Changing a body requires a new version, which may be written only once the cluster has the feature level that introduces it.
 */

import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../base/ids.ts';
import {
  type BodyCodecs,
  type ByteReader,
  type ByteWriter,
  decodeRecords,
  MalformedRecordError,
  type RecordCodec,
  recordCodec,
} from '../rsm/codec.ts';
import { type MetricsSubscriptionRecord, metricsSubscriptionBodies } from './client-metrics.ts';
import {
  readBrokerState,
  readFeatureLevel,
  readOptional,
  readRecovery,
  readRegistrationInfo,
  readReplicas,
  readRoles,
  writeOptional,
  writeRecovery,
  writeRegistrationInfo,
  writeReplicas,
  writeRoles,
} from './field-codecs.ts';
import { type GroupConfigsRecord, groupConfigsBodies } from './group-configs.ts';
import {
  type BrokerRegistrationInfo,
  type BrokerState,
  brokerStates,
  type ProcessRoles,
  type QuorumRecovery,
  type ReplicaAssignment,
} from './image.ts';
import { type LaggingRecord, laggingBodies } from './lagging.ts';
import { type DropCutRecord, type LinkCutRecord, linkCutBodies } from './link-cuts.ts';
import { type LinkRecord, linkBodies, needsVersion1, type TopicMirrorRecord } from './links.ts';
import { type PlacementRecord, placementBodies } from './placements.ts';
import { type RestartPartitionRecord, type RestorePartitionRecord, restartBodies } from './restarts.ts';
import { type RestoresRecord, restoresBodies, type TopicSourceRecord } from './restores.ts';
import type { SchemaIdsRecord } from './schema-ids.ts';
import { type SecurityRecord, securityBodies } from './security-records.ts';

/** A record in the metadata log: one change to the cluster's brokers, topics, settings or security. */
export type MetadataRecord =
  | { readonly type: 'featureLevel'; readonly level: number }
  | { readonly type: 'clusterFormed'; readonly clusterId: ClusterId; readonly nextReplicaId: number }
  | { readonly type: 'clusterSeparated'; readonly clusterId: ClusterId }
  | RegisterBrokerRecord
  | { readonly type: 'fenceBroker'; readonly brokerId: BrokerId }
  | { readonly type: 'unfenceBroker'; readonly brokerId: BrokerId }
  | CreateTopicRecord
  | { readonly type: 'deleteTopic'; readonly topicId: TopicId }
  | PartitionLeaderRecord
  | { readonly type: 'topicConfig'; readonly topicId: TopicId; readonly key: string; readonly value: string | undefined }
  | { readonly type: 'allocateReplicaIds'; readonly nextReplicaId: number }
  | { readonly type: 'allocateProducerIds'; readonly nextProducerId: number }
  | SchemaIdsRecord
  | LaggingRecord
  | GroupConfigsRecord
  | MetricsSubscriptionRecord
  | SetTargetRecord
  | { readonly type: 'clearTarget'; readonly topicId: TopicId; readonly partition: number }
  | ReplicasCommittedRecord
  | { readonly type: 'replicaFailed'; readonly topicId: TopicId; readonly partition: number; readonly replicaId: ReplicaId }
  | BrokerConfigRecord
  | { readonly type: 'brokerState'; readonly brokerId: BrokerId; readonly state: BrokerState }
  | { readonly type: 'removeBroker'; readonly brokerId: BrokerId }
  | AddPartitionsRecord
  | SetTargetsRecord
  | { readonly type: 'setControllers'; readonly replicas: readonly ReplicaAssignment[] }
  | ControllerMembersRecord
  | { readonly type: 'processRoles'; readonly brokerId: BrokerId; readonly roles: ProcessRoles }
  | { readonly type: 'brokerMachine'; readonly brokerId: BrokerId; readonly machine: string }
  | QuorumRecoveredRecord
  | RecoverPartitionRecord
  | RestartPartitionRecord
  | RestorePartitionRecord
  | { readonly type: 'keysMoved'; readonly topicId: TopicId; readonly atMs: number }
  | { readonly type: 'owedReplicas'; readonly topicId: TopicId; readonly count: number }
  | TopicSourceRecord
  | RestoresRecord
  | LinkRecord
  | LinkCutRecord
  | DropCutRecord
  | TopicMirrorRecord
  | PlacementRecord
  | SecurityRecord;

export interface RegisterBrokerRecord extends BrokerRegistrationInfo {
  readonly type: 'registerBroker';
}

export interface CreateTopicRecord {
  readonly type: 'createTopic';
  readonly topicId: TopicId;
  readonly name: string;
  readonly configs: ReadonlyMap<string, string>;
  /** The id of the topic's first replica. The others get the following ids, in the order of `partitions`. */
  readonly firstReplicaId: number;
  /** The disks that hold replicas. */
  readonly disks: readonly { readonly brokerId: BrokerId; readonly directoryId: DirectoryId }[];
  /** The replicas of each partition as indexes into `disks`, preferred leader first. */
  readonly partitions: readonly (readonly number[])[];
}

/** Appends partitions to a topic. The fields are as in {@link CreateTopicRecord}. */
export interface AddPartitionsRecord extends Pick<CreateTopicRecord, 'topicId' | 'firstReplicaId' | 'disks' | 'partitions'> {
  readonly type: 'addPartitions';
}

/**
 * Starts reassignments for many partitions of a topic, using a few bytes each. It is equivalent to one {@link SetTargetRecord} per
 * partition, whose `leaving` holds the replicas of earlier reassignments that are neither voters nor wanted now.
 */
export interface SetTargetsRecord extends Pick<CreateTopicRecord, 'topicId' | 'firstReplicaId' | 'disks'> {
  readonly type: 'setTargets';
  /** Each partition's new replicas, sorted by partition number. */
  readonly targets: readonly { readonly partition: number; readonly replicas: readonly ReplicaReference[] }[];
}

/** Either an existing replica, by its index in namedReplicas(), or a new replica on one of the disks. */
export type ReplicaReference = { readonly named: number } | { readonly disk: number };

/** The contents of a configuration entry of the metadata log. */
export interface ControllerMembersRecord {
  readonly type: 'controllerMembers';
  readonly voters: readonly ReplicaAssignment[];
  readonly others: readonly ReplicaAssignment[];
}

/** Records that the metadata quorum lost its majority and was recovered from one surviving controller. */
export interface QuorumRecoveredRecord extends QuorumRecovery {
  readonly type: 'quorumRecovered';
  readonly nextProducerId: number;
}

/** A setting of a broker, or of all of them. */
export interface BrokerConfigRecord {
  readonly type: 'brokerConfig';
  /** Undefined for a cluster-wide default, which applies to every broker that does not override it. */
  readonly brokerId: BrokerId | undefined;
  readonly key: string;
  /** The new value, or undefined to remove the setting. */
  readonly value: string | undefined;
}

export interface PartitionLeaderRecord {
  readonly type: 'partitionLeader';
  readonly topicId: TopicId;
  readonly partition: number;
  readonly leader: BrokerId;
  readonly leaderEpoch: number;
}

/** Starts a reassignment of a partition to `replicas`, and replaces any earlier one. ReplicaTarget in image.ts explains the fields. */
export interface SetTargetRecord {
  readonly type: 'setTarget';
  readonly topicId: TopicId;
  readonly partition: number;
  readonly epoch: number;
  readonly replicas: readonly ReplicaAssignment[];
  readonly leaving: readonly ReplicaAssignment[];
}

/** Records a partition leader's report that a Raft configuration with these voters has committed. */
export interface ReplicasCommittedRecord {
  readonly type: 'replicasCommitted';
  readonly topicId: TopicId;
  readonly partition: number;
  /** The term of the leader that reported the configuration. */
  readonly term: number;
  /** The index of the configuration's entry in the partition's log. */
  readonly index: number;
  readonly replicas: readonly ReplicaAssignment[];
}

/**
 * Gives a partition that has lost its majority a new Raft group, whose only member is the surviving replica. PartitionRecovery in image.ts
 * explains the fields.
 */
export interface RecoverPartitionRecord {
  readonly type: 'recoverPartition';
  readonly topicId: TopicId;
  readonly partition: number;
  readonly replicaId: ReplicaId;
  readonly leaderEpoch: number;
  readonly endOffset: number;
  readonly lastTerm: number;
  readonly atMs: number;
}

const bodies: BodyCodecs<MetadataRecord> = {
  featureLevel: {
    number: 1,
    write: (w, r) => w.varint(r.level),
    read: (r) => ({ type: 'featureLevel', level: readFeatureLevel(r) }),
  },
  clusterFormed: {
    number: 2,
    write: (w, r) => w.uuid(r.clusterId).varint(r.nextReplicaId),
    read: (r) => ({ type: 'clusterFormed', clusterId: r.uuid() as ClusterId, nextReplicaId: r.varint() }),
  },
  registerBroker: { number: 3, write: writeRegistrationInfo, read: (r) => ({ type: 'registerBroker', ...readRegistrationInfo(r) }) },
  fenceBroker: {
    number: 4,
    write: (w, r) => w.varint(r.brokerId),
    read: (r) => ({ type: 'fenceBroker', brokerId: r.varint() as BrokerId }),
  },
  unfenceBroker: {
    number: 5,
    write: (w, r) => w.varint(r.brokerId),
    read: (r) => ({ type: 'unfenceBroker', brokerId: r.varint() as BrokerId }),
  },
  createTopic: { number: 6, write: writeCreateTopic, read: readCreateTopic },
  deleteTopic: {
    number: 7,
    write: (w, r) => w.uuid(r.topicId),
    read: (r) => ({ type: 'deleteTopic', topicId: r.uuid() as TopicId }),
  },
  partitionLeader: {
    number: 8,
    write: (w, r) => w.uuid(r.topicId).varint(r.partition).varint(r.leader).varint(r.leaderEpoch),
    read: (r) => ({
      type: 'partitionLeader',
      topicId: r.uuid() as TopicId,
      partition: r.varint(),
      leader: r.varint() as BrokerId,
      leaderEpoch: r.varint(),
    }),
  },
  topicConfig: {
    number: 9,
    write: (w, r) => writeOptional(w.uuid(r.topicId).string(r.key), r.value),
    read: (r) => ({ type: 'topicConfig', topicId: r.uuid() as TopicId, key: r.string(), value: readOptional(r) }),
  },
  allocateReplicaIds: {
    number: 10,
    write: (w, r) => w.varint(r.nextReplicaId),
    read: (r) => ({ type: 'allocateReplicaIds', nextReplicaId: r.varint() }),
  },
  allocateProducerIds: {
    number: 11,
    write: (w, r) => w.varint(r.nextProducerId),
    read: (r) => ({ type: 'allocateProducerIds', nextProducerId: r.varint() }),
  },
  setTarget: {
    number: 12,
    write: (w, r) => {
      writeReplicas(w.uuid(r.topicId).varint(r.partition).varint(r.epoch), r.replicas);
      writeReplicas(w, r.leaving);
    },
    read: (r) => ({
      type: 'setTarget',
      topicId: r.uuid() as TopicId,
      partition: r.varint(),
      epoch: r.varint(),
      replicas: readReplicas(r),
      leaving: readReplicas(r),
    }),
  },
  clearTarget: {
    number: 13,
    write: (w, r) => w.uuid(r.topicId).varint(r.partition),
    read: (r) => ({ type: 'clearTarget', topicId: r.uuid() as TopicId, partition: r.varint() }),
  },
  replicasCommitted: {
    number: 14,
    write: (w, r) => writeReplicas(w.uuid(r.topicId).varint(r.partition).varint(r.term).varint(r.index), r.replicas),
    read: (r) => ({
      type: 'replicasCommitted',
      topicId: r.uuid() as TopicId,
      partition: r.varint(),
      term: r.varint(),
      index: r.varint(),
      replicas: readReplicas(r),
    }),
  },
  replicaFailed: {
    number: 15,
    write: (w, r) => w.uuid(r.topicId).varint(r.partition).varint(r.replicaId),
    read: (r) => ({
      type: 'replicaFailed',
      topicId: r.uuid() as TopicId,
      partition: r.varint(),
      replicaId: r.varint() as ReplicaId,
    }),
  },
  brokerConfig: {
    number: 16,
    write: (w, r) => writeOptional(w.varint(r.brokerId ?? 0).string(r.key), r.value),
    read: (r) => {
      const brokerId = r.varint();
      return {
        type: 'brokerConfig',
        brokerId: brokerId === 0 ? undefined : (brokerId as BrokerId),
        key: r.string(),
        value: readOptional(r),
      };
    },
  },
  brokerState: {
    number: 17,
    write: (w, r) => w.varint(r.brokerId).u8(brokerStates.indexOf(r.state)),
    read: (r) => ({ type: 'brokerState', brokerId: r.varint() as BrokerId, state: readBrokerState(r) }),
  },
  removeBroker: {
    number: 18,
    write: (w, r) => w.varint(r.brokerId),
    read: (r) => ({ type: 'removeBroker', brokerId: r.varint() as BrokerId }),
  },
  addPartitions: {
    number: 19,
    write: (w, r) => writePlacement(w.uuid(r.topicId), r),
    read: (r) => ({ type: 'addPartitions', topicId: r.uuid() as TopicId, ...readPlacement(r) }),
  },
  keysMoved: {
    number: 83,
    write: (w, r) => w.uuid(r.topicId).varint(r.atMs),
    read: (r) => ({ type: 'keysMoved', topicId: r.uuid() as TopicId, atMs: r.varint() }),
  },
  setTargets: { number: 20, write: writeTargets, read: readTargets },
  setControllers: {
    number: 21,
    write: (w, r) => writeReplicas(w, r.replicas),
    read: (r) => ({ type: 'setControllers', replicas: readReplicas(r) }),
  },
  controllerMembers: {
    number: 22,
    write: (w, r) => {
      writeReplicas(w, r.voters);
      writeReplicas(w, r.others);
    },
    read: (r) => ({ type: 'controllerMembers', voters: readReplicas(r), others: readReplicas(r) }),
  },
  processRoles: {
    number: 23,
    write: (w, r) => writeRoles(w.varint(r.brokerId), r.roles),
    read: (r) => ({ type: 'processRoles', brokerId: r.varint() as BrokerId, roles: readRoles(r) }),
  },
  quorumRecovered: {
    number: 24,
    write: (w, r) => {
      writeRecovery(w, r);
      w.varint(r.nextProducerId);
    },
    read: (r) => ({ type: 'quorumRecovered', ...readRecovery(r), nextProducerId: r.varint() }),
  },
  recoverPartition: {
    number: 25,
    write: (w, r) => {
      w.uuid(r.topicId).varint(r.partition).varint(r.replicaId).varint(r.leaderEpoch);
      w.varint(r.endOffset).varint(r.lastTerm).varint(r.atMs);
    },
    read: (r) => ({
      type: 'recoverPartition',
      topicId: r.uuid() as TopicId,
      partition: r.varint(),
      replicaId: r.varint() as ReplicaId,
      leaderEpoch: r.varint(),
      endOffset: r.varint(),
      lastTerm: r.varint(),
      atMs: r.varint(),
    }),
  },
  owedReplicas: {
    number: 59,
    write: (w, r) => w.uuid(r.topicId).varint(r.count),
    read: (r) => ({ type: 'owedReplicas', topicId: r.uuid() as TopicId, count: r.varint() }),
  },
  clusterSeparated: {
    number: 26,
    write: (w, r) => w.uuid(r.clusterId),
    read: (r) => ({ type: 'clusterSeparated', clusterId: r.uuid() as ClusterId }),
  },
  ...securityBodies,
  ...laggingBodies,
  ...groupConfigsBodies,
  ...restoresBodies,
  ...metricsSubscriptionBodies,
  ...linkBodies,
  ...linkCutBodies,
  ...placementBodies,
  ...restartBodies,
  brokerMachine: {
    number: 35,
    write: (w, r) => w.varint(r.brokerId).string(r.machine),
    read: (r) => ({ type: 'brokerMachine', brokerId: r.varint() as BrokerId, machine: r.string() }),
  },
  schemaIds: {
    number: 36,
    write: (w, r) => w.uuid(r.registryTopicId).string(r.context).varint(r.lastId),
    read: (r) => ({ type: 'schemaIds', registryTopicId: r.uuid() as TopicId, context: r.string(), lastId: r.varint() }),
  },
};

const version0 = recordCodec(bodies, 0);
const version1 = recordCodec(bodies, 1);

const FIRST_LEVEL_IN_VERSION_1 = 14;
/** The types of record that have a version 1. */
const HAVE_VERSION_1 = new Set([bodies.featureLevel.number, bodies.setLink.number, bodies.topicMirror.number]);

function isVersion1(record: MetadataRecord): boolean {
  if (record.type === 'featureLevel') return record.level >= FIRST_LEVEL_IN_VERSION_1;
  return (record.type === 'setLink' || record.type === 'topicMirror') && needsVersion1(record);
}

export const metadataCodec: RecordCodec<MetadataRecord> = {
  encode: (record) => (isVersion1(record) ? version1 : version0).encode(record),
  decode: (raw) => (HAVE_VERSION_1.has(raw.type) && raw.version === 1 ? version1 : version0).decode(raw),
};

function writeCreateTopic(w: ByteWriter, r: CreateTopicRecord): void {
  writePlacement(w.uuid(r.topicId).string(r.name).strings(r.configs), r);
}

function readCreateTopic(r: ByteReader): CreateTopicRecord {
  return { type: 'createTopic', topicId: r.uuid() as TopicId, name: r.string(), configs: r.strings(), ...readPlacement(r) };
}

/** Where the replicas of new partitions go, as the records createTopic and addPartitions store it. */
type Placement = Pick<CreateTopicRecord, 'firstReplicaId' | 'disks' | 'partitions'>;

function writeDisks(w: ByteWriter, { firstReplicaId, disks }: Pick<Placement, 'firstReplicaId' | 'disks'>): void {
  w.varint(firstReplicaId).varint(disks.length);
  for (const { brokerId, directoryId } of disks) w.varint(brokerId).uuid(directoryId);
}

function readDisks(r: ByteReader): Pick<Placement, 'firstReplicaId' | 'disks'> {
  const firstReplicaId = r.varint();
  const disks = Array.from({ length: r.count(17) }, () => ({ brokerId: r.varint() as BrokerId, directoryId: r.uuid() as DirectoryId }));
  return { firstReplicaId, disks };
}

function writePlacement(w: ByteWriter, placement: Placement): void {
  writeDisks(w, placement);
  const { partitions } = placement;
  w.varint(partitions.length);
  for (const replicas of partitions) {
    w.varint(replicas.length);
    for (const disk of replicas) w.varint(disk);
  }
}

function readPlacement(r: ByteReader): Placement {
  const { firstReplicaId, disks } = readDisks(r);
  const partitions = Array.from({ length: r.count(1) }, () => Array.from({ length: r.count(1) }, () => diskIndex(r, disks.length)));
  return { firstReplicaId, disks, partitions };
}

function writeTargets(w: ByteWriter, r: SetTargetsRecord): void {
  w.uuid(r.topicId);
  writeDisks(w, r);
  w.varint(r.targets.length);
  let next = 0;
  for (const { partition, replicas } of r.targets) {
    w.varint(partition - next).varint(replicas.length);
    for (const replica of replicas) w.varint('named' in replica ? 2 * replica.named : 2 * replica.disk + 1);
    next = partition + 1;
  }
}

function readTargets(r: ByteReader): SetTargetsRecord {
  const topicId = r.uuid() as TopicId;
  const { firstReplicaId, disks } = readDisks(r);
  let next = 0;
  const targets = Array.from({ length: r.count(2) }, () => {
    const partition = next + r.varint();
    next = partition + 1;
    return { partition, replicas: Array.from({ length: r.count(1) }, () => readReference(r, disks.length)) };
  });
  return { type: 'setTargets', topicId, firstReplicaId, disks, targets };
}

function readReference(r: ByteReader, disks: number): ReplicaReference {
  const number = r.varint();
  const at = Math.floor(number / 2);
  if (number % 2 === 0) return { named: at };
  if (at >= disks) throw new MalformedRecordError(`A replica is on disk ${at}, but only ${disks} disks are listed.`);
  return { disk: at };
}

function diskIndex(r: ByteReader, disks: number): number {
  const index = r.varint();
  if (index >= disks) throw new MalformedRecordError(`A replica is on disk ${index}, but only ${disks} disks are listed.`);
  return index;
}

/** Decodes the records of a committed entry of the metadata log. */
export function readMetadataEntry(payload: Uint8Array): MetadataRecord[] {
  return decodeRecords(metadataCodec, payload);
}
