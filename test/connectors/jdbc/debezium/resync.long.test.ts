/** The sinks' sweeps and changes of tables, on real databases. The notices come from a mock of a source. */
import { RESYNC_HEADER, type SinkContext, type SinkRecord, type Struct } from 'flotilla/connect';
import type { GivenConfig } from 'flotilla/connect/testing';
import { describe, expect, it } from 'vitest';
import * as plugins from '../../../../connectors/jdbc/index.ts';
import { connectorsOf } from '../../../connect/findings.ts';
import { announcing } from '../../../connect/mock-sweeps.ts';
import { type Sent, startConnect } from '../../kit.ts';
import { type Columns, decimal, INT, struct, TEXT } from './events.ts';
import { COPY } from './scene.ts';
import { CLASS, KINDS, type Server, withDatabases } from './servers.ts';

const TOPIC = 'shop.orders';
const required = (schema: object) => ({ ...schema, optional: false });
const id = (value: number): Columns => ({ id: [required(INT), value] });
const text = (value: string): Columns => ({ code: [required(TEXT), value] });
const IDS = 'SELECT id FROM t ORDER BY id';
const CONFLUENT = {
  'connector.class': 'jdbc-sink',
  'insert.mode': 'upsert',
  'pk.mode': 'record_key',
  'delete.enabled': true,
  'auto.create': true,
  'auto.evolve': true,
  'table.name.format': 't',
  transforms: 'row',
  'transforms.row.type': 'io.debezium.transforms.ExtractNewRecordState',
};

function change(op: string, key: Columns | null, columns: Columns = {}, table = 'orders'): Sent {
  const row = struct({ ...key, ...columns }, 'db.Value');
  const source = struct({ table: [TEXT, table] }, 'Source');
  const parts: Columns = {
    before: [row.schema, op === 'd' ? row.payload : null],
    after: [row.schema, op === 'd' ? null : row.payload],
    source: [source.schema, source.payload],
    op: [TEXT, op],
  };
  return { ...(key && { key: JSON.stringify(struct(key, 'db.Key')) }), value: JSON.stringify(struct(parts, 'db.Envelope')) };
}

/** The delete and the tombstone of a source's sweep. */
function swept(key: Columns): Sent[] {
  const record = { ...change('d', key), headers: { [RESYNC_HEADER]: 'r' } };
  return [record, { ...record, value: null }];
}

async function startCopy(server: Server, statements?: string, sinks: readonly object[] = Object.values(plugins)) {
  const database = await server.newDatabase(statements);
  const kit = await startConnect({ plugins: [...sinks, announcing] as never, defaults: {} });
  const { connect, cluster, until } = kit;
  const { admin } = await cluster.client();
  await kit.send(TOPIC, []);
  await connect.create('in', { 'connector.class': 'announcing' });
  const { 'connection.username': user, ...login } = database.configAt();
  const debezium = { 'connector.class': CLASS, ...COPY, 'collection.name.format': 't' };
  const ends = () => admin.listOffsets([{ topic: TOPIC, partition: 0, at: 'end' }]);
  const kinds = async () => (await connectorsOf(cluster)).flatMap(({ findings }) => findings.map(({ kind }) => kind));
  let resyncs = 0;
  const announce = async (...records: Sent[]) => {
    const from = await ends();
    await kit.send(TOPIC, records);
    const [{ topicId = '' } = {}] = await admin.listTopics({ names: [TOPIC] });
    const data: Struct = { id: `r${++resyncs}`, tables: ['orders'], topic: TOPIC, topicId, from, to: await ends(), isShared: false };
    await connect.ask((all, call) => all.sendSignal('in', { type: 'notice', data }, call));
    await until(async () => expect(await connect.ask((all, call) => all.waitingSignals('in', call))).toEqual([]));
  };
  const untilUnlessFailed = async (check: () => Promise<unknown>) => {
    const trace = async () => (await kit.task())?.trace;
    await until(async () => (await trace()) !== undefined || check());
    expect(await trace()).toBeUndefined();
  };
  const hasSwept = () =>
    untilUnlessFailed(async () => expect(await kinds(), (await kit.task())?.warnings?.join()).not.toContain('connector-unswept'));
  return {
    ...kit,
    ...database,
    announce,
    hasSwept,
    kinds,
    sink: (config: GivenConfig = {}, base: GivenConfig = debezium, name = 'c') =>
      connect.create(name, { topics: TOPIC, 'connection.user': user, ...login, ...base, ...config }),
    add: (...records: Sent[]) => kit.send(TOPIC, records),
    hasRows: (query: string, expected: readonly string[]) =>
      untilUnlessFailed(async () => expect(await database.rows(query)).toEqual(expected)),
    resync: (...records: Sent[]) => announce(...records).then(hasSwept),
    /** Deletes all records, as retention does, once the sink has committed them. */
    async trim() {
      await until(async () =>
        expect((await admin.groups.describe('connect-c')).offsets.map(({ offset }) => offset)).toContain((await ends())[0]),
      );
      await admin.deleteRecords([{ topic: TOPIC, partition: 0, before: 'end' }]);
    },
    async warning(pattern: RegExp) {
      const find = async () => (await kit.task())?.warnings?.find((each) => pattern.test(each));
      await until(async () => expect(await find()).toBeDefined());
      return (await find()) ?? '';
    },
  };
}

describe.each(KINDS)('with %s, the sink', (kind) => {
  const server = withDatabases(kind);
  const start = (statements?: string) => startCopy(server(), statements);
  const isPostgresql = kind === 'PostgreSQL';

  it.each([
    ["Debezium's", undefined],
    ["Confluent's", CONFLUENT],
  ])('sweeps its own table in %s flavour, also of keys that the topic has lost, and also to the last row', async (_, base) => {
    const { sink, add, hasRows, trim, resync, rows, losses } = await start();
    await add(...Array.from({ length: 2_500 }, (_, at) => change('c', id(at))));
    await sink({}, base);
    await hasRows('SELECT COUNT(*) FROM t', ['2500']);
    await trim();
    await resync(change('r', id(7)), change('r', id(9_000)));
    expect(await rows(IDS)).toEqual(['7', '9000']);
    await trim();
    await resync();
    expect(await rows(IDS)).toEqual([]);
    await losses();
  });

  it("deletes only the swept keys in the user's table, as the database compares them, and all stale rows once it is given the table", async () => {
    const columns = isPostgresql ? 'code char(4), price numeric(6, 2)' : 'code varchar(4) COLLATE utf8mb4_general_ci, price decimal(6, 2)';
    const { sink, add, hasRows, trim, resync, rows, run, warning, losses } = await start(
      `CREATE TABLE t (${columns}, PRIMARY KEY (code, price)); INSERT INTO t VALUES ('mine', 1)`,
    );
    const key = (code: string, scale: number): Columns => ({
      ...text(code),
      price: [required(decimal(scale)), scale === 0 ? 'AQ==' : 'Cg=='],
    });
    const CODES = 'SELECT TRIM(code) FROM t ORDER BY 1';
    await add(change('c', key('lost', 0)));
    await sink();
    await trim();
    await add(change('c', key('a', 0)), change('c', key('b', 0)));
    await hasRows(CODES, ['a', 'b', 'lost', 'mine']);
    const live = change('r', key(isPostgresql ? 'a ' : 'A', 1));
    await resync(live, ...swept(key('a', 0)), ...swept(key('b', 0)));
    expect(await rows(CODES)).toEqual(['a', 'lost', 'mine']);
    await losses(/1 gap/);
    const [, statement = ''] = (await warning(/has 2 rows that the resync/)).split('resync again: ');
    await run(statement);
    await resync(live);
    expect(await rows(CODES)).toEqual(['a']);
  });

  it('follows new keys without emptying the table, and leaves out what has an old key', async () => {
    const { sink, add, hasRows, resync, rows, run } = await start();
    const item = (value: string): Columns => ({ item: [required(TEXT), value] });
    const both = (tenant: number, n: number): Columns => ({ tenant: [required(INT), tenant], ...id(n) });
    await add(change('c', id(1), item('tea')), change('c', id(2), item('tea')), change('c', both(6, 1), item('rice')));
    await sink();
    await hasRows('SELECT tenant, id FROM t ORDER BY id, item', ['6|1', 'NULL|1', 'NULL|2']);
    await add({ ...change('d', id(1)), timestamp: 1 } as Sent);
    await resync(change('r', both(5, 1), item('tea')), ...swept(id(1)), ...swept(id(2)), change('r', both(6, 1), item('rice')));
    expect(await rows('SELECT tenant, id FROM t ORDER BY 1')).toEqual(['5|1', '6|1']);
    await expect(run("INSERT INTO t (tenant, id, item) VALUES (NULL, 3, '')")).rejects.toThrow(/null/i);
    // The rows collide in the next key, and then a column of text becomes the key while the others are dropped.
    await add(change('c', id(3), item('salt')));
    await hasRows('SELECT id FROM t ORDER BY item', ['NULL', '3', 'NULL']);
    await resync(change('r', id(1), item('rice')), change('r', id(3), item('salt')));
    expect(await rows('SELECT id, item FROM t ORDER BY id')).toEqual(['1|rice', '3|salt']);
    await resync(change('r', item('salt')), change('r', item('Salt')), ...swept(id(1)), ...swept(id(3)));
    expect((await rows('SELECT item FROM t')).sort()).toEqual(['Salt', 'salt']);
  });

  it('widens its columns so that each value stays the same', async () => {
    const { sink, add, hasRows } = await start();
    const DATE = { type: 'int32', name: 'io.debezium.time.Date' };
    const STAMP = { type: 'int64', name: 'io.debezium.time.Timestamp' };
    const before: Columns = {
      a: [INT, 1],
      b: [decimal(1), 'Dw=='],
      c: [INT, 7],
      d: [DATE, 1],
      e: [TEXT, 't\\a'],
      f: [{ type: 'float' }, 1.5],
    };
    const after: Columns = {
      a: [{ type: 'double' }, 1.5],
      b: [decimal(3), 'BOM='],
      c: [TEXT, '007'],
      d: [STAMP, 1_000],
      e: [{ type: 'bytes' }, '/w=='],
      f: [{ type: 'double' }, 0.123456789012],
    };
    await add(change('c', id(1), { ...before, g: [required(INT), 1] }));
    await sink();
    await hasRows(IDS, ['1']);
    await add(change('c', { id: [required({ type: 'int64' }), 2 ** 40] }, { ...after, g: [INT, null] }));
    const [b, d, e] = isPostgresql ? ['b::numeric(9, 3)', 'd', "upper(encode(e, 'hex'))"] : ['b', 'CAST(d AS DATETIME)', 'HEX(e)'];
    await hasRows(`SELECT id, a, ${b}, c, ${d}, ${e}, f, g FROM t ORDER BY id`, [
      '1|1|1.500|7|1970-01-02 00:00:00|745C61|1.5|1',
      '1099511627776|1.5|1.251|007|1970-01-01 00:00:01|FF|0.123456789012|NULL',
    ]);
  });

  it('writes a whole number of any spelling to a column of integers, and text only as it is', async () => {
    const { sink, add, hasRows } = await start();
    await add(change('c', id(1), { a: [INT, 1], b: [INT, 1] }));
    await sink();
    await hasRows(IDS, ['1']);
    await add(change('c', id(2), { a: [decimal(2), 'JxA='], b: [TEXT, '100.00'] }));
    await hasRows('SELECT a, b FROM t ORDER BY id', ['1|1', '100|100.00']);
  });

  it("clears a column without a field in the user's table, unless it has a default", async () => {
    const { sink, add, hasRows } = await start('CREATE TABLE t (id int PRIMARY KEY, a int, gone varchar(9), own int DEFAULT 7)');
    await add(change('c', id(1), { a: [INT, 1], gone: [TEXT, 'old'] }), change('u', id(1), { a: [INT, 2] }));
    await sink();
    await hasRows('SELECT id, a, gone, own FROM t', ['1|2|NULL|7']);
  });

  it("widens only the numbers in the user's table, and keeps their rules", async () => {
    const { sink, add, hasRows, connect } = await start(
      'CREATE TABLE t (id int PRIMARY KEY, price decimal(4, 1) NOT NULL DEFAULT 9, n int)',
    );
    await add(change('c', id(1), { price: [decimal(3), 'BOM='] }), change('c', id(2)));
    await sink();
    await hasRows('SELECT ROUND(price, 3) FROM t ORDER BY id', ['1.251', '9.000']);
    await add(change('c', id(3), { n: [{ type: 'double' }, 1.5] }));
    expect(await connect.failure('c', '30s')).toContain('does not hold the value');
  });

  it('keeps a row that another task writes again while the sweep runs', async () => {
    const { jdbcSinkOfDebezium: real } = plugins;
    let reads = 0;
    let interfere = async () => {};
    const sweep: typeof real.sweep = (resync, context: SinkContext<never>, state) => {
      async function* read(): AsyncGenerator<readonly SinkRecord[]> {
        // The third read is the one for the first batch, whose candidates are listed and locked by then.
        if (++reads === 3) await interfere();
        yield* resync.read();
      }
      return real.sweep?.({ ...resync, read }, context, state);
    };
    // The update counts as written just before the lock, so only the sweep's reading of the tail can save its row.
    const write: typeof real.write = (records, ...rest) =>
      real.write(
        records.filter(({ value }) => (value as Struct)['op'] !== 'u'),
        ...rest,
      );
    const { sink, add, hasRows, resync, rows, run } = await startCopy(server(), undefined, [{ ...real, sweep, write }]);
    await add(change('c', id(1)), change('c', id(2)), change('c', id(3)));
    await sink();
    await hasRows(IDS, ['1', '2', '3']);
    let refusal = '';
    interfere = async () => {
      await run('SELECT id FROM t WHERE id = 2 FOR UPDATE NOWAIT').catch((error) => (refusal = error.message));
      await add(change('u', id(2)));
    };
    await resync(change('r', id(1)));
    expect([await rows(IDS), refusal]).toEqual([['1', '2'], expect.stringMatching(/lock/i)]);
  });
});

describe('the sink', () => {
  const server = withDatabases('PostgreSQL');
  const start = (statements?: string) => startCopy(server(), statements);

  it.each(['topic', 'connector'])(
    'keeps the rows of another %s, and applies the sweeps of all resyncs that it has missed',
    async (other) => {
      const { sink, add, send, hasRows, announce, hasSwept, setState, rows, losses } = await start();
      await add(change('c', id(1)), change('c', id(2)), change('c', id(3)));
      await sink(other === 'topic' ? { topics: `${TOPIC},more` } : {});
      await hasRows(IDS, ['1', '2', '3']);
      await send('more', [change('c', id(9))]);
      if (other === 'connector') await sink({ topics: 'more' }, undefined, 'd');
      await hasRows(IDS, ['1', '2', '3', '9']);
      await setState('STOPPED');
      await announce(change('r', id(1)), change('r', id(2)), ...swept(id(3)));
      await announce(change('r', id(1)), ...swept(id(2)));
      await setState('RUNNING');
      await hasSwept();
      expect(await rows(IDS)).toEqual(['1', '9']);
      await losses();
    },
  );

  it("keeps a row from an earlier record whose key had another type, and so another partition's order", async () => {
    const { sink, add, hasRows, losses } = await start();
    const earlier = (record: Sent) => ({ ...record, timestamp: 1 });
    await add(change('c', id(2), text('a')), change('r', { id: [required({ type: 'int64' }), 1] }, text('new')));
    await add(earlier(change('u', id(1), text('old'))), earlier(change('d', id(1))));
    await sink();
    await losses(/ignored 2 records/);
    await hasRows('SELECT * FROM t ORDER BY id', ['1|new', '2|a']);
  });

  it('sweeps no history by default', async () => {
    const { sink, announce, warning, rows } = await start('CREATE TABLE t (id int); INSERT INTO t VALUES (1), (1)');
    await sink({}, { 'connector.class': CLASS, 'collection.name.format': 't' });
    await announce(...swept(id(1)));
    await warning(/no primary key on id/);
    expect(await rows(IDS)).toEqual(['1', '1']);
  });

  it('deletes nothing without delete.enabled', async () => {
    const { sink, add, hasRows, resync, rows } = await start();
    await add(change('c', id(1)), change('c', id(2)));
    await sink({ 'delete.enabled': false });
    await hasRows(IDS, ['1', '2']);
    await resync(change('r', id(1)), ...swept(id(2)));
    expect(await rows(IDS)).toEqual(['1', '2']);
  });

  it('continues to write while it lacks the right to sweep, and sweeps once it has it', async () => {
    const { sink, add, hasRows, announce, hasSwept, warning, kinds, run, name, setState, rows } = await start();
    await run(`REVOKE TEMPORARY ON DATABASE ${name} FROM PUBLIC, ${name}`);
    await add(change('c', id(1)));
    await sink();
    await announce(change('r', id(2)));
    await warning(/must be able to create temporary tables/);
    await add(change('c', id(3)));
    await hasRows(IDS, ['1', '2', '3']);
    expect(await kinds()).toContain('connector-unswept');
    await run(`GRANT TEMPORARY ON DATABASE ${name} TO ${name}`);
    await setState('STOPPED');
    await setState('RUNNING');
    await hasSwept();
    expect(await rows(IDS)).toEqual(['2', '3']);
  });

  it.each(['by hand', 'by its mark'])("gives a way that works for a new key in the user's table: %s", async (way) => {
    const table = 'CREATE TABLE t (id int PRIMARY KEY, tenant int DEFAULT 5)';
    const { sink, add, connect, run, resync, rows, setState } = await start(table);
    const key = (tenant: number): Columns => ({ tenant: [required(INT), tenant], ...id(1) });
    await add(change('c', id(1)), change('c', key(6)));
    await sink();
    const [advice, statement = ''] = (await connect.failure('c', '30s')).split('restart the task: ');
    expect(advice).toContain("give the table that primary key, move the topic's offsets to its end");
    await setState('STOPPED');
    await run(way === 'by hand' ? 'ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (tenant, id)' : statement);
    const end = { partition: { kafka_topic: TOPIC, kafka_partition: 0 }, offset: { kafka_offset: 2 } };
    if (way === 'by hand') await connect.ask((all, call) => all.alterOffsets('c', [end], call));
    await setState('RUNNING');
    await resync(change('r', key(5)), change('r', key(6)), ...swept(id(1)));
    expect(await rows('SELECT tenant, id FROM t ORDER BY 1')).toEqual(['5|1', '6|1']);
  });

  it('refuses a second topic whose name collapses to the same table, also after a restart, until it is renamed', async () => {
    const { sink, add, send, hasRows, connect, rows } = await start();
    const byTopic = { 'collection.name.format': `\${topic}` };
    await add(change('c', id(1), text('first')));
    await sink(byTopic);
    await hasRows('TABLE shop_orders', ['1|first']);
    await send('shop.Orders', [change('c', id(1), text('second'))]);
    const both = { ...byTopic, topics: `${TOPIC},shop.Orders` };
    await sink(both);
    expect(await connect.failure('c', '30s')).toContain('both lead to the table');
    const router = { transforms: 'r', 'transforms.r.type': 'RegexRouter', 'transforms.r.regex': 'shop.Orders' };
    await sink({ ...both, ...router, 'transforms.r.replacement': 'other' });
    await expect.poll(() => rows('TABLE shop_orders UNION ALL TABLE other'), { timeout: 30_000 }).toEqual(['1|first', '1|second']);
  });

  it.each([
    ["Debezium's", undefined],
    ["Confluent's", CONFLUENT],
  ])('stops at a table without a key in %s flavour', async (_, base) => {
    const { sink, add, connect } = await start();
    await add({ ...change('r', null, id(5)), headers: { '__debezium.context.connectorName': 'mysql' } });
    await sink({}, base);
    expect(await connect.failure('c', '30s')).toContain('table without a key');
  });

  const plain = { 'key.converter.schemas.enable': false, 'value.converter.schemas.enable': false };

  it.each(['BOI=', 'AeI/'])("makes no column for %s from another Debezium's event without a schema", async (price) => {
    const { sink, add, connect, rows } = await start();
    await add({ key: '{"id":1}', value: `{"op":"c","source":{},"after":{"id":1,"price":"${price}"}}` });
    await sink(plain);
    expect(await connect.failure('c', '30s')).toContain('field price may be text, or a decimal');
    expect(await rows(IDS)).toEqual([]);
  });

  it('takes op, source and after for columns, the key for the identity, and a decimal of plain JSON for a number', async () => {
    const { sink, add, hasRows, warning } = await start();
    await add(
      { key: '{"id":1}', value: '{"id":1,"op":"d","source":{"a":1},"after":{"b":2}}' },
      { key: '{"id":2}', value: '{"id":1,"op":"edit","source":{},"after":null,"price":{"scale":2,"value":"BOI="}}' },
    );
    await sink(plain);
    await hasRows('SELECT id, op, after, price FROM t ORDER BY id', ['1|d|{"b": 2}|NULL', '2|edit|NULL|12.50']);
    await warning(/both have a field id/);
  });
});

describe.each(['MySQL', 'MariaDB'] as const)('with %s', (kind) => {
  const server = withDatabases(kind);

  it("gives a default the time of the sink's zone, and keeps the instant of a TIMESTAMP", async () => {
    const table = 'CREATE TABLE t (id int PRIMARY KEY, at timestamp(3) NULL, loaded datetime DEFAULT CURRENT_TIMESTAMP)';
    const { sink, add, hasRows } = await startCopy(server(), table);
    await add(change('c', id(1), { at: [{ type: 'string', name: 'io.debezium.time.ZonedTimestamp' }, '2001-09-09T01:46:40.5Z'] }));
    await sink({ 'use.time.zone': 'Asia/Tokyo' });
    await hasRows('SELECT UNIX_TIMESTAMP(at), ROUND(TIMESTAMPDIFF(MINUTE, UTC_TIMESTAMP(), loaded) / 60) FROM t', ['1000000000.500|9']);
  });
});
