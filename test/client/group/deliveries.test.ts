/** Tests pending records: their limit, the effect of an acknowledgement, and redelivery. */
import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import { FetchBuffer } from '../../../src/client/consumer/fetch-buffer.ts';
import type { FetchStream } from '../../../src/client/consumer/fetch-stream.ts';
import type { Fetcher } from '../../../src/client/consumer/fetcher.ts';
import { AssignedPartition } from '../../../src/client/group/assigned-partition.ts';
import { Deliveries, MAX_UNACKNOWLEDGED, UNACKNOWLEDGED_MS } from '../../../src/client/group/deliveries.ts';
import { Counts } from '../../../src/client/telemetry/statistics.ts';
import { defineTopic } from '../../../src/client/topics/topic.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { stampBatch } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { VirtualEnvironment, VirtualTime } from '../../../src/testing/world/virtual-environment.ts';
import { decoderWith } from '../consumer/decoder.ts';

let time: VirtualTime;
let buffer: FetchBuffer;
let partition: AssignedPartition;
let deliveries: Deliveries;
let wakes: number;
const stream = { consumed() {} } as unknown as FetchStream;

function begin(offset = 0, done: { first: number; last: number }[] = []): void {
  time = new VirtualTime();
  wakes = 0;
  buffer = new FetchBuffer(decoderWith({}), new Counts());
  const fetcher = {
    buffer,
    closed: false,
    wake: () => void wakes++,
    moveTo(moved: AssignedPartition, to: number) {
      moved.moveTo(to);
      buffer.prune();
    },
  } as unknown as Fetcher;
  const topic = { name: 't', topicId: new Uint8Array(16), id: '' };
  partition = new AssignedPartition(topic, 0, 1, defineTopic('t'), () => deliveries.acknowledged());
  partition.begin(offset, done);
  deliveries = new Deliveries(new VirtualEnvironment(time, new SeededRandom(1)), fetcher, () => [partition]);
}
beforeEach(() => begin());

/** Supplies the records from the fetch offset up to `to`, in batches of this size. */
function fetched(to: number, size = 10): void {
  while (partition.fetchOffset < to) {
    const builder = new BatchBuilder({ crc32c });
    const from = partition.fetchOffset;
    partition.fetchOffset = Math.min(to, from + size);
    for (let offset = from; offset < partition.fetchOffset; offset++) builder.append(null, null, [], 0);
    const bytes = builder.build();
    stampBatch(bytes, from, 1);
    buffer.add(partition, bytes, partition.fetchOffset, stream);
  }
}
const offsets = (count: number) => Array.from({ length: count }, () => deliveries.nextRecord()?.offset);

describe('pending records', () => {
  it('are limited, and each acknowledgement makes room for one more and wakes the reader', () => {
    fetched(MAX_UNACKNOWLEDGED + 5, 1_000);
    const records = Array.from({ length: MAX_UNACKNOWLEDGED }, () => deliveries.nextRecord());
    expect([records.at(-1)?.offset, deliveries.nextRecord(), wakes]).toEqual([MAX_UNACKNOWLEDGED - 1, undefined, 0]);
    records[7]?.ack();
    records[7]?.ack();
    expect(wakes).toBe(1);
    expect(offsets(2)).toEqual([MAX_UNACKNOWLEDGED, undefined]);
    // A run still gets records, because it has its own limits.
    expect(deliveries.next()?.offset).toBe(MAX_UNACKNOWLEDGED + 1);
  });

  it('cause an error after a full minute at the limit without an acknowledgement', async () => {
    fetched(MAX_UNACKNOWLEDGED + 5, 1_000);
    const records = Array.from({ length: MAX_UNACKNOWLEDGED }, () => deliveries.nextRecord());
    expect(deliveries.nextRecord()).toBeUndefined();
    await time.run(UNACKNOWLEDGED_MS - 1);
    records[0]?.ack();
    expect(offsets(2)).toEqual([MAX_UNACKNOWLEDGED, undefined]);
    const before = wakes;
    await time.run(UNACKNOWLEDGED_MS - 1);
    expect([offsets(1), wakes]).toEqual([[undefined], before]);
    await time.run(1);
    expect(wakes).toBe(before + 1);
    expect(() => deliveries.nextRecord()).toThrow(
      `${MAX_UNACKNOWLEDGED} records are pending, and none was acknowledged for 60 s. Call ack() on each record when it is done, raise maxUnacknowledged, or remove ack: 'manual'.`,
    );
  });

  it('leave no timer after close', () => {
    fetched(MAX_UNACKNOWLEDGED + 5, 1_000);
    for (let at = 0; at <= MAX_UNACKNOWLEDGED; at++) deliveries.nextRecord();
    deliveries.close();
    expect(time.nextEventMs).toBe(Number.POSITIVE_INFINITY);
  });
});

describe('a batch', () => {
  it('is acknowledged as a whole, and skipped if all its records were committed as done', () => {
    begin(5, [
      { first: 10, last: 19 },
      { first: 22, last: 24 },
    ]);
    fetched(10, 5);
    fetched(40);
    const batch = deliveries.nextBatch();
    expect([batch?.topic, batch?.partition, batch?.header.recordCount, batch?.records.length, batch?.bytes.length]).toEqual([
      't',
      0,
      5,
      5,
      expect.any(Number),
    ]);
    expect(deliveries.nextBatch()?.records[0]?.offset).toBe(20);
    expect(partition.committable).toBe(5);
    batch?.ack();
    expect(partition.committable).toBe(20);
  });
});

it('takeBack() redelivers only unacknowledged records, and ignores acknowledgements of the old deliveries', () => {
  fetched(20);
  const records = Array.from({ length: 6 }, () => deliveries.nextRecord());
  for (const at of [0, 1, 3]) records[at]?.ack();
  deliveries.takeBack();
  expect([partition.position, partition.committable]).toEqual([2, 2]);
  records[2]?.ack();
  expect(partition.committable).toBe(2);
  fetched(20);
  expect(offsets(4)).toEqual([2, 4, 5, 6]);
  partition.owned = false;
  deliveries.takeBack();
  expect(partition.position).toBe(7);
});

it('each record is finished once and never committed early, for any order of reads, acks and redeliveries', async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('take' as const), count: fc.integer({ min: 1, max: 6 }) }),
    fc.record({ kind: fc.constant('ack' as const), at: fc.nat(10) }),
    fc.record({ kind: fc.constant('back' as const), at: fc.constant(0) }),
    fc.record({ kind: fc.constant('restart' as const), at: fc.constant(0) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 50 }), (steps) => {
      begin();
      const done = new Set<number>();
      let inHand: ReturnType<Deliveries['nextRecord']>[] = [];
      const take = () => {
        fetched(40);
        const record = deliveries.nextRecord();
        if (record === undefined) return false;
        expect(done.has(record.offset)).toBe(false);
        inHand.push(record);
        return true;
      };
      const ack = (at: number) => {
        const [record] = inHand.splice(at % Math.max(1, inHand.length), 1);
        if (record === undefined) return;
        record.ack();
        done.add(record.offset);
      };
      for (const each of steps) {
        if (each.kind === 'take') for (let count = each.count; count > 0; count--) take();
        else if (each.kind === 'ack') ack(each.at);
        else {
          inHand = [];
          const { offset, done: beyond } = partition.redelivery;
          if (each.kind === 'back') deliveries.takeBack();
          else begin(offset, [...beyond]);
        }
        for (let offset = 0; offset < partition.committable; offset++) expect(done.has(offset)).toBe(true);
      }
      while (take() || inHand.length > 0) ack(0);
      expect([done.size, partition.committable]).toEqual([40, 40]);
    }),
    { numRuns: 40 },
  );
});

describe('a partition with pending records', () => {
  it('is idle when the only pending records are postponed', async () => {
    fetched(3);
    await partition.idle();
    const first = deliveries.nextRecord();
    const second = deliveries.nextRecord();
    let isIdle = false;
    void partition.idle().then(() => {
      isIdle = true;
    });
    first?.ack();
    await Promise.resolve();
    expect(isIdle).toBe(false);
    second?.postpone();
    await Promise.resolve();
    expect([isIdle, second?.offset]).toEqual([true, 1]);
    await partition.idle();
  });

  it('has no pending records after a seek', async () => {
    fetched(3);
    deliveries.nextRecord();
    const idle = partition.idle();
    partition.moveTo(2);
    await idle;
    expect(partition.acknowledgements.count).toBe(0);
  });

  it('aborts its workers when it is lost', () => {
    const worker = new AbortController();
    partition.workers.add(worker);
    partition.lose();
    expect([worker.signal.aborted, partition.owned, partition.isGone]).toEqual([true, false, true]);
  });
});
