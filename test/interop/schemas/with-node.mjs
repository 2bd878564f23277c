// The two registry clients for Node, with kafkajs for Kafka's protocol. clients.long.test.ts describes what this program does.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';

const [library, bootstrap, shop, descriptors, prefix, types] = process.argv.slice(2);
const url = `http://${bootstrap.split(',')[0]}`;
const file = (name) => readFileSync(join(shop, name), 'utf8');
const INCOMPATIBLE = {
  AVRO: '{"type":"record","name":"Note","namespace":"other","fields":[]}',
  JSON: '{"type":"string"}',
  PROTOBUF: 'syntax = "proto3"; package other; message Note {}',
};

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
  const registry = new SchemaRegistry({ host: url });
  const register = (topic, schema) => registry.register({ type, schema }, { subject: `${topic}-value` });
  return {
    register,
    encode: async (topic, order) => registry.encode((await register(topic, file(type === 'AVRO' ? 'order.avsc' : 'order.json'))).id, order),
    decode: (_, bytes) => registry.decode(bytes),
  };
}

/**
 * This library writes no message indexes, and reads only those of a file's first message:
 * https://github.com/kafkajs/confluent-schema-registry/issues/152
 */
async function tryBareProtobuf() {
  const { SchemaRegistry } = await import('@kafkajs/confluent-schema-registry');
  const registry = (messageName) => new SchemaRegistry({ host: url }, { PROTOBUF: { messageName } });
  const register = (name, subject, references) => registry().register({ type: 'PROTOBUF', schema: file(name), references }, { subject });
  await register('money.proto', `${prefix}-money`);
  const { id } = await register('order.proto', `${prefix}-value`, [{ name: 'shop/money.proto', subject: `${prefix}-money`, version: 1 }]);
  const value = await registry('Order').encode(id, { id: 'other', total: { cents: 2 } });
  await send(prefix, value);
  const [ours, own] = await read(prefix, 2);
  return { read: [await registry('Note').decode(ours), await registry('Order').decode(own)] };
}

/** This client does not count a map's entry type, so it must normalize the schema that it registers. */
async function tryMessagesAfterMap() {
  const sr = await import('@confluentinc/schemaregistry');
  const { create, createFileRegistry, fromBinary } = await import('@bufbuild/protobuf');
  const { FileDescriptorSetSchema } = await import('@bufbuild/protobuf/wkt');
  const messages = createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(descriptors)));
  const client = () => new sr.SchemaRegistryClient({ baseURLs: [url] });
  const options = { autoRegisterSchemas: true, normalizeSchemas: true };
  const serializer = new sr.ProtobufSerializer(client(), sr.SerdeType.VALUE, options);
  for (const [name, value] of Object.entries({ Sent: { to: 'other' }, Returned: { why: 'other' } })) {
    const message = messages.getMessage(`shop.Parcel.${name}`);
    serializer.registry.add(message);
    await send(`${prefix}-other`, await serializer.serialize(`${prefix}-other`, create(message, value)));
  }
  const deserializer = new sr.ProtobufDeserializer(client(), sr.SerdeType.VALUE, {});
  const values = await Promise.all((await read(`${prefix}-sdk`, 2)).map((bytes) => deserializer.deserialize(`${prefix}-sdk`, bytes)));
  return values.map(({ $typeName, ...fields }) => fields);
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
const send = (topic, value) => producer.send({ topic, messages: [{ value }] });

async function tryType(type) {
  const serde = await { confluent, kafkajs }[library](type);
  const [ours, theirs] = ['sdk', 'other'].map((first) => `${prefix}-${type}-${first}`);
  for (const topic of [ours, theirs]) await send(topic, await serde.encode(topic, { id: 'other', total: { cents: 2 } }));
  const orders = await Promise.all((await read(ours, 2)).map((bytes) => serde.decode(ours, bytes)));
  const incompatible = await serde.register(theirs, INCOMPATIBLE[type]).catch((error) => error.status);
  const unframed = await send(theirs, 'no schema').catch((error) => error.type);
  return [type, { read: orders.map(({ id, total }) => `${id} ${total.cents}`), incompatible, unframed }];
}

const special = { bare: tryBareProtobuf, 'after-map': tryMessagesAfterMap }[types];
const outcome = special ? await special() : Object.fromEntries(await Promise.all(types.split(',').map(tryType)));
console.log(JSON.stringify(outcome));
await producer.disconnect();
