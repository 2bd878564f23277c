import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { BrokerId, DirectoryId, ReplicaId } from '../../../src/base/ids.ts';
import { entryOf } from '../../../src/entry/codec.ts';
import type { Configuration, Member } from '../../../src/entry/types.ts';
import { enter, isJoint, isVoter, leave, type Members, nextMembers } from '../../../src/raft/core/membership.ts';
import { refusal } from '../../refusal.ts';
import { memberOf } from '../../sim/core/simulated-replica.ts';
import { OneCore, proposalOfBytes, sent } from './one-core.ts';

const id = (number: number) => number as ReplicaId;
const members = (...ids: readonly number[]) => ids.map(memberOf);
const idsOf = (some: readonly Member[]) => some.map(({ replicaId }) => replicaId);
const of = (voters: readonly number[], learners: readonly number[] = [], outgoing: readonly number[] = []): Configuration => ({
  voters: members(...voters),
  outgoing: members(...outgoing),
  learners: members(...learners),
});

describe('membership changes', () => {
  test('learners change at once, and voters change through a joint configuration', () => {
    const isReady = () => true;
    expect(enter(of([1, 2, 3]), of([1, 2, 3], [4, 5]), isReady)).toEqual(of([1, 2, 3], [4, 5]));
    // The order of the voters only sets which one campaigns first. It is not a membership change.
    expect(enter(of([1, 2, 3], [4]), of([3, 2, 1]), isReady)).toEqual(of([3, 2, 1]));
    const joint = enter(of([1, 2, 3], [4]), of([2, 3, 4], [1]), isReady);
    expect(joint).toEqual(of([2, 3, 4], [1], [1, 2, 3]));
    expect([isJoint(joint), isVoter(joint, id(1)), isVoter(joint, id(5))]).toEqual([true, true, false]);
    expect(leave(joint)).toEqual(of([2, 3, 4], [1]));
    expect(isVoter(leave(joint), id(1))).toBe(false);
  });

  test('an invalid set of members is refused with the reason', () => {
    const moved: Member = { ...memberOf(2), brokerId: 9 as BrokerId };
    const onOther: Member = { ...memberOf(2), directoryId: 'f'.repeat(32) as DirectoryId };
    const beside: Member = { ...memberOf(4), brokerId: 1 as BrokerId };
    for (const [target, code, words] of [
      [{ voters: [], learners: members(1) }, 'INVALID_REQUEST', /at least one voter/],
      [of([1, 2, 2]), 'INVALID_REQUEST', /named twice/],
      [of([1, 2], [2]), 'INVALID_REQUEST', /named twice/],
      [{ voters: [...members(1, 2), beside], learners: [] }, 'INVALID_REQUEST', /Two voters cannot be on one broker/],
      [{ voters: [memberOf(1), moved], learners: [] }, 'INVALID_REQUEST', /Replica 2 belongs to directory .* of broker 2/],
      [{ voters: [memberOf(1), onOther], learners: [] }, 'INVALID_REQUEST', /Replica 2 belongs to directory/],
      [of([1, 2, 5]), 'INELIGIBLE_REPLICA', /Replica 5 has not caught up/],
      [of([1, 2, 4]), 'INELIGIBLE_REPLICA', /Replica 4 has not caught up.*Retry/],
    ] as const) {
      const refused = expect.objectContaining({ code, message: expect.stringMatching(words) });
      expect(() => enter(of([1, 2, 3], [4]), target, (replica) => replica === 5)).toThrow(refused);
    }
    const learner = { voters: members(1, 2, 3), learners: [{ ...memberOf(4), brokerId: 9 as BrokerId }] };
    expect(() => enter(of([1, 2, 3], [4]), learner, () => true)).toThrow(/Replica 4 belongs to directory .* of broker 4/);
    // A learner may be on the same broker as a voter.
    expect(enter(of([1, 2, 3]), { voters: members(1, 2, 3), learners: [beside] }, () => false).learners).toEqual([beside]);
  });

  test('reordering the voters is a change, because the first voter is the preferred leader', () => {
    const current = of([1, 2, 3]);
    const target = members(3, 1, 2);
    const next = nextMembers(current, target);
    expect(next).toEqual({ voters: target, learners: [] });
    const entered = enter(current, next!, () => false);
    expect(entered).toEqual(of([3, 1, 2]));
    expect(nextMembers(entered, target)).toBeUndefined();
  });

  test('no voter leaves before the new members have joined as learners', () => {
    expect(nextMembers(of([1, 2, 3]), members(3, 4, 5))).toEqual({ voters: members(1, 2, 3), learners: members(4, 5) });
    expect(nextMembers(of([1, 2, 3], [4]), members(3, 4, 5))).toEqual({ voters: members(1, 2, 3), learners: members(4, 5) });
    expect(nextMembers(of([1, 2, 3], [5, 4]), members(3, 4, 5))).toEqual({ voters: members(3, 4, 5), learners: [] });
  });

  test('an unwanted learner is removed even if the voters are already correct', () => {
    expect(nextMembers(of([1, 2, 3], [4]), members(1, 2, 3))).toEqual({ voters: members(1, 2, 3), learners: [] });
  });

  test('any membership reaches any other in steps, and only learners become voters', async () => {
    const some = fc.uniqueArray(fc.integer({ min: 1, max: 7 }), { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.property(some, fc.uniqueArray(fc.integer({ min: 1, max: 7 })), some, (voters, others, wanted) => {
        let current = of(
          voters,
          others.filter((other) => !voters.includes(other)),
        );
        const target = members(...wanted);
        for (let steps = 0; ; steps++) {
          expect(steps).toBeLessThan(4);
          const next: Members | undefined = nextMembers(current, target);
          if (next === undefined) break;
          const learned = idsOf(current.learners);
          const entered = enter(current, next, (replica) => learned.includes(replica));
          current = isJoint(entered) ? leave(entered) : entered;
        }
        expect(current).toEqual(of(wanted));
      }),
      { numRuns: 200, seed: 1 },
    );
  });
});

describe('a leader that changes the members', () => {
  const leading = () => {
    const one = new OneCore();
    one.lead();
    for (const from of [2, 3]) one.acknowledge(from);
    return one;
  };

  test('accepts one change at a time, and none before it has committed an entry of its term', () => {
    const early = new OneCore();
    early.lead();
    const target = of([1, 2, 3], [4]);
    const pending = refusal('REASSIGNMENT_IN_PROGRESS', /Retry/);
    expect(() => early.core.proposeMembers(target)).toThrow(pending);
    const one = leading();
    expect(one.core.proposeMembers(target)).toBe(2);
    expect(one.state).toMatchObject({ configurationIndex: 2, configuration: target });
    one.settle();
    expect(() => one.core.proposeMembers(of([1, 2, 3]))).toThrow(pending);
    one.acknowledge(2);
    expect(one.core.proposeMembers(of([1, 2, 3]))).toBe(3);
  });

  test('sends the log to a new learner, but does not count it or transfer leadership to it', () => {
    const one = leading();
    one.core.proposeMembers(of([1, 2, 3], [4]));
    expect(sent(one.settle(), 'append', 4)).toMatchObject([{ prevIndex: 1, entries: [{ index: 2 }] }]);
    one.hear({ type: 'appendResponse', from: 4, rejected: true, rejectedIndex: 1 });
    one.acknowledge(4);
    expect([one.core.commitIndex, one.core.durableOn(2)]).toEqual([1, 1]);
    expect(one.core.transferLeadership(id(4))).toBe(false);
    one.acknowledge(3);
    expect([one.core.commitIndex, one.core.durableOn(1), one.core.durableOn(3)]).toEqual([2, 2, 1]);
  });

  test('promotes a learner that keeps up, even under continuous writes', () => {
    const one = leading();
    one.core.proposeMembers(of([1, 2, 3], [4]));
    one.settle();
    const write = () => {
      one.core.propose([proposalOfBytes(0)]);
      one.settle();
      for (const from of [2, 3]) one.acknowledge(from);
    };
    write();
    const promote = () => one.core.proposeMembers(of([1, 2, 3, 4]));
    expect(promote).toThrow(/has not caught up/);
    one.hear({ type: 'appendResponse', from: 4, rejected: true, rejectedIndex: 2 });
    one.acknowledge(4);
    const had = one.core.commitIndex;
    for (let ticks = 0; ticks < 3; ticks++) {
      write();
      one.tick();
    }
    // The learner has the entries committed three ticks ago, but not those committed two ticks ago.
    expect(promote).toThrow(/has not caught up/);
    one.acknowledge(4, had + 1);
    one.acknowledge(4, had + 2);
    expect(promote()).toBe(had + 4);
    expect(one.core.configuration).toEqual(of([1, 2, 3, 4], [], [1, 2, 3]));
  });

  test('leaves a joint configuration even if its own disk is the last to store it', () => {
    const one = new OneCore({ voters: 1 });
    one.lead();
    one.core.proposeMembers(of([1], [2]));
    one.settle();
    one.hear({ type: 'appendResponse', from: 2, rejected: true, rejectedIndex: 2 });
    one.acknowledge(2);
    one.tick(3);
    const index = one.core.proposeMembers(of([1, 2]));
    const { persist } = one.core.ready();
    one.tell({ type: 'appendResponse', from: 2, matchIndex: index });
    expect(one.core.configuration).toEqual(of([1, 2], [], [1]));
    one.core.persisted(persist?.token ?? 0);
    expect(one.core.configuration).toEqual(of([1, 2]));
  });

  test('does not choose a successor that cannot lead', () => {
    const one = leading();
    one.core.proposeMembers(of([2, 3], [4]));
    one.settle();
    one.hear({ type: 'appendResponse', from: 4, rejected: true, rejectedIndex: 2 });
    for (const from of [4, 2, 3]) one.acknowledge(from);
    one.acknowledge(4);
    one.acknowledge(2);
    expect(sent(one.acknowledge(3), 'timeoutNow')).toMatchObject([{ to: 2 }]);
  });

  test('continues the change if it is deposed midway and elected again', () => {
    const one = leading();
    one.core.proposeMembers(of([1, 2]));
    one.settle();
    one.hear({ type: 'heartbeat', from: 2, term: 2 });
    const joint = of([1, 2], [], [1, 2, 3]);
    expect(one.state).toMatchObject({ role: 'follower', commitIndex: 1, configuration: joint });
    one.lead();
    expect(one.state).toMatchObject({ role: 'leader', term: 3, configuration: joint });
    // The entry is replicated, but commits only with an entry of the new term.
    one.acknowledge(2, 2);
    expect(one.state).toMatchObject({ commitIndex: 1, configuration: joint });
    one.acknowledge(2);
    expect(one.state).toMatchObject({ commitIndex: 3, configuration: of([1, 2]), configurationIndex: 4 });
  });

  test('can start the change again after the next leader has truncated it', () => {
    const one = new OneCore();
    const first = sent(one.lead(), 'append', 2)[0]!.entries[0]!;
    one.acknowledge(2);
    one.core.proposeMembers(of([1, 2]));
    one.settle();
    const other = entryOf(proposalOfBytes(0), 2, first);
    one.hear({ type: 'append', from: 2, term: 2, prevIndex: 1, prevTerm: 1, commit: 2, entries: [other] });
    expect(one.state).toMatchObject({ commitIndex: 2, configuration: of([1, 2, 3]), configurationIndex: 0 });
    one.lead();
    one.acknowledge(3);
    expect(one.core.proposeMembers(of([1, 2]))).toBe(4);
  });

  test('leaves a joint configuration automatically, and steps down if it is no longer a voter', () => {
    const one = leading();
    one.core.proposeMembers(of([2, 3]));
    one.settle();
    expect(one.core.configuration).toEqual(of([2, 3], [], [1, 2, 3]));
    one.acknowledge(2);
    expect(one.core.configuration).toEqual(of([2, 3], [], [1, 2, 3]));
    one.acknowledge(3);
    expect([one.core.configuration, one.core.role]).toEqual([of([2, 3]), 'leader']);
    one.acknowledge(2, 2);
    const last = [one.acknowledge(3), one.acknowledge(2)].flatMap(({ messages }) => messages);
    expect(one.state).toMatchObject({ role: 'follower', commitIndex: 3, leader: 0 });
    // The followers learn of the commit, and one follower that has all entries is told to campaign at once.
    expect(sent({ messages: last }, 'append')).toMatchObject([{ commit: 3 }, { commit: 3 }]);
    expect(sent({ messages: last }, 'timeoutNow')).toMatchObject([{ to: 2 }]);
  });
});
