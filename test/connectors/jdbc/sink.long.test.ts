// biome-ignore-all lint/suspicious/noTemplateCurlyInString: placeholders of the connector
import { describe, expect, it } from 'vitest';
import { columnsOf, envelope, TOLERANT, UPSERT, upTo, withPostgresql } from './scene.ts';

const start = withPostgresql();
const AUTO = { 'auto.create': true, 'auto.evolve': true };
const containing = (text: string) => expect.stringContaining(text);

describe('plain JSON', () => {
  // https://github.com/confluentinc/kafka-connect-jdbc/issues/609
  it('goes into a table by the types of its columns', async () => {
    const { sink, send, expectRows } = await start(`
      CREATE DOMAIN moment AS timestamp;
      CREATE TABLE t (id bigint, price numeric, at moment, ms timestamptz, day date, data bytea, tags text[], doc json, u uuid, n int DEFAULT 7)`);
    await send([
      `{"id":9223372036854775807,"price":0.12345678901234567890123,"at":"2024-06-01T12:00:00.123456+05:00","ms":1700000000123,"day":19000,
        "data":"AP8=","tags":["a\\"b\\\\","NULL",null,"{,}"],"doc":"12","u":"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11","unknown":null}`,
      { id: '2', at: '2024-06-01 12:00', doc: '{"a": 1}', n: null },
    ]);
    await sink({ 'db.timezone': 'Europe/Berlin' });
    await expectRows('TABLE t', [
      '9223372036854775807|0.12345678901234567890123|2024-06-01 09:00:00.123456|2023-11-14 22:13:20.123+00|2022-01-08|\\x00ff|' +
        '{"a\\"b\\\\","NULL",NULL,"{,}"}|"12"|a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|7',
      '2|NULL|2024-06-01 12:00:00|NULL|NULL|NULL|NULL|{"a": 1}|NULL|NULL',
    ]);
  });

  it('makes and extends a table', async () => {
    const { sink, send, rows, expectRows } = await start();
    await send([[1, { price: 10, name: 'a', ok: true, later: null }]]);
    await sink({ ...UPSERT, ...AUTO });
    await expectRows('TABLE t', ['10|a|t|1']);
    await send([[1, '{"price":10.5,"later":{"big":[12345678901234567890.5]}}']]);
    await expectRows('TABLE t', ['10.5|a|t|1|{"big": [12345678901234567890.5]}']);
    expect(await rows(columnsOf('t'))).toEqual(['price numeric', 'name text', 'ok boolean', 'id bigint NOT NULL', 'later jsonb']);
  });

  it('has timestamps in other units if they are listed, and text in one column', async () => {
    const { sink, send, expectRows, deadLetters } = await start('CREATE TABLE t (ms timestamp)');
    await send([{ a: 1_700_000_000_123_456 }, { a: '1700000000000001' }, { ms: 1_700_000_000_123_456 }, '"words"']);
    await sink({ ...AUTO, ...TOLERANT, 'timestamp.fields.list': 'a' });
    await expectRows('SELECT a, record_value FROM t', ['2023-11-14 22:13:20.123456|NULL', '2023-11-14 22:13:20.000001|NULL', 'NULL|words']);
    expect(await deadLetters(1)).toEqual({ 2: containing('too large for milliseconds') });
  });
});

describe('a record with a schema', () => {
  // https://github.com/confluentinc/kafka-connect-jdbc/issues/661
  it('has its nested values in jsonb, and its defaults in the table', async () => {
    const { sink, send, sql, rows, expectRows } = await start();
    const price = { type: 'bytes', name: 'org.apache.kafka.connect.data.Decimal', parameters: { scale: '2' } };
    const item = { type: 'struct', fields: [{ field: 'price', ...price }] };
    await send([
      envelope({
        id: [{ type: 'int8', optional: false }, 1],
        items: [{ type: 'array', items: item }, [{ price: 'BNI=' }]],
        byNumber: [{ type: 'map', keys: { type: 'int32' }, values: { type: 'bytes' } }, [[1, 'AP8=']]],
        prices: [{ type: 'array', items: price }, ['BNI=']],
        note: [{ type: 'string', default: "it's \\ $1" }, null],
      }),
    ]);
    await sink(AUTO);
    await expectRows('TABLE t', [`1|[{"price": 12.34}]|{"1": "AP8="}|{12.34}|NULL`]);
    expect(await rows(columnsOf('t'))).toEqual(['id smallint NOT NULL', 'items jsonb', 'byNumber jsonb', 'prices numeric[]', 'note text']);
    await sql('INSERT INTO t (id) VALUES (2)');
    await send([envelope({ id: [{ type: 'int8' }, 3], added: [{ type: 'double', optional: false }, 0.5] })]);
    await expectRows('SELECT note, added FROM t WHERE id > 1', ["it's \\ $1|NULL", "it's \\ $1|0.5"]);
  });

  it("has Debezium's types in proper columns", async () => {
    const { sink, send, rows, expectRows } = await start('CREATE TABLE t (old bigint)');
    const time = (name: string, type = 'int64') => ({ type, name: `io.debezium.time.${name}` });
    const parts = [
      { field: 'scale', type: 'int32' },
      { field: 'value', type: 'bytes' },
    ];
    const cases: [schema: object, value: unknown, type: string, text: string][] = [
      [time('Date', 'int32'), -719_163, 'date', '0001-12-31 BC'],
      [time('Time', 'int32'), 1, 'time without time zone', '00:00:00.001'],
      [time('MicroTime'), 86_400_000_000, 'time without time zone', '24:00:00'],
      [time('NanoTime'), 1_000, 'time without time zone', '00:00:00.000001'],
      [time('Timestamp'), -1, 'timestamp without time zone', '1969-12-31 23:59:59.999'],
      [time('MicroTimestamp'), 1_700_000_000_123_456, 'timestamp without time zone', '2023-11-14 22:13:20.123456'],
      [time('NanoTimestamp'), 1_000, 'timestamp without time zone', '1970-01-01 00:00:00.000001'],
      [time('ZonedTimestamp', 'string'), '2024-01-01T10:00:00.000001+02:00', 'timestamp with time zone', '2024-01-01 08:00:00.000001+00'],
      [time('ZonedTime', 'string'), '10:00:00Z', 'time with time zone', '10:00:00+00'],
      [time('IsoTimestamp', 'string'), '2024-01-01T10:00:00Z', 'timestamp without time zone', '2024-01-01 10:00:00'],
      [time('MicroDuration'), 90_000_000_001, 'interval', '25:00:00.000001'],
      [time('Interval', 'string'), 'P1Y2M3DT4H5M6.78S', 'interval', '1 year 2 mons 3 days 04:05:06.78'],
      [{ type: 'struct', name: 'io.debezium.data.VariableScaleDecimal', fields: parts }, { scale: 3, value: '+y4=' }, 'numeric', '-1.234'],
      [{ type: 'string', name: 'io.debezium.data.Uuid' }, 'A'.repeat(32), 'uuid', 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa'],
      [{ type: 'string', name: 'io.debezium.data.Json' }, '{"a":1}', 'jsonb', '{"a": 1}'],
    ];
    const fields = Object.fromEntries(cases.map(([schema, value], at) => [`c${at}`, [schema, value] as const]));
    await send([envelope({ old: [time('MicroTimestamp'), 5], ...fields })]);
    await sink({ ...AUTO, 'db.timezone': 'Asia/Tokyo' });
    await expectRows('TABLE t', [['5', ...cases.map(([, , , text]) => text)].join('|')]);
    expect(await rows(columnsOf('t'))).toEqual(['old bigint', ...cases.map(([, , type], at) => `c${at} ${type}`)]);
  });
});

describe('keys', () => {
  it.each(['upsert', 'update'])('keep the order of their changes within a batch, with %s', async (mode) => {
    const { sink, send, expectRows } = await start(`
      CREATE TABLE t (id numeric PRIMARY KEY, n int); INSERT INTO t SELECT id, -1 FROM generate_series(0, 9) id`);
    const model = new Map(upTo(10).map((id) => [id, -1]));
    const changes = upTo(500).map((n) => {
      const id = (n * n + (n >> 3)) % 10;
      const isDelete = n % (mode === 'update' ? 191 : 7) === 3;
      if (isDelete) model.delete(id);
      else if (mode === 'upsert' || model.has(id)) model.set(id, n);
      // These are three spellings of one key.
      return [`${id}${['', '.0', '.00'][n % 3]}`, isDelete ? null : { n }] as const;
    });
    await send(changes);
    await sink({ ...UPSERT, 'insert.mode': mode, 'delete.enabled': true });
    const expected = [...model].sort(([a], [b]) => a - b).map((row) => row.join('|'));
    await expectRows('SELECT id::int, n FROM t ORDER BY id', expected);
  });

  it("can be some of the key's fields, beside some of the value's, but a tombstone cannot delete by those", async () => {
    const { sink, send, rows, expectRows, connect } = await start();
    const key = { b: 'x', a: 1, c: true };
    await send([
      [key, { n: 1, secret: 1 }],
      [{ ...key, a: 2 }, { n: 2 }],
    ]);
    await sink({ ...UPSERT, ...AUTO, 'pk.fields': 'b,a', 'fields.whitelist': 'n', 'delete.enabled': true });
    await expectRows('TABLE t ORDER BY n', ['1|1|x', '2|2|x']);
    expect(await rows("SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 't_pkey'")).toEqual(['PRIMARY KEY (b, a)']);
    await send([[{ ...key, c: false }, null]]);
    expect(await connect.failure('out')).toContain('identifies rows by b, a');
  });

  it('can be the coordinates, and an insert then ignores a repeat', async () => {
    const { sink, send, connect, setState, expectRows } = await start();
    await send([{ n: 5 }]);
    await sink({ ...AUTO, 'pk.mode': 'kafka' });
    await expectRows('TABLE t', ['t|0|0|5']);
    await setState('out', 'STOPPED');
    await connect.ask((all, call) => all.alterOffsets('out', undefined, call));
    await send([{ n: 6 }]);
    await setState('out', 'RUNNING');
    await expectRows('SELECT __connect_offset, n FROM t', ['0|5', '1|6']);
  });

  it('are never cut to fit a column', async () => {
    const { sink, send, expectRows, deadLetters } = await start(`
      CREATE DOMAIN short AS varchar(2); CREATE TABLE t (id short PRIMARY KEY, a short, b char(2)); INSERT INTO t VALUES ('ab')`);
    await send([
      ['abc', null],
      ['ab', { a: 'long' }],
      ['ab', { b: 'long' }],
      ['ab', { b: 'ok' }],
    ]);
    await sink({ ...UPSERT, ...TOLERANT, 'insert.mode': 'update', 'delete.enabled': true });
    await expectRows('TABLE t', ['ab|NULL|ok']);
    expect(await deadLetters(2)).toEqual({ 1: containing('too long'), 2: containing('too long') });
  });
});

describe('a batch', () => {
  it('is one transaction, also beyond the limit of parameters', async () => {
    const { sink, send, expectRows } = await start();
    // The records are small enough to arrive together, and their schema gives each 70 columns.
    const { schema } = envelope(Object.fromEntries(upTo(70).map((at) => [`c${at}`, [{ type: 'int8' }, null] as const])));
    await send(upTo(1_000).map((n) => ({ c69: n % 10 })));
    await sink({ ...AUTO, 'value.converter': 'JsonConverter', 'value.converter.schema.content': JSON.stringify(schema) });
    await expectRows('SELECT count(*), sum(c69), count(DISTINCT xmin::text), count(DISTINCT cmin::text) FROM t', ['1000|4500|1|2']);
  });

  it('loses only its bad rows', async () => {
    const { sink, send, expectRows, deadLetters } = await start(`
      CREATE TABLE t (id int PRIMARY KEY, note text, parent int REFERENCES t DEFERRABLE INITIALLY DEFERRED);
      CREATE FUNCTION object() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'not this one'; END $$;
      CREATE TRIGGER object BEFORE INSERT ON t FOR EACH ROW WHEN (NEW.id = 70) EXECUTE FUNCTION object()`);
    const bad: Record<number, [string | Record<string, unknown>, string]> = {
      10: [{ id: 'ten' }, 'invalid input syntax'],
      11: [{ id: 1 }, 'insert.mode=upsert'],
      20: [{ id: null }, 'not-null'],
      30: [{ id: 30, note: 'a\0b' }, '22021'],
      40: [{ id: 40, other: 1 }, 'auto.evolve'],
      50: ['[1]', 'no fields'],
      60: [{ id: 60, parent: -1 }, 'foreign key'],
      70: [{ id: 70 }, 'not this one'],
      80: [{ id: 80, note: '\ud800' }, 'not Unicode'],
    };
    await send([...upTo(100).map((id) => bad[id]?.[0] ?? { id }), [1, null]]);
    await sink(TOLERANT);
    const good = upTo(100).filter((id) => !(id in bad));
    await expectRows('SELECT id FROM t ORDER BY id', good.map(String));
    const messages = Object.entries(bad).map(([offset, [, text]]) => [offset, containing(text)]);
    expect(await deadLetters(10)).toEqual({ ...Object.fromEntries(messages), 100: containing('tombstone') });
  });

  it('may refer to a later row, although another is bad', async () => {
    const { sink, send, expectRows } = await start(
      'CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES t DEFERRABLE INITIALLY DEFERRED)',
    );
    await send([{ id: 1, parent: 2 }, { id: 'bad' }, { id: 2 }]);
    await sink(TOLERANT);
    await expectRows('SELECT id FROM t', ['1', '2']);
  });

  it('leaves nothing if it fails the task, and can keep values out of the trace', async () => {
    const { sink, send, connect, rows } = await start('CREATE TABLE t (id int)');
    await send([{ id: 1 }, { id: 'private' }, { id: 3 }]);
    await sink({ 'trim.sensitive.log': true });
    const trace = await connect.failure('out');
    expect(trace).toMatch(/offset 1 of t-0: The table "public"."t" does not take the row. The SQLSTATE is 22P02/);
    expect([trace.includes('private'), await rows('TABLE t')]).toEqual([false, []]);
  });

  it.each([
    ['', {}, 'does not exist. Create it, or set auto.create=true'],
    ['CREATE TABLE t (id int, n int)', UPSERT, 'needs a primary key or a unique index'],
    ['', { 'table.name.format': 'server.public.${topic}', ...AUTO }, 'RegexRouter'],
    ['', { 'table.name.format': 'pg_catalog.${topic}', ...AUTO }, 'belongs to PostgreSQL'],
  ])('fails the task, however tolerant, if no row could be written (%#)', async (sql, config, message) => {
    const { sink, send, connect } = await start(sql);
    await send([[1, { n: 1 }]]);
    await sink({ ...TOLERANT, ...config });
    expect(await connect.failure('out')).toContain(message);
  });
});

describe('tables', () => {
  it('may have any names', async () => {
    const { sink, send, rows, expectRows, deadLetters } = await start('CREATE SCHEMA "my ""odd"". schema"');
    const names = ['a"; DROP TABLE x; --', '__proto__', 'select', '$1', "it's", 'column1', 'é'.repeat(40)];
    const record = `{${names.map((name, at) => `${JSON.stringify(name)}:"'${at}"`).join()}}`;
    const wide = Object.fromEntries(upTo(1_601).map((at) => [`c${at}`, 1]));
    const bad = [{ xmin: 1 }, { '': 1 }, { [`${'a'.repeat(63)}1`]: 1, [`${'a'.repeat(63)}2`]: 1 }, wide];
    await send([...bad.map((value) => [0, value] as const), [1, record], [2, record], [2, null]], 'Shop.orders-1');
    const format = '"my ""odd"". schema"."${topic}"';
    await sink({ ...UPSERT, ...AUTO, ...TOLERANT, topics: 'Shop.orders-1', 'table.name.format': format, 'delete.enabled': true });
    const table = format.replace('${topic}', 'Shop.orders-1');
    await expectRows(`TABLE ${table}`, ["'0|'1|'2|'3|'4|'5|'6|1"]);
    expect(await rows(columnsOf(table))).toEqual([...names.map((name) => `${name.slice(0, 31)} text`), 'id bigint NOT NULL']);
    const messages = ['reserves', 'does not allow the name', 'same column', 'too many'];
    expect(Object.values(await deadLetters(4))).toEqual(messages.map(containing));
  });

  it('have names in lower case without quotes, in the current schema', async () => {
    const { sink, send, url, expectRows } = await start('CREATE SCHEMA shop');
    await send([{ UserName: 'a', Order: 1 }], 'Users');
    await sink({ ...AUTO, topics: 'Users', 'quote.sql.identifiers': 'NEVER', 'connection.url': `${url}?currentSchema=shop` });
    await expectRows('SELECT username, "order" FROM shop.users', ['a|1']);
  });

  it('are made and extended by several tasks at once', async () => {
    const { sink, send, session, client, rows, until, expectRows, warnings } = await start();
    // The event trigger holds each definition open, so that all tasks meet in it.
    const gate = await session(`
      CREATE FUNCTION wait() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_advisory_xact_lock_shared(1); END $$;
      CREATE EVENT TRIGGER wait ON ddl_command_end EXECUTE FUNCTION wait()`);
    await client.admin.createTopic({ name: 't', partitions: 6 });
    await sink({ ...UPSERT, ...AUTO, 'tasks.max': 3 });
    await until(async () => {
      const { members } = await client.admin.groups.describe('connect-out');
      return members.length === 3 && members.every(({ assigned }) => assigned.length > 0);
    });
    for (const round of upTo(2)) {
      await gate.query('SELECT pg_advisory_lock(1)');
      await send(upTo(60, round * 60).map((id) => [id, { [`c${round}_${id % 5}`]: 1 }]));
      await until(async () => (await rows("SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND NOT granted")).length > 1);
      await gate.query('SELECT pg_advisory_unlock(1)');
      await expectRows('SELECT count(*) FROM t', [String(60 * (round + 1))]);
    }
    expect(await rows(columnsOf('t'))).toHaveLength(11);
    expect(warnings.join()).not.toContain('already exists');
  });

  it('may be changed and dropped under the sink', async () => {
    const { sink, send, sql, expectRows, connect, until } = await start('CREATE TABLE t (at bigint)');
    await send([{ at: 1 }]);
    await sink(AUTO);
    await expectRows('TABLE t', ['1']);
    await sql('ALTER TABLE t ALTER at TYPE timestamp USING NULL');
    await send([{ at: 2 }]);
    await expectRows('TABLE t', ['NULL', '1970-01-01 00:00:00.002']);
    await sql('DROP TABLE t');
    await send([{ at: 3 }]);
    await expectRows('TABLE t', ['3']);
    await until(async () => expect((await connect.status('out')).tasks[0]?.warnings).toEqual([expect.stringContaining('was dropped')]));
  });
});

// https://github.com/debezium/debezium/pull/7849
it('a key goes into a column that is GENERATED ALWAYS AS IDENTITY, and without a key that column stays guarded', async () => {
  const { send, sink, connect, expectRows } = await start('CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, note text)');
  await send([[7, { id: 7, note: 'old' }]]);
  await sink();
  expect(await connect.failure('out')).toContain('428C9');
  await sink(UPSERT);
  await connect.cluster.until(async () => (await connect.status('out')).tasks[0]?.state === 'RUNNING');
  await expectRows('SELECT * FROM t', ['7|old']);
  await send([[7, { id: 7, note: 'new' }]]);
  await expectRows('SELECT * FROM t', ['7|new']);
});
