import { expect, it } from 'vitest';
import { shorten, widthOf, wrapText } from '../../../src/cli/output/width.ts';
import { Grid } from '../../../src/cli/sql/grid.ts';

it.each([
  ['abc', 3],
  ['日本語', 6],
  ['한글', 4],
  ['한글'.normalize('NFD'), 4],
  ['e\u0301', 1],
  ['ｱＡ', 3],
  ['👍🏽', 2],
  ['🇸🇪', 2],
  ['❤️', 2],
  ['𠮷', 2],
])('%s takes %d columns', (text, width) => {
  expect(widthOf(text)).toBe(width);
});

it('wraps at spaces, and inside a word that is too long', () => {
  expect([...wrapText('a bc defghij k', 5)]).toEqual(['a bc ', 'defgh', 'ij k']);
  expect([...wrapText('ab cdef', 5)]).toEqual(['ab ', 'cdef']);
});

it('keeps the parts of one character together', () => {
  expect([...wrapText('👍🏽🇸🇪e\u0301', 2)]).toEqual(['👍🏽', '🇸🇪', 'e\u0301']);
});

it('cuts between characters', () => {
  expect([4, 5, 6].map((width) => shorten('𠮷日本', width))).toEqual(['𠮷…', '𠮷日…', '𠮷日本']);
});

it.each([
  [undefined, ['12345678901234567890  日本語日本語日本語']],
  [35, ['12345678901234567890  日本語日本語', '                      日本語']],
  [33, ['N     12345678901234567890', 'TEXT  日本語日本語日本語', '']],
])('fits a row into %s columns, and never breaks a number', (room, lines) => {
  const grid = new Grid(['N', 'TEXT'].map((name) => ({ name, isNumber: name === 'N' })));
  const row = ['12345678901234567890', '日本語日本語日本語'];
  grid.fit([row], room);
  expect(grid.lines(row)).toEqual(lines);
});
