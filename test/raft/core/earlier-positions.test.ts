import { expect, test } from 'vitest';
import { EarlierPositions } from '../../../src/raft/core/earlier-positions.ts';

const positionAt = (index: number) => ({
  index,
  term: index >> 8,
  nextOffset: 2 ** 40 + index,
  chainHigh: 2 ** 32 - index,
  chainLow: index,
});

test('it keeps the last 1,024 to 2,048 positions exactly, and knows no others', () => {
  const first = 7;
  const positions = new EarlierPositions(first);
  for (let index = first; index < 5_000; index++) {
    positions.push(positionAt(index));
    const oldest = Math.max(first, index - 1_023);
    const found = [index, oldest, index + 1, Math.max(first - 1, index - 2_048)].map((each) => positions.at(each));
    expect(found).toEqual([positionAt(index), positionAt(oldest), undefined, undefined]);
  }
});
