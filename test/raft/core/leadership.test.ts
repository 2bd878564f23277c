import { describe, expect, test } from 'vitest';
import type { ReplicaId } from '../../../src/base/ids.ts';
import { refusal } from '../../refusal.ts';
import { memberOf } from '../../sim/core/simulated-replica.ts';
import { OneCore, proposalOfBytes, sent } from './one-core.ts';

const id = (number: number) => number as ReplicaId;

/** Returns a leader whose no-op is committed and on all replicas. */
function leading(options: ConstructorParameters<typeof OneCore>[0] = {}): OneCore {
  const one = new OneCore(options);
  one.lead();
  for (const { replicaId } of one.core.progress()) one.acknowledge(replicaId);
  return one;
}
const propose = (one: OneCore) => {
  one.core.propose([proposalOfBytes(0)]);
  return one.settle();
};
/** Ticks, and calls `answer` for the followers' responses in each tick. Returns the tick in which the leader steps down, or the limit. */
function ticksToStepDown(one: OneCore, answer: (tick: number) => void = () => {}, limit = 60, disksStall = false): number {
  for (let ticks = 1; ticks <= limit; ticks++) {
    one.core.tick(disksStall);
    one.settle();
    if (one.core.role !== 'leader') return ticks;
    answer(ticks);
  }
  return limit;
}
const beat = (one: OneCore, from: number, readContext = 0) => one.hear({ type: 'heartbeatResponse', from, readContext });

describe('a leader stays leader', () => {
  test('while a majority responds, and for an election timeout after that', () => {
    const one = leading({ voters: 5 });
    expect(ticksToStepDown(one, () => [2, 3].map((from) => beat(one, from)))).toBe(60);
    // Responses since the last quorum check count.
    expect(ticksToStepDown(one, () => beat(one, 2))).toBe(20);
    expect(one.state).toMatchObject({ role: 'follower', term: 1, leader: 0, isReady: false });
    expect(one.core.progress()).toEqual([]);
    const fresh = new OneCore();
    fresh.lead();
    expect(ticksToStepDown(fresh)).toBe(11);
    const alone = new OneCore({ voters: 1 });
    alone.lead();
    // A single voter keeps leading however slow its disk is.
    alone.core.propose([proposalOfBytes(0)]);
    for (let i = 0; i < 60; i++) alone.core.tick();
    expect(alone.core.role).toBe('leader');
  });

  test('only if pending entries make progress, even if heartbeats are answered', () => {
    const one = leading();
    propose(one);
    expect(ticksToStepDown(one, () => [2, 3].map((from) => beat(one, from)))).toBe(11);
    const slow = leading();
    const answer = (tick: number) => {
      for (const from of [2, 3]) beat(slow, from);
      // One entry in nine ticks is slow, but it is progress.
      if (tick % 9 !== 0) return;
      propose(slow);
      slow.acknowledge(2, slow.core.lastIndex - 1);
      slow.acknowledge(3, slow.core.lastIndex - 1);
    };
    propose(slow);
    expect(ticksToStepDown(slow, answer)).toBe(60);
  });

  test('if all disks stall, because no other replica could do better', () => {
    const one = leading();
    propose(one);
    expect(ticksToStepDown(one, () => {}, 60, true)).toBe(60);
    expect(ticksToStepDown(one)).toBe(11);
  });

  test('until it hears of a newer term', () => {
    const one = leading();
    expect(one.hear({ type: 'appendResponse', from: 2, term: 7, rejected: true }).told).toEqual([{ role: 'follower', term: 7, leader: 0 }]);
    const other = leading();
    expect(other.hear({ type: 'heartbeat', from: 3, term: 2 }).told).toEqual([{ role: 'follower', term: 2, leader: 3 }]);
    // It keeps leading, whatever messages it gets in its own term.
    const third = leading();
    third.hear({ type: 'timeoutNow', from: 2 });
    third.core.leaderUnreachable();
    third.hear({ type: 'vote', from: 9, pre: true });
    third.core.snapshotDone(id(9), 1);
    expect(third.state).toMatchObject({ role: 'leader', term: 1, leader: 1 });
    // A stale leader is told the new term, and its message changes nothing.
    expect(sent(other.hear({ type: 'append', from: 2, term: 1 }), 'appendResponse')).toMatchObject([{ to: 2, term: 2, rejected: true }]);
    expect(other.core.leader).toBe(3);
  });
});

describe("a leader's heartbeats", () => {
  test('go to all followers at their interval, and commit only entries that the follower is known to have', () => {
    const one = leading();
    propose(one);
    one.acknowledge(2);
    expect(sent(one.tick(), 'heartbeat')).toEqual([]);
    expect(sent(one.tick(), 'heartbeat')).toMatchObject([
      { to: 2, commit: 2, readContext: 0, quiesce: false, over: 0 },
      { to: 3, commit: 1 },
    ]);
  });

  test('go rarely to a silent follower, and at the normal rate once it is heard again', () => {
    const one = leading({ quiesceTicks: 0 });
    const beats = (ticks: number) => {
      let count = 0;
      for (let i = 0; i < ticks; i++) {
        count += sent(one.tick(), 'heartbeat', 3).length;
        beat(one, 2);
      }
      return count;
    };
    expect([beats(8), one.follower(3).silent]).toEqual([4, false]);
    expect([beats(2), one.follower(3).silent]).toEqual([1, true]);
    expect(beats(200)).toBe(10);
    // A read sends heartbeats to all followers.
    one.core.readIndex(1);
    expect(sent(one.settle(), 'heartbeat', 3)).toHaveLength(1);
    beat(one, 2, 1);
    one.hear({ type: 'vote', from: 3, term: 1, pre: true });
    expect([one.follower(3).silent, beats(8)]).toEqual([false, 4]);
  });

  test('mark a follower that responds as active, but with entries in flight only an append response does', () => {
    const one = leading();
    one.tick(10);
    const isActive = () => one.follower(2).active;
    expect(isActive()).toBe(false);
    propose(one);
    beat(one, 2);
    expect(isActive()).toBe(false);
    one.hear({ type: 'appendResponse', from: 2, rejected: true, rejectedIndex: 2, hintIndex: 1, hintTerm: 1 });
    expect(isActive()).toBe(true);
    one.acknowledge(3);
    one.tick(10);
    // The leader probes again for the point where the follower's log matches.
    beat(one, 2);
    expect([one.follower(2).state, isActive()]).toEqual(['probe', false]);
    one.acknowledge(2);
    one.tick(10);
    expect(isActive()).toBe(false);
    beat(one, 2);
    expect(isActive()).toBe(true);
  });

  test('detect a lost append, which is then sent again', () => {
    const one = leading();
    for (let i = 0; i < 2; i++) propose(one);
    one.acknowledge(3);
    // The follower acknowledged entries since its last heartbeat response, and may be about to acknowledge more.
    expect(beat(one, 2).messages).toEqual([]);
    expect(sent(beat(one, 2), 'append', 2)).toMatchObject([{ prevIndex: 2, entries: [{ index: 3 }] }]);
    // The follower lacks the preceding entry, so everything from there is sent again.
    const rejected = { type: 'appendResponse', from: 2, rejected: true, rejectedIndex: 2, hintIndex: 1, hintTerm: 1 } as const;
    expect(sent(one.hear(rejected), 'append', 2)).toMatchObject([{ prevIndex: 1, entries: [{ index: 2 }, { index: 3 }] }]);
    expect(sent(propose(one), 'append', 2)).toEqual([]);
    expect(sent(beat(one, 2), 'append', 2)).toMatchObject([{ prevIndex: 1, entries: [{ index: 2 }, { index: 3 }, { index: 4 }] }]);
    one.acknowledge(2);
    // With nothing in flight, no probe is needed.
    expect(beat(one, 2).messages).toEqual([]);
  });
});

describe('reads', () => {
  test('are confirmed by a majority of later responses, with the commit index at the time of the request', () => {
    const one = leading({ voters: 5 });
    one.core.readIndex(70);
    one.core.readIndex(71);
    expect(sent(one.settle(), 'heartbeat')).toMatchObject([2, 3, 4, 5].map((to) => ({ to, readContext: 1 })));
    propose(one);
    for (const from of [2, 3]) one.acknowledge(from);
    one.core.readIndex(72);
    expect(sent(one.settle(), 'heartbeat')).toHaveLength(4);
    expect(beat(one, 2, 1).readStates).toEqual([]);
    // Responses to older heartbeats, a duplicate, and a round number that was never sent.
    for (const [from, round] of [
      [3, 0],
      [2, 1],
      [4, 99],
    ] as const)
      expect(beat(one, from, round).readStates).toEqual([]);
    expect(beat(one, 3, 1).readStates).toEqual([70, 71].map((context) => ({ context, index: 1 })));
    beat(one, 4, 2);
    expect(beat(one, 5, 2).readStates).toEqual([{ context: 72, index: 2 }]);
    expect(sent(one.tick(2), 'heartbeat')).toMatchObject([{ readContext: 0 }, {}, {}, {}]);
  });

  test('are confirmed by a later round as well', () => {
    const one = leading();
    for (const context of [1, 2, 3]) {
      one.core.readIndex(context);
      one.settle();
    }
    expect(beat(one, 3, 3).readStates.map(({ context }) => context)).toEqual([1, 2, 3]);
  });

  test('are confirmed even if responses arrive out of order', () => {
    const one = leading({ voters: 5 });
    for (const context of [1, 2]) {
      one.core.readIndex(context);
      one.settle();
    }
    expect([beat(one, 2, 2), beat(one, 2, 1)].flatMap(({ readStates }) => readStates)).toEqual([]);
    expect(beat(one, 3, 2).readStates).toHaveLength(2);
  });

  test('need only a majority of the current members', () => {
    const one = leading({ voters: 5 });
    const { voters } = one.core.configuration;
    one.core.proposeMembers({ voters: voters.slice(0, 3), learners: [] });
    one.settle();
    one.core.readIndex(1);
    one.settle();
    expect(beat(one, 2, 1).readStates).toEqual([]);
    // After the change commits, the old voters are no longer needed.
    const after = [2, 3, 4].map((from) => one.acknowledge(from, 2));
    expect(after.flatMap(({ readStates }) => readStates)).toEqual([{ context: 1, index: 1 }]);
  });

  test('wait until the leader knows the commit index', () => {
    const one = new OneCore();
    one.lead();
    one.core.readIndex(5);
    expect(one.settle().messages).toEqual([]);
    expect(sent(one.acknowledge(2), 'heartbeat')).toHaveLength(2);
    expect(beat(one, 2, 1).readStates).toEqual([{ context: 5, index: 1 }]);
    const alone = new OneCore({ voters: 1 });
    alone.lead();
    alone.core.readIndex(6);
    expect(alone.settle().readStates).toEqual([{ context: 6, index: 1 }]);
  });

  test('are limited in how many can wait, but not in total', () => {
    const one = leading();
    const most = 65_536;
    let round = 0;
    for (let asked = 0; asked < 3 * most; asked += most / 2) {
      for (let i = 0; i < most / 2; i++) one.core.readIndex(i);
      one.settle();
      expect(beat(one, 2, ++round).readStates).toHaveLength(most / 2);
    }
    for (let i = 0; i < most; i++) one.core.readIndex(i);
    const refused = refusal('THROTTLING_QUOTA_EXCEEDED', /Try again/);
    expect(() => one.core.readIndex(0)).toThrow(refused);
  });
});

describe('a leadership transfer', () => {
  test('to an up-to-date voter starts at once', () => {
    const one = leading();
    expect(one.core.transferLeadership(id(2))).toBe(true);
    expect(sent(one.settle(), 'timeoutNow')).toEqual([{ type: 'timeoutNow', from: 1, to: 2, term: 1 }]);
    expect(() => propose(one)).toThrow(/moving to replica 2.*retry/);
    expect(() => one.core.proposeMembers({ voters: [], learners: [] })).toThrow(/moving/);
  });

  test('waits for the target to catch up, and goes to the target named last', () => {
    const one = leading();
    propose(one);
    expect([one.core.transferLeadership(id(2)), one.core.transferLeadership(id(3))]).toEqual([true, true]);
    expect(sent(one.settle(), 'timeoutNow')).toEqual([]);
    expect(sent(one.acknowledge(2), 'timeoutNow')).toEqual([]);
    expect(sent(one.acknowledge(3, 1), 'timeoutNow')).toEqual([]);
    expect(sent(one.acknowledge(3), 'timeoutNow')).toMatchObject([{ to: 3 }]);
  });

  test('is refused if the target is the leader or a non-member, or if the replica is not the leader', () => {
    const one = leading();
    expect([1, 9].map((to) => one.core.transferLeadership(id(to)))).toEqual([false, false]);
    expect(new OneCore().core.transferLeadership(id(2))).toBe(false);
    propose(one);
  });

  test('expires after an election timeout even if it is requested again, and can then be retried', () => {
    const one = leading();
    for (let tries = 0; tries < 3; tries++) {
      propose(one);
      one.core.transferLeadership(id(2));
      for (let i = 0; i < 9; i++) {
        one.tick();
        expect(one.core.transferLeadership(id(2))).toBe(true);
        expect(() => propose(one)).toThrow(/moving/);
        for (const from of [2, 3]) beat(one, from);
        one.acknowledge(3);
      }
      one.tick();
      propose(one);
      for (const from of [2, 3]) one.acknowledge(from);
    }
  });
});

describe('a group quiesces', () => {
  const everybody = (one: OneCore) => () => [2, 3].map((from) => beat(one, from));
  const ticksToQuiesce = (one: OneCore, answer: () => void, limit = 40) => {
    for (let ticks = 1; ticks <= limit; ticks++) {
      const asked = one.tick();
      if (one.core.quiesced) return { ticks, last: sent(asked, 'heartbeat') };
      answer();
    }
    return { ticks: limit, last: [] };
  };

  test('after the configured number of idle ticks, and tells its members', () => {
    const one = leading({ quiesceTicks: 7 });
    const { ticks, last } = ticksToQuiesce(one, everybody(one));
    expect(ticks).toBe(7);
    expect(last).toMatchObject([2, 3].map((to) => ({ to, quiesce: true, commit: 1 })));
    expect(one.tick(100).messages).toEqual([]);
    expect(one.core.role).toBe('leader');
    propose(one);
    expect(one.core.quiesced).toBe(false);
    // The followers learn of it at the next tick.
    expect(sent(one.tick(), 'heartbeat')).toMatchObject([{ quiesce: false }, { quiesce: false }]);
  });

  test('only after every online member has responded, even if a majority already has (B39)', () => {
    const one = leading({ quiesceTicks: 3 });
    ticksToQuiesce(one, () => beat(one, 2), 6);
    expect([one.core.quiesced, one.follower(3).silent]).toEqual([false, false]);
    beat(one, 3);
    one.tick();
    expect(one.core.quiesced).toBe(true);
  });

  test('until it gets any request', () => {
    const asks: ((one: OneCore) => void)[] = [
      ({ core }) => core.readIndex(1),
      ({ core }) => core.transferLeadership(id(2)),
      ({ core }) => core.proposeMembers({ ...core.configuration, learners: [memberOf(4)] }),
      (one) => one.hear({ type: 'heartbeatResponse', from: 3, awake: true }),
      ({ core }) => core.wake(),
    ];
    for (const ask of asks) {
      const one = leading({ quiesceTicks: 7 });
      ticksToQuiesce(one, everybody(one));
      one.hear({ type: 'heartbeatResponse', from: 3 });
      expect(one.core.quiesced).toBe(true);
      ask(one);
      one.settle();
      expect(one.core.quiesced).toBe(false);
      // Followers that were quiesced get an election timeout to respond.
      expect(ticksToStepDown(one)).toBeGreaterThan(10);
    }
  });

  test.each<[string, (one: OneCore) => void]>([
    ['an entry is uncommitted', (one) => propose(one)],
    [
      "an entry is not on the leader's disk",
      (one) => {
        one.core.propose([proposalOfBytes(0)]);
        while (one.core.hasReady()) one.core.ready();
        for (const from of [2, 3]) one.tell({ type: 'appendResponse', from, matchIndex: 2 });
        while (one.core.hasReady()) one.core.ready();
        expect(one.core.commitIndex).toBe(2);
      },
    ],
    ['a leadership transfer is in progress', (one) => one.core.transferLeadership(id(2))],
    ['the logs differ', (one) => one.hear({ type: 'heartbeatResponse', from: 2, check: { index: 1, chainHigh: 1, chainLow: 1 } })],
    [
      'a follower has to be probed',
      (one) => {
        one.hear({ type: 'appendResponse', from: 2, rejected: true, rejectedIndex: 9, hintIndex: 1, hintTerm: 1 });
      },
    ],
  ])('unless %s', (_what, prepare) => {
    const one = leading({ quiesceTicks: 3 });
    prepare(one);
    for (let tick = 0; tick < 8; tick++) {
      one.core.tick();
      for (const from of [2, 3]) one.tell({ type: 'heartbeatResponse', from });
    }
    expect([one.core.quiesced, one.core.role]).toEqual([false, 'leader']);
  });

  test('only if it is idle and quiescence is enabled', () => {
    const one = leading({ quiesceTicks: 7 });
    let tick = 0;
    const use = () => {
      everybody(one)();
      if (++tick % 6 === 0) one.core.readIndex(tick);
      for (const from of [2, 3]) beat(one, from, one.settle().messages.length > 0 ? Math.floor(tick / 6) : 0);
    };
    expect(ticksToQuiesce(one, use).ticks).toBe(40);
    const alwaysActive = leading();
    expect(ticksToQuiesce(alwaysActive, everybody(alwaysActive)).ticks).toBe(40);
  });

  test('only if every member has responded or counts as offline, and no online member is behind', () => {
    const one = leading({ quiesceTicks: 7, voters: 5 });
    // Silent followers count as offline, and the others are still a majority.
    expect(ticksToQuiesce(one, () => [2, 3].map((from) => beat(one, from))).ticks).toBeGreaterThan(10);
    const behind = leading({ quiesceTicks: 7 });
    propose(behind);
    behind.acknowledge(2);
    expect(ticksToQuiesce(behind, everybody(behind)).ticks).toBe(40);
  });

  test('without a member whose broker is offline, if the others are a majority', () => {
    const away = new Set([3]);
    const one = leading({ quiesceTicks: 7, isAway: (broker) => away.has(broker) });
    propose(one);
    one.acknowledge(2);
    const { ticks, last } = ticksToQuiesce(one, () => beat(one, 2));
    expect([ticks, last.map(({ to }) => to)]).toEqual([7, [2]]);
    // An offline follower is probed as soon as the group wakes, and rarely after that.
    expect([one.follower(2).silent, one.follower(3).silent]).toEqual([false, true]);
    one.core.wake();
    expect(sent(one.tick(), 'heartbeat').map(({ to }) => to)).toEqual([2, 3]);
    expect(sent(one.tick(2), 'heartbeat').map(({ to }) => to)).toEqual([2]);
    away.add(2);
    expect(ticksToQuiesce(one, () => {}, 9).ticks).toBe(9);
  });
});
