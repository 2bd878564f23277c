/** The header names and settings of schedules that brokers and clients share. */

/** The header that holds the schedule's name, in each record that a schedule sends (a tick). */
export const SCHEDULE_HEADER = 'flotilla-schedule';
/** The header that holds the time for which a schedule's record (a tick) was planned, as text such as `2027-03-28T01:00:00.000Z`. */
export const TICK_HEADER = 'flotilla-tick';

/** The policies for ticks (planned records) that a schedule has missed. A policy is stored on disk as its position in this list. */
export const MISSED_TICKS = ['latest', 'all', 'skip'] as const;
/**
 * What a schedule does with ticks (its planned records) that are over a minute late, as after an outage. Ticks that are not sent count as
 * skipped.
 *
 * - `latest` sends the newest late tick, unless a later tick is on time.
 * - `all` sends the newest 1,000 of the last 7 days, and at least what `latest` sends.
 * - `skip` sends none.
 */
export type MissedTicks = (typeof MISSED_TICKS)[number];
