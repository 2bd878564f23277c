/** Checks for risks that do not stop the connector. Validation reports them, and so does a running task. */
import type { Problem } from 'flotilla/connect';
import { formatNames } from '../common/names.ts';
import { type Config, takesSnapshots } from './config.ts';
import { type Connection, errnoOf } from './connection.ts';
import { type Column, keyColumns, type Table } from './ddl/index.ts';
import { FORBIDDEN, MISSING } from './describe.ts';
import { dottedName, type Filters, inSchema, recordKeyOf } from './filters.ts';
import type { Server } from './server.ts';
import type { Session } from './session.ts';

/** The connector's setup that the checks examine. */
export interface CheckSubject {
  readonly config: Config;
  readonly server: Server;
  readonly filters: Filters;
}

/** The result of one check. `message` is undefined if the check found nothing. */
export interface Finding {
  readonly id: string;
  readonly key: keyof Config;
  readonly message: string | undefined;
}

/** A check that is applied to each table or column. `message` words the warning, given the names of the affected ones. */
export interface Check<Thing> extends Omit<Finding, 'message'> {
  affects(thing: Thing, subject: CheckSubject): boolean;
  message(names: string): string;
}

const TABLE_CHECKS: readonly Check<Table>[] = [
  {
    id: 'keyless',
    key: 'message.key.columns',
    affects: (table, { filters }) => !table.sequence && recordKeyOf(filters, table).length === 0,
    message: (tables) =>
      `The records of ${tables} have no key, so most copies can only append rows and cannot follow updates and deletes. No resync ` +
      'can repair them. Add a primary key, or name unique columns in message.key.columns.',
  },
  {
    id: 'engines',
    key: 'snapshot.locking.mode',
    affects: ({ engine = 'innodb', sequence }, { config }) =>
      !/^(?:innodb|rocksdb)$/.test(engine) && !sequence && takesSnapshots(config) && config['snapshot.locking.mode'] !== 'extended',
    message: (tables) =>
      `A snapshot may see later changes of ${tables}, whose engine has no transactions. They then come twice. ` +
      'Set snapshot.locking.mode=extended.',
  },
];

/** The checks of columns, most serious first. */
const COLUMN_CHECKS: readonly Check<Column>[] = [
  {
    id: 'unsigned',
    key: 'bigint.unsigned.handling.mode',
    affects: ({ type, unsigned }, { config }) =>
      type === 'bigint' && unsigned === true && config['bigint.unsigned.handling.mode'] === 'long',
    message: (columns) => `Values of ${columns} from 2^63 on become negative. Leave bigint.unsigned.handling.mode at its default.`,
  },
  {
    id: 'doubles',
    key: 'decimal.handling.mode',
    affects: ({ type, length = 0 }, { config }) => type === 'decimal' && length > 15 && config['decimal.handling.mode'] === 'double',
    message: (columns) => `A double keeps only 15 digits of ${columns}. Set decimal.handling.mode=string.`,
  },
  {
    id: 'milliseconds',
    key: 'time.precision.mode',
    affects: ({ type, scale = 0 }, { config }) =>
      (type === 'time' || type === 'datetime') && scale > 3 && config['time.precision.mode'] === 'connect',
    message: (columns) => `The times in ${columns} lose their microseconds. Leave time.precision.mode at its default.`,
  },
];

function findingsOf<Thing>(checks: readonly Check<Thing>[], subject: CheckSubject, things: readonly [name: string, Thing][]): Finding[] {
  return checks.map(({ id, key, affects, message }) => {
    const names = things.filter(([, thing]) => affects(thing, subject)).map(([name]) => name);
    return { id, key, message: names.length === 0 ? undefined : message(formatNames(names)) };
  });
}

export const problemsOf = (findings: readonly Finding[]): Problem[] =>
  findings.flatMap(({ key, message }) => (message ? { key, message } : []));

/** Applies checks to the captured ones of the tables. */
export function tableFindings(subject: CheckSubject, tables: readonly Table[], checks = TABLE_CHECKS): Finding[] {
  const captured = tables.filter(subject.filters.captures);
  return findingsOf(
    checks,
    subject,
    captured.map((table) => [dottedName(table), table]),
  );
}

/** Checks the captured columns for values that the configuration would alter. */
export function columnFindings(subject: CheckSubject, tables: readonly Table[]): Finding[] {
  const { filters } = subject;
  const columns = tables.filter(filters.captures).flatMap((table) => {
    const used = table.columns.filter(({ name }) => filters.column(inSchema(table), name) || keyColumns(table).includes(name));
    return used.map((column): [string, Column] => [`${dottedName(table)}.${column.name}`, column]);
  });
  return findingsOf(COLUMN_CHECKS, subject, columns);
}

export async function serverFindings(sql: Connection, { config, server }: CheckSubject): Promise<Finding[]> {
  const { variables } = server;
  const logsQueries = (variables['binlog_rows_query_log_events'] ?? variables['binlog_annotate_row_events']) === 'ON';
  const finding = (id: string, key: keyof Config, isFound: boolean, message: string): Finding => ({
    id,
    key,
    message: isFound ? message : undefined,
  });
  return [
    finding(
      'retention',
      'database.hostname',
      await keepsNoBinlog(sql),
      'Amazon RDS deletes the binlog as soon as it can, so a short stop or a long snapshot loses the position. ' +
        "Run CALL mysql.rds_set_configuration('binlog retention hours', 168).",
    ),
    finding(
      'queries',
      'include.query',
      config['include.query'] && !logsQueries,
      `source.query stays null. Set ${server.flavor === 'mysql' ? 'binlog_rows_query_log_events' : 'binlog_annotate_row_events'}=ON.`,
    ),
  ];
}

/** Whether the server is Amazon RDS or Aurora without `binlog retention hours`. Those ignore `binlog_expire_logs_seconds`. */
async function keepsNoBinlog(sql: Connection): Promise<boolean> {
  const rows = await sql
    .query("SELECT COALESCE(value, '0') FROM mysql.rds_configuration WHERE name = 'binlog retention hours'")
    // Other servers lack this table, and a user may lack the right to read it.
    .catch((error) => ([...MISSING, ...FORBIDDEN].includes(errnoOf(error)) ? [] : Promise.reject(error)));
  return rows.some(([hours]) => !(Number(hours) > 0));
}

export async function showServerFindings(session: Session): Promise<void> {
  for (const { id, message } of await session.withConnection((sql) => serverFindings(sql, session))) session.context.warn(id, message);
}

export function showTableFindings(session: Session, tables: readonly Table[]): void {
  for (const { id, message } of tableFindings(session, tables)) session.context.warn(id, message);
}
