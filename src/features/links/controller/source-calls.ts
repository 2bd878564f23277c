/** Answers the link of another Flotilla that has this cluster as its source. ../mirrors/source-call.ts is the calling side. */
import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import type { Call } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { isQueueCall, type QueueAnswers } from '../mirrors/queues/answers.ts';
import { type CutAnswer, decodeSourceCall, encodeSourceAnswer, type SourceAnswerInit, type SourceCall } from '../mirrors/source-call.ts';
import { listLocalRanges } from './acknowledged-ranges.ts';
import { lineageOf } from './lineage.ts';
import { offerQueries } from './queries/obstacles.ts';
import { listLocalRights } from './source-rights.ts';

/** The services of a cluster that is a link's source. */
export interface SourceServices {
  readonly broker: BrokerContext;
  readonly queueAnswers: Pick<QueueAnswers, 'answer'>;
  /** Makes a consistent cut for a caller that may see it. */
  readonly cutMaker: { answer(call: Pick<Call, 'caller' | 'signal'>): Promise<CutAnswer> };
}

/** Answers an encoded call, without the topics that the caller may not describe. @throws INVALID_REQUEST, UNSUPPORTED_VERSION. */
export async function answerSourceCall(services: SourceServices, call: Call, request: Uint8Array): Promise<Uint8Array> {
  return encodeSourceAnswer(await dispatchCall(services, call, decodeSourceCall(request)));
}

async function dispatchCall({ broker, queueAnswers, cutMaker }: SourceServices, call: Call, { of }: SourceCall): Promise<SourceAnswerInit> {
  if (isQueueCall(of)) return queueAnswers.answer(of, call.caller, call.signal);
  if (of.case === 'cut') return { cut: await cutMaker.answer(call) };
  if (of.case === 'origins')
    return { ...listOrigins(broker, call, of.value.clusterId), ...(of.value.withLineages && listLineages(broker, call)) };
  if (of.case === 'switchPoints') return listSwitchPoints(broker, call, of.value.topicIds);
  if (of.case === 'queries') return { queries: offerQueries(broker, call) };
  if (of.case === 'ranges') return { ranges: await listLocalRanges(broker, call) };
  if (of.case === 'rights') return { rights: listLocalRights(broker, call, of.value.clusterId) };
  throw new FlotillaError('UNSUPPORTED_VERSION', "This broker does not know the link's call. Upgrade it.");
}

function listOrigins({ metadata, authorizer }: BrokerContext, { caller }: Call, clusterId: string) {
  const origins = [...metadata.image.topics.values()].flatMap(({ topicId, name, mirror }) =>
    mirror?.sourceClusterId === clusterId && authorizer.allows(caller, 'describe-topic', name)
      ? [{ topicId, sourceTopicId: mirror.sourceTopicId, isPromoted: mirror.promotion !== undefined }]
      : [],
  );
  return { origins };
}

function listLineages({ metadata, authorizer }: BrokerContext, { caller }: Call) {
  const visible = [...metadata.image.topics.values()].filter(({ name }) => authorizer.allows(caller, 'describe-topic', name));
  return { hasLineages: true, lineages: visible.map(lineageOf) };
}

function listSwitchPoints(
  { partitions, authorizer, metadata }: BrokerContext,
  { caller }: Call,
  topicIds: readonly string[],
): SourceAnswerInit {
  const switchPoints = [...new Set(topicIds)].flatMap((topicId) => {
    const topic = metadata.image.topics.get(topicId as TopicId);
    if (topic?.mirror?.promotion === undefined || !authorizer.allows(caller, 'describe-topic', topic.name)) return [];
    return [...partitions.ofTopic(topic.topicId)].flatMap(({ partition, mirror, state }) => {
      // This partition was added after the promotion, so it has copied nothing.
      if (mirror === undefined) return [{ topicId, partition, sourceEpoch: -1 }];
      const promoted = state.queues?.mirror;
      if (promoted?.phase !== 'promoted' || promoted.generation !== mirror.generation) return [];
      const { offset, stableOffset, sourceEpoch, epochOffset, caughtUpMs, doubt } = promoted;
      return [{ topicId, partition, offset, stableOffset, sourceEpoch, epochOffset, caughtUpMs, hasDoubt: doubt !== '' }];
    });
  });
  return { switchPoints };
}
