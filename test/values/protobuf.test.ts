import { expect, test } from 'vitest';
import { parseExact } from '../../src/base/json/exact.ts';
import { exampleOf } from '../../src/values/example.ts';
import { P3, parse, refusal } from '../schema/protobuf/schemas.ts';
import { converting } from './converting.ts';

const IMPORTS = 'protobuf/any protobuf/timestamp protobuf/wrappers type/date type/timeofday type/decimal'.split(' ');
const converter = converting(
  parse(`${P3}${IMPORTS.map((name) => `import "google/${name}.proto";`).join('')} import "confluent/type/decimal.proto";
    message M {
      uint64 big = 1; repeated google.protobuf.Any any = 2; confluent.type.Decimal price = 3; google.type.Date day = 4;
      google.type.TimeOfDay time = 5; google.protobuf.Timestamp at = 6; map<string, google.protobuf.Int64Value> counts = 7; M next = 8;
      oneof choice { string text = 9; google.type.Decimal rate = 10; State state = 11; } enum State { NEW = 0; }
    }`),
);
const again = (json: unknown, form?: 'readable') => converter.toJson(converter.fromJson(json), { form });

test('decimals, dates and times are texts in the readable form, and every form accepts those', () => {
  const texts = { price: '-1.28', day: '2026-01-31', time: '23:59:00.000000001', rate: '0.50', at: '2026-01-31T12:00:00Z' };
  const messages = {
    price: { value: 'gA==', precision: 3, scale: 2 },
    day: { year: 2026, month: 1, day: 31 },
    time: { hours: 23, minutes: 59, seconds: 0, nanos: 1 },
    rate: { value: '0.50' },
    at: texts.at,
  };
  expect(again({ next: { ...texts, at: '2026-01-31 13:00+01' } })).toMatchObject({ next: messages });
  expect(again({ next: messages }, 'readable')).toMatchObject({ next: texts });
  expect(again({ day: { month: 1, day: 31 } }, 'readable')).toMatchObject({ day: { year: 0, month: 1, day: 31 } });
});

test.each([{ day: '2026-02-30' }, { price: 'ten' }, { time: '24:01' }, { at: '2026-02-30T00:00:00Z' }, { at: '2026-01-31T12:00:00' }])(
  '%j is refused with its path',
  (json) => {
    expect(refusal(() => converter.fromJson({ next: json }))).toContain(`INVALID_RECORD: M.next.${Object.keys(json)[0]}`);
  },
);

test.each([
  [{ state: 'y' }, "M.state: expected one of NEW, got 'y'"],
  [{ at: { seconds: 1 } }, 'M.at: expected a timestamp such as'],
  [{ day: 'today' }, 'M.day: expected a date such as'],
  [{ any: [{ '@type': 'a/b.C', d: 1 }] }, 'Import its file in the schema'],
])('the refusal of %j says what to write', (json, message) => {
  expect(refusal(() => converter.fromJson(json))).toContain(message);
});

test('a 64-bit integer keeps its digits, however it is written, and a filter gets it as a number', () => {
  const body = converter.fromJson(parseExact('{"big":18446744073709551615,"counts":{"a":1.2345678901e18},"text":"7"}', 9));
  expect(converter.toJson(body, { exact: BigInt })).toMatchObject({ big: 2n ** 64n - 1n, counts: { a: 1234567890100000000n }, text: '7' });
});

test('an Any of an unknown type is shown as its bytes and written again, also inside a known one', () => {
  const unknown = { '@type': 'example.com/shop.Login', value: 'CgNhbm4=' };
  const known = { '@type': 'type.googleapis.com/M', big: '1', counts: {}, any: [unknown] };
  const any = [unknown, known, { '@type': 'type.googleapis.com/google.protobuf.Any', value: unknown }, {}];
  expect(again({ any })).toEqual({ big: '0', counts: {}, any });
  expect(converter.fromJson({ any: [unknown] }).toHex()).toBe(`00121f0a16${Buffer.from(unknown['@type']).toHex()}12050a03616e6e`);
  expect(refusal(() => converter.fromJson({ any: [{ '@type': unknown['@type'], user: 'ann' }] }))).toContain('not in the type registry');
});

test('an example sets one field of a oneof, and ends where the message holds itself', () => {
  const example = converter.toJson(converter.write(exampleOf(converter.type) ?? null), { form: 'readable' }) as object;
  expect(Object.keys(example)).toEqual(['big', 'any', 'price', 'day', 'time', 'at', 'counts', 'text']);
});
