import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { failureOf } from '../../scripts/checks/process-tree.ts';

test('an interruption with SIGKILL ends a child that ignores SIGTERM', async () => {
  const child = spawn(process.execPath, ['-e', "process.on('SIGTERM', Date); setInterval(Date, 1000); console.log('ready')"]);
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  const interruption = new AbortController();
  const failure = failureOf(child, interruption.signal, 'SIGKILL');
  interruption.abort();
  expect(await failure).toBe('SIGKILL');
});
