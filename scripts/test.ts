/**
 * `npm test` runs the unit tests that have no step of their own, and meanwhile kills a leader among three real brokers under load. It ends
 * with what it left out.
 * `npm test -- PATH` runs the tests under that path instead, whatever their tier. All arguments are passed to vitest.
 */
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { freePorts } from '../test/processes.ts';
import { shareCompileCache } from './checks/compile-cache.ts';
import { stepOf } from './checks/steps.ts';
import { type Tier, testFiles, tierOf } from './checks/tiers.ts';
import { root, tool } from './repository.ts';

interface Report {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly testResults: readonly { readonly name: string; readonly startTime: number; readonly endTime: number }[];
}

/** A slower unit file is named, but does not fail the run: the machine may be busy. */
const SLOW_FILE_MS = 5_000;

const run = ([file = '', ...args]: readonly string[]) => spawnSync(file, args, { cwd: root, stdio: 'inherit' }).status ?? 1;
const vitest = (...args: string[]) => run([...tool('vitest', 'vitest'), 'run', ...args]);

/** Returns the unit tests that have no step, by their top folders. A list of their files would be too long for Windows. */
function ownPaths(): Set<string> {
  const files = testFiles().filter((path) => stepOf(path) === undefined);
  return new Set(files.map((path) => path.replace(/^([^/]+\/[^/]+\/).*/, '$1')));
}

function runUnitTests(): { status: number; report: Report } {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-test-'));
  const file = join(directory, 'report.json');
  try {
    const reporters = ['--reporter=dot', '--silent=passed-only', '--reporter=json', `--outputFile.json=${file}`];
    const status = vitest('--project=unit', ...reporters, ...ownPaths());
    return { status, report: JSON.parse(readFileSync(file, 'utf8')) as Report };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** The proof mostly waits, so it runs beside the unit tests. Its few lines follow theirs. */
function startFailover(port: number): Promise<{ hasPassed: boolean; output: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, ['src/cli/demo/proof.ts', String(port)], { cwd: root }, (error, out, err) => {
      resolve({ hasPassed: error === null, output: out + err });
    });
  });
}

/** vitest ignores a path that matches nothing if another one matches. */
function runChosen(args: readonly string[]): number {
  const files = testFiles();
  const paths = args.flatMap((arg) => /^(?:\.\/)?((?:test|examples)\/[^:]*)/.exec(arg.replaceAll('\\', '/'))?.[1] ?? []);
  const unknown = paths.find((path) => !files.some((file) => file.startsWith(path)));
  if (unknown === undefined) return vitest(...args);
  console.error(`There is no test file under ${unknown}.`);
  return 2;
}

shareCompileCache();
if (process.argv.length > 2) process.exit(runChosen(process.argv.slice(2)));

const failover = startFailover(await freePorts(3));
const { status, report } = runUnitTests();
const { hasPassed, output } = await failover;

console.log(output);
for (const { name, startTime, endTime } of report.testResults.filter((file) => file.endTime - file.startTime > SLOW_FILE_MS))
  console.log(`slow: ${relative(root, name)} took ${Math.round((endTime - startTime) / 1000)} s. Make it cheaper, or change its tier.`);
const leftOut = testFiles().filter((path) => stepOf(path) !== undefined);
const count = (tier: Tier) => leftOut.filter((path) => tierOf(path) === tier).length;
console.log(`left out: ${count('unit')} files of unit tests, for the features and the repository's tools. Run npm run check.`);
console.log(
  `left out: ${count('sim')} files of simulations, ${count('e2e')} with real processes, and ${count('long')} long ones. Run npm run test:all.`,
);
console.log(`three real brokers with a leader killed: ${hasPassed ? 'passed' : 'FAILED'}`);
const skipped = report.numPendingTests === 0 ? '' : `, ${report.numPendingTests} skipped`;
console.log(`${report.numPassedTests} passed, ${report.numFailedTests} failed${skipped}`);
process.exitCode = status === 0 && hasPassed ? 0 : 1;
