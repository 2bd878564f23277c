/** A table's topic never mixes the results of an earlier query with those of its successor. */
import { expect, it, vi } from 'vitest';
import { Corrections } from '../../../src/sql/cluster/corrections.ts';
import { RepartitionInput } from '../../../src/streams/merge/repartition-input.ts';
import type { TestCluster } from '../../../src/testing/index.ts';
import { upTo } from '../../seeds.ts';
import { callOf, EARLIEST, sleep, type Workers, withWorkers } from './workers.ts';

const SOURCES = `CREATE STREAM s (k STRING, v INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=3);
  CREATE TABLE t (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', PARTITIONS=2);
  INSERT INTO s VALUES ('a', 1), ('b', 2), ('c', 3); INSERT INTO t VALUES ('a', 1), ('b', 2), ('c', 3);`;
const sums = (where = '', having = '') => `TABLE out AS SELECT k, SUM(v) AS v FROM s ${where} GROUP BY k ${having};`;

/** Returns the rows that a consumer of the topic ends up with. */
async function rowsIn(cluster: TestCluster): Promise<Record<string, unknown>> {
  const latest = new Map((await cluster.records('OUT')).map(({ key, value }) => [key![0]!, value]));
  return Object.fromEntries(
    [...latest].flatMap(([key, value]) => (value === null ? [] : [[key, Object.values(JSON.parse(value)).join()]])),
  );
}

const reach = (cluster: TestCluster, rows: object) => cluster.until(async () => expect(await rowsIn(cluster)).toEqual(rows), '2m');

async function warningsOf(workers: Workers, script: string): Promise<string> {
  const outcome = await workers.run(script, { settings: { ...EARLIEST, 'flotilla.sql.dialect': 'postgresql' } });
  return outcome.kind === 'change' ? (outcome.warnings ?? []).map(({ message }) => message).join('\n') : '';
}

it("deletes the rows of a dropped or terminated query, but not a producer's", () =>
  withWorkers(2, async (workers, cluster) => {
    await warningsOf(workers, `${SOURCES} CREATE ${sums()}`);
    await reach(cluster, { a: '1', b: '2', c: '3' });
    expect(await warningsOf(workers, `DROP TABLE out; CREATE ${sums('WHERE v > 1')}`)).toBe('');
    expect(await rowsIn(cluster)).not.toHaveProperty('a');
    await reach(cluster, { b: '2', c: '3' });
    await workers.run("TERMINATE ALL; INSERT INTO out VALUES ('z', 9);");
    expect(await warningsOf(workers, `CREATE OR REPLACE ${sums('WHERE v > 2')}`)).toMatch(/^The topic OUT has rows that no recent query/);
    await reach(cluster, { c: '3', z: '9' });
    expect([...(await workers.get().context(callOf())).catalog.queries.values()]).toMatchObject([{ revision: 1 }]);
    expect(await warningsOf(workers, `DROP TABLE out DELETE TOPIC; CREATE ${sums('WHERE v > 2')}`)).toBe('');
    await reach(cluster, { c: '3' });
  }));

it("deletes a dropped query's rows after the brokers have forgotten their producers, but not those from before or after it", () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await client.admin.createTopic({ name: 'OUT', partitions: 3 });
    const producer = client.producer({ transactionalId: 'application' });
    const write = (key: string) => producer.transaction((tx) => tx.send('OUT', { key, value: '{"V":9}' }));
    await write('y');
    await warningsOf(workers, `${SOURCES} CREATE ${sums()}`);
    await reach(cluster, { a: '1', b: '2', c: '3', y: '9' });
    await workers.run('DROP TABLE out;');
    await write('z');
    // A mock of what happens after a week without use, and to a busy producer after 32,767 commits.
    using _forgotten = vi.spyOn(Object.getPrototypeOf(client.admin), 'listTransactions').mockResolvedValue([]);
    expect(await warningsOf(workers, `CREATE ${sums('WHERE v > 2')}`)).toMatch(/has rows that no recent query wrote/);
    await reach(cluster, { c: '3', y: '9', z: '9' });
  }));

it('writes only the rows that a replacement changes, in several passes if memory is short', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      const copy = (items: string, where: string) =>
        warningsOf(workers, `CREATE OR REPLACE TABLE out AS SELECT k, ${items} FROM t ${where};`);
      const long = upTo(300).map((n) => `('c${'-'.repeat(1_000)}${n}', 3)`);
      await workers.run(`${SOURCES} INSERT INTO t VALUES ${long};`);
      await copy('v', 'WHERE v <> 1');
      await cluster.records('OUT', { count: 302 });
      expect(await copy('v', 'WHERE v <> 2')).toBe('');
      expect([await rowsIn(cluster), (await cluster.records('OUT')).length]).toEqual([{ a: '1', c: '3' }, 304]);
      await copy('v, -v AS w', 'WHERE v <> 2');
      expect([await rowsIn(cluster), (await cluster.records('OUT')).length]).toEqual([{ a: '1,-1', c: '3,-3' }, 606]);
      await workers.run("DELETE FROM t WHERE k = 'a'; INSERT INTO t VALUES ('b', 5);");
      await reach(cluster, { b: '5,-5', c: '3,-3' });
    },
    { limits: { queryMemoryBytes: 256 << 10 } },
  ));

it('applies a new HAVING also to results that still wait to be put in order', () =>
  withWorkers(1, async (workers, cluster) => {
    const counts = (least: number) =>
      `CREATE OR REPLACE TABLE out WITH (KEY_FORMAT='JSON') AS SELECT k, SUM(v) AS v FROM s GROUP BY k HAVING SUM(v) >= ${least};`;
    const { fill } = RepartitionInput.prototype;
    using stalled = vi.spyOn(RepartitionInput.prototype, 'fill').mockImplementation(function (this: RepartitionInput) {
      return !this.topic.endsWith('-sink-merge') && fill.call(this);
    });
    await warningsOf(workers, SOURCES + counts(0));
    const { admin } = await cluster.client();
    const findMerge = async () => (await admin.listTopics()).find(({ name }) => name.endsWith('-sink-merge'));
    await cluster.until(async () => (await findMerge()) !== undefined);
    await cluster.records((await findMerge())!.name, { count: 3 });
    await workers.run('PAUSE ALL;');
    stalled.mockRestore();
    expect(await cluster.records('OUT')).toEqual([]);
    await warningsOf(workers, `${counts(3)} RESUME ALL; INSERT INTO s VALUES ('c', 1);`);
    await cluster.until(async () => expect((await cluster.records('OUT')).at(-1)?.value).toBe('{"V":4}'));
    await sleep(3_000);
    expect(new Set((await cluster.records('OUT')).map(({ key }) => key))).toEqual(new Set(['"c"']));
  }));

it('is finished by another worker if the first one dies in the middle', () =>
  withWorkers(2, async (workers, cluster) => {
    await warningsOf(workers, `${SOURCES} CREATE ${sums()}`);
    await reach(cluster, { a: '1', b: '2', c: '3' });
    const { compute } = Corrections.prototype;
    using _crash = vi.spyOn(Corrections.prototype, 'compute').mockImplementationOnce(async function* (this: Corrections) {
      for await (const share of compute.call(this)) yield share.filter(({ key }) => key[0] === 'b'.charCodeAt(0));
      workers.kill(1);
      await new Promise(() => {});
    });
    void warningsOf(workers, `DROP TABLE out; CREATE ${sums('WHERE v > 1').replace('SUM(v)', 'SUM(10 * v)')}`).catch(() => {});
    await reach(cluster, { a: '1', c: '3' });
    await reach(cluster, { b: '20', c: '30' });
  }));

it('says which earlier results stay', () =>
  withWorkers(1, async (workers, cluster) => {
    await warningsOf(workers, `${SOURCES} CREATE ${sums()}`);
    await reach(cluster, { a: '1', b: '2', c: '3' });
    expect(await warningsOf(workers, `CREATE OR REPLACE ${sums()}`)).toBe('');
    const second = "CREATE TABLE second WITH (KAFKA_TOPIC='OUT') AS SELECT * FROM t WHERE v > 5;";
    expect(await warningsOf(workers, second)).toMatch(/^Another query writes the topic OUT/);
    expect(await rowsIn(cluster)).toEqual({ a: '1', b: '2', c: '3' });

    const stream = (least: number) => `CREATE OR REPLACE STREAM events AS SELECT * FROM s WHERE v > ${least};`;
    expect(await warningsOf(workers, stream(0))).toBe('');
    await cluster.records('EVENTS', { count: 3 });
    expect(await warningsOf(workers, stream(1))).toMatch(/^The change applies only to new records/);
    expect(await warningsOf(workers, `DROP STREAM events; ${stream(2).replace(' AS ', ' WITH (FORCE = TRUE) AS ')}`)).toMatch(
      /^The topic EVENTS has records already/,
    );
  }));

it('corrects the windows that are in the state, and leaves older ones', () =>
  withWorkers(1, async (workers, cluster) => {
    const windows = (having: string) => `CREATE OR REPLACE TABLE out AS SELECT k, SUM(v) AS v FROM s
      WINDOW TUMBLING (SIZE 1 MINUTE, RETENTION 1 HOUR, GRACE PERIOD 0 SECONDS) GROUP BY k ${having};`;
    const [stream, ...others] = SOURCES.replace('PARTITIONS=3', 'PARTITIONS=1').split(/(?<=;)/);
    await warningsOf(
      workers,
      `${stream} INSERT INTO s (ROWTIME, k, v) VALUES (${Date.now() - 7_200_000}, 'o', 1); ${others.join('')} ${windows('')}`,
    );
    await reach(cluster, { o: '1', a: '1', b: '2', c: '3' });
    expect(await warningsOf(workers, windows('HAVING SUM(v) > 1'))).toMatch(/^The windows of OUT that are past their RETENTION stay/);
    expect(await rowsIn(cluster)).toEqual({ o: '1', b: '2', c: '3' });
    await warningsOf(workers, `DROP TABLE out; ${windows('HAVING SUM(v) > 2')}`);
    await reach(cluster, { c: '3' });
  }));
