/** Topics and partitions, many in a call and each with its own result: Kafka's CreateTopics and CreatePartitions. */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { type BrokerId, mintUuid, type TopicId } from '../../base/ids.ts';
import { isReserved } from '../../base/internal-topics.ts';
import type { PlacePartitions } from '../../controller/types.ts';
import type { TopicImage } from '../../metadata/image.ts';
import { validateTopicConfig } from '../config/config.ts';
import type { Call } from './call.ts';
import { operate } from './cluster.ts';
import type { ControllerContext } from './decisions.ts';
import { type SettingsContext, topicConfigs } from './describe-configs.ts';
import type { DescribedSetting } from './other-brokers.ts';
import { each, type Outcome, refuseTwice } from './outcomes.ts';
import { createTopic } from './topics.ts';

export interface TopicToCreate {
  readonly name: string;
  /** -1: num.partitions, and where {@link assignments} say it. */
  readonly partitions: number;
  /** -1: default.replication.factor, and where {@link assignments} say it. */
  readonly replicas: number;
  /** Where replicas stand. Empty: the cluster chooses. */
  readonly assignments: readonly ReplicaPlaces[];
  readonly configs: readonly { readonly key: string; readonly value: string | null }[];
}

/** The brokers of one partition, the preferred leader first. */
export interface ReplicaPlaces {
  readonly partition: number;
  readonly brokers: readonly number[];
}

export interface TopicCreated {
  /** Of a topic that is only validated, one that it will not have. */
  readonly topicId: TopicId;
  readonly partitions: number;
  readonly replicas: number;
  /** All settings of the topic, those by default too. Undefined: the caller may not see them. */
  readonly configs: readonly DescribedSetting[] | undefined;
}

/**
 * Each topic for itself: one that is refused is in nobody's way. Resolves once those that are made have leaders that this broker knows, or with REQUEST_TIMED_OUT
 * for those that have none in time, though they are made.
 * Errors of a topic: TOPIC_AUTHORIZATION_FAILED, TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION (the name, also where it differs from another's only by '.' for '_'), INVALID_PARTITIONS,
 * INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT, INVALID_CONFIG, INVALID_REQUEST (named twice; assignments beside numbers), NOT_CONTROLLER,
 * REQUEST_TIMED_OUT.
 */
export function createTopics(
  context: SettingsContext,
  call: Call,
  topics: readonly TopicToCreate[],
  { validateOnly }: { readonly validateOnly: boolean },
): Promise<readonly Outcome<{ readonly name: string }, TopicCreated>[]> {
  const checkOnce = refuseTwice(topics.map(({ name }) => name));
  return each(context.broker, byName(topics), nameOf, async (topic) => {
    checkOnce(topic.name);
    return createOne(context, call, topic, validateOnly);
  });
}

async function createOne(context: SettingsContext, call: Call, topic: TopicToCreate, validateOnly: boolean): Promise<TopicCreated> {
  const { broker, dynamic } = context;
  broker.rights.check(call.caller, 'create-topic', topic.name);
  if (isReserved(topic.name)) {
    throw new FlotillaError('INVALID_TOPIC_EXCEPTION', `${topic.name} is a name that the system keeps for its own topics. Choose another.`);
  }
  const configs = settingsOf(topic);
  const { topicId, image } = await (topic.assignments.length > 0
    ? placeTopic(context, call, topic, configs, validateOnly)
    : placedByCluster(context, call, topic, configs, validateOnly));
  const { numPartitions, defaultReplicationFactor } = broker.config;
  const [first] = topic.assignments;
  const seesConfigs = broker.rights.allows(call.caller, 'describe-topic-configs', topic.name);
  return {
    topicId,
    partitions: image?.partitions.length ?? (topic.assignments.length || orDefault(topic.partitions, numPartitions)),
    replicas: image?.partitions[0]?.replicas.length ?? first?.brokers.length ?? orDefault(topic.replicas, defaultReplicationFactor),
    configs: seesConfigs ? topicConfigs(image?.configs ?? configs, dynamic, broker.metadata.image.brokerConfigs) : undefined,
  };
}

interface Made {
  readonly topicId: TopicId;
  /** Undefined: it was only validated, or is gone again. */
  readonly image: TopicImage | undefined;
}

async function placedByCluster(
  context: SettingsContext,
  call: Call,
  { name, partitions, replicas }: TopicToCreate,
  configs: ReadonlyMap<string, string>,
  validateOnly: boolean,
): Promise<Made> {
  if (replicas < -1 || replicas === 0) {
    throw new FlotillaError(
      'INVALID_REPLICATION_FACTOR',
      `A replication factor of ${replicas} is not valid. Give at least 1, or -1 for the default.`,
    );
  }
  if (partitions < -1 || partitions === 0) {
    throw new FlotillaError('INVALID_PARTITIONS', `${partitions} partitions are not valid. Give at least 1, or -1 for the default.`);
  }
  const request = {
    name,
    partitions: Math.max(partitions, 0),
    replicas: Math.max(replicas, 0),
    configs,
    validateOnly,
    refuseColliding: true,
  };
  const { topicId, known } = await createTopic(context, call, request);
  return { topicId, image: known?.topic };
}

async function placeTopic(
  context: SettingsContext,
  call: Call,
  { name, partitions, replicas, assignments }: TopicToCreate,
  configs: ReadonlyMap<string, string>,
  validateOnly: boolean,
): Promise<Made> {
  const { broker } = context;
  if (partitions !== -1 || replicas !== -1) {
    throw new FlotillaError(
      'INVALID_REQUEST',
      `${name} has assignments, which say how many partitions and replicas there are. Leave both at -1.`,
    );
  }
  validateTopicConfig(configs, broker.config.topicDefaults);
  const topicId = mintUuid(() => broker.environment.uint32()) as TopicId;
  const settings = Object.fromEntries(configs);
  const operation = { type: 'placeTopic', topicId, name, configs: settings, partitions: inOrder(name, assignments) } as const;
  await operate(context, call, operation, { validateOnly });
  return { topicId, image: broker.metadata.image.topics.get(topicId) };
}

/** Errors: INVALID_CONFIG. */
function settingsOf({ name, configs }: TopicToCreate): ReadonlyMap<string, string> {
  const settings = new Map<string, string>();
  for (const { key, value } of configs) {
    if (value === null) throw new FlotillaError('INVALID_CONFIG', `${key} of ${name} has no value. Give one, or leave the setting out.`);
    settings.set(key, value);
  }
  return settings;
}

/** Partitions from 0 on, each once. Errors: INVALID_REPLICA_ASSIGNMENT. */
function inOrder(name: string, assignments: readonly ReplicaPlaces[]): readonly (readonly BrokerId[])[] {
  const byNumber = new Map(assignments.map(({ partition, brokers }) => [partition, brokers]));
  return assignments.map((_, partition) => {
    const brokers = byNumber.get(partition);
    if (brokers !== undefined) return brokerIds(brokers);
    const last = assignments.length - 1;
    throw new FlotillaError(
      'INVALID_REPLICA_ASSIGNMENT',
      `${name} has no assignment for partition ${partition}. Name 0 to ${last}, each once.`,
    );
  });
}

/** Errors: INVALID_REPLICA_ASSIGNMENT. */
function brokerIds(brokers: readonly number[]): readonly BrokerId[] {
  const wrong = brokers.find((brokerId) => !Number.isInteger(brokerId) || brokerId < 1);
  if (wrong === undefined) return brokers as readonly BrokerId[];
  throw new FlotillaError('INVALID_REPLICA_ASSIGNMENT', `An assignment names broker ${wrong}. Ids of brokers begin with 1.`);
}

/** Each name once: so has Kafka's answer. */
function byName<T extends { readonly name: string }>(topics: readonly T[]): readonly T[] {
  return [...new Map(topics.map((topic) => [topic.name, topic])).values()];
}

function nameOf({ name }: { readonly name: string }): { readonly name: string } {
  return { name };
}

function orDefault(given: number, standard: number): number {
  return given === -1 ? standard : given;
}

export interface PartitionsToCreate {
  readonly name: string;
  /** How many the topic is to have in all. */
  readonly count: number;
  /** Of each new partition its brokers, the preferred leader first. Undefined: the cluster chooses. */
  readonly assignments: readonly (readonly number[])[] | undefined;
}

/**
 * Each topic for itself. Resolves once all partitions have leaders that this broker knows.
 * Errors of a topic: TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, INVALID_PARTITIONS (it has as many already, or more), INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR,
 * INVALID_TOPIC_EXCEPTION (the system's own), INVALID_REQUEST (named twice), NOT_CONTROLLER, REQUEST_TIMED_OUT.
 */
export function createPartitions(
  context: ControllerContext,
  call: Call,
  topics: readonly PartitionsToCreate[],
  options: { readonly validateOnly: boolean },
): Promise<readonly Outcome<{ readonly name: string }>[]> {
  const checkOnce = refuseTwice(topics.map(({ name }) => name));
  return each(context.broker, byName(topics), nameOf, async (topic) => {
    checkOnce(topic.name);
    await growOne(context, call, topic, options);
    return {};
  });
}

async function growOne(
  context: ControllerContext,
  call: Call,
  { name, count, assignments }: PartitionsToCreate,
  options: { readonly validateOnly: boolean },
): Promise<void> {
  const { partitions, metadata, rights } = context.broker;
  rights.check(call.caller, 'add-partitions', name);
  const topicId = partitions.topicIdOf(name);
  const present = must(metadata.image.topics.get(topicId), 'a topic that has an id').partitions.length;
  if (count <= present) {
    throw new FlotillaError(
      'INVALID_PARTITIONS',
      `Topic ${name} has ${present} partitions, and can't have ${count} in all. Give a larger number.`,
    );
  }
  if (assignments === undefined) {
    await operate(context, call, { type: 'growTopic', topic: name, topicId, partitions: count }, options);
    return;
  }
  if (assignments.length !== count - present) {
    throw new FlotillaError(
      'INVALID_REPLICA_ASSIGNMENT',
      `Topic ${name} gets ${count - present} partitions more, and ${assignments.length} assignments. Give one for each.`,
    );
  }
  const operation: PlacePartitions = { type: 'placePartitions', topic: name, topicId, present, partitions: assignments.map(brokerIds) };
  await operate(context, call, operation, options);
}
