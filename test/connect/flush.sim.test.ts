import { defineSink, OutageError, type SinkRecord } from 'flotilla/connect';
import { TestConnect } from 'flotilla/connect/testing';
import { TestCluster } from 'flotilla/testing';
import { expect, test } from 'vitest';
import { start } from './scene.ts';

test('the records of a sink with `flush` come again until a flush succeeds, and a rejected one keeps its own bytes', async () => {
  const durable: unknown[] = [];
  const sizes: number[] = [];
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

/** A mock of a sink that holds all records, and rejects the value `poison`. */
function holdingSink(durable: unknown[], drains: boolean) {
  return defineSink({
    name: 'mock-holder',
    doc: 'Holds records.',
    config: {},
    open: (): SinkRecord[] => [],
    write(records, { reject }, held) {
      for (const record of records)
        if (record.value === 'poison') reject(record, new Error('No.'));
        else held.push(record);
    },
    flush() {},
    held: (held) => held.slice(0, 1).map(({ origin }) => ({ ...origin, records: held.length })),
    ...(drains && { drain: (_, held) => durable.push(...held.splice(0).map(({ value }) => value)) }),
  });
}

const HOLDER = { 'connector.class': 'mock-holder', topics: 'rows' };

test.each(['{oops', '"poison"'])('a sink stores the records before %s if it can drain, and its failure names them if not', async (bad) => {
  for (const drains of [true, false]) {
    const durable: unknown[] = [];
    const { connect, send } = await start({ plugins: [holdingSink(durable, drains)] });
    await send(['0', '1', bad, '3']);
    await connect.create('out', { ...HOLDER, 'value.converter.schemas.enable': false });
    const trace = await connect.failure('out');
    expect([durable, trace.includes('the records from offset 0 on may not be stored')]).toEqual(drains ? [[0, 1], false] : [[], true]);
  }
});

test.each([
  [{}, null],
  [{ 'value.converter.replace.null.with.default': true }, 7],
])('with %j, a sink gets %j for a null that has a default', async (config, expected) => {
  const durable: unknown[] = [];
  const { connect, send } = await start({ plugins: [holdingSink(durable, true)] });
  await send([JSON.stringify({ schema: { type: 'int32', optional: true, default: 7 }, payload: null }), '{oops']);
  await connect.create('out', { ...HOLDER, ...config });
  await connect.failure('out');
  expect(durable).toEqual([expected]);
});
