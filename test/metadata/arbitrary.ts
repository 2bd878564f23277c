/** Random histories of a cluster, made of records that a controller could have written. */
import * as fc from 'fast-check';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../../src/base/ids.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { type BrokerState, brokerStates, type MetadataImage, namedReplicas, type PartitionImage } from '../../src/metadata/image.ts';
import type { MetadataRecord, RecordOfType } from '../../src/metadata/records.ts';
import { isSecurityRecord } from '../../src/metadata/security-records.ts';
import { securityRecordFor } from './security-examples.ts';

export function uuid<T extends string>(number: number): T {
  return number.toString(16).padStart(32, '0') as T;
}

export function brokerRecord(brokerId: number, incarnation = 1, rack?: string): MetadataRecord {
  return {
    type: 'registerBroker',
    brokerId: brokerId as BrokerId,
    directoryId: uuid<DirectoryId>(0xd0 + brokerId),
    incarnation,
    rack,
    listeners: new Map([['external', `host${brokerId}:9092`]]),
    peerAddress: `host${brokerId}:9192`,
  };
}

export function topicRecord(image: MetadataImage, number: number, partitions: readonly (readonly number[])[]): RecordOfType<'createTopic'> {
  const disks = [1, 2, 3].map((id) => ({ brokerId: id as BrokerId, directoryId: uuid<DirectoryId>(0xd0 + id) }));
  return {
    type: 'createTopic',
    topicId: uuid<TopicId>(number),
    name: `topic-${number}`,
    configs: new Map([['retention.ms', String(number)]]),
    firstReplicaId: image.nextReplicaId,
    disks,
    partitions,
  };
}

export const formed: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 9 },
  { type: 'clusterFormed', clusterId: uuid<ClusterId>(0xc1), nextReplicaId: 4 },
  brokerRecord(1),
  brokerRecord(2, 1, 'rack-b'),
  brokerRecord(3),
];

/** Returns the assignment of a replica to a broker and its directory. */
export function replica(replicaId: number, brokerId: number) {
  return { replicaId: replicaId as ReplicaId, brokerId: brokerId as BrokerId, directoryId: uuid<DirectoryId>(0xd0 + brokerId) };
}

function moveFor(image: MetadataImage, topicId: TopicId, of: PartitionImage, { kind, a, b, c }: Choice): MetadataRecord {
  const { partition } = of;
  const named = namedReplicas(of);
  if (kind === 12) {
    const kept = named.slice(a % named.length);
    const replicas = [...kept, ...Array.from({ length: b % 3 }, (_, at) => replica(image.nextReplicaId + at, at + 1))];
    return { type: 'setTarget', topicId, partition, epoch: of.targetEpoch + 1, replicas, leaving: named.slice(0, a % named.length) };
  }
  if (kind === 13) return { type: 'clearTarget', topicId, partition };
  if (kind === 14)
    return { type: 'replicasCommitted', topicId, partition, term: b % 5, index: c % 50, replicas: named.slice(a % named.length) };
  if (kind === 17) {
    const replicaId = named[a % named.length]!.replicaId;
    return {
      type: 'recoverPartition',
      topicId,
      partition,
      replicaId,
      leaderEpoch: of.leaderEpoch + 1 + b,
      endOffset: c,
      lastTerm: a,
      atMs: a * c,
    };
  }
  return { type: 'replicaFailed', topicId, partition, replicaId: (named[a % (named.length + 1)]?.replicaId ?? 1) as ReplicaId };
}

type Choice = { readonly kind: number; readonly a: number; readonly b: number; readonly c: number };

/** This broker holds no replicas, so it can be added and removed freely. */
const FOURTH = 4 as BrokerId;

/** Turns a random choice into a record that is valid for the image. */
function recordFor(image: MetadataImage, choice: Choice): MetadataRecord {
  const { kind, a, b, c } = choice;
  if (kind === 25) return { type: 'brokerMachine', brokerId: ((b % 3) + 1) as BrokerId, machine: `machine-${c % 2}` };
  if (kind === 26) return { type: 'groupConfigs', groupId: `group-${a % 3}`, configs: new Map(b % 3 === 0 ? [] : [['key', String(c)]]) };
  if (kind > 20 && kind < 25) return securityRecordFor(a, b, c);
  const topics = [...image.topics.keys()].sort();
  const topicId = topics[a % Math.max(1, topics.length)];
  const broker = ((b % 3) + 1) as BrokerId;
  if (topicId === undefined || kind === 0) {
    const number = [...Array(1000).keys()].find((n) => !image.topicIds.has(`topic-${n}`)) ?? 0;
    const partitions = Array.from({ length: (a % 4) + 1 }, (_, p) => Array.from({ length: (b % 3) + 1 }, (_, r) => (p + r) % 3));
    return topicRecord(image, number + 1000 * (image.nextReplicaId % 7), partitions);
  }
  const partition = b % (image.topics.get(topicId)?.partitions.length ?? 1);
  if (kind === 27) return { type: 'laggingReplicas', topicId, lists: [{ partition, brokers: [broker, FOURTH].slice(c % 3) }] };
  if (kind === 1) return { type: 'deleteTopic', topicId };
  if (kind === 2) return { type: 'topicConfig', topicId, key: `key-${b % 3}`, value: c % 3 === 0 ? undefined : String(c) };
  if (kind === 3) return { type: 'fenceBroker', brokerId: broker };
  if (kind === 4) return { type: 'unfenceBroker', brokerId: broker };
  if (kind === 5) return brokerRecord(broker, c + 1);
  if (kind === 7) return { type: 'brokerState', brokerId: broker, state: brokerStates[c % brokerStates.length] as BrokerState };
  if (kind === 8)
    return {
      type: 'brokerConfig',
      brokerId: a % 4 === 0 ? undefined : broker,
      key: `key-${b % 2}`,
      value: c % 3 === 0 ? undefined : String(c),
    };
  if (kind === 9) {
    const { firstReplicaId, disks, partitions } = topicRecord(image, 0, [[b % 3], [c % 3, (c + 1) % 3]]);
    return { type: 'addPartitions', topicId, firstReplicaId, disks, partitions };
  }
  if (kind === 10 && image.brokers.has(FOURTH)) return { type: 'removeBroker', brokerId: FOURTH };
  if (kind === 10) return brokerRecord(FOURTH, c + 1);
  if (kind === 18) return { type: 'processRoles', brokerId: broker, roles: { broker: c % 3 !== 0, controller: c % 3 !== 1 } };
  if (kind === 19) return { type: 'setControllers', replicas: [replica(b % 2 === 0 ? 1 : image.nextReplicaId, broker)] };
  if (kind === 20) return { type: 'controllerMembers', voters: [replica(b + 1, broker)], others: c % 2 === 0 ? [] : [replica(c + 1, 1)] };
  if (kind === 6) return { type: 'allocateProducerIds', nextProducerId: image.nextProducerId + (c % 100) };
  const of = image.topics.get(topicId)?.partitions[partition];
  if (of !== undefined && kind === 16) {
    const named = namedReplicas(of).map((_replica, at) => ({ named: at }));
    const { firstReplicaId, disks } = topicRecord(image, 0, []);
    const replicas = [...named.slice(a % named.length), ...Array.from({ length: b % 3 }, (_, disk) => ({ disk }))];
    return { type: 'setTargets', topicId, firstReplicaId, disks, targets: [{ partition: of.partition, replicas }] };
  }
  if (of !== undefined && kind >= 12) return moveFor(image, topicId, of, choice);
  return { type: 'partitionLeader', topicId, partition, leader: broker, leaderEpoch: c % 20 };
}

const choice = fc.record({ kind: fc.nat(27), a: fc.nat(1000), b: fc.nat(1000), c: fc.nat(1000) });
const choices = (entries: number) => fc.array(fc.array(choice, { maxLength: 6 }), { maxLength: entries });

/** Entries of a metadata log, each with its records. */
export const history: fc.Arbitrary<MetadataRecord[][]> = choices(20).map((entries) => continued([[...formed]], entries));

/** Histories of a cluster at the given feature level. They contain only records that this level allows. */
export function historyAt(level: number): fc.Arbitrary<MetadataRecord[][]> {
  const [, ...rest] = formed;
  return choices(20).map((entries) => continued([[{ type: 'featureLevel', level }, ...rest]], entries, { level }));
}

/** Two logs with a common prefix. */
export const branches: fc.Arbitrary<readonly [MetadataRecord[][], MetadataRecord[][]]> = fc
  .tuple(choices(10), choices(10), choices(10))
  .map(([common, one, other]) => {
    const trunk = continued([[...formed]], common);
    return [continued(trunk, one), continued(trunk, other, { branch: 1 })];
  });

/** Returns the empty image, followed by the image after each entry. */
export function imagesOf(log: readonly (readonly MetadataRecord[])[]): MetadataImage[] {
  const images = [emptyImage];
  for (const [at, records] of log.entries()) images.push(applyRecords(images[at] ?? emptyImage, at + 1, records).image);
  return images;
}

/** The lowest feature level of each record type that needs more than level 1. */
const LEVELS: Partial<Record<MetadataRecord['type'], number>> = {
  setTarget: 2,
  clearTarget: 2,
  replicasCommitted: 2,
  replicaFailed: 2,
  brokerConfig: 3,
  brokerState: 3,
  removeBroker: 3,
  addPartitions: 3,
  setTargets: 3,
  setControllers: 3,
  controllerMembers: 3,
  processRoles: 3,
  quorumRecovered: 3,
  recoverPartition: 3,
  brokerMachine: 8,
  laggingReplicas: 9,
  groupConfigs: 9,
};

/** `branch` ensures that no two logs give a topic the same id. */
function continued(before: MetadataRecord[][], entries: readonly Choice[][], { branch = 0, level = 9 } = {}): MetadataRecord[][] {
  const log = [...before];
  let image = imagesOf(log).at(-1) ?? emptyImage;
  for (const choices of entries) {
    const records: MetadataRecord[] = [];
    let draft = image;
    for (const one of choices) {
      let record = recordFor(draft, one);
      if ((isSecurityRecord(record) ? 5 : (LEVELS[record.type] ?? 1)) > level) continue;
      if (record.type === 'createTopic') record = { ...record, topicId: uuid<TopicId>(parseInt(record.topicId, 16) + branch * 1_000_000) };
      if (record.type === 'createTopic' && (draft.topicIds.has(record.name) || draft.topics.has(record.topicId))) continue;
      records.push(record);
      draft = applyRecords(draft, 0, [record]).image;
    }
    log.push(records);
    image = applyRecords(image, log.length, records).image;
  }
  return log;
}
