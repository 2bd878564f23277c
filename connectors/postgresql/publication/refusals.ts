/** Finds what would make the copies of a captured table wrong. The connector refuses to capture such a table. */

import { ConnectorError, type Problem } from 'flotilla/connect';
import { dotted } from '../../common/debezium/filters.ts';
import { formatNames } from '../../common/names.ts';
import { type Database, type ListedTable, withoutOverlap } from '../catalog.ts';
import { takesSnapshots } from '../config.ts';
import { OPERATIONS, type Publication, routeOf, unsentColumnsOf } from './publication.ts';

/** One reason to refuse: the configuration key that it concerns, and its wording. */
interface RefusalKind {
  readonly key: string;
  /** States the problem. `names` lists the affected tables, columns or operations. */
  fact(names: string): string;
  readonly advice: string;
}

const KINDS = {
  unpublished: {
    key: 'publication.name',
    fact: (names) => `No changes of ${names} arrive.`,
    advice: 'Add the table to the publication, or leave it out with table.exclude.list.',
  },
  'as-partitions': {
    key: 'publish.via.partition.root',
    fact: (names) => `No changes of ${names} arrive, because the publication uses the names of the partitions.`,
    advice: 'Capture those, or use a new publication with publish.via.partition.root=true.',
  },
  'as-root': {
    key: 'publish.via.partition.root',
    fact: (names) => `No changes of ${names} arrive, because the publication uses the name of the partitioned table.`,
    advice: 'Capture that, or use a new publication with publish.via.partition.root=false.',
  },
  unlogged: {
    key: 'table.include.list',
    fact: (names) => `No changes of ${names} arrive, because an unlogged table writes no WAL.`,
    advice: 'Run ALTER TABLE … SET LOGGED, or leave the table out.',
  },
  foreign: {
    key: 'table.include.list',
    fact: (names) => `No changes arrive from the foreign partitions of ${names}.`,
    advice: 'Capture the other partitions under their own names, or leave the table out.',
  },
  operations: {
    key: 'skipped.operations',
    fact: (names) => `The publication leaves out each ${names}.`,
    advice: 'Change its parameter publish, or name the operation in skipped.operations.',
  },
  'row-filter': {
    key: 'publication.name',
    fact: (names) => `The publication has a row filter for ${names}, so the other rows would get a snapshot and no changes.`,
    advice: 'Remove it, or give the same condition in snapshot.select.statement.overrides.',
  },
  'unsent-columns': {
    key: 'column.exclude.list',
    fact: (names) => `Changes lack ${names}, which the publication does not send.`,
    advice:
      'Check its column list, or name the column in column.exclude.list. For a generated column in a key, set REPLICA IDENTITY FULL, or from PostgreSQL 18 publish_generated_columns.',
  },
  deferrable: {
    key: 'message.key.columns',
    fact: (names) => `The primary key of ${names} is deferrable, so two rows may share a key for a moment, and copies would lose one.`,
    advice: 'Make the key NOT DEFERRABLE, or choose another with message.key.columns.',
  },
  'row-security': {
    key: 'database.user',
    fact: (names) => `Row security may hide rows of ${names} from database.user.`,
    advice: 'Run ALTER ROLE … BYPASSRLS, or leave the table out.',
  },
} satisfies Record<string, RefusalKind>;

/** One occurrence of a reason to refuse. `name` is that of the table, column or operation. An operation has no `table`. */
export interface Refusal {
  readonly kind: keyof typeof KINDS;
  readonly name: string;
  /** The captured table whose copies would be wrong. */
  readonly table?: ListedTable;
}

/** Returns the reasons to refuse a capture through a publication, which may be a planned one. `tables` are all tables of the database. */
export function findRefusals(database: Database, publication: Publication, tables: readonly ListedTable[]): Refusal[] {
  const { config, filters } = database;
  const captured = new Set(withoutOverlap(tables.filter(filters.table), publication.isViaRoot));
  const refusals = findRowSecurity([...captured]);
  for (const part of tables) {
    const table = [part, ...part.ancestors].find((each) => captured.has(each));
    if (table === undefined) continue;
    if (!part.isLogged) refusals.push({ kind: 'unlogged', name: dotted(part), table });
    else if (part === table) refusals.push(...findTableRefusals(database, publication, table));
    if (part.hasForeignPartition) refusals.push({ kind: 'foreign', name: dotted(part), table });
  }
  for (const [operation, name] of OPERATIONS)
    if (!publication.operations[operation] && !config['skipped.operations'].includes(operation))
      refusals.push({ kind: 'operations', name });
  return refusals;
}

/** Returns the only reasons that also apply to a snapshot without a stream. */
export function findRowSecurity(captured: readonly ListedTable[]): Refusal[] {
  return captured.filter(({ hasRowSecurity }) => hasRowSecurity).map((table) => ({ kind: 'row-security', name: dotted(table), table }));
}

/** Words the refusals, with one problem for each kind. */
export function problemsOf(refusals: readonly Refusal[]): Problem[] {
  return Array.from(
    Map.groupBy(refusals, ({ kind }) => kind),
    ([kind, cases]) => {
      const { key, fact, advice } = KINDS[kind];
      return { key, message: `${fact(formatNames(cases.map(({ name }) => name)))} ${advice}` };
    },
  );
}

/** @throws ConnectorError with the words of the refusals, unless there are none. */
export function refuse(refusals: readonly Refusal[]): void {
  const messages = problemsOf(refusals).map(({ message }) => message);
  if (messages.length > 0) throw new ConnectorError(messages.join(' '));
}

function* findTableRefusals({ config, filters }: Database, publication: Publication, table: ListedTable): Generator<Refusal> {
  const route = routeOf(publication, table);
  const name = dotted(table);
  if (table.hasDeferrableKey && filters.key(table, table.columnNames).length === 0) yield { kind: 'deferrable', name, table };
  if (route === undefined) yield { kind: 'unpublished', name, table };
  else if (table.isPartitioned && !publication.isViaRoot) {
    // A partitioned table has no rows of its own.
    if (table.hasChildren) yield { kind: 'as-partitions', name, table };
  } else if (route.as !== table) yield { kind: 'as-root', name, table };
  else {
    const readsAllRows = takesSnapshots(config) && filters.snapshot(table) && !config['snapshot.select.statement.overrides'].includes(name);
    if (route.entry?.hasRowFilter && readsAllRows) yield { kind: 'row-filter', name, table };
    // The connector computes a generated column. It cannot do so for the key of a delete, which lacks the other columns.
    const generated = [...table.storedColumns, ...table.virtualColumns];
    const key = [...table.identityColumns, ...filters.key(table, table.columnNames)];
    for (const column of unsentColumnsOf(publication, table, route)) {
      const isComputed = generated.includes(column) && (table.hasFullIdentity || !key.includes(column));
      if (!isComputed && filters.column(table, column)) yield { kind: 'unsent-columns', name: `${name}.${column}`, table };
    }
  }
}
