import { expect, test } from 'vitest';
import { RowError } from '../../../src/sql/errors.ts';
import { arrayOf, INTEGER, type Value } from '../../../src/sql/types.ts';
import { upTo } from '../../seeds.ts';
import { callOf } from './calls.ts';

const rowsOf = (name: string, items: Value) => callOf(`${name}(A)`, [arrayOf(INTEGER)]).table()(items as never);

test.each<[name: string, items: Value, rows: string]>([
  ['EXPLODE', null, '[]'],
  ['EXPLODE', [1, null, 1], '[1,null,1]'],
  ['CUBE_EXPLODE', null, '[]'],
  ['CUBE_EXPLODE', [], '[[]]'],
  ['CUBE_EXPLODE', [7, null, 7], '[[null,null,null],[null,null,7],[7,null,null],[7,null,7]]'],
])('%s of %j', (name, items, rows) => {
  expect(JSON.stringify(rowsOf(name, items))).toBe(rows);
});

test('CUBE_EXPLODE is bounded', () => {
  expect(rowsOf('CUBE_EXPLODE', [...upTo(15)]).length).toBe(2 ** 15);
  expect(() => rowsOf('CUBE_EXPLODE', [...upTo(16)])).toThrow(RowError);
  expect(() => rowsOf('CUBE_EXPLODE', [...upTo(10), ...new Array(1_000).fill(null)])).toThrow(RowError);
});
