import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { brokerCrc32c } from '../../src/platform/crc32.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { murmur2, partitionForKey } from '../../src/record/partitioner.ts';
import { text } from './fixtures.ts';

const ascending = Uint8Array.from({ length: 32 }, (_, i) => i);

describe('crc32c', () => {
  test.each([
    ['the check value', text('123456789'), 0xe3069283],
    ['32 zeros (RFC 3720 B.4)', new Uint8Array(32), 0x8a9136aa],
    ['32 ones', new Uint8Array(32).fill(0xff), 0x62a8ab43],
    ['ascending', ascending, 0x46dd794e],
    ['descending', ascending.toReversed(), 0x113fdb5c],
    ['nothing', new Uint8Array(), 0],
  ])('%s', (_name, bytes, sum) => {
    expect(crc32c(bytes)).toBe(sum);
    expect(brokerCrc32c(bytes)).toBe(sum);
  });

  test('zlib and the package agree, in one call or incrementally, at any alignment', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 3000, size: 'max' }), fc.nat(3000), fc.nat(20), (bytes, cut, skip) => {
        const view = bytes.subarray(Math.min(skip, bytes.length));
        expect(crc32c(view)).toBe(brokerCrc32c(view));
        const head = view.subarray(0, cut);
        const tail = view.subarray(cut);
        expect(crc32c(tail, crc32c(head))).toBe(crc32c(view));
        expect(brokerCrc32c(tail, brokerCrc32c(head))).toBe(crc32c(view));
      }),
    );
  });
});

describe('murmur2', () => {
  // org.apache.kafka.common.utils.UtilsTest.testMurmur2
  test.each([
    ['21', -973932308],
    ['foobar', -790332482],
    ['a-little-bit-long-string', -985981536],
    ['a-little-bit-longer-string', -1486304829],
    ['lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8', -58897971],
    ['abc', 479470107],
    ['a', -1563381124],
    ['abcde', 461995741],
  ])('%s', (key, hash) => {
    expect(murmur2(text(key))).toBe(hash);
    expect(partitionForKey(text(key), 10)).toBe((hash & 0x7fffffff) % 10);
  });
});
