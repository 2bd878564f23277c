/**
 * Reports whether the source's persistent SQL queries can continue here, and deletes the mirrors that ended queries leave behind. The
 * catalog and the queries' state are mirrored like other topics (../selection.ts). Nothing here stops a promotion.
 */
import { FlotillaError } from '../../../../base/errors.ts';
import { isExportName } from '../../../../base/internal-topics.ts';
import { imageOfTopic } from '../../../../broker/coordinators/topic.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import { applicationIn, CATALOG_TOPIC } from '../../../../contracts/sql-state.ts';
import { streamsNames } from '../../../../contracts/streams-state.ts';
import { isMirroring } from '../../../../metadata/links.ts';
import { controllerOf, topicsOf } from '../context.ts';
import { finding, findingAbout } from '../findings.ts';
import { copiesTopic, followsCatalog } from '../selection.ts';
import { type LinkSync, originalOf, type SyncRound } from '../sync.ts';
import { fetchOrigins } from '../topics.ts';
import { findObstacles } from './obstacles.ts';
import { fetchSourceCatalog, type SourceCatalog, type SourceQuery } from './source-catalog.ts';

export const queriesSync: LinkSync = {
  name: 'queries',
  intervalMs: ({ topicsIntervalMs }, { isSwitched }) => (isSwitched ? undefined : topicsIntervalMs),
  async run(round) {
    try {
      return await reviewQueries(round);
    } catch (error) {
      if (round.signal.aborted || !(error instanceof FlotillaError)) throw error;
      return [finding('warning', 'unchecked', `It is not known whether the source's SQL queries can continue here. ${error.message}`)];
    }
  },
};

async function reviewQueries(round: SyncRound): Promise<LinkFinding[]> {
  const { context, settings, metadata, purpose } = round;
  const original = metadata.topics.get(CATALOG_TOPIC);
  const here = imageOfTopic(context.broker.metadata.image, CATALOG_TOPIC);
  if (!followsCatalog(round)) {
    // If the source's catalog began as a copy of this one, a reversal makes it follow like the other topics.
    if (here !== undefined && original !== undefined && (await fetchOrigins(round)).get(original.topicId)?.sourceTopicId === here.topicId)
      return [];
    const obstacles = await findObstacles(round);
    if (obstacles.length > 0) return obstacles;
  } else if (!isMirroring(here)) return [];
  if (original === undefined || !metadata.isFlotilla) return [];
  const catalog = await fetchSourceCatalog(round, original);
  if (purpose !== 'check') await deleteEndedState(round, catalog);
  const withoutOffsets =
    "The link copies the queries' state but not their offsets, so they would fail or repeat results here. Set consumer.offset.sync.enable=true.";
  return [
    ...findingAbout(settings.copiesGroups ? [] : catalog.queries.map(({ id }) => id), 'warning', 'queries-incomplete', withoutOffsets),
    ...reportQueries(round, catalog.queries),
  ];
}

/** Predicts which queries the workers here continue after the promotion, and which they pause (see `sql/catalog/adoption.ts`). */
function reportQueries(round: SyncRound, queries: readonly SourceQuery[]): LinkFinding[] {
  const { context, link, metadata, only } = round;
  const { image } = context.broker.metadata;
  const mirrors = new Set(topicsOf(image, link).flatMap((topic) => (isMirroring(topic) ? topic.name : [])));
  const follows = (name: string) =>
    image.topicIds.has(name) ? mirrors.has(name) : metadata.topics.has(name) && copiesTopic(round, name, true);
  const incomplete: string[] = [];
  const split: string[] = [];
  const complete: string[] = [];
  for (const { id, application, topics } of queries) {
    const needed = [...topics, streamsNames.topology(application), CATALOG_TOPIC];
    const state = [...metadata.topics.keys()].filter((name) => applicationIn(name)?.application === application && !isExportName(name));
    const all = [...needed, ...state.filter((name) => name !== streamsNames.status(application))];
    const missing = all.find((name) => !follows(name));
    if (missing !== undefined) incomplete.push(`${id} (${missing})`);
    else if (only !== undefined && all.some((name) => only.has(name)) && !all.every((name) => only.has(name))) split.push(id);
    else complete.push(id);
  }
  const advice =
    'Let the link copy them, unless they are promoted already. A query that has never run lacks its own topics until a worker starts it.';
  const uncopied = `These queries use topics that are no mirrors of this link, so they will not continue here by themselves. ${advice}`;
  const partial =
    'Only some topics of these queries are promoted now, so they will be paused here, and may miss or repeat results if you resume them. To avoid that, promote the whole link at once.';
  const continued = "This cluster's workers continue these queries after the promotion. Stop the source's workers then.";
  return [
    ...findingAbout(incomplete, 'warning', 'queries-incomplete', uncopied),
    ...findingAbout(split, 'warning', 'queries-split', partial),
    ...findingAbout(complete, 'info', 'queries-follow', continued),
  ];
}

/**
 * Deletes the mirrors of the state of queries that the source has terminated, as the source's workers have deleted the originals. They
 * would otherwise stop every promotion. A missing original alone proves nothing, since the link's user may have lost a right.
 */
async function deleteEndedState(round: SyncRound, { queries, queryCount, isComplete }: SourceCatalog): Promise<void> {
  const { context, link, metadata, signal } = round;
  const { image } = context.broker.metadata;
  const catalog = topicsOf(image, link).find(({ name }) => name === CATALOG_TOPIC);
  if (!isComplete || catalog === undefined || originalOf(metadata, catalog) === undefined) return;
  const alive = new Set(queries.map(({ application }) => application));
  for (const topic of topicsOf(image, link)) {
    const { name, topicId } = topic;
    const owner = applicationIn(name);
    if (owner === undefined || owner.number >= queryCount || alive.has(owner.application)) continue;
    if (!isMirroring(topic) || metadata.topics.has(name)) continue;
    await controllerOf(context).deleteTopic({ name, topicId }, signal);
    context.broker.log.info('mirror.deleted', { link: link.name, topic: name });
  }
}
