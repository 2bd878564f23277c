/** Loads plugins in real threads. */
import { symlinkSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TemporaryDirectory } from '../processes.ts';
import { inspectorWith, sourceModule, writeFiles } from './parts.ts';
import { Running } from './processes.ts';

const directory = new TemporaryDirectory();
const { signal } = new AbortController();
afterAll(() => directory[Symbol.dispose]());
// A worker builds the bundle of its threads before it reads its keys.
beforeAll(() => new Running(['worker', '--set', 'listeners=']).exitCode.then(() => {}));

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
  const { inspector, problems, lines } = inspectorWith({
    keys: { 'plugin.path': directory.join('users') },
    shipped: directory.join('none'),
  });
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
