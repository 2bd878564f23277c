/** Tests the files in bin/, with a stub of the command line and a mock of Node's version. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { TemporaryDirectory } from '../processes.ts';
import { asNode } from './old-node.ts';

const { engines, scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const needed = engines.node.replace('>=', '');
const [major, minor] = needed.split('.').map(Number);

const directory = new TemporaryDirectory();
afterAll(() => directory[Symbol.dispose]());

/** Copies bin/ to `place`, with a stub at the path `main`. Returns the path of the copied command. */
function copy(place: string, main: string): string {
  const path = directory.join(place, main);
  mkdirSync(dirname(path), { recursive: true });
  cpSync(join(root, 'bin'), directory.join(place, 'bin'), { recursive: true });
  writeFileSync(directory.join(place, 'package.json'), '{ "type": "module" }');
  writeFileSync(path, `export const run = (argv) => console.log('runs', ...argv);`);
  return directory.join(place, 'bin/flotilla.js');
}

const execute = (...args: string[]) => spawnSync(process.execPath, args, { encoding: 'utf8' });

function refusalOf(version: string) {
  return { status: 1, stdout: '', stderr: `Flotilla needs Node ${needed} or newer, and this is Node ${version} (${process.execPath}).\n` };
}

test.each([
  ['package', 'cli/main.js', `${needed}.0`],
  ['clone', 'src/cli/main.ts', `${major + 1}.0.0`],
])('the command of a %s runs %s on Node %s', (place, main, version) => {
  expect(execute(asNode(version), copy(place, main), 'dev')).toMatchObject({ status: 0, stdout: 'runs dev\n' });
});

test.each([`${major}.${minor - 1}.9`, `${major - 2}.${minor + 1}.0`])('the command refuses Node %s in one sentence', (version) => {
  expect(execute(asNode(version), join(root, 'bin/flotilla.js'), '--help')).toMatchObject(refusalOf(version));
});

test.each(['prepare', 'start', 'test'])("npm's script %s refuses an older Node in one sentence", (name) => {
  const env = { PATH: dirname(process.execPath), NODE_OPTIONS: asNode('24.0.0') };
  expect(spawnSync(scripts[name], { cwd: root, env, shell: true, encoding: 'utf8' })).toMatchObject(refusalOf('24.0.0'));
});

test('sources below node_modules, which Node does not run, say how to install them', () => {
  const { status, stderr } = execute(copy('node_modules/flotilla', 'src/cli/main.ts'));
  expect(status).toBe(1);
  expect(stderr).toMatch(/^This copy of flotilla has only TypeScript sources, .* Install it .*\n$/);
});
