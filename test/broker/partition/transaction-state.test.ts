/** Checks that a replica's transaction state depends only on its log, whatever was truncated and wherever the snapshot was taken. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { AbortedTransaction } from '../../../src/broker/partition/aborted-index.ts';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { ProducerState } from '../../../src/broker/partition/producer-state.ts';
import { RECENT_PRODUCERS } from '../../../src/broker/partition/producer-table.ts';
import { MIN_MARKER_EXPIRATION_MS } from '../../../src/broker/partition/transaction-state.ts';
import { EntryKind } from '../../../src/entry/entry.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { stampBatch } from '../../../src/record/batch.ts';
import { MarkerBuilder } from '../../../src/record/marker.ts';
import { batch, openPartition } from '../batches.ts';
import { FakeReplica } from '../fake-replica.ts';
import { ManualEnvironment } from '../manual-environment.ts';

const PRODUCERS = [1, 2, 3];
const producerId = fc.constantFrom(...PRODUCERS);
const step = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('records'), producerId }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('commit', 'abort'), producerId, raisesEpoch: fc.boolean() }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('replicate'), count: fc.nat(4) }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constantFrom('plain', 'truncate', 'start', 'snapshot', 'restart'), count: fc.nat(4) }) },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** A log entry. Each entry takes one offset, so its index is its offset. */
interface Logged {
  readonly kind: 'plain' | 'records' | 'commit' | 'abort';
  readonly producerId: number;
  readonly epoch: number;
}

const isMarker = ({ kind }: Logged) => kind === 'commit' || kind === 'abort';

/** The reference model, which reads a log from its beginning. */
function transactionsOf(log: readonly Logged[]) {
  const open = new Map<number, { producerId: number; epoch: number; firstOffset: number }>();
  const aborted: AbortedTransaction[] = [];
  for (const [offset, { kind, producerId, epoch }] of log.entries()) {
    const firstOffset = open.get(producerId)?.firstOffset;
    if (kind === 'records' && firstOffset === undefined) open.set(producerId, { producerId, epoch, firstOffset: offset });
    if (kind === 'abort' && firstOffset !== undefined) aborted.push({ producerId, firstOffset, lastOffset: offset });
    if (kind === 'abort' || kind === 'commit') open.delete(producerId);
  }
  return { open: [...open.values()], aborted: aborted.sort((a, b) => a.firstOffset - b.firstOffset) };
}

class Follower {
  readonly log: Logged[] = [];
  readonly environment = new ManualEnvironment();
  readonly markers = new MarkerBuilder(crc32c);
  fake = new FakeReplica();
  partition!: Partition;

  async open(): Promise<void> {
    const uncommitted = this.fake.entries;
    this.fake = new FakeReplica({ log: this.fake.fakeLog });
    this.fake.become({ role: 'follower' });
    this.partition = await openPartition(this.fake, this.environment);
    for (const entry of uncommitted) this.fake.receive(1, entry);
  }

  async take(step: Step): Promise<void> {
    const { fake, log } = this;
    const { fakeLog } = fake;
    if ('producerId' in step) {
      const { kind, producerId } = step;
      const epoch =
        (log.findLast((one) => one.producerId === producerId)?.epoch ?? 0) + ('raisesEpoch' in step && step.raisesEpoch ? 1 : 0);
      const payload =
        kind === 'records'
          ? batch(1, { producer: [producerId, epoch, 0], isTransactional: true })
          : this.markers.build({ producerId, epoch, serial: log.length, outcome: kind }, 0);
      this.append({ kind, producerId, epoch }, payload);
    } else if (step.kind === 'plain') this.append({ kind: 'plain', producerId: -1, epoch: -1 }, batch(1));
    else if (step.kind === 'replicate') fake.commitTo(fake.commitIndex + step.count);
    else if (step.kind === 'truncate') {
      log.length = Math.max(fake.commitIndex, log.length - step.count);
      fake.truncateTo(log.length);
    } else if (step.kind === 'start') fakeLog.logStartOffset = Math.min(fake.commitIndex, fakeLog.logStartOffset + step.count);
    else if (step.kind === 'restart') await this.open();
    else fakeLog.snapshot = { nextOffset: fakeLog.nextOffset, state: fakeLog.snapshotSource!(fakeLog.nextOffset)! };
  }

  append(logged: Logged, payload: Uint8Array): void {
    stampBatch(payload, this.log.length, 1);
    this.log.push(logged);
    this.fake.receive(1, { kind: EntryKind.batch, payload, recordCount: 1, payloadChecksum: 0 });
  }

  async check(): Promise<void> {
    const { log, partition } = this;
    const { logStartOffset: start, highWatermark } = partition;
    const committed = transactionsOf(log.slice(0, highWatermark));
    const stable = Math.max(start, committed.open[0]?.firstOffset ?? highWatermark);
    const producers = partition.state.producers!;
    const read = await partition.read(start, 200, 'read_committed');
    const aborted = committed.aborted.filter(({ lastOffset }) => lastOffset >= start && start < highWatermark);
    const isRead = ({ producerId, firstOffset, lastOffset }: AbortedTransaction) =>
      log.slice(Math.max(start, firstOffset), Math.min(read.nextOffset, lastOffset + 1)).some((one) => one.producerId === producerId);
    expect({
      stable: partition.lastStableOffset,
      open: partition.openTransactions(),
      aborted: partition.abortedBetween(start, highWatermark),
      read: [read.nextOffset <= stable, read.aborted ?? []],
      serials: PRODUCERS.map((id) => producers.transactions?.lastMarkerOf(id)?.serial ?? -1),
      epochs: PRODUCERS.map((id) => producers.epochOf(id)),
      version: producers.encode(highWatermark)[0],
    }).toEqual({
      stable,
      open: transactionsOf(log).open.map((open) => ({ ...open, ageMs: 0 })),
      aborted,
      read: [true, aborted.filter(isRead)],
      serials: PRODUCERS.map((id) => log.findLastIndex((one) => one.producerId === id && isMarker(one))),
      epochs: PRODUCERS.map((id) => log.findLast((one) => one.producerId === id)?.epoch ?? -1),
      version: log.slice(0, highWatermark).every(({ kind }) => kind === 'plain') ? 1 : 2,
    });
  }
}

it('matches a scan of the whole log, and its last stable offset never decreases (B30, B34)', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 60 }), async (steps) => {
      const follower = new Follower();
      await follower.open();
      for (const step of steps) {
        const before = follower.partition.lastStableOffset;
        await follower.take(step);
        await follower.check();
        expect(follower.partition.lastStableOffset).toBeGreaterThanOrEqual(before);
      }
    }),
    { numRuns: 25 },
  );
});

it('a marker outlives late requests, and nothing expires of a producer with an open transaction', () => {
  let state = new ProducerState(0);
  const append = (producerId: number, isTransactional: boolean) => {
    const baseOffset = state.nextOffset;
    state.append(
      { producerId, epoch: 0, firstSequence: 0, lastSequence: 0, baseOffset, nextOffset: baseOffset + 1, index: 0 },
      isTransactional,
    );
  };
  const end = (producerId: number) => state.appendMarker({ producerId, epoch: 0, serial: 1, outcome: 'commit' }, state.nextOffset + 1);
  const crowd = (firstId: number) => {
    for (let producerId = firstId; producerId < firstId + 2 * RECENT_PRODUCERS; producerId++) {
      append(producerId, false);
      end(producerId);
      state.committed(state.nextOffset);
    }
  };
  const known = () => [0, 1].map((id) => [state.batchesOf(id), state.transactions?.lastMarkerOf(id)?.serial]);
  end(0);
  crowd(1);
  append(0, true);
  crowd(100_000);
  state.expire(0, 1_000);
  state = ProducerState.decode(state.encode(state.nextOffset), state.nextOffset);
  state.expire(1_000, 1_000);
  expect(known()).toEqual([
    [1, 1],
    [0, 1],
  ]);
  state.expire(MIN_MARKER_EXPIRATION_MS, 1_000);
  expect(known()).toEqual([
    [1, 1],
    [0, undefined],
  ]);
});
