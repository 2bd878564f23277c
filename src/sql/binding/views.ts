/** The queries that WITH has named. */
import { SqlError } from '../errors.ts';
import { nameText } from '../syntax/names.ts';
import type { Name, Query } from '../syntax/tree.ts';

/** The queries that WITH has defined, by name. Each carries the earlier definitions that it can refer to. */
export type Views = ReadonlyMap<string, View>;

/** A query that WITH has named. */
export interface View {
  readonly query: Query;
  /** The names that WITH gives to the query's first columns. */
  readonly columns?: readonly Name[] | undefined;
  readonly views: Views;
}

const MAX_VIEWS = 100;

export function viewsOf(query: Query, outer: Views): Views {
  let views = outer;
  for (const [at, named] of query.with.entries()) {
    if (views.size >= MAX_VIEWS) throw new SqlError(`WITH can name at most ${MAX_VIEWS} queries.`, named);
    if (query.with.findIndex(({ name }) => name === named.name) < at)
      throw new SqlError(`WITH names ${nameText(named.name)} twice.`, named);
    views = new Map(views).set(named.name, { query: named.query, columns: named.columns, views });
  }
  return views;
}
