import { describe, expect, test } from 'vitest';
import { MAX_STATEMENT_CHARS, parseStatement } from '../../../src/sql/syntax/parser.ts';
import { refusalOf, withoutPlaces } from './trees.ts';

/** The cases write `#{` for the dollar sign and brace, which the linter takes for a broken template. */
const sql = (text: string) => text.replaceAll('#', '$');
const withValue = (value: string) => (text: string) => parseStatement(text, { variables: new Map([['Name', value]]) });

describe('variables', () => {
  test.each([
    ['SELECT #{name} FROM #{NAME}_v#{name}', 'a', 'SELECT a FROM a_va'],
    ['SELECT * FROM logs-#{name}', '2024', 'SELECT * FROM logs-2024'],
    ['SELECT * FROM s LIMIT #{name}', '3', 'SELECT * FROM s LIMIT 3'],
    ['SELECT #{name}', "'a b'", "SELECT 'a b'"],
    ['SELECT #{name}', '`a b`', 'SELECT `a b`'],
    ['SELECT #{name}', 'true', 'SELECT true'],
    ['SELECT #{name}, 1-#{name}, -#{name}', '-1.5', 'SELECT -1.5, 1- -1.5, - -1.5'],
    ['SELECT #{name}`b`', '`a`', 'SELECT `a` `b`'],
    ['SELECT #{name}+1', '1e', 'SELECT 1e +1'],
    ["SELECT '<#{name}>'", "'; DROP TABLE t; --", "SELECT '<''; DROP TABLE t; -->'"],
    ['SELECT `#{name}`, "#{name}"', 'a`"', 'SELECT `a``"`, "a`"""'],
    ["SELECT '#{name}'", '#{name} #& ##', "SELECT '#{name} #& ##'"],
    ["SELECT '##{name} #{other} #{file:a}' /* #{name} */, 1", 'a', "SELECT '#{name} #{other} #{file:a}' /* #{name} */, 1"],
    ["SELECT E'#{name}'", "\\', 1", "SELECT E'\\\\'', 1'"],
    ['EXPLAIN SELECT #{name}', 'a', 'EXPLAIN SELECT a'],
  ])('%s with %s', (text, value, expected) => {
    expect(withoutPlaces(withValue(sql(value))(sql(text)))).toEqual(withoutPlaces(parseStatement(sql(expected))));
  });

  test.each(['', 'a b', 'a, b', 'a;', '1 OR 1', 'a--', '/**/a', "'a", '*', 'a.b', '-a', '#{name}'])('%j is not one token', (value) => {
    const refusal = refusalOf(sql('SELECT #{name} FROM s'), withValue(sql(value)));
    expect(refusal).toEqual({ marked: sql('#{name}'), message: expect.stringContaining('one name or one literal') });
  });

  test.each([
    ['SELECT * #{name} s', 'FROM', 'reserved word FROM'],
    ['SELECT #{nam}', 'a', 'The variable nam is not defined. Did you mean Name?'],
    ['SELECT #{constructor}', 'a', 'Give it a value with DEFINE.'],
    ['SELECT `#{name}`', '', 'cannot be empty'],
  ])('%s with %j is refused', (text, value, advice) => {
    expect(refusalOf(sql(text), withValue(value)).message).toContain(advice);
  });

  test('count towards the size of a statement', () => {
    const text = sql(`SELECT '${'#{name}'.repeat(10_000)}'`);
    expect(refusalOf(text, withValue('a'.repeat(MAX_STATEMENT_CHARS / 4))).message).toContain('at most 4194304 characters');
  });

  test('stay in strings if the caller gives none', () => {
    expect(parseStatement(sql("SET 'a' = '##{b}'"))).toMatchObject({ value: sql('##{b}') });
  });
});
