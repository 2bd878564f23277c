// Jest runs this with its default settings. It gives the file its own Object, Date and Promise, which differ from those of Node's modules.
const { defineTopic, FlotillaError, string } = require('flotilla/client');
const { avro } = require('flotilla/client/schemas');
const { defineSource } = require('flotilla/connect');
const { TestConnect } = require('flotilla/connect/testing');
const { defineStreams } = require('flotilla/streams');
const { simulate, TestCluster } = require('flotilla/testing');

jest.setTimeout(120_000);

const fields = [{ name: 'at', type: { type: 'long', logicalType: 'timestamp-millis' } }];
const orders = defineTopic('orders', { key: string(), value: avro({ type: 'record', name: 'Order', fields }) });
const order = { key: 'a', value: { at: 7 } };
const application = defineStreams('latest', (from) => ({ latest: from.stream(orders).toTable('latest') }));

test('a test cluster serves the SDK and streams', async () => {
  const cluster = await TestCluster.start({ topics: ['orders'] });
  const client = await cluster.client();
  await client.producer({ compression: 'lz4' }).send(orders, order);
  const running = await application.start(client);
  await cluster.until(async () => (await running.stores.latest.get('a')) !== undefined);
  expect(await running.stores.latest.get('a')).toStrictEqual(order.value);
  await expect(client.admin.deleteTopic('none')).rejects.toBeInstanceOf(FlotillaError);
  await expect(client.admin.deleteTopic('none')).rejects.toBeInstanceOf(require('@flotilla/client').FlotillaError);
  await running.close();
  await cluster[Symbol.asyncDispose]();
});

test('a seed repeats its simulation', async () => {
  const scenario = async (cluster) => {
    await new Promise((resolve) => setTimeout(resolve, 1_000 * Math.random()));
    await (await cluster.client()).producer().send('orders', { value: Buffer.from('a') });
  };
  const run = () => simulate({ seeds: 1, topics: ['orders'] }, scenario);
  expect(await run()).toEqual(await run());
});

test('the test driver stores a value that has a schema', async () => {
  const driver = application.test();
  const value = { at: new Date(7) };
  await driver.send(orders, { key: 'a', value: structuredClone(value) });
  expect(await driver.stores.latest.get('a')).toStrictEqual(value);
});

test('a connector sends what fetch has parsed', async () => {
  async function* read() {
    yield { records: [{ topic: 'numbers', value: await new Response('{"n":1}').json() }] };
  }
  const connect = await TestConnect.start({ plugins: [defineSource({ name: 'once', doc: 'Sends one record.', config: {}, read })] });
  await connect.create('one', { 'connector.class': 'once' });
  expect(await connect.cluster.records('numbers', { count: 1 })).toMatchObject([{ value: '{"schema":null,"payload":{"n":1}}' }]);
  await connect.close();
});

test('the SDK reaches a real broker, with fake timers that advance', async () => {
  jest.useFakeTimers({ advanceTimers: true });
  const client = await require('@flotilla/client').connect({ bootstrap: process.env.BOOTSTRAP });
  const name = `jest-${process.pid}`;
  await client.admin.createTopic({ name, partitions: 1 });
  await client.producer().send(name, { value: new TextEncoder().encode('a') });
  for await (const { value } of client.consumer({ topics: [name], from: 'beginning' })) {
    expect([...value]).toEqual([97]);
    break;
  }
  await client.close();
});
