/** Turns the repository folder into the package `flotilla`. prepare.js runs this only in the clone that is made to install a git URL. */
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildFullPackage } from './pack.ts';
import { root } from './repository.ts';

const path = join(root, 'package.json');
const read = () => JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>;

const { optionalDependencies } = read();
const built = await buildFullPackage();
cpSync(built, root, { recursive: true });
// npm has already resolved the dependencies, including Node 26.
writeFileSync(path, JSON.stringify({ ...read(), optionalDependencies, files: readdirSync(built) }, null, 2));
