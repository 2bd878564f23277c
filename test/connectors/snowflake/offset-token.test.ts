import { expect, it } from 'vitest';
import { OffsetToken } from '../../../connectors/snowflake/offset-token.ts';

const SCOPE = { topicId: 'topic', selection: 'now' };

it.each([
  ['no token', null, []],
  ["the token of Snowflake's connector", '5', []],
  ['a token without ranges', '2:topic', [0, 1, 2]],
  ['ranges', '5:topic:now:0:1-2,4~5', [1, 2, 4, 5]],
  ['another selection', '5:topic:before:0:1-2,4~5', [1, 2]],
  ['another topic', '5:deleted:now:0:0-5', []],
])('knows which offsets are stored from %s', (_, text, stored) => {
  expect([0, 1, 2, 3, 4, 5, 6].filter((offset) => new OffsetToken(SCOPE, text).has(offset))).toEqual(stored);
});

it('joins the ranges that touch', () => {
  const token = new OffsetToken(SCOPE, '9:topic:now:0:0-1,4~5,9-9');
  expect(token.with({ first: 2, last: 2, hasHoles: false }, 7, 1)).toBe('2:topic:now:7:4~5,9-9,0-2');
  expect(token.with({ first: 2, last: 3, hasHoles: false }, 7, 1)).toBe('3:topic:now:7:9-9,0~5');
});

it('keeps the checksum of the highest record of its topic', () => {
  const after = (text: string, last: number) => new OffsetToken(SCOPE, text).with({ first: last, last, hasHoles: false }, 0, 22);
  expect(after('5:topic:now:0:4-5:5=11', 3)).toBe('3:topic:now:0:3-5:5=11');
  expect(after('5:topic:now:0:4-5:5=11', 6)).toBe('6:topic:now:0:4-6:6=22');
  expect(after('5:deleted:now:0:4-5:5=11', 3)).toBe('3:topic:now:0:3-3:3=22');
  expect(new OffsetToken(SCOPE, '5:topic').highest).toEqual({ offset: 5, checksum: undefined });
});

it('keeps the eight newest ranges', () => {
  let token = new OffsetToken(SCOPE);
  for (let at = 0; at <= 16; at += 2) token = new OffsetToken(SCOPE, token.with({ first: at, last: at, hasHoles: false }, 0, 1));
  expect([0, 2, 3, 16].map((offset) => token.has(offset))).toEqual([false, true, false, true]);
});
