/** `test/interop/java/time` compares many more cases with Java itself. */
import { expect, test } from 'vitest';
import { formatInstant } from '../../src/java/time/format.ts';
import { parseTemporal } from '../../src/java/time/parse.ts';
import { compileTimePattern } from '../../src/java/time/pattern.ts';
import { instantOf, type Zone, zoneOf } from '../../src/java/time/zones.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { seeds } from '../seeds.ts';

const zone = (id: string) => zoneOf(id) as Zone;
const at = (text: string) => Date.parse(`${text}Z`);

/** Returns what a text with a whole date stands for, in UTC. */
function read(pattern: string, text: string): number | undefined {
  const parsed = parseTemporal(compileTimePattern(pattern), text);
  return parsed && instantOf(parsed.zone ?? zone('Z'), (parsed.day as number) * 86_400_000 + (parsed.nanos ?? 0) / 1e6);
}

test.each([
  ['G GGGG y yy uuuuu Q QQQ QQQQ', 'UTC', 'AD Anno Domini 2024 24 02024 4 Q4 4th quarter'],
  ['M MMM MMMM MMMMM D E EEEE e YYYY-ww W', 'UTC', '12 Dec December D 365 Mon Monday 2 2025-01 5'],
  ['H k K h a m ss S SSSS n A', 'UTC', '0 24 0 12 AM 5 06 0 0780 78000000 306078'],
  ['X x xxx Z ZZZZ ZZZZZ O VV zzzz', 'UTC', 'Z +00 +00:00 +0000 GMT Z GMT UTC Coordinated Universal Time'],
  ['X XX XXX O OOOO z', 'America/St_Johns', '-0330 -0330 -03:30 GMT-3:30 GMT-03:30 NST'],
  ['XXX XXXXX VV z', '+010203', '+01:02 +01:02:03 +01:02:03 +01:02:03'],
  ['z zzzz', 'Europe/Berlin', 'CET Central European Standard Time'],
  ['z', 'Asia/Kathmandu', 'GMT+05:45'],
  ["ppH 'o''clock' '' [[d]", 'UTC', " 0 o'clock ' 30"],
])('%s in %s is written as %s', (pattern, id, text) => {
  expect(formatInstant(compileTimePattern(pattern), at('2024-12-30T00:05:06.078'), zone(id))).toBe(text);
});

test.each([
  ['yyyyMMddHHmmssSSS', '20240102030405006', '2024-01-02T03:04:05.006'],
  ['yyMMdd Hmm', '990102 304', '2099-01-02T03:04'],
  ['y-M-d', '2023-2-31', '2023-02-28T00:00'],
  ['y-M-d HH:mm', '2023-12-31 24:00', '2024-01-01T00:00'],
  ['y-M-d G', '1-1-1 bc', '0000-01-01T00:00'],
  ['yyyy-D', '+12345-2', '+012345-01-02T00:00'],
  ['YYYY-ww-e', '2025-01-2', '2024-12-30T00:00'],
  ['YYYY-ww-e', '2022-53-2', '2022-12-26T00:00'],
  ['EEE MMM ppd y hh a', 'TUE jan  2 2024 12 pm', '2024-01-02T12:00'],
  ['y-D[ HH:mm][ HH]', '2024-1 05', '2024-01-01T05:00'],
  ['y-D XXX VV', '2024-1 -01:00 Asia/Tokyo', '2024-01-01T01:00'],
  ["VV'T'y-D", 'Etc/GMT+10T2024-1', '2024-01-01T10:00'],
  ['y-D z', '2024-200 PST', '2024-07-18T07:00'],
  ['y-D z', '2024-1 UTC+02:00', '2023-12-31T22:00'],
  ['y-D zzzz', '2024-1 Japan Standard Time', '2023-12-31T15:00'],
])('%s reads %s', (pattern, text, time) => {
  expect(read(pattern, text)).toBe(at(time));
});

test.each([
  ['yyyy-MM', '2024-1'],
  ['yyyy', '12345'],
  ['yyyy', '2024 '],
  ['y-M-d', '2024-1-32'],
  ['y-D', '2023-366'],
  ['YYYY-ww-e', '2021-53-2'],
  ['y-M-d E', '2024-1-1 Tue'],
  ['MMM', 'January'],
  ['H:m', '24:1'],
  ['H a', '13 AM'],
  ['s.SSS', '1.12'],
  ['d d', '1 2'],
  ['XXX', '+19:00'],
  ['VV', 'PST'],
])('%s does not read %s', (pattern, text) => {
  expect(parseTemporal(compileTimePattern(pattern), text)).toBeUndefined();
});

test.each(['ddd', 'V', 'OO', 'SSSSSSSSSS', 'b', "'a", ']', '#', 'p-'])('%s is not a pattern', (pattern) => {
  expect(() => compileTimePattern(pattern)).toThrow(SyntaxError);
});

test.each(['', 'PST', 'pdt', '+18:01', '+1:00', 'Mars/Olympus', 'constructor', `Europe/${'a'.repeat(50)}`])('%j is not a zone', (id) => {
  expect(zoneOf(id)).toBeUndefined();
});

test.each([
  ['2024-03-10T01:59:59.999', '2024-03-10T06:59:59.999'],
  ['2024-03-10T02:30', '2024-03-10T07:30'],
  ['2024-03-10T03:00', '2024-03-10T07:00'],
  ['2024-11-03T01:30', '2024-11-03T05:30'],
  ['2024-11-03T02:00', '2024-11-03T07:00'],
])('%s in New York is %s', (local, instant) => {
  expect(instantOf(zone('America/New_York'), at(local))).toBe(at(instant));
});

test.each(seeds([1], 1))('an instant is read as it was written, seed %i', (seed) => {
  const random = new SeededRandom(seed);
  for (let round = 0; round < 200; round++) {
    const ms = Math.floor(random.between(-1, 1) * random.pick([4e12, 8e15]));
    const pattern = `${random.pick(['uuuu-MM-dd', 'G y D', 'Y w e'])} ${random.pick(['HHmmssSSS', 'h:m:s.n a', 'A'])} XXXXX`;
    const text = formatInstant(compileTimePattern(pattern), ms, zone(random.pick(['Pacific/Apia', 'Europe/Dublin', '-18'])));
    expect(read(pattern, text as string), `${pattern}: ${text}`).toBe(ms);
  }
});

test('a number leaves no digits for a fixed one, if another without a fixed width follows that', () => {
  expect(parseTemporal(compileTimePattern('Hmm'), '304')).toBeDefined();
  expect(parseTemporal(compileTimePattern('Hmmu'), '304-5')).toBeUndefined();
});
