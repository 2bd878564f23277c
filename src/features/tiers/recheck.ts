import { abortable } from '../../base/abort.ts';
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import type { Partition } from '../../broker/partition/partition.ts';

export const RECHECK_MS = 20_000;

/**
 * Creates the task that periodically retries the objects that replicas have found missing or damaged. The health warning about an object
 * then clears once the object is back, even if no client reads it.
 */
export function createLostObjectsRecheck(partitions: { all(): Iterable<Partition> }, environment: Environment): PeriodicTask {
  const recheck = async () => {
    for (const { tiered } of [...partitions.all()].filter((partition) => partition.tiered.hasDamage)) {
      await abortable(tiered.recheck(), task.signal).catch((error: unknown) => {
        if (!(error instanceof FlotillaError)) throw error;
      });
      if (task.signal.aborted) return;
    }
  };
  const task = new PeriodicTask(environment, () => RECHECK_MS, recheck);
  return task;
}
