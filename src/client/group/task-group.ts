import { isSameBytes } from '../../base/bytes.ts';
import type { Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Status } from '../../base/status.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../cluster/coordinator.ts';
import { checkedStatus, workerStatus } from '../cluster/status.ts';
import { callback, integer, invalidOption, nonEmptyText, type OptionReaders, readOptions, text } from '../options/values.ts';
import { HandlerCalls } from '../processing/handler-calls.ts';
import { CloseDeadline, DEFAULT_CLOSE_DEADLINE_MS } from '../shutdown.ts';
import { Deferred } from '../wait.ts';
import { Membership } from './membership.ts';
import { milliseconds, readGroup } from './subscribe-options.ts';
import {
  assignTasks,
  decode,
  encode,
  type MemberReport,
  type MemberTasks,
  NO_REPORT,
  NO_SHARE,
  type TaskList,
  type TaskPlacer,
} from './task-assignor.ts';
import { type TaskRunner, TaskRuns } from './task-runs.ts';

export type { TaskRunner };

export interface TaskGroupOptions {
  /** The name of the group. No consumer may use it at the same time. */
  readonly group: string;
  /** The name that `flotilla group describe` shows for this member. Default: the client's. */
  readonly clientId?: string | undefined;
  /**
   * Milliseconds without a heartbeat after which this member's tasks go to other members. Default: the broker's
   * `group.consumer.session.timeout.ms`.
   */
  readonly sessionTimeoutMs?: number | undefined;
  /** Milliseconds that a runner has to end after its signal fired. The task then moves, even if it is still running. Default: 30,000. */
  readonly graceMs?: number | undefined;
  /** Decides which member runs which task. All members need the same function. Default: as {@link TaskGroup} describes. */
  readonly place?: TaskPlacer | undefined;
  /** Called with this member's `data` from each placement, before its tasks start or stop. */
  readonly onData?: ((data: unknown) => void) | undefined;
}

const reads: OptionReaders<TaskGroupOptions> = {
  group: readGroup,
  clientId: text,
  sessionTimeoutMs: milliseconds,
  graceMs: milliseconds,
  place: callback,
  onData: callback,
};

/**
 * The maximum size of a task list as JSON. It is well below the limit for assignment data, because an assignment names a moving task twice,
 * and may also name the tasks of the previous list.
 */
const MAX_LIST_BYTES = 4 << 20;
/** A member's report to the assignor lists the tasks that are still stopping only if the report fits in this many bytes. */
const MAX_REPORT_BYTES = 32 << 10;
/**
 * The maximum size, as JSON, of the value passed to `setInfo`. It travels in the member's report, whose total size may be twice
 * {@link MAX_REPORT_BYTES}.
 */
const MAX_INFO_BYTES = 30 << 10;
/**
 * After a member has reported its state to the assignor, its next report waits for a new assignment or for this long. Each report discards
 * the assignment that is being computed, so frequent reports would prevent progress.
 */
const REPORT_MS = 250;

/**
 * A member of a group that shares named tasks. Created by {@link Client.shareTasks}.
 *
 * Each task runs on one member. The members' counts differ by at most one, and a change moves only the tasks that must move for that. Tasks
 * whose names are the same up to the last `/` are spread over the members. A task starts on its new member only after its previous runner
 * has ended, `graceMs` has passed, or the previous member's session has ended.
 */
export class TaskGroup implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #group: string;
  readonly #membership: Membership;
  readonly #calls: HandlerCalls;
  #failure: FlotillaError | undefined;
  #isClosed = false;
  readonly #runs: TaskRuns;
  readonly #onClosed: () => void;
  readonly #onData: TaskGroupOptions['onData'];
  readonly #ended = new Deferred<void>();
  /** Resolves when the member is closing and no runner is left. */
  readonly #stopped = new Deferred<void>();
  #list: TaskList = { version: NO_REPORT.version, tasks: [] };
  /**
   * The task list whose version was last reported. The member assigns with this list, so that the others know which version is in effect.
   */
  #announced = this.#list;
  #share: MemberTasks = NO_SHARE;
  #report: MemberReport = NO_REPORT;
  #info: unknown;
  /** Set while reports are paused (see REPORT_MS). A new member epoch ends the pause early. */
  #pause: { readonly timer: Timer; readonly epoch: number } | undefined;
  /** True if the member's state may have changed since its last report. */
  #hasNews = false;
  /** True if a runner was not started because the session had expired by this process's clock. */
  #isHeldBack = false;
  #isClosing = false;
  #closed: Promise<void> | undefined;

  /** @internal use {@link Client.shareTasks} */
  constructor(cluster: Cluster, options: TaskGroupOptions, run: TaskRunner, onClosed: () => void) {
    const { environment, observer } = cluster;
    const read = readOptions<TaskGroupOptions, 'group'>(observer, 'shareTasks', options, reads, { required: ['group'] });
    const { group, clientId = cluster.clientId ?? '', sessionTimeoutMs = 0, graceMs = 30_000, place } = read;
    this.#cluster = cluster;
    this.#group = group;
    this.#onClosed = onClosed;
    const inContext = cluster.contexts.capture();
    this.#onData = (data) => inContext(() => read.onData?.(data));
    this.#calls = new HandlerCalls(cluster.contexts);
    this.#runs = new TaskRuns({
      environment,
      log: observer.log,
      group,
      graceMs,
      calls: this.#calls,
      run: callback<TaskRunner>(run, 'The second argument of shareTasks'),
      mayStart: () => {
        // Start tasks only while the session is live. A process that was frozen may read an old assignment before its session timer fires.
        const { isLive } = this.#membership;
        this.#isHeldBack ||= !isLive;
        return isLive;
      },
      released: () => this.#changed(),
    });
    this.#membership = new Membership(
      cluster,
      new GroupCoordinator(cluster, group),
      {
        topics: [],
        pattern: '',
        instanceId: '',
        rack: '',
        clientId,
        sessionTimeoutMs,
        rebalanceTimeoutMs: graceMs,
        sharesTasks: true,
        userData: encode(NO_REPORT),
        assignor: (members) => assignTasks(this.#announced, members, place),
      },
      {
        assigned: ({ data }) => this.#assigned(data),
        answered: () => this.#answered(),
        held: () => [],
        removed: () => this.#removed(),
        failed: (error) => this.#fail(error),
      },
    );
    // Prevent an unhandled rejection if nobody awaits `ended`. The failure is logged anyway.
    this.#ended.promise.catch(() => {});
    this.#membership.join();
  }

  /**
   * Resolves after {@link close}. Rejects, once the tasks have stopped, if the member cannot join or stay in the group: with
   * GROUP_AUTHORIZATION_FAILED, INVALID_SESSION_TIMEOUT, INCONSISTENT_GROUP_PROTOCOL (consumers use the group) or GROUP_MAX_SIZE_REACHED.
   */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /**
   * Sets the list of tasks. The group uses the list with the highest `version` that any current member has, so give every member the list.
   * Lists with the same version must be equal. The call does nothing if this member already has that version or a higher one.
   * @param version a whole number, 0 or more
   * @throws FlotillaError INVALID_REQUEST, also if the names take more than 4 MiB as JSON, such as 21,000 names of 200 letters
   */
  setTasks(tasks: readonly string[], version: number): void {
    integer(0, Number.MAX_SAFE_INTEGER)(version, 'version');
    if (!Array.isArray(tasks)) throw invalidOption('tasks', 'an array of names', tasks);
    if (version <= this.#list.version) return;
    const names = Array.from(tasks, (task, at) => nonEmptyText(task, `tasks[${at}]`));
    const { length } = encode(names);
    if (length > MAX_LIST_BYTES)
      throw new FlotillaError(
        'INVALID_REQUEST',
        `The names of ${names.length} tasks take ${length} bytes. The limit is ${MAX_LIST_BYTES}.`,
      );
    this.#list = { version, tasks: names };
    this.#changed();
  }

  /**
   * Tells the group's `place` function about this member. A change causes a new placement.
   * @param info any JSON value
   * @throws FlotillaError INVALID_REQUEST if it takes more than 30 KiB as JSON
   */
  setInfo(info: unknown): void {
    const text = JSON.stringify(info ?? null);
    const { length } = new TextEncoder().encode(text);
    if (length > MAX_INFO_BYTES)
      throw new FlotillaError('INVALID_REQUEST', `The info takes ${length} bytes. The limit is ${MAX_INFO_BYTES}.`);
    this.#info = JSON.parse(text);
    this.#changed();
  }

  /** Whether this member holds the task now: it was not told to release it, and its session has not run out by its own clock. */
  holds(task: string): boolean {
    return this.#runs.isActive(task) && this.#membership.isLive;
  }

  /** Returns whether this member takes part in its group, for a readiness probe. It resolves within a second, and never rejects. */
  status(): Promise<Status> {
    return checkedStatus(this.#cluster.probe, () => this.ownStatus);
  }

  /** @internal The name of the group. */
  get group(): string {
    return this.#group;
  }

  /** @internal Always true, because a task group always has a function that runs its tasks. */
  get hasHandler(): boolean {
    return true;
  }

  /** @internal The member's status as far as it knows without asking the brokers. */
  get ownStatus(): Status {
    return workerStatus({
      subject: `The member of the group '${this.#group}'`,
      failure: this.#failure,
      isClosed: this.#isClosed,
      isStopping: this.#isClosing,
      isJoining: !this.#membership.isLive,
      trouble: this.#membership.trouble,
    });
  }

  /**
   * Stops the tasks and leaves the group, so that other members take over immediately. It never takes longer than `deadlineMs` (default
   * 10,000), even if a runner ignores its signal or the whole cluster is down. If a runner calls it, it resolves once the others have
   * ended.
   */
  close(options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    const closed = this.shutDown(options?.deadlineMs ?? DEFAULT_CLOSE_DEADLINE_MS);
    return this.noteCloseByHandler() ? this.untilOthersAreStored() : closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal Starts closing, if it has not started yet, and resolves when the member has fully closed. */
  shutDown(deadlineMs: number): Promise<void> {
    this.#closed ??= this.#close(deadlineMs).then(this.#ended.resolve);
    return this.#closed;
  }

  /**
   * @internal Returns true if the caller is one of this member's task runners. If so, remembers not to wait for that runner in its `close`
   * call.
   */
  noteCloseByHandler(): boolean {
    return this.#calls.noteCloseByHandler();
  }

  /** @internal For a `close` that a task runner called: resolves once the other runners have ended. */
  untilOthersAreStored(): Promise<void> {
    return this.#calls.untilOthersAreStored(this.shutDown(DEFAULT_CLOSE_DEADLINE_MS), async () => {});
  }

  async #close(deadlineMs: number): Promise<void> {
    const deadline = new CloseDeadline(this.#cluster.environment, deadlineMs);
    this.#isClosing = true;
    this.#pause?.timer.cancel();
    // Yield once, so that `#closed` is assigned before the runners' signals fire. Their listeners may call `close` too.
    await Promise.resolve();
    this.#runs.want([]);
    this.#changed();
    await deadline.wait(deadline.leftForHandlersMs, this.#stopped.promise);
    this.#runs.abandonAll();
    await this.#membership.leave(deadline.leftMs);
    this.#isClosed = true;
    this.#onClosed();
  }

  #fail(error: FlotillaError): void {
    this.#cluster.observer.log.error('task-group.failed', { group: this.#group, error });
    this.#failure ??= error;
    this.#closed ??= this.#close(DEFAULT_CLOSE_DEADLINE_MS).then(() => this.#ended.reject(error));
  }

  #assigned(data: Uint8Array): void {
    if (this.#isClosing) return;
    try {
      this.#share = decode(data, NO_SHARE);
    } catch (cause) {
      this.#fail(new FlotillaError('INCONSISTENT_GROUP_PROTOCOL', 'Another program assigns in this group. Use another group.', { cause }));
      return;
    }
    if (this.#share.data !== undefined) this.#onData?.(this.#share.data);
    this.#runs.want(this.#share.granted);
    this.#hasNews = true;
  }

  #answered(): void {
    if (this.#isHeldBack) {
      this.#isHeldBack = false;
      this.#runs.startWanted();
    }
    if (this.#pause?.epoch !== this.#membership.epoch) this.#resume();
    else this.#sendReport();
  }

  #removed(): void {
    this.#cluster.observer.log.warn('tasks.lost', { group: this.#group, tasks: this.#share.granted.length });
    this.#share = NO_SHARE;
    this.#runs.want([]);
  }

  #changed(): void {
    if (this.#isClosing && this.#runs.stopping.size === 0) this.#stopped.resolve();
    this.#hasNews = true;
    this.#sendReport();
  }

  #resume(): void {
    this.#pause?.timer.cancel();
    this.#pause = undefined;
    this.#sendReport();
  }

  #sendReport(): void {
    if (!this.#hasNews || this.#pause !== undefined || this.#isClosing) return;
    this.#hasNews = false;
    const report = { ...this.#progress(), version: this.#list.version, info: this.#info };
    const bytes = encode(report);
    if (isSameBytes(bytes, encode(this.#report))) return;
    this.#report = report;
    this.#announced = this.#list;
    this.#membership.setUserData(bytes);
    this.#pause = { epoch: this.#membership.epoch, timer: this.#cluster.environment.after(REPORT_MS, () => this.#resume()) };
  }

  /**
   * Returns the report that tells the assignor which revoked tasks are still stopping. It returns the previous report if no revoked task
   * has stopped yet, or if the list of stopping tasks is too long to send.
   */
  #progress(): MemberReport {
    const { revoked, revocation } = this.#share;
    const report = { version: this.#report.version, revocation, stopping: revoked.filter((task) => this.#runs.stopping.has(task)) };
    const isNews = report.stopping.length < revoked.length && encode(report).length <= MAX_REPORT_BYTES;
    return isNews ? report : this.#report;
  }
}
