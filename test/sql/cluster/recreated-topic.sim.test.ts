import { expect, it } from 'vitest';
import { partitionForKey } from '../../../src/client/index.ts';
import { rowsOf, withWorkers } from './workers.ts';

it('INSERT places keys by the partitions of a topic that was created again', () =>
  withWorkers(1, async (workers) => {
    const keys = [...'abcdefgh'];
    for (const partitions of [1, 6, 2]) {
      await workers.run(`
        CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=${partitions});
        INSERT INTO s VALUES ${keys.map((key) => `('${key}', 1)`)};`);
      const rows = await rowsOf(await workers.open('SELECT k, ROWPARTITION AS p FROM s;'));
      expect(rows.toSorted()).toEqual(keys.map((key) => [key, partitionForKey(new TextEncoder().encode(key), partitions)]));
      await workers.run('DROP STREAM s DELETE TOPIC;');
    }
  }));

it('a running query places keys by the partitions of an output that was created again', () =>
  withWorkers(1, async (workers, cluster) => {
    const keys = [...'abcdefgh'];
    const client = await cluster.client();
    const producer = client.producer();
    await workers.run(`
      CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);
      CREATE STREAM o WITH (KAFKA_TOPIC='o') AS SELECT * FROM s;`);
    await cluster.clock.advance('10s');
    for (const partitions of [3, 6, 2]) {
      await client.admin.deleteTopic('o');
      await client.admin.createTopic({ name: 'o', partitions });
      await Promise.all(keys.map((key) => producer.send('s', { key, value: '{"n":1}' })));
      await cluster.clock.advance('20s');
      const rows = await rowsOf(await workers.open('SELECT k, ROWPARTITION AS p FROM o;'));
      expect(rows.toSorted()).toEqual(keys.map((key) => [key, partitionForKey(new TextEncoder().encode(key), partitions)]));
    }
  }));

it('a table that groups by the key goes on counting when its source gains partitions', () =>
  withWorkers(1, async (workers, cluster) => {
    const keys = [...'abcdefgh'];
    const { admin } = await cluster.client();
    await workers.run(`
      CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=2);
      CREATE TABLE counts AS SELECT k, COUNT(*) AS n FROM s GROUP BY k;`);
    const countEach = async (count: number) => {
      const producer = (await cluster.client()).producer();
      await Promise.all(keys.map((key) => producer.send('s', { key, value: '{"n":1}' })));
      const expected = keys.map((key) => [key, count]);
      await cluster.until(async () => expect((await workers.rows('SELECT k, n FROM counts;')).toSorted()).toEqual(expected), '2m');
    };
    await countEach(1);
    await admin.createPartitions('s', 5);
    await countEach(2);
  }));
