import { once } from 'node:events';
import { connect } from 'node:net';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readJson } from '../../../src/cli/records/json.ts';
import type {
  RedrivePreview,
  RedriveProgress,
  RedriveResponse,
  SearchResponse,
  ShownRecord,
  TailUpdate,
} from '../../../src/http/api/records/shapes.ts';
import { partitionForKey } from '../../../src/record/partitioner.ts';
import { openEvents, type Query, type RecordsRig, SOON, startRecordsRig } from './records-rig.ts';

let rig: RecordsRig;
beforeAll(async () => {
  rig = await startRecordsRig();
});
afterAll(() => rig[Symbol.asyncDispose]());

const JSON_TYPE = 'application/json';
const LINES = 'application/x-ndjson';
const ORDER = JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }] });
const PROTO = 'syntax = "proto3"; package shop; message Other { string a = 1; } message Order { int64 id = 1; }';
const numbered = (count: number, more: (n: number) => object = () => ({})) =>
  Array.from({ length: count }, (_, n) => ({ value: { n }, ...more(n) }));
const numbersOf = (records: readonly ShownRecord[]) => records.map(({ value }) => (value as { n: number }).n);
const containing = (text: string) => expect.stringContaining(text);

describe('produce', () => {
  test('one record, a list and an envelope, in each format', async () => {
    const topic = await rig.topic(2);
    const first = { key: 'a', value: { n: 1 }, headers: { h: ['1', null] }, partition: 1, timestamp: '2026-01-31T12:00+01:00' };
    expect(await topic.send(first)).toEqual({ sent: 1, records: [{ partition: 1, offset: 0, timestamp: Date.UTC(2026, 0, 31, 11) }] });
    await topic.send([{ value: 'text' }, { value: null }, { value: '' }, { value: 'q', valueFormat: 'json' }], { partition: 1 });
    await topic.send({ records: [{ value: '/wA' }] }, { partition: 1, valueFormat: 'base64', key: 'k', header: 'from:web' });
    expect((await topic.read()).records).toMatchObject([
      { key: 'a', value: { n: 1 }, valueFormat: 'json', headers: [{ key: 'h', value: '1' }, { value: null }] },
      { key: null, keyFormat: 'null', value: 'text', valueFormat: 'text' },
      { value: null, valueFormat: 'null' },
      { value: '', valueFormat: 'text' },
      { value: '"q"', valueFormat: 'text' },
      { key: 'k', value: '/wA=', valueFormat: 'base64', headers: [{ key: 'from', value: 'web' }] },
    ]);
  });

  test('a record that was read can be sent again unchanged, and numbers keep their digits', async () => {
    const [topic, copy] = await Promise.all([rig.topic(), rig.topic()]);
    const webhook = '{ "id": 9007199254740993, "rate": 0.12345678901234567890 }\r\n';
    await topic.upload(JSON_TYPE, webhook, { raw: true, key: 'k' });
    await topic.upload('application/octet-stream', Uint8Array.of(0, 0, 0, 0, 9, 255));
    await topic.upload(JSON_TYPE, '{"value":[18446744073709551615,1e400],"headers":[{"key":"b","value":"/w==","format":"base64"}]}');
    const text = await (await rig.api.fetch(topic.path)).text();
    expect(text).toContain('{"id":9007199254740993,"rate":0.12345678901234567890}');
    expect(text).toContain('[18446744073709551615,1e400]');
    const { records } = await topic.read({ withBytes: true });
    expect(records[0]?.valueBase64).toBe(btoa(webhook));
    expect(records[1]).toMatchObject({ valueFormat: 'base64', valueProblem: containing('no schema 9') });
    await copy.send(records);
    expect((await copy.read({ withBytes: true })).records).toEqual(records.map((record) => ({ ...record, topic: copy.name })));
  });

  test('a wrong body is refused with its cause, and nothing of it is sent', async () => {
    const topic = await rig.topic();
    const cases: [string, string, number, string][] = [
      [JSON_TYPE, '[{"value":1},{"key":"a"}]', 400, 'Record 1 of the request is refused. It has no value'],
      [JSON_TYPE, '{"Value":1}', 400, 'Did you mean value?'],
      [JSON_TYPE, '{"event":"paid"}', 400, '?raw=true'],
      [JSON_TYPE, '{"value":1}\n{"value":2}', 400, LINES],
      [JSON_TYPE, '{"value":1', 400, 'not JSON'],
      [JSON_TYPE, `{"value":${'['.repeat(100_000)}`, 400, 'nested deeper'],
      [JSON_TYPE, '{"value":1,"timestamp":1800000000}', 400, 'is in seconds'],
      [JSON_TYPE, '{"value":1,"timestamp":"2026-02-31T12:00Z"}', 400, 'a time like'],
      [JSON_TYPE, '{"value":1,"headers":{"a":1}}', 422, 'takes a string'],
      [JSON_TYPE, '{"valueBase64":"no!"}', 422, 'not base64'],
      [JSON_TYPE, '{"value":"\\ud800"}', 422, 'lone surrogate'],
      [JSON_TYPE, '{"value":1,"partition":7}', 404, '7'],
      [JSON_TYPE, '{"value":1,"valueSchemaId":999}', 404, 'no schema with the id 999'],
      ['application/xml', '<a/>', 415, '?raw=true'],
    ];
    for (const [type, body, status, message] of cases)
      expect(await topic.upload(type, body)).toMatchObject({ status, message: containing(message) });
    expect(await topic.values()).toEqual([]);
  });

  test('JSON lines and CSV as people save them, all or nothing', async () => {
    const topic = await rig.topic();
    expect(await topic.upload(LINES, '\ufeff{"value":"a"}\r\n\r\n{"value":"b"}')).toMatchObject({ status: 200, sent: 2 });
    const stopped = await topic.upload(LINES, '{"value":"c"}\n\n{"value":\n{"value":"never"}\n');
    expect(stopped).toMatchObject({
      status: 400,
      sent: 0,
      tried: 0,
      failures: [],
      message: expect.stringMatching(/^Line 3 .* Nothing was sent/s),
    });
    const latin1 = Uint8Array.from(Buffer.from('{"value":"d"}\n{"value":"é"}\n', 'latin1'));
    expect(await topic.upload(LINES, latin1)).toMatchObject({ sent: 0, message: containing('Line 2 is not valid UTF-8') });
    const csv = '\ufeffid;"a,b"\r\n007;"x;""y""\r\nz"\r\n8;\r\n';
    expect(await topic.upload('text/csv', csv, { keyColumn: 'id' })).toMatchObject({ status: 200, sent: 2 });
    expect(await topic.upload('text/csv', 'a,b\n1,2,3')).toMatchObject({ sent: 0, message: containing('Line 2 has 3 cells') });
    expect(await topic.values()).toEqual(['a', 'b', { id: '007', 'a,b': 'x;"y"\r\nz' }, { id: '8', 'a,b': '' }]);
  });

  test("a body is checked against the topic's settings before any of it is sent", async () => {
    const topic = await rig.topic(2, { 'cleanup.policy': 'compact', 'max.message.bytes': '1000', 'message.timestamp.after.max.ms': '1h' });
    const wrong = [
      [{ key: null }, 'is compacted'],
      [{ partition: 2 }, 'the partitions 0 to 1'],
      [{ value: 'x'.repeat(1_000) }, 'max.message.bytes=1000'],
      [{ timestamp: Date.now() + 86_400_000 }, 'message.timestamp.after.max.ms'],
    ] as const;
    for (const [fields, reason] of wrong) {
      const records = [
        { key: 'a', value: 'a', partition: 0 },
        { key: 'b', value: 'b', partition: 1, ...fields },
      ];
      const lines = records.map((record) => JSON.stringify(record)).join('\n');
      expect(await topic.upload(JSON_TYPE, JSON.stringify(records))).toMatchObject({ message: containing(reason) });
      expect(await topic.upload(LINES, lines)).toMatchObject({ sent: 0, message: containing(reason) });
    }
    expect(await topic.values()).toEqual([]);
  });

  test('a long body is checked with validateOnly, and a short one with many records is read twice but sent once', async () => {
    const topic = await rig.topic();
    const long = `{"value":"${'x'.repeat(900_000)}"}\n`.repeat(5);
    expect(await topic.upload(LINES, long, { validateOnly: true })).toMatchObject({ status: 200, sent: 0, checked: 5 });
    expect(await topic.upload(LINES, `${long}{`, { validateOnly: true })).toMatchObject({ status: 400, message: containing('Line 6') });
    expect(await topic.upload(JSON_TYPE, '[{"value":1}]', { validateOnly: true })).toMatchObject({ sent: 0, checked: 1 });
    expect(await topic.upload(JSON_TYPE, `[${long}]`)).toMatchObject({ status: 413, message: containing('JSON lines') });
    expect(await topic.upload(LINES, '1\n'.repeat(50_001), { values: true })).toMatchObject({ sent: 50_001 });
    expect((await rig.client.admin.describeTopic(topic.name)).partitions[0]?.highWatermark).toBe(50_001);
    await expect(rig.api.post('/api/topics/missing/records?validateOnly', { value: 1 })).rejects.toMatchObject({ status: 404 });
  });

  test('numbers keep their spelling, on the way in and out', async () => {
    const topic = await rig.topic();
    const value = '{"price":1234.50,"rest":[1.0,-0,1E3,0.00000010,0.0000001],"text":" 1.0 "}';
    await topic.upload(LINES, `{"value":${value},"partition":0.0,"timestamp":1700000000000.0}`);
    expect(await (await rig.api.fetch(topic.path)).text()).toContain(`"value":${value}`);
    const { records } = await topic.read({ withBytes: true, text: '1234.50', filter: 'value.price == 1234.5 && value.rest[0] == 1' });
    expect(records).toMatchObject([{ valueBase64: btoa(value), timestamp: 1_700_000_000_000 }]);
  });

  test('of half a body, only whole lines of a stream go in', async () => {
    const topic = await rig.topic();
    const half = (type: string, body: string, length = 999) => {
      const socket = connect(Number(new URL(rig.url).port), '127.0.0.1').resume();
      socket.write(`POST ${topic.path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: ${type}\r\nContent-Length: ${length}\r\n\r\n${body}`);
      return socket;
    };
    const sockets = [
      half(JSON_TYPE, '{"value":"json"}'),
      half(LINES, '{"value":"short"}\n'),
      half(LINES, '{"value":"whole"}\n{"value":"cut"}', 5e6),
    ];
    await expect.poll(topic.values, SOON).toEqual(['whole']);
    await Promise.all(sockets.map((socket) => once(socket.end(), 'close')));
    await topic.send({ value: 'last' });
    expect(await topic.values()).toEqual(['whole', 'last']);
  });

  test('by schema: registered, by id and bare, and read back', async () => {
    const [topic, bare] = await Promise.all([rig.topic(), rig.topic()]);
    const big = `{"records":[{"value":{"id":9007199254740993}}],"valueSchema":${JSON.stringify({ schema: ORDER })}}`;
    expect(await topic.upload(JSON_TYPE, big)).toMatchObject({ status: 200 });
    await topic.send({ value: { id: 2 } }, { valueSchema: 'version:1' });
    const [first] = (await topic.read()).records;
    expect(first).toMatchObject({ value: { id: '9007199254740993' }, valueFormat: 'avro', valueSchemaId: expect.any(Number) });
    await topic.send({ ...first, value: { id: 3 } });
    await expect(topic.send({ value: { id: 'x' } }, { valueSchema: 'latest' })).rejects.toMatchObject({ status: 422 });
    expect((await topic.values()).slice(1)).toEqual([{ id: 2 }, { id: 3 }]);

    const valueSchema = { type: 'PROTOBUF', schema: PROTO, message: 'Order' };
    await bare.send({ records: [{ value: { id: 5 } }], valueSchema: { ...valueSchema, isBare: true } });
    const found = await rig.api.post<SearchResponse>(`${bare.path}/search`, { valueSchema, withBytes: true });
    expect(found.records).toMatchObject([{ value: { id: '5' }, valueMessage: 'shop.Order', valueBase64: 'CAU=' }]);
  });

  test("a refused record fails no other request's records, and is named by its place in the request", async () => {
    const topic = await rig.topic(2, { 'flotilla.schema.validation': 'payload' });
    const { id } = await rig.client.admin.schemas.register(`${topic.name}-value`, { schema: ORDER });
    const good = (partition: number) => ({ value: { id: 1 }, valueSchemaId: id, partition });
    const bodies = Array.from({ length: 9 }, (_, at) => (at === 4 ? [good(1), good(0), { value: 'no', partition: 0 }] : [good(0)]));
    const answers = await Promise.all(bodies.map((body) => topic.upload(JSON_TYPE, JSON.stringify(body))));
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 200, 422, 200, 200, 200, 200]);
    const failures = [{ code: 'INVALID_RECORD', indexes: [1, 2] }];
    expect(answers[4]).toMatchObject({ sent: 1, tried: 3, failures, message: containing('Record 2 of the request is refused') });
    expect(await topic.values()).toHaveLength(9);
  });
});

describe('search', () => {
  test('from each kind of start, with bounds', async () => {
    const topic = await rig.topic(3);
    await topic.send(numbered(60, (n) => ({ partition: n % 3, timestamp: 1_000 + n, key: `k${n % 20}` })));
    const numbers = async (query: Query) => numbersOf((await topic.read(query)).records);
    expect(await numbers({ limit: 4 })).toEqual([56, 57, 58, 59]);
    expect(await numbers({ from: 'beginning', limit: 4 })).toEqual([0, 1, 2, 3]);
    expect(await numbers({ offset: 5, untilOffset: 7, partition: 1 })).toEqual([16, 19]);
    expect(await numbers({ time: 1_010, untilTime: 1_013 })).toEqual([10, 11, 12]);
    expect(await numbers({ untilTime: 1_013, limit: 2 })).toEqual([11, 12]);
    expect(await numbers({ key: 'k1' })).toEqual([1, 21, 41]);
    expect(await numbers({ text: 'K19' })).toEqual([19, 39, 59]);
    expect(await topic.read({ time: 5_000 })).toMatchObject({ records: [], stoppedBy: 'end', hasNewer: false });
    await expect(topic.read({ offset: 1, from: 'end' })).rejects.toThrow('Give only one');
    await expect(topic.read({ partition: 3 })).rejects.toMatchObject({ status: 404 });
    await expect(topic.read({ cursor: 'n.00000000.0-1' })).rejects.toThrow('another topic');
    await expect(rig.api.get('/api/topics/missing/records')).rejects.toMatchObject({ status: 404 });
  });

  test('pages give every match once in both directions, whatever the timestamps, the markers and the limits', async () => {
    const topic = await rig.topic(3);
    const places = await fc.sample(fc.tuple(fc.nat(2), fc.nat(50)), { numRuns: 90, seed: 28 });
    const records = places.map(([partition, timestamp], n) => ({ partition, timestamp, value: JSON.stringify({ n, is: n % 4 > 0 }) }));
    await using producer = rig.client.producer();
    for (const part of [records.slice(0, 40), records.slice(40)]) await producer.transaction((tx) => tx.sendBatch(topic.name, part));
    const wanted = records.flatMap((_, n) => (n % 4 > 0 ? n : []));
    for (const limits of [{ limit: 17 }, { limit: 1_000, maxBytes: 200 }] as Query[]) {
      for (const from of ['beginning', 'end']) {
        const found: ShownRecord[] = [];
        for (let start: Query | undefined = { from }; start !== undefined;) {
          const page: SearchResponse = await topic.read({ ...start, ...limits, text: 'true' });
          found.splice(from === 'end' ? 0 : found.length, 0, ...page.records);
          start = page.stoppedBy === 'end' ? undefined : { cursor: from === 'end' ? page.older! : page.newer };
        }
        const byPartition = (numbers: number[]) => numbers.toSorted((a, b) => records[a]!.partition - records[b]!.partition);
        expect(byPartition(numbersOf(found))).toEqual(byPartition(wanted));
      }
    }
  });

  test('a cursor stays before an open transaction', async () => {
    const topic = await rig.topic();
    await topic.send({ value: 'before' });
    await using producer = rig.client.producer();
    const page = await producer.transaction(async (tx) => {
      await tx.send(topic.name, { value: 'open' });
      expect((await topic.read({ isolation: 'read_uncommitted' })).records).toHaveLength(2);
      return topic.read({});
    });
    expect(page.records).toMatchObject([{ value: 'before' }]);
    const rest = async () => (await topic.read({ cursor: page.newer })).records;
    await expect.poll(rest, { interval: 5, timeout: 20_000 }).toMatchObject([{ value: 'open' }]);
  });

  test('a topic that another client has grown, or created again, is seen as it is now', async () => {
    const topic = await rig.topic();
    await topic.send({ value: 'a' });
    await rig.client.admin.createPartitions(topic.name, 2);
    await topic.send({ value: 'b', partition: 1 });
    await rig.client.admin.deleteTopic(topic.name);
    await rig.client.admin.createTopic({ name: topic.name, partitions: 3 });
    await using producer = rig.client.producer();
    await producer.sendBatch(topic.name, [
      { value: 'c', partition: 0 },
      { value: 'd', partition: 0 },
    ]);
    expect((await topic.read({ offset: 1 })).records).toMatchObject([{ value: 'd' }]);
  });

  test('each route places keys by the partitions of a topic that was created again', async () => {
    const topic = await rig.topic();
    const record = { key: 'a', value: 'v' };
    const routes = [
      () => topic.send(record),
      () => topic.upload(LINES, JSON.stringify(record)),
      () => rig.api.post(`/v3/clusters/any/topics/${topic.name}/records`, { key: { type: 'STRING', data: 'a' } }),
    ];
    await topic.send(record);
    for (const send of routes) {
      for (const partitions of [6, 2]) {
        await rig.client.admin.deleteTopic(topic.name);
        await rig.client.admin.createTopic({ name: topic.name, partitions });
        await send();
        expect((await topic.read({})).records).toMatchObject([{ partition: partitionForKey(Buffer.from('a'), partitions) }]);
      }
    }
  });

  test('binary data is found by its hex, and a JSON key also by its stored text', async () => {
    const topic = await rig.topic();
    await topic.send([
      { keyBase64: 'AP+AAQ==', value: 'a' },
      { key: '{ "id": 1 }', valueBase64: 'AP+AAQ==' },
      { key: '\x00', value: 'c' },
    ]);
    const offsets = async (query: Query) => (await topic.read(query)).records.map(({ offset }) => offset);
    for (const key of ['00 ff 80 01', '00FF8001', 'AP+AAQ==']) expect(await offsets({ key })).toEqual([0]);
    expect([await offsets({ key: '00 ff' }), await offsets({ text: 'ff 80' })]).toEqual([[], [0, 1]]);
    for (const key of ['{"id":1}', '{ "id": 1 }']) expect(await offsets({ key })).toEqual([1]);
  });

  test('a filter says what is wrong with it, and on which records it failed', async () => {
    const topic = await rig.topic();
    await topic.send([...numbered(5, () => ({ headers: { from: 'web' } })), { value: 'text' }]);
    const found = await topic.read({ filter: 'value.n % 2 == 1 && headers.from == "web"' });
    expect(numbersOf(found.records)).toEqual([1, 3]);
    expect(found.scanned).toMatchObject({ records: 6, filterErrors: 1, filterError: containing('offset 5') });
    await expect(topic.read({ filter: 'value.n = 1' })).rejects.toMatchObject({ status: 400, message: containing('character 9') });
  });
});

describe('tail', () => {
  test('gives what matches from now on, and resumes by Last-Event-ID', async () => {
    const topic = await rig.topic(2);
    await topic.send({ key: 'a', value: 'before' });
    let id: string;
    {
      using events = await openEvents(rig.api, `${topic.path}/tail?key=a&from=end`);
      await topic.send(['b', 'a'].map((key) => ({ key, value: 'first' })));
      expect(await events.take(1)).toMatchObject([{ key: 'a', value: 'first' }]);
      id = (await events.next('position')).id!;
    }
    await topic.send({ key: 'a', value: 'meanwhile' });
    using events = await openEvents(rig.api, `${topic.path}/tail?key=a&from=end`, { 'last-event-id': id });
    expect(await events.take(1)).toMatchObject([{ value: 'meanwhile' }]);
    await expect(rig.api.get('/api/topics/missing/records/tail')).rejects.toMatchObject({ status: 404 });
  });

  test("is a feed of the console's socket, and stops at maxPerSecond", async () => {
    const topic = await rig.topic();
    await topic.send(numbered(10));
    const socket = new WebSocket(`${rig.url.replace('http', 'ws')}/api/live`, 'flotilla');
    const updates: TailUpdate[] = [];
    socket.onmessage = ({ data }) => updates.push(JSON.parse(data).data);
    await once(socket, 'open');
    socket.send(JSON.stringify({ type: 'subscribe', id: 1, feed: 'tail', input: { topic: topic.name, offset: 0, maxPerSecond: 3 } }));
    await expect.poll(() => updates.length, SOON).toBeGreaterThan(1);
    socket.close();
    expect([numbersOf(updates[1]!.records), updates[1]!.cursor]).toEqual([[0, 1, 2], expect.stringMatching(/\.0-3$/)]);
  });
});

test('a download has the matching records: JSON lines go in again exactly, and CSV has no formula', async () => {
  const [topic, copy] = await Promise.all([rig.topic(), rig.topic()]);
  const binary = { valueBase64: '/wA=', headers: [{ key: 'b', value: '/w==', format: 'base64' }] };
  await topic.send([{ key: '-5', value: '=1+1' }, { value: '{ "a": 1.0 }' }, binary, { key: ' @x', value: null }, { value: 'a;=b' }]);
  const file = await rig.api.get<string>(`${topic.path}/download`);
  await copy.upload(LINES, file);
  const { records } = await topic.read({ withBytes: true });
  const byCli = file
    .trimEnd()
    .split('\n')
    .map((line) => readJson(line, { encoding: 'text', keepPartitions: false })?.value);
  expect(byCli.map((bytes) => bytes && Buffer.from(bytes).toString('base64'))).toEqual(records.map(({ valueBase64 }) => valueBase64));
  expect((await copy.read({ withBytes: true })).records).toEqual(records.map((record) => ({ ...record, topic: copy.name })));
  const rows = (await rig.api.get<string>(`${topic.path}/download?format=csv`)).split('\r\n');
  expect([rows[1], rows[4], rows[5]]).toEqual([containing(`"-5","'=1+1",`), containing(`"' @x",,`), containing(`"a;'=b"`)]);
  expect(JSON.parse(await rig.api.post<string>(`${topic.path}/download`, { limit: 1, text: '1+1' }))).toMatchObject({ offset: 0 });
});

test('a CSV download is still one after a spreadsheet has moved, added and quoted its columns', async () => {
  const topic = await rig.topic();
  const names = 'Note,VALUE,key,Value Format,keyFormat,form,headers,timestamp,offset,partition';
  await topic.upload('text/csv', `${names}\n"seen","v","k","text","text","","","2026-01-31T12:00:00.000Z","7","0"\n`);
  expect((await topic.read()).records).toMatchObject([{ key: 'k', value: 'v', timestamp: Date.UTC(2026, 0, 31, 12) }]);
});

test.each([
  ['jsonl', LINES],
  ['csv', 'text/csv'],
])('a %s download leaves uncommitted records out, or marks them so that no upload commits them', async (format, type) => {
  const [topic, copy] = await Promise.all([rig.topic(), rig.topic()]);
  await using producer = rig.client.producer({ transactionalId: topic.name });
  const aborted = producer.transaction(async (transaction) => {
    await transaction.send(topic.name, { value: 'aborted' });
    throw new Error('given up');
  });
  await expect(aborted).rejects.toThrow('given up');
  await producer.transaction((transaction) => transaction.send(topic.name, { key: 'k', value: 'committed' }));
  await expect.poll(topic.values, SOON).toEqual(['committed']);
  await producer.transaction(async (transaction) => {
    await transaction.send(topic.name, { value: 'pending' });
    const { records } = await topic.read({ isolation: 'read_uncommitted' });
    expect(records.map(({ uncommitted = 'committed' }) => uncommitted)).toEqual(['aborted', 'committed', 'pending']);
    const marked = await rig.api.get<string>(`${topic.path}/download?format=${format}&isolation=read_uncommitted`);
    expect(await copy.upload(type, marked)).toMatchObject({ sent: 0, message: containing('its copy would be committed') });
    if (format === 'jsonl')
      expect(() => readJson(marked.split('\n')[0]!, { encoding: 'text', keepPartitions: false })).toThrow('uncommitted');
    const file = await rig.api.get<string>(`${topic.path}/download?format=${format}`);
    await copy.upload(type, file, format === 'csv' ? { keyColumn: 'key' } : {});
  });
  expect((await copy.read()).records).toMatchObject([{ key: 'k', value: 'committed' }]);
});

describe('redrive', () => {
  const preview = (topic: string, body: object) => rig.api.post<RedrivePreview>(`/api/topics/${topic}/redrive/preview`, body);
  const run = (topic: string, plan: string) => rig.api.post<RedriveResponse>(`/api/topics/${topic}/redrive`, { plan });

  test.each([
    ['dead-letter.', 'topic-id'],
    ['__connect.errors.', 'topic.id'],
  ])('places a record by its key if its %s headers name a partition of a deleted topic', async (prefix, idName) => {
    const [letters, home] = await Promise.all([rig.topic(), rig.topic(6)]);
    const { topicId } = await rig.client.admin.describeTopic(home.name);
    const letter = (value: string, id: string) => ({
      key: 'a',
      value,
      headers: { [`${prefix}topic`]: home.name, [`${prefix}partition`]: '1', [prefix + idName]: id },
    });
    await letters.send([letter('same', topicId), letter('deleted', 'f'.repeat(32))]);
    await run(letters.name, (await preview(letters.name, {})).plan);
    const { records } = await home.read({ valueFormat: 'text' });
    const partitions = Object.fromEntries(records.map(({ value, partition }) => [value, partition]));
    expect(partitions).toEqual({ same: 1, deleted: partitionForKey(Buffer.from('a'), 6) });
  });

  test('sends exactly what the preview showed, to where the headers say', async () => {
    const [letters, home] = await Promise.all([rig.topic(), rig.topic(3)]);
    const spring = [
      { key: 'kafka_dlt-original-topic', value: home.name },
      { key: 'kafka_dlt-original-partition', value: 'AAAAAg==', format: 'base64' },
    ];
    const ours = { value: '{ "yes": 0 }', headers: { 'dead-letter.topic': home.name, 'dead-letter.partition': '0' } };
    const connect = { value: 'yes 1', headers: { '__connect.errors.topic': home.name, '__connect.errors.partition': '1' } };
    await letters.send([ours, { ...ours, value: 'no' }, connect, { value: 'yes, from nowhere' }, { value: 'yes 2', headers: spring }]);
    const shown = await preview(letters.name, { text: 'yes' });
    expect(shown).toMatchObject({ count: 3, withoutOrigin: 1, next: null, destinations: [{ topic: home.name, count: 3 }] });
    expect(shown.command).toContain(`curl ${rig.url}/api/topics/${letters.name}/redrive `);
    await letters.send(ours);
    await expect(run(home.name, shown.plan)).rejects.toThrow('another topic');
    await expect(run(letters.name, shown.plan.slice(0, -9))).rejects.toThrow('damaged');
    expect(await run(letters.name, shown.plan)).toEqual({ sent: 3, destinations: [{ topic: home.name, count: 3 }] });
    const { records } = await home.read({ valueFormat: 'text' });
    expect(records.map(({ partition, value }) => `${partition} ${value}`).sort()).toEqual(['0 { "yes": 0 }', '1 yes 1', '2 yes 2']);
  });

  test('a run that stops says what it sent, and its plan sends only the rest', async () => {
    const [letters, home] = await Promise.all([rig.topic(), rig.topic()]);
    // Send more than one chunk, so that the plan for the remaining records starts in the middle.
    await letters.send(
      [...Array<string>(501).fill(home.name), 'later', home.name].map((to, n) => ({ value: { n }, headers: { 'dead-letter.topic': to } })),
    );
    const shown = await preview(letters.name, {});
    expect(shown.destinations[1]).toMatchObject({ topic: 'later', problem: containing('later') });
    const stopped = (await run(letters.name, shown.plan).catch((error: unknown) => error)) as RedriveProgress;
    expect(stopped).toMatchObject({ status: 404, sent: 502, message: containing('after 502 of 503') });
    await rig.client.admin.createTopic({ name: 'later' });
    expect(await run(letters.name, stopped.plan)).toEqual({ sent: 1, destinations: [{ topic: 'later', count: 1 }] });
  });
});
