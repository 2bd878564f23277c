import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { must } from '../../src/base/assert.ts';
import type { Partition } from '../../src/broker/partition/partition.ts';
import { Partitions } from '../../src/broker/partition/partitions.ts';
import { EntryKind } from '../../src/entry/entry.ts';
import { readBatchHeader, splitBatches, storedCrc } from '../../src/record/batch.ts';
import { anyStep, readCommitted, type Seen, type Step, TransactionalLog, tableOf } from '../record/transactional-log.ts';
import { SimWorld } from './sim-world.ts';

const DELETE_RETENTION_MS = 500;
const compacted = {
  'cleanup.policy': 'compact',
  'segment.bytes': '800',
  'min.cleanable.dirty.ratio': '0.01',
  'delete.retention.ms': String(DELETE_RETENTION_MS),
};
const settings = { 'log.cleaner.backoff.ms': 100 };

afterEach(() => vi.restoreAllMocks());

/**
 * A compacted partition on three brokers, and an uncompacted copy of the same log. Batches go straight to the leader's log, so no
 * coordinator is involved.
 */
class Compacted {
  readonly uncleaned = new TransactionalLog();
  readonly #world: SimWorld;
  readonly #shown: () => readonly Partition[];

  constructor(world: SimWorld) {
    this.#world = world;
    const show = vi.spyOn(Partitions.prototype, 'show');
    this.#shown = () => show.mock.calls.map(([partition]) => partition);
  }

  get replicas(): Partition[] {
    const { cluster } = this.#world;
    const live = new Set(cluster.machines.flatMap(({ id, broker }) => (cluster.isUp(id) ? [...(broker?.replicas ?? [])] : [])));
    return this.#shown().filter(({ topic, replica }) => topic === 'profiles' && live.has(replica));
  }

  async write(steps: readonly Step[]): Promise<void> {
    for (const step of steps) {
      await this.#until(() => this.replicas.some(({ replica }) => replica.leadership.ready));
      const { replica } = must(
        this.replicas.find(({ replica }) => replica.leadership.ready),
        'one leads',
      );
      const payload = this.uncleaned.add(step).slice();
      const { recordCount } = readBatchHeader(payload);
      replica.propose({ kind: EntryKind.batch, payload, recordCount, payloadChecksum: storedCrc(payload) });
      await this.#until(() => replica.log.nextOffset === this.uncleaned.nextOffset);
    }
  }

  /** Reads each replica in large responses, and then all replicas in turn, one batch at a time. */
  async check(replicaCount = 3): Promise<void> {
    const { batches, aborted, lastStableOffset } = this.uncleaned;
    await this.#until(() => this.replicas.filter((each) => each.readableTo('read_committed') === lastStableOffset).length === replicaCount);
    const committed = readCommitted(batches, aborted).filter(({ offset }) => offset < lastStableOffset);
    const readers = [...this.replicas.map((replica) => this.#read([replica], 1 << 20)), this.#read(this.replicas, 1)];
    for (const seen of await this.#world.settle(Promise.all(readers))) {
      expect(seen).toEqual(committed.filter(({ offset }) => seen.some((record) => record.offset === offset)));
      expect(tableOf(seen)).toEqual(tableOf(committed));
    }
    // The reader above starts fresh in each segment, which would hide a missing marker near a segment's end.
    for (const replica of this.replicas) {
      const stored = new Set((await this.stored(replica)).map(({ baseOffset }) => baseOffset));
      expect(replica.abortedBetween(0, lastStableOffset).filter(({ lastOffset }) => !stored.has(lastOffset))).toEqual([]);
    }
  }

  async stored(replica: Partition) {
    const batches: Uint8Array[] = [];
    for (let offset = 0; offset < replica.highWatermark;) {
      const { chunks, nextOffset } = await this.#world.settle(replica.read(offset, 1 << 20, 'read_uncommitted'));
      batches.push(...chunks.flatMap(splitBatches));
      offset = nextOffset;
    }
    return batches.map((batch) => readBatchHeader(batch));
  }

  async #read(replicas: readonly Partition[], maxBytes: number): Promise<Seen[]> {
    const seen: Seen[] = [];
    for (let offset = 0, turn = 0; offset < this.uncleaned.lastStableOffset; turn++) {
      const replica = must(replicas[turn % replicas.length], 'a replica is up');
      const aborted = replica.abortedBetween(offset, replica.lastStableOffset);
      const { chunks, nextOffset } = await replica.read(offset, maxBytes, 'read_committed');
      seen.push(...readCommitted(chunks.flatMap(splitBatches), aborted));
      offset = nextOffset;
    }
    return seen;
  }

  async #until(isTrue: () => boolean): Promise<void> {
    expect(await this.#world.cluster.time.runUntil(isTrue, 30_000)).toBe(true);
  }
}

const plain = (count: number): Step[] => Array(count).fill({ producerId: undefined, writes: [{ key: 'filler', deletes: false }] });

test('compaction keeps every replica’s read_committed view across restarts and snapshots, and finally removes markers', async () => {
  await using world = await SimWorld.start({ settings });
  const log = new Compacted(world);
  const topic = await world.createTopic('profiles', compacted);
  const steps = await fc.sample(anyStep, { seed: 7, numRuns: 120, unbiased: true });
  const { time } = world.cluster;

  // An open transaction holds the cleaner back. Once it has aborted, its records replace nothing.
  const kept = [{ key: 'kept', deletes: false }];
  await log.write([{ producerId: undefined, writes: kept }, { producerId: 9, writes: kept }, ...steps.slice(0, 40)]);
  await time.run(300);
  expect(log.replicas.map((replica) => replica.log.cleanedTo)).toEqual([0, 0, 0]);
  await log.write([{ producerId: 9, outcome: 'abort' }]);
  await log.check();
  await time.run(3 * DELETE_RETENTION_MS);
  await log.check();

  // This cleaning removes markers, and the snapshots that a restart reads were written before it.
  await log.write(steps.slice(40, 80));
  await time.run(300);
  await world.restartAll();
  await log.check();

  const leader = await world.leaderOf(topic);
  const away = leader === 1 ? 2 : 1;
  world.cluster.kill(away);
  await log.write(steps.slice(80));
  await time.run(300);
  await log.check(2);
  await world.settle(world.cluster.start(away));
  await log.check();

  await log.write([1, 2, 3].map((producerId) => ({ producerId, outcome: 'abort' })));
  const end = log.uncleaned.nextOffset;
  await log.write(plain(25));
  expect(await time.runUntil(() => log.replicas.every((replica) => replica.log.tombstoneFloor >= end), 30_000)).toBe(true);
  await log.write(plain(25));
  await time.run(300);
  await log.check();
  for (const replica of log.replicas) {
    expect(replica.abortedBetween(0, end)).toEqual([]);
    // There are five keys, each with at most one commit marker.
    expect((await log.stored(replica)).filter(({ baseOffset }) => baseOffset < end).length).toBeLessThanOrEqual(10);
  }
  world.assertAllUp();
});

test('a restart drops aborted transactions that are still in the snapshot, since their markers may be gone', async () => {
  await using world = await SimWorld.start({ settings: { 'log.cleaner.backoff.ms': 2_000 } });
  const log = new Compacted(world);
  await world.createTopic('profiles', compacted);
  const write = (producerId: number): Step => ({ producerId, writes: [{ key: `of ${producerId}`, deletes: false }] });
  await log.write([write(1), { producerId: 1, outcome: 'abort' }, write(1), { producerId: 1, outcome: 'commit' }]);
  // All segments are closed before the first cleaning. The open transaction holds some of them back for the second.
  await log.write([...plain(12), write(2), ...plain(25)]);
  expect(log.replicas.map((replica) => replica.log.cleanedTo)).toEqual([0, 0, 0]);
  expect(await world.cluster.time.runUntil(() => log.replicas.every((replica) => replica.log.tombstoneFloor > 1), 30_000)).toBe(true);
  await log.write([{ producerId: 2, outcome: 'commit' }]);
  await world.cluster.time.run(3_000);
  for (const replica of log.replicas) expect((await log.stored(replica))[0]?.baseOffset).toBe(2);
  await world.restartAll();
  await log.check();
});
