/** Runs many seeds in several processes. */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { usageOf } from '../dev-cluster.ts';
import { heapFlags } from '../heap-flags.ts';
import { setCpuTimeout } from './cpu-timeout.ts';
import { failed, type SeedOrder, type SeedReport } from './seed-report.ts';

const WORKER = fileURLToPath(new URL('worker.ts', import.meta.url));
const FLAGS = heapFlags(3000);
/** A seed takes this much CPU time only if it is stuck in a loop. */
const SEED_TIMEOUT_MS = 300_000;
/** A world ends with work in progress, which might keep it in memory. A process is therefore replaced long before its heap is full. */
const SEEDS_PER_PROCESS = 100;

export interface SeedsOptions {
  /** Returns the seed of each run, counted from 0. */
  readonly seedAt: (index: number) => number;
  readonly count: number;
  readonly jobs: number;
  readonly order: Omit<SeedOrder, 'seed'>;
  /** Called before each seed. */
  readonly goOn: () => boolean;
  /** Each seed's report, in the order of the seeds. */
  readonly report: (report: SeedReport) => void;
}

/** Runs `count` seeds. Resolves when all started seeds have finished and were reported, without gaps. */
export async function runSeeds({ seedAt, count, jobs, order, goOn: proceed, report }: SeedsOptions): Promise<void> {
  let next = 0;
  let reported = 0;
  const waiting = new Map<number, SeedReport>();
  const finished = (index: number, result: SeedReport) => {
    waiting.set(index, result);
    for (let ready = waiting.get(reported); ready !== undefined; ready = waiting.get(reported)) {
      waiting.delete(reported++);
      report(ready);
    }
  };
  const work = async () => {
    const worker = new Worker();
    while (next < count && proceed()) {
      const index = next++;
      finished(index, await worker.run({ ...order, seed: seedAt(index) }));
    }
    worker.end();
  };
  await Promise.all(Array.from({ length: Math.max(1, Math.min(jobs, count)) }, work));
}

/** A process that runs one seed at a time. It is replaced if it exits during a seed, and after {@link SEEDS_PER_PROCESS}. */
class Worker {
  #child: ChildProcess | undefined;
  #seeds = 0;

  run(order: SeedOrder): Promise<SeedReport> {
    if (this.#seeds++ % SEEDS_PER_PROCESS === 0) this.end();
    this.#child ??= fork(WORKER, { execArgv: FLAGS, stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    const child = this.#child;
    return new Promise((resolve) => {
      const settle = (report: SeedReport) => {
        cancelTimeout();
        child.removeAllListeners();
        resolve(report);
      };
      const gone = (why: string) => {
        this.end();
        settle(failed(order.seed, `seed ${order.seed}: ${why}`));
      };
      const cpuMs = () => (usageOf(child.pid ?? 0)?.cpuSeconds ?? 0) * 1000;
      const cancelTimeout = setCpuTimeout(() => gone(`no end after ${SEED_TIMEOUT_MS / 1000} s`), SEED_TIMEOUT_MS, cpuMs);
      child.once('message', (report) => settle(report as SeedReport));
      child.once('exit', (code, signal) => gone(`the process ended with ${signal ?? code}`));
      child.send(order);
    });
  }

  end(): void {
    this.#child?.removeAllListeners();
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
  }
}
