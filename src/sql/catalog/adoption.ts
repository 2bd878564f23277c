/**
 * Turns a catalog that a link has copied into this cluster's own. That is one change, made once after each promotion of the catalog's topic
 * and before any of its queries runs here. It treats the copied entries as another cluster's claims:
 *
 * - Each owner gets only the rights that its user has here.
 * - A query is paused unless all its topics were promoted together with the catalog. Only then do its offsets, state and results agree.
 * - A query whose application has a name that SQL never gives is dropped, because workers use that name with their own login.
 *
 * The entry `adoption` names the promotion by the topic's id and time. The source knows neither in advance, so it cannot forge the entry.
 */
import { localOwnerOf } from '../../admin/rights.ts';
import type { TopicInfo } from '../../client/index.ts';
import { applicationIn } from '../../contracts/sql-state.ts';
import { ownerIn } from '../../contracts/stored-owner.ts';
import { streamsNames } from '../../contracts/streams-state.ts';
import { sourcesOf } from '../ksql/plan/steps.ts';
import { type CatalogEdit, type CatalogEntry, type PersistentQuery, toStoredQuery } from './catalog.ts';

/** The stored entries of a catalog, by key. */
type CatalogEntries = ReadonlyMap<string, CatalogEntry>;

const ADOPTION_KEY = 'adoption';

/** Identifies the promotion of the catalog's topic. Undefined if the topic has never been a mirror, or still is one. */
export function promotionOf({ topicId, promotedAtMs }: Pick<TopicInfo, 'topicId' | 'promotedAtMs'>): string | undefined {
  return promotedAtMs === undefined ? undefined : `${topicId}/${promotedAtMs}`;
}

export function isAdopted(entries: CatalogEntries, promotion: string): boolean {
  const entry = entries.get(ADOPTION_KEY);
  return entry !== undefined && 'promotion' in entry && entry.promotion === promotion;
}

/**
 * Returns the edits that adopt the catalog, which are none if it is adopted already. `promotedTogether` names the topics that were promoted
 * with the catalog.
 */
export function planAdoption(entries: CatalogEntries, promotion: string, promotedTogether: ReadonlySet<string>): CatalogEdit[] {
  if (isAdopted(entries, promotion)) return [];
  const edits: CatalogEdit[] = [];
  for (const [key, entry] of entries) {
    if ('source' in entry) {
      const { source } = entry;
      if (source.declarer !== undefined)
        edits.push([key, { ...entry, source: { ...source, declarer: localOwnerOf(source.declarer, false) } }]);
    } else if ('query' in entry) {
      const query = adoptQuery(entry.query, promotedTogether);
      edits.push([key, query === undefined ? null : { ...entry, query: toStoredQuery(query) }]);
    }
  }
  return [...edits, [ADOPTION_KEY, { version: 1, promotion }]];
}

function adoptQuery(query: PersistentQuery, promotedTogether: ReadonlySet<string>): PersistentQuery | undefined {
  const { application, plan } = query;
  if (applicationIn(application)?.application !== application) return undefined;
  const owner = localOwnerOf(ownerIn(query), query.isOwnerRemoved === true);
  const inputs = sourcesOf(plan.root).map(({ topic }) => topic);
  const needed = [inputs, plan.sink?.topic ?? [], plan.deadLetterTopic ?? [], streamsNames.topology(application)].flat();
  const uncopiedTopic = needed.find((topic) => !promotedTogether.has(topic));
  return uncopiedTopic === undefined ? { ...query, owner } : { ...query, owner, isPaused: true, uncopiedTopic };
}
