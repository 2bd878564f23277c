import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BATCHES_PER_PRODUCER, type ProducerBatch, ProducerState } from '../../../src/broker/partition/producer-state.ts';
import { RECENT_PRODUCERS } from '../../../src/broker/partition/producer-table.ts';
import { sequenceAfter } from '../../../src/broker/partition/sequences.ts';
import { codeOf } from '../../refusal.ts';

/** A log of batches from several producers, with the producer state that follows it. */
class Log {
  state = new ProducerState(0);
  batches: ProducerBatch[] = [];
  committed = 0;

  get end(): number {
    return this.batches.at(-1)?.nextOffset ?? 0;
  }

  send(producerId: number, epoch: number, firstSequence: number, count: number, joinsInTerm?: number): number {
    const original = this.state.check(producerId, epoch, firstSequence, count, joinsInTerm);
    if (original !== undefined) return original.baseOffset;
    const batch = {
      producerId,
      epoch,
      firstSequence,
      lastSequence: sequenceAfter(firstSequence, count - 1),
      baseOffset: this.end,
      nextOffset: this.end + count,
      index: this.batches.length + 1,
    };
    this.batches.push(batch);
    this.state.append(batch);
    return batch.baseOffset;
  }

  /** Each producer commits one batch. */
  crowd(firstId: number, count: number): void {
    for (let id = firstId; id < firstId + count; id++) {
      this.send(id, 0, 0, 1);
      this.committed = this.end;
      this.state.committed(this.end);
    }
  }

  restart(): void {
    this.state = ProducerState.decode(this.state.encode(this.end), this.end);
  }

  commit(count: number): void {
    const uncommitted = this.batches.filter((batch) => batch.nextOffset > this.committed);
    this.committed = uncommitted[Math.min(count, uncommitted.length) - 1]?.nextOffset ?? this.committed;
    this.state.committed(this.committed);
  }

  truncate(count: number): void {
    const kept = this.batches.filter((batch) => batch.nextOffset <= this.committed);
    const uncommitted = this.batches.filter((batch) => batch.nextOffset > this.committed);
    this.batches = [...kept, ...uncommitted.slice(0, Math.max(0, uncommitted.length - count))];
    this.state.truncate(this.end);
  }

  last(producerId: number): ProducerBatch | undefined {
    return this.batches.findLast((batch) => batch.producerId === producerId);
  }
}

describe('ProducerState', () => {
  it('answers duplicates of the last five batches with their offset, and older ones with DUPLICATE_SEQUENCE_NUMBER', () => {
    const log = new Log();
    for (let i = 0; i < 8; i++) {
      log.send(1, 0, i * 10, 10);
      log.commit(1);
    }
    // Kafka's producers have this many batches in flight.
    expect(BATCHES_PER_PRODUCER).toBe(5);
    for (let i = 3; i < 8; i++) expect(log.send(1, 0, i * 10, 10)).toBe(i * 10);
    expect(codeOf(() => log.send(1, 0, 0, 10))).toBe('DUPLICATE_SEQUENCE_NUMBER');
    expect(log.end).toBe(80);
  });

  it('refuses gaps, partial duplicates, and unknown producers that do not start at 0', () => {
    const log = new Log();
    log.send(1, 0, 0, 10);
    expect(codeOf(() => log.send(1, 0, 11, 1))).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(codeOf(() => log.send(1, 0, 5, 10))).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(codeOf(() => log.send(2, 0, 3, 1))).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER');
  });

  it('fences older epochs and begins a new one at 0', () => {
    const log = new Log();
    log.send(1, 3, 0, 10);
    expect(codeOf(() => log.send(1, 2, 10, 1))).toBe('INVALID_PRODUCER_EPOCH');
    expect(codeOf(() => log.send(1, 4, 10, 1))).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(log.send(1, 4, 0, 1)).toBe(10);
    expect(codeOf(() => log.send(1, 3, 10, 1))).toBe('INVALID_PRODUCER_EPOCH');
  });

  it('brings an older epoch back when the newer one is truncated', () => {
    const log = new Log();
    log.send(1, 3, 0, 10);
    log.commit(1);
    log.send(1, 4, 0, 1);
    log.truncate(1);
    expect(log.send(1, 3, 10, 1)).toBe(10);
  });

  it('wraps sequences to 0 after 2^31 - 1', () => {
    const log = new Log();
    const state = ProducerState.decode(snapshotOf(2 ** 31 - 3), 10);
    expect(state.check(1, 0, 2 ** 31 - 2, 4)).toBeUndefined();
    state.append({ producerId: 1, epoch: 0, firstSequence: 2 ** 31 - 2, lastSequence: 1, baseOffset: 10, nextOffset: 14, index: 1 });
    expect(state.check(1, 0, 2, 1)).toBeUndefined();
    expect(state.check(1, 0, 2 ** 31 - 2, 4)?.baseOffset).toBe(10);
    expect(codeOf(() => state.check(1, 0, 3, 1))).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(log.end).toBe(0);
  });

  it('keeps all uncommitted batches and five committed ones', () => {
    const log = new Log();
    for (let i = 0; i < 1000; i++) log.send(1, 0, i, 1);
    expect(log.state.batchesOf(1)).toBe(1000);
    log.commit(990);
    log.send(1, 0, 1000, 1);
    expect(log.state.batchesOf(1)).toBe(11 + BATCHES_PER_PRODUCER);
  });

  it('refuses a snapshot of another version', () => {
    expect(codeOf(() => ProducerState.decode(Uint8Array.of(9, 0, 0, 0, 0), 0))).toBe('STORAGE_ERROR');
    expect(codeOf(() => ProducerState.decode(new Uint8Array(), 0))).toBe('STORAGE_ERROR');
  });

  const step = fc.oneof(
    {
      weight: 6,
      arbitrary: fc.record({ kind: fc.constant('send' as const), producerId: fc.nat(2), count: fc.integer({ min: 1, max: 4 }) }),
    },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('bump' as const), producerId: fc.nat(2), count: fc.constant(1) }) },
    {
      weight: 2,
      arbitrary: fc.record({ kind: fc.constant('commit' as const), producerId: fc.constant(0), count: fc.integer({ min: 1, max: 6 }) }),
    },
    {
      weight: 2,
      arbitrary: fc.record({ kind: fc.constant('truncate' as const), producerId: fc.constant(0), count: fc.integer({ min: 1, max: 9 }) }),
    },
  );

  it('depends only on the remaining log, whatever was truncated', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
        const log = new Log();
        for (const { kind, producerId, count } of steps) {
          const last = log.last(producerId);
          if (kind === 'send') log.send(producerId, last?.epoch ?? 0, last === undefined ? 0 : sequenceAfter(last.lastSequence, 1), count);
          else if (kind === 'bump') log.send(producerId, (last?.epoch ?? 0) + 1, 0, count);
          else if (kind === 'commit') log.commit(count);
          else log.truncate(count);
          expectLikeFresh(log);
        }
      }),
      { numRuns: 200 },
    );
  });

  it('is restored from a snapshot at any committed offset and the batches after it', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), fc.nat(), (steps, at) => {
        const log = new Log();
        for (const { kind, producerId, count } of steps) {
          const last = log.last(producerId);
          if (kind === 'send') log.send(producerId, last?.epoch ?? 0, last === undefined ? 0 : sequenceAfter(last.lastSequence, 1), count);
          else if (kind === 'commit') log.commit(count);
        }
        const committed = log.batches.filter((batch) => batch.nextOffset <= log.committed);
        const cut = committed.length === 0 ? 0 : (committed[at % committed.length]?.nextOffset ?? 0);
        const restored = ProducerState.decode(log.state.encode(cut), cut);
        for (const batch of log.batches) restored.append(batch);
        expectKnown(log, restored);
      }),
      { numRuns: 200 },
    );
  });

  it('leaves batches above the offset out of its snapshot, since they may still be truncated', () => {
    const log = new Log();
    log.send(1, 0, 0, 2);
    log.commit(1);
    log.send(1, 0, 2, 2);
    log.send(2, 0, 0, 1);
    const restored = ProducerState.decode(log.state.encode(2), 2);
    expect(restored.batchesOf(1)).toBe(1);
    expect(restored.batchesOf(2)).toBe(0);
    expect(restored.check(1, 0, 2, 2)).toBeUndefined();
    expect(restored.check(2, 0, 0, 1)).toBeUndefined();
  });
});

/** Returns a snapshot at offset 10, with one producer that has the given last sequence. */
function snapshotOf(lastSequence: number): Uint8Array {
  const state = new ProducerState(0);
  state.append({ producerId: 1, epoch: 0, firstSequence: lastSequence, lastSequence, baseOffset: 9, nextOffset: 10, index: 1 });
  return state.encode(10);
}

function expectLikeFresh(log: Log): void {
  expectKnown(log, log.state);
  expect(log.state.nextOffset).toBe(log.end);
}

/** Checks that every producer's next sequence is right, and that its last five batches of the epoch are known. */
function expectKnown(log: Log, state: ProducerState): void {
  for (const producerId of [0, 1, 2]) {
    const all = log.batches.filter((batch) => batch.producerId === producerId);
    const last = all.at(-1);
    if (last === undefined) {
      expect(state.check(producerId, 0, 0, 1)).toBeUndefined();
      continue;
    }
    expect(state.check(producerId, last.epoch, sequenceAfter(last.lastSequence, 1), 1)).toBeUndefined();
    for (const batch of all.slice(-BATCHES_PER_PRODUCER)) {
      if (batch.epoch !== last.epoch) continue;
      const count = batch.nextOffset - batch.baseOffset;
      expect(state.check(producerId, batch.epoch, batch.firstSequence, count)).toMatchObject({ baseOffset: batch.baseOffset });
    }
  }
}

describe('a partition with many producers', () => {
  const DAY_MS = 86_400_000;

  it('recognises a duplicate from each of them, also after a restart', () => {
    const log = new Log();
    log.crowd(0, 20_000);
    for (const next of [1, 2]) {
      expect([0, 1, 9_999, 19_999].map((id) => log.send(id, 0, 0, 1))).toEqual([0, 1, 9_999, 19_999]);
      expect(log.send(5, 0, next, 1)).toBe(log.end - 1);
      expect([log.state.size, new Set(Array.from(log.state.lastBatches(), ({ producerId }) => producerId)).size]).toEqual([20_000, 20_000]);
      log.restart();
    }
  });

  it('can undo the uncommitted batches of any of them', () => {
    const log = new Log();
    log.crowd(0, 2 * RECENT_PRODUCERS);
    for (let id = 0; id < 2 * RECENT_PRODUCERS; id++) log.send(id, 0, 1, 1);
    log.state.truncate(log.committed);
    expect(Array.from(log.state.lastBatches()).filter(({ lastSequence }) => lastSequence === 0)).toHaveLength(2 * RECENT_PRODUCERS);
  });

  it('makes a duplicate wait for an entry that is at least as new as the original', () => {
    const log = new Log();
    log.crowd(0, RECENT_PRODUCERS + 10);
    expect(log.state.check(4, 0, 0, 1)?.index).toBeGreaterThanOrEqual(5);
  });

  it('forgets a producer only when it has expired, and a restart does not reset that time', () => {
    const log = new Log();
    const remembered = () => [0, 1, 500].filter((id) => log.state.batchesOf(id) > 0);
    log.crowd(0, RECENT_PRODUCERS + 100);
    log.state.expire(DAY_MS, DAY_MS);
    log.send(1, 0, 1, 1);
    log.crowd(100_000, 2 * RECENT_PRODUCERS);
    log.state.expire(1.5 * DAY_MS, DAY_MS);
    log.restart();
    log.state.expire(2 * DAY_MS - 1, DAY_MS);
    expect(remembered()).toEqual([0, 1, 500]);
    log.state.expire(2 * DAY_MS, DAY_MS);
    expect(remembered()).toEqual([1, 500]);
    log.state.expire(2.5 * DAY_MS, DAY_MS);
    expect([remembered(), log.state.size]).toEqual([[], RECENT_PRODUCERS]);
  });

  it('refuses a new one at its limit, and goes on with the others', () => {
    const log = new Log();
    log.state = new ProducerState(0, undefined, 3);
    log.crowd(0, 3);
    expect(codeOf(() => log.send(3, 0, 0, 1))).toBe('THROTTLING_QUOTA_EXCEEDED');
    expect([log.send(0, 0, 1, 1), log.send(1, 1, 0, 1)]).toEqual([3, 4]);
  });
});

describe('a Kafka producer that the partition does not know', () => {
  const AGAIN = 'NOT_ENOUGH_REPLICAS';
  const GAP = 'OUT_OF_ORDER_SEQUENCE_NUMBER';
  /** Sends batches of ten records, and returns the offset or the error code of each. */
  const sent = (log: Log, term: number | undefined, ...sequences: number[]) =>
    sequences.map((sequence) => {
      try {
        return log.send(1, 0, sequence, 10, term);
      } catch (error) {
        return (error as { code: string }).code;
      }
    });

  it('continues its sequence when it retries', () => {
    expect(sent(new Log(), 1, 50, 60, 50, 60, 50)).toEqual([AGAIN, AGAIN, 0, 10, 0]);
  });

  it.each([0, 50])('keeps its order if its first batch, with sequence %i, was lost on the way', (first) => {
    expect(sent(new Log(), 1, first + 10, first, first + 10, first, first + 10).slice(-2)).toEqual([0, 10]);
  });

  it('cannot pass an earlier batch that this leader has seen', () => {
    const log = new Log();
    expect(sent(log, 1, 50, 60, 60)).toEqual([AGAIN, AGAIN, AGAIN]);
    // The first batch passes this check, and is then refused for another reason.
    log.state.check(1, 0, 50, 10, 1);
    expect(sent(log, 1, 60, 60)).toEqual([GAP, GAP]);
  });

  it('starts over in each term, because its first batch may be lost in each election', () => {
    const log = new Log();
    expect([1, 2, 3].flatMap((term) => sent(log, term, 10))).toEqual([AGAIN, AGAIN, AGAIN]);
  });

  it('is never told that a batch from before its first one is stored', () => {
    const log = new Log();
    sent(log, 1, 50);
    for (let sequence = 50; sequence < 150; sequence += 10) {
      sent(log, 1, sequence);
      log.commit(1);
    }
    for (const _ of ['as it is', 'from a snapshot']) {
      expect(sent(log, 1, 40, 50)).toEqual([GAP, 'DUPLICATE_SEQUENCE_NUMBER']);
      log.restart();
    }
  });

  it('is the only kind that may begin after sequence 0', () => {
    expect(sent(new Log(), undefined, 50, 50)).toEqual([GAP, GAP]);
  });
});
