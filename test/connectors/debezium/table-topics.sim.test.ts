/** The topics of captured tables keep their rows. The database is a mock. */
import { describe, expect, it } from 'vitest';
import { startWith } from '../../connect/secured.ts';
import { WITH_OUTBOX } from './copies.ts';
import { type KeyKind, MockDatabase } from './mock-database.ts';
import { startResyncs, UNWRAP } from './resync-scene.ts';

const CENTURY = '3153600000000';
const KEPT = { 'retention.ms': CENTURY, 'retention.bytes': '-1', 'delete.retention.ms': CENTURY };
const COMPACTED = { 'cleanup.policy': 'compact', 'retention.ms': CENTURY, 'delete.retention.ms': CENTURY };

/** One transform, after the unwrapping of rows if `unwraps` is set. */
function transform(type: string, keys: Record<string, string>, unwraps = false) {
  const own = Object.entries({ type, ...keys }).map(([key, value]) => [`transforms.t.${key}`, value]);
  return { ...(unwraps && UNWRAP), transforms: unwraps ? 'row,t' : 't', ...Object.fromEntries(own) };
}
const rename = (regex: string) => transform('RegexRouter', { regex, replacement: 'routed' });

async function startTables(tables: Record<string, KeyKind> = { a: 'narrow' }) {
  const scene = await startResyncs();
  for (const [name, key] of Object.entries(tables)) scene.database.create(name, 6, key);
  const configsOf = async (name: string) => (await scene.client.admin.listTopics({ names: [name] }))[0]?.configs;
  /** Stops the connector, makes the topic look as an earlier release has left it, and starts the connector again. */
  const upgrade = async (topic: string, meanwhile?: () => Promise<unknown>) => {
    await scene.setState('in', 'STOPPED');
    await scene.cluster.clock.advance('2s');
    await scene.client.admin.alterTopicConfigs(topic, { remove: Object.keys({ ...KEPT, ...COMPACTED }) });
    await meanwhile?.();
    await scene.setState('in', 'RUNNING');
    await scene.cluster.clock.advance('10s');
  };
  const trim = (topic: string, offset: number) => scene.client.admin.deleteRecords([{ topic, partition: 0, before: offset }]);
  return { ...scene, configsOf, upgrade, trim };
}

describe("a table's new topic", () => {
  it('is compacted with its tombstones kept, which is no reason for a resync', async () => {
    const { database, cluster, create, caughtUp, recordsOf, rowsIn, truthOf } = await startTables();
    let chunks = 0;
    database.onChunk = () => chunks++;
    await create({ 'topic.creation.default.max.compaction.lag.ms': 1_000 });
    for (let id = 1; id <= 5; id++) database.put('a', id, 1);
    database.delete('a', 6);
    await caughtUp();
    await cluster.clock.advance('3m');
    expect((await recordsOf('db.a')).map(({ value }) => value === null)).toEqual([false, false, false, false, false, true]);
    expect([await rowsIn('db.a'), chunks]).toEqual([truthOf('a'), 0]);
  });

  const logical = transform('ByLogicalTableRouter', { 'topic.regex': 'db.[ab]', 'topic.replacement': 'routed' });
  const only = (field: string) => transform('ExtractField$Key', { field });
  it.each([
    ['a key', { a: 'narrow' }, {}, 'db.a', COMPACTED],
    ['no key', { a: 'none' }, {}, 'db.a', KEPT],
    ['a new name', { a: 'narrow', b: 'narrow' }, rename('db.a'), 'routed', COMPACTED],
    ['two tables whose keys clash', { a: 'narrow', b: 'narrow' }, rename('db.[ab]'), 'routed', KEPT],
    ['two tables that the keys name', { a: 'narrow', b: 'narrow' }, logical, 'routed', COMPACTED],
    ['the only field of the key', { a: 'narrow' }, only('id'), 'db.a', COMPACTED],
    ['a part of the key', { a: 'composite' }, only('id'), 'db.a', KEPT],
    ["a key from the row's id", { a: 'narrow' }, transform('ValueToKey', { fields: 'id' }, true), 'db.a', COMPACTED],
    ['a key from another column', { a: 'narrow' }, transform('ValueToKey', { fields: 'value' }, true), 'db.a', KEPT],
    ['an outbox beside it', { a: 'narrow' }, WITH_OUTBOX, 'db.a', COMPACTED],
    ['a stated retention', { a: 'narrow' }, { 'topic.creation.default.retention.ms': 5_000_000 }, 'db.a', { 'retention.ms': '5000000' }],
    [
      'stated compaction',
      { a: 'narrow' },
      { 'topic.creation.default.cleanup.policy': 'compact' },
      'db.a',
      { 'cleanup.policy': 'compact', 'delete.retention.ms': CENTURY },
    ],
    [
      'stated tombstones',
      { a: 'narrow' },
      { 'topic.creation.default.delete.retention.ms': 5 },
      'db.a',
      { ...COMPACTED, 'delete.retention.ms': '5' },
    ],
  ] as const)('has the right settings with %s', async (_, tables, config, topic, expected) => {
    const { create, caughtUp, configsOf } = await startTables(tables);
    await create(config);
    await caughtUp();
    expect(await configsOf(topic)).toEqual(expected);
  });
});

describe("a table's existing topic", () => {
  it.each([
    [{}, COMPACTED],
    [{ 'cleanup.policy': 'delete' }, { 'cleanup.policy': 'delete' }],
    [{ 'retention.ms': '-1' }, { 'retention.ms': '-1' }],
  ])('that was created with %o gets %o', async (configs, expected) => {
    const { client, create, caughtUp, configsOf } = await startTables();
    await client.admin.createTopic({ name: 'db.a', configs });
    await create();
    await caughtUp();
    expect(await configsOf('db.a')).toEqual(expected);
  });

  it('is compacted although its table is quiet, and is not read again', async () => {
    const { create, caughtUp, upgrade, configsOf, recordsOf } = await startTables();
    await create();
    await caughtUp();
    await upgrade('db.a');
    expect([await configsOf('db.a'), (await recordsOf('db.a')).length]).toEqual([COMPACTED, 6]);
  });

  it('is resynced once if it has lost rows: before an upgrade, by a command, and with the whole topic', async () => {
    const { client, cluster, connect, create, caughtUp, upgrade, trim, configsOf, recordsOf, rowsIn, truthOf } = await startTables();
    await create(rename('db.a'));
    await caughtUp();
    await upgrade('routed', () => trim('routed', 6));
    expect([await configsOf('routed'), await rowsIn('routed')]).toEqual([COMPACTED, truthOf('a')]);
    await connect.crash();
    await cluster.clock.advance('40s');
    const records = await recordsOf('routed');
    expect(records).toHaveLength(6);
    for (const lose of [() => trim('routed', records[3]?.offset ?? 0), () => client.admin.deleteTopic('routed')]) {
      await lose();
      await cluster.clock.advance('45s');
      expect([await configsOf('routed'), await rowsIn('routed')]).toEqual([COMPACTED, truthOf('a')]);
    }
  });

  it('stays compacted if its user compacts it, although the keys may clash', async () => {
    const { database, client, cluster, create, caughtUp, configsOf } = await startTables({ a: 'narrow', b: 'narrow' });
    await create(rename('db.[ab]'));
    await caughtUp();
    await client.admin.alterTopicConfigs('routed', { set: { 'cleanup.policy': 'compact' } });
    database.put('a', 1, 1);
    await cluster.clock.advance('40s');
    expect(await configsOf('routed')).toMatchObject({ 'cleanup.policy': 'compact' });
  });

  it('keeps every record if it has grown, and so cannot be compacted', async () => {
    const { client, create, caughtUp, upgrade, configsOf } = await startTables();
    await create();
    await caughtUp();
    await upgrade('db.a', () => client.admin.createPartitions('db.a', 2));
    expect(await configsOf('db.a')).toEqual(KEPT);
  });

  it('takes the records of a table that has lost its key', async () => {
    const { database, create, caughtUp, configsOf } = await startTables();
    await create();
    await caughtUp();
    database.create('a', 1, 'none');
    await caughtUp();
    expect(await configsOf('db.a')).toEqual(KEPT);
  });

  it('without a key stops a new copy if it has lost rows, but not its source', async () => {
    const { database, cluster, connect, create, caughtUp, upgrade, trim, stale, sunk } = await startTables({ a: 'none' });
    await create();
    await caughtUp();
    await upgrade('db.a', () => trim('db.a', 4));
    await cluster.clock.advance('20s');
    database.put('a', 7, 0);
    await caughtUp();
    expect((await stale())?.count).toBe(0);
    const sink = { 'connector.class': 'copying', topics: 'db.a' };
    await connect.create('out', sink);
    expect(await connect.failure('out')).toMatch(/would lack rows.*auto.offset.reset=earliest/);
    await connect.create('out', { ...sink, 'consumer.override.auto.offset.reset': 'earliest' });
    await cluster.until(() => expect(sunk).toHaveLength(3));
  });
});

it('an owner who may not change an existing topic gets a warning, and a new one is compacted all the same', async () => {
  const database = new MockDatabase();
  for (const table of ['old', 'new']) database.create(table, 2);
  const { cluster, create, get, admin } = await startWith({
    plugins: [database.plugin],
    rights: ['alice write,create,describe topic:db.*'],
  });
  await admin.createTopic({ name: 'db.old' });
  await create('a-in', { 'connector.class': 'mock-changes', 'topic.prefix': 'db' });
  const warned = [expect.stringMatching(/db.old holds a table.*alter-configs/)];
  await cluster.until(async () => expect((await get('a-in')).tasks).toMatchObject([{ state: 'RUNNING', warnings: warned }]));
  expect(await admin.listTopics({ names: ['db.new'] })).toMatchObject([{ configs: COMPACTED }]);
});
