/**
 * Creates topics and partitions whose replicas the user places explicitly, and pins them so that the balancer does not move them. The
 * functions run on the active controller, against the newest metadata image.
 */

import { FlotillaError } from '../base/errors.ts';
import { many } from '../base/format-value.ts';
import { type BrokerId, METADATA_TOPIC_ID } from '../base/ids.ts';
import { acceptsReplicas, type MetadataImage } from '../metadata/image.ts';
import type { MetadataRecord, RecordOfType } from '../metadata/records.ts';
import { checkPartitions, checkTopicName, refuseColliding } from './policy.ts';
import { findTopic, isAwaited, refuseExisting, replicationFactorOf } from './topics.ts';
import type { PlacePartitions, PlaceTopic } from './types.ts';

/**
 * Returns the records that create and pin the topic, or none if a topic with this id exists, because the request is then a retry.
 * @throws INVALID_REQUEST (a reserved id), INVALID_TOPIC_EXCEPTION, TOPIC_ALREADY_EXISTS, INVALID_PARTITIONS, INVALID_REPLICA_ASSIGNMENT or
 * INVALID_CONFIG.
 */
export function placeTopicRecords(
  image: MetadataImage,
  { topicId, name, configs, partitions }: PlaceTopic,
  validateConfigs: (configs: ReadonlyMap<string, string>) => void,
): MetadataRecord[] {
  if (image.topics.has(topicId)) return [];
  // Refuses the two reserved ids: that of the metadata topic, and zero, which means "no id" in Kafka's protocol.
  if (topicId <= METADATA_TOPIC_ID) throw new FlotillaError('INVALID_REQUEST', `The topic id ${topicId} is reserved. Choose a random one.`);
  checkTopicName(name);
  refuseExisting(image, name);
  refuseColliding(image, name);
  checkPartitions(partitions.length);
  const settings = new Map(Object.entries(configs));
  validateConfigs(settings);
  const replicas = partitions[0]?.length ?? 0;
  const placement = buildPlacement(image, { name, first: 0, partitions, replicas });
  return [
    { type: 'createTopic', topicId, name, configs: settings, ...placement },
    { type: 'pinPartitions', topicId, pinned: true, partitions: [...partitions.keys()] },
  ];
}

/**
 * Returns no records if the topic already has these partitions, because the request is then a retry.
 * Throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_PARTITIONS (the partition count changed) or INVALID_REPLICA_ASSIGNMENT.
 */
export function placePartitionsRecords(
  image: MetadataImage,
  { topic: name, topicId, present, partitions }: PlacePartitions,
): MetadataRecord[] {
  checkPartitions(present + partitions.length);
  const topic = findTopic(image, { name, topicId });
  if (topic.partitions.length === present + partitions.length) return [];
  if (topic.partitions.length !== present) {
    throw new FlotillaError('INVALID_PARTITIONS', `Topic '${name}' now has ${many(topic.partitions.length, 'partition')}, not ${present}.`);
  }
  const replicas = replicationFactorOf(topic);
  const placement = buildPlacement(image, { name, first: present, partitions, replicas });
  const added = partitions.map((_brokers, at) => present + at);
  return [
    { type: 'addPartitions', topicId: topic.topicId, ...placement },
    { type: 'pinPartitions', topicId: topic.topicId, pinned: true, partitions: added },
  ];
}

/** The brokers that a user has chosen for each of a topic's new partitions. */
interface RequestedPlacement {
  readonly name: string;
  /** The number of the first partition. */
  readonly first: number;
  readonly partitions: readonly (readonly BrokerId[])[];
  /** The number of replicas that each partition must have. */
  readonly replicas: number;
}

function buildPlacement(
  image: MetadataImage,
  wanted: RequestedPlacement,
): Pick<RecordOfType<'createTopic'>, 'firstReplicaId' | 'disks' | 'partitions'> {
  const { name, first, partitions, replicas } = wanted;
  const disks = new Map<BrokerId, RecordOfType<'createTopic'>['disks'][number] & { readonly at: number }>();
  const places = partitions.map((brokers, offset) => {
    const what = `${name}-${first + offset}`;
    checkPlacement(what, brokers, replicas);
    const mayBeDown = 2 * brokers.filter((brokerId) => image.brokers.get(brokerId)?.fenced === false).length > brokers.length;
    return brokers.map((brokerId) => {
      const { directoryId } = diskOf(image, what, brokerId, mayBeDown);
      const disk = disks.get(brokerId) ?? { brokerId, directoryId, at: disks.size };
      disks.set(brokerId, disk);
      return disk.at;
    });
  });
  return {
    firstReplicaId: image.nextReplicaId,
    disks: Array.from(disks.values(), ({ brokerId, directoryId }) => ({ brokerId, directoryId })),
    partitions: places,
  };
}

function checkPlacement(what: string, brokers: readonly BrokerId[], replicas: number): void {
  const twice = brokers.toSorted((a, b) => a - b).find((brokerId, at, sorted) => sorted[at - 1] === brokerId);
  if (brokers.length === 0) throw refusal(`${what} needs at least one broker.`);
  if (twice !== undefined) throw refusal(`${what} cannot be on broker ${twice} twice.`);
  if (brokers.length !== replicas)
    throw refusal(`${what} has ${many(brokers.length, 'replica')}, but the partitions before it have ${replicas}.`);
}

/**
 * Returns the broker if it may get a replica, and throws otherwise. `mayBeDown` allows a broker that is down, and is true if the partition
 * has a majority on live brokers.
 */
function diskOf(image: MetadataImage, what: string, brokerId: BrokerId, mayBeDown: boolean) {
  const broker = image.brokers.get(brokerId);
  if (broker !== undefined && (acceptsReplicas(broker) || (mayBeDown && isAwaited(broker)))) return broker;
  const eligible = [...image.brokers.values()].filter(acceptsReplicas).map((each) => each.brokerId);
  const reason = broker === undefined ? 'is not registered' : isAwaited(broker) ? 'is down' : 'takes no replicas';
  throw refusal(`${what} cannot be on broker ${brokerId}, which ${reason}. Choose from ${eligible.sort((a, b) => a - b).join(', ')}.`);
}

function refusal(reason: string): FlotillaError {
  return new FlotillaError('INVALID_REPLICA_ASSIGNMENT', reason);
}
