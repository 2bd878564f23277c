import { describe, expect, it } from 'vitest';
import { crc32c } from '../../src/platform/crc32c.ts';
import { BATCH_HEADER_BYTES } from '../../src/record/batch.ts';
import { hasEnded, MARKER_BYTES, MarkerBuilder, nextSerial, readMarker } from '../../src/record/marker.ts';

const LAST_SERIAL = 2 ** 31 - 1;

describe('a marker', () => {
  it.each([
    ['abort', '200000000800000000' + '0c000001020304' + '00'],
    ['commit', '200000000800000001' + '0c000001020304' + '00'],
  ] as const)('for %s is a Kafka control batch, and can be read back', (outcome, record) => {
    const marker = { producerId: 2 ** 40 + 7, epoch: 32_767, serial: 0x01020304, outcome };
    const batch = new MarkerBuilder(crc32c).build(marker, 1_000);
    expect(batch.length).toBe(MARKER_BYTES);
    expect(batch.subarray(BATCH_HEADER_BYTES).toHex()).toBe(record);
    expect(readMarker(batch)).toEqual(marker);
    expect(() => readMarker(batch.subarray(0, BATCH_HEADER_BYTES))).toThrow('not the marker');
  });
});

describe('whether a transaction has ended', () => {
  it.each([
    ['no marker', 3, 5, undefined, false],
    ['its own marker', 3, 5, { epoch: 3, serial: 5 }, true],
    ['its own marker, with a new epoch', 3, 5, { epoch: 4, serial: 5 }, true],
    ['a later marker', 3, 5, { epoch: 3, serial: 900 }, true],
    ['the marker before it', 3, 5, { epoch: 3, serial: 4 }, false],
    ['a marker of an older epoch', 3, 5, { epoch: 2, serial: 9 }, false],
    ['the marker before the serials wrapped', 3, nextSerial(LAST_SERIAL), { epoch: 3, serial: LAST_SERIAL }, false],
    ['a marker after the serials wrapped', 3, LAST_SERIAL, { epoch: 3, serial: 1 }, true],
    ['a marker from two billion transactions ago', 3, 2_000_000_000, { epoch: 3, serial: 1 }, false],
  ])('in a log with %s: epoch %i, serial %i, %o: %s', (_, epoch, serial, last, ended) => {
    expect(hasEnded({ producerId: 1, epoch, serial }, last)).toBe(ended);
  });
});
