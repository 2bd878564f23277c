/**
 * One vitest run over mutations, with its input and output. Results are written line by line, so none is lost if a mutation ends the
 * process.
 */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tool } from '../../../scripts/repository.ts';

/** A test's duration, and how often it reached each mutation. */
export interface Reach {
  readonly ms: number;
  readonly hits: Readonly<Record<string, number>>;
}

export interface Round {
  /**
   * - `reach` runs without mutations, to find out which tests reach which mutations.
   * - `hunt` runs each test with each mutation that it reaches.
   * - `alone` activates one mutation from the start of the process.
   */
  readonly kind: 'reach' | 'hunt' | 'alone';
  readonly tests: Readonly<Record<string, Reach>>;
  /** Test files, relative to the repository root. */
  readonly files: readonly string[];
  readonly mutation?: { readonly id: string; readonly file: string };
  /** The file that the result lines are written to. */
  readonly results: string;
}

/** A test is about to run with a mutation. */
export interface Try {
  readonly tries: string;
  readonly test: string;
}

export type Line =
  | ({ readonly test: string } & Reach)
  | { readonly loaded: readonly string[] }
  | Try
  /** The attempt has ended, with any result. */
  | { readonly done: string }
  | { readonly noticed: string; readonly test: string; readonly how: string }
  | { readonly doubtful: string };

interface Named {
  readonly name: string;
  readonly suite?: Named | undefined;
  readonly file?: { readonly name: string };
}

/** The test's file relative to the repository root, followed by the names of its suites and its own name. */
export function nameOf(test: Named): string {
  const names = [test.name];
  for (let { suite } = test; suite !== undefined; suite = suite.suite) names.unshift(suite.name);
  return [test.file?.name ?? '', ...names].join(' > ');
}

export const fileOf = (test: string) => test.slice(0, test.indexOf(' > '));

/** After this long without output, a mutation is assumed to have hung or ended the process. */
const SILENT_MS = { reach: 300_000, hunt: 60_000, alone: 60_000 };

export interface Ended {
  readonly lines: readonly Line[];
  /** All tests passed. */
  readonly passed: boolean;
  readonly output: string;
}

/**
 * Runs the round's test files in `tree`.
 * @param stop ends the run early. The results written until then still count.
 */
export async function run(tree: string, round: Omit<Round, 'results'>, stop: AbortSignal): Promise<Ended> {
  const results = join(tree, 'results.ndjson');
  const told = join(tree, 'round.json');
  rmSync(results, { force: true });
  writeFileSync(told, JSON.stringify({ ...round, results }));
  const [node = '', ...vitest] = tool('vitest', 'vitest');
  // For a single mutation, run only the test files that import the mutated file.
  const chosen = round.mutation === undefined ? ['run'] : ['related', '--run', '--bail=1', round.mutation.file];
  const args = [...vitest, ...chosen, '--config', 'test/mutants/generated/vitest.config.ts'];
  const { status, output } = await watched(node, args, { cwd: tree, told, results, silentMs: SILENT_MS[round.kind], stop });
  const text = existsSync(results) ? readFileSync(results, 'utf8') : '';
  const lines = text.slice(0, text.lastIndexOf('\n') + 1).split('\n');
  return { lines: lines.filter((line) => line !== '').map((line) => JSON.parse(line) as Line), passed: status === 0, output };
}

interface Watch {
  readonly cwd: string;
  readonly told: string;
  readonly results: string;
  readonly silentMs: number;
  readonly stop: AbortSignal;
}

function watched(file: string, args: readonly string[], watch: Watch): Promise<{ status: number | null; output: string }> {
  return new Promise((resolve, reject) => {
    const env = { ...process.env, MUTATIONS_ROUND: watch.told };
    const child = spawn(file, args, { cwd: watch.cwd, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    let heardMs = Date.now();
    const take = (chunk: Buffer) => {
      heardMs = Date.now();
      output = (output + chunk.toString()).slice(-(1 << 16));
    };
    child.stdout.on('data', take);
    child.stderr.on('data', take);
    const end = () => {
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
    };
    const timer = setInterval(() => {
      const saidMs = existsSync(watch.results) ? statSync(watch.results).mtimeMs : 0;
      if (Date.now() - Math.max(heardMs, saidMs) > watch.silentMs) end();
    }, 1000);
    if (watch.stop.aborted) end();
    watch.stop.addEventListener('abort', end, { once: true });
    child.on('error', reject);
    child.on('close', (status) => {
      clearInterval(timer);
      watch.stop.removeEventListener('abort', end);
      resolve({ status, output });
    });
  });
}
