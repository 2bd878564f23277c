import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { writeInt64 } from '../../../src/base/big-endian.ts';
import { concat, lengthOf } from '../../../src/base/bytes.ts';
import { ObjectWriter, openBlock } from '../../../src/bucket/blocks.ts';
import { sliceOfBlock, writeSegment } from '../../../src/bucket/segment.ts';
import { crc32 } from '../../../src/platform/crc32.ts';
import { BatchField, stampBatch } from '../../../src/record/batch.ts';
import { batch } from '../batches.ts';

const codec = { crc32, cipher: undefined };

it('slices a block with gaps into as many whole batches as fit, and at least one', async () => {
  const shapes = fc.array(fc.tuple(fc.nat(3), fc.integer({ min: 1, max: 5 })), { maxLength: 8 });
  const property = fc.property(shapes, fc.nat(40), fc.nat(400), (all, from, maxBytes) => {
    let end = 0;
    const stored = all.map(([gap, records]) => {
      const bytes = batch(records);
      stampBatch(bytes, end + gap, 1);
      end += gap + records;
      return { bytes, nextOffset: end };
    });
    const later = stored.filter(({ nextOffset }) => nextOffset > from);
    const taken = later.filter((_, at) => at === 0 || lengthOf(later.slice(0, at + 1).map(({ bytes }) => bytes)) <= maxBytes);
    const slice = sliceOfBlock({ bytes: concat(stored.map(({ bytes }) => bytes)), nextOffset: 100 }, from, maxBytes);
    expect([...slice.bytes]).toEqual(taken.flatMap(({ bytes }) => [...bytes]));
    expect(slice.nextOffset).toBe(taken.length === later.length ? 100 : taken.at(-1)?.nextOffset);
  });
  await fc.assert(property);
});

it('stores a batch with an absurd time', () => {
  const bytes = batch(1);
  writeInt64(bytes, BatchField.maxTimestamp, 2 ** 62);
  const { maxTimestamp } = writeSegment(new ObjectWriter('key', codec), [{ bytes, nextOffset: 1 }], []);
  expect(maxTimestamp).toBe(Number.MAX_SAFE_INTEGER - 1);
});

it('refuses an intact block of another object, and one that is cut short', () => {
  const own = new ObjectWriter('own', codec);
  const other = new ObjectWriter('other', codec);
  const reference = own.add(Uint8Array.of(1));
  other.add(Uint8Array.of(2));
  expect(openBlock('own', concat(own.parts), reference, codec)).toEqual(Uint8Array.of(1));
  expect(() => openBlock('own', concat(other.parts), reference, codec)).toThrow(/wrong checksum/);
  expect(() => openBlock('own', concat(own.parts).subarray(0, -1), reference, codec)).toThrow(/cut short/);
});
