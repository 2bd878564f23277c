/** What `connect iceberg` proposes. The sink is a mock with Iceberg's class name. test/connectors/lake runs it with the real one. */
import { defineSink, type SinkRecord } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { frame } from '../../../src/schema/framing.ts';
import { utf8Bytes } from '../../../src/values/primitives.ts';
import { start as startScene } from './connect-scene.ts';

type Part = string | Uint8Array | null;

const CATALOG = '--catalog https://catalog.test';
const UPSERT = 'iceberg.tables.upsert-mode-enabled';
const ENVELOPE = JSON.stringify({
  schema: { type: 'struct', fields: [{ field: 'id', type: 'int32', optional: true }] },
  payload: { id: 7 },
});
const AVRO = { type: 'record', name: 'Row', fields: [{ name: 'id', type: 'int' }] };

async function start() {
  const written: SinkRecord[] = [];
  const sink = defineSink({
    name: 'mock-iceberg',
    classes: ['org.apache.iceberg.connect.IcebergSinkConnector'],
    doc: 'A mock.',
    config: {
      'iceberg.catalog.pin': { type: 'password', default: null, doc: 'A secret that its name does not give away.' },
      'iceberg.': { type: 'prefix', doc: 'All other keys.' },
    },
    write: (records) => void written.push(...records),
  });
  const { cluster, run } = await startScene(sink);
  const client = await cluster.client();
  const producer = client.producer();
  const fill = async (name: string, records: readonly (readonly [Part, Part])[], configs = {}) => {
    await client.admin.createTopic({ name, partitions: 2, configs });
    for (const [key, value] of records) await producer.send(name, { key, value });
  };
  const propose = async (line: string, stdin?: string) => {
    const { code, out, err } = await run(`iceberg ${line} --dry-run`, stdin);
    expect(code, err).toBe(0);
    return { config: JSON.parse(out), err };
  };
  return { run, fill, propose, written, producer, schemas: client.admin.schemas };
}

const convertersOf = (config: Record<string, string>) => ['key', 'value'].map((part) => config[`${part}.converter`]?.replace(/.*\./, ''));

describe('the converters', () => {
  it('read what the topic has', async () => {
    const { run, fill, propose, written, schemas } = await start();
    const avro = await schemas.register('avro-value', { schema: JSON.stringify(AVRO) });
    const proto = await schemas.register('proto-value', { type: 'PROTOBUF', schema: 'syntax = "proto3"; message Row { int32 id = 1; }' });
    const json = await schemas.register('schema-value', {
      type: 'JSON',
      schema: '{"type":"object","properties":{"id":{"type":"integer"}}}',
    });
    const longLikeAnId = frame(avro.id, new Uint8Array(3));
    const cases: [string, Part, Part, string, string, unknown][] = [
      ['avro', longLikeAnId, frame(avro.id, Uint8Array.of(14)), 'ByteArray', 'Avro', { id: 7 }],
      ['proto', 'a', frame(proto.id, Uint8Array.of(0, 8, 7)), 'String', 'Protobuf', { id: 7 }],
      ['schema', null, frame(json.id, utf8Bytes('{"id":7}')), 'ByteArray', 'JsonSchema', { id: 7 }],
      ['envelope', ENVELOPE, ENVELOPE, 'Json', 'Json', { id: 7 }],
      ['plain', '7', '{"id":7}', 'String', 'Json', { id: 7 }],
      ['text', 'é', '[1] GET /', 'String', 'String', '[1] GET /'],
      ['bytes', Uint8Array.of(0, 0, 0, 7), Uint8Array.of(255), 'ByteArray', 'ByteArray', Uint8Array.of(255)],
    ];
    for (const [topic, key, value, keys, values, wanted] of cases) {
      await fill(topic, [[key, value]]);
      expect(convertersOf((await propose(`${topic} ${CATALOG}`)).config), topic).toEqual([`${keys}Converter`, `${values}Converter`]);
      const created = await run(`iceberg ${topic} ${CATALOG}`);
      expect(created, topic).toMatchObject({ code: 0, out: `Created connector iceberg-${topic}.\n1 task is running.\n` });
      const found = written.find((record) => record.topic === topic)?.value;
      expect(found instanceof Uint8Array ? Uint8Array.from(found) : found, topic).toEqual(wanted);
    }
  });

  it('follow a schema that is named in a header, or the subject of an empty topic', async () => {
    const { fill, propose, producer, schemas } = await start();
    await fill('empty', []);
    const unknown = await propose(`empty ${CATALOG}`);
    expect([convertersOf(unknown.config), unknown.err]).toEqual([[undefined, undefined], expect.stringContaining('No record shows')]);
    const { id } = await schemas.register('empty-value', { schema: JSON.stringify(AVRO) });
    expect(convertersOf((await propose(`empty ${CATALOG}`)).config)).toEqual([undefined, 'AvroConverter']);
    await producer.send('rows', { value: Uint8Array.of(14), headers: [{ key: '__value_schema_id', value: frame(id, new Uint8Array()) }] });
    expect(convertersOf((await propose(`rows ${CATALOG}`)).config)[1]).toBe('AvroConverter');
  });

  it('come with a warning if some records do not fit, or name unknown schemas', async () => {
    const { fill, propose } = await start();
    const valuesOf = async (topic: string, ...values: Part[]) => {
      await fill(
        topic,
        values.map((value) => ['key', value]),
      );
      const { config, err } = await propose(`${topic} ${CATALOG}`);
      return [convertersOf(config)[1], /Warning: (.*)/.exec(err)?.[1]];
    };
    expect(await valuesOf('a', '{}', ENVELOPE, 'oops', null)).toEqual(['JsonConverter', expect.stringContaining('1 of the newest values')]);
    expect(await valuesOf('b', 'one', 'two', '{}')).toEqual(['StringConverter', undefined]);
    expect(await valuesOf('c', 'one', 'two', Uint8Array.of(255))).toEqual(['ByteArrayConverter', undefined]);
    expect(await valuesOf('d', frame(999, Uint8Array.of(1)))).toEqual(['ByteArrayConverter', expect.stringContaining('another registry')]);
  });
});

it('upserts for a compacted topic, unless the user says otherwise', async () => {
  const { fill, propose } = await start();
  await fill('compacted', [['a', '{}']], { 'cleanup.policy': 'compact,delete' });
  const found = [];
  for (const line of ['compacted', 'rows --upsert', 'compacted --no-upsert', 'rows'])
    found.push((await propose(`${line} ${CATALOG}`)).config[UPSERT]);
  expect(found).toEqual(['true', 'true', 'false', undefined]);
});

it("leaves Debezium's changes to the sink, appends them on request, and warns if they have no keys", async () => {
  const { fill, propose } = await start();
  const change = JSON.stringify({ before: null, after: { id: 1 }, source: {}, op: 'c' });
  await fill('changes', [['{"id":1}', change]]);
  await fill('keyless', [[null, change]]);
  const found = [];
  for (const line of ['changes', 'changes --no-upsert', 'keyless']) {
    const { config, err } = await propose(`${line} ${CATALOG}`);
    found.push([config['iceberg.tables.apply-change-events'], err.includes('have no keys')]);
  }
  expect(found).toEqual([
    [undefined, false],
    ['false', false],
    [undefined, true],
  ]);
});

it('knows changes by the rule of the sink, and not by their words', async () => {
  const { fill, propose, schemas } = await start();
  const compacted = { 'cleanup.policy': 'compact' };
  await fill('sparse', [['{"id":1}', JSON.stringify({ after: { id: 1 }, source: {}, op: 'c' })]], compacted);
  await fill('audit', [['1', JSON.stringify({ before: 1, after: 2, source: 'web', op: 'set' })]], compacted);
  const names = ['before', 'after', 'source', 'op'];
  const subjects = {
    prose: { schema: JSON.stringify({ ...AVRO, doc: 'The source of an op, before and after it.' }) },
    avro: { schema: JSON.stringify({ ...AVRO, fields: names.map((name) => ({ name, type: 'string' })) }) },
    proto: {
      type: 'PROTOBUF',
      schema: `syntax = "proto3"; message E { ${names.map((name, at) => `string ${name} = ${at + 1};`).join(' ')} }`,
    },
  } as const;
  for (const [topic, schema] of Object.entries(subjects)) {
    await fill(topic, [], compacted);
    await schemas.register(`${topic}-value`, schema);
  }
  const changes = [];
  for (const topic of ['sparse', 'audit', ...Object.keys(subjects)])
    if (!(UPSERT in (await propose(`${topic} ${CATALOG}`)).config)) changes.push(topic);
  expect(changes).toEqual(['sparse', 'avro', 'proto']);
});

it('needs no key for changes that a transform unwraps', async () => {
  const { fill, propose } = await start();
  await fill('changes', [['{"id":1}', JSON.stringify({ before: null, after: { id: 1 }, source: {}, op: 'c' })]]);
  const line = `changes ${CATALOG} --set transforms=flat --set transforms.flat.type=io.debezium.transforms.ExtractNewRecordState`;
  expect((await propose(line)).err).not.toContain('Warning');
});

it('names the table after the topic, and warns if another connector writes to it', async () => {
  const { run, fill, propose } = await start();
  await fill('Shop.eu-orders', [['a', 'b']]);
  await fill('shop_eu_orders', [['a', 'b']]);
  expect((await propose(`Shop.eu-orders ${CATALOG} --partition-by day(at) --set tasks.max=2`)).config).toMatchObject({
    name: 'iceberg-Shop.eu-orders',
    topics: 'Shop.eu-orders',
    'tasks.max': '2',
    'iceberg.tables': 'flotilla.shop_eu_orders',
    'iceberg.tables.default-partition-by': 'day(at)',
  });
  expect((await run('list --json')).json).toEqual([]);
  await run(`iceberg Shop.eu-orders ${CATALOG}`);
  expect((await propose('shop_eu_orders')).err).toContain('iceberg-Shop.eu-orders already writes');
  expect((await propose('shop_eu_orders --table a.b')).err).not.toContain('already writes');
  expect(await run('iceberg Shop.eu-orders')).toMatchObject({ code: 1, err: expect.stringContaining('Add --replace') });
  expect(await run(`iceberg missing ${CATALOG}`)).toMatchObject({ code: 1, err: expect.stringContaining('missing') });
});

it("takes another connector's catalog, but not its secrets", async () => {
  const { run, propose } = await start();
  expect(await run('iceberg rows')).toMatchObject({ code: 2, err: expect.stringContaining('Add --catalog URL') });
  const login = 'iceberg.catalog.pin=open-sesame\niceberg.catalog.s3.endpoint=https://files.test';
  expect((await propose(`rows ${CATALOG} --config -`, login)).config['iceberg.catalog.pin']).toBe('[hidden]');
  expect((await run(`iceberg rows ${CATALOG} --name first --config -`, login)).code).toBe(0);
  const { config, err } = await propose('rows');
  expect(config).toMatchObject({ 'iceberg.catalog.uri': 'https://catalog.test', 'iceberg.catalog.s3.endpoint': 'https://files.test' });
  expect(Object.keys(config)).not.toContain('iceberg.catalog.pin');
  expect(err).toContain('The secrets of first are not copied. Give iceberg.catalog.pin.');
  expect(Object.keys((await propose('rows --catalog https://other.test')).config)).not.toContain('iceberg.catalog.s3.endpoint');
  await run('iceberg rows --catalog https://other.test --name second');
  expect(await run('iceberg rows')).toMatchObject({ code: 2, err: expect.stringContaining('several catalogs') });
});

it('refuses a secret on the command line, and does not repeat it', async () => {
  const { run, propose } = await start();
  const keys = ['token', 'credential', 's3.secret-access-key'].map((key) => `${CATALOG} --set iceberg.catalog.${key}=open-sesame`);
  for (const flags of [...keys, '--catalog https://me:open-sesame@catalog.test']) {
    const { code, err } = await run(`iceberg rows ${flags}`);
    expect([code, err.includes('--config'), err.includes('sesame')], flags).toEqual([2, true, false]);
  }
  const placeholder = `\${env:TOKEN}`;
  expect((await propose(`rows ${CATALOG} --set iceberg.catalog.token=${placeholder}`)).config['iceberg.catalog.token']).toBe(placeholder);
});
