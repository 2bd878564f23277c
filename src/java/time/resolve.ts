/** Combines parsed fields into a date and a time, as Java's ResolverStyle.SMART does. */
import { weekdayOf } from '../calendar.ts';
import * as fields from './fields.ts';
import { type Field, firstDay, localDate } from './fields.ts';

type FieldValues = Map<Field, number>;

export interface ResolvedDateTime {
  /** Days since 1970, if the fields make a whole date. */
  readonly day: number | undefined;
  /** Nanoseconds since midnight, if the fields make a whole time. */
  readonly nanos: number | undefined;
  /**
   * The parsed fields that did not combine into a whole date or time. Any year among them is stored under YEAR, and any hour under HOUR or
   * HOUR_OF_HALF.
   */
  readonly rest: ReadonlyMap<Field, number>;
}

/** Sets a field. Returns false if it already has a different value. */
export function setField(values: FieldValues, field: Field, value: number): boolean {
  if ((values.get(field) ?? value) !== value) return false;
  values.set(field, value);
  return true;
}

/**
 * Combines the fields into a date and a time, and modifies `values`. Returns undefined if a field is out of range or contradicts another.
 */
export function resolve(values: FieldValues): ResolvedDateTime | undefined {
  for (const [{ least, most }, value] of values) if (value < least || value > most) return undefined;
  if (!combineYears(values) || !combineHours(values)) return undefined;
  const isEndOfDay = values.get(fields.HOUR) === 24;
  const day = dayOf(values);
  const nanos = nanosOf(values);
  if (isEndOfDay && nanos !== fields.DAY_NANOS) return undefined;
  const time = isEndOfDay ? 0 : nanos;
  const date = day === undefined || values.size === 0 ? undefined : localDate(day);
  for (const [field, value] of values) {
    const actual = (date && field.ofDate?.(date)) ?? (time === undefined ? undefined : field.ofTime?.(time));
    if (actual === value) values.delete(field);
    else if (actual !== undefined) return undefined;
  }
  return { day: day === undefined ? undefined : day + Number(isEndOfDay), nanos: time, rest: values };
}

/** Returns a date as days since 1970. A day past the end of the month becomes its last day. */
export function dayInMonth(year: number, month: number, dayOfMonth: number): number {
  return Math.min(firstDay(year, month) + dayOfMonth, firstDay(year, month + 1)) - 1;
}

function remove(values: FieldValues, field: Field): number | undefined {
  const value = values.get(field);
  values.delete(field);
  return value;
}

function combineYears(values: FieldValues): boolean {
  const ofEra = remove(values, fields.YEAR_OF_ERA);
  if (ofEra === undefined) return true;
  const isOurEra = (remove(values, fields.ERA) ?? values.get(fields.YEAR) ?? 1) > 0;
  return setField(values, fields.YEAR, isOurEra ? ofEra : 1 - ofEra);
}

function combineHours(values: FieldValues): boolean {
  const clock = remove(values, fields.CLOCK_HOUR);
  if (clock !== undefined && !setField(values, fields.HOUR, clock % 24)) return false;
  const clockOfHalf = remove(values, fields.CLOCK_HOUR_OF_HALF);
  if (clockOfHalf !== undefined && !setField(values, fields.HOUR_OF_HALF, clockOfHalf % 12)) return false;
  if (!values.has(fields.HALF_DAY) || !values.has(fields.HOUR_OF_HALF)) return true;
  return setField(values, fields.HOUR, 12 * (remove(values, fields.HALF_DAY) ?? 0) + (remove(values, fields.HOUR_OF_HALF) ?? 0));
}

/**
 * Computes the days since 1970, if the fields make a whole date. It removes some of the fields that it used from `values`. The caller
 * checks that the remaining fields agree with the date.
 */
function dayOf(values: FieldValues): number | undefined {
  const year = values.get(fields.YEAR);
  const month = values.get(fields.MONTH);
  if (year !== undefined && month !== undefined && values.has(fields.DAY_OF_MONTH)) {
    values.delete(fields.YEAR);
    values.delete(fields.MONTH);
    return dayInMonth(year, month, remove(values, fields.DAY_OF_MONTH) as number);
  }
  if (year !== undefined && values.has(fields.DAY_OF_YEAR)) return firstDay(year) + (values.get(fields.DAY_OF_YEAR) as number) - 1;
  const weekday = values.get(fields.DAY_OF_WEEK);
  const weekYear = values.get(fields.WEEK_YEAR);
  if (weekday === undefined) return undefined;
  const inWeek = (first: number, week: number) => first - weekdayOf(first) + 7 * (week - 1) + weekday - 1;
  if (year !== undefined && month !== undefined && values.has(fields.WEEK_OF_MONTH)) {
    values.delete(fields.YEAR);
    values.delete(fields.MONTH);
    return inWeek(firstDay(year, month), remove(values, fields.WEEK_OF_MONTH) as number);
  }
  if (year !== undefined || weekYear === undefined || !values.has(fields.WEEK_OF_YEAR)) return undefined;
  // Week 53 of a year with 52 weeks falls into the next year, so the check of the remaining fields refuses it.
  return inWeek(firstDay(weekYear), values.get(fields.WEEK_OF_YEAR) as number);
}

/**
 * Computes the nanoseconds since midnight, if the fields make a whole time. The smallest units may be missing, as in 10:30, but an hour and
 * a second without a minute make no time.
 */
function nanosOf(values: FieldValues): number | undefined {
  const [hour, minute, second, nano] = [fields.HOUR, fields.MINUTE, fields.SECOND, fields.NANO].map((field) => values.get(field));
  const millis = values.get(fields.MILLI_OF_DAY);
  if (values.has(fields.NANO_OF_DAY)) return values.get(fields.NANO_OF_DAY);
  if (millis !== undefined) return millis * fields.MILLI_NANOS + ((nano ?? 0) % fields.MILLI_NANOS);
  if (hour === undefined || (minute === undefined && second !== undefined) || (second === undefined && nano !== undefined))
    return undefined;
  values.delete(fields.HOUR);
  return hour * fields.HOUR_NANOS + (minute ?? 0) * fields.MINUTE_NANOS + (second ?? 0) * fields.SECOND_NANOS + (nano ?? 0);
}
