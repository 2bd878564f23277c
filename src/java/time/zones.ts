/** Time zones, with the ids of Java's ZoneId. The rules of regions come from `Intl`. */

import { cached } from '../../base/cache.ts';
import { TimeZone, zoneNamer } from '../../base/time-zone.ts';
import { DAY_MS } from '../calendar.ts';
import { ID_STYLE, MAX_OFFSET, offsetText } from './offsets.ts';

export interface Zone {
  readonly id: string;
  /** Returns the offset from UTC at an instant, in seconds. */
  offsetAt(ms: number): number;
  /** Returns the name at an instant, such as `Pacific Daylight Time`. A fixed offset has only its id. */
  nameAt(ms: number): string;
}

export const MAX_ID_CHARS = 40;
const CACHED_ZONES = 1_000;
const FIXED_ID = /^(UTC|GMT|UT|)(?:([+-])(?:(\d)|(\d\d)(?:(:?)([0-5]\d)(?:\5([0-5]\d))?)?))?$/i;
/** Matches the ids that may name a region. It excludes abbreviations such as PST, which `Intl` knows but ZoneId rejects as ambiguous. */
const REGION_ID = /^(?:[a-z][\w/+-]{3,}|CET|EET|MET|WET|UCT|PRC|ROK|GB|NZ)$/i;
const PREFIX_NAMES: Readonly<Record<string, string>> = { UTC: 'Coordinated Universal Time', GMT: 'Greenwich Mean Time' };

/** Creates a zone with a fixed offset in seconds. `prefix` begins its id, and is UTC, GMT, UT or empty. */
export function fixedZone(prefix: string, offset: number): Zone {
  const id = prefix + offsetText(ID_STYLE, offset) || 'Z';
  return { id, offsetAt: () => offset, nameAt: () => PREFIX_NAMES[id] ?? id };
}

export const UTC = fixedZone('UTC', 0);

const zones = cached(CACHED_ZONES, (id: string): Zone | null => {
  if (id === 'Z') return fixedZone('', 0);
  const [whole, prefix = '', sign, hour, hours = hour ?? 0, , minutes = 0, seconds = 0] = FIXED_ID.exec(id) ?? [];
  if (!whole) return REGION_ID.test(id) ? loadRegion(id) : null;
  const size = Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds);
  return size > MAX_OFFSET ? null : fixedZone(prefix.toUpperCase(), sign === '-' ? 0 - size : size);
});

/** Looks up a zone by an id such as `Europe/Paris`, `UTC`, `+05:30` or `GMT-8`. Unlike Java, it ignores letter case. */
export function zoneOf(id: string): Zone | undefined {
  return id.length > MAX_ID_CHARS ? undefined : (zones(id) ?? undefined);
}

/**
 * Converts a local time to an instant. An ambiguous time gives the earlier instant, and a time that the clocks skip moves forward by the
 * length of the gap.
 */
export function instantOf(zone: Zone, localMs: number): number {
  const before = zone.offsetAt(localMs - DAY_MS);
  const after = zone.offsetAt(localMs + DAY_MS);
  const fits = (offset: number) => zone.offsetAt(localMs - offset * 1_000) === offset;
  return localMs - (before === after || fits(before) || !fits(after) ? before : after) * 1_000;
}

function loadRegion(id: string): Zone | null {
  let zone: TimeZone;
  try {
    zone = new TimeZone(id);
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
  let nameAt: Zone['nameAt'] | undefined;
  return {
    id,
    offsetAt: (ms) => zone.offsetAt(ms) / 1_000,
    nameAt(ms) {
      nameAt ??= zoneNamer(id);
      return nameAt(ms);
    },
  };
}
