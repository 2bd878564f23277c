/** What follows the clock in persistent and push queries: unmatched rows, and the erasure of a key. */
import { expect, it } from 'vitest';
import { sleep, withWorkers } from './workers.ts';

it.each([1, 3])('a left join reports an unmatched row although its inputs are quiet (%i partitions)', (partitions) =>
  withWorkers(1, async (workers, cluster) => {
    const stream = (name: string) =>
      `CREATE STREAM ${name} (id INT KEY, n INT) WITH (KAFKA_TOPIC='${name}', FORMAT='JSON', PARTITIONS=${partitions});`;
    const select = 'SELECT o.id, o.n, p.n AS paid FROM orders o LEFT JOIN payments p WITHIN 5 SECONDS ON o.n = p.n';
    await workers.run(`${stream('orders')} ${stream('payments')} CREATE STREAM checked AS ${select};`);
    await workers.run('INSERT INTO orders VALUES (1, 1); INSERT INTO orders VALUES (2, 2);');
    await sleep(4_000);
    await workers.run('INSERT INTO payments VALUES (1, 1);');
    const records = await cluster.records('CHECKED', { count: 2, within: '1m' });
    expect(records.map(({ value }) => JSON.parse(value!).PAID).sort()).toEqual([1, null]);
    expect(await workers.rows(`${select} EMIT CHANGES LIMIT 2;`)).toEqual([
      [1, 1, 1],
      [2, 2, null],
    ]);
  }),
);

it('an erased key leaves a view, a view of it, a table and a lookup', () =>
  withWorkers(1, async (workers, cluster) => {
    const { admin } = await cluster.client();
    await admin.createTopic({ name: 'people', partitions: 1, configs: { 'cleanup.policy': 'compact' } });
    const script = `CREATE TABLE people (id STRING PRIMARY KEY, email STRING) WITH (KAFKA_TOPIC='people', VALUE_FORMAT='JSON');
      CREATE STREAM orders (id STRING KEY, n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);
      INSERT INTO people VALUES ('bob', 'bob@example.com');
      CREATE MATERIALIZED VIEW emails AS SELECT id, lower(email) AS email FROM people;
      CREATE MATERIALIZED VIEW last AS SELECT max(email) AS email FROM emails;
      CREATE TABLE copy AS SELECT * FROM people;
      CREATE STREAM joined AS SELECT o.id, n, email FROM orders o JOIN people p ON o.id = p.id;`;
    await workers.run(script);
    const holders = async () => {
      const names = (await admin.listTopics()).map(({ name }) => name).filter((name) => !/^__(consumer|transaction)/.test(name));
      const texts = await Promise.all(names.map(async (name) => JSON.stringify(await cluster.records(name))));
      return names.filter((_, at) => texts[at]!.includes('bob@example.com'));
    };
    await sleep(3_000);
    expect(await holders()).toEqual(expect.arrayContaining(['people', 'EMAILS', 'LAST', 'COPY']));
    await admin.alterTopicConfigs('people', { set: { 'max.compaction.lag.ms': '5000' } });
    await workers.run("DELETE FROM people WHERE id = 'bob';");
    await sleep(70_000);
    expect(await holders()).toEqual([]);
  }));
