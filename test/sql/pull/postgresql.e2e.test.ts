import type pg from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { PostgresqlServer } from '../../connectors/postgresql-server.ts';
import { seeds, upTo } from '../../seeds.ts';
import { further, variants } from '../../variants.ts';
import { COLUMNS, Queries, randomRow, type Select, SOURCES } from './random-queries.ts';
import { KSQLDB, World } from './world.ts';

const QUERIES = 200;

let server: PostgresqlServer;
let client: pg.Client;

beforeAll(async () => {
  server = await PostgresqlServer.start({ jit: 'off' });
  client = await server.connect();
});

afterAll(async () => {
  await client?.end();
  await server?.close();
});

/** Gives both the same rows. PostgreSQL has the pseudo columns as real ones, and only the last row of each of the table's keys. */
async function fill(random: SeededRandom): Promise<World> {
  const world = Object.assign(new World(), { batchSize: 1 + random.below(8), isExact: random.chance(0.7) });
  // PostgreSQL's side of each query spells out ksqlDB's rules for nulls. test/sql/oracle compares the default rules.
  await world.run(KSQLDB);
  for (const name of SOURCES) {
    const columns = Object.entries(COLUMNS).map((column) => column.join(' '));
    const [kind, key] = name === 't' ? ['TABLE', 'PRIMARY KEY'] : ['STREAM', 'KEY'];
    const options = `KAFKA_TOPIC='${name}', VALUE_FORMAT='JSON', PARTITIONS=${1 + random.below(3)}`;
    await world.run(`CREATE ${kind} ${name} (${columns.with(0, `k INT ${key}`)}) WITH (${options});`);
    const theirs = [...columns, 'rowtime BIGINT', 'rowpartition INT', 'rowoffset BIGINT'].join().replace('DOUBLE', 'FLOAT8');
    const script = [`DROP TABLE IF EXISTS ${name}`, `CREATE TABLE ${name} (${theirs})`];
    const logs = world.logs.get(name) ?? [];
    for (const _ of upTo(4 + random.below(13))) {
      const row = [...randomRow(random), random.below(6)];
      const before = logs.map(({ length }) => length);
      await world.run(`INSERT INTO ${name} (${Object.keys(COLUMNS)}, ROWTIME) VALUES (${row});`);
      const partition = logs.findIndex(({ length }, at) => length !== before[at]);
      if (name === 't') script.push(`DELETE FROM t WHERE k = ${row[0]}`);
      script.push(`INSERT INTO ${name} VALUES (${[...row, partition, before[partition]]})`);
    }
    await client.query([...script, `ANALYZE ${name}`].join(';'));
  }
  const deletion = `DELETE FROM t WHERE i = ${random.below(3)};`;
  expect(await world.run(deletion)).toBe((await client.query(deletion)).rowCount);
  if (random.chance(0.5)) {
    const rows = await world.rows('SELECT ROWTIME, * FROM t');
    world.tables.set(
      'T',
      rows.map(([timestamp, ...row]) => ({ key: row[0] ?? null, row, timestamp: timestamp as number })),
    );
  }
  return world;
}

function linesOf(rows: readonly unknown[][], { kinds, isOrdered }: Select): string[] {
  const lines = rows.map((row) =>
    JSON.stringify(row.map((value, at) => (value === null || kinds[at] === 'string' ? value : Number(String(value))))),
  );
  return isOrdered ? lines : lines.sort();
}

test.each(seeds([1, ...variants(2, 3)], further(3)))('random queries give what PostgreSQL gives, seed %i', async (seed) => {
  const random = new SeededRandom(seed);
  const world = await fill(random);
  let withRows = 0;
  for (const _ of upTo(QUERIES)) {
    const select = new Queries(random).select(random.below(3));
    const [ours, theirs] = await Promise.all([
      world.query(select.ours).catch((cause) => Promise.reject(new Error(select.ours, { cause }))),
      client.query({ text: select.theirs, rowMode: 'array' }).catch((cause) => Promise.reject(new Error(select.theirs, { cause }))),
    ]);
    expect(linesOf(ours.rows, select), select.ours).toEqual(linesOf(theirs.rows, select));
    expect(ours.firstFailure, select.ours).toBeUndefined();
    withRows += Number(ours.rows.length > 0);
  }
  expect(withRows).toBeGreaterThan(QUERIES / 3);
});
