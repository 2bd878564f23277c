/**
 * Runs each connector and its tasks in the thread that the connector is assigned to. It restarts them in another thread when the connector
 * is moved, or when another connector makes their thread end.
 */
import { onAbort } from '../../base/abort.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import type { Job, JobHost, JobReport, Supervisor } from '../../connect/task/job.ts';
import { type PlacedConnector, Placement, type ThreadGroup } from './placement.ts';
import { NO_PERMIT, PluginThread, type ThreadOptions } from './plugin-thread.ts';

/** One run of a job (a connector or one of its tasks) in one thread. */
interface JobRun {
  readonly member: PlacedConnector;
  readonly supervisor: Supervisor;
  readonly stop: AbortController;
}

/** The thread of a group of connectors, with the jobs that run in it. It ends with its last run. */
interface GroupThread {
  readonly thread: PluginThread;
  readonly runs: Map<number, JobRun>;
  /** The connector for which the thread was started. */
  readonly first: PlacedConnector;
  /** True if the thread may use more memory, to be faster. */
  readonly isLarge: boolean;
  /** True if a second connector has ever run in this thread. Even a connector that has left may have left a timer or a leak behind. */
  wasShared: boolean;
}

export interface JobThreadsOptions extends ThreadOptions {
  /** `flotilla.connect.threads`. */
  readonly threads: number;
  readonly cores: number;
  /** How long a job may take to stop, before its thread is ended. */
  readonly stopMs?: number;
}

/** How long a job may take to stop: twice its grace period, and less than the worker's own deadline. */
const STOP_MS = 10_000;
/**
 * How often the threads' loads are compared, to move a busy connector. The interval is longer than a connector's start or a short burst,
 * which are not worth a move.
 */
const BALANCE_MS = 5_000;
/**
 * The fraction of the stall timeout for which a thread with several connectors may compute without a pause. Its connectors are then spread
 * over new threads, which fails no task. Only CPU time counts: on a busy machine, new threads would wait even longer and be split again.
 */
const SHARED_STALL_PART = 1 / 6;
const MIN_STALL_MS = 1_000;
/**
 * The most connectors in a thread that gets extra memory for speed. More connectors suggest small pipelines, where memory matters more than
 * speed.
 */
const MAX_LARGE_MEMBERS = 4;
const SIBLING_HUNG = new FlotillaError('CLOSED', 'Another job of this thread did not stop.');

/**
 * Runs jobs in worker threads, one thread for each group of the {@link Placement}. If a thread with a single connector fails, its jobs
 * fail. If a shared thread fails, the culprit is unknown, so the group is split and its jobs restart without failing. A job's counts
 * continue across such restarts.
 */
export class JobThreads implements JobHost {
  readonly #options: JobThreadsOptions;
  readonly #placement: Placement;
  readonly #byGroup = new Map<ThreadGroup, GroupThread>();
  #balancing: NodeJS.Timeout | undefined;
  #lastId = 0;

  constructor(options: JobThreadsOptions) {
    this.#options = options;
    this.#placement = new Placement(options.threads, options.cores);
  }

  async run(job: Job, supervisor: Supervisor, signal: AbortSignal): Promise<void> {
    const member = this.#placement.enter(job.connector, job.created ?? 0, job.owner.principal);
    let last: JobReport | undefined;
    try {
      while (!signal.aborted) {
        const before = last;
        const report = (counts: JobReport) => {
          const total = before === undefined ? counts : sumReports(counts, before);
          member.records += total.records - (last?.records ?? 0);
          last = total;
          supervisor.report(total);
        };
        const next = before === undefined ? job : { ...job, warningsById: before.warningsById };
        await this.#runOnce(next, { member, supervisor: { ...supervisor, report }, stop: new AbortController() }, signal);
      }
    } finally {
      this.#placement.leave(member);
    }
  }

  /**
   * Runs the job once in its connector's thread. Resolves if the job was stopped, or has lost its thread through no known fault of its
   * connector.
   */
  async #runOnce(job: Job, run: JobRun, signal: AbortSignal): Promise<void> {
    const { member, stop } = run;
    const shared = this.#threadOf(member);
    const { thread, runs } = shared;
    const { log, stopMs = STOP_MS } = this.#options;
    const id = ++this.#lastId;
    const giveUp = () => {
      log.warn('job.terminated', { connector: job.connector, task: job.task?.number, waitedMs: stopMs });
      if (shared.wasShared && member.group.takesOthers) this.#setApart(member);
      thread.end(SIBLING_HUNG);
    };
    let late: NodeJS.Timeout | undefined;
    onAbort(stop.signal, () => {
      late = setTimeout(giveUp, stopMs);
    });
    const release = onAbort(signal, () => stop.abort());
    runs.set(id, run);
    try {
      await thread.channel.call('run', { id, job }, stop.signal);
    } catch (error) {
      const isBlameless = error === SIBLING_HUNG || (error === thread.failure && shared.wasShared);
      if (!isBlameless && !stop.signal.aborted) throw error;
    } finally {
      release();
      clearTimeout(late);
      runs.delete(id);
      if (runs.size === 0) thread.end();
    }
  }

  #threadOf(member: PlacedConnector): GroupThread {
    const known = this.#byGroup.get(member.group);
    // If a thread with extra memory now has too many connectors, replace it with a normal one. V8 fixes a thread's heap sizes at its start,
    // so it cannot be resized.
    const isCrowded = known?.isLarge === true && member.group.members.size > MAX_LARGE_MEMBERS;
    const shared = known === undefined || isCrowded ? this.#start(member) : known;
    if (isCrowded) for (const { stop } of known.runs.values()) stop.abort();
    if (member.key !== shared.first.key) {
      shared.wasShared = true;
      shared.thread.busyLimitMs = Math.max(MIN_STALL_MS, Math.round(this.#options.stallTimeoutMs * SHARED_STALL_PART));
    }
    return shared;
  }

  #start(first: PlacedConnector): GroupThread {
    const { group } = first;
    const runs = new Map<number, JobRun>();
    const supervisorOf = (id: number) => runs.get(id)?.supervisor;
    const large = [...this.#byGroup.values()].filter(({ isLarge }) => isLarge);
    const isLarge = large.length < Math.min(this.#options.threads, this.#options.cores) && group.members.size <= MAX_LARGE_MEMBERS;
    const options = { ...this.#options, settings: { ...this.#options.settings, isLarge } };
    const thread = new PluginThread(`connector ${first.name}`, options, {
      report: ({ id, report }) => supervisorOf(id)?.report(report),
      keepStale: async ({ id, summary }) => supervisorOf(id)?.keepStale(summary),
      otherSources: async ({ id, topic }) => (await supervisorOf(id)?.otherSources(topic)) ?? [],
      isCurrent: async (id) => (await supervisorOf(id)?.isCurrent()) ?? false,
      countLosses: async ({ id, updates }) => supervisorOf(id)?.countLosses(updates),
      signals: async ({ id, after }) => (await supervisorOf(id)?.signals(after)) ?? [],
      plan: async ({ id, tasks }) => supervisorOf(id)?.plan(tasks),
      permit: ({ id, uses }) => supervisorOf(id)?.permit(uses) ?? NO_PERMIT(),
      claimThread: async (id) => this.#claim(shared, runs.get(id)),
    });
    const shared: GroupThread = { thread, runs, first, isLarge, wasShared: false };
    thread.onEnd = () => this.#ended(group, shared);
    this.#byGroup.set(group, shared);
    this.#balancing ??= setInterval(() => this.#balance(), BALANCE_MS).unref();
    return shared;
  }

  /** Handles the end of a group's thread. It runs before the jobs learn of the end, so that they restart in their new groups. */
  #ended(group: ThreadGroup, shared: GroupThread): void {
    // Nothing is left to do if another thread has already replaced this one.
    if (this.#byGroup.get(group) !== shared) return;
    const { first, wasShared } = shared;
    const { failure } = shared.thread;
    this.#byGroup.delete(group);
    if (this.#byGroup.size === 0) {
      clearInterval(this.#balancing);
      this.#balancing = undefined;
    }
    if (failure === undefined) return;
    if (wasShared) {
      const connectors = Array.from(group.members, ({ name }) => name);
      this.#options.log.warn('thread.split', { connectors, reason: messageOf(failure) });
      this.#placement.split(group);
    } else this.#placement.keepAlone(first);
  }

  /**
   * Gives a job's connector a thread of its own, before the job loads a user's module whose state and faults must not affect others.
   * @throws FlotillaError ABORTED if the job has to restart in another thread first
   */
  #claim({ wasShared }: GroupThread, run: JobRun | undefined): void {
    if (run !== undefined && !run.stop.signal.aborted) {
      if (wasShared) this.#setApart(run.member);
      else this.#placement.keepAlone(run.member);
    }
    if (run === undefined || run.stop.signal.aborted) throw new FlotillaError('ABORTED', 'The job is leaving this thread.');
  }

  #setApart(member: PlacedConnector): void {
    this.#placement.setApart(member);
    this.#restart(member);
  }

  #balance(): void {
    for (const [group, { thread }] of this.#byGroup) group.load = thread.load();
    const moved = this.#placement.balance();
    if (moved === undefined) return;
    this.#options.log.info('connect.moved', { connector: moved.name });
    this.#restart(moved);
  }

  /** Stops a connector's jobs gracefully, so that they start again in the thread of its current group. */
  #restart(member: PlacedConnector): void {
    for (const { runs } of this.#byGroup.values()) for (const run of runs.values()) if (run.member === member) run.stop.abort();
  }
}

function sumReports(now: JobReport, before: JobReport): JobReport {
  const sum = (count: 'records' | 'skipped' | 'deadLetters') => now[count] + before[count];
  return { ...now, records: sum('records'), skipped: sum('skipped'), deadLetters: sum('deadLetters') };
}
