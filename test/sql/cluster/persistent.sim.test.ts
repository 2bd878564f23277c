/** The life of persistent queries on several workers. */
import { expect, it, vi } from 'vitest';
import type { Client } from '../../../src/client/index.ts';
import { APPLICATION_PREFIX, CATALOG_TOPIC } from '../../../src/contracts/sql-state.ts';
import { applicationName } from '../../../src/sql/catalog/names.ts';
import { PersistentQueries } from '../../../src/sql/cluster/persistent.ts';
import type { TestCluster } from '../../../src/testing/index.ts';
import { callOf, KSQLDB, LATEST, sleep, withWorkers } from './workers.ts';

const SOURCE = "CREATE STREAM s (k STRING KEY, v INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=4);";
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const insert = (v: number) => `INSERT INTO s VALUES ${KEYS.map((key) => `('${key}', ${v})`).join(', ')};`;

/** Waits for so many records of a topic, and returns each key's values. */
async function valuesOf(cluster: TestCluster, topic: string, count: number): Promise<unknown[][]> {
  await cluster.records(topic, { count });
  await sleep(500);
  const byKey = Map.groupBy(await cluster.records(topic), ({ key }) => key);
  return [...byKey.values()].map((records) => records.flatMap(({ value }) => Object.values(JSON.parse(value!))));
}

async function leftovers({ admin }: Client): Promise<string[]> {
  const names = [...(await admin.listTopics()).map(({ name }) => name), ...(await admin.groups.list()).map(({ group }) => group)];
  return names.filter((name) => name.startsWith(APPLICATION_PREFIX));
}

it('begins at the beginning unless it is told otherwise, and has its first result within a second', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      await workers.run(SOURCE + insert(1));
      const beganMs = Date.now();
      await workers.run('CREATE TABLE early AS SELECT v, COUNT(*) AS n FROM s GROUP BY v;');
      await cluster.records('EARLY', { count: 1 });
      expect(Date.now() - beganMs).toBeLessThan(1_000);
      await workers.run('CREATE STREAM late AS SELECT * FROM s;', { settings: LATEST });
      await workers.run(`CREATE STREAM by_ksqldb AS SELECT * FROM s; ${insert(2)}`, { settings: KSQLDB });
      for (const topic of ['LATE', 'BY_KSQLDB']) expect(await valuesOf(cluster, topic, 6)).toEqual(KEYS.map(() => [2]));
    },
    { brokers: 3 },
  ));

it('keeps its position and its state when it is replaced, paused and resumed', () =>
  withWorkers(2, async (workers, cluster) => {
    const sums = (where: string) =>
      `CREATE OR REPLACE TABLE sums WITH (FORCE = TRUE) AS SELECT k, SUM(v) AS total FROM s WHERE ${where} GROUP BY k;`;
    await workers.run(SOURCE + sums('v < 100'));
    await workers.spread();
    await workers.run(insert(1) + insert(100));
    await cluster.records('SUMS', { count: 6 });
    await sleep(500);
    await workers.run(sums('v >= 100') + insert(2) + insert(200), { on: 2 });
    expect(await valuesOf(cluster, 'SUMS', 12)).toEqual(KEYS.map(() => [1, 201]));

    await workers.run(`PAUSE CTAS_SUMS_0; ${insert(300)}`);
    expect(await workers.get(2).statuses(callOf())).toMatchObject([{ id: 'CTAS_SUMS_0', state: 'PAUSED', workers: [] }]);
    expect(await valuesOf(cluster, 'SUMS', 12)).toEqual(KEYS.map(() => [1, 201]));
    await workers.run('RESUME CTAS_SUMS_0;', { on: 2 });
    expect(await valuesOf(cluster, 'SUMS', 18)).toEqual(KEYS.map(() => [1, 201, 501]));
    await workers.spread();
    const both = [1, 2].map((id) => ({ id: workers.get(id).workerId, state: 'RUNNING', tasks: 2 }));
    await cluster.until(async () =>
      expect(await workers.get().statuses(callOf())).toMatchObject([{ state: 'RUNNING', workers: both, lag: 0 }]),
    );
  }));

it('gives no task to a worker that has not heard of the replacement', () =>
  withWorkers(1, async (workers, cluster) => {
    const plus = (n: number) => `CREATE OR REPLACE STREAM plus AS SELECT k, v + ${n} AS v FROM s;`;
    await workers.run(SOURCE + plus(10));
    await workers.start(2);
    await workers.spread();
    const { reconcile } = PersistentQueries.prototype;
    using _deaf = vi.spyOn(PersistentQueries.prototype, 'reconcile').mockImplementation(function (this: PersistentQueries) {
      const [runner] = this.runners.values();
      if (runner?.running?.instance.handler !== workers.get(2).stateHandler(runner?.query.application ?? '')) reconcile.call(this);
    });
    await workers.run(plus(20) + insert(1));
    expect(await valuesOf(cluster, 'PLUS', 6)).toEqual(KEYS.map(() => [21]));
    expect([1, 2].map((id) => workers.get(id).metrics.persistent[0]?.tasks)).toEqual([4, 0]);
    expect(workers.log).toContainEqual(expect.objectContaining({ id: 2, event: 'streams.instance-outdated' }));
  }));

it('commits the offsets of a paused query again before they expire', () =>
  withWorkers(1, async (workers, cluster) => {
    const { groups } = (await cluster.client()).admin;
    await workers.run(`${SOURCE} CREATE TABLE t (k STRING PRIMARY KEY, w INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', PARTITIONS=4);`);
    await workers.run(`CREATE STREAM j AS SELECT s.k, v, w FROM s LEFT JOIN t ON s.k = t.k; ${insert(1)}`);
    await cluster.records('J', { count: 6 });
    await workers.run(`PAUSE CSAS_J_0; ${insert(2)}`);
    const { application } = (await workers.get().context(callOf())).catalog.queries.get('CSAS_J_0')!;
    const before = (await groups.describe(application)).offsets;
    expect(new Set(before.map(({ topic }) => topic)).size).toBe(2);
    await sleep(5_000);
    const skewedMs = Date.now();
    workers.processes.get(1)!.environment.wallSkewMs = 2 * 3_600_000;
    await sleep(61_000);
    const after = (await groups.describe(application)).offsets;
    expect(after).toEqual(before.map((offset) => ({ ...offset, committedAt: expect.toSatisfy((ms) => ms > skewedMs) })));
  }));

it('deletes what a query leaves, also if its worker dies, but nothing of a query that is being created or is unknown', () =>
  withWorkers(2, async (workers, cluster) => {
    const client = await cluster.client();
    const counts = (name: string) => `CREATE TABLE ${name} AS SELECT v, COUNT(*) AS n FROM s GROUP BY v;`;
    await workers.run(SOURCE + counts('one') + counts('two') + insert(1));
    await workers.spread();
    const drafted = applicationName(2, 7);
    await client.admin.groups.resetOffsets(drafted, [{ topic: 's', partition: 0, offset: 0 }]);
    const all = await leftovers(client);
    await workers.run('DROP TABLE one DELETE TOPIC;');
    await expect(client.admin.describeTopic('ONE')).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION' });
    const others = all.filter((name) => !name.startsWith(`${APPLICATION_PREFIX}0_`));
    expect(others.length).toBeLessThan(all.length - 4);
    await cluster.until(async () => expect(await leftovers(client)).toEqual(others));
    await cluster.until(() => expect([1, 2].map((id) => workers.folders.get(id)!.size)).toEqual([1, 1]));

    void workers.run('TERMINATE ALL;').catch(() => {});
    await cluster.until(() => workers.get(2).metrics.persistent.length === 0);
    for (const id of [1, 2]) workers.kill(id);
    const producer = client.producer();
    const mark = { key: 'writer/newer', value: '{"version":1}' };
    await producer.sendBatch(CATALOG_TOPIC, [{ key: 'query/NEWER', value: '{"version":2}' }, mark]);
    await workers.start(1);
    await sleep(10_000);
    expect(await leftovers(client)).toEqual(others);
    await producer.sendBatch(CATALOG_TOPIC, [{ key: 'query/NEWER', value: null }, mark]);
    await cluster.until(async () => expect(await leftovers(client)).toEqual([drafted]), '2m');
    expect(workers.folders.get(1)!.size).toBe(0);
    expect(await cluster.records('TWO')).not.toEqual([]);
  }));

it('shows a failure on every worker, tries again less and less often, and recovers', () =>
  withWorkers(2, async (workers, cluster) => {
    const { admin } = await cluster.client();
    await workers.run(`${SOURCE} CREATE STREAM out WITH (ON_ERROR='SKIP') AS SELECT k, 10 / v AS v FROM s;`);
    await workers.spread();
    await workers.run(insert(0));
    await cluster.until(async () => expect(await workers.get(2).statuses(callOf())).toMatchObject([{ records: 6, failed: 6 }]));
    await workers.run('PAUSE ALL;');
    await admin.deleteTopic('OUT');
    await workers.run(`RESUME ALL; ${insert(5)}`);
    await sleep(15_000);
    const error = { message: expect.stringContaining('needs topics that do not exist') };
    const failed = { state: 'ERROR', errors: [error, error], workers: [{ state: 'ERROR' }, { state: 'ERROR' }] };
    for (const id of [1, 2]) expect(await workers.get(id).statuses(callOf())).toMatchObject([failed]);
    expect(workers.log.filter(({ id, event }) => id === 1 && event === 'sql.query-failed').length).toBeOneOf([5, 6]);

    await admin.createTopic({ name: 'OUT' });
    await cluster.until(
      async () => expect(await workers.get().statuses(callOf())).toMatchObject([{ state: 'RUNNING', errors: [error, error] }]),
      '1m',
    );
    expect(await valuesOf(cluster, 'OUT', 6)).toEqual(KEYS.map(() => [2]));
  }));
