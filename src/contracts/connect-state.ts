/** How the workers' topics give the state of a job. The health report reads them too, also in a broker, which does not load Connect. */

/** One partition. It holds the connectors' definitions (`src/connect/cluster/definition.ts`). */
export const CONFIGS_TOPIC = '__flotilla_connect_configs';
/** One partition. It holds the states of connectors and tasks (`src/connect/cluster/status-log.ts`). */
export const STATUS_TOPIC = '__flotilla_connect_status';

export type State = 'UNASSIGNED' | 'RUNNING' | 'PAUSED' | 'STOPPED' | 'FAILED' | 'RESTARTING';

/** The part of a definition that says which jobs should run. */
export interface Target {
  readonly state: 'RUNNING' | 'PAUSED' | 'STOPPED';
  readonly revision: number;
  readonly generation: number;
  readonly tasks: readonly unknown[] | null;
  readonly restarts: Readonly<Record<string, number>>;
}

export interface Stoppable extends Target {
  readonly unfenced: number;
}

/** How many tasks exist or may still run. */
export function taskCount({ tasks, unfenced }: Stoppable): number {
  return Math.max(unfenced, tasks?.length ?? 0);
}

/** `stamp` is a number that no earlier change has had. */
export function withdrawn<D extends Stoppable>(definition: D, stamp: number): D {
  return { ...definition, generation: stamp, tasks: null, unfenced: taskCount(definition) };
}

/** A restore writes this change too. */
export function stop<D extends Stoppable>(definition: D, stamp: number): D {
  return definition.state === 'STOPPED' ? definition : { ...withdrawn(definition, stamp), revision: stamp, state: 'STOPPED' };
}

/** Identifies one run of a task, or of the connector itself if `task` is undefined. A job starts again when this changes. */
export interface Run {
  /** The generation for a task, and the revision for a connector. */
  readonly epoch: number;
  readonly restarts: number;
  readonly isPaused: boolean;
}

/** Returns undefined if there is nothing to run. */
export function runOf(definition: Target | undefined, task: number | undefined): Run | undefined {
  if (definition === undefined || definition.state === 'STOPPED') return undefined;
  const isPaused = definition.state === 'PAUSED';
  const restarts = definition.restarts[task ?? 'connector'] ?? 0;
  if (task === undefined) return { epoch: definition.revision, restarts, isPaused };
  return definition.tasks?.[task] === undefined ? undefined : { epoch: definition.generation, restarts, isPaused };
}

export function statusKey(connector: string, task: number | undefined): string {
  return JSON.stringify(task === undefined ? ['connector', connector] : ['task', connector, task]);
}

/** Returns the state of a job whose status is missing or is that of another run, or undefined if its status counts. */
export function stateWithout(wanted: Run | undefined, reported: Run | undefined): State | undefined {
  if (wanted === undefined) return 'STOPPED';
  if (reported?.epoch !== wanted.epoch) return 'UNASSIGNED';
  return reported.restarts === wanted.restarts ? undefined : 'RESTARTING';
}

/** In the status topic, the key of `{ version: 1, isOpen: boolean }`: whether placeholders and cloud identities need no grant. */
export const PLACEHOLDERS_KEY = JSON.stringify(['placeholders']);
