/** A pull query by key is planned once for its shape. The general path is the oracle: a statement before the query forces it. */
import { expect, it, vi } from 'vitest';
import { RIGHTS_MS } from '../../../src/admin/rights.ts';
import { KSQL_TYPE } from '../../../src/contracts/sql-http.ts';
import type { TestCluster } from '../../../src/testing/index.ts';
import { variants } from '../../variants.ts';
import { type Site, sleep, withSite } from './site.ts';

const TABLES = `
  CREATE STREAM s (name STRING, n INT, big BIGINT, x DOUBLE) WITH (KAFKA_TOPIC='s', FORMAT='JSON', PARTITIONS=1);
  INSERT INTO s VALUES ('a', 1, 1, 0.5), ('it''s', 2, 9007199254740993, 1.5), ('', 2147483647, 123456789012345, NULL), ('1', 0, 7, 2.5);
  CREATE TABLE names AS SELECT name, SUM(x) AS "x 1", COUNT(*) AS c FROM s GROUP BY name;
  CREATE TABLE pairs AS SELECT n, big, LATEST_BY_OFFSET(name) AS name FROM s GROUP BY n, big;`;
const NAMES = ["'a'", "'it''s'", "''", "'1'", "'none'", "'a'' OR ''1''=''1'", "'a'; SELECT 1; --'", "'\ud800'", "'a", '1', 'NULL'];
const PAIRS = [
  [1, 1],
  [0, '007'],
  [7, 0],
  [2, '9007199254740993'],
  [2, '9007199254740992'],
  [2147483647, 123456789012345],
  [2147483648, 1],
  [-1, 1],
  ['1.0', 1],
  ["'1'", 1],
];

async function fill(site: Site, cluster: TestCluster): Promise<void> {
  await site.ksql(TABLES);
  for (const table of ['names', 'pairs'])
    await cluster.until(async () => (await ask(site, `SELECT COUNT(*) FROM ${table};`)).includes('[4]'));
}

async function ask(site: Site, sql: string, line = 'POST /query-stream', accept = ''): Promise<string> {
  const { status, text } = await site.call(line, { sql, sessionVariables: { who: 'a' } }, { accept });
  return status === 200 ? text.replace(/(?<="queryId":")\w+/, 'ID') : String(status);
}

it('answers as the general path does, and plans only what is no plain lookup', () =>
  withSite(async (site, cluster) => {
    await fill(site, cluster);
    const planned = vi.spyOn(site.parts.engine, 'query');
    const byName = (template: string) => NAMES.map((name) => template.replace('?', name));
    const byPair = (template: string) => PAIRS.map(([n, big]) => template.replace('?n', `${n}`).replace('?b', `${big}`));
    const lookups = [
      byName('SELECT * FROM names WHERE name = ?;'),
      byName('select c AS n2, ROWTIME, t.name from names t where ? = t.name'),
      byPair('SELECT * FROM pairs WHERE n = ?n AND big = ?b;'),
      byPair('SELECT name FROM pairs WHERE big = ?b AND ?n = n;'),
    ];
    const others = [
      byName('SELECT c + 1 FROM names WHERE name = ?;'),
      byName('SELECT "x 1" FROM names WHERE name = ?;'),
      byName("SELECT * FROM names /* it's */ WHERE name = ?;"),
      byName('SELECT * FROM names WHERE name = ? AND c > 1;'),
      byName('SELECT * FROM names WHERE name = ? AND FALSE;'),
      byName('SELECT * FROM names WHERE name <> ?;'),
      byName('SELECT * FROM names WHERE name = ? LIMIT 0;'),
      byName('SELECT ROWOFFSET FROM names WHERE name = ?;'),
      byName('SELECT * FROM pairs WHERE name = ?;'),
      byName('SELECT name FROM s WHERE name = ?;'),
      byPair('SELECT * FROM pairs WHERE n = ?n OR big = ?b;'),
      byPair('SELECT * FROM pairs WHERE n = ?n AND n = ?b;'),
      // biome-ignore lint/suspicious/noTemplateCurlyInString: it is a variable of SQL.
      ["SELECT * FROM names WHERE name = '${who}';"],
    ];
    for (const statements of [...lookups, ...others]) {
      for (const [line, accept] of [
        ['POST /query-stream'],
        ...variants(['POST /query-stream', 'application/json']),
        ['POST /query', KSQL_TYPE],
      ])
        for (const sql of statements)
          expect(await ask(site, sql, line, accept), sql).toBe(await ask(site, `DEFINE v = '';${sql}`, line, accept));
      await ask(site, statements[0]!);
      planned.mockClear();
      await ask(site, statements[0]!);
      expect(planned.mock.calls.length, statements[0]).toBe(lookups.includes(statements) ? 0 : 1);
    }
  }));

it('follows the table and the catalog, counts each lookup, and asks for the rights again', () =>
  withSite(async (site, cluster) => {
    await fill(site, cluster);
    const { engine, client } = site.parts;
    const sql = "SELECT * FROM names WHERE name = 'a';";
    await ask(site, sql);
    const { queries, rowsReturned } = engine.metrics.totals;
    expect(await ask(site, sql)).toContain('["a",0.5,1]');
    expect(engine.metrics).toMatchObject({ open: { pull: 0 }, totals: { queries: queries + 1, rowsReturned: rowsReturned + 1 } });

    await site.ksql("INSERT INTO s (name, x) VALUES ('a', 1);");
    await cluster.until(async () => (await ask(site, sql)).includes('["a",1.5,2]'));
    await site.ksql('DROP TABLE names DELETE TOPIC;');
    expect(await ask(site, sql)).toBe('400');
    await site.ksql('CREATE TABLE names AS SELECT name, MAX(n) AS most FROM s GROUP BY name;');
    await cluster.until(async () => (await ask(site, sql)).includes('["a",1]'));

    vi.spyOn(client.admin.acls, 'check').mockResolvedValue({ allowed: false, reason: 'no-acl' });
    await sleep(RIGHTS_MS);
    expect(await ask(site, sql)).toBe('403');
  }));

it('counts lookups against the limit of open queries', () =>
  withSite(
    async (site, cluster) => {
      await fill(site, cluster);
      const sql = "SELECT c FROM names WHERE name = 'a';";
      await ask(site, sql);
      const answers = await Promise.all([1, 2, 3].map(() => ask(site, sql)));
      expect(answers.map((text) => text.split('\n').at(-2) ?? text)).toEqual(['[1]', '[1]', '429']);
    },
    { openQueries: 2 },
  ));
