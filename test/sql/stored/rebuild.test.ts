/** Which stored queries health advises to rebuild. `test/upgrade/streams.long.test.ts` follows that advice on a cluster. */
import { expect, test } from 'vitest';
import { Catalog, type PersistentQuery } from '../../../src/sql/catalog/catalog.ts';
import { rebuildAdviceOf } from '../../../src/sql/statements/rebuild.ts';
import { KSQLDB } from '../pull/world.ts';
import { entriesAfter, planIn } from './snapshots.ts';

const SUMS = 'CREATE TABLE o AS SELECT n, SUM(x) FROM t GROUP BY n;';
const LEFT_JOIN = 'CREATE STREAM o AS SELECT a.k, b.n FROM a LEFT JOIN b WITHIN 1 HOUR ON a.k = b.k;';
const LOOKUP = 'CREATE STREAM o AS SELECT a.k, t.n FROM a JOIN t ON a.k = t.k;';
const DAILY = 'CREATE TABLE o AS SELECT k, COUNT(*) FROM a WINDOW TUMBLING (SIZE 24 HOURS) GROUP BY k;';

async function queryOf(script: string): Promise<PersistentQuery> {
  return [...new Catalog(await entriesAfter(script)).queries.values()][0]!;
}

test.for([SUMS, LEFT_JOIN, LOOKUP, DAILY])('a new %s needs no rebuild in either dialect', async (statement) => {
  for (const script of [statement, KSQLDB + statement]) expect(rebuildAdviceOf(await queryOf(script))).toBeUndefined();
});

test.for([
  [LEFT_JOIN, /older than itself.*unmatched/],
  [LOOKUP, /newer row/],
  [DAILY, /no grace/],
] as const)("%s with ksqlDB's times in PostgreSQL's dialect is rebuilt by its script", async ([statement, cause]) => {
  const query = await queryOf(KSQLDB + statement);
  const settings = { 'flotilla.sql.dialect': 'postgresql', 'flotilla.quiet.after.ms': '-1' };
  const advice = rebuildAdviceOf({ ...query, plan: { ...query.plan, version: 4, dialect: 'postgresql', settings } });
  expect(advice?.cause).toMatch(cause);
  const rebuilt = await queryOf(advice!.script!.replace(/^DROP .*?;/, ''));
  expect([rebuilt.plan.settings, rebuildAdviceOf(rebuilt)]).toEqual([{ 'flotilla.quiet.after.ms': '-1' }, undefined]);
});

test('a query with rounded sums is rebuilt in the dialect that its author chose', async () => {
  const query = await queryOf(KSQLDB + SUMS);
  const rounded = JSON.parse(JSON.stringify(query, (name, value) => (name === 'isExact' ? undefined : value)));
  const { cause, script } = rebuildAdviceOf(rounded)!;
  expect(cause).toMatch(/^Its sums keep rounding errors/);
  expect(planIn(await entriesAfter(script!.replace('DROP TABLE O;', ''))).root).toEqual(query.plan.root);
});

test('a script that health would show in part is left out', async () => {
  for (const text of ['x'.repeat(1_000), 'two\nlines']) {
    const query = await queryOf(`${KSQLDB} CREATE STREAM o AS SELECT * FROM a WHERE s = '${text}';`);
    const advice = rebuildAdviceOf({ ...query, plan: { ...query.plan, settings: {} } });
    expect(advice).toMatchObject({ script: undefined, steps: expect.stringContaining('DROP STREAM O DELETE TOPIC;') });
  }
});

test.for([
  [DAILY.replace(';', ' EMIT FINAL;'), 'GRACE PERIOD'],
  ['CREATE TABLE o AS SELECT COUNT(*) FROM a WHERE ROWTIME > UNIX_TIMESTAMP() - 1000;', 'CREATE MATERIALIZED VIEW'],
] as const)('%s would be refused after its DROP, so the advice says what to change', async ([statement, change]) => {
  await expect(queryOf(statement)).rejects.toThrow(change);
  const query = await queryOf(KSQLDB + statement);
  const advice = rebuildAdviceOf({ ...query, plan: { ...query.plan, settings: {} } });
  expect(advice).toMatchObject({ script: undefined, steps: expect.stringContaining(change) });
});
