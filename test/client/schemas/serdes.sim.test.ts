/** Tests the registry's serdes on a simulated cluster. test/interop/schemas tests them with other clients. */
import { create, createFileRegistry, toBinary } from '@bufbuild/protobuf';
import { base64Encode } from '@bufbuild/protobuf/wire';
import { FileDescriptorProtoSchema, FieldDescriptorProto_Type as Type } from '@bufbuild/protobuf/wkt';
import { afterAll, beforeAll, describe, expect, expectTypeOf, test } from 'vitest';
import { Client, defineTopic, FlotillaError, IncompatibleSchemaError, nullable, type Serde, string } from '../../../src/client/index.ts';
import { avro, jsonSchema, protobuf } from '../../../src/client/schemas/index.ts';
import { CallRegistryResponseSchema, Schemas } from '../../../src/gen/flotilla/v1/schema_pb.ts';
import type { Connect } from '../../../src/rpc/types.ts';
import { frame } from '../../../src/schema/framing.ts';
import { messageAt, readIndexes } from '../../../src/schema/protobuf/message-indexes.ts';
import { simulate, TestCluster } from '../../../src/testing/index.ts';
import { tracked } from '../../../src/testing/waiting.ts';
import { broken, id, message, order, v1, v2 } from './shop.ts';

const settings = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1, 'num.partitions': 1 };
let cluster: TestCluster;
let client: Client;
let made = 0;

beforeAll(async () => {
  cluster = await TestCluster.start({ time: 'virtual', settings });
  client = await cluster.client();
});
afterAll(() => cluster.close());

const newTopic = async () => (await client.admin.createTopic({ name: `t${++made}` })).name;
const typed = <Output, Input>(name: string, value: Serde<Output, Input>) => defineTopic(name, { value });
const send = <Input>(name: string, serde: Serde<unknown, Input>, value: Input) => client.producer().send(typed(name, serde), { value });

async function all<T>(records: AsyncIterable<T>): Promise<T[]> {
  const read: T[] = [];
  for await (const record of records) read.push(record);
  return read;
}

/** Returns each value of a topic, or the error from reading it. */
async function values(name: string, serde: Serde<unknown, never>, reader = client): Promise<unknown[]> {
  const records = await all(reader.consumer({ topics: [typed(name, serde as Serde<unknown>)], from: 'beginning', until: 'end' }));
  return records.map((record) => {
    try {
      return record.value;
    } catch (error) {
      return error;
    }
  });
}

/** Returns a client whose registry calls fail with `registry.failure` while that is set. */
async function withOutage(code: FlotillaError['code'] = 'NETWORK_EXCEPTION') {
  const registry = { failure: new FlotillaError(code, 'away') as FlotillaError | undefined, calls: 0 };
  const platform = cluster.world.client(`outage-${++made}`);
  const connect: Connect = (...given) => {
    const channel = platform.connect(...given);
    const unary = channel.unary.bind(channel);
    channel.unary = (method, ...rest) => {
      if (method.parent !== Schemas) return unary(method, ...rest);
      registry.calls++;
      return registry.failure ? Promise.reject(registry.failure) : unary(method, ...rest);
    };
    return channel;
  };
  const opened = await cluster.clock.ahead(Client.open({ ...platform, connect }, { bootstrap: cluster.bootstrap }));
  const end = async () => {
    await cluster.clock.advance('40s');
    registry.failure = undefined;
  };
  return { registry, end, client: tracked(opened, cluster.clock), [Symbol.asyncDispose]: () => cluster.clock.ahead(opened.close()) };
}

describe('avro', () => {
  test("writes Confluent's framing, and reads older and newer versions in its own shape", async () => {
    const name = await newTopic();
    await send(name, avro(v1), { id: 'a' });
    await send(name, avro(`\ufeff${JSON.stringify(v2)}`), { id: 'b', total: 3 });
    const first = await client.admin.schemas.get(`${name}-value`, { version: 1 });
    expect((await values(name, defineTopic(name).value))[0]).toEqual(frame(first.id, Uint8Array.of(2, 0x61)));
    expect(await values(name, avro(v1))).toEqual([{ id: 'a' }, { id: 'b' }]);
    expect(await values(name, avro(v2))).toEqual([
      { id: 'a', total: 0 },
      { id: 'b', total: 3 },
    ]);
    expectTypeOf(avro<{ id: string }>(v1)).toEqualTypeOf<Serde<{ id: string }>>();
  });

  test('rejects an incompatible schema when writing and when reading', async () => {
    const name = await newTopic();
    await send(name, avro(v1), { id: 'a' });
    const difference = { kind: 'READER_FIELD_MISSING_DEFAULT_VALUE', path: '/fields/1', direction: 'backward' };
    const refused = await send(name, avro(broken), { id: 'b', country: 'no' }).catch((error: unknown) => error);
    expect(refused).toBeInstanceOf(IncompatibleSchemaError);
    expect(refused).toMatchObject({ code: 'INCOMPATIBLE_SCHEMA', differences: [{ ...difference, version: 1 }] });
    expect(await values(name, avro(broken))).toMatchObject([{ code: 'INVALID_RECORD', cause: { differences: [difference] } }]);
    expect(await values(name, jsonSchema({}))).toMatchObject([{ cause: { code: 'INCOMPATIBLE_SCHEMA' } }]);
  });

  test('names the invalid field, before anything is registered', async () => {
    const name = await newTopic();
    await expect(send(name, avro(v2), { id: 'a', totl: 3 })).rejects.toThrow('totl: record shop.Order has no such field, only id, total');
    await expect(send(name, avro(v2), { id: 7 })).rejects.toMatchObject({ issues: [{ path: ['id'] }] });
    await expect(send(name, avro(v2), null)).rejects.toThrow('nullable()');
    await expect(send(`${name}-typo`, avro(v1), { id: 'a' })).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION' });
    expect(await client.admin.schemas.subjects({ prefix: `${name}-` })).toEqual([]);
  });

  test('fails only the corrupt records, and accepts a schema id in a header', async () => {
    const name = await newTopic();
    const list = order({ name: 'ids', type: { type: 'array', items: 'int' } });
    const { id: known } = await client.admin.schemas.register(`${name}-value`, { schema: list });
    await client
      .producer()
      .sendBatch(name, [
        { value: 'plain text' },
        { value: frame(987_654, Uint8Array.of(0)) },
        { value: frame(known, Uint8Array.of(0xfe, 0xff, 0xff, 0xff, 0xff, 0x7f)) },
        { value: Uint8Array.of(2, 6, 0), headers: { __value_schema_id: frame(known, new Uint8Array()) } },
      ]);
    expect(await values(name, avro(list))).toMatchObject([
      { message: expect.stringContaining('has no schema id') },
      { cause: { code: 'SCHEMA_NOT_FOUND' } },
      { code: 'INVALID_RECORD' },
      { ids: [3] },
    ]);
  });

  test('registers references, including a shared one', async () => {
    const name = await newTopic();
    const money = { name: 'shop.Money', schema: { type: 'fixed', name: 'shop.Money', size: 1 } };
    const line = { name: 'shop.Line', schema: { ...order({ name: 'price', type: 'Money' }), name: 'Line' }, references: [money] };
    const schema = order({ name: 'line', type: 'Line' }, { name: 'total', type: 'Money' });
    const serde = avro(schema, { references: [line, money] });
    const value = { line: { price: Buffer.of(1) }, total: Buffer.of(2) };
    await send(name, serde, value);
    expect(await values(name, serde)).toEqual([value]);
    expect((await client.admin.schemas.get(`${name}-value`)).references.map(({ subject }) => subject)).toEqual(['shop.Line', 'shop.Money']);
  });

  test('distinguishes union branches by namespace, and still reads a type that moved to another namespace', async () => {
    const name = await newTopic();
    const moved = await newTopic();
    const [a, b] = ['a', 'b'].map((namespace) => ({ ...v1, namespace }));
    await send(name, avro([a, b]), { 'b.Order': { id: 'x' } });
    expect(await values(name, avro([a, b, 'null']))).toEqual([{ 'b.Order': { id: 'x' } }]);
    await send(moved, avro(a!), { id: 'y' });
    expect(await values(moved, avro(b!))).toEqual([{ id: 'y' }]);
  });

  test('writes decimals, dates and large longs as people write them, and reads them in the chosen form', async () => {
    const name = await newTopic();
    const price = { type: 'bytes', logicalType: 'decimal', precision: 38, scale: 2 };
    const at = { type: 'long', logicalType: 'timestamp-micros' };
    const schema = order({ name: 'price', type: price }, { name: 'at', type: at }, { name: 'n', type: ['null', 'string', 'long'] });
    const readable = { price: '10.67', at: '2026-01-31T12:00:00.250Z', n: 1766750400123456789n };
    const standard = { price: Buffer.of(4, 0x2b), at: 1769860800250000, n: readable.n };
    for (const value of [readable, standard, { ...standard, price: 10.67, at: new Date(readable.at) }])
      await send(name, avro(schema), value);
    expect(await values(name, avro(schema))).toEqual([standard, standard, standard]);
    expect(await values(name, avro(schema, { form: 'readable' }))).toEqual([readable, readable, readable]);
    await expect(send(name, avro(schema), { ...readable, price: '10.675' })).rejects.toMatchObject({ issues: [{ path: ['price'] }] });
    await expect(send(name, avro(schema), { ...readable, price: 2 ** 50 + 0.75 })).rejects.toThrow('may have been rounded');
  });

  test('explains invalid arguments', () => {
    expect(() => avro('{')).toThrow(expect.objectContaining({ code: 'INVALID_SCHEMA' }));
    expect(() => avro(v1, { autoRegisterSchemas: false } as never)).toThrow("no field 'autoRegisterSchemas'");
    expect(() => avro(v1, { references: [{ name: 'a', subject: 'a', version: 1 }] } as never)).toThrow('needs the schema itself');
    expect(() => avro(v1).encode({ id: 'a' })).toThrow('needs a client');
  });
});

test('jsonSchema validates when writing and when reading, with references and formats', async () => {
  const name = await newTopic();
  const references = [{ name: 'day.json', schema: { type: 'string', format: 'date-time', pattern: 'Z$' } }];
  const schema = { $id: 'https://shop.example/order.json', type: 'object', properties: { at: { $ref: 'day.json' } } };
  await send(name, jsonSchema(schema, { references }), { at: new Date(0) });
  await expect(send(name, jsonSchema(schema, { references }), { at: 'soon' })).rejects.toMatchObject({
    issues: [{ path: ['at'] }, { path: ['at'] }],
  });
  expect(await values(name, jsonSchema(schema, { references }))).toEqual([{ at: '1970-01-01T00:00:00.000Z' }]);
  expect(await values(name, jsonSchema({ required: ['id'] }))).toMatchObject([{ code: 'INVALID_RECORD', issues: [{ path: ['id'] }] }]);
});

describe('protobuf', () => {
  test('registers imports as references', async () => {
    const name = await newTopic();
    const serde = protobuf(CallRegistryResponseSchema);
    await send(name, serde, { status: 200, error: { message: 'a' } });
    expect(await values(name, serde)).toMatchObject([{ status: 200, error: { message: 'a' } }]);
    const common = 'flotilla/v1/common.proto';
    expect((await client.admin.schemas.get(`${name}-value`)).references).toEqual([{ name: common, subject: common, version: 1 }]);
  });

  test("registering a descriptor returns it in serialized format, which Python's client needs", async () => {
    const schema = base64Encode(toBinary(FileDescriptorProtoSchema, message('A', { A: {} }).file.proto));
    const registered = await client.admin.schemas.register('descriptor', { type: 'PROTOBUF', schema });
    expect(registered).toEqual(await client.admin.schemas.get('descriptor', { format: 'serialized' }));
  });

  test('reads a newer file, and rejects a different message or field type', async () => {
    const name = await newTopic();
    const newer = { Note: { text: Type.STRING }, Order: { id: Type.STRING, total: Type.INT32 } };
    await send(name, protobuf(message('Order', newer)), { id: 'a', total: 3 } as never);
    await send(name, protobuf(message('Note', newer)), { text: 'b' } as never);
    expect(await values(name, protobuf(message('Order', { Order: { id: Type.STRING } })))).toMatchObject([
      { id: 'a' },
      { cause: { differences: [{ kind: 'MESSAGE_MISMATCH' }] } },
    ]);
    const [changed] = await values(name, protobuf(message('Order', { Order: { id: Type.STRING, total: Type.SINT32 } })));
    expect(changed).toMatchObject({ cause: { differences: [{ path: 'shop.Order.total' }] } });
  });
});

describe('a Protobuf message that is nested behind a map', () => {
  const text = (name: string, number: number) => ({ name, number, type: Type.STRING, label: 1, jsonName: name });
  const nestedType = [
    { name: 'TagsEntry', field: [text('key', 1), text('value', 2)], options: { mapEntry: true } },
    { name: 'Sent', field: [text('to', 1)] },
    { name: 'Returned', field: [text('why', 1)] },
  ];
  const field = [{ name: 'tags', number: 1, type: Type.MESSAGE, label: 3, typeName: '.Parcel.TagsEntry', jsonName: 'tags' }];
  const file = create(FileDescriptorProtoSchema, {
    name: 'parcel.proto',
    syntax: 'proto3',
    messageType: [{ name: 'Parcel', field, nestedType }],
  });
  const types = createFileRegistry(file, () => undefined);
  const serde = (name: string, normalize = false) => protobuf(types.getMessage(`Parcel.${name}`)!, { normalize });

  test.each([false, true])('is read as itself and as no other, with normalize %s', async (normalize) => {
    const name = await newTopic();
    await send(name, serde('Sent', normalize), { to: 'a' } as never);
    await send(name, serde('Returned', normalize), { why: 'b' } as never);
    const other = { cause: { differences: [{ kind: 'MESSAGE_MISMATCH' }] } };
    expect(await values(name, serde('Sent'))).toMatchObject([{ to: 'a' }, other]);
    expect(await values(name, serde('Returned'))).toMatchObject([other, { why: 'b' }]);
  });

  const declared = base64Encode(toBinary(FileDescriptorProtoSchema, file));
  const source = `syntax = "proto3";
    message Parcel { map<string, string> tags = 1; message Sent { string to = 1; } message Returned { string why = 1; } }`;

  test.each([false, true])('gets the index that fits the schema of each subject, with normalize %s', async (normalize) => {
    const strict = protobuf(types.getMessage('Parcel.Sent')!, { normalize, autoRegister: false });
    const written: number[][] = [];
    for (const schema of [declared, source]) {
      const name = await newTopic();
      await client.admin.schemas.register(`${name}-value`, { type: 'PROTOBUF', schema });
      await send(name, strict, { to: 'a' } as never);
      expect(await values(name, serde('Sent'))).toMatchObject([{ to: 'a' }]);
      await using consumer = client.consumer({ topics: [name], from: 'beginning', until: 'end' });
      for await (const { value } of consumer) written.push([...readIndexes(value!.subarray(5))!.indexes]);
    }
    expect(written.map(String)).toEqual(['0,1', '0,0']);
  });

  test.each([
    ['Parcel.Sent', source],
    ['Parcel', declared],
  ])('%s registers the order that other clients need, and both orders are compatible', async (type, schema) => {
    const name = await newTopic();
    await send(name, protobuf(types.getMessage(type)!), {} as never);
    const { schemas } = client.admin;
    expect(await schemas.lookUp(`${name}-value`, { type: 'PROTOBUF', schema })).toMatchObject({ version: 1 });
    const other = schema === source ? declared : source;
    expect(await schemas.register(`${name}-value`, { type: 'PROTOBUF', schema: other })).toMatchObject({ version: 2 });
  });

  test('is found by indexes that count map entries at every level, or at none', () => {
    const inner = { name: 'Inner', nestedType };
    const deep = create(FileDescriptorProtoSchema, { messageType: [{ name: 'Outer', nestedType: [nestedType[0]!, inner] }] });
    const nameAt = (...indexes: number[]) => messageAt(deep, indexes)?.name;
    expect([nameAt(0, 1, 2), nameAt(0, 0, 1), nameAt(0, 0, 2)]).toEqual(['Outer.Inner.Returned', 'Outer.Inner.Returned', undefined]);
  });
});

describe('sending', () => {
  test('autoRegister: false only looks schemas up, and works with keys, tombstones and a custom subject', async () => {
    const name = await newTopic();
    const topic = defineTopic(name, { key: avro('"int"'), value: nullable(avro(v1, { autoRegister: false, subject: `${name}/shared` })) });
    const producer = client.producer();
    const [refused, tombstone] = await producer.sendBatch(topic, [
      { key: 1, value: { id: 'a' } },
      { key: 2, value: null },
    ]);
    expect([refused, tombstone]).toMatchObject([{ reason: { code: 'SCHEMA_NOT_FOUND' } }, { status: 'fulfilled' }]);
    await client.admin.schemas.register(`${name}/shared`, { schema: v1 });
    await producer.send(topic, { key: 3, value: { id: 'b' } });
    const records = await all(client.consumer({ topics: [topic], from: 'beginning', until: 'end' }));
    expect(records.map(({ key, value }) => [key, value])).toEqual([
      [2, null],
      [3, { id: 'b' }],
    ]);
  });

  test('records keep their order while they wait for the registry, and close delivers them', async () => {
    const name = await newTopic();
    const other = await newTopic();
    await using away = await withOutage();
    const seen: number[] = [];
    const producer = away.client.producer({
      interceptors: [
        (_, record, next) => {
          if (record.value instanceof Uint8Array) seen.push(record.value[4]!);
          return next(record);
        },
      ],
    });
    const topic = defineTopic(name, { key: string(), value: avro(v1) });
    const value = { id: 'a' };
    const sent = [producer.send(topic, { key: '1', value }), producer.send(name, { key: '2', value: null })];
    value.id = 'b';
    producer.enqueue(topic, { key: '3', value });
    producer.enqueue(name, { key: '4', value: null });
    await producer.send(other, { value: 'does not wait' });
    expect(producer.bufferedBytes).toBeGreaterThan(0);
    await away.end();
    await Promise.all([producer.close(), ...sent]);
    expect((await cluster.records(name)).map(({ key }) => key)).toEqual(['1', '2', '3', '4']);
    expect(await values(name, nullable(avro(v1)))).toEqual([{ id: 'a' }, null, { id: 'b' }, null]);
    const { id: registered } = await client.admin.schemas.get(`${name}-value`);
    expect([seen, producer.bufferedBytes]).toEqual([[registered, registered], 0]);
  });

  test('the wait for the registry ends at deliveryTimeoutMs, on abort, or at the close deadline', async () => {
    const topic = typed(await newTopic(), avro(v1));
    await using away = await withOutage();
    const producer = away.client.producer({ deliveryTimeoutMs: 1_000 });
    const record = { value: { id: 'a' } };
    await expect(producer.send(topic, record)).rejects.toThrow(/It was not appended\. The registry has not returned the schema id/);
    const stop = new AbortController();
    const aborted = producer.send(topic, record, { signal: stop.signal });
    stop.abort();
    await expect(aborted).rejects.toMatchObject({ code: 'ABORTED' });
    producer.enqueue(topic, record);
    await expect(producer.close({ deadlineMs: 10 })).rejects.toThrow('1 enqueued record was not delivered');
  });

  test('a refused schema is thrown by flush, and aborts a transaction', async () => {
    const name = await newTopic();
    const producer = client.producer();
    await producer.transaction((tx) => void tx.enqueue(typed(name, avro(v1)), { value: { id: 'a' } }));
    const refused = [typed(name, avro(broken)), { value: { id: 'b', country: 'no' } }] as const;
    producer.enqueue(...refused);
    await expect(producer.flush()).rejects.toBeInstanceOf(IncompatibleSchemaError);
    const aborted = producer.transaction((tx) => {
      void tx.send(typed(name, avro(v1)), { value: { id: 'c' } });
      tx.enqueue(...refused);
    });
    await expect(aborted).rejects.toBeInstanceOf(IncompatibleSchemaError);
    expect(await cluster.records(name)).toHaveLength(1);
  });
});

describe('reading', () => {
  test('process waits for the registry, asks it once per schema, and writes no dead letter', async () => {
    const from = typed(await newTopic(), avro(v1));
    const side = typed(await newTopic(), avro(v2));
    const deadLetter = await newTopic();
    await client.producer().sendBatch(from, [{ value: { id: 'a' } }, { value: { id: 'b' } }]);
    await using away = await withOutage();
    const stop = new AbortController();
    let handled = 0;
    const done = away.client.process({ from, group: from.name, deadLetter, signal: stop.signal }, ({ value }, context) => {
      if (++handled === 1) away.registry.failure = new FlotillaError('NETWORK_EXCEPTION', 'away again');
      context.send(side, { value });
    });
    await away.end();
    expect(handled).toBe(0);
    await cluster.until(() => handled === 2, '60s');
    await away.end();
    await cluster.records(side.name, { count: 2 });
    const { calls } = away.registry;
    await client.producer().send(from, { value: { id: 'c' } });
    await cluster.records(side.name, { count: 3 });
    stop.abort();
    await done;
    // The records have no keys, so the first two finish in any order.
    expect(new Set(await values(side.name, avro(v1)))).toEqual(new Set([{ id: 'a' }, { id: 'b' }, { id: 'c' }]));
    expect([handled, away.registry.calls, await cluster.records(deadLetter)]).toEqual([3, calls, []]);
  });

  test('a consumer asks again for a schema that was missing, since it may have been imported', async () => {
    const name = await newTopic();
    const { id: last } = await client.admin.schemas.register(name, { schema: { ...v1, name: 'Last' } });
    await using consumer = client.consumer({ topics: [typed(name, avro(v1))], from: 'beginning' });
    const records = consumer[Symbol.asyncIterator]();
    const next = async () => {
      await client.producer().send(name, { value: frame(last + 1, Uint8Array.of(2, 0x61)) });
      return (await records.next()).value.value;
    };
    await expect(next()).rejects.toMatchObject({ cause: { code: 'SCHEMA_NOT_FOUND' } });
    await client.admin.schemas.register(`${name}-value`, { schema: { ...v1, doc: 'late' } });
    await cluster.clock.advance('30s');
    expect(await next()).toEqual({ id: 'a' });
  });

  test('a rejected schema ends process and a missing permission ends a subscription, without a dead letter', async () => {
    const from = typed(await newTopic(), avro(v1));
    const deadLetter = await newTopic();
    await client.producer().send(from, { value: { id: 'a' } });
    const to = typed(from.name, avro(broken));
    const options = { from, group: from.name, deadLetter };
    await expect(client.process({ ...options, to }, () => expect.unreachable())).rejects.toBeInstanceOf(IncompatibleSchemaError);
    const sending = client.process(options, (_, context) => context.send(to, { value: { id: 'a', country: 'no' } }));
    await expect(sending).rejects.toBeInstanceOf(IncompatibleSchemaError);
    await using denied = await withOutage('TOPIC_AUTHORIZATION_FAILED');
    const run = denied.client.subscribe(from, { group: from.name }).run(({ value }) => value, { deadLetter });
    await expect(run).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' });
    expect(await cluster.records(deadLetter)).toEqual([]);
  });
});

test('one serde works for two topics and for clusters with different ids, and a seed gives the same run each time', async () => {
  const serde = avro(order(id, { name: 'note', type: 'string' }));
  const value = { id: 'a', note: 'b' };
  const run = (before: readonly string[]) =>
    simulate({ seeds: [1], brokers: 1, faults: [], settings, topics: ['a', 'b'] }, async (simulated) => {
      const other = await simulated.client();
      for (const schema of before) await other.admin.schemas.register('before', { schema });
      for (const name of ['a', 'b']) await other.producer().send(typed(name, serde), { value });
      expect([await values('a', serde, other), await values('b', serde, other)]).toEqual([[value], [value]]);
      expect(await other.admin.schemas.versions('b-value')).toEqual([1]);
    });
  expect((await run([])).hash).toBe((await run([])).hash);
  await run(['"int"']);
});
