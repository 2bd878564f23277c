/** Counts a job's work, and reports it. */
import type { Environment, Timer } from '../../base/environment.ts';
import type { Supervisor } from './job.ts';

const REPORT_MS = 1_000;

export class Progress {
  records = 0;
  skipped = 0;
  deadLetters = 0;
  lagMs: number | undefined;
  lag: (() => number) | undefined;
  readonly topics = new Set<string>();
  /** The failed attempts since the last success. */
  failures = 0;
  #waiting: string | undefined;
  #timer: Timer | undefined;
  readonly #environment: Environment;
  readonly #supervisor: Supervisor;

  constructor(environment: Environment, supervisor: Supervisor) {
    this.#environment = environment;
    this.#supervisor = supervisor;
    this.#tick();
  }

  get waiting(): string | undefined {
    return this.#waiting;
  }

  /** The outage that the job is waiting out. */
  set waiting(reason: string | undefined) {
    if (reason === this.#waiting) return;
    this.#waiting = reason;
    this.#report();
  }

  succeeded(records: number): void {
    this.records += records;
    this.failures = 0;
    this.waiting = undefined;
  }

  close(): void {
    this.#timer?.cancel();
    this.#report();
  }

  #tick(): void {
    this.#report();
    this.#timer = this.#environment.after(REPORT_MS, () => this.#tick());
  }

  #report(): void {
    const { records, skipped, deadLetters, lagMs } = this;
    this.#supervisor.report({ records, skipped, deadLetters, lag: this.lag?.(), lagMs, waiting: this.#waiting, topics: [...this.topics] });
    this.topics.clear();
  }
}
