import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { type ErrorCode, ErrorCodes } from '../../src/base/errors.ts';
import { initProducerId } from '../../src/kafka/api/init-producer-id.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { KafkaSession } from '../../src/kafka/session.ts';
import { zstdCompression } from '../../src/platform/compression/codecs.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { batch } from '../broker/batches.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { messageSet } from '../record/old-messages.ts';
import { KafkaCaller } from './caller.ts';
import { PRODUCE_BY_ID, TopicCaller } from './data.ts';

const timestamp = Date.UTC(2026, 0, 1);
const [, LAST] = produce.versions;
/** The first version that accepts only record batches. */
const FIRST_OF_BATCHES = 3;

let world: SimWorld;
beforeAll(async () => {
  world = await SimWorld.start();
});
afterAll(() => world[Symbol.asyncDispose]());

const code = (name: ErrorCode) => ErrorCodes[name].code;

describe('Produce', () => {
  test('appends a batch and returns its offset in every version', async () => {
    const topic = await TopicCaller.open(world, 'versions');
    for (let version = produce.versions[0]; version <= LAST; version++) {
      const answer = await topic.produce(version, batch(1, { timestamp, value: `v${version}` }));
      expect(answer).toMatchObject({ errorCode: 0, baseOffset: version });
    }
    expect(await topic.values()).toEqual(Array.from({ length: LAST + 1 }, (_, version) => `v${version}`));
  });

  test('does not throttle a batch that exceeds queued.max.request.bytes by itself, because no retry could succeed', async () => {
    await using small = await SimWorld.start({ settings: { 'queued.max.request.bytes': '1MiB', 'message.max.bytes': '2MiB' } });
    const topic = await TopicCaller.open(small, 'large');
    const sent = async (bytes: number) => (await topic.produce(9, batch(1, { timestamp, value: 'x'.repeat(bytes) })))?.errorCode;
    expect([await sent(1_500_000), await sent(2_500_000)]).toEqual([0, code('MESSAGE_TOO_LARGE')]);
  });

  test('frees the buffer of its request once segments have the batch', async () => {
    const topic = await TopicCaller.open(world, 'freed');
    using receive = vi.spyOn(KafkaSession.prototype, 'receive');
    expect(await topic.produce(9, batch(1, { timestamp }))).toMatchObject({ errorCode: 0 });
    const [frame] = receive.mock.lastCall ?? [];
    await world.cluster.time.run(1_000);
    expect([frame?.length, await topic.values()]).toEqual([0, ['v']]);
  });

  test('refuses an invalid acks value for each partition', async () => {
    const topic = await TopicCaller.open(world, 'acks');
    expect(await topic.produce(9, batch(1), { acks: 2 })).toMatchObject({ errorCode: code('INVALID_REQUIRED_ACKS'), baseOffset: -1 });
    expect(await topic.produce(9, batch(1), { acks: 1 })).toMatchObject({ errorCode: 0 });
  });

  test('accepts exactly one batch per partition, as Kafka does', async () => {
    const topic = await TopicCaller.open(world, 'several');
    const two = Buffer.concat([batch(1), batch(1)]);
    for (const version of [FIRST_OF_BATCHES, LAST]) {
      for (const records of [two, null, new Uint8Array()])
        expect((await topic.produce(version, records)).errorCode).toBe(code('INVALID_RECORD'));
      const short = await topic.produce(version, batch(1).subarray(0, 40));
      expect(short.errorCode).toBe(code('CORRUPT_MESSAGE'));
    }
    expect(await topic.values()).toEqual([]);
  });

  test('accepts the message sets of old producers up to version 2', async () => {
    const topic = await TopicCaller.open(world, 'old');
    const set = (magic: 0 | 1) => messageSet(magic, [{ key: null, value: Buffer.from(`magic ${magic}`), timestamp }]);
    expect(await topic.produce(0, set(0))).toMatchObject({ errorCode: 0, baseOffset: 0 });
    expect(await topic.produce(2, set(1))).toMatchObject({ errorCode: 0, baseOffset: 1 });
    expect((await topic.produce(FIRST_OF_BATCHES, set(1))).errorCode).toBe(code('INVALID_RECORD'));
    expect(await topic.values()).toEqual(['magic 0', 'magic 1']);
  });

  test('accepts zstd from version 7 on', async () => {
    const topic = await TopicCaller.open(world, 'zstd');
    const compressed = () => {
      const builder = new BatchBuilder({ crc32c, compression: zstdCompression });
      builder.append(null, Buffer.from('small'), [], timestamp);
      return builder.build();
    };
    expect((await topic.produce(6, compressed())).errorCode).toBe(code('UNSUPPORTED_COMPRESSION_TYPE'));
    expect((await topic.produce(7, compressed())).errorCode).toBe(0);
    expect(await topic.values()).toEqual(['small']);
  });

  test('to a compacted topic names the records that have no key', async () => {
    const topic = await TopicCaller.open(world, 'compacted', { 'cleanup.policy': 'compact' });
    const builder = new BatchBuilder({ crc32c });
    for (const key of ['a', null, 'b', null]) builder.append(key === null ? null : Buffer.from(key), null, [], timestamp);
    const { errorCode, recordErrors } = await topic.produce(8, builder.build());
    expect(errorCode).toBe(code('INVALID_RECORD'));
    expect(recordErrors.map(({ batchIndex }) => batchIndex)).toEqual([1, 3]);
  });

  test('to a follower returns the leader and its address', async () => {
    const topic = await TopicCaller.open(world, 'elsewhere');
    const leader = await world.leaderOf(topic.topic);
    const other = await KafkaCaller.connect(world, (leader % 3) + 1);
    const answer = await world.settle(other.send(produce, 10, topic.produceRequest(batch(1))));
    expect(answer.responses[0]?.partitionResponses).toMatchObject([
      { errorCode: code('NOT_LEADER_OR_FOLLOWER'), currentLeader: { leaderId: leader } },
    ]);
    expect(answer.nodeEndpoints).toEqual([{ nodeId: leader, host: `broker-${leader}`, port: 9000, rack: expect.any(String) }]);
  });

  test('to an unknown topic is refused, by name and by id', async () => {
    const topic = await TopicCaller.open(world, 'there');
    const missing = { name: 'missing', topicId: 'ab'.repeat(16), partitionData: [{ index: 0, records: [batch(1)] }] };
    const asked = { acks: -1, timeoutMs: 0, topicData: [missing] };
    const errorOf = async (version: number) =>
      (await topic.caller.ask(produce, version, asked)).responses[0]?.partitionResponses[0]?.errorCode;
    expect(await errorOf(9)).toBe(code('UNKNOWN_TOPIC_OR_PARTITION'));
    expect(await errorOf(PRODUCE_BY_ID)).toBe(code('UNKNOWN_TOPIC_ID'));
  });

  test('with acks=0 gets no response, and a refused batch closes the connection', async () => {
    const topic = await TopicCaller.open(world, 'silent');
    const answers: unknown[] = [];
    void topic.caller.send(produce, 9, topic.produceRequest(batch(1, { value: 'a' }), { acks: 0 })).then((answer) => answers.push(answer));
    expect(await topic.produce(9, batch(1, { value: 'b' }))).toMatchObject({ errorCode: 0, baseOffset: 1 });
    void topic.caller.send(produce, 9, topic.produceRequest(null, { acks: 0 })).then((answer) => answers.push(answer));
    await world.cluster.time.runUntil(() => topic.caller.failure !== undefined, 5_000);
    expect(topic.caller.failure).toMatchObject({ name: 'UnansweredRequestError' });
    expect(answers).toEqual([]);
  });
});

describe('an idempotent producer', () => {
  test('gets the original response for a resent batch, and an error for a sequence gap', async () => {
    const topic = await TopicCaller.open(world, 'idempotent');
    const { producerId } = await topic.caller.ask(initProducerId, 4, { transactionalId: null, transactionTimeoutMs: 0 });
    const send = (sequence: number) => topic.produce(9, batch(2, { producer: [producerId, 0, sequence], timestamp }));
    expect(await send(0)).toMatchObject({ errorCode: 0, baseOffset: 0 });
    expect(await send(2)).toMatchObject({ errorCode: 0, baseOffset: 2 });
    expect(await send(0)).toMatchObject({ errorCode: 0, baseOffset: 0 });
    expect(await send(6)).toMatchObject({ errorCode: code('OUT_OF_ORDER_SEQUENCE_NUMBER') });
    expect(await topic.values()).toHaveLength(4);
  });

  test('continues its sequence, in order, after its topic was created again', async () => {
    const former = await TopicCaller.open(world, 'again');
    const { producerId } = await former.caller.ask(initProducerId, 4, { transactionalId: null, transactionTimeoutMs: 0 });
    const send = async (topic: TopicCaller, sequence: number) =>
      (await topic.produce(9, batch(1, { producer: [producerId, 0, sequence], value: `${sequence}`, timestamp }))).errorCode;
    expect([await send(former, 0), await send(former, 1)]).toEqual([0, 0]);
    await world.settle(world.client.admin.deleteTopic('again'));
    const topic = await TopicCaller.open(world, 'again');
    // The batch with sequence 2 was lost on its way.
    const codes = [];
    for (const sequence of [3, 2, 3, 2, 3]) codes.push(await send(topic, sequence));
    expect(codes).toEqual([...Array(3).fill(code('NOT_ENOUGH_REPLICAS')), 0, 0]);
    expect(await topic.values()).toEqual(['2', '3']);
  });

  test('gets a new producer id when it asks for another epoch', async () => {
    const caller = await KafkaCaller.connect(world, 1);
    const ask = { transactionalId: null, transactionTimeoutMs: 0 };
    const first = await caller.ask(initProducerId, 4, ask);
    const { producerId, producerEpoch } = first;
    const second = await caller.ask(initProducerId, 4, { ...ask, producerId, producerEpoch });
    expect(second).toMatchObject({ errorCode: 0, producerEpoch: 0 });
    expect(second.producerId).not.toBe(producerId);
    expect(await caller.ask(initProducerId, 4, { ...ask, producerId })).toMatchObject({ errorCode: code('INVALID_REQUEST') });
  });
});
