/**
 * Converts the dates and times that MySQL allows beyond standard SQL: dates with a zero month or day, and a TIME that is negative or over
 * 24 hours.
 */
import { type Codec, UnfitValueError } from '../../common/debezium/codec.ts';
import { dateCodec, timeCodec, timestampCodec, zonedTimestampCodec } from '../../common/debezium/times.ts';
import type { Config } from '../config.ts';
import type { Column } from '../ddl/index.ts';
import type { Alteration, OnAltered } from './alteration.ts';

export const ZERO_DATE: Alteration = {
  cause: "is a date that no calendar has, such as 0000-00-00. It became null, or in a required column the column's default or 1970.",
  remedy: 'Store NULL or a real date.',
  refusal: 'a date that no calendar has, such as 0000-00-00.',
};
const ADJUSTED: Alteration = {
  cause: 'has a year below 100, and was moved to 1970 to 2069.',
  remedy: 'Remove enable.time.adjuster, and resync the table.',
};
const DAY_MICROS = 86_400e6;

const twoDigits = (text: string, at: number) => (text.charCodeAt(at) - 48) * 10 + text.charCodeAt(at + 1) - 48;

/** Whether a date exists in the calendar. MySQL allows a zero month or day, and with ALLOW_INVALID_DATES even the 31st of February. */
function exists(text: string): boolean {
  const month = twoDigits(text, 5);
  const day = twoDigits(text, 8);
  if (month === 0 || day === 0) return false;
  return day <= 28 || new Date(Date.UTC(2_000 + (Number.parseInt(text, 10) % 400), month - 1, day)).getUTCDate() === day;
}

/**
 * The codec for TIMESTAMP. The server's text already has the fraction digits that Debezium writes, so only `zero` needs the general codec.
 */
function zonedCodec(scale: number): Codec {
  const general = zonedTimestampCodec(scale);
  return { ...general, read: (text) => (text === general.zero ? general.read(text) : `${text.slice(0, 10)}T${text.slice(11)}Z`) };
}

export function datedCodec({ type, scale = 0 }: Column, config: Config, onAltered: OnAltered): Codec {
  const mode = config['time.precision.mode'];
  const plain = type === 'date' ? dateCodec(mode) : type === 'datetime' ? timestampCodec(mode, scale) : zonedCodec(scale);
  const read = (text: string) => {
    if (!exists(text)) {
      onAltered(ZERO_DATE);
      return null;
    }
    if (twoDigits(text, 0) !== 0 || !config['enable.time.adjuster']) return plain.read(text);
    onAltered(ADJUSTED);
    return plain.read(`${twoDigits(text, 2) < 70 ? '20' : '19'}${text.slice(2)}`);
  };
  return { ...plain, read };
}

/** The codec for TIME, whose input is microseconds. */
export function durationCodec({ 'time.precision.mode': mode }: Config): Codec<number> {
  const { schema, read: ofText } = timeCodec(mode, 6);
  const ofDay = (micros: number) => {
    if (micros < 0 || micros >= DAY_MICROS)
      throw new UnfitValueError('a TIME that is no time of day. Leave time.precision.mode at its default.');
    const fraction = `.${String(micros % 1e6).padStart(6, '0')}`.replace(/\.?0+$/, '');
    return ofText(new Date(Math.floor(micros / 1e3)).toISOString().slice(11, 19) + fraction);
  };
  if (mode === 'connect' || mode === 'isostring') return { schema, zero: 0, read: ofDay };
  return { schema, zero: 0, read: mode === 'nanoseconds' ? (micros) => micros * 1_000 : (micros) => micros };
}
