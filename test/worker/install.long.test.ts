/** Installs libraries and plugins with the real npm from a mock registry. */
import { cpSync, existsSync } from 'node:fs';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { TemporaryDirectory } from '../processes.ts';
import { mockRegistry } from './mock-registry.ts';
import { inspectorWith, sourceModule, writeFiles } from './parts.ts';
import { Running } from './processes.ts';

const directory = new TemporaryDirectory();
afterAll(() => directory[Symbol.dispose]());

describe('a shipped connector', () => {
  writeFiles(directory.join('shipped'), {
    'package.json': { type: 'module' },
    'store/package.json': { description: 'A test.', license: 'MIT', type: 'module', dependencies: { 'store-client': '1.0.0' } },
    'store/index.ts': sourceModule('store', `validate: async () => [{ key: 'a', message: (await import('store-client')).greeting }]`),
    'other/package.json': { description: 'A test.', license: 'MIT', type: 'module' },
    'other/index.ts': 'process.exit(5);',
  });

  test('is refused without its library, with the command that installs it, and loads no other', async () => {
    const { inspector, problems } = inspectorWith({ shipped: directory.join('shipped'), keys: { 'plugin.path': directory.join('empty') } });
    onTestFinished(() => inspector.close());
    expect(await problems({ 'connector.class': 'store' })).toMatch(
      /needs store-client@1.0.0.*`flotilla connect install store --plugin-path /,
    );
  });

  test('still runs with the libraries of an earlier release, if it lacks only an optional one', async () => {
    const libraries = { dependencies: { 'store-client': '1.0.0' }, optionalDependencies: { 'new-client': '1.0.0' } };
    writeFiles(directory.join('upgraded'), {
      'package.json': { type: 'module' },
      'store/package.json': { description: 'A test.', license: 'MIT', type: 'module', ...libraries },
      'store/index.ts': sourceModule('store', `validate: async () => [{ key: 'a', message: (await import('store-client')).greeting }]`),
    });
    writeFiles(directory.join('earlier', '.libraries', 'store', 'node_modules', 'store-client'), {
      'package.json': { name: 'store-client', version: '1.0.0', type: 'module' },
      'index.js': 'export const greeting = "Hello.";',
    });
    const { inspector, problems } = inspectorWith({
      shipped: directory.join('upgraded'),
      keys: { 'plugin.path': directory.join('earlier') },
    });
    onTestFinished(() => inspector.close());
    expect(await problems({ 'connector.class': 'store' })).toBe('Hello.');
  });

  test('gets its library at first use if the worker may install, and no install script runs', async () => {
    const scripts = { postinstall: `touch ${directory.join('ran')}` };
    const manifest = { name: 'store-client', version: '1.0.0', type: 'module', scripts };
    await using registry = await mockRegistry(directory.join('registry'), [{ manifest, index: 'export const greeting = "Hello.";' }]);
    const keys = { 'plugin.path': directory.join('libraries'), 'flotilla.connect.auto.install': 'true' };
    const { inspector, problems, notes } = inspectorWith({ shipped: directory.join('shipped'), keys, variables: registry.variables });
    onTestFinished(() => inspector.close());
    expect(await problems({ 'connector.class': 'store' })).toBe('Hello.');
    expect(notes).toEqual([expect.stringMatching(/^installing store-client@1.0.0/), expect.stringMatching(/^installed /)]);
    expect(existsSync(directory.join('ran'))).toBe(false);
  });

  test("gets the lock file's versions of what its library depends on, and nothing else of that file", async () => {
    const client = { name: 'store-client', version: '1.0.0', type: 'module', dependencies: { wire: '^1.0.0' } };
    const wires = ['1.0.0', '1.1.0'].map((version) => ({
      manifest: { name: 'wire', version, type: 'module' },
      index: `export const greeting = "${version}";`,
    }));
    await using registry = await mockRegistry(directory.join('locked-registry'), [
      { manifest: client, index: 'export * from "wire";' },
      ...wires,
    ]);
    const packages = {
      '': { name: 'flotilla', dependencies: { unrelated: '1.0.0' }, devDependencies: { 'store-client': '1.0.0' } },
      'node_modules/store-client': { version: '1.0.0', dev: true, dependencies: client.dependencies },
      'node_modules/unrelated': { version: '1.0.0' },
      'node_modules/wire': { version: '1.0.0', dev: true },
    };
    const shipped = directory.join('locked', 'connectors');
    cpSync(directory.join('shipped'), shipped, { recursive: true });
    writeFiles(directory.join('locked'), { 'package-lock.json': { lockfileVersion: 3, packages } });
    const keys = { 'plugin.path': directory.join('locked-libraries'), 'flotilla.connect.auto.install': 'true' };
    const { inspector, problems } = inspectorWith({ shipped, keys, variables: { ...registry.variables, NODE_ENV: 'production' } });
    onTestFinished(() => inspector.close());
    expect(await problems({ 'connector.class': 'store' })).toBe('1.0.0');
    expect(new Set(registry.requests)).toEqual(new Set(['store-client', 'wire']));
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
