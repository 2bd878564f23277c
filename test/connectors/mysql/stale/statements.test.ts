import { expect, test } from 'vitest';
import { applyStatement, Definitions } from '../../../../connectors/mysql/ddl/index.ts';
import { staleAfter } from '../../../../connectors/mysql/stale/statements.ts';
import { GIVEN, HARMLESS, STALE, settingsOf } from './cases.ts';

function causesOf(setUp: string, statement: string, given: object = GIVEN) {
  const server = { flavor: 'mariadb', version: 101_106, charset: 'utf8mb4', lowerCaseTableNames: 0 } as const;
  const definitions = new Definitions(server, { databases: [{ name: 'db', charset: 'utf8mb4' }] });
  const apply = (sql: string) => applyStatement(definitions, { sql, database: 'db' });
  for (const sql of setUp.split(';')) apply(sql);
  return apply(statement).flatMap((change) => staleAfter(change, settingsOf(given)).map(({ name, cause }) => `${name.name}: ${cause}`));
}

test.each(HARMLESS.map(([setUp, sql]) => [sql, setUp]))('%s is harmless', (sql, setUp) => {
  expect(causesOf(setUp, sql)).toEqual([]);
});

test.each(STALE.map(([setUp, sql]) => [sql, setUp]))('%s makes the table stale', (sql, setUp) => {
  expect(causesOf(setUp, sql)).toContainEqual(expect.stringMatching(/^t: /));
});

test('the settings decide what is in a record', () => {
  const table = 'CREATE TABLE t (id int PRIMARY KEY, a int, b varchar(5))';
  expect(causesOf(table, 'ALTER TABLE t MODIFY a bigint', { 'message.key.columns': 'db.t:a' })).toEqual(['t: Its key was changed.']);
  expect(causesOf(table, 'ALTER TABLE t DROP PRIMARY KEY', { 'message.key.columns': 'db.t:id' })).toEqual([]);
  const typed = { 'message.key.columns': 'db.t:b', 'column.propagate.source.type': '.*' };
  expect(causesOf(table, 'ALTER TABLE t MODIFY b varchar(9)', typed)).toEqual(['t: Its key was changed.']);
  expect(causesOf(table, 'TRUNCATE t', { 'table.exclude.list': 'db.t' })).toEqual([]);
});

test('both tables of an exchange are stale, and a missing table or a sequence is not', () => {
  const causes = causesOf('CREATE TABLE t (a int); CREATE TABLE u (a int)', 'ALTER TABLE t EXCHANGE PARTITION p WITH TABLE u', {});
  expect(new Set(causes)).toEqual(
    new Set(['t', 'u'].map((name) => `${name}: Rows may have come or gone by EXCHANGE PARTITION, which logs none.`)),
  );
  expect(causesOf('CREATE SEQUENCE s', 'DROP TABLE IF EXISTS s, t', {})).toEqual([]);
});
