/** Functions on text, bytes and URLs. */
import { describe, expect, test } from 'vitest';
import { occurrences, piecesOf } from '../../../src/sql/expressions/occurrences.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';
import { compiled, fails, gives, isRefused } from './scalars-cases.ts';

describe('text', () => {
  gives([
    ["ARRAY[LEN('é😀'), LEN(TO_BYTES('é😀', 'utf8'))]", '[3, 6]'],
    ["UCASE('straße') || LCASE('ÀB')", 'STRASSEàb'],
    ["INITCAP(' éCOLE  no-one 1ST ')", 'École  No-one 1st '],
    ["LEN(TRIM(CHR(1) || ' a ' || CHR(160) || CHR(10)))", '3'],
    ["ARRAY[SUBSTRING('abcd', 2), SUBSTRING('abcd', 0, 2), SUBSTRING('abcd', -3, 2), SUBSTRING('abcd', -9, 1)]", '[bcd, ab, bc, a]'],
    ["SUBSTRING('abcd', 9) || SUBSTRING('abcd', 1, -1)", ''],
    ["FROM_BYTES(SUBSTRING(TO_BYTES('00ff80', 'hex'), 2, 1), 'hex')", 'FF'],
    ["CONCAT('a', NULL, 'b') || CONCAT(NULL, NULL)", 'ab'],
    ["FROM_BYTES(CONCAT(NULL, TO_BYTES('ff', 'hex'), TO_BYTES('80', 'hex')), 'hex')", 'FF80'],
    ["CONCAT_WS('-', NULL, 'a', '', NULL, 'b')", 'a--b'],
    ["CONCAT_WS(NULL, 'a')", null],
    ["FROM_BYTES(CONCAT_WS(TO_BYTES('00', 'hex'), TO_BYTES('ff', 'hex'), TO_BYTES('80', 'hex')), 'hex')", 'FF0080'],
    [
      "ARRAY[LPAD('x', 4, 'ab'), RPAD('x', 4, 'ab'), LPAD('xyz', 2, 'a'), RPAD('x', -1, 'a'), LPAD('x', 1, '')]",
      '[abax, xaba, xy, null, null]',
    ],
    ["FROM_BYTES(LPAD(TO_BYTES('ff', 'hex'), 3, TO_BYTES('00', 'hex')), 'hex')", '0000FF'],
    ["ARRAY[REPLACE('a.b.', '.', '$&'), REPLACE('ab', '', '-'), REPLACE('', '', '-'), REPLACE('aaa', 'aa', '')]", '[a$&b$&, -a-b-, -, a]'],
    ["SPLIT('|a||', '|')", '[, a, , ]'],
    ["SPLIT('abc', '')", '[a, b, c]'],
    ["ARRAY_LENGTH(SPLIT('', ''))", '1'],
    ["TRANSFORM(SPLIT(TO_BYTES('80ff81', 'hex'), TO_BYTES('ff', 'hex')), x => FROM_BYTES(x, 'hex'))", '[80, 81]'],
    ["SPLIT_TO_MAP('a=1&&b&c=&a=2=3', '&', '=')", '{a=2, c=}'],
    ["COALESCE(SPLIT_TO_MAP('a', '', '='), SPLIT_TO_MAP('a', '=', '='))", null],
    ["ARRAY[INSTR('banana', 'an'), INSTR('banana', 'an', 3), INSTR('banana', 'ana', 1, 2), INSTR('banana', 'an', 1, 3)]", '[2, 4, 4, 0]'],
    ["ARRAY[INSTR('banana', 'a', -1), INSTR('banana', 'a', -2), INSTR('banana', 'a', -2, 2), INSTR('banana', 'a', -1, 4)]", '[6, 4, 2, 0]'],
    [
      "ARRAY[INSTR(NULL, 'a'), INSTR('a', 'a', 9), INSTR('a', 'a', 1, 0), INSTR('a', '', 1, 9), INSTR('a', 'a', NULL)]",
      '[0, 0, 0, 0, null]',
    ],
    ["ARRAY[ELT(2, NULL, 'b'), ELT(0, 'a'), ELT(2, 'a'), ELT(NULL, 'a'), ELT(1)]", '[b, null, null, null, null]'],
    ["ARRAY[FIELD('b', NULL, 'b', 'b'), FIELD('c', 'a'), FIELD(NULL, NULL)]", '[2, 0, 0]'],
    ["ARRAY[CHR(128512), CHR(1114112), CHR('\\u00e9'), CHR('\\ud83d\\ude00'), CHR('233')]", '[😀, null, é, 😀, null]'],
  ]);
  fails([
    ["CHR('\\u00zz')", 'four hex digits'],
    ["LPAD('', 2000000000, 'x')", 'longer than the limit'],
    ["REPLACE(LPAD('', 9000, 'x'), 'x', LPAD('', 9000, 'y'))", 'longer than the limit'],
    ["SPLIT(LPAD('', 1000001, 'x'), '')", 'more than the limit'],
  ]);
  isRefused([["CONCAT('a', TO_BYTES('b', 'utf8'))", 'does not take (STRING, BYTES)']]);
});

describe('masks', () => {
  gives([
    ["MASK('Éa ٣9_')", 'Xx-nn-'],
    ["MASK('Ab 1', '😀!', NULL, '#', NULL)", '😀b #'],
    ['MASK(NULL)', null],
    [
      "ARRAY[MASK_LEFT('Ab12', 1), MASK_RIGHT('Ab12', 1), MASK_KEEP_LEFT('Ab12', 1), MASK_KEEP_RIGHT('Ab12', 1)]",
      '[Xb12, Ab1n, Axnn, Xxn2]',
    ],
    ["ARRAY[MASK_RIGHT('Ab', 3), MASK_KEEP_RIGHT('Ab', 3), MASK_KEEP_RIGHT('Ab', 0), MASK_LEFT('Ab', NULL)]", '[Xx, Ab, Xx, null]'],
  ]);
  fails([
    ["MASK_LEFT('Ab12', 3, NULL, '*', '#', '')", 'must be a character'],
    ["MASK_LEFT('a', -1)", 'negative'],
  ]);
});

describe('bytes and encodings', () => {
  gives([
    ["ARRAY[FROM_BYTES(TO_BYTES('é😀', 'ascii'), 'utf8'), FROM_BYTES(TO_BYTES('é', 'UTF8'), 'ascii')]", '[??, ��]'],
    ["FROM_BYTES(TO_BYTES(SUBSTRING('😀', 2), 'utf8'), 'hex')", '3F'],
    ["FROM_BYTES(TO_BYTES('+/8', 'base64'), 'base64')", '+/8='],
    ["ARRAY[ENCODE('é', 'utf8', 'hex'), ENCODE('w6k=', 'base64', 'utf8'), ENCODE('C3A9', 'HEX', 'base64')]", '[c3a9, é, w6k=]'],
    ["ARRAY[ENCODE('0x141', 'hex', 'base64'), ENCODE('X''41''', 'hex', 'ascii')]", '[AUE=, A]'],
    ["INT_FROM_BYTES(TO_BYTES('fffffffe', 'hex'))", '-2'],
    ["INT_FROM_BYTES(SUBSTRING(TO_BYTES('ff01000000', 'hex'), 2), 'little_endian')", '1'],
    ["BIGINT_FROM_BYTES(TO_BYTES('7fffffffffffffff', 'hex'))", '9223372036854775807'],
    ["BIGINT_FROM_BYTES(TO_BYTES('0100000000000000', 'hex'), 'LITTLE_ENDIAN')", '1'],
    ["DOUBLE_FROM_BYTES(TO_BYTES('3ff8000000000000', 'hex'), 'BIG_ENDIAN')", '1.5'],
    ["MD5('abc')", '900150983cd24fb0d6963f7d28e17f72'],
    ['UUID()', 'ffffffff-ffff-4fff-bfff-ffffffffffff'],
    ["UUID(TO_BYTES('000102030405060708090a0b0c0d0e0f', 'hex'))", '00010203-0405-0607-0809-0a0b0c0d0e0f'],
    ["UUID(TO_BYTES('00', 'hex'))", null],
  ]);
  fails([
    ["TO_BYTES('abc', 'hex')", 'is not hex'],
    ["TO_BYTES('abcde', 'base64')", 'is not base64'],
    ["TO_BYTES('a', 'constructor')", 'The encoding must be'],
    ["ENCODE('a', 'utf8', 'UTF8')", 'two different encodings'],
    ["INT_FROM_BYTES(TO_BYTES('00', 'hex'))", 'needs 4 bytes, not 1'],
    ["INT_FROM_BYTES(TO_BYTES('00000000', 'hex'), 'MIDDLE')", 'The order must be'],
  ]);
});

describe('regular expressions', () => {
  gives([
    ["REGEXP_EXTRACT('\\d+', 'a😀12b3')", '12'],
    ["ARRAY[REGEXP_EXTRACT('(a)|(b)', 'b', 2), REGEXP_EXTRACT('(a)|(b)', 'b', 1), REGEXP_EXTRACT('b', 'b', 1)]", '[b, null, null]'],
    ["REGEXP_EXTRACT('x', 'a')", null],
    ["REGEXP_EXTRACT_ALL('a*', 'baab')", '[, aa, , ]'],
    ["REGEXP_EXTRACT_ALL('\\G(\\d)', '12a3', 1)", '[1, 2]'],
    ["REGEXP_EXTRACT_ALL('(?<=😀{2}).', '😀a😀😀b')", '[b]'],
    ["REGEXP_EXTRACT_ALL('x', 'a')", '[]'],
    [`REGEXP_REPLACE('a=1 b=2', '(?<key>\\w)=(\\d)', '$20\\$\${key}')`, '10$a 20$b'],
    ["REGEXP_REPLACE('a😀', '', '-')", '-a-😀-'],
    ["REGEXP_REPLACE('a', 'b', '$9')", 'a'],
    ["REGEXP_SPLIT_TO_ARRAY('1a22b3', '\\d')", '[, a, , b, ]'],
    ["REGEXP_SPLIT_TO_ARRAY('abc', '')", '[a, b, c]'],
    ["REGEXP_SPLIT_TO_ARRAY('a,', ',?')", '[a]'],
    ["REGEXP_SPLIT_TO_ARRAY('AbCd', '(?=[A-Z])')", '[Ab, Cd]'],
    ["ARRAY_LENGTH(REGEXP_SPLIT_TO_ARRAY('', ''))", '1'],
  ]);
  fails([
    ["REGEXP_EXTRACT('(', 'a')", "lacks its ')'"],
    ["REGEXP_EXTRACT('a', 'a', -1)", 'negative'],
    ["REGEXP_EXTRACT(LPAD('', 50001, 'a'), 'a')", 'more than 50000 characters'],
    ["REGEXP_EXTRACT('(a+)+\\1b', LPAD('', 50, 'a'))", 'too many steps'],
    ["REGEXP_REPLACE('a', 'a', '$1')", "no group for '$1'"],
    ["REGEXP_REPLACE(LPAD('', 9000, 'x'), 'x', LPAD('', 9000, 'y'))", 'longer than the limit'],
  ]);
});

describe('URLs', () => {
  gives([
    ["URL_ENCODE_PARAM('a b+é~*')", 'a+b%2B%C3%A9%7E*'],
    ["URL_DECODE_PARAM('é+%2b%C3%A9%ff')", 'é +é�'],
    ["TRANSFORM(ARRAY['a b', 'c', 'd', 'e'], x => URL_EXTRACT_PARAMETER('?a%20b=1%262+3&c&d=&a%20b=4', x))", '[1&2+3, null, , null]'],
  ]);
  fails([["URL_DECODE_PARAM('100%')", 'two hex digits']]);
});

describe('the parts of a URL are those of java.net.URI', () => {
  const parts = ['PROTOCOL', 'HOST', 'PORT', 'PATH', 'QUERY', 'FRAGMENT'].map((part) => compiled(`URL_EXTRACT_${part}(a)`));

  test.each([
    ['HTTP://u:p@Example.com:80/a%20b/../c?x=%C3%A9+[1]#f%3F', ['HTTP', 'Example.com', 80, '/a b/../c', 'x=é+[1]', 'f?']],
    ['s://[::1.2.3.4]:?#', ['s', '[::1.2.3.4]', null, '', '', '']],
    ['s://my_host:80/é', ['s', null, null, '/é', null, null]],
    ['s://1.2.3.256', ['s', null, null, '', null, null]],
    ['file:///a', ['file', null, null, '/a', null, null]],
    ['example.com/a', [null, null, null, 'example.com/a', null, null]],
    ['mailto:a@b?c#d', ['mailto', null, null, null, null, 'd']],
  ])('%s', (url, expected) => {
    expect(parts.map(({ run }) => run(url))).toEqual(expected);
  });

  test.each(['/a b', '/a|b', '/%2', '/[a]', '#a#', '1s://h', 's:', 's://', 's://[1::2::3]'])('%s is not one', (url) => {
    const { run, errors } = compiled('URL_EXTRACT_PATH(a)');
    expect(run(url)).toBe(null);
    expect(String(errors)).toContain('is not a valid URL');
  });
});

describe('a scan', () => {
  // A quadratic scan of this length would exceed the limit on steps many times over.
  const LENGTH = 30_000;

  test.each([
    ['\\w+@', 'a', 0],
    ['<.*?>', '<', 0],
    ['(a+)+b', 'a', 0],
    ['(?<!b)a', 'a', LENGTH],
  ])('for %s takes linear time', (pattern, character, count) => {
    expect(compiled('ARRAY_LENGTH(REGEXP_EXTRACT_ALL(a, b))').run(pattern, character.repeat(LENGTH))).toBe(count);
  });

  test('of a megabyte is not refused', () => {
    expect(compiled("ARRAY_LENGTH(REGEXP_EXTRACT_ALL('\\w+', a))").run('ab12cd34e '.repeat(100_000))).toBe(100_000);
  });

  test('takes the pattern of each row, also beyond its cache', () => {
    const { run, errors } = compiled('REGEXP_EXTRACT(a, b)');
    for (const at of [...Array(250).keys(), 0]) expect([run(`${at}$`, `x${at}`), run('(', '')]).toEqual([String(at), null]);
    expect(errors).toHaveLength(251);
  });
});

test.each(seeds([1, 2], 2))('a long part is found where the engine finds it: seed %i', (seed) => {
  const random = new SeededRandom(seed);
  const unit = `${'a'.repeat(random.below(3))}ab`;
  const part = unit.repeat(60);
  const text = Array.from({ length: 1_000 }, () => (random.chance(0.01) ? 'a' : unit)).join('') + part;
  expect([...occurrences(text, part)]).toEqual([...Array(text.length).keys()].filter((at) => text.startsWith(part, at)));
  expect(piecesOf(text, part)).toEqual(text.split(part));
});
