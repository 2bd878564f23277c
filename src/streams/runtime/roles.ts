/** The two things that an instance can do for a task: run it, or keep a copy of its state. */
import { must } from '../../base/assert.ts';
import type { KeyCheck } from '../deploy/key-check.ts';
import type { ManifestWatch } from '../deploy/manifest-watch.ts';
import type { Exchange } from '../merge/exchange.ts';
import { withPrefix } from '../state/disk.ts';
import type { LocalStore } from '../state/local-store.ts';
import { counterKeyOf } from '../state/store.ts';
import type { TaskOptions } from '../task/task.ts';
import type { TimeBound } from '../task/time-bound.ts';
import type { TaskId } from '../topology/plan.ts';
import { invalid } from '../topology/quantities.ts';
import { Committer } from './committer.ts';
import type { Context } from './context.ts';
import { type CopyProgress, catchUp, changelogOf, type FollowedTopic, follow, prepareCopy, runTogether } from './follower.ts';
import { localNameOf } from './local-state.ts';
import type { InputStart } from './task-inputs.ts';
import { type Shutdown, TaskLoop } from './task-loop.ts';
import { fetchOutputEnds } from './task-progress.ts';

/** A task on this instance, as queries and the status see it. */
export interface Role {
  readonly id: TaskId;
  readonly isStandby: boolean;
  /** The progress of each changelog that is being copied into a local store. */
  readonly progress: CopyProgress[];
  /** Set while the task is restored and running. */
  running: { readonly loop: TaskLoop; readonly stores: readonly LocalStore[] } | undefined;
}

/** What the running tasks of a member share. */
export interface SharedTaskServices {
  readonly options: Omit<TaskOptions, 'wake' | 'committedOf' | 'inCallContext'>;
  /** Tells a stopping task whether it may finish its running work. */
  readonly shutdown: Shutdown;
  readonly exchange: Exchange;
  readonly manifest: ManifestWatch;
  readonly keyCheck: KeyCheck;
}

export function localNamesOf({ subtopology, partition }: TaskId): string[] {
  return subtopology.stores.map(({ name }) => localNameOf(name, partition));
}

function changelogsOf({ subtopology }: TaskId, stores: readonly LocalStore[]): FollowedTopic[] {
  return subtopology.stores.map(({ changelog }, at) => changelogOf(changelog, stores[at] as LocalStore));
}

/** Runs `copy` for each changelog concurrently, starting at its local store's checkpoint. */
function copyAll(
  context: Context,
  role: Role,
  changelogs: readonly FollowedTopic[],
  copy: typeof catchUp,
  signal: AbortSignal,
): Promise<void> {
  const job = (changelog: FollowedTopic) => async (stop: AbortSignal) => {
    const [progress] = await prepareCopy(context, changelog, [role.id.partition], { signal: stop, isolation: 'read_uncommitted' });
    role.progress.push(must(progress, 'there is one progress for each partition'));
    await copy(context, changelog, progress as CopyProgress, stop);
  };
  return runTogether(changelogs.map(job), signal);
}

/** Follows the task's changelogs until the signal fires. */
export function runStandby(context: Context, role: Role, signal: AbortSignal): Promise<void> {
  const forever: typeof catchUp = (_, changelog, progress, stop) => follow(context, changelog, progress, () => false, stop);
  return context.state.use(localNamesOf(role.id), (stores) => copyAll(context, role, changelogsOf(role.id, stores), forever, signal));
}

/** Claims the task, restores it, and runs it until the signal fires. */
export function runActive(
  context: Context,
  role: Role,
  { options, exchange, manifest, keyCheck, shutdown }: SharedTaskServices,
  signal: AbortSignal,
): Promise<void> {
  const { id } = role;
  const { application, client, environment, log, plan } = context;
  // Capture the asynchronous context for this task's async calls. It is the context of `start`, plus a marker by which the group recognizes
  // that a `close` is called from inside one of its tasks.
  const inCallContext = client.platform.contexts.capture();
  return context.state.use(localNamesOf(id), async (stores) => {
    const startedMs = environment.monotonicMs();
    const changelogs = changelogsOf(id, stores);
    const committer = new Committer(context, id, changelogs, keyCheck);
    try {
      await committer.claim(signal);
      // Check that the topology is still the deployed one only after claiming the task's transactional id. Any later deploy fences that id,
      // so the task never commits under an outdated topology.
      await manifest.check(signal);
      await copyAll(context, role, changelogs, catchUp, signal);
      if (plan.repartitions.length > 0) await exchange.progress.catchUp(signal);
      const ends = await fetchOutputEnds(context, exchange, id, signal);
      const starts = await fetchInputStarts(context, id, signal);
      if (starts.every(({ committed }) => committed === undefined)) await checkEmpty(context, id, stores);
      const committedOf = (name: string) => {
        const store = stores[id.subtopology.stores.findIndex((each) => each.name === name)] as LocalStore;
        return { get: (key: string) => store.get(key), isEmpty: store.checkpoint === undefined };
      };
      if (context.hasUnboundedTimes) checkTimes(id, stores, options.timeBound);
      const loop = new TaskLoop(context, exchange, { id, starts, ends, committer }, { ...options, committedOf, inCallContext });
      const restored = role.progress.splice(0).reduce((sum, { from, offset }) => sum + offset - from, 0);
      const durationMs = Math.round(environment.monotonicMs() - startedMs);
      // The duration is logged under two names, because winston's `format.ms()` overwrites the field `ms`.
      log.info('streams.task-started', { application, task: id.name, restored, ms: durationMs, durationMs });
      role.running = { loop, stores };
      await loop.run(signal, shutdown);
    } finally {
      role.running = undefined;
      await committer.close();
    }
  });
}

async function fetchInputStarts(
  { client, application, plan, topicOf }: Context,
  { subtopology, partition }: TaskId,
  signal: AbortSignal,
): Promise<InputStart[]> {
  // Leaves out the inputs that lack this partition. In a sub-topology without state, some may have fewer partitions than others.
  const inputs = subtopology.inputs.flatMap(({ topic }, index) => (partition < (plan.partitions.get(topic) ?? 0) ? { topic, index } : []));
  const partitions = inputs.map(({ topic }) => ({ topicId: topicOf(topic).topicId, partition }));
  const offsets = await client.admin.groups.stableOffsets(application, partitions, { signal });
  return inputs.map((input, at) => ({ ...input, committed: offsets[at] }));
}

/** Throws if a task without committed offsets has state. Reading its inputs from the beginning would then count each record twice. */
async function checkEmpty({ application }: Context, { name }: TaskId, stores: readonly LocalStore[]): Promise<void> {
  for (const store of stores) {
    if (store.checkpoint === undefined || (await store.range(withPrefix(''), 1)).length === 0) continue;
    throw invalid(
      `The task ${name} has state, but the group ${application} has no offsets for its topics. They have expired or were deleted, or a topic was created anew. Set them with flotilla group reset, or begin again with flotilla streams reset.`,
    );
  }
}

/** Throws if a record from before times were bounded has moved a step's time far ahead, because all its records are late then. */
function checkTimes({ subtopology }: TaskId, stores: readonly LocalStore[], bound: TimeBound): void {
  for (const [at, { name }] of subtopology.stores.entries()) {
    const canBeLate = subtopology.nodes.some((node) => node.name === name && node.time?.canBeLate);
    const time = Number(stores[at]?.get(counterKeyOf('time')) ?? -1);
    if (!canBeLate || bound.allows(time)) continue;
    throw invalid(
      `A record has moved the time of the step '${name}' to ${new Date(time).toJSON() ?? time}, so the step would find all others late. Compute its state again: run flotilla streams reset, or in SQL create the query anew.`,
    );
  }
}
