/** What a mirror makes of the logs that Kafka can have. The source is a mock. */
import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BatchField, splitBatches, stampCrc } from '../../src/record/batch.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { TIME, TOPIC } from './mock-source.ts';
import { CONFIGS, LINK, MockWorld } from './mock-world.ts';

const inTransaction = (id: number, sequence = 0) => ({ id, sequence, isTransactional: true });
const withoutEpoch = (batch: Uint8Array) => [...batch.subarray(0, 12), ...batch.subarray(16)];

describe('a mirror', () => {
  test("has its source's batches byte for byte but for the epoch, also if responses end within a batch", async () => {
    await using world = await MockWorld.start();
    const { source } = world;
    source.maxBytes = 200;
    for (let at = 0; at < 20; at++) {
      source.write([`a${at}`, `b${at}`], { id: 7, sequence: 2 * at });
      if (at % 6 === 0) source.elect();
    }
    await world.link();
    const replica = await world.replica();
    const { chunks } = await world.settle(replica.read(0, 1 << 20, 'read_uncommitted'));
    const copied = chunks.flatMap(splitBatches);
    expect(copied.map(withoutEpoch)).toEqual(source.batches.map(withoutEpoch));
    expect(new Set(copied.map((batch) => batch[BatchField.leaderEpoch + 3]))).toEqual(new Set([replica.leaderEpoch]));
  });

  test('keeps the offsets of a compacted log with thinned and emptied batches, and with markers that the cleaner has rewritten', async () => {
    await using world = await MockWorld.start();
    const { source } = world;
    source.settings = { 'cleanup.policy': 'compact', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0.01' };
    source.deleteBefore(10_000_000_000);
    const at = (delta: number) => 10_000_000_000 + delta;
    source.write(['gone', 'a', 'gone']);
    source.write(['gone']);
    source.empty(source.write(['gone', 'gone'], inTransaction(1)));
    source.empty(source.mark(1, 'commit'));
    source.write(['aborted'], inTransaction(2));
    source.setDeleteHorizon(source.mark(2, 'abort'));
    source.write(['b'], inTransaction(3));
    source.setDeleteHorizon(source.mark(3, 'commit'));
    const odd = source.batches.slice(2);
    source.batches.length = 2;
    source.compact(at(0), at(2), at(3));
    source.batches.push(...odd);
    await world.link();
    const expected = [`${at(1)}=a`, `${at(9)}=b`];
    expect(await world.read()).toEqual(expected);
    expect(await world.status()).toMatchObject({ skipped: 0, doubt: undefined, transactions: [] });

    await world.run(1_000);
    source.write(['c']);
    await world.run(10_000);
    await world.sim.restartAll();
    expect(await world.read()).toEqual([...expected, `${at(11)}=c`]);
    expect([(await world.replica()).logStartOffset, (await world.replica()).log.cleanedTo]).toEqual([at(0), at(11)]);
  });

  test('keeps a transaction open as long as its source does, whatever the coordinators here know', async () => {
    await using world = await MockWorld.start();
    await world.sim.createTopic('other');
    const producer = world.sim.client.producer({ transactionalId: 'local' });
    await world.settle(producer.transaction((tx) => void tx.send('other', { value: 'x' })));
    world.source.write(['slow'], inTransaction(1));
    await world.link();
    const refused = producer.transaction((tx) => void tx.send(TOPIC, { value: 'x' }));
    await expect(world.settle(refused)).rejects.toThrow('orders is a mirror');
    const replica = await world.replica();
    await world.settle(replica.writeMarker({ producerId: 1, epoch: 1, serial: 9, outcome: 'abort' }, 1e9));
    await world.run(20_000);
    expect([replica.lastStableOffset, replica.logEndOffset]).toEqual([0, 1]);
    world.source.mark(1, 'commit');
    await world.caughtUp();
    expect(await world.read()).toEqual(['0=slow']);
    await world.settle(producer.close());
  });

  test('takes a response with hundreds of batches whole', async () => {
    await using world = await MockWorld.start();
    const values = Array.from({ length: 300 }, (_, at) => `v${at}`);
    for (const value of values) world.source.write([value]);
    await world.link();
    expect(await world.read()).toEqual(values.map((value, at) => `${at}=${value}`));
  });

  test('fetches a damaged batch again', async () => {
    await using world = await MockWorld.start();
    world.source.write(['a']);
    world.source.damage = (records) => records.fill(1, 70, 71).fill(9, 65, 66);
    await world.settle(world.links.create(LINK, CONFIGS));
    expect(await world.until(({ problem }) => problem)).toMatchObject({
      state: 'copying',
      endOffset: 0,
      problem: expect.stringContaining('CRC'),
    });
    world.source.damage = () => {};
    expect(await world.caughtUp()).toMatchObject({ problem: undefined });
  });

  test('stays within the rate of its link', async () => {
    await using world = await MockWorld.start();
    world.source.maxBytes = 5_000;
    for (let at = 0; at < 100; at++) world.source.write(['k:'.padEnd(1_000, '.')]);
    const beganMs = world.sim.cluster.time.nowMs;
    await world.link({ 'link.max.bytes.per.second': 10_000 });
    const seconds = (world.sim.cluster.time.nowMs - beganMs) / 1_000;
    expect(Math.round(seconds / 5)).toBeOneOf([2, 3]);
  });

  test('reports a lag that grows while the source is away, also after its own restart', async () => {
    await using world = await MockWorld.start();
    world.source.write(['a']);
    await world.link();
    await world.run(12_000);
    world.source.write(['b']);
    expect((await world.caughtUp()).lagMs).toBeLessThan(1_000);
    await world.run(1_000);
    world.source.isDown = true;
    await world.run(60_000);
    await world.sim.restartAll();
    const { lagMs, problem } = await world.until((status) => status.lagMs);
    expect([Math.floor((lagMs ?? 0) / 20_000), problem]).toEqual([3, 'The mock does not answer.']);
  });
});

describe("the source's start", () => {
  test('is followed in an idle partition, also within a batch, and no retention applies here', async () => {
    await using world = await MockWorld.start();
    world.source.settings = { 'retention.ms': '1', 'segment.ms': '1' };
    world.source.write(['a', 'b', 'c']);
    await world.link();
    await world.run(5_000);
    expect(await world.read()).toEqual(['0=a', '1=b', '2=c']);
    world.source.deleteBefore(2);
    await world.run(1_000);
    expect(await world.read()).toEqual(['2=c']);
    await world.sim.refused(world.admin.deleteRecords([{ topic: TOPIC, partition: 0, before: 3 }]), 'INVALID_REQUEST', /is a mirror/);
  });

  test('may pass the mirror, together with the markers of more transactions than the gap has offsets', async () => {
    await using world = await MockWorld.start({ brokers: 3 });
    const { source } = world;
    for (const id of [1, 2, 3]) source.write([`open-${id}`], inTransaction(id));
    await world.link();
    await world.whileDown(() => {
      source.mark(1, 'abort');
      source.write(['deleted', 'kept'], inTransaction(2, 1));
      source.write(['aborted'], inTransaction(3, 1));
      source.mark(2, 'commit');
      source.mark(3, 'abort');
      source.deleteBefore(5);
    });
    expect(await world.caughtUp()).toMatchObject({ skipped: 2, transactions: [] });
    expect(await world.read()).toEqual(['5=kept']);
    await world.sim.restartAll();
    for (const id of [1, 2, 3]) {
      await world.caughtUp();
      expect((await world.replica(id)).openTransactions()).toEqual([]);
    }
    expect(await world.read()).toEqual(['5=kept']);
  });

  test("may pass the mirror and reach the source's end, where a promoted topic goes on", async () => {
    await using world = await MockWorld.start();
    const { source } = world;
    source.write(['a']);
    await world.link();
    await world.whileDown(() => {
      source.write(['missed', 'missed']);
      source.deleteBefore(3);
    });
    expect(await world.caughtUp()).toMatchObject({ endOffset: 3, skipped: 2 });
    await world.settle(world.links.promote(LINK));
    await world.send('b');
    expect(await world.read()).toEqual(['3=b']);
  });

  test('stops a mirror that keeps its records longer, if it has missed how a transaction ended', async () => {
    await using world = await MockWorld.start();
    const { source } = world;
    source.write(['open'], inTransaction(1));
    await world.link({ 'mirror.log.start.sync.enable': false });
    await world.whileDown(() => {
      source.mark(1, 'abort');
      source.write(['b']);
      source.deleteBefore(2);
    });
    const { problem } = await world.until(({ state }) => state === 'stopped');
    expect(problem).toContain('deleted offsets 1 to 2 before they were copied, in open transactions');
  });

  test('deletes nothing in a mirror that keeps its records longer, which counts what it has missed', async () => {
    await using world = await MockWorld.start();
    const { source } = world;
    source.settings = { 'retention.ms': '1' };
    source.write(['a']);
    await world.link({ 'mirror.log.start.sync.enable': false });
    await world.settle(world.admin.alterTopicConfigs(TOPIC, { set: { 'retention.ms': '-1' } }));
    await world.whileDown(() => {
      source.write(['missed', 'missed']);
      source.write(['b']);
      source.deleteBefore(3);
    });
    expect(await world.caughtUp()).toMatchObject({ skipped: 2 });
    expect(await world.read()).toEqual(['0=a', '3=b']);
  });
});

describe('a mirror stops, and keeps its records,', () => {
  const stopped = async (world: MockWorld, reason: RegExp) => {
    expect((await world.until(({ state }) => state === 'stopped')).problem).toMatch(reason);
    expect(await world.read()).toEqual(['0=a', '1=b']);
    await world.sim.refused(world.links.promote(LINK), 'INVALID_REQUEST', reason);
  };
  const linked = async () => {
    const world = await MockWorld.start();
    world.source.write(['a']);
    world.source.write(['b']);
    await world.link();
    return world;
  };

  test('if the source has lost records, and has others at their offsets by the time that a new leader asks', async () => {
    await using world = await linked();
    await world.whileDown(async () => {
      world.source.elect(1);
      world.source.write(['x']);
      world.source.write(['y']);
      await world.sim.restartAll();
    });
    await stopped(world, /truncated. It has lost the records from offset 1 to 2/);
  });

  test("if the source's new leader has an earlier leader's records in place of the last one's", async () => {
    await using world = await MockWorld.start();
    world.source.write(['a']);
    world.source.elect();
    world.source.write(['b']);
    await world.link();
    await world.whileDown(() => world.source.elect(1, ['x', 'y']));
    await stopped(world, /truncated. It has lost the records from offset 1 to 2/);
  });

  test('if the source is shorter in the same epoch', async () => {
    await using world = await linked();
    world.source.batches.pop();
    world.source.end = 1;
    await stopped(world, /truncated/);
  });

  test('if the topic was created again, and is copied afresh once it is deleted here', async () => {
    await using world = await linked();
    world.source.topicId = 'b'.repeat(32);
    world.source.elect(0);
    for (const value of ['x', 'y', 'z']) world.source.write([value]);
    expect((await world.until(({ state }) => state === 'stopped')).problem).toMatch(/deleted and created again/);
    expect(await world.read()).toEqual(['0=a', '1=b']);
    await world.sim.refused(world.links.promote(LINK), 'LINK_SOURCE_FAILED', /no longer has the topic/);
    await world.settle(world.admin.deleteTopic(TOPIC));
    await world.run(3_000);
    await world.caughtUp();
    expect(await world.read()).toEqual(['0=x', '1=y', '2=z']);
  });

  test('at a batch in an unknown format', async () => {
    await using world = await linked();
    world.source.write(['new']);
    world.source.damage = (records) => records.fill(3, BatchField.magic, BatchField.magic + 1);
    await stopped(world, /offset 2 has the unknown message format 3/);
  });

  test.each([
    ['an unknown compression', BatchField.attributes + 1, 7],
    ['a header that contradicts itself', BatchField.recordCount + 3, 2],
  ])('at a batch with %s', async (what, at, byte) => {
    await using world = await linked();
    stampCrc(world.source.write(['odd']).fill(byte, at, at + 1), crc32c);
    await stopped(world, new RegExp(`offset 2 has ${what}`));
  });

  test('at a batch that is too large for it', async () => {
    await using world = await linked();
    world.source.write(['k:'.padEnd(600_000, '.')]);
    await stopped(world, /offset 2 has \d+ bytes, and this cluster takes at most 524288/);
  });

  test('at a batch that is too large to fetch', async () => {
    await using world = await linked();
    world.source.fetchError = new FlotillaError('MESSAGE_TOO_LARGE', 'The batch is too large.');
    await stopped(world, /The batch is too large/);
  });

  test('at a control batch that is no marker', async () => {
    await using world = await linked();
    const builder = new BatchBuilder({ crc32c, isControl: true });
    builder.append(Uint8Array.of(0, 0, 0, 2), new Uint8Array(6), [], TIME);
    stampCrc(world.source.append(builder.build()), crc32c);
    await stopped(world, /control batch that does not end a transaction/);
  });
});

test('an election at the source that loses nothing stops nothing, and another cluster at its address is not copied', async () => {
  await using world = await MockWorld.start();
  world.source.write(['a']);
  await world.link();
  world.source.elect();
  world.source.elect();
  world.source.write(['b']);
  await world.caughtUp();
  await world.whileDown(() => {
    world.source.clusterId = 'another';
    world.source.write(['foreign']);
  });
  await world.run(30_000);
  expect(await world.status()).toMatchObject({ state: 'copying', endOffset: 2, problem: expect.stringContaining('cluster id another') });
});

test.each([
  { awayMs: 5_000, doubt: undefined },
  { awayMs: 90_000, doubt: expect.stringContaining('keeps keys that the source has deleted') },
])('a mirror that meets compacted records after $awayMs ms doubts itself only beyond delete.retention.ms', async ({ awayMs, doubt }) => {
  await using world = await MockWorld.start();
  const { source } = world;
  source.settings = { 'cleanup.policy': 'compact', 'delete.retention.ms': '60000' };
  source.write(['a:1']);
  await world.link();
  await world.run(200_000);
  await world.whileDown(async () => {
    source.write(['a:2']);
    source.write(['a:deleted']);
    source.write(['b:1']);
    source.compact(0, 1);
    // Only a source that has kept the tombstone for delete.retention.ms drops it.
    if (awayMs > 60_000) source.compact(2);
    await world.sim.restartAll();
    await world.run(awayMs);
  });
  await world.caughtUp();
  expect((await world.until(({ isCheckingDoubt }) => !isCheckingDoubt)).doubt).toEqual(doubt);
  const promoted = world.settle(world.links.promote(LINK));
  await (doubt === undefined ? promoted : expect(promoted).rejects.toThrow('no complete copy'));
});
