import { describe, expect, test } from 'vitest';
import type { ReplicaId } from '../../../src/base/ids.ts';
import { OneCore, type OneCoreOptions, sent } from './one-core.ts';

const id = (number: number) => number as ReplicaId;
/** Ticks until the replica asks for votes. Returns the number of ticks, or the limit if it never asks. */
function ticksToCampaign(one: OneCore, meanwhile: (tick: number) => void = () => {}, limit = 100): number {
  for (let ticks = 1; ticks <= limit; ticks++) {
    if (sent(one.tick(), 'vote').length > 0) return ticks;
    meanwhile(ticks);
  }
  return limit;
}

describe('a replica campaigns', () => {
  test.each([
    [0, 10],
    [2 ** 31, 15],
    [2 ** 32 - 1, 19],
  ])('after one to two election timeouts without a leader: random value %i gives %i ticks', (drawn, ticks) => {
    expect(ticksToCampaign(new OneCore({ uint32: () => drawn }))).toBe(ticks);
  });

  test('only if it neither hears a leader nor grants votes, and refusing a vote does not delay it', () => {
    const every = (ticks: number, then: () => void) => (tick: number) => void (tick % ticks === 0 && then());
    const hearing = new OneCore();
    const heartbeat = () => hearing.hear({ type: 'heartbeat', from: 2, term: 1 });
    expect(ticksToCampaign(hearing, every(9, heartbeat))).toBe(100);
    const voting = new OneCore();
    const ask = (from: number, term: number) => voting.hear({ type: 'vote', from, term });
    expect(
      ticksToCampaign(
        voting,
        every(9, () => ask(3, voting.core.term + 1)),
      ),
    ).toBe(100);
    ask(3, 50);
    expect(
      ticksToCampaign(
        voting,
        every(3, () => ask(2, 50)),
      ),
    ).toBe(10);
  });

  test('after a new random timeout each time', () => {
    const draws = [0, 2 ** 31, 2 ** 30];
    const one = new OneCore({ uint32: () => draws.shift() ?? 0 });
    expect([1, 2, 3].map(() => ticksToCampaign(one))).toEqual([10, 15, 12]);
  });

  test.each([
    ['it waits for the voters ahead of it', 4, 1 + 2 * 5],
    ['the first survivor starts at once', 2, 1],
  ])('when its leader is gone: %s', (_what, number, ticks) => {
    const one = new OneCore({ id: id(number), voters: 5 });
    one.core.leaderUnreachable();
    expect(sent(one.tick(9), 'vote')).toEqual([]);
    one.hear({ type: 'heartbeat', from: 1, term: 1 });
    one.core.leaderUnreachable();
    expect(one.core.leader).toBe(0);
    expect(ticksToCampaign(one)).toBe(ticks);
  });

  test('in turn soon after a peer becomes reachable, unless the group has a leader', () => {
    const one = new OneCore({ id: id(3) });
    one.tick(5);
    one.core.peerReachable();
    expect(ticksToCampaign(one)).toBe(1 + 2 * 2);
    one.hear({ type: 'heartbeat', from: 1, term: 1 });
    one.core.peerReachable();
    expect(ticksToCampaign(one)).toBe(10);
  });

  test('only if it is a voter, is not the leader, and has not lost its disk', () => {
    expect(ticksToCampaign(new OneCore({ id: id(9) }))).toBe(100);
    expect(ticksToCampaign(new OneCore({ probation: 5 }))).toBe(100);
    const leader = new OneCore({ voters: 1 });
    leader.lead();
    leader.core.campaign();
    expect([leader.core.role, ticksToCampaign(leader)]).toEqual(['leader', 100]);
  });

  test('at once when its leader tells it to, with a transfer vote and no pre-vote', () => {
    const one = new OneCore();
    one.hear({ type: 'heartbeat', from: 2, term: 4 });
    const votes = sent(one.hear({ type: 'timeoutNow', from: 2 }), 'vote');
    expect(votes).toMatchObject([2, 3].map((to) => ({ to, term: 5, pre: false, transfer: true })));
    expect(one.state).toMatchObject({ role: 'candidate', term: 5, vote: 1, leader: 0 });
    expect(sent(one.hear({ type: 'timeoutNow', from: 2 }), 'vote')).toEqual([]);
    expect(sent(new OneCore({ id: id(9) }).hear({ type: 'timeoutNow', from: 2 }), 'vote')).toEqual([]);
  });
});

describe('a candidate', () => {
  const vote = { type: 'voteResponse', granted: true } as const;

  test('counts its own vote only once the vote of the current term is on disk', () => {
    const one = new OneCore({ voters: 5 });
    const { core } = one;
    const units: number[] = [];
    const campaign = () => {
      core.campaign();
      for (const from of [2, 3]) one.tell({ ...vote, from, pre: true, term: core.term + 1 });
      while (core.hasReady()) units.push(core.ready().persist?.token ?? 0);
    };
    campaign();
    campaign();
    for (const from of [2, 3]) one.tell({ ...vote, from });
    const [first = 0, second = 0] = units.filter((token) => token > 0);
    core.persisted(first);
    expect([core.role, core.term]).toEqual(['candidate', 2]);
    core.persisted(second);
    expect(core.role).toBe('leader');
  });

  test('waits a full timeout for votes, even if a peer becomes reachable', () => {
    const one = new OneCore();
    one.hear({ type: 'heartbeat', from: 2, term: 4 });
    one.tick(9);
    one.hear({ type: 'timeoutNow', from: 2 });
    one.core.peerReachable();
    expect([one.core.role, ticksToCampaign(one)]).toEqual(['candidate', 10]);
  });

  test("that wins late is not deposed by another replica's vote request", () => {
    const one = new OneCore({ uint32: () => 2 ** 31 });
    one.hear({ type: 'heartbeat', from: 2, term: 4 });
    one.hear({ type: 'timeoutNow', from: 2 });
    one.tick(12);
    one.hear({ type: 'voteResponse', from: 2, granted: true });
    one.hear({ type: 'vote', from: 3, term: 9, lastIndex: 9, lastTerm: 9 });
    expect(one.state).toMatchObject({ role: 'leader', term: 5 });
  });
});

describe('a voter', () => {
  /** Its log ends at index 3, term 2. */
  const voter = (options: OneCoreOptions = {}) => new OneCore({ terms: [1, 2, 2], hardState: { term: 4, vote: 0, commit: 0 }, ...options });

  test.each([
    [3, 2, true],
    [4, 2, true],
    [1, 3, true],
    [2, 2, false],
    [9, 1, false],
  ])('answers a candidate whose log ends at %i/%i with granted = %s', (lastIndex, lastTerm, granted) => {
    const ask = { type: 'vote', from: 2, term: 5, lastIndex, lastTerm } as const;
    expect(sent(voter().hear(ask), 'voteResponse')).toEqual([
      { type: 'voteResponse', from: 1, to: 2, term: 5, pre: false, granted, lastIndex: 0, lastTerm: 0 },
    ]);
    // If a pre-vote is refused only because of the log, the response has the end of the voter's log, so the candidate can pull what it
    // lacks.
    const ahead = granted ? { lastIndex: 0, lastTerm: 0 } : { lastIndex: 3, lastTerm: 2 };
    const one = voter();
    expect(sent(one.hear({ ...ask, pre: true }), 'voteResponse')).toEqual([
      { type: 'voteResponse', from: 1, to: 2, term: granted ? 5 : 4, pre: true, granted, ...ahead },
    ]);
    expect(one.state).toMatchObject({ term: 4, vote: 0 });
  });

  test('persists its vote, even if the term is unchanged', () => {
    const units = voter().hear({ type: 'vote', from: 2, lastIndex: 3, lastTerm: 2 }).units;
    expect(units.map(({ hardState }) => hardState)).toEqual([{ term: 4, vote: 2, commit: 0 }]);
  });

  test('votes for one candidate per term, and repeats the vote if asked again', () => {
    const one = voter();
    const grants = (from: number, term: number, pre = false) =>
      sent(one.hear({ type: 'vote', from, term, pre, lastIndex: 3, lastTerm: 2 }), 'voteResponse').map(({ granted }) => granted);
    expect([grants(2, 5), grants(3, 5), grants(2, 5), grants(3, 5, true), grants(3, 6, true), grants(3, 6)]).toEqual(
      [true, false, true, false, true, true].map((granted) => [granted]),
    );
    expect(one.state).toMatchObject({ term: 6, vote: 3 });
    // A message from an old term gets a response only if it is a pre-vote request.
    expect(one.hear({ type: 'voteResponse', from: 2, term: 5, pre: true }).messages).toEqual([]);
    expect([grants(2, 5), grants(2, 5, true)]).toEqual([[], [false]]);
  });

  test("ignores vote requests until the leader's lease ends, except for a leadership transfer", () => {
    const ask = { type: 'vote', from: 3, term: 6, lastIndex: 3, lastTerm: 2 } as const;
    for (const ticks of [0, 9]) {
      const one = voter({ uint32: () => 2 ** 31 });
      one.hear({ type: 'heartbeat', from: 2, term: 5 });
      one.tick(ticks);
      expect(one.hear(ask).messages).toEqual([]);
      expect(one.hear({ ...ask, pre: true }).messages).toEqual([]);
      expect(one.state).toMatchObject({ term: 5, leader: 2 });
      expect(sent(one.hear({ ...ask, transfer: true }), 'voteResponse')).toMatchObject([{ granted: true }]);
    }
    const one = voter({ uint32: () => 2 ** 31 });
    one.hear({ type: 'heartbeat', from: 2, term: 5 });
    one.tick(10);
    // That term already has a leader.
    expect(sent(one.hear({ ...ask, term: 5 }), 'voteResponse')).toMatchObject([{ granted: false }]);
    expect(sent(one.hear({ ...ask, pre: true }), 'voteResponse')).toMatchObject([{ granted: true }]);
    expect(sent(one.hear(ask), 'voteResponse')).toMatchObject([{ granted: true, term: 6 }]);
  });

  test('ignores a request from itself or addressed to another replica', () => {
    const one = voter();
    one.core.step({ type: 'vote', from: id(1), to: id(1), term: 9, pre: false, lastIndex: 9, lastTerm: 9, transfer: false });
    one.core.step({ type: 'vote', from: id(2), to: id(3), term: 9, pre: false, lastIndex: 9, lastTerm: 9, transfer: false });
    expect([one.core.term, one.core.hasReady()]).toEqual([4, false]);
  });
});

describe('a campaign', () => {
  test('is won with a majority of pre-votes, which keep the term, and then a majority of votes', () => {
    const one = new OneCore({ voters: 5 });
    one.core.campaign();
    expect(sent(one.settle(), 'vote')).toMatchObject([2, 3, 4, 5].map((to) => ({ to, term: 1, pre: true, transfer: false })));
    const preVote = { type: 'voteResponse', term: 1, pre: true, granted: true } as const;
    one.hear({ ...preVote, from: 2 });
    one.hear({ ...preVote, from: 2 });
    // Ignored: a vote from another campaign, and a vote from a non-member.
    one.hear({ ...preVote, from: 3, term: 2 });
    one.hear({ ...preVote, from: 9 });
    expect(one.state).toMatchObject({ role: 'preCandidate', term: 0 });
    expect(sent(one.hear({ ...preVote, from: 3 }), 'vote')).toMatchObject([2, 3, 4, 5].map((to) => ({ to, term: 1, pre: false })));
    one.hear({ ...preVote, from: 4 });
    one.hear({ type: 'voteResponse', from: 2, granted: true });
    expect(one.state).toMatchObject({ role: 'candidate', term: 1, vote: 1 });
    one.hear({ type: 'voteResponse', from: 3, granted: true });
    expect(one.state).toMatchObject({ role: 'leader', term: 1, leader: 1 });
  });

  test("rejected by a majority leaves a follower without a leader, and only a voter's first response counts", () => {
    const one = new OneCore();
    one.core.campaign();
    one.settle();
    one.hear({ type: 'voteResponse', from: 2, pre: true });
    one.hear({ type: 'voteResponse', from: 2, term: 1, pre: true, granted: true });
    expect(one.core.role).toBe('preCandidate');
    one.hear({ type: 'voteResponse', from: 3, pre: true });
    expect(one.state).toMatchObject({ role: 'follower', term: 0, leader: 0 });
  });

  test('ends when the replica hears from a leader and follows it', () => {
    const one = new OneCore();
    one.core.campaign();
    one.settle();
    expect(one.hear({ type: 'heartbeat', from: 2, term: 0 }).told).toEqual([{ role: 'follower', term: 0, leader: 2 }]);
  });
});

describe('a replica whose log is behind', () => {
  const refuse = (one: OneCore, from: number, lastIndex: number, lastTerm: number) =>
    one.hear({ type: 'voteResponse', from, pre: true, lastIndex, lastTerm });

  test('pulls from the voter with the newest log, if its log was the only reason for the refusals', () => {
    const one = new OneCore({ voters: 5, terms: [1] });
    one.core.campaign();
    one.settle();
    refuse(one, 2, 4, 1);
    refuse(one, 3, 2, 3);
    refuse(one, 4, 3, 3);
    expect(one.core.role).toBe('follower');
    expect(sent(one.tick(10), 'pull')).toEqual([{ type: 'pull', from: 1, to: 4, term: 1, prevIndex: 0, prevTerm: 0 }]);
    expect(one.core.role).toBe('follower');
    // With no response, it campaigns again.
    expect(ticksToCampaign(one)).toBe(10);
  });

  test('campaigns as usual if voters refuse for other reasons', () => {
    const one = new OneCore({ voters: 5, terms: [1] });
    one.core.campaign();
    one.settle();
    refuse(one, 2, 4, 1);
    for (const from of [3, 4]) one.hear({ type: 'voteResponse', from, pre: true });
    expect(one.core.role).toBe('follower');
    expect(ticksToCampaign(one)).toBe(10);
    // A voter that first refuses and then reports where its log ends still counts as refusing.
    const other = new OneCore({ terms: [1] });
    other.core.campaign();
    other.settle();
    other.hear({ type: 'voteResponse', from: 2, pre: true });
    refuse(other, 2, 4, 1);
    other.hear({ type: 'voteResponse', from: 3, pre: true });
    expect([other.core.role, ticksToCampaign(other)]).toEqual(['follower', 10]);
  });
});
