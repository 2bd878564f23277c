/** `npm run check` runs steps of the checks on the working tree. See USAGE. */
import { execFileSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { SEED } from '../test/seeds.ts';
import { shareCompileCache } from './checks/compile-cache.ts';
import { INTERRUPTED, interruption } from './checks/interruption.ts';
import { appendResult } from './checks/results.ts';
import { type Outcome, runSteps } from './checks/run.ts';
import { STAGES, STEPS, type Step, stepsNamed } from './checks/steps.ts';
import { root } from './repository.ts';

const namesIn = (stage: string) => STEPS.flatMap((step) => (step.stage === stage ? [step.name] : [])).join(' ');
const USAGE = `npm run check                 lint, types and the unit tests: what every change must pass
npm run check -- STEP...      only these steps
npm run check -- --ci         what CI runs after npm test
npm run check -- --ci STEP... these steps without their variants and slow files, as CI runs them

${STAGES.map((stage) => `${stage.padEnd(6)} ${namesIn(stage)}`).join('\n')}`;
const OPTIONS = { ci: { type: 'boolean' }, record: { type: 'string' }, help: { type: 'boolean', short: 'h' } } as const;

function parse(): { steps: readonly Step[]; record: string | undefined } {
  try {
    const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    if (values.ci) process.env['VARIANTS'] = 'off';
    const usual = STEPS.filter(({ name, stage }) => (values.ci ? ['quick', 'ci'].includes(stage) && name !== 'test' : stage === 'quick'));
    return { steps: positionals.length > 0 ? stepsNamed(positionals) : usual, record: values.record };
  } catch (error) {
    console.error(`${(error as Error).message}\nRun npm run check -- --help to see the options.`);
    process.exit(2);
  }
}

const { steps, record } = parse();
const started = performance.now();
const failed: string[] = [];
const report = (outcome: Outcome) => {
  if (!outcome.passed) failed.push(outcome.step);
  // `npm run test:all` passes this option, in a clone that has no uncommitted changes.
  if (record === undefined) return;
  const commit = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: root, encoding: 'utf8' }).trim();
  appendResult(record, { ...outcome, seed: SEED, commit, at: new Date().toISOString() });
};
shareCompileCache();
const signal = interruption();
await runSteps(steps, report, signal);
if (signal.aborted) process.exit(INTERRUPTED);
const seconds = Math.round((performance.now() - started) / 1000);
const seed = process.env['SEED'] === undefined ? '' : `SEED=${SEED} `;
if (failed.length === 0) console.log(`${steps.length} of ${steps.length} steps passed, ${seconds} s`);
else console.error(`\n${failed.length} of ${steps.length} steps failed. To repeat them: ${seed}npm run check -- ${failed.join(' ')}`);
process.exitCode = failed.length === 0 ? 0 : 1;
