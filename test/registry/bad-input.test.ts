import { expect, test } from 'vitest';
import { MAX_DIFFERENCES } from '../../src/registry/schemas/compatibility.ts';
import { upTo } from '../seeds.ts';
import { Caller, holder, order } from './caller.ts';
import { MemoryLog } from './memory-log.ts';

const nested = (open: string, core: string, close: string) => open.repeat(20_000) + core + close.repeat(20_000);

test.each<[string, unknown, number, string]>([
  ['no body', '', 422, 'empty'],
  ['half a body', '{"schema":"\\"in', 400, 'not JSON'],
  ['an array', '[]', 400, 'a JSON object'],
  ['null', 'null', 400, 'a JSON object'],
  ['a deep body', nested('[', '', ']'), 400, 'a JSON object'],
  ['no schema', { type: 'record' }, 42201, 'empty'],
  ['a schema that is not in a string', { schema: { type: 'int' } }, 400, 'a string that holds the schema'],
  ['a broken schema', { schema: '{"type":' }, 42201, 'not valid'],
  ['a deep schema', { schema: nested('{"type":"array","items":', '"int"', '}') }, 42201, 'deep'],
  ['a schema of 1.5 MB', { schema: ' '.repeat(1_500_000) }, 42209, 'limit'],
  ['a schema of 5 MB', { schema: ' '.repeat(5_000_000) }, 42209, 'limit'],
  ['an unknown type', { ...order('x'), schemaType: 'XML' }, 42201, 'AVRO, JSON, PROTOBUF'],
  ['references that are no list', { ...order('x'), references: 'b' }, 400, 'references must be an array'],
  ['a reference to itself', holder('A', 'A', 'a'), 42201, 'does not exist'],
  ['deep metadata', `{"schema":"x","metadata":{"properties":{"a":${nested('[', '', ']')}}}}`, 400, 'metadata.properties.a'],
  ['an id that is too large', { ...order('x'), id: 2 ** 31 }, 400, 'id must be'],
  ['a negative version', { ...order('x'), version: -2 }, 42202, 'version'],
])('%s is refused, and nothing is stored', async (_, body, error_code, cause) => {
  const log = new MemoryLog();
  expect(await new Caller(log).refused('POST /subjects/a/versions', body)).toEqual({ error_code, message: expect.stringContaining(cause) });
  expect(log.records).toEqual([]);
});

test('a body as an editor saves it gives the same id', async () => {
  const api = new Caller();
  await api.register('a', order('x'));
  const schema = `\ufeff${JSON.stringify(JSON.parse(order('x').schema), null, 2).replaceAll('\n', '\r\n')}\r\n`;
  expect(await api.ok('POST /subjects/a/versions', `\ufeff${JSON.stringify({ schema })}\r\n`)).toEqual({ id: 1 });
});

test.each(['a/b', 'a%2Fb', '100%', 'a:b', ':a:', 'a b+c?d#e', '__proto__', 'constructor', 'versions', 'größe😀', ':.a/b:c:d'])(
  'the subject %s keeps its name',
  async (subject) => {
    const log = new MemoryLog();
    const path = encodeURIComponent(subject);
    await new Caller(log).register(subject, order('x'));
    const api = new Caller(log);
    expect(await api.ok(`GET /subjects?subjectPrefix=${path}`)).toEqual([subject]);
    expect(await api.ok(`GET /subjects/${path}/versions/1`)).toMatchObject({ subject });
    expect(await api.code(`GET /config/${path}`)).toBe(40408);
  },
);

test('a name that is no subject is refused', async () => {
  const api = new Caller();
  for (const subject of ['', 'a%0D', ':.eu:', ':.:', ':.__GLOBAL:a', '__GLOBAL', ':*:a', ':.eu::.us:a', ':.::.eu', 'a'.repeat(1_001)])
    expect([subject, await api.code(`POST /subjects/${subject}/versions`, order('x'))]).toEqual([subject, 42208]);
  for (const path of ['/subjects/100%/versions', '/subjects/%ff/versions', '/contexts/a:b/subjects'])
    expect(await api.code(`GET ${path}`)).toBe(400);
  expect((await api.refused('GET /subjects/a/b/versions')).message).toContain('%2F');
});

test('__proto__ in metadata is a key like any other', async () => {
  const log = new MemoryLog();
  const metadata = '{"tags":{"__proto__":["a"]},"properties":{"__proto__":"b"}}';
  const api = new Caller(log);
  await api.ok('PUT /config', { compatibilityGroup: 'constructor', defaultMetadata: {} });
  await api.ok('POST /subjects/a/versions', `{"schema":"\\"int\\"","metadata":${metadata}}`);
  expect((await new Caller(log).send('GET /subjects/a/metadata?key=__proto__&value=b')).body).toContain(metadata);
});

test('references are bounded in depth and number, and shared ones are followed once', async () => {
  const log = new MemoryLog();
  for (const version of upTo(101)) {
    const references = version === 1 ? [] : ['A', 'B'].map((name) => ({ name, subject: 'chain', version: version - 1 }));
    log.put({ keytype: 'SCHEMA', subject: 'chain', version, magic: 1 }, { id: version, schema: '"int"', references });
  }
  const api = new Caller(log);
  const reference = (version: number) => ({ name: 'A', subject: 'chain', version });
  const refusalOf = async (references: object[]) =>
    (await api.refused('POST /subjects/a/versions', { schema: '"int"', references })).message;
  expect(await refusalOf([reference(101)])).toContain('more than 100 deep');
  expect(await refusalOf([reference(50), reference(101)])).toContain('more than 100 deep');
  expect(await refusalOf(upTo(5_001).map(() => reference(1)))).toContain('more than 5000 references');
});

test('an answer says when it does not list all differences', async () => {
  const api = new Caller();
  await api.register('a', order());
  await api.register('a', order('y?'));
  await api.ok('PUT /config', { compatibility: 'BACKWARD_TRANSITIVE' });
  const { messages } = await api.ok('POST /compatibility/subjects/a/versions?verbose=true', order(...upTo(600).map((at) => `f${at}`)));
  expect([messages.length, messages.at(-1)]).toEqual([MAX_DIFFERENCES + 1, expect.stringContaining('There are more')]);
});

test('long paths and long lists are refused before they fill the memory', async () => {
  const log = new MemoryLog();
  const properties = Object.fromEntries(upTo(100).map((at) => [`p${at}`, {}]));
  const value = { id: 1, schemaType: 'JSON', schema: JSON.stringify({ properties: { ['n'.repeat(50_000)]: { properties } } }) };
  log.put({ keytype: 'SCHEMA', subject: 'a', version: 1 }, value);
  const long = JSON.stringify({ id: 2, schema: 'x'.repeat(1_000_000) });
  for (const version of upTo(16)) log.put({ keytype: 'SCHEMA', subject: 'b', version }, long);
  const api = new Caller(log);
  for (const path of ['/schemas/ids/1?findTags=*', '/schemas']) expect(await api.code(`GET ${path}`)).toBe(42209);
});
