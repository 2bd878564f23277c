/** Tests the consumer message by message: what it requests from which broker, and how it handles responses and silence. */
import { beforeEach, describe, expect, it } from 'vitest';
import { type ErrorCode, ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import type { Client } from '../../../src/client/client.ts';
import type { Consumer } from '../../../src/client/consumer/consumer.ts';
import type { ConsumerOptions } from '../../../src/client/consumer/options.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { Data, type FetchResult } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { stampBatch } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { ScriptedBrokers, type ScriptedMessage } from '../scripted-brokers.ts';

const { fetch, listOffsets } = Data.method;

let brokers: ScriptedBrokers;
let client: Client;
/** The leader of both partitions. */
let leader: { broker: number; epoch: number };
let topicId: Uint8Array;
/** The start and end offsets, keyed by their special timestamps -2 and -1. */
let ends: Record<string, number>;

beforeEach(async () => {
  brokers = new ScriptedBrokers();
  leader = { broker: 1, epoch: 5 };
  topicId = new Uint8Array(16).fill(1);
  ends = { '-2': 0, '-1': 100 };
  brokers.answer(Admin.method.metadata, () => ({
    brokers: [1, 2, 3].map((brokerId) => ({ brokerId, address: `b${brokerId}:9400` })),
    topics: [
      {
        name: 't',
        topicId,
        partitions: [0, 1].map((partition) => ({ partition, leader: leader.broker, leaderEpoch: leader.epoch, replicas: [1, 2, 3] })),
      },
    ],
  }));
  brokers.answer(listOffsets, ({ partitions }) => ({
    results: partitions.map((each) => ({ ...each, offset: BigInt(ends[String(each.timestamp)] ?? -1) })),
  }));
  client = await brokers.client();
});

/** Starts a consumer of partition 0, and an iteration that waits for records. */
async function reading(options: Partial<ConsumerOptions> = {}) {
  const consumer: Consumer<unknown> = client.consumer({ topics: [{ topic: 't', partitions: [0] }], from: 'beginning', ...options });
  const iterator = consumer[Symbol.asyncIterator]() as AsyncIterator<{ offset: number }>;
  await brokers.time.run(1);
  /** The promise may never settle. */
  const waiting = () => iterator.next().then(({ value }) => value?.offset);
  return { consumer, waiting, next: () => brokers.settle(waiting()) };
}

const sets = (broker?: number) => brokers.stream(fetch, broker).sent.flatMap(({ set }) => set);
const latest = (broker?: number) => sets(broker).at(-1)!;
const credit = (broker?: number) => brokers.stream(fetch, broker).sent.reduce((sum, { creditBytes }) => sum + Number(creditBytes), 0);

function batch(from: number, to: number, epoch = 5): Uint8Array {
  const builder = new BatchBuilder({ crc32c });
  for (let offset = from; offset < to; offset++) builder.append(null, new Uint8Array(20), [], 0);
  const bytes = builder.build();
  stampBatch(bytes, from, epoch);
  return bytes;
}

/** Sends a result for the partition's latest handle and generation. */
function answer(fields: ScriptedMessage<FetchResult>, broker?: number): void {
  const { partitionHandle, generation } = latest(broker);
  brokers
    .stream(fetch, broker)
    .say({ results: [{ partitionHandle, generation, nextOffset: -1n, highWatermark: 100n, leaderEpoch: 5, ...fields }] });
}
const give = (from: number, to: number, broker?: number) => answer({ recordBatches: batch(from, to), nextOffset: BigInt(to) }, broker);
function refuse(code: ErrorCode, options: { leader?: number; broker?: number } = {}): void {
  const { leader: named, broker } = options;
  const hint = named !== undefined && { leader: { brokerId: named, address: `b${named}:9400`, leaderEpoch: leader.epoch } };
  answer({ error: { code: ErrorCodes[code].code, message: `${code}!`, retriable: ErrorCodes[code].retriable, ...hint } }, broker);
}
/** The brokers that currently have a stream for the partition. */
const readFrom = () => brokers.streams.filter(({ isOver }) => !isOver).map(({ broker }) => broker);

describe('a partition', () => {
  it('is fetched from its leader at its position, with the given options', async () => {
    await reading({ creditBytes: 5_000, isolation: 'read_committed', rack: 'r', from: { offset: 7 } });
    const [first] = brokers.stream(fetch, 1).sent;
    expect(first).toMatchObject({ creditBytes: 5_000n, isolationLevel: 2, rack: 'r', remove: [] });
    expect(first?.set).toMatchObject([{ partition: 0, offset: 7n, lastFetchedEpoch: 0 }]);
    expect([...first!.set[0]!.topicId]).toEqual([...topicId]);
  });

  it('is fetched by default with no rack, read_committed and 8 MiB of credit', async () => {
    await reading();
    expect(brokers.stream(fetch).sent).toMatchObject([{ creditBytes: 8n << 20n, isolationLevel: 2, rack: '' }]);
  });

  it('is requested again with the last fetched epoch when its stream breaks', async () => {
    const { next } = await reading();
    give(0, 2);
    expect([await next(), await next()]).toEqual([0, 1]);
    brokers.stream(fetch, 1).breakOff(new Error('reset'));
    await brokers.time.run(200);
    expect(latest()).toMatchObject({ offset: 2n, lastFetchedEpoch: 5 });
    give(2, 3);
    expect(await next()).toBe(2);
  });
});

describe('credit', () => {
  it('is granted again once a quarter of creditBytes is consumed', async () => {
    const { next } = await reading({ creditBytes: 1_000 });
    const size = batch(0, 3).length;
    expect(size).toBeLessThan(250);
    for (const from of [0, 3, 6]) give(from, from + 3);
    for (let record = 0; record < 4; record++) await next();
    await brokers.time.run(1);
    expect(credit()).toBe(1_000);
    for (let record = 0; record < 3; record++) await next();
    await brokers.time.run(1);
    expect(credit()).toBe(1_000 + 2 * size);
  });

  it('is granted immediately when the application is waiting', async () => {
    const { next, waiting } = await reading({ creditBytes: 1_000_000 });
    give(0, 1);
    await next();
    void waiting();
    await brokers.time.run(1);
    expect(credit()).toBe(1_000_000 + batch(0, 1).length);
  });

  it('is returned for results that predate a seek, have an unknown handle or have an error', async () => {
    const { consumer } = await reading({ creditBytes: 400 });
    const { partitionHandle, generation } = latest();
    const results = [{ partitionHandle, generation, recordBatches: batch(0, 5), nextOffset: 5n }];
    await consumer.seek('t', 0, 50);
    brokers.stream(fetch).say({ results });
    brokers.stream(fetch).say({ results: [{ ...results[0]!, partitionHandle: 99 }] });
    answer({ recordBatches: batch(0, 5), error: { code: ErrorCodes.STORAGE_ERROR.code, retriable: true } });
    await brokers.time.run(1);
    expect(credit()).toBe(400 + 3 * batch(0, 5).length);
    expect(consumer.position('t', 0)).toBe(50);
  });
});

describe('pause and resume', () => {
  it('remove the partition from the stream, and add it again at the current position', async () => {
    const { consumer, next } = await reading();
    give(0, 5);
    expect(await next()).toBe(0);
    const { partitionHandle, generation } = latest();
    await consumer.pause('t');
    await consumer.pause('t', [0]);
    await brokers.time.run(1);
    expect(brokers.stream(fetch).sent.flatMap(({ remove }) => remove)).toEqual([partitionHandle]);
    await consumer.seek('t', 0, 3);
    await brokers.time.run(5_000);
    expect(sets()).toHaveLength(1);
    await consumer.resume('t', [0]);
    await consumer.resume('t');
    await brokers.time.run(1);
    expect(sets()).toHaveLength(2);
    expect(latest()).toMatchObject({ partitionHandle, offset: 3n });
    expect(latest().generation).toBeGreaterThan(generation);
  });

  it('let the later call win if the earlier one has not taken effect yet', async () => {
    const { consumer, next, waiting } = await reading();
    await Promise.all([consumer.pause('t'), consumer.resume('t')]);
    await brokers.time.run(1);
    give(0, 1);
    expect(await next()).toBe(0);
    await Promise.all([consumer.resume('t'), consumer.pause('t')]);
    give(1, 2);
    let exists = false;
    void waiting().then(() => {
      exists = true;
    });
    await brokers.time.run(5_000);
    expect(exists).toBe(false);
  });
});

describe('changes made in the same tick', () => {
  it('are sent as one request with their net effect', async () => {
    const { consumer } = await reading();
    const { sent } = brokers.stream(fetch);
    const { partitionHandle } = latest();
    const asked = () => sent.splice(0).map(({ set, remove }) => [set.map(({ offset }) => Number(offset)), remove]);
    asked();
    await Promise.all([consumer.seek('t', 0, 8), consumer.seek('t', 0, 9)]);
    await brokers.time.run(1);
    expect(asked()).toEqual([[[9], []]]);
    await Promise.all([consumer.seek('t', 0, 7), consumer.pause('t')]);
    await brokers.time.run(1);
    expect(asked()).toEqual([[[], [partitionHandle]]]);
  });
});

describe('a late response', () => {
  it('is dropped and its credit returned, after a pause or if it repeats earlier records', async () => {
    const { consumer, next } = await reading({ creditBytes: 100 });
    const size = batch(0, 2).length;
    give(0, 2);
    await consumer.pause('t');
    await brokers.time.run(1);
    expect(credit()).toBe(100 + size);
    await consumer.resume('t');
    await brokers.time.run(1);
    give(0, 2);
    answer({ recordBatches: batch(0, 1), nextOffset: 1n });
    expect([await next(), await next()]).toEqual([0, 1]);
    void consumer[Symbol.asyncIterator]().next();
    await brokers.time.run(1);
    expect(credit()).toBe(100 + 2 * size + batch(0, 1).length);
    expect(consumer.position('t', 0)).toBe(2);
  });

  it('from the previous leader is dropped', async () => {
    const { next } = await reading();
    const { partitionHandle, generation } = latest();
    const before = brokers.stream(fetch, 1);
    leader = { broker: 2, epoch: 6 };
    refuse('NOT_LEADER_OR_FOLLOWER', { leader: 2 });
    await brokers.time.run(1);
    const results = [{ partitionHandle, generation, recordBatches: batch(50, 51), nextOffset: 51n, leaderEpoch: 5 }];
    before.say({ results });
    give(0, 1, 2);
    expect(await next()).toBe(0);
  });
});

it.each([
  ['deleted', [], "Topic 't' does not exist"],
  ['created again with fewer partitions', [0], "Topic 't' has partitions 0 to 0, not 1"],
])('a topic that is %s ends the iteration', async (_what, partitions, message) => {
  const { next } = await reading({ topics: [{ topic: 't', partitions: [1] }] });
  const again = partitions.map((partition) => ({ partition, leader: 1, leaderEpoch: 1, replicas: [1] }));
  brokers.answer(Admin.method.metadata, { topics: [{ name: 't', topicId: new Uint8Array(16).fill(9), partitions: again }] });
  refuse('UNKNOWN_TOPIC_ID');
  await expect(next()).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION', message: expect.stringContaining(message) as string });
});

describe('an iteration', () => {
  it('can be started again after a break, by record or by batch', async () => {
    const { consumer } = await reading();
    give(0, 2);
    give(2, 4);
    const offsets: number[] = [];
    const read = async () => {
      for await (const record of consumer as Consumer) {
        offsets.push(record.offset);
        break;
      }
      for await (const { records } of consumer.batches()) {
        offsets.push(...records.map(({ offset }) => offset));
        if (offsets.length === 4) return;
      }
    };
    await brokers.settle(read());
    expect(offsets).toEqual([0, 1, 2, 3]);
  });

  it('is not needed for an aborted consumer to close its streams', async () => {
    const controller = new AbortController();
    await reading({ signal: controller.signal });
    controller.abort();
    await brokers.time.run(1);
    expect(readFrom()).toEqual([]);
  });
});

describe('a seek', () => {
  it('overrides an earlier seek that is still looking up its offset', async () => {
    const { consumer } = await reading();
    brokers.answer(listOffsets, async ({ partitions }) => {
      const [asked] = partitions;
      await brokers.pass(asked?.timestamp === -1n ? 500 : 10);
      return { results: partitions.map((each) => ({ ...each, offset: BigInt(ends[String(each.timestamp)] ?? 33) })) };
    });
    const toEnd = consumer.seek('t', 0, 'end');
    await brokers.settle(consumer.seek('t', 0, { time: 5 }));
    await brokers.settle(toEnd);
    expect(consumer.position('t', 0)).toBe(33);
    const again = consumer.seek('t', 0, 'end');
    await consumer.seek('t', 0, 7);
    await brokers.settle(again);
    expect(consumer.position('t', 0)).toBe(7);
    await brokers.time.run(1);
    expect(latest().offset).toBe(7n);
  });
});

describe('a leader that moved', () => {
  it('causes no buffered record to be skipped if its first response is empty', async () => {
    const { consumer, next } = await reading();
    answer({ recordBatches: new Uint8Array(Buffer.concat([batch(0, 1), batch(1, 2), batch(2, 3)])), nextOffset: 3n });
    expect(await next()).toBe(0);
    leader = { broker: 2, epoch: 6 };
    refuse('NOT_LEADER_OR_FOLLOWER', { leader: 2 });
    await brokers.time.run(1);
    answer({ nextOffset: 3n, leaderEpoch: 6 }, 2);
    expect(consumer.position('t', 0)).toBe(1);
    expect([await next(), await next()]).toEqual([1, 2]);
    give(3, 4, 2);
    expect(await next()).toBe(3);
  });

  it('is followed immediately if the error names the new leader', async () => {
    await reading();
    leader = { broker: 2, epoch: 6 };
    const asked = brokers.calls('Metadata').length;
    refuse('NOT_LEADER_OR_FOLLOWER', { leader: 2 });
    await brokers.time.run(1);
    expect(latest(2)).toMatchObject({ offset: 0n });
    expect(brokers.calls('Metadata')).toHaveLength(asked);
  });

  it('is looked up after a backoff if the error does not name the new leader', async () => {
    await reading();
    refuse('NOT_LEADER_OR_FOLLOWER');
    await brokers.time.run(1);
    expect(sets(1)).toHaveLength(1);
    leader = { broker: 3, epoch: 6 };
    await brokers.time.run(200);
    expect(latest(3)).toMatchObject({ offset: 0n });
  });

  it('is followed with a backoff if it keeps moving', async () => {
    await reading();
    for (const [broker, isAtOnce] of [
      [2, true],
      [3, true],
      [1, true],
      [2, false],
    ] as const) {
      const before = leader.broker;
      leader = { broker, epoch: leader.epoch + 1 };
      const count = brokers.streams.flatMap(({ sent }) => sent).length;
      refuse('NOT_LEADER_OR_FOLLOWER', { leader: broker, broker: before });
      await brokers.time.run(1);
      expect(brokers.streams.flatMap(({ sent }) => sent).length > count).toBe(isAtOnce);
    }
  });

  it('is alternated with the other replicas if it keeps failing, and is read again once it answers', async () => {
    const { next } = await reading();
    const read: number[] = [];
    for (let failure = 0; failure < 7; failure++) {
      const stream = brokers.streams.findLast(({ isOver }) => !isOver)!;
      read.push(stream.broker);
      stream.breakOff(new Error('reset'));
      await brokers.time.run(2_000);
    }
    expect(read).toEqual([1, 1, 1, 2, 3, 1, 2]);
    give(0, 1);
    expect(await next()).toBe(0);
    await brokers.time.run(2_000);
    expect([readFrom().at(-1), latest(1).offset]).toEqual([1, 1n]);
  });
});

describe('a preferred read replica', () => {
  const guide = (preferredReadReplica: number, broker = 1) => answer({ preferredReadReplica }, broker);

  it('is read while the leader stream stays open, until the leader takes the partition back', async () => {
    const { next } = await reading({ rack: 'r' });
    guide(3);
    await brokers.time.run(1);
    expect([readFrom(), latest(3).offset]).toEqual([[1, 3], 0n]);
    give(0, 1, 3);
    expect(await next()).toBe(0);
    guide(1);
    await brokers.time.run(1);
    expect(latest(1)).toMatchObject({ offset: 1n });
    expect(brokers.stream(fetch, 3).sent.flatMap(({ remove }) => remove)).toHaveLength(1);
    give(1, 2, 1);
    expect(await next()).toBe(1);
  });

  it('is replaced by the leader if it fails, and not used again for ten seconds', async () => {
    await reading({ rack: 'r' });
    guide(3);
    await brokers.time.run(1);
    brokers.stream(fetch, 3).breakOff(new Error('reset'));
    await brokers.time.run(200);
    guide(3);
    await brokers.time.run(1);
    // The consumer declines the replica and sets the partition at the leader again.
    expect([readFrom(), sets(1).length]).toEqual([[1], 3]);
    await brokers.time.run(10_000);
    guide(3);
    await brokers.time.run(1);
    expect(latest(3).offset).toBe(0n);
  });

  it('is replaced by the leader if it returns an error', async () => {
    const { next } = await reading({ rack: 'r' });
    guide(3);
    await brokers.time.run(1);
    refuse('OFFSET_NOT_AVAILABLE', { broker: 3 });
    await brokers.time.run(200);
    expect(latest(1).offset).toBe(0n);
    give(0, 1, 1);
    expect(await next()).toBe(0);
  });

  it('is dropped when the leader fails, and can be suggested again', async () => {
    await reading({ rack: 'r' });
    guide(3);
    await brokers.time.run(1);
    leader = { broker: 2, epoch: 6 };
    refuse('NOT_LEADER_OR_FOLLOWER', { leader: 2, broker: 1 });
    await brokers.time.run(200);
    expect(latest(2).offset).toBe(0n);
    expect(brokers.stream(fetch, 3).sent.flatMap(({ remove }) => remove)).toHaveLength(1);
    // The replica itself did not fail, so the new leader may suggest it again.
    guide(3, 2);
    await brokers.time.run(1);
    expect(latest(3).offset).toBe(0n);
  });

  it('is kept while it is silent, even if the metadata names another leader', async () => {
    await reading({ rack: 'r' });
    guide(3);
    leader = { broker: 2, epoch: 6 };
    await brokers.time.run(3_000);
    expect(latest(3).offset).toBe(0n);
    expect(brokers.streams.filter(({ broker }) => broker === 3)).toHaveLength(1);
  });

  it('is declined if it is unknown', async () => {
    await reading({ rack: 'r' });
    guide(9);
    await brokers.time.run(1);
    expect([readFrom(), sets(1).length]).toEqual([[1], 2]);
  });
});

describe('an out-of-range position', () => {
  const outOfRange = (fields: ScriptedMessage<FetchResult> = {}) =>
    answer({ error: { code: ErrorCodes.OFFSET_OUT_OF_RANGE.code, message: 'out of range' }, ...fields });
  const failed = async (next: () => Promise<unknown>) => next().catch((error: unknown) => error);

  it('ends the iteration with the valid range and advice', async () => {
    const { next } = await reading({ from: { offset: 200 } });
    outOfRange();
    expect(await failed(next)).toMatchObject({
      code: 'OFFSET_OUT_OF_RANGE',
      topic: 't',
      partition: 0,
      offset: 200,
      start: 0,
      end: 100,
      message: "t-0 has offsets 0 to 100, not 200. Call seek(), or set onOutOfRange to 'beginning' or 'end'.",
    });
  });

  it.each([
    ['beginning', 10n],
    ['end', 100n],
  ] as const)('moves to the %s if onOutOfRange says so', async (onOutOfRange, offset) => {
    ends = { '-2': 10, '-1': 100 };
    await reading({ from: { offset: 5 }, onOutOfRange });
    outOfRange();
    await brokers.time.run(100);
    expect(latest().offset).toBe(offset);
  });

  it.each([10, 100])('is retried if it turns out to be in range: %d', async (offset) => {
    ends = { '-2': 10, '-1': 100 };
    const { next } = await reading({ from: { offset } });
    outOfRange();
    await brokers.time.run(200);
    expect(latest().offset).toBe(BigInt(offset));
    give(offset, offset + 1);
    expect(await next()).toBe(offset);
  });

  it('reports which delivered records were lost, or continues where the log diverged if onOutOfRange is set', async () => {
    const lost = { nextOffset: 3n, leaderEpoch: 4 };
    const strict = await reading();
    give(0, 5);
    for (let record = 0; record < 5; record++) await strict.next();
    outOfRange(lost);
    expect(((await failed(strict.next)) as Error).message).toBe(
      "t-0 was recovered with data loss. The records read from offset 0 up to 5 no longer exist. Call seek(), or set onOutOfRange to 'beginning' or 'end'.",
    );
    const lenient = await reading({ onOutOfRange: 'end' });
    give(0, 5);
    for (let record = 0; record < 5; record++) await lenient.next();
    outOfRange({ ...lost, leaderEpoch: 5 });
    await brokers.time.run(1);
    expect(latest().offset).toBe(3n);
  });

  it('is no error if only undelivered records were lost', async () => {
    const { next } = await reading();
    give(0, 5);
    expect(await next()).toBe(0);
    outOfRange({ nextOffset: 1n, leaderEpoch: 5 });
    await brokers.time.run(1);
    expect(latest().offset).toBe(1n);
  });

  it('is reported as unrelated to the new log if the topic was recreated', async () => {
    const { next } = await reading({ from: { offset: 50 } });
    topicId = new Uint8Array(16).fill(2);
    refuse('UNKNOWN_TOPIC_ID');
    const error = await failed(next);
    expect((error as Error).message).toBe(
      "t-0 was deleted and created again, so its offsets 0 to 100 are unrelated to the position 50. Call seek(), or set onOutOfRange to 'beginning' or 'end'.",
    );
  });
});

describe('an error', () => {
  it('ends the iteration and closes the consumer if it is not retriable', async () => {
    const { consumer, next } = await reading();
    refuse('UNSUPPORTED_COMPRESSION_TYPE');
    await expect(next()).rejects.toMatchObject({ code: 'UNSUPPORTED_COMPRESSION_TYPE', message: 'UNSUPPORTED_COMPRESSION_TYPE!' });
    expect(readFrom()).toEqual([]);
    await expect(consumer.seek('t', 0, 0)).rejects.toMatchObject({ code: 'UNSUPPORTED_COMPRESSION_TYPE' });
  });

  it('is thrown after the records that arrived before it', async () => {
    const { next } = await reading();
    give(0, 2);
    refuse('UNSUPPORTED_COMPRESSION_TYPE');
    expect([await next(), await next()]).toEqual([0, 1]);
    await expect(next()).rejects.toMatchObject({ code: 'UNSUPPORTED_COMPRESSION_TYPE' });
  });
});

describe('a silent stream', () => {
  it('is abandoned if the metadata names another leader that answers', async () => {
    await reading();
    leader = { broker: 2, epoch: 6 };
    await brokers.time.run(3_000);
    expect(latest(2)).toMatchObject({ offset: 0n });
  });

  it('is kept if the other leader does not answer', async () => {
    await reading();
    leader = { broker: 2, epoch: 6 };
    const { topics } = { topics: [{ name: 't', topicId, partitions: [{ partition: 0, leader: 2, leaderEpoch: 6, replicas: [1, 2, 3] }] }] };
    brokers.answer(Admin.method.metadata, (_request, broker) => {
      if (broker === 2) throw new FlotillaError('NETWORK_EXCEPTION', 'gone');
      return { topics };
    });
    await brokers.time.run(10_000);
    expect(readFrom()).toEqual([1]);
  });

  it('is closed after a few seconds if its broker does not answer probes either', async () => {
    await reading();
    brokers.answer(Admin.method.metadata, (_request, broker) => {
      if (broker === 1) throw new FlotillaError('NETWORK_EXCEPTION', 'gone');
      return {};
    });
    const [stream] = brokers.streams;
    await brokers.time.run(3_400);
    expect(stream?.isOver).toBe(false);
    await brokers.time.run(2_000);
    expect(stream?.isOver).toBe(true);
  });

  it('is checked often at first, rarely once idle, and not while records arrive', async () => {
    const { next } = await reading();
    const asked = async (ms: number) => {
      const before = brokers.calls('Metadata').length;
      await brokers.time.run(ms);
      return brokers.calls('Metadata').length - before;
    };
    expect(await asked(4_000)).toBeGreaterThanOrEqual(3);
    await asked(10_000);
    expect(await asked(50_000)).toBeLessThanOrEqual(20);
    let count = 0;
    for (let offset = 0; offset < 18; offset++) {
      give(offset, offset + 1);
      await next();
      count += await asked(500);
    }
    expect(count).toBeLessThanOrEqual(1);
  });
});

it('a closed consumer leaves no stream or timer', async () => {
  const { consumer, waiting } = await reading();
  const last = waiting();
  await consumer.close();
  expect(await last).toBeUndefined();
  await brokers.settle(client.close());
  expect([readFrom(), brokers.time.nextEventMs]).toEqual([[], Number.POSITIVE_INFINITY]);
});
