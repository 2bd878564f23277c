/** Decides whether a link can begin to copy the source's persistent SQL queries, and says why not. */
import { FlotillaError } from '../../../../base/errors.ts';
import { imageOfTopic } from '../../../../broker/coordinators/topic.ts';
import type { Call } from '../../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../../broker/operations/context.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import { APPLICATION_PREFIX, applicationIn, CATALOG_TOPIC, SQL_PREFIX } from '../../../../contracts/sql-state.ts';
import { isMirroring } from '../../../../metadata/links.ts';
import { callSource } from '../../mirrors/source-call.ts';
import { finding } from '../findings.ts';
import { followsCatalog } from '../selection.ts';
import type { SyncRound } from '../sync.ts';

/** Runs on the source cluster, and tells a link whether it can copy the queries. A link without the rights cannot even see their topics. */
export function offerQueries({ metadata: { image }, authorizer }: BrokerContext, { caller }: Call) {
  // The prefix stands for the names of queries that do not exist yet.
  const topics = [CATALOG_TOPIC, APPLICATION_PREFIX, ...[...image.topicIds.keys()].filter(applicationIn)];
  const groups = new Set([APPLICATION_PREFIX, ...topics.flatMap((name) => applicationIn(name)?.application ?? [])]);
  const isAllowed =
    topics.every((name) => authorizer.allows(caller, 'fetch', name) && authorizer.allows(caller, 'describe-topic-configs', name)) &&
    [...groups].every((groupId) => authorizer.allows(caller, 'fetch-offsets', groupId));
  const mayKnow = authorizer.allows(caller, 'describe-acls') || authorizer.allows(caller, 'describe-topic', CATALOG_TOPIC);
  return { hasCatalog: mayKnow && image.topicIds.has(CATALOG_TOPIC), isAllowed, isUpgraded: true };
}

/** Whether the link should create a mirror of the source's catalog now. It does not fail if the source does not answer. */
export async function beginsQueries(round: SyncRound): Promise<boolean> {
  if (!round.metadata.topics.has(CATALOG_TOPIC) || followsCatalog(round) || localObstacle(round) !== undefined) return false;
  return (await findObstacles(round)).length === 0;
}

/**
 * Returns a warning that says why the source's queries cannot follow, or nothing if they can or there are none. It is never an error,
 * because the link's topics can be promoted without the queries.
 */
export async function findObstacles(round: SyncRound): Promise<LinkFinding[]> {
  const { source, metadata, signal } = round;
  if (!metadata.isFlotilla) return [];
  const answer = await callSource(source, undefined, { case: 'queries', value: {} }, signal).catch((error: unknown) => {
    if (signal.aborted || !(error instanceof FlotillaError)) throw error;
    return undefined;
  });
  const offer = answer?.queries;
  if (!(offer?.hasCatalog ?? metadata.topics.has(CATALOG_TOPIC))) return [];
  const grant = `At the source, give the link's user read and describe-configs on topic:${SQL_PREFIX}*, and describe on group:${SQL_PREFIX}*.`;
  const refusal = offer === undefined ? 'The source does not offer them.' : grant;
  const why = localObstacle(round) ?? (offer?.isAllowed ? undefined : refusal);
  const instead = 'A query that is created here again starts without its state, and may repeat results that its sink already has.';
  return why === undefined
    ? []
    : [finding('warning', 'queries-not-copied', `SQL's streams, tables and queries are not copied. ${why} ${instead}`)];
}

/** Says what in this cluster, or in the link's settings, keeps the queries from following. */
function localObstacle({ context, settings }: SyncRound): string | undefined {
  const { image } = context.broker.metadata;
  if (settings.prefix !== '') return 'They name their topics as the source does, so they need a link without cluster.link.prefix.';
  if (!settings.createsTopics) return 'They need auto.create.mirror.topics.enable=true.';
  if (!settings.copiesGroups) return 'They need consumer.offset.sync.enable=true.';
  if (!settings.topics(CATALOG_TOPIC) || !settings.topics(APPLICATION_PREFIX))
    return `To copy them, let auto.create.mirror.topics.filters include ${SQL_PREFIX}*.`;
  const own = imageOfTopic(image, CATALOG_TOPIC);
  if (own === undefined) return undefined;
  if (isMirroring(own)) return `The link ${own.mirror.link} copies those of its source, and a cluster has only one catalog.`;
  const isUnused = 'If SHOW STREAMS, SHOW TABLES and SHOW TYPES list nothing here';
  return `This cluster has a catalog of its own. ${isUnused}, run flotilla topic delete ${CATALOG_TOPIC}, and the link copies the source's.`;
}
