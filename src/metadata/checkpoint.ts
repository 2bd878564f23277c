/**
 * The binary encoding of a complete image. It is used by the StateStore, and for followers that are further behind than the log reaches.
 *
 *   u8 format (13, or 12 below feature level 18). Formats 1 to 11 are only read.
 *   varint index, u8 formed, [uuid clusterId], varint featureLevel, varint nextReplicaId, varint nextProducerId
 *   varint brokers, for each by id:
 *     the body of a registerBroker record, u8 fenced
 *     from format 3: u8 state, u8 roles
 *     from format 5: u8 hasMachine, [string machine]
 *   from format 3:
 *     varint configured brokers, for each by id: varint brokerId (0 for the cluster), strings configs
 *     varint removed directories, for each: uuid directoryId
 *   varint topics, for each by id:
 *     uuid topicId, string name, strings configs, varint d, d × (varint brokerId, uuid directoryId)
 *     varint partitions, for each:
 *       varint groupGeneration, varint leader (0 for none), varint leaderEpoch, replicas
 *       from format 2: varint term and varint index of the replicas' configuration, varint targetEpoch,
 *         u8 target, [replicas of the target, replicas leaving], varint failed, for each: varint replicaId
 *       from format 3: varint owedReplicas, varint recoveries, for each: varint groupGeneration, varint replicaId, varint brokerId,
 *         varint endOffset, varint lastTerm, varint leaderEpoch, varint atMs,
 *         and from format 12: u8 kind, [restart], [backup], as in restarts.ts
 *     from format 6: the lagging replicas, as in lagging.ts
 *     from format 10: its source, as in restores.ts
 *     from format 11: u8 flags (1 a mirror, and from format 13: 2 moved keys), [its mirror, as in links.ts], [varint keysMovedAtMs]
 *     from format 12: its pinned partitions and the reasons for its moves, as in placements.ts
 *   from format 3: the metadata quorum, as in `storedQuorum`
 *   from format 4: users, ACLs, quotas and delegation tokens, as in security-checkpoint.ts
 *   from format 6: the highest schema ids, as in schema-ids.ts, and the settings of groups, as in group-configs.ts
 *   from format 10: the cluster's restore and the tombstones, as in restores.ts
 *   from format 11: the subscriptions to clients' metrics, as in client-metrics.ts, and the links, as in links.ts
 *   from format 12: varint 17 if the cluster was formed at feature level 17 or later and else 0, and only if there are any, the
 *     cuts of links, as in link-cuts.ts
 *
 * A partition's `replicas` are: varint count, for each: varint replicaId, varint index into the d disks.
 *
 * Everything is sorted, so equal images encode to equal bytes. Replicas rely on this to compare their states.
 */

import { must } from '../base/assert.ts';
import { Effort, runToEnd, type Sliced } from '../base/effort.ts';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../base/ids.ts';
import { ByteReader, ByteWriter, MalformedRecordError } from '../rsm/codec.ts';
import { array, boolean, optional, settings, string, struct } from '../rsm/layout.ts';
import { BALANCER_LEVEL } from './apply.ts';
import { noMetricsSubscriptions, storedMetricsSubscriptions } from './client-metrics.ts';
import { SAFE_DEFAULTS_LEVEL } from './feature-levels.ts';
import {
  assignments,
  brokerOrNone,
  brokerState,
  disk,
  processRoles,
  quorumRecovery,
  registration,
  featureLevel as storedLevel,
} from './field-layouts.ts';
import { noGroupConfigs, storedGroupConfigs } from './group-configs.ts';
import {
  ALL_ROLES,
  type BrokerRegistration,
  type MetadataImage,
  namedReplicas,
  type PartitionImage,
  type ReplicaAssignment,
  type ReplicaTarget,
  type TopicImage,
} from './image.ts';
import { readLagging, writeLagging } from './lagging.ts';
import { storedLinkCuts } from './link-cuts.ts';
import { storedLinks, storedMirror } from './links.ts';
import { newPartition } from './partition-replicas.ts';
import { PersistentMap } from './persistent-map.ts';
import { readPlacements, writePlacements } from './placements.ts';
import { readRecoveryEnd, writeRecoveryEnd } from './restarts.ts';
import { readSourceOfTopic, storedRestores, writeSourceOfTopic } from './restores.ts';
import { storedSchemaIds } from './schema-ids.ts';
import { emptySecurity } from './security.ts';
import { readSecurity, writeSecurity } from './security-checkpoint.ts';

/** The format from before replicas could move. */
const FIRST_FORMAT = 1;
const OPERATIONS_FORMAT = 3;
const SECURITY_FORMAT = 4;
const MACHINES_FORMAT = 5;
/** Formats 7 to 9 have the same layout. */
const KAFKA_PARITY_FORMAT = 6;
const TIERS_FORMAT = 10;
const MIGRATION_FORMAT = 11;
const BALANCER_FORMAT = 12;
const SAFE_DEFAULTS_FORMAT = 13;

const HAS_MIRROR = 1;
const HAS_MOVED_KEYS = 2;

/** The estimated cost of encoding one partition, in the units of base/effort.ts. It decides how often the encoder yields to other work. */
const PARTITION_EFFORT = 10;

const schemaIdsIfAny = optional(storedSchemaIds);
const machineIfAny = optional(string);
const disksOfTopic = array(disk);
const storedQuorum = struct({
  controllers: optional(struct({ wanted: assignments, voters: assignments, others: assignments })),
  recovery: optional(quorumRecovery),
});

export function encodeImage(image: MetadataImage): Uint8Array {
  return runToEnd(encodeImageInSlices(image));
}

export function* encodeImageInSlices(image: MetadataImage): Sliced<Uint8Array> {
  const effort = new Effort();
  // Brokers of the previous release may run until the level is raised, and they cannot read a later format.
  const format = image.featureLevel < SAFE_DEFAULTS_LEVEL ? BALANCER_FORMAT : SAFE_DEFAULTS_FORMAT;
  const w = new ByteWriter().u8(format).varint(image.index);
  w.u8(image.clusterId === undefined ? 0 : 1);
  if (image.clusterId !== undefined) w.uuid(image.clusterId);
  w.varint(image.featureLevel).varint(image.nextReplicaId).varint(image.nextProducerId);
  w.varint(image.brokers.size);
  for (const broker of [...image.brokers.values()].sort((a, b) => a.brokerId - b.brokerId)) writeBroker(w, broker);
  writeBrokerConfigs(w, image.brokerConfigs);
  w.varint(image.removedDirectories.size);
  for (const directoryId of [...image.removedDirectories].sort()) w.uuid(directoryId);
  w.varint(image.topics.size);
  for (const topicId of [...image.topics.keys()].sort()) {
    yield* writeTopic(w, must(image.topics.get(topicId), 'topic', topicId), effort);
  }
  storedQuorum.write(w, image);
  writeSecurity(w, image.security);
  schemaIdsIfAny.write(w, image.schemaIds);
  storedGroupConfigs.write(w, image.groupConfigs);
  storedRestores.write(w, image);
  storedMetricsSubscriptions.write(w, image.metricsSubscriptions);
  storedLinks.write(w, image.links);
  w.varint(image.isFormedWithBalancer ? BALANCER_LEVEL : 0);
  if (image.linkCuts !== undefined) storedLinkCuts.write(w, image.linkCuts);
  return w.finish();
}

export function decodeImage(bytes: Uint8Array): MetadataImage {
  const r = new ByteReader(bytes);
  const format = r.u8();
  if (format < FIRST_FORMAT || format > SAFE_DEFAULTS_FORMAT)
    throw new MalformedRecordError(`Metadata checkpoint format ${format} is newer than this broker supports. Upgrade the broker.`);
  const index = r.varint();
  const clusterId = r.u8() === 0 ? undefined : (r.uuid() as ClusterId);
  const featureLevel = storedLevel.read(r);
  const nextReplicaId = r.varint();
  const nextProducerId = r.varint();
  const brokers = new Map<BrokerId, BrokerRegistration>();
  for (let left = r.count(20); left > 0; left--) {
    const broker = readBroker(r, format);
    brokers.set(broker.brokerId, broker);
  }
  const brokerConfigs = format >= OPERATIONS_FORMAT ? readBrokerConfigs(r) : new Map();
  const removedDirectories = new Set<DirectoryId>();
  if (format >= OPERATIONS_FORMAT) for (let left = r.count(16); left > 0; left--) removedDirectories.add(r.uuid() as DirectoryId);
  let topics = PersistentMap.empty<TopicId, TopicImage>();
  let topicIds = PersistentMap.empty<string, TopicId>();
  for (let left = r.count(20); left > 0; left--) {
    const topic = readTopic(r, format);
    topics = topics.with(topic.topicId, topic);
    topicIds = topicIds.with(topic.name, topic.topicId);
  }
  const quorum = format >= OPERATIONS_FORMAT ? storedQuorum.read(r) : { controllers: undefined, recovery: undefined };
  const security = format >= SECURITY_FORMAT ? readSecurity(r) : emptySecurity;
  const schemaIds = format >= KAFKA_PARITY_FORMAT ? schemaIdsIfAny.read(r) : undefined;
  const groupConfigs = format >= KAFKA_PARITY_FORMAT ? storedGroupConfigs.read(r) : noGroupConfigs;
  const restores = format >= TIERS_FORMAT ? storedRestores.read(r) : {};
  const metricsSubscriptions = format >= MIGRATION_FORMAT ? storedMetricsSubscriptions.read(r) : noMetricsSubscriptions;
  const links = format >= MIGRATION_FORMAT ? storedLinks.read(r) : undefined;
  const isFormedWithBalancer = format >= BALANCER_FORMAT && r.varint() > 0;
  const linkCuts = format >= BALANCER_FORMAT && r.remaining > 0 ? storedLinkCuts.read(r) : undefined;
  r.end();
  const numbers = { index, featureLevel, nextReplicaId, nextProducerId };
  return {
    ...numbers,
    clusterId,
    isFormedWithBalancer: isFormedWithBalancer || undefined,
    brokers,
    brokerConfigs,
    groupConfigs,
    metricsSubscriptions,
    links,
    linkCuts,
    removedDirectories,
    topics,
    topicIds,
    ...quorum,
    security,
    schemaIds,
    ...restores,
  };
}

function writeBroker(w: ByteWriter, broker: BrokerRegistration): void {
  registration.write(w, broker);
  boolean.write(w, broker.fenced);
  brokerState.write(w, broker.state);
  processRoles.write(w, broker.roles);
  machineIfAny.write(w, broker.machine);
}

function writeBrokerConfigs(w: ByteWriter, brokerConfigs: MetadataImage['brokerConfigs']): void {
  w.varint(brokerConfigs.size);
  for (const [brokerId, configs] of [...brokerConfigs].sort(([a = 0], [b = 0]) => a - b)) settings.write(w.varint(brokerId ?? 0), configs);
}

function readBrokerConfigs(r: ByteReader): MetadataImage['brokerConfigs'] {
  const all = new Map<BrokerId | undefined, ReadonlyMap<string, string>>();
  for (let left = r.count(2); left > 0; left--) all.set(brokerOrNone.read(r), settings.read(r));
  return all;
}

function readBroker(r: ByteReader, format: number): BrokerRegistration {
  const broker: BrokerRegistration = {
    ...registration.read(r),
    fenced: r.u8() === 1,
    state: format >= OPERATIONS_FORMAT ? brokerState.read(r) : 'active',
    roles: format >= OPERATIONS_FORMAT ? processRoles.read(r) : ALL_ROLES,
  };
  const machine = format >= MACHINES_FORMAT ? machineIfAny.read(r) : undefined;
  return machine === undefined ? broker : { ...broker, machine };
}

function* writeTopic(w: ByteWriter, topic: TopicImage, effort: Effort): Sliced {
  settings.write(w.uuid(topic.topicId).string(topic.name), topic.configs);
  const disks = new DiskTable();
  for (const partition of topic.partitions) {
    for (const replica of namedReplicas(partition)) disks.add(replica);
    if (effort.spend(PARTITION_EFFORT)) yield;
  }
  disksOfTopic.write(w, disks.list);
  w.varint(topic.partitions.length);
  for (const partition of topic.partitions) {
    const { groupGeneration, leader, leaderEpoch, replicas } = partition;
    w.varint(groupGeneration)
      .varint(leader ?? 0)
      .varint(leaderEpoch);
    writeReplicas(w, replicas, disks);
    writeMoves(w, partition, disks);
    writeRecoveries(w, partition);
    if (effort.spend(PARTITION_EFFORT)) yield;
  }
  writeLagging(w, topic.partitions);
  writeSourceOfTopic(w, topic.source);
  const { mirror, keysMovedAtMs } = topic;
  w.u8((mirror === undefined ? 0 : HAS_MIRROR) | (keysMovedAtMs === undefined ? 0 : HAS_MOVED_KEYS));
  if (mirror !== undefined) storedMirror.write(w, mirror);
  if (keysMovedAtMs !== undefined) w.varint(keysMovedAtMs);
  writePlacements(w, topic.partitions);
}

function writeMoves(w: ByteWriter, { configuration, targetEpoch, target, failed }: PartitionImage, disks: DiskTable): void {
  w.varint(configuration.term).varint(configuration.index).varint(targetEpoch);
  w.u8(target === undefined ? 0 : 1);
  if (target !== undefined) {
    writeReplicas(w, target.replicas, disks);
    writeReplicas(w, target.leaving, disks);
  }
  w.varint(failed.length);
  for (const replicaId of failed) w.varint(replicaId);
}

function writeRecoveries(w: ByteWriter, { owedReplicas, recoveries }: PartitionImage): void {
  w.varint(owedReplicas).varint(recoveries.length);
  for (const { groupGeneration, replicaId, brokerId, endOffset, lastTerm, leaderEpoch, atMs, restart } of recoveries) {
    w.varint(groupGeneration).varint(replicaId).varint(brokerId).varint(endOffset).varint(lastTerm).varint(leaderEpoch).varint(atMs);
    writeRecoveryEnd(w, restart);
  }
}

function readRecoveries(r: ByteReader, format: number): Pick<PartitionImage, 'owedReplicas' | 'recoveries'> {
  const owedReplicas = r.varint();
  const recoveries = Array.from({ length: r.count(7) }, () => ({
    groupGeneration: r.varint(),
    replicaId: r.varint() as ReplicaId,
    brokerId: r.varint() as BrokerId,
    endOffset: r.varint(),
    lastTerm: r.varint(),
    leaderEpoch: r.varint(),
    atMs: r.varint(),
    ...(format >= BALANCER_FORMAT && readRecoveryEnd(r)),
  }));
  return { owedReplicas, recoveries };
}

function writeReplicas(w: ByteWriter, replicas: readonly ReplicaAssignment[], disks: DiskTable): void {
  w.varint(replicas.length);
  for (const replica of replicas) w.varint(replica.replicaId).varint(disks.indexOf(replica));
}

/** Where a replica is stored: a broker and its data directory. */
type Disk = Omit<ReplicaAssignment, 'replicaId'>;

/**
 * Numbers the distinct disks (broker and data directory) of a topic's replicas, so that a checkpoint can refer to each by index. It uses
 * nested maps instead of a combined key, because it is queried twice per replica.
 */
class DiskTable {
  readonly list: Disk[] = [];
  readonly #indexes = new Map<BrokerId, Map<DirectoryId, number>>();

  add(disk: Disk): void {
    let directories = this.#indexes.get(disk.brokerId);
    if (directories === undefined) {
      directories = new Map();
      this.#indexes.set(disk.brokerId, directories);
    }
    if (directories.has(disk.directoryId)) return;
    directories.set(disk.directoryId, this.list.length);
    this.list.push(disk);
  }

  indexOf(disk: Disk): number {
    return must(this.#indexes.get(disk.brokerId)?.get(disk.directoryId), 'disk of a replica', disk);
  }
}

function readTopic(r: ByteReader, format: number): TopicImage {
  const topicId = r.uuid() as TopicId;
  const name = r.string();
  const configs = settings.read(r);
  const disks = disksOfTopic.read(r);
  const partitions = Array.from({ length: r.count(4) }, (_, partition) => readPartition(r, partition, disks, format));
  const topic = { topicId, name, configs, partitions: format >= KAFKA_PARITY_FORMAT ? readLagging(r, partitions) : partitions };
  const source = format >= TIERS_FORMAT ? readSourceOfTopic(r) : undefined;
  const restored = source === undefined ? topic : { ...topic, source };
  const flags = format >= MIGRATION_FORMAT ? r.u8() : 0;
  const mirrored = flags & HAS_MIRROR ? { ...restored, mirror: storedMirror.read(r) } : restored;
  const grown = flags & HAS_MOVED_KEYS ? { ...mirrored, keysMovedAtMs: r.varint() } : mirrored;
  return format >= BALANCER_FORMAT ? { ...grown, partitions: readPlacements(r, grown.partitions) } : grown;
}

function readPartition(r: ByteReader, partition: number, disks: readonly Disk[], format: number): PartitionImage {
  const groupGeneration = r.varint();
  const leader = brokerOrNone.read(r);
  const leaderEpoch = r.varint();
  const image = { ...newPartition(partition, readReplicas(r, disks)), groupGeneration, leader, leaderEpoch };
  if (format === FIRST_FORMAT) return image;
  const moved = { ...image, ...readMoves(r, disks) };
  return format >= OPERATIONS_FORMAT ? { ...moved, ...readRecoveries(r, format) } : moved;
}

function readMoves(r: ByteReader, disks: readonly Disk[]): Pick<PartitionImage, 'configuration' | 'targetEpoch' | 'target' | 'failed'> {
  const configuration = { term: r.varint(), index: r.varint() };
  const targetEpoch = r.varint();
  const target: ReplicaTarget | undefined =
    r.u8() === 0 ? undefined : { replicas: readReplicas(r, disks), leaving: readReplicas(r, disks) };
  const failed = Array.from({ length: r.count(1) }, () => r.varint() as ReplicaId);
  return { configuration, targetEpoch, target, failed };
}

function readReplicas(r: ByteReader, disks: readonly Disk[]): ReplicaAssignment[] {
  return Array.from({ length: r.count(2) }, () => {
    const replicaId = r.varint() as ReplicaId;
    const disk = disks[r.varint()];
    if (disk === undefined) throw new MalformedRecordError(`Replica ${replicaId} is on a disk that is not listed.`);
    return { replicaId, ...disk };
  });
}
