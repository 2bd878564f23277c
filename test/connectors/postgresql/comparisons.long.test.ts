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
