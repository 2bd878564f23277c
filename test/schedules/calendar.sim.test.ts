import { Cron } from 'croner';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { calendarOf, loadCron, readTiming } from '../../src/features/schedules/calendar.ts';
import { dueTicks } from '../../src/features/schedules/due-ticks.ts';
import { further } from '../variants.ts';

await loadCron();

const MINUTE = 60_000;
const HOUR = 3_600_000;
const DAY = 86_400_000;
const NOW = Date.parse('2027-01-01T00:00Z');

function calendar(when: string | number, timeZone = '') {
  return calendarOf(
    readTiming(typeof when === 'string' ? { cron: when, everyMs: 0, timeZone } : { cron: '', everyMs: when, timeZone }, NOW),
  );
}

function ticks(when: string | number, timeZone: string, afterMs: number, count: number): number[] {
  const own = calendar(when, timeZone);
  const all = [own.next(afterMs)];
  while (all.length < count) all.push(own.next(all.at(-1)!));
  return all;
}

test.each([
  ['30 2 * * *', 'Europe/Berlin', '03-27T00:00 03-27T01:30 03-28T01:00 03-29T00:30'],
  ['30 2 * * *', 'Europe/Berlin', '10-30T12:00 10-31T00:30 11-01T01:30'],
  ['30 * * * *', 'Europe/Berlin', '10-31T00:00 10-31T00:30 10-31T01:30 10-31T02:30'],
  ['30 23 * * *', 'America/Nuuk', '03-27T12:00 03-28T01:00 03-29T00:30'],
  [DAY, 'Europe/Berlin', '03-27T00:00 03-27T23:00 03-28T22:00'],
  [HOUR, 'Europe/Berlin', '10-30T23:30 10-31T00:00 10-31T01:00 10-31T02:00'],
  [' @Daily ', 'asia/kolkata', '01-01T00:00 01-01T18:30'],
  ['0  9\t* jan Mon-fri', '', '01-01T09:00 01-04T09:00'],
  ['0 9 * * sat-sun', '', '01-01T00:00 01-02T09:00 01-03T09:00 01-09T09:00'],
  ['0 9 * jul wed', '', '01-01T00:00 07-07T09:00'],
  ['0 0/15 * * * ?', '', '01-01T00:00 01-01T00:15 01-01T00:30'],
  ['0 0 12 ? * MON', '', '01-01T00:00 01-04T12:00'],
  ['0 0 12 15 * ?', '', '01-01T00:00 01-15T12:00'],
  ['0 0 l * *', '', '02-01T00:00 02-28T00:00'],
  ['0 0 5 * 7', '', '01-01T00:00 01-03T00:00 01-05T00:00'],
])('%j in %j goes through %s', (when, zone, times) => {
  const [afterMs, ...expected] = times.split(' ').map((time) => Date.parse(`2027-${time}Z`));
  expect(ticks(when, zone, afterMs!, expected.length)).toEqual(expected);
});

test.each([
  ['0 0 30 2 *', '', 'matches no date'],
  ['0 0 31 4,6 *', '', 'matches no date'],
  ['* * * *', '', 'five fields'],
  ['0 0 0 1 1 * 2030', '', 'five fields'],
  ['2030-01-01T00:00:00', '', 'five fields'],
  ['@reboot', '', 'five fields'],
  ['61 * * * *', '', 'not valid'],
  ['*/0 * * * *', '', 'not valid'],
  ['', '', 'either'],
  [60, '', 'from 1 second'],
  [Number.NaN, '', 'from 1 second'],
  ['@daily', '+01:00', 'no time zone'],
  ['@daily', 'Europe/Atlantis', 'no time zone'],
  ['@daily', 'BST', 'ambiguous'],
])('%j in %j is refused: %s', (when, zone, message) => {
  expect(() => calendar(when, zone)).toThrow(message);
});

/** Days with a change: by an hour, by half of one, by two, around midnight, and by a whole day. */
const CHANGES = Object.entries({
  'Europe/Berlin': ['2027-03-28', '2027-10-31'],
  'America/New_York': ['2027-03-14', '2027-11-07'],
  'Australia/Lord_Howe': ['2027-04-04', '2027-10-03'],
  'Antarctica/Troll': ['2027-03-28', '2027-10-31'],
  'America/Santiago': ['2024-04-07', '2024-09-08'],
  'America/Nuuk': ['2024-03-31', '2024-10-27'],
  'Pacific/Apia': ['2011-12-30'],
}).flatMap(([zone, days]) => days.map((day) => [zone, day] as const));

test.each(CHANGES)('in %s around %s, the ticks are those of somebody who watches the clock', async (timeZone, day) => {
  const STEP = 15 * MINUTE;
  const format = new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'short' });
  const times = Array.from({ length: 192 }, (_, at) => Date.parse(day) - DAY + at * STEP);
  const shown = times.map((timeMs) => Date.parse(`${format.format(timeMs).replace(' ', 'T')}Z`));
  expect(shown.at(-1)! - shown[0]!).not.toBe(times.at(-1)! - times[0]!);
  const some = (all: number[]) => fc.subarray(all, { minLength: 1 });
  const property = fc.property(some([0, 15, 30, 45]), fc.option(some([0, 1, 2, 3, 22, 23])), fc.nat(40 * HOUR), (minutes, hours, start) => {
    const matches = (ms: number) => minutes.includes(new Date(ms).getUTCMinutes()) && (hours?.includes(new Date(ms).getUTCHours()) ?? true);
    let passed = shown[0]!;
    const passesMatch = (localMs: number) => {
      let isDue = false;
      for (; passed < localMs; passed += STEP) isDue ||= matches(passed + STEP);
      return isDue;
    };
    const afterMs = times[0]! + start;
    const expected = times.filter((_, at) => (hours === null ? matches : passesMatch)(shown[at]!)).filter((timeMs) => timeMs > afterMs);
    const actual = ticks(`${minutes} ${hours ?? '*'} * * *`, timeZone, afterMs, expected.length + 1);
    expect(actual.filter((timeMs) => timeMs <= times.at(-1)!)).toEqual(expected);
  });
  await fc.assert(property, { numRuns: 8 + further(40) });
});

test("Croner's own zones agree, except that it drops the tick that its manual says it drops", () => {
  const differing = CHANGES.slice(0, -1).flatMap(([timezone, day]) =>
    ['30 2 * * *', '30 23 * * *', '0 0,1 * * *'].flatMap((cron) => {
      const afterMs = Date.parse(day) - DAY;
      const theirs = new Cron(cron, { timezone, fixedTimeRule: 'no-wildcard' }).nextRuns(4, new Date(afterMs)).map(Number);
      return `${theirs}` === `${ticks(cron, timezone, afterMs, 4)}` ? [] : `${timezone} ${day} ${cron}`;
    }),
  );
  expect(differing).toEqual(['America/Nuuk 2024-03-31 30 23 * * *']);
});

test.each([
  ['skip', HOUR, MINUTE - 1, 1, 0],
  ['skip', HOUR, MINUTE, 0, 1],
  ['latest', '@hourly', 3.5 * HOUR, 1, 3],
  ['latest', '@hourly', 3 * HOUR + 1, 1, 3],
  ['all', '@hourly', 3.5 * HOUR, 4, 0],
  ['all', '@daily', 30.5 * DAY, 7, 24],
  ['all', '@yearly', 30 * DAY, 1, 0],
  ['all', 1_000, 365 * DAY, 1_060, 365 * 86_400 + 1 - 1_060],
] as const)('with %s, %j that is %i ms behind sends %i ticks and skips %i', (missed, when, behindMs, sent, skipped) => {
  const nowMs = NOW + behindMs;
  const due = dueTicks(calendar(when), missed, NOW, nowMs, nowMs);
  expect([due.ticks.length, due.skipped]).toEqual([sent, skipped]);
  if (sent > 0) expect(ticks(when, '', due.ticks[0]! - 1, sent + 1).filter((timeMs) => timeMs <= nowMs)).toEqual(due.ticks);
});
