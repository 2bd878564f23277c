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
  // A schema declares these numbers.
  ['value.user == 42 && value.user != 41 && value.user > 41.5 && value.user / 5 == 8 && value.user in [42]', '{"user":"n:42"}'],
  ['value.user == "42" && "43" != value.user && value.user in ["42"] && "7" in value.ids', '{"user":"n:42","ids":["n:7"]}'],
  ['value.plain != "42" && value.text != 42', '{"plain":42,"text":"42"}'],
  ['value.id == 18446744073709551615u && value.id > 9223372036854775807', '{"id":"n:18446744073709551615"}'],
  ['value.amount == 40.5 && value.amount > 20 && value.amount * 2 == 81 && value.whole == 3', '{"amount":"n:40.50","whole":"n:3.00"}'],
  ['value.a == 12345678901234567.89 && value.a != 12345678901234567.88 && value.a > 12345678901234567', '{"a":"n:12345678901234567.89"}'],
  ['value.a < -0.1 && value.a == -0.10000000000000000001 && 0 > value.a && value.a * 10 == -1', '{"a":-0.10000000000000000001}'],
  ['value.a == 0.1 && value.b / 2 == 1.5', '{"a":"n:0.100000000000000000","b":"n:3.0000000000000000"}'],
])('%s matches', (expression, value) => {
  expect(runFilter({ expression, records: records(value), numberMark: 'n:' })).toMatchObject({ matches: [true], errors: 0 });
});

test('an expression that is not a condition, or could build a huge value, is refused', () => {
  const run = (expression: string) => runFilter({ expression, records: records('"0123456789"'), numberMark: 'n:' });
  expect(run('offset')).toEqual({ invalid: expect.stringContaining('returns int') });
  expect(run('valeu.a')).toEqual({ invalid: expect.stringContaining('valeu') });
  expect(run('[value].join(value) == ""')).toEqual({ invalid: expect.stringContaining('join()') });
  expect(run(`[value]${'.map(s, s + s)'.repeat(25)}[0].contains("x")`)).toMatchObject({
    firstError: expect.stringContaining('longer than'),
  });
});
