/** Random migrations and writes against a real PostgreSQL, with kills. With the automatic resync, each topic ends equal to its table. */
import { afterAll, beforeAll, test } from 'vitest';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';
import { crash } from '../debezium/copies.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { AUTOMATIC, setUpResyncs } from './resyncing.ts';

const TABLES = ['a', 'b', 'c'];
const COLUMNS = ['x', 'y', 'z'];
const LABELS = ['p', 'q', 'r', 's'];
const STEPS = 120;
/**
 * The errors of a statement that does not fit the schema of the moment: a missing, duplicate or dependent object, a wrong type or value, a
 * duplicate key, or a deadlock with the connector's read.
 */
const MISFIT = /^(?:42(?!601)|22|23|2B|0A|55|40P01)/;

const create = (name: string) => `CREATE TABLE ${name} (id int PRIMARY KEY, k int NOT NULL, feel mood, x int)`;
const fill = (name: string, from: number) =>
  `INSERT INTO ${name} (id, k, feel) SELECT i, i % 7, enum_first(NULL::mood) FROM generate_series(${from}, ${from + 15}) i
   WHERE NOT EXISTS (SELECT FROM ${name} WHERE id = i)`;

function randomWrite(random: SeededRandom): string {
  const table = random.pick(TABLES);
  const some = `id % 5 = ${random.below(5)}`;
  return random.pick([
    fill(table, random.below(60)),
    `UPDATE ${table} SET ${random.pick(COLUMNS)} = ${random.below(100)} WHERE ${some}`,
    `UPDATE ${table} SET feel = '${random.pick(LABELS)}', k = k + 1 WHERE ${some}`,
    `DELETE FROM ${table} WHERE ${some}`,
  ]);
}

function randomMigration(random: SeededRandom, step: number): string {
  const table = random.pick(TABLES);
  const column = random.pick(COLUMNS);
  const alter = `ALTER TABLE ${table}`;
  const shadow = `_shadow${step}`;
  return random.pick([
    `${alter} ADD ${column} int`,
    `${alter} ADD ${column} int DEFAULT ${step}`,
    `${alter} ADD ${column} int GENERATED ALWAYS AS (k + ${step}) STORED`,
    `${alter} DROP ${column}`,
    `${alter} RENAME ${column} TO ${random.pick(COLUMNS)}`,
    `${alter} ALTER ${column} TYPE ${random.pick(['int', 'bigint', 'text'])} USING ${column}::int + 1`,
    `${alter} ALTER id TYPE int USING id + 3`,
    `DO $$ BEGIN EXECUTE '${alter} DROP CONSTRAINT ' || (SELECT conname FROM pg_constraint WHERE conrelid = '${table}'::regclass AND contype = 'p'); END $$;
     ${alter} ADD PRIMARY KEY (${random.pick(['id', 'id, k', 'k, id'])})`,
    `${alter} REPLICA IDENTITY ${random.pick(['FULL', 'DEFAULT'])}`,
    `ALTER TYPE mood RENAME VALUE '${random.pick(LABELS)}' TO '${random.pick(LABELS)}'`,
    `ALTER TYPE mood ADD VALUE '${random.pick(LABELS)}'`,
    `TRUNCATE ${table}`,
    `VACUUM FULL ${table}`,
    `DROP TABLE ${table}`,
    `${create(table)}; ${fill(table, 0)}`,
    `${create(shadow)}; ${fill(shadow, random.below(60))}; ${alter} RENAME TO _old${step}; ALTER TABLE ${shadow} RENAME TO ${table}`,
    `${alter} RENAME TO ${shadow}; ALTER TABLE ${random.pick(TABLES)} RENAME TO ${table}; ALTER TABLE ${shadow} RENAME TO ${random.pick(TABLES)}`,
    `ALTER PUBLICATION dbz_publication DROP TABLE ${table}`,
  ]);
}

let server: PostgresqlServer;
beforeAll(async () => {
  // Earlier versions do not send generated columns.
  server = await PostgresqlServer.start({}, 18);
});
afterAll(() => server.close());

test.each(seeds([1, 2], 2))('each topic ends equal to its table (seed %d)', async (seed) => {
  const random = new SeededRandom(seed);
  const tables = TABLES.map((name) => `${create(name)}; ${fill(name, 0)};`);
  const setup = `CREATE TYPE mood AS ENUM ('p', 'q'); ${tables.join('')}`;
  const { connect, cluster, start, sql, expectEqual } = await setUpResyncs(server, setup);
  await start({
    ...AUTOMATIC,
    'publication.autocreate.mode': seed % 2 === 0 ? 'filtered' : 'all_tables',
    'table.exclude.list': 'public._.*',
    'incremental.snapshot.chunk.size': 8,
  });
  let step = 0;
  const act = async () => {
    step++;
    await sql(random.chance(0.4) ? randomMigration(random, step) : randomWrite(random)).catch((error) => {
      if (!MISFIT.test(error.code)) throw error;
    });
  };
  const actSeveralTimes = async () => {
    for (let left = random.below(12); left > 0; left--) await act();
  };
  while (step < STEPS) {
    await act();
    if (random.chance(0.05)) await crash(connect, actSeveralTimes);
    else if (random.chance(0.08)) await expectEqual(...TABLES);
    else await cluster.clock.advance(random.below(200));
  }
  await expectEqual(...TABLES);
});
