/** Runs the jobs of each connector in a thread of its own, which ends with its last job. */
import { onAbort } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Job, JobHost, Report, Supervisor } from '../../connect/task/job.ts';
import { NO_PERMIT, PluginThread, type ThreadOptions } from './plugin-thread.ts';

interface Shared {
  readonly thread: PluginThread;
  /** By the id of each running job. */
  readonly supervisors: Map<number, Supervisor>;
}

/** Twice the time that a job has to finish its work in hand, and less than the worker has to stop. */
const STOP_MS = 10_000;
const SIBLING_HUNG = new FlotillaError('CLOSED', 'Another job of this thread did not stop.');

export class JobThreads implements JobHost {
  readonly #options: ThreadOptions;
  readonly #stopMs: number;
  readonly #byConnector = new Map<string, Shared>();
  #lastId = 0;

  /** @param stopMs how long a job may take to stop, before its thread is ended */
  constructor(options: ThreadOptions, stopMs = STOP_MS) {
    this.#options = options;
    this.#stopMs = stopMs;
  }

  /** Only a whole thread can be ended. The jobs that shared it with a hung one have done no wrong, so they go on in a new thread. */
  async run(job: Job, supervisor: Supervisor, signal: AbortSignal): Promise<void> {
    let last: Report | undefined;
    while (!signal.aborted) {
      const before = last;
      const report = (counts: Report) => {
        last = before === undefined ? counts : added(counts, before);
        supervisor.report(last);
      };
      try {
        return await this.#runOnce(job, { ...supervisor, report }, signal);
      } catch (error) {
        if (error !== SIBLING_HUNG && !signal.aborted) throw error;
      }
    }
  }

  async #runOnce(job: Job, supervisor: Supervisor, signal: AbortSignal): Promise<void> {
    const shared = this.#threadOf(job.connector);
    const { thread, supervisors } = shared;
    const id = ++this.#lastId;
    const giveUp = () => {
      this.#options.log.warn('job.terminated', { connector: job.connector, task: job.task?.number, waitedMs: this.#stopMs });
      thread.end(SIBLING_HUNG);
    };
    let late: NodeJS.Timeout | undefined;
    const release = onAbort(signal, () => {
      late = setTimeout(giveUp, this.#stopMs);
    });
    supervisors.set(id, supervisor);
    try {
      await thread.channel.call('run', { id, job }, signal);
    } finally {
      release();
      clearTimeout(late);
      supervisors.delete(id);
      if (supervisors.size === 0) thread.end();
      if (thread.hasEnded && this.#byConnector.get(job.connector) === shared) this.#byConnector.delete(job.connector);
    }
  }

  #threadOf(connector: string): Shared {
    const running = this.#byConnector.get(connector);
    if (running?.thread.hasEnded === false) return running;
    const supervisors = new Map<number, Supervisor>();
    const options = { ...this.#options, log: this.#options.log.child({ connector }) };
    const thread = new PluginThread(`connector ${connector}`, options, {
      report: ({ id, report }) => supervisors.get(id)?.report(report),
      isCurrent: async (id) => (await supervisors.get(id)?.isCurrent()) ?? false,
      countLosses: async ({ id, updates }) => supervisors.get(id)?.countLosses(updates),
      plan: async ({ id, tasks }) => supervisors.get(id)?.plan(tasks),
      permit: ({ id, uses }) => supervisors.get(id)?.permit(uses) ?? NO_PERMIT(),
    });
    const shared = { thread, supervisors };
    this.#byConnector.set(connector, shared);
    return shared;
  }
}

function added(now: Report, before: Report): Report {
  const sum = (count: 'records' | 'skipped' | 'deadLetters') => now[count] + before[count];
  return { ...now, records: sum('records'), skipped: sum('skipped'), deadLetters: sum('deadLetters') };
}
