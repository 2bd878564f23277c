import { Decimal, defineSource, LOGICAL } from 'flotilla/connect';
import { TestConnect } from 'flotilla/connect/testing';
import { expect, it } from 'vitest';
import { MockSystem } from '../mock-system.ts';
import { struct } from './configured.ts';

const SCHEMA = struct({ id: 'int64', price: { type: 'bytes', name: LOGICAL.decimal, parameters: { scale: '2' } } }, { name: 'shop.Order' });
const ORDER = { id: 2n ** 60n, price: new Decimal(150n, 2) };

const source = defineSource({
  name: 'one-order',
  doc: 'Sends one order.',
  config: { topic: { type: 'string', doc: 'The topic.' } },
  async *read({ config, sleep }) {
    const record = { topic: config.topic, keySchema: { type: 'string' } as const, key: 'k', valueSchema: SCHEMA, value: ORDER };
    yield { records: [record], partition: {}, offset: { sent: true } };
    for (;;) await sleep(1_000);
  },
});

it.each([
  ['io.confluent.connect.avro.AvroConverter', 'AVRO'],
  ['io.confluent.connect.protobuf.ProtobufConverter', 'PROTOBUF'],
  ['io.confluent.connect.json.JsonSchemaConverter', 'JSON'],
])("%s takes a record from a source to a sink with the cluster's registry", async (converter, type) => {
  const system = new MockSystem();
  await using connect = await TestConnect.start({ plugins: [source, ...system.plugins] });
  const keys = { 'key.converter': converter, 'value.converter': converter };
  await connect.create('in', { 'connector.class': 'one-order', topic: 'orders', ...keys });
  await connect.cluster.records('orders', { count: 1 });
  await connect.create('out', { 'connector.class': 'mock-sink', topics: 'orders', ...keys });
  await connect.cluster.until(() => system.written.length > 0);
  expect(system.written[0]).toMatchObject({ key: 'k', value: ORDER, valueSchema: { version: 1 } });
  expect(await (await connect.cluster.client()).admin.schemas.get('orders-value')).toMatchObject({ type, version: 1 });
});
