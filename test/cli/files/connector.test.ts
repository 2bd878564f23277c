import { describe, expect, it } from 'vitest';
import { parseConnector, parseConnectorOffsets } from '../../../src/cli/files/connector.ts';
import { decodeText } from '../../../src/cli/files/text.ts';

const CONFIG = { 'connector.class': 'FileStreamSink', id: '9007199254740993', rate: '1.10', on: 'true', query: 'a=b: ü' };
const KEYS = '"connector.class": "FileStreamSink",\n"id": 9007199254740993, "rate": 1.10, "on": true,\n"query": "a=b: ü", "unset": null';
const YAML = ['connector.class: FileStreamSink', 'id: 9007199254740993', 'rate: 1.10', 'on: true', 'query: "a=b: ü"', 'unset:'];
const indented = (lines: readonly string[], blanks: string) => lines.map((line) => `${blanks}${line}\n`).join('');
const FORMS = {
  'flat JSON': [`// A comment\n{\n\u00a0\u00a0${KEYS}}`, undefined],
  'JSON with a name': [`{"name": "out", "tasks": [], "config": {${KEYS}}}`, 'out'],
  'flat YAML': [`# a=b\n---\n${indented(YAML, '')}`, undefined],
  'YAML with a name': [`name: out\nconfig:\n${indented(YAML, '  ')}`, 'out'],
  properties: ['# a: b\nconnector.class = FileStreamSink\nid=9007199254740993\nrate:1.10\non=true\nquery=a=b: \\\n  ü\n', undefined],
} as const;
const SAVED = {
  'as it is': (text: string) => Buffer.from(text),
  'with CRLF and a byte order mark': (text: string) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`),
  'as UTF-16': (text: string) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'),
};

describe.each(Object.entries(FORMS))('%s', (_, [text, name]) => {
  it.each(Object.entries(SAVED))('is read %s', async (_, save) => {
    expect(await parseConnector(decodeText(save(text), 'f'), 'f')).toEqual({ name, config: CONFIG, state: undefined, warnings: [] });
  });
});

it('keeps what YAML would take for numbers, booleans and dates', async () => {
  const values = ['007', 'no', 'True', '0x1F', '1e3', '.inf', '2026-01-31', '12:30'];
  const { config } = await parseConnector(values.map((value, at) => `k${at}: ${value}`).join('\n'), 'f');
  expect(Object.values(config)).toEqual(values);
});

it.each(['{"a.b": 1, "__proto__": "x", "a.b": 2}', 'a.b: 1\n__proto__: x\na.b: 2', 'a.b=1\n__proto__=x\na.b=2'])(
  'names the repeated key in %j',
  async (text) => {
    const { config, warnings } = await parseConnector(text, 'f');
    expect(JSON.stringify(config)).toBe('{"a.b":"2","__proto__":"x"}');
    expect(warnings).toEqual(["f: 'a.b' is set more than once. The last value counts."]);
  },
);

it('keeps the quotes in properties, as Java does, and says so', async () => {
  expect(await parseConnector('password="x"\nquery="a" = "b"', 'f')).toMatchObject({
    config: { password: '"x"' },
    warnings: ["f: The quotes around the value of 'password' are part of the value."],
  });
});

it("reads Strimzi's resource", async () => {
  const spec = ['class: FileStreamSink', 'tasksMax: 2', 'state: paused', 'autoRestart: {enabled: true}', 'config:', '  topics: 007'];
  const text = `apiVersion: kafka.strimzi.io/v1\nkind: KafkaConnector\nmetadata:\n  name: out\nspec:\n${indented(spec, '  ')}`;
  expect(await parseConnector(text, 'f')).toEqual({
    name: 'out',
    config: { 'connector.class': 'FileStreamSink', 'tasks.max': '2', topics: '007' },
    state: 'paused',
    warnings: [expect.stringContaining('spec.autoRestart')],
  });
});

it.each([
  ['', /must contain the keys of one connector/],
  ['[{"name": "a"}]', /must contain the keys of one connector/],
  ['{"a": "b",\n"password": hunter2}', /^f is not valid JSON: expected a value at line 2, column 13\.$/],
  ['{"config": {}, "tasks.max": 2}', /'tasks.max' is outside of config/],
  ['name: a\nconfig:\ntopics: b', /Indent its keys/],
  ['topics: [a, b]', /'topics' .* one string with commas/],
  ['a: &x\n  b: *x', /'a' .* nested keys with dots/],
  ['a: 1\n---\na: 2', /several YAML documents/],
  ['```json\n{"a": "b"}\n```', /Markdown fence/],
  ['apiVersion: v1\nkind: Secret', /kind 'Secret'/],
  ['name=a\nfile=C:\\in.txt', /line 2, has a path with single backslashes/],
])('refuses %j', async (text, message) => {
  await expect(parseConnector(text, 'f')).rejects.toMatchObject({ name: 'Failure', message: expect.stringMatching(message) });
});

it('refuses a file that no worker would accept', async () => {
  await expect(parseConnector(`a=${'b'.repeat(1 << 20)}`, 'f')).rejects.toThrow(/more than 1 MiB/);
});

it('reads offsets with all their digits', () => {
  const list = '[{"partition":{"a":"b"},"offset":{"lsn":9223372036854775807}},{"partition":{},"offset":null}]';
  for (const text of [list, `{"offsets": ${list}}`]) expect(JSON.stringify(parseConnectorOffsets(text, 'f'))).toBe(list);
  expect(() => parseConnectorOffsets('[{"partition":{}}]', 'f')).toThrow('f: offsets[0].offset must be a JSON object.');
});
