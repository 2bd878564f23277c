/** What health reports about topics: damaged or unprotected internal topics, and settings without effect. */
import { many } from '../../../base/format-value.ts';
import { SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import type { flawKinds } from '../../../contracts/health-kinds.ts';
import type { TopicImage } from '../../../metadata/image.ts';
import type { Caller } from '../../access/caller.ts';
import { isUnprotected, needsText, type ProtectedTopic, protectedTopics, unmetNeeds } from '../../config/protected-topics.ts';
import { imageOfTopic } from '../../coordinators/topic.ts';
import type { BrokerContext } from '../context.ts';
import { rackProblems } from './leader-racks.ts';

/** A problem with an internal topic or a setting, as health reports it. */
export interface Flaw {
  readonly kind: keyof typeof flawKinds;
  readonly detail: string;
}

const MAX_OF_A_KIND = 1_000;

/** Lists the flaws that the caller may see. The caller must have the right to describe the cluster. */
export function flawsOf(broker: BrokerContext, caller: Caller): Flaw[] {
  const { config, metadata, authorizer } = broker;
  const rows = protectedTopics.filter((row) => row.isInUse(config) && authorizer.allows(caller, 'describe-topic', row.name));
  const ofKind = (kind: Flaw['kind'], details: readonly string[]) => details.slice(0, MAX_OF_A_KIND).map((detail) => ({ kind, detail }));
  const ofTopics = rows.flatMap((row) => {
    const topic = imageOfTopic(metadata.image, row.name);
    return [
      ...ofKind('internal-topic-unprotected', isUnprotected(row, config) ? [row.name] : []),
      ...ofKind('internal-topic-damaged', topic === undefined ? [] : damageOf(broker, row, topic)),
      ...ofKind('schemas-lost', topic?.name === SCHEMAS_TOPIC ? lostSchemas(broker, topic) : []),
    ];
  });
  const losses = broker.clientMetrics.recentLosses();
  const racks = rackProblems(metadata.image, (topic) => authorizer.allows(caller, 'describe-topic', topic));
  return [
    ...ofTopics,
    ...ofKind('dead-letters-without-owner', broker.late.features.value.queuesWithoutOwner()),
    ...ofKind('leader-racks-unmet', racks.unmet),
    ...ofKind('leaders-outside-racks', racks.ledElsewhere),
    ...ofKind('client-metrics-dropped', losses.length === 0 ? [] : [`broker ${config.nodeId} (${losses.join(', ')})`]),
  ];
}

function damageOf({ config }: BrokerContext, row: ProtectedTopic, { name, configs, partitions: { length } }: TopicImage): string[] {
  const unmet = unmetNeeds(row, configs, config.topicDefaults);
  return [
    ...(length === (row.partitions ?? length) ? [] : [`${name} has ${many(length, 'partition')} instead of ${row.partitions}`]),
    ...(unmet.length === 0 ? [] : [`${name} needs ${needsText(unmet)}`]),
  ];
}

function lostSchemas({ partitions, late }: BrokerContext, { topicId }: TopicImage): string[] {
  const start = partitions.get(topicId, 0)?.logStartOffset ?? 0;
  return [
    ...(start === 0 ? [] : [`the records of ${SCHEMAS_TOPIC} before offset ${start} were deleted`]),
    ...late.schemaIds.value.ambiguous().map(({ context, id }) => `the id ${id} of the context ${context} names different schemas`),
  ];
}
