import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { int64 } from '../../../connectors/common/debezium/codec.ts';
import { splitPatterns } from '../../../connectors/common/debezium/filters.ts';
import { dateCodec, timestampCodec, zonedTimestampCodec } from '../../../connectors/common/debezium/times.ts';
import { parseMessage } from '../../../connectors/postgresql/pgoutput.ts';
import { formatLsn, parseLsn, parseOffset, toOffset } from '../../../connectors/postgresql/position.ts';
import { parseArray, parseHstore } from '../../../connectors/postgresql/types/collections.ts';
import { moneyCodec, numericCodec } from '../../../connectors/postgresql/types/decimals.ts';
import { intervalCodec } from '../../../connectors/postgresql/types/intervals.ts';
import { SEED } from '../../seeds.ts';

const check = <Value>(values: fc.Arbitrary<Value>, holds: (value: Value) => void) =>
  fc.assert(
    fc.property(values, (value) => void holds(value)),
    { seed: SEED },
  );
const lsns = fc.oneof(fc.bigInt(0n, 2n ** 63n - 1n), fc.bigInt(0n, 2n ** 40n)).map(int64);
const texts = fc.string({ unit: fc.constantFrom(...'a\\"{},=> é', 'NULL') });
const inQuotes = (text: string | null) => (text === null ? 'NULL' : `"${text.replace(/["\\]/g, '\\$&')}"`);

test('dates and timestamps agree with Date, also before Christ', async () => {
  await check(fc.tuple(fc.date({ min: new Date('-004700-01-01'), noInvalidDate: true }), fc.nat(999)), ([date, micros]) => {
    const year = date.getUTCFullYear();
    const [day = '', time = ''] = date.toISOString().slice(0, -1).split('T');
    const start = String(year > 0 ? year : 1 - year).padStart(4, '0') + day.slice(-6);
    const era = year > 0 ? '' : ' BC';
    const clock = (time + String(micros).padStart(3, '0')).replace(/\.?0*$/, '');
    const text = `${start} ${clock}${era}`;
    expect(dateCodec('adaptive').read(start + era)).toBe(Math.floor(date.getTime() / 86_400_000));
    expect(timestampCodec('connect', -1).read(text)).toBe(date.getTime());
    expect(timestampCodec('adaptive', -1).read(text)).toBe(int64(BigInt(date.getTime()) * 1_000n + BigInt(micros)));
    expect(zonedTimestampCodec(-1).read(`${start} ${clock}+00${era}`)).toMatch(
      `${day.slice(-6)}T${time}${String(micros).padStart(3, '0')}Z`,
    );
  });
});

test('a time that 64 bits cannot hold is refused, and a long interval keeps its last microsecond', () => {
  expect(() => timestampCodec('nanoseconds', -1).read('2263-01-01 00:00:00')).toThrow('64 bits');
  expect(() => intervalCodec('numeric').read('178000000 years')).toThrow('64 bits');
  expect(intervalCodec('numeric').read('1000 years 00:00:00.000001')).toBe(1_000n * 31_557_600_000_000n + 1n);
});

test('money is read in any locale, and a negative scale becomes 0', () => {
  const read = (text: string, digits: number) => String(moneyCodec('precise', 2, digits).read(text));
  expect([read('-1.234,56 €', 2), read('($1,234.56)', 2), read('￥1,234', 0), read('-1.235', 3)]).toEqual([
    '-1234.56',
    '-1234.56',
    '1234.00',
    '-1.24',
  ]);
  const hundreds = numericCodec('precise', ((3 << 16) | (-2 & 0x7ff)) + 4);
  expect([String(hundreds.read('12300')), hundreds.schema.parameters]).toEqual(['12300', { scale: '0', 'connect.decimal.precision': '5' }]);
});

test('arrays and hstore keep any text', async () => {
  const bare = (text: string | null) => (text !== null && /^[aé=>]+$/.test(text) ? text : inQuotes(text));
  await check(fc.array(fc.option(texts)), (elements) => expect(parseArray(`{${elements.map(bare).join()}}`)).toEqual(elements));
  await check(fc.array(fc.tuple(texts, fc.option(texts))), (pairs) => {
    expect(parseHstore(pairs.map((pair) => pair.map(inQuotes).join('=>')).join(', '))).toEqual(new Map(pairs));
  });
  expect(() => parseArray('{{1},{2}}')).toThrow('more than one dimension');
  expect(() => parseArray('[0:1]={1,2}')).toThrow('first index');
});

test('an LSN keeps all 64 bits, in the stream, as text and in an offset', async () => {
  const partial = fc.record({ txId: fc.nat(), lsn: lsns, count: fc.nat(), kind: fc.constant('INSERT') });
  const positions = fc.record({
    commit: lsns,
    partial: fc.option(partial, { nil: undefined }),
    snapshotFrom: fc.option(fc.nat(), { nil: undefined }),
  });
  await check(positions, (position) => {
    const keepalive = Buffer.alloc(18, 'k');
    keepalive.writeBigUInt64BE(BigInt(position.commit), 1);
    expect(parseMessage(keepalive)).toMatchObject({ end: position.commit });
    expect(parseLsn(formatLsn(position.commit))).toBe(position.commit);
    expect(parseOffset(toOffset(position))).toEqual(position);
  });
});

test("Debezium's offsets say whether its snapshot was finished", () => {
  expect(parseOffset({ lsn: 5, txId: 7, snapshot: true, last_snapshot_record: false })).toEqual({ commit: 5, snapshotFrom: 0 });
  expect(parseOffset({ lsn: 5, txId: 7, snapshot: 'INITIAL', snapshot_completed: true })).toEqual({ commit: 5 });
});

test('a message that is cut short is an error', () => {
  const insert = Buffer.concat([Buffer.alloc(25, 'w'), Buffer.from('I\0\0\0\x01N\0\x02t\0\0\0\x02abn')]);
  expect(parseMessage(insert)).toMatchObject({ kind: 'INSERT', oid: 1, after: ['ab', null] });
  for (let length = 0; length < insert.length; length++) expect(() => parseMessage(insert.subarray(0, length))).toThrow('cut short');
});

test('the columns of a change keep any text, in short messages and in long ones', async () => {
  const cells = fc.oneof(
    texts,
    fc.constant('😀'),
    fc.nat(600).map((length) => 'a'.repeat(length)),
  );
  await check(fc.array(cells), (after) => {
    const head = Buffer.concat([Buffer.alloc(25, 'w'), Buffer.from('I\0\0\0\x01N'), Buffer.of(0, after.length)]);
    const columns = after
      .map((text) => Buffer.from(text))
      .flatMap((bytes) => [Buffer.of(116, 0, 0, bytes.length >> 8, bytes.length), bytes]);
    expect(parseMessage(Buffer.concat([head, ...columns]))).toMatchObject({ after });
  });
});

test('a list of patterns is split only between them', () => {
  expect(splitPatterns(' a{1,2} ,b\\,c,[,],,d')).toEqual(['a{1,2}', 'b\\,c', '[,]', 'd']);
});
