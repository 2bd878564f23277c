import type { GivenConfig } from 'flotilla/connect/testing';
import { expect, it, onTestFinished } from 'vitest';
import { snowflakeClassicSink, snowflakeSink } from '../../../connectors/snowflake/index.ts';
import { produce } from '../../../src/kafka/api/produce.ts';
import { ALL_TYPES } from '../../connect/storage/all-types.ts';
import { KafkaCaller } from '../../kafka/caller.ts';
import { messageSet } from '../../record/old-messages.ts';
import { describeSinkFaults } from '../faults.ts';
import { startConnect, TOLERANT } from '../kit.ts';
import { exampleOf } from '../manual.ts';
import { describeSinkQuestions } from '../questions.ts';
import { SnowflakeMock } from './mock.ts';
import { PLAIN, withSnowflakeMock } from './subjects.ts';

const { sink } = withSnowflakeMock();

describeSinkFaults(sink);
describeSinkQuestions({ sink: snowflakeClassicSink, prepare: async () => sink.prepare(await sink.port()), questions: sink.questions });

async function start() {
  const mock = await SnowflakeMock.start();
  onTestFinished(() => mock[Symbol.asyncDispose]());
  const kit = await startConnect({ plugins: [snowflakeSink, snowflakeClassicSink] });
  const config = {
    'connector.class': 'snowflake-sink',
    topics: 't',
    ...mock.configAt(),
    ...PLAIN,
    'snowflake.streaming.max.client.lag': 0,
  };
  return {
    ...kit,
    mock,
    config,
    channels: () => [...(mock.tables.get('T')?.channels.values() ?? [])],
    /** Moves the connector to an offset, and gives it these keys. */
    async seek(offset: number, more: GivenConfig = {}) {
      const offsets = [{ partition: { kafka_topic: 't', kafka_partition: 0 }, offset: { kafka_offset: offset } }];
      await kit.setState('STOPPED');
      await kit.connect.ask((all, call) => all.alterOffsets('c', offsets, call));
      await kit.connect.create('c', { ...config, ...more });
      await kit.setState('RUNNING');
    },
    create: (more: GivenConfig = {}) => kit.connect.create('c', { ...config, ...more }),
    add: (...ids: readonly unknown[]) =>
      kit.send(
        't',
        ids.map((id) => JSON.stringify({ id })),
      ),
    has: (...ids: readonly number[]) => kit.until(() => expect(mock.linesOf('T').map((line) => JSON.parse(line).id)).toEqual(ids)),
  };
}

it("the manual's example follows a request from Kong's Kafka Log plugin, in Produce version 1, into a table", async () => {
  const { cluster, connect, mock, until } = await start();
  await (await cluster.client()).admin.createTopic({ name: 'api-requests', partitions: 1 });
  const kept = {
    request: { uri: '/orders?id=7', method: 'GET' },
    response: { status: 200 },
    latencies: { request: 12 },
    started_at: 1614232668342,
  };
  const value = Buffer.from(JSON.stringify({ ...kept, route: { id: 'r' }, service: { host: 'orders' } }));
  const kong = await KafkaCaller.open({ cluster: cluster.world, settle: (work) => cluster.clock.waitedFor(work) }, 1, 'worker:1');
  const partitionData = [{ index: 0, records: [messageSet(0, [{ key: null, value, timestamp: -1 }])] }];
  const answer = await kong.ask(produce, 1, { acks: 1, timeoutMs: 2_000, topicData: [{ name: 'api-requests', partitionData }] });
  expect(answer.responses[0]?.partitionResponses).toMatchObject([{ errorCode: 0 }]);
  await connect.create('c', { ...exampleOf('snowflake.md', 'SnowflakeStreamingSinkConnector'), ...mock.configAt() });
  const RECORD_METADATA = { topic: 'api-requests', partition: 0, offset: 0, CreateTime: expect.any(Number) };
  await until(() => expect(mock.linesOf('API_REQUESTS').map((line) => JSON.parse(line))).toEqual([{ ...kept, RECORD_METADATA }]));
});

it('numbers keep their digits, and the older class puts the value into one column', async () => {
  const { send, create, mock, until } = await start();
  await send('a.b', [{ key: 'k"', value: ALL_TYPES, headers: { trace: 'x' } }, { value: null }]);
  await create({
    'connector.class': 'com.snowflake.kafka.connector.SnowflakeSinkConnector',
    topics: 'a.b',
    'value.converter.schemas.enable': true,
  });
  await until(() => mock.linesOf('A_B_94741').length === 2);
  const [row = '', tombstone = ''] = mock.linesOf('A_B_94741');
  for (const member of ['"big":9007199254740993', '"price":-12345678901234567890.1234', '"at":"2026-01-31T23:59:59.123Z"', '"raw":"AP8K"'])
    expect(row).toContain(member);
  expect(JSON.parse(row)).toMatchObject({ RECORD_CONTENT: { flag: true }, RECORD_METADATA: { key: 'k"', headers: { trace: 'x' } } });
  expect(Object.keys(JSON.parse(tombstone))).toEqual(['RECORD_METADATA']);
});

it('rows are lag until they are committed, and come again if the worker dies before', async () => {
  const { add, create, has, mock, until, connect, task, done } = await start();
  await add(0);
  await create();
  await done({ records: 1 });
  mock.isCommitting = false;
  await add(1, 2);
  await until(async () => (await task())?.lag === 2);
  const channel = () => [...(mock.tables.get('T')?.channels.values() ?? [])][0];
  const before = channel();
  await until(() => before?.pending.length === 1);
  expect(await connect.offsets('c')).toMatchObject([{ offset: { kafka_offset: 1 } }]);
  await connect.crash();
  await until(() => channel() !== before);
  mock.isCommitting = true;
  await has(0, 1, 2);
});

it('a lost answer, a limit, a moved pipe, an expired token, another holder and a dropped table repeat no row', async () => {
  const { add, create, has, mock, done } = await start();
  mock.spoiled.push([504, {}], [429, {}], [410, {}]);
  await add(0);
  await create();
  await has(0);
  mock.tokens.clear();
  await add(1);
  await has(0, 1);
  for (const channel of mock.tables.get('T')?.channels.values() ?? []) channel.continuation = 'of another holder';
  await add(2);
  await has(0, 1, 2);
  await done({});
  mock.tables.delete('T');
  await add(3);
  await has(3);
});

it('a backlog goes in requests below the limit, and a row above it is bad', async () => {
  const { send, create, mock, done } = await start();
  for (let id = 0; id < 13; id++) await send('t', ['é'.repeat(450_000)]);
  // JSON spells each of these with six characters.
  await send('t', ['\x01'.repeat(900_000)]);
  const text = { 'value.converter': 'StringConverter', 'snowflake.enable.schematization': false };
  await create({ ...TOLERANT, ...text, 'snowflake.streaming.max.client.lag': 2 });
  await done({ records: 13, deadLetters: 1 });
  expect(mock.linesOf('T')).toHaveLength(13);
});

it('a row that Snowflake leaves out fails the task with its reason, and a restart goes on after it', async () => {
  const { add, create, has, connect, setState, losses } = await start();
  await add(0, 'text', 1);
  await create();
  expect(await connect.failure('c')).toContain('has left out 1 rows of T: Failed to cast variant value to NUMBER: ID.');
  await setState('STOPPED');
  await setState('RUNNING');
  await add(2);
  await has(0, 1, 2);
  await losses('skipped 1 record');
});

it('validation takes keys as people paste them, and says what is missing', async () => {
  const { problems, config, mock, connect } = await start();
  const { privateKey } = mock.key;
  const encrypted = String(privateKey.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'open' }));
  const withKey = (key: string, more = {}) => problems({ ...config, 'snowflake.private.key': key, ...more });
  const pem = config['snowflake.private.key'];
  for (const key of [pem.replace(/-----.*-----|\n/g, ''), pem.replaceAll('\n', '\r\n'), pem.replaceAll('\n', '\\n')])
    expect(await withKey(key)).toBe('');
  expect(await withKey(encrypted, { 'snowflake.private.key.passphrase': 'open' })).toBe('');
  expect(await withKey(encrypted)).toContain('passphrase is wrong');
  expect(await problems({ ...config, 'snowflake.schema.name': 'other' })).toMatch(/^snowflake\.schema\.name: .*no schema other/);
  expect(await problems({ ...config, 'snowflake.role.name': 'admin' })).toMatch(/^snowflake\.role\.name: .*Grant the role ADMIN/);
  const { warnings } = await connect.validate({ ...config, 'snowflake.streaming.validate.compatibility.with.classic': false });
  expect(warnings).toContainEqual({ key: expect.stringContaining('sanitization'), message: expect.stringContaining('exact names') });
});

it('rows that a pipe loses when it fails over are sent again', async () => {
  const { add, create, has, mock, until, channels } = await start();
  mock.isCommitting = false;
  await add(0, 1);
  await create();
  await until(() => channels()[0]?.pending.length === 1);
  mock.failOver();
  mock.isCommitting = true;
  await has(0, 1);
});

it.each([404, 409, 410])('waits while an empty %i answers the opening of a channel', async (status) => {
  const { add, create, has, mock, until, task } = await start();
  mock.refusal = [status, undefined];
  await add(0);
  await create();
  await until(async () => expect((await task())?.waiting).toContain('Snowflake at'));
  mock.refusal = undefined;
  await has(0);
});

it('rows are written with the named role', async () => {
  const { add, create, has, mock } = await start();
  mock.writingRole = 'INGEST';
  await add(0);
  await create({ 'snowflake.role.name': 'ingest' });
  await has(0);
});

it.each([
  ["TABLE(DATA_SOURCE(TYPE => 'STREAMING'))", 'T'],
  ['@files', 'T-STREAMING'],
])("if the user's pipe reads %s, rows go through %s", async (from, pipe) => {
  const { add, create, has, mock } = await start();
  mock.pipes.set('T', `COPY INTO T FROM (SELECT $1:id FROM ${from})`);
  await add(0);
  await create();
  await has(0);
  expect([...(mock.tables.get('T')?.channels.keys() ?? [])].map((key) => key.split(' ')[0])).toEqual([pipe]);
});

it('the keys for compatibility choose the names of tables and columns', async () => {
  const { send, create, mock, until } = await start();
  await send('a.b', ['{"id":9007199254740993,"\\"Kept\\"":{"inner":1}}']);
  await create({
    topics: 'a.b',
    'snowflake.metadata.all': false,
    'snowflake.compatibility.enable.autogenerated.table.name.sanitization': false,
    'snowflake.compatibility.enable.column.identifier.normalization': true,
  });
  await until(() => expect(mock.linesOf('a.b')).toHaveLength(1));
  expect(mock.linesOf('a.b')).toEqual(['{"ID":9007199254740993,"Kept":{"inner":1}}']);
});

const FILTER = {
  transforms: 'drop',
  'transforms.drop.type': 'Filter',
  'transforms.drop.predicate': 'marked',
  predicates: 'marked',
  'predicates.marked.type': 'HasHeaderKey',
  'predicates.marked.name': 'mark',
};

it('a record that a filter left out arrives once the filter is gone and the offsets are moved back', async () => {
  const { send, add, create, has, seek } = await start();
  await send('t', ['{"id":0}', { value: '{"id":1}', headers: { mark: '' } }, '{"id":2}']);
  await create(FILTER);
  await has(0, 2);
  await seek(0, FILTER);
  await add(3);
  await has(0, 2, 3);
  await seek(1);
  await has(0, 2, 3, 1, 2, 3);
});

it('moving the offsets back writes just the records that were passed over, also with a new transform', async () => {
  const { add, create, has, seek, setState, done } = await start();
  await add(0);
  await create();
  await has(0);
  await setState('STOPPED');
  await add(1, 2, 3);
  await seek(3);
  await has(0, 3);
  await seek(0, FILTER);
  await done({ records: 4 });
  await has(0, 3, 1, 2);
});

it('goes on after a token that has only an offset and a topic', async () => {
  const { add, create, has, seek, done, channels } = await start();
  await add(0, 1);
  await create();
  await done({ records: 2 });
  for (const channel of channels()) channel.token = channel.token?.split(':', 2).join(':') ?? null;
  await seek(0);
  await add(2);
  await has(0, 1, 2);
});

it.each(['running', 'down'])('counts a row that Snowflake leaves out while the worker is %s', async (state) => {
  const { add, create, has, mock, until, channels, connect, cluster, done } = await start();
  mock.isCommitting = false;
  await add(0, 'text', 1);
  await create({ 'behavior.on.rejected.rows': 'log' });
  await until(() => channels()[0]?.pending.length === 1);
  if (state === 'down') connect.kill(1);
  mock.isCommitting = true;
  await has(0, 1);
  if (state === 'down') await cluster.clock.advance('10s').then(() => connect.startWorker(1));
  await done({ skipped: 1, warnings: [expect.stringContaining('1 rows of T from t-0 so far: Failed to cast')] });
});

it("a new table's columns hold their fields' fractions, and a number that its column would round is a bad record", async () => {
  const { create, send, mock, has, connect } = await start();
  const price = { field: 'price', type: 'bytes', name: 'org.apache.kafka.connect.data.Decimal', parameters: { scale: '2' } };
  const schema = { type: 'struct', fields: [{ field: 'id', type: 'int32' }, price, { field: 'share', type: 'double' }] };
  await send('t', [JSON.stringify({ schema, payload: { id: 1, price: 'A+g=', share: 1 } }), '{"id":2,"price":1.25,"share":0.123}']);
  await create({ 'value.converter.schemas.enable': '' });
  await has(1, 2);
  expect(mock.tables.get('T')?.declared.map(String)).toEqual(['PRICE,NUMBER(38,2)', 'SHARE,DOUBLE']);
  await send('t', ['{"id":3,"price":1.255}']);
  expect(await connect.failure('c')).toContain('The column price has 2 digits after the point');
});
