/** The rules of Confluent's Protobuf converter that Connect and SQL share: enums, optional scalars and logical types. */
import { type DescEnum, type DescField, type DescMessage, getExtension, type Registry } from '@bufbuild/protobuf';
import { Decimal } from '../decimal.ts';
import { DAY_MS, decimalOfBytes, instantOf, refuse } from '../refusals.ts';

/** The names of the wrapper messages, such as Int32Value, by their scalar type, in the order of wrappers.proto. */
export const WRAPPERS: ReadonlyMap<string, string> = new Map(
  ['Double', 'Float', 'Int64', 'UInt64', 'Int32', 'UInt32', 'Bool', 'String', 'Bytes'].map((name) => [name.toLowerCase(), `${name}Value`]),
);
const WRAPPER_NAMES = new Set(Array.from(WRAPPERS.values(), (name) => `google.protobuf.${name}`));

export function isWrapper({ typeName }: DescMessage): boolean {
  return WRAPPER_NAMES.has(typeName);
}

/**
 * Returns a function that maps an enum's number to its first symbol. For a number without a symbol, it returns the name that Protobuf's
 * Java library would give it.
 */
export function symbolFinder({ name, values }: DescEnum): (number: number) => string {
  const symbols = new Map(values.toReversed().map((each) => [each.number, each.name]));
  return (number) => symbols.get(number) ?? `UNKNOWN_ENUM_VALUE_${name}_${number}`;
}

/** Returns the `params` of a field's option `confluent.field_meta`, such as a decimal's scale. */
export function paramsOf({ proto: { options } }: DescField, registry: Registry): Readonly<Record<string, string>> {
  const extension = registry.getExtension('confluent.field_meta');
  const meta = extension && options && (getExtension(options as never, extension) as { readonly params?: Record<string, string> });
  return meta?.params ?? {};
}

const CONNECT_NAME = 'connect.name';
const CONNECT_PARAMETER = 'connect.parameters.';

/**
 * Returns the `params` that keep a scalar's name and parameters in Connect, which say that a number is a date, for example. Confluent's
 * converter ignores them. Its own parameters are left out, because the field's declaration has what they say.
 */
export function connectParamsOf(name: string | undefined, parameters: Readonly<Record<string, string>>): Record<string, string> {
  const kept = Object.entries(parameters).filter(([key]) => !key.startsWith('io.confluent.'));
  const params = Object.fromEntries(kept.map(([key, value]) => [CONNECT_PARAMETER + key, value]));
  return name === undefined ? params : { [CONNECT_NAME]: name, ...params };
}

/** The opposite of {@link connectParamsOf}. */
export function connectNamesIn(params: Readonly<Record<string, string>>) {
  const own = Object.entries(params).filter(([key]) => key.startsWith(CONNECT_PARAMETER));
  return {
    name: params[CONNECT_NAME],
    parameters: Object.fromEntries(own.map(([key, value]) => [key.slice(CONNECT_PARAMETER.length), value])),
  };
}

type MessageFields = Readonly<Record<string, unknown>>;

/**
 * A well-known Protobuf message that stands for a decimal, a date, a time or a timestamp, with the conversions between its fields and that
 * value.
 */
export interface LogicalMessage {
  readonly kind: 'decimal' | 'date' | 'time' | 'timestamp';
  readonly typeName: string;
  readonly file: string;
  membersOf(value: unknown): MessageFields;
  /** A time is in whole milliseconds. {@link extraNanosOf} has the rest. */
  valueOf(members: MessageFields): Decimal | number;
}

const millisOf = (nanos: unknown) => Math.floor(Number(nanos) / 1e6);

/** Returns the nanoseconds by which a time's or a timestamp's message exceeds its whole milliseconds. */
export function extraNanosOf({ nanos }: MessageFields): number {
  return Number(nanos) - millisOf(nanos) * 1e6;
}

/** Returns a time's or a timestamp's message as nanoseconds since midnight or since 1970. */
export function nanosOf({ valueOf: millisIn }: LogicalMessage, members: MessageFields): bigint {
  return BigInt(millisIn(members) as number) * 1_000_000n + BigInt(extraNanosOf(members));
}

export const LOGICAL_MESSAGES: readonly LogicalMessage[] = [
  {
    kind: 'decimal',
    typeName: 'confluent.type.Decimal',
    file: 'confluent/type/decimal.proto',
    membersOf: (value) =>
      value instanceof Decimal ? { value: value.toBytes(), precision: value.precision, scale: value.scale } : refuse('a decimal', value),
    valueOf: ({ value, scale }) => decimalOfBytes(value as Uint8Array, scale as number),
  },
  {
    kind: 'date',
    typeName: 'google.type.Date',
    file: 'google/type/date.proto',
    membersOf(value) {
      const date = instantOf('date', value);
      return { year: date.getUTCFullYear(), month: date.getUTCMonth() + 1, day: date.getUTCDate() };
    },
    valueOf({ year, month, day }) {
      const date = new Date(new Date(0).setUTCFullYear(Number(year), Number(month) - 1, Number(day)));
      return date.getUTCMonth() + 1 === month && date.getUTCDate() === day ? date.getTime() / DAY_MS : refuse('a whole date', day);
    },
  },
  {
    kind: 'time',
    typeName: 'google.type.TimeOfDay',
    file: 'google/type/timeofday.proto',
    membersOf(value) {
      const ms = instantOf('time', value).getTime();
      if (ms < 0 || ms > DAY_MS) refuse('a time of day', value);
      return {
        hours: Math.floor(ms / 3.6e6),
        minutes: Math.floor(ms / 6e4) % 60,
        seconds: Math.floor(ms / 1e3) % 60,
        nanos: (ms % 1e3) * 1e6,
      };
    },
    valueOf({ hours, minutes, seconds, nanos }) {
      const ms = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1e3 + millisOf(nanos);
      return ms >= 0 && ms <= DAY_MS ? ms : refuse('a time of day', ms);
    },
  },
  {
    kind: 'timestamp',
    typeName: 'google.protobuf.Timestamp',
    file: 'google/protobuf/timestamp.proto',
    membersOf(value) {
      const ms = instantOf('timestamp', value).getTime();
      const rest = ((ms % 1e3) + 1e3) % 1e3;
      return { seconds: BigInt((ms - rest) / 1e3), nanos: rest * 1e6 };
    },
    valueOf: ({ seconds, nanos }) => instantOf('timestamp', Number(seconds) * 1e3 + millisOf(nanos)).getTime(),
  },
];

export function logicalMessageOf(message: DescMessage | undefined): LogicalMessage | undefined {
  return LOGICAL_MESSAGES.find(({ typeName }) => typeName === message?.typeName);
}
