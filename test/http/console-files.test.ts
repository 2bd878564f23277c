import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { expect, it } from 'vitest';
import { PACKAGE_IMPORT } from '../../src/platform/console-libraries/layout.ts';
import { loadConsoleLibraries } from '../../src/platform/console-libraries/load.ts';

const libraries = await loadConsoleLibraries();
const modules = Object.keys(libraries).filter((path) => path.endsWith('.js'));

/** Returns a module and all that it imports, directly or not. */
function filesLoadedBy(entry: string): string[] {
  const files = new Set([entry]);
  for (const file of files) {
    expect(modules).toContain(file);
    for (const [, target] of libraries[file].matchAll(/\b(?:from|import)"([\w@./-]+)"/g))
      files.add(posix.join(posix.dirname(file), target));
  }
  return [...files];
}

it('the bundled libraries import only each other', () => {
  expect(modules).toContain('@codemirror/autocomplete.js');
  expect(new Set(modules.flatMap(filesLoadedBy))).toEqual(new Set(modules));
});

it('preact shares its code with its hooks, and none with the editor', () => {
  const sharedWithPreact = (entry: string) => filesLoadedBy(entry).filter((file) => filesLoadedBy('preact.js').includes(file));
  expect(sharedWithPreact('preact/hooks.js')).not.toEqual([]);
  expect(sharedWithPreact('@codemirror/view.js')).toEqual([]);
});

it('the bundle has the licenses of packages that the console imports only indirectly', () => {
  expect(libraries['licenses.txt']).toMatch(/^# style-mod \S+ \(MIT\)\n\nCopyright/m);
});

it('each package that the console imports is a dependency', () => {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
  const entries = modules.filter((path) => !path.startsWith('shared/'));
  const packages = entries.map((path) => /^(?:@[^/]+\/)?[^/]+/.exec(path.replace(/\.js$/, ''))[0]);
  expect(packages.filter((name) => !(name in dependencies || name in devDependencies))).toEqual([]);
});

it.each([
  ["import { h } from 'preact';", ['preact']],
  ['import {\n  keymap,\n  type ViewUpdate,\n} from "@codemirror/view";', ['@codemirror/view']],
  ["import type { InferOutput } from 'valibot';", []],
  ["import { api } from './api.ts';", []],
  ["export const hint = `Copy it from 'orders'`;", []],
])('the packages that %j imports are %j', (source, names) => {
  expect([...source.matchAll(PACKAGE_IMPORT)].map((match) => match[2])).toEqual(names);
});
