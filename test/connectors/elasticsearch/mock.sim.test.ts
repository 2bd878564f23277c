/** The corner cases of the protocol, against a mock whose answers each test chooses. servers.long.test.ts has the real servers. */
import type { ServerResponse } from 'node:http';
import type { GivenConfig, TestConnectOptions } from 'flotilla/connect/testing';
import { describe, expect, it } from 'vitest';
import { elasticsearchSink, opensearchSink } from '../../../connectors/elasticsearch/index.ts';
import { mockServer, type Received, type Sent, startConnect, TOLERANT } from '../kit.ts';
import { ORDER, ORDER_DOCUMENT, ORDER_PROPERTIES, wellKnownExample } from './examples.ts';

interface Item {
  readonly verb: string;
  readonly head: { _index: string; _id?: string; version?: number };
  readonly source: string;
}

interface Script {
  /** Returns the status and the error of an item. `bulk` counts the requests, from 1. Default: 201. */
  item?(item: Item, bulk: number): [number, string, string?] | false;
  /** Returns something if it has answered the request itself. */
  request?(request: Received, response: ServerResponse): unknown;
}

function itemsOf(body: string): Item[] {
  const lines = body.split('\n').slice(0, -1);
  const items = [] as Item[];
  while (lines.length > 0) {
    const [verb, head] = Object.entries<Item['head']>(JSON.parse(lines.shift()!))[0]!;
    items.push({ verb, head, source: verb === 'delete' ? '' : lines.shift()! });
  }
  return items;
}

async function start(script: Script = {}, options: Partial<TestConnectOptions> = {}) {
  const bulks: Item[][] = [];
  const indices = new Set<string>();
  const mock = await mockServer((request, response) => {
    const { method, url, body } = request;
    if (script.request?.(request, response)) return;
    const [, index = ''] = url.replace('/_data_stream', '').split('/');
    if (url === '/') return response.end('{"version":{}}');
    if (method === 'PUT') indices.add(index);
    if (method !== 'POST') return response.writeHead(indices.has(index) ? 200 : 404).end('{"index":{"mappings":{}}}');
    const count = bulks.push(itemsOf(body));
    const items = bulks[count - 1]!.map((item) => {
      const [status, type, reason = 'Because.'] = script.item?.(item, count) || [201];
      return { [item.verb]: { status, error: type && { type, reason } } };
    });
    response.end(JSON.stringify({ items }));
  });
  const kit = await startConnect({ plugins: [elasticsearchSink, opensearchSink], ...options });
  const base = { 'connector.class': 'ElasticsearchSink', topics: 'Docs', 'connection.url': mock.url, 'retry.backoff.ms': 5 };
  const run = async (records: readonly (Sent | string)[], config: GivenConfig = {}) => {
    await kit.send('Docs', records);
    await kit.connect.create('c', { ...base, ...config });
  };
  const sent = () =>
    bulks.map((items) => items.map(({ verb, head }) => `${verb} ${head._id}${head.version === undefined ? '' : `@${head.version}`}`));
  const reasons = async () => (await kit.cluster.records('dead')).map(({ headers }) => headers['__connect.errors.exception.message']);
  return { ...kit, ...mock, base, bulks, run, sent, reasons };
}

const keyed = (...keys: string[]) => keys.map((key, at) => ({ key, value: `{"n":${at}}` }));
const failure = (type: string) => JSON.stringify({ error: { type, reason: 'Because.' } });
const below = (current: number, { head }: Item): [number, string, string] | false =>
  Number(head.version) < current && [
    409,
    'version_conflict_engine_exception',
    `current version [${current}] is higher than the one provided`,
  ];

describe('documents', () => {
  it('go to a new index with a mapping if theirs was deleted under the request', async () => {
    let isGone = false;
    const { run, done, sent, requests } = await start({
      item: (_, bulk) => {
        isGone = bulk === 1;
        return isGone && [404, 'index_not_found_exception'];
      },
      request: ({ method }, response) => {
        if (method === 'PUT') isGone = false;
        return isGone && method === 'GET' && response.writeHead(404).end('{}');
      },
    });
    await run([{ key: 'a', value: ORDER }]);
    await done({ records: 1 });
    expect(sent()).toEqual([['index a@0'], ['index a@0']]);
    const puts = requests.filter(({ method }) => method === 'PUT').map(({ url }) => url);
    expect(puts).toEqual(['/docs', '/docs/_mapping', '/docs', '/docs/_mapping']);
  });

  it('of a view stop the task if their index was deleted, because a new one would lack the earlier rows', async () => {
    let isGone = false;
    const { run, done, send, connect } = await start({
      item: () => isGone && [404, 'index_not_found_exception'],
      request: ({ method }, response) => isGone && method === 'GET' && response.writeHead(404).end('{}'),
    });
    const rowOf = (id: number) => ({ key: `{"id":${id}}`, value: `{"id":${id}}`, headers: { 'flotilla.view': '1_a' } });
    await run([rowOf(1)], { 'key.converter': 'JsonConverter' });
    await done({ records: 1 });
    isGone = true;
    await send('Docs', [rowOf(2)]);
    expect(await connect.failure('c')).toContain('reset its offsets');
  });

  // https://github.com/confluentinc/kafka-connect-elasticsearch/issues/662
  it('come from the well-known example on plain JSON, and have no _type', async () => {
    const { connect, send, done, url, bulks } = await start({}, { defaults: undefined });
    await send('my_topic', [{ key: 'not JSON', value: '{"a":12345678901234567890.5}' }]);
    const { warnings } = await connect.create('c', { ...wellKnownExample(url), 'type.name': '_doc' });
    await done({ records: 1 });
    expect(bulks).toEqual([[{ verb: 'index', head: { _index: 'my_topic', _id: 'my_topic+0+0' }, source: '{"a":12345678901234567890.5}' }]]);
    expect(warnings.map(({ key }) => key)).toEqual(['']);
  });

  // https://github.com/confluentinc/kafka-connect-elasticsearch/issues/314
  it.each([false, true])('have decimals as numbers, and a mapping unless schema.ignore is true: %s', async (ignores) => {
    const { run, done, bulks, requests } = await start();
    await run([{ key: 'a', value: ORDER }], { 'schema.ignore': ignores });
    await done({ records: 1 });
    const unmapped = ORDER_DOCUMENT.replace('"2022-01-08"', '19000').replace('{"key":1,"value":2.5}', '[1,2.5]');
    expect(bulks[0]?.[0]).toMatchObject({ head: { _index: 'docs' }, source: ignores ? unmapped : ORDER_DOCUMENT });
    const mappings = requests.filter(({ method, url }) => `${method} ${url}` === 'PUT /docs/_mapping').map(({ body }) => JSON.parse(body));
    expect(mappings).toEqual(ignores ? [] : [{ properties: { ...ORDER_PROPERTIES, tags: { type: 'object' } } }]);
  });

  it.each([
    [{}, ['index a@0', 'delete a@1']],
    [{ 'external.version.header': 'v' }, ['index a@7', 'delete a@8']],
    [{ 'use.external.versions': false }, ['index a', 'delete a']],
    [{ 'write.method': 'UPSERT' }, ['update a', 'delete a']],
    [{ 'topic.key.ignore': 'Docs' }, ['index Docs+0+0']],
    [{ 'use.autogenerated.ids': true, 'behavior.on.null.values': 'ignore' }, ['index undefined']],
  ])('have the ids and versions that %j asks for', async (config, expected) => {
    const { run, done, sent } = await start({ item: ({ verb }) => verb === 'delete' && [404, ''] });
    const records = [{ key: 'a', value: '{}', headers: { v: '7' } }, { key: 'a', value: null, headers: { v: '8' } }, { value: null }];
    await run(records, { 'behavior.on.null.values': 'delete', ...config });
    await done({ records: 3 });
    expect(sent()).toEqual([expected]);
  });

  it.each([TOLERANT, { 'drop.invalid.message': true, 'errors.deadletterqueue.topic.name': 'dead' }])(
    'are not made of records that would spoil a request, with %j',
    async (config) => {
      const { run, done, sent, reasons } = await start();
      const longest = 'é'.repeat(256);
      await run([...keyed(`${longest}x`, longest), '{}', { key: 'a', value: '[1]' }, { key: 'a', value: null }], {
        ...config,
        'behavior.on.null.values': 'fail',
      });
      await done({ records: 1, deadLetters: 4 });
      expect(sent()).toEqual([[`index ${longest}@1`]]);
      expect(await reasons()).toEqual(
        ['513 bytes', 'has no key', 'is an object', 'tombstone'].map((text) => expect.stringContaining(text)),
      );
    },
  );

  // https://github.com/confluentinc/kafka-connect-elasticsearch/issues/599
  it('go to a data stream with a timestamp, where a replay is harmless', async () => {
    const { run, done, bulks, requests } = await start({
      item: () => [409, 'version_conflict_engine_exception'],
      request: ({ url }, response) => url === '/_mget' && response.end('{"docs":[{"_source":{"at":2,"@timestamp":2}}]}'),
    });
    const stream = { 'data.stream.type': 'LOGS', 'data.stream.dataset': 'app', 'data.stream.timestamp.field': 'missing,at' };
    await run([{ key: 'a', value: '{"@timestamp":1,"at":2}' }], stream);
    await done({ records: 1 });
    expect(bulks).toEqual([[{ verb: 'create', head: { _index: 'logs-app-docs', _id: 'a' }, source: '{"@timestamp":2,"at":2}' }]]);
    expect(requests).toContainEqual(expect.objectContaining({ method: 'PUT', url: '/_data_stream/logs-app-docs' }));
  });

  it('go to a data stream under another id if the user may not read the document that has theirs', async () => {
    const { run, done, sent } = await start({
      item: () => [409, 'version_conflict_engine_exception'],
      request: ({ url }, response) => url === '/_mget' && response.writeHead(403).end(failure('security_exception')),
    });
    await run(keyed('a'), { 'data.stream.type': 'logs', 'data.stream.dataset': 'app' });
    await done({ records: 1 });
    expect(sent()).toEqual([['create a'], [expect.stringMatching(/^create Docs\+0\+0\+\w+/)]]);
  });

  it("replace others with a warning if the user may not note the topic's id", async () => {
    const { run, done } = await start({
      item: () => [200, ''],
      request: ({ url }, response) => url.endsWith('/_mapping') && response.writeHead(403).end(failure('security_exception')),
    });
    await run(keyed('a'), { 'key.ignore': true });
    await done({ records: 1, warnings: [expect.stringContaining('If the topic was created again')] });
  });

  it('go to an existing alias, which is never created', async () => {
    const { run, connect } = await start();
    await run(keyed('a'), { 'external.resource.usage': 'ALIAS_INDEX', 'topic.to.external.resource.mapping': 'Docs:live' });
    expect(await connect.failure('c')).toMatch(/^live does not exist/);
  });
});

describe('results', () => {
  it.each([
    [429, 'es_rejected_execution_exception'],
    [409, 'version_conflict_engine_exception'],
    [403, 'cluster_block_exception'],
    [400, 'index_closed_exception'],
    [503, 'unavailable_shards_exception'],
  ])('%i %s sends an upsert again, with the later changes to its key', async (status, type) => {
    const { run, done, bulks } = await start({ item: ({ source }, bulk) => bulk < 9 && source.includes('"n":1') && [status, type] });
    await run(keyed('a', 'a', 'b', 'a'), { 'write.method': 'upsert', 'errors.retry.delay.max.ms': 5, 'max.retries': 1 });
    await done({ records: 4 });
    expect(bulks.map((items) => items.map(({ source }) => JSON.parse(source).doc.n))).toEqual([[0, 1, 2, 3], ...Array(8).fill([1, 3])]);
  });

  // https://github.com/confluentinc/kafka-connect-elasticsearch/issues/485
  it('409 is done if it is a repeat, and is reported if another record has a higher version', async () => {
    const { run, done, cluster } = await start({ item: (item) => below(item.head._id === 'a' ? 1 : 99, item) });
    await run(keyed('a', 'a', 'b'), { 'behavior.on.version.conflict': 'report', 'errors.deadletterqueue.topic.name': 'dead' });
    await done({ records: 2, deadLetters: 1 });
    expect(await cluster.records('dead')).toMatchObject([{ key: 'b' }]);
  });

  it.each([
    [{}, [['index a@0'], ['index a@99']]],
    [{ 'external.version.header': 'v' }, [['index a@7']]],
    [{ 'behavior.on.version.conflict': 'ignore' }, [['index a@0']]],
  ])(
    "409 sends a record again with the document's version only if that may be another partition's offset: %j",
    async (config, expected) => {
      const { run, done, sent, losses } = await start({ item: (item) => below(99, item) });
      await run([{ key: 'a', value: '{}', headers: { v: '7' } }], config);
      await done({ records: 1 });
      await losses(...(expected.length === 1 ? ['ignored 1 record'] : []));
      expect(sent()).toEqual(expected);
    },
  );

  it('409 does not make a task that has lost its partition overwrite its successor', async () => {
    let isLost = false;
    const write: typeof elasticsearchSink.write = (records, context, state) =>
      elasticsearchSink.write(records, { ...context, isStale: () => isLost }, state);
    const item = (each: Item) => {
      isLost = true;
      return below(99, each);
    };
    const { run, until, task, sent } = await start({ item }, { plugins: [{ ...elasticsearchSink, write }] });
    await run(keyed('a'));
    await until(async () => expect((await task())?.waiting).toContain('moved to another task'));
    expect(sent()).toEqual([['index a@0']]);
  });

  it('400 fails the task, or is a dead letter, without the value in its message', async () => {
    const reason = "failed to parse field [n]. Preview of field's value: 'private'";
    const { run, done, connect, base, reasons } = await start({
      item: ({ head }) => head._id === 'b' && [400, 'mapper_parsing_exception', reason],
    });
    await run(keyed('a', 'b', 'c'));
    expect(await connect.failure('c')).toMatch(/offset 1 of Docs-0: The index docs answered 400/);
    await connect.create('c', { ...base, 'behavior.on.malformed.documents': 'warn', 'errors.deadletterqueue.topic.name': 'dead' });
    await done({ records: 2, deadLetters: 1 });
    expect(await reasons()).toEqual(['The index docs answered 400 (mapper_parsing_exception: failed to parse field [n]).']);
  });

  it("403 is not the record's fault, and is never skipped", async () => {
    const { run, connect } = await start({ item: () => [403, 'security_exception'] });
    await run(keyed('a'), TOLERANT);
    expect(await connect.failure('c')).toContain("the user's rights");
  });

  it.each(['<html>', '{"items":[]}', '{"items":[null]}'])('%s is not taken for success', async (body) => {
    const { run, connect } = await start({ request: ({ method }, response) => method === 'POST' && response.end(body) });
    await run(keyed('a'), TOLERANT);
    expect(await connect.failure('c')).toContain('no result for each document');
  });
});

describe('requests', () => {
  it('keep to bulk.size.bytes, and are compressed', async () => {
    const { run, done, sent, requests } = await start();
    const value = JSON.stringify({ text: 'é'.repeat(200) });
    await run(Array(5).fill(value), { 'key.ignore': true, 'bulk.size.bytes': 1_000, 'connection.compression': true });
    await done({ records: 5 });
    expect(sent().map(({ length }) => length)).toEqual([2, 2, 1]);
    expect(requests.at(-1)?.headers).toMatchObject({ 'content-encoding': 'gzip', 'content-type': 'application/x-ndjson' });
  });

  it.each([413, 400])('that are refused whole with %i are halved until the cause is alone', async (status) => {
    const refuse: Script['request'] = ({ body }, response) =>
      body.includes('"n":2') && response.writeHead(status).end(failure('x_content_parse_exception'));
    const { run, done, sent } = await start({ request: refuse });
    await run(keyed('a', 'b', 'c', 'd'), TOLERANT);
    await done({ records: 3, deadLetters: 1 });
    expect(sent()).toEqual([['index a@0', 'index b@1'], ['index d@3']]);
  });

  it('that are all refused with 400 fail the task, and skip nothing', async () => {
    const refuse: Script['request'] = ({ method }, response) =>
      method === 'POST' && response.writeHead(400).end(failure('illegal_argument_exception'));
    const { run, connect } = await start({ request: refuse });
    await run(keyed('a', 'b'), TOLERANT);
    expect(await connect.failure('c')).toContain('answered 400');
  });

  it('move to the next URL in an outage, which the status shows', async () => {
    let isDown = true;
    const down = await mockServer((_, response) => response.destroy());
    const busy: Script['request'] = (_, response) => isDown && response.writeHead(503).end(failure('master_not_discovered_exception'));
    const { run, done, until, task, url } = await start({ request: busy });
    await run(keyed('a'), { 'connection.url': `${down.url}, ${url}/`, 'errors.retry.delay.max.ms': 500 });
    await until(async () => expect((await task())?.waiting).toMatch(/answered 503 \(master_not_discovered_exception|cannot be reached/));
    isDown = false;
    await done({ records: 1 });
  });

  it.each([
    [{ 'connection.username': 'ann', 'connection.password': 'secret' }, 'Basic YW5uOnNlY3JldA=='],
    [{ 'connection.api.key': 'id:key' }, 'ApiKey aWQ6a2V5'],
    [{ 'connection.api.key': 'aWQ6a2V5' }, 'ApiKey aWQ6a2V5'],
  ])('log in with %j, and a wrong login is refused at once', async (login, expected) => {
    const { run, done, problems, base } = await start({
      request: ({ headers }, response) => headers.authorization !== expected && response.writeHead(401).end(failure('security_exception')),
    });
    expect(await problems(base)).toMatch(/^connection.password: .* answered 401 .* Check connection.username/);
    await run(keyed('a'), login);
    await done({ records: 1 });
  });
});

it("accepts Aiven's class, with its keys, and applies tombstones", async () => {
  const { run, done, sent } = await start();
  const aiven = { 'connector.class': 'io.aiven.kafka.connect.opensearch.OpensearchSinkConnector', 'index.write.method': 'upsert' };
  await run([...keyed('a'), { key: 'a', value: null }], aiven);
  await done({ records: 2 });
  expect(sent()).toEqual([['update a', 'delete a']]);
});

it('says what is wrong with a configuration', async () => {
  const { problems, base } = await start();
  const cases: [GivenConfig, string][] = [
    [{ 'connection.url': 'search:9200' }, 'Expected a URL'],
    [{ 'connection.username': 'ann' }, 'needs a password'],
    [{ 'data.stream.type': 'logs' }, 'needs a type and a dataset'],
    [{ 'data.stream.type': 'logs', 'data.stream.dataset': 'a', 'write.method': 'upsert' }, 'only appends'],
    [{ 'proxy.host': 'proxy' }, 'not supported'],
  ];
  for (const [config, message] of cases) expect(await problems({ ...base, ...config })).toContain(message);
});
