/** An upgrade never changes what a persistent query computes. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Catalog } from '../../../src/sql/catalog/catalog.ts';
import { PLAN_VERSION } from '../../../src/sql/ksql/plan/steps.ts';
import { worldOf } from '../oracle/oracle.ts';
import { entriesAfter, planIn, resume, type Snapshot } from './snapshots.ts';

const snapshots = readdirSync(import.meta.dirname)
  .filter((name) => name.endsWith('.ndjson'))
  .sort()
  .flatMap((name) =>
    readFileSync(join(import.meta.dirname, name), 'utf8')
      .trim()
      .split('\n'),
  )
  .map((line): Snapshot => JSON.parse(line));

test.for(snapshots)('$statement goes on from its stored plan and state', async (snapshot) => {
  // A view promises the order of each key's records. That among its keys is tested with its topic.
  const ordered = (outputs: readonly string[]) =>
    snapshot.plan.view === undefined ? outputs : Map.groupBy(outputs, (line) => line.split(' ')[0]);
  expect(ordered((await resume(snapshot)).outputs)).toEqual(ordered(snapshot.outputs));
  // Without the state it would write something else.
  if (Object.keys(snapshot.stores).length > 0)
    expect(ordered((await resume({ ...snapshot, stores: {} })).outputs)).not.toEqual(ordered(snapshot.outputs));
});

test('a plan of a later release is refused', async () => {
  const [snapshot] = snapshots as [Snapshot];
  await expect(resume({ ...snapshot, plan: { ...snapshot.plan, version: 1_000 } })).rejects.toThrow(/Upgrade this worker/);
});

test('a new plan has the newest version, which older workers refuse', async () => {
  expect(planIn(await entriesAfter('CREATE STREAM o AS SELECT * FROM a;')).version).toBe(PLAN_VERSION);
});

test('a query that is replaced keeps its rules', async () => {
  const { statement, plan } = snapshots.find((each) => each.plan.version === 1 && each.statement.includes('JSON_RECORDS'))!;
  const entries = await entriesAfter(`SET 'flotilla.sql.dialect' = 'ksqldb'; ${statement}`);
  const replaced = async () => planIn(await entriesAfter(statement.replace('CREATE', 'CREATE OR REPLACE'), entries));
  expect(await replaced()).toMatchObject({ rules: 2 });
  for (const [key, entry] of entries) if ('query' in entry) entries.set(key, { ...entry, query: { ...entry.query, plan } });
  expect((await replaced()).rules).toBeUndefined();
});

test.each(['actualTopic', 'topicWithNullKey'])('a source whose topic an earlier release stored in %s has that topic', async (field) => {
  const entries = await entriesAfter('CREATE STREAM o AS SELECT * FROM a;');
  const { source } = entries.get('source/O');
  entries.set('source/O', { version: 1, source: { ...source, topic: '__flotilla_upgrade_this_worker', [field]: source.topic } });
  expect(new Catalog(entries).sources.get('O')).toEqual(source);
});

test("a query of version 2 that is replaced keeps its order of texts and its topic's keys", async () => {
  const { statement, plan } = snapshots.find((each) => each.plan.version === 2 && each.statement.includes('COUNT(DISTINCT s)'))!;
  const ordered = statement.replace('MAX(d)', 'MAX(s)');
  const older = JSON.stringify([...(await entriesAfter(ordered))], (name, value) => {
    if (name === 'hasNullKey') return undefined;
    if (name === 'plan') return { ...value, version: plan.version };
    return value?.type?.collation === undefined ? value : value.args[0];
  });
  const replaced = planIn(await entriesAfter(ordered.replace('CREATE', 'CREATE OR REPLACE'), JSON.parse(older)));
  expect(JSON.stringify(replaced)).not.toMatch(/collation|hasNullKey/);
});

test("jsonb's keys sort by code points, except in a group's key and in a plan that was stored without that order", async () => {
  const statement = `CREATE OR REPLACE TABLE o WITH (KEY_FORMAT = 'JSON') AS SELECT s::jsonb AS j, MAX(s::jsonb::text), MAX(s::jsonb->>0),
    MAX(JSONB_PRETTY(s::jsonb)), MAX(JSONB_EXTRACT_PATH_TEXT(s::jsonb, '0')), BOOL_OR(s::jsonb < '[{"😀":2,"Ａa":1}]') FROM raw GROUP BY 1;`;
  const written = async (entries: Parameters<typeof planIn>[0]) => {
    const value = JSON.stringify({ s: '[{"Ａa":2,"😀":1}]' });
    const [output = ''] = (await resume({ plan: planIn(entries), stores: {}, inputs: [['raw', '', value, 0]] })).outputs;
    const key = Buffer.from(output.slice(0, output.indexOf(' ')), 'base64');
    return `${key}${output}`.match(/😀|Ａ|true|false/gu)?.join('');
  };
  const entries = await entriesAfter(statement);
  expect(await written(entries)).toBe(`😀Ａ${'Ａ😀'.repeat(4)}false`);
  const older = JSON.parse(JSON.stringify([...entries], (name, value) => (name === 'jsonKeyOrder' ? undefined : value)));
  for (const each of [older, await entriesAfter(statement, older)]) expect(await written(each)).toBe(`${'😀Ａ'.repeat(5)}true`);
});

test('a query that is replaced keeps the conversions that its state or its columns have', async () => {
  const counting = (time: string) =>
    `CREATE OR REPLACE TABLE o AS SELECT n, COUNT(*) FILTER (WHERE ${time} > DATE_TRUNC('day', created)) FROM raw GROUP BY n;`;
  const stored = await entriesAfter(counting('created::timestamptz'));
  expect(planIn(await entriesAfter(counting('created'), stored)).root).toEqual(planIn(stored).root);

  const world = worldOf([{ name: 'raw', columns: '', documents: ['{"buyer": {"home": {"city": "Oslo"}}}'] }]);
  await world.run(`CREATE STREAM copy AS SELECT * FROM raw; CREATE STREAM o AS SELECT buyer.home FROM copy;
    CREATE OR REPLACE STREAM o AS SELECT buyer->'home' AS home FROM copy;`);
  expect(world.context.catalog.sources.get('O')?.columns).toMatchObject([{ type: { kind: 'STRUCT' } }]);
});
