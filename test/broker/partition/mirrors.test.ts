/** What a partition knows and refuses as a mirror, in the moments that a cluster passes through too quickly. The replica is a fake. */
import { describe, expect, test } from 'vitest';
import { RetentionHolds } from '../../../src/broker/partition/delayed-records.ts';
import { checkOwnsQueues, checkWritable, takesMarker } from '../../../src/broker/partition/mirror-rules.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { DELETED_MARKERS_PRODUCER_ID } from '../../../src/broker/partition/producer-state.ts';
import { MirrorLog } from '../../../src/features/links/mirrors/mirror-log.ts';
import type { MirrorImage, Promotion } from '../../../src/metadata/links.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { emptyBatch, stampProducer } from '../../../src/record/batch.ts';
import { batch, openPartition, outcome } from '../batches.ts';
import { FakeReplica } from '../fake-replica.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const COPIED = 7;
const LOCAL = 8;
const WRITABLE = 'writable';
const BEING_PROMOTED = /^NOT_LEADER_OR_FOLLOWER: Orders is being promoted\./;
const REFUSED = /^INVALID_REQUEST: orders is a mirror\./;

function wanted(generation: number, more: Partial<MirrorImage> = {}): MirrorImage {
  return {
    link: 'old',
    sourceClusterId: 'east',
    sourceName: 'orders',
    sourceTopicId: '',
    sinceMs: 0,
    isReversed: false,
    generation,
    ...more,
  };
}

const promoted = (generation: number) => wanted(generation, { promotion: {} as Promotion });
const from = (producerId: number, isTransactional = false) => batch(1, { producer: [producerId, 0, 0], isTransactional });

async function leader(fake = new FakeReplica()) {
  const partition = await openPartition(fake, new ManualEnvironment());
  return { fake, partition, log: new MirrorLog(partition, crc32c), commit: () => fake.commitTo(fake.lastIndex) };
}

function answerOf(check: (partition: Partition) => void, partition: Partition): string {
  try {
    check(partition);
    return WRITABLE;
  } catch (error) {
    const { code, message } = error as Error & { code: string };
    return `${code}: ${message}`;
  }
}

describe('a write', () => {
  test.each<[string, MirrorImage | undefined, 'none' | 'copying' | 'promoted', string | RegExp]>([
    ['never a mirror', undefined, 'none', WRITABLE],
    ['only the metadata knows the mirror', wanted(2), 'none', REFUSED],
    ['only the log knows it', undefined, 'copying', /Use its source, or run flotilla link promote LINK\.$/],
    ['both know it', wanted(2), 'copying', /It takes no writes and no workers until .* or run flotilla link promote old\.$/],
    ['it is reversed', wanted(2, { isReversed: true }), 'copying', /To return later, run flotilla link promote old\.$/],
    ['only the metadata knows the promotion', promoted(2), 'copying', BEING_PROMOTED],
    ['it is promoted before the log knows the mirror', promoted(2), 'none', BEING_PROMOTED],
    ['only the log knows the promotion', wanted(2), 'promoted', WRITABLE],
    ['the metadata has the promotion of an earlier generation', promoted(1), 'copying', REFUSED],
    ['the log has the promotion of an earlier generation', wanted(3), 'promoted', REFUSED],
  ])('if %s', async (_when, mirror, phase, answer) => {
    const { partition, log } = await leader();
    partition.mirror = mirror;
    if (phase !== 'none') log.begin(2, 'copying');
    if (phase === 'promoted') log.promote({}, 0);
    expect(answerOf(checkWritable, partition)).toMatch(answer);
  });

  test('is taken once the promotion is appended, and a worker once that is committed', async () => {
    const { partition, log, commit } = await leader();
    partition.mirror = wanted(1);
    expect(answerOf(checkOwnsQueues, partition)).toMatch(REFUSED);
    log.begin(1, 'copying');
    commit();
    log.promote({}, 0);
    expect(answerOf(checkWritable, partition)).toBe(WRITABLE);
    expect(answerOf(checkOwnsQueues, partition)).toMatch(BEING_PROMOTED);
    commit();
    expect(answerOf(checkOwnsQueues, partition)).toBe(WRITABLE);
  });
});

describe('a marker', () => {
  test('ends only an open transaction of a partition that is becoming a mirror', async () => {
    const { partition, log } = await leader();
    partition.mirror = wanted(1);
    expect(takesMarker(partition, LOCAL)).toBe(false);
    log.append(from(LOCAL, true));
    expect([takesMarker(partition, LOCAL), takesMarker(partition, COPIED)]).toEqual([true, false]);
    const [open] = partition.openTransactions();
    expect(await outcome(partition.abortOrphan(open!, 1e9))).toBe('pending');
    expect([partition.logEndOffset, partition.openTransactions()]).toEqual([2, []]);
  });

  test("does not end a copied transaction, since it would take an offset of the source's", async () => {
    const { partition, log } = await leader();
    log.begin(1, 'copying');
    log.append(from(COPIED, true));
    expect(await outcome(partition.abortOrphan(partition.openTransactions()[0]!, 1e9))).toBe('INVALID_REQUEST');
    expect(partition.logEndOffset).toBe(1);
  });
});

test("a mirror's state is that of the last entry, through commits and truncations", async () => {
  const { fake, partition, log } = await leader();
  log.begin(1, 'copying');
  for (const skipped of [2, 3, 4, 5]) log.update({ skipped });
  const states = () => [partition.state.queues?.mirror?.skipped, partition.state.mirror?.skipped];
  fake.commitTo(2);
  expect(states()).toEqual([2, 5]);
  fake.truncateTo(4);
  expect(states()).toEqual([2, 4]);
  fake.truncateTo(2);
  expect(states()).toEqual([2, 2]);
});

describe("the source's producers", () => {
  /** A copied batch, the promotion, and a batch of this cluster. Nothing is committed. */
  async function promotedLeader() {
    const made = await leader();
    made.log.begin(1, 'copying');
    made.log.append(from(COPIED));
    made.log.update({ skipped: 1 });
    expect(known(made.partition)).toEqual([COPIED]);
    made.log.promote({}, 0);
    made.log.append(from(LOCAL));
    return made;
  }
  const known = ({ state }: Partition) => Array.from(state.producers!.lastBatches(), ({ producerId }) => producerId);

  test('are forgotten at the promotion, and those that write afterwards are not, also after a restart', async () => {
    const { fake, partition, commit } = await promotedLeader();
    expect(known(partition)).toEqual([LOCAL]);
    commit();
    const again = (await leader(new FakeReplica({ log: fake.fakeLog }))).partition;
    expect([known(again), again.state.mirror?.phase]).toEqual([[LOCAL], 'promoted']);
  });

  test('are not confused with those of a snapshot from after the promotion', async () => {
    const { fake, commit } = await promotedLeader();
    commit();
    const { fakeLog: log } = fake;
    log.snapshot = { index: log.lastIndex, nextOffset: 2, state: log.snapshotSource!(2)! };
    expect(known((await leader(new FakeReplica({ log }))).partition)).toEqual([LOCAL]);
  });

  test.each(['queues', 'batches'])('are forgotten if the promotion commits while a restart reads the %s', async (part) => {
    const { fake } = await promotedLeader();
    fake.commitTo(3);
    const { fakeLog: log, entries } = fake;
    const read = log.readQueueEntries.bind(log);
    const scan = log.scanBatchHeaders.bind(log);
    const held = Promise.withResolvers<void>();
    if (part === 'queues') log.readQueueEntries = (index) => held.promise.then(() => read(index));
    else log.scanBatchHeaders = (offset, visit) => scan(offset, visit).then(() => held.promise);
    const follower = new FakeReplica({ log });
    const opening = leader(follower);
    await settled();
    for (const each of entries) follower.receive(1, each);
    follower.commitTo(follower.lastIndex);
    held.resolve();
    const { partition } = await opening;
    expect([known(partition), partition.state.queues?.mirror?.phase]).toEqual([[LOCAL], 'promoted']);
  });
});

describe('a transaction whose marker the source has deleted', () => {
  async function withOpenTransaction() {
    const made = await leader();
    made.log.begin(1, 'copying');
    made.log.append(from(COPIED, true));
    return made;
  }

  test('ends for readers once the batch that stands for its marker has committed', async () => {
    const { fake, partition, log } = await withOpenTransaction();
    log.restartAt(10);
    expect(partition.openTransactions()).toEqual([]);
    fake.commitTo(fake.lastIndex - 2);
    expect(partition.state.lastStableOffset).toBe(0);
    fake.commitTo(fake.lastIndex - 1);
    expect([partition.state.lastStableOffset, partition.state.producers?.transactions?.aborted.size]).toEqual([10, 0]);
  });

  test("is not ended by another producer's empty batch, or by records with the reserved id", async () => {
    const { partition, log } = await withOpenTransaction();
    const empty = emptyBatch(1, 2, 0, crc32c);
    stampProducer(empty, LOCAL, 0, 0, crc32c);
    log.append(empty);
    log.append(from(DELETED_MARKERS_PRODUCER_ID));
    expect(partition.openTransactions()).toHaveLength(1);
  });

  test('may be unknown to a mirror of the mirror', async () => {
    const { partition, log } = await leader();
    const empty = emptyBatch(0, 1, 0, crc32c);
    stampProducer(empty, DELETED_MARKERS_PRODUCER_ID, 0, -1, crc32c);
    log.append(empty);
    expect(partition.state.producers).toMatchObject({ nextOffset: 1, size: 0 });
  });
});

test('a delayed record needs a new hold unless a longer one is in the log, of this term and this time as a mirror', () => {
  const fake = new FakeReplica();
  const holds = new RetentionHolds(fake.replica);
  const isHeld = (deliverAtMs: number, generation?: number) => {
    const before = fake.lastIndex;
    holds.hold(deliverAtMs, 1_000, generation);
    return fake.lastIndex > before;
  };
  expect([isHeld(1_000), isHeld(5_000), isHeld(65_000), isHeld(65_001)]).toEqual([false, true, false, true]);
  expect([isHeld(5_000, 1), isHeld(5_000, 1)]).toEqual([true, false]);
  fake.become({ term: 2 });
  expect(isHeld(5_000, 1)).toBe(true);
});

describe("the assertions of a mirror's log", () => {
  test('refuse a copied batch that would get other offsets', async () => {
    const { log } = await leader();
    log.begin(1, 'copying');
    log.appendCopy(from(COPIED), 0);
    for (const baseOffset of [0, 2]) expect(() => log.appendCopy(from(COPIED), baseOffset)).toThrow('keeps its offsets');
    expect(log.endOffset).toBe(1);
  });

  test.each(['stopped', 'diverged', 'promoting'] as const)('keep a mirror that is %s from copying again', async (phase) => {
    const { log } = await leader();
    log.begin(1, 'sealed');
    log.update({ phase });
    expect(() => log.appendCopy(from(COPIED), 0)).toThrow('only a mirror that is copying');
    expect(() => log.fillTo(5)).toThrow('only a mirror that is copying');
    expect(() => log.update({ phase: 'copying' })).toThrow('only moves forward');
  });

  test('refuse to finish a promotion after a record has followed the last copied one', async () => {
    const { log } = await leader();
    log.begin(1, 'copying');
    log.update({ phase: 'promoting' });
    log.append(from(COPIED));
    expect(() => log.promote({}, 0)).toThrow('only one marker for each producer that it ends');
  });

  test('refuse a new generation before the previous one is promoted', async () => {
    const { log } = await leader();
    log.begin(1, 'copying');
    expect(() => log.begin(2, 'sealed')).toThrow('only after the previous one was promoted');
    log.promote({}, 0);
    log.begin(2, 'sealed');
    expect(log.state).toMatchObject({ generation: 2, phase: 'sealed' });
  });
});
