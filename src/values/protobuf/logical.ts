/** The well-known messages that stand for a decimal, a date or a time, and their texts. */
import { fromLenientBase64 } from '../../base/base64.ts';
import { Decimal } from '../decimal.ts';
import { parseDate, parseTime, timeText } from '../times.ts';
import type { TimeType, Type } from '../types.ts';

type MessageFields = Readonly<Record<string, unknown>>;

/** A well-known Protobuf message that stands for a decimal, a date or a time, with its conversions to and from text. */
interface LogicalMessage {
  readonly type: Type;
  /** Converts the message, given in Protobuf's JSON, to text. Returns undefined if no text means the same, as for a date without a year. */
  toText(json: MessageFields): string | undefined;
  /** Returns the message in Protobuf's JSON, or undefined if the text is not of this type. */
  fromText(text: string): unknown;
}

const TIME: TimeType = { kind: 'time', unit: 'nanos' };
const TIMESTAMP: TimeType = { kind: 'timestamp', unit: 'nanos' };
const padded = (number: unknown, digits = 2) => String(number).padStart(digits, '0');

/** The well-known messages, by their full name. */
export const LOGICAL_MESSAGES: ReadonlyMap<string, LogicalMessage> = new Map<string, LogicalMessage>([
  [
    'confluent.type.Decimal',
    {
      type: { kind: 'decimal' },
      toText({ value, scale }) {
        const bytes = typeof value === 'string' ? fromLenientBase64(value) : undefined;
        return bytes && typeof scale === 'number' ? Decimal.fromBytes(bytes, scale)?.toString() : undefined;
      },
      fromText(text) {
        const decimal = Decimal.parse(text);
        return decimal && { value: decimal.toBytes().toBase64(), precision: decimal.precision, scale: decimal.scale };
      },
    },
  ],
  [
    'google.type.Decimal',
    {
      type: { kind: 'decimal' },
      toText: ({ value }) => (typeof value === 'string' ? Decimal.parse(value || '0')?.toString() : undefined),
      fromText: (text) => Decimal.parse(text) && { value: text },
    },
  ],
  [
    'google.type.Date',
    {
      type: { kind: 'date' },
      toText({ year, month, day }) {
        const text = `${padded(year, 4)}-${padded(month)}-${padded(day)}`;
        return year === 0 || parseDate(text) === undefined ? undefined : text;
      },
      fromText(text) {
        const [year, month, day] = text.split('-').map(Number);
        return /^(?!0000)\d/.test(text) && parseDate(text) !== undefined ? { year, month, day } : undefined;
      },
    },
  ],
  [
    'google.type.TimeOfDay',
    {
      type: TIME,
      toText({ hours, minutes, seconds, nanos }) {
        const count = parseTime(TIME, `${padded(hours)}:${padded(minutes)}:${padded(seconds)}.${padded(nanos, 9)}`);
        return count === undefined || Number(nanos) >= 1e9 ? undefined : timeText(TIME, count);
      },
      fromText(text) {
        const count = Number(parseTime(TIME, text));
        const [hours, minutes, seconds] = [3600e9, 60e9, 1e9].map((nanos) => Math.floor(count / nanos) % 60);
        return Number.isNaN(count) ? undefined : { hours, minutes, seconds, nanos: count % 1e9 };
      },
    },
  ],
  [
    'google.protobuf.Timestamp',
    {
      type: TIMESTAMP,
      // Protobuf's JSON already writes a timestamp as text. Only `fromText` is needed, to accept more spellings.
      toText: () => undefined,
      fromText(text) {
        const count = parseTime(TIMESTAMP, text);
        // For an invalid date such as 30 February, which the library would roll over into March, return the text in lower case. The library
        // then rejects it, because it does not accept a lower-case `t`.
        if (count === undefined) return parseDate(text.slice(0, 10)) === undefined ? text.toLowerCase() : undefined;
        return timeText(TIMESTAMP, count);
      },
    },
  ],
]);
