/** Aggregates with DISTINCT store their values one by one. */
import { expect, test } from 'vitest';
import type { Plan } from '../../../src/sql/ksql/plan/steps.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { KSQLDB } from '../pull/world.ts';
import { entriesAfter, planIn, resume, type Snapshot } from '../stored/snapshots.ts';
import { type Input, json, outcome } from './run.ts';

type Stores = Snapshot['stores'];

const below = (count: number) => [...new Array(count).keys()];
const planOf = async (statement: string) => planIn(await entriesAfter(statement));
const visit = (n: number, timestamp = 0) => ['a', '1', JSON.stringify({ n, s: `${'long '.repeat(n % 50)}${n}` }), timestamp] as const;
const CALLS = 'COUNT(DISTINCT s) AS c, SUM(DISTINCT n) FILTER (WHERE n > 0) AS t';
const entriesIn = (stores: Stores, prefix: RegExp) => stores['aggregate-1']!.filter(([key]) => prefix.test(key));
const expected = (values: readonly number[]) => ({ C: new Set(values).size, T: [...new Set(values)].reduce((a, b) => a + b, 0) });

async function run(plan: Plan, inputs: Snapshot['inputs'], stores: Stores = {}) {
  const after = await resume({ plan, stores, inputs });
  const values = after.outputs.map((output) => JSON.parse(output.split(' ')[1]!));
  return { ...after, values, last: values.at(-1), members: entriesIn(after.stores, /^[de]/).length };
}

test("a group's record does not grow with its values, and they survive a restart", async () => {
  const plan = await planOf(`CREATE TABLE o AS SELECT k, ${CALLS} FROM a GROUP BY k;`);
  const first = await run(
    plan,
    below(300).map((n) => visit(n)),
  );
  expect(Math.max(...entriesIn(first.stores, /^/).map(([key, value]) => key.length + value.length))).toBeLessThan(200);
  const second = await run(
    plan,
    below(300).map((n) => visit(n + 200)),
    first.stores,
  );
  expect(second.last).toEqual(expected(below(500)));
});

test.for([
  ['AS', 'WINDOW TUMBLING (SIZE 1 SECOND, GRACE PERIOD 0 SECONDS)'],
  ['AS', 'WINDOW HOPPING (SIZE 1 SECOND, ADVANCE BY 500 MILLISECONDS, GRACE PERIOD 0 SECONDS)'],
  ['AS', 'WINDOW SESSION (1 SECOND, GRACE PERIOD 0 SECONDS)'],
  ["WITH (TTL = '1 SECOND') AS", ''],
])('the values leave the store when their group expires: %s %s', async ([head, window]) => {
  const plan = await planOf(`CREATE TABLE o ${head} SELECT k, ${CALLS} FROM a ${window} GROUP BY k;`);
  const filled = await run(
    plan,
    below(700).map((n) => visit(n % 600, 1_000)),
  );
  expect(filled.last).toEqual(expected(below(600)));
  expect(filled.members).toBeGreaterThan(2_000);
  const later = await run(plan, [visit(7, 60_000)], filled.stores);
  expect([later.last, later.members]).toEqual([expected([7]), 0]);
});

test('sessions that merge count their shared values once, and keep the order of arrival', async () => {
  const plan = await planOf(`CREATE TABLE o AS SELECT k, ${CALLS}, COLLECT_LIST(DISTINCT n) AS l
    FROM a WINDOW SESSION (1 SECOND, GRACE PERIOD 10 SECONDS) GROUP BY k;`);
  const inputs = [...below(40).map((n) => visit(n, 1_000)), ...below(70).map((n) => visit(n + 30, 3_000)), visit(5, 2_000)];
  const merged = await run(plan, inputs);
  expect(merged.last).toEqual({ ...expected(below(100)), L: below(100) });
  expect((await run(plan, [visit(7, 60_000)], merged.stores)).members).toBe(0);
});

test("the values follow a table's updates and deletes", async () => {
  const plan = await planOf(`CREATE TABLE o AS SELECT ${CALLS} FROM t;`);
  const random = new SeededRandom(1);
  const changes = below(600).map(() => [random.below(120), random.below(8) === 0 ? null : random.below(90)] as const);
  const recordOf = ([id, n]: (typeof changes)[number]) => ['t', String(id), n === null ? null : visit(n)[2], 0] as const;
  const changed = await run(plan, changes.map(recordOf));
  expect(changed.last).toEqual(expected([...new Map(changes).values()].filter((n) => n !== null)));
  expect(changed.members).toBeGreaterThan(50);
  const emptied = await run(
    plan,
    below(120).map((id) => recordOf([id, null])),
    changed.stores,
  );
  expect([emptied.last, emptied.members]).toEqual([{ C: 0, T: null }, 0]);
});

test('a row on which another aggregate fails leaves no value behind', async () => {
  const script = `CREATE STREAM s (k INT KEY, n INT, d DECIMAL(2, 0)) ${json('s')};
    CREATE TABLE out WITH (DEAD_LETTER_TOPIC = 'dead') AS SELECT k, COUNT(DISTINCT n) AS c, SUM(d) AS d FROM s GROUP BY k;`;
  const inputs = below(50).flatMap((n): Input[] => [
    ['s', 1, { n, d: 1 }],
    ['s', 1, { n: n + 1, d: 99 }],
  ]);
  expect((await outcome(script, inputs)).outputs.at(-1)?.value).toEqual({ C: 50, D: 50 });
});

test('a large group of an earlier release moves to the store with its next row', async () => {
  const plan = await planOf(`${KSQLDB} CREATE TABLE o AS SELECT k, COUNT(DISTINCT n) AS c FROM a GROUP BY k;`);
  const released = JSON.stringify([[below(100).map((n) => [n, n + 1]), below(100).map(() => 1), 100]]);
  const { values, members } = await run(plan, [visit(99), visit(100), visit(0)], { 'aggregate-1': [['t1', `0:${released}`]] });
  expect([values, members]).toEqual([[{ C: 100 }, { C: 101 }, { C: 101 }], 101]);
});
