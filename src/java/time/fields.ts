/** The fields of dates and times. The calendar is Gregorian in all years, and weeks are those of the United States. */
import { DAY_MS, modulo, monthStart, weekdayOf, weekOf } from '../calendar.ts';

export interface LocalDate {
  /** Days since 1970. */
  readonly day: number;
  /** The year 0 is 1 BC. */
  readonly year: number;
  /** The month, counted from 1. */
  readonly month: number;
  readonly dayOfMonth: number;
}

/** Returns days since 1970. `month` counts from 1, and 13 is the next January. */
export function firstDay(year: number, month = 1): number {
  return monthStart(year, month - 1);
}

export function localDate(day: number): LocalDate {
  let months = Math.floor((day * 12) / 365.2425) + 1970 * 12 + 1;
  while (monthStart(0, months) > day) months--;
  return { day, year: Math.floor(months / 12), month: modulo(months, 12) + 1, dayOfMonth: day - monthStart(0, months) + 1 };
}

/**
 * A field of a date or a time, such as the month. It has a range, and is computed either from a date or from the nanoseconds since
 * midnight.
 */
export interface Field {
  readonly least: number;
  readonly most: number;
  readonly ofDate: ((date: LocalDate) => number) | undefined;
  readonly ofTime: ((nanos: number) => number) | undefined;
}

export const MILLI_NANOS = 1e6;
export const SECOND_NANOS = 1e9;
export const MINUTE_NANOS = 60 * SECOND_NANOS;
export const HOUR_NANOS = 60 * MINUTE_NANOS;
export const DAY_NANOS = 24 * HOUR_NANOS;
const MAX_YEAR = 999_999_999;

const dateField = (least: number, most: number, ofDate: Field['ofDate']): Field => ({ least, most, ofDate, ofTime: undefined });
const timeField = (most: number, ofTime: Field['ofTime']): Field => ({ least: 0, most, ofDate: undefined, ofTime });
const counter = (unit: number, count: number) => timeField(count - 1, (nanos) => Math.floor(nanos / unit) % count);
/** Returns the year of a date's week, which is the year of that week's Saturday. */
const weekYearOf = ({ day }: LocalDate) => localDate(day + 6 - weekdayOf(day)).year;

export const ERA = dateField(0, 1, ({ year }) => Number(year > 0));
export const YEAR = dateField(-MAX_YEAR, MAX_YEAR, ({ year }) => year);
export const YEAR_OF_ERA = dateField(1, MAX_YEAR, ({ year }) => (year > 0 ? year : 1 - year));
export const QUARTER = dateField(1, 4, ({ month }) => Math.ceil(month / 3));
export const MONTH = dateField(1, 12, ({ month }) => month);
export const DAY_OF_MONTH = dateField(1, 31, ({ dayOfMonth }) => dayOfMonth);
export const DAY_OF_YEAR = dateField(1, 366, ({ day, year }) => day - firstDay(year) + 1);
/** The day of the week. 1 is Sunday. */
export const DAY_OF_WEEK = dateField(1, 7, ({ day }) => weekdayOf(day) + 1);
export const WEEK_YEAR = dateField(-MAX_YEAR, MAX_YEAR, weekYearOf);
export const WEEK_OF_YEAR = dateField(1, 53, (date) => weekOf(date.day, firstDay(weekYearOf(date))));
export const WEEK_OF_MONTH = dateField(0, 6, ({ day, dayOfMonth }) => weekOf(day, day - dayOfMonth + 1));

/** AM or PM: 0 is the morning, and 1 the afternoon. */
export const HALF_DAY = counter(12 * HOUR_NANOS, 2);
/** The hour of the day. It goes up to 24, because parsing accepts 24:00 as the end of the day. */
export const HOUR = timeField(24, (nanos) => Math.floor(nanos / HOUR_NANOS));
export const CLOCK_HOUR = timeField(24, (nanos) => Math.floor(nanos / HOUR_NANOS) || 24);
export const HOUR_OF_HALF = counter(HOUR_NANOS, 12);
export const CLOCK_HOUR_OF_HALF = timeField(12, (nanos) => Math.floor(nanos / HOUR_NANOS) % 12 || 12);
export const MINUTE = counter(MINUTE_NANOS, 60);
export const SECOND = counter(SECOND_NANOS, 60);
export const NANO = counter(1, SECOND_NANOS);
export const MILLI_OF_DAY = counter(MILLI_NANOS, DAY_MS);
export const NANO_OF_DAY = counter(1, DAY_NANOS);
