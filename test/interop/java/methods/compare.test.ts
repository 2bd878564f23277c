import { expect, test } from 'vitest';
import { problems } from './compare.ts';
import type { Difference } from './differences.ts';

const transcript = (...lines: string[][]) => lines.map((line) => `${line.join('\t')}\n`).join('');
const listed = (...cases: Difference['cases']): Difference[] => [{ methods: '', what: '', why: '', cases }];

const found = transcript(['describe', 'result', 'an object'], ['describe', 'result.topics[a].leader', '1']);
const refused = transcript(['describe', 'result', 'throws TimeoutException', 'Too late.']);

test('a difference is reported once, at its outermost field', () => {
  expect(problems(found, refused, [])).toEqual([
    'describe: result is an object in Kafka, and throws TimeoutException (Too late.) in Flotilla',
  ]);
});

test('a field that only one side has is a difference', () => {
  expect(problems('', refused, [])).toHaveLength(1);
  expect(problems(refused, '', [])).toHaveLength(1);
});

test('the messages of exceptions are not compared', () => {
  expect(problems(refused, refused.replace('Too late.', 'Slow.'), [])).toEqual([]);
});

test('a listed case excuses only its own values', () => {
  expect(problems(found, refused, listed(['desc*', 'result', '*', 'throws Timeout*']))).toEqual([]);
  expect(problems(found, refused, listed(['desc*', 'result', '*', 'throws Unsupported*']))).toHaveLength(2);
});

test('a listed case that does not differ is reported', () => {
  expect(problems(found, found, listed(['describe', 'result', '*', '*']))).toEqual([expect.stringContaining('remove it')]);
});
