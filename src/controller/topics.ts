/** Operations on topics. These are functions of the newest image, which the runtime runs on the leading controller. */

import { must } from '../base/assert.ts';
import { FlotillaError } from '../base/errors.ts';
import { byMachine, onOneMachine } from '../base/failure-domains.ts';
import { many } from '../base/format-value.ts';
import type { BrokerId, TopicId } from '../base/ids.ts';
import { isInternal } from '../base/internal-topics.ts';
import { leaderRacksOf } from '../base/leader-racks.ts';
import { SAFE_DEFAULTS_LEVEL } from '../metadata/feature-levels.ts';
import { acceptsReplicas, type BrokerRegistration, type MetadataImage, type TopicImage } from '../metadata/image.ts';
import type { MetadataRecord, RecordOfType } from '../metadata/records.ts';
import { type PlacementBroker, placeReplicas } from './planner/new-replicas.ts';
import type { BrokerLimits } from './planner/types.ts';
import { checkMachines, checkPartitions, checkReplicas, MAX_REPLICAS_KEY, refuseColliding } from './policy.ts';
import type { AlterTopicConfigs, CreateTopic } from './types.ts';

/** The number of brokers that a refusal lists. */
const MAX_BROKERS_SHOWN = 5;

/** Returns what a broker has last reported about its disk and its limit on replicas. */
export type LimitsOf = (brokerId: BrokerId) => BrokerLimits;

/** What the placement of new partitions needs besides the image. */
export interface PlacementInput {
  /** The random seed. It is drawn outside the operation, which must be a pure function of the image. */
  readonly seed: number;
  readonly limitsOf: LimitsOf;
}

/** The placement input for a new topic, with the random id that the topic gets. */
export interface NewTopicInput extends PlacementInput {
  readonly topicId: TopicId;
}

/**
 * Returns the record that creates a topic and places its replicas.
 * @throws TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION (a colliding name), INVALID_PARTITIONS or INVALID_REPLICATION_FACTOR.
 */
export function createTopicRecord(image: MetadataImage, request: CreateTopic, draw: NewTopicInput): RecordOfType<'createTopic'> {
  refuseExisting(image, request.name);
  if (request.refuseColliding === true) refuseColliding(image, request.name);
  checkPartitions(request.partitions);
  return {
    type: 'createTopic',
    topicId: draw.topicId,
    name: request.name,
    configs: request.configs,
    ...placePartitions(image, request, draw),
  };
}

/** Throws TOPIC_ALREADY_EXISTS, or LEADER_NOT_AVAILABLE while a restore may still need the name. */
export function refuseExisting({ topicIds, restore }: MetadataImage, name: string): void {
  if (topicIds.has(name)) throw new FlotillaError('TOPIC_ALREADY_EXISTS', `Topic '${name}' already exists.`);
  if (restore?.isCopied === false)
    throw new FlotillaError('LEADER_NOT_AVAILABLE', 'The cluster is being restored. If this lasts, run flotilla cluster restore again.');
}

/**
 * Appends partitions with the same number of replicas as the existing ones. Corresponds to Kafka's CreatePartitions (KIP-195).
 * Throws UNKNOWN_TOPIC_OR_PARTITION, INVALID_PARTITIONS (fewer than the current number, or more than fit) or INVALID_REPLICATION_FACTOR.
 */
export function growTopicRecords(
  image: MetadataImage,
  { topic: name, topicId, partitions }: { readonly topic: string; readonly topicId?: TopicId | undefined; readonly partitions: number },
  input: PlacementInput,
): MetadataRecord[] {
  checkPartitions(partitions);
  const topic = findTopic(image, { name, topicId });
  const present = topic.partitions.length;
  if (partitions === present) return [];
  if (partitions < present) {
    throw new FlotillaError(
      'INVALID_PARTITIONS',
      `Topic '${name}' has ${many(present, 'partition')}. The number can only grow, so it cannot become ${partitions}.`,
    );
  }
  const replicas = replicationFactorOf(topic);
  const placement = placePartitions(image, { name: topic.name, partitions: partitions - present, replicas, configs: topic.configs }, input);
  return [{ type: 'addPartitions', topicId: topic.topicId, ...placement }];
}

/**
 * Adds the time of a topic's growth to the records that make it grow. With `force`, the operator accepts that keys have moved, also in an
 * earlier growth, and the time is forgotten.
 */
export function withMovedKeys(
  image: MetadataImage,
  { topic: name, topicId, force }: { readonly topic: string; readonly topicId?: TopicId | undefined; readonly force?: boolean },
  growth: MetadataRecord[],
  nowMs: number,
): MetadataRecord[] {
  if (image.featureLevel < SAFE_DEFAULTS_LEVEL) return growth;
  const topic = findTopic(image, { name, topicId });
  const isUnchanged = force ? topic.keysMovedAtMs === undefined : growth.length === 0;
  if (isUnchanged) return growth;
  return [...growth, { type: 'keysMoved', topicId: topic.topicId, atMs: force ? 0 : Math.ceil(nowMs) }];
}

/** Returns the highest replica count among the topic's partitions, using the target if a partition has one. */
export function replicationFactorOf({ partitions }: TopicImage): number {
  return partitions.reduce((most, { target, replicas }) => Math.max(most, (target?.replicas ?? replicas).length), 0);
}

/**
 * Places new partitions of the topic `name`. Throws INVALID_REPLICATION_FACTOR, or INVALID_PARTITIONS if the brokers cannot hold that many
 * replicas. Internal topics are exempt from that limit, because groups and transactions do not work without them.
 */
export function placePartitions(
  image: MetadataImage,
  { name, partitions, replicas, configs }: Pick<CreateTopic, 'name' | 'partitions' | 'replicas' | 'configs'>,
  { seed, limitsOf }: PlacementInput,
): Pick<RecordOfType<'createTopic'>, 'firstReplicaId' | 'disks' | 'partitions'> {
  const live = [...image.brokers.values()].filter(acceptsReplicas);
  checkReplicas(replicas);
  const { down, onDown } = downBrokersFor(image, live, replicas);
  if (onDown === 0) checkMachines(replicas, live);
  const racks = leaderRacksOf({ configs });
  const limits: LimitsOf = isInternal(name) ? (brokerId) => ({ disk: limitsOf(brokerId).disk }) : limitsOf;
  const placeOn = (registered: readonly BrokerRegistration[], count: number): BrokerId[][] => {
    const brokers = withLoads(image, registered, limits);
    const room = brokers.reduce((sum, broker) => sum + Math.max(0, (broker.maxReplicas ?? Number.POSITIVE_INFINITY) - broker.replicas), 0);
    const placed = partitions * count <= room ? placeReplicas(brokers, partitions, count, seed, racks) : undefined;
    if (placed === undefined) throw tooManyReplicas(brokers, partitions, replicas);
    return placed;
  };
  const placed = placeOn(live, replicas - onDown);
  const awaited = onDown === 0 ? [] : placeOn(down, onDown);
  const eligible = [...live, ...down];
  const indexOf = new Map(eligible.map((broker, index) => [broker.brokerId, index]));
  return {
    firstReplicaId: image.nextReplicaId,
    disks: eligible.map(({ brokerId, directoryId }) => ({ brokerId, directoryId })),
    partitions: placed.map((brokers, at) =>
      [...brokers, ...(awaited[at] ?? [])].map((brokerId) => must(indexOf.get(brokerId), 'placed on a known broker', brokerId)),
    ),
  };
}

function tooManyReplicas(brokers: readonly PlacementBroker[], partitions: number, replicas: number): FlotillaError {
  const shown = brokers.slice(0, MAX_BROKERS_SHOWN);
  const counts = shown.map((broker) => `broker ${broker.brokerId} has ${broker.replicas} of ${broker.maxReplicas ?? 'any number'}`);
  const more = brokers.length > shown.length ? ', …' : '';
  return new FlotillaError(
    'INVALID_PARTITIONS',
    `The brokers have no room for ${many(partitions, 'partition')} with ${many(replicas, 'replica')} each. ${MAX_REPLICAS_KEY} limits their replicas: ${counts.join(', ')}${more}. ` +
      'Ask for fewer partitions, or add brokers or memory. The default of the setting follows the memory limit.',
  );
}

/**
 * Returns the brokers that are down and must hold `onDown` replicas of each partition, because too few machines are live. As in Kafka, a
 * cluster of three can then create topics while one broker restarts. Returns none unless the live replicas would be a majority.
 */
function downBrokersFor(image: MetadataImage, live: readonly BrokerRegistration[], replicas: number) {
  const machines = byMachine(live).length;
  const onDown = replicas - machines;
  const down = [...image.brokers.values()].filter((broker) => isAwaited(broker) && !live.some((other) => onOneMachine(broker, other)));
  return onDown > 0 && onDown < machines && onDown <= byMachine(down).length ? { down, onDown } : { down: [], onDown: 0 };
}

/** Whether the broker is down, and would take replicas otherwise. */
export function isAwaited(broker: BrokerRegistration): boolean {
  return broker.fenced && acceptsReplicas({ ...broker, fenced: false });
}

/**
 * Finds a topic by its id, or by its name if no id is given.
 * @throws UNKNOWN_TOPIC_OR_PARTITION or UNKNOWN_TOPIC_ID.
 */
export function findTopic(image: MetadataImage, request: { readonly name: string; readonly topicId?: TopicId | undefined }): TopicImage {
  const { name, topicId } = request;
  if (topicId === undefined) {
    const named = image.topicIds.get(name);
    const topic = named === undefined ? undefined : image.topics.get(named);
    if (topic === undefined) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${name}' does not exist.`);
    return topic;
  }
  const topic = image.topics.get(topicId);
  if (topic === undefined || (name !== '' && topic.name !== name)) {
    throw new FlotillaError(
      'UNKNOWN_TOPIC_ID',
      `There is no topic ${name === '' ? '' : `'${name}' `}with id ${topicId}. It may have been deleted and created again.`,
    );
  }
  return topic;
}

/**
 * Returns a topic's settings after a change, and records for the differences. Throws UNKNOWN_TOPIC_OR_PARTITION or INVALID_UPDATE_VERSION.
 */
export function alterConfigs(
  image: MetadataImage,
  { name, set, remove, before: expected }: AlterTopicConfigs,
): { readonly before: ReadonlyMap<string, string>; readonly configs: ReadonlyMap<string, string>; readonly records: MetadataRecord[] } {
  const { topicId, configs: before } = findTopic(image, { name, topicId: undefined });
  checkBefore(expected, before);
  const configs = new Map(before);
  for (const key of remove) configs.delete(key);
  for (const [key, value] of set) configs.set(key, value);
  const changed = [...new Set([...before.keys(), ...configs.keys()])].filter((key) => before.get(key) !== configs.get(key));
  return { before, configs, records: changed.map((key) => ({ type: 'topicConfig', topicId, key, value: configs.get(key) })) };
}

/** Throws INVALID_UPDATE_VERSION if the current settings differ from those that the change was based on. */
export function checkBefore(expected: ReadonlyMap<string, string> | undefined, before: ReadonlyMap<string, string>): void {
  if (expected === undefined) return;
  if (expected.size === before.size && Array.from(before).every(([key, value]) => expected.get(key) === value)) return;
  throw new FlotillaError('INVALID_UPDATE_VERSION', 'The settings were changed by someone else in the meantime. Read them and try again.');
}

/** Returns records for the new information in a broker's leader reports: only newer epochs, for topics and brokers that exist. */
export function leaderRecords(
  image: MetadataImage,
  reports: readonly { readonly topicId: TopicId; readonly partition: number; readonly leader: BrokerId; readonly leaderEpoch: number }[],
): MetadataRecord[] {
  const records: MetadataRecord[] = [];
  for (const { topicId, partition, leader, leaderEpoch } of reports) {
    const known = image.topics.get(topicId)?.partitions[partition];
    if (known === undefined || !image.brokers.has(leader)) continue;
    if (leaderEpoch < known.leaderEpoch || (leaderEpoch === known.leaderEpoch && known.leader !== undefined)) continue;
    records.push({ type: 'partitionLeader', topicId, partition, leader, leaderEpoch });
  }
  return records;
}

/** Returns the brokers with their loads and limits. Scans all partitions, so that topics with few partitions are also spread evenly. */
export function withLoads(image: MetadataImage, brokers: readonly BrokerRegistration[], limitsOf: LimitsOf): PlacementBroker[] {
  const loads = new Map<BrokerId, { replicas: number; leaders: number }>(
    brokers.map(({ brokerId }) => [brokerId, { replicas: 0, leaders: 0 }]),
  );
  for (const topic of image.topics.values()) {
    for (const { replicas, target } of topic.partitions) {
      (target?.replicas ?? replicas).forEach(({ brokerId }, position) => {
        const load = loads.get(brokerId);
        if (load === undefined) return;
        load.replicas++;
        if (position === 0) load.leaders++;
      });
    }
  }
  return brokers.map(({ brokerId, rack, machine }) => {
    const { disk, maxReplicas } = limitsOf(brokerId);
    return { brokerId, rack, machine, disk, maxReplicas, ...must(loads.get(brokerId), 'load', brokerId) };
  });
}
