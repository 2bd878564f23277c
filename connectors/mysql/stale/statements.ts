/**
 * Decides which statements make a table stale, because they may change its rows or their records without row events. It knows what is
 * harmless, and takes everything else for stale. test/connectors/mysql/stale/servers.long.test.ts checks that list against real servers.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Config } from '../config.ts';
import type { Column, StatementChange, Table, TableName } from '../ddl/index.ts';
import { type Filters, inSchema, recordKeyOf } from '../filters.ts';
import { keepsKeySchema, keepsValues, startsAsNull } from './columns.ts';

/** A table whose topic may no longer describe its rows. `cause` is a sentence. */
export interface StaleCause {
  readonly name: TableName;
  readonly cause: string;
  /** Set if no table has the name any more. */
  readonly isGone?: true;
}

/** The settings that determine a table's records. */
interface RecordSettings {
  readonly config: Config;
  readonly filters: Filters;
}

type Alter = Extract<StatementChange, { kind: 'alter' }>;

/** The engines that store rows themselves. The rows of others, such as MERGE and FEDERATED, depend on options that are not followed. */
const STORING_ENGINES = ['innodb', 'myisam', 'aria', 'rocksdb', 'memory'];

/**
 * Returns the captured tables that one effect of a statement makes stale. The effects `dml` and `unreadable` are left to the caller,
 * because by default they fail the task.
 */
export function staleAfter(change: StatementChange, settings: RecordSettings): StaleCause[] {
  // A sequence has no records.
  const isSequence = change.kind !== 'alter' && 'previous' in change && change.previous?.sequence;
  return isSequence ? [] : causesOf(change, settings).filter(({ name }) => settings.filters.captures(name));
}

function causesOf(change: StatementChange, settings: RecordSettings): StaleCause[] {
  switch (change.kind) {
    case 'alter': {
      const cause = tableCause(change) ?? keyCause(change, settings) ?? columnCause(change, settings);
      return cause === undefined ? [] : [{ name: change.name, cause }];
    }
    case 'rename':
      return [
        { name: change.from, cause: 'It was renamed, which gives no deletes.', isGone: true },
        { name: change.name, cause: 'Another table was renamed to it, which gives no records for the rows.' },
      ];
    case 'drop':
      return change.wasMissing ? [] : [{ name: change.name, cause: 'It was dropped, which gives no deletes.', isGone: true }];
    case 'truncate':
      return [{ name: change.name, cause: 'It was truncated, which gives no deletes.' }];
    case 'unlogged-rows':
      return [{ name: change.name, cause: `Rows may have come or gone by ${change.cause}, which logs none.` }];
    case 'unknown':
      return [{ name: change.name, cause: 'The connector cannot tell what a statement did to it.' }];
    // A new table's rows have events. If it replaces another table, that one was dropped or renamed before.
    case 'create':
    case 'create-database':
    case 'alter-database':
    // Each table of a dropped database has an effect of its own.
    case 'drop-database':
    case 'dml':
    case 'unreadable':
      return [];
  }
}

function tableCause({ previous, table, details }: Alter): string | undefined {
  if (details.doubtfulClause !== undefined) return `Rows may have come or gone by ${details.doubtfulClause}, which logs none.`;
  const engine = [previous, table].map(({ engine = 'innodb' }) => engine).find((each) => !STORING_ENGINES.includes(each));
  if (engine !== undefined) return `It was altered, which may change the rows of the engine ${engine}.`;
  if (previous.versioned !== table.versioned || previous.sequence !== table.sequence) return 'It became another kind of table.';
  const generated = table.columns.filter((column) => column.generated !== undefined);
  // An ALTER that copies the table computes stored columns again, and reads a TIMESTAMP in the time zone of its own session.
  const dependsOnZone = generated.some((column) => column.generated === 'stored') && table.columns.some(({ type }) => type === 'timestamp');
  if (dependsOnZone || (generated.length > 0 && details.redefinedColumns.length > 0)) return 'Its generated columns may have other values.';
  return undefined;
}

function keyCause({ previous, table }: Alter, { config, filters }: RecordSettings): string | undefined {
  const key = recordKeyOf(filters, previous);
  const isSame = (name: string) => {
    const before = columnOf(previous, name);
    const after = columnOf(table, name);
    if (before === undefined || after === undefined) return false;
    const namesType = config['column.propagate.source.type'] !== '' || config['datatype.propagate.source.type'] !== '';
    const typeOf = ({ type, declaredType, length, unsigned, zerofill }: Column) => [type, declaredType, length, unsigned, zerofill];
    return keepsKeySchema(before, after, config) && (!namesType || isDeepStrictEqual(typeOf(before), typeOf(after)));
  };
  return isDeepStrictEqual(key, recordKeyOf(filters, table)) && key.every(isSame) ? undefined : 'Its key was changed.';
}

function columnCause({ previous, table, details }: Alter, { config, filters }: RecordSettings): string | undefined {
  const key = recordKeyOf(filters, table);
  const isCaptured = ({ name }: Column) => key.includes(name) || filters.column(inSchema(table), name);
  const removed = new Set(details.removedColumns.map((name) => name.toLowerCase()));
  for (const before of previous.columns.filter(isCaptured)) {
    const after = removed.has(before.name.toLowerCase()) ? undefined : columnOf(table, before.name);
    if (after === undefined) return `Its column ${before.name} was dropped or renamed.`;
    if (!keepsValues(before, after, config)) return `Its column ${before.name} was changed, which may change its values.`;
  }
  // A column that records left out brings its values along if it is renamed to a captured name.
  const isEmpty = (column: Column) => startsAsNull(column) && !details.newNames.includes(column.name);
  const filled = table.columns.find((column) => isCaptured(column) && columnOf(previous, column.name) === undefined && !isEmpty(column));
  return filled && `Its new column ${filled.name} has values in the existing rows.`;
}

/** Finds a column by its exact name, because a field's name keeps the letter case. */
function columnOf({ columns }: Table, name: string): Column | undefined {
  return columns.find((column) => column.name === name);
}
