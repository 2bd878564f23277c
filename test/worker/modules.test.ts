import { realpathSync, symlinkSync } from 'node:fs';
import { normalize, relative } from 'node:path';
import { expect, test } from 'vitest';
import { installPackage } from '../../src/worker/plugins/install.ts';
import { findModules } from '../../src/worker/plugins/modules.ts';
import { TemporaryDirectory } from '../processes.ts';
import { writeFiles } from './parts.ts';

test('plugins are single modules, folders and installed packages, and none outside the directory', () => {
  using directory = new TemporaryDirectory();
  writeFiles(directory.join('p'), {
    'a.ts': '',
    'b.cjs': '',
    'a.d.ts': '',
    '.hidden.js': '',
    'java/x.jar': '',
    '../elsewhere.js': '',
    'folder/package.json': { main: 'lib/main' },
    'folder/lib/main.js': '',
    'wrong/package.json': '{',
    'package.json': { dependencies: { '@a/b': '1.0.0', gone: '1.0.0', flotilla: '1.0.0' } },
    'node_modules/@a/b/package.json': {
      version: '1.0.0',
      exports: { '.': { types: './t', require: './c', import: { default: './m.js' } } },
    },
    'node_modules/@a/b/m.js': '',
    'node_modules/indirect/package.json': {},
    'node_modules/indirect/index.js': '',
  });
  symlinkSync(directory.join('elsewhere.js'), directory.join('p/link.js'));
  const modules = findModules({ shipped: '', path: [directory.join('missing'), directory.join('p')] });
  expect(modules.map(({ name, file, problem }) => [name, problem ?? relative(realpathSync(directory.join('p')), file)])).toEqual([
    ['a.ts', 'a.ts'],
    ['b.cjs', 'b.cjs'],
    ['link.js', expect.stringContaining('leads out of')],
    ['folder', normalize('folder/lib/main.js')],
    ['wrong', expect.stringContaining('is not JSON')],
    ['@a/b', normalize('node_modules/@a/b/m.js')],
    ['gone', expect.stringContaining('is missing')],
  ]);
});

test.each(['--global', '../a', 'a/b', 'a b', 'a;b', 'file:a', 'a@file:b', 'a@npm:b', 'a@..', 'a.tgz', 'a@b.tar.gz', ''])(
  'the package name %j is refused before npm runs',
  async (name) => {
    using directory = new TemporaryDirectory();
    const options = { directory: directory.path, variables: { PATH: directory.path }, signal: new AbortController().signal };
    await expect(installPackage(name, options)).rejects.toThrow(/is not the name of an npm package/);
  },
);
