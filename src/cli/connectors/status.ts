/** A connector's status as the REST API gives it, and as the commands show it. */
import { printable, shellArgument } from '../../base/format-value.ts';
import type { State } from '../../connect/cluster/view.ts';

export interface JobStatus {
  /** A task's number. The connector's own job has none. */
  readonly id?: number;
  readonly state: State;
  readonly worker_id?: string;
  readonly trace?: string | undefined;
  readonly waiting?: string | undefined;
  readonly records?: number | undefined;
  readonly records_per_second?: number;
  readonly lag?: number | undefined;
  readonly lag_ms?: number;
  readonly skipped?: number | undefined;
  readonly dead_letters?: number;
}

export interface ConnectorStatus {
  readonly name: string;
  readonly type: 'source' | 'sink';
  readonly connector: JobStatus;
  readonly tasks: readonly JobStatus[];
}

/** From the one that needs the most attention. */
const STATES = ['failed', 'waiting', 'unassigned', 'restarting', 'running', 'paused', 'stopped'] as const;
export type ShownState = (typeof STATES)[number];

export function jobsOf({ connector, tasks }: ConnectorStatus): JobStatus[] {
  return [connector, ...tasks];
}

export function stateOf({ state, waiting }: JobStatus): ShownState {
  const shown = state === 'RUNNING' && waiting !== undefined ? 'waiting' : state.toLowerCase();
  return STATES.find((each) => each === shown) ?? 'unassigned';
}

/** The API calls a connector RUNNING although all its tasks have failed. */
export function worstState(jobs: readonly JobStatus[]): ShownState {
  const states = new Set(jobs.map(stateOf));
  return STATES.find((state) => states.has(state)) ?? 'unassigned';
}

/** The form of `--json`. Counts are sums over the tasks, and are null until a task reports them. */
export function summaryOf(status: ConnectorStatus) {
  const { name, type, connector, tasks } = status;
  const shown = (job: JobStatus) => ({
    state: stateOf(job),
    // The API names the answering worker for a job that has none.
    worker: job.state === 'UNASSIGNED' || job.state === 'STOPPED' ? null : (job.worker_id ?? null),
    waiting: job.waiting ?? null,
    trace: job.state === 'FAILED' ? (job.trace ?? '') : null,
  });
  return {
    ...{ name, type, state: worstState(jobsOf(status)), ...countsOf(tasks), connector: shown(connector) },
    tasks: tasks.map((task) => ({ id: task.id ?? 0, ...shown(task), ...countsOf([task]) })),
  };
}

export type Counts = ReturnType<typeof countsOf>;

function countsOf(tasks: readonly JobStatus[]) {
  const combined = (pick: (task: JobStatus) => number | undefined, combine = (a: number, b: number) => a + b) => {
    const known = tasks.flatMap((task) => pick(task) ?? []);
    return known.length === 0 ? null : known.reduce((a, b) => combine(a, b));
  };
  return {
    records: combined((task) => task.records),
    recordsPerSecond: combined((task) => task.records_per_second),
    lag: combined((task) => task.lag),
    lagMs: combined((task) => task.lag_ms, Math.max),
    skipped: combined((task) => task.skipped),
    deadLetters: combined((task) => task.dead_letters),
  };
}

export function restartCommand(name: string): string {
  return `flotilla connect restart --only-failed ${shellArgument(name)}`;
}

/** Returns the traces and the outages. Tasks with the same text share one entry. */
export function troubleLines(name: string, jobs: readonly JobStatus[]): string[] {
  const lines = (state: ShownState, [one, several]: readonly [string, string], textOf: (job: JobStatus) => string | undefined) => {
    const affected = jobs.filter((job) => stateOf(job) === state);
    return [...Map.groupBy(affected, (job) => `${job.id === undefined} ${textOf(job)}`).values()].flatMap((same) => {
      const [first = { state: 'FAILED' }] = same;
      const who = first.id === undefined ? 'The connector' : `Task${same.length > 1 ? 's' : ''} ${same.map(({ id }) => id).join(', ')}`;
      const text = (textOf(first) ?? '').trimEnd().split(/\r?\n/);
      return [`${who} ${same.length > 1 ? several : one}:`, ...text.map((line) => `  ${printable(line.replaceAll('\t', '  '))}`)];
    });
  };
  const failed = lines('failed', ['has failed', 'have failed'], ({ trace }) => trace);
  const waiting = lines('waiting', ['waits, and keeps trying', 'wait, and keep trying'], (job) => job.waiting);
  return [...failed, ...(failed.length > 0 ? [`Fix the cause, then run \`${restartCommand(name)}\`.`] : []), ...waiting];
}
