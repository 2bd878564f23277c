/**
 * PostgreSQL refuses UPDATE and DELETE on a published table without a replica identity. So a connector that manages its publication gives
 * such a table REPLICA IDENTITY FULL, and the application's statements keep working.
 */

import { dotted } from '../../common/debezium/filters.ts';
import type { Database, ListedTable } from '../catalog.ts';
import { qualified } from '../connection.ts';
import { runBriefly } from './locks.ts';
import { managesPublication, obstacleOf, type Publication, routeOf } from './publication.ts';

/** Whether the connector must and may give a table REPLICA IDENTITY FULL. It leaves a user's REPLICA IDENTITY NOTHING alone. */
function needsFullIdentity(database: Database, publication: Publication, table: ListedTable): boolean {
  const { filters, server } = database;
  if (table.hasFullIdentity || table.identityColumns.length > 0 || !table.mayGetIdentity) return false;
  if (!managesPublication(database) || !(publication.operations.u || publication.operations.d)) return false;
  const isWanted = filters.signals(table) || [table, ...table.ancestors].some(filters.table);
  if (!isWanted || routeOf(publication, table) === undefined) return false;
  return obstacleOf(publication, { ...table, hasFullIdentity: true }, server) === undefined;
}

/** Returns why PostgreSQL refuses UPDATE or DELETE on a table, if it does so even after {@link setFullIdentities}. */
export function lastingObstacleOf(database: Database, publication: Publication, table: ListedTable) {
  return needsFullIdentity(database, publication, table) ? undefined : obstacleOf(publication, table, database.server);
}

/**
 * Gives REPLICA IDENTITY FULL to those of `tables` that need it under a publication, which may be a planned one.
 * @throws OutageError if a table is in use for too long
 */
export async function setFullIdentities(database: Database, publication: Publication, tables: readonly ListedTable[]): Promise<void> {
  for (const table of tables) {
    if (!needsFullIdentity(database, publication, table)) continue;
    const alter = `ALTER TABLE ONLY ${qualified(table)} REPLICA IDENTITY FULL`;
    await runBriefly(database.sql, `give ${dotted(table)} a replica identity`, [alter]);
  }
}
