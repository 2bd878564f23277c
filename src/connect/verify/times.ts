/**
 * The meaning of a date, a time or a duration, as nanoseconds. This code shares nothing with the connectors' conversions, so that a mistake
 * in one of those is not repeated here.
 */
import { LOGICAL, type Schema, type Value } from '../api/record.ts';
import type { ComparedType, TimeZone } from '../api/verify.ts';

export type TimeKind = 'date' | 'time' | 'interval' | 'timestamp' | 'instant';

/**
 * The nanoseconds since 1970, since midnight, or of a duration. It is text for what no count can say: an infinite date, a time of day with
 * an offset, and a duration with months or days, whose lengths vary.
 */
export type TimeMeaning = bigint | string;

const MICROSECOND = 1_000n;
const MILLISECOND = 1_000_000n;
const SECOND = 1_000_000_000n;
const DAY = 86_400n * SECOND;
const DAY_MS = 86_400_000;
/** The calendar repeats after 400 years, which have this many days. That extends the range of a Date to PostgreSQL's. */
const CYCLE_DAYS = 146_097;
/** Counts of at least this magnitude stand for infinity: days, and all other units. */
const INFINITE_DAYS = 2_146_033_979n;
const INFINITE_COUNT = 9_223_372_036_825_200_000n;

const debezium = (name: string) => `io.debezium.time.${name}`;
/** The logical types of times, with the nanoseconds in their unit. Those without a unit are text. */
const LOGICAL_TIMES = new Map<string | undefined, readonly [TimeKind, bigint?]>([
  [LOGICAL.date, ['date', DAY]],
  [LOGICAL.time, ['time', MILLISECOND]],
  [LOGICAL.timestamp, ['instant', MILLISECOND]],
  ['flotilla.MicroInstant', ['instant', MICROSECOND]],
  ['flotilla.NanoInstant', ['instant', 1n]],
  [debezium('Date'), ['date', DAY]],
  [debezium('IsoDate'), ['date']],
  [debezium('Time'), ['time', MILLISECOND]],
  [debezium('MicroTime'), ['time', MICROSECOND]],
  [debezium('NanoTime'), ['time', 1n]],
  [debezium('IsoTime'), ['time']],
  [debezium('ZonedTime'), ['time']],
  [debezium('Timestamp'), ['timestamp', MILLISECOND]],
  [debezium('MicroTimestamp'), ['timestamp', MICROSECOND]],
  [debezium('NanoTimestamp'), ['timestamp', 1n]],
  [debezium('IsoTimestamp'), ['timestamp']],
  [debezium('ZonedTimestamp'), ['instant']],
  [debezium('MicroDuration'), ['interval', MICROSECOND]],
  [debezium('NanoDuration'), ['interval', 1n]],
  [debezium('Interval'), ['interval']],
]);

const CLOCK = String.raw`(\d{1,3}):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?`;
const OFFSET = String.raw` ?(Z|[+-]\d\d(?::?\d\d){0,2})?`;
const TIME = new RegExp(`^(-?)${CLOCK}${OFFSET}$`);
const TIMESTAMP = new RegExp(String.raw`^([+-]?\d{4,7})-(\d\d)-(\d\d)(?:[T ]${CLOCK})?${OFFSET}( BC)?$`);
const PART = String.raw`(?:(-?\d+)`;
const DURATION = new RegExp(String.raw`^P${PART}Y)?${PART}M)?${PART}D)?(?:T${PART}H)?${PART}M)?(?:(-?)(\d+)(?:\.(\d{1,9}))?S)?)?$`);

/** Returns what a schema's values are, if they are dates, times or durations. */
export function timeKindOf(schema: Schema | undefined): TimeKind | undefined {
  return LOGICAL_TIMES.get(schema?.name)?.[0];
}

/**
 * Returns a function that reads a value for a column of the type `type`, or gives undefined if it is no such time. A number without a
 * logical type counts days for a date. Otherwise it counts microseconds in a copy (`isStored`), and milliseconds in a record.
 */
export function createTimeReader(
  type: ComparedType,
  schema: Schema | undefined,
  isStored: boolean,
): (value: Value) => TimeMeaning | undefined {
  const { kind } = type;
  const [ownKind, ownUnit] = LOGICAL_TIMES.get(schema?.name) ?? [];
  const unit = ownUnit ?? (kind === 'date' ? DAY : isStored ? MICROSECOND : MILLISECOND);
  const zone = 'zone' in type ? type.zone : undefined;
  const inZone = (time: bigint, isInstant: boolean) => (zone === undefined ? time : moveToZone(time, isInstant, kind === 'instant', zone));
  return (value) => {
    if (value instanceof Date) return inZone(BigInt(value.getTime()) * MILLISECOND, true);
    if (typeof value === 'bigint' || Number.isInteger(value)) {
      const count = BigInt(value as number | bigint);
      const limit = unit === DAY ? INFINITE_DAYS : INFINITE_COUNT;
      if (count >= limit || count <= -limit) return count > 0n ? 'infinity' : '-infinity';
      return inZone(count * unit, (ownKind ?? 'instant') === 'instant');
    }
    if (typeof value !== 'string') return undefined;
    if (kind === 'time') return parseTime(value);
    if (kind === 'interval') return parseDuration(value);
    if (value === 'infinity' || value === '-infinity') return value;
    const parsed = parseTimestamp(value);
    // Debezium ends its local times in ISO 8601 with a Z, although they have no zone.
    return parsed && inZone(parsed.time, parsed.hasOffset && ownKind !== 'timestamp' && ownKind !== 'date');
  };
}

/** Formats the nanoseconds of a key for people. */
export function formatTime(kind: TimeKind, time: bigint): string {
  if (kind === 'time' || kind === 'interval') return time < 0n ? `-${formatClock(-time)}` : formatClock(time);
  const ofDay = ((time % DAY) + DAY) % DAY;
  const [day] = (new Date(Number((time - ofDay) / MILLISECOND)).toJSON() as string | null)?.split('T') ?? [];
  if (day === undefined) return `${time} ns`;
  return kind === 'date' && ofDay === 0n ? day : `${day}T${formatClock(ofDay)}${kind === 'instant' ? 'Z' : ''}`;
}

function formatClock(time: bigint): string {
  const seconds = time / SECOND;
  const clock = [seconds / 3_600n, (seconds / 60n) % 60n, seconds % 60n].map((part) => String(part).padStart(2, '0'));
  const fraction = `.${String(time % SECOND).padStart(9, '0')}`.replace(/\.?0+$/, '');
  return clock.join(':') + fraction;
}

function moveToZone(time: bigint, isInstant: boolean, wantsInstant: boolean, zone: TimeZone): bigint {
  if (isInstant === wantsInstant) return time;
  const micros = time / MICROSECOND;
  const moved = wantsInstant ? zone.toInstant(micros) : zone.toLocal(micros);
  return time + (moved - micros) * MICROSECOND;
}

/** Reads a time of day, which MySQL lets be negative or longer than a day. */
function parseTime(text: string): TimeMeaning | undefined {
  const [, sign, hours, minutes, seconds, fraction, offset = 'Z'] = TIME.exec(text) ?? [];
  if (hours === undefined) return undefined;
  const time = BigInt(clockNanos(hours, minutes, seconds, fraction));
  if (offsetSeconds(offset) === 0) return sign === '-' ? -time : time;
  return formatClock(time) + formatOffset(offsetSeconds(offset));
}

/** Reads a date or a timestamp, in ISO 8601 or as a database prints it. One with an offset is moved to UTC. */
function parseTimestamp(text: string): { readonly time: bigint; readonly hasOffset: boolean } | undefined {
  const match = TIMESTAMP.exec(text);
  if (match === null) return undefined;
  const [, digits, month, day, hours, minutes, seconds, fraction, offset, era] = match;
  const year = era === undefined ? Number(digits) : 1 - Number(digits);
  const cycles = Math.floor((year - 2_000) / 400);
  const ms = Date.UTC(year - 400 * cycles, Number(month) - 1, Number(day));
  if (new Date(ms).getUTCMonth() !== Number(month) - 1) return undefined;
  const days = ms / DAY_MS + cycles * CYCLE_DAYS;
  const nanos = clockNanos(hours, minutes, seconds, fraction) - 1e9 * offsetSeconds(offset ?? 'Z');
  return { time: BigInt(days) * DAY + BigInt(nanos), hasOffset: offset !== undefined };
}

function parseDuration(text: string): TimeMeaning | undefined {
  const match = DURATION.exec(text);
  if (match === null) return parseTime(text);
  const [, years = 0, months = 0, days = 0, hours = 0, minutes = 0, sign, seconds = '0', fraction = ''] = match;
  const rest = BigInt(seconds + fraction.padEnd(9, '0'));
  const time = (BigInt(hours) * 60n + BigInt(minutes)) * 60n * SECOND + (sign === '-' ? -rest : rest);
  const allMonths = 12 * Number(years) + Number(months);
  if (allMonths === 0 && Number(days) === 0) return time;
  return `${allMonths} months ${Number(days)} days ${formatTime('interval', time)}`;
}

function formatOffset(seconds: number): string {
  return (seconds < 0 ? '-' : '+') + formatClock(BigInt(Math.abs(seconds)) * SECOND);
}

function clockNanos(hours = '0', minutes = '0', seconds = '0', fraction = ''): number {
  return ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1e9 + Number(fraction) * 10 ** (9 - fraction.length);
}

function offsetSeconds(offset: string): number {
  if (offset === 'Z') return 0;
  const [hours = 0, minutes = 0, seconds = 0] = (offset.match(/\d\d/g) ?? []).map(Number);
  return (offset.startsWith('-') ? -1 : 1) * ((hours * 60 + minutes) * 60 + seconds);
}
