/** Makes the folder of the repository the package `flotilla`. prepare.js runs it in the clone from which npm installs a git URL, and nowhere else. */
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildWhole } from './pack.ts';
import { root } from './steps.ts';

const path = join(root, 'package.json');
const read = () => JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>;

const { optionalDependencies } = read();
const built = await buildWhole();
cpSync(built, root, { recursive: true });
// npm has resolved the dependencies already, Node 24 among them.
writeFileSync(path, JSON.stringify({ ...read(), optionalDependencies, files: readdirSync(built) }, null, 2));
