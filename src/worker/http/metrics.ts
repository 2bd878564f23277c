/** A worker's /metrics in Prometheus' text format. Each worker reports the jobs that it holds, so sums over all workers are right. */
import type { Status } from '../../connect/cluster/status-log.ts';

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

type Sample = readonly [labels: Readonly<Record<string, string>>, value: number | undefined];

const STATES: readonly Status['state'][] = ['RUNNING', 'PAUSED', 'FAILED'];

const OF_A_TASK: readonly (readonly [name: string, help: string, read: (status: Status) => number | undefined])[] = [
  ['records_total', 'Records that a source has stored, or that a sink has written.', ({ records }) => records],
  ['skipped_records_total', 'Bad records that errors.tolerance=all has left out.', ({ skipped }) => skipped],
  ['dead_letters_total', 'Records that went to the topic of dead letters.', ({ deadLetters }) => deadLetters],
  ['lag_records', 'How many records a sink is behind.', ({ lag }) => lag],
  ['lag_seconds', 'How far a source is behind, if it says so.', ({ lagMs }) => lagMs && lagMs / 1_000],
  ['waiting', '1 while the task waits out an outage, and otherwise 0.', ({ waiting }) => Number(waiting !== undefined)],
];

/** `statuses` is `ConnectRuntime.jobs`. */
export function metricsOf(statuses: ReadonlyMap<string, Status>): string {
  const jobs = [...statuses].map(([key, status]) => {
    const [kind, connector, task] = JSON.parse(key) as [string, string, number?];
    return { kind, connector, task: String(task), status };
  });
  const byState = (kind: string) =>
    [
      ...Map.groupBy(
        jobs.filter((job) => job.kind === kind),
        ({ connector }) => connector,
      ),
    ].flatMap(([connector, own]) =>
      STATES.map((state): Sample => [{ connector, state: state.toLowerCase() }, own.filter(({ status }) => status.state === state).length]),
    );
  const tasks = jobs.filter(({ kind }) => kind === 'task');
  const { user, system } = process.cpuUsage();
  return [
    family('flotilla_connect_connectors', 'Connectors whose own job is on this worker, by state.', byState('connector')),
    family('flotilla_connect_tasks', 'Tasks on this worker, by state.', byState('task')),
    ...OF_A_TASK.map(([name, help, read]) =>
      family(
        `flotilla_connect_task_${name}`,
        help,
        tasks.map(({ connector, task, status }) => [{ connector, task }, read(status)]),
      ),
    ),
    family('process_cpu_seconds_total', 'User and system CPU time together.', [[{}, (user + system) / 1e6]]),
    family('process_resident_memory_bytes', 'Resident memory.', [[{}, process.memoryUsage.rss()]]),
  ].join('');
}

function family(name: string, help: string, samples: readonly Sample[]): string {
  const lines = samples.flatMap(([labels, value]) => {
    // A connector's name has no line break.
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${text.replaceAll(/["\\]/g, '\\$&')}"`);
    return value === undefined ? [] : `${name}${pairs.length > 0 ? `{${pairs.join()}}` : ''} ${value}\n`;
  });
  return `# HELP ${name} ${help}\n# TYPE ${name} ${name.endsWith('_total') ? 'counter' : 'gauge'}\n${lines.join('')}`;
}
