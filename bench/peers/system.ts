/** The figures that are measured for every system, and the code that runs the other systems' scripts. */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { usageOf } from '../../test/dev-cluster.ts';
import { sum } from '../figures.ts';

export const PARTS = ['ready', 'produce', 'latency', 'consume', 'gap'] as const;
export type Part = (typeof PARTS)[number];

export const RECORD_BYTES = 1024;
export const PARTITIONS = 3;
/** The steady load under which the longest time without an acknowledgement is measured. */
export const GAP_RECORDS_PER_SECOND = 200;

/** How long brokers keep the files of a deleted topic. With their default of a minute, a warm-up would hold many GB. */
export const DELETE_DELAY_MS = 100;
/** Time for the brokers to delete a topic's files, so that this work does not count towards the next measurement. */
const CLEAN_UP_MS = 1000;
const STOP_WITHIN_MS = 15_000;

/** The figures of one round. A figure is undefined if it was not measured or does not apply. */
export interface Result {
  readonly readyMs?: number | undefined;
  readonly produceMBs?: number | undefined;
  /** The total of the three brokers during the produce measurement. */
  readonly cpuSecondsPerGB?: number | undefined;
  readonly residentMB?: number | undefined;
  readonly p50Ms?: number | undefined;
  readonly p99Ms?: number | undefined;
  readonly consumeMBs?: number | undefined;
  readonly gapMs?: number | undefined;
}

export interface Plan {
  readonly parts: ReadonlySet<Part>;
  /** The number of records to produce and to consume. */
  readonly records: number;
  /** The number of records whose latency is measured. */
  readonly latencyRecords: number;
}

/** A running cluster and its client. Both serve the warm-up and all rounds. */
export interface System {
  readonly readyMs: number;
  round(plan: Plan): Promise<Result>;
  /** Kills a leader, and returns the longest time without an acknowledgement. No round may follow. */
  gapMs(): Promise<number>;
}

export interface Topics {
  createTopic(topic: string): Promise<unknown>;
  deleteTopic(topic: string): Promise<unknown>;
}

/** What a round needs from a client. `pids` are the brokers'. */
export interface Workload {
  readonly pids: readonly number[];
  readonly topics: Topics;
  produceMBs(topic: string, records: number): Promise<number>;
  consumeMBs(topic: string, records: number): Promise<number>;
  latency(topic: string, records: number): Promise<{ readonly p50Ms: number; readonly p99Ms: number }>;
}

let topicCount = 0;

/** Runs `measure` on a new topic and then deletes the topic, so that the disk holds the data of only one measurement. */
export async function withTopic<T>(topics: Topics, measure: (topic: string) => Promise<T>): Promise<T> {
  const topic = `load-${++topicCount}`;
  await topics.createTopic(topic);
  const measured = await measure(topic);
  await topics.deleteTopic(topic);
  await pause(CLEAN_UP_MS);
  return measured;
}

export function runRound(workload: Workload, { parts, records, latencyRecords }: Plan): Promise<Result> {
  return withTopic(workload.topics, async (topic) => {
    let result: Result = {};
    if (parts.has('produce') || parts.has('consume')) {
      const before = cpuSecondsOf(workload.pids);
      const produceMBs = await workload.produceMBs(topic, records);
      const cpuSecondsPerGB = (1000 * (cpuSecondsOf(workload.pids) - before)) / recordsToMB(records);
      result = { produceMBs, cpuSecondsPerGB, residentMB: largestResident(workload.pids) };
    }
    if (parts.has('consume')) result = { ...result, consumeMBs: await workload.consumeMBs(topic, records) };
    if (parts.has('latency')) {
      const { p50Ms, p99Ms } = await workload.latency(topic, latencyRecords);
      result = { ...result, p50Ms, p99Ms };
    }
    return result;
  });
}

/** A failure that the user can fix. */
export class PeerError extends Error {}

/** Runs a benchmark, and prints a PeerError without its stack. */
export async function runBenchmark(main: () => Promise<void>): Promise<void> {
  try {
    await main();
  } catch (error) {
    if (!(error instanceof PeerError)) throw error;
    console.error(error.message);
    process.exitCode = 1;
  }
}

/** Returns the value of a numeric flag. @throws PeerError if it is not a number of at least `min` */
export function numberFlag(name: string, text: string, min: number): number {
  if (!(Number(text) >= min)) throw new PeerError(`--${name} must be a number of at least ${min}, not ${text}.`);
  return Number(text);
}

/** The script that controls another system. These scripts are not part of the repository. */
export class Peer {
  readonly #name: string;
  readonly #script: string;
  /** The file in which the script keeps the brokers' process ids. */
  readonly pidFile: string;

  /** `pidFile` is relative to the script's folder in `$PEERS_DIR`. */
  constructor(directory: string, name: string, pidFile: string) {
    this.#name = name;
    this.#script = join(directory, name, name);
    this.pidFile = join(process.env.PEERS_DIR ?? join(homedir(), '.cache', 'flotilla-peers'), name, pidFile);
  }

  get isThere(): boolean {
    return existsSync(this.#script);
  }

  /**
   * Runs the script and resolves with its output.
   * @throws PeerError with the end of the output, if the script fails
   */
  run(...args: string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      const child = spawn(this.#script, args, { stdio: ['ignore', 'pipe', 'pipe'] });
      let out = '';
      let err = '';
      child.stdout.on('data', (chunk: Buffer) => {
        out += chunk.toString();
      });
      child.stderr.on('data', (chunk: Buffer) => {
        err += chunk.toString();
      });
      child.on('error', (error) => reject(new PeerError(`Cannot run ${this.#script}: ${error.message}`)));
      // Do not wait for `close`, because the brokers that the script started may keep the pipes open.
      child.on('exit', (code) => {
        child.stdout.destroy();
        child.stderr.destroy();
        if (code === 0) resolve(out);
        else reject(new PeerError(`${this.#name} ${args.join(' ')} exited with code ${code}: ${(err || out).slice(-500)}`));
      });
    });
  }

  /** Without arguments, the script installs what it needs, prints its usage and exits with code 2. */
  async install(): Promise<void> {
    await this.run().catch((error: unknown) => {
      if (!(error instanceof PeerError && error.message.includes('exited with code 2'))) throw error;
    });
  }

  /** The brokers' process ids, in broker order. Empty if the system is down. */
  pids(): number[] {
    if (!existsSync(this.pidFile)) return [];
    return readFileSync(this.pidFile, 'utf8').split('\n').filter(Boolean).map(Number);
  }

  /** Kills the brokers after a timeout, because a broker that has lost its quorum may take minutes to stop. */
  async stop(): Promise<void> {
    const impatient = setTimeout(() => {
      for (const pid of this.pids()) kill(pid);
    }, STOP_WITHIN_MS);
    await this.run('down').finally(() => clearTimeout(impatient));
  }
}

/** Ignores a process that has already exited. */
function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Suspends a process during `run`. */
export async function whileFrozen(pid: number, run: () => Promise<void>): Promise<void> {
  process.kill(pid, 'SIGSTOP');
  await run().finally(() => process.kill(pid, 'SIGCONT'));
}

/** The total CPU time that these processes have used so far. */
export function cpuSecondsOf(pids: readonly number[]): number {
  return sum(pids.map((pid) => usageOf(pid)?.cpuSeconds ?? Number.NaN));
}

/** The resident memory of the largest process, in MB. */
export function largestResident(pids: readonly number[]): number {
  return Math.max(...pids.map((pid) => (usageOf(pid)?.residentKiB ?? 0) / 1024));
}

export function recordsToMB(records: number): number {
  return (records * RECORD_BYTES) / 1e6;
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

const READY_WITHIN_MS = 120_000;

/**
 * Calls `probe` every 50 ms, and returns the milliseconds until it succeeds.
 * @throws PeerError on timeout
 */
export async function readyAfter(probe: () => Promise<boolean>): Promise<number> {
  const started = performance.now();
  while (performance.now() - started < READY_WITHIN_MS) {
    if (await probe().catch(() => false)) return performance.now() - started;
    await pause(50);
  }
  throw new PeerError(`The cluster was not ready within ${READY_WITHIN_MS / 1000} s.`);
}
