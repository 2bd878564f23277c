import { expect, test } from 'vitest';
import { MAX_ARGUMENTS } from '../../../src/sql/expressions/limits.ts';
import { refusalOf, table, typeOf } from './run.ts';

test.each(
  table(`
    9223372036854775808 → 9223372036854775808: This number is too large for a BIGINT.
    1e309 → too large for a DOUBLE
    1 + (s - 1) → s - 1: - takes two numbers, not STRING and INTEGER.
    s + 1 → + takes two numbers or two strings
    1 || 2 → || takes two strings
    i + NULL → not INTEGER and NULL
    ts + ts → There is no TIMESTAMP + TIMESTAMP
    -s → A sign goes before a number
    CAST(i AS DECIMAL(1000, 0)) + 1 → limit of 1000 digits
    i = s → INTEGER cannot be compared with STRING
    ts = 1 → TIMESTAMP cannot be compared with INTEGER
    tm = ts → TIME cannot be compared with TIMESTAMP
    l > '2026-01' → is not a valid BIGINT
    a = ARRAY['1'] → cannot be compared
    st = STRUCT(x := 1) → cannot be compared
    i = NULL → Write IS NULL
    NULL IS DISTINCT FROM i → Write IS NULL
    i BETWEEN NULL AND 1 → Write IS NULL
    b < TRUE → BOOLEAN has no order
    a >= a → ARRAY<INTEGER> has no order
    ARRAY[1] BETWEEN a AND a → has no order
    ROWTIME > 'soon' → 'soon': 'soon' is not a valid TIMESTAMP. Write it like '2026-03-01T13:45:00'.
    dt = '1970-13' → '1970-13' is not a valid DATE
    b AND i → i: AND needs a BOOLEAN, but this is INTEGER.
    NOT NULL → NOT needs a BOOLEAN
    i LIKE '7' → i: LIKE needs a STRING
    s LIKE 'a' ESCAPE '😀' → cannot be an escape character
    i IN (1, 'one') → 'one': 'one' does not convert to INTEGER
    i IN (1, s) → s: This is STRING, which does not convert to INTEGER
    s IN (1, i) → i: This is INTEGER
    b IN (1) → does not convert to BOOLEAN
    b IN ('maybe') → does not convert to BOOLEAN
    d IN (TRUE) → does not convert to DOUBLE
    y IN ('AQI=') → does not convert to BYTES
    a IN (1) → does not convert to ARRAY
    a IN (ARRAY[s]) → does not convert to ARRAY
    mp IN (MAP('a' := 'b')) → does not convert to MAP
    st IN (STRUCT(x := b)) → does not convert to STRUCT
    ARRAY[] → An ARRAY needs an item
    ARRAY[NULL] → An ARRAY needs an item
    MAP(NULL := 1) → A MAP needs a key
    MAP('a' := NULL) → A MAP needs a value
    MAP('a' := 1, 'b' := TRUE) → TRUE: This is BOOLEAN
    STRUCT(a := 1, A := 2) → There is already a field A
    a['1'] → A position in an array is an INTEGER
    mp[1] → The keys of this map are STRING
    st['X'] → Read a field with ->
    mp->a → Read from a map with ['key']
    st->nme → nme: The struct has no field NME. Did you mean NAME?
    CAST(y AS STRING) → BYTES cannot be cast to STRING
    CAST(s AS BYTES) → cannot be cast
    CAST(b AS DOUBLE) → cannot be cast
    CAST(l AS TIMESTAMP) → cannot be cast
    CAST(tm AS DATE) → cannot be cast
    CAST(s AS TAGS) → cannot be cast
    CAST(a AS ARRAY<DATE>) → cannot be cast
    CAST(mp AS MAP<STRING, DATE>) → cannot be cast
    CAST(st AS STRUCT<x DATE>) → cannot be cast
    CAST(a AS TAG) → TAG: There is no type TAG. Did you mean TAGS?
    CASE WHEN i THEN 1 END → i: WHEN needs a BOOLEAN
    CASE WHEN b THEN NULL END → All results of this CASE are NULL
    CASE WHEN b THEN i ELSE s END → these are INTEGER and STRING
    CASE i WHEN s THEN 1 END → cannot be compared
    numbr(1) → There is no function NUMBR. Did you mean NUMBER?
    number(s, x => x) → NUMBER does not take (STRING, a lambda with 1 parameter). It takes (DOUBLE) or (BIGINT).
    number('1') → does not take (STRING)
    number(DISTINCT i) → DISTINCT is for aggregate functions
    number(i) OVER (ORDER BY i) → A function with OVER cannot be used here
    exact(d) → does not take (DOUBLE)
    exact(1.25, STRUCT(k := s)) → does not take
    echo(1) → does not take (INTEGER)
    echo(1, l) → does not take (INTEGER, BIGINT)
    shift(weeks, dt) → weeks: WEEKS is not a unit
    shift(1, dt) → does not take (INTEGER, DATE)
    shift(days, 'soon') → 'soon' is not a valid DATE
    same(i, s) → does not take
    same(st, STRUCT(x := 1)) → does not take
    either(NULL, NULL) → EITHER cannot tell its type from NULL
    constant(i) → constant(i): Write a literal.
    twice(1) → The table function TWICE cannot be used here
    each(a, x => twice(x)) → cannot be used on a lambda's parameter
    each(a, (x, z) => 1) → a lambda with 2 parameters
    each(a, x => NULL) → cannot tell its type
    each(mp, (x, x) => 1) → There is already a parameter X
    each(a, x => each(a, x => 1)) → There is already a parameter X
    same(each(a, x => 1), x) → There is no column X
    fold(a, 0, (sum, x) => sum + l) → This lambda gives BIGINT, but must give INTEGER.
    i IN (SELECT 1) → A subquery cannot be used here`),
)('refuses %s', (text, expected) => expect(refusalOf(text)).toContain(expected));

test.each(
  table(`
    DECIMAL → needs a precision and a scale
    DECIMAL(4) → needs a precision and a scale
    DECIMAL(0, 0) → from 1 to 1000
    DECIMAL(1001, 0) → from 1 to 1000
    DECIMAL(2, 3) → from 0 to its precision
    VARCHAR(10) → has no size
    ARRAY<BIGNIT> → BIGNIT: There is no type BIGNIT. Did you mean BIGINT?
    STRUCT<a INT, a INT> → There is already a field A`),
)('refuses the type %s', (text, expected) => expect(refusalOf(text, typeOf)).toContain(expected));

test('refuses what is past a limit', () => {
  expect(refusalOf(`0.${'1'.repeat(1001)}`)).toContain('at most 1000 digits');
  expect(refusalOf(`either(${'1, '.repeat(MAX_ARGUMENTS)}1)`)).toContain('at most 10000 arguments');
  expect(refusalOf(`${'ARRAY<'.repeat(101)}INT${'>'.repeat(101)}`, typeOf)).toContain('limit of 100 levels');
  const doubled = `${'each('.repeat(40)}a${', x => STRUCT(p := x, q := x))'.repeat(40)}`;
  expect(refusalOf(doubled)).toContain('limit of 20000 parts');
});
