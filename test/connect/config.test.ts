// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Connect's placeholders look like templates
import { defineSink, type RawConfig, type Settings } from 'flotilla/connect';
import { describe, expect, it } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { installed } from '../../src/connect/config/plugins.ts';
import { ConfigReader } from '../../src/connect/config/reader.ts';
import { resolveConfig } from '../../src/connect/config/resolve.ts';
import { masked, redacting, redactor, secretsOf } from '../../src/connect/config/secrets.ts';
import { MockSystem } from './mock-system.ts';

const SETTINGS = {
  host: { type: 'string', aliases: ['server'], doc: 'The host.' },
  port: { type: 'int', default: 80, min: 1, max: 65_535, doc: 'The port.' },
  limit: { type: 'long', default: null, doc: 'The limit.' },
  secure: { type: 'boolean', default: false, doc: 'TLS.' },
  mode: { type: 'enum', values: ['insert', 'upsert'], default: 'insert', doc: 'The mode.' },
  tables: { type: 'list', default: [], doc: 'The tables.' },
  'driver.': { type: 'prefix', doc: 'For the driver.' },
  'driver.kerberos': { type: 'unsupported', accepts: ['false'], doc: 'Use a password.' },
  'linger.ms': { type: 'ignored', doc: 'Batches follow the load.' },
} as const satisfies Settings;

function read(given: RawConfig) {
  const reader = new ConfigReader(given);
  const values = reader.read(SETTINGS, 'test');
  reader.finish();
  return { values, problems: reader.problems, warnings: reader.warnings };
}

describe('reading keys', () => {
  it('takes values as people type them', () => {
    const given = {
      server: ' db ',
      port: '',
      secure: 'TRUE',
      mode: 'Upsert',
      tables: 'a , b,',
      limit: '9223372036854775807',
      'driver.x': '1',
    };
    const values = {
      host: 'db',
      port: 80,
      secure: true,
      mode: 'upsert',
      tables: ['a', 'b'],
      limit: Number.MAX_SAFE_INTEGER,
      'driver.': { x: '1' },
    };
    expect(read({ ...given, 'linger.ms': '5', 'driver.kerberos': 'False' })).toEqual({ values, problems: [], warnings: [] });
  });

  it('reports every mistake at once', () => {
    const { problems } = read({ port: '70000', secure: 'yes', limit: '1.5', 'driver.kerberos': 'true' });
    expect(Object.fromEntries(problems.map(({ key, message }) => [key, message]))).toEqual({
      host: 'This key is required. The host.',
      port: "Expected at most 65535, not '70000'.",
      secure: "Expected one of true, false, not 'yes'.",
      limit: "Expected a whole number, not '1.5'.",
      'driver.kerberos': 'Only false is supported. Use a password.',
    });
  });

  it('warns about an unknown key with the nearest name, and accepts an empty one', () => {
    expect(read({ host: 'db', tabels: 'a', '': '_doc' })).toMatchObject({
      problems: [],
      warnings: [
        { message: "The key 'tabels' is not known, and has no effect. Did you mean tables?" },
        { message: "The key '' is not known, and has no effect." },
      ],
    });
  });
});

describe('resolving a connector', () => {
  const strict = defineSink({ name: 'strict', doc: 'Needs a number.', config: { pin: { type: 'int', doc: 'A number.' } }, write() {} });
  const plugins = installed([...new MockSystem().plugins, strict]);
  const provide = async (provider: string, argument: string) =>
    provider === 'env' ? `value of ${argument}` : Promise.reject(new Error('No such file'));
  const allow = async () => {};
  const resolve = (config: RawConfig, defaults?: RawConfig) =>
    resolveConfig({ name: 'test', ...config }, { plugins, provide, defaults }, allow);
  const SINK = { 'connector.class': 'mock-sink', topics: 'rows' };

  it.each(['mock-sink', 'com.example.MockSinkConnector', 'MockSinkConnector', 'MockSink'])('finds it as %s', async (name) => {
    expect((await resolve({ ...SINK, 'connector.class': name })).resolved?.plugin.name).toBe('mock-sink');
  });

  it.each<RawConfig>([{ 'topics.regex': 'r.*' }, { topics: '' }])('marks both keys of the conflict in %j', async (config) => {
    const message = 'A sink needs either `topics` or `topics.regex`.';
    expect((await resolve({ ...SINK, ...config })).problems).toEqual(['topics', 'topics.regex'].map((key) => ({ key, message })));
  });

  it.each<[RawConfig, string, string]>([
    [{ 'connector.class': 'mock-snik' }, 'connector.class', 'Did you mean mock-sink?'],
    [{ 'connector.class': 'com.example.another.long.package.mock-sink' }, 'connector.class', 'Did you mean mock-sink?'],
    [{ topics: 'a b' }, 'topics', "is not a topic's name"],
    [{ 'errors.deadletterqueue.topic.name': 'rows' }, 'topics', 'its own dead letters'],
    [{ topics: '', 'topics.regex': 'r.*', 'errors.deadletterqueue.topic.name': 'rows' }, 'topics.regex', 'its own dead letters'],
    [{ transforms: 'x' }, 'transforms.x.type', 'required'],
    [{ 'value.converter': 'Nothing', 'value.converter.a': 'b' }, 'value.converter', "There is no converter 'Nothing'"],
    [{ 'consumer.override.sasl.jaas.config': 'x' }, 'consumer.override.sasl.jaas.config', 'the rights of its owner'],
    [{ login: '${file:/x:y}' }, 'login', 'No such file.'],
    [{ 'connector.class': 'strict', pin: '${env:PIN}' }, 'pin', "Expected a whole number, not '[hidden]'."],
    [
      { 'connector.class': 'mock-source', topic: 'a', replayable: 'false', 'exactly.once.support': 'required' },
      'exactly.once.support',
      'at least once',
    ],
  ])('refuses %j', async (config, key, message) => {
    expect(await resolve({ ...SINK, ...config })).toMatchObject({
      resolved: undefined,
      problems: [{ key, message: expect.stringContaining(message) }],
    });
  });

  it.each([
    ['long', `s3cret-${'x'.repeat(200)}`],
    ['from a file that ends with a line break', 's3cret\n'],
    ['with a tab', 's3cret\u001b\tx'],
  ])('shows no part of a provided value that is %s', async (_, value) => {
    const config = { name: 'test', topics: 'rows', 'connector.class': 'strict', pin: 'a${env:PIN}' };
    const { problems } = await resolveConfig(config, { plugins, provide: async () => value }, allow);
    expect(problems).toEqual([{ key: 'pin', message: expect.stringMatching(/^Expected a whole number, not 'a\[hidden]…?'\.$/) }]);
  });

  it('stops at placeholders whose values are too large together, and at the first that fails in a key', async () => {
    const large = await resolveConfig(
      { name: 'test', ...SINK, login: '${env:A}'.repeat(9) },
      { plugins, provide: async () => 'x'.repeat(1 << 19) },
      allow,
    );
    expect(large.problems).toEqual([{ key: 'login', message: expect.stringContaining('more than 4 MiB') }]);
    expect((await resolve({ ...SINK, login: '${file:a:b}'.repeat(3) })).problems).toHaveLength(1);
  });

  it.each(['key', 'connector.class'])('turns a check that throws into a problem of %s, without secrets', async (key) => {
    const fail = (): never => {
      throw new Error('Cannot parse hunter2');
    };
    const config = { key: { type: 'password', doc: 'A key.', ...(key === 'key' && { check: fail }) } } as const;
    const throwing = installed([defineSink({ name: 'throwing', doc: 'Throws.', config, check: fail, write() {} })]);
    const given = { name: 'test', topics: 'rows', 'connector.class': 'throwing', key: 'hunter2' };
    expect((await resolveConfig(given, { plugins: throwing, provide }, allow)).problems).toEqual([
      { key, message: 'Cannot parse [hidden].' },
    ]);
  });

  it("uses the worker's converter with its keys, unless the connector names its own", async () => {
    const defaults = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'false' };
    const enabled = async (config: RawConfig) =>
      (await resolve({ ...SINK, ...config }, defaults)).resolved?.converters.value.config['schemas.enable'];
    expect(await enabled({})).toBe(false);
    expect(await enabled({ 'value.converter.schemas.enable': 'true' })).toBe(true);
    expect(await enabled({ 'value.converter': 'JsonConverter' })).toBeUndefined();
  });
});

describe('secrets', () => {
  it.each([
    ['connection.pasword', 'x', '[hidden]'],
    ['database.password', 'x', '[hidden]'],
    ['database.password', '${env:PASSWORD}', '${env:PASSWORD}'],
    ['declared', 'x', '[hidden]'],
    ['value.converter.request.header.X-Api-Key', 'x', '[hidden]'],
    ['value.converter.request.header.Cookie', 'x', '[hidden]'],
    ['consumer.override.ssl.keystore.key', 'x', '[hidden]'],
    ['aws.secret.key', 'x', '[hidden]'],
    ['http.api.url', 'https://a/?api-key=x&page=1', 'https://a/?api-key=[hidden]&page=1'],
    ['oauth2.token.url', 'https://login/token', 'https://login/token'],
    ['connection.url', 'http://ann:p@ss@a:9200,http://bob:word@b:9200', 'http://ann:[hidden]@a:9200,http://bob:[hidden]@b:9200'],
    [
      'connection.url',
      'jdbc:postgresql://db:5432/x?user=ann@corp&password=x',
      'jdbc:postgresql://db:5432/x?user=ann@corp&password=[hidden]',
    ],
    ['connection.url', 'http://ann:${file:/run/a:b}@a', 'http://ann:${file:/run/a:b}@a'],
  ])('an answer shows %s=%s as %s', (key, value, shown) => {
    expect(masked({ [key]: value }, new Set(['declared']))).toEqual({ [key]: shown });
  });

  it('are hidden in a message in each spelling, and a short one only as a word', () => {
    expect(redactor(['a"b c', 'on'])('a"b c, a%22b%20c, a\\"b c, connection on')).toBe('[hidden], [hidden], [hidden], connection [hidden]');
  });
});

it('a password that is also the name of the user is not given away by hiding that name', () => {
  const config = { 'database.user': 'postgres', 'database.password': 'postgres', 'ssl.password': 'other', 'key.password': 'other' };
  expect(secretsOf(config, new Set())).toEqual(['other', 'other']);
});

it("a log event keeps its name if a secret is a part of it, unless it is a plugin's own text", () => {
  const lines: unknown[] = [];
  const log = redacting({ ...silentLogger, info: (...line) => void lines.push(line) }, redactor(['postgres', 'correct.horse']));
  for (const event of ['postgresql.snapshot-started', 'Calling postgres', 'correct.horse']) log.info(event, { host: 'postgres' });
  expect(lines).toEqual(['postgresql.snapshot-started', 'Calling [hidden]', '[hidden]'].map((event) => [event, { host: '[hidden]' }]));
});
