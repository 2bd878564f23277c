import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { logObjectName } from '../../../src/bucket/keys.ts';
import { findSegmentsEndOffset } from '../../../src/bucket/segments-end.ts';

test('finds the end of the last segment with a bounded number of listings', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.oneof(fc.integer({ min: 1, max: 300 }), fc.integer({ min: 1, max: 2 ** 50 })), { size: 'medium' }),
      async (ends) => {
        const names = ends.map((nextOffset) =>
          logObjectName({ kind: 'segment', nextOffset, generation: 0, term: 1 }, { uint32: () => 7 } as never),
        );
        const keys = [...names, 'notes.txt'].map((name) => `p/${name}`).sort();
        let listings = 0;
        const mockBucket = {
          async *objects(_folder: string, _signal: AbortSignal, after = '') {
            listings++;
            for (const key of keys) if (key > after) yield { key, bytes: 1, modifiedMs: 0 };
          },
        };
        expect(await findSegmentsEndOffset(mockBucket, 'p/', new AbortController().signal)).toBe(Math.max(0, ...ends));
        expect(listings).toBeLessThan(110);
      },
    ),
    { seed: 1 },
  );
});
