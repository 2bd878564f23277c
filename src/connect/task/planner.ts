/** A connector's own job: it divides the work into tasks. */
import { abortable } from '../../base/abort.ts';
import { pause } from '../../base/pause.ts';
import { ConnectorError } from '../api/errors.ts';
import { type Attempt, contextOf } from './attempt.ts';

const MIN_INTERVAL_MS = 100;
const MAX_INTERVAL_MS = 86_400_000;

export async function planTasks(attempt: Attempt): Promise<void> {
  const { resolved, supervisor, progress, environment, stopping } = attempt;
  const { plugin, config } = resolved;
  const maxTasks = resolved.common['tasks.max'];
  const intervalMs = plugin.tasksIntervalMs?.(config);
  const byDefault = Array.from({ length: plugin.kind === 'sink' ? maxTasks : 1 }, () => ({}));
  while (!stopping.aborted) {
    const tasks = (await abortable(Promise.resolve(plugin.tasks?.(contextOf(attempt), maxTasks)), stopping)) ?? byDefault;
    if (tasks.length > maxTasks) throw new ConnectorError(`The plugin asked for ${tasks.length} tasks, but tasks.max is ${maxTasks}.`);
    await supervisor.plan(tasks);
    progress.succeeded(0);
    if (intervalMs === undefined) return;
    await pause(environment, Math.min(MAX_INTERVAL_MS, Math.max(MIN_INTERVAL_MS, intervalMs)), stopping);
  }
}
