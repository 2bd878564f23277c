/**
 * Tests operations that only a partition's leader can do. Any broker accepts them, and does them itself, forwards them to the leader once,
 * or refuses.
 */
import { describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { transferLeadership } from '../../../src/broker/operations/cluster/transfer-leadership.ts';
import { deleteRecords } from '../../../src/broker/operations/topics/delete-records.ts';
import { call, forwarded, id, type LedHere, oneOfThree } from './one-of-three.ts';

const asked: unknown[] = [];
/** This broker leads partition 0, broker 2 leads partition 1, and partition 2 has no leader. */
function world(here: LedHere = { partition: 0 }) {
  asked.length = 0;
  return oneOfThree([1, 2, 0], [here], {
    deleteRecords: async (broker, records, { timeoutMs }) => {
      asked.push([broker, records, timeoutMs]);
      return 7;
    },
    transferLeadership: async (broker, transfer) => void asked.push([broker, transfer]),
  });
}

describe('deleting records', () => {
  const upTo = (partition: number, topic = 'orders') => ({ topic, partition, beforeOffset: 7 });

  it('runs locally if this broker leads, with the call’s deadline', async () => {
    const startAt = async (offset: number, deadlineMs: number) => offset * 1000 + deadlineMs;
    expect(await deleteRecords(world({ partition: 0, startAt }), { ...call, timeoutMs: 5 }, upTo(0))).toBe(7005);
    expect(await deleteRecords(world({ partition: 0, startAt }), call, upTo(0))).toBe(37_000);
    expect(asked).toEqual([]);
  });

  it('is forwarded to the leader with the remaining time', async () => {
    expect(await deleteRecords(world(), call, upTo(1))).toBe(7);
    expect(asked).toEqual([[2, upTo(1), 30_000]]);
  });

  it.each([
    ['there is no leader', call, upTo(2), 'NOT_LEADER_OR_FOLLOWER'],
    ['another broker forwarded it and this broker does not lead', forwarded, upTo(1), 'NOT_LEADER_OR_FOLLOWER'],
    ['there is no such partition', call, upTo(3), 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['there is no such topic', call, upTo(0, 'none'), 'UNKNOWN_TOPIC_OR_PARTITION'],
  ])('is refused if %s', async (_why, how, records, code) => {
    await expect(deleteRecords(world(), how, records)).rejects.toMatchObject({ code });
    expect(asked).toEqual([]);
  });

  it('times out at the caller’s timeout', async () => {
    const cluster = { ...world(), others: { deleteRecords: () => new Promise<number>(() => {}) } as never };
    const waits = deleteRecords(cluster, { ...call, timeoutMs: 50 }, upTo(1));
    // The guard of internal topics answers first.
    await new Promise(setImmediate);
    cluster.environment.advance(50);
    await expect(waits).rejects.toMatchObject({
      code: 'REQUEST_TIMED_OUT',
      message: 'Timed out after 50 ms: deleting records of orders-1. Try again.',
    });
  });
});

describe('a leadership transfer', () => {
  const moved: unknown[] = [];
  const configuration = { voters: [1, 2].map((broker) => ({ brokerId: id(broker), replicaId: 10 + broker })) };
  const replica = { configuration, transferLeadership: async (to: number) => void moved.push(to) };
  const here = { partition: 0, replica };
  const to = (broker: number, partition = 0) => ({ topic: 'orders', partition, to: id(broker) });

  it('goes to the voter on the target broker, and does nothing if the target already leads', async () => {
    moved.length = 0;
    await transferLeadership(world(here), call, to(2));
    await transferLeadership(world(here), call, to(1));
    expect(moved).toEqual([12]);
  });

  it('is forwarded to the leader', async () => {
    await transferLeadership(world(here), call, to(3, 1));
    expect(asked).toEqual([[2, to(3, 1)]]);
  });

  it('is refused if the target has no vote or is draining', async () => {
    const cluster = world(here);
    await expect(transferLeadership(cluster, call, to(3))).rejects.toThrow(
      new FlotillaError('INVALID_REQUEST', 'Broker 3 has no replica of orders-0. Choose one of 1, 2.'),
    );
    cluster.change({ type: 'brokerState', brokerId: id(2), state: 'draining' });
    await expect(transferLeadership(cluster, call, to(2))).rejects.toMatchObject({
      code: 'INVALID_REQUEST',
      message: expect.stringContaining('Broker 2 is draining'),
    });
  });
});
