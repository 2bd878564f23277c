/** A connector as the topic of configurations stores it: the key is its name, and the value is a `Definition` as JSON. */
import type { Caller } from '../../admin/rights.ts';
import { type Run, taskCount } from '../../contracts/connect-state.ts';
import type { Problem, RawConfig } from '../api/settings.ts';
import type { Signal } from '../api/signals.ts';
import type { StoredUses } from '../grants/use.ts';

export { type Run, runOf, withdrawn } from '../../contracts/connect-state.ts';

export type { Caller };

export type TargetState = 'RUNNING' | 'PAUSED' | 'STOPPED';

/** A connector as it is stored in the cluster: its configuration, owner, requested state and planned tasks. */
export interface Definition {
  readonly version: 1;
  readonly type: 'source' | 'sink';
  readonly config: RawConfig;
  /** The keys that its plugins declare as passwords. */
  readonly secretKeys: readonly string[];
  /** The configured keys that its plugins declare as numbers, booleans or choices, which hold no secret. Absent in earlier releases. */
  readonly plainKeys?: readonly string[];
  readonly warnings: readonly Problem[];
  /** The version of the plugin that validated it. Earlier releases did not store it. */
  readonly pluginVersion?: string | undefined;
  /** Hashes of the resources that the connector needs exclusively (see `Claim`). Earlier releases did not store them. */
  readonly claims?: readonly string[];
  /** The secrets, paths and cloud identities that the connector uses. Absent if it was stored before those needed grants. */
  readonly uses?: StoredUses | undefined;
  /** The consumer group of a sink. Not set for a source. */
  readonly group?: string | undefined;
  /** The user whose rights the connector runs with: whoever set the configuration last, or was given the connector since. */
  readonly owner: Caller;
  /** Where earlier releases stored the owner with its stamp. To check the owner's rights, use `ownerIn`, which reads both fields. */
  readonly stampedOwner?: Caller | undefined;
  readonly state: TargetState;
  /** The connector's first revision, which distinguishes it from an earlier one of this name. Absent in earlier releases, which means 0. */
  readonly created?: number | undefined;
  /**
   * A version number that changes with the configuration, and with each stop. The job that plans the connector's tasks then starts again.
   */
  readonly revision: number;
  /**
   * A version number that changes whenever the current tasks are told to end, so that new ones can be planned. A task of an earlier
   * generation must not start.
   */
  readonly generation: number;
  /**
   * The configuration of each task. It is null from when the old tasks are told to end until they are fenced and the new ones are planned.
   */
  readonly tasks: readonly RawConfig[] | null;
  /** How many tasks of earlier generations may still be able to write. */
  readonly unfenced: number;
  /** How often a restart was requested, by the task's number or by `connector`. */
  readonly restarts: Readonly<Record<string, number>>;
  /** The latest signals (users' requests, such as for a snapshot) for a source. See `signals.ts`. */
  readonly signals?: readonly Signal[] | undefined;
  /** Identifies the change that wrote this, so that a writer whose answer was lost can recognize its own work. */
  readonly change?: string;
}

/**
 * How many tasks the connector has in the workers' group. Tasks that are being replaced still count, so that a new configuration causes no
 * rebalance.
 */
export function slotCount(definition: Definition | undefined): number {
  return definition === undefined || definition.state === 'STOPPED' ? 0 : Math.max(1, taskCount(definition));
}

export function isSameRun(a: Run | undefined, b: Run | undefined): boolean {
  return a?.epoch === b?.epoch && a?.restarts === b?.restarts && a?.isPaused === b?.isPaused;
}
