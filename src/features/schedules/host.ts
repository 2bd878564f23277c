/** The schedulers of the topics whose partition 0 this broker leads. */
import type { Timer } from '../../base/environment.ts';
import { PeriodicTask } from '../../base/periodic-task.ts';
import { checkOwnsQueues } from '../../broker/partition/mirror-rules.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { loadCron } from './calendar.ts';
import type { ScheduleContext } from './context.ts';
import { Scheduler } from './scheduler.ts';

const LOADING_MS = 100;
/**
 * How often the wall clock is read, even if this broker runs no schedules. The steady clock distrusts a jump of the wall clock for a while
 * after it first notices the jump. Without regular reads, that period could begin days after the jump, when this broker gets its first
 * schedule.
 */
const CLOCK_MS = 10_000;

/**
 * Runs one {@link Scheduler} for each topic with schedules whose partition 0 (its home) this broker leads. The host goes from `starting` to
 * `serving` to `stopped`, and opens schedulers only while it is serving.
 */
export class ScheduleHost {
  readonly context: ScheduleContext;
  readonly #running = new Map<Partition, Scheduler>();
  /**
   * The partitions that this broker has just begun to lead, and whose state has not loaded far enough to tell whether they have schedules.
   */
  readonly #loading = new Set<Partition>();
  readonly #readingClock: PeriodicTask;
  #timer: Timer | undefined;
  #state: 'starting' | 'serving' | 'stopped' = 'starting';

  constructor(context: ScheduleContext) {
    this.context = context;
    const read = async () => void context.clock.believedMs();
    this.#readingClock = new PeriodicTask(context.environment, () => CLOCK_MS, read);
  }

  start(): void {
    this.#readingClock.start();
  }

  /**
   * Starts opening schedulers. Call it once the broker has caught up with the metadata, so that no schedule runs on revoked permissions.
   */
  serve(): void {
    if (this.#state === 'starting') this.#state = 'serving';
    this.#openLoaded();
  }

  stop(): Promise<void> {
    this.#state = 'stopped';
    this.#timer?.cancel();
    for (const scheduler of this.#running.values()) scheduler.close();
    return this.#readingClock.stop();
  }

  leadershipChanged(partition: Partition): void {
    if (partition.partition !== 0) return;
    const scheduler = this.#running.get(partition);
    if (scheduler?.leads === false) scheduler.close();
    if (partition.isLeader) this.#openSoon(partition);
  }

  /**
   * Returns the scheduler of the topic whose partition 0 is `home`, and starts it if needed.
   * @throws NOT_LEADER_OR_FOLLOWER, INVALID_REQUEST (a mirror).
   */
  async of(home: Partition): Promise<Scheduler> {
    await loadCron();
    const known = this.#running.get(home);
    if (known?.leads) return known;
    known?.close();
    home.checkReader(0, true);
    if (!home.state.isCurrent || this.#state !== 'serving') throw home.state.notLeader(`${home.topic}-0 is being loaded`);
    checkOwnsQueues(home);
    const scheduler = new Scheduler(this.context, home, () => this.#running.delete(home));
    this.#running.set(home, scheduler);
    return scheduler;
  }

  #openSoon(home: Partition): void {
    this.#loading.add(home);
    if (this.#state === 'serving') this.#timer ??= this.context.environment.after(LOADING_MS, () => this.#openLoaded());
  }

  #openLoaded(): void {
    const homes = [...this.#loading].filter(({ isLeader, replica }) => isLeader && !replica.closed);
    this.#timer = undefined;
    this.#loading.clear();
    for (const home of homes) {
      if (!home.state.isCurrent) this.#openSoon(home);
      else if (home.state.queues?.schedules?.byName.size)
        this.of(home).catch((error: unknown) => this.context.failureOf(error).retriable && this.#openSoon(home));
    }
  }
}
