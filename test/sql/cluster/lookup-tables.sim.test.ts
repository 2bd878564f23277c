/** A stream's backlog finds the rows that a table had when the query began. */
import { expect, it } from 'vitest';
import type { TestCluster } from '../../../src/testing/index.ts';
import { CapturedTopic } from '../views/captured-topic.ts';
import { EARLIEST, KSQLDB, sleep, withWorkers } from './workers.ts';

const sourcesWith = (partitions: number, key = 'id INT PRIMARY KEY') => `
  CREATE STREAM orders (n INT, person INT) WITH (KAFKA_TOPIC='orders', FORMAT='JSON', PARTITIONS=3);
  CREATE TABLE people (${key}, city STRING) WITH (KAFKA_TOPIC='people', FORMAT='JSON', PARTITIONS=${partitions});`;
const ago = (seconds: number) => Date.now() - 1_000 * seconds;
const order = (n: number, person: number, at: number) => `INSERT INTO orders (ROWTIME, n, person) VALUES (${at}, ${n}, ${person});`;
const person = (id: number, city: string, at: number) => `INSERT INTO people (ROWTIME, id, city) VALUES (${at}, ${id}, '${city}');`;

async function citiesOf(cluster: TestCluster, count: number): Promise<unknown[]> {
  const records = await cluster.records('JOINED', { count });
  expect(JSON.stringify(records)).not.toContain('__loaded');
  const rows = records.map(({ value }) => JSON.parse(value!));
  return rows.sort((a, b) => a.N - b.N).map(({ CITY }) => CITY);
}

it.each([
  ['a table', sourcesWith(2), 'people'],
  ["a table, with ksqlDB's rules", sourcesWith(2), 'people'],
  ['a table whose keys move', sourcesWith(3, 'id DOUBLE PRIMARY KEY'), 'people'],
  ['a subquery', sourcesWith(1), "(SELECT * FROM people WHERE city <> 'Bern')"],
  ['the result of a query that has just begun', sourcesWith(2), 'copy'],
])('in %s, and each version at its time', (name, sources, table) =>
  withWorkers(1, async (workers, cluster) => {
    await workers.run(sources + order(1, 1, ago(900)) + order(2, 2, ago(900)) + order(3, 2, ago(500)) + order(4, 2, ago(300)));
    await workers.run(person(1, 'Typo', ago(2)) + person(1, 'Oslo', ago(1)) + person(2, 'Lima', ago(600)) + person(2, 'Rome', ago(400)));
    const key = name.includes('move') ? 'CAST(person AS DOUBLE)' : 'person';
    const script = `${table === 'copy' ? 'CREATE TABLE copy AS SELECT * FROM people;' : ''}
      CREATE STREAM joined AS SELECT p.id, n, city FROM orders LEFT JOIN ${table} p ON ${key} = p.id;`;
    const isOfKsqldb = name.includes('ksqlDB');
    await workers.run(script, { settings: { ...EARLIEST, ...(isOfKsqldb && KSQLDB) } });
    expect(await citiesOf(cluster, 4)).toEqual(['Oslo', 'Rome', 'Lima', 'Rome']);

    // Later changes keep the order of time, also when they are a backlog themselves.
    const query = `CSAS_JOINED_${table === 'copy' ? 1 : 0}`;
    await workers.run(`PAUSE ${query}; ${order(5, 1, ago(0))} ${order(6, 3, ago(0))}`);
    await sleep(100);
    await workers.run(`${person(1, 'Kyiv', ago(0))} ${person(3, 'Baku', ago(0))} ${order(7, 1, ago(-1))} RESUME ${query};`);
    expect((await citiesOf(cluster, 7)).slice(4)).toEqual(['Oslo', null, 'Kyiv']);
    if (!isOfKsqldb) return;
    const versions = (await (await cluster.client()).admin.listTopics()).find(({ name }) => name.endsWith('-versions-changelog'))!;
    const stored = new Map((await cluster.records(versions.name)).map(({ key, value }) => [key!, value]));
    expect([...stored].filter(([key, value]) => value !== null && !key.startsWith('#'))).toEqual([]);
  }),
);

it('also in a push query, and TTL expires the result but not the table', () =>
  withWorkers(1, async (workers, cluster) => {
    await workers.run(sourcesWith(1) + order(1, 1, ago(900)) + person(1, 'Oslo', ago(0)));
    const select = 'SELECT city, COUNT(*) AS n FROM orders JOIN people ON person = id GROUP BY city';
    expect(await workers.rows(`${select} EMIT CHANGES LIMIT 1;`, { settings: EARLIEST })).toEqual([['Oslo', 1]]);
    await workers.run(`CREATE TABLE recent WITH (TTL='5 SECONDS') AS ${select}; ${order(2, 1, ago(0))}`);
    await cluster.until(async () => expect(await workers.rows('SELECT * FROM recent;')).toEqual([['Oslo', 1]]));
    await sleep(12_000);
    expect(await workers.rows('SELECT * FROM recent;')).toEqual([]);
    await workers.run(order(3, 1, ago(0)));
    await cluster.until(async () => expect(await workers.rows('SELECT * FROM recent;')).toEqual([['Oslo', 1]]));
  }));

it.each(['people', '(SELECT id, customer FROM people)'])("a late record finds a captured table's row of its own time in %s", (table) =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const people = new CapturedTopic(await cluster.client(), 'people');
      await people.upsert({ id: 1, customer: 'Oslo', amount: 0 });
      await workers.run(`CREATE STREAM orders (n INT, person INT) WITH (KAFKA_TOPIC='orders', FORMAT='JSON', PARTITIONS=3);
        CREATE STREAM joined AS SELECT person, n, customer AS city FROM orders LEFT JOIN ${table} p ON person = p.id;`);
      await sleep(5_000);
      await people.upsert({ id: 1, customer: 'Rome', amount: 0 });
      await workers.run(order(1, 1, ago(0)));
      await citiesOf(cluster, 1);
      await people.delete({ id: 1 });
      await workers.run(order(2, 1, ago(4)) + order(3, 1, ago(-2)));
      expect(await citiesOf(cluster, 3)).toEqual(['Rome', 'Oslo', null]);
    },
    { topics: [{ name: 'people', partitions: 2 }] },
  ),
);
