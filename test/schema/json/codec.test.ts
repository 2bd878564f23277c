import { describe, expect, test } from 'vitest';
import { nested, refusal, times } from '../written.ts';
import { bodyOf, closed, condition, DRAFT_4, DRAFT_6, DRAFT_2019, DRAFT_2020, INTEGER, json, NULL, open, ref, STRING } from './schemas.ts';

const mismatch = (schema: unknown, value: unknown) => json(schema).codec().mismatch(bodyOf(value));

describe('a JSON value', () => {
  test.each<[unknown, unknown, unknown]>([
    [{ ...DRAFT_4, maximum: 5, exclusiveMaximum: true }, 4, 5],
    [{ ...DRAFT_6, exclusiveMinimum: 5, ...condition(true, false) }, 6, 5],
    [{ items: [STRING], additionalItems: false, prefixItems: [false] }, ['a'], ['a', 1]],
    [{ ...ref('a'), maxLength: 0, definitions: { a: STRING } }, 'a', 1],
    [{ ...DRAFT_2019, ...ref('a'), maxLength: 0, definitions: { a: STRING } }, '', 'a'],
    [{ ...DRAFT_2019, $recursiveAnchor: true, type: 'array', items: { $recursiveRef: '#' } }, [[]], [1]],
    [{ ...DRAFT_2020, prefixItems: [STRING], contains: NULL, unevaluatedItems: false }, ['a', null], ['a', null, 1]],
    [{ ...DRAFT_2020, anyOf: [open({ a: STRING }), true], unevaluatedProperties: false }, { a: 'a' }, { a: 1 }],
    [{ dependencies: { a: ['b'], c: { required: ['d'] } } }, { a: 1, b: 1 }, { c: 1 }],
    [{ multipleOf: 0.01 }, 19.99, 19.991],
    [{ maxLength: 1 }, '😀', 'ab'],
    [
      { uniqueItems: true },
      [1, '1', [1]],
      [
        { a: 1, b: 2 },
        { b: 2, a: 1 },
      ],
    ],
    [{ required: ['toString'] }, { toString: 1 }, {}],
    [closed({}), {}, JSON.parse('{"__proto__":1}')],
    [{ $ref: 'http://json-schema.org/draft-07/schema#' }, {}, 1],
    [{ pattern: '^\\p{Letter}\\u00e9\\/' }, 'aé/', '1é/'],
    [{ pattern: '^(?!\\.)(?=.*\\d)[a-z\\d.]+$' }, 'a.1', '.a1'],
    [{ pattern: '^(?!\\.)(?=.*\\d)[a-z\\d.]+$' }, '1', 'a'],
    [{ pattern: '^(a+)+$' }, 'aaa', `${'a'.repeat(5000)}!`],
  ])('fits %j or does not', (schema, good, bad) => {
    expect(mismatch(schema, good)).toBeUndefined();
    expect(mismatch(schema, bad)).toBeDefined();
  });

  test.each([
    ['date', ['2024-02-29'], ['2100-02-29', '2024-13-01', '2024-1-1']],
    ['time', ['23:59:60Z', '01:02:03.5+01:00'], ['24:00:00Z', '01:02:03']],
    ['date-time', ['2024-01-31T01:02:03.000Z'], ['2024-01-31 01:02:03Z', '2024-01-31']],
    ['duration', ['P1W', 'P1DT2H', 'PT0.5S'], ['P', 'P1DT', 'P1H']],
    ['email', ['a.b+c@example.com', '"a b"@[127.0.0.1]'], ['a', 'a..b@example.com', 'a@-b']],
    ['hostname', ['a-b.example'], ['a_b', 'a..b', '']],
    ['ipv4', ['0.10.200.255'], ['1.2.3', '1.2.3.4.', '01.2.3.4', '1.2.3.256']],
    ['ipv6', ['::', '1:2:3:4:5:6:7:8', '::ffff:1.2.3.4'], ['1::2::3', '1:2', ':1', '1.2.3.4']],
    ['uri', ['https://example.com/a?b=%20#c'], ['/a', 'a:b c', 'a:%2']],
    ['uri-reference', ['../a'], ['\\a']],
    ['uuid', ['123e4567-E89B-12d3-a456-426614174000'], ['123e4567e89b12d3a456426614174000']],
    ['json-pointer', ['', '/a~0'], ['a', '/~']],
    ['our-own', ['anything'], []],
  ])('of the format %s', (format, good, bad) => {
    expect([...good, ...bad].filter((text) => mismatch({ format }, text) === undefined)).toEqual(good);
  });

  test('has all its issues listed, with their paths', () => {
    const line = { oneOf: [NULL, open({ count: { ...INTEGER, minimum: 1 } })] };
    const codec = json(closed({ id: STRING, lines: { items: line } }, { required: ['id'] })).codec();
    const value = { lines: [null, { count: 0 }, 'a'], totl: 1 };
    expect(codec.issues?.(value)).toEqual([
      { path: ['id'], message: 'the property is required' },
      { path: ['lines', 1, 'count'], message: 'expected at least 1, got 0' },
      { path: ['lines', 2], message: `'a' (a string) fits none of the 2 branches of "oneOf"` },
      { path: ['totl'], message: 'the schema does not allow it' },
    ]);
    expect(codec.mismatch(bodyOf(value))).toBe('$.id: the property is required.');
    expect(codec.mismatch(bodyOf({ ...value, id: '' }))).toBe('$.lines[1].count: expected at least 1, got 0.');
    expect(
      json({ items: false })
        .codec()
        .issues?.(times(500, () => 1)),
    ).toHaveLength(100);
  });

  test('is checked as it will be written', () => {
    const codec = json(closed({ at: { ...STRING, format: 'date-time' } })).codec();
    expect(codec.issues?.({ at: new Date(0), other: undefined })).toEqual([]);
    const circle: unknown[] = [];
    circle.push(circle);
    for (const value of [undefined, { a: Number.NaN }, 1n, new Map(), circle])
      expect(json(true).codec().issues?.(value)).toEqual([{ path: [], message: expect.stringContaining('the value is not JSON') }]);
  });

  test.each([
    ['', 'not JSON'],
    ['{} {}', 'not JSON'],
    ['"\xff"', 'not UTF-8'],
    ['[1e999]', 'too large'],
    [`${'['.repeat(20_000)}${']'.repeat(20_000)}`, 'nested deeper than 100'],
  ])('in a broken body is refused (%#)', (text, reason) => {
    expect(json(true).codec().mismatch(Buffer.from(text, 'latin1'))).toContain(reason);
  });
});

describe('the work of checking JSON is bounded', () => {
  const doubling = Object.fromEntries(times(45, (at) => [`d${at}`, at === 0 ? STRING : { allOf: [ref(`d${at - 1}`), ref(`d${at - 1}`)] }]));

  test('references that double at each level, also under "not"', () => {
    expect(mismatch({ ...ref('d44'), definitions: doubling }, 'a')).toContain('steps');
    expect(mismatch({ not: ref('d44'), definitions: doubling }, 'a')).toContain('steps');
  });

  test('many schemas at each level of a deep value', () => {
    const schema = nested(50, { items: { $ref: '#' } }, (inner) => ({ allOf: [inner] }));
    expect(
      mismatch(
        schema,
        nested(90, 1, (inner) => [inner]),
      ),
    ).toContain('nested schemas');
  });

  test('unique items take linear work', () => {
    expect(
      mismatch(
        { uniqueItems: true },
        times(10_000, (id) => ({ id })),
      ),
    ).toBeUndefined();
  });

  test('a large pattern on a long string', () => {
    expect(mismatch({ pattern: 'a[ab]{500}c' }, 'ab'.repeat(10_000))).toContain('steps');
  });

  test.each(['(a)\\1', '(?<x>a)\\k<x>', '(?i)a(?=b)', 'a{1000}'.repeat(60), `(${'a'.repeat(100)}){1000}`])(
    'a pattern that no engine can run, or that is too large, has no codec (%#)',
    (pattern) => {
      expect(refusal(() => json({ pattern }).codec())).toMatch(/^INVALID_SCHEMA: The pattern .* cannot be checked/);
    },
  );
});
