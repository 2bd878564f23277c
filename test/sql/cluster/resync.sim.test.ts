/** SQL's tables follow the resync of a change capture source, which reads a mock of a database here. */
import { TestConnect } from 'flotilla/connect/testing';
import { expect, it } from 'vitest';
import { MockDatabase } from '../../connectors/debezium/mock-database.ts';
import { CHANGES, UNWRAP } from '../../connectors/debezium/resync-scene.ts';
import { EARLIEST, withWorkers } from './workers.ts';

const AVRO = { 'key.converter': 'io.confluent.connect.avro.AvroConverter', 'value.converter': 'io.confluent.connect.avro.AvroConverter' };

it.each([
  { change: 'rows are rewritten and removed', key: 'narrow', partitions: 3 },
  { change: 'the key becomes a BIGINT', key: 'wide', partitions: 1 },
  { change: 'the key gains a column', key: 'composite', partitions: 1 },
] as const)('a table and its aggregate end equal to the source after $change', ({ key, partitions }) =>
  withWorkers(1, async (workers, cluster) => {
    const database = new MockDatabase();
    database.create('a', 30);
    await using connect = await TestConnect.start({ cluster, plugins: [database.plugin] });
    await connect.create('in', { ...CHANGES, ...UNWRAP, ...AVRO, 'topic.creation.default.partitions': partitions });
    await cluster.records('db.a', { count: 30 });
    await workers.run(
      `CREATE TABLE a (k STRUCT<id BIGINT> PRIMARY KEY, id BIGINT, \`value\` INT) WITH (KAFKA_TOPIC='db.a', FORMAT='AVRO');
       CREATE TABLE totals AS SELECT id % 2 AS parity, COUNT(*) AS n, SUM(\`value\`) AS total FROM a GROUP BY id % 2;`,
      { settings: EARLIEST },
    );
    const totals = async () => (await workers.rows('SELECT n, total FROM totals;')).map(String).sort();
    await cluster.until(async () => expect(await totals()).toEqual(['15,0', '15,0']), '1m');
    await (await cluster.client()).admin.schemas.setCompatibility('db.a-key', 'NONE');
    database.rewrite('a', (id) => (id > 9 ? undefined : 10), key);
    await cluster.until(async () => expect(await totals()).toEqual(['4,40', '5,50']), '1m');
  }),
);
