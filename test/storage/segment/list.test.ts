import { describe, expect, it } from 'vitest';
import { SegmentList } from '../../../src/storage/segment/list.ts';
import type { Segment } from '../../../src/storage/segment/segment.ts';

const segment = (index: number, offset: number) => ({ base: { index, offset, generation: 0 } }) as Segment;

describe('the segments of a log', () => {
  // The second has no records.
  const all = [segment(5, 100), segment(8, 130), segment(9, 130), segment(20, 170)] as const;
  const list = new SegmentList(all, 5);

  it('are found by entry index or by offset', () => {
    const ofIndex = [4, 5, 7, 8, 19, 20, 99].map((index) => list.ofIndex(index)?.base.index);
    expect(ofIndex).toEqual([undefined, 5, 5, 8, 9, 20, 20]);
    const ofOffset = [99, 100, 129, 130, 169, 170, 999].map((offset) => list.ofOffset(offset)?.base.index);
    expect(ofOffset).toEqual([undefined, 5, 5, 9, 9, 20, 20]);
    expect([list.firstIndex, list.first, list.last, list.after(all[1]), list.after(all[3])]).toEqual([
      5,
      all[0],
      all[3],
      all[2],
      undefined,
    ]);
    const none = new SegmentList([], 1);
    expect([none.firstIndex, none.last, none.ofIndex(1), none.ofOffset(0)]).toEqual(Array(4).fill(undefined));
  });

  it('can be replaced by one segment, and dropped from the front', () => {
    const changing = new SegmentList(all, 5);
    const one = segment(8, 130);
    changing.replace([all[1], all[2]], one);
    expect([...changing]).toEqual([all[0], one, all[3]]);
    expect(() => changing.replace([all[2]], one)).toThrow('the segments are in the list');
    expect(() => changing.dropBefore(all[2])).toThrow('the segment is in the list');
    expect(changing.dropBefore(all[3])).toEqual([all[0], one]);
    const next = segment(30, 200);
    changing.push(next);
    expect([...changing]).toEqual([all[3], next]);
    expect(all).toHaveLength(4);
  });
});
