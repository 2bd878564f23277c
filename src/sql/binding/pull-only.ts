/** Refuses in a streaming query the forms of FROM, GROUP BY and WITH that only pull queries and views have. */
import { type Place, SqlError } from '../errors.ts';
import type { Dialect } from '../expressions/checked.ts';
import type { Expression, Query } from '../syntax/tree.ts';
import { fromItemsOf } from '../syntax/walk.ts';

const GROUPING_FORMS = new Set(['ROLLUP', 'CUBE', 'GROUPING SETS']);

/** Returns ROLLUP, CUBE or GROUPING SETS if the item of GROUP BY is one. A user-defined function of the same name takes precedence. */
export function groupingFormOf(node: Expression, { functions }: Dialect): string | undefined {
  return node.kind === 'call' && GROUPING_FORMS.has(node.name) && !functions.has(node.name) ? node.name : undefined;
}

/** @throws SqlError */
export function refusePullForms(query: Query, dialect: Dialect): void {
  const items = fromItemsOf(query);
  for (const item of items) {
    if (item.windows) refuse(`${item.windows.kind} in FROM`, 'Write CREATE MATERIALIZED VIEW.', item.windows);
    if (item.kind === 'values') refuse('VALUES', 'Insert the rows into a table, and read that.', item);
    if (item.kind === 'function') refuse('A function in FROM', 'Call EXPLODE in SELECT.', item);
    if (item.kind === 'subquery' && item.isLateral) refuse('LATERAL', 'Write JOIN … ON.', item);
    if (item.kind === 'joined') refuse('A nested join', 'Put it into a subquery.', item);
    if (item.kind !== 'set') continue;
    if (item.operator !== 'UNION') refuse(item.operator, item.isAll ? 'Use a pull query.' : 'Write CREATE MATERIALIZED VIEW.', item);
    const advice = 'For streams, create one from the first query, and add the second with INSERT INTO … SELECT.';
    refuse(
      'UNION',
      `${advice} ${item.isAll ? 'For tables, write CREATE MATERIALIZED VIEW.' : 'Then remove its duplicates with GROUP BY.'}`,
      item,
    );
  }
  for (const join of query.joins) if (join.form) refuse('A join without ON', 'Write a JOIN b ON a.id = b.id.', join);
  for (const alias of [...query.with, ...items.map((item) => item.alias)])
    if (alias?.columns) refuse('A list of column names', 'Name the columns with AS in SELECT.', alias);
  for (const key of query.groupBy) {
    const form = groupingFormOf(key, dialect);
    if (form !== undefined) refuse(form, 'Write one query for each set of keys.', key);
  }
  if (query.namedWindows?.[0]) refuse('A named window', 'Write it after OVER.', query.namedWindows[0]);
}

function refuse(form: string, advice: string, place: Place): never {
  throw new SqlError(`${form} does not work in a streaming query. ${advice}`, place);
}
