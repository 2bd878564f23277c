import { describe, expect, test } from 'vitest';
import { KEYWORDS, RESERVED_WORDS, tokensOf } from '../../../src/sql/syntax/lexer.ts';
import { nameText } from '../../../src/sql/syntax/names.ts';
import { isComplete, parseExpression, parseScript, parseStatement, splitScript } from '../../../src/sql/syntax/parser.ts';
import type { StatementOf } from '../../../src/sql/syntax/tree.ts';
import { queriesIn } from '../../../src/sql/syntax/walk.ts';
import { QUERIES, STATEMENTS } from './examples.ts';
import { refusalOf, textAt, withoutPlaces } from './trees.ts';

const queryOf = (text: string) => (parseStatement(text) as StatementOf<'query'>).query;

describe('statements', () => {
  test.each(STATEMENTS)('%s', (text, tree) => expect(parseStatement(`${text};`)).toMatchObject(tree));
  test.each(QUERIES)('%s', (text, tree) => expect(queryOf(text)).toMatchObject(tree));

  test('have their text with a semicolon, and places in the script', () => {
    const script = '-- First.\nSHOW TYPES ;\n SELECT /* ; */ a + 1 AS b FROM s -- Last.';
    const [show, select] = parseScript(script) as [StatementOf<'show'>, StatementOf<'query'>];
    expect([show.text, select.text]).toEqual(['SHOW TYPES ;', 'SELECT /* ; */ a + 1 AS b FROM s;']);
    expect([show, select.query.items[0]!, select.query.from!].map((node) => textAt(script, node))).toEqual([show.text, 'a + 1 AS b', 's']);
  });

  test('may have a byte order mark, CRLF and no-break spaces', () => {
    expect(withoutPlaces(queryOf('\ufeffSELECT\u00a0a -- b\r\nFROM\u202fs\u200b;\r\n'))).toEqual(withoutPlaces(queryOf('SELECT a FROM s')));
  });

  test('show their nested queries', () => {
    const text = `WITH w AS (SELECT 1) SELECT (SELECT 5) FROM (SELECT 2 FROM (SELECT 3)) JOIN (SELECT 4) ON EXISTS (SELECT 6)
      WHERE f(x => x IN (SELECT 7)) ORDER BY (SELECT 8)`;
    expect(queriesIn(queryOf(text)).map(({ items }) => textAt(text, items[0]!))).toEqual([...'12345678']);
  });
});

describe('names', () => {
  const added = ['UNION', 'INTERSECT', 'EXCEPT', 'USING', 'CROSS', 'NATURAL', 'TOP', 'FILTER', 'ROWS', 'AT', 'RECURSIVE', 'UPDATE'];

  test('may be any word that is not reserved, also as an alias without AS', () => {
    for (const name of [...KEYWORDS.filter((word) => !RESERVED_WORDS.has(word)), ...added, 'VALUE', 'COUNT', '__PROTO__']) {
      const alias = { alias: { name } };
      const query = queryOf('SELECT # #, f(#) #, #.#-># # FROM # # JOIN # # ON # = #'.replaceAll('#', name));
      expect(query).toMatchObject({ items: [alias, alias, alias], from: alias, joins: [{ right: alias }] });
      for (const rest of ['', 'EMIT CHANGES', 'PARTITION BY a', 'WHERE a', 'LEFT JOIN b ON c', 'LIMIT 1']) {
        expect(queryOf(`SELECT * FROM s ${name} ${rest}`).from).toMatchObject(alias);
      }
      expect(parseStatement(`CREATE STREAM ${name} (${name} INT KEY)`)).toMatchObject({ target: { name }, columns: [{ name }] });
    }
  });

  test('need backticks if they are reserved', () => {
    for (const word of RESERVED_WORDS) {
      const refusal = refusalOf(`CREATE STREAM s (${word.toLowerCase()} INT)`, parseStatement);
      expect(refusal).toEqual({ marked: word.toLowerCase(), message: expect.stringContaining(`in backticks: \`${word}\``) });
    }
  });

  test.each([
    ['A_1', 'A_1'],
    ['KEY', 'KEY'],
    ['END', '`END`'],
    ['a', '`a`'],
    ['1E5', '`1E5`'],
    ['A`B"', '`A``B"`'],
  ])('%s is written %s', (name, text) => {
    expect(nameText(name)).toBe(text);
    expect(parseExpression(text)).toMatchObject({ kind: 'column', name });
  });
});

describe('scripts', () => {
  test.each([
    ['', [], false],
    [' ;; -- a', [], true],
    ['a; b', ['a;', 'b'], false],
    ['a \';\' `;` ";" /* ; */ -- ;\n; /* b */', ['a \';\' `;` ";" /* ; */ -- ;\n;'], true],
    ["a; 'b''; c;", ['a;', "'b''; c;"], false],
    ['a; /* b;', ['a;', '/* b;'], false],
    ['a -- b;', ['a'], false],
    ['a -- b\r;', ['a -- b\r;'], true],
  ])('%j is cut into %j', (script, pieces, complete) => {
    expect(splitScript(script).map((place) => textAt(script, place))).toEqual(pieces);
    expect(isComplete(script)).toBe(complete);
  });

  test('have tokens however broken they are', () => {
    const tokens = tokensOf("select 1a, 1.5e3 -- c\n`x``y`>>😀 'it''s");
    expect(tokens.map(({ kind, value }) => `${kind} ${value}`)).toEqual([
      'word SELECT',
      'word 1A',
      'symbol ,',
      'number 1.5e3',
      'comment -- c',
      'quoted x`y',
      'symbol >',
      'symbol >',
      'invalid 😀',
      "string it's",
    ]);
    expect(tokens.filter(({ isUnfinished }) => isUnfinished)).toEqual(tokens.slice(-1));
  });
});
