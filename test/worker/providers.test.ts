import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { HOME } from '../../src/worker/plugins/shipped.ts';
import { realPathWithin } from '../../src/worker/system/files.ts';
import { TemporaryDirectory } from '../processes.ts';
import { threadsOf, writeFiles } from './parts.ts';

const directory = new TemporaryDirectory();
afterAll(() => directory[Symbol.dispose]());
writeFiles(directory.path, {
  'root/db.properties': 'user=me\npassword = a:b\\u00e9\n',
  'root/broken.properties': 'a=1\nhunter2!\n',
  'root/large': 'x'.repeat(2 ** 20 + 1),
  'root/secrets/token': 'line\n',
  'root/plugins/a.properties': 'a=1',
  outside: 'a=1',
});
symlinkSync(directory.join('outside'), directory.join('root/link'));
const { options } = threadsOf({
  keys: {
    'flotilla.connect.file.roots': `${directory.join('root')},${HOME}`,
    'flotilla.connect.allowed.variables': 'DB_*,ONE,FLOT*,constructor',
    'flotilla.connect.forbidden.files': directory.join('root/private'),
    'flotilla.connect.allowed.hosts': 'db:5432',
    'plugin.path': directory.join('root/plugins'),
    listeners: 'https://:0',
    'listeners.https.ssl.keystore.location': directory.join('root/keystore.pem'),
  },
  variables: { DB_PASSWORD: 'secret', ONE: '1', OTHER: '2', FLOTILLA_PASSWORD: 'own' },
});
const provide = (placeholder: string) => {
  const [provider = '', argument = ''] = placeholder.split(/:(.*)/);
  return options.services.provide({ provider, argument });
};

describe('a placeholder', () => {
  test.each([
    ['env:DB_PASSWORD', 'secret'],
    ['env:ONE', '1'],
    ['file:db.properties:password', 'a:bé'],
    ['directory:secrets:token', 'line\n'],
  ])('%s has its value', async (placeholder, value) => {
    expect(await provide(placeholder)).toBe(value);
  });

  test.each([
    ['env:OTHER', /may not read the variable/],
    ['env:FLOTILLA_PASSWORD', /may not read the variable/],
    ['env:DB_NONE', /is not set/],
    ['env:constructor', /is not set/],
    ['file:db.properties', /Write the placeholder as/],
    ['file:db.properties:none', /has no key/],
    ['file:none:a', /does not exist/],
    ['file:broken.properties:a', /^(?!.*hunter2).*Check line 2\.$/],
    ['file:../outside:a', /is not below/],
    ['file:link:a', /is not below/],
    ['file:plugins/a.properties:a', /belongs to Flotilla itself/],
    ['directory:secrets:../db.properties', /is a path/],
    ['directory:.:secrets', /is not a file/],
    ['directory:.:large', /at most 1 MiB/],
  ])('%s is refused', async (placeholder, message) => {
    await expect(provide(placeholder)).rejects.toThrow(message);
  });
});

test("the threads get the operator's list of hosts, and the ban on /proc", () => {
  expect(options.settings.limits).toMatchObject({ hosts: ['db:5432'], files: { forbidden: expect.arrayContaining(['/proc']) } });
});

describe('within a root, connectors', () => {
  const realPath = (path: string) => realPathWithin(options.settings.limits.files, path);

  test.each([
    ...['plugins/new.js', 'node_modules/a/index.js', 'keystore.pem', 'private/a'],
    ...['src/cli/main.ts', 'connectors/new/index.ts', 'bin/flotilla.js', 'package.json'].map((name) => join(HOME, name)),
  ])('may not use %s', async (path) => {
    await expect(realPath(path)).rejects.toThrow(/belongs to Flotilla itself/);
  });

  test('may use the other files of a clone', async () => {
    expect(await realPath(join(HOME, 'orders.txt'))).toBe(join(HOME, 'orders.txt'));
  });
});
