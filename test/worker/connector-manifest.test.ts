import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readConnectorManifest } from '../../src/worker/plugins/connector-manifest.ts';
import { SHIPPED, shippedConnectors } from '../../src/worker/plugins/shipped.ts';
import { TemporaryDirectory } from '../processes.ts';
import { writeFiles } from './parts.ts';

const ABOUT = { description: 'A test.', license: 'MIT' };
const MANIFEST = { ...ABOUT, dependencies: { a: '1.0.0', b: '2.0.0' }, optional: ['a'] };

test.each([
  ['a package.json', { 'package.json': { ...ABOUT, dependencies: { b: '2.0.0' }, optionalDependencies: { a: '1.0.0' } } }, MANIFEST],
  ['no package.json', { 'index.ts': '' }, undefined],
])('the manifest of a folder with %s', (_, files, expected) => {
  using directory = new TemporaryDirectory();
  writeFiles(directory.path, files);
  expect(readConnectorManifest(directory.path)).toEqual(expected);
});

test("the lock file lists the connectors' libraries as production libraries, so that audits cover them", () => {
  const { packages } = JSON.parse(readFileSync(new URL('../../package-lock.json', import.meta.url), 'utf8'));
  const libraries = shippedConnectors({ shipped: SHIPPED, path: [] }).flatMap(({ dependencies }) => Object.keys(dependencies));
  expect(libraries).toContain('pg');
  expect(libraries.filter((name) => packages[`node_modules/${name}`].dev)).toEqual([]);
});
