/**
 * The results that let `npm run test:all` resume. The file has one JSON object per line, oldest first:
 * `{"step":"lint","passed":true,"seconds":9,"commit":"<40 hex digits>","at":"<ISO 8601>"}`.
 */
import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import * as v from 'valibot';
import type { Outcome } from './run.ts';
import { dependsOn, type Step } from './steps.ts';

export interface Result extends Outcome {
  readonly commit: string;
  readonly at: string;
}

const RESULT = v.object({
  step: v.string(),
  passed: v.boolean(),
  seconds: v.number(),
  commit: v.pipe(v.string(), v.hexadecimal()),
  at: v.string(),
});

export interface Status {
  readonly step: Step;
  readonly last: Result | undefined;
  /** Why the step must run, or undefined if its last result still holds. */
  readonly due: string | undefined;
}

export function appendResult(file: string, result: Result): void {
  // The leading newline ends a line that a crash cut short.
  appendFileSync(file, `\n${JSON.stringify(result)}`);
}

/** Ignores damaged lines. Their steps are due again, unless an earlier result still holds. */
export function readResults(file: string): Result[] {
  if (!existsSync(file)) return [];
  return readFileSync(file, 'utf8')
    .split('\n')
    .flatMap((line) => {
      try {
        return [v.parse(RESULT, JSON.parse(line))];
      } catch {
        return [];
      }
    });
}

/** Returns each step's status at the commit that is checked out in `repository`. */
export function statusOf(steps: readonly Step[], results: readonly Result[], repository: string): Status[] {
  return steps.map((step) => {
    const last = results.findLast((result) => result.step === step.name);
    return { step, last, due: whyDue(step, last, repository) };
  });
}

function whyDue(step: Step, last: Result | undefined, repository: string): string | undefined {
  if (last === undefined) return 'it has not run';
  if (!last.passed) return 'it failed';
  const args = ['diff', '--name-only', '--no-renames', '-z', last.commit, 'HEAD', '--'];
  const { status, stdout } = spawnSync('git', args, { cwd: repository, encoding: 'utf8' });
  if (status !== 0) return 'its commit is gone';
  const [first, ...more] = stdout.split('\0').filter((path) => path !== '' && dependsOn(step, path));
  return first === undefined ? undefined : `${first}${more.length === 0 ? '' : ` and ${more.length} more`} changed`;
}
