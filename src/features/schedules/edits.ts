/** Creates, changes and deletes a topic's schedules. It runs on the leader of the topic's partition 0, whose log stores them. */
import { isSameBytes } from '../../base/bytes.ts';
import { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import { CLOCK_JUMP_MS } from '../../broker/time/trusted-clock.ts';
import { type ScheduleSettings, scheduleSettings } from '../../queue/schedules/changes.ts';
import { type Schedule, sizeOfSettings } from '../../queue/schedules/table.ts';
import { bytesOf } from '../../rsm/layout.ts';
import { keyOf } from './calendar.ts';
import type { Scheduler } from './scheduler.ts';

/**
 * The limits on the schedules of one topic. They are needed because each replica of the topic's partition 0 holds all of its schedules in
 * memory, and writes them into each snapshot.
 */
export const MAX_SCHEDULES = 20_000;
export const MAX_SCHEDULES_BYTES = 16 << 20;
/** How long a change of a schedule's timing, a pause or a deletion waits for the schedule's due ticks to be sent first. */
const DRAIN_MS = 3_000;
const POLL_MS = 20;

/**
 * Computes a schedule's new settings from its current ones, which are undefined if it does not exist. It returns undefined to delete the
 * schedule, and throws to refuse the edit. It may be called several times.
 */
export type Edit = (before: ScheduleSettings | undefined) => ScheduleSettings | undefined;

/** @throws The errors of `edit`, NOT_LEADER_OR_FOLLOWER, POLICY_VIOLATION. */
export async function editSchedule(scheduler: Scheduler, name: string, edit: Edit, signal: AbortSignal): Promise<void> {
  const { environment, clock } = scheduler.context;
  const drainedMs = environment.monotonicMs() + DRAIN_MS;
  for (; ; await pause(environment, POLL_MS, signal)) {
    signal.throwIfAborted();
    if (!scheduler.leads) throw scheduler.home.state.notLeader('the leader changed before the schedule was changed');
    if (scheduler.isChanging(name)) continue;
    const nowMs = Math.max(1, clock.believedMs());
    const schedule = scheduler.table.byName.get(name);
    const settings = edit(schedule?.settings);
    if (schedule === undefined) return settings && store(scheduler, settings, firstStart(scheduler, name, nowMs), 0);
    if (settings !== undefined && keepsTicks(schedule, settings))
      return isSameBytes(bytesOf(scheduleSettings, settings), bytesOf(scheduleSettings, schedule.settings))
        ? undefined
        : store(scheduler, settings, 0, 0);
    const isDraining = scheduler.nextTickOf(schedule) <= nowMs && scheduler.problemOf(schedule, nowMs) === undefined;
    if (isDraining && environment.monotonicMs() < drainedMs) continue;
    if (settings === undefined) return scheduler.write(name, { type: 'scheduleDeleted', name });
    return store(scheduler, settings, nowMs, scheduler.countOverdue(schedule, nowMs));
  }
}

function keepsTicks({ settings: before }: Schedule, after: ScheduleSettings): boolean {
  return before.isPaused === after.isPaused && keyOf(before.timing) === keyOf(after.timing);
}

/**
 * Returns the time from which a new schedule fires. That is normally now. If a deleted schedule had the same name, it is no earlier than
 * that schedule's last tick, so that no tick is sent twice. A last tick far in the future is ignored, because it came from a wrong clock.
 */
function firstStart({ table }: Scheduler, name: string, nowMs: number): number {
  const lastMs = table.deleted.get(name) ?? 0;
  return lastMs > nowMs + CLOCK_JUMP_MS ? nowMs : Math.max(nowMs, lastMs);
}

async function store(scheduler: Scheduler, settings: ScheduleSettings, startMs: number, skipped: number): Promise<void> {
  const { table, reserved, home } = scheduler;
  const before = table.byName.get(settings.name)?.settings;
  const count = Number(before === undefined);
  const bytes = Math.max(0, sizeOfSettings(settings) - (before === undefined ? 0 : sizeOfSettings(before)));
  const full = (limit: string) =>
    new FlotillaError('POLICY_VIOLATION', `Topic ${home.topic} can have ${limit}. Delete some, or use another topic.`);
  if (count > 0 && table.byName.size + reserved.count >= MAX_SCHEDULES) throw full(`${MAX_SCHEDULES} schedules`);
  if (bytes > 0 && table.bytes + reserved.bytes + bytes > MAX_SCHEDULES_BYTES) throw full(`${MAX_SCHEDULES_BYTES >> 20} MiB of schedules`);
  reserved.count += count;
  reserved.bytes += bytes;
  try {
    await scheduler.write(settings.name, { type: 'scheduleSet', settings, startMs, skipped }, sizeOfSettings(settings));
  } finally {
    reserved.count -= count;
    reserved.bytes -= bytes;
  }
}
