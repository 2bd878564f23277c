import { describeAnswer, retryAfterMs } from 'flotilla/connect';
import { expect, it } from 'vitest';

const NOW = Date.parse('2030-01-01T00:00:00Z');

it.each([
  [{ 'retry-after': '120' }, 120_000],
  [{ 'retry-after': '0.5' }, 500],
  [{ 'retry-after': 'Tue, 01 Jan 2030 00:00:07 GMT' }, 7_000],
  [{ 'retry-after': 'Tue, 01 Jan 2030 05:00:07 GMT', date: 'Tue, 01 Jan 2030 05:00:00 GMT' }, 7_000],
  [{ 'retry-after': 'Mon, 31 Dec 2029 00:00:00 GMT' }, 0],
  [{ 'retry-after': '-1' }, undefined],
  [{ 'retry-after': 'soon GMT' }, undefined],
  [{}, undefined],
])('%j asks for %s ms', (headers, ms) => {
  expect(retryAfterMs({ headers }, NOW)).toBe(ms);
});

it('describes an answer on one short line, and hides a secret before it cuts the line', () => {
  const describe = (body: string) => describeAnswer({ status: 400, headers: {}, body: Buffer.from(body) }, ['open-sesame']);
  expect([describe(''), describe(' a\r\n\x1b b ')]).toEqual(['400', '400 (a b)']);
  expect(describe(`${'x'.repeat(296)}open-sesame`)).toBe(`400 (${'x'.repeat(296)}[hid…)`);
});
