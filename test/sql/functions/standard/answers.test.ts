import { describe, expect, test } from 'vitest';
import { MAX_ITEMS } from '../../../../src/sql/expressions/limits.ts';
import { standardTextOf } from '../../../../src/sql/expressions/text.ts';
import { STANDARD_FUNCTIONS } from '../../../../src/sql/functions/standard/index.ts';
import { INTEGER, NUMERIC, type Row, STRING } from '../../../../src/sql/types.ts';
import { structuredValues } from '../../../../src/streams/state/values.ts';
import { World } from '../../pull/world.ts';
import { callOf } from '../calls.ts';
import { ARROW, answerOf, ourAnswer, queryOf, ROWS, SECTIONS, STANDARD_DIALECT } from './cases.ts';

test.each(SECTIONS)('$title: a pull query gives the answers of PostgreSQL', async ({ title, cases }) => {
  const world = await World.of(STANDARD_DIALECT);
  const differences: string[] = [];
  for (const [expression, theirs] of cases) {
    const ours = await ourAnswer(world, queryOf(expression, title));
    if (ours !== theirs) differences.push(`${expression}${ARROW}${ours}, not ${theirs}`);
  }
  expect(differences).toEqual([]);
});

test('each function of PostgreSQL has a case', () => {
  const words = new Set(SECTIONS.flatMap(({ cases }) => cases.flatMap(([expression]) => expression.split(/\W/))));
  expect(STANDARD_FUNCTIONS.map(({ name }) => name).filter((name) => !words.has(name))).toEqual([]);
});

describe('in a streaming query', () => {
  const stored = (state: unknown) => structuredValues.decode(structuredValues.encode(state));

  function aggregateOf(expression: string) {
    const { aggregate, argsOf, result } = callOf(expression, [INTEGER, NUMERIC, STRING], {}, 'postgresql');
    const body = aggregate();
    const add = (state: unknown, row: Row) => body.add(state, [...argsOf(row), 0]);
    const subtract = (state: unknown, row: Row) => stored(body.subtract?.(state, [...argsOf(row), 0]));
    const stateOf = (rows: readonly Row[]) => rows.reduce((state, row) => stored(add(state, row)), body.initial());
    const answer = (state: unknown) =>
      answerOf(
        [body.result(state)].map((value) => (value === null ? null : standardTextOf(result)(value))),
        result.kind,
      );
    return { body, add, subtract, stateOf, answer };
  }

  const cases = SECTIONS.flatMap(({ title, cases }) => (title === 'aggregates' ? cases : [])).filter(([, answer]) => answer !== 'fails');

  test.each(cases)('%s is the same when its states are stored and merged, and rows are taken back', (expression, theirs) => {
    const { body, add, subtract, stateOf, answer } = aggregateOf(expression);
    const later = stateOf(ROWS.slice(2));
    const merged = body.merge(body.merge(body.initial(), stateOf(ROWS.slice(0, 2))), later);
    expect(answer(merged)).toBe(theirs);
    const more = [[9, 0.7, 'w'], ...ROWS];
    const larger = more.reduce(add, merged);
    expect(later).toEqual(stateOf(ROWS.slice(2)));
    if (body.subtract === undefined) return;
    const restored = more.reduce(subtract, larger);
    expect(answer(restored)).toBe(theirs);
    expect(answer(ROWS.reduce(subtract, restored))).toBe(answer(body.initial()));
  });

  test.each([
    ['SUM(b)', '[2,99.6]'],
    ['BOOL_OR(a > 2)', '[2,1]'],
    ['BIT_OR(a)', '7'],
    ['STDDEV(a)', '[2,[9,53]]'],
    ['CORR(a, 1)', '[2,[2,9,2,53,9]]'],
    ['PERCENTILE_DISC(0.5) WITHIN GROUP (ORDER BY a)', '[[[2,1],[7,1]],0,0.5]'],
    ["STRING_AGG(c, ',')", '[[",","y"],[",","x"]]'],
    ['JSONB_OBJECT_AGG(a, b)', '[["\\"2\\"","0.1"],["\\"7\\"","99.5"]]'],
    ['ARRAY_AGG(a ORDER BY c) FILTER (WHERE a > 2)', '[[7,"x"]]'],
    ['COUNT(DISTINCT c)', '[[["y",0],["x",0]],[1,1],2]'],
  ])('the state of %s keeps its format', (expression, text) => {
    expect(structuredValues.encode(aggregateOf(expression).stateOf(ROWS.slice(0, 2)))).toBe(text);
  });

  test('the state of a percentile grows only with the distinct values', () => {
    const { stateOf } = aggregateOf('PERCENTILE_CONT(0.5) WITHIN GROUP (ORDER BY a)');
    expect(structuredValues.encode(stateOf(Array.from({ length: 300 }, (_, at) => [at % 3]))).length).toBeLessThan(200);
  });

  test.each(['ARRAY_AGG(a)', 'SUM(a ORDER BY b)'])('%s fails at its bound, and drops no value', (expression) => {
    expect(() => aggregateOf(expression).add(new Array(MAX_ITEMS), [1, 1, ''])).toThrow('more than the limit of 1000000 values');
  });
});
