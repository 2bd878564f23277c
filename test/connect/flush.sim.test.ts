import { defineSink, OutageError } from 'flotilla/connect';
import { TestConnect } from 'flotilla/connect/testing';
import { TestCluster } from 'flotilla/testing';
import { expect, test } from 'vitest';

test('the records of a sink with `flush` come again until a flush succeeds, and a rejected one keeps its own bytes', async () => {
  const [durable, sizes]: [unknown[], number[]] = [[], []];
  let flushes = 0;
  const mockSink = defineSink({
    name: 'mock-collector',
    doc: 'Collects records.',
    config: {},
    batchSize: () => 3,
    open: (): unknown[] => [],
    write(records, { reject }, collected) {
      sizes.push(records.length);
      for (const record of records)
        if (record.value === 'v7') reject(record, new Error('No.'));
        else collected.push(record.value);
    },
    flush(_, collected) {
      if (++flushes === 1) throw new OutageError('The disk is away.');
      durable.push(...collected.splice(0));
    },
  });
  await using cluster = await TestCluster.start({ time: 'virtual', topics: [{ name: 'rows', partitions: 1 }] });
  await using connect = await TestConnect.start({ cluster, plugins: [mockSink] });
  const values = Array.from({ length: 10 }, (_, at) => `v${at}`);
  const records = values.map((value) => ({ value }));
  await (await cluster.client()).producer().sendBatch('rows', records);
  const tolerant = { 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': 'dead' };
  await connect.create('out', { 'connector.class': 'mock-collector', topics: 'rows', 'value.converter': 'string', ...tolerant });
  await cluster.until(async () => expect(await connect.offsets('out')).toMatchObject([{ offset: { kafka_offset: 10 } }]));
  expect(durable).toEqual(values.filter((value) => value !== 'v7'));
  expect(Math.max(...sizes)).toBe(3);
  expect(flushes).toBeLessThan(sizes.length);
  expect((await cluster.records('dead')).map(({ value }) => value)).toEqual(['v7']);
});
