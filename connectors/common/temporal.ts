/** Dates and times, as Connect's and Debezium's logical types have them, and as people write them. */
import { LOGICAL, type Schema } from 'flotilla/connect';
import { type Int64, int64 } from './debezium/codec.ts';

/** How a logical type of Connect or Debezium represents a date or a time, and which type of SQL it corresponds to. */
export interface TemporalType {
  readonly type: 'date' | 'time' | 'timestamp' | 'timestamptz';
  /** The microseconds in one unit of the value. Undefined if the value is text. */
  readonly unit?: number;
}

export const DAY_MICROS = 86_400_000_000;
/** The timestamp that DuckDB reads as infinity. Its negation is -infinity. */
export const INFINITE_MICROS = 2n ** 63n - 1n;
/** The day numbers that Debezium uses for the dates infinity and -infinity. */
export const INFINITE_DAYS = [2_146_033_979, -2_147_472_691] as const;
const NANOS = 0.001;

const debezium = (name: string) => `io.debezium.time.${name}`;
const TEMPORALS = new Map<string | undefined, TemporalType>([
  [LOGICAL.date, { type: 'date', unit: DAY_MICROS }],
  [LOGICAL.time, { type: 'time', unit: 1_000 }],
  [LOGICAL.timestamp, { type: 'timestamptz', unit: 1_000 }],
  [debezium('Date'), { type: 'date', unit: DAY_MICROS }],
  [debezium('Time'), { type: 'time', unit: 1_000 }],
  [debezium('MicroTime'), { type: 'time', unit: 1 }],
  [debezium('NanoTime'), { type: 'time', unit: NANOS }],
  [debezium('Timestamp'), { type: 'timestamp', unit: 1_000 }],
  [debezium('MicroTimestamp'), { type: 'timestamp', unit: 1 }],
  [debezium('NanoTimestamp'), { type: 'timestamp', unit: NANOS }],
  [debezium('IsoDate'), { type: 'date' }],
  [debezium('IsoTimestamp'), { type: 'timestamp' }],
  [debezium('ZonedTimestamp'), { type: 'timestamptz' }],
]);

const CLOCK = String.raw`(\d\d):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?`;
const TIME = new RegExp(`^${CLOCK}Z?$`);
const TIMESTAMP = new RegExp(
  String.raw`^(\d{4}|[+-]\d{4,6})-(\d\d)-(\d\d)(?:[T ]${CLOCK})? ?(?:Z|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)?$`,
  'i',
);

/** A time in microseconds. `isRounded` is true if nanoseconds were dropped. */
export interface RoundedMicros {
  readonly micros: Int64;
  readonly isRounded: boolean;
}

export function temporalOf(schema: Schema | undefined): TemporalType | undefined {
  return TEMPORALS.get(schema?.name);
}

/**
 * Converts a count of units, each `unit` microseconds long, to microseconds. It rounds down, and keeps PostgreSQL's infinities at the ends
 * of the range.
 */
export function toMicros(count: Int64, unit: number): RoundedMicros {
  if (unit !== NANOS && typeof count === 'number' && Number.isSafeInteger(count * unit)) return { micros: count * unit, isRounded: false };
  const exact = BigInt(count);
  const isInfinite = exact >= INFINITE_MICROS || exact <= -INFINITE_MICROS;
  const rest = unit === NANOS && !isInfinite ? ((exact % 1_000n) + 1_000n) % 1_000n : 0n;
  const micros = isInfinite ? exact : unit === NANOS ? (exact - rest) / 1_000n : exact * BigInt(unit);
  return {
    micros: int64(micros > INFINITE_MICROS ? INFINITE_MICROS : micros < -INFINITE_MICROS ? -INFINITE_MICROS : micros),
    isRounded: rest > 0n,
  };
}

/** Reads ISO 8601, also with a space before the time, or without a time. Without an offset, it is in UTC. */
export function parseTimestamp(text: string): RoundedMicros | undefined {
  if (text === 'infinity' || text === '-infinity')
    return { micros: text === 'infinity' ? INFINITE_MICROS : -INFINITE_MICROS, isRounded: false };
  const [, year, month, day, hours = '0', minutes = '0', seconds, fraction, sign, zoneHours = 0, zoneMinutes = 0] =
    TIMESTAMP.exec(text) ?? [];
  const date = new Date(0);
  const ms = date.setUTCFullYear(Number(year), Number(month) - 1, Number(day));
  const clock = parseClock(hours, minutes, seconds, fraction);
  if (date.getUTCMonth() !== Number(month) - 1 || clock === undefined) return undefined;
  const offsetMs = (sign === '-' ? -60_000 : 60_000) * (Number(zoneHours) * 60 + Number(zoneMinutes));
  return { ...clock, micros: int64(BigInt(ms - offsetMs) * 1_000n + BigInt(clock.micros)) };
}

export function parseTime(text: string): RoundedMicros | undefined {
  const [, hours, minutes = '', seconds, fraction] = TIME.exec(text) ?? [];
  return hours === undefined ? undefined : parseClock(hours, minutes, seconds, fraction);
}

function parseClock(hours: string, minutes: string, seconds = '0', fraction = ''): RoundedMicros | undefined {
  if (Number(hours) > 23 || Number(minutes) > 59 || Number(seconds) > 59) return undefined;
  const whole = (Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds);
  return { micros: whole * 1_000_000 + Number(fraction.padEnd(6, '0').slice(0, 6)), isRounded: Number(fraction.slice(6)) > 0 };
}

/** Formats a time of day, such as `23:59:59.000001`. It also handles MySQL's times, which may be negative and have up to 838 hours. */
export function formatTime(micros: number): string {
  const seconds = Math.floor(Math.abs(micros) / 1_000_000);
  const clock = [Math.floor(seconds / 3_600), Math.floor(seconds / 60) % 60, seconds % 60].map((part) => String(part).padStart(2, '0'));
  return `${micros < 0 ? '-' : ''}${clock.join(':')}.${String(Math.abs(micros) % 1_000_000).padStart(6, '0')}`;
}

/** Returns ISO 8601, or undefined if the time is too far away for a `Date`. */
export function formatTemporal({ type }: TemporalType, micros: Int64): string | undefined {
  if (type === 'time') return formatTime(Number(micros));
  const rest = ((BigInt(micros) % 1_000n) + 1_000n) % 1_000n;
  const text = new Date(Number((BigInt(micros) - rest) / 1_000n)).toJSON() as string | null;
  if (text === null || type === 'date') return text?.split('T')[0];
  return `${text.slice(0, -1)}${String(rest).padStart(3, '0')}${type === 'timestamptz' ? 'Z' : ''}`;
}
