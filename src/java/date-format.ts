/** The patterns of Java's SimpleDateFormat, and formatting by them, in UTC and English. `date-parse.ts` reads dates. */
import { messageOf } from '../base/errors.ts';
import { type CalendarDate, DAY_MS, dateOf, modulo, monthStart, weekdayOf, weekOf } from './calendar.ts';

/** A run of one pattern letter, such as `yyyy`. */
export interface DateField {
  readonly letter: string;
  readonly count: number;
}
/** A compiled pattern: a list of fields and of literal texts. */
export type DatePattern = readonly (DateField | string)[];

export const MONTHS = 'January February March April May June July August September October November December'.split(' ');
export const WEEKDAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
const LETTERS = 'GyYMLwWDdFEuaHkKhmsSzZX';

/**
 * Compiles a SimpleDateFormat pattern. Unlike in Java, `S` is a fraction of a second, and `Y` without `w` is the calendar's year.
 * @throws SyntaxError whose message is a sentence for the user
 */
export function compileDatePattern(pattern: string): DatePattern {
  const parts = splitPattern(pattern);
  const has = (letters: string) => parts.some((part) => typeof part === 'object' && letters.includes(part.letter));
  if (has('hK') && !has('aHk')) throw new SyntaxError('Without `a` for AM or PM, h and K confuse morning and evening. Write HH.');
  if (has('D') && has('ML') && !has('d')) throw new SyntaxError('D is the day of the year. For the day of the month, write dd.');
  if (has('w')) return parts;
  return parts.map((part) => (typeof part === 'object' && part.letter === 'Y' ? { ...part, letter: 'y' } : part));
}

function splitPattern(pattern: string): DatePattern {
  return [...pattern.matchAll(/''|'((?:[^']|'')+)'(?!')|([a-zA-Z])\2*|[^a-zA-Z']+|'/g)].map(([whole, text, letter]) => {
    if (whole === "'") throw new SyntaxError("A quote is not closed. Write '' for the character.");
    if (letter === undefined) return (text ?? whole).replaceAll("''", "'");
    if (!LETTERS.includes(letter)) throw new SyntaxError(`The letter ${letter} has no meaning. Put plain text in quotes: '${letter}'.`);
    if (letter === 'X' && whole.length > 3) throw new SyntaxError('An offset is X, XX or XXX.');
    return { letter, count: whole.length };
  });
}

/** Returns what is wrong with a pattern, or undefined if it is right. */
export function datePatternProblem(pattern: string): string | undefined {
  try {
    compileDatePattern(pattern);
    return undefined;
  } catch (error) {
    return `This is not a usable pattern of Java's SimpleDateFormat. ${messageOf(error)}`;
  }
}

/** Formats a time, given in milliseconds since 1970 and the nanoseconds after them. */
export function formatDate(pattern: DatePattern, ms: number, nanos = 0): string {
  const time = modulo(ms, DAY_MS);
  const day = (ms - time) / DAY_MS;
  const date = dateOf(day);
  let text = '';
  for (const part of pattern) {
    if (typeof part === 'string') text += part;
    else if (part.letter === 'S') text += fractionOf(part, time, nanos);
    else text += wordOf(part, date, day, time) ?? padded(part, numberOf(part.letter, date, day, time));
  }
  return text;
}

/** Writes the fraction of the second. A pattern with fewer than three letters still gets all digits of the milliseconds. */
function fractionOf({ count }: DateField, time: number, nanos: number): string {
  const digits = String((time % 1_000) * 1_000_000 + nanos).padStart(9, '0');
  const kept = digits.slice(0, Math.max(3, count)).replace(/0+$/, '');
  return kept.padEnd(count, '0');
}

function wordOf({ letter, count }: DateField, { year, month }: CalendarDate, day: number, time: number): string | undefined {
  const length = count < 4 ? 3 : undefined;
  switch (letter) {
    case 'G':
      return year > 0 ? 'AD' : 'BC';
    case 'M':
    case 'L':
      return count < 3 ? undefined : MONTHS[month]?.slice(0, length);
    case 'E':
      return WEEKDAYS[weekdayOf(day)]?.slice(0, length);
    case 'a':
      return time < DAY_MS / 2 ? 'AM' : 'PM';
    case 'z':
      return count < 4 ? 'UTC' : 'Coordinated Universal Time';
    case 'Z':
      return '+0000';
    case 'X':
      return 'Z';
    default:
      return undefined;
  }
}

/** Returns the number that a pattern letter stands for at a time, which is given in milliseconds since midnight. */
export function numberOf(letter: string, { year, month, dayOfMonth }: CalendarDate, day: number, time: number): number {
  const hour = Math.floor(time / 3_600_000);
  switch (letter) {
    case 'y':
      return year > 0 ? year : 1 - year;
    case 'M':
    case 'L':
      return month + 1;
    case 'd':
      return dayOfMonth;
    case 'H':
      return hour;
    case 'k':
      return hour || 24;
    case 'K':
      return hour % 12;
    case 'h':
      return hour % 12 || 12;
    case 'm':
      return Math.floor(time / 60_000) % 60;
    case 's':
      return Math.floor(time / 1_000) % 60;
    case 'D':
      return day - monthStart(year, 0) + 1;
    case 'u':
      return weekdayOf(day) || 7;
    case 'Y':
    case 'w': {
      const weekYear = dateOf(day + 6 - weekdayOf(day)).year;
      return letter === 'Y' ? weekYear : weekOf(day, monthStart(weekYear, 0));
    }
    default: {
      const start = monthStart(year, month);
      return letter === 'W' ? weekOf(day, start) : Math.floor((day - start) / 7) + 1;
    }
  }
}

function padded({ letter, count }: DateField, value: number): string {
  const isShortYear = count === 2 && (letter === 'y' || letter === 'Y');
  return (value < 0 ? '-' : '') + String(Math.abs(isShortYear ? value % 100 : value)).padStart(count, '0');
}
