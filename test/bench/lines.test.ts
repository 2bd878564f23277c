import { expect, test } from 'vitest';
import { firstMissing, LINE_BYTES, lines } from '../../bench/connect/lines.ts';

const text = (first: number, count: number) => lines(first, count).toString();

test('each line has its number and the same length, wherever a call begins', () => {
  const all = text(19_998, 4).split('\n').slice(0, -1);
  expect(all.map((line) => [Number.parseInt(line, 10), line.length + 1])).toEqual([0, 1, 2, 3].map((at) => [19_998 + at, LINE_BYTES]));
  expect(text(19_998, 1) + text(19_999, 3)).toBe(text(19_998, 4));
});

test('a repeat does not hide a line that is lost or cut', () => {
  expect(firstMissing('')).toBe(0);
  expect(firstMissing(text(0, 5) + text(3, 4))).toBe(7);
  expect(firstMissing(text(0, 3) + text(0, 3) + text(4, 2))).toBe(3);
  expect(firstMissing(`${text(0, 3).slice(0, -9)}\n${text(3, 2)}`)).toBe(2);
});
