/** Parses a statement, choosing the parser by the statement's first keyword. */
import { type Place, SqlError } from '../errors.ts';
import type { Cursor } from './cursor.ts';
import { readAlter, readConnectorName, readCreate, readDrop, readProperties } from './definitions.ts';
import { readExpression } from './expressions.ts';
import { readQuery } from './queries.ts';
import { seesQuery } from './subqueries.ts';
import { readCount, readDurationMs, readJoinedText, readSourceName, readString, readTopicOrSource } from './terms.ts';
import type { Name, Statement, StatementBody } from './tree.ts';

/** Returns the text of a range of the script, with its variables substituted. */
type TextOf = (place: Place) => string;

/** The parser for each statement, by its first keyword, which has been taken when the parser is called. */
const READERS = new Map<string, (cursor: Cursor, textOf: TextOf) => StatementBody>([
  ['CREATE', readCreate],
  ['INSERT', readInsert],
  ['DELETE', readDelete],
  ['DROP', readDrop],
  ['ALTER', readAlter],
  ['SHOW', readShow],
  ['LIST', readShow],
  ['DESCRIBE', readDescribe],
  ['EXPLAIN', readExplain],
  ['PRINT', readPrint],
  ['TERMINATE', (cursor) => readControl(cursor, 'TERMINATE')],
  ['PAUSE', (cursor) => readControl(cursor, 'PAUSE')],
  ['RESUME', (cursor) => readControl(cursor, 'RESUME')],
  ['SET', readSet],
  ['UNSET', (cursor) => ({ kind: 'unset', name: readString(cursor) })],
  ['DEFINE', (cursor) => ({ kind: 'define', name: readVariableName(cursor), value: readAssignedString(cursor) })],
  ['UNDEFINE', (cursor) => ({ kind: 'undefine', name: readVariableName(cursor) })],
  ['ASSERT', readAssert],
]);

/** Reads a statement, but not its semicolon, which EXPLAIN shares with the statement inside it. */
export function readStatement(cursor: Cursor, textOf: TextOf): Statement {
  const first = cursor.peek();
  const body = readBody(cursor, textOf);
  const hasSemicolon = cursor.sees(';');
  const place = hasSemicolon ? { start: first.start, end: cursor.peek().end } : cursor.since(first);
  return { ...body, ...place, text: textOf(place) + (hasSemicolon ? '' : ';') };
}

function readSet(cursor: Cursor): StatementBody {
  if (cursor.sees('TIME', 'ZONE') || cursor.sees('TIMEZONE'))
    throw new SqlError("The session's zone is always UTC. Write x AT TIME ZONE 'Europe/Oslo' in the query.", cursor.peek());
  return { kind: 'set', name: readString(cursor), value: readAssignedString(cursor) };
}

function readBody(cursor: Cursor, textOf: TextOf): StatementBody {
  if (seesQuery(cursor) || cursor.sees('(')) return { kind: 'query', query: readQuery(cursor) };
  if (cursor.sees('RUN')) {
    throw new SqlError('RUN SCRIPT is a command of the shell. Use `flotilla sql -f FILE`, or send the text of the file.', cursor.peek());
  }
  cursor.note('SELECT');
  for (const [keyword, read] of READERS) if (cursor.take(keyword)) return read(cursor, textOf);
  return cursor.fail();
}

function readInsert(cursor: Cursor): StatementBody {
  cursor.expect('INTO');
  const target = readSourceName(cursor);
  if (cursor.sees('SELECT') || cursor.sees('WITH')) {
    const properties = cursor.sees('WITH', '(') && cursor.take('WITH') ? readProperties(cursor) : [];
    return { kind: 'insertSelect', target, properties, query: readQuery(cursor) };
  }
  cursor.note('SELECT');
  const columns = cursor.take('(') ? cursor.list(() => cursor.name("a column's name")) : [];
  if (columns.length > 0) cursor.expect(')');
  if (cursor.sees('SELECT')) {
    throw new SqlError('INSERT INTO … SELECT takes no list of columns. Select all columns of the stream, in its order.', cursor.peek());
  }
  cursor.expect('VALUES');
  const rows = cursor.list(() => {
    cursor.expect('(');
    return cursor.listUntil(')', readExpression);
  });
  return { kind: 'insertValues', target, columns, rows };
}

function readDelete(cursor: Cursor): StatementBody {
  cursor.expect('FROM');
  return { kind: 'delete', target: readSourceName(cursor), where: cursor.take('WHERE') ? readExpression(cursor) : undefined };
}

function readShow(cursor: Cursor): StatementBody {
  const scope = cursor.takeOneOf('ALL', 'SOURCE', 'SINK');
  if (scope === undefined && cursor.take('CONNECTOR', 'PLUGINS')) {
    return { kind: 'show', what: 'CONNECTOR PLUGINS', isExtended: false, scope };
  }
  if (scope === undefined && (cursor.take('MATERIALIZED', 'VIEWS') || (cursor.sees('VIEWS') && cursor.take('VIEWS')))) {
    return { kind: 'show', what: 'MATERIALIZED VIEWS', isExtended: false, scope };
  }
  const what =
    scope === undefined
      ? cursor.expectOneOf('STREAMS', 'TABLES', 'QUERIES', 'TOPICS', 'TYPES', 'FUNCTIONS', 'PROPERTIES', 'VARIABLES', 'CONNECTORS')
      : cursor.expectOneOf(scope === 'ALL' ? 'TOPICS' : 'CONNECTORS');
  return { kind: 'show', what, isExtended: ['STREAMS', 'TABLES', 'QUERIES', 'TOPICS'].includes(what) && cursor.take('EXTENDED'), scope };
}

function readDescribe(cursor: Cursor): StatementBody {
  if (cursor.sees('FUNCTION') && cursor.isName(1) && cursor.take('FUNCTION')) return { kind: 'describeFunction', target: cursor.name() };
  if (cursor.take('CONNECTOR')) return { kind: 'describeConnector', target: readConnectorName(cursor) };
  const isExtendedFirst = cursor.take('EXTENDED');
  const all = cursor.isAtEnd(1) || cursor.keyword(1) === 'EXTENDED' ? cursor.takeOneOf('STREAMS', 'TABLES') : undefined;
  const source = all === undefined ? readTopicOrSource(cursor) : undefined;
  const isExtended = cursor.take('EXTENDED') || isExtendedFirst;
  if (source === undefined) return { kind: 'describeAll', sourceKind: all === 'STREAMS' ? 'STREAM' : 'TABLE', isExtended };
  return { kind: 'describe', target: { name: source.name, start: source.start, end: source.end }, isExtended };
}

function readExplain(cursor: Cursor, textOf: TextOf): StatementBody {
  if (cursor.isName() && cursor.isAtEnd(1)) return { kind: 'explainQuery', target: cursor.name() };
  if (cursor.sees('EXPLAIN')) throw new SqlError('EXPLAIN cannot explain itself. Write it once.', cursor.peek());
  cursor.note("a query's id");
  return { kind: 'explain', statement: readStatement(cursor, textOf) };
}

function readPrint(cursor: Cursor): StatementBody {
  const topic = readTopic(cursor);
  const isFromBeginning = cursor.take('FROM', 'BEGINNING');
  const first = cursor.peek();
  const interval = cursor.takeOneOf('INTERVAL', 'SAMPLE') === undefined ? undefined : readCount(cursor);
  if (interval === 0) throw new SqlError('The interval must be at least 1, which prints every record.', cursor.since(first));
  return { kind: 'print', topic, isFromBeginning, interval, limit: cursor.take('LIMIT') ? readCount(cursor) : undefined };
}

function readTopic(cursor: Cursor): Name {
  const { spelling, start, end } = readTopicOrSource(cursor);
  return { name: spelling, start, end };
}

function readControl(cursor: Cursor, action: 'TERMINATE' | 'PAUSE' | 'RESUME'): StatementBody {
  const queryId = cursor.take('ALL') ? undefined : cursor.name("a query's id");
  const hasProperties = action === 'RESUME' && queryId !== undefined && cursor.take('WITH');
  return { kind: 'control', action, queryId, ...(hasProperties && { properties: readProperties(cursor) }) };
}

function readAssignedString(cursor: Cursor): string {
  cursor.expect('=');
  return readString(cursor);
}

/** Reads a variable's name in its original letter case, which SHOW VARIABLES displays. */
function readVariableName(cursor: Cursor): string {
  const token = cursor.peek();
  if (/^[A-Za-z_]\w*$/.test(token.text)) return cursor.advance().text;
  throw new SqlError("A variable's name has no quotes. It has letters, digits and _, and does not begin with a digit.", token);
}

function readAssert(cursor: Cursor): StatementBody {
  if (['VALUES', 'NULL', 'STREAM', 'TABLE'].includes(cursor.keyword() ?? '')) {
    throw new SqlError('ASSERT checks only a TOPIC or a SCHEMA. To check rows, write a case for `flotilla sql test`.', cursor.peek());
  }
  const exists = !cursor.take('NOT', 'EXISTS');
  const readTimeoutMs = () => (cursor.take('TIMEOUT') ? readDurationMs(cursor) : undefined);
  if (cursor.expectOneOf('TOPIC', 'SCHEMA') === 'TOPIC') {
    const topic = readTopic(cursor);
    const properties = cursor.take('WITH') ? readProperties(cursor) : [];
    return { kind: 'assertTopic', topic, exists, properties, timeoutMs: readTimeoutMs() };
  }
  const subject = cursor.take('SUBJECT') ? readSubject(cursor) : undefined;
  const id = cursor.take('ID') ? readCount(cursor) : undefined;
  if (subject === undefined && id === undefined) cursor.fail();
  return { kind: 'assertSchema', subject, id, exists, timeoutMs: readTimeoutMs() };
}

function readSubject(cursor: Cursor): string {
  const { kind } = cursor.peek();
  return kind === 'string' || kind === 'quoted' ? cursor.advance().value : readJoinedText(cursor);
}
