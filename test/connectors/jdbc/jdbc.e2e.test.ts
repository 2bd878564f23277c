import { expect, it } from 'vitest';
import { columnsOf, PLAIN, TOLERANT, UPSERT, withPostgresql } from './scene.ts';

const start = withPostgresql();

it('copies new and changed rows from one table to another', async () => {
  const { source, sink, sql, rows, expectRows } = await start(`
    CREATE TABLE orders (id bigint PRIMARY KEY, price numeric(30, 2), changed timestamptz NOT NULL DEFAULT now());
    INSERT INTO orders VALUES (9007199254740993, 12345678901234567890.12), (2, NULL)`);
  await source({
    mode: 'timestamp+incrementing',
    'incrementing.column.name': 'id',
    'timestamp.column.name': 'changed',
    'table.whitelist': 'orders',
  });
  await sink({
    ...UPSERT,
    topics: 'orders',
    'pk.mode': 'record_value',
    'table.name.format': 'copy',
    'auto.create': true,
  });
  await expectRows('SELECT id, price FROM copy ORDER BY id', ['2|NULL', '9007199254740993|12345678901234567890.12']);
  await sql('UPDATE orders SET price = 0.1, changed = now() WHERE id = 2');
  await expectRows('SELECT price FROM copy WHERE id = 2', ['0.10']);
  expect(await rows(columnsOf('copy'))).toEqual(['id bigint NOT NULL', 'price numeric', 'changed timestamp with time zone NOT NULL']);
});

it('writes plain JSON in order, and keeps a bad row as a dead letter', async () => {
  const { sink, send, expectRows, deadLetters } = await start('CREATE TABLE t (id int PRIMARY KEY, n int CHECK (n > 0), more jsonb)');
  await send([
    [1, { n: 1 }],
    [2, { n: 2 }],
    [1, { n: 3, more: { a: [1] } }],
    [3, { n: -1 }],
    [2, null],
  ]);
  await sink({ ...UPSERT, ...TOLERANT, 'delete.enabled': true });
  await expectRows('TABLE t', ['1|3|{"a": [1]}']);
  expect(await deadLetters(1)).toEqual({ 3: expect.stringContaining('t_n_check') });
});

it('waits for a row that commits late', async () => {
  const { source, sql, session, polled, expectIds } = await start('CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t DEFAULT VALUES');
  await source({ mode: 'incrementing', ...PLAIN });
  await expectIds([1]);
  const late = await session('BEGIN; INSERT INTO t DEFAULT VALUES');
  await sql('INSERT INTO t DEFAULT VALUES');
  await polled();
  await late.query('COMMIT');
  await expectIds([1, 2, 3]);
});
