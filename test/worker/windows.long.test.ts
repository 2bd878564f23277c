/** Runs `flotilla dev` with mocks of what differs on Windows. This does not show that it works on a real one. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { freePorts, TemporaryDirectory, until } from '../processes.ts';

/** Every signal kills. */
const MOCK_WINDOWS = `
  const { prototype } = require('node:child_process').ChildProcess;
  const { kill } = prototype;
  prototype.kill = function () { return kill.call(this, 'SIGKILL'); };`;

/** The command must first load this system's libraries, so the system's name changes only at Ctrl-C. */
const MOCK_LAUNCHER = `process.on('SIGINT', () => Object.defineProperty(process, 'platform', { value: 'win32' }));`;

test('Ctrl-C stops the brokers and the worker cleanly', async () => {
  using directory = new TemporaryDirectory();
  writeFileSync(directory.join('windows.cjs'), MOCK_WINDOWS);
  writeFileSync(directory.join('launcher.cjs'), MOCK_LAUNCHER);
  const port = await freePorts(10);
  const args = ['dev', '--brokers=1', `--port=${port}`, '--data=data', '--set=broker.processes=2'];
  const launcher = spawn(process.execPath, ['--require=./launcher.cjs', join(root, 'bin/flotilla.js'), ...args], {
    cwd: directory.path,
    env: { ...process.env, NODE_OPTIONS: `--require=${directory.join('windows.cjs')}` },
    detached: true,
  });
  onTestFinished(() => void launcher.kill('SIGKILL'));
  let output = '';
  for (const stream of [launcher.stdout, launcher.stderr]) stream.on('data', (text) => (output += text));
  await until(() => /^ready /m.test(output) || launcher.exitCode !== null);
  expect(output).toMatch(/^ready /m);
  await until(async () => (await fetch(`http://127.0.0.1:${port}/connector-plugins`)).ok);

  // A console sends Ctrl-C to all of its processes.
  process.kill(-launcher.pid!, 'SIGINT');
  expect(await once(launcher, 'close')).toEqual([0, null]);
  const brokers = readFileSync(directory.join('data/broker-1.log'), 'utf8');
  expect(brokers.match(/"broker\.stopped"/g)).toHaveLength(2);
  expect(readFileSync(directory.join('data/worker.log'), 'utf8')).toContain('"worker.stopped"');
});
