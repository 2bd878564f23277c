/** Runs steps, and prints one line for each. A failed step shows its output, and the other steps go on. */
import { spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { getPriority, setPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { root, tool } from '../repository.ts';
import { failureOf } from './process-tree.ts';
import { SLOW_FILES } from './slow-files.ts';
import { filesOf, type Step } from './steps.ts';
import { VARIANT_FILES } from './variant-files.ts';

export interface Outcome {
  readonly step: string;
  readonly passed: boolean;
  readonly seconds: number;
}

const COMMAND_TIMEOUT_MS = 40 * 60_000;
const MAX_SHARING = 2;
const LOW_PRIORITY = 10;
const PACKAGES: Readonly<Record<string, string>> = { biome: '@biomejs/biome', buf: '@bufbuild/buf', tsc: 'typescript', vitest: 'vitest' };

/**
 * Runs the CPU-bound steps in order, and the others in order beside them. Neighbours that can share the machine run two at a time.
 * @param report is called as soon as a step has ended.
 * @param signal ends the running commands. Their steps are not reported.
 */
export async function runSteps(steps: readonly Step[], report: (outcome: Outcome) => void, signal: AbortSignal): Promise<void> {
  const inOrder = async (lane: readonly Step[]) => {
    const running = new Set<Promise<void>>();
    for (const step of lane) {
      while (running.size >= (step.canShare ? MAX_SHARING : 1)) await Promise.race(running);
      if (signal.aborted) break;
      const ended = runStep(step, signal).then((outcome) => {
        running.delete(ended);
        if (outcome !== undefined) report(outcome);
      });
      running.add(ended);
      if (!step.canShare) await ended;
    }
    await Promise.all(running);
  };
  await Promise.all([inOrder(steps.filter((step) => step.isCpuBound)), inOrder(steps.filter((step) => !step.isCpuBound))]);
}

async function runStep(step: Step, signal: AbortSignal): Promise<Outcome | undefined> {
  const started = performance.now();
  const shown: string[] = [];
  let failure = missingTools(step);
  // An interruption also kills the blocking search for a tool, which then looks missing.
  if (failure !== undefined) await pendingSignals();
  for (const command of commandsOf(step)) {
    if (failure !== undefined || signal.aborted) break;
    const { error, output } = await run(command, step.isCpuBound ?? false, signal);
    if (error !== undefined) failure = `${output}\n${command.join(' ')}: ${error}`;
    else shown.push(...output.split('\n').filter((line) => /^ran: |^ +Tests {2}/.test(line) || step.shows?.test(line)));
  }
  if (signal.aborted) return undefined;
  const seconds = Math.round((performance.now() - started) / 1000);
  if (failure !== undefined) console.error(`${failure}\n${step.name}: FAILED after ${seconds} s`);
  else console.log([`${step.name}: ok, ${seconds} s`, ...shown.map((line) => `  ${line.trim()}`)].join('\n'));
  return { step: step.name, passed: failure === undefined, seconds };
}

function missingTools({ needs = [] }: Step): string | undefined {
  const missing = needs.filter(({ isPresent }) => !isPresent());
  return missing.length === 0 ? undefined : missing.map(({ remedy }) => `A tool is missing. ${remedy}`).join('\n');
}

/** Lets Node run its signal handlers. It does so when it polls for I/O, which always happens between two immediates. */
async function pendingSignals(): Promise<void> {
  await setImmediate();
  await setImmediate();
}

function commandsOf(step: Step): string[][] {
  const commands = (step.commands ?? []).map((command) => command.split(' '));
  if (step.tests === undefined) return commands;
  const files = filesOf(step).filter((path) => process.env['VARIANTS'] !== 'off' || !(path in VARIANT_FILES || SLOW_FILES.has(path)));
  // Without a file, vitest would run the whole tier.
  if (files.length === 0) throw new Error(`The step '${step.name}' has no test files.`);
  const serial = step.tests.isSerial ? ['--no-file-parallelism'] : [];
  return [['vitest', 'run', `--project=${step.tests.tier}`, ...serial, ...files], ...commands];
}

async function run(
  [name = '', ...args]: readonly string[],
  isLowPriority: boolean,
  signal: AbortSignal,
): Promise<{ error: string | undefined; output: string }> {
  const [file = '', ...first] = name === 'node' ? [process.execPath] : tool(PACKAGES[name] ?? name, name);
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-step-'));
  // A file, because a pipe would stay open for as long as any process that the command left behind.
  const log = join(directory, 'output');
  const descriptor = openSync(log, 'a');
  try {
    const env = { ...process.env, NO_COLOR: '1' };
    const child = spawn(file, [...first, ...args], { cwd: root, env, stdio: ['ignore', descriptor, descriptor] });
    if (isLowPriority && child.pid !== undefined) setPriority(child.pid, Math.max(getPriority(), LOW_PRIORITY));
    const timeout = AbortSignal.timeout(COMMAND_TIMEOUT_MS);
    const failure = await failureOf(child, AbortSignal.any([signal, timeout]), 'SIGTERM');
    const error = timeout.aborted ? `did not end within ${COMMAND_TIMEOUT_MS / 60_000} minutes` : failure;
    return { error, output: readFileSync(log, 'utf8') };
  } finally {
    closeSync(descriptor);
    rmSync(directory, { recursive: true });
  }
}
