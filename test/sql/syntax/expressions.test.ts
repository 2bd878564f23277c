import { describe, expect, test } from 'vitest';
import { parseExpression, parseType } from '../../../src/sql/syntax/parser.ts';
import { childrenOf } from '../../../src/sql/syntax/walk.ts';
import { outline, textAt } from './trees.ts';

describe('expressions', () => {
  test.each([
    ['a OR b AND NOT c = d OR e', '(or A (and B (not (= C D))) E)'],
    ['a - b - c * d % e', '(- (- A B) (% (* C D) E))'],
    ['a || b + c != d', '(<> (|| A (+ B C)) D)'],
    ['(a + b) / -c[1]->d', '(/ (+ A B) (minus (field (subscript C 1) D)))'],
    ['a -1 - -2 + +3 - -(4)', '(- (+ (- (- A 1) -2) (plus 3)) (minus 4))'],
    ["-a::int ^ 2 * b || c->>'k' = d IS NOT TRUE", '(not (isTrue (= (->> (|| (* (^ (minus (cast A)) 2) B) C) "k") D)))'],
    ['a + b AT TIME ZONE c', '(+ A (AT TIME ZONE B C))'],
    ['s.end.from + size + left(minutes, 1)', '(+ (+ (field S.END FROM) SIZE) (LEFT MINUTES 1))'],
    ['substring(for, 1) || trim(both) || position(a, b IN (c))', '(|| (|| (SUBSTRING FOR 1) (TRIM BOTH)) (POSITION A (in B C)))'],
    ['(SELECT a ilike, b similar, c filter, interval at FROM s)', '(subquery (query A B C INTERVAL))'],
    ['f(a ORDER BY b) FILTER (WHERE c) + g() WITHIN GROUP (ORDER BY d)', '(+ (F A B C) (G D))'],
    ['a<-1', '(< A -1)'],
    ['a NOT BETWEEN 1 AND b + 2 AND c', '(and (not (between A 1 (+ B 2))) C)'],
    ['a IS NOT NULL AND b IS NULL', '(and (not (isNull A)) (isNull B))'],
    ['a IS NOT DISTINCT FROM b + 1', '(IS NOT DISTINCT FROM A (+ B 1))'],
    ['a IS DISTINCT FROM NULL', '(IS DISTINCT FROM A null)'],
    ["a NOT IN (1, 'it''s', true)", `(not (in A 1 "it's" true))`],
    ['a NOT IN (SELECT b)', '(not (inQuery A (query B)))'],
    ['NOT EXISTS (SELECT a) OR (SELECT b) > 1', '(or (not (exists (query A))) (> (subquery (query B)) 1))'],
    ['CASE a WHEN 1 THEN b WHEN 2 THEN c ELSE d END', '(case A 1 B 2 C D)'],
    ['ARRAY[a, ARRAY[]][1]', '(subscript (array A (array)) 1)'],
    ["MAP('a' := 1, b:=STRUCT(c := d), e := STRUCT())", '(map "a" 1 B (struct D) E (struct))'],
    ['f(a, x => x + 1, (k, v) => k, (b), (c) => c)', '(F A (+ X 1) K B C)'],
    ['dateadd(days, 1, date)', '(DATEADD DAYS 1 DATE)'],
    ['count(*) + count()', '(+ (COUNT) (COUNT))'],
    ['lag(a) OVER (PARTITION BY b, c ORDER BY d)', '(LAG A B C D)'],
    ['s.1st + "a""b".`c` + a@b + 1e5x', '(+ (+ (+ S.1ST a"b.c) A@B) 1E5X)'],
    ["'a\\' /* b */ || '--'", '(|| "a\\\\" "--")'],
  ])('%s', (text, tree) => expect(outline(parseExpression(text))).toBe(tree));

  test.each([
    ['-9223372036854775808', { kind: 'integer', text: '-9223372036854775808' }],
    ['1.50', { kind: 'decimal', text: '1.50' }],
    ['1.', { kind: 'decimal', text: '1.' }],
    ['-.5', { kind: 'decimal', text: '-.5' }],
    ['1.E-3', { kind: 'double', text: '1.E-3' }],
    ['1e0', { kind: 'double', text: '1e0' }],
    ["a LIKE 'b' ESCAPE '!'", { kind: 'like', escape: '!' }],
    ['COUNT(DISTINCT a)', { isDistinct: true, args: [{ name: 'A' }], over: undefined }],
    ['f((k, v) => 1)', { args: [{ kind: 'lambda', parameters: [{ name: 'K' }, { name: 'V' }] }] }],
    ['STRUCT(a := 1, `b` := 2)', { fields: [{ name: 'A' }, { name: 'b' }] }],
    ['CASE WHEN a THEN b END', { operand: undefined, otherwise: undefined }],
    ['CAST(a AS ARRAY<INT>)', { kind: 'cast', type: { kind: 'array' } }],
  ])('%s', (text, tree) => expect(parseExpression(text)).toMatchObject(tree));

  test('have places that include the parentheses of their operands', () => {
    const text = ' (a + b) * f(c)[1] ';
    const product = parseExpression(text);
    expect([product, ...childrenOf(product)].map((node) => textAt(text, node))).toEqual([text.trim(), 'a + b', 'f(c)[1]']);
  });
});

describe('types', () => {
  test.each([
    ['decimal(4, 2)', { kind: 'named', name: 'DECIMAL', parameters: [4, 2] }],
    ['VARCHAR(STRING)', { kind: 'named', name: 'STRING', parameters: [] }],
    ['`mine`', { kind: 'named', name: 'mine' }],
    ['MAP<INT, ARRAY<ARRAY<DATE>>>', { key: { name: 'INT' }, value: { element: { element: { name: 'DATE' } } } }],
    ['STRUCT<key STRING, `b` STRUCT<>>', { fields: [{ name: 'KEY' }, { name: 'b', type: { kind: 'struct', fields: [] } }] }],
    ['STRUCT< >', { kind: 'struct', fields: [] }],
  ])('%s', (text, tree) => expect(parseType(text)).toMatchObject(tree));
});
