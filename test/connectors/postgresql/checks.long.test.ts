/** `flotilla connect verify` lets PostgreSQL say what each column holds. A mock of a faulty reader shows that it shares no mistake. */
import { readKeys, type SourceRecord, type Struct } from 'flotilla/connect';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { SETTINGS } from '../../../connectors/postgresql/config.ts';
import { literal } from '../../../connectors/postgresql/connection.ts';
import { openTable } from '../../../connectors/postgresql/source-table.ts';
import { Table } from '../../../connectors/postgresql/table.ts';
import { mockContext } from '../mock-context.ts';
import { PostgresqlServer } from '../postgresql-server.ts';
import { EXTREMES, SETUP, TYPES } from './all-types.ts';

const MORE = {
  'money[]': ['{1.50}'],
  'pair[]': ['{"(1,x)",NULL}'],
  'bit(3)[]': ['{001}'],
  'int[][]': ['{{1},{2}}'],
  'hstore[]': ['{a=>1}'],
};
const UNFIT = /^(?:NaN|\[0:1\].*)$/;
const SHAPES = /^(?:point|box|lseg|path|polygon|circle|line|sparsevec|geometry|geography)$/;
const COLUMNS = [TYPES, EXTREMES, MORE]
  .flatMap((types) => Object.entries(types))
  .flatMap(([type, texts]) => texts.filter((text) => !UNFIT.test(text)).map((text) => ({ type, text })))
  .map((column, at) => ({ ...column, name: `c${at}` }));

let server: PostgresqlServer;
beforeAll(async () => {
  server = await PostgresqlServer.start();
  await server.query(`${SETUP}; CREATE TABLE t (id int PRIMARY KEY, ${COLUMNS.map(({ name, type }) => `${name} ${type}`)});
    INSERT INTO t VALUES (1, ${COLUMNS.map(({ text }) => literal(text))}); INSERT INTO t VALUES (2)`);
});
afterAll(() => server.close());

/** Scans the table. Returns each row as verify gets it, and as the reader made it. `fault` replaces what the reader makes of a row. */
async function scan(given: Record<string, string> = {}, fault = (row: Struct): Struct => row) {
  const { host, port, user, password } = server;
  const login = { 'database.hostname': host, 'database.port': `${port}`, 'database.user': user, 'database.password': password };
  const { config } = readKeys(SETTINGS, { ...login, 'database.dbname': 'postgres', 'topic.prefix': 'db', ...given });
  const read: Struct[] = [];
  const { row } = Table.prototype;
  const spy = vi.spyOn(Table.prototype, 'row').mockImplementation(function (this: Table, tuple) {
    read.push(fault(row.call(this, tuple)));
    return { ...read.at(-1) };
  });
  onTestFinished(() => spy.mockRestore());
  using table = await openTable(mockContext(config), 'public.t');
  const records: SourceRecord[] = (await Array.fromAsync(table.scan())).flat();
  return { read, verified: records.map(({ value }) => (value as Struct)['after'] as Struct) };
}

test.each([
  {},
  { 'decimal.handling.mode': 'string', 'time.precision.mode': 'isostring', 'hstore.handling.mode': 'map', 'binary.handling.mode': 'hex' },
])('the server agrees with the reader about every type, with %o', async (given) => {
  const { read, verified } = await scan(given);
  expect(verified).toEqual(read);
});

test('a wrong value of any type but a shape is replaced, and so is a NULL that became a value', async () => {
  const wrong = (row: Struct) => ({ ...row, ...Object.fromEntries(COLUMNS.map(({ name }) => [name, 'wrong'])) });
  const [values, nulls] = (await scan({}, wrong)).verified as [Struct, Struct];
  const missed = COLUMNS.filter(({ name, type }) => nulls[name] !== null || (values[name] === 'wrong' && !SHAPES.test(type)));
  expect(missed).toEqual([]);
});
