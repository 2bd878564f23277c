/** Keys that a topic's bytes cannot tell: null, and one time in two spellings. */
import { expect, it } from 'vitest';
import { callOf, EARLIEST, LATEST, rowsOf, sleep, withWorkers } from './workers.ts';

it('every kind of query on a topic has the group of null, and a table stops if its topic cannot hold it', () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await client.admin.createTopic({ name: 'orders', partitions: 3 });
    const producer = client.producer();
    await Promise.all(['ada', null, null].map((key, partition) => producer.send('orders', { key, value: '{"amount":1.5}', partition })));
    const select = 'SELECT ROWKEY, SUM(amount) AS total FROM orders GROUP BY ROWKEY';
    const totals = async (query: string) => Object.fromEntries(await workers.rows(query, { settings: EARLIEST }));
    await workers.run(`CREATE TABLE totals AS ${select};`);
    await workers.run('CREATE TABLE lengths AS SELECT LENGTH(ROWKEY) AS k, COUNT(*) AS n FROM orders GROUP BY 1;');
    await workers.run('CREATE TABLE copy AS SELECT * FROM totals;');
    await workers.run("CREATE TABLE raw AS SELECT TO_BYTES(ROWKEY, 'utf8') AS k, COUNT(*) AS n FROM orders GROUP BY 1;");
    await sleep(15_000);
    const readers = ['copy;', 'copy WHERE ROWOFFSET >= 0;', 'totals WHERE ROWOFFSET >= 0;'].map((rest) => `SELECT * FROM ${rest}`);
    for (const query of [`${select};`, `${select} EMIT CHANGES LIMIT 3;`, 'SELECT * FROM totals;', ...readers])
      expect(await totals(query), query).toEqual({ ada: 1.5, null: 3 });
    expect((await workers.open('SELECT * FROM totals;')).warnings?.()).toEqual([]);
    for (const rest of ['', 'WHERE ROWOFFSET >= 0']) expect(await totals(`SELECT * FROM lengths ${rest};`)).toEqual({ 3: 1, null: 2 });
    const { errors } = (await workers.get().statuses(callOf())).at(-1)!;
    expect(errors).toMatchObject([{ message: expect.stringMatching(/lacks the group whose K is null.*COALESCE/) }]);
  }));

it('two spellings of a time are one key in groups, lookups and joins', () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await client.admin.createTopic({ name: 'events', partitions: 1 });
    const times = ['2026-03-01T01:00:00Z', '2026-03-01T03:00:00.000+02:00', '2026-03-01T01:00:00.000010Z'];
    await client.producer().sendBatch(
      'events',
      times.map((created, id) => ({ value: JSON.stringify({ id, created }) })),
    );
    await workers.run('CREATE TABLE counts AS SELECT created, COUNT(*) AS n FROM events GROUP BY created;');
    await sleep(8_000);
    expect(await workers.rows('SELECT * FROM counts WHERE ROWOFFSET >= 0 ORDER BY created;')).toEqual([
      [times[0], 2],
      [times[2], 1],
    ]);
    expect(await workers.rows(`SELECT n FROM counts WHERE created = '${times[1]}';`)).toEqual([[2]]);
    for (const left of ['events', '(SELECT id, MAX(created) AS created FROM events GROUP BY id)']) {
      const push = await workers.open(`SELECT n FROM ${left} e LEFT JOIN counts c ON e.created = c.created EMIT CHANGES LIMIT 1;`, {
        settings: LATEST,
      });
      await client.producer().send('events', { value: JSON.stringify({ id: 9, created: times[1] }) });
      expect(await rowsOf(push), left).toEqual([[expect.any(Number)]]);
    }
  }));

it.for([
  ['STRING', "'a'", 'a'],
  ['INT', '7', 7],
] as const)("GROUP BY on a stream's own %s key repartitions only once a record has no key", ([type, literal, key]) =>
  withWorkers(1, async (workers, cluster) => {
    await workers.run(`
      CREATE STREAM s (k ${type} KEY, v INT) WITH (KAFKA_TOPIC = 's', VALUE_FORMAT = 'JSON', PARTITIONS = 3);
      INSERT INTO s VALUES (${literal}, 1);
      CREATE TABLE sums AS SELECT k, SUM(v) AS total FROM s GROUP BY k;`);
    const expectSums = async (rows: unknown[]) => {
      for (const rest of ['', 'WHERE ROWOFFSET >= 0']) expect(await workers.rows(`SELECT * FROM sums ${rest} ORDER BY k;`)).toEqual(rows);
    };
    await cluster.until(() => expectSums([[key, 1]]));
    const client = await cluster.client();
    const internal = (await client.admin.listTopics()).filter(({ name }) => /repartition|copy|merge/.test(name));
    expect(internal).toEqual([]);
    for (const partition of [0, 1, 2]) await client.producer().send('s', { value: '{"v":10}', partition });
    await workers.run(`INSERT INTO s VALUES (${literal}, 1);`);
    await cluster.until(
      () =>
        expectSums([
          [key, 2],
          [null, 30],
        ]),
      '1m',
    );
  }),
);

it('-0 and 0 are one group in every kind of query', () =>
  withWorkers(1, async (workers, cluster) => {
    const select = 'SELECT x, COUNT(*) AS n, COUNT(DISTINCT x) AS kinds FROM s GROUP BY x';
    await workers.run(`
      CREATE STREAM s (x DOUBLE) WITH (KAFKA_TOPIC = 's', VALUE_FORMAT = 'JSON', PARTITIONS = 1);
      CREATE TABLE t AS ${select};
      CREATE MATERIALIZED VIEW v AS ${select};
      CREATE MATERIALIZED VIEW pairs AS SELECT DISTINCT x, ARRAY[x] AS xs FROM s;`);
    for (const value of ['{"x":-0.0}', '{"x":0.0}']) await (await cluster.client()).producer().send('s', { value });
    await sleep(5_000);
    for (const source of ['t', 'v', `(${select}) AS pulled`])
      expect(await workers.rows(`SELECT n, kinds FROM ${source} WHERE x = 0;`), source).toEqual([[2, 1]]);
    expect(await workers.rows('SELECT COUNT(*) FROM pairs;')).toEqual([[1]]);
  }));
