/** `npm run test:all` runs every step that is due for the last commit, in a fresh clone, and records the results. See USAGE. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { readResults, type Status, statusOf } from './checks/results.ts';
import { STEPS, type Step, stepsNamed } from './checks/steps.ts';
import { root } from './repository.ts';

const USAGE = `npm run test:all               runs the steps that are due. Stop it at any time; the next run goes on from there
npm run test:all -- STEP...    runs these steps, even if they are not due
npm run test:all -- --status   shows each step's last result, and what is due

It tests the last commit in a clone, so you can go on editing. It exits with 0 only if no step is due.
The results are in .checks.ndjson. Delete that file to start over.`;
const OPTIONS = { status: { type: 'boolean' }, help: { type: 'boolean', short: 'h' } } as const;
const RESULTS = join(root, '.checks.ndjson');

const git = (cwd: string, ...args: string[]) => execFileSync('git', args, { cwd, encoding: 'utf8' }).trim();
const status = () => statusOf(STEPS, readResults(RESULTS), root);
const dueIn = (statuses: readonly Status[]) => statuses.filter(({ due }) => due !== undefined);

function parse(): readonly Step[] {
  try {
    const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    if (values.status) return [];
    return positionals.length > 0 ? stepsNamed(positionals) : dueIn(status()).map(({ step }) => step);
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${USAGE}`);
    process.exit(2);
  }
}

function runInClone(steps: readonly Step[]): void {
  const commit = git(root, 'rev-parse', 'HEAD');
  const uncommitted = git(root, 'status', '--porcelain') === '' ? '' : ', without your uncommitted changes';
  console.log(`Running ${steps.length} of ${STEPS.length} steps on ${commit.slice(0, 8)}${uncommitted}.`);
  const clone = mkdtempSync(join(tmpdir(), 'flotilla-checks-'));
  // Ctrl-C also reaches the steps. This process outlives them, to delete the clone and show what is due.
  process.on('SIGINT', () => {});
  try {
    git(root, 'clone', '--quiet', '--no-checkout', '.', clone);
    git(clone, 'checkout', '--quiet', '--detach', commit);
    // npm is a script on Windows, so it needs a shell.
    const installed = spawnSync('npm ci --no-audit --no-fund', { cwd: clone, shell: true, encoding: 'utf8' });
    const args = ['scripts/check.ts', '--record', RESULTS, ...steps.map(({ name }) => name)];
    if (installed.status === 0) spawnSync(process.execPath, args, { cwd: clone, stdio: 'inherit' });
    else console.error(`${installed.stdout}${installed.stderr}\nnpm ci failed in the clone.`);
  } finally {
    rmSync(clone, { recursive: true, force: true });
  }
}

function lineOf({ step, last, due }: Status): string {
  const run = last === undefined ? '' : `${last.commit.slice(0, 8)}  ${last.at.slice(0, 16)}Z  ${String(last.seconds).padStart(4)} s`;
  return `${step.name.padEnd(20)}${run.padEnd(37)}${due === undefined ? 'passed' : `due: ${due}`}`;
}

const steps = parse();
if (steps.length > 0) runInClone(steps);
const statuses = status();
const due = dueIn(statuses).length;
console.log(`\n${statuses.map(lineOf).join('\n')}\n`);
console.log(due === 0 ? `All ${STEPS.length} steps have passed.` : `${due} of ${STEPS.length} steps are due. Run npm run test:all.`);
process.exitCode = due === 0 ? 0 : 1;
