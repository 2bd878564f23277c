import { expect, test } from 'vitest';
import { concat, lengthOf } from '../../src/base/bytes.ts';

test('concat joins the parts in order, and lengthOf returns their total length', () => {
  const parts = [new Uint8Array([1, 2]), new Uint8Array(), new Uint8Array([0, 255])];
  expect([lengthOf(parts), concat(parts).toHex()]).toEqual([4, '010200ff']);
  expect([lengthOf([]), concat([]).length]).toEqual([0, 0]);
  const [single] = parts as [Uint8Array];
  expect(concat([single])).toBe(single);
});
