/**
 * Refuses whatever would break a protected topic (config/protected-topics.ts). Every protocol passes through these checks. So does a
 * forwarded call, which may come from a release that has no guard.
 */
import { type ErrorCode, FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import { SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import type { AlterTopicConfigs, CreateTopic } from '../../../controller/types.ts';
import { isUnprotected, needsText, type ProtectedTopic, protectedTopic, unmetNeeds } from '../../config/protected-topics.ts';
import { imageOfTopic } from '../../coordinators/topic.ts';
import { type Call, withCallTimeout } from '../call.ts';
import type { BrokerContext } from '../context.ts';

type Guarded = Pick<BrokerContext, 'config' | 'metadata'>;
type GuardedCall = Pick<Call, 'forwarded'>;

/** Errors: INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS, INVALID_CONFIG. */
export function guardCreation(broker: Guarded, call: GuardedCall, topic: Omit<CreateTopic, 'replicas'>): void {
  const row = guardedRow(broker, topic.name, call);
  // A broker finds out whether one of these topics exists by validating its creation.
  if (row === undefined || (call.forwarded && topic.validateOnly)) return;
  if (row.partitions === undefined && !call.forwarded) throw refusal(row, 'It is created when it is first needed.');
  // The controller answers TOPIC_ALREADY_EXISTS, which is what a tool that creates missing topics expects.
  if (broker.metadata.image.topicIds.has(topic.name)) return;
  const partitions = topic.partitions > 0 ? topic.partitions : broker.config.numPartitions;
  if (partitions !== (row.partitions ?? partitions))
    throw refusal(row, `Its number of partitions must be ${row.partitions}.`, 'INVALID_PARTITIONS');
  const unmet = unmetNeeds(row, topic.configs, broker.config.topicDefaults);
  if (unmet.length > 0) throw refusal(row, `Create it with ${needsText(unmet)}.`, 'INVALID_CONFIG');
}

/** Errors: INVALID_TOPIC_EXCEPTION. */
export function guardGrowth(broker: Guarded, call: GuardedCall, name: string): void {
  const row = guardedRow(broker, name, call);
  if (row !== undefined) throw refusal(row, 'Its partitions cannot change.');
}

/** A need that is unmet already does not block the change, which may be one step of a repair. Errors: INVALID_CONFIG. */
export function guardSettings(broker: Guarded, call: GuardedCall, { name, set, remove }: AlterTopicConfigs): void {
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
 * Call it before a topic or its records are deleted. If an operator has allowed that, it first saves what must outlive the records.
 * Errors: INVALID_TOPIC_EXCEPTION, those of SchemaIds.keepAll.
 */
export async function guardDeletion(broker: BrokerContext, call: Call, name: string, what: 'topic' | 'records'): Promise<void> {
  const row = guardedRow(broker, name, call);
  if (row !== undefined) throw refusal(row, `${what === 'topic' ? 'It' : 'Its records'} cannot be deleted. ${row.instead}`);
  const { schemaIds } = broker;
  if (name !== SCHEMAS_TOPIC || call.forwarded || schemaIds === undefined || rowInUse(broker, name) === undefined) return;
  await withCallTimeout(broker, call, 'saving the highest schema ids', ({ signal }) => schemaIds.keepAll(signal));
}

/** Errors: INVALID_TOPIC_EXCEPTION. */
export function guardProduce(broker: Guarded, { topic, topicId }: { readonly topic: string; readonly topicId: TopicId }): void {
  const row = guardedRow(broker, topic);
  if (row === undefined || row.takesRecords(topicId, broker.metadata.image)) return;
  throw refusal(row, `Clients cannot write to it. ${row.instead}`);
}

function rowInUse(broker: Guarded, name: string): ProtectedTopic | undefined {
  const row = protectedTopic(name);
  return row?.isInUse(broker.config, broker.metadata.image) ? row : undefined;
}

function guardedRow(broker: Guarded, name: string, call?: GuardedCall): ProtectedTopic | undefined {
  const row = rowInUse(broker, name);
  if (row === undefined || isUnprotected(row, broker.config)) return undefined;
  // The file of a dedicated controller does not say which features the brokers serve.
  return row.canBeUnprotected && call?.forwarded && !broker.config.roles.broker ? undefined : row;
}

function refusal({ name, holds, canBeUnprotected }: ProtectedTopic, why: string, code: ErrorCode = 'INVALID_TOPIC_EXCEPTION') {
  const onPurpose = canBeUnprotected
    ? ` To do this on purpose, run \`flotilla config set cluster flotilla.unprotected.topics=${name}\` first.`
    : '';
  return new FlotillaError(code, `${name} is an internal topic that holds ${holds}. ${why}${onPurpose}`);
}
