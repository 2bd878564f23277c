/** Tells queries from the other things that stand in parentheses, and makes the queries that a text only implies. */
import type { Cursor } from './cursor.ts';
import type { Expression, FromItem, Join, Query } from './tree.ts';

const FIRST_WORDS = new Set(['SELECT', 'WITH']);
const LATER_WORDS = new Set(['UNION', 'INTERSECT', 'EXCEPT', 'ORDER', 'LIMIT', 'OFFSET', 'FETCH']);

/** Whether a query begins at this distance. One that begins with a parenthesis shows only later, by {@link seesMoreOfQuery}. */
export function seesQuery(cursor: Cursor, distance = 0): boolean {
  const keyword = cursor.keyword(distance) ?? '';
  return FIRST_WORDS.has(keyword) || (keyword === 'VALUES' && cursor.keyword(distance + 1) === '(');
}

/** Whether the subquery that was just read is the first part of a longer one, as in `((SELECT 1) UNION (SELECT 2))`. */
export function seesMoreOfQuery(cursor: Cursor): boolean {
  return LATER_WORDS.has(cursor.keyword() ?? '');
}

/** `items` were read after a parenthesis. If they prove to be the start of a query, it reads and returns that. */
export function readRestOfQuery(cursor: Cursor, [first, second]: readonly Expression[]): Query | undefined {
  const isStart = first?.kind === 'subquery' && !first.isArray && second === undefined && seesMoreOfQuery(cursor);
  return isStart ? cursor.readQuery(cursor, first.query) : undefined;
}

/** Returns `SELECT * FROM` these sources. */
export function selectAllFrom(from: FromItem, joins: readonly Join[] = []): Query {
  const place = { start: from.start, end: (joins.at(-1) ?? from).end };
  return {
    with: [],
    isDistinct: false,
    items: [{ kind: 'columns', source: undefined, ...place }],
    from,
    joins,
    window: undefined,
    where: undefined,
    groupBy: [],
    partitionBy: [],
    having: undefined,
    qualify: undefined,
    orderBy: [],
    emit: undefined,
    limit: undefined,
    offset: undefined,
    ...place,
  };
}
