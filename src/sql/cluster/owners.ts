/** Gives a persistent query to another user. */
import { refuseHandover, resolveOwner } from '../../admin/rights.ts';
import { edits, isCreator } from '../catalog/catalog.ts';
import type { CatalogChange, StatementContext } from '../statements/context.ts';
import { fetchVisibleCatalog, isRefusal, queryNamed, unnamedRefusal } from '../statements/refusals.ts';
import { requireAccess, topicAccessOf } from './rights.ts';
import type { ClusterTopics } from './topics.ts';

/**
 * Returns the change that gives a query a new owner. The query keeps its application, and with it its state and offsets. The new revision
 * restarts the query.
 */
export async function prepareOwnerChange(
  id: string,
  user: string,
  context: StatementContext,
  topics: ClusterTopics,
): Promise<CatalogChange> {
  const { catalog, owner: caller, signal } = context;
  await topics.rightsOf(caller).require('alter', 'cluster', undefined, signal);
  const query = catalog.queries.get(id) ?? (await queryNamed({ name: id.toUpperCase(), start: 0, end: 0 }, context));
  const owner = await resolveOwner(topics.site, user, caller.host, signal);
  await requireAccess(topics.site, owner, topicAccessOf(query.plan), signal).catch(async (error: unknown) => {
    const isUnseen = isRefusal(error) && !(await fetchVisibleCatalog(context)).queries.has(query.id);
    const right = `read on each topic that ${id} reads, and write on each that it writes`;
    return refuseHandover(topics.site, owner, isUnseen ? unnamedRefusal(owner.principal, right, 'EXPLAIN') : error, signal);
  });
  const result = isCreator(query) ? catalog.sources.get(query.target) : undefined;
  const source = result && edits.source(result.name, { ...result, declarer: owner, owner: result.owner && owner.principal });
  return {
    edits: [
      ...(source === undefined ? [] : [source]),
      edits.query(query.id, { ...query, owner, isOwnerRemoved: undefined, revision: query.revision + 1 }),
    ],
    commandId: `owner/${query.id}/execute`,
    message: `${query.id} now belongs to ${owner.principal}.`,
    queryId: query.id,
  };
}
