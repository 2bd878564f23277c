/** Converts the fields of a record that tell queues when to deliver it to headers. */

import type { Clock } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { formatValue } from '../../base/format-value.ts';
import { isDate } from '../../base/realms.ts';
import { otherTimeUnit } from '../../base/time-units.ts';
import { DELIVER_AT_HEADER, EXPIRES_AT_HEADER, MAX_SCHEDULED_MS, scheduleValue } from '../../record/schedule.ts';
import type { RecordHeader } from '../../record/types.ts';

/** Only queues look at these fields. Other consumers get the record at once, with the fields as headers. */
export interface RecordSchedule {
  /**
   * No queue delivers the record before this time, in milliseconds since the epoch or as a Date. The topic's `retention.ms` limits how far
   * ahead it may be. Default: at once.
   */
  readonly deliverAt?: number | Date | undefined;
  /** Like `deliverAt`, as milliseconds from now. */
  readonly delay?: number | undefined;
  /** No queue delivers the record after this time. It becomes a dead letter instead. Default: never. */
  readonly expiresAt?: number | Date | undefined;
  /**
   * Names the job, in 1 to 1,024 bytes. Queues skip a later record with this id for the topic's `flotilla.job.id.window.ms` (5 minutes by
   * default), and then while this job still waits. `admin.queues` looks a job up, cancels or reschedules it by its id. The id picks
   * the partition unless the record has a key, which must then be the same in each send.
   */
  readonly jobId?: string | undefined;
}

const encoder = new TextEncoder();

/** Adds the headers for `deliverAt`, `delay` and `expiresAt`, replacing any of the same name. @throws FlotillaError INVALID_RECORD */
export function withSchedule(
  headers: readonly RecordHeader[],
  schedule: RecordSchedule,
  clock: Pick<Clock, 'wallMs'>,
): readonly RecordHeader[] {
  const dueMs = dueTimeOf(schedule, clock);
  const expiryMs = timeOf(schedule.expiresAt ?? undefined, 'expiresAt');
  if (dueMs !== undefined && expiryMs !== undefined && expiryMs <= dueMs)
    throw invalid('The record would expire before it is due. Correct expiresAt.');
  const times = [[DELIVER_AT_HEADER, dueMs] as const, [EXPIRES_AT_HEADER, expiryMs] as const];
  const added = times.flatMap(([key, timeMs]) => (timeMs === undefined ? [] : { key, value: encoder.encode(scheduleValue(timeMs)) }));
  return [...headers.filter(({ key }) => !added.some((header) => header.key === key)), ...added];
}

/** Returns when the record is due, in milliseconds since the epoch, or undefined for at once. @throws FlotillaError INVALID_RECORD */
export function dueTimeOf(schedule: RecordSchedule, clock: Pick<Clock, 'wallMs'>): number | undefined {
  const deliverAt = schedule.deliverAt ?? undefined;
  const delay = schedule.delay ?? undefined;
  if (deliverAt !== undefined && delay !== undefined) throw invalid('A record cannot have both deliverAt and delay. Remove one of them.');
  if (delay !== undefined && !(typeof delay === 'number' && delay >= 0 && clock.wallMs() + delay <= MAX_SCHEDULED_MS))
    throw invalid(`delay must be 0 or more milliseconds, and end before the year 2286. It is ${formatValue(delay)}.`);
  return delay === undefined ? timeOf(deliverAt, 'deliverAt') : clock.wallMs() + delay;
}

function timeOf(time: number | Date | undefined, name: string): number | undefined {
  if (time === undefined) return undefined;
  const timeMs = isDate(time) ? time.getTime() : time;
  const isNumber = typeof timeMs === 'number' && timeMs >= 0;
  if (isNumber && timeMs <= MAX_SCHEDULED_MS && timeMs >= LEAST_TIME_MS && otherTimeUnit(timeMs) === undefined) return timeMs;
  const advice = isNumber && timeMs < LEAST_TIME_MS && name === 'deliverAt' ? ' For a time from now, use delay.' : '';
  throw invalid(`${name} must be a Date or milliseconds since 1970, not ${formatValue(time)}.${advice}`);
}

/** The earliest accepted time, in 1973. A smaller number is probably a duration, or a time in seconds. */
const LEAST_TIME_MS = 10 ** 11;

function invalid(message: string): FlotillaError {
  return new FlotillaError('INVALID_RECORD', message);
}
