/** What the tasks of a running instance share. */
import type { InContext } from '../../base/async-context.ts';
import type { Environment } from '../../base/environment.ts';
import type { Client, ClientLogger, TopicInfo } from '../../client/index.ts';
import type { Compression } from '../../record/types.ts';
import type { WritersOf } from '../merge/upstream.ts';
import type { Plan } from '../topology/plan.ts';
import type { IncidentLog } from './incident-log.ts';
import type { LocalState } from './local-state.ts';
import { MAX_SHARE_BYTES, type PendingBudget } from './pending-budget.ts';
import type { ApplicationSettings, InstanceSettings } from './settings.ts';

/** The settings and services of a running instance that stay the same when it plans and deploys its topology again. */
export interface InstanceContext extends ApplicationSettings, InstanceSettings {
  readonly application: string;
  readonly client: Client;
  readonly environment: Environment;
  readonly log: ClientLogger;
  /** Runs a function in a clean copy of the asynchronous context in which `start` was called. */
  readonly inContext: InContext;
  /** The compression codecs that the client's producers may use to make an oversized dead letter fit its topic. */
  readonly compressions: readonly Compression[];
  /** Returns what is left of the deadline of the instance's `close`, or undefined until that is called. */
  msLeftToClose(): number | undefined;
  readonly state: LocalState;
  readonly incidents: IncidentLog;
  /** See `Erasure`. */
  readonly erasure: { readonly deadlineMs: number };
  readonly writersOf?: WritersOf | undefined;
  /** See `Definition.resultTopic`. */
  readonly resultTopic?: string | undefined;
}

/** The instance's context, together with the plan and the topics of one deployment. */
export interface Context extends InstanceContext {
  readonly plan: Plan;
  /** The version of the deployed topology: the offset of its manifest in the application's topology topic. */
  readonly version: number;
  /** True if the state began in a release that let a record move stream time by any amount. */
  readonly hasUnboundedTimes: boolean;
  /** Every topic that the plan reads or writes, as it was at the start. */
  topicOf(name: string): TopicInfo;
  /** How many tasks, active or standby, the instance has now. */
  taskCount(): number;
  readonly pendingBudget: PendingBudget;
}

const MIN_SHARE_BYTES = 64 << 10;

/** Returns how many bytes of one memory budget a task may use. `users` divides that further, for example among the task's inputs. */
export function shareOf(context: Context, share: 'pending' | 'fetched' | 'waiting', users = 1): number {
  const bytes = context.memory[share] / Math.max(1, context.taskCount()) / users;
  const most = share === 'waiting' ? Number.POSITIVE_INFINITY : MAX_SHARE_BYTES;
  return Math.floor(Math.min(most, Math.max(MIN_SHARE_BYTES, bytes)));
}
