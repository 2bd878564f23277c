/** A Protobuf message with the well-known types, and values at their edges. */
import { bare, type Row, rowsOf, sample } from './samples.ts';

/** The files by name. The imports are only for buf: Python and the broker have their own copies. */
export const protoFiles = {
  'google/type/date.proto': 'package google.type; message Date { int32 year = 1; int32 month = 2; int32 day = 3; }',
  'google/type/decimal.proto': 'package google.type; message Decimal { string value = 1; }',
  'google/type/timeofday.proto':
    'package google.type; message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }',
  'confluent/type/decimal.proto': 'package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }',
  'row.proto': `package samples;
    import "confluent/type/decimal.proto";
    import "google/protobuf/any.proto";
    import "google/protobuf/timestamp.proto";
    import "google/protobuf/wrappers.proto";
    import "google/type/date.proto";
    import "google/type/decimal.proto";
    import "google/type/timeofday.proto";
    message Row {
      int64 signed = 1;
      uint64 unsigned = 2;
      sint64 zigzag = 3;
      google.protobuf.Timestamp at = 4;
      google.protobuf.Int64Value count = 5;
      google.protobuf.StringValue note = 6;
      google.type.Date day = 7;
      google.type.TimeOfDay clock = 8;
      google.type.Decimal rate = 9;
      confluent.type.Decimal price = 10;
      map<int64, google.type.Date> days = 11;
      map<string, uint64> totals = 12;
      google.protobuf.Any extra = 13;
      oneof choice { string word = 14; int64 number = 15; }
    }
    message Box { google.protobuf.Any inner = 1; }`,
};

const integer = (count: bigint) => sample(String(count), String(count), { sent: bare(count), sdk: count });
const timestamp = (text: string, seconds: bigint, nanos: number) =>
  sample(`dict(seconds=${seconds}, nanos=${nanos})`, text, { sdk: { seconds, nanos } });
/** JSON is also a Python expression, as long as it has only numbers and strings. */
const message = (fields: object, readable: string) => sample(JSON.stringify(fields), fields, { readable });

function price(text: string, hex: string, precision: number): Row[string] {
  const value = Buffer.from(hex, 'hex');
  const standard = { value: value.toString('base64'), precision, scale: 2 };
  return sample(`decimal_to_protobuf(Decimal('${text}'), 2)`, standard, { readable: text, sdk: { ...standard, value } });
}

const url = (name: string) => `type.googleapis.com/${name}`;
const any = (name: string, value: Buffer) => ({ typeUrl: url(name), value });
const delimited = (tag: number, bytes: Buffer) => Buffer.concat([Buffer.of(tag, bytes.length), bytes]);
const MOON = { year: 1969, month: 7, day: 20 };
/** The schema does not import Money. */
const MONEY = "packed(money_pb2.Money(currency_code='EUR', units=5))";
const moneyBytes = Buffer.from('0a034555521005', 'hex');
const moneyJson = { '@type': url('google.type.Money'), value: moneyBytes.toString('base64') };
const moneyAny = Buffer.concat([delimited(0x0a, Buffer.from(moneyJson['@type'])), delimited(0x12, moneyBytes)]);

const rows = rowsOf({
  signed: [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n + 1n, -1n].map(integer),
  unsigned: [2n ** 64n - 1n, 2n ** 63n, 42n].map(integer),
  zigzag: [-(2n ** 63n), 2n ** 63n - 1n].map(integer),
  at: [
    timestamp('2025-12-26T12:00:00.123456789Z', 1766750400n, 123456789),
    timestamp('1969-12-31T23:59:59.999Z', -1n, 999000000),
    timestamp('0001-01-01T00:00:00Z', -62135596800n, 0),
    timestamp('9999-12-31T23:59:59.999999999Z', 253402300799n, 999999999),
  ],
  count: [0n, -(2n ** 63n)].map((count) => ({ ...integer(count), python: `dict(value=${count})` })),
  note: [sample("dict(value='')", ''), sample("dict(value='größer')", 'größer')],
  day: [message(MOON, '1969-07-20'), message({ year: 1, month: 1, day: 1 }, '0001-01-01')],
  clock: [message({ hours: 23, minutes: 59, seconds: 59, nanos: 999999999 }, '23:59:59.999999999')],
  rate: ['-10.670', `${'9'.repeat(28)}.${'9'.repeat(10)}`].map((value) => message({ value }, value)),
  price: [
    ...[price('10.67', '042b', 4), price('1.28', '0080', 3), price('-1.28', '80', 3), price('-1.29', 'ff7f', 3)],
    price(`-${'9'.repeat(36)}.99`, 'b4c4b357a5793b85f675ddc000000001', 38),
  ],
  // Each map has one entry, because Protobuf leaves the order of entries open.
  days: [
    sample(
      `{-9223372036854775808: ${JSON.stringify(MOON)}}`,
      { '-9223372036854775808': MOON },
      { readable: { '-9223372036854775808': '1969-07-20' } },
    ),
  ],
  totals: [sample("{'a': 2**64 - 1}", { a: '18446744073709551615' }, { sdk: { a: 2n ** 64n - 1n } })],
  extra: [
    sample(
      'packed(wrappers_pb2.Int64Value(value=5))',
      { '@type': url('google.protobuf.Int64Value'), value: '5' },
      { sdk: any('google.protobuf.Int64Value', Buffer.of(8, 5)) },
    ),
    sample('packed(Box())', { '@type': url('samples.Box') }, { sdk: any('samples.Box', Buffer.of()) }),
    sample(MONEY, moneyJson, { sdk: any('google.type.Money', moneyBytes) }),
    sample(
      `packed(Box(inner=${MONEY}))`,
      { '@type': url('samples.Box'), inner: moneyJson },
      { sdk: any('samples.Box', delimited(0x0a, moneyAny)) },
    ),
    sample(`packed(${MONEY})`, { '@type': url('google.protobuf.Any'), value: moneyJson }, { sdk: any('google.protobuf.Any', moneyAny) }),
  ],
});

const choices: Row[] = [{ word: sample("''", '') }, { number: integer(0n) }, { number: integer(1766750400123456789n) }];

export const protobufRows: Row[] = rows.map((row, at) => ({ ...row, ...choices[at % choices.length] }));

/** The SDK holds a oneof in one field. */
export function withChoice({ word, number, ...rest }: Record<string, unknown>): Record<string, unknown> {
  return { ...rest, choice: word === undefined ? { case: 'number', value: number } : { case: 'word', value: word } };
}
