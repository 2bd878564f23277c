/** A RegExp must select the same topics at the coordinator as in JavaScript. The coordinator uses RE2 syntax and matches entire names. */
import { expect, it } from 'vitest';
import { checkSubscribe } from '../../../src/client/group/subscribe-options.ts';
import { compilePattern } from '../../../src/coordinator/group/members/topic-pattern.ts';

const topics = ['orders', 'orders-eu', 'ORDERS', 'old.orders', 'payments', 'orders1', 'a_b'];

it.each([
  /orders/,
  /^orders/,
  /orders$/,
  /^orders$/,
  /^orders-(eu|us)$/,
  /ORDERS/i,
  /^(?:orders|payments)$/,
  /\d$/,
  /old\.orders/,
  /[_-]/,
  /(?<region>eu)/,
])('%s', (pattern) => {
  const { member } = checkSubscribe({ warnOnce() {} }, pattern, { group: 'g' });
  const matches = compilePattern(member.pattern);
  const found = topics.filter((topic) => pattern.test(topic));
  expect(found.length).toBeGreaterThan(0);
  expect(topics.filter(matches)).toEqual(found);
});

it('several RegExps can be combined with an RE2 pattern', () => {
  const { member } = checkSubscribe({ warnOnce() {} }, ['t', /^pay/, /eu$/], { group: 'g', pattern: 'a_.' });
  expect(topics.filter(compilePattern(member.pattern))).toEqual(['orders-eu', 'payments', 'a_b']);
});
