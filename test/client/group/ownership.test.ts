/** Tests what a subscription reads, reports and releases as partitions are assigned and revoked. */
import { beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { SubscribeOptions } from '../../../src/client/group/subscribe-options.ts';
import { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import {
  assign,
  brokers,
  client,
  commits,
  events,
  give,
  joined,
  method,
  reader,
  refused,
  released,
  setCommitted,
  startBrokers,
  topicId,
} from './scripted-member.ts';

beforeEach(startBrokers);

describe('an assigned partition', () => {
  it('is read from the committed offset, skipping acknowledged ranges', async () => {
    setCommitted({ 0: { offset: 3n, acknowledged: [{ first: 4n, last: 5n }] } });
    const subscription = await joined();
    await assign(0);
    give(0, 3, 8);
    expect((await reader(subscription as never)(3)).map(({ offset }) => offset)).toEqual([3, 6, 7]);
  });

  it.each(['beginning', 'end', { time: 7 }] as const)(
    'without a committed offset starts at the beginning, also if the group began at %j',
    async (from) => {
      brokers.answer(method.describeGroup, {});
      setCommitted({});
      const subscription = await joined({ from });
      await assign(0, 1);
      expect(subscription.partitions.map(({ position }) => position)).toEqual([0, 0]);
    },
  );

  it('retries its offset lookup after a transient error, and fails the subscription after a permanent one', async () => {
    let failures = 3;
    brokers.answer(method.fetchOffsets, () => {
      if (failures-- > 0) return { error: refused('INVALID_REQUEST') };
      return {};
    });
    const subscription = await joined();
    await assign(0);
    const next = subscription[Symbol.asyncIterator]().next();
    await expect(brokers.settle(next)).rejects.toMatchObject({ code: 'INVALID_REQUEST' });
    brokers.answer(method.fetchOffsets, () => {
      if (failures-- > -3) throw new FlotillaError('NETWORK_EXCEPTION', 'reset');
      return {};
    });
    await joined();
    await assign(1);
    await brokers.time.run(60_000);
    expect(events).toEqual(['assigned 1']);
  });

  it('is read only after the listener has finished, so the listener can seek first', async () => {
    const seeking: SubscribeOptions['onRebalance'] = async ({ kind }) => {
      if (kind !== 'assigned') return;
      await brokers.pass(500);
      await subscription.seek('t', 0, 33);
    };
    const subscription = await joined({ onRebalance: seeking });
    await assign(0);
    expect(brokers.streams.some((each) => each.method.name === 'Fetch')).toBe(false);
    await brokers.time.run(500);
    expect(brokers.stream(Data.method.fetch).sent[0]?.set).toMatchObject([{ partition: 0, offset: 33n }]);
  });
});

describe('a revoked partition', () => {
  it('is committed and released as soon as its own pending records are done', async () => {
    const subscription = await joined({ ack: 'manual' });
    await assign(0, 1, 2);
    give(0, 0, 2);
    give(1, 0, 2);
    const records = await reader(subscription as never)(4);
    await assign(2);
    expect([events.at(-1), released()]).toEqual(['revoking 0 1', [0, 1, 2]]);
    for (const record of records.slice(0, 2)) record.ack();
    await brokers.time.run(1);
    expect([commits(), subscription.partitions.map(({ partition }) => partition)]).toEqual([[['0@2']], [1, 2]]);
    for (const record of records.slice(2)) record.ack();
    await brokers.time.run(1);
    expect([commits().at(-1), released()]).toEqual([['1@2'], [2]]);
  });

  it('is released when the grace period ends, and only the work done by then is committed', async () => {
    const subscription = await joined({ ack: 'manual', graceMs: 3_000, commitIntervalMs: 1e6 });
    await assign(0);
    give(0, 0, 4);
    const records = await reader(subscription as never)(4);
    records[2]?.ack();
    await assign();
    await brokers.time.run(2_900);
    expect(released()).toEqual([0]);
    await brokers.time.run(200);
    expect([released(), commits()]).toEqual([[], [['0@0 2-2']]]);
    for (const record of records) record.ack();
    await brokers.settle(subscription.commit());
    expect(commits()).toHaveLength(1);
  });

  it('is reported once, even if other assignments arrive before its release', async () => {
    const subscription = await joined({ ack: 'manual' });
    await assign(0, 1);
    give(0, 0, 1);
    const [record] = await reader(subscription as never)(1);
    await assign(1);
    await assign(1, 2);
    record?.ack();
    await brokers.time.run(1);
    expect([events, released()]).toEqual([
      ['assigned 0 1', 'revoking 0', 'assigned 2'],
      [1, 2],
    ]);
  });

  it('is released only after the listener has finished', async () => {
    await joined({ onRebalance: ({ kind }) => (kind === 'revoking' ? brokers.pass(500) : undefined) });
    await assign(0);
    await assign();
    await brokers.time.run(490);
    expect(released()).toEqual([0]);
    await brokers.time.run(20);
    expect(released()).toEqual([]);
  });

  it('is released even if its last commit is rejected', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 1e6 });
    await assign(0);
    give(0, 0, 1);
    const [record] = await reader(subscription as never)(1);
    brokers.answer(method.commitOffsets, { error: refused('INVALID_REQUEST') });
    await assign();
    record?.ack();
    await brokers.time.run(1);
    expect([commits(), released(), subscription.partitions]).toEqual([[['0@1']], [], []]);
  });

  it('is read from the committed offset if it is assigned again', async () => {
    const subscription = await joined({ ack: 'manual' });
    await assign(0);
    give(0, 0, 2);
    const [first] = await reader(subscription as never)(1);
    await assign();
    first?.ack();
    await brokers.time.run(1);
    setCommitted({ 0: { offset: 1n } });
    await assign(0);
    expect(events).toEqual(['assigned 0', 'revoking 0', 'assigned 0']);
    expect(subscription.partitions).toMatchObject([{ position: 1, committed: 1, unacknowledged: 0 }]);
  });
});

describe('a partition that is assigned again', () => {
  it('after being lost during revocation survives the old grace period, and is read and reported once', async () => {
    const subscription = await joined({ ack: 'manual', graceMs: 3_000, commitIntervalMs: 1e6 });
    await assign(0);
    give(0, 0, 1);
    const read = reader(subscription as never);
    await read(1);
    await assign();
    brokers.stream(method.member).say({ error: refused('UNKNOWN_MEMBER_ID') });
    await brokers.time.run(1_000);
    await assign(0);
    const told = ['assigned 0', 'revoking 0', 'lost 0', 'assigned 0'];
    expect(events).toEqual(told);
    give(0, 0, 2);
    const again = await read(2);
    await brokers.time.run(5_000);
    expect([events, subscription.partitions]).toMatchObject([told, [{ partition: 0, position: 2, unacknowledged: 2 }]]);
    for (const record of again) record.ack();
    await brokers.settle(subscription.commit());
    expect(commits().at(-1)).toEqual(['0@2']);
  });

  it('while records are pending is read from the committed offset only after they are done', async () => {
    const subscription = await joined({ ack: 'manual' });
    await assign(0);
    give(0, 0, 2);
    const read = reader(subscription as never);
    const [first, second] = await read(2);
    await assign();
    await assign(0);
    first?.ack();
    await brokers.time.run(10);
    expect(events).toEqual(['assigned 0', 'revoking 0']);
    setCommitted({ 0: { offset: 2n } });
    second?.ack();
    await brokers.time.run(10);
    expect([commits().at(-1), events.at(-1), released()]).toEqual([['0@2'], 'assigned 0', [0]]);
    give(0, 2, 3);
    expect((await read(1))[0]?.offset).toBe(2);
  });
});

describe('a partition that is revoked before it is read', () => {
  it('is neither read nor committed if the listener was still handling its assignment', async () => {
    const subscription = await joined({
      commitIntervalMs: 1e6,
      onRebalance: async ({ kind }) => {
        events.push(kind);
        if (kind === 'assigned') await brokers.pass(500);
      },
    });
    await assign(0);
    await assign();
    await brokers.time.run(1_000);
    expect([events, released(), commits(), subscription.partitions]).toEqual([['assigned', 'revoking'], [], [], []]);
    expect(brokers.streams.some((each) => each.method.name === 'Fetch')).toBe(false);
  });

  it('stops retrying its failing offset lookup', async () => {
    brokers.answer(method.fetchOffsets, () => {
      throw new FlotillaError('NETWORK_EXCEPTION', 'reset');
    });
    await joined();
    await assign(0);
    await brokers.time.run(5_000);
    await assign();
    await brokers.time.run(60_000);
    const asked = brokers.calls('FetchOffsets').length;
    await brokers.time.run(60_000);
    expect([asked > 1, brokers.calls('FetchOffsets').length - asked]).toEqual([true, 0]);
  });

  it('is never reported to the application if its offset lookup was in flight', async () => {
    brokers.answer(method.fetchOffsets, async () => {
      await brokers.pass(500);
      return { offsets: [{ topicId, partition: 0, offset: 7n }] };
    });
    await joined();
    await assign(0);
    await assign();
    await brokers.time.run(1_000);
    expect([released(), commits(), events]).toEqual([[], [], []]);
    expect(brokers.streams.some((each) => each.method.name === 'Fetch')).toBe(false);
  });
});

describe('a partition that the member no longer owns', () => {
  const removed = () => brokers.stream(Data.method.fetch).sent.reduce((sum, { remove }) => sum + remove.length, 0);

  it('is no longer fetched or delivered once it is revoked', async () => {
    const subscription = await joined({ ack: 'manual' });
    await assign(0, 1);
    give(0, 0, 3);
    const [record] = await reader(subscription as never)(1);
    await assign(1);
    expect(removed()).toBe(1);
    give(1, 0, 1);
    expect((await reader(subscription as never)(1))[0]?.partition).toBe(1);
    expect(subscription.partitions.map(({ partition }) => partition)).toEqual([0, 1]);
    expect(() => subscription.pause('t', [0])).toThrow('does not currently hold t-0');
    record?.ack();
    await brokers.time.run(1);
    expect(subscription.partitions.map(({ partition }) => partition)).toEqual([1]);
  });

  it('aborts the signals of its handlers when it is lost or the close deadline passes', async () => {
    for (const way of ['lost', 'closed']) {
      const subscription = await joined();
      await assign(0);
      const signals: AbortSignal[] = [];
      const running = subscription.run((_record, { signal }) => {
        signals.push(signal);
        return new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
      });
      give(0, 0, 1);
      await brokers.time.run(1);
      expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
      if (way === 'lost') {
        brokers.stream(method.member).say({ error: refused('UNKNOWN_MEMBER_ID') });
        expect([signals[0]?.aborted, subscription.partitions, events.at(-1)]).toEqual([true, [], 'lost 0']);
      }
      await brokers.settle(subscription.close({ deadlineMs: 1_000 }));
      await brokers.settle(running);
      expect(signals[0]?.aborted).toBe(true);
    }
  });

  it('is not reported separately to a coordinator that the member has just rejoined', async () => {
    const subscription = await joined({ ack: 'manual' });
    await assign(0);
    give(0, 0, 1);
    const [record] = await reader(subscription as never)(1);
    await assign();
    brokers.stream(method.member).breakOff(new Error('reset'));
    await brokers.time.run(200);
    record?.ack();
    await brokers.time.run(1);
    expect(brokers.stream(method.member).sent.map(({ join, held }) => [join?.held.length, held])).toEqual([[1, undefined]]);
  });
});

describe('a subscription that is closed', () => {
  it('during a revocation leaves no timer, and sends nothing after leaving the group', async () => {
    const subscription = await joined({ ack: 'manual' });
    await assign(0);
    give(0, 0, 1);
    const [record] = await reader(subscription as never)(1);
    await assign();
    const member = brokers.stream(method.member);
    await brokers.settle(subscription.close({ deadlineMs: 100 }));
    await brokers.settle(client.close({ deadlineMs: 100 }));
    expect(brokers.time.nextEventMs).toBe(Number.POSITIVE_INFINITY);
    record?.ack();
    await brokers.time.run(1);
    expect([member.sent.at(-1)?.leave, commits()]).toEqual([expect.anything(), []]);
  });
});

describe('seek, pause and resume', () => {
  it('let the later of two seeks win', async () => {
    const subscription = await joined();
    await assign(0);
    brokers.answer(Data.method.listOffsets, async ({ partitions }) => {
      await brokers.pass(300);
      return { results: partitions.map((each) => ({ ...each, offset: 50n })) };
    });
    const toEnd = subscription.seek('t', 0, 'end');
    await subscription.seek('t', 0, 4);
    await brokers.settle(toEnd);
    expect(subscription.partitions).toMatchObject([{ position: 4 }]);
  });

  it('reject partitions that the member does not hold, and invalid offsets', async () => {
    const subscription = await joined();
    await assign(0);
    const refusal = 'This member does not currently hold t-1.';
    await expect(subscription.seek('t', 1, 0)).rejects.toMatchObject({ code: 'INVALID_REQUEST', message: refusal });
    expect(() => subscription.resume('t', [1])).toThrow(refusal);
    expect(() => subscription.pause('u', [0])).toThrow('does not currently hold u-0');
    await expect(subscription.seek('t', 0, 0.5)).rejects.toThrow(/^The seek target must be an offset \(.*\), not 0.5/);
    await brokers.settle(subscription.close({ deadlineMs: 10 }));
    await expect(subscription.seek('t', 0, 0)).rejects.toMatchObject({ code: 'CLOSED' });
  });
});

it('an error thrown by the listener ends the subscription, with that error as the cause', async () => {
  const subscription = await joined({
    onRebalance: () => {
      throw new TypeError('mine');
    },
  });
  await assign(0);
  const next = subscription[Symbol.asyncIterator]().next();
  await expect(brokers.settle(next)).rejects.toMatchObject({ code: 'UNKNOWN_SERVER_ERROR', message: 'mine', cause: { name: 'TypeError' } });
});
