/** A connector as a caller sees it: its definition without secrets, and the statuses that belong to it. */
import type { Problem, RawConfig } from '../api/settings.ts';
import { masked } from '../config/secrets.ts';
import { type Definition, runOf } from './definition.ts';
import { type Status, statusKey } from './status-log.ts';

export type State = 'UNASSIGNED' | 'RUNNING' | 'PAUSED' | 'STOPPED' | 'FAILED' | 'RESTARTING';

export interface JobView extends Omit<Status, 'version' | 'run' | 'state'> {
  readonly state: State;
}

export interface TaskView extends JobView {
  readonly id: number;
  readonly share: RawConfig;
}

export interface ConnectorView {
  readonly name: string;
  readonly type: 'source' | 'sink';
  readonly config: RawConfig;
  /** A principal, such as `User:alice`. */
  readonly owner: string;
  readonly warnings: readonly Problem[];
  readonly connector: JobView;
  readonly tasks: readonly TaskView[];
}

/** `worker` is shown for a job that no worker holds, because Kafka's clients expect one. */
export function viewOf(name: string, definition: Definition, statuses: ReadonlyMap<string, Status>, worker: string): ConnectorView {
  const { type, config, secretKeys, owner, warnings, tasks } = definition;
  const jobOf = (task: number | undefined): JobView => {
    const [wanted, status] = [runOf(definition, task), statuses.get(statusKey(name, task))];
    if (wanted === undefined) return { state: 'STOPPED', worker };
    if (status?.run.epoch !== wanted.epoch) return { state: 'UNASSIGNED', worker };
    const { version: _, run, ...view } = status;
    return run.restarts === wanted.restarts ? view : { state: 'RESTARTING', worker: status.worker };
  };
  const hidden = new Set(secretKeys);
  return {
    ...{ name, type, config: masked(config, hidden), owner: owner.principal, warnings },
    connector: jobOf(undefined),
    tasks: (tasks ?? []).map((share, id) => ({ ...jobOf(id), id, share: masked(share, hidden) })),
  };
}
