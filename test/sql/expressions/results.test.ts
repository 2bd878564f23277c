import { describe, expect, test } from 'vitest';
import { checked, shown, table } from './run.ts';

const RESULTS = {
  literals: `
    2147483647 → 2147483647 INTEGER
    -2147483649 → -2147483649 BIGINT
    -9223372036854775808 → -9223372036854775808 BIGINT
    1.50 → 1.50 DECIMAL(3, 2)
    -.005 → -0.005 DECIMAL(4, 3)
    10. → 10 DECIMAL(2, 0)
    1e10 → 1.0E10 DOUBLE
    -0e0 → -0.0 DOUBLE`,
  integers: `
    2147483647 + 1 → -2147483648 INTEGER
    -2147483648 - 1 → 2147483647 INTEGER
    2147483647 * 2147483647 → 1 INTEGER
    -2147483648 / -1 → -2147483648 INTEGER
    -(-2147483648) → -2147483648 INTEGER
    -i / 2 → -3 INTEGER
    -i % 7 → 0 INTEGER
    -(i - i) → 0 INTEGER
    +i + l → 12 BIGINT
    -l * 0 → 0 BIGINT
    9007199254740991 + 2 → 9007199254740993 BIGINT
    -(-9223372036854775808) → -9223372036854775808 BIGINT
    i / 0 → null INTEGER!
    9223372036854775807 % 0 → null BIGINT!
    no_i + 1 → null INTEGER!
    -no_l → null BIGINT!`,
  'decimals and doubles': `
    m + 0.005 → 10.505 DECIMAL(6, 3)
    m - i → 3.50 DECIMAL(13, 2)
    m * m → 110.2500 DECIMAL(9, 4)
    l * m → 52.50 DECIMAL(24, 2)
    m / 0.4 → 26.250000 DECIMAL(9, 6)
    m / 2 → 5.2500000000000 DECIMAL(15, 13)
    m / 1.1 → null DECIMAL(9, 6)!
    m / 0.0 → null DECIMAL(9, 6)!
    -m % 4.0 → -2.50 DECIMAL(3, 2)
    m % 0.0 → null DECIMAL(3, 2)!
    m * d → 26.25 DOUBLE
    -d / 0 → -Infinity DOUBLE
    d % 0 → NaN DOUBLE
    d + 9223372036854775807 → 9.223372036854776E18 DOUBLE`,
  strings: `
    s + '-' || s → abc-abc STRING
    s + no_s → null STRING!
    no_s || s || NULL → abc STRING
    spaces(16777216) + '' IS NULL → false BOOLEAN
    spaces(16777216) + 'a' → null STRING!
    CAST(ARRAY[spaces(16777215)] AS STRING) → null STRING!`,
  casts: `
    CAST(-2.9e0 AS INT) → -2 INTEGER
    CAST(-0.9e0 AS BIGINT) → 0 BIGINT
    CAST(1e30 AS INT) → 2147483647 INTEGER
    CAST(1e30 AS BIGINT) → 9223372036854775807 BIGINT
    CAST(d % 0 AS BIGINT) → 0 BIGINT
    CAST(4294967297 AS INT) → 1 INTEGER
    CAST(-4294967297.9 AS INT) → -1 INTEGER
    CAST(-m AS DECIMAL(2, 0)) → -11 DECIMAL(2, 0)
    CAST(1.005e0 AS DECIMAL(3, 2)) → 1.01 DECIMAL(3, 2)
    CAST(9.995 AS DECIMAL(3, 2)) → null DECIMAL(3, 2)!
    CAST(d / 0 AS DECIMAL(3, 2)) → null DECIMAL(3, 2)!
    CAST(' +12 ' AS INT) → 12 INTEGER
    CAST('1.0' AS INT) → null INTEGER!
    CAST('2147483648' AS INT) → null INTEGER!
    CAST('9007199254740993' AS BIGINT) → 9007199254740993 BIGINT
    CAST('1e400' AS DOUBLE) → null DOUBLE!
    CAST('1.25e1' AS DECIMAL(2, 0)) → 13 DECIMAL(2, 0)
    CAST(ARRAY[' Ye', 'T', 'truer', '', 'no'] AS ARRAY<BOOLEAN>) → [true, true, false, false, false] ARRAY<BOOLEAN>
    CAST(0.00000001 AS STRING) → 0.00000001 STRING
    CAST(a AS TAGS) → [1, null, 3] ARRAY<STRING>
    CAST(mp AS MAP<STRING, DOUBLE>) → {a=1.0} MAP<STRING, DOUBLE>
    CAST(MAP(1.1 := 1, 1.2 := 2) AS MAP<DECIMAL(1, 0), INT>) → {1=2} MAP<DECIMAL(1, 0), INTEGER>
    CAST(CAST(st AS STRUCT<constructor INT, x DOUBLE, "toString" INT>) AS STRING) → Struct{X=1.0} STRING
    CAST(STRUCT(a := 1, b := a, c := NULL) AS STRING) → Struct{A=1,B=[1, null, 3]} STRING
    CAST(ARRAY['1', 'x'] AS ARRAY<INT>) → null ARRAY<INTEGER>!
    CAST(NULL AS BYTES) → null BYTES
    CAST(no_m AS DECIMAL(9, 1)) → null DECIMAL(9, 1)`,
  times: `
    CAST('2026' AS TIMESTAMP) → 2026-01-01T00:00:00.000 TIMESTAMP
    CAST('2026-03-01T04' AS TIMESTAMP) → 2026-03-01T04:00:00.000 TIMESTAMP
    CAST('2026-03-01T04:05:06.7-0330' AS TIMESTAMP) → 2026-03-01T07:35:06.700 TIMESTAMP
    CAST('2026-03-01T+01:00' AS TIMESTAMP) → 2026-02-28T23:00:00.000 TIMESTAMP
    CAST('0001-03-01T04:05:06.789999Z' AS TIMESTAMP) → 0001-03-01T04:05:06.789 TIMESTAMP
    CAST('2026-02-29' AS TIMESTAMP) → null TIMESTAMP!
    CAST('2026-03-01T24:01' AS TIMESTAMP) → null TIMESTAMP!
    CAST('2026-03' AS DATE) → 2026-03-01 DATE
    CAST('2026-03-01T04' AS DATE) → null DATE!
    CAST('04:05:00.5' AS TIME) → 04:05 TIME
    CAST(CAST('1969-12-31T23:59:58' AS TIMESTAMP) AS DATE) → 1969-12-31 DATE
    CAST(CAST('1969-12-31T23:59:58' AS TIMESTAMP) AS TIME) → 23:59:58 TIME
    CAST(dt AS TIMESTAMP) → 1970-01-11T00:00:00.000 TIMESTAMP`,
  containers: `
    ARRAY[a[1], a[-1], a[0], a[4], a[-4], a[l - 2], a[no_i], no_a[1]] → [1, 3, null, null, null, 3, null, null] ARRAY<INTEGER>
    ARRAY[mp['a'], mp['constructor'], mp[no_s], no_mp['a'], st->x, no_st->x] → [1, null, null, null, 1, null] ARRAY<INTEGER>
    MAP(1.5 := 'a', 2.5 := 'b', 1.5 := 'c') → {1.5=c, 2.5=b} MAP<DECIMAL(2, 1), STRING>
    MAP(1.5 := 'a', 2.5 := 'b')[2.50] → b STRING
    STRUCT("__proto__" := i)->"__proto__" → 7 INTEGER
    ARRAY[NULL, 1, '2147483648', l] → [null, 1, 2147483648, 5] ARRAY<BIGINT>
    ARRAY[m, '0.125'] → [10.500, 0.125] ARRAY<DECIMAL(5, 3)>
    ARRAY[1, m, d, '3e2'] → [1.0, 10.5, 2.5, 300.0] ARRAY<DOUBLE>
    ARRAY[s, 1, 1.50, 1e0, TRUE] → [abc, 1, 1.50, 1.0, true] ARRAY<STRING>
    ARRAY[b, 'N', 'yes'] → [true, false, true] ARRAY<BOOLEAN>
    ARRAY[dt, '2026'] → [1970-01-11, 2026-01-01] ARRAY<DATE>
    ARRAY[a, ARRAY['0.5']] → [[1.0, null, 3.0], [0.5]] ARRAY<ARRAY<DECIMAL(11, 1)>>
    ARRAY[mp, MAP(1 := '2147483648')] → [{a=1}, {1=2147483648}] ARRAY<MAP<STRING, BIGINT>>
    CAST(ARRAY[st, STRUCT(z := 2, x := '0.5')] AS STRING) → [Struct{X=1.0}, Struct{X=0.5,Z=2}] STRING`,
  'failures that stay in their part': `
    ARRAY[1 / 0, 2, fail()] → [null, 2, null] ARRAY<INTEGER>!!
    MAP('a' := 1 / 0) → {a=null} MAP<STRING, INTEGER>!
    STRUCT(a := crash(), b := 2)->b → 2 INTEGER!
    CAST(no_i + 1 AS STRING) IS NULL → true BOOLEAN!
    either(fail(), l) → 5 BIGINT!
    either(1 / 0, 2) → null INTEGER!
    fail() IS NULL → null BOOLEAN!
    ts > s → null BOOLEAN!
    FALSE OR no_b → null BOOLEAN!
    no_b AND FALSE → null BOOLEAN!
    b AND b AND no_b → null BOOLEAN!
    NOT no_b → null BOOLEAN!
    no_s LIKE '%' → null BOOLEAN!
    s LIKE no_s → null BOOLEAN!`,
  CASE: `
    CASE WHEN i < 0 THEN fail() WHEN b THEN 2 WHEN fail() = 1 THEN 3 ELSE fail() END → 2 INTEGER
    CASE WHEN no_b THEN 1 END → null INTEGER
    CASE WHEN b THEN NULL ELSE s END → null STRING
    CASE m WHEN 1 THEN 'a' WHEN 10.5 THEN 'b' END → b STRING
    CASE no_m WHEN no_m THEN 'a' ELSE 'b' END → b STRING`,
  calls: `
    number(l) → BIGINT: 5 STRING
    number(i) → DOUBLE: 7.0 STRING
    number(NULL) → null STRING
    exact(i) → DECIMAL: 7 STRING
    exact(a) → ARRAY<DECIMAL>: [1, null, 3] STRING
    exact(st) → STRUCT: Struct{X=1} STRING
    exact(12, STRUCT(k := s, "v" := d)) → DECIMAL(3, 1), STRUCT<K STRING, \`v\` T>: 12.0 Struct{K=abc,v=2.5} STRING
    echo(b, 1) → ANY, STRING..., INT: true 1 STRING
    echo(b, s, 1) → ANY, STRING..., INT: true abc 1 STRING
    echo(b, s, 'x', 1) → ANY, STRING..., INT: true abc x 1 STRING
    ARRAY[echo(b, no_i), echo(b, s, no_i), echo(b, s, s, no_i), echo()] → [null, null, null, : ] ARRAY<STRING>
    shift(HOURS, dt) → UNIT, DATE: 3600000 1970-01-11 STRING
    shift(day, '2026-03-01T04') → UNIT, TIMESTAMP: 86400000 2026-03-01T04:00:00.000 STRING
    same(mp, s, d) → MAP<T, U>, T, U: {a=1.0} abc 2.5 STRING
    either(NULL, no_l, 0) → 0 BIGINT
    either('2026', ts) → 2026-01-01T00:00:00.000 TIMESTAMP
    constant(1.50) → 1.50 STRING`,
  lambdas: `
    each(a, i => i IS NULL) → [false, true, false] ARRAY<BOOLEAN>
    each(mp, (k, v) => k + s + CAST(v AS STRING)) → [aabc1] ARRAY<STRING>
    each(ARRAY[1, 2], x => each(ARRAY[10, 20], z => z - x + i)) → [[16, 26], [15, 25]] ARRAY<ARRAY<INTEGER>>
    each(each(ARRAY[1, 2], x => x * 2), x => x + 0.5) → [2.5, 4.5] ARRAY<DECIMAL(12, 1)>
    fold(ARRAY[1, 2], l, (sum, x) => sum * 10 + x) → 512 BIGINT
    fold(ARRAY[1, 2], d, (sum, x) => x) → 2.0 DOUBLE
    each(a, x => x + 1) → null ARRAY<INTEGER>!
    each(zeros(21), x => spaces(16000000) IS NULL) → null ARRAY<BOOLEAN>!`,
};

describe.each(Object.entries(RESULTS))('%s', (_, cases) => {
  test.each(table(cases))('%s gives %s', (text, expected) => expect(shown(checked(text))).toBe(expected));
});

const TRUE = `
  i = 7.0; 8 > i; i < 7.5; i <> 2147483648; l <= 5e0; m = 10.5; m > 10.499; m >= l; d = 2.5; 0e0 = -0e0
  9007199254740993 > 9007199254740992; 9007199254740993 = 9007199254740992e0; s > 'ab'; 'Z' < 'a'; '😀' < '～'; b = TRUE; y >= y
  ts > dt; dt = '1970-01-11'; '1970-01-11T00:00:00.001' = ts; tm < '00:00:06'; ts > CAST(dt AS STRING)
  ROWTIME = '1970-01-01T00:00:01'; ROWTIME BETWEEN '1970' AND 1000; ROWTIME IN ('1970-01-01T01:00:01+01')
  a = ARRAY[1e0, NULL, 3]; mp <> MAP('b' := 1); MAP('a' := 1, 'b' := 2) = MAP('b' := 2, 'a' := l - 4); st = STRUCT(name := NULL, x := 1)
  no_i IS NULL; NULL IS NULL; i IS NOT NULL; NOT no_i = 1; i IS DISTINCT FROM no_l; no_m IS NOT DISTINCT FROM no_m
  d % 0 IS NOT DISTINCT FROM d % 0; 0e0 IS NOT DISTINCT FROM -0e0; a IS DISTINCT FROM ARRAY[1]
  i BETWEEN 7 AND 7.5; i + 0 BETWEEN l AND m; no_i NOT BETWEEN 1 AND 2; s + '' BETWEEN 'a' AND 'b'
  i IN (1, NULL, '7'); i IN (1, l + 2); m IN (1, 10.5); s IN (1, 'abc'); b IN ('y'); y IN (no_y, y); no_i NOT IN (1)
  a IN (ARRAY['1', NULL, 3]); st IN (STRUCT(x := 1)); 9007199254740993 IN (1, 9007199254740993)
  TRUE OR no_b; FALSE OR FALSE OR b OR no_b; b AND b AND b; s LIKE 'a%'; s NOT LIKE 'A%'; 'a%' LIKE '_!%' ESCAPE '!'; '😀' LIKE '_'`;
const FALSE = `
  no_i = no_i; no_i <> 1; no_i < 1; no_i <= 1; no_i > -1; no_i >= -1; 1 > no_i; no_m <> m; no_a = no_a; a <> no_a; i < 7; i > 7; i <> 7
  d % 0 = d % 0; d % 0 > 1; 9007199254740993 = 9007199254740992
  no_i BETWEEN -1 AND 1; i + 0 BETWEEN no_i AND 9; i + 0 BETWEEN 1 AND 6; i + 0 BETWEEN 8 AND 9
  no_i IN (NULL, no_i, 1); NULL IN (NULL); i IN (NULL); i IN (4294967303); m IN (10.501); st IN (STRUCT(x := 1, z := 2)); no_a IN (no_a)
  FALSE AND no_b; b AND FALSE AND no_b; FALSE OR FALSE OR FALSE; s LIKE 'a.c'; 'ab' LIKE '_!%' ESCAPE '!'`;

describe.each([
  [true, TRUE],
  [false, FALSE],
])('conditions that are %s', (expected, cases) => {
  test.each(cases.trim().split(/;\s|\n\s*/))('%s', (text) => expect(shown(checked(text))).toBe(`${expected} BOOLEAN`));
});
