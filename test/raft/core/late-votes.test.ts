/** How long a campaign waits for answers that are late, but not lost. */
import { expect, test } from 'vitest';
import { OneCore, sent } from './one-core.ts';

/** A lane whose broker keeps answering, but has not reached any of this test's messages yet. */
const LATE = { isNumbered: true, isMoving: true, nextTurn: 1, answeredTurn: 0, gapTurn: 0 };
const ELECTION_TICKS = 10;

function preCandidate(voters = 3, lane = LATE): OneCore {
  const one = new OneCore({ voters, laneTo: () => lane });
  one.core.campaign();
  one.settle();
  return one;
}

function campaignsAgain(one: OneCore): boolean {
  return sent(one.tick(2 * ELECTION_TICKS), 'vote').length > 0;
}

test('a campaign waits while less than a majority has answered', () => {
  const one = preCandidate(5);
  one.hear({ type: 'voteResponse', from: 2, pre: true });
  expect(campaignsAgain(one)).toBe(false);
});

test.each([
  ['have stopped answering', { ...LATE, isMoving: false }],
  ['have already answered the batch with its requests', { ...LATE, answeredTurn: 1 }],
])('a campaign does not wait for brokers that %s', (_, lane) => {
  expect(campaignsAgain(preCandidate(3, lane))).toBe(true);
});

test('a split vote is repeated without waiting for the late third voter', () => {
  const one = preCandidate();
  one.hear({ type: 'voteResponse', from: 2, term: 1, pre: true, granted: true });
  expect([one.state.role, campaignsAgain(one)]).toEqual(['candidate', false]);
  one.hear({ type: 'voteResponse', from: 2 });
  expect(campaignsAgain(one)).toBe(true);
});

test('a refused pre-vote is repeated without waiting for the late third voter', () => {
  const one = preCandidate();
  one.hear({ type: 'voteResponse', from: 2, pre: true });
  expect(campaignsAgain(one)).toBe(true);
});

test('a replica that is behind pulls entries without waiting for the late third voter', () => {
  const one = preCandidate();
  one.hear({ type: 'voteResponse', from: 2, pre: true, lastIndex: 1, lastTerm: 1 });
  expect(sent(one.tick(ELECTION_TICKS + 1), 'pull', 2)).not.toEqual([]);
});

test("a replica still waits for another's campaign, if it has granted that one a pre-vote", () => {
  const one = preCandidate();
  one.hear({ type: 'vote', from: 3, term: 1, pre: true });
  one.hear({ type: 'voteResponse', from: 2, pre: true });
  expect(campaignsAgain(one)).toBe(false);
});
