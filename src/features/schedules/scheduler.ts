/** Runs a topic's schedules, for one term in which this broker leads the topic's partition 0. */
import { byIdentity } from '../../base/cache.ts';
import type { Timer } from '../../base/environment.ts';
import { sentenceOf } from '../../base/errors.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { RefusedRecordsError } from '../../broker/partition/refused-records.ts';
import type { ScheduleChange, ScheduleSettings } from '../../queue/schedules/changes.ts';
import { type Schedule, ScheduleTable } from '../../queue/schedules/table.ts';
import { partitionForKey } from '../../record/partitioner.ts';
import { ChangeWriter } from '../queues/change-writer.ts';
import { type Calendar, calendarOf, keyOf } from './calendar.ts';
import type { ScheduleContext } from './context.ts';
import { countTicks, type DueTicks, dueTicks, MISSED_AFTER_MS, nextTick, pastSent } from './due-ticks.ts';
import { OwnerQuotas } from './owner-quotas.ts';
import { TickBatch } from './tick-batch.ts';
import { REPORTED_AFTER_MS, TickSender, WEIGHT_BYTES } from './tick-sender.ts';

/** The shortest pause between two rounds of looking for due ticks. It limits the CPU cost, because each round examines all schedules. */
const MIN_SLEEP_MS = 10;
/** The longest pause between two rounds of looking for due ticks. The clock or a schedule owner's permissions may change without notice. */
const MAX_SLEEP_MS = 1_000;
/**
 * The limits of one round of sending due ticks: its duration, and the bytes in flight. Ticks beyond either limit wait for the next round.
 */
const ROUND_MS = 50;
const MAX_SENDING_BYTES = 8 << 20;
/**
 * The pause before the next attempt while a schedule's owner is over their produce quota. A quota accumulates only 250 ms of unused rate,
 * so a longer pause would waste part of the quota.
 */
const THROTTLED_MS = 200;
/**
 * The problem that is shown for a schedule whose record fails schema validation. It replaces the validator's own message, which quotes the
 * record, because callers who may not read the topic can see a schedule's problem too.
 */
const SCHEMA_PROBLEM = "Its record does not fit the topic's schema (flotilla.schema.validation). Set the schedule again to see why.";
const RECHECK_MS = 5_000;
const NEVER = Number.POSITIVE_INFINITY;
const NO_SCHEDULES = new ScheduleTable();
const encoder = new TextEncoder();

/** What the leader caches about a schedule in memory, until the schedule's settings change. */
interface ScheduleCache {
  readonly partitionKey: Uint8Array;
  /** The time of the next tick, and the version of the schedule's state for which it was computed. */
  next?: { readonly of: Schedule; readonly tickMs: number };
  calendar?: Calendar;
  /**
   * Why the schedule cannot send: the topic refuses its record, or this broker cannot parse its timing. Undefined if neither applies.
   * `recheckAtMs` is the monotonic time of the next check.
   */
  refusal?: { readonly problem: string; recheckAtMs: number } | undefined;
}

/**
 * Runs a topic's schedules. On a timer, it finds the due ticks (the times at which schedules fire), and passes them to the {@link
 * TickSender} in one batch for each partition.
 *
 * A schedule is skipped while it has an uncommitted change, or a batch whose outcome is not known yet. That keeps its ticks in order. The
 * scheduler closes when this broker's leadership ends.
 */
export class Scheduler {
  readonly context: ScheduleContext;
  /** The topic's partition 0. */
  readonly home: Partition;
  /** The schedules and bytes that uncommitted changes will add to the table. They already count against the topic's limits. */
  readonly reserved = { count: 0, bytes: 0 };
  readonly #writer: ChangeWriter;
  readonly #sender: TickSender;
  readonly #quotas: OwnerQuotas;
  readonly #closing = new AbortController();
  readonly #onClosed: () => void;
  /** The names of the schedules with an uncommitted change. They send no ticks and take no other edits until it commits. */
  readonly #changing = new Set<string>();
  readonly #notesOf = byIdentity(
    ({ name, record }: ScheduleSettings): ScheduleCache => ({ partitionKey: record.key ?? encoder.encode(name) }),
  );
  #wake: { readonly timer: Timer; readonly atMs: number } | undefined;
  #countedSkips: number;

  /** `home` is the topic's partition 0, which this broker leads. Its state must have applied all that earlier leaders committed. */
  constructor(context: ScheduleContext, home: Partition, onClosed: () => void) {
    this.context = context;
    this.home = home;
    this.#onClosed = onClosed;
    this.#countedSkips = this.table.skips.count;
    this.#writer = new ChangeWriter(home, context.environment, context.decisionHold);
    this.#quotas = new OwnerQuotas(context);
    this.#sender = new TickSender({
      context,
      home,
      writer: this.#writer,
      signal: this.#closing.signal,
      refused: (steps) => this.#checkRecords(steps.flatMap(({ name }) => this.table.byName.get(name)?.settings ?? [])),
      freed: () => this.#wakeIn(0),
    });
    this.#wakeIn(0);
  }

  get table(): ScheduleTable {
    return this.home.state.queues?.schedules ?? NO_SCHEDULES;
  }

  get leads(): boolean {
    return this.#writer.mayWrite && !this.home.replica.closed && !this.#closing.signal.aborted;
  }

  close(): void {
    if (this.#closing.signal.aborted) return;
    const error = this.home.state.notLeader(`this broker no longer runs the schedules of ${this.home.topic}`);
    this.#closing.abort(error);
    this.#writer.close(error);
    this.#wake?.timer.cancel();
    this.#onClosed();
  }

  isChanging(name: string): boolean {
    return this.#changing.has(name);
  }

  /** Commits a change of one schedule. @throws NOT_LEADER_OR_FOLLOWER. */
  async write(name: string, change: ScheduleChange, bytes = name.length): Promise<void> {
    this.#changing.add(name);
    await this.#writer.write(change, 2 + Math.ceil(bytes / WEIGHT_BYTES));
    this.#changing.delete(name);
    this.#wakeIn(10 * MIN_SLEEP_MS);
  }

  /** Returns the time of the schedule's next unsent tick, or Infinity if it is paused or has none. */
  nextTickOf(schedule: Schedule): number {
    const { settings } = schedule;
    if (settings.isPaused) return NEVER;
    const notes = this.#notesOf(settings);
    if (notes.next?.of === schedule) return notes.next.tickMs;
    try {
      notes.calendar ??= calendarOf(settings.timing);
      notes.next = { of: schedule, tickMs: nextTick(schedule, notes.calendar) };
    } catch (error) {
      // The timing was accepted by another broker, whose Node.js may know a time zone that this one does not.
      notes.refusal = { problem: `This broker cannot read its timing: ${sentenceOf(error)} Upgrade the broker.`, recheckAtMs: NEVER };
      notes.next = { of: schedule, tickMs: NEVER };
    }
    return notes.next.tickMs;
  }

  /** Counts the schedule's ticks that are due, leaving out those in a batch that is already being sent. */
  countOverdue(schedule: Schedule, nowMs: number): number {
    const { name, timing } = schedule.settings;
    const step = this.#sender.steps.get(name);
    const afterMs = step?.fromMs === schedule.throughMs ? step.throughMs : this.nextTickOf(schedule) - 1;
    return afterMs < nowMs ? countTicks(calendarOf(timing), afterMs, nowMs) : 0;
  }

  /** Returns why the schedule cannot send its ticks, or undefined if it can or is paused. */
  problemOf(schedule: Schedule, nowMs: number): string | undefined {
    const { settings } = schedule;
    if (settings.isPaused) return undefined;
    const tickMs = this.nextTickOf(schedule);
    const own = this.context.ownerProblem(this.home.topic, settings) ?? this.#notesOf(settings).refusal?.problem;
    if (own !== undefined) return own;
    if (tickMs > nowMs) return clockProblem(schedule, nowMs);
    if (tickMs <= nowMs - REPORTED_AFTER_MS && this.#quotas.isExceeded(settings))
      return `Its owner ${settings.owner.principal} is over its quota producer_byte_rate. Raise that, or send less.`;
    return this.#sender.problemOf(this.#partitionOf(settings));
  }

  #partitionOf(settings: ScheduleSettings): number {
    return partitionForKey(this.#notesOf(settings).partitionKey, Math.max(1, this.context.partitionCountOf(this.home.topicId)));
  }

  #wakeIn(wantedMs: number): void {
    const { environment } = this.context;
    const sleepMs = Math.min(Math.max(wantedMs, MIN_SLEEP_MS), MAX_SLEEP_MS);
    const atMs = environment.monotonicMs() + sleepMs;
    if (this.#closing.signal.aborted || (this.#wake !== undefined && this.#wake.atMs <= atMs)) return;
    this.#wake?.timer.cancel();
    const timer = environment.after(sleepMs, () => {
      this.#wake = undefined;
      if (this.leads) this.#round();
      else this.close();
    });
    this.#wake = { timer, atMs };
  }

  #round(): void {
    const { clock, environment, counts } = this.context;
    const nowMs = clock.earliestMs();
    const believedMs = clock.believedMs();
    const endMs = environment.monotonicMs() + ROUND_MS;
    const due: { schedule: Schedule; tickMs: number }[] = [];
    let nextMs = NEVER;
    for (const schedule of this.table.byName.values()) {
      const { settings, throughMs, sinceMs } = schedule;
      if (settings.isPaused || this.#changing.has(settings.name) || this.#sender.steps.has(settings.name)) continue;
      // A clock that was wrongly ahead has advanced the schedule into the future. Moves it back to the present, so that it fires again.
      if (throughMs > believedMs + MISSED_AFTER_MS && believedMs >= sinceMs && pastSent(schedule, believedMs) < throughMs)
        this.#skipTo(schedule, believedMs, 0);
      else if (this.#notesOf(settings).next?.of !== schedule && environment.monotonicMs() > endMs) nextMs = nowMs;
      else {
        const tickMs = this.nextTickOf(schedule);
        if (tickMs <= nowMs) due.push({ schedule, tickMs });
        else nextMs = Math.min(nextMs, tickMs);
      }
    }
    due.sort((a, b) => a.tickMs - b.tickMs);
    const isDone = this.#send(due, nowMs);
    counts.skipped += this.table.skips.count - this.#countedSkips;
    this.#countedSkips = this.table.skips.count;
    this.#wakeIn(isDone ? nextMs - clock.earliestMs() : 0);
  }

  /** Builds and sends batches for the due schedules. Returns false if the round's time ran out first. */
  #send(due: readonly { schedule: Schedule; tickMs: number }[], nowMs: number): boolean {
    const { environment, crc32c } = this.context;
    const endMs = environment.monotonicMs() + ROUND_MS;
    const batches = new Map<number, TickBatch>();
    const decided = new Map<string, DueTicks>();
    const rechecked: ScheduleSettings[] = [];
    let room = MAX_SENDING_BYTES - this.#sender.bytes;
    for (const { schedule, tickMs } of due) {
      const { settings, sentSpans } = schedule;
      const { refusal } = this.#notesOf(settings);
      if (refusal !== undefined && refusal.recheckAtMs <= endMs) {
        refusal.recheckAtMs = NEVER;
        rechecked.push(settings);
      }
      const partition = this.#partitionOf(settings);
      if (refusal !== undefined || this.#sender.isBusy(partition) || batches.get(partition)?.isFull) continue;
      if (this.context.ownerProblem(this.home.topic, settings) !== undefined) continue;
      if (this.#quotas.isExceeded(settings)) {
        this.#wakeIn(THROTTLED_MS);
        continue;
      }
      const throughMs = Math.min(nowMs, (sentSpans.find(([fromMs]) => fromMs > tickMs)?.[0] ?? NEVER) - 1);
      const key = `${keyOf(settings.timing)} ${settings.missed} ${nowMs - tickMs} ${nowMs - throughMs}`;
      const ticks = decided.getOrInsertComputed(key, () =>
        dueTicks(calendarOf(settings.timing), settings.missed, tickMs, throughMs, nowMs),
      );
      if (ticks.ticks.length === 0) this.#skipTo(schedule, throughMs, ticks.skipped);
      else {
        const batch = batches.get(partition) ?? new TickBatch(crc32c, this.#sender.maxBytesOf(partition), nowMs);
        const before = batch.sizeBytes;
        batch.add(settings, schedule.throughMs, ticks);
        batches.set(partition, batch);
        room -= batch.sizeBytes - before;
        this.#quotas.take(settings, batch.sizeBytes - before);
      }
      if (room <= 0 || environment.monotonicMs() > endMs) break;
    }
    const isDone = decided.size === 0 || environment.monotonicMs() <= endMs;
    for (const [partition, batch] of batches) this.#sender.send(partition, batch);
    void this.#checkRecords(rechecked);
    return isDone;
  }

  #skipTo({ settings: { name }, throughMs: fromMs }: Schedule, throughMs: number, skipped: number): void {
    const step = { name, fromMs, firstMs: 0, throughMs, sent: 0, skipped };
    this.write(name, { type: 'ticksSkipped', step, atMs: throughMs }).catch(this.context.failureOf);
  }

  /**
   * Checks the record of each schedule, and suspends the schedules whose record the topic refuses. Otherwise they would keep failing the
   * batches that they share with other schedules.
   */
  async #checkRecords(all: readonly ScheduleSettings[]): Promise<void> {
    const { environment, checkRecord, failureOf } = this.context;
    const problemOf = (error: unknown) => (error instanceof RefusedRecordsError ? SCHEMA_PROBLEM : failureOf(error).message);
    for (const [at, settings] of all.entries()) {
      if (at % 100 === 99) await new Promise<void>((resolve) => environment.nextTurn(resolve));
      if (!this.leads) return;
      this.#notesOf(settings).refusal = await checkRecord(this.home, settings).then(
        () => undefined,
        (error: unknown) => ({ problem: problemOf(error), recheckAtMs: environment.monotonicMs() + RECHECK_MS }),
      );
    }
  }
}

function clockProblem(schedule: Schedule, nowMs: number): string | undefined {
  const untilMs = pastSent(schedule, schedule.throughMs);
  if (untilMs <= nowMs + MISSED_AFTER_MS) return undefined;
  const [until, now] = [untilMs, nowMs].map((timeMs) => new Date(timeMs).toISOString());
  return `It is done with its ticks up to ${until}, but the broker's clock shows ${now}. Correct the clock. If it is right, delete the schedule and set it again.`;
}
