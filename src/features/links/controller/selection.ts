/** Decides which of the source's topics and groups a link copies. */

import { isExportName, isInternal, isWorkersOwn } from '../../../base/internal-topics.ts';
import { imageOfTopic } from '../../../broker/coordinators/topic.ts';
import { applicationIn, CATALOG_TOPIC } from '../../../contracts/sql-state.ts';
import { streamsNames } from '../../../contracts/streams-state.ts';
import { belongsTo } from './ownership.ts';
import type { SyncRound } from './sync.ts';

/** A link, its settings, and this cluster. No answer depends on the source, so a failover can ask too. */
export type SelectingLink = Pick<SyncRound, 'context' | 'link' | 'settings'>;

/**
 * Whether the link copies the source's topic of this name. Of the workers' topics, it copies only SQL's catalog and the state of its
 * queries, and only if the catalog here is this link's. `beginsQueries` says that the link is about to create that mirror.
 */
export function copiesTopic(selecting: SelectingLink, name: string, beginsQueries = false): boolean {
  if (isInternal(name) || !selecting.settings.topics(name)) return false;
  if (!isWorkersOwn(name)) return true;
  if (isExportName(name)) return false;
  const application = applicationIn(name)?.application;
  // A query's status is left out. Workers write it every few seconds, so it would keep the source from ever being quiet.
  const isState = application === undefined ? name === CATALOG_TOPIC : name !== streamsNames.status(application);
  return isState && (beginsQueries || followsCatalog(selecting));
}

/** Whether the link copies a group's offsets. Those of a query follow with its state, whatever the group filter says. */
export function copiesGroup(selecting: SelectingLink, groupId: string): boolean {
  if (!isWorkersOwn(groupId)) return selecting.settings.groups(groupId);
  return applicationIn(groupId)?.application === groupId && followsCatalog(selecting);
}

/** Whether SQL's catalog in this cluster is a mirror of the link, or was one until its promotion. */
export function followsCatalog({ context, link }: SelectingLink): boolean {
  const mirror = imageOfTopic(context.broker.metadata.image, CATALOG_TOPIC)?.mirror;
  return belongsTo(mirror, link);
}
