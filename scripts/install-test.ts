/** Tests a fresh checkout. It copies the tracked files to an empty directory, runs `npm ci`, and runs the `flotilla` command. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { copyTracked } from './tracked.ts';

const COMMANDS = ['npm ci --no-audit --no-fund', 'npx flotilla --help', 'npx flotilla config --set node.id=1'];
/** Expected in the help and in the printed configuration. */
const EXPECTED = ['flotilla topic create', 'controller.quorum.voters'];

const directory = mkdtempSync(join(tmpdir(), 'flotilla-install-'));
try {
  copyTracked(directory);
  const script = COMMANDS.map((command) => `echo '> ${command}' && ${command}`).join(' && ');
  const { status, stdout, stderr, error } = spawnSync('sh', ['-c', script], { cwd: directory, env: bareEnvironment(), encoding: 'utf8' });
  const output = error?.message ?? `${stdout}${stderr}`;
  const missing = EXPECTED.filter((text) => !output.includes(text));
  if (status !== 0 || missing.length > 0) {
    console.error(`${output}\nexit ${status}${missing.length === 0 ? '' : `, and the output lacks ${JSON.stringify(missing)}`}`);
    process.exitCode = 1;
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}

/** The environment without npm's settings, and without this checkout's node_modules/.bin on PATH. */
function bareEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !/^(?:npm_|INIT_CWD$|NODE_ENV$|NODE_COMPILE_CACHE$)/.test(name));
  const path = (process.env['PATH'] ?? '').split(delimiter).filter((entry) => !entry.includes('node_modules'));
  return { ...Object.fromEntries(kept), PATH: path.join(delimiter) };
}
