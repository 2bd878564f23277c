/** Tests real-world configuration files: YAML, Kafka properties, and the variants that editors and other systems produce. */
import { writeFileSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { readSources } from '../../../src/cli/files/config.ts';
import { TemporaryDirectory } from '../../processes.ts';

const directory = new TemporaryDirectory();
afterAll(() => directory[Symbol.dispose]());

let files = 0;
async function read(text: string | Buffer, name = 'broker.yaml'): Promise<unknown> {
  const path = directory.join(`${files++}-${name}`);
  writeFileSync(path, text);
  return (await readSources({ config: path }, {})).file;
}

const refusal = async (...given: Parameters<typeof read>) => {
  const error = await read(...given).then(
    () => undefined,
    (thrown: Error & { code?: string }) => thrown,
  );
  return error === undefined ? 'none' : `${error.code}: ${error.message.replace(/\S+\/\d+-/, '')}`;
};

describe('YAML', () => {
  it.each([
    ['1.10', '1.10'],
    ['01', '01'],
    ['0x10', '0x10'],
    ['1e3', '1e3'],
    ['True', 'True'],
    ['2026-01-31', '2026-01-31'],
    ['12:30', '12:30'],
    ['"01"', '01'],
    ["'null'", 'null'],
    ['a # the first', 'a'],
    ['\u00a0a\u00a0b', 'a\u00a0b'],
    ['~', null],
    ['null', null],
    ['', null],
  ])('rack: %s', async (written, rack) =>
    expect(await read(`node.id: 1\nbroker.rack: ${written}\n`)).toEqual({ 'node.id': '1', 'broker.rack': rack }),
  );

  it('supports nested keys, lists and anchors', async () => {
    const text =
      'node: { id: 1 }\nbroker: &b\n  rack: 1.0\nlog.dirs: [/data]\ncontroller.quorum.voters:\n  - 1@a:1\n  - 2@b:1\nother: *b\n';
    const file = { node: { id: '1' }, broker: { rack: '1.0' }, 'log.dirs': ['/data'], 'controller.quorum.voters': ['1@a:1', '2@b:1'] };
    expect(await read(text)).toEqual({ ...file, other: { rack: '1.0' } });
  });

  it.each(['\n', '\r\n'])('supports multi-line strings that look like properties, with line ending %j', async (end) => {
    const lines = [
      'sasl.jaas.config: >- # users',
      '  module required',
      '  user_ann="a";',
      'ssl.keystore.key: |',
      '  AAAA',
      '',
      '  BB==',
      '',
    ];
    const file = { 'sasl.jaas.config': 'module required user_ann="a";', 'ssl.keystore.key': 'AAAA\n\nBB==\n' };
    expect(await read(lines.join(end))).toEqual(file);
  });

  it('explains what is wrong with an invalid file', async () => {
    expect(await refusal('broker:\n  rack: a\n num.partitions: 3\n')).toMatch(/^INVALID_CONFIG: broker\.yaml is not valid YAML: .* line 3/);
    expect(await refusal('node.id,1\n')).toBe(
      'INVALID_CONFIG: broker.yaml must contain one key and value per line, such as "node.id: 1" or "node.id=1".',
    );
  });
});

describe('properties', () => {
  const text = '# Grüße\nnode.id=1\n\nbroker.rack = 1.10\n';
  const file = { 'node.id': '1', 'broker.rack': '1.10' };

  it.each([
    ['in plain form', text],
    ['with CRLF line endings', text.replaceAll('\n', '\r\n')],
    ['with CR line endings', text.replaceAll('\n', '\r')],
    ['with a byte order mark', `\ufeff${text}`],
    ['in UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['with spaces as separators', text.replaceAll(/ ?= ?/g, ' ')],
    ['with colons as separators', text.replaceAll(/ ?= ?/g, ':')],
  ])('are read %s, whatever the file name', async (_what, written) => {
    expect(await read(written)).toEqual(file);
    expect(await read(written, 'server.properties')).toEqual(file);
  });

  it('are refused in Latin-1', async () => {
    await expect(read(Buffer.from(text, 'latin1'))).rejects.toThrow(/line \d+, is not UTF-8 text. Save the file as UTF-8/);
  });

  it('follow Java’s rules', async () => {
    const lines = [
      '! another comment',
      '  log.dirs = /a,\\',
      '     /b',
      'a\\u002eb=\\u0031',
      'log.dir="/data"',
      'listeners=A\\://h\\:1',
      'node.id=1',
      'node.id=2',
      'empty=',
      'even=C:/\\\\',
    ];
    const expected = {
      'log.dirs': '/a,/b',
      'a.b': '1',
      'log.dir': '/data',
      listeners: 'A://h:1',
      'node.id': '2',
      empty: '',
      even: 'C:/\\',
    };
    expect(await read(lines.join('\n'))).toEqual(expected);
  });

  it.each([
    ['node.id=1\nbroker.rack=a # the first\n', /line 2, has a comment that would become part of the value/],
    ['node.id=1\nlog.dirs=C:\\data\\kafka\n', /line 2, has a path with single backslashes.* Write C:\/data\/kafka instead\.$/],
    ['node.id=1\n- a\n', /line 2, '- a', is not a setting/],
  ])('%j is refused with the line number', async (written, message) => {
    expect(await refusal(written)).toMatch(message);
    expect(await refusal(written)).toMatch(/^INVALID_CONFIG: /);
  });
});

it.each([
  'node.id=1\nflotilla.cluster.secret=hunter2 # new',
  'node.id=1\nssl.truststore.password=c:\\hunter2',
  'node.id=1\n"ssl.key.password"=hunter2',
  'ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nhunter2+\n-----END PRIVATE KEY-----',
  'ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nAAAA\nhunter2+\n-----END PRIVATE KEY-----',
  'flotilla.cluster.secret=\nhunter2',
  'node.id: 1\nssl.key.password: *hunter2',
  'node.id: 1\nssl.key.password: |hunter2',
  'node.id: 1\nssl.key.password: !a!hunter2 b',
])('%j is refused with the line number, and its secret is not shown', async (written) => {
  expect(await refusal(written)).toMatch(/^INVALID_CONFIG: .*line \d/);
  expect(await refusal(written)).not.toContain('hunter2');
});
