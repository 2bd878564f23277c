/** Tests the buffer of fetched records. It delivers each record once and in order, and returns its credit. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import { FetchBuffer } from '../../../src/client/consumer/fetch-buffer.ts';
import type { FetchStream } from '../../../src/client/consumer/fetch-stream.ts';
import { FetchedPartition } from '../../../src/client/consumer/fetched-partition.ts';
import { Counts } from '../../../src/client/telemetry/statistics.ts';
import type { AbortedTransaction } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { BatchAttribute, BatchField, stampBatch } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { decoderWith } from './decoder.ts';

interface Kind {
  readonly producerId?: number;
  readonly isTransactional?: boolean;
  readonly isControl?: boolean;
}

/** Returns a batch in which each record's value is its offset. */
function batch(from: number, count: number, { producerId = -1, isTransactional = false, isControl = false }: Kind = {}): Uint8Array {
  const builder = new BatchBuilder({ crc32c, isTransactional });
  for (let offset = from; offset < from + count; offset++) builder.append(null, new TextEncoder().encode(`${offset}`), [], 1_000 + offset);
  builder.setProducer(producerId, 0, 0);
  const bytes = builder.build();
  if (isControl) {
    bytes[BatchField.attributes + 1] = BatchAttribute.control | BatchAttribute.transactional;
    new DataView(bytes.buffer, bytes.byteOffset).setUint32(BatchField.crc, crc32c(bytes.subarray(BatchField.attributes)));
  }
  stampBatch(bytes, from, 1);
  return bytes;
}
const joined = (...parts: readonly Uint8Array[]) => new Uint8Array(Buffer.concat(parts));

let buffer: FetchBuffer;
let counts: Counts;
let credit: number;
const stream = {
  consumed(bytes: number) {
    credit += bytes;
  },
} as FetchStream;

beforeEach(() => {
  counts = new Counts();
  credit = 0;
  buffer = new FetchBuffer(decoderWith({}), counts);
});

function partitionAt(position: number, number = 0): FetchedPartition {
  const partition = new FetchedPartition({ name: 't', topicId: new Uint8Array(16), id: '' }, number, number + 1);
  partition.moveTo(position);
  return partition;
}
const add = (partition: FetchedPartition, bytes: Uint8Array, nextOffset: number, aborted: AbortedTransaction[] = []) =>
  buffer.add(partition, bytes, nextOffset, stream, aborted);
const next = () => buffer.nextRecord((_partition, { offset }) => offset);
function rest(): number[] {
  const offsets: number[] = [];
  for (let offset = next(); offset !== undefined; offset = next()) offsets.push(offset);
  return offsets;
}

it('delivers records from the position, counts them, and returns their credit after the last one', () => {
  const partition = partitionAt(2);
  const bytes = joined(batch(0, 2), batch(2, 3), batch(5, 1));
  add(partition, bytes, 6);
  expect([next(), partition.position, credit]).toEqual([2, 3, 0]);
  expect([next(), next(), next(), credit]).toEqual([3, 4, 5, 0]);
  expect([next(), credit, partition.position, counts.receivedRecords]).toEqual([undefined, bytes.length, 6, 4]);
});

it('keeps no delivered bytes, although a slow reader never empties it', async () => {
  const partition = partitionAt(0);
  const chunks = Array.from({ length: 200 }, (_, offset) => {
    const bytes = batch(offset, 1);
    add(partition, bytes, offset + 1);
    if (offset >= 3) expect(next()).toBe(offset - 3);
    return new WeakRef(bytes);
  });
  await new Promise((resolve) => setImmediate(resolve));
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  expect(chunks.filter((chunk) => chunk.deref() !== undefined).length).toBeLessThan(10);
  expect(rest()).toEqual([197, 198, 199]);
});

it('an empty response advances the position past removed records, after the records buffered before it', () => {
  const one = partitionAt(0);
  const two = partitionAt(0, 1);
  add(one, new Uint8Array(), 7);
  expect(one.position).toBe(7);
  add(two, batch(0, 1), 4);
  add(one, new Uint8Array(), 9);
  expect([one.position, two.position]).toEqual([7, 0]);
  expect(rest()).toEqual([0]);
  expect([one.position, two.position]).toEqual([9, 4]);
});

describe('an empty response that arrives while records are buffered', () => {
  it('skips none of them, whether they are read singly or as batches', () => {
    for (const isWhole of [false, true]) {
      const partition = partitionAt(0);
      add(partition, joined(batch(0, 1), batch(1, 2), batch(3, 1)), 4);
      const read = () => (isWhole ? buffer.nextBatch()?.header.baseOffset : next());
      expect(read()).toBe(0);
      add(partition, new Uint8Array(), 9);
      expect(partition.position).toBe(1);
      expect([read(), isWhole ? 2 : read(), read()]).toEqual([1, 2, 3]);
      expect([read(), partition.position]).toEqual([undefined, 9]);
    }
  });

  it('does not move the position after a seek', () => {
    const partition = partitionAt(0);
    add(partition, batch(0, 2), 2);
    next();
    add(partition, new Uint8Array(), 9);
    partition.moveTo(1);
    buffer.prune();
    expect([next(), partition.position]).toEqual([undefined, 1]);
    add(partition, batch(1, 1), 2);
    expect(next()).toBe(1);
  });
});

describe('a batch', () => {
  it('keeps the same records after a seek, however often they are read', () => {
    const partition = partitionAt(1);
    add(partition, joined(batch(0, 3), batch(3, 2)), 5);
    const handed = buffer.nextBatch();
    expect(handed).toMatchObject({ topic: 't', partition: 0, from: 1, header: { baseOffset: 0, recordCount: 3 } });
    partition.moveTo(0);
    for (let read = 0; read < 2; read++) expect(handed?.records.map(({ offset }) => offset)).toEqual([1, 2]);
  });

  it('contains the records that an iteration by record has not yet delivered', () => {
    const partition = partitionAt(0);
    add(partition, joined(batch(0, 3), batch(3, 2)), 5);
    expect(next()).toBe(0);
    expect([buffer.nextBatch()?.from, partition.position]).toEqual([1, 3]);
    expect([next(), next()]).toEqual([3, 4]);
    expect(buffer.nextBatch()).toBeUndefined();
  });
});

describe('a seek', () => {
  it('drops buffered records, and returns their credit immediately and only once', () => {
    const one = partitionAt(0);
    const two = partitionAt(0, 1);
    const first = joined(batch(0, 3), batch(3, 1));
    const second = batch(4, 2);
    const other = batch(0, 1);
    add(one, first, 4);
    add(one, second, 6);
    add(two, other, 1);
    expect(next()).toBe(0);
    one.moveTo(2);
    buffer.prune();
    expect(credit).toBe(first.length + second.length);
    add(one, batch(2, 1), 3);
    expect(rest()).toEqual([0, 2]);
    expect(one.position).toBe(3);
  });

  it('in any order with arrivals and reads never repeats, reorders or skips a record, and loses no credit', async () => {
    const step = fc.oneof(
      fc.record({
        kind: fc.constant('add' as const),
        partition: fc.nat(1),
        sizes: fc.array(fc.integer({ min: 1, max: 3 }), { maxLength: 3 }),
        gap: fc.nat(2),
      }),
      fc.record({ kind: fc.constant('record' as const), times: fc.nat(5) }),
      fc.record({ kind: fc.constant('batch' as const) }),
      fc.record({ kind: fc.constant('seek' as const), partition: fc.nat(1), to: fc.nat(20) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
        credit = 0;
        buffer = new FetchBuffer(decoderWith({}), new Counts());
        const partitions = [partitionAt(0), partitionAt(0, 1)];
        const expected: number[][] = [[], []];
        let added = 0;
        const got = (partition: FetchedPartition, offsets: readonly number[]) => {
          expect(expected[partition.partition]?.splice(0, offsets.length)).toEqual(offsets);
        };
        const read = () =>
          buffer.nextRecord((partition, { offset }) => {
            got(partition, [offset]);
            return offset;
          });
        for (const each of steps) {
          if (each.kind === 'add') {
            const partition = partitions[each.partition] as FetchedPartition;
            const batches = each.sizes.map((size) => {
              const made = batch(partition.fetchOffset, size);
              for (let at = 0; at < size; at++) expected[each.partition]?.push(partition.fetchOffset++);
              return made;
            });
            partition.fetchOffset += each.gap;
            const bytes = joined(...batches);
            added += bytes.length;
            add(partition, bytes, partition.fetchOffset);
          } else if (each.kind === 'record') for (let time = 0; time < each.times; time++) read();
          else if (each.kind === 'batch') {
            const handed = buffer.nextBatch();
            if (handed)
              got(
                handed.source,
                handed.records.map(({ offset }) => offset),
              );
          } else {
            const partition = partitions[each.partition] as FetchedPartition;
            partition.moveTo(each.to);
            expected[each.partition] = [];
            buffer.prune();
          }
        }
        while (read() !== undefined);
        expect(expected).toEqual([[], []]);
        expect(credit).toBe(added);
        for (const { position, fetchOffset } of partitions) expect(position).toBe(fetchOffset);
      }),
    );
  });
});

describe('transactions', () => {
  const aborted = (producerId: number, firstOffset: number) => [
    { producerId: BigInt(producerId), firstOffset: BigInt(firstOffset) } as AbortedTransaction,
  ];
  const transactional = { producerId: 7, isTransactional: true };
  const marker = { producerId: 7, isControl: true };

  it('are skipped up to their markers if aborted, and markers are always skipped', () => {
    const partition = partitionAt(0);
    const other = { producerId: 8, isTransactional: true };
    const log = [batch(0, 1, transactional), batch(1, 1, marker), batch(2, 1, other), batch(3, 1, transactional), batch(4, 1, other)];
    log.push(batch(5, 1, { producerId: 7 }), batch(6, 1, marker), batch(7, 1, transactional), batch(8, 1, marker));
    add(partition, joined(...log), 9, aborted(7, 3));
    expect(rest()).toEqual([0, 2, 4, 5, 7]);
    expect(partition.position).toBe(9);
  });

  it("are still skipped after another producer's marker", () => {
    const log = [batch(0, 1, transactional), batch(1, 1, { ...marker, producerId: 8 }), batch(2, 1, transactional), batch(3, 1, marker)];
    add(partitionAt(0), joined(...log), 4, aborted(7, 0));
    expect(rest()).toEqual([]);
  });

  it('are matched by first offset, whatever the order of the aborted list, which a seek resets', () => {
    const partition = partitionAt(0);
    const log = [
      batch(0, 1, transactional),
      batch(1, 1, marker),
      batch(2, 1, transactional),
      batch(3, 1, marker),
      batch(4, 2, transactional),
    ];
    add(partition, joined(...log), 6, [...aborted(7, 4), ...aborted(7, 0)]);
    expect(rest()).toEqual([2]);
    partition.moveTo(4);
    add(partition, batch(4, 2, transactional), 6);
    expect(rest()).toEqual([4, 5]);
  });

  it("whose marker was compacted away between two results do not hide the producer's next one", () => {
    const partition = partitionAt(0);
    add(partition, batch(0, 2, transactional), 2, aborted(7, 0));
    add(partition, joined(batch(3, 1, transactional), batch(4, 1, marker)), 5);
    expect(rest()).toEqual([3]);
  });

  it('are read the same however the results are split, and all credit is returned', async () => {
    const step = fc.record({ producerId: fc.nat(2), does: fc.constantFrom('write', 'write', 'commit', 'abort'), cuts: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), fc.nat(30), fc.boolean(), (drawn, from, byBatch) => {
        const steps = [...drawn, ...[0, 1, 2].map((producerId) => ({ producerId, does: 'abort', cuts: true }))];
        const markerOf = (at: number) =>
          steps.findIndex((each, i) => i >= at && each.producerId === steps[at]!.producerId && each.does !== 'write');
        const isAborted = (at: number) => steps[at]!.does === 'write' && steps[markerOf(at)]!.does === 'abort';
        const partition = partitionAt(from);
        credit = 0;
        let sent = 0;
        let first = from;
        for (let at = from; at < steps.length; at++) {
          if (!steps[at]!.cuts) continue;
          const offsets = [...steps.keys()].slice(first, at + 1);
          const bytes = joined(
            ...offsets.map((i) => batch(i, 1, { ...steps[i]!, isTransactional: true, isControl: steps[i]!.does !== 'write' })),
          );
          const firsts = new Set(offsets.filter(isAborted).map((i) => steps.findIndex((_, j) => markerOf(j) === markerOf(i))));
          add(
            partition,
            bytes,
            at + 1,
            [...firsts].flatMap((i) => aborted(steps[i]!.producerId, i)),
          );
          sent = sent + bytes.length;
          first = at + 1;
        }
        const read = byBatch ? [] : rest();
        for (let each = buffer.nextBatch(); each; each = buffer.nextBatch()) read.push(each.header.baseOffset);
        expect(read).toEqual([...steps.keys()].filter((at) => at >= from && steps[at]!.does === 'write' && !isAborted(at)));
        expect([partition.position, credit]).toEqual([Math.max(from, steps.length), sent]);
      }),
      { numRuns: 40 },
    );
  });
});

it('a corrupt batch throws on every read, unless CRC checks are off', () => {
  const partition = partitionAt(0);
  const bytes = batch(0, 1);
  bytes[bytes.length - 2] = (bytes[bytes.length - 2] ?? 0) ^ 1;
  add(partition, bytes, 1);
  for (let time = 0; time < 2; time++) expect(next).toThrow(expect.objectContaining({ code: 'CORRUPT_MESSAGE' }));
  expect(partition.position).toBe(0);
  const trusting = new FetchBuffer(decoderWith({ checkCrcs: false }), counts);
  trusting.add(partition, bytes, 1, stream);
  expect(trusting.nextRecord((_partition, { offset }) => offset)).toBe(0);
});

it('clear() drops all buffered records', () => {
  const partition = partitionAt(0);
  add(partition, joined(batch(0, 2), batch(2, 1)), 3);
  add(partition, batch(3, 1), 4);
  next();
  buffer.clear();
  expect([next(), buffer.nextBatch()]).toEqual([undefined, undefined]);
});

describe('a partition', () => {
  it('has a lag of high watermark minus position, or 0 if either is unknown', () => {
    const partition = partitionAt(-1);
    partition.highWatermark = 9;
    expect(partition.lag).toBe(0);
    partition.moveTo(4);
    expect(partition.lag).toBe(5);
    partition.moveTo(12);
    expect(partition.lag).toBe(0);
    partition.highWatermark = undefined;
    expect(partition.lag).toBe(0);
  });
});
