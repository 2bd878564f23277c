/** Reports how long each nemesis and each pair has run against the current code, and starts runs that fill the gaps in the ledger. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { byWorkload, leastCovered, totalsOf, validRuns } from './ledger.ts';
import { capabilitiesWith, EXCLUDED, possibleFaults, possiblePairs } from './pairs.ts';
import { argumentsOf } from './run.ts';

/** The coverage goals, and how much one run covers. */
const GOALS = {
  alone: { of: possibleFaults, seconds: 300, atATime: 1 },
  pairs: { of: possiblePairs, seconds: 20, atATime: 18 },
} as const;

const SECURE_EVERY = 4;

export type Goal = keyof typeof GOALS;

export function isGoal(name: string): name is Goal {
  return name in GOALS;
}

export interface CoverOptions {
  readonly workload: string;
  /** No run starts after this many seconds. */
  readonly seconds: number;
  readonly seed: number;
  readonly brokers: number;
  readonly set: readonly string[];
  /** Makes all runs secure. By default, only every {@link SECURE_EVERY}th seed is. */
  readonly secure: boolean;
  readonly trace: string;
  /** See WorkloadContext for `burst` and `restMs`. */
  readonly burst: number | undefined;
  readonly restMs: number | undefined;
  /** The number of concurrent clusters. Each uses about half a core. */
  readonly clusters: number;
}

/** Runs the faults that are least covered for the workload, each run in its own process and cluster. Returns true if all were valid. */
export async function cover(goal: Goal, options: CoverOptions): Promise<boolean> {
  const { of, seconds, atATime } = GOALS[goal];
  const { trace, clusters } = options;
  const names = of(capabilitiesWith(options.brokers));
  const invalid: string[] = [];
  const inFlight = new Set<string>();
  const deadline = performance.now() + options.seconds * 1000;
  let next = options.seed;
  const oneByOne = async (cluster: number) => {
    while (performance.now() < deadline) {
      const free = names.filter((name) => !inFlight.has(name));
      const taken = leastCovered(free, atATime, byWorkload(validRuns()).get(options.workload) ?? []);
      for (const name of taken) inFlight.add(name);
      const seed = next++;
      const secure = options.secure || seed % SECURE_EVERY === 0;
      const again = argumentsOf({ ...options, nemesis: taken.join(), seconds, seed, secure });
      if (!(await succeeds([...again, '--trace', trace, '--ledger'], clusters === 1 ? '' : `${cluster} | `))) invalid.push(again.join(' '));
      for (const name of taken) inFlight.delete(name);
    }
  };
  await Promise.all(Array.from({ length: Math.min(clusters, names.length) }, (_, at) => oneByOne(at + 1)));
  printLedger(options.brokers);
  for (const each of invalid) console.log(`INVALID: ${each}`);
  return invalid.length === 0;
}

/** Executes one run and prefixes its output. */
async function succeeds(args: readonly string[], prefix: string): Promise<boolean> {
  const child = spawn(process.execPath, [join(import.meta.dirname, 'main.ts'), ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  for await (const line of createInterface({ input: child.stdout })) console.log(`${prefix}${line}`);
  return (await ended) === 0;
}

export function printLedger(brokers: number): void {
  const runs = validRuns();
  const totals = totalsOf(runs);
  const minutes = runs.reduce((sum, { seconds }) => sum + seconds / 60, 0);
  const acknowledged = runs.reduce((sum, run) => sum + run.acknowledged, 0);
  console.log(`${runs.length} valid runs of this code, ${minutes.toFixed(0)} minutes, ${acknowledged} records acknowledged and checked`);
  const means = capabilitiesWith(brokers);
  for (const [goal, { of, seconds }] of Object.entries(GOALS)) {
    const names = of(means);
    const covered = names.filter((name) => (totals.get(name)?.seconds ?? 0) >= seconds);
    console.log(`${goal}: ${covered.length} of ${names.length} covered, each for ${seconds} s or more`);
  }
  const all = possibleFaults(means);
  for (const [workload, own] of byWorkload(runs)) {
    const met = [...totalsOf(own).keys()].flatMap((name) => name.split(/[+,]/));
    console.log(`${workload}: ${own.length} runs, with ${all.filter((name) => met.includes(name)).length} of ${all.length} nemeses`);
  }
  for (const { pair, why } of EXCLUDED) console.log(`  never together: ${pair.join(' and ')} (${why})`);
  for (const [name, amount] of [...totals].sort())
    console.log(`${amount.seconds.toFixed(0).padStart(6)} s ${String(amount.acknowledged).padStart(9)} records  ${name}`);
}
