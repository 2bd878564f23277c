import { expect, test } from 'vitest';
import { runFilter } from '../../../src/platform/threads/filter-language.ts';

const records = (value: string) => `[{"key":"k","value":${value},"headers":[],"partition":1,"offset":2,"timestamp":3}]`;

test.each([
  ['value.a * 2 + offset == 8 && value.a / 2 == 1.5', '{"a":3}'],
  ['value.a + 0.0 > 0.0000000000001 && value.a < 0.0000000000003', '{"a":2e-13}'],
  ['10 - (value.a - 1) + 0 == 8 && !(key + "x" in ["a"]) && -(-value.a) == 3', '{"a":3}'],
  ['value.id == 9007199254740993 && value.id != 9007199254740992', '{"id":9007199254740993}'],
  ['value.items.exists(item, item.n + 1 == 2) && has(value.items) && {"a": 1}["a"] == 1', '{"items":[{"n":1}]}'],
  ['value.?missing.orValue("") + key == "k" ? true : false', '{}'],
  ['value == null && !("h" in headers)', 'null'],
])('%s matches', (expression, value) => {
  expect(runFilter({ expression, records: records(value) })).toMatchObject({ matches: [true], errors: 0 });
});

test('an expression that is not a condition, or could build a huge value, is refused', () => {
  const run = (expression: string) => runFilter({ expression, records: records('"0123456789"') });
  expect(run('offset')).toEqual({ invalid: expect.stringContaining('returns int') });
  expect(run('valeu.a')).toEqual({ invalid: expect.stringContaining('valeu') });
  expect(run('[value].join(value) == ""')).toEqual({ invalid: expect.stringContaining('join()') });
  expect(run(`[value]${'.map(s, s + s)'.repeat(25)}[0].contains("x")`)).toMatchObject({
    firstError: expect.stringContaining('longer than'),
  });
});
