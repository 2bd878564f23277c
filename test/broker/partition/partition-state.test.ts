import { beforeEach, describe, expect, it } from 'vitest';
import type { FlotillaError } from '../../../src/base/errors.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { batch, openPartition, outcome } from '../batches.ts';
import { type FakeLog, FakeReplica } from '../fake-replica.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

let environment: ManualEnvironment;

beforeEach(() => {
  environment = new ManualEnvironment();
});

/** Returns a log with `count` batches from producer 9. */
async function logOf(count: number): Promise<FakeLog> {
  const fake = new FakeReplica();
  const partition = await openPartition(fake, environment);
  for (let sequence = 0; sequence < count; sequence++)
    void partition.produce(batch(1, { producer: [9, 0, sequence] }), { acks: 'quorum', leaderEpoch: 0, deadlineMs: 1e9 });
  fake.commitTo(count);
  return fake.fakeLog;
}

describe('a snapshot that arrives while producers are being read from the log', () => {
  it.each([
    ['is read to its end', () => {}],
    [
      'fails to be read',
      () => {
        throw new Error('the log was replaced');
      },
    ],
  ])('takes precedence, even if the former log %s afterwards', async (_how, end) => {
    const former = await logOf(2);
    const scan = former.scanBatchHeaders.bind(former);
    const held = Promise.withResolvers<void>();
    former.scanBatchHeaders = async (from, visit) => {
      await scan(from, visit);
      await held.promise;
      end();
    };
    const fake = new FakeReplica({ log: former });
    const opening = openPartition(fake, environment);
    await settled();
    Object.assign(fake, { fakeLog: await logOf(5) });
    await fake.owner!.restored();
    held.resolve();
    const partition = await opening;
    const send = (sequence: number) =>
      partition.produce(batch(1, { producer: [9, 0, sequence] }), { acks: 'quorum', leaderEpoch: 0, deadlineMs: 1e9 });
    expect(await outcome(send(4))).toMatchObject({ baseOffset: 4 });
    expect(await outcome(send(5))).toBe('pending');
  });
});

it('a batch that is truncated while producers are being read from the log is forgotten', async () => {
  const log = await logOf(1);
  const scan = log.scanBatchHeaders.bind(log);
  const held = Promise.withResolvers<void>();
  log.scanBatchHeaders = async (from, visit) => {
    await held.promise;
    await scan(from, visit);
  };
  const fake = new FakeReplica({ log });
  const opening = openPartition(fake, environment);
  for (const sequence of [1, 2]) {
    const payload = batch(1, { producer: [9, 0, sequence] });
    fake.receive(1, { kind: EntryKind.batch, payload, recordCount: 1, payloadChecksum: 0 });
  }
  fake.truncateTo(2);
  held.resolve();
  const partition = await opening;
  const send = (sequence: number) =>
    outcome(partition.produce(batch(1, { producer: [9, 0, sequence] }), { acks: 'quorum', leaderEpoch: 0, deadlineMs: 1e9 }));
  expect([await send(1), fake.lastIndex]).toEqual(['pending', 2]);
  expect([await send(2), fake.lastIndex]).toEqual(['pending', 3]);
});

describe('a batch that waits for its commit', () => {
  it('times out at its own deadline, in any order, unless it commits first', async () => {
    const fake = new FakeReplica();
    const partition = await openPartition(fake, environment);
    const answers = [300, 100, 200, 50].map((deadlineMs) =>
      partition.produce(batch(1), { acks: 'quorum', leaderEpoch: 0, deadlineMs }).then(
        ({ baseOffset }) => baseOffset,
        (error: FlotillaError) => `${error.code} at ${environment.now}`,
      ),
    );
    for (let ms = 0; ms < 250; ms += 10) {
      environment.advance(10);
      await settled();
    }
    fake.commitTo(fake.lastIndex);
    environment.advance(100);
    const late = (ms: number) => `REQUEST_TIMED_OUT at ${ms}`;
    expect(await Promise.all(answers)).toEqual([0, late(100), late(200), late(50)]);
    expect(environment.timers).toBe(0);
  });
});
