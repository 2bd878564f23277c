/** Finds the tables of which an earlier release has written values wrongly, with settings that were its defaults. */
import { isDeepStrictEqual } from 'node:util';
import { type Correction, wroteNullDefaults } from '../../common/debezium/resync/corrections.ts';
import type { Catalog } from '../catalog.ts';
import type { Config } from '../config.ts';
import { type Connection, qualified, quoted } from '../connection.ts';
import { type Column, isBoolean, type Table } from '../ddl/index.ts';
import { describeAll } from '../describe.ts';
import { dottedName, inSchema, recordKeyOf } from '../filters.ts';
import { hasDoubtfulLabels } from '../labels.ts';
import type { Session } from '../session.ts';
import { isDated } from '../types/cell.ts';

export function correctionsOf(session: Session, catalog: Catalog): Correction[] {
  const reason = 'An earlier release changed some of its values, such as NULL to a default, or a large unsigned number to a negative one.';
  return [
    { revision: 1, reason, affectedTables: () => session.withConnection((sql) => findAlteredTables(sql, session, catalog)) },
    {
      revision: 1,
      reason: 'Its records do not name the collations of its texts.',
      affectedTables: async () => findCollatedTables(session, catalog),
    },
  ];
}

/** Returns the tables with a key and texts. A view compares their texts as the server does only once their events name the collations. */
function findCollatedTables({ filters }: Session, { definitions }: Catalog): string[] {
  const hasText = (table: Table) =>
    table.columns.some(({ name, charset, declaredType }) => charset && declaredType !== 'JSON' && filters.column(inSchema(table), name));
  const keyed = definitions.tables().filter((table) => filters.captures(table) && recordKeyOf(filters, table).length > 0);
  return keyed.filter(hasText).map(dottedName);
}

async function findAlteredTables(sql: Connection, session: Session, catalog: Catalog): Promise<string[]> {
  const { definitions } = await describeAll(sql, session, session.filters.captures);
  const affected: string[] = [];
  for (const table of definitions.tables().filter(({ sequence }) => !sequence)) {
    const stored = catalog.definitions.table(table);
    const isGarbled = stored !== undefined && hasGarbledLabels(stored, table);
    // The stream asks the server for a definition that it lacks.
    if (isGarbled) catalog.forget(table);
    if (isGarbled || hasNewKeySchema(session, table) || (await hasAlteredValue(sql, session, table, stored)))
      affected.push(dottedName(table));
  }
  return affected;
}

const isLargeUnsigned = ({ type, unsigned }: Column, config: Config) =>
  type === 'bigint' && unsigned === true && config['bigint.unsigned.handling.mode'] === undefined;

function hasGarbledLabels(stored: Table, current: Table): boolean {
  const labelsNow = (name: string) => current.columns.find((column) => column.name === name)?.labels;
  return stored.columns.some((column) => hasDoubtfulLabels(column) && !isDeepStrictEqual(column.labels, labelsNow(column.name)));
}

/** Whether the key has a BIGINT UNSIGNED, which was an int64 and is a decimal now. */
function hasNewKeySchema({ config, filters }: Session, table: Table): boolean {
  const key = recordKeyOf(filters, table);
  return table.columns.some((column) => key.includes(column.name) && isLargeUnsigned(column, config));
}

/** Searches the table, because nearly every table has a column of such a type, few have such a value, and a resync costs far more. */
async function hasAlteredValue(sql: Connection, { config, filters }: Session, table: Table, stored: Table | undefined): Promise<boolean> {
  const key = recordKeyOf(filters, table);
  const captured = table.columns.filter(({ name }) => key.includes(name) || filters.column(inSchema(table), name));
  // The server does not remember that a column was declared as BOOLEAN.
  const booleans = stored?.columns.filter(isBoolean).map(({ name }) => name) ?? [];
  const conditions = captured.flatMap((column) => alteredValuesOf(column, booleans.includes(column.name), config));
  if (conditions.length === 0) return false;
  let isFound = false;
  // Unlike `query`, `rows` has no time limit.
  for await (const rows of sql.rows(`SELECT 1 FROM ${qualified(table)} WHERE ${conditions.join(' OR ')} LIMIT 1`).batches(1))
    isFound ||= rows.length > 0;
  return isFound;
}

/** Returns the SQL conditions for the values of a column that were changed, and that would now be kept or refused. */
function alteredValuesOf(column: Column, wasBoolean: boolean, config: Config): string[] {
  const name = quoted(column.name);
  const refusesValues = config['event.converting.failure.handling.mode'] === 'fail';
  const hadDefault = column.nullable && column.default !== undefined && column.default.kind !== 'expression';
  const conditions: string[] = [];
  if (hadDefault && wroteNullDefaults(config)) conditions.push(`${name} IS NULL`);
  if (isLargeUnsigned(column, config)) conditions.push(`${name} >= ${2n ** 63n}`);
  if (wasBoolean && refusesValues) conditions.push(`${name} NOT IN (0, 1)`);
  if (!isDated(column.type)) return conditions;
  const hasDay = `MONTH(${name}) > 0 AND DAY(${name}) > 0`;
  if (!config['enable.time.adjuster']) conditions.push(`YEAR(${name}) < 100 AND ${hasDay}`);
  if (refusesValues) conditions.push(`CAST(${name} AS CHAR) REGEXP '^....(-00|-..-00)'`);
  return conditions;
}
