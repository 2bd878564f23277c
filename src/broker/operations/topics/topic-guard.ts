/**
 * Refuses whatever would break a protected topic (config/protected-topics.ts) or a mirror. Every protocol passes through these checks. A
 * forwarded call is checked again, because the broker that forwarded it may run a release without them.
 */
import { quotedCommand } from '../../../base/command-line.ts';
import { type ErrorCode, FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import { SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import type { AlterTopicConfigs, CreateTopic } from '../../../controller/types.ts';
import type { TopicImage } from '../../../metadata/image.ts';
import { isMirroring } from '../../../metadata/links.ts';
import { refuseExcludingSystemTopic } from '../../config/backup-rules.ts';
import { type LinkSettings, linkSettingsOf } from '../../config/links.ts';
import { isUnprotected, needsText, type ProtectedTopic, protectedTopic, unmetNeeds } from '../../config/protected-topics.ts';
import { imageOfTopic } from '../../coordinators/topic.ts';
import { mirrorRefusal } from '../../partition/mirror-rules.ts';
import { type Call, withCallTimeout } from '../call.ts';
import type { BrokerContext } from '../context.ts';

/** The configuration and metadata that are needed to tell whether a topic is protected from a change. */
type GuardContext = Pick<BrokerContext, 'config' | 'metadata'>;
/** The part of a call that the checks of protected topics need: whether another broker forwarded it. */
type GuardedCall = Pick<Call, 'forwarded'>;

/**
 * Refuses to create a protected (internal) topic with unsuitable settings. If only the cluster itself may create the topic, it refuses any
 * client's attempt.
 * @throws INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS, INVALID_CONFIG.
 */
export function guardCreation(broker: GuardContext, call: GuardedCall, topic: Omit<CreateTopic, 'replicas'>): void {
  refuseExcludingSystemTopic(topic.name, topic.configs);
  const row = guardedRow(broker, topic.name, call);
  // Allow a forwarded validation, because that is how another broker finds out whether one of these topics exists.
  if (row === undefined || (call.forwarded && topic.validateOnly)) return;
  if (row.partitions === undefined && !call.forwarded) throw refusal(row, 'It is created when it is first needed.');
  // Let the controller refuse an existing topic with TOPIC_ALREADY_EXISTS, which a tool that creates missing topics expects.
  if (broker.metadata.image.topicIds.has(topic.name)) return;
  const partitions = topic.partitions > 0 ? topic.partitions : broker.config.numPartitions;
  if (partitions !== (row.partitions ?? partitions))
    throw refusal(row, `Its number of partitions must be ${row.partitions}.`, 'INVALID_PARTITIONS');
  const unmet = unmetNeeds(row, topic.configs, broker.config.topicDefaults);
  if (unmet.length > 0) throw refusal(row, `Create it with ${needsText(unmet)}.`, 'INVALID_CONFIG');
}

/** Refuses to add partitions to a protected topic or a mirror. @throws INVALID_TOPIC_EXCEPTION, INVALID_REQUEST (a mirror). */
export function guardGrowth(broker: GuardContext, call: GuardedCall, name: string): void {
  guardMirror(broker, name, "It has its source's partitions");
  const row = guardedRow(broker, name, call);
  if (row !== undefined) throw refusal(row, 'Its partitions cannot change.');
}

/**
 * Refuses a change of settings that breaks a protected topic's requirements, or that a link would undo. A requirement that was unmet before
 * does not block other changes, which may be steps of a repair.
 * @throws INVALID_CONFIG.
 */
export function guardSettings(broker: GuardContext, call: GuardedCall, { name, set, remove }: AlterTopicConfigs): void {
  guardCopiedSettings(broker, { name, set, remove });
  refuseExcludingSystemTopic(name, set);
  const row = guardedRow(broker, name, call);
  if (row === undefined) return;
  const { topicDefaults } = broker.config;
  const before = imageOfTopic(broker.metadata.image, name)?.configs ?? new Map<string, string>();
  const after = new Map([...[...before].filter(([key]) => !remove.includes(key)), ...set]);
  const known = unmetNeeds(row, before, topicDefaults);
  const unmet = unmetNeeds(row, after, topicDefaults).filter(
    (need) => !known.includes(need) || before.get(need.key) !== after.get(need.key),
  );
  if (unmet.length > 0) throw refusal(row, `The change could lose or refuse its records. It needs ${needsText(unmet)}.`, 'INVALID_CONFIG');
}

/**
 * Refuses to delete a protected topic or its records. If an operator has lifted the protection of `_schemas`, it first saves the highest
 * schema ids.
 * @throws INVALID_TOPIC_EXCEPTION, and the errors of SchemaIds.keepAll.
 */
export async function guardDeletion(broker: BrokerContext, call: Call, name: string, what: 'topic' | 'records'): Promise<void> {
  const topic = imageOfTopic(broker.metadata.image, name);
  if (what === 'records' && linkSettingsFor(broker, topic)?.followsStart) guardMirror(broker, name, "It has its source's records");
  // A mirror may be deleted even if its name is protected, because the link copies it again.
  const row = what === 'topic' && isMirroring(topic) ? undefined : guardedRow(broker, name, call);
  if (row !== undefined) throw refusal(row, `${what === 'topic' ? 'It' : 'Its records'} cannot be deleted. ${row.instead}`);
  if (name !== SCHEMAS_TOPIC || call.forwarded || rowInUse(broker, name) === undefined) return;
  await withCallTimeout(broker, call, 'saving the highest schema ids', ({ signal }) => broker.late.schemaIds.value.keepAll(signal));
}

/** Refuses records for a protected topic that clients may not write to. @throws INVALID_TOPIC_EXCEPTION. */
export function guardProduce(broker: GuardContext, { topic, topicId }: { readonly topic: string; readonly topicId: TopicId }): void {
  const row = guardedRow(broker, topic);
  if (row === undefined || row.takesRecords(topicId, broker.metadata.image)) return;
  throw refusal(row, `Clients cannot write to it. ${row.instead}`);
}

function guardMirror({ metadata }: GuardContext, name: string, what: string): void {
  const topic = imageOfTopic(metadata.image, name);
  if (isMirroring(topic)) throw mirrorRefusal(name, topic.mirror, what);
}

/** Refuses to change a setting that a mirror gets from its source, because the link would undo the change. */
function guardCopiedSettings(broker: GuardContext, { name, set, remove }: Pick<AlterTopicConfigs, 'name' | 'set' | 'remove'>): void {
  const topic = imageOfTopic(broker.metadata.image, name);
  const changed = [...set.keys(), ...remove].filter((key) => set.get(key) !== topic?.configs.get(key));
  const copied = changed.find((key) => linkSettingsFor(broker, topic)?.copiesKey(key));
  if (copied === undefined) return;
  const advice = `Change it there, or add it to topic.config.sync.exclude of the link ${topic?.mirror?.link}.`;
  throw new FlotillaError('INVALID_CONFIG', `${name} is a mirror, and gets ${copied} from its source. ${advice}`);
}

/** Returns the settings of the link that the topic mirrors, or undefined if it is not a mirror. */
function linkSettingsFor({ metadata }: GuardContext, topic: TopicImage | undefined): LinkSettings | undefined {
  const link = isMirroring(topic) ? metadata.image.links?.get(topic.mirror.link) : undefined;
  return link && linkSettingsOf(link);
}

function rowInUse(broker: GuardContext, name: string): ProtectedTopic | undefined {
  const row = protectedTopic(name);
  return row?.isInUse(broker.config) ? row : undefined;
}

function guardedRow(broker: GuardContext, name: string, call?: GuardedCall): ProtectedTopic | undefined {
  const row = rowInUse(broker, name);
  if (row === undefined || isUnprotected(row, broker.config)) return undefined;
  // A dedicated controller trusts the forwarding broker's check, because its own configuration does not say which features the brokers
  // serve.
  return row.canBeUnprotected && call?.forwarded && !broker.config.roles.broker ? undefined : row;
}

function refusal({ name, holds, canBeUnprotected }: ProtectedTopic, why: string, code: ErrorCode = 'INVALID_TOPIC_EXCEPTION') {
  const onPurpose = canBeUnprotected
    ? ` To do this on purpose, run ${quotedCommand`flotilla config set cluster flotilla.unprotected.topics=${name}`} first.`
    : '';
  return new FlotillaError(code, `${name} is an internal topic that holds ${holds}. ${why}${onPurpose}`);
}
