/** Finds the application's statements that a user's own publication makes fail, and the names in the configuration that match nothing. */

import type { Problem } from 'flotilla/connect';
import { dotted } from '../../common/debezium/filters.ts';
import { signalTableOf } from '../../common/debezium/incremental/keys.ts';
import { formatNames } from '../../common/names.ts';
import type { Database, ListedTable } from '../catalog.ts';
import { lastingObstacleOf } from './identity.ts';
import { type Publication, routeOf } from './publication.ts';

const NO_TABLES = 'No table matches the include and exclude lists. A table is matched as schema.table, such as public.orders.';
export const IDENTITY_ADVICE = 'A published table needs a primary key, or REPLICA IDENTITY FULL with all its columns published.';
const MAX_LOGGED = 20;

/**
 * A problem with the publication that the user must know of. Validation shows it at its configuration key, and a running task shows it as a
 * warning.
 */
interface Finding extends Problem {
  /** Identifies the kind of finding, and serves as the id of its warning. */
  readonly id: string;
  /** The log event to write for the finding, if its kind has one. */
  readonly logged?: { readonly event: string; readonly fields: Readonly<Record<string, string | number>> };
}

/** One kind of problem with a publication: the configuration key that it concerns, its log event, and the wording of its warning. */
interface FindingKind {
  readonly key: string;
  readonly event?: string;
  /** States the problem. `names` lists the affected tables or patterns. */
  fact(names: string): string;
  readonly advice: string;
}

/** The kinds of findings, most serious first. */
const KINDS = {
  'no-identity': {
    key: 'publication.autocreate.mode',
    event: 'postgresql.table-without-key',
    fact: (names) => `There is no key or replica identity in ${names}.`,
    advice:
      'PostgreSQL refuses UPDATE and DELETE on a published table without a key. Add a primary key, set REPLICA IDENTITY FULL, ' +
      'or take the table out of the publication.',
  },
  'unsent-identity': {
    key: 'publication.name',
    fact: (names) => `PostgreSQL refuses UPDATE and DELETE on ${names}, because the replica identity has an unpublished column.`,
    advice: "Change the identity or the column list, or set the publication's publish_generated_columns = stored.",
  },
  signals: {
    key: 'signal.data.collection',
    fact: (names) => `No signals arrive from ${names}, because that table does not exist or its inserts are not published.`,
    advice:
      'Create it with the columns id, type and data, and add it to the publication. With publication.autocreate.mode=filtered, restart the task.',
  },
  unmatched: {
    key: 'table.include.list',
    fact: (names) => `No table matches ${names} in table.include.list.`,
    advice: 'A table is matched as schema.table. Views and foreign tables have no changes.',
  },
} satisfies Record<string, FindingKind>;

/** The ids that a finding can have. */
export const PUBLICATION_FINDINGS = ['no-tables', ...Object.keys(KINDS)];

/** One occurrence of a problem with the publication: its kind, and the name of what it affects, such as a table. */
type FindingCase = readonly [kind: keyof typeof KINDS, name: string];

/** Returns what the user should know about a publication, with one finding for each kind. `tables` are all tables of the database. */
export function publicationFindings(database: Database, publication: Publication, tables: readonly ListedTable[]) {
  const cases = Map.groupBy(findCases(database, publication, tables), ([kind]): string => kind);
  const findings = Object.entries<FindingKind>(KINDS).flatMap(([id, { key, event, fact, advice }]): Finding[] => {
    const names = cases.get(id)?.map(([, name]) => name);
    if (names === undefined) return [];
    const fields = { count: names.length, tables: names.slice(0, MAX_LOGGED).join(', '), advice };
    return [{ id, key, message: `${fact(formatNames(names))} ${advice}`, ...(event && { logged: { event, fields } }) }];
  });
  if (tables.some(database.filters.table)) return findings;
  const logged = { event: 'postgresql.no-tables', fields: { reason: NO_TABLES } };
  return [{ id: 'no-tables', key: 'table.include.list', message: NO_TABLES, logged }, ...findings];
}

function* findCases(database: Database, publication: Publication, tables: readonly ListedTable[]): Generator<FindingCase> {
  const { config, filters } = database;
  for (const table of tables) {
    const obstacle = lastingObstacleOf(database, publication, table);
    if (obstacle !== undefined) yield [obstacle, dotted(table)];
  }
  const signalTable = signalTableOf(config);
  const hasSignals =
    publication.operations.c && tables.some((table) => filters.signals(table) && routeOf(publication, table)?.as === table);
  if (signalTable !== undefined && !hasSignals) yield ['signals', signalTable];
  if (tables.some(filters.table)) for (const pattern of filters.unmatched(tables)) yield ['unmatched', pattern];
}
