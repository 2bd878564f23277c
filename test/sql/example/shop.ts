/** The database of examples/sql/shop, and the workers' variables that its script uses. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { root } from '../../../scripts/repository.ts';
import type { PostgresqlServer } from '../../connectors/postgresql-server.ts';
import { SEED } from '../../seeds.ts';
import type { OpenSearchServer } from './opensearch-server.ts';

export const SHOP = join(root, 'examples/sql/shop');
export const SLOWLY = { interval: 400, timeout: 120_000 };
export const SALES = `SELECT city, count(*)::int AS orders, sum(amount)::float8 AS revenue
  FROM orders JOIN customers ON customer_id = customers.id WHERE status <> 'cancelled' GROUP BY city`;

/** They take less time to create, and to move when a broker dies. */
export const FEW_COORDINATORS = { FLOTILLA_OFFSETS_TOPIC_NUM_PARTITIONS: '3', FLOTILLA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '3' };

export type Sales = { city: string; orders: number; revenue: number };

export async function createShop({ host, port, user, password }: PostgresqlServer): Promise<void> {
  const url = `postgresql://${user}:${password}@${host}:${port}/postgres`;
  const script = ['--command', `SELECT setseed(0.${SEED})`, '--file', join(SHOP, 'schema.sql')];
  await promisify(execFile)('psql', ['--no-psqlrc', '--set=ON_ERROR_STOP=1', ...script, url]);
}

/** Changes rows until it is disposed. */
export function startTraffic(database: PostgresqlServer): AsyncDisposable {
  let isWanted = true;
  const ended = (async () => {
    const client = await database.connect();
    await client.query(`SELECT setseed(-0.${SEED})`);
    while (isWanted) await client.query('CALL traffic(10, 0.02)');
    await client.end();
  })();
  return {
    [Symbol.asyncDispose]() {
      isWanted = false;
      return ended;
    },
  };
}

export function variablesOf({ host, port, password }: PostgresqlServer, search: OpenSearchServer) {
  return {
    SHOP_DB_HOST: host,
    SHOP_DB_PORT: String(port),
    SHOP_DB_PASSWORD: password,
    SHOP_SEARCH_URL: search.url,
    FLOTILLA_CONNECT_ALLOWED_VARIABLES: 'SHOP_*',
  };
}

/** Waits until the index equals what PostgreSQL computes now. */
export async function expectSameSales(database: PostgresqlServer, search: OpenSearchServer): Promise<void> {
  const rows = await database.query<Sales>(SALES);
  await expect.poll(() => search.documents<Sales>('sales'), SLOWLY).toEqual(Object.fromEntries(rows.map((row) => [row.city, row])));
}
