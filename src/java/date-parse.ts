/** Reads a date by a pattern of Java's SimpleDateFormat. Unlike Java, it refuses a date that does not exist, and text after the date. */
import { DAY_MS, dateOf, MAX_TIME_MS, modulo, monthStart, weekdayOf } from './calendar.ts';
import { type DateField, type DatePattern, MONTHS, numberOf, WEEKDAYS } from './date-format.ts';

const HOUR_MS = 3_600_000;
const abbreviated = (names: readonly string[]) => names.map((name) => name.slice(0, 3));
/** For each pattern letter that is written as a word, the lists of names to try, in order. */
const WORDS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  G: [
    ['BC', 'AD'],
    ['Before Christ', 'Anno Domini'],
  ],
  a: [['AM', 'PM']],
  M: [MONTHS, abbreviated(MONTHS)],
  E: [WEEKDAYS, abbreviated(WEEKDAYS)],
};
/** The known zone names, with their offsets in hours east of Greenwich. */
const ZONES = Object.entries({
  UTC: 0,
  'Coordinated Universal Time': 0,
  EST: -5,
  EDT: -4,
  CST: -6,
  CDT: -5,
  MST: -7,
  MDT: -6,
  PST: -8,
  PDT: -7,
  CET: 1,
  CEST: 2,
  EET: 2,
  EEST: 3,
  JST: 9,
});
const ISO_OFFSETS = [/Z|([+-])(\d\d)/y, /Z|([+-])(\d\d)(\d\d)/y, /Z|([+-])(\d\d):(\d\d)/y];
const OFFSET = /([+-])(\d\d)(\d\d)/y;
const GMT_OFFSET = /GMT(?:([+-])(\d\d?):(\d\d)|(?![+-]))/iy;

/** A time as milliseconds since 1970, and the nanoseconds after them. */
export interface ExactTime {
  readonly ms: number;
  readonly nanos: number;
}

/**
 * Parses a date by a SimpleDateFormat pattern. Returns undefined if the text does not fit the pattern.
 * @param nowMs decides the century of a two-digit year, which is at most 80 years before `nowMs`, and less than 20 years after it
 */
export function parseDate(pattern: DatePattern, text: string, nowMs: number): ExactTime | undefined {
  const reading = new DateScanner(text, nowMs);
  const isRead = pattern.every((part, at) => (typeof part === 'string' ? reading.literal(part) : reading.field(part, pattern[at + 1])));
  return isRead ? reading.time() : undefined;
}

function isNumeric({ letter, count }: DateField): boolean {
  return letter === 'M' || letter === 'L' ? count < 3 : !'GEazZX'.includes(letter);
}

/**
 * Scans one text along a pattern. `literal` and `field` each consume a part and return whether it fit, and `time` then combines the
 * collected fields.
 */
class DateScanner {
  readonly #text: string;
  readonly #nowMs: number;
  /** The fields read so far, by pattern letter and in the order of reading. */
  readonly #fields = new Map<string, number>();
  #at = 0;
  #nanos = 0;
  /**
   * The start of the hundred-year window in which two-digit years are placed, in milliseconds since 1970. It is set only if the parsed year
   * is the window's first year. A date in that year may lie before the window's start, and then moves 100 years forward.
   */
  #centuryStartMs: number | undefined;

  constructor(text: string, nowMs: number) {
    this.#text = text;
    this.#nowMs = nowMs;
  }

  literal(text: string): boolean {
    this.#at += text.length;
    return this.#text.startsWith(text, this.#at - text.length);
  }

  field(field: DateField, next: DateField | string | undefined): boolean {
    const letter = field.letter === 'L' ? 'M' : field.letter;
    const start = this.#at;
    if (!isNumeric(field) && letter in WORDS) return WORDS[letter]?.some((names) => this.#word(letter, names)) ?? false;
    this.#take(/[ \t]*/y);
    if (!isNumeric(field)) return this.#zone(field);
    // Limit the number to the pattern's width only if another number follows directly.
    const end = typeof next === 'object' && isNumeric(next) ? start + field.count : this.#text.length;
    const digits = /^\d{1,9}/.exec(this.#text.slice(this.#at, end))?.[0];
    if (digits === undefined || end > this.#text.length) return false;
    this.#at += digits.length;
    if (letter === 'S') return this.#fraction(digits, field);
    // With `yyyy`, the text 24 is a mistake, and not the year 24.
    if ((letter === 'y' || letter === 'Y') && field.count > 2 && digits.length < field.count) return false;
    const value = Number(digits);
    if (letter === 'y' || letter === 'Y') this.#set(letter, field.count < 3 && /^\d\d$/.test(digits) ? this.#fullYear(value) : value);
    else if (letter === 'k') this.#set('H', value === 24 ? 0 : value);
    else if (letter === 'h') this.#set('K', value === 12 ? 0 : value);
    else if (letter === 'u') this.#set('E', value % 7);
    else this.#set(letter, letter === 'M' ? value - 1 : value);
    return letter !== 'u' || (value >= 1 && value <= 7);
  }

  /** Returns undefined if text is left, or if the fields are not those of any time. */
  time(): ExactTime | undefined {
    const early = this.#timeIn(0);
    const ms = early < (this.#centuryStartMs ?? early) ? this.#timeIn(100) : early;
    const isValid = this.#at === this.#text.length && Math.abs(ms) <= MAX_TIME_MS && this.#agreesWith(ms);
    return isValid ? { ms, nanos: this.#nanos } : undefined;
  }

  /** Whether the time has the fields that were read. It does not if one was too large and has carried over, as in 30 February. */
  #agreesWith(ms: number): boolean {
    const local = ms + (this.#fields.get('Z') ?? 0);
    const time = modulo(local, DAY_MS);
    const day = (local - time) / DAY_MS;
    const date = dateOf(day);
    return [...this.#fields].every(([letter, value]) => {
      if (letter === 'M') return value === date.month;
      if (letter === 'E') return value === weekdayOf(day);
      if (letter === 'a') return value === Number(time >= DAY_MS / 2);
      return 'GyYSZ'.includes(letter) || value === numberOf(letter, date, day, time);
    });
  }

  /** Reads the fraction of a second, up to the pattern's number of digits, but at least the milliseconds. */
  #fraction(digits: string, { count }: DateField): true {
    const nanos = Number(digits.slice(0, Math.max(3, count)).padEnd(9, '0'));
    this.#set('S', Math.floor(nanos / 1_000_000));
    this.#nanos = nanos % 1_000_000;
    return true;
  }

  #word(letter: string, names: readonly string[]): boolean {
    const index = names.findIndex((name) => this.#takeWord(name));
    if (index >= 0) this.#set(letter, index);
    return index >= 0;
  }

  #zone({ letter, count }: DateField): boolean {
    const offset = letter === 'X' ? this.#take(ISO_OFFSETS[count - 1] as RegExp) : this.#take(OFFSET);
    const [whole, sign, hours = 0, minutes = 0] = offset ?? (letter === 'X' ? undefined : this.#take(GMT_OFFSET)) ?? [];
    const named = whole === undefined && letter !== 'X' ? ZONES.find(([name]) => this.#takeWord(name)) : undefined;
    this.#set('Z', (named?.[1] ?? 0) * HOUR_MS + (sign === '-' ? -1 : 1) * (Number(hours) * HOUR_MS + Number(minutes) * 60_000));
    return (whole ?? named) !== undefined && Number(hours) < 24 && Number(minutes) < 60;
  }

  #fullYear(short: number): number {
    const { year, month, dayOfMonth } = dateOf(Math.floor(this.#nowMs / DAY_MS));
    const first = year - 80;
    const startMs = (monthStart(first, month) + dayOfMonth - 1) * DAY_MS + modulo(this.#nowMs, DAY_MS);
    this.#centuryStartMs = short === first % 100 ? startMs : undefined;
    return first + modulo(short - first, 100);
  }

  #timeIn(laterYears: number): number {
    const get = (letter: string, fallback = 0) => this.#fields.get(letter) ?? fallback;
    const isHalfDay = this.#order('H') === 0 || this.#orderOfBoth('K', 'a') > this.#order('H');
    const hour = isHalfDay ? get('K') + 12 * get('a') : get('H');
    const time = hour * HOUR_MS + get('m') * 60_000 + get('s') * 1_000 + get('S');
    const isWeekDate = this.#order('Y') > this.#order('y');
    const yearOfEra = (isWeekDate ? get('Y') : get('y', 1970)) + laterYears;
    const year = get('G', 1) === 1 ? yearOfEra : 1 - yearOfEra;
    const rule = isWeekDate ? 'w' : this.#rule();
    return this.#day(rule, year) * DAY_MS + time - get('Z');
  }

  /** Returns the pattern letter of the field that determines the day. A week number takes priority only together with a weekday. */
  #rule(): string {
    const latest = (orders: Record<string, number>) => {
      const ranked = Object.entries(orders).sort(([a, x], [b, y]) => y - x || this.#order(b) - this.#order(a));
      return ranked.find(([, order]) => order > 0)?.[0];
    };
    const [d, D, W, F, w, E] = [...'dDWFwE'].map((letter) => this.#order(letter)) as [number, number, number, number, number, number];
    const complete = { d, D, W: this.#orderOfBoth('W', 'E'), F: this.#orderOfBoth('F', 'E'), w: this.#orderOfBoth('w', 'E') };
    return latest(complete) ?? latest({ W, F: Math.max(F, E), w }) ?? 'd';
  }

  #day(rule: string, year: number): number {
    const count = this.#fields.get(rule) ?? 1;
    const month = rule === 'D' || rule === 'w' ? 0 : (this.#fields.get('M') ?? 0);
    const start = monthStart(year, month);
    if (rule === 'd' || rule === 'D') return start + count - 1;
    const ahead = (this.#fields.get('E') ?? 0) - weekdayOf(start);
    return rule === 'F' ? start + modulo(ahead, 7) + 7 * (count - 1) : start + ahead + 7 * (count - 1);
  }

  #set(letter: string, value: number): void {
    this.#fields.delete(letter);
    this.#fields.set(letter, value);
  }

  /** Returns a field's position in the order of reading, from 1, or 0 if it was not read. */
  #order(letter: string): number {
    return this.#fields.has(letter) ? [...this.#fields.keys()].indexOf(letter) + 1 : 0;
  }

  #orderOfBoth(first: string, second: string): number {
    return this.#fields.has(first) && this.#fields.has(second) ? Math.max(this.#order(first), this.#order(second)) : 0;
  }

  #takeWord(word: string): boolean {
    const isThere = this.#text.slice(this.#at, this.#at + word.length).toLowerCase() === word.toLowerCase();
    if (isThere) this.#at += word.length;
    return isThere;
  }

  #take(sticky: RegExp): RegExpExecArray | undefined {
    sticky.lastIndex = this.#at;
    const found = sticky.exec(this.#text) ?? undefined;
    this.#at += found?.[0].length ?? 0;
    return found;
  }
}
