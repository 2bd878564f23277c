/** The server is the oracle of how its values compare. SQL gets the types and collations from the change events. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { answer } from '../../sql/pull/capture.ts';
import { World } from '../../sql/pull/world.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { setUp } from './capture.ts';

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start({});
});
afterAll(() => server.close());

/** Each type with some values. The first is also used as a literal. */
const TYPES: Record<string, readonly string[]> = {
  level: ['medium', 'high', 'low', 'a,b\\'],
  citext: ['Ab', 'aB', 'É', 'é', '_', 'b'],
  'char(3)': ['a', 'a\t', 'a b', 'B'],
  uuid: ['A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', '00000000-0000-0000-0000-00000000000f', 'f0000000-0000-0000-0000-000000000000'],
  inet: ['10.0.0.9/32', '10.0.0.10', '10.0.0.200/8', '10.0.0.0/7', '9.0.0.1', '::1', '::ffff:1.2.3.4/100', '0.0.0.0/0'],
  cidr: ['10.0.0.0/8', '10.0.0.0/16', '9.0.0.0/8', '2001:db8::/32'],
  macaddr: ['0800.2B01.0203', 'ff:00:00:00:00:00', '00:00:00:00:00:0a'],
  time: ['10:00:00.000001', '10:00', '24:00', '9:59:59.999999'],
  interval: ['1 day', '24:00:00', '24:00:00.000001', '-00:00:00.000001', '1 mon -30 days', '100 years'],
  varbit: ['10', '010', '1', '100'],
};

it('each type compares, sorts and groups as in the database, or is refused', async () => {
  const types = Object.entries(TYPES);
  const rows = Array.from({ length: 9 }, (_, id) => `(${id}, ${types.map(([, values]) => `'${values[id % values.length]}'`)}, 'a', 'a')`);
  const { start, sql, cluster, until } = await setUp(
    server,
    `CREATE EXTENSION citext; CREATE TYPE level AS ENUM ('low', 'a,b\\', 'medium', 'high');
     CREATE COLLATION blind (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
     CREATE TABLE t (id int PRIMARY KEY, ${types.map(([type], at) => `c${at} ${type}`)}, english text COLLATE "en-x-icu", blind text COLLATE blind);
     INSERT INTO t VALUES ${rows}`,
  );
  await start({ 'key.converter.schemas.enable': true, 'value.converter.schemas.enable': true });
  await sql('UPDATE t SET id = id');
  await until(async () => (await cluster.records('db.public.t')).length === 2 * rows.length);
  const world = new World();
  world.logs.set('t', [[]]);
  world.put('t', ...(await cluster.records('db.public.t')).map(({ key, value }) => ({ key: key!, value: value! })));

  const selects = types.flatMap(([, [literal]], at) => [
    `SELECT id AS n FROM t ORDER BY c${at}, id`,
    `SELECT min(id) AS n FROM t GROUP BY c${at} ORDER BY 1`,
    `SELECT count(*) AS n FROM t a JOIN t b USING (c${at})`,
    ...['=', '<', '>='].map((operator) => `SELECT id AS n FROM t WHERE c${at} ${operator} '${literal}' ORDER BY id`),
  ]);
  for (const select of [...selects, 'SELECT count(*) AS n FROM t GROUP BY english']) {
    const text = (await sql<{ n: unknown }>(select)).map(({ n }) => n).join(', ');
    expect.soft(await answer(world, select).catch(String), select).toMatchObject({ text, failed: 0 });
  }
  await expect(answer(world, 'SELECT max(english) FROM t')).rejects.toThrow('lacks the collation en');
  await expect(answer(world, 'SELECT 1 FROM t GROUP BY blind')).rejects.toThrow('lacks the collation und');
});

it('a real widens where it does in the database', async () => {
  const { start, sql, cluster, until } = await setUp(
    server,
    `CREATE TABLE t (id int PRIMARY KEY, r real, s real, d float8);
     INSERT INTO t VALUES (1, 0.1, 0.2, 0.1), (2, 0.7, 0.7, 0.7), (3, 0.5, 1.1, 0.5), (4, 1234567.9, 3, 1), (5, 1234567808, NULL, 2)`,
  );
  await start({ 'key.converter.schemas.enable': true, 'value.converter.schemas.enable': true });
  await until(async () => (await cluster.records('db.public.t')).length === 5);
  const world = new World();
  world.logs.set('t', [[]]);
  world.put('t', ...(await cluster.records('db.public.t')).map(({ key, value }) => ({ key: key!, value: value! })));

  const conditions = `r > 0.1 | r = 0.1 | r < 0.7 | r = '0.1' | r = s | r = d | r >= d | r IN (0.1) | r IN (0.1, 0.7) | r IN (d, 3)
    | r BETWEEN 0.1 AND 0.7 | r = 1234567808 | coalesce(r, 0) > 0.1 | -r < -0.1 | r IS DISTINCT FROM 0.1 | r IN (SELECT d FROM t)
    | r = ANY (ARRAY[0.1, 0.5]) | r IN (SELECT s FROM t)`;
  const values = `r | r::float8 | r::numeric | r::numeric(12, 2) | r::bigint | r * 2 | r + 0.1 | r + s | r / s | r * d | r + '0.2' | abs(r)
    | sqrt(r) | coalesce(s, 0) | coalesce(r, d) | greatest(r, s) | least(r, d) | CASE WHEN id < 3 THEN r ELSE d END
    | CASE WHEN id < 3 THEN r ELSE 0 END | sum(r) OVER (PARTITION BY id)`;
  const selects = [
    ...conditions.split('|').map((condition) => `SELECT id AS n FROM t WHERE ${condition} ORDER BY id`),
    ...values.split('|').map((value) => `SELECT ${value} AS n FROM t WHERE s > 0 ORDER BY id`),
    ...['min(r)', 'max(r)', 'sum(r)', 'avg(r)', 'sum(r) * 2', 'sum(r::float8)'].map((value) => `SELECT ${value} AS n FROM t WHERE id < 3`),
    'SELECT r AS n FROM t GROUP BY r HAVING min(r) > 0.1 ORDER BY r',
    'SELECT a.id AS n FROM t a JOIN t b ON a.r = b.d',
    'SELECT a.id AS n FROM t a JOIN t b ON a.r = b.s',
    'SELECT count(*) AS n FROM (SELECT r FROM t UNION SELECT d FROM t) u',
  ];
  for (const select of selects) {
    const expected = (await sql<{ n: unknown }>(select)).map(({ n }) => Number(n));
    const { text } = await answer(world, select);
    expect.soft(text === '' ? [] : text.split(', ').map(Number), select).toEqual(expected);
  }
});
