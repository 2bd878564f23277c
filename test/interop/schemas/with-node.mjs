// The two registry clients for Node, with kafkajs for Kafka's protocol. clients.long.ts says what it does.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';

const [library, bootstrap, shop, descriptors, prefix] = process.argv.slice(2);
const url = `http://${bootstrap.split(',')[0]}`;
const file = (name) => readFileSync(join(shop, name), 'utf8');
const INCOMPATIBLE = { AVRO: '"string"', JSON: '{"type":"string"}', PROTOBUF: 'syntax = "proto3"; package other; message Note {}' };

async function confluent(type) {
  const sr = await import('@confluentinc/schemaregistry');
  const { create, createFileRegistry, fromBinary } = await import('@bufbuild/protobuf');
  const { FileDescriptorSetSchema } = await import('@bufbuild/protobuf/wkt');
  const client = new sr.SchemaRegistryClient({ baseURLs: [url] });
  const register = (topic, schema) => client.register(`${topic}-value`, { schemaType: type, schema });
  const name = { AVRO: 'Avro', JSON: 'Json', PROTOBUF: 'Protobuf' }[type];
  const options = type === 'PROTOBUF' ? { autoRegisterSchemas: true } : { useLatestVersion: true, validate: true };
  const serializer = new sr[`${name}Serializer`](client, sr.SerdeType.VALUE, options);
  const deserializer = new sr[`${name}Deserializer`](client, sr.SerdeType.VALUE, {});
  const Order = createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(descriptors))).getMessage('shop.Order');
  return {
    register,
    async encode(topic, order) {
      if (type === 'PROTOBUF') serializer.registry.add(Order);
      else await register(topic, file(type === 'AVRO' ? 'order.avsc' : 'order.json'));
      return serializer.serialize(topic, type === 'PROTOBUF' ? create(Order, order) : order);
    },
    decode: (topic, bytes) => deserializer.deserialize(topic, bytes),
  };
}

async function kafkajs(type) {
  const { SchemaRegistry } = await import('@kafkajs/confluent-schema-registry');
  const registry = new SchemaRegistry({ host: url }, { PROTOBUF: { messageName: 'Order' } });
  const register = (topic, schema, references) => registry.register({ type, schema, references }, { subject: `${topic}-value` });
  return {
    register,
    async encode(topic, order) {
      if (type !== 'PROTOBUF')
        return registry.encode((await register(topic, file(type === 'AVRO' ? 'order.avsc' : 'order.json'))).id, order);
      await new SchemaRegistry({ host: url }).register({ type, schema: file('money.proto') }, { subject: `${prefix}-money` });
      const { id } = await register(topic, file('order.proto'), [{ name: 'shop/money.proto', subject: `${prefix}-money`, version: 1 }]);
      return registry.encode(id, order);
    },
    decode: (_, bytes) => registry.decode(bytes),
  };
}

async function read(topic, count) {
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topic, fromBeginning: true });
  const values = [];
  await new Promise((resolve) => consumer.run({ eachMessage: async ({ message }) => values.push(message.value) === count && resolve() }));
  await consumer.disconnect();
  return values;
}

const kafka = new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING });
const producer = kafka.producer();
await producer.connect();

async function tryType(type) {
  const serde = await { confluent, kafkajs }[library](type);
  const [ours, theirs] = ['sdk', 'other'].map((first) => `${prefix}-${type}-${first}`);
  const send = (topic, value) => producer.send({ topic, messages: [{ value }] });
  for (const topic of [ours, theirs]) await send(topic, await serde.encode(topic, { id: 'other', total: { cents: 2 } }));
  const orders = await Promise.all((await read(ours, 2)).map((bytes) => serde.decode(ours, bytes)));
  const incompatible = await serde.register(theirs, INCOMPATIBLE[type]).catch((error) => error.status);
  const unframed = await send(theirs, 'no schema').catch((error) => error.type);
  return [type, { read: orders.map(({ id, total }) => `${id} ${total.cents}`), incompatible, unframed }];
}

console.log(JSON.stringify(Object.fromEntries(await Promise.all(process.argv[7].split(',').map(tryType)))));
await producer.disconnect();
