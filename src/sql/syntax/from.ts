/** Parses the sources of FROM, and their joins. */

import { type Place, SqlError } from '../errors.ts';
import { CLAUSES, JOIN_TYPES, readAlias, readColumnNames } from './aliases.ts';
import type { Cursor } from './cursor.ts';
import { readExpression } from './expressions.ts';
import { MAX_JOINS } from './limits.ts';
import { seesMoreOfQuery, seesQuery, selectAllFrom } from './subqueries.ts';
import { readDurationMs, readTopicOrSource } from './terms.ts';
import type { Alias, ColumnReference, Expression, FromItem, Join, JoinType, WindowTable } from './tree.ts';

const KINDS = ['TUMBLE', 'HOP', 'SESSION'] as const;

interface JoinedSources {
  readonly from: FromItem;
  readonly joins: Join[];
}

const NO_SYSTEM_TIME =
  "There is no FOR SYSTEM_TIME. Without it, a view joins the table's current rows, and CREATE STREAM … AS SELECT those of each event's time.";
const AFTER_SOURCE = [...Object.keys(JOIN_TYPES), 'WITHIN', ...CLAUSES.slice(1)];

/** Reads the sources after FROM. A comma binds less tightly than JOIN. */
export function readFrom(cursor: Cursor): JoinedSources {
  const sources = readJoined(cursor);
  while (cursor.sees(',')) {
    const comma = cursor.advance();
    const group = readJoined(cursor);
    // Check whether the sources after the comma include a lateral item (LATERAL or a table function). Such an item must see the sources
    // before the comma, so the joins then continue the earlier list instead of forming a nested group.
    const continues = [group.from, ...group.joins.map(({ right }) => right)].some(isLateral);
    const unfit = continues && group.joins.find(({ type, form }) => type === 'right' || type === 'outer' || form === 'NATURAL');
    if (unfit) throw new SqlError('After a comma, this join cannot go with LATERAL or a function. Put the join in parentheses.', unfit);
    addJoin(sources, joinWithoutOn('inner', continues ? group.from : itemOf(group), 'CROSS', cursor.since(comma)));
    if (continues) for (const join of group.joins) addJoin(sources, join);
  }
  return sources;
}

function isLateral(item: FromItem): boolean {
  return item.kind === 'function' || (item.kind === 'subquery' && item.isLateral === true);
}

function itemOf({ from, joins }: JoinedSources): FromItem {
  if (joins.length === 0) return from;
  const query = selectAllFrom(from, joins);
  return { kind: 'joined', query, alias: undefined, start: query.start, end: query.end };
}

function addJoin({ joins }: JoinedSources, join: Join): void {
  joins.push(join);
  if (joins.length > MAX_JOINS)
    throw new SqlError(`A query may have at most ${MAX_JOINS} joins. Store the result of some, and join that.`, join);
}

function joinWithoutOn(type: JoinType, right: FromItem, form: NonNullable<Join['form']>, place: Place): Join {
  return { type, right, form, within: undefined, on: { kind: 'boolean', value: true, ...place }, ...place };
}

function readJoined(cursor: Cursor): JoinedSources {
  const sources = { from: readFromItem(cursor), joins: [] as Join[] };
  for (;;) {
    const first = cursor.peek();
    if (cursor.sees('OUTER')) throw new SqlError('OUTER needs LEFT, RIGHT or FULL in front of it.', first);
    const form = seesJoinForm(cursor) ? cursor.expectOneOf('CROSS', 'NATURAL') : undefined;
    const type = readJoinType(cursor);
    if (type === undefined) return sources;
    const right = readFromItem(cursor);
    if (form !== undefined && !cursor.sees('ON') && !cursor.sees('WITHIN')) {
      if (form === 'CROSS' && type !== 'inner') throw new SqlError('CROSS JOIN has no LEFT, RIGHT or FULL. Leave that out.', first);
      addJoin(sources, joinWithoutOn(type, right, form, cursor.since(first)));
      continue;
    }
    if (form !== undefined) {
      if (sources.joins.length > 0 || sources.from.alias) throw new SqlError(`${form} JOIN takes no condition. Leave out ${form}.`, first);
      // CROSS and NATURAL are not reserved. A condition follows, so the word was the alias of the first source.
      sources.from = { ...sources.from, alias: { name: form, start: first.start, end: first.end } };
    }
    addJoin(sources, readCondition(cursor, type, right, first));
  }
}

function seesJoinForm(cursor: Cursor): boolean {
  if (!cursor.sees('CROSS') && !cursor.sees('NATURAL')) return false;
  return cursor.keyword(1) === 'JOIN' || Object.hasOwn(JOIN_TYPES, cursor.keyword(1) ?? '');
}

function readCondition(cursor: Cursor, type: JoinType, right: FromItem, first: Place): Join {
  const within = cursor.take('WITHIN') ? readWithin(cursor) : undefined;
  if (cursor.expectOneOf('ON', 'USING') === 'USING') {
    const names = readColumnNames(cursor) ?? cursor.fail('(');
    const using = names.map((name): ColumnReference => ({ kind: 'column', source: undefined, ...name }));
    return { ...joinWithoutOn(type, right, 'USING', cursor.since(first)), within, using };
  }
  const on = readExpression(cursor);
  if (cursor.sees('WITHIN')) throw new SqlError('WITHIN comes before ON, as in JOIN b WITHIN 1 HOUR ON a.id = b.id.', cursor.peek());
  return { type, right, within, on, ...cursor.since(first) };
}

function readFromItem(cursor: Cursor): FromItem {
  const first = cursor.peek();
  if (seesWindowTable(cursor)) return { ...readWindowTable(cursor, readWindowedSource), alias: readSourceAlias(cursor) };
  const seesCall = (distance: number) => cursor.isName(distance) && cursor.keyword(distance + 1) === '(';
  const hasLateral = cursor.sees('LATERAL') && (cursor.keyword(1) === '(' || seesCall(1)) && cursor.take('LATERAL');
  if (seesCall(0)) return readFunction(cursor);
  if (!cursor.sees('(')) {
    const { name, spelling } = readTopicOrSource(cursor);
    if (cursor.sees('FOR') && cursor.keyword(1) === 'SYSTEM_TIME') throw new SqlError(NO_SYSTEM_TIME, cursor.peek());
    return { kind: 'source', name, spelling, alias: readSourceAlias(cursor), ...cursor.since(first) };
  }
  if (!hasLateral && !seesQuery(cursor, 1)) return cursor.nested(readParenthesized);
  const query = cursor.parenthesized(cursor.readQuery);
  return { kind: 'subquery', query, ...(hasLateral && { isLateral: true }), alias: readSourceAlias(cursor), ...cursor.since(first) };
}

/** Reads the first argument of TUMBLE, HOP or SESSION. */
function readWindowedSource(cursor: Cursor): FromItem {
  const first = cursor.peek();
  if (cursor.sees('('))
    return { kind: 'subquery', query: cursor.parenthesized(cursor.readQuery), alias: undefined, ...cursor.since(first) };
  const { name, spelling } = readTopicOrSource(cursor);
  return { kind: 'source', name, spelling, alias: undefined, ...cursor.since(first) };
}

/** Reads joins in parentheses, or a subquery that begins with a second parenthesis. */
function readParenthesized(cursor: Cursor): FromItem {
  const first = cursor.advance();
  let item = itemOf(readJoined(cursor));
  if (item.kind === 'subquery' && !item.alias && seesMoreOfQuery(cursor)) item = { ...item, query: cursor.readQuery(cursor, item.query) };
  cursor.expect(')');
  const alias = readSourceAlias(cursor);
  if (alias === undefined) return item;
  return item.kind === 'joined' ? { kind: 'subquery', query: item.query, alias, ...cursor.since(first) } : { ...item, alias };
}

function readFunction(cursor: Cursor): FromItem {
  const call = readExpression(cursor);
  if (call.kind !== 'call' || call.over !== undefined || call.isDistinct)
    throw new SqlError('FROM takes a stream, a table, a topic, a subquery or the call of a table function.', call);
  const hasOrdinality = cursor.take('WITH', 'ORDINALITY');
  const alias = readSourceAlias(cursor);
  if (cursor.sees('(') && /^JSONB?_TO_RECORD/.test(call.name))
    throw new SqlError(`There is no function ${call.name}. Use JSONB_ARRAY_ELEMENTS, and ->> with a cast for each field.`, call);
  return { kind: 'function', call, hasOrdinality, alias, ...cursor.since(call) };
}

function readSourceAlias(cursor: Cursor): Alias | undefined {
  const name = seesJoinForm(cursor) ? undefined : readAlias(cursor, AFTER_SOURCE);
  // Read column names only if the parenthesis looks like a list of names. Otherwise the alias may be a misspelled keyword, and leaving the
  // parenthesis unread lets the syntax error say so.
  const hasColumns = cursor.sees('(') && (cursor.keyword(2) === ',' || cursor.keyword(2) === ')');
  return name && hasColumns ? { ...name, columns: readColumnNames(cursor) } : name;
}

function readJoinType(cursor: Cursor): JoinType | undefined {
  const keyword = cursor.takeOneOf('JOIN', 'INNER', 'LEFT', 'RIGHT', 'FULL');
  if (keyword === undefined) return undefined;
  if (keyword === 'JOIN') return 'inner';
  if (keyword !== 'INNER') cursor.take('OUTER');
  cursor.expect('JOIN');
  return JOIN_TYPES[keyword];
}

function readWithin(cursor: Cursor): Join['within'] {
  const hasTwoSpans = cursor.take('(');
  const beforeMs = readDurationMs(cursor);
  if (hasTwoSpans) cursor.expect(',');
  const afterMs = hasTwoSpans ? readDurationMs(cursor) : beforeMs;
  if (hasTwoSpans) cursor.expect(')');
  return { beforeMs, afterMs, graceMs: cursor.take('GRACE', 'PERIOD') ? readDurationMs(cursor) : undefined };
}

/**
 * Parses TUMBLE, HOP and SESSION in FROM. It accepts RisingWave's form, `TUMBLE(bids, at, INTERVAL '1 minute')`, and Flink's,
 * `TABLE(TUMBLE(TABLE bids, DESCRIPTOR(at), INTERVAL '1' MINUTE))`.
 */
function seesWindowTable(cursor: Cursor): boolean {
  const distance = cursor.sees('TABLE', '(') ? 2 : 0;
  return KINDS.some((kind) => cursor.keyword(distance) === kind) && cursor.keyword(distance + 1) === '(';
}

/** Returns the function's first argument, with `windows` set. `readSource` reads that argument, which is a name or a subquery. */
function readWindowTable(cursor: Cursor, readSource: (cursor: Cursor) => FromItem): FromItem {
  const first = cursor.peek();
  const isWrapped = cursor.take('TABLE', '(');
  const kind = cursor.expectOneOf(...KINDS);
  cursor.expect('(');
  cursor.take('TABLE');
  const source = cursor.nested(readSource);
  const partitionBy = kind === 'SESSION' && cursor.take('PARTITION', 'BY') ? readPartitionKeys(cursor) : [];
  cursor.expect(',');
  const time = cursor.take('DESCRIPTOR') ? cursor.parenthesized(readExpression) : readExpression(cursor);
  cursor.expect(',');
  const intervals = cursor.list(readExpression);
  cursor.expect(')');
  if (isWrapped) cursor.expect(')');
  const windows: WindowTable = { kind, partitionBy, time, intervals, ...cursor.since(first) };
  return { ...source, windows };
}

/** Reads one key, or several in parentheses. Without parentheses, several keys are possible only if DESCRIPTOR marks their end. */
function readPartitionKeys(cursor: Cursor): readonly Expression[] {
  const first = readExpression(cursor);
  if (first.kind === 'row') return first.items;
  const keys: Expression[] = [first];
  while (hasKeyBeforeDescriptor(cursor) && cursor.take(',')) keys.push(readExpression(cursor));
  return keys;
}

function hasKeyBeforeDescriptor(cursor: Cursor): boolean {
  let distance = 0;
  while (cursor.keyword(distance) === ',' && cursor.isName(distance + 1) && cursor.keyword(distance + 2) === ',') distance += 2;
  return distance > 0 && cursor.keyword(distance + 1) === 'DESCRIPTOR';
}
