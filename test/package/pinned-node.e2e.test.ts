/** Tests the installation where the pinned Node does not run, as on Alpine. Shell scripts are mocks of that Node. */
import { spawnSync } from 'node:child_process';
import { cpSync, lstatSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { TemporaryDirectory } from '../processes.ts';

const NODE_20 = [
  '--no-experimental-strip-types',
  `--import=data:text/javascript,Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '20.0.0' } })`,
];
const FROM_GIT = { _PACOTE_NO_PREPARE_: 'git' };

function cloneWith(pinnedNode: string) {
  const directory = new TemporaryDirectory();
  onTestFinished(() => directory[Symbol.dispose]());
  const write = (path: string, text: string) => {
    mkdirSync(dirname(directory.join(path)), { recursive: true });
    writeFileSync(directory.join(path), text, { mode: 0o755 });
  };
  for (const path of ['bin', 'package.json', 'scripts/prepare.js']) cpSync(join(root, path), directory.join(path), { recursive: true });
  const home = `node_modules/node-${process.platform}-${process.arch}`;
  write(`${home}/package.json`, '{}');
  write(`${home}/bin/node`, pinnedNode);
  write('scripts/installable.ts', "console.log('built');");
  write('src/cli/main.ts', '');
  const link = directory.join('node_modules/.bin/node');
  mkdirSync(dirname(link));
  symlinkSync(directory.join(home, 'bin/node'), link);
  return {
    hasLink: () => lstatSync(link, { throwIfNoEntry: false }) !== undefined,
    node: (args: readonly string[], env = {}) =>
      spawnSync(process.execPath, args, { cwd: directory.path, env: { ...process.env, ...env }, encoding: 'utf8' }),
  };
}

describe.each([
  ['has no loader', '#!/no-such-folder/ld-linux.so.2\n', 'ENOENT'],
  ['does not link', '#!/bin/sh\necho "fcntl64: symbol not found" >&2\nexit 127\n', 'fcntl64: symbol not found'],
])('if the pinned Node %s', (_, program, cause) => {
  const reason = `does not run here (${cause}).`;

  test("npm ci succeeds, and leaves npm's scripts to the system's Node", () => {
    const clone = cloneWith(program);
    expect(clone.node(['scripts/prepare.js'])).toMatchObject({ status: 0, stdout: '', stderr: expect.stringContaining(reason) });
    expect(clone.hasLink()).toBe(false);
  });

  test("an install from git builds on the system's Node, or says that it is too old", () => {
    const clone = cloneWith(program);
    expect(clone.node(['scripts/prepare.js'], FROM_GIT)).toMatchObject({ status: 0, stdout: 'built\n' });
    const { status, stdout, stderr } = clone.node([...NODE_20, 'scripts/prepare.js'], FROM_GIT);
    expect([status, stdout]).toEqual([1, '']);
    expect(stderr).toContain(reason);
    expect(stderr).toContain('need Node 26 or newer, and this is Node 20.0.0');
  });

  test('the command on an old Node says so in one line', () => {
    const { status, stderr } = cloneWith(program).node([...NODE_20, 'bin/flotilla.js']);
    expect(status).toBe(1);
    expect(stderr).toMatch(/^flotilla needs Node 26 or newer, and this is Node 20.*\n$/);
    expect(stderr).toContain(reason);
  });
});

test('the lock file keeps npm from installing the pinned Node on musl', () => {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const advice = 'The packages do not declare it. After a change of their version, add "libc": ["glibc"] to their entries again.';
  for (const arch of ['x64', 'arm64']) expect(packages[`node_modules/node-linux-${arch}`].libc, advice).toEqual(['glibc']);
});
