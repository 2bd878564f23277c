/**
 * The Gregorian calendar in UTC, also before 1582. As in the United States, a week begins on Sunday, and the first week of a year or a
 * month holds its first day. A `day` counts from 1970, a `month` from 0, and the `year` 0 is 1 BC.
 */

export const DAY_MS = 86_400_000;
/** The range of a JavaScript Date, in milliseconds on each side of 1970: about 275,000 years. */
export const MAX_TIME_MS = 8.64e15;
/** The days from 1 March of the year 0 to 1 January 1970. Years are counted from March, so that a leap day is a year's last. */
const GREGORIAN_EPOCH = 719_468;

export function modulo(value: number, divisor: number): number {
  return ((value % divisor) + divisor) % divisor;
}

/** Returns the day of the week for days since 1970. 0 is Sunday. */
export function weekdayOf(day: number): number {
  return modulo(day + 4, 7);
}

/** Returns the first day of a month, in days since 1970. A month outside 0 to 11 carries into the year. */
export function monthStart(year: number, month: number): number {
  // Count years from March, so that the leap day is at the end of the year.
  const years = year + Math.floor((month - 2) / 12);
  const days = 365 * years + Math.floor(years / 4) + Math.floor((153 * modulo(month - 2, 12) + 2) / 5);
  return days - Math.floor(years / 100) + Math.floor(years / 400) - GREGORIAN_EPOCH;
}

/** A date. `month` counts from 0, and the year 0 is 1 BC. */
export interface CalendarDate {
  readonly year: number;
  readonly month: number;
  /** The day of the month, counted from 1. */
  readonly dayOfMonth: number;
}

export function dateOf(day: number): CalendarDate {
  let months = Math.floor(((day + GREGORIAN_EPOCH) * 12) / 365.2425) + 3;
  while (monthStart(0, months) > day) months--;
  return { year: Math.floor(months / 12), month: modulo(months, 12), dayOfMonth: day - monthStart(0, months) + 1 };
}

/** Returns the number, from 1, of the week that contains `day`, within a year or a month whose first day is `start`. */
export function weekOf(day: number, start: number): number {
  return Math.floor((day - start + weekdayOf(start)) / 7) + 1;
}
