/** Loads plugins in real threads, and installs them with the real npm from a mock registry. */
import { existsSync, symlinkSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ThreadInspector } from '../../src/worker/threads/inspector-thread.ts';
import { TemporaryDirectory } from '../processes.ts';
import { mockRegistry } from './mock-registry.ts';
import { sourceModule, threadsOf, writeFiles } from './parts.ts';
import { Running } from './processes.ts';

const directory = new TemporaryDirectory();
const { signal } = new AbortController();
afterAll(() => directory[Symbol.dispose]());
// A worker builds the bundle of its threads before it reads its keys.
beforeAll(() => new Running(['worker', '--set', 'listeners=']).exitCode.then(() => {}));

function inspect(given: Parameters<typeof threadsOf>[0]) {
  const threads = threadsOf({ shipped: directory.join('shipped'), ...given });
  const inspector = new ThreadInspector(threads.options);
  const problems = async (config: Record<string, string>) =>
    (await inspector.validate({ name: 'a', ...config }, { mayConnect: true }, signal)).problems.map(({ message }) => message).join();
  return { ...threads, inspector, problems };
}

describe("users' plugins", () => {
  writeFiles(directory.join('users'), {
    'exits.js': 'process.exit(3);',
    'rejects.js': `${sourceModule('rejects')} Promise.reject(new Error('No database.'));`,
    'syntax.js': 'export default {',
    'typed.ts': sourceModule('typed', 'check: (_: unknown): never[] => []'),
    'crashes.js': sourceModule('crashes', 'validate: () => process.exit(4)'),
    'common.cjs': `const { definePredicate } = require('flotilla/connect');
      module.exports = { all: [definePredicate({ name: 'common', doc: 'A test.', config: {}, create: () => () => true })] };`,
    'pager/package.json': { version: '1.2.3', type: 'module' },
    'pager/index.js': sourceModule('pager'),
    'pager/node_modules/flotilla/package.json': { name: 'flotilla', exports: { './connect': './other.js' } },
    'pager/node_modules/flotilla/other.js': 'throw new Error("This is another copy.");',
    'functions.js': 'export const mask = (record) => record; export const number = 1;',
    '../outside.js': 'export const mask = (record) => record;',
  });
  symlinkSync(directory.join('outside.js'), directory.join('users/link.js'));
  const { inspector, problems, lines } = inspect({ keys: { 'plugin.path': directory.join('users') }, shipped: directory.join('none') });
  afterAll(() => inspector.close());

  test('all load with the API of the worker, and a broken one is only reported', async () => {
    const own = (await inspector.plugins(signal)).filter(({ doc }) => doc === 'A test.');
    expect(own.map(({ name, version }) => [name, version])).toEqual([
      ['common', undefined],
      ['crashes', undefined],
      ['typed', undefined],
      ['pager', '1.2.3'],
    ]);
    expect(lines.filter(({ event }) => event === 'plugin.not-loaded').map(({ module }) => module)).toEqual([
      'exits.js',
      'link.js',
      'rejects.js',
      'syntax.js',
    ]);
    expect(await problems({ 'connector.class': 'exits' })).toMatch(/exits.js cannot be loaded.*process.exit\(3\)/);
  });

  test.each([
    ['functions.js#mask', /^$/],
    ['functions.js#number', /exports no function/],
    ['functions.js#constructor', /exports no function/],
    ['exits.js#mask', /cannot be loaded/],
    ['../outside.js#mask', /There is no module/],
    [`${directory.join('outside.js')}#mask`, /There is no module/],
    ['link.js#mask', /There is no module/],
    ['pager/node_modules/flotilla/other.js#mask', /There is no module/],
  ])('the transform %s gives %s', async (type, problem) => {
    expect(await problems({ 'connector.class': 'typed', transforms: 'x', 'transforms.x.type': type })).toMatch(problem);
  });

  test('one that ends the inspector fails only its own call, and a new one is found without a restart', async () => {
    await expect(problems({ 'connector.class': 'crashes' })).rejects.toThrow(/process.exit\(4\)/);
    writeFiles(directory.join('users'), { 'late.js': sourceModule('late') });
    expect(await inspector.describe('late', signal)).toMatchObject({ type: 'source' });
  });
});

describe('a shipped connector', () => {
  writeFiles(directory.join('shipped'), {
    'package.json': { type: 'module' },
    'store/connector.json': { description: 'A test.', license: 'MIT', dependencies: { 'store-client': '1.0.0' } },
    'store/index.ts': sourceModule('store', `validate: async () => [{ key: 'a', message: (await import('store-client')).greeting }]`),
    'other/connector.json': { description: 'A test.', license: 'MIT', dependencies: {} },
    'other/index.ts': 'process.exit(5);',
  });

  test('is refused without its library, with the command that installs it, and loads no other', async () => {
    const { inspector, problems } = inspect({ keys: { 'plugin.path': directory.join('empty') } });
    onTestFinished(() => inspector.close());
    expect(await problems({ 'connector.class': 'store' })).toMatch(
      /needs store-client@1.0.0.*`flotilla connect install store --plugin-path /,
    );
  });

  test('gets its library at first use if the worker may install, and no install script runs', async () => {
    const scripts = { postinstall: `touch ${directory.join('ran')}` };
    const manifest = { name: 'store-client', version: '1.0.0', type: 'module', scripts };
    await using registry = await mockRegistry(directory.join('registry'), [{ manifest, index: 'export const greeting = "Hello.";' }]);
    const keys = { 'plugin.path': directory.join('libraries'), 'flotilla.connect.auto.install': 'true' };
    const { inspector, problems, notes } = inspect({ keys, variables: registry.variables });
    onTestFinished(() => inspector.close());
    expect(await problems({ 'connector.class': 'store' })).toBe('Hello.');
    expect(notes).toEqual([expect.stringMatching(/^installing store-client@1.0.0/), expect.stringMatching(/^installed /)]);
    expect(existsSync(directory.join('ran'))).toBe(false);
  });
});

test("`connect install` adds anybody's package, which `connect plugins` then lists beside the shipped ones", async () => {
  const manifest = { name: 'acme-pager', version: '2.0.0', type: 'module', license: 'MIT', peerDependencies: { flotilla: '*' } };
  await using registry = await mockRegistry(directory.join('registry'), [{ manifest, index: sourceModule('pager') }]);
  const env = { ...registry.variables, FLOTILLA_PLUGIN_PATH: directory.join('installed') };
  const [slip, install] = ['file-sinc', 'acme-pager'].map((name) => new Running(['connect', 'install', name], { env }));
  expect([await slip?.exitCode, slip?.said]).toEqual([1, expect.stringContaining('Did you mean file-sink?')]);
  expect([await install?.exitCode, install?.said]).toEqual([0, expect.stringMatching(/^pager +source +at-least-once +MIT +yes/m)]);
  expect(new Set(registry.requests)).toEqual(new Set(['acme-pager']));
  const list = new Running(['connect', 'plugins', '--json'], { env });
  await list.exitCode;
  expect(JSON.parse(list.said)).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ name: 'pager', version: '2.0.0', module: 'acme-pager' }),
      expect.objectContaining({ name: 'file-source', guarantee: 'exactly-once', license: 'Apache-2.0', installed: true }),
    ]),
  );
});
