/** Applications and stored queries of the last release with format 1 go on in this one. Both releases run in a simulated cluster. */
import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import * as sdk from '../../src/client/index.ts';
import * as streams from '../../src/streams/index.ts';
import { simulate, type TestCluster } from '../../src/testing/index.ts';
import { EARLIEST, KSQLDB, sleep, withWorkers } from '../sql/cluster/workers.ts';
import { collect } from '../streams/collect.ts';
import { Instances } from '../streams/instances.ts';
import { install } from './install.ts';
import { releaseAt } from './releases.ts';

const KEYS = Array.from({ length: 20 }, (_, at) => `k${at}`);

const base = await install(releaseAt(12));
const current = { ...sdk, ...streams };
const old: typeof current = { ...(await import(`${base}/src/client/index.ts`)), ...(await import(`${base}/src/streams/index.ts`)) };

function define({ defineStreams, defineTopic, json, string, tumbling }: typeof current) {
  const build = (from: streams.Sources) => {
    const events = from.stream(defineTopic('events', { key: string(), value: json<number>() }), { time: (value) => value });
    const windows = events.groupBy((_, key) => key.length).window(tumbling('1s', { grace: 0 }));
    return { counts: events.groupByKey().count('counts'), windows: windows.count('windows', { retention: '1d' }) };
  };
  return defineStreams('app', build);
}

async function begin(cluster: TestCluster) {
  const client = await cluster.client();
  const producer = client.producer();
  const instances = new Instances(cluster, define(current));
  const sendAll = (time: number, partitionOf: (key: string) => number | undefined) =>
    Promise.all(KEYS.map((key) => producer.send('events', { key, value: String(time), partition: partitionOf(key) })));
  const expectRounds = (id: number, rounds: number) =>
    cluster.until(async () => {
      const { counts, windows } = instances.get(id).stores;
      expect(await Promise.all(KEYS.map((key) => counts.get(key)))).toEqual(KEYS.map(() => rounds));
      expect((await collect(windows.range())).reduce((sum, { value }) => sum + value, 0)).toBe(rounds * KEYS.length);
    }, '1m');
  return { client, instances, sendAll, expectRounds };
}

const OPTIONS = { seeds: [1], brokers: 1, faults: [], topics: [{ name: 'events', partitions: 3 }] };

test('an application goes on with its state and its unread repartitioned records, and cannot go back', async () => {
  await simulate(OPTIONS, async (cluster) => {
    const { client, instances, sendAll, expectRounds } = await begin(cluster);
    using _ = instances;
    const inThree = (key: string) => crc32(key) % 3;
    await instances.start(1, define(old), old.Client);
    for (let round = 0; round < 2; round++) await sendAll(0, inThree);
    // That release looks a key up only where its own partitioner would put it, so read the whole store.
    await cluster.until(async () => {
      const entries = await collect(instances.get(1).stores.counts.range());
      expect(entries.map(({ value }) => value)).toEqual(KEYS.map(() => 2));
    }, '1m');

    // The last commit leaves records without watermarks in the repartition topic.
    for (const ms of [30, 5]) await sendAll(0, inThree).then(() => sleep(ms));
    await instances.stop(1);
    const { offsets } = await client.admin.groups.describe('app');
    const { partitions } = await client.admin.describeTopic('app-windows-repartition');
    const read = offsets.filter(({ topic }) => topic !== 'events').reduce((sum, { offset }) => sum + offset, 0);
    expect(partitions.reduce((sum, { highWatermark }) => sum + highWatermark, 0)).toBeGreaterThan(read + KEYS.length / 2);
    await instances.start(2);
    await Promise.all(KEYS.map((_, second) => sendAll(second * 1_000, inThree)));
    await expectRounds(2, 24);
    await expect(instances.start(1, define(old), old.Client)).rejects.toThrow(/written by a newer release/);

    await client.admin.createPartitions('events', 5);
    await sendAll(19_000, (key) => crc32(key) % 5);
    await expectRounds(2, 25);
    expect(instances.failures).toEqual([]);
  });
});

test('state of an unknown partitioner stays where it is, and a time in the future is a bad record', async () => {
  await simulate(OPTIONS, async (cluster) => {
    const { client, instances, sendAll, expectRounds } = await begin(cluster);
    using _ = instances;
    const byNumber = (key: string) => Number(key.slice(1)) % 3;
    const future = Date.now() + 86_400_000;
    await sendAll(0, byNumber);
    await instances.start(1, define(old), old.Client);
    await sleep(2_000);
    await instances.stop(1);
    const { ended } = await instances.start(1);
    await sendAll(1, byNumber);
    await expectRounds(1, 2);
    await sendAll(future, byNumber);
    await expect(ended).rejects.toThrow(/ahead of the clock/);
    await client.admin.createPartitions('events', 4);
    await expect(instances.start(2)).rejects.toThrow(/where an unknown partitioner put it/);
  });
});

test('state whose time a record has moved far ahead stops the application', async () => {
  await simulate(OPTIONS, async (cluster) => {
    const { instances, sendAll } = await begin(cluster);
    using _ = instances;
    await sendAll(Date.now() + 86_400_000, () => undefined);
    await instances.start(1, define(old), old.Client);
    await sleep(2_000);
    await instances.stop(1);
    const { ended } = await instances.start(1);
    await expect(ended).rejects.toThrow(/moved the time of the step 'windows'.*flotilla streams reset/);
  });
});

test('a stored chain of queries goes on with its state, and then counts a backlog exactly', () =>
  withWorkers(0, async (workers, cluster) => {
    const { SqlEngine } = await import(`${base}/src/sql/cluster/engine.ts`);
    const { BUILT_IN } = await import(`${base}/src/sql/functions/index.ts`);
    const producer = (await cluster.client()).producer();
    const start = Date.now() - 3_600_000;
    const sendAll = (second: number) =>
      Promise.all(
        KEYS.map((key, page) => producer.send('clicks', { key, value: JSON.stringify({ page }), timestamp: start + second * 1_000 })),
      );
    const expectTotal = (on: number, total: number) =>
      cluster.until(async () => expect(await workers.rows('SELECT SUM(n) FROM views;', { on })).toEqual([[total]]), '1m');
    await workers.start(1, { Client: old.Client, SqlEngine, BUILT_IN });
    const script = `CREATE STREAM clicks (k STRING KEY, page INT) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='JSON', PARTITIONS=3);
      CREATE STREAM by_page AS SELECT page, k FROM clicks PARTITION BY page;
      CREATE TABLE views AS SELECT page, COUNT(*) AS n FROM by_page
        WINDOW TUMBLING (SIZE 1 SECOND, RETENTION 1 DAY, GRACE PERIOD 0 SECONDS) GROUP BY page;`;
    await workers.run(script, { settings: EARLIEST });
    await sendAll(0);
    await cluster.records('VIEWS', { count: KEYS.length });
    await workers.stop(1);
    await workers.start(2);
    await expectTotal(2, 20);
    await Promise.all(KEYS.map((_, second) => sendAll(second)));
    await expectTotal(2, 420);
    expect(workers.log.filter(({ event }) => event === 'sql.query-failed')).toEqual([]);
  }));

test("stored queries keep ksqlDB's rules, until the statements that health gives have rebuilt them", () =>
  withWorkers(0, async (workers, cluster) => {
    const { SqlEngine } = await import(`${base}/src/sql/cluster/engine.ts`);
    const { BUILT_IN } = await import(`${base}/src/sql/functions/index.ts`);
    const { admin } = await cluster.client();
    await workers.start(1, { Client: old.Client, SqlEngine, BUILT_IN });
    const declare = (name: string) =>
      `CREATE STREAM ${name} (k STRING, v INT) WITH (KAFKA_TOPIC='${name}', VALUE_FORMAT='JSON', PARTITIONS=1);`;
    const payment = "INSERT INTO s VALUES ('a', 2000000000);";
    await workers.run(`${declare('s')} ${declare('trimmed')} INSERT INTO s VALUES ('a', 1);
      CREATE TABLE sums AS SELECT k, -- Each customer's.
        SUM(v) AS total FROM s GROUP BY k;
      CREATE STREAM halves AS SELECT k, CAST(v / 2.0 AS INT) AS half FROM s WHERE v < 9;
      CREATE TABLE counts AS SELECT k, COUNT(*) AS n FROM trimmed GROUP BY k;
      INSERT INTO trimmed VALUES ('a', 1); INSERT INTO s VALUES (NULL, 3); ${payment}`);
    await cluster.records('SUMS', { count: 1 });
    await cluster.records('COUNTS', { count: 1 });
    await admin.deleteRecords([{ topic: 'trimmed', partition: 0, before: 1 }]);
    await workers.stop(1);
    await workers.start(1);
    await workers.run(payment);
    await workers.run('CREATE TABLE chosen AS SELECT k, SUM(v) AS total FROM s GROUP BY k;', { settings: KSQLDB });
    const expectRows = (from: string, rows: unknown[]) =>
      cluster.until(async () => expect(await workers.rows(`SELECT * FROM ${from} WHERE ROWOFFSET >= 0 ORDER BY 1;`)).toEqual(rows), '1m');
    await expectRows('sums', [['a', -294967296]]);

    await sleep(10_000);
    const findings = await admin.flows.findings();
    const outdated = { kind: 'query-outdated-rules', cause: expect.stringContaining("ksqlDB's rules") };
    expect(findings).toMatchObject([outdated, outdated, outdated]);
    const [lossy, ...others] = findings.filter(({ detail }) => detail === undefined);
    expect([lossy?.remedy, others]).toEqual([expect.stringMatching(/deleted from trimmed.*DROP TABLE COUNTS;/), []]);
    for (const { detail } of findings) if (detail !== undefined) await workers.run(detail);
    await expectRows('sums', [
      ['a', 4000000001],
      [null, 3],
    ]);
    await expectRows('halves', [
      ['a', 1],
      [null, 2],
    ]);
    await sleep(10_000);
    expect(await admin.flows.findings()).toEqual([lossy]);
  }));
