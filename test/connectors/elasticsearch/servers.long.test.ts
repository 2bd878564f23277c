/**
 * The sink against real servers. The tests start their own, unless OPENSEARCH_URL or ELASTICSEARCH_URL names one without a login. They make
 * and delete indices whose names have `flotilla`, and the index `my_topic`.
 */
import { randomBytes } from 'node:crypto';
import { checkSink, type GivenConfig } from 'flotilla/connect/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { elasticsearchSink, opensearchSink } from '../../../connectors/elasticsearch/index.ts';
import { mockServer, type Sent, startConnect, TOLERANT } from '../kit.ts';
import { describeSinkQuestions, type SinkQuestions } from '../questions.ts';
import type { Row } from '../rows.ts';
import { withServer } from '../with-server.ts';
import { ORDER, ORDER_DOCUMENT, ORDER_PROPERTIES, wellKnownExample } from './examples.ts';
import { startElasticsearch, startOpenSearch } from './servers.ts';

const urls = {
  OpenSearch: withServer(async (opened) => process.env['OPENSEARCH_URL'] || (await startOpenSearch(opened)).url),
  Elasticsearch: withServer(async (opened) => process.env['ELASTICSEARCH_URL'] || startElasticsearch(opened)),
};
type Kind = keyof typeof urls;

function serverOf(kind: Kind) {
  const url = urls[kind]();
  const text = async (method: string, path: string, body?: object) => {
    const headers = { 'content-type': 'application/json' };
    return (await fetch(url + path, { method, headers, body: body ? JSON.stringify(body) : null })).text();
  };
  const call = async (method: string, path: string, body?: object) => JSON.parse(await text(method, path, body));
  const documents = async (index: string): Promise<Record<string, Record<string, unknown>>> => {
    await call('POST', `/${index}/_refresh`);
    const { hits } = await call('GET', `/${index}/_search?size=10000`);
    return Object.fromEntries((hits?.hits ?? []).map((hit: { _id: string; _source: object }) => [hit._id, hit._source]));
  };
  const index = `flotilla_${randomBytes(6).toString('hex')}`;
  onTestFinished(async () => void (await call('DELETE', `/${index}`)));
  return { url, text, call, documents, index };
}

async function start(kind: Kind) {
  const server = serverOf(kind);
  const kit = await startConnect({ plugins: [elasticsearchSink] });
  const base = { 'connector.class': 'ElasticsearchSink', topics: server.index, 'connection.url': server.url };
  const run = async (records: readonly (Sent | string)[], config: GivenConfig = {}) => {
    await kit.send(server.index, records);
    await kit.connect.create('c', { ...base, ...config });
  };
  const done = (counts: object) => kit.cluster.until(async () => expect(await kit.task()).toMatchObject({ ...counts, lag: 0 }), '2m');
  const replay = async () => {
    await kit.setState('STOPPED');
    await kit.connect.ask((all, call) => all.alterOffsets('c', undefined, call));
    await kit.setState('RUNNING');
  };
  const createAgain = async (records: readonly Sent[]) => {
    await kit.setState('STOPPED');
    const client = await kit.cluster.client();
    await client.admin.deleteTopic(server.index);
    await client.admin.createTopic({ name: server.index, partitions: 1 });
    await client.producer().sendBatch(server.index, records);
    await kit.setState('RUNNING');
  };
  const holds = (expected: object) => kit.until(async () => expect(await server.documents(server.index)).toEqual(expected));
  return { ...kit, ...server, base, run, done, replay, createAgain, holds };
}

const routeTo = (index: string) => ({
  transforms: 'r',
  'transforms.r.type': 'RegexRouter',
  'transforms.r.regex': '.+',
  'transforms.r.replacement': index,
});

/** Lets the sink create a data stream for the topic `index`. */
async function allowStream({ call, index }: ReturnType<typeof serverOf>) {
  const name = `flotilla-app-${index}`;
  await call('PUT', `/_index_template/${name}`, { index_patterns: [name], data_stream: {} });
  onTestFinished(async () => {
    for (const kind of ['_data_stream', '_index_template']) await call('DELETE', `/${kind}/${name}`);
  });
  return { name, keys: { 'data.stream.type': 'flotilla', 'data.stream.dataset': 'app' } };
}

function subjectOf(kind: Kind, { isStream = false, ignoresKey = false }) {
  const prepare = async () => {
    const server = serverOf(kind);
    const { name, keys } = isStream ? await allowStream(server) : { name: server.index, keys: {} };
    const config = { 'connection.url': server.url, 'key.ignore': ignoresKey, ...routeTo(server.index), ...keys };
    return { ...server, name, config, written: async () => Object.values<object>(await server.documents(name)) as Row[] };
  };
  const questions: SinkQuestions<Awaited<ReturnType<typeof prepare>>> = {
    proof: { after: { 'key.ignore': !ignoresKey, 'batch.size': 3 }, sameKey: isStream || ignoresKey ? 'all' : 'last' },
    refusal: {
      async begin({ call, name }) {
        await call('PUT', `/${name}/_settings`, { 'index.blocks.write': true });
        return () => call('PUT', `/${name}/_settings`, { 'index.blocks.write': false });
      },
    },
    history: true,
    neighbour: prepare,
    values: {},
    // These servers have no logins, so a mock checks the key and passes each request on.
    async login(place) {
      let secret = 'first-key';
      const gate = await mockServer(async ({ method, url, headers, body }, response) => {
        if (headers.authorization !== `ApiKey ${secret}`) return response.writeHead(401).end();
        const answer = await fetch(place.url + url, { method, headers: { 'content-type': 'application/json' }, body: body || null });
        return response.writeHead(answer.status).end(await answer.text());
      });
      return {
        key: 'connection.api.key',
        config: { 'connection.url': gate.url, 'connection.api.key': secret },
        change: () => (secret = 'next-key'),
      };
    },
  };
  return { prepare, questions };
}

describe.each([false, true])('with key.ignore=%s', (ignoresKey) => {
  describe('and an index', () => describeSinkQuestions({ sink: elasticsearchSink, ...subjectOf('Elasticsearch', { ignoresKey }) }));
  describe('and a data stream', () =>
    describeSinkQuestions({ sink: opensearchSink, ...subjectOf('OpenSearch', { ignoresKey, isStream: true }) }));
});

describe.each(['OpenSearch', 'Elasticsearch'] as const)('%s', (kind) => {
  it('runs the well-known example', async () => {
    const { connect, send, done, url, call, documents } = await start(kind);
    onTestFinished(async () => void (await call('DELETE', '/my_topic')));
    await send('my_topic', ['{"name":"Ann"}']);
    await connect.create('c', wellKnownExample(url));
    await done({ records: 1 });
    expect(await documents('my_topic')).toEqual({ 'my_topic+0+0': { name: 'Ann' } });
  });

  it('maps a schema, and keeps every digit', async () => {
    const { run, done, call, text, index } = await start(kind);
    await run([{ key: 'a', value: ORDER }], { 'connection.compression': true });
    await done({ records: 1 });
    expect((await call('GET', `/${index}/_mapping`))[index].mappings.properties).toMatchObject(ORDER_PROPERTIES);
    expect(await text('GET', `/${index}/_source/a`)).toBe(ORDER_DOCUMENT);
    await call('POST', `/${index}/_refresh`);
    expect(await call('POST', `/${index}/_count`, { query: { range: { day: { gte: '2022-01-08' } } } })).toMatchObject({ count: 1 });
  });

  // https://github.com/debezium/debezium/pull/6039
  it.each([
    [true, { paid: false }, 1],
    [false, { paid: null }, 0],
  ])('stores and finds a null as its default only if replace.null.with.default is true: %s', async (replaces, document, count) => {
    const { run, done, call, documents, index } = await start(kind);
    const schema = { type: 'struct', fields: [{ field: 'paid', type: 'boolean', optional: true, default: false }] };
    const config = replaces ? { 'replace.null.with.default': true } : {};
    await run([{ key: 'a', value: JSON.stringify({ schema, payload: { paid: null } }) }], config);
    await done({ records: 1 });
    expect(await documents(index)).toEqual({ a: document });
    expect(await call('GET', `/${index}/_count?q=paid:false`)).toMatchObject({ count });
  });

  it("keeps an index's own mapping, and makes dead letters of the documents that do not fit", async () => {
    const { run, done, call, documents, index, cluster } = await start(kind);
    await call('PUT', `/${index}`, { mappings: { dynamic: 'strict', properties: { n: { type: 'integer' } } } });
    const values = ['{"n":1}', '{"n":"private"}', ORDER, '{"_id":"x"}', '{"n":5}'];
    await run([...values.map((value, at) => ({ key: `${at}`, value })), { key: 'é'.repeat(256), value: '{}' }], TOLERANT);
    await done({ records: 3, deadLetters: 3 });
    expect(await documents(index)).toEqual({ 0: { n: 1 }, 4: { n: 5 }, ['é'.repeat(256)]: {} });
    expect(JSON.stringify((await cluster.records('dead')).map(({ headers }) => headers))).not.toContain('private');
  });

  it.each([
    ['insert', { b: 2 }],
    ['upsert', { a: 1, b: 2 }],
  ])('applies changes and tombstones with %s, and a replay changes nothing', async (method, expected) => {
    const { run, done, replay, send, documents, index, until } = await start(kind);
    const changes = Object.entries({ gone: ['{}', '{"a":1}', '{"a":2}', null], never: [null], kept: ['{"a":1}', '{"b":2}'] });
    const records = changes.flatMap(([key, values]) => values.map((value) => ({ key, value })));
    await run(records, { 'write.method': method, 'behavior.on.null.values': 'delete', 'behavior.on.version.conflict': 'fail' });
    await done({ records: 7 });
    expect(await documents(index)).toEqual({ kept: expected });
    await replay();
    await send(index, [{ key: 'last', value: '{}' }]);
    await until(async () => expect(await documents(index)).toEqual({ kept: expected, last: {} }));
  });

  // https://github.com/confluentinc/kafka-connect-elasticsearch/issues/485
  it('reports an update that a higher version drops, and applies it without versions', async () => {
    const { run, done, connect, base, call, documents, index } = await start(kind);
    await call('PUT', `/${index}/_doc/a?version=50&version_type=external`, { n: 0 });
    await run([{ key: 'a', value: '{"n":1}' }], { 'behavior.on.version.conflict': 'fail' });
    expect(await connect.failure('c', '1m')).toContain('use.external.versions=false');
    await connect.create('c', { ...base, 'use.external.versions': false });
    await done({ records: 1 });
    expect(await documents(index)).toEqual({ a: { n: 1 } });
  });

  it('writes the next record of a document that was deleted by hand', async () => {
    const { run, holds, call, send, index } = await start(kind);
    await run([{ key: 'a', value: '{"n":1}' }]);
    await holds({ a: { n: 1 } });
    await call('DELETE', `/${index}/_doc/a`);
    await send(index, [{ key: 'a', value: '{"n":2}' }]);
    await holds({ a: { n: 2 } });
  });

  it('applies the lower offsets of another topic, of another partition, and of a topic that is created again', async () => {
    const { run, holds, createAgain, cluster, index } = await start(kind);
    const client = await cluster.client();
    await client.admin.createTopic({ name: 'other', partitions: 2 });
    const first = [...'aaaab'].map((key) => ({ key, value: '{}' }));
    await run(first, { topics: `${index},other`, ...routeTo(index), 'behavior.on.null.values': 'delete' });
    await holds({ a: {}, b: {} });
    for (const partition of [0, 1]) {
      await client.producer().send('other', { partition, key: 'a', value: JSON.stringify({ partition }) });
      await holds({ a: { partition }, b: {} });
    }
    await createAgain([
      { key: 'b', value: null },
      { key: 'a', value: '{"n":1}' },
      { key: 'a', value: '{"n":2}' },
    ]);
    await holds({ a: { n: 2 } });
  });

  it('ends a replay in small requests with the last record of each key, and skips none', async () => {
    const { run, done, replay, send, holds, index } = await start(kind);
    await run(
      [1, 2, 3].map((n) => ({ key: 'a', value: `{"n":${n}}` })),
      { 'batch.size': 1 },
    );
    await done({ records: 3 });
    await replay();
    await send(index, [{ key: 'b', value: '{}' }]);
    await holds({ a: { n: 3 }, b: {} });
    await done({ records: 4, skipped: 0 });
  });

  it("keeps the ids that an earlier version gave by position, and the index's own _meta", async () => {
    const { run, holds, call, index } = await start(kind);
    await call('PUT', `/${index}`, { mappings: { _meta: { team: 'shop' } } });
    await call('PUT', `/${index}/_doc/${encodeURIComponent(`${index}+0+0`)}`, { n: 0 });
    await run(['{"n":0}', '{"n":1}'], { 'key.ignore': true });
    await holds({ [`${index}+0+0`]: { n: 0 }, [`${index}+0+1`]: { n: 1 } });
    expect((await call('GET', `/${index}/_mapping`))[index].mappings._meta).toMatchObject({ team: 'shop' });
  });

  it('tolerates a term that is too long and a field of two types, but not a pipeline that is missing', async () => {
    const { run, done, call, send, connect, index } = await start(kind);
    await call('PUT', `/${index}`, { mappings: { properties: { word: { type: 'keyword' } } } });
    await run([JSON.stringify({ word: 'x'.repeat(40_000) }), '{"list":[1,"a"]}', '{"":1}', '{}'], { 'key.ignore': true, ...TOLERANT });
    await done({ records: 1, deadLetters: 3 });
    await call('PUT', `/${index}/_settings`, { 'index.default_pipeline': 'add-timestamp' });
    await send(index, ['{}']);
    expect(await connect.failure('c', '1m')).toContain('does not exist');
  });

  it('waits while an index is blocked or closed', async () => {
    const { run, done, call, send, until, task, documents, index } = await start(kind);
    await call('PUT', `/${index}`, { settings: { 'index.blocks.write': true } });
    await run([{ key: 'a', value: '{}' }], { ...TOLERANT, 'errors.retry.delay.max.ms': 200 });
    await until(async () => expect((await task())?.waiting).toContain('cluster_block_exception'));
    await call('PUT', `/${index}/_settings`, { 'index.blocks.write': false });
    await done({ records: 1 });
    await call('POST', `/${index}/_close`);
    await send(index, [{ key: 'b', value: '{}' }]);
    await until(async () => expect((await task())?.waiting).toContain('index_closed_exception'));
    await call('POST', `/${index}/_open`);
    await done({ records: 2 });
    expect(await documents(index)).toEqual({ a: {}, b: {} });
  });

  it('has each record once through crashes and a replay', async () => {
    const { url, documents, index } = serverOf(kind);
    const written = async () => Object.values(await documents(index)).map(({ id }) => Number(id));
    const config = { 'connection.url': url, topics: index, 'key.ignore': true, 'batch.size': 50 };
    await checkSink({ sink: elasticsearchSink, config, written, badRecords: [{ value: '{"id":"text"}' }, { value: '7' }] });
  });
});

// https://github.com/confluentinc/kafka-connect-elasticsearch/issues/599
it('OpenSearch has a data stream, which needs a template and survives a replay', async () => {
  const { run, done, replay, send, connect, base, call, documents, index, until } = await start('OpenSearch');
  const name = `flotilla-app-${index}`;
  const stream = { 'data.stream.type': 'flotilla', 'data.stream.dataset': 'app', 'key.ignore': true };
  await run(['{"n":1}'], stream);
  expect(await connect.failure('c', '1m')).toContain('needs an index template');
  await call('PUT', `/_index_template/${name}`, { index_patterns: [name], data_stream: {} });
  onTestFinished(async () => {
    for (const kind of ['_data_stream', '_index_template']) await call('DELETE', `/${kind}/${name}`);
  });
  await connect.create('c', { ...base, ...stream, 'batch.size': 10 });
  await done({ records: 1 });
  await replay();
  await send(index, ['{"n":2}']);
  const expected = [1, 2].map((n) => ({ n, '@timestamp': expect.any(Number) }));
  await until(async () => expect(new Set(Object.values(await documents(name)))).toEqual(new Set(expected)));
});

it('a data stream has each record of a key once after a replay, also equal ones, and loses none at a rollover', async () => {
  const kit = await start('OpenSearch');
  const { connect, base, send, done, replay, call, index, until } = kit;
  const { name, keys } = await allowStream(kit);
  const lines = (...numbers: number[]) => numbers.map((n) => ({ key: 'web-1', value: `{"n":${n},"at":1,"long":9007199254740993}` }));
  // After a rollover, two documents may have the same id.
  const stored = async () => {
    await call('POST', `/${name}/_refresh`);
    return (await call('GET', `/${name}/_search`)).hits.hits.map((hit: { _source: { n: number } }) => hit._source.n);
  };
  const holds = (...numbers: number[]) => until(async () => expect((await stored()).sort()).toEqual(numbers));
  await send(index, lines(1, 2, 1, 3));
  const { warnings } = await connect.create('c', { ...base, ...keys, 'data.stream.timestamp.field': 'at', 'batch.size': 2 });
  expect(warnings).toMatchObject([{ key: 'key.ignore' }]);
  await done({ records: 4 });
  await replay();
  await send(index, lines(4));
  await holds(1, 1, 2, 3, 4);
  await call('POST', `/${name}/_rollover`);
  await send(index, lines(1, 5));
  await holds(1, 1, 1, 2, 3, 4, 5);
});

it('a later record of a key is a dead letter of a data stream, if behavior.on.version.conflict says so', async () => {
  const kit = await start('OpenSearch');
  const { keys } = await allowStream(kit);
  const records = [1, 2, 3].map((n) => ({ key: 'web-1', value: `{"n":${n}}` }));
  await kit.run(records, { ...keys, 'behavior.on.version.conflict': 'report', 'errors.deadletterqueue.topic.name': 'dead' });
  await kit.done({ records: 1, deadLetters: 2 });
});
