import { expect, test } from 'vitest';
import { RowError, SqlError } from '../../../src/sql/errors.ts';
import { timestampParser } from '../../../src/sql/functions/times/index.ts';
import { DATE, STRING, TIME, TIMESTAMP, type Value } from '../../../src/sql/types.ts';
import { callOf, NOW_MS } from './calls.ts';

const at = (text: string) => Date.parse(`${text}Z`);
const day = (text: string) => at(`${text}T00:00`) / 86_400_000;
const clock = (text: string) => at(`1970-01-01T${text}`);
const TYPES = [DATE, TIME, TIMESTAMP];
const ROW = [day('2024-02-29'), clock('23:30:05.120'), at('2024-07-04T01:02:03.004')];
const run = (call: string) => callOf(call, TYPES).scalar()(ROW);

test.each<[call: string, type: string, result: Value]>([
  ['UNIX_DATE()', 'INTEGER', day('2024-02-29')],
  ['UNIX_DATE(A)', 'INTEGER', 19_782],
  ['UNIX_TIMESTAMP()', 'BIGINT', NOW_MS],
  ['UNIX_TIMESTAMP(C)', 'BIGINT', 1_720_054_923_004],
  ['FROM_DAYS(-1)', 'DATE', day('1969-12-31')],
  ['FROM_UNIXTIME(5)', 'TIMESTAMP', 5],
  ["CONVERT_TZ(C, 'Europe/Paris', 'America/New_York')", 'TIMESTAMP', at('2024-07-03T19:02:03.004')],
  ["CONVERT_TZ(C, '+0200', 'UTC+5')", 'TIMESTAMP', at('2024-07-04T04:02:03.004')],
  ["CONVERT_TZ(C, NULL, 'UTC')", 'TIMESTAMP', null],
  ['DATEADD(DAYS, 365, A)', 'DATE', day('2025-02-28')],
  ['DATEADD(HOURS, 47, A)', 'DATE', day('2024-03-01')],
  ['DATESUB(HOURS, 1, A)', 'DATE', day('2024-02-28')],
  ['DATESUB(HOURS, 1, FROM_DAYS(0))', 'DATE', 0],
  ['TIMEADD(MINUTES, 45, B)', 'TIME', clock('00:15:05.120')],
  ['TIMESUB(HOURS, 25, B)', 'TIME', clock('22:30:05.120')],
  ['TIMEADD(DAYS, 2147483647, B)', 'TIME', clock('23:30:05.120')],
  ['TIMESTAMPADD(SECONDS, -4, C)', 'TIMESTAMP', at('2024-07-04T01:01:59.004')],
  ['TIMESTAMPSUB(DAYS, 4, C)', 'TIMESTAMP', at('2024-06-30T01:02:03.004')],
  ["FORMAT_DATE(A, 'EEE d MMMM yy[ HH]')", 'STRING', 'Thu 29 February 24'],
  ["FORMAT_TIME(B, 'h:mm:ss.SS a')", 'STRING', '11:30:05.12 PM'],
  ["FORMAT_TIMESTAMP(C, 'yyyy-MM-dd''T''HH:mmX z')", 'STRING', '2024-07-04T01:02Z UTC'],
  ["FORMAT_TIMESTAMP(C, 'dd HH z', 'America/Los_Angeles')", 'STRING', '03 18 PDT'],
  ["PARSE_DATE('mar 2023', 'MMM yyyy')", 'DATE', day('2023-03-01')],
  ["PARSE_DATE('02-29', 'MM-dd')", 'DATE', day('1970-02-28')],
  ["PARSE_TIME('12:05 am', 'hh:mm a')", 'TIME', clock('00:05')],
  ["PARSE_TIME('05:06.789999', 'mm:ss.SSSSSS')", 'TIME', clock('00:05:06.789')],
  ["PARSE_TIMESTAMP('2023', 'yyyy')", 'TIMESTAMP', at('2023-01-01T00:00')],
  ["PARSE_TIMESTAMP('032 07', 'DDD hh')", 'TIMESTAMP', at('1970-02-01T07:00')],
  ["PARSE_TIMESTAMP('366 2024', 'DDD yyyy')", 'TIMESTAMP', at('2024-12-31T00:00')],
  ["PARSE_TIMESTAMP('2023-05-06', 'YYYY-MM-dd')", 'TIMESTAMP', at('1970-05-06T00:00')],
  ["PARSE_TIMESTAMP('2023-07 09', 'yyyy-MM HH', 'Europe/London')", 'TIMESTAMP', at('2023-07-01T08:00')],
  ["PARSE_TIMESTAMP('2023-07 09-02', 'yyyy-MM HHX', 'Europe/London')", 'TIMESTAMP', at('2023-07-01T11:00')],
  ["DATETOSTRING(31, 'dd/MM/yyyy')", 'STRING', '01/02/1970'],
  ["STRINGTODATE('19700102 10', 'yyyyMMdd HH')", 'INTEGER', 1],
  ["TIMESTAMPTOSTRING(-1, 'yyyy ss.SSS')", 'STRING', '1969 59.999'],
  ["TIMESTAMPTOSTRING(0, 'HH:mm', 'Asia/Kolkata')", 'STRING', '05:30'],
  ["STRINGTOTIMESTAMP('01', 'HH')", 'BIGINT', 3_600_000],
  ["STRINGTOTIMESTAMP('01', 'HH', 'GMT+1')", 'BIGINT', 0],
])('%s', (call, type, result) => {
  expect([callOf(call, TYPES).type, run(call)]).toEqual([type, result]);
});

test.each([
  ['FROM_UNIXTIME(9223372036854775807)', /must lie within/],
  ['TIMESTAMPADD(DAYS, 2147483647, C)', /must lie within/],
  ['DATEADD(DAYS, 2147483647, A)', /must lie within/],
  ["PARSE_TIMESTAMP('999999999', 'y')", /must lie within/],
  ["CONVERT_TZ(C, 'UTC', 'PST')", /no time zone 'PST'/],
  ["FORMAT_DATE(A, 'HH')", /a DATE lacks/],
  ["FORMAT_TIME(B, 'X')", /a TIME lacks/],
  ["FORMAT_TIMESTAMP(C, 'yyyyTHH')", /letter T/],
  [`FORMAT_TIMESTAMP(C, '${'-'.repeat(1_001)}')`, /at most 1000/],
  ["PARSE_TIMESTAMP('2023-13', 'yyyy-MM')", /does not fit/],
  ["PARSE_TIMESTAMP('366', 'DDD')", /needs a year/],
  ["PARSE_DATE('2023 10', 'yyyy HH')", /no time of day/],
  ["PARSE_TIME('2023 10', 'yyyy HH')", /no date/],
  ["STRINGTODATE('2023', 'yyyy')", /not a whole date/],
])('case %# fails on the row', (call, message) => {
  const evaluate = callOf(call, TYPES).scalar();
  expect(() => evaluate(ROW)).toThrow(RowError);
  expect(() => evaluate(ROW)).toThrow(message);
});

test.each(['DATEADD(DAYS, 1, C)', 'TIMEADD(1, 1, B)', 'TIMESTAMPSUB(DAYS, 1.5, C)', "FORMAT_TIMESTAMP(1, 'y')"])(
  '%s is refused',
  (call) => {
    expect(() => callOf(call, TYPES)).toThrow(SqlError);
  },
);

test('a pattern may differ in each row, beyond what the cache holds', () => {
  const evaluate = callOf('FORMAT_DATE(A, B)', [DATE, STRING]).scalar();
  const numbers = Array.from({ length: 300 }, (_, row) => row % 100);
  expect(numbers.map((number) => evaluate([0, `${number} y`]))).toEqual(numbers.map((number) => `${number} 1970`));
});

test('TIMESTAMP_FORMAT refuses a wrong pattern at once, and a wrong text on its row', () => {
  expect(() => timestampParser('yyyy-bb')).toThrow(SyntaxError);
  const parse = timestampParser('yyyy.MM.dd G HH:mm z');
  expect(parse('2020.01.02 AD 03:04 PST')).toBe(at('2020-01-02T11:04'));
  expect(() => parse('yesterday')).toThrow(RowError);
});
