import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { isAlive } from '../../../src/platform/process/alive.ts';
import { until } from '../../processes.ts';

test('a process is alive until it has ended', () => {
  expect(isAlive(process.pid)).toBe(true);
  expect(isAlive(process.ppid)).toBe(true);
  expect(isAlive(spawnSync(process.execPath, ['--version']).pid)).toBe(false);
});

test.runIf(process.platform === 'linux')('a zombie process counts as dead', async () => {
  // The shell replaces itself with a program that never waits for the shell's child.
  const parent = spawn('sh', ['-c', 'read line <&3 & echo $!; exec sleep 60'], { stdio: ['ignore', 'pipe', 'inherit', 'pipe'] });
  onTestFinished(() => void parent.kill());
  const [said] = await once(parent.stdout!, 'data');
  const child = Number(said);
  expect(isAlive(child)).toBe(true);
  await until(() => readFileSync(`/proc/${parent.pid}/comm`, 'utf8') === 'sleep\n');
  parent.stdio[3]!.destroy();
  await until(() => /\) Z /.test(readFileSync(`/proc/${child}/stat`, 'utf8')));
  expect(isAlive(child)).toBe(false);
});
