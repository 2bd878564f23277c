/** MySQL's BOOLEAN is a TINYINT(1). Its type in a record must not change when a table is declared again. */
import { expect, test, vi } from 'vitest';
import { applyStatement, Definitions } from '../../../../connectors/mysql/ddl/index.ts';
import { createCodec } from '../../../../connectors/mysql/types/codecs.ts';
import { settingsOf } from '../stale/cases.ts';

function tableWith(type: string) {
  const server = { flavor: 'mysql', version: 80_400, charset: 'utf8mb4', lowerCaseTableNames: 0 } as const;
  const definitions = new Definitions(server, { databases: [{ name: 'db', charset: 'utf8mb4' }] });
  const apply = (sql: string) => applyStatement(definitions, { sql, database: 'db' });
  const table = () => definitions.table({ database: 'db', name: 't' })!;
  const onAltered = vi.fn();
  apply(`CREATE TABLE t (flag ${type})`);
  return { definitions, apply, table, onAltered, codec: () => createCodec(table().columns[0]!, settingsOf({}).config, onAltered) };
}

test.each(['BOOLEAN', 'BOOL'])('a %s in the log is the int8 that a snapshot finds, and keeps any value', (type) => {
  const { codec } = tableWith(type);
  expect(codec().schema).toEqual(tableWith('TINYINT(1)').codec().schema);
  expect(codec().read(2)).toBe(2);
});

test('a column that an earlier release stored as a BOOLEAN stays a boolean, until it gets another type', () => {
  const { definitions, apply, table, codec, onAltered } = tableWith('TINYINT(1)');
  definitions.setTable({ ...table(), columns: [{ ...table().columns[0]!, declaredType: 'BOOLEAN' }] });
  apply('ALTER TABLE t MODIFY flag BOOLEAN NOT NULL');
  expect(codec().read(1)).toBe(true);
  codec().read(2);
  expect(onAltered).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ refusal: 'a BOOLEAN that is neither 0 nor 1.' }));
  apply('ALTER TABLE t MODIFY flag TINYINT');
  expect(codec().read(2)).toBe(2);
});
