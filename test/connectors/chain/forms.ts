/**
 * Spells a value in one way, wherever it was read. Each system has its own form for a type: a date may be text, or a number of days. Two
 * values get the same text only if they are the same value. This shares no code with a connector.
 */
import { type Json, shapeOf } from '../copy/types.ts';

/** Returns the one text of a value that is not null. */
export type Form = (value: Json) => string | null;

const DAY_MICROS = 86_400_000_000n;
const TIMESTAMP = /^([+-]?\d{4,})-(\d\d)-(\d\d)(?:[T ](\d\d:.*?))?( BC)?$/;
const CLOCK = /^(-?)(\d+):(\d\d)(?::(\d\d)(?:\.(\d+))?)?(?:Z|([+-])(\d\d)(?::?(\d\d))?)?$/;

/** Parses JSON, and keeps each number as its text. */
export function parseJson(text: string): Json {
  return JSON.parse(text, (_, value, context?: { source: string }) => (typeof value === 'number' ? context?.source : value));
}

/** A table keeps a nested value as JSON text. */
function nested(value: Json): Json {
  return typeof value === 'string' && /^[[{]/.test(value) ? parseJson(value) : value;
}

/** Returns a struct's fields. A view gives their names in capitals. */
function fieldsOf(value: Json): Record<string, Json> {
  const lower = (each: Json): Json => (isStruct(each) ? fieldsOf(each) : each);
  return Object.fromEntries(Object.entries(nested(value) as object).map(([name, each]) => [name.toLowerCase(), lower(each)]));
}

const isStruct = (value: Json) => typeof value === 'object' && value !== null && !Array.isArray(value);

function bytesOf(value: Json | undefined): Buffer {
  const text = String(value);
  return text.startsWith('\\x') ? Buffer.from(text.slice(2), 'hex') : Buffer.from(text, 'base64');
}

/** Returns a value of a change event with the number in place of each of Debezium's decimals without a fixed scale. */
export function withNumbers(value: Json): Json {
  if (Array.isArray(value)) return value.map(withNumbers);
  if (!isStruct(value) || String(Object.keys(value)) !== 'scale,value') return value;
  const unscaled = bytesOf(value['value']);
  return `${BigInt.asIntN(8 * unscaled.length, BigInt(`0x${unscaled.toString('hex')}`))}e${-Number(value['scale'])}`;
}

export const text: Form = (value) => (typeof value === 'string' ? value : JSON.stringify(value));
/** A key, which a table may keep in a column of decimals. */
export const id: Form = (value) => String(value).replace(/\.0+$/, '');
export const padded: Form = (value) => String(value).trimEnd();
export const bytes: Form = (value) => bytesOf(value).toString('hex');
export const double: Form = (value) => (/^NaN$/i.test(String(value)) || !Number.isNaN(Number(value)) ? String(Number(value)) : `${value}?`);
export const float: Form = (value) => double(value).replace(/.*\d$/, (digits) => String(Math.fround(Number(digits))));

/** An integer, a decimal or a boolean. */
export const exact: Form = (value) => {
  const digits = String(value)
    .replace(/^t(?:rue)?$/, '1')
    .replace(/^f(?:alse)?$/, '0')
    .replace(/[$,]/g, '');
  const [, sign, whole, fraction = '', exponent = '0'] = /^(-?)(\d+)(?:\.(\d*))?(?:e([+-]?\d+))?$/i.exec(digits) ?? [];
  if (whole === undefined) return digits;
  const significant = `${whole}${fraction}`.replace(/0+$/, '');
  const power = Number(exponent) + whole.length - significant.length;
  return significant === '' ? '0' : `${sign}${BigInt(significant)}${power === 0 ? '' : `e${power}`}`;
};

/** A string of bits after `0b`, a number, a boolean, or Debezium's bytes with the lowest first. */
export const bits: Form = (value) => {
  if (/^(?:true|false|t|f)$/.test(String(value))) return exact(value);
  if (/^(?:0b[01]+|-?\d+)$/.test(String(value))) return String(BigInt.asUintN(64, BigInt(String(value))));
  return String(BigInt(`0x0${bytesOf(value).reverse().toString('hex')}`));
};

export const json: Form = (value) => {
  const sorted = (each: Json): Json => {
    if (Array.isArray(each)) return each.map(sorted);
    if (!isStruct(each)) return typeof each === 'string' && /^-?\d/.test(each) ? exact(each) : each;
    const members = Object.entries(fieldsOf(each)).sort(([a], [b]) => (a < b ? -1 : 1));
    return Object.fromEntries(members.map(([name, member]) => [name, sorted(member)]));
  };
  try {
    return JSON.stringify(sorted(typeof value === 'string' ? parseJson(value) : value));
  } catch {
    // A reader has parsed it already, and it was a string.
    return JSON.stringify(value);
  }
};

export const listOf =
  (item: Form): Form =>
  (value) => {
    const items = nested(value);
    return Array.isArray(items) ? JSON.stringify(items.map((each) => (each === null ? null : item(each)))) : `${value}?`;
  };

function clockOf(clock: string): { micros: bigint; offsetMicros: bigint } | undefined {
  const [, sign, hours, minutes, seconds = 0, fraction = '', side, offsetHours = 0, offsetMinutes = 0] = CLOCK.exec(clock) ?? [];
  if (hours === undefined || /[1-9]/.test(fraction.slice(6))) return undefined;
  const whole = BigInt(Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds));
  const micros = whole * 1_000_000n + BigInt(fraction.padEnd(6, '0').slice(0, 6));
  const offsetMicros = BigInt(Number(offsetHours) * 60 + Number(offsetMinutes)) * 60_000_000n;
  return { micros: sign === '-' ? -micros : micros, offsetMicros: side === '-' ? -offsetMicros : offsetMicros };
}

/** A time of day or a duration. As a number it counts units of `unitMicros`. */
export const time =
  (unitMicros: bigint): Form =>
  (value) => {
    if (/^-?\d+$/.test(String(value))) return `${BigInt(String(value)) * unitMicros}+0`;
    const clock = clockOf(String(value).replace(/^1970-01-01T/, ''));
    return clock === undefined ? `${value}?` : `${clock.micros}+${clock.offsetMicros}`;
  };

/** A date or a timestamp, as microseconds since 1970. As a number it counts units of `unitMicros`. */
export const instant =
  (unitMicros: bigint): Form =>
  (value) => {
    if (/^-?\d+$/.test(String(value))) {
      const micros = BigInt(String(value)) * unitMicros;
      // Debezium has numbers near the ends of each type for the infinities.
      const isInfinite = Math.abs(Number(value)) > (unitMicros === DAY_MICROS ? 2.146e9 : 9.2e18);
      return isInfinite ? `${micros < 0n ? '-' : ''}infinity` : String(micros);
    }
    const [, year, month, day, rest = '00:00', era] = TIMESTAMP.exec(String(value)) ?? [];
    const clock = clockOf(rest);
    if (year === undefined || clock === undefined) return String(value);
    const fullYear = era ? 1 - Number(year) : Number(year);
    // The calendar repeats after 400 years, which have 146,097 days.
    const cycles = Math.floor(fullYear / 400) - 5;
    const days = Date.UTC(fullYear - 400 * cycles, Number(month) - 1, Number(day)) / 86_400_000 + 146_097 * cycles;
    return String(BigInt(days) * DAY_MICROS + clock.micros - clock.offsetMicros);
  };

export const date = instant(DAY_MICROS);

/** An interval in ISO 8601 or as PostgreSQL prints it by default, as its months, days and microseconds. */
export const interval: Form = (value) => {
  const spelled = String(value);
  if (spelled.endsWith('infinity')) return spelled;
  const part = (from: string, unit: string) => Number(new RegExp(`(-?[\\d.]+) ?(?:${unit})`).exec(from)?.[1] ?? 0);
  const [days = '', clock = ''] = spelled.split('T');
  const isoMicros = BigInt(part(clock, 'H') * 60 + part(clock, 'M')) * 60_000_000n + BigInt(Math.round(part(clock, 'S') * 1e6));
  const micros = clockOf(/-?\d+:[\d:.]+$/.exec(spelled)?.[0] ?? '')?.micros ?? isoMicros;
  return `${12 * part(days, 'Y|year') + part(days, 'M|mon')} ${part(days, 'D|day')} ${micros}`;
};

/** Returns the fields of Debezium's struct for a shape. Of those, MySQL keeps only the well-known binary. */
function shapeFieldsOf(value: Json): Record<string, Json> {
  const fields = fieldsOf(value);
  const wkb = bytesOf(fields['wkb'] ?? '');
  const point = wkb.length === 21 && { x: String(wkb.readDoubleLE(5)), y: String(wkb.readDoubleLE(13)) };
  return { ...point, ...fields, wkb: wkb.toString('base64'), extensions: fieldsOf(fields['extensions'] ?? {}) };
}

/** One of PostgreSQL's own shapes, as its numbers. A box may name its corners in either order. */
export const shape =
  (type: string): Form =>
  (value) => {
    const spelled = isStruct(value) || String(value).startsWith('{"') ? shapeOf(shapeFieldsOf(value), type) : String(value);
    const numbers = (spelled.match(/-?(?:\d[\d.e+-]*|Infinity)|NaN/gi) ?? []).map(Number);
    const isOpen = type === 'path' && spelled.startsWith('[');
    return `${isOpen ? 'open ' : ''}${type === 'box' ? numbers.sort((a, b) => a - b) : numbers}`;
  };

/** A geometry of MySQL: a struct with its well-known binary and its SRID. */
export const geometry: Form = (value) => {
  const { wkb, srid } = fieldsOf(value);
  return `${srid ?? 0} ${bytesOf(wkb).toString('hex')}`;
};
