/** Turns the repository folder into the package `flotilla`. prepare.js runs this only in the clone that is made to install a git URL. */
import { mkdtempSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { buildFullPackage } from './pack.ts';
import { root } from './repository.ts';

const built = await buildFullPackage();
const kept = new Set(['.git', 'dist', 'node_modules']);
// Move the sources into node_modules, which npm never packs. A list of `files` would take it much longer to apply.
const sources = mkdtempSync(join(root, 'node_modules/.sources-'));
for (const name of readdirSync(root)) if (!kept.has(name)) renameSync(join(root, name), join(sources, name));
for (const name of readdirSync(built)) renameSync(join(built, name), join(root, name));
