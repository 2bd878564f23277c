/** Tests which broker is asked for a partition's start, end or offset at a time, and how the responses are handled. */
import { beforeEach, describe, expect, it } from 'vitest';
import { type ErrorCode, ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import type { Client } from '../../../src/client/client.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';

const { listOffsets } = Data.method;

let brokers: ScriptedBrokers;
let client: Client;
/** The leaders of partitions 0 to 3. 0 means no leader. */
let leaders: number[];

beforeEach(async () => {
  brokers = new ScriptedBrokers();
  leaders = [1, 2, 1, 3];
  brokers.answer(Admin.method.metadata, ({ topics }) => ({
    brokers: [1, 2, 3].map((brokerId) => ({ brokerId, address: `b${brokerId}:9400` })),
    topics: topics
      .filter((name) => name === 't')
      .map((name) => ({
        name,
        topicId: new Uint8Array(16).fill(1),
        partitions: leaders.map((leader, partition) => ({ partition, leader, leaderEpoch: 5, replicas: [1, 2, 3] })),
      })),
  }));
  // Each offset encodes the broker that returned it.
  brokers.answer(listOffsets, ({ partitions }, broker) => ({
    results: partitions.map((each) => ({ ...each, offset: BigInt(10 * each.partition + broker) })),
  }));
  client = await brokers.client();
});

const refused = (code: ErrorCode, leader?: number) => ({
  code: ErrorCodes[code].code,
  message: `${code}!`,
  retriable: ErrorCodes[code].retriable,
  ...(leader !== undefined && { leader: { brokerId: leader, address: `b${leader}:9400`, leaderEpoch: 6 } }),
});
const list = (at: 'beginning' | 'end' | { time: number }, partitions: number[], options?: Parameters<typeof client.admin.listOffsets>[1]) =>
  brokers.settle(
    client.admin.listOffsets(
      partitions.map((partition) => ({ topic: 't', partition, at })),
      options,
    ),
  );
const asked = () => brokers.calls('ListOffsets').map(({ broker }) => broker);

it('each leader gets one request for all its partitions, and offsets are returned in query order', async () => {
  expect(await list('end', [3, 2, 1, 0])).toEqual([33, 21, 12, 1]);
  expect(asked().sort()).toEqual([1, 2, 3]);
  const { request } = brokers.calls('ListOffsets').find(({ broker }) => broker === 1)!;
  const topicId = Buffer.from(new Uint8Array(16).fill(1)).toString('base64');
  expect(request).toEqual({
    partitions: [
      { topicId, partition: 2, timestamp: '-1' },
      { topicId, timestamp: '-1' },
    ],
    isolationLevel: 'ISOLATION_LEVEL_READ_UNCOMMITTED',
    timeoutMs: 5_000,
  });
  expect(await list('end', [])).toEqual([]);
});

it.each([
  ['beginning', '-2'],
  ['end', '-1'],
  [{ time: 77 }, '77'],
] as const)('%j is sent as a Kafka timestamp, with the requested isolation level', async (at, timestamp) => {
  await list(at, [0], { isolation: 'read_committed' });
  expect(brokers.calls('ListOffsets')[0]?.request).toMatchObject({
    partitions: [{ timestamp }],
    isolationLevel: 'ISOLATION_LEVEL_READ_COMMITTED',
  });
});

describe('a leader that moved', () => {
  it('is followed, and only the unanswered partitions are retried', async () => {
    await list('end', [0]);
    brokers.answer(listOffsets, ({ partitions }, broker) => ({
      results: partitions.map((each) =>
        each.partition === 0 && broker === 1
          ? { ...each, error: refused('NOT_LEADER_OR_FOLLOWER', 3) }
          : { ...each, offset: BigInt(broker) },
      ),
    }));
    leaders = [3, 2, 1, 3];
    expect(await list('end', [0, 2])).toEqual([3, 1]);
    expect(asked()).toEqual([1, 1, 3]);
  });

  it('is waited for when looking up the end, and the timeout error says that there is no leader', async () => {
    leaders = [0];
    const startMs = brokers.time.nowMs;
    await expect(list('end', [0], { timeoutMs: 2_000 })).rejects.toMatchObject({
      code: 'REQUEST_TIMED_OUT',
      message: 'No leader answered an offset query in time: t-0 currently has no leader.',
    });
    expect(brokers.time.nowMs - startMs).toBeLessThan(2_200);
    expect(brokers.time.nowMs - startMs).toBeGreaterThanOrEqual(2_000);
    expect(asked()).toEqual([]);
  });

  it('is not needed to look up the beginning, which any replica can answer after a while', async () => {
    leaders = [0];
    const [start] = await list('beginning', [0]);
    expect([1, 2, 3]).toContain(start);
    // The start offset never decreases, whichever broker answers.
    const found = [start ?? 0];
    for (let question = 0; question < 4; question++) found.push((await list('beginning', [0]))[0] ?? 0);
    expect(found).toEqual([...found].sort((a, b) => a - b));
  });
});

describe('an error', () => {
  it('of a partition or a broker is retried if it is transient', async () => {
    let failures = 4;
    brokers.answer(listOffsets, ({ partitions }) => {
      failures--;
      if (failures > 2) throw new FlotillaError('NETWORK_EXCEPTION', 'reset');
      return {
        results: partitions.map((each) => (failures > 0 ? { ...each, error: refused('OFFSET_NOT_AVAILABLE') } : { ...each, offset: 4n })),
      };
    });
    expect(await list('end', [0])).toEqual([4]);
    expect(asked()).toHaveLength(4);
  });

  it('of a partition or a broker is thrown if it is not retriable', async () => {
    brokers.answer(listOffsets, ({ partitions }) => ({
      results: partitions.map((each) => ({ ...each, error: refused('INVALID_REQUEST') })),
    }));
    await expect(list('end', [0])).rejects.toMatchObject({ code: 'INVALID_REQUEST', message: 'INVALID_REQUEST!' });
    brokers.answer(listOffsets, () => {
      throw new FlotillaError('UNSUPPORTED_VERSION', 'too old');
    });
    await expect(list('end', [0])).rejects.toMatchObject({ code: 'UNSUPPORTED_VERSION' });
    expect(asked()).toHaveLength(2);
  });

  it('is named in the timeout error', async () => {
    brokers.answer(listOffsets, () => {
      throw new FlotillaError('NETWORK_EXCEPTION', 'reset');
    });
    await expect(list('end', [0], { timeoutMs: 500 })).rejects.toMatchObject({
      code: 'REQUEST_TIMED_OUT',
      message: 'No leader answered an offset query in time: reset.',
    });
  });

  it('is thrown for an unknown topic or partition', async () => {
    await expect(list('end', [4])).rejects.toMatchObject({ message: "Topic 't' has partitions 0 to 3, not 4." });
    const nowhere = client.admin.listOffsets([{ topic: 'u', partition: 0, at: 'end' }]);
    await expect(brokers.settle(nowhere)).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION' });
  });

  it('is thrown for an abort or an invalid time', async () => {
    brokers.answer(listOffsets, () => new Promise(() => {}));
    const controller = new AbortController();
    const listing = client.admin.listOffsets([{ topic: 't', partition: 0, at: 'end' }], { signal: controller.signal });
    await brokers.time.run(100);
    controller.abort();
    await expect(brokers.settle(listing)).rejects.toMatchObject({ code: 'ABORTED' });
    await expect(list({ time: 0.5 }, [0])).rejects.toMatchObject({
      message: 'queries[0].at.time must be a Date, or whole milliseconds since the epoch, not 0.5 (a number).',
    });
  });
});

describe('a consumer that begins at a time', () => {
  it('starts at a record that arrives during the lookup instead of skipping to the end', async () => {
    let later = -1n;
    brokers.answer(listOffsets, ({ partitions }) => ({
      results: partitions.map((each) => {
        if (each.timestamp !== -1n) return { ...each, offset: each.partition === 0 ? later : 5n };
        later = 50n;
        return { ...each, offset: 49n };
      }),
    }));
    const consumer = client.consumer({ topics: [{ topic: 't', partitions: [0, 2] }], from: { time: 9 } });
    await brokers.time.run(100);
    expect([consumer.position('t', 0), consumer.position('t', 2)]).toEqual([50, 5]);
    await brokers.settle(client.close());
  });
});
