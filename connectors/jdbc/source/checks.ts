/** Finds what would make a topic differ from its table, for validation and for the status. */
import { ConnectorError, type Problem } from 'flotilla/connect';
import type { Connection, PollStart, SourceDialect, TableName } from '../dialect.ts';
import { isMysqlUrl } from '../mysql/url.ts';
import { DAY, parseTimestamp, Zone } from '../time.ts';
import { describe, type OrderedSource, type SourceDescription } from './describe.ts';
import { parseInstant } from './horizon.ts';
import { queryOf, type SourceConfig } from './settings.ts';
import { findTables, missingWarning } from './tables.ts';

const MAX_CHECKED_TABLES = 50;
const CLOCK = /\b(?:now|sysdate|curdate|curtime|current_date|current_time\w*|localtime\w*)\b/i;
const MINUTE = 60_000_000n;
/** A timestamp this far in the future suggests a wrong zone. Clock skew is smaller, and differences between zones are larger. */
const MIN_MINUTES_AHEAD = 10n;

/** Checks the tables or the query during validation. Most faults are only warnings, because a table may be created or changed later. */
export async function checkAtCreation(connection: Connection, config: SourceConfig): Promise<{ problems: Problem[]; warnings: Problem[] }> {
  const zone = new Zone(config['db.timezone']);
  const isQuery = queryOf(config) !== '';
  const { tables, missing } = isQuery ? { tables: [undefined], missing: undefined } : await findTables(connection, config);
  const warnings: Problem[] = missing === undefined ? [] : [{ key: 'table.whitelist', message: missingWarning(missing) }];
  const problems: Problem[] = [];
  for (const table of tables.slice(0, MAX_CHECKED_TABLES)) {
    await connection.source.begin();
    try {
      const shape = await describe(connection, config, zone, table);
      const problem = shape && (await findProblem(connection.source, table, shape, config, zone));
      if (problem !== undefined && !problems.some(({ key }) => key === problem.key)) problems.push(problem);
      if (shape !== undefined) warnings.push(...mixedTimestampsWarning(shape, config, zone));
    } catch (error) {
      if (!(error instanceof ConnectorError)) throw error;
      warnings.push({ key: isQuery ? 'query' : 'table.whitelist', message: error.message });
    }
    await connection.query('ROLLBACK');
  }
  return { problems, warnings };
}

/** Returns why the source must not read a table or the query: it would miss rows, or move their times. Call it in a transaction. */
export async function findProblem(
  dialect: SourceDialect,
  table: TableName | undefined,
  shape: SourceDescription,
  config: SourceConfig,
  zone: Zone,
): Promise<Problem | undefined> {
  const { title } = shape;
  if (table !== undefined && (await dialect.hidesRows(table))) {
    const advice = 'Give the user BYPASSRLS. To read only the rows that the policies show, use a query.';
    return { key: 'connection.user', message: `${title} has row security, which may hide rows. ${advice}` };
  }
  const other = needsServerZone(shape, config) ? await findOtherZone(dialect, zone) : undefined;
  if (other === undefined) return undefined;
  const harm = 'so rows could come hours late, be missed or get other times';
  const advice = 'Set db.timezone to the zone in which those times are written.';
  return {
    key: 'db.timezone',
    message: `${title} has times without a zone, and the server is in ${other}, not ${zone.name}, ${harm}. ${advice}`,
  };
}

/**
 * Whether the server's zone decides what the times mean. Without `db.timezone`, it is the only evidence for any local time. With that key,
 * it counts only if the server's clock fills the column that is polled, because an application may well write in another zone.
 */
function needsServerZone(shape: SourceDescription, config: SourceConfig): boolean {
  const polled = localTimestampsOf(shape);
  if (config['db.timezone'] !== undefined)
    return shape.relation.columns.some(({ name, hasClockDefault }) => hasClockDefault && polled.includes(name));
  return polled.length > 0 || shape.layout.usesZone || CLOCK.test(queryOf(config));
}

/** Returns a warning if rows wait because their timestamps are in the future, as with a wrong `db.timezone`. */
export async function timestampWarning(
  dialect: SourceDialect,
  shape: OrderedSource,
  start: PollStart,
  zone: Zone,
): Promise<string | undefined> {
  const { selection, order, title } = shape;
  const local = localTimestampsOf(shape);
  if (local.length === 0) return undefined;
  const [highest, now] = await dialect.highest(selection, order, start);
  const reading = order.hasZone ? undefined : parseTimestamp(highest ?? '');
  if (reading === undefined || zone.toInstant(reading.local) - BigInt(parseInstant(now)) < MIN_MINUTES_AHEAD * MINUTE) return undefined;
  return `${title} has rows whose ${local.join(' or ')} is in the future, and they wait until then. Set db.timezone to the zone of those values.`;
}

/** Returns the names of the timestamp columns that have no zone. */
function localTimestampsOf({ selection, order }: SourceDescription): string[] {
  return selection.columns.filter(({ name, type }) => type === 'timestamp' && order?.timestamps.includes(name)).map(({ name }) => name);
}

/** Returns the name of the server's zone if it differs from `zone`, now or in half a year. Two zones may agree only in winter. */
async function findOtherZone(dialect: SourceDialect, zone: Zone): Promise<string | undefined> {
  const now = BigInt(parseInstant(await dialect.clock()));
  for (const instant of [now, now + 182n * DAY]) {
    const [name, shown] = await dialect.serverTime(instant);
    const reading = parseTimestamp(shown ?? '');
    if (reading !== undefined && reading.local !== zone.toLocal(instant)) return String(name);
  }
  return undefined;
}

function mixedTimestampsWarning(shape: SourceDescription, config: SourceConfig, zone: Zone): Problem[] {
  const local = localTimestampsOf(shape);
  if (!isMysqlUrl(config['connection.url']) || zone.isUtc || !shape.order?.hasZone || local.length === 0) return [];
  const message = `${shape.title} has a DATETIME in ${local.join(' and ')}, which counts as UTC beside a TIMESTAMP. Choose columns of one type.`;
  return [{ key: 'timestamp.column.name', message }];
}
