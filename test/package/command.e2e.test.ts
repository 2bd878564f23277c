/**
 * Tests bin/flotilla.js on a Node that is too old for the sources. This file fakes the version. `scripts/package-test.ts` uses real old
 * Nodes.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { isAlive } from '../../src/platform/process/alive.ts';
import { freePorts, TemporaryDirectory, until } from '../processes.ts';

const COMMAND = join(root, 'bin/flotilla.js');
const old = `data:text/javascript,Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '20.0.0' } })`;
const hasPinnedNode = existsSync(join(root, `node_modules/node-${process.platform}-${process.arch}`));

let directory: TemporaryDirectory;
const started: ChildProcess[] = [];
beforeEach(() => {
  directory = new TemporaryDirectory();
});
afterEach(() => {
  for (const child of started.splice(0)) child.kill('SIGKILL');
  directory[Symbol.dispose]();
});

/** Copies bin/ to `place`, with a stub at the path `main`. Returns the path of the copied command. */
function copy(place: string, main: string): string {
  const path = directory.join(place, main);
  mkdirSync(dirname(path), { recursive: true });
  cpSync(dirname(COMMAND), directory.join(place, 'bin'), { recursive: true });
  writeFileSync(directory.join(place, 'package.json'), '{ "type": "module" }');
  writeFileSync(path, `export const run = (argv) => console.log('runs', ...argv);`);
  return directory.join(place, 'bin/flotilla.js');
}

const execute = (...args: string[]) => spawnSync(process.execPath, args, { encoding: 'utf8' });

test.each([
  ['cli/main.js', 22],
  ['src/cli/main.ts', 26],
])('%s needs Node %i, and one sentence says so', (main, needed) => {
  const command = copy('copy', main);
  expect(execute(command, 'dev')).toMatchObject({ status: 0, stdout: 'runs dev\n' });
  const stderr = `flotilla needs Node ${needed} or newer, and this is Node 20.0.0 (${process.execPath}).\n`;
  expect(execute('--import', old, command)).toMatchObject({ status: 1, stdout: '', stderr });
});

test('sources below node_modules, which Node does not run, say how to install them', () => {
  const { status, stderr } = execute(copy('node_modules/flotilla', 'src/cli/main.ts'));
  expect(status).toBe(1);
  expect(stderr).toMatch(/^This copy of flotilla has only TypeScript sources, .* Install it .*\n$/);
});

function start(...args: string[]): ChildProcess {
  const child = spawn(process.execPath, ['--import', old, COMMAND, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  started.push(child);
  return child;
}

/** Reads the child's log until it matches the pattern. */
async function logged(child: ChildProcess, pattern: RegExp): Promise<RegExpExecArray> {
  let log = '';
  for await (const chunk of child.stderr!.iterator({ destroyOnReturn: false })) {
    log += chunk;
    const match = pattern.exec(log);
    if (match !== null) return match;
  }
  throw new Error(`the log ended without ${pattern}: ${log}`);
}

test.runIf(hasPinnedNode)('the Node that it starts ends with it, and all brokers do', async () => {
  const child = start('dev', '--brokers', '1', '--port', String(await freePorts(1)), '--data', directory.path);
  await once(child.stdout!, 'data');
  const broker = Number(readFileSync(directory.join('broker-1.pid'), 'utf8'));
  child.kill('SIGKILL');
  await until(() => !isAlive(broker));
  expect(readFileSync(directory.join('broker-1.log'), 'utf8')).toContain('"broker.stopped"');
});

test.runIf(hasPinnedNode)('a broker that loses it stops cleanly', async () => {
  const settings = ['node.id=1', `log.dirs=${directory.path}`, `listeners=PLAINTEXT://127.0.0.1:${await freePorts(1)}`];
  const child = start('start', ...settings.flatMap((each) => ['--set', each]));
  const [, pid] = await logged(child, /"pid":(\d+).*"broker.ready"/);
  child.kill('SIGKILL');
  await logged(child, /"broker.stopped"/);
  await until(() => !isAlive(Number(pid)));
});

test.runIf(hasPinnedNode)('its exit code is that of the command', () => {
  expect(execute('--import', old, COMMAND, 'topic', 'make')).toMatchObject({ status: 2, stderr: expect.stringContaining('make') });
});
