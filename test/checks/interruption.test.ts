import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';

const SCRIPT = `
  const { interruption } = await import(${JSON.stringify(new URL('../../scripts/checks/interruption.ts', import.meta.url).href)});
  const timer = setTimeout(() => console.log('left behind'), 20_000);
  interruption().addEventListener('abort', () => (console.log('interrupted'), clearTimeout(timer)));
  console.error('ready');`;
/** A stand-in for npm's shell, which passes no signal on. */
const SHELL = `require('node:child_process').spawn(process.execPath, ['--input-type=module', '-e', process.argv[1]], { stdio: 'inherit' })`;

test('a script that npm started is interrupted when its shell is killed', async () => {
  const shell = spawn(process.execPath, ['-e', SHELL, SCRIPT], { env: { ...process.env, npm_lifecycle_event: 'check' } });
  const output = text(shell.stdout);
  await once(shell.stderr, 'data');
  shell.kill();
  expect(await output).toBe('interrupted\n');
});
