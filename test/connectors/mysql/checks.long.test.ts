/** `flotilla connect verify` lets MySQL say what each column holds. A mock of a faulty reader shows that it shares no mistake. */
import { readKeys, type Struct } from 'flotilla/connect';
import { expect, test, vi } from 'vitest';
import { SETTINGS } from '../../../connectors/mysql/config.ts';
import { openTable } from '../../../connectors/mysql/source-table.ts';
import { CapturedTable } from '../../../connectors/mysql/table.ts';
import { mockContext } from '../mock-context.ts';
import { BINLOG, LOGIN, startMysql } from './server.ts';

const COLUMNS = Object.entries({
  boolean: 'true',
  'int(5) zerofill': '42',
  'bigint unsigned': '18446744073709551615',
  'decimal(29, 9)': '-12345678901234567890.123456789',
  float: '0.1234567',
  'double(10, 2)': '1.25',
  double: '1e-300',
  'bit(1)': '0',
  'bit(64)': "x'8000000000000001'",
  year: '2024',
  date: "'9999-12-31'",
  'time(6)': "'12:34:56.789012'",
  'datetime(6)': "'1000-01-01 00:00:00.000001'",
  'timestamp(3) NULL': "'2038-01-19 03:14:07.999'",
  'char(4)': "'a '",
  'text CHARACTER SET latin1': "'é'",
  'binary(3)': "x'00ff'",
  blob: "''",
  "enum('a', 'b')": "'b'",
  "set('a', 'b')": "'a,b'",
  json: `'{"b": [1.50, null], "a": "x"}'`,
});

test('the server agrees with the reader about every type, and not with a faulty one', async () => {
  await using opened = new AsyncDisposableStack();
  const mysql = await startMysql(opened, 'MySQL', BINLOG.MySQL);
  const { name } = await mysql.newDatabase(`SET NAMES utf8mb4;
    CREATE TABLE t (id int PRIMARY KEY, ${COLUMNS.map(([type], at) => `c${at} ${type}`)});
    INSERT INTO t VALUES (1, ${COLUMNS.map(([, value]) => value)}); INSERT INTO t (id) VALUES (2)`);
  const login = { 'database.hostname': '127.0.0.1', 'database.port': `${mysql.port}`, 'database.user': LOGIN.user };
  const { config } = readKeys(SETTINGS, { ...login, 'database.password': LOGIN.password, 'topic.prefix': 'db' });
  using table = await openTable(mockContext(config), 'mysql', `${name}.t`);
  const scan = async () => (await Array.fromAsync(table.scan())).flat().map(({ value }) => (value as Struct)['after'] as Struct);
  const read: Struct[] = [];
  const { row } = CapturedTable.prototype;
  using spy = vi.spyOn(CapturedTable.prototype, 'row').mockImplementation(function (this: CapturedTable, cells) {
    read.push(row.call(this, cells));
    return row.call(this, cells);
  });
  expect(await scan()).toEqual(read);

  spy.mockImplementation(() => Object.fromEntries(Object.keys(read[0] ?? {}).map((column) => [column, 'wrong'])));
  const [values, nulls] = await scan();
  expect(Object.values(values ?? {})).not.toContain('wrong');
  expect(nulls).toEqual({ ...read[1], id: '2' });
});
