/** What the tasks of a running instance share. */
import type { Environment } from '../../base/environment.ts';
import type { Client, ClientLogger, TopicInfo } from '../../client/index.ts';
import type { Plan } from '../topology/plan.ts';
import type { LocalState } from './local-state.ts';
import type { ApplicationSettings, InstanceSettings } from './settings.ts';

export interface Context extends ApplicationSettings, InstanceSettings {
  readonly application: string;
  readonly client: Client;
  readonly environment: Environment;
  readonly log: ClientLogger;
  readonly state: LocalState;
  readonly plan: Plan;
  /** Every topic that the plan reads or writes, as it was at the start. */
  topicOf(name: string): TopicInfo;
  /** How many tasks, active or standby, the instance has now. */
  taskCount(): number;
}

const MIN_SHARE_BYTES = 64 << 10;
/** Larger buffers make a task no faster. */
const MAX_SHARE_BYTES = 4 << 20;

/** Returns one task's part of a share of the memory, divided again among `users`. */
export function shareOf(context: Context, share: 'pending' | 'fetched', users = 1): number {
  const bytes = context.memory[share] / Math.max(1, context.taskCount()) / users;
  return Math.floor(Math.min(MAX_SHARE_BYTES, Math.max(MIN_SHARE_BYTES, bytes)));
}
