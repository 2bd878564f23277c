/** Stale tables and their resyncs, with a mock of a database. */
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { startWith } from '../../connect/secured.ts';
import { seeds } from '../../seeds.ts';
import { further, variants } from '../../variants.ts';
import { emptyDropped, holdResyncs, releaseResyncs, WITH_OUTBOX } from './copies.ts';
import { type KeyKind, MockDatabase } from './mock-database.ts';
import { CHANGES, startResyncs, UNWRAP } from './resync-scene.ts';

const withoutOdd = (id: number, value: number) => (id % 2 === 1 ? undefined : value + 1);
const ROUTER = {
  transforms: 'route',
  'transforms.route.type': 'io.debezium.transforms.ByLogicalTableRouter',
  'transforms.route.topic.regex': '.*shard.*',
  'transforms.route.topic.replacement': 'shards',
};

/** Captures the table `a` with 50 rows, whose odd ones then disappear without events. Its resync waits until it is released. */
async function startStale(config = {}, key?: KeyKind) {
  const scene = await startResyncs();
  scene.database.create('a', 50);
  await scene.create(config);
  await scene.caughtUp();
  holdResyncs();
  scene.database.rewrite('a', withoutOdd, key);
  await scene.caughtUp();
  return scene;
}

describe('a stale table', () => {
  it('is repaired without a command or a setting', async () => {
    const { database, create, caughtUp, settled, rowsIn, truthOf } = await startResyncs();
    database.create('a', 50);
    await create({ 'resync.automatic': false, 'resync.dropped.delay.ms': 0 });
    await caughtUp();
    database.rewrite('a', withoutOdd);
    await settled();
    expect(await rowsIn('db.a')).toEqual(truthOf('a'));
  });

  it('degrades health through a crash and a stop, until it is repaired', async () => {
    const { connect, cluster, findings, setState, resync, rowsIn, truthOf } = await startStale({ 'topic.creation.default.partitions': 3 });
    const finding = {
      kind: 'connector-stale-tables',
      severity: 'degraded',
      cause: 'The copies of a may differ from the source. It was rewritten.',
      remedy: expect.stringContaining('repairs the copies by itself'),
    };
    await connect.crash();
    await setState('in', 'STOPPED');
    await cluster.clock.advance('1m');
    expect(await findings()).toMatchObject([finding]);
    await setState('in', 'RUNNING');
    expect(await resync({ tables: ['a'] })).toMatchObject({ tables: 1, completed: 1, rows: 25, deleted: 25 });
    expect(await rowsIn('db.a')).toEqual(truthOf('a'));
    await cluster.until(async () => expect(await findings()).toEqual([]));
    expect(await resync({ tables: ['a'] })).toMatchObject({ completed: 1, rows: 25, deleted: 0 });
  });

  it.each(['RUNNING', 'STOPPED'] as const)('can be accepted as it is while the connector is %s', async (state) => {
    const { cluster, setState, ask, stale, rowsIn } = await startStale();
    await setState('in', state);
    await ask({ tables: ['a'], accept: true });
    await cluster.until(async () => expect((await stale())?.count ?? 0).toBe(0));
    await setState('in', 'RUNNING');
    releaseResyncs();
    await cluster.clock.advance('30s');
    expect([(await stale())?.count ?? 0, (await rowsIn('db.a')).length]).toEqual([0, 50]);
  });

  it('stops the task if it has no key, after the other tables are repaired, and the advised command continues it', async () => {
    const { database, connect, cluster, ask, resync, stale, caughtUp } = await startStale({}, 'none');
    database.create('b', 5);
    database.create('log', 5, 'none');
    expect(await resync({ all: true })).toMatchObject({ tables: 3, completed: 1, failed: 2, reason: expect.stringContaining('no key') });
    expect(await connect.failure('in', '1m')).toMatch(/a are stale. It was rewritten.*no key.*`flotilla connect resync --accept in a`/);
    expect((await stale())?.tables).toMatchObject([{ table: 'a', state: 'failed' }]);
    await ask({ tables: ['a'], accept: true });
    await cluster.clock.advance('1m');
    database.put('a', 99, 0);
    await caughtUp();
  });

  it('may lack its key for a moment of a migration', async () => {
    const { database, cluster, stale, settled, caughtUp, rowsIn, truthOf } = await startStale({}, 'none');
    releaseResyncs();
    await cluster.until(async () => expect((await stale())?.tables).toMatchObject([{ state: 'failed' }]));
    database.rewrite('a', (_, value) => value, 'narrow');
    await settled();
    await cluster.clock.advance('1m');
    database.put('a', 99, 0);
    await caughtUp();
    expect(await rowsIn('db.a')).toEqual(truthOf('a'));
  });

  it('is not read again if it is an outbox', async () => {
    const { database, create, caughtUp, settled } = await startResyncs();
    let chunks = 0;
    database.onChunk = () => chunks++;
    database.create('outbox');
    await create(WITH_OUTBOX);
    await caughtUp();
    database.rewrite('outbox', () => undefined);
    await settled();
    expect(chunks).toBe(0);
  });

  it('is stored in a form that later releases must read', async () => {
    const { database, connect, cluster, ask } = await startStale({ 'incremental.snapshot.chunk.size': 1 });
    const reply = await ask({ stale: true });
    await cluster.clock.advance('2s');
    releaseResyncs();
    let chunks = 0;
    database.onChunk = () => chunks++;
    await cluster.until(() => chunks > 1);
    const id = 'id' in reply ? reply.id : '';
    const offsets = await connect.offsets('in');
    expect(offsets).toContainEqual({
      partition: { server: 'db', stale: 'a' },
      offset: { version: 1, reason: 'It was rewritten.', sinceMs: expect.any(Number), requestedBy: [id] },
    });
    expect(offsets).toContainEqual({ partition: { server: 'db', records: 'revision' }, offset: { version: 1, revision: 1 } });
    const mark = { topicId: expect.any(String), offsets: [51] };
    expect(offsets).toContainEqual({
      partition: { server: 'db', resyncs: 'state' },
      offset: {
        version: 1,
        running: { id: expect.stringMatching(/^resync-/), tables: ['a'], topic: 'db.a', mark },
        commands: [{ id, tables: 1, completed: 0, failed: 0, rows: 0, deleted: 0 }],
      },
    });
    const statuses = await cluster.records('__flotilla_connect_status');
    expect(JSON.parse(statuses.findLast(({ key }) => key === '["stale","in"]')?.value ?? '')).toEqual({
      version: 1,
      created: expect.any(Number),
      count: 1,
      tables: [{ table: 'a', state: 'queued', reason: 'It was rewritten.', since_ms: expect.any(Number), dropped: false }],
      commands: [{ id, tables: 1, completed: 0, failed: 0, rows: 0, deleted: 0 }],
    });
  });
});

describe('a resync', () => {
  it('refuses a name that matches no table', async () => {
    const { resync } = await startStale();
    expect(await resync({ tables: ['a', 'b'] })).toMatchObject({
      tables: 0,
      reason: expect.stringContaining('No captured table matches b'),
    });
  });

  it("writes Debezium's delete and a tombstone, with the key's bytes and in its partition, also after partitions were added", async () => {
    const { client, resync, recordsOf, parse } = await startStale({ 'topic.creation.default.partitions': 2 });
    await client.admin.createPartitions('db.a', 5, { force: true });
    await resync({ stale: true });
    const records = (await recordsOf('db.a')).filter(({ key }) => parse(key).id === 7);
    const [{ partition, key } = { partition: -1, key: '' }] = records;
    const swept = { partition, key, resyncId: expect.stringMatching(/^resync-/) };
    expect(records).toMatchObject([{ resyncId: null }, swept, { ...swept, value: null }]);
    expect(parse(records[1]?.value ?? '')).toMatchObject({ op: 'd', before: { id: 7, value: 0 }, after: null, source: { table: 'a' } });
  });

  const extractKey = { transforms: 'row,id', 'transforms.id.type': 'org.apache.kafka.connect.transforms.ExtractField$Key' };
  const mode = 'transforms.row.delete.tombstone.handling.mode';
  it.each([
    ['tombstones.on.delete=false', { 'tombstones.on.delete': false }, ['value']],
    ['skipped.operations=d', { 'skipped.operations': 'd' }, []],
    ['an unwrapped row and key', { ...UNWRAP, ...extractKey, 'transforms.id.field': 'id', 'extended.headers.enabled': false }, ['null']],
    ['rewritten deletes', { ...UNWRAP, [mode]: 'rewrite' }, ['value']],
    ['rewritten deletes with tombstones', { ...UNWRAP, [mode]: 'rewrite-with-tombstone' }, ['value', 'null']],
    ['dropped deletes', { ...UNWRAP, [mode]: 'drop' }, []],
    ['JSON without schemas', { 'key.converter.schemas.enable': false, 'value.converter.schemas.enable': false }, ['value', 'null']],
  ])('deletes a key once, as the stream would with %s', async (_, config, shapes) => {
    const { resync, recordsOf, rowsIn, truthOf } = await startStale(config);
    await resync({ stale: true });
    await resync({ all: true });
    const swept = (await recordsOf('db.a')).filter(({ resyncId }) => resyncId !== null);
    expect(swept.map(({ value }) => (value === null ? 'null' : 'value'))).toEqual(Array(25).fill(shapes).flat());
    if (shapes.length > 0) expect(await rowsIn('db.a')).toEqual(truthOf('a'));
  });

  it.each(['avro.AvroConverter', 'protobuf.ProtobufConverter', 'json.JsonSchemaConverter'])(
    'writes deletes that a sink can read with %s, and registers no schema',
    async (name) => {
      const converters = { 'key.converter': `io.confluent.connect.${name}`, 'value.converter': `io.confluent.connect.${name}` };
      const { connect, cluster, client, resync, sunk } = await startStale(converters);
      await resync({ stale: true });
      await connect.create('out', { 'connector.class': 'collecting', topics: 'db.a', ...converters });
      await cluster.until(() => expect(sunk).toHaveLength(50 + 25 + 50));
      expect(sunk.slice(75, 77)).toMatchObject([
        { key: { id: 1 }, value: { op: 'd', before: { id: 1 }, after: null } },
        { key: { id: 1 }, value: null },
      ]);
      expect((await client.admin.schemas.get('db.a-value')).version).toBe(1);
    },
  );

  it('takes the tables of one topic together', async () => {
    const { database, create, caughtUp, resync, rowsIn, truthOf } = await startResyncs();
    for (const table of ['shard1', 'shard2', 'other']) database.create(table, 30);
    await create(ROUTER);
    holdResyncs();
    database.rewrite('shard2', () => undefined);
    await caughtUp();
    expect(await resync({ tables: ['shard2'] })).toMatchObject({ completed: 1, rows: 30, deleted: 30 });
    expect(await rowsIn('shards')).toEqual(truthOf('shard1'));
  });

  it.each([
    ['change events', {}, undefined],
    ['rows with headers', { ...UNWRAP, transforms: 'route,row' }, undefined],
    ['rows without headers', { ...UNWRAP, transforms: 'route,row', 'extended.headers.enabled': false }, 'extended.headers.enabled=true'],
    ['the same prefix', { 'topic.prefix': 'db' }, 'its own prefix'],
  ])("never deletes another connector's keys, with %s", async (_, config, refusal) => {
    const second = new MockDatabase();
    const { database, connect, cluster, create, caughtUp, resync, rowsIn } = await startResyncs(undefined, [second]);
    database.create('shard1', 10);
    second.create('shard2', 7);
    await create({ ...ROUTER, ...config });
    await connect.create('in2', { ...CHANGES, 'connector.class': 'mock-changes-2', 'topic.prefix': 'db2', ...ROUTER, ...config });
    await caughtUp('in2', second);
    holdResyncs();
    database.rewrite('shard1', () => undefined);
    await cluster.clock.advance('5s');
    expect((await resync({ stale: true }))?.reason).toEqual(refusal && expect.stringContaining(refusal));
    expect(await rowsIn('shards')).toHaveLength(refusal === undefined ? 7 : 17);
  });

  it("leaves a producer's keys alone, and says so", async () => {
    const { client, cluster, resync, rowsIn, truthOf, findings } = await startStale();
    await client.producer().send('db.a', { key: 'own', value: '{"id":99,"value":0}' });
    await resync({ stale: true });
    expect(await rowsIn('db.a')).toEqual([...truthOf('a'), [99, 0]]);
    await cluster.until(async () => expect(await findings()).toMatchObject([{ kind: 'connector-ignored', count: 1 }]));
  });

  it('refuses to sweep after a row of its snapshot was skipped', async () => {
    const { client, resync, rowsIn } = await startStale({ 'errors.tolerance': 'all' });
    await client.admin.alterTopicConfigs('db.a', { set: { 'max.message.bytes': '1000' } });
    expect((await resync({ all: true }))?.reason).toContain('would delete a live row');
    expect(await rowsIn('db.a')).toHaveLength(50);
  });

  it.each(['wide', 'composite'] as const)('replaces keys that have become %s, for readers of bytes and of values', async (kind) => {
    const { resync, rowsIn, truthOf } = await startStale({}, kind);
    expect(await resync({ stale: true })).toMatchObject({ deleted: 50 });
    expect([await rowsIn('db.a'), await rowsIn('db.a', true)]).toEqual([truthOf('a'), truthOf('a')]);
  });

  it.each([
    ['wide', 'collecting', false],
    ['composite', 'collecting', true],
    ['composite', 'copying', false],
  ] as const)('deletes a key that has become %s in another partition, and tells the sink %s: %s', async (kind, sink, isTold) => {
    const { connect, cluster, resync, recordsOf, rowsIn, truthOf, parse, sunk } = await startStale(
      { 'topic.creation.default.partitions': 3 },
      kind,
    );
    expect(await resync({ stale: true })).toMatchObject({ deleted: 50 });
    expect(await rowsIn('db.a')).toEqual(truthOf('a'));
    // A live row's tombstone is superseded if no record of that row follows it in its partition.
    const records = await recordsOf('db.a');
    const lastByRow = new Map(records.map(({ partition, key, value }) => [`${parse(key).id} ${partition}`, value]));
    const superseded = [...lastByRow].filter(([row, value]) => value === null && Number.parseInt(row, 10) % 2 === 0).length;
    expect(superseded).toBeGreaterThan(0);
    await connect.create('out', { 'connector.class': sink, topics: 'db.a' });
    await cluster.clock.advance('10s');
    expect(sunk).toHaveLength(records.length - (isTold ? 0 : superseded));
  });

  it('keeps the keys that are written again while it sweeps', async () => {
    const { database, cluster, create, caughtUp, settled, rowsIn, truthOf, recordsOf } = await startResyncs();
    database.create('a', 12_000);
    await create({ ...UNWRAP, 'key.converter.schemas.enable': false, 'value.converter.schemas.enable': false });
    await caughtUp();
    database.rewrite('a', () => undefined);
    for (let step = 0; step < 300; step++) {
      // The sweep reaches the highest ids last, long after it has found them gone.
      database.put('a', 12_000 - step, 1);
      await cluster.clock.advance(5);
    }
    await settled();
    expect(await rowsIn('db.a')).toEqual(truthOf('a'));
    const records = await recordsOf('db.a');
    const during = records.slice(
      records.findIndex(({ resyncId }) => resyncId !== null),
      records.findLastIndex(({ resyncId }) => resyncId !== null),
    );
    expect(during.some(({ resyncId }) => resyncId === null)).toBe(true);
  });
});

it("sweeps only with the owner's right to read the topic, and shows the cause only to those who may see it", async () => {
  const database = new MockDatabase();
  database.create('a', 4);
  const rights = ['alice write,create,describe topic:db.*', 'bob describe connector:a-in'];
  const { cluster, create, get, grant, as } = await startWith({ plugins: [database.plugin], rights });
  await create('a-in', { 'connector.class': 'mock-changes', 'topic.prefix': 'db' });
  database.rewrite('a', withoutOdd);
  const failed = (text: string) => [{ table: 'a', state: 'failed', failure: expect.stringContaining(text) }];
  await cluster.until(async () => expect((await get('a-in')).stale?.tables).toMatchObject(failed('read')));
  expect((await get('a-in', 'bob')).stale?.tables).toMatchObject(failed('The details need the rights'));
  const ask = (user: string) => as(user, (all, call) => all.resync('a-in', { stale: true }, call));
  await expect(ask('bob')).rejects.toMatchObject({ code: 'CONNECTOR_AUTHORIZATION_FAILED' });
  await grant('alice read topic:db.*');
  await cluster.clock.advance('1m');
  await ask('alice');
  await cluster.until(async () => expect((await get('a-in')).stale).toMatchObject({ count: 0, commands: [{ deleted: 2 }] }));
});

describe('a source that has lost its position', () => {
  async function lose(config = {}) {
    const scene = await startStale(config);
    const { database, connect, setState } = scene;
    await setState('in', 'STOPPED');
    await connect.cluster.clock.advance('5s');
    database.delete('a', 2);
    database.create('b', 3);
    database.purge();
    await setState('in', 'RUNNING');
    return scene;
  }

  it('continues from now, and repairs all tables', async () => {
    const { settled, rowsIn, truthOf } = await lose();
    releaseResyncs();
    await settled();
    expect([await rowsIn('db.a'), await rowsIn('db.b')]).toEqual([truthOf('a'), truthOf('b')]);
  });

  it('fails if it has an outbox, with a command that makes it continue', async () => {
    const { connect, resync, rowsIn, truthOf } = await lose(WITH_OUTBOX);
    expect(await connect.failure('in')).toContain('`flotilla connect resync --all in`');
    expect(await resync({ all: true })).toMatchObject({ completed: 2, deleted: 26 });
    expect([await rowsIn('db.a'), await rowsIn('db.b')]).toEqual([truthOf('a'), truthOf('b')]);
  });
});

describe('a correction', () => {
  async function startCorrected() {
    const scene = await startResyncs();
    for (const table of ['a', 'b']) scene.database.create(table, 5);
    scene.database.corrections = [{ revision: 1, reason: 'Its values were wrong.', affectedTables: async () => ['a'] }];
    await scene.create();
    await scene.caughtUp();
    const countsAfterCrash = async () => {
      await scene.connect.crash();
      await scene.cluster.clock.advance('1m');
      return [(await scene.recordsOf('db.a')).length, (await scene.recordsOf('db.b')).length];
    };
    return { ...scene, countsAfterCrash };
  }

  it('leaves a new connector alone', async () => {
    expect(await (await startCorrected()).countsAfterCrash()).toEqual([5, 5]);
  });

  it("resyncs the affected tables of an earlier release's connector, and only once", async () => {
    const { connect, cluster, setState, countsAfterCrash } = await startCorrected();
    await setState('in', 'STOPPED');
    const removal = { partition: { server: 'db', records: 'revision' }, offset: null };
    await cluster.until(() => connect.ask((all, call) => all.alterOffsets('in', [removal], call)));
    await setState('in', 'RUNNING');
    expect(await countsAfterCrash()).toEqual([10, 5]);
    expect(await countsAfterCrash()).toEqual([10, 5]);
  });
});

it("resyncs the tables of Debezium's unfinished snapshot after a takeover", async () => {
  const { database, connect, cluster, create, setState, recordsOf } = await startResyncs();
  await create();
  await setState('in', 'STOPPED');
  for (const table of ['a', 'b', 'ab']) database.create(table, 2);
  const list = JSON.stringify([{ incremental_snapshot_collections_id: 'shop.b', incremental_snapshot_collections_surrogate_key: null }]);
  const offset = { position: database.log.length, incremental_snapshot_collections: list };
  await cluster.until(() => connect.ask((all, call) => all.alterOffsets('in', undefined, call)));
  await connect.ask((all, call) => all.alterOffsets('in', [{ partition: { server: 'db' }, offset }], call));
  await setState('in', 'RUNNING');
  await cluster.clock.advance('20s');
  expect(await connect.ask((all, call) => all.topics('in', call))).toEqual(['db.b']);
  expect(await recordsOf('db.b')).toHaveLength(2);
});

describe('an automatic resync', () => {
  it('repairs a table that is dropped and comes back, and leaves the copies of a dropped one to a command', async () => {
    const { database, cluster, create, caughtUp, resync, findings, recordsOf, rowsIn } = await startResyncs();
    for (const table of ['swapped', 'dropped']) database.create(table, 10);
    database.create('unwritten');
    await create();
    for (const table of ['swapped', 'dropped', 'unwritten']) database.drop(table);
    await caughtUp();
    database.createAgain('swapped', 1);
    await cluster.clock.advance('3m');
    expect([await rowsIn('db.swapped'), (await rowsIn('db.dropped')).length]).toEqual([[[1, 0]], 10]);
    expect((await recordsOf('db.swapped')).filter(({ value }) => value === null)).toHaveLength(9);
    expect(await findings()).toMatchObject([{ remedy: expect.stringContaining('run `flotilla connect resync in dropped`. That empties') }]);
    await resync({ tables: ['dropped'] });
    expect(await rowsIn('db.dropped')).toEqual([]);
  });

  it.each(seeds([1, ...variants(2, 3)], 1 + further(2)))(
    'ends with equal copies after migrations, changes and crashes (seed %d)',
    async (seed) => {
      const random = new SeededRandom(seed);
      const below = (count: number) => random.uint32() % count;
      const { database, connect, cluster, create, caughtUp, settled, recordsOf, rowsIn, truthOf } = await startResyncs();
      const names = ['a', 'b', 'shard1', 'shard2'];
      const partitions = seed % 2 === 0 ? 1 : 3;
      for (const name of names) database.create(name, 60);
      await create({ ...ROUTER, 'topic.creation.default.partitions': partitions });
      for (let step = 1; step <= 500; step++) {
        const name = names[below(names.length)] as string;
        const choice = below(100);
        const kinds: KeyKind[] = partitions === 1 && name.length === 1 ? ['narrow', 'wide', 'composite'] : ['narrow'];
        if (!database.tables.has(name)) database.createAgain(name, below(60));
        else if (choice < 70) database.put(name, 1 + below(80), step);
        else if (choice < 88) database.delete(name, 1 + below(80));
        else if (choice < 95) database.rewrite(name, (_, value) => (below(4) === 0 ? undefined : value + 1), kinds[below(kinds.length)]);
        else if (choice < 96) database.rewrite(name, () => undefined);
        else if (choice < 97) database.drop(name);
        else {
          await connect.crash();
          await cluster.clock.advance('4s');
        }
        await cluster.clock.advance(below(60));
      }
      await caughtUp();
      await emptyDropped(connect, 'in', (name) => database.tables.has(name));
      await settled();
      for (const name of ['a', 'b']) {
        expect(await rowsIn(`db.${name}`), name).toEqual(truthOf(name));
        expect(await rowsIn(`db.${name}`, true), name).toEqual(truthOf(name));
      }
      expect((await rowsIn('shards')).map(String).sort()).toEqual(truthOf('shard1', 'shard2').map(String).sort());
      // No crash has made a sweep delete a key twice.
      const previous = new Map<string, string | null>();
      const records = await recordsOf('db.a');
      for (const { partition, key, value, resyncId } of records) {
        if (resyncId !== null) expect(previous.get(`${partition} ${key}`)).toEqual(expect.any(String));
        previous.set(`${partition} ${key}`, value);
      }
      expect(records.some(({ resyncId }) => resyncId !== null)).toBe(true);
    },
  );
});
