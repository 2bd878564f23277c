import { ANOMALIES, Checker, type Operation, type Verdict } from '../checker.ts';
import type { Findings, WorkloadContext } from './workload.ts';

export interface Judged extends Omit<Findings, 'failures'> {
  readonly verdict: Verdict;
}

/** Passes client operations to the history and the checker as they happen. */
export class Recorder {
  readonly #history: WorkloadContext['history'];
  readonly #checker = new Checker();

  constructor(history: WorkloadContext['history']) {
    this.#history = history;
  }

  /** Converts a `performance.now()` time to history time. */
  timeOf(moment: number): number {
    return this.#history?.timeOf(moment) ?? moment;
  }

  now(): number {
    return this.timeOf(performance.now());
  }

  record(operation: Operation): void {
    this.#history?.write(operation);
    this.#checker.add(operation);
  }

  /** Call once, at the end. */
  judge(...exceptions: Parameters<Checker['finish']>): Judged {
    const verdict = this.#checker.finish(...exceptions);
    const { ok, info, fail } = verdict.sends;
    return {
      verdict,
      acknowledged: ok,
      summary: [
        `sent ${ok + info + fail}, acknowledged ${ok}, indeterminate ${info}, failed ${fail}; ${verdict.read} different values read`,
      ],
      anomalies: Object.fromEntries(ANOMALIES.map((name) => [name, { count: verdict.counts[name], evidence: verdict.anomalies[name] }])),
    };
  }
}
