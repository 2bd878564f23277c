// Loads every entry point of a package by `import` and by `require`. Both must give the very same classes and functions.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { argv } from 'node:process';

const require = createRequire(import.meta.url);
const name = argv[2];
const subpaths = Object.keys(require(`${name}/package.json`).exports).filter((subpath) => subpath !== './package.json');
for (const subpath of subpaths) {
  const specifier = name + subpath.slice(1);
  const imported = await import(specifier);
  const required = require(specifier);
  assert.deepEqual(Object.keys(imported).sort(), Object.keys(required).sort());
  for (const key of Object.keys(imported)) assert.equal(imported[key], required[key], `${key} of ${specifier}`);
}
assert.equal(require(`${name}/browser`).FlotillaError, require(name).FlotillaError);
console.log(`forms: ${subpaths.length}`);
