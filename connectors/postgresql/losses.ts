/** Warns of data that the records would lose or alter under the given configuration. */

import type { Problem } from 'flotilla/connect';
import { dotted } from '../common/debezium/filters.ts';
import { formatNames } from '../common/names.ts';
import { type Column, type ColumnType, type Database, type ListedTable, listColumns } from './catalog.ts';
import { type Config, takesSnapshots } from './config.ts';
import { createCodec, isText, type TypeOptions } from './types/index.ts';

/**
 * A check for columns whose values the records would lose or alter. `key` is the setting at which the warning is shown, and `message` words
 * it.
 */
interface LossCheck {
  readonly key: keyof Config;
  affects(column: Column & { readonly dimensions: number }, options: TypeOptions): boolean;
  message(columns: string): string;
}

/**
 * Builds a check that applies `test` to a column's type, or to its element type for an array. Columns that are captured as PostgreSQL's
 * text are skipped, because those lose nothing.
 */
const converted =
  (test: (type: ColumnType, options: TypeOptions) => boolean): LossCheck['affects'] =>
  ({ type }, options) => {
    const scalar = type.element ?? type;
    const isConverted = type.element === undefined || createCodec(type, options)?.schema.type === 'array';
    return isConverted && !isText(scalar, options.config) && test(scalar, options);
  };

/** The checks of columns, most serious first. */
const LOSSES: readonly LossCheck[] = [
  {
    key: 'include.unknown.datatypes',
    affects: ({ type }, options) => createCodec(type, options) === undefined,
    message: (columns) =>
      `Records lack ${columns}, whose type is unknown. Name the type in text.types, or set include.unknown.datatypes=true.`,
  },
  {
    key: 'decimal.handling.mode',
    affects: converted(({ name }, { config }) => config['decimal.handling.mode'] === 'double' && /^(?:numeric|money)$/.test(name)),
    message: (columns) => `A double keeps only 15 digits of ${columns}. Set decimal.handling.mode=string.`,
  },
  {
    key: 'money.fraction.digits',
    affects: converted(
      ({ name }, { config, moneyScale }) =>
        name === 'money' && config['decimal.handling.mode'] === 'precise' && config['money.fraction.digits'] < moneyScale,
    ),
    message: (columns) => `The amounts in ${columns} are rounded. Raise money.fraction.digits.`,
  },
  {
    key: 'time.precision.mode',
    affects: converted(
      ({ name, modifier }, { config }) =>
        config['time.precision.mode'] === 'connect' && /^time(?:stamp)?$/.test(name) && (modifier < 0 || modifier > 3),
    ),
    message: (columns) => `The times in ${columns} lose their microseconds. Set time.precision.mode=adaptive.`,
  },
  {
    key: 'time.precision.mode',
    affects: converted(({ name }, { config }) => config['time.precision.mode'] === 'nanoseconds' && name === 'timestamp'),
    message: (columns) => `Nanoseconds cannot hold a time before 1678 or after 2261 in ${columns}. Set time.precision.mode=adaptive.`,
  },
  {
    key: 'interval.handling.mode',
    affects: converted(({ name }, { config }) => name === 'interval' && config['interval.handling.mode'] === 'numeric'),
    message: (columns) => `Months and days in ${columns} become microseconds, and infinity is lost. Set interval.handling.mode=string.`,
  },
  {
    key: 'text.types',
    affects: converted(({ name }) => name === 'varbit' || name === 'timetz'),
    message: (columns) => `In ${columns}, a varbit loses its leading zeros and a timetz its offset. Name the type in text.types.`,
  },
  {
    key: 'text.types',
    affects: ({ type, dimensions }, options) => dimensions > 1 && createCodec(type, options)?.schema.type === 'array',
    message: (columns) => `A record cannot hold the dimensions of ${columns}. Name the array's type, such as _int4, in text.types.`,
  },
  {
    key: 'decimal.handling.mode',
    affects: (column, options) =>
      column.isOptional &&
      options.config['decimal.handling.mode'] === 'precise' &&
      options.config['event.converting.failure.handling.mode'] !== 'fail' &&
      converted(({ name }) => name === 'numeric')(column, options),
    message: (columns) =>
      `NaN and infinity in ${columns} become null. Set decimal.handling.mode=string, or event.converting.failure.handling.mode=fail.`,
  },
];

export const ROW_SECURITY =
  'The snapshot has only the rows that policies show to database.user. Give it BYPASSRLS, and take a new snapshot.';

export function placeholderWarning(tables: string): string {
  const advice = 'The JDBC sink keeps the old value. For other consumers, set REPLICA IDENTITY FULL.';
  return `An update of ${tables} has a placeholder for each large value that it left alone. ${advice}`;
}

function warningOf(key: string, names: readonly string[], message: (names: string) => string): Problem[] {
  return names.length === 0 ? [] : [{ key, message: message(formatNames(names)) }];
}

/** Warns of the rows and values that the records would lack or alter, whether they come from a snapshot or from the stream. */
export async function valueLosses({ sql, server, config, filters }: Database, tables: readonly ListedTable[]): Promise<Problem[]> {
  const options = { config, moneyScale: server.moneyScale };
  const columns = (await listColumns(sql, tables)).filter(({ table, name }) => filters.column(table, name));
  const hidden = tables.filter((table) => table.hasRowSecurity && takesSnapshots(config) && filters.snapshot(table));
  return [
    ...warningOf('database.user', hidden.map(dotted), (names) => `Row security applies to ${names}. ${ROW_SECURITY}`),
    ...LOSSES.flatMap(({ key, affects, message }) => {
      const names = columns.filter((column) => affects(column, options)).map(({ table, name }) => `${dotted(table)}.${name}`);
      return warningOf(key, names, message);
    }),
  ];
}

/** Warns of unsent large values. Nearly any table could have those, so only tables that show signs of them are named. */
export async function changeLosses({ sql }: Database, tables: readonly ListedTable[]): Promise<Problem[]> {
  const signs = await sql.query<{ oid: number; hasLargeValues: boolean }>(
    'look at the storage of the tables',
    `SELECT whole.oid,
       bool_or(c.relreplident <> 'f' AND (t.relpages > 0 OR pg_stat_get_tuples_inserted(t.oid) > 0)) AS "hasLargeValues"
     FROM pg_class c LEFT JOIN pg_class t ON t.oid = c.reltoastrelid,
       LATERAL (SELECT c.oid UNION SELECT relid::oid FROM pg_partition_ancestors(c.oid)) whole
     WHERE c.relkind = 'r' AND whole.oid = ANY ($1) GROUP BY whole.oid`,
    [tables.map(({ oid }) => oid)],
  );
  const byOid = new Map(signs.map((each) => [each.oid, each]));
  const large = tables.filter(({ oid }) => byOid.get(oid)?.hasLargeValues);
  return warningOf('unavailable.value.placeholder', large.map(dotted), placeholderWarning);
}
