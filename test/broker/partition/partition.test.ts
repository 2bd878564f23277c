import { beforeEach, describe, expect, it } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { BrokerId, ReplicaId } from '../../../src/base/ids.ts';
import type { NotLeaderError } from '../../../src/broker/partition/not-leader.ts';
import type { Acks, Partition, ProduceOptions } from '../../../src/broker/partition/partition.ts';
import { MAX_SUBSCRIBERS } from '../../../src/broker/partition/partition-state.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { nodeCompressions } from '../../../src/platform/compression/codecs.ts';
import { lz4Compression } from '../../../src/platform/compression/lz4.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { readBatchHeader } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { cleanBatch } from '../../../src/record/clean.ts';
import { CompressionTable } from '../../../src/record/compression.ts';
import { decodeTombstoneFloor } from '../../../src/storage/log/tombstone-floor.ts';
import { batch, defaults, openPartition, outcome } from '../batches.ts';
import { FakeLog, FakeReplica } from '../fake-replica.ts';
import { ManualEnvironment } from '../manual-environment.ts';

const options = (acks: Acks = 'quorum', more: Partial<ProduceOptions> = {}): ProduceOptions => ({
  acks,
  leaderEpoch: 0,
  deadlineMs: 1000,
  ...more,
});
/** Sends to `partition`. The test can check the outcome later. */
function send(bytes: Uint8Array, how: ProduceOptions) {
  const answer = partition.produce(bytes, how);
  answer.catch(() => undefined);
  return answer;
}

let fake: FakeReplica;
let environment: ManualEnvironment;
let partition: Partition;

beforeEach(async () => {
  fake = new FakeReplica();
  environment = new ManualEnvironment();
  partition = await openPartition(fake, environment);
});

describe('produce', () => {
  it('stamps and proposes a batch synchronously, and answers when it commits', async () => {
    const first = send(batch(3), options());
    const second = send(batch(2), options());
    expect(fake.entries.map(({ nextOffset }) => nextOffset)).toEqual([3, 5]);
    expect(readBatchHeader(fake.entries[1]!.payload)).toMatchObject({ baseOffset: 3, leaderEpoch: 1 });
    expect(await outcome(first)).toBe('pending');
    fake.commitTo(1);
    expect(await outcome(first)).toMatchObject({ baseOffset: 0, leaderEpoch: 1, logAppendTimeMs: -1 });
    expect(await outcome(second)).toBe('pending');
    fake.commitTo(2);
    expect(await outcome(second)).toMatchObject({ baseOffset: 3 });
    expect(partition.highWatermark).toBe(5);
  });

  it('answers acks=leader only once the batch is committed, and acks=none at once without an offset', async () => {
    const leader = send(batch(1), options('leader'));
    const none = send(batch(1), options('none'));
    expect(await outcome(none)).toMatchObject({ baseOffset: -1 });
    expect(await outcome(leader)).toBe('pending');
    fake.durableIndex = 1;
    partition.state.progressed();
    expect(await outcome(leader)).toBe('pending');
    fake.commitTo(1);
    expect(await outcome(leader)).toMatchObject({ baseOffset: 0 });
  });

  it('on a follower fails with an error that names the leader', async () => {
    fake.become({ role: 'follower', term: 2, leader: { replicaId: 2 as ReplicaId, brokerId: 2 as BrokerId } });
    const error = (await send(batch(1), options()).catch((error: unknown) => error)) as NotLeaderError;
    expect(error).toMatchObject({ code: 'NOT_LEADER_OR_FOLLOWER', retriable: true, leader: { brokerId: 2, leaderEpoch: 2 } });
    expect(error.message).toContain('Broker 2 leads in epoch 2');
  });

  it('fences requests of another leader epoch', async () => {
    fake.become({ term: 5 });
    expect(await outcome(send(batch(1), options('quorum', { leaderEpoch: 4 })))).toBe('FENCED_LEADER_EPOCH');
    expect(await outcome(send(batch(1), options('quorum', { leaderEpoch: 6 })))).toBe('UNKNOWN_LEADER_EPOCH');
    expect(await outcome(send(batch(1), options('quorum', { leaderEpoch: 5 })))).toBe('pending');
    expect(fake.entries).toHaveLength(1);
  });

  it('refuses batches that are corrupt, too large or have an out-of-range timestamp, and appends none of them', async () => {
    const damaged = batch(1);
    damaged[65]! ^= 1;
    expect(await outcome(send(damaged, options()))).toBe('CORRUPT_MESSAGE');
    expect(await outcome(send(batch(1, { value: 'x'.repeat(1_100_000) }), options()))).toBe('MESSAGE_TOO_LARGE');
    const late = batch(1, { timestamp: environment.wallMs() + 3_600_001 });
    await expect(send(late, options())).rejects.toThrow(/message\.timestamp\.after\.max\.ms=3600000/);
    const bounded = await openPartition(new FakeReplica(), environment, { timestampBeforeMaxMs: 10 });
    await expect(bounded.produce(batch(1, { timestamp: environment.wallMs() - 11 }), options())).rejects.toThrow(/before\.max\.ms=10/);
    expect(fake.entries).toHaveLength(0);
  });

  it('refuses idempotence without acks=quorum, control batches, and transactional batches without an id', async () => {
    expect(await outcome(send(batch(1, { producer: [1, 0, 0] }), options('leader')))).toBe('INVALID_REQUIRED_ACKS');
    for (const [bit, code] of [
      [0x10, 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED'],
      [0x20, 'INVALID_RECORD'],
    ] as const) {
      const special = batch(1, { producer: [1, 0, 0] });
      special[22]! |= bit;
      new DataView(special.buffer).setUint32(17, crc32c(special.subarray(21)));
      expect(await outcome(send(special, options()))).toBe(code);
    }
    expect(fake.entries).toHaveLength(0);
  });

  it('times out, and leaves no timer behind', async () => {
    const first = send(batch(1), options('quorum', { deadlineMs: 500 }));
    const second = send(batch(1), options('quorum', { deadlineMs: 100 }));
    environment.advance(100);
    expect(await outcome(second)).toBe('REQUEST_TIMED_OUT');
    expect(await outcome(first)).toBe('pending');
    environment.advance(400);
    expect(await outcome(first)).toBe('REQUEST_TIMED_OUT');
    fake.commitTo(2);
    expect(environment.timers).toBe(0);
  });

  it('fails with a throttling error while too much is uncommitted', async () => {
    fake.full = true;
    expect(await outcome(send(batch(1, { producer: [1, 0, 0] }), options()))).toBe('THROTTLING_QUOTA_EXCEEDED');
    fake.full = false;
    expect(await outcome(send(batch(1, { producer: [1, 0, 0] }), options()))).toBe('pending');
  });
});

describe('losing leadership', () => {
  it('rejects uncommitted batches when the leader steps down', async () => {
    const quorum = send(batch(1), options());
    const leader = send(batch(1), options('leader'));
    fake.become({ role: 'follower', term: 2, leader: undefined });
    expect(await outcome(quorum)).toBe('NOT_LEADER_OR_FOLLOWER');
    expect(await outcome(leader)).toBe('NOT_LEADER_OR_FOLLOWER');
  });

  it('also rejects them if this replica leads again in a higher term', async () => {
    const answer = send(batch(1), options());
    fake.become({ term: 3, ready: false });
    expect(await outcome(answer)).toBe('NOT_LEADER_OR_FOLLOWER');
  });

  it('rejects only the batches that are truncated', async () => {
    const all = (['quorum', 'leader'] as const).flatMap((acks) => [send(batch(1), options(acks)), send(batch(1), options(acks))]);
    fake.truncateTo(2);
    expect(await Promise.all(all.map(outcome))).toEqual(['pending', 'pending', 'NOT_LEADER_OR_FOLLOWER', 'NOT_LEADER_OR_FOLLOWER']);
    fake.truncateTo(1);
    expect(await Promise.all(all.map(outcome))).toEqual(['pending', ...Array(3).fill('NOT_LEADER_OR_FOLLOWER')]);
  });

  it('ends waits for an entry to be applied', async () => {
    const applied = partition.state.untilApplied(1, 1000);
    expect(await outcome(applied)).toBe('pending');
    fake.become({ role: 'follower', term: 2 });
    expect(await outcome(applied)).toBe('NOT_LEADER_OR_FOLLOWER');
  });

  it('lets the same batch be sent again after truncation, as a new one', async () => {
    const lost = send(batch(1, { producer: [9, 0, 0] }), options());
    fake.become({ role: 'follower', term: 2 });
    fake.truncateTo(0);
    expect(await outcome(lost)).toBe('NOT_LEADER_OR_FOLLOWER');
    fake.become({ role: 'leader', term: 3, ready: true });
    const again = send(batch(1, { producer: [9, 0, 0] }), options());
    expect(fake.entries).toHaveLength(1);
    fake.commitTo(1);
    expect(await outcome(again)).toMatchObject({ baseOffset: 0, leaderEpoch: 3 });
  });
});

describe('idempotence', () => {
  it('makes a duplicate wait for its original, and returns the original’s offset', async () => {
    void send(batch(2), options());
    const original = send(batch(3, { producer: [9, 0, 0] }), options());
    const later = send(batch(1, { producer: [9, 0, 3] }), options());
    const duplicate = send(batch(3, { producer: [9, 0, 0] }), options());
    expect(fake.entries).toHaveLength(3);
    expect(await outcome(duplicate)).toBe('pending');
    fake.commitTo(2);
    expect(await outcome(duplicate)).toMatchObject({ baseOffset: 2 });
    expect(await outcome(original)).toMatchObject({ baseOffset: 2 });
    expect(await outcome(later)).toBe('pending');
    expect(await outcome(send(batch(3, { producer: [9, 0, 0] }), options()))).toMatchObject({ baseOffset: 2 });
  });

  it('lets a new leader recognise batches that it appended as a follower', async () => {
    fake.become({ role: 'follower', term: 1 });
    fake.receive(1, { kind: EntryKind.batch, payload: batch(3, { producer: [9, 0, 0] }), recordCount: 3, payloadChecksum: 0 });
    fake.become({ role: 'leader', term: 2, ready: false });
    const duplicate = send(batch(3, { producer: [9, 0, 0] }), options());
    expect(fake.entries).toHaveLength(1);
    expect(await outcome(send(batch(1, { producer: [9, 0, 7] }), options()))).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(await outcome(duplicate)).toBe('pending');
    fake.commitTo(1);
    expect(await outcome(duplicate)).toMatchObject({ baseOffset: 0 });
  });

  it('gives a duplicate the same response as its original, even with LogAppendTime', async () => {
    partition = await openPartition(fake, environment, { timestampType: 'LogAppendTime' });
    const first = send(batch(2, { producer: [9, 0, 0] }), options());
    environment.advance(70);
    const meanwhile = send(batch(2, { producer: [9, 0, 0] }), options());
    fake.commitTo(1);
    const answer = { baseOffset: 0, leaderEpoch: 1, logAppendTimeMs: 1_000_000, logStartOffset: 0 };
    expect(await outcome(first)).toEqual(answer);
    expect(await outcome(meanwhile)).toEqual(answer);
    // The result does not depend on the topic's current setting.
    partition.configure(defaults);
    expect(await outcome(send(batch(2, { producer: [9, 0, 0] }), options()))).toEqual(answer);
  });

  it('reads the append time of a batch known only from a snapshot from the log, while the batch is still there', async () => {
    partition = await openPartition(fake, environment, { timestampType: 'LogAppendTime' });
    void send(batch(1), options());
    void send(batch(2, { producer: [9, 0, 0] }), options());
    void send(batch(1), options());
    fake.commitTo(3);
    const log = new FakeLog();
    log.entries = fake.fakeLog.entries;
    log.snapshot = { nextOffset: 4, state: fake.fakeLog.snapshotSource!(4)! };
    environment.advance(70);
    const restarted = await openPartition(new FakeReplica({ log }), environment, { timestampType: 'LogAppendTime' });
    const again = () => outcome(restarted.produce(batch(2, { producer: [9, 0, 0] }), options()));
    expect(await again()).toMatchObject({ baseOffset: 1, leaderEpoch: 1, logAppendTimeMs: 1_000_000 });
    log.logStartOffset = 2;
    expect(await again()).toMatchObject({ logAppendTimeMs: 1_000_000 });
    log.logStartOffset = 3;
    expect(await again()).toMatchObject({ baseOffset: 1, leaderEpoch: 1, logAppendTimeMs: -1 });
  });

  it('accepts a duplicate even if its timestamp is now too old or too few replicas are in sync', async () => {
    partition = await openPartition(fake, environment, { timestampBeforeMaxMs: 50, minInsyncReplicas: 2 });
    const sent = batch(1, { producer: [9, 0, 0] });
    void send(sent.slice(), options());
    fake.commitTo(1);
    environment.advance(51);
    expect(await outcome(send(sent.slice(), options()))).toMatchObject({ baseOffset: 0 });
    partition.configure({ ...defaults, minInsyncReplicas: 3 });
    fake.match = [1, 1, 1];
    fake.syncBrokers = [1, 2] as BrokerId[];
    expect(await outcome(send(sent.slice(), options()))).toMatchObject({ baseOffset: 0 });
  });

  it('is restored from a snapshot, the log after it, and batches appended during the restore', async () => {
    for (let i = 0; i < 3; i++) void send(batch(1, { producer: [9, 0, i] }), options());
    fake.commitTo(2);
    const log = new FakeLog();
    log.entries = fake.fakeLog.entries;
    log.snapshot = { nextOffset: 1, state: fake.fakeLog.snapshotSource!(1)! };
    const restarted = new FakeReplica({ log });
    const opened = openPartition(restarted, environment);
    restarted.owner!.appended([fake.entries[0]!]);
    restarted.entries = fake.entries;
    const again = await opened;
    for (let i = 0; i < 2; i++)
      expect(await outcome(again.produce(batch(1, { producer: [9, 0, i] }), options()))).toMatchObject({ baseOffset: i });
    expect(await outcome(again.produce(batch(1, { producer: [9, 0, 2] }), options()))).toBe('pending');
    expect(await outcome(again.produce(batch(1, { producer: [9, 0, 4] }), options()))).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(restarted.entries).toHaveLength(1);
  });

  it('covers batches that committed during the restore', async () => {
    for (let i = 0; i < 2; i++) void send(batch(1, { producer: [9, 0, i] }), options());
    fake.commitTo(1);
    const log = new FakeLog();
    log.entries = fake.fakeLog.entries;
    const restarted = new FakeReplica({ log });
    const opened = openPartition(restarted, environment);
    restarted.entries = fake.entries;
    restarted.owner!.appended(restarted.entries);
    restarted.commitTo(2);
    const again = await opened;
    expect(await outcome(again.produce(batch(1, { producer: [9, 0, 1] }), options()))).toMatchObject({ baseOffset: 1 });
    expect(restarted.lastIndex).toBe(2);
  });
});

describe('a partition whose producer state is being restored', () => {
  const own = (sequence: number) => batch(1, { producer: [9, 0, sequence] });
  /** Appends batches as a follower. */
  const receive = (...sequences: readonly number[]) => {
    for (const sequence of sequences)
      fake.receive(1, { kind: EntryKind.batch, payload: own(sequence), recordCount: 1, payloadChecksum: 0 });
  };
  const resend = (sequence: number) => outcome(partition.produce(own(sequence), options()));

  it('forgets a batch that is truncated meanwhile, and does not treat its retry as a duplicate (B30)', async () => {
    const opened = openPartition(fake, environment);
    receive(0, 1, 2);
    fake.truncateTo(1);
    partition = await opened;
    expect(await resend(1)).toBe('pending');
    expect(fake.entries).toHaveLength(2);
    // The batch that survived the truncation is a duplicate.
    expect(await resend(0)).toBe('pending');
    expect(fake.entries).toHaveLength(2);
    fake.commitTo(2);
    expect(await resend(1)).toMatchObject({ baseOffset: 1 });
  });

  it('provides no state for a log snapshot yet, since that snapshot would forget the producers', async () => {
    void send(own(0), options());
    fake.commitTo(1);
    const restarted = new FakeReplica({ log: fake.fakeLog });
    const opened = openPartition(restarted, environment);
    expect(fake.fakeLog.snapshotSource?.(1)).toBeUndefined();
    partition = await opened;
    expect(fake.fakeLog.snapshotSource?.(1)).toBeInstanceOf(Uint8Array);
  });

  /** Lets the test decide how each later scan of the log's batches ends. The scans are listed in the order in which they start. */
  function slowScans(): PromiseWithResolvers<void>[] {
    const { fakeLog } = fake;
    const scan = fakeLog.scanBatchHeaders.bind(fakeLog);
    const ends: PromiseWithResolvers<void>[] = [];
    fakeLog.scanBatchHeaders = async (from, visit) => {
      const end = Promise.withResolvers<void>();
      ends.push(end);
      await scan(from, visit);
      await end.promise;
    };
    return ends;
  }

  it('records batches that arrive while two restores overlap, as after a snapshot repairs the log (B30)', async () => {
    void send(own(0), options());
    fake.commitTo(1);
    const ends = slowScans();
    const restored = [partition.state.restored(), partition.state.restore()];
    ends[0]?.resolve();
    await restored[0];
    receive(1);
    ends[1]?.resolve();
    await restored[1];
    for (const sequence of [0, 1]) void resend(sequence);
    expect(fake.entries).toHaveLength(1);
    void resend(2);
    expect(fake.entries).toHaveLength(2);
  });

  it.each(['ends', 'fails'] as const)(
    'keeps the state of the snapshot that replaced the log, even if the scan of the former log %s last',
    async (how) => {
      const ends = slowScans();
      const former = partition.state.restore();
      receive(0);
      fake.commitTo(1);
      const newer = partition.state.restored();
      ends[1]?.resolve();
      await newer;
      if (how === 'ends') ends[0]?.resolve();
      else ends[0]?.reject(new Error('the log was replaced'));
      await former;
      expect(await resend(0)).toMatchObject({ baseOffset: 0 });
      expect(fake.lastIndex).toBe(1);
    },
  );
});

describe('waiters on a partition', () => {
  it('each time out at their own deadline', async () => {
    const all = [300, 100, 200].map((deadlineMs) => partition.state.untilApplied(1, deadlineMs));
    const told: unknown[] = [];
    for (let ms = 0; ms < 300; ms += 100) {
      environment.advance(100);
      told.push(await Promise.all(all.map(outcome)));
    }
    const late = 'REQUEST_TIMED_OUT';
    expect(told).toEqual([
      ['pending', late, 'pending'],
      ['pending', late, late],
      [late, late, late],
    ]);
    expect(environment.timers).toBe(0);
  });

  it('get an error when it leaves this broker, as do later callers, and nothing is left behind', async () => {
    const waiting = [send(batch(1), options()), send(batch(1), options('leader')), partition.state.untilApplied(1, 1000)];
    const closed: string[] = [];
    const reader = { advanced: () => {}, closed: ({ code }: FlotillaError) => void closed.push(code) };
    partition.state.subscribe(reader);
    partition.state.subscribe({ ...reader })();
    expect(partition.state.readers).toBe(1);
    partition.state.close(new FlotillaError('UNKNOWN_TOPIC_ID', 'It was deleted.'));
    expect([...(await Promise.all(waiting.map(outcome))), ...closed]).toEqual(Array(4).fill('UNKNOWN_TOPIC_ID'));
    expect(() => partition.state.subscribe(reader)).toThrow('It was deleted.');
    expect([environment.timers, fake.fakeLog.snapshotSource, partition.state.readers]).toEqual([0, undefined, 0]);
  });

  it('are limited in number for reads, and the next reader is sent to another replica', () => {
    const reader = () => ({ advanced: () => {}, closed: () => {} });
    const leave = Array.from({ length: MAX_SUBSCRIBERS }, () => partition.state.subscribe(reader()))[0]!;
    expect(() => partition.state.subscribe(reader())).toThrow('Try another replica');
    leave();
    partition.state.subscribe(reader());
  });
});

describe('a snapshot from the leader that replaces the log', () => {
  it('advances readers and the high watermark, and notifies waiters', async () => {
    const quorum = send(batch(1), options());
    const leader = send(batch(1), options('leader'));
    const applied = [2, 3, 4].map((index) => partition.state.untilApplied(index, 1000));
    let advances = 0;
    partition.state.subscribe({ advanced: () => advances++, closed: () => {} });
    // The snapshot ends after the third entry.
    for (let i = 0; i < 2; i++) fake.receive(2, { kind: EntryKind.batch, payload: batch(5), recordCount: 5, payloadChecksum: 0 });
    fake.fakeLog.append(fake.entries.slice(0, 3));
    fake.entries = [];
    await partition.state.restored();
    expect([partition.highWatermark, advances]).toEqual([7, 2]);
    expect(await Promise.all([quorum, leader, ...applied].map(outcome))).toEqual([
      'NOT_LEADER_OR_FOLLOWER',
      'NOT_LEADER_OR_FOLLOWER',
      undefined,
      undefined,
      'pending',
    ]);
  });

  it('discards the earlier producer state, including batches that were waiting to be recorded (B30)', async () => {
    const own = () => batch(1, { producer: [9, 0, 0] });
    const restarted = new FakeReplica();
    const opened = openPartition(restarted, environment);
    restarted.receive(1, { kind: EntryKind.batch, payload: own(), recordCount: 1, payloadChecksum: 0 });
    restarted.entries = [];
    restarted.fakeLog.snapshotSource = undefined;
    await restarted.owner?.restored();
    const replaced = await opened;
    expect(restarted.fakeLog.snapshotSource).toBeDefined();
    void outcome(replaced.produce(own(), options()));
    expect(restarted.entries).toHaveLength(1);
  });

  it('is ignored by a partition that has left this broker', async () => {
    partition.state.close(new FlotillaError('UNKNOWN_TOPIC_ID', 'It was deleted.'));
    await partition.state.restored();
    expect([fake.fakeLog.snapshotSource, partition.state.producers]).toEqual([undefined, undefined]);
  });
});

describe('min.insync.replicas', () => {
  it('above a majority delays the answer, not the commit', async () => {
    partition = await openPartition(fake, environment, { minInsyncReplicas: 3 });
    const answer = send(batch(1), options());
    fake.match = [1, 1, 0];
    fake.commitTo(1);
    expect(partition.highWatermark).toBe(1);
    expect(await outcome(answer)).toBe('pending');
    fake.match = [1, 1, 1];
    partition.state.progressed();
    expect(await outcome(answer)).toMatchObject({ baseOffset: 0 });
  });

  it('does not apply to acks=leader', async () => {
    partition = await openPartition(fake, environment, { minInsyncReplicas: 3 });
    fake.syncBrokers = [1, 2] as BrokerId[];
    const answer = send(batch(1), options('leader'));
    fake.match = [1, 1, 0];
    fake.commitTo(1);
    expect(await outcome(answer)).toMatchObject({ baseOffset: 0 });
  });

  it('refuses a batch before appending it if too few replicas are in sync', async () => {
    partition = await openPartition(fake, environment, { minInsyncReplicas: 3 });
    fake.syncBrokers = [1, 2] as BrokerId[];
    await expect(send(batch(1), options())).rejects.toThrow(/2 of 3 replicas in sync.*min\.insync\.replicas=3/);
    const single = await openPartition(new FakeReplica({ voters: 1 }), environment, { minInsyncReplicas: 2 });
    expect(await outcome(single.produce(batch(1), options()))).toBe('NOT_ENOUGH_REPLICAS');
    expect(fake.entries).toHaveLength(0);
  });
});

describe('a compacted topic', () => {
  const keyed = (key: string | null, value: string | null = 'v') => {
    const builder = new BatchBuilder({ crc32c });
    const bytes = (of: string | null) => (of === null ? null : new TextEncoder().encode(of));
    builder.append(bytes('first'), bytes('v'), [], 1_000_000);
    builder.append(bytes(key), bytes(value), [], 1_000_000);
    return builder.build();
  };

  beforeEach(async () => {
    partition = await openPartition(fake, environment, { compacts: true, deletes: false, retentionMs: 1, retentionBytes: 1 });
  });

  it.each(['quorum', 'leader', 'none'] as const)('refuses a record without a key, with acks=%s', async (acks) => {
    const refused = send(keyed(null), options(acks));
    await expect(refused).rejects.toMatchObject({
      code: 'INVALID_RECORD',
      retriable: false,
      message: expect.stringMatching(/Give every record a key/),
    });
    expect(fake.entries).toEqual([]);
  });

  it('accepts records with keys, including empty keys and tombstones', async () => {
    for (const batchOfTwo of [keyed('a'), keyed(''), keyed('a', null)]) send(batchOfTwo, options());
    expect(fake.entries).toHaveLength(3);
  });

  it('refuses a batch that it cannot decompress', async () => {
    const codec = lz4Compression;
    const builder = new BatchBuilder({ crc32c, compression: codec });
    builder.append(Uint8Array.of(1), Uint8Array.of(2), [], 1_000_000);
    await expect(send(builder.build(), options())).rejects.toMatchObject({ code: 'UNSUPPORTED_COMPRESSION_TYPE' });
  });

  it('checks keys only while compaction is enabled', async () => {
    partition.configure({ ...defaults, compacts: false });
    send(keyed(null), options());
    const builder = new BatchBuilder({ crc32c, compression: nodeCompressions[0] });
    builder.append(null, Uint8Array.of(2), [], 1_000_000);
    send(builder.build(), options());
    expect(fake.entries).toHaveLength(2);
    partition.configure({ ...defaults, compacts: true });
    await expect(send(keyed(null), options())).rejects.toMatchObject({ code: 'INVALID_RECORD' });
  });

  it('answers a retried batch with its offset, even if the original came before compaction was enabled', async () => {
    partition.configure({ ...defaults, compacts: false });
    const first = batch(1, { producer: [7, 0, 0] });
    send(first.slice(), options());
    partition.configure({ ...defaults, compacts: true });
    const again = send(first, options());
    fake.commitTo(1);
    expect(await outcome(again)).toMatchObject({ baseOffset: 0 });
  });

  it('has unlimited retention unless its policy also includes delete', () => {
    expect(partition.retention).toEqual({ retentionMs: -1, retentionBytes: -1, retentionTopicBytes: -1 });
    partition.configure({ ...defaults, compacts: true, deletes: true, retentionMs: 5 });
    expect(partition.retention.retentionMs).toBe(5);
  });

  it('continues a read of removed records at the next remaining offset', async () => {
    for (let i = 0; i < 3; i++) send(keyed(`${i}`), options());
    fake.commitTo(3);
    fake.fakeLog.entries.splice(1, 1);
    expect(await partition.read(2, 1_000, 'read_uncommitted')).toMatchObject({ nextOffset: 6 });
    fake.fakeLog.entries.splice(1, 1, { ...fake.fakeLog.entries[1]!, kind: EntryKind.noop });
    expect(await partition.read(2, 1_000, 'read_uncommitted')).toEqual({ chunks: [], bytes: 0, nextOffset: 6 });
  });

  it('tracks the sequences of batches that compaction removed in part or completely (B30)', async () => {
    partition = await openPartition(fake, environment, { compacts: false });
    for (const sequence of [0, 3]) send(batch(3, { producer: [7, 0, sequence] }), options());
    fake.commitTo(2);
    const last = fake.fakeLog.entries[1]!;
    const codecs = { compression: new CompressionTable(), maxBytes: 1_000, crc32c };
    const left = cleanBatch(last.payload, ({ offset }) => offset === 4, codecs)!;
    expect(readBatchHeader(left)).toMatchObject({ recordCount: 1, lastOffsetDelta: 2 });
    const log = new FakeLog();
    log.entries = [{ ...last, payload: left }];
    fake = new FakeReplica({ log });
    partition = await openPartition(fake, environment, { compacts: false });
    expect(await outcome(send(batch(3, { producer: [7, 0, 3] }), options()))).toMatchObject({ baseOffset: 3 });
    send(batch(1, { producer: [7, 0, 6] }), options());
    expect(fake.entries).toHaveLength(1);
    expect(await outcome(send(batch(1, { producer: [7, 0, 9] }), options()))).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER');
  });

  it('raises the tombstone floor on all replicas through a log entry', async () => {
    const raised = partition.raiseTombstoneFloor(4711, 1_000);
    raised.catch(() => undefined);
    expect(fake.entries[0]).toMatchObject({ kind: EntryKind.tombstoneFloor, recordCount: 0 });
    expect(decodeTombstoneFloor(fake.entries[0]!.payload)).toBe(4711);
    expect(await outcome(raised)).toBe('pending');
    fake.commitTo(1);
    await raised;
  });
});
