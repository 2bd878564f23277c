/** What the sink makes of captured tables and views when its configuration has only addresses and names. */
import { LOGICAL, type Struct, VIEW_HEADER } from 'flotilla/connect';
import { expect, it } from 'vitest';
import { withServer } from '../with-server.ts';
import { deliver, type Given, keyed, Scene, structOf, tombstone } from './scene.ts';
import { startIceberg } from './server.ts';

const server = withServer(startIceberg);
const UNSET = { 'iceberg.tables.auto-create-enabled': '', 'iceberg.tables.evolve-schema-enabled': '' };
const sceneOf = (config = {}) => new Scene(server(), { ...UNSET, ...config });
const ofView = (key: Struct, value: Struct | null): Given => ({ key, value, headers: [{ key: VIEW_HEADER, value: '1_a' }] });
const captured = (record: Given): Given => ({ ...record, headers: [{ key: '__debezium.context.connectorName', value: 'mysql' }] });
const event = (key: Struct, after: Struct): Given => ({ key, value: { op: 'c', after, source: {} } });

it('a view becomes an equal table, whose key may be null, be empty, or change', async () => {
  const scene = sceneOf();
  const rows = async () => (await scene.table.rows()).map(({ city, total }) => `${city ?? null} ${total}`).sort();
  await scene.write([ofView({ city: 'gone' }, null), ofView({ city: null }, { city: null, total: 1 })]);
  await scene.write([ofView({ city: 'Lima' }, { city: 'Lima', total: 2 }), ofView({ city: null }, { city: null, total: 2.5 })]);
  expect(await rows()).toEqual(['Lima 2', 'null 2.5']);
  await scene.restart();
  await scene.write([ofView({ city: null }, null), ofView({}, { total: 4 }), ofView({ city: 'Lima' }, null), ofView({}, { total: 5 })]);
  expect([await rows(), scene.rejected, scene.ignored]).toEqual([['null 5'], [], []]);
});

it("a view's dates are not mixed with their numbers from before they had a type", async () => {
  const scene = sceneOf();
  await scene.write([ofView({ id: 1 }, { day: 19_000 })]);
  const valueSchema = structOf({ day: { type: 'int32', name: LOGICAL.date } });
  await expect(scene.write([{ ...ofView({ id: 2 }, { day: 19_001 }), valueSchema }])).rejects.toThrow(/drop the table/);
  expect(await scene.table.columns()).toMatchObject({ day: 'long' });
});

it('no copy is created in the middle of its topic', async () => {
  const scene = sceneOf();
  const records = scene.records([ofView({ id: 1 }, { id: 1 }), ofView({ id: 2 }, { id: 2 })]);
  await expect(deliver(await scene.task(), records.slice(1))).rejects.toThrow(/reset its offsets/);
  await deliver(await scene.restart(), records);
  expect(await scene.table.ids()).toEqual([1, 2]);
});

it("a view keeps its own key in the user's table", async () => {
  const scene = sceneOf();
  await scene.table.create({ id: 'long' });
  await scene.write([ofView({ id: 1 }, { id: 1 }), ofView({ id: 2 }, { id: 2 }), ofView({ id: 1 }, null)]);
  expect(await scene.table.rows()).toEqual([{ id: 2 }]);
});

it('the flat rows of a captured table are upserted, and a new field gets a column', async () => {
  const scene = sceneOf();
  await scene.writeEach([keyed(1), keyed(2), keyed(1, { price: { scale: 2, value: 'BOI=' } }), tombstone(2)].map(captured));
  expect([await scene.table.rows(), scene.losses]).toEqual([[{ id: 1, price: '12.50' }], []]);
});

it('a table to which the connector has appended stays untouched, until it is told to go on', async () => {
  const appending = { 'iceberg.tables.upsert-mode-enabled': false };
  const scene = sceneOf();
  await scene.restart(appending);
  await scene.write([keyed(1), keyed(1)].map(captured));
  await scene.restart();
  await expect(scene.write([tombstone(1), keyed(1)].map(captured))).rejects.toThrow(/no copy.*upsert-mode-enabled=false/);
  await scene.restart(appending);
  await scene.write([captured(keyed(1))]);
  expect(await scene.table.ids()).toEqual([1, 1, 1]);
});

it.each<[object, Partial<Given>, RegExp]>([
  [{ 'iceberg.tables.default-id-columns': 'id' }, {}, /identifies rows by id, but the key of t is id, name/],
  [{}, { key: 1, isRekeyed: true }, /dropped a part of the key/],
])("an id that is not the topic's key is refused: %j %j", async (config, more, message) => {
  const scene = sceneOf(config);
  await scene.write([{ ...ofView({ id: 1, name: 'a' }, { id: 1, name: 'a' }), ...more }]);
  expect([await scene.table.rows(), scene.rejected]).toEqual([[], [expect.stringMatching(message)]]);
});

it("a key's column that another Debezium's table has renamed stops the task, until the table's is renamed too", async () => {
  const scene = sceneOf();
  await scene.write([event({ n: 1 }, { n: 1, item: 'tea!' })]);
  const renamed = event({ id: 1 }, { id: 1, item: 'salt!' });
  await expect(scene.write([renamed])).rejects.toThrow(/identified by n.*rename it in the table/);
  const { schemas } = await scene.table.metadata();
  const fields = schemas[0]?.fields.map((field) => (field.name === 'n' ? { ...field, name: 'id' } : field));
  await scene.table.update({ action: 'add-schema', schema: { ...schemas[0], fields, 'schema-id': 1 } });
  await scene.table.update({ action: 'set-current-schema', 'schema-id': 1 });
  await scene.restart();
  await scene.write([renamed]);
  expect(await scene.table.rows()).toEqual([{ id: 1, item: 'salt!' }]);
});
