/** Tests a partition's queue response by response: what is sent when, with which sequence numbers, and the outcome of each record. */
import { beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { UnreachableBrokerError } from '../../../src/client/cluster/reachability.ts';
import type { ProducerBatch, RecordMetadata } from '../../../src/client/producer/batch.ts';
import type { PartitionQueue } from '../../../src/client/producer/partition-queue.ts';
import { TARGET_BATCH_BYTES } from '../../../src/client/producer/partition-queue.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { decodeBatch, readBatchHeader } from '../../../src/record/batch.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import type { Compression } from '../../../src/record/types.ts';
import { append, done, FakeOwner, leaderAt, messageOf, numbers, producerOf, refused, result, send } from './queue-owner.ts';

let owner: FakeOwner;
beforeEach(() => {
  owner = new FakeOwner();
});

describe('batches', () => {
  it('take the records appended since the last batch, with consecutive sequence numbers', async () => {
    const queue = await owner.queueOf();
    append(queue, 3);
    expect(numbers(send(queue))).toEqual([[0, 3]]);
    append(queue, 2);
    const [second] = send(queue);
    expect([second?.baseSequence, producerOf(second!)]).toEqual([3, { id: 70, sequence: 3 }]);
    expect(decodeBatch(queue.bytesOf(second!), { compression: new CompressionTable(), maxBytes: 9_999, crc32c })).toHaveLength(2);
  });

  it('hold at most maxBatchBytes, unless a single record is larger', async () => {
    const queue = await owner.queueOf({ maxBatchBytes: 400 });
    append(queue, 5, 150);
    append(queue, 1, 600);
    const batches = send(queue);
    expect(numbers(batches)).toEqual([
      [0, 2],
      [2, 2],
      [4, 1],
      [5, 1],
    ]);
    for (const batch of batches.slice(0, 3)) expect(batch.bytes?.length).toBeLessThanOrEqual(400);
  });

  it('wait for more records while the broker is busy, until they are large', async () => {
    const queue = await owner.queueOf({ maxBatchBytes: 2 * TARGET_BATCH_BYTES });
    append(queue, 1, TARGET_BATCH_BYTES - 200);
    expect([queue.sendable, send(queue, false)]).toEqual([true, []]);
    append(queue, 1, 300);
    expect(numbers(send(queue, false))).toEqual([[0, 2]]);
    append(queue);
    expect(numbers(send(queue))).toEqual([[2, 1]]);
  });

  it('are urgent once they are full or large enough', async () => {
    const queue = await owner.queueOf({ maxBatchBytes: 400 });
    const { woken } = owner.wireTo('b1:9400');
    woken.length = 0;
    append(queue, 2, 150);
    expect(woken).toEqual([false, false]);
    append(queue, 1, 150);
    expect(woken.at(-1)).toBe(true);
    const large = await owner.queueOf({ maxBatchBytes: 2 * TARGET_BATCH_BYTES });
    for (const [size, isUrgent] of [
      [TARGET_BATCH_BYTES - 200, false],
      [300, true],
    ] as const) {
      append(large, 1, size);
      expect(woken.at(-1)).toBe(isUrgent);
    }
  });

  it('are limited to maxInFlight, counted from the oldest unanswered batch', async () => {
    const queue = await owner.queueOf({ maxInFlight: 2, maxBatchBytes: 1 });
    append(queue, 5);
    const [first, second] = send(queue) as [ProducerBatch, ProducerBatch];
    expect(queue.sendable).toBe(false);
    queue.receive(second, done(1));
    expect(send(queue)).toEqual([]);
    queue.receive(first, done(0));
    expect(numbers(send(queue))).toEqual([
      [2, 1],
      [3, 1],
    ]);
  });

  it('have no sequence numbers without idempotence', async () => {
    const queue = await owner.queueOf({ idempotent: false });
    append(queue);
    const [batch] = send(queue) as [ProducerBatch];
    expect([batch.baseSequence, producerOf(batch)]).toEqual([-1, { id: -1, sequence: -1 }]);
    queue.receive(batch, refused('INVALID_RECORD'));
    append(queue);
    expect(send(queue)).toHaveLength(1);
    expect(owner.producerIds).toBe(70);
  });
});

describe('an acknowledgement', () => {
  it('gives each record its offset and timestamp, and releases the buffer space', async () => {
    const queue = await owner.queueOf();
    const outcomes = append(queue, 2);
    const [batch] = send(queue) as [ProducerBatch];
    queue.receive(batch, done(40));
    expect(outcomes).toEqual([
      { partition: 0, offset: 40, timestamp: 1_000 },
      { partition: 0, offset: 41, timestamp: 1_001 },
    ]);
    expect(owner.ended).toEqual([{ error: undefined, bytes: 200 }]);
    expect(queue.unsettled()).toEqual([]);
  });

  it("uses the broker's append time if there is one, even 0", async () => {
    const queue = await owner.queueOf();
    for (const time of [77, 0]) {
      const outcomes = append(queue);
      queue.receive(send(queue)[0]!, result({ baseOffset: 3n, logAppendTimeMs: BigInt(time) }));
      expect(outcomes).toEqual([{ partition: 0, offset: 3, timestamp: time }]);
    }
  });

  it('has no offset for a duplicate whose offset the broker has forgotten', async () => {
    const queue = await owner.queueOf();
    const outcomes = append(queue, 2);
    queue.receive(send(queue)[0]!, refused('DUPLICATE_SEQUENCE_NUMBER'));
    expect(outcomes).toMatchObject([{ offset: -1 }, { offset: -1 }]);
    expect(owner.ended).toMatchObject([{ error: undefined }]);
  });
});

describe('a retriable error', () => {
  it('resends unacknowledged batches in order with the same sequence numbers, once nothing is in flight', async () => {
    const queue = await owner.queueOf({ maxBatchBytes: 1 });
    const outcomes = append(queue, 3);
    const [first, second, third] = send(queue) as [ProducerBatch, ProducerBatch, ProducerBatch];
    queue.receive(first, refused('NOT_ENOUGH_REPLICAS'));
    append(queue);
    expect(queue.sendable).toBe(false);
    queue.receive(second, done(1));
    queue.receive(third, refused('OUT_OF_ORDER_SEQUENCE_NUMBER'));
    expect(queue.sendable).toBe(false);
    await owner.brokers.time.run(100);
    const again = send(queue);
    expect(numbers(again)).toEqual([
      [0, 1],
      [2, 1],
      [3, 1],
    ]);
    expect(again[0]).toBe(first);
    expect(first.attempts).toBe(2);
    for (const [at, batch] of again.entries()) queue.receive(batch, done(10 + at));
    expect(outcomes).toMatchObject([{ offset: 10 }, { offset: 1 }, { offset: 11 }]);
    expect(owner.producerIds).toBe(70);
  });

  it('causes a longer backoff on each retry', async () => {
    const queue = await owner.queueOf();
    append(queue);
    const waits: number[] = [];
    for (let round = 0; round < 8; round++) {
      queue.receive(send(queue)[0]!, refused('NOT_ENOUGH_REPLICAS'));
      const startMs = owner.brokers.time.nowMs;
      await owner.brokers.time.runUntil(() => queue.sendable, 10_000);
      waits.push(owner.brokers.time.nowMs - startMs);
    }
    expect(waits[0]).toBeLessThan(60);
    expect(waits.at(-1)).toBeGreaterThanOrEqual(500);
    expect(waits.at(-1)).toBeLessThan(1_060);
  });

  it('causes only the initial backoff after an acknowledgement', async () => {
    const queue = await owner.queueOf();
    append(queue);
    for (let round = 0; round < 8; round++) {
      queue.receive(send(queue)[0]!, refused('NOT_ENOUGH_REPLICAS'));
      await owner.brokers.time.runUntil(() => queue.sendable, 10_000);
    }
    queue.receive(send(queue)[0]!, done(0));
    append(queue);
    queue.receive(send(queue)[0]!, refused('NOT_ENOUGH_REPLICAS'));
    expect(await owner.brokers.time.runUntil(() => queue.sendable, 60)).toBe(true);
  });

  it('that names a new leader is retried there immediately, but with a backoff if the leader keeps changing', async () => {
    const queue = await owner.queueOf();
    append(queue);
    for (const [leader, epoch, isAtOnce] of [
      [2, 6, true],
      [3, 7, true],
      [1, 8, true],
      [2, 9, false],
    ] as const) {
      queue.receive(send(queue)[0]!, refused('NOT_LEADER_OR_FOLLOWER', leader, epoch));
      await owner.brokers.time.run(0);
      expect(queue.sendable).toBe(isAtOnce);
      await owner.brokers.time.run(500);
      expect([...owner.wires.values()].filter(({ queues }) => queues.has(queue)).map(({ address }) => address)).toEqual([
        `b${leader}:9400`,
      ]);
    }
    expect(numbers(send(queue))).toEqual([[0, 1]]);
  });

  it('is retried as soon as the metadata has a new leader', async () => {
    const queue = await owner.queueOf();
    append(queue);
    for (let round = 0; round < 8; round++) {
      queue.receive(send(queue)[0]!, refused('NOT_LEADER_OR_FOLLOWER'));
      await owner.brokers.time.runUntil(() => queue.sendable, 10_000);
    }
    queue.receive(send(queue)[0]!, refused('NOT_LEADER_OR_FOLLOWER'));
    await owner.brokers.time.run(10);
    queue.metadataChanged();
    await owner.brokers.time.run(0);
    expect(queue.sendable).toBe(false);
    owner.told(leaderAt(2, 6));
    queue.metadataChanged();
    await owner.brokers.time.run(0);
    expect(queue.sendable).toBe(true);
  });
});

describe('a stream that breaks', () => {
  const broken = (queue: PartitionQueue, error?: Error) => queue.streamFailed(owner.streams.get('b1:9400')!, error);

  it('causes batches in flight to be resent with the same sequence numbers', async () => {
    const queue = await owner.queueOf();
    append(queue, 2);
    send(queue);
    broken(queue, new Error('reset'));
    append(queue);
    expect(queue.sendable).toBe(false);
    await owner.brokers.time.run(100);
    expect(numbers(send(queue))).toEqual([
      [0, 2],
      [2, 1],
    ]);
  });

  it('with nothing in flight is reopened only when there is something to send', async () => {
    const queue = await owner.queueOf();
    broken(queue);
    await owner.brokers.time.run(5_000);
    const { woken } = owner.wireTo('b1:9400');
    woken.length = 0;
    append(queue);
    await owner.brokers.time.run(1);
    expect([woken.length > 0, numbers(send(queue))]).toEqual([true, [[0, 1]]]);
    queue.receive(queue.unsettled()[0]!, done(0));
    append(queue);
    broken(queue);
    await owner.brokers.time.run(100);
    expect(numbers(send(queue))).toEqual([[1, 1]]);
  });

  it('does not mark unsent records as possibly appended', async () => {
    const queue = await owner.queueOf({ maxBatchBytes: 1, maxInFlight: 1 });
    const outcomes = append(queue, 3);
    send(queue);
    broken(queue, new Error('reset'));
    queue.expire(owner.brokers.time.nowMs + 10_000);
    expect(outcomes.map((outcome) => /It .* appended\./.exec(String(messageOf(outcome)))?.[0])).toEqual([
      'It may have been appended.',
      'It was not appended.',
      'It was not appended.',
    ]);
  });

  it('repeatedly is reopened with a growing backoff', async () => {
    const queue = await owner.queueOf();
    append(queue);
    for (let round = 0; round < 8; round++) {
      await owner.brokers.time.runUntil(() => queue.sendable, 10_000);
      send(queue);
      broken(queue, new Error('b1:9400 refused the connection'));
    }
    expect(await owner.brokers.time.runUntil(() => queue.sendable, 400)).toBe(false);
    expect(await owner.brokers.time.runUntil(() => queue.sendable, 1_000)).toBe(true);
  });

  it('without an error keeps the previous error as the reason', async () => {
    const queue = await owner.queueOf();
    const outcomes = append(queue);
    queue.receive(send(queue)[0]!, refused('NOT_ENOUGH_REPLICAS'));
    await owner.brokers.time.run(100);
    send(queue);
    broken(queue);
    queue.expire(owner.brokers.time.nowMs + 10_000);
    expect(messageOf(outcomes[0])).toContain('2 attempts). It may have been appended. The last error was: NOT_ENOUGH_REPLICAS!');
  });

  it('causes no metadata request if the queue is empty', async () => {
    const queue = await owner.queueOf();
    broken(queue, new Error('reset'));
    expect(owner.brokers.time.nextEventMs).toBe(Number.POSITIVE_INFINITY);
  });

  it('is ignored by a queue that has moved to another broker', async () => {
    const queue = await owner.queueOf();
    append(queue);
    queue.receive(send(queue)[0]!, refused('NOT_LEADER_OR_FOLLOWER', 2));
    await owner.brokers.time.run(0);
    const [batch] = send(queue);
    broken(queue, new Error('reset'));
    expect([queue.sendable, batch?.inFlight]).toEqual([false, true]);
  });

  it('determines whether the timeout error says that the record may have been appended', async () => {
    const expired = async (error: Error) => {
      const queue = await owner.queueOf();
      const outcome = append(queue);
      send(queue);
      broken(queue, error);
      queue.expire(owner.brokers.time.nowMs + 10_000);
      return messageOf(outcome[0]);
    };
    const late = 't-0: not acknowledged within deliveryTimeoutMs (10000 ms, 1 attempt).';
    expect(await expired(new Error('reset'))).toBe(`${late} It may have been appended. The last error was: reset.`);
    expect(await expired(new Error('b1:9400 refused the connection'))).toBe(
      `${late} It was not appended. The last error was: Cannot reach b1:9400 (ECONNREFUSED).`,
    );
  });
});

describe('a batch whose response was lost and whose retries are refused a connection', () => {
  const lost = async () => {
    const queue = await owner.queueOf();
    const outcomes = append(queue);
    const broken = (error: Error) => queue.streamFailed(owner.streams.get('b1:9400')!, error);
    send(queue);
    broken(new Error('reset'));
    const refuse = async () => {
      await owner.brokers.time.run(2_000);
      expect(numbers(send(queue))).toEqual([[0, 1]]);
      broken(new Error('b1:9400 refused the connection'));
    };
    await refuse();
    await refuse();
    return { queue, outcomes, refuse };
  };

  it('is reported as possibly appended when it times out', async () => {
    const { queue, outcomes } = await lost();
    queue.expire(owner.brokers.time.nowMs + 10_000);
    expect(messageOf(outcomes[0])).toBe(
      't-0: not acknowledged within deliveryTimeoutMs (10000 ms, 3 attempts). It may have been appended. The last error was: Cannot reach b1:9400 (ECONNREFUSED).',
    );
  });

  it('is reported as possibly appended when the producer closes', async () => {
    const { queue, outcomes } = await lost();
    queue.close(new FlotillaError('CLOSED', 'may be there'), new FlotillaError('CLOSED', 'is not there'));
    expect(outcomes.map(messageOf)).toEqual(['may be there']);
  });

  it('is not resent with a new producer id if the broker returns and has forgotten the old one', async () => {
    const { queue, outcomes } = await lost();
    await owner.brokers.time.run(2_000);
    queue.receive(send(queue)[0]!, refused('UNKNOWN_PRODUCER_ID'));
    await owner.brokers.time.run(2_000);
    expect(outcomes).toMatchObject([{ code: 'UNKNOWN_PRODUCER_ID', message: expect.stringContaining('may have appended') as string }]);
    expect(send(queue)).toEqual([]);
  });

  it('stays pending if the leader advertises a wrong address, which fails only unsent records', async () => {
    const { queue, outcomes, refuse } = await lost();
    const later = append(queue);
    owner.wrong = new UnreachableBrokerError('broker 1 is elsewhere');
    await owner.brokers.time.run(2_000);
    expect([outcomes, later]).toMatchObject([[undefined], [{ message: `t-0: not appended. ${owner.wrong.message}` }]]);
    owner.wrong = undefined;
    await refuse();
    await owner.brokers.time.run(2_000);
    queue.receive(send(queue)[0]!, done(3));
    expect(outcomes).toMatchObject([{ offset: 3 }]);
  });
});

describe('a partition that is currently unreachable', () => {
  const isSent = async (ms: number) => {
    const startMs = owner.brokers.time.nowMs;
    return {
      within: await owner.brokers.time.runUntil(() => owner.wireTo('b1:9400').woken.length > 0, ms),
      afterMs: owner.brokers.time.nowMs - startMs,
    };
  };

  it('is retried until it has a leader and a connection', async () => {
    owner.told(leaderAt(0, 5));
    const queue = await owner.queueOf();
    append(queue);
    await owner.brokers.time.run(5_000);
    owner.isOpen = false;
    owner.told(leaderAt(1, 6));
    expect((await isSent(5_000)).within).toBe(false);
    owner.isOpen = true;
    expect((await isSent(1_100)).within).toBe(true);
    expect(numbers(send(queue))).toEqual([[0, 1]]);
  });

  it('fails unsent records with advice if its leader advertises a wrong address, but waits if it has worked before', async () => {
    const queue = await owner.queueOf({ maxBatchBytes: 1 });
    const outcomes = append(queue, 2);
    const refusedThere = () => queue.streamFailed(owner.streams.get('b1:9400')!, new Error('b1:9400 refused the connection'));
    send(queue);
    owner.wrong = new UnreachableBrokerError('broker 1 is elsewhere');
    refusedThere();
    await owner.brokers.time.run(100);
    const message = `t-0: not appended. ${owner.wrong.message}`;
    expect(outcomes).toMatchObject(Array(2).fill({ code: 'NETWORK_EXCEPTION', message }));
    owner.wrong = undefined;
    await owner.brokers.time.run(1_000);
    append(queue);
    await owner.brokers.time.run(1_000);
    queue.receive(send(queue)[0]!, done(0));
    const patient = append(queue);
    send(queue);
    owner.wrong = new UnreachableBrokerError('broker 1 is elsewhere');
    refusedThere();
    await owner.brokers.time.run(5_000);
    expect(patient).toEqual([undefined]);
  });
});

describe('a batch that is too large for its topic', () => {
  it('is not split and resent if it expired in flight', async () => {
    const queue = await owner.queueOf();
    const outcomes = append(queue, 2);
    const [batch] = send(queue) as [ProducerBatch];
    queue.expire(owner.brokers.time.nowMs + 10_000);
    queue.receive(batch, refused('MESSAGE_TOO_LARGE'));
    await owner.brokers.time.run(2_000);
    expect([send(queue), queue.unsettled()]).toEqual([[], []]);
    expect(outcomes).toMatchObject(Array(2).fill({ code: 'REQUEST_TIMED_OUT' }));
    expect(owner.ended).toHaveLength(1);
  });

  it('after a lost response may already be appended, so its halves are not resent with a new producer id', async () => {
    const queue = await owner.queueOf();
    const outcomes = append(queue, 2);
    queue.receive(send(queue)[0]!, refused('REQUEST_TIMED_OUT'));
    await owner.brokers.time.run(100);
    queue.receive(send(queue)[0]!, refused('MESSAGE_TOO_LARGE'));
    await owner.brokers.time.run(100);
    for (let round = 0; round < 2; round++) {
      for (const half of send(queue)) queue.receive(half, refused('OUT_OF_ORDER_SEQUENCE_NUMBER'));
      await owner.brokers.time.run(2_000);
    }
    expect(outcomes).toMatchObject(Array(2).fill({ code: 'OUT_OF_ORDER_SEQUENCE_NUMBER' }));
    expect(send(queue)).toEqual([]);
  });

  it('is resent in halves with the same sequence numbers, and later batches start smaller', async () => {
    const queue = await owner.queueOf({ maxBatchBytes: 10_000 });
    const outcomes = append(queue, 5);
    const flushed = queue.unsettled()[0]!.done();
    queue.receive(send(queue)[0]!, refused('MESSAGE_TOO_LARGE'));
    append(queue);
    await owner.brokers.time.run(0);
    const halves = send(queue);
    expect(numbers(halves)).toEqual([
      [0, 2],
      [2, 3],
      [5, 1],
    ]);
    expect(halves.map((batch) => producerOf(batch).sequence)).toEqual([0, 2, 5]);
    for (const [at, batch] of halves.entries()) queue.receive(batch, done([0, 2, 5][at] ?? 0));
    expect(outcomes.map((outcome) => (outcome as RecordMetadata).offset)).toEqual([0, 1, 2, 3, 4]);
    expect(owner.ended.map(({ bytes }) => bytes).reduce((sum, bytes) => sum + bytes)).toBe(600);
    await flushed;
    append(queue, 5);
    expect(numbers(send(queue)).every(([, count]) => (count ?? 0) <= 3)).toBe(true);
  });

  it('counts as two batches in flight once it is split', async () => {
    const queue = await owner.queueOf({ maxInFlight: 2, maxBatchBytes: 400 });
    append(queue, 4, 150);
    const [first, second] = send(queue) as [ProducerBatch, ProducerBatch];
    queue.receive(first, refused('MESSAGE_TOO_LARGE'));
    queue.receive(second, refused('OUT_OF_ORDER_SEQUENCE_NUMBER'));
    await owner.brokers.time.run(100);
    const halves = send(queue);
    expect(numbers(halves)).toEqual([
      [0, 1],
      [1, 1],
    ]);
    queue.receive(halves[0]!, done(0));
    expect(numbers(send(queue))).toEqual([[2, 2]]);
  });

  it('fails if it has only one record', async () => {
    const queue = await owner.queueOf();
    const outcomes = append(queue);
    queue.receive(send(queue)[0]!, refused('MESSAGE_TOO_LARGE'));
    expect(outcomes).toMatchObject([{ code: 'MESSAGE_TOO_LARGE' }]);
  });
});

it('a batch that cannot be compressed fails with the reason, and the next batch is unaffected', async () => {
  let isBroken = true;
  const compress = (bytes: Uint8Array) => {
    if (isBroken) throw new Error('out of memory');
    return bytes.slice();
  };
  const compression: Compression = { name: 'gzip', compress, decompress: (bytes) => bytes };
  const queue = await owner.queueOf({ compression });
  const outcomes = append(queue, 2);
  expect(send(queue)).toEqual([]);
  expect(outcomes).toMatchObject(Array(2).fill({ code: 'INVALID_RECORD', message: 'Cannot compress the batch: out of memory.' }));
  isBroken = false;
  append(queue);
  const [next] = send(queue);
  expect([next?.baseSequence, next?.count, readBatchHeader(next!.bytes!).recordCount]).toEqual([0, 1, 1]);
});

it('a queue is misrouted while a batch is in flight to a broker other than the leader', async () => {
  const queue = await owner.queueOf();
  owner.told(leaderAt(2, 6));
  expect(queue.misrouted).toBe(false);
  append(queue);
  send(queue);
  expect(queue.misrouted).toBe(true);
  owner.told(leaderAt(0, 7));
  expect(queue.misrouted).toBe(false);
  // These updates do not affect a queue that is waiting for a response.
  queue.metadataChanged();
  owner.told(leaderAt(1, 8));
  queue.metadataChanged();
  expect([queue.misrouted, queue.sendable]).toEqual([false, false]);
});

it('a queue can be closed before it has found its leader', async () => {
  owner.told(leaderAt(0, 5));
  const queue = await owner.queueOf();
  const outcomes = append(queue);
  queue.close(new FlotillaError('CLOSED', 'may be there'), new FlotillaError('CLOSED', 'is not there'));
  expect(outcomes.map(messageOf)).toEqual(['is not there']);
  await owner.brokers.time.run(5_000);
  expect(owner.brokers.time.nextEventMs).toBe(Number.POSITIVE_INFINITY);
});

it('a queue that is closed during a leader lookup sends nothing afterwards', async () => {
  const queue = await owner.queueOf();
  append(queue);
  send(queue);
  queue.streamFailed(owner.streams.get('b1:9400')!, new Error('reset'));
  const { queues } = owner.wireTo('b1:9400');
  queues.clear();
  owner.brokers.answer(Admin.method.metadata, async () => {
    await owner.brokers.pass(500);
    return leaderAt(1, 5);
  });
  await owner.brokers.time.run(300);
  expect(owner.brokers.calls('Metadata')).not.toEqual([]);
  queue.close(new FlotillaError('CLOSED', 'may be there'), new FlotillaError('CLOSED', 'is not there'));
  await owner.brokers.time.run(1_000);
  expect(queues.size).toBe(0);
});

it('closing a queue distinguishes unsent from possibly appended records, and stops all activity', async () => {
  const queue = await owner.queueOf({ maxBatchBytes: 1, maxInFlight: 1 });
  const outcomes = append(queue, 3);
  const [batch] = send(queue) as [ProducerBatch];
  queue.close(new FlotillaError('CLOSED', 'may be there'), new FlotillaError('CLOSED', 'is not there'));
  expect(outcomes.map(messageOf)).toEqual(['may be there', 'is not there', 'is not there']);
  expect(owner.ended).toHaveLength(3);
  expect(owner.wireTo('b1:9400').queues.size).toBe(0);
  queue.receive(batch, refused('NOT_LEADER_OR_FOLLOWER'));
  expect([queue.sendable, owner.brokers.time.nextEventMs]).toEqual([false, Number.POSITIVE_INFINITY]);
});
