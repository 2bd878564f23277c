/** Warns of the values that the records lose or alter because of a key that the user has set. The defaults lose none. */

import type { Problem } from 'flotilla/connect';
import { dotted } from '../common/debezium/filters.ts';
import { formatNames } from '../common/names.ts';
import { type Column, type ColumnType, type Database, type ListedTable, listColumns } from './catalog.ts';
import type { Config } from './config.ts';
import { createCodec, isText, type TypeOptions } from './types/index.ts';

/**
 * A check for columns whose values the records would lose or alter. `key` is the setting at which the warning is shown, and `message` words
 * it.
 */
interface LossCheck {
  readonly key: keyof Config;
  affects(column: Column, options: TypeOptions): boolean;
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
    message: (columns) => `Records lack ${columns}, whose type Debezium does not know. Remove include.unknown.datatypes.`,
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
        name === 'money' && config['decimal.handling.mode'] === 'precise' && (config['money.fraction.digits'] ?? moneyScale) < moneyScale,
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

/** Warns of the values that the records would lack or alter, whether they come from a snapshot or from the stream. */
export async function valueLosses({ sql, server, config, filters }: Database, tables: readonly ListedTable[]): Promise<Problem[]> {
  const options = { config, moneyScale: server.moneyScale };
  const columns = (await listColumns(sql, tables)).filter(({ table, name }) => filters.column(table, name));
  return LOSSES.flatMap(({ key, affects, message }) => {
    const names = columns.filter((column) => affects(column, options)).map(({ table, name }) => `${dotted(table)}.${name}`);
    return names.length === 0 ? [] : [{ key, message: message(formatNames(names)) }];
  });
}
