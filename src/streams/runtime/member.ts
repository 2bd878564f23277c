/** An instance as a member of its application's group, for one deployment. It runs the tasks that it gets, and answers their queries. */
import { onAbort, throwIfAborted } from '../../base/abort.ts';
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { notReady } from '../../base/status.ts';
import type { Status, TaskGroup, TaskPlacer } from '../../client/index.ts';
import { streamsNames, type TaskStatus } from '../../contracts/streams-state.ts';
import type { Deployment } from '../deploy/deployment.ts';
import { KeyCheck } from '../deploy/key-check.ts';
import { ManifestWatch } from '../deploy/manifest-watch.ts';
import { Exchange } from '../merge/exchange.ts';
import { answer, GLOBAL, type Query } from '../query/answer.ts';
import type { StoreEntry } from '../state/disk.ts';
import type { LocalStore } from '../state/local-store.ts';
import { Cache } from '../state/store.ts';
import { ReplayError } from '../state/value-guard.ts';
import { stopsTask } from '../task/policy.ts';
import { DEFAULT_MAX_TIME_AHEAD_MS, TimeBound } from '../task/time-bound.ts';
import { keeperOf, type TaskId, tasksOf } from '../topology/plan.ts';
import { StalePlanError } from '../topology/stale-plan.ts';
import type { Context, InstanceContext } from './context.ts';
import { runTogether } from './follower.ts';
import { Globals } from './globals.ts';
import { PendingBudget } from './pending-budget.ts';
import { type InstanceInfo, type Peer, parseName, placeTasks, type Routes } from './placement.ts';
import { localNamesOf, type Role, runActive, runStandby, type SharedTaskServices } from './roles.ts';
import { statusOf } from './status.ts';

/** A local copy that is fewer than this many offsets behind its changelog counts as warm, because it can be restored in a moment. */
const WARM_LAG = 10_000;
const REPORT_MS = 250;
/** A commit that takes this long makes the instance unavailable. */
const STUCK_COMMIT_MS = 5_000;
/**
 * Added to the manifest's version to get the version of the task list that the instance gives its group. The group uses the list with the
 * highest version, and the lists of releases with manifest format 1 all have versions below this.
 */
const FIRST_LIST_VERSION = 2 ** 48;
/**
 * The error codes that mean that a task has lost a commit, its transactional id or its position. The task then restarts from its last
 * commit.
 */
const RESTARTS = new Set([
  'PRODUCER_FENCED',
  'INVALID_PRODUCER_EPOCH',
  'INVALID_PRODUCER_ID_MAPPING',
  'INVALID_TXN_STATE',
  'TRANSACTION_ABORTED',
  'TRANSACTION_OUTCOME_UNKNOWN',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'OFFSET_OUT_OF_RANGE',
]);

/** Whether trying again can help. */
export function isTransient(error: unknown): boolean {
  return error instanceof FlotillaError && !stopsTask(error) && (error.retriable || RESTARTS.has(error.code));
}

/**
 * An instance's membership in the application's group, under one deployment. It runs each assigned task as a {@link Role}, active or
 * standby, and reports which state it has. When the plan becomes stale or an error ends it, the instance creates a new member. A member
 * whose deployment has `standsAside` joins the group, but takes no tasks.
 */
export class Member {
  readonly id: string;
  readonly context: Context;
  readonly roles = new Set<Role>();
  readonly standsAside: boolean;
  readonly manifest: ManifestWatch;
  /** Since when no instance of the group has been able to take tasks, by the monotonic clock. Undefined while one can. */
  unattendedSinceMs: number | undefined;
  /** For each input topic, the name of the sub-topology that reads it in the newest manifest. */
  readonly #running: ReadonlyMap<string, string>;
  readonly #ending = new AbortController();
  /** Fires when the group has closed, and so no longer waits for the tasks. */
  readonly #groupClosed = new AbortController();
  readonly #self: Peer & { readonly fingerprint: string };
  readonly #tasks: readonly TaskId[];
  readonly #globals: Globals;
  readonly #shared: SharedTaskServices;
  #group: TaskGroup | undefined;
  #routes: Routes | undefined;
  #taskCount = 0;
  /** True once the member leaves because of a failure or a restart, and not because of a close. */
  #isInterrupted = false;

  constructor(
    base: InstanceContext,
    { plan, topics, version, manifest, standsAside, limits }: Deployment,
    { id, key, fingerprint }: { readonly id: string; readonly key: string; readonly fingerprint: string },
  ) {
    const { application, client, environment, log, policies, memory, url, maxTimeAheadMs, inContext, compressions } = base;
    const topicOf = (name: string) => must(topics.get(name), 'the plan names the topic', name);
    const taskCount = () => Math.max(this.#taskCount, this.roles.size);
    const hasUnboundedTimes = manifest.firstFormat === 1;
    this.context = { ...base, plan, version, hasUnboundedTimes, topicOf, taskCount, pendingBudget: new PendingBudget(memory.pending) };
    this.id = id;
    this.standsAside = standsAside;
    this.manifest = new ManifestWatch(client, application, version);
    this.#running = new Map(manifest.pieces.flatMap(({ name, inputs }) => inputs.map((topic) => [topic, name])));
    this.#self = { url, key, fingerprint };
    this.#tasks = tasksOf(plan);
    this.#globals = new Globals(this.context);
    const options: SharedTaskServices['options'] = {
      application,
      environment,
      log,
      policies,
      plan,
      timeBound: new TimeBound(environment, maxTimeAheadMs ?? DEFAULT_MAX_TIME_AHEAD_MS),
      erasure: base.erasure,
      cache: new Cache(memory.cache),
      shared: new Map(),
      inContext,
      limits,
      compressions,
      topicIdOf: (topic) => topics.get(topic)?.topicId,
      suspects: new Map(),
      globalText: (table, id) => this.#globals.storeOf(table).get(id),
      partitionsOf: (topic) => topicOf(topic).partitions.length,
    };
    const { signal } = this.#ending;
    this.#shared = {
      options,
      exchange: new Exchange(this.context, signal),
      manifest: this.manifest,
      keyCheck: new KeyCheck(client, plan, signal),
      shutdown: {
        isGraceful: () => !this.#isInterrupted && (this.#group?.ownStatus.state ?? 'stopping') === 'stopping',
        expired: this.#groupClosed.signal,
      },
    };
  }

  get status(): TaskStatus[] {
    return Array.from(this.roles, statusOf).sort((a, b) => a.task.localeCompare(b.task, 'en', { numeric: true }));
  }

  /** Returns the member's readiness, or undefined while it is not in the group or is leaving after a failure. */
  async readiness(): Promise<Status | undefined> {
    const status = await this.#group?.status();
    if (this.#isInterrupted) return undefined;
    const stuck = [...this.roles].find(({ running }) => (running?.loop.committingForMs ?? 0) >= STUCK_COMMIT_MS);
    if (status?.ready !== true || stuck === undefined) return status;
    return notReady('unavailable', `The task ${stuck.id.name} has not been able to commit for ${STUCK_COMMIT_MS / 1_000} s.`);
  }

  /**
   * Supports a `close` that is called from inside a `mapAsync` call. It returns a promise that resolves when all other tasks have ended,
   * because the caller's own task cannot end before the call returns. Returns undefined for any other caller.
   */
  untilOtherTasksEnd(): Promise<void> | undefined {
    const group = this.#group;
    if (!group?.noteCloseByHandler()) return undefined;
    return group.close({ deadlineMs: this.context.msLeftToClose() });
  }

  get isOutdated(): boolean {
    if (this.standsAside) return true;
    return this.#routes !== undefined && this.#routes.fingerprint !== this.#self.fingerprint;
  }

  /**
   * Runs until the signal fires or a task fails permanently, and then leaves the group. `joined` is called at each placement of the tasks.
   */
  run(signal: AbortSignal, joined: () => void): Promise<void> {
    const jobs = [(stop: AbortSignal) => this.#runInGroup(stop, joined)];
    if (!this.standsAside && this.context.plan.repartitions.length > 0) jobs.push((stop) => this.#shared.exchange.progress.follow(stop));
    return this.#globals.keepWhile((stop) => runTogether(jobs, stop), signal).finally(() => this.#ending.abort());
  }

  /**
   * Returns the other instance that runs the task whose store the query reads. Returns undefined if this instance runs it, or if the owner
   * is not known.
   */
  ownerOf({ store, partition }: Query): Peer | undefined {
    const inputs = keeperOf(this.context.plan, store)?.inputs ?? [];
    const [name] = inputs.flatMap(({ topic, copyOf = topic }) => this.#running.get(topic) ?? this.#running.get(copyOf) ?? []);
    const owner = partition === GLOBAL ? undefined : this.#routes?.peers[this.#routes.owners[`${name}/${partition}`] ?? -1];
    return owner?.key === this.#self.key ? undefined : owner;
  }

  /** Answers from this instance's state. Throws a plain Error if the task does not run here now. */
  async answer(query: Query): Promise<StoreEntry[]> {
    if (query.partition === GLOBAL && this.#group !== undefined) return answer(this.#globals.storeOf(query.store), query);
    const indexIn = ({ subtopology }: TaskId) => subtopology.stores.findIndex(({ name }) => name === query.store);
    const role = [...this.roles].find(({ id, isStandby }) => !isStandby && id.partition === query.partition && indexIn(id) >= 0);
    const running = role?.running;
    // Waits for the commit in flight, because the caller may already have read its outputs, and must then find its state here.
    await running?.loop.committing;
    if (role === undefined || running === undefined || role.running !== running || !this.#group?.holds(role.id.name))
      throw new Error(role === undefined ? 'Its task is moving.' : 'Its task is being restored.');
    return answer(running.stores[indexIn(role.id)] as LocalStore, query);
  }

  async #runInGroup(signal: AbortSignal, joined: () => void): Promise<void> {
    throwIfAborted(signal);
    const { client, environment, application, sessionTimeoutMs, standbys, version } = this.context;
    const { standsAside } = this;
    const { fingerprint } = this.#self;
    const placed = this.#tasks.map(({ name, subtopology }) => ({
      name,
      subtopology: subtopology.name,
      hasState: subtopology.stores.length > 0,
    }));
    const place: TaskPlacer = (names, members) =>
      placeTasks(names.length === 0 ? [] : placed, members, { fingerprint, standbys, standsAside });
    const stop = new AbortController();
    let failure: { readonly error: unknown } | undefined;
    const fail = (error: unknown) => {
      failure ??= { error };
      this.#isInterrupted = true;
      stop.abort();
    };
    const onData = (routes: unknown) => {
      this.#follow(routes as Routes);
      joined();
      // Checks the manifest at once, because the periodic check would notice the new deploy up to a second later.
      if (this.isOutdated) this.manifest.check(stop.signal).catch((error: unknown) => error instanceof StalePlanError && fail(error));
    };
    const options = { group: streamsNames.instances(application), clientId: this.id, sessionTimeoutMs, place, onData };
    const group = client.shareTasks(options, (name, taken) => this.#runTask(name, taken).catch(fail));
    const release = onAbort(signal, () => {
      this.#isInterrupted ||= this.context.msLeftToClose() === undefined;
      stop.abort();
    });
    this.#group = group;
    const onClosed = () => this.#groupClosed.abort();
    group.ended.then(onClosed, onClosed);
    group.ended.then(() => stop.signal.aborted || fail(new FlotillaError('CLOSED', 'The client is closed.')), fail);
    const names = placed.map(({ name }) => name);
    if (!standsAside) group.setTasks(names, version + FIRST_LIST_VERSION);
    try {
      for (; !stop.signal.aborted; await pause(environment, REPORT_MS, stop.signal)) group.setInfo(this.#info());
    } finally {
      release();
      await group.close({ deadlineMs: this.context.msLeftToClose() });
      this.#group = undefined;
    }
    if (failure !== undefined) throw failure.error;
  }

  #follow(routes: Routes): void {
    const own = routes.peers.findIndex(({ key }) => key === this.#self.key);
    this.unattendedSinceMs = routes.isUnattended ? (this.unattendedSinceMs ?? this.context.environment.monotonicMs()) : undefined;
    this.#routes = routes;
    // Counts the assigned tasks and not the started ones, so that the first task to start does not take the memory of all.
    this.#taskCount = Object.values(routes.owners).filter((owner) => owner === own).length;
  }

  #info(): InstanceInfo {
    const warm = new Set(
      [...this.roles].filter((role) => role.running !== undefined || (statusOf(role).lag ?? WARM_LAG) < WARM_LAG).map(({ id }) => id),
    );
    const indexesOf = (has: (id: TaskId) => boolean) =>
      this.#tasks.flatMap((id, at) => (id.subtopology.stores.length > 0 && has(id) ? at : []));
    const isStored = (id: TaskId) => !warm.has(id) && localNamesOf(id).some((name) => this.context.state.has(name));
    return { ...this.#self, warm: indexesOf((id) => warm.has(id)), stored: indexesOf(isStored) };
  }

  /**
   * Runs one assigned task, active or standby. Rejects only if the instance must stop. If it resolves before the signal has fired, the
   * group calls it again.
   */
  async #runTask(name: string, signal: AbortSignal): Promise<void> {
    const { task, isStandby } = parseName(name);
    const { application, log } = this.context;
    const id = must(
      this.#tasks.find((each) => each.name === task),
      'an instance gets only tasks of its own topology',
      name,
    );
    const role: Role = { id, isStandby, progress: [], running: undefined };
    this.roles.add(role);
    try {
      await (isStandby ? runStandby(this.context, role, signal) : runActive(this.context, role, this.#shared, signal));
    } catch (error) {
      if (signal.aborted && error instanceof FlotillaError && ['ABORTED', 'CLOSED'].includes(error.code)) return;
      if (!isTransient(error) && !(error instanceof ReplayError)) throw error;
      const advice =
        'The task continues from its last commit. That is normal during a deploy, and after a failure of a broker or an instance.';
      log.warn('streams.task-interrupted', { application, task, error, advice });
    } finally {
      this.roles.delete(role);
    }
  }
}
