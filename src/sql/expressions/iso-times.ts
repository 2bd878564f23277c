/** Times as producers and PostgreSQL write them. A time without a zone is in UTC, and parts of a millisecond are dropped. */
import { DAY_MS, modulo } from '../../java/calendar.ts';
import { hoursText } from './intervals.ts';
import { dateText } from './times.ts';

const ISO =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:[T ](\d\d?):([0-5]\d)(?::([0-5]\d|60)(?:\.(\d{1,9}))?)? ?(?:Z|UTC|GMT|([+-])(0?\d|1[0-8])(?::?([0-5]\d))?)?)?$/i;
/** `Date.UTC` takes the years below 100 for those of the twentieth century. The calendar repeats after 400 years. */
const CYCLE_YEARS = 400;
const CYCLE_MS = 146_097 * DAY_MS;

/** Reads `2026-03-01`, `2026-03-01 10:00` or `2026-03-01T10:00:00.123456+02:00` as milliseconds since 1970. */
export function parseIsoTime(text: string): number | undefined {
  const match = ISO.exec(text);
  if (match === null) return undefined;
  const part = (at: number) => Number(match[at] ?? 0);
  const year = part(1) + CYCLE_YEARS;
  const month = part(2);
  const midnight = Date.UTC(year, month - 1, part(3));
  const clock = ((part(4) * 60 + part(5)) * 60 + part(6)) * 1000 + Number((match[7] ?? '').slice(0, 3).padEnd(3, '0'));
  if (month < 1 || month > 12 || part(3) < 1 || midnight >= Date.UTC(year, month) || clock > DAY_MS) return undefined;
  return midnight - CYCLE_MS + clock - (match[8] === '-' ? -60_000 : 60_000) * (part(9) * 60 + part(10));
}

/** Texts that are no times come last. */
export function compareIsoTimes(a: string, b: string): number {
  const one = parseIsoTime(a);
  const other = parseIsoTime(b);
  if (one !== undefined) return other === undefined ? -1 : Math.sign(one - other);
  return other !== undefined || a > b ? 1 : a < b ? -1 : 0;
}

/** Such as `2026-03-01 03:04:05.5`. */
export function spacedTimestampText(ms: number): string {
  return `${dateText(Math.floor(ms / DAY_MS))} ${hoursText(modulo(ms, DAY_MS))}`;
}
