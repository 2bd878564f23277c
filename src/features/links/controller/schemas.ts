/** Reports when a schema id could mean different schemas at the source and here. `_schemas` itself is mirrored like any other topic. */
import { isSystemTopic, SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import { imageOfTopic } from '../../../broker/coordinators/topic.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import { isMirroring } from '../../../metadata/links.ts';
import { type MirrorTopicImage, topicsOf } from './context.ts';
import { finding } from './findings.ts';
import { isPromotedCopyOf } from './ownership.ts';
import { followMirroredIds } from './schema-ids.ts';
import { fetchSourceEnds } from './source-ends.ts';
import { awaitTopics } from './switch.ts';
import type { LinkSync, SyncRound } from './sync.ts';
import { fetchOrigins } from './topics.ts';

export const schemasSync: LinkSync = {
  name: 'schemas',
  intervalMs: ({ configsIntervalMs }, { isSwitched }) => (isSwitched ? undefined : configsIntervalMs),
  async run(round) {
    const { context, link, metadata } = round;
    const original = metadata.topics.get(SCHEMAS_TOPIC);
    if (original === undefined) return [];
    const mirrors = topicsOf(context.broker.metadata.image, link);
    const mirror = mirrors.find(({ name }) => name === SCHEMAS_TOPIC);
    if (isMirroring(mirror) && round.purpose === 'regular') await followMirroredIds(context, mirror, round.signal);
    const unordered = `The source's ${SCHEMAS_TOPIC} has ${original.partitions.length} partitions, and the registry here reads only a topic with one.`;
    return [
      ...(original.partitions.length > 1 ? [finding('warning', 'schemas-unordered', unordered)] : []),
      ...(mirror === undefined
        ? await checkUnmirroredSchemas(round, original.topicId)
        : await checkPartialPromotion(round, mirror, mirrors)),
    ];
  },
};

async function checkUnmirroredSchemas(round: SyncRound, sourceTopicId: string): Promise<LinkFinding[]> {
  const { context, settings } = round;
  const { image } = context.broker.metadata;
  const own = imageOfTopic(image, SCHEMAS_TOPIC);
  if (own !== undefined && (await fetchOrigins(round)).get(sourceTopicId)?.sourceTopicId === own.topicId) return [];
  if (!settings.createsTopics || settings.prefix !== '' || !settings.topics(SCHEMAS_TOPIC)) {
    const left = `The link does not copy ${SCHEMAS_TOPIC}, so the ids in the mirrors' records mean nothing, or other schemas, to the registry here. Keep their consumers on the source's registry.`;
    return [finding('warning', 'schemas-not-copied', left)];
  }
  // topics.ts reports the copy that another link has promoted.
  if (own !== undefined && isPromotedCopyOf(own, round.link, SCHEMAS_TOPIC)) return [];
  if (own !== undefined) {
    const advice = `If nothing here needs them, run flotilla config set cluster flotilla.unprotected.topics=${SCHEMAS_TOPIC} and delete that topic. Otherwise add !${SCHEMAS_TOPIC} to auto.create.mirror.topics.filters, and keep the source's registry for the mirrors.`;
    const taken = `This cluster has schemas of its own, so the source's are not copied, and the same id may name another schema. ${advice}`;
    return [finding('error', 'schemas-conflict', taken)];
  }
  const reused =
    "This cluster's registry has given out ids before. Records here that have those ids would be read with the source's schemas.";
  const mayHaveIds = [...image.topics.values()].some((topic) => !isSystemTopic(topic.name) && !isMirroring(topic));
  return image.schemaIds !== undefined && mayHaveIds && round.purpose === 'check' ? [finding('warning', 'schema-ids-used', reused)] : [];
}

/** Returns the findings about schemas for a promotion of only some topics, depending on whether `_schemas` is among them. */
async function checkPartialPromotion(round: SyncRound, mirror: MirrorTopicImage, all: readonly MirrorTopicImage[]): Promise<LinkFinding[]> {
  const { context, only, signal } = round;
  if (only === undefined || !isMirroring(mirror)) return [];
  if (only.has(SCHEMAS_TOPIC)) {
    const early = `Other topics stay mirrors. Register no more schemas at the source, because the registry here gives out the same ids.`;
    return all.some((topic) => isMirroring(topic) && !only.has(topic.name)) ? [finding('warning', 'schemas-promoted-early', early)] : [];
  }
  const [end = 0] = (await fetchSourceEnds(round, [mirror])).get(SCHEMAS_TOPIC) ?? [];
  const { isDone } = await awaitTopics(context, [mirror], ([topic]) => (topic?.partitions[0]?.endOffset ?? -1) >= end, signal);
  const behind = `The mirror of ${SCHEMAS_TOPIC} is behind, so the records may name schemas that are not here. See flotilla link describe.`;
  const stays = `${SCHEMAS_TOPIC} stays a mirror, so the registry here serves schemas but takes no new ones. Register those at the source.`;
  return [isDone ? finding('warning', 'schemas-stay-mirrored', stays) : finding('error', 'schemas-behind', behind)];
}
