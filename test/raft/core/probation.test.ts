import { describe, expect, test } from 'vitest';
import type { ReplicaId } from '../../../src/base/ids.ts';
import { OneCore, proposalOfBytes, type ReadyOutput, sent } from './one-core.ts';
import { makeLog } from './script.ts';

const id = (number: number) => number as ReplicaId;

describe('a replica that lost its data (B03)', () => {
  const lost = () => new OneCore({ probation: 7, hardState: { term: 3, vote: 0, commit: 0 } });
  const log = makeLog([1, 3]);

  test('does not vote, campaign or answer pulls during its probation', () => {
    const one = lost();
    for (const pre of [true, false])
      expect(one.hear({ type: 'vote', from: 2, term: 4, pre, lastIndex: 9, lastTerm: 3 }).messages).toEqual([]);
    for (const type of ['timeoutNow', 'pull'] as const) expect(one.hear({ type, from: 2 }).messages).toEqual([]);
    one.core.campaign();
    expect([one.tick(100).messages, one.core.term, one.core.role]).toEqual([[], 3, 'follower']);
  });

  test('accepts entries, and reports its probation in each append response', () => {
    const one = lost();
    const append = { type: 'append', from: 2, entries: log, commit: 1 } as const;
    expect(sent(one.hear(append), 'appendResponse')).toMatchObject([{ matchIndex: 2, probation: 7 }]);
    expect(one.core.commitIndex).toBe(1);
    // The leader may remember entries that the replica has since lost. The replica confirms no read.
    const answers = one.hear({ type: 'heartbeat', from: 2, commit: 9, readContext: 5 });
    expect(sent(answers, 'appendResponse')).toMatchObject([{ rejected: true, probation: 7 }]);
    expect(sent(answers, 'heartbeatResponse')).toMatchObject([{ readContext: 0 }]);
    expect(one.state).toMatchObject({ commitIndex: 1, damage: undefined, probation: 7 });
  });

  test('is not marked as damaged by a verdict about its lost log', () => {
    const one = lost();
    one.hear({ type: 'heartbeat', from: 2, check: { index: 2, chainHigh: 1, chainLow: 2 }, verdict: true });
    expect(one.state).toMatchObject({ damage: undefined, probation: 7 });
  });

  test('is trusted again when a leader ends this particular probation, and cannot vote in that term', () => {
    const one = lost();
    one.hear({ type: 'append', from: 2, entries: log });
    one.hear({ type: 'heartbeat', from: 2, over: 6 });
    expect(one.core.probation).toBe(7);
    const answers = one.hear({ type: 'heartbeat', from: 2, over: 7, readContext: 1 });
    expect(sent(answers, 'heartbeatResponse')).toMatchObject([{ readContext: 1 }]);
    // The replica confirms to the leader at once.
    expect(sent(answers, 'appendResponse')).toMatchObject([{ probation: 0 }]);
    expect(one.state).toMatchObject({ probation: 0, vote: 2 });
    const grants = (term: number) =>
      sent(one.hear({ type: 'vote', from: 3, term, transfer: true, lastIndex: 9, lastTerm: 9 }), 'voteResponse').map(
        ({ granted }) => granted,
      );
    expect([grants(3), grants(4)]).toEqual([[false], [true]]);
    const voted = new OneCore({ probation: 7, hardState: { term: 3, vote: id(3), commit: 0 } });
    voted.hear({ type: 'heartbeat', from: 2, over: 7 });
    expect(voted.core.vote).toBe(3);
  });
});

describe('the leader of a replica on probation', () => {
  const says = (one: OneCore, matchIndex: number, probation = 7): ReadyOutput =>
    one.hear({ type: 'appendResponse', from: 2, matchIndex, probation });
  const leading = () => {
    const one = new OneCore();
    one.lead();
    one.acknowledge(2);
    one.core.propose([proposalOfBytes(0)]);
    one.settle();
    return one;
  };

  test('does not count it until it has a committed entry that was appended after its return', () => {
    const one = leading();
    says(one, 0);
    // A new entry marks the point where the follower returned, because there was no pending entry to wait for.
    expect(one.core.lastIndex).toBe(3);
    expect(one.follower(2)).toMatchObject({ probation: 7, matchIndex: 0, state: 'probe' });
    says(one, 3);
    expect([one.core.commitIndex, one.core.durableOn(2)]).toEqual([1, 0]);
    expect(one.core.transferLeadership(id(2))).toBe(false);
    const over = () => sent(one.tick(2), 'heartbeat', 2).map((beat) => beat.over);
    expect(over()).toEqual([0]);
    one.acknowledge(3);
    expect(one.core.commitIndex).toBe(3);
    // Its acknowledgements do not count until it is told that the probation is over.
    one.acknowledge(2, 3);
    expect(one.follower(2).probation).toBe(7);
    expect(over()).toEqual([7]);
    one.acknowledge(2, 3);
    expect(one.follower(2)).toMatchObject({ probation: 0, matchIndex: 3 });
    // A late response does not start another probation.
    says(one, 0);
    expect(one.follower(2).probation).toBe(0);
    says(one, 0, 8);
    expect(one.follower(2)).toMatchObject({ probation: 8, matchIndex: 0 });
  });

  test('does not end the probation before the replica has that entry', () => {
    const one = leading();
    says(one, 0);
    one.acknowledge(3);
    expect([one.core.commitIndex, sent(one.tick(2), 'heartbeat', 2)]).toMatchObject([3, [{ over: 0 }]]);
    says(one, 3);
    expect(sent(one.tick(2), 'heartbeat', 2)).toMatchObject([{ over: 7 }]);
  });

  test('continues sending it a snapshot', () => {
    const one = new OneCore({ terms: [1, 1, 1], hardState: { term: 1, vote: 0, commit: 3 }, maxWindowBytes: 0 });
    one.settle();
    one.core.release(3, 3);
    one.lead();
    const lags = { type: 'appendResponse', from: 2, rejected: true, rejectedIndex: 3 } as const;
    expect(one.hear(lags).snapshots).toEqual([{ to: 2 }]);
    expect(one.hear({ ...lags, probation: 7 }).snapshots).toEqual([]);
    expect(one.follower(2)).toMatchObject({ state: 'snapshot', probation: 7 });
  });

  test('does not quiesce during the probation', () => {
    const one = new OneCore({ quiesceTicks: 5 });
    one.lead();
    for (const from of [2, 3]) one.acknowledge(from);
    says(one, 0);
    one.acknowledge(3);
    says(one, 2);
    for (let tick = 0; tick < 30; tick++) {
      one.tick();
      for (const from of [2, 3]) one.hear({ type: 'heartbeatResponse', from });
    }
    expect([one.core.quiesced, one.core.role]).toEqual([false, 'leader']);
  });
});
