import { describe, expect, it } from 'vitest';
import { decimal, event, flat, INT, OF_MYSQL, struct, TEXT, TYPED, tombstone } from './events.ts';
import { COPY, startSink } from './scene.ts';
import { KINDS, withDatabases } from './servers.ts';

const n = (value: number | null) => ({ n: [INT, value] as const });
const T = { 'collection.name.format': 't' };
const ROWS = 'SELECT id, n FROM t ORDER BY id';

describe.each(KINDS)('with %s, the sink', (kind) => {
  const server = withDatabases(kind);
  const start = (statements?: string) => startSink(server(), statements);

  it('applies changes and flat records in their order, and follows a schema that grows', async () => {
    const { add, sink, hasRows, losses } = await start();
    await add(event('t', 0), event('d', 9), event('r', 1, n(1)), event('t', 0), event('c', 2, n(2)), event('c', 3, n(3)));
    await add(event('u', 2, n(null)), event('d', 3), tombstone(3), event('c', 3, n(4)), flat(5, n(5)), flat(6, n(6)), tombstone(6));
    await sink({ ...COPY, 'truncate.enabled': true });
    const table = kind === 'PostgreSQL' ? 'shop_orders' : 'shop_Orders';
    await hasRows(`SELECT * FROM ${table} ORDER BY id`, ['2|NULL', '3|4', '5|5']);
    await add(event('u', 2, { ...n(7), added: [{ ...TEXT, optional: false }, 'new'] }));
    await hasRows(`SELECT * FROM ${table} ORDER BY id`, ['2|7|new', '3|4|NULL', '5|5|NULL']);
    await losses();
  });

  it("keeps the values of Debezium's logical types", async () => {
    const { add, sink, hasRows } = await start();
    await add(event('c', 1, { ...TYPED, ...(kind !== 'PostgreSQL' && OF_MYSQL) }));
    await sink({ ...COPY, ...T });
    await hasRows('SELECT big, mixedcase, preset, price, born, clock, micros, yr, doc, tags FROM t', [
      `9007199254740991|Zoë 🚢 ' \\|NULL|1234.55|2024-02-29|12:34:56.789012|2024-02-29 12:34:56.789012|2024|{"a": [1, 2]}|a,b`,
    ]);
    if (kind === 'PostgreSQL') await hasRows('SELECT bits, zoned FROM t', ['1000000101|2024-02-29 12:34:56.789012+00']);
    else
      await hasRows('SELECT BIN(bits), zoned, span, ST_AsText(shape), ST_SRID(shape) FROM t', [
        '1000000101|2024-02-29 12:34:56.789012|-838:59:58.500000|POINT(1 2)|3857',
      ]);
  });

  it('stops when a column that it may not widen has fewer digits than a value', async () => {
    const { add, sink, connect } = await start('CREATE TABLE t (id INT PRIMARY KEY, price DECIMAL(10, 1))');
    await add(event('c', 1, { price: [decimal(2), 'AeI/'] }));
    await sink({ ...COPY, ...T, 'schema.evolution': 'none' });
    expect(await connect.failure('c', '30s')).toMatch(/The column price .* does not hold the value/);
  });
});

describe('the sink', () => {
  const server = withDatabases('PostgreSQL');
  const start = (statements?: string) => startSink(server(), statements);

  it('counts the deletes, truncations and schema changes that it does not apply', async () => {
    const { add, sink, hasRows, losses } = await start('CREATE TABLE t (id int, n int)');
    const ddl = JSON.stringify(struct({ ddl: [TEXT, 'DROP TABLE t'] }, 'io.debezium.connector.mysql.SchemaChangeValue'));
    await add(event('c', 1, n(1)), event('d', 1), tombstone(1), event('t', 0), ddl, event('u', 1, n(2)));
    await sink({ ...T, 'insert.mode': 'insert' });
    await hasRows('SELECT * FROM t ORDER BY n', ['1|1', '1|2']);
    await losses(/\b3 records/);
  });

  it.each(['record_value', 'record_header'])('deletes by %s, and counts only a tombstone that lacks the key', async (mode) => {
    const { add, sink, hasRows, losses } = await start();
    const records = [1, 2].map((id) => ({ ...event('c', id, n(id)), headers: { id: `${id}`, other: 'x' } }));
    await add(...records, { ...event('d', 1), headers: { id: '1' } }, tombstone(1), tombstone(2));
    await sink({ ...COPY, ...T, 'primary.key.mode': mode, 'primary.key.fields': 'id' });
    await add({ ...event('c', 3, n(3)), headers: { id: '3' } });
    await hasRows(ROWS, mode === 'record_value' ? ['3|3'] : ['2|2', '3|3']);
    await losses(...(mode === 'record_value' ? [] : [/\b1 record/]));
  });

  it("names tables by the event's source, whose dots choose no schema", async () => {
    const { add, sink, hasRows, connect } = await start('CREATE SCHEMA shop');
    await add(event('c', 1, n(1), 'A'), event('c', 2, n(2), 'b."c'), event('c', 3, n(3), 'A'), event('d', 1, {}, 'A'), tombstone(1));
    await sink({ ...COPY, 'table.name.format': `\${source.db}.\${source.table}`, 'quote.identifiers': true });
    await hasRows('SELECT id FROM shop."A" UNION ALL SELECT id FROM shop."b_""c"', ['3', '2']);
    await add(flat(4));
    expect(await connect.failure('c', '30s')).toContain('Do not unwrap the events');
  });

  it('leaves fields out, and spells names as its transforms say', async () => {
    const { add, sink, hasRows } = await start();
    await add(event('c', 1, { unitPrice: [INT, 2], secret: [TEXT, 's'], kept: [INT, 3] }), flat(2), tombstone(2));
    await sink({
      ...COPY,
      'field.exclude.list': 'x_shop_orders:secret, other:kept',
      transforms: 'table,columns',
      'transforms.table.type': 'io.debezium.connector.jdbc.transforms.CollectionNameTransformation',
      'transforms.table.collection.naming.style': 'snake_case',
      'transforms.table.collection.naming.prefix': 'x_',
      'transforms.columns.type': 'FieldNameTransformation',
      'transforms.columns.column.naming.style': 'SNAKE_CASE',
    });
    await hasRows('SELECT to_json(t) FROM x_shop_orders t', ['{"id":1,"unit_price":2,"kept":3}']);
  });

  it('keeps the whole key although field.include.list lacks it, and keeps a value that an update did not send', async () => {
    const { add, sink, hasRows } = await start();
    const row = (text: string, value: number) => ({ long: [TEXT, text] as const, ...n(value), other: [INT, 0] as const });
    await add(event('c', 1, row('text', 1)), event('u', 1, row('__debezium_unavailable_value', 2)));
    await sink({ ...COPY, ...T, 'field.include.list': 'long,n' });
    await hasRows('TABLE t', ['1|text|2']);
  });

  it('reports a truncation in a topic with several partitions', async () => {
    const { cluster, sink, losses } = await start();
    const client = await cluster.client();
    await client.admin.createTopic({ name: 'shop.Orders', partitions: 2 });
    await client.producer().send('shop.Orders', { ...event('t', 0), partition: 1 });
    await sink({ ...COPY, 'truncate.enabled': true });
    await losses(expect.any(String));
  });

  it('takes change events in plain JSON, with a warning', async () => {
    const { add, sink, hasRows, warns } = await start();
    await add({ key: '{"id":1}', value: '{"op":"c","source":{},"before":null,"after":{"id":1,"n":2}}' });
    await sink({ ...COPY, ...T });
    await hasRows(ROWS, ['1|2']);
    await warns(/no schemas/);
  });

  it("refuses a time that PostgreSQL's column cannot hold", async () => {
    const { add, sink, connect } = await start();
    await add(event('c', 1, { span: [OF_MYSQL['span']?.[0] ?? {}, -3_600_000_000] }));
    await sink({ ...COPY, ...T });
    expect(await connect.failure('c', '30s')).toContain('-01:00:00');
  });

  it("gives its advice in Debezium's keys", async () => {
    const { add, sink, validate, connect } = await start('CREATE TABLE t (id int)');
    const missing = { key: 'collection.name.format', message: expect.stringContaining('set schema.evolution=basic') };
    expect(await validate({ 'schema.evolution': 'none' })).toMatchObject({ problems: [], warnings: [missing] });
    expect(await validate({ 'schema.evolution': 'validate-only' })).toMatchObject({ problems: [missing] });
    await add(event('c', 1, n(1)));
    await sink({ ...T, 'insert.mode': 'insert', 'schema.evolution': 'none' });
    expect(await connect.failure('c', '30s')).toContain('set schema.evolution=basic, or leave the field out with field.exclude.list');
    await sink({ ...COPY, ...T });
    await expect.poll(() => connect.failure('c', '30s')).toContain('Check primary.key.fields');
  });
});
