/** PostgreSQL's dates and times as text, and time zones. All counts are microseconds unless their names say otherwise. */

export const DAY = 86_400_000_000n;
/** What the JDBC driver and Debezium send for `infinity` and `-infinity`, whatever the unit. */
export const INFINITY = 9_223_372_036_825_200_000n;
export const MINUS_INFINITY = -9_223_372_036_832_400_000n;
/** The day count that stands for the date `infinity`. It is beyond PostgreSQL's last day. */
export const INFINITE_DAYS = 2 ** 31 - 1;

const DAY_MS = 86_400_000;
/** The calendar repeats after 400 years. That extends the range of a Date to PostgreSQL's. */
const CYCLE_DAYS = 146_097;
const MAX_DATE_MS = 8.64e15;
const TIME = /^([01]\d|2[0-4]):([0-5]\d)(?::([0-5]\d)(?:\.(\d+))?)? ?(?:(Z|UTC)|([+-])(\d\d)(?::?(\d\d)(?::(\d\d))?)?)?$/i;
const TIMESTAMP = /^(\d{4,7})-(\d\d)-(\d\d)(?:[ T](.{5,40}?))?( BC)?$/i;

/** A parsed time: its local value, and its offset from UTC if the text has one. Both are in microseconds. */
export interface ParsedTime {
  readonly local: bigint;
  readonly offset: bigint | undefined;
}

export function floorDivide(count: bigint, by: bigint): bigint {
  return count / by - (count % by < 0n ? 1n : 0n);
}

export function parseTime(text: string): ParsedTime | undefined {
  const [, hours, minutes, seconds, fraction = '', utc, sign, ...zone] = TIME.exec(text) ?? [];
  if (hours === undefined) return undefined;
  const local = countOf(hours, minutes, seconds) + BigInt(fraction.slice(0, 6).padEnd(6, '0'));
  return { local, offset: (utc ?? sign) ? (sign === '-' ? -1n : 1n) * countOf(...zone) : undefined };
}

function countOf(hours = '0', minutes = '0', seconds = '0'): bigint {
  return BigInt(((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1e6);
}

/** Reads a date or a timestamp, in ISO 8601 or as PostgreSQL writes it. */
export function parseTimestamp(text: string): ParsedTime | undefined {
  const [, digits, month, day, clock, era] = TIMESTAMP.exec(text) ?? [];
  const time = clock === undefined ? { local: 0n, offset: undefined } : parseTime(clock);
  if (digits === undefined || time === undefined) return undefined;
  const year = era ? 1 - Number(digits) : Number(digits);
  const cycles = Math.floor((year - 2000) / 400);
  const date = new Date(Date.UTC(year - cycles * 400, Number(month) - 1, Number(day)));
  if (date.getUTCMonth() !== Number(month) - 1) return undefined;
  return { local: BigInt(date.getTime() / DAY_MS + cycles * CYCLE_DAYS) * DAY + time.local, offset: time.offset };
}

/** Rewrites an ISO 8601 year 0 or signed year in PostgreSQL's notation, with BC if needed. Any other text is returned unchanged. */
export function withEra(text: string): string {
  const [, digits, rest] = /^([+-]\d{4,7}|0000)(-\d\d-\d\d.*)$/.exec(text) ?? [];
  if (digits === undefined) return text;
  const year = Number(digits);
  return `${String(year > 0 ? year : 1 - year).padStart(4, '0')}${rest}${year > 0 ? '' : ' BC'}`;
}

/** Formats days since 1970 as a date. `rest` is inserted between the day and a trailing BC. */
export function dateText(days: number, rest = ''): string {
  const cycles = Math.floor(days / CYCLE_DAYS);
  const iso = new Date((days - cycles * CYCLE_DAYS) * DAY_MS).toISOString();
  const year = Number(iso.slice(0, 4)) + cycles * 400;
  return `${String(year > 0 ? year : 1 - year).padStart(4, '0')}${iso.slice(4, 10)}${rest}${year > 0 ? '' : ' BC'}`;
}

/** Formats microseconds as a time with six fraction digits. It may be negative or longer than a day, as MySQL's TIME can be. */
export function timeText(count: bigint): string {
  if (count < 0n) return `-${timeText(-count)}`;
  const seconds = Number(count / 1_000_000n);
  const parts = [seconds / 3_600, (seconds / 60) % 60, seconds % 60].map((part) => String(Math.floor(part)).padStart(2, '0'));
  return `${parts.join(':')}.${String(count % 1_000_000n).padStart(6, '0')}`;
}

/** Formats microseconds since 1970 as a timestamp. `suffix`, such as `Z`, follows the fraction of the second. */
export function timestampText(count: bigint, suffix = ''): string {
  const days = floorDivide(count, DAY);
  return dateText(Number(days), `T${timeText(count - days * DAY)}${suffix}`);
}

export function zoneProblem(name: string): string | undefined {
  try {
    new Zone(name);
    return undefined;
  } catch {
    return 'This is not a time zone. Write it as UTC, Europe/Berlin or +02:00.';
  }
}

export class Zone {
  /** Such as `Europe/Berlin` or `+02:00`. */
  readonly name: string;
  readonly isUtc: boolean;
  /**
   * The zone's name for PostgreSQL's `TimeZone` setting. A fixed offset is in POSIX form, because PostgreSQL gives a bare offset the
   * opposite sign.
   */
  readonly setting: string;
  /** The zone's name for Temporal. */
  readonly #id: string;

  /** @param name As Java's `ZoneId` takes it. @throws RangeError */
  constructor(name = 'UTC') {
    const [, sign, hours = '', minutes = '00'] = /^(?:GMT|UTC?)?([+-])(\d\d?)(?::?(\d\d))?$/.exec(name) ?? [];
    const offset = `${hours.padStart(2, '0')}:${minutes}`;
    const timeZone = sign ? sign + offset : name.replace(/^(?:Z|UT)$/, 'UTC');
    this.name = timeZone;
    this.isUtc = timeZone === 'UTC';
    this.setting = sign ? `<${sign}${offset.replace(':', '')}>${sign === '+' ? '-' : '+'}${offset}` : timeZone;
    // Intl resolves old names that Temporal lacks, such as Java's PST.
    const id = this.isUtc ? timeZone : new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone;
    this.#id = new Temporal.ZonedDateTime(0n, id).timeZoneId;
  }

  toLocal(instant: bigint): bigint {
    return instant + this.#offsetAt(instant);
  }

  /**
   * Converts a local time to an instant. As in PostgreSQL, a time that occurs twice is the later instant, and one that the clocks skip uses
   * the earlier offset.
   */
  toInstant(local: bigint): bigint {
    const before = this.#offsetAt(local - DAY);
    const after = this.#offsetAt(local + DAY);
    return local - (before === after || this.#offsetAt(local - after) === after ? after : before);
  }

  /**
   * Returns the lowest local time that clocks will show from this instant on. Usually that is the current local time. Shortly before
   * daylight saving time ends it is earlier, because the clocks will be set back.
   */
  lowestFrom(instant: bigint): bigint {
    const offset = this.#offsetAt(instant);
    const setBack = offset - this.#offsetAt(instant + DAY);
    return instant + (setBack > 0n ? this.#offsetAt(instant + setBack) : offset);
  }

  #offsetAt(instant: bigint): bigint {
    if (this.isUtc) return 0n;
    const ms = Math.max(-MAX_DATE_MS, Math.min(MAX_DATE_MS, Number(floorDivide(instant, 1_000n))));
    return BigInt(Temporal.Instant.fromEpochMilliseconds(ms).toZonedDateTimeISO(this.#id).offsetNanoseconds / 1_000);
  }
}
