/**
 * The records of the metadata log. src/rsm/layout.ts explains the declarations.
 *
 * Types 12 to 15 are written from feature level 2, and 16 to 25 from level 3. Later ones name their level. Changing a body requires a new
 * version, which may be written only once the cluster has the feature level that introduces it.
 */

import { decodeRecords, MalformedRecordError, type RecordCodec } from '../rsm/codec.ts';
import {
  array,
  converted,
  ids,
  optional,
  type RecordOf,
  record,
  recordCodec,
  settings,
  string,
  struct,
  type ValueOf,
  varint,
} from '../rsm/layout.ts';
import { metricsSubscriptionRecords } from './client-metrics.ts';
import { assignments, brokerOrNone, brokerState, disk, featureLevel, processRoles, quorumRecovery, registration } from './field-layouts.ts';
import { groupConfigsRecords } from './group-configs.ts';
import { laggingRecords } from './lagging.ts';
import { linkCutRecords } from './link-cuts.ts';
import { linkRecords, needsVersion1 } from './links.ts';
import { placementRecords } from './placements.ts';
import { restartRecords } from './restarts.ts';
import { restoresRecords } from './restores.ts';
import { schemaIdsRecords } from './schema-ids.ts';
import { securityRecords } from './security-records.ts';

const ofBroker = { brokerId: ids.broker };
const ofTopic = { topicId: ids.topic };
const ofPartition = { ...ofTopic, partition: varint };

const newReplicas = {
  /** The id of the first new replica, which is the image's nextReplicaId. The others count up in the order in which they are listed. */
  firstReplicaId: varint,
  /** The disks that hold the new replicas. */
  disks: array(disk),
};

const newPartitions = {
  ...newReplicas,
  /** The replicas of each partition as indexes into `disks`, preferred leader first. */
  partitions: array(array(varint)),
};

/** Either an existing replica, by its index in namedReplicas(), or a new replica on one of the disks. */
export type ReplicaReference = { readonly named: number } | { readonly disk: number };

/** 2n for the n-th named replica, and 2n + 1 for a new one on the n-th disk. */
const replicaReference = converted(
  varint,
  (replica: ReplicaReference) => ('named' in replica ? 2 * replica.named : 2 * replica.disk + 1),
  (number) => (number % 2 === 0 ? { named: number / 2 } : { disk: (number - 1) / 2 }),
);

const target = struct({ partition: varint, replicas: array(replicaReference) });
type Targets = readonly ValueOf<typeof target>[];

/** Sorted by partition. In place of its number, each stores how many partitions were skipped since the previous one. */
const targets = converted(
  array(target),
  (all: Targets) => all.map(({ partition, replicas }, at) => ({ partition: partition - (all[at - 1]?.partition ?? -1) - 1, replicas })),
  (stored) => {
    let partition = -1;
    return stored.map(({ partition: skipped, replicas }) => {
      partition += skipped + 1;
      return { partition, replicas };
    });
  },
);

const records = {
  /**
   * The first record of a metadata log. From level 14 it has version 1, with the same body. That keeps out the earlier releases, which do
   * not check the level.
   */
  featureLevel: record(1, { level: featureLevel }),
  /** `nextReplicaId` lies above the ids of the metadata quorum's voters. */
  clusterFormed: record(2, { clusterId: ids.cluster, nextReplicaId: varint }),
  /** A newly registered broker is not fenced, and has both roles. lagging.ts adds an effect to this record and the next. */
  registerBroker: record(3, registration.fields),
  fenceBroker: record(4, ofBroker),
  unfenceBroker: record(5, ofBroker),
  createTopic: record(6, { ...ofTopic, name: string, configs: settings, ...newPartitions }),
  deleteTopic: record(7, ofTopic),
  /** Has no effect unless `leaderEpoch` is higher than the image's, or is equal to it while no leader is known. */
  partitionLeader: record(8, { ...ofPartition, leader: ids.broker, leaderEpoch: varint }),
  topicConfig: record(9, { ...ofTopic, key: string, value: optional(string) }),
  allocateReplicaIds: record(10, { nextReplicaId: varint }),
  allocateProducerIds: record(11, { nextProducerId: varint }),
  /**
   * Starts a reassignment of a partition, and replaces any earlier one. `epoch` is the partition's previous one plus 1, and the ids of new
   * replicas start at the image's nextReplicaId. ReplicaTarget in image.ts explains the other fields.
   */
  setTarget: record(12, { ...ofPartition, epoch: varint, replicas: assignments, leaving: assignments }),
  clearTarget: record(13, ofPartition),
  /**
   * A partition's leader reports that the Raft configuration with these voters has committed, at `index` of its log. Has no effect unless
   * the index is higher than the image's and the term is not lower.
   */
  replicasCommitted: record(14, { ...ofPartition, term: varint, index: varint, replicas: assignments }),
  replicaFailed: record(15, { ...ofPartition, replicaId: ids.replica }),
  /** Without a broker, it sets the default of all brokers. Without a value, it removes the setting. */
  brokerConfig: record(16, { brokerId: brokerOrNone, key: string, value: optional(string) }),
  brokerState: record(17, { ...ofBroker, state: brokerState }),
  removeBroker: record(18, ofBroker),
  addPartitions: record(19, { ...ofTopic, ...newPartitions }),
  /**
   * Starts reassignments for many partitions of a topic, using a few bytes each. It is equivalent to one setTarget per partition, whose
   * `leaving` holds the replicas of earlier reassignments that are neither voters nor wanted now.
   */
  setTargets: record(20, { ...ofTopic, ...newReplicas, targets }),
  /** The replicas that should keep the metadata log. The ids of new ones start at the image's nextReplicaId. */
  setControllers: record(21, { replicas: assignments }),
  /** Is never stored in the log. It represents a configuration entry, for the image and for followers that get no Raft entries. */
  controllerMembers: record(22, { voters: assignments, others: assignments }),
  processRoles: record(23, { ...ofBroker, roles: processRoles }),
  /** The metadata quorum lost its majority, and was recovered from one surviving controller. */
  quorumRecovered: record(24, { ...quorumRecovery.fields, nextProducerId: varint }),
  /**
   * Gives a partition that has lost its majority a new Raft group, whose generation is one higher and whose only member is the surviving
   * replica. PartitionRecovery in image.ts explains the fields.
   */
  recoverPartition: record(25, {
    ...ofPartition,
    replicaId: ids.replica,
    leaderEpoch: varint,
    endOffset: varint,
    lastTerm: varint,
    atMs: varint,
  }),
  /**
   * This log was copied, and the copy is a separate cluster from here on. It is written at any level, because releases that cannot read it
   * refuse to start on a copy's directories.
   */
  clusterSeparated: record(26, { clusterId: ids.cluster }),
  /** From level 8. It follows registerBroker if a machine is set. */
  brokerMachine: record(35, { ...ofBroker, machine: string }),
  /** From level 17. It follows createTopic if each partition is to get `count` more replicas as soon as there are brokers for them. */
  owedReplicas: record(59, { ...ofTopic, count: varint }),
  /** From level 18. It sets the topic's `keysMovedAtMs`, or clears it with 0. */
  keysMoved: record(83, { ...ofTopic, atMs: varint }),
  ...securityRecords,
  ...schemaIdsRecords,
  ...laggingRecords,
  ...groupConfigsRecords,
  ...restoresRecords,
  ...metricsSubscriptionRecords,
  ...linkRecords,
  ...linkCutRecords,
  ...placementRecords,
  ...restartRecords,
};

/** A record in the metadata log: one change to the cluster's brokers, topics, settings or security. */
export type MetadataRecord = RecordOf<typeof records>;
/** The metadata record of one type. */
export type RecordOfType<Type extends keyof typeof records> = RecordOf<typeof records, Type>;

const version0 = recordCodec(records, 0);
const version1 = recordCodec(records, 1);

const FIRST_LEVEL_IN_VERSION_1 = 14;
/** The types of record that have a version 1. */
const HAVE_VERSION_1 = new Set([records.featureLevel.number, records.setLink.number, records.topicMirror.number]);

function isVersion1(value: MetadataRecord): boolean {
  if (value.type === 'featureLevel') return value.level >= FIRST_LEVEL_IN_VERSION_1;
  return (value.type === 'setLink' || value.type === 'topicMirror') && needsVersion1(value);
}

export const metadataCodec: RecordCodec<MetadataRecord> = {
  encode: (value) => (isVersion1(value) ? version1 : version0).encode(value),
  decode(raw) {
    const value = (HAVE_VERSION_1.has(raw.type) && raw.version === 1 ? version1 : version0).decode(raw);
    if ('disks' in value) checkDisks(value);
    return value;
  },
};

function checkDisks(value: RecordOfType<'createTopic' | 'addPartitions' | 'setTargets'>): void {
  const used =
    value.type === 'setTargets'
      ? value.targets.flatMap(({ replicas }) => replicas.flatMap((replica) => ('disk' in replica ? replica.disk : [])))
      : value.partitions.flat();
  const unlisted = used.find((index) => index >= value.disks.length);
  if (unlisted === undefined) return;
  throw new MalformedRecordError(`A replica is on disk ${unlisted}, but only ${value.disks.length} disks are listed.`);
}

/** Decodes the records of a committed entry of the metadata log. */
export function readMetadataEntry(payload: Uint8Array): MetadataRecord[] {
  return decodeRecords(metadataCodec, payload);
}
