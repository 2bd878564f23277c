/** Tests when a subscription commits, what it commits, and what it does if a commit fails. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { FlotillaError } from '../../../src/base/errors.ts';
import { assign, brokers, client, commits, give, joined, method, reader, refused, setCommitted, startBrokers } from './scripted-member.ts';

beforeEach(startBrokers);

describe('a commit', () => {
  it('stores the start position before any record is done, so that the next member starts there too', async () => {
    setCommitted({});
    const subscription = await joined();
    await assign(0);
    await brokers.settle(subscription.commit());
    expect(commits()).toEqual([['0@0']]);
  });

  it('contains only the changes since the last one', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 1e6 });
    await assign(0, 1);
    const read = reader(subscription as never);
    give(0, 0, 4);
    const records = await read(4);
    await brokers.settle(subscription.commit());
    for (const at of [0, 2]) records[at]?.ack();
    await brokers.settle(subscription.commit());
    await brokers.settle(subscription.commit());
    records[1]?.ack();
    await brokers.settle(subscription.commit());
    expect(commits()).toEqual([['0@1 2-2'], ['0@3']]);
    expect(brokers.calls('CommitOffsets')[0]?.request).toMatchObject({ groupId: 'g', memberEpoch: 4 });
  });

  it('is sent automatically in each interval with progress', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 700 });
    await assign(0);
    await brokers.time.run(5_000);
    expect(commits()).toEqual([]);
    give(0, 0, 1);
    const [record] = await reader(subscription as never)(1);
    record?.ack();
    await brokers.time.run(700);
    expect(commits()).toEqual([['0@1']]);
    await brokers.time.run(5_000);
    expect(commits()).toHaveLength(1);
  });

  it('is repeated in full after a failure', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 1e6 });
    await assign(0);
    give(0, 0, 3);
    const records = await reader(subscription as never)(3);
    records[1]?.ack();
    brokers.answer(method.commitOffsets, { error: refused('INVALID_REQUEST') });
    await expect(brokers.settle(subscription.commit())).rejects.toMatchObject({ code: 'INVALID_REQUEST' });
    brokers.answer(method.commitOffsets, ({ offsets }) => ({ results: offsets.map(({ offset }) => ({ offset })) }));
    await brokers.settle(subscription.commit());
    expect(commits()).toEqual([['0@0 1-1'], ['0@0 1-1']]);
    expect(subscription.partitions).toMatchObject([{ committed: 0, unacknowledged: 2 }]);
  });

  it('requested while another is in flight includes the work done since', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 1e6 });
    await assign(0);
    give(0, 0, 2);
    const [first, second] = await reader(subscription as never)(2);
    brokers.answer(method.commitOffsets, async ({ offsets }) => {
      await brokers.pass(100);
      return { results: offsets.map(({ offset }) => ({ offset })) };
    });
    first?.ack();
    const early = subscription.commit();
    await brokers.time.run(10);
    second?.ack();
    await brokers.settle(Promise.all([early, subscription.commit(), subscription.commit()]));
    expect(commits()).toEqual([['0@1'], ['0@2']]);
  });

  it('in flight while records are acknowledged out of order is followed by one that includes them', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 1e6 });
    await assign(0);
    give(0, 0, 4);
    const records = await reader(subscription as never)(4);
    brokers.answer(method.commitOffsets, async ({ offsets }) => {
      await brokers.pass(100);
      return { results: offsets.map(({ offset }) => ({ offset })) };
    });
    records[1]?.ack();
    const committing = subscription.commit();
    await brokers.time.run(10);
    records[3]?.ack();
    await brokers.settle(committing);
    await brokers.settle(subscription.commit());
    await brokers.settle(subscription.commit());
    expect(commits()).toEqual([['0@0 1-1'], ['0@0 1-1 3-3']]);
  });

  it('requested while another is in flight is sent even if the first fails, and only the first caller gets the error', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 1e6 });
    await assign(0);
    give(0, 0, 2);
    const [first, second] = await reader(subscription as never)(2);
    brokers.answer(method.commitOffsets, async ({ offsets }) => {
      if (commits().length > 1) return { results: offsets.map(({ offset }) => ({ offset })) };
      await brokers.pass(100);
      return { error: refused('INVALID_REQUEST') };
    });
    first?.ack();
    const early = subscription.commit().catch(({ code }: FlotillaError) => code);
    await brokers.time.run(10);
    second?.ack();
    expect(await brokers.settle(Promise.all([early, subscription.commit()]))).toEqual(['INVALID_REQUEST', undefined]);
    expect(commits()).toEqual([['0@1'], ['0@2']]);
  });

  it('that is automatic and gets rejected is repeated at the next interval', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 700 });
    await assign(0);
    give(0, 0, 3);
    const records = await reader(subscription as never)(3);
    brokers.answer(method.commitOffsets, { error: refused('INVALID_REQUEST') });
    records[1]?.ack();
    await brokers.time.run(700);
    brokers.answer(method.commitOffsets, ({ offsets }) => ({ results: offsets.map(({ offset }) => ({ offset })) }));
    await brokers.time.run(5_000);
    expect(commits()).toEqual([['0@0 1-1'], ['0@0 1-1']]);
  });

  it('rewinds once after a backward seek, and not after a forward seek', async () => {
    const subscription = await joined({ commitIntervalMs: 1e6 });
    setCommitted({ 0: { offset: 20n } });
    await assign(0);
    for (const to of [30, 5, 7]) {
      await brokers.settle(subscription.seek('t', 0, to));
      await brokers.settle(subscription.commit());
      await brokers.settle(subscription.commit());
    }
    expect(commits()).toEqual([['0@30'], ['0@5 rewind'], ['0@7']]);
  });

  it('in flight during a backward seek is followed by one that rewinds', async () => {
    const subscription = await joined({ commitIntervalMs: 1e6 });
    await assign(0);
    await brokers.settle(subscription.seek('t', 0, 30));
    brokers.answer(method.commitOffsets, async ({ offsets }) => {
      await brokers.pass(100);
      return { results: offsets.map(({ offset }) => ({ offset })) };
    });
    const committing = subscription.commit();
    await brokers.time.run(10);
    await subscription.seek('t', 0, 3);
    await brokers.settle(committing);
    await brokers.settle(subscription.commit());
    expect(commits()).toEqual([['0@30'], ['0@3 rewind']]);
  });

  it('fails, and leaves the committed offset unchanged, if another member now owns the partition', async () => {
    const subscription = await joined({ commitIntervalMs: 1e6 });
    setCommitted({ 0: { offset: 5n } });
    await assign(0);
    await brokers.settle(subscription.seek('t', 0, 30));
    brokers.answer(method.commitOffsets, { results: [{ error: refused('STALE_MEMBER_EPOCH') }] });
    const refusal = { code: 'STALE_MEMBER_EPOCH', partitions: [{ topic: 't', partition: 0 }] };
    await expect(brokers.settle(subscription.commit())).rejects.toMatchObject(refusal);
    expect(subscription.partitions).toMatchObject([{ committed: 5 }]);
  });

  it('repeats an acknowledgement out of order that was refused, and fails if the partition is lost while it waits', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 1e6 });
    setCommitted({ 0: { offset: 0n } });
    await assign(0);
    give(0, 0, 2);
    (await reader(subscription as never)(2))[1]?.ack();
    brokers.answer(method.commitOffsets, async () => {
      await brokers.pass(100);
      return { results: [{ error: refused('UNSTABLE_OFFSET_COMMIT') }] };
    });
    await expect(brokers.settle(subscription.commit())).rejects.toMatchObject({ code: 'UNSTABLE_OFFSET_COMMIT' });
    const both = Promise.allSettled([subscription.commit(), brokers.pass(10).then(() => subscription.commit())]);
    await brokers.time.run(50);
    brokers.stream(method.member).say({ error: refused('UNKNOWN_MEMBER_ID') });
    expect(await brokers.settle(both)).toMatchObject([
      { reason: { code: 'UNSTABLE_OFFSET_COMMIT' } },
      { reason: { code: 'STALE_MEMBER_EPOCH' } },
    ]);
  });

  it('does not rewind if the group is further ahead', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 1e6 });
    await assign(0);
    give(0, 0, 2);
    const records = await reader(subscription as never)(2);
    brokers.answer(method.commitOffsets, { results: [{ offset: 9n }] });
    for (const record of records) {
      record.ack();
      await brokers.settle(subscription.commit());
    }
    expect(commits()).toEqual([['0@1'], ['0@2']]);
  });

  it('that is unanswered is not retried after the subscription closes', async () => {
    const subscription = await joined({ ack: 'manual', commitIntervalMs: 700 });
    await assign(0);
    give(0, 0, 1);
    const [record] = await reader(subscription as never)(1);
    brokers.answer(method.commitOffsets, () => new Promise<never>(() => {}));
    record?.ack();
    await brokers.time.run(800);
    await brokers.settle(subscription.close({ deadlineMs: 100 }));
    await brokers.settle(client.close({ deadlineMs: 100 }));
    await brokers.time.run(60_000);
    expect([commits(), brokers.time.nextEventMs]).toEqual([[['0@1']], Number.POSITIVE_INFINITY]);
  });
});
