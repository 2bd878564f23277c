/** Parses SELECT and its clauses. */
import { readTimeWindow } from './time-windows.ts';
import { SqlError } from '../errors.ts';
import type { Cursor } from './cursor.ts';
import { readExpression, readOrderBy } from './expressions.ts';
import { MAX_JOINS } from './limits.ts';
import { CROSS_JOIN, NATURAL_JOIN } from './mistakes.ts';
import { readCount, readDurationMs, readTopicOrSource } from './terms.ts';
import type { Expression, FromItem, Join, JoinType, Name, Query, SelectItem, WindowClause } from './tree.ts';

/** The clauses in their order. */
const CLAUSES = ['FROM', 'JOIN', 'WINDOW', 'WHERE', 'GROUP BY', 'PARTITION BY', 'HAVING', 'QUALIFY', 'ORDER BY', 'EMIT', 'LIMIT', 'OFFSET'];
const JOIN_TYPES = { INNER: 'inner', LEFT: 'left', RIGHT: 'right', FULL: 'outer' } as const;
/** Words that may be aliases, but mean something else if more of a clause follows. */
const CLAUSE_WORDS = new Set(['EMIT', 'PARTITION', 'ORDER', 'QUALIFY', 'OFFSET', 'UNION', 'INTERSECT', 'EXCEPT', 'USING']);
const AFTER_ALIAS = new Set(['', ';', ',', ')', 'FROM', 'JOIN', 'WITHIN', 'ON', 'WINDOW', 'WHERE', 'GROUP', 'HAVING', 'QUALIFY', 'LIMIT']);

export function readQuery(cursor: Cursor): Query {
  return cursor.nested(readClauses);
}

function readClauses(cursor: Cursor): Query {
  const first = cursor.peek();
  const named = cursor.take('WITH') ? cursor.list(readNamedQuery) : [];
  cursor.expect('SELECT');
  const isDistinct = cursor.sees('DISTINCT') && cursor.take('DISTINCT');
  const items = cursor.list(readSelectItem);
  const from = cursor.take('FROM') ? readFromItem(cursor) : undefined;
  const clauses = {
    joins: from === undefined ? [] : readJoins(cursor, from),
    window: readWindow(cursor),
    where: cursor.take('WHERE') ? readExpression(cursor) : undefined,
    groupBy: cursor.take('GROUP', 'BY') ? readKeys(cursor) : [],
    partitionBy: cursor.take('PARTITION', 'BY') ? readKeys(cursor) : [],
    having: cursor.take('HAVING') ? readExpression(cursor) : undefined,
    qualify: cursor.take('QUALIFY') ? readExpression(cursor) : undefined,
    orderBy: readOrderBy(cursor),
    emit: cursor.take('EMIT') ? cursor.expectOneOf('CHANGES', 'FINAL') : undefined,
    limit: cursor.take('LIMIT') ? readCount(cursor) : undefined,
    offset: cursor.take('OFFSET') ? readCount(cursor) : undefined,
  };
  refuseLateClause(cursor);
  return { with: named, isDistinct, items, from, ...clauses, ...cursor.since(first) };
}

function refuseLateClause(cursor: Cursor): void {
  if (cursor.sees('->', '*')) throw new SqlError('->* can only end an item of SELECT. Name one field here.', cursor.peek());
  const keyword = cursor.keyword() ?? '';
  const clause = Object.hasOwn(JOIN_TYPES, keyword) ? 'JOIN' : CLAUSES.find((each) => each.split(' ')[0] === keyword);
  if (clause === undefined) return;
  throw new SqlError(`${clause} cannot stand here. The order of the clauses is ${CLAUSES.join(', ')}.`, cursor.peek());
}

function readNamedQuery(cursor: Cursor): Query['with'][number] {
  if (cursor.sees('RECURSIVE') && cursor.isName(1)) {
    throw new SqlError('A query cannot be recursive. Leave out RECURSIVE, and write a join for each step.', cursor.peek());
  }
  const name = cursor.name();
  cursor.expect('AS');
  return { ...name, query: cursor.parenthesized(readQuery) };
}

function readSelectItem(cursor: Cursor): SelectItem {
  const first = cursor.peek();
  const source = cursor.isName() && cursor.keyword(1) === '.' && cursor.keyword(2) === '*' ? cursor.name() : undefined;
  if (source !== undefined) cursor.advance();
  if (cursor.sees('*')) return { kind: 'columns', source, start: first.start, end: cursor.advance().end };
  if (cursor.sees('TOP') && cursor.peek(1).kind === 'number') cursor.fail();
  const expression = readExpression(cursor);
  if (cursor.sees('->') && cursor.take('->', '*')) return { kind: 'fields', expression, ...cursor.since(first) };
  return { kind: 'expression', expression, alias: readAlias(cursor, ['FROM']), ...cursor.since(first) };
}

/** `clauses` are the keywords that a word here may be a misspelling of. */
function readAlias(cursor: Cursor, clauses: readonly string[]): Name | undefined {
  if (cursor.take('AS')) return cursor.name('an alias');
  if (cursor.isName() && (!CLAUSE_WORDS.has(cursor.keyword() ?? '') || canFollowAlias(cursor))) return cursor.bareAlias(clauses);
  cursor.note('an alias');
  return undefined;
}

/** Whether the token after the next one fits behind an alias. */
function canFollowAlias(cursor: Cursor): boolean {
  const keyword = cursor.keyword(1);
  if (keyword === undefined) return false;
  if (keyword === 'EMIT') return cursor.keyword(2) === 'CHANGES' || cursor.keyword(2) === 'FINAL';
  if (keyword === 'PARTITION' || keyword === 'ORDER') return cursor.keyword(2) === 'BY';
  return AFTER_ALIAS.has(keyword) || Object.hasOwn(JOIN_TYPES, keyword);
}

function readFromItem(cursor: Cursor): FromItem {
  const first = cursor.peek();
  const clauses = [...Object.keys(JOIN_TYPES), 'WITHIN', ...CLAUSES.slice(1)];
  if (cursor.sees('(')) {
    return { kind: 'subquery', query: cursor.parenthesized(readQuery), alias: readAlias(cursor, clauses), ...cursor.since(first) };
  }
  const { name, spelling } = readTopicOrSource(cursor);
  if (cursor.sees('(')) {
    throw new SqlError('FROM takes a stream, a table, a topic or a subquery. A function such as EXPLODE goes in SELECT.', first);
  }
  return { kind: 'source', name, spelling, alias: readAlias(cursor, clauses), ...cursor.since(first) };
}

function readJoins(cursor: Cursor, from: FromItem): Join[] {
  const joins: Join[] = [];
  for (;;) {
    const first = cursor.peek();
    if (cursor.sees(',')) throw new SqlError('A comma does not join sources. Write FROM a JOIN b ON a.id = b.id.', first);
    if (cursor.sees('OUTER')) throw new SqlError('OUTER needs LEFT, RIGHT or FULL in front of it.', first);
    const type = readJoinType(cursor);
    if (type === undefined) return joins;
    if (joins.length === MAX_JOINS) {
      throw new SqlError(`A query may have at most ${MAX_JOINS} joins. Store the result of some, and join that.`, first);
    }
    const right = readFromItem(cursor);
    const within = cursor.take('WITHIN') ? readWithin(cursor) : undefined;
    if (!cursor.sees('ON') && joins.length === 0) {
      // These words are not reserved, so they have passed as the alias of the first source.
      if (from.alias?.name === 'CROSS') throw new SqlError(CROSS_JOIN, from.alias);
      if (from.alias?.name === 'NATURAL') throw new SqlError(NATURAL_JOIN, from.alias);
    }
    cursor.expect('ON');
    joins.push({ type, right, within, on: readExpression(cursor), ...cursor.since(first) });
    if (cursor.sees('WITHIN')) throw new SqlError('WITHIN comes before ON, as in JOIN b WITHIN 1 HOUR ON a.id = b.id.', cursor.peek());
  }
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

function readWindow(cursor: Cursor): WindowClause | undefined {
  const first = cursor.peek();
  if (!cursor.take('WINDOW')) return undefined;
  // A window may have a name, which nothing refers to.
  if (cursor.isName() && cursor.peek(1).kind === 'word') cursor.advance();
  return readTimeWindow(cursor, first);
}

/** Reads the list of GROUP BY or PARTITION BY, which may stand in parentheses. */
function readKeys(cursor: Cursor): Expression[] {
  return seesParenthesizedList(cursor) ? cursor.parenthesized(() => cursor.list(readExpression)) : cursor.list(readExpression);
}

/** It stops at a subquery, so that no token is looked at once for each level of nesting. */
function seesParenthesizedList(cursor: Cursor): boolean {
  if (!cursor.sees('(')) return false;
  for (let distance = 1, depth = 1; depth > 0 && !cursor.isAtEnd(distance) && cursor.keyword(distance) !== 'SELECT'; distance++) {
    const keyword = cursor.keyword(distance);
    if (keyword === ',' && depth === 1) return true;
    if (keyword === '(' || keyword === '[') depth++;
    if (keyword === ')' || keyword === ']') depth--;
  }
  return false;
}
