/** KSQL_PROCESSING_LOG. `rights.sim.test.ts` has what it hides on a cluster with an authorizer. */
import { expect, it } from 'vitest';
import { PROCESSING_LOG_TOPIC } from '../../../src/contracts/sql-state.ts';
import { MAX_QUERY_ENTRIES } from '../../../src/sql/cluster/processing-log.ts';
import { upTo } from '../../seeds.ts';
import { callOf, KSQLDB, rowsOf, SKIPPING, sleep, withWorkers } from './workers.ts';

const SOURCE = "CREATE STREAM s (k INT KEY, v INT) WITH (KAFKA_TOPIC='s', FORMAT='JSON', PARTITIONS=1);";

it('says why records and queries fail', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      await workers.run(`${SOURCE} CREATE TABLE t AS SELECT k, SUM(CAST(9 / v AS DECIMAL(1, 0))) AS n FROM s GROUP BY k;`, {
        settings: KSQLDB,
      });
      expect([...(await workers.get().context(callOf())).catalog.sources.keys()]).toContain('PROBLEMS');
      const log = await workers.open('SELECT logger, message FROM problems EMIT CHANGES LIMIT 4;');
      const producer = (await cluster.client()).producer();
      await producer.sendBatch('s', [
        { key: '1', value: 'torn' },
        { key: 'one', value: '{}' },
        { key: '1', value: '{"v":0}' },
      ]);
      await sleep(5_000);
      await workers.run('INSERT INTO s VALUES (1, 1), (1, 1);');
      const cause = ['The record at offset 0 of partition 0 of s.'];
      expect(await rowsOf(log)).toMatchObject([
        [
          'processing.CTAS_T_0.source',
          { TYPE: 0, DESERIALIZATIONERROR: { TARGET: 'value', RECORDB64: btoa('torn'), TOPIC: 's', CAUSE: cause } },
        ],
        ['processing.CTAS_T_0.source', { TYPE: 0, DESERIALIZATIONERROR: { TARGET: 'key', RECORDB64: btoa('one') } }],
        [
          'processing.CTAS_T_0.group by',
          { TYPE: 1, RECORDPROCESSINGERROR: { ERRORMESSAGE: expect.stringContaining('zero'), RECORD: '{"v":0}' } },
        ],
        ['processing.CTAS_T_0', { TYPE: 4, DESERIALIZATIONERROR: null, KAFKASTREAMSTHREADERROR: { THREADNAME: workers.get().workerId } }],
      ]);
    },
    { processingLog: { topic: 'sql-problems', stream: 'problems', hasStream: true, includesRows: true } },
  ));

it("lists a table's records without a key, for a pull query, a persistent query and a view", () =>
  withWorkers(1, async (workers, cluster) => {
    const client = await cluster.client();
    await client.admin.createTopic({ name: 't' });
    await workers.run("CREATE TABLE t (k INT PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='t', FORMAT='JSON');");
    await client.producer().sendBatch('t', [{ value: '{"v":1}' }, { key: '2', value: '{"v":2}' }]);
    await workers.run('CREATE TABLE c AS SELECT * FROM t; CREATE MATERIALIZED VIEW v AS SELECT * FROM t;', { settings: SKIPPING });
    expect(await workers.rows('SELECT * FROM t;', { settings: SKIPPING })).toEqual([[2, 2]]);
    await sleep(10_000);
    const entries = await workers.rows('SELECT message->deserializationError FROM ksql_processing_log;');
    const entry = { TARGET: 'key', ERRORMESSAGE: 'A record without a key cannot be a row of a table.' };
    expect(entries).toMatchObject([[entry], [entry], [entry]]);
  }));

it('stays small in a flood, and does not feed itself', () =>
  withWorkers(1, async (workers, cluster) => {
    await workers.run(`${SOURCE} CREATE STREAM copy AS SELECT * FROM ksql_processing_log;
      CREATE STREAM failing WITH (ON_ERROR='SKIP') AS SELECT CAST(logger AS INT) AS n FROM copy;`);
    const client = await cluster.client();
    await client.producer().sendBatch('s', [...upTo(500).map(() => ({ value: 'torn' })), { value: '{}' }]);
    for (const query of ['SELECT * FROM s;', 'SELECT * FROM s EMIT CHANGES LIMIT 1;']) await workers.rows(query, { settings: SKIPPING });
    await sleep(20_000);
    const entries = await workers.rows(
      'SELECT message->type, message->deserializationError->recordB64, message->recordProcessingError->errorMessage FROM ksql_processing_log;',
    );
    const kept = entries.filter(([type, record]) => type === 0 && record === null).length;
    const omitted = entries.flatMap(([type, , message]) => (type === 0 ? [] : Number(/leaves out (\d+) more/.exec(String(message))?.[1])));
    expect(omitted.reduce((sum, count) => sum + count, kept)).toBe(1_000);
    // Each query's failures may fall into two writes.
    expect(kept).toBeLessThanOrEqual(4 * MAX_QUERY_ENTRIES);
    expect(await workers.rows('SELECT COUNT(*) FROM failing;')).toEqual([[entries.length]]);
    expect((await client.admin.describeTopic(PROCESSING_LOG_TOPIC)).configs['retention.bytes']).toBe(String(64 << 20));
  }));

it('can be turned off, and leaves its name to a declaration', () =>
  withWorkers(
    1,
    async (workers, cluster) => {
      await expect(workers.rows('SELECT * FROM ksql_processing_log;')).rejects.toThrow(/There is no stream/);
      await workers.run(SOURCE.replace('s (', 'ksql_processing_log ('));
      await (await cluster.client()).producer().sendBatch('s', [{ value: 'torn' }, { value: '{"v":1}' }]);
      expect(await workers.rows('SELECT v FROM ksql_processing_log;', { settings: SKIPPING })).toEqual([[1]]);
      await sleep(3_000);
      expect(await workers.get().topics(callOf())).toMatchObject([{ name: 's' }]);
    },
    { processingLog: { createsTopic: false } },
  ));
