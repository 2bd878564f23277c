/** Windows of days, weeks and months in a time zone. */
import { expect, test } from 'vitest';
import { defineTopic, json, string } from '../../src/client/index.ts';
import { defineStreams, hopping, type TimeWindows, tumbling } from '../../src/streams/index.ts';
import { boundsOf } from '../../src/streams/operators/window-bounds.ts';

const HOUR_MS = 3_600_000;
const timeOf = (text: string) => Date.parse(`${text}Z`);
const shown = (start: number, end: number) => `${new Date(start).toISOString().slice(0, 16)} ${(end - start) / HOUR_MS}h`;

function windowsAt(windows: TimeWindows, time: number): string[] {
  const { firstStart, nextStart, endOf } = boundsOf(windows);
  const found: string[] = [];
  for (let start = firstStart(time); start <= time; start = nextStart(start)) found.push(shown(start, endOf(start)));
  return found;
}

test.for([
  ['summer time begins', '1d', 'Europe/Oslo', '2026-03-29T21:59:59.999', '2026-03-28T23:00 23h'],
  ['the next day begins', '1d', 'Europe/Oslo', '2026-03-29T22:00', '2026-03-29T22:00 24h'],
  ['summer time ends', '1d', 'America/New_York', '2026-11-02T04:30', '2026-11-01T04:00 25h'],
  ['clocks move by half an hour', '1d', 'Australia/Lord_Howe', '2025-04-06T00:00', '2025-04-05T13:00 24.5h'],
  ['there is no midnight', '1d', 'America/Sao_Paulo', '2018-11-04T03:00', '2018-11-04T03:00 23h'],
  ['midnight comes twice', '1d', 'America/Havana', '2024-11-03T05:30', '2024-11-03T04:00 25h'],
  ['clocks go back to yesterday', '1d', 'America/St_Johns', '2006-10-29T03:00', '2006-10-29T02:30 25h'],
  ['a day is skipped', '1d', 'Pacific/Apia', '2011-12-30T10:00', '2011-12-30T10:00 24h'],
  ['a week starts on Monday', '1w', 'Europe/Oslo', '2026-03-29T12:00', '2026-03-22T23:00 167h'],
  ['February has a leap day', '1mo', undefined, '2024-02-29T23:59', '2024-02-01T00:00 696h'],
  ['a quarter has begun in the east', '3mo', '+05:30', '2026-03-31T18:30', '2026-03-31T18:30 2184h'],
  ['a year goes on in the west', '1y', 'America/Los_Angeles', '2026-01-01T07:59', '2025-01-01T08:00 8760h'],
  ['a window would start before 1970', '1mo', 'America/New_York', '1970-01-01T00:00', '1970-01-01T00:00 5h'],
] as const)('a time has one tumbling window where %s', ([, size, timeZone, time, window]) => {
  expect(windowsAt(tumbling(size, { grace: 0, timeZone }), timeOf(time))).toEqual([window]);
});

test.for([
  ['2d', '1d', 'Europe/Oslo', '2026-03-30T12:00', ['2026-03-28T23:00 47h', '2026-03-29T22:00 48h']],
  ['10d', '1w', 'UTC', '2026-03-04T12:00', ['2026-02-23T00:00 240h', '2026-03-02T00:00 240h']],
  ['2mo', '1mo', 'UTC', '2026-02-10T00:00', ['2026-01-01T00:00 1416h', '2026-02-01T00:00 1416h']],
  ['2d', '1d', 'Pacific/Apia', '2011-12-30T12:00', ['2011-12-30T10:00 48h']],
] as const)('windows of %s hop by %s in %s', ([size, advance, timeZone, time, windows]) => {
  expect(windowsAt(hopping(size, { advance, grace: 0, timeZone }), timeOf(time))).toEqual(windows);
});

test('the latest time has a window', () => {
  const time = Number.MAX_SAFE_INTEGER;
  for (const size of ['1d', '1mo']) {
    const { firstStart, nextStart } = boundsOf(tumbling(size, { grace: 0, timeZone: 'Europe/Oslo' }));
    expect([firstStart(time) <= time, nextStart(firstStart(time)) > time]).toEqual([true, true]);
  }
});

test('spans and zones that make no windows are refused', () => {
  expect(() => tumbling('24h', { grace: 0, timeZone: 'Europe/Oslo' })).toThrow(/such as '1d'/);
  expect(() => tumbling('1d', { grace: 0, timeZone: 'Europe/Olso' })).toThrow(/time zone is unknown/);
  expect(() => tumbling('0w', { grace: 0 })).toThrow(/from 1 day to 100 years/);
  expect(() => hopping('1mo', { advance: '1d', grace: 0 })).toThrow(/both be months/);
  expect(() => hopping('1d', { advance: '1w', grace: 0 })).toThrow(/gaps/);
});

test("grace and retention count from a long day's real end", async () => {
  const visits = defineTopic('visits', { key: string(), value: json<number>() });
  const out = defineTopic('out', { key: string(), value: json<number>() });
  const driver = defineStreams('app', (from) => {
    const windows = tumbling('1d', { grace: '10m', timeZone: 'Europe/Oslo' });
    const days = from.stream(visits).groupByKey().window(windows).count('days', { emit: 'final', retention: '1h' });
    days
      .toStream()
      .selectKey((_, { start, end }) => shown(start, end))
      .to(out);
    return { days };
  }).test();
  const after = async (...times: string[]) => {
    for (const time of times) driver.send(visits, { key: 'a', value: 1, timestamp: timeOf(`2025-10-${time}`) });
    driver.restart();
    return [driver.read(out).map(({ key, value }) => `${key}: ${value}`), (await driver.stores.days.get('a')).map(({ value }) => value)];
  };
  expect(await after('25T22:00', '26T22:30', '26T23:09', '26T22:59')).toEqual([[], [3, 1]]);
  expect(await after('26T23:10', '26T22:59', '27T00:09')).toEqual([['2025-10-25T22:00 25h: 3'], [3, 3]]);
  expect(await after('27T00:10')).toEqual([[], [4]]);
});
