/** Functions on arrays, maps and JSON. */
import { describe } from 'vitest';
import { fails, gives, isRefused } from './scalars-cases.ts';

describe('arrays', () => {
  gives([
    ['ARRAY_LENGTH(ARRAY[1, NULL])', '2'],
    ['ARRAY[ARRAY_CONTAINS(ARRAY[1.5], 1.5), ARRAY_CONTAINS(ARRAY[1, NULL], NULL), ARRAY_CONTAINS(ARRAY[1], 2)]', '[true, true, false]'],
    ['ARRAY_CONTAINS(CAST(NULL AS ARRAY<INT>), 1)', 'false'],
    ['ARRAY_REMOVE(ARRAY[ARRAY[1], NULL, ARRAY[1]], ARRAY[1])', '[null]'],
    ['ARRAY_REMOVE(ARRAY[1, NULL], NULL)', '[1]'],
    ['ARRAY_CONCAT(ARRAY[ARRAY[1]], ARRAY[ARRAY[1]])', '[[1], [1]]'],
    ['ARRAY_CONCAT(NULL, ARRAY[1])', '[1]'],
    ['ARRAY_DISTINCT(ARRAY[STRUCT(a := 2), NULL, STRUCT(a := 1), STRUCT(a := 2), NULL])', '[Struct{A=2}, null, Struct{A=1}]'],
    ['ARRAY_UNION(ARRAY[2, 1, 2], ARRAY[3, 1, NULL])', '[2, 1, 3, null]'],
    ['ARRAY_INTERSECT(ARRAY[3.0, 1.0, 2.0, 3.0], ARRAY[2.0, 3.0])', '[3.0, 2.0]'],
    ['ARRAY_EXCEPT(ARRAY[3, 1, NULL, 3], ARRAY[1])', '[3, null]'],
    ['ARRAY_EXCEPT(ARRAY[1], NULL)', null],
    ['ARRAY[ARRAY_MAX(ARRAY[NULL, -2, -1]), ARRAY_MIN(ARRAY[2, NULL, 1]), ARRAY_MAX(ARRAY[CAST(NULL AS INT)])]', '[-1, 1, null]'],
    ['ARRAY_SORT(ARRAY[10, NULL, 9])', '[9, 10, null]'],
    ["ARRAY_SORT(ARRAY[NULL, FALSE, TRUE], 'desc')", '[true, false, null]'],
    ["ARRAY_SORT(ARRAY[1], 'up')", null],
    ['TRANSFORM(ARRAY[ARRAY[2, 1]], x => ARRAY_CONCAT(ARRAY_SORT(x), x))', '[[1, 2, 2, 1]]'],
    ['ARRAY_JOIN(ARRAY[1e0, NULL])', '1.0,null'],
    ["ARRAY_JOIN(ARRAY['a', 'b'], NULL)", 'ab'],
    ["ARRAY_JOIN(CAST(NULL AS ARRAY<INT>), '-')", null],
    ['ARRAY[SLICE(ARRAY[1, 2, 3], 2, 3), SLICE(ARRAY[1, 2], NULL, 1), SLICE(ARRAY[1, 2], 2, NULL)]', '[[2, 3], [1], [2]]'],
    ['ARRAY[SLICE(ARRAY[1], 2, 1), SLICE(ARRAY[1], 0, 1), SLICE(ARRAY[1], 1, 2), SLICE(ARRAY[1], 3, 1)]', '[[], null, null, null]'],
    ['GENERATE_SERIES(1, -1)', '[1, 0, -1]', 'ARRAY<INTEGER>'],
    ['GENERATE_SERIES(0, 0)[1]', '0'],
    ['GENERATE_SERIES(1, 6, 2)', '[1, 3, 5]'],
    ['GENERATE_SERIES(9223372036854775805, 9223372036854775807, 2)', '[9223372036854775805, 9223372036854775807]', 'ARRAY<BIGINT>'],
    ['GENERATE_SERIES(9007199254740992, 9007199254740991)[2]', '9007199254740991'],
  ]);
  fails([
    ['GENERATE_SERIES(1, 2, 0)', 'must not be 0'],
    ['GENERATE_SERIES(1, 2, -1)', 'away from 2'],
    ['GENERATE_SERIES(0, 9223372036854775807)', 'more than the limit'],
    ['ARRAY_MAX(ARRAY[ARRAY[1]])', 'simple values'],
  ]);
});

describe('maps', () => {
  gives([
    ["MAP_KEYS(MAP('b' := 1, 'a' := 2))", '[b, a]'],
    ["MAP_VALUES(MAP('b' := 1, 'a' := NULL))", '[1, null]'],
    ["MAP_UNION(MAP(1.0 := 'a', 2.0 := 'b'), MAP(1.0 := 'c'))", '{1.0=c, 2.0=b}'],
    ["MAP_UNION(MAP('a' := 1), NULL)", '{a=1}'],
    ["ARRAY[AS_MAP(ARRAY['__proto__', 'b'], ARRAY[1]), AS_MAP(ARRAY['a'], ARRAY[1, 2])]", '[{__proto__=1, b=null}, {a=1}]'],
    ["ENTRIES(MAP('b' := 1, 'a' := 2), TRUE)", '[Struct{K=a,V=2}, Struct{K=b,V=1}]', 'ARRAY<STRUCT<`K` STRING, `V` INTEGER>>'],
    ["ENTRIES(MAP('b' := 1, 'a' := 2), FALSE)[1]->K", 'b'],
  ]);
});

describe('lambdas', () => {
  gives([
    ['FILTER(ARRAY[1, NULL, 3], x => x > 1)', '[3]'],
    ["FILTER(MAP('a' := 1, 'b' := 2), (k, v) => v > 1)", '{b=2}'],
    ["TRANSFORM(ARRAY['a', NULL], x => LEN(x))", '[1, null]', 'ARRAY<INTEGER>'],
    ["TRANSFORM(MAP('a' := 1), (k, v) => v = 1, (k, v) => ARRAY[k])", '{true=[a]}', 'MAP<BOOLEAN, ARRAY<STRING>>'],
    ["REDUCE(ARRAY['a', 'b'], '>', (s, x) => s + x)", '>ab'],
    ["REDUCE(MAP('ab' := 3), 1, (s, k, v) => s + LEN(k) * v)", '7'],
    ['REDUCE(CAST(NULL AS ARRAY<INT>), 5, (s, x) => s + x)', '5'],
    ['REDUCE(ARRAY[1], CAST(NULL AS INT), (s, x) => x)', null],
  ]);
  fails([
    ['FILTER(ARRAY[TRUE, NULL], x => x)', 'gave null'],
    ["FILTER(MAP('a' := 1, 'b' := NULL), (k, v) => TRUE)", 'null value'],
    ["TRANSFORM(MAP('a' := 1, 'b' := 2), (k, v) => 1.0, (k, v) => v)", 'the same key'],
  ]);
  isRefused([["TRANSFORM(MAP('a' := 1), (k, v) => k)", 'does not take']]);
});

describe('JSON', () => {
  gives([
    ['EXTRACTJSONFIELD(\'{"a": [{"b-c": "x\\u00e9"}]}\', \'$.a[0].b-c\')', 'xé'],
    [`EXTRACTJSONFIELD('{"a.b": {"n": 12345678901234567890.10}}', '$["a.b"]')`, '{"n":12345678901234567890.10}'],
    ["EXTRACTJSONFIELD('[0, null]', '$.1')", 'null'],
    ["EXTRACTJSONFIELD('{\"it''s\": \"a//b\"}', '$[''it\\''s'']')", 'a//b'],
    ["COALESCE(EXTRACTJSONFIELD('[1]', '$.length'), EXTRACTJSONFIELD('{}', '$.constructor.a'), EXTRACTJSONFIELD('[1]', '$[1]'))", null],
    ["TRANSFORM(ARRAY['null', ' [1] ', '', '[1,]', '1 // one', NULL], x => IS_JSON_STRING(x))", '[true, true, false, false, false, false]'],
    ["ARRAY[JSON_ARRAY_LENGTH('[1, [2, 3]]'), JSON_ARRAY_LENGTH('{}')]", '[2, null]'],
    [`JSON_ITEMS('["a", 1.0, {"b": null}]')`, '["a", 1.0, {"b":null}]'],
    [`JSON_KEYS('{"b": 1, "2": 1, "__proto__": 1}')`, '[b, 2, __proto__]'],
    ["JSON_KEYS('[]')", null],
    [`JSON_RECORDS('{"a": "x", "b": [1, 2]}')`, '{a=x, b=[1,2]}'],
    [`ARRAY[JSON_ARRAY_CONTAINS('[1]', 1), JSON_ARRAY_CONTAINS('[1.0]', 1), JSON_ARRAY_CONTAINS('["1", [1]]', 1)]`, '[true, false, false]'],
    [
      "ARRAY[JSON_ARRAY_CONTAINS('[1.0]', 1e0), JSON_ARRAY_CONTAINS('[1]', 1e0), JSON_ARRAY_CONTAINS('[1.50]', 1.5)]",
      '[true, false, true]',
    ],
    ["ARRAY[JSON_ARRAY_CONTAINS('[null]', NULL), JSON_ARRAY_CONTAINS(NULL, NULL), JSON_ARRAY_CONTAINS('[', 'a')]", '[true, false, false]'],
    ["JSON_ARRAY_CONTAINS('[9007199254740993]', 9007199254740992)", 'false'],
    [`JSON_CONCAT('{"a": {"x": 1}, "b": 2}', '{"a": 1.0}')`, '{"a":1.0,"b":2}'],
    ["JSON_CONCAT('[[1]]', '{}', 'null')", '[[1],{},null]'],
    ['TO_JSON_STRING(NULL)', 'null'],
    [
      `TO_JSON_STRING(STRUCT(a := MAP(1 := ARRAY[1e0, LN(0), NULL]), b := 1.50, c := '"'))`,
      '{"A":{"1":[1.0,"-Infinity",null]},"B":1.50,"C":"\\""}',
    ],
    ["TO_JSON_STRING(STRUCT(d := CAST('2020-01-02' AS DATE), b := TO_BYTES('a', 'utf8')))", '{"D":"2020-01-02","B":"YQ=="}'],
  ]);
  fails([
    ["EXTRACTJSONFIELD('[1]', '$[*]')", 'not a JSON path'],
    ["EXTRACTJSONFIELD('{}', 'a')", 'not a JSON path'],
    ["JSON_KEYS('{a}')", 'is not JSON'],
    ["JSON_CONCAT('1', '')", 'is not JSON'],
    ["JSON_ITEMS(LPAD('', 1001, '['))", 'more than 1000 levels'],
  ]);
});
