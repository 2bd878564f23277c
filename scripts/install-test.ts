/**
 * Tests a fresh checkout. It copies the tracked files to an empty directory, runs `npm ci`, and runs the `flotilla` command. With
 * `--container` it does so in a container with the oldest supported Node, whose image `.ci/node-image 20` provides.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { copyTracked } from './tracked.ts';

const OLDEST_NODE_IMAGE = 'node:20-bookworm-slim';
const COMMANDS = [
  'npm ci --no-audit --no-fund',
  'npx flotilla --help',
  'npx flotilla config --set node.id=1',
  // The Node version that `npm test` and the other scripts use.
  'npm exec -c "node --version"',
];
/** Expected in the help, in the printed configuration, and from the Node that `npm ci` installed. */
const EXPECTED = [/flotilla topic create/, /controller\.quorum\.voters/, /^v24\./m];

const directory = mkdtempSync(join(tmpdir(), 'flotilla-install-'));
try {
  copyTracked(directory);
  if (!process.argv.includes('--container')) judge('here', run('sh', ['-c', script()], bareEnvironment()));
  else {
    const mount = ['--volume', `${directory}:/flotilla`, '--workdir', '/flotilla', '--network', 'host'];
    judge(OLDEST_NODE_IMAGE, run('docker', ['run', '--rm', ...mount, OLDEST_NODE_IMAGE, 'sh', '-c', script()], process.env));
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}

function script(): string {
  return COMMANDS.map((command) => `echo '> ${command}' && ${command}`).join(' && ');
}

function run(command: string, args: readonly string[], env: NodeJS.ProcessEnv): { status: number | null; output: string } {
  const { status, stdout, stderr, error } = spawnSync(command, args, { cwd: directory, env, encoding: 'utf8' });
  return { status, output: error?.message ?? `${stdout}${stderr}` };
}

function judge(where: string, { status, output }: { status: number | null; output: string }): void {
  const missing = EXPECTED.filter((pattern) => !pattern.test(output));
  if (status === 0 && missing.length === 0) {
    console.log(`${where}: installs and runs`);
    return;
  }
  console.error(`${output}\n${where}: exit ${status}${missing.length === 0 ? '' : `, and the output lacks ${missing.join(', ')}`}`);
  process.exitCode = 1;
}

/** The environment without npm's settings, and without this checkout's node_modules/.bin (and its Node) on PATH. */
function bareEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !/^(?:npm_|INIT_CWD$|NODE_ENV$)/.test(name));
  const path = (process.env['PATH'] ?? '').split(delimiter).filter((entry) => !entry.includes('node_modules'));
  return { ...Object.fromEntries(kept), PATH: path.join(delimiter) };
}
